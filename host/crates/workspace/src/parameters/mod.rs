//! The tags, variables and limits that a specification is evaluated with.

pub(crate) mod saved;
pub(crate) mod stages;
pub(crate) mod tags;
pub(crate) mod tofu_files;
pub(crate) mod variables;
pub(crate) mod workspaces;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_files::{Environment, Scope};
use pravo_specification::Options;
use pravo_specification::load::{Reader, TagDefaults, Tags};

use self::saved::SavedVariables;
use self::stages::StageOption;
use self::tags::{TagFile, overlay};
use self::variables::{VariableInputs, VariableOption};
use crate::Error;

/// An upper bound on the memory that one node of an evaluation takes, including the data that
/// belongs to it.
const BYTES_PER_NODE: u64 = 128;

#[derive(Clone, Debug, Default)]
pub struct Parameters {
    /// Each is `NAME=VALUE` or `NAME`.
    pub tags: Vec<String>,
    pub tag_files: Vec<TagFile>,
    /// The tag files whose tags have been merged into `tags`.
    pub(crate) merged_tag_files: Vec<TagFile>,
    pub stage: StageOption,
    /// `--stage-file`: a path from each root, in which `STAGE` stands for the root's stage.
    pub stage_file: Option<PathBuf>,
    /// The root's stage file, relative to the root, once it is among the files of variables.
    pub(crate) added_stage_file: Option<PathBuf>,
    /// The policies besides those in `$settings`. Their tags may be given too.
    pub policies: Vec<PathBuf>,
    /// The tags of a saved plan, which may be for a policy that only the plan was checked against.
    pub(crate) saved_tags: Tags,
    /// For a Terraform project, in the order in which they were given.
    pub variables: Vec<VariableOption>,
    pub(crate) saved_variables: SavedVariables,
    /// Whether `terraform.tfvars` and the other files that need no option are left out.
    pub(crate) ignores_automatic_variables: bool,
    /// Whether the tags and variables repeat those of a saved plan.
    pub(crate) is_from_saved_plan: bool,
    /// Whether `@tag(NAME,var=…)` fields are set from the system.
    pub inject_variables: bool,
    pub step_limit: Option<u64>,
    /// In bytes.
    pub memory_limit: Option<u64>,
}

impl Parameters {
    /// The limits, and the tags that were given directly.
    pub fn options(&self) -> Options {
        let mut limits = pravo_cue::session::Limits::default();
        if let Some(steps) = self.step_limit {
            limits.steps = steps;
        }
        if let Some(bytes) = self.memory_limit {
            limits.bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
            limits.nodes = u32::try_from(bytes / BYTES_PER_NODE)
                .unwrap_or(u32::MAX)
                .min(limits.nodes);
        }
        Options {
            tags: Tags::parse(self.tags.iter().map(String::as_str)),
            limits,
        }
    }

    /// The tags that were given directly or in files.
    pub(crate) fn given_tags(&self, environment: &Environment) -> Result<Tags, Error> {
        let mut tags = Tags::default();
        for file in &self.tag_files {
            tags = overlay(tags, file.tags(environment)?);
        }
        Ok(overlay(tags, self.options().tags))
    }

    /// All tag files that were given, from the lowest precedence to the highest.
    pub(crate) fn all_tag_files(&self) -> impl Iterator<Item = &TagFile> {
        self.merged_tag_files.iter().chain(&self.tag_files)
    }

    /// The paths of `--tag-file` and `-var-file`, from the working directory.
    pub(crate) fn named_files(&self) -> impl Iterator<Item = &Path> {
        let of_project = self.variables.iter().filter_map(|option| match option {
            VariableOption::File(file) => Some(file.path()),
            VariableOption::Value { .. } => None,
        });
        of_project.chain(self.all_tag_files().map(TagFile::path))
    }

    /// Adds the tags of a saved plan. Tags that are given now take precedence.
    pub(crate) fn with_saved_tags(
        &self,
        saved: &[String],
        environment: &Environment,
    ) -> Result<Self, Error> {
        let saved_tags = Tags::parse(saved.iter().map(String::as_str));
        let tags = overlay(saved_tags.clone(), self.given_tags(environment)?);
        Ok(Self {
            saved_tags,
            is_from_saved_plan: true,
            tags: tags.arguments(),
            ..self.clone()
        })
    }

    /// The values that the environment has for tags which are not given.
    pub(crate) fn tag_defaults(
        &self,
        directory: &Path,
        environment: &Environment,
    ) -> Result<TagDefaults, Error> {
        let mut defaults = tags::from_environment(environment)?;
        if self.inject_variables {
            defaults.variables = tags::system_variables(directory, environment);
        }
        Ok(defaults)
    }

    /// Returns a reader of a directory, with the tags and variables from all sources.
    pub(crate) fn reader(
        &self,
        directory: &Path,
        scope: Scope,
        environment: &Environment,
    ) -> Result<Reader, Error> {
        let defaults = self.tag_defaults(directory, environment)?;
        let variables = Arc::new(VariableInputs::new(self, environment));
        Ok(
            Reader::within(directory, self.given_tags(environment)?, scope)?
                .with_defaults(defaults)
                .with_stage_request(self.stage.request(environment))
                .with_tree_options(|options| options.variables = Some(variables)),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_that_are_given_now_override_saved_ones() {
        let parameters = Parameters {
            tags: vec!["a=now".to_owned()],
            ..Parameters::default()
        };
        let saved = ["a=saved".to_owned(), "b=saved".to_owned()];
        let merged = parameters.with_saved_tags(&saved, &Environment::default());
        assert_eq!(merged.unwrap().tags, ["a=now", "b=saved"]);
    }
}

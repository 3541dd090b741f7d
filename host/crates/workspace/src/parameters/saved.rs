//! How a saved plan repeats the variables of a Terraform project.
//!
//! The plan has the hash of each value among its inputs. Its apply reads the files and the
//! environment again, so that a change there makes it stale unless it only supplies credentials.
//! What may be gone by then is saved with the plan.

use std::collections::BTreeMap;
use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_files::Environment;
use pravo_terraform::config::Module;
use pravo_terraform::variables::{Source, Variables, literal};

use super::variables::{VariableFile, VariableOrigin};
use crate::{Error, VariableOption};

/// Where messages say that a saved value comes from.
const FILE_NAME: &str = "the saved plan";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SavedVariables {
    /// `None` unless the root is a project.
    pub(crate) workspace: Option<String>,
    /// From the lowest precedence to the highest.
    pub(crate) sources: Vec<SavedSource>,
}

/// A source, with the variables in which it has won over all others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SavedSource {
    pub(crate) kind: SourceKind,
    pub(crate) variables: Vec<SavedVariable>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SourceKind {
    Environment,
    CommandLine,
    /// Relative to the working directory.
    NamedFile(String),
    /// Relative to the root.
    AutomaticFile(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SavedVariable {
    pub(crate) name: String,
    /// A literal in HCL, or `None` if the variable is ephemeral.
    pub(crate) value: Option<String>,
}

impl SavedSource {
    pub(crate) fn new(kind: SourceKind) -> Self {
        Self {
            kind,
            variables: Vec::new(),
        }
    }
}

impl SavedVariables {
    /// What a plan saves of a project's variables. `given` is what they were read from.
    pub(crate) fn new<'a>(
        workspace: &str,
        module: &Module,
        given: impl Iterator<Item = (VariableOrigin, &'a Source)>,
        variables: &Variables,
    ) -> Self {
        let kinds = given.map(|given| match given {
            (VariableOrigin::Environment, _) => SourceKind::Environment,
            (_, Source::Text { .. }) => SourceKind::CommandLine,
            (VariableOrigin::Automatic, Source::File { path, .. }) => {
                SourceKind::AutomaticFile(path.clone())
            }
            (VariableOrigin::CommandLine, Source::File { path, .. }) => {
                SourceKind::NamedFile(path.clone())
            }
        });
        let mut sources: Vec<_> = kinds.map(SavedSource::new).collect();
        for (name, setting) in &variables.values {
            let Some(source) = sources.get_mut(setting.source) else {
                continue;
            };
            let is_ephemeral = module
                .variables
                .get(name)
                .is_none_or(|variable| variable.ephemeral);
            source.variables.push(SavedVariable {
                name: name.to_string(),
                value: (!is_ephemeral).then(|| literal(&setting.value)),
            });
        }
        Self {
            workspace: Some(workspace.to_owned()),
            sources,
        }
    }

    /// The saved values that came from the environment. The present environment takes precedence
    /// over them.
    pub(crate) fn environment(&self) -> Source {
        as_file(
            self.sources
                .iter()
                .filter(|source| source.kind == SourceKind::Environment),
        )
    }

    /// The sources that repeat the plan's `-var` and `-var-file` options, from the lowest
    /// precedence to the highest. A named file that still exists is read again. The saved values of
    /// all sources that are gone come last, because they had won over all files.
    pub(crate) fn options(
        &self,
        root: &Path,
        environment: &Environment,
    ) -> Result<Vec<Source>, Error> {
        let mut sources = Vec::new();
        let mut gone = Vec::new();
        for saved in &self.sources {
            match &saved.kind {
                SourceKind::Environment => {}
                SourceKind::AutomaticFile(path) if still_exists(root, path) => {}
                SourceKind::NamedFile(path)
                    if still_exists(environment.working_directory(), path) =>
                {
                    sources.push(VariableFile::new(path.into()).source(environment)?);
                }
                _ => gone.push(saved),
            }
        }
        sources.push(as_file(gone));
        Ok(sources)
    }

    /// The names of the variables that have another value in `now` than in the saved plan.
    pub(crate) fn changed_in(&self, now: &Self) -> Vec<String> {
        let now = values(&now.sources).collect::<BTreeMap<_, _>>();
        values(&self.sources)
            .filter(|(name, saved)| now.get(name).is_some_and(|value| value != saved))
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// An option that gives these variables their saved values again.
    pub(crate) fn restoring(&self, names: &[&String]) -> VariableOption {
        let restored = values(&self.sources).filter(|(name, _)| names.contains(name));
        VariableOption::File(VariableFile::with_text(
            FILE_NAME.into(),
            restored.map(assignment).collect(),
        ))
    }

    /// Fails if the plan had an ephemeral variable that is not set now.
    pub(crate) fn require_ephemerals(&self, variables: &Variables) -> Result<(), Error> {
        let Some(name) = self
            .sources
            .iter()
            .flat_map(|source| &source.variables)
            .filter(|variable| variable.value.is_none())
            .map(|variable| &variable.name)
            .find(|name| !variables.values.contains_key(name.as_str()))
        else {
            return Ok(());
        };
        let error = Diagnostic::error(
            "plan.tag",
            format!("the saved plan does not include var.{name}, because it is ephemeral"),
        );
        Err(Error::of(error.with_help(format!(
            "pass it again, with -var, -var-file or TF_VAR_{name}"
        ))))
    }
}

/// Whether a file of variables can be read again. A path in `/dev`, such as standard input or the
/// shell's `<(…)`, means something else in this process.
fn still_exists(directory: &Path, file: &str) -> bool {
    !file.starts_with("/dev/") && directory.join(file).is_file()
}

/// The names and the saved values.
fn values<'a>(
    sources: impl IntoIterator<Item = &'a SavedSource>,
) -> impl Iterator<Item = (&'a String, &'a String)> {
    sources
        .into_iter()
        .flat_map(|source| &source.variables)
        .filter_map(|SavedVariable { name, value }| Some((name, value.as_ref()?)))
}

fn assignment((name, value): (&String, &String)) -> String {
    format!("{name}={value}\n")
}

/// A `.tfvars` file with the saved values.
fn as_file<'a>(sources: impl IntoIterator<Item = &'a SavedSource>) -> Source {
    let text: String = values(sources).map(assignment).collect();
    Source::File {
        path: FILE_NAME.to_owned(),
        text: text.into(),
        is_json: false,
    }
}

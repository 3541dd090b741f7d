//! The options of every command that evaluates a specification.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use pravo_workspace::{Parameters, STAGE_PLACEHOLDER};

use crate::help::EVALUATION_OPTIONS;
use crate::tags::TagFile;

/// Options of commands that evaluate a specification.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct Evaluation {
    /// Set a variable, which is a field with `@tag(NAME)` (CUE calls it a tag), or select files
    /// marked `@if(NAME)`; repeatable
    #[arg(
        short = 't',
        long = "tag",
        alias = "inject",
        value_name = "NAME[=VALUE]"
    )]
    #[arg(help_heading = EVALUATION_OPTIONS)]
    pub(crate) tags: Vec<String>,
    /// Read variables from a file: NAME=VALUE lines, JSON, YAML or TOML; repeatable. The
    /// environment variable PRAVO_TAG_NAME also sets the variable NAME
    #[arg(long = "tag-file", value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = EVALUATION_OPTIONS)]
    pub(crate) tag_files: Vec<TagFile>,
    /// Give each root the variables in this file of its own, in whose path STAGE stands for the
    /// root's stage, as in `env/STAGE.tfvars`
    #[arg(long, value_name = "PATH", value_parser = parse_stage_file)]
    #[arg(env = "PRAVO_STAGE_FILE", hide_env_values = true)]
    #[arg(help_heading = EVALUATION_OPTIONS)]
    pub(crate) stage_file: Option<String>,
    /// Set `@tag(NAME,var=…)` fields from the system: os, arch, cwd, now, username, hostname, rand
    #[arg(short = 'T', long)]
    #[arg(help_heading = EVALUATION_OPTIONS)]
    pub(crate) inject_vars: bool,
    /// The maximum number of evaluation steps
    #[arg(long, value_name = "N")]
    #[arg(help_heading = EVALUATION_OPTIONS)]
    pub(crate) eval_steps: Option<u64>,
    /// The maximum memory for evaluation, such as `2GiB`
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    #[arg(help_heading = EVALUATION_OPTIONS)]
    pub(crate) eval_memory: Option<u64>,
}

impl Evaluation {
    pub(crate) fn parameters(&self) -> Parameters {
        let mut parameters = Parameters::default();
        parameters.tags.clone_from(&self.tags);
        parameters
            .tag_files
            .extend(self.tag_files.iter().map(|file| file.0.clone()));
        parameters.stage_file = self.stage_file.as_ref().map(PathBuf::from);
        parameters.inject_variables = self.inject_vars;
        parameters.step_limit = self.eval_steps;
        parameters.memory_limit = self.eval_memory;
        parameters
    }
}

fn parse_stage_file(text: &str) -> Result<String, String> {
    if Path::new(text).is_relative() && text.contains(STAGE_PLACEHOLDER) {
        return Ok(text.to_owned());
    }
    Err(format!(
        "expected a path from each root with the word {STAGE_PLACEHOLDER} in it, such as \
         env/{STAGE_PLACEHOLDER}.tfvars"
    ))
}

/// Parses a number of bytes with an optional unit, such as `512MiB`, `2GB` or `1000`.
fn parse_size(text: &str) -> Result<u64, String> {
    pravo_model::limits::parse_size(text)
        .ok_or_else(|| "expected a number with a unit: B, KB, MB, GB, KiB, MiB or GiB".to_owned())
}

//! Tells what the code itself says from what the operator's tags and variables make of it.
//!
//! Colleagues give different tags and variables, so a host that depends on them must not end the
//! approval of another. Evaluating the instances once more without them shows which hosts do.

use std::ffi::OsStr;

use pravo_registry::ContentHash;
use pravo_specification::Root;
use pravo_specification::load::Stages;

use crate::loader::git;
use crate::parameters::variables::VariableOption;
use crate::parameters::{tags, workspaces};
use crate::{Environment, Loader, Parameters};

/// A hash of the tags and variables that were given, or `None` if there are none. A file counts
/// with its name, because editing it is like editing the code.
pub(super) fn given_inputs(loader: &Loader, root: &Root) -> Option<String> {
    let with_stage_file = loader.with_stage_file();
    let parameters = with_stage_file.parameters();
    let chooses_stage = |tag: &&String| {
        let name = tag.split('=').next().unwrap_or_default();
        match root.stages() {
            Some(stages) => name == Stages::TAG || stages.contains(tag),
            None => root.project().is_some() && name == workspaces::TAG,
        }
    };
    let tags = parameters.tags.iter().filter(|tag| !chooses_stage(tag));
    let mut inputs: Vec<String> = tags.cloned().collect();

    let files = parameters.all_tag_files();
    inputs.extend(files.map(|file| file.path().display().to_string()));
    inputs.extend(parameters.variables.iter().map(|option| match option {
        VariableOption::Value { name, text } => format!("{name}={}", without_secret(name, text)),
        VariableOption::File(file) => file.path().display().to_string(),
    }));
    let variables = loader.environment().variables();
    inputs.extend(
        variables
            .filter(|(name, _)| is_input(name))
            .map(|(name, value)| {
                let name = name.to_string_lossy();
                format!("{name}={}", without_secret(&name, &value.to_string_lossy()))
            }),
    );
    if parameters.inject_variables {
        inputs.push("the system's variables".to_owned());
    }
    if has_own_variable_files(loader, root) {
        inputs.push("files of variables".to_owned());
    }

    (!inputs.is_empty()).then(|| ContentHash::of(format!("{inputs:?}").as_bytes()).hex())
}

/// A value, unless it may be a secret, which is rotated and selects no host.
fn without_secret<'a>(name: &str, value: &'a str) -> &'a str {
    if pravo_secrets::classifier::may_be_secret(name, value) {
        ""
    } else {
        value
    }
}

fn is_input(variable: &OsStr) -> bool {
    let name = variable.to_string_lossy();
    name.starts_with("TF_VAR_") || name.starts_with(tags::PREFIX)
}

/// Whether Terraform's code gets variables from a file such as `terraform.tfvars` that is not under
/// version control, so that each colleague has their own.
fn has_own_variable_files(loader: &Loader, root: &Root) -> bool {
    let patterns = [
        ":(glob)terraform.tfvars",
        ":(glob)terraform.tfvars.json",
        ":(glob)*.auto.tfvars",
        ":(glob)*.auto.tfvars.json",
    ];
    root.project().is_some() && git::has_untracked(&loader.context, &patterns)
}

/// A loader for the same stage of `root`, without the operator's tags and variables.
pub(super) fn loader_without_inputs(loader: &Loader, root: &Root) -> Loader {
    let given = loader.parameters();
    let parameters = Parameters {
        step_limit: given.step_limit,
        memory_limit: given.memory_limit,
        ignores_automatic_variables: has_own_variable_files(loader, root),
        ..Parameters::default()
    };
    let empty =
        Environment::default().with_working_directory(loader.environment().working_directory());
    let environment = loader
        .environment()
        .variables()
        .filter(|(name, _)| !is_input(name))
        .fold(empty, |all, (name, value)| all.with_variable(name, value));

    let plain = loader
        .clone()
        .with_parameters(parameters)
        .with_environment(environment);
    match loader.stage_of(root) {
        Some(stage) => plain.with_stage(stage).allowing_new_workspace(),
        None => plain.without_stage(),
    }
}

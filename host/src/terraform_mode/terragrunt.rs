//! Refuses to run a unit that is not synced, unless Terragrunt is told to ask pravo for outputs.
//!
//! Since version 1.2, Terragrunt reads the outputs of a dependency from Terraform's state file by
//! default, and earlier versions have several ways to turn that on. Unless pravo keeps that file
//! current, a unit would get outdated inputs, which can replace its objects. A unit cannot see its
//! dependencies, so it goes by its own state.

use std::path::Path;

use pravo_workspace::terragrunt_unit_of;

use super::{options, refusal};
use crate::context::Startup;
use crate::exit::Failure;

const OPT_OUT_FLAG: &str = "no-dependency-fetch-output-from-state";
const OPT_OUT_VARIABLE: &str = "TG_NO_DEPENDENCY_FETCH_OUTPUT_FROM_STATE";
const OPT_IN_VARIABLE: &str = "TG_DEPENDENCY_FETCH_OUTPUT_FROM_STATE";
const MAX_COMMAND_LINE: u64 = 16 << 20;

/// Fails if pravo runs below Terragrunt in a unit that is not synced, unless Terragrunt has been
/// told not to read outputs from state files.
pub(super) fn check(startup: &Startup) -> Result<(), Failure> {
    // The callers are hidden on macOS and in a container, but the directory or the environment
    // still shows a unit.
    let arguments = caller_arguments();
    let is_below_terragrunt = arguments.is_some()
        || terragrunt_unit_of(&startup.directory).is_some()
        || options::variable(&startup.environment, OPT_IN_VARIABLE)?;
    if !is_below_terragrunt {
        return Ok(());
    }

    // Terragrunt does not pass its flags on, so they are read from its command line.
    let has_opted_out = match arguments.as_deref().and_then(opt_out_flag) {
        Some(value) => options::boolean(OPT_OUT_FLAG, value)?,
        None => options::variable(&startup.environment, OPT_OUT_VARIABLE)?,
    };
    if has_opted_out || startup.enter()?.base.syncs_tfstate()? {
        return Ok(());
    }
    Err(refusal(
        "this unit is not synced, so Terragrunt may use outdated outputs",
        format!(
            "since 1.2, Terragrunt reads the outputs of dependencies from Terraform's state, which \
             pravo does not update here; set {OPT_OUT_VARIABLE}=true wherever Terragrunt runs, or \
             set PRAVO_SYNC_TFSTATE=true and run init in every unit"
        ),
    ))
}

/// The value of the last use of the flag that turns off the reading of states.
fn opt_out_flag(arguments: &[String]) -> Option<&str> {
    arguments.iter().rev().find_map(|argument| {
        let flag = argument.strip_prefix('-')?.trim_start_matches('-');
        let (name, value) = flag.split_once('=').unwrap_or((flag, "true"));
        (name == OPT_OUT_FLAG).then_some(value)
    })
}

/// The arguments of the closest Terragrunt among the ancestors, if the system shows them.
fn caller_arguments() -> Option<Vec<String>> {
    let parent = |process: &String| {
        let status = process_file(process, "status")?;
        status
            .lines()
            .find_map(|line| Some(line.strip_prefix("PPid:")?.trim().to_owned()))
    };
    std::iter::successors(Some("self".to_owned()), parent).find_map(|process| {
        let line = process_file(&process, "cmdline")?;
        let mut words = line.split('\0');
        let program = Path::new(words.next()?).file_name()?.to_str()?;
        program
            .starts_with("terragrunt")
            .then(|| words.map(str::to_owned).collect())
    })
}

fn process_file(process: &str, name: &str) -> Option<String> {
    let path = Path::new("/proc").join(process).join(name);
    let bytes = pravo_files::read_bytes(&path, MAX_COMMAND_LINE).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

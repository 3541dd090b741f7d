//! Refuses to run if Terragrunt reads the outputs of dependencies from Terraform's state file.
//!
//! Unless pravo keeps that file current, a unit would get outdated inputs, which can replace its
//! objects. A unit cannot see its dependencies, so it goes by its own state. Terragrunt does not pass its settings on, so this reads them where it does.

use std::path::Path;

use pravo_workspace::Environment;

use super::{options, refusal};
use crate::context::Startup;
use crate::exit::Failure;

const FEATURE: &str = "dependency-fetch-output-from-state";
const OLD_VARIABLE: &str = "TERRAGRUNT_FETCH_DEPENDENCY_OUTPUT_FROM_STATE";
const MAX_COMMAND_LINE: u64 = 16 << 20;

pub(super) fn check(startup: &Startup) -> Result<(), Failure> {
    let environment = &startup.environment;
    let settings = Settings {
        arguments: caller_arguments().unwrap_or_default(),
        environment,
    };
    let is_asked = settings.is_on(FEATURE)?
        || settings.is_on("experiment-mode")?
        || settings.experiments().any(|name| name == FEATURE)
        || options::variable(environment, OLD_VARIABLE)?;
    if is_asked
        && !settings.is_on(&format!("no-{FEATURE}"))?
        && !startup.enter()?.base.syncs_tfstate()?
    {
        return Err(refusal(
            format!("with {FEATURE}, Terragrunt would use outdated outputs"),
            "it reads Terraform's state, which pravo does not update here; set PRAVO_SYNC_TFSTATE=true and \
             run init in every unit, or set TG_NO_DEPENDENCY_FETCH_OUTPUT_FROM_STATE=true",
        ));
    }
    Ok(())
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

struct Settings<'a> {
    arguments: Vec<String>,
    environment: &'a Environment,
}

impl Settings<'_> {
    /// For each use of an option, the text after its `=`, and the next argument.
    fn uses(&self, name: &str) -> impl Iterator<Item = (Option<&str>, Option<&str>)> {
        self.arguments
            .iter()
            .enumerate()
            .filter_map(move |(index, argument)| {
                let mut parts = argument
                    .strip_prefix('-')?
                    .trim_start_matches('-')
                    .splitn(2, '=');
                (parts.next()? == name).then(|| {
                    (
                        parts.next(),
                        self.arguments.get(index + 1).map(String::as_str),
                    )
                })
            })
    }

    fn is_on(&self, name: &str) -> Result<bool, Failure> {
        match self.uses(name).last() {
            Some((value, _)) => options::boolean(name, value.unwrap_or("true")),
            None => options::variable(
                self.environment,
                &format!("TG_{}", name.to_uppercase().replace('-', "_")),
            ),
        }
    }

    fn experiments(&self) -> impl Iterator<Item = &str> {
        self.uses("experiment")
            .filter_map(|(value, next)| value.or(next))
            .chain(self.environment.text("TG_EXPERIMENT"))
            .flat_map(|list| list.split(',').map(str::trim))
    }
}

//! Whether OpenTofu's `.tofu` files count.
//!
//! They take the place of `.tf` files, so the same checkout has two meanings. A state records which
//! of them it was applied with, because a plan with the other could destroy objects.

use pravo_diag::Diagnostic;
use pravo_files::Environment;
use pravo_model::state::{AnnotationKey, StateView};
use pravo_specification::Root;
use pravo_terraform::memory::Remembered;
use pravo_terraform::peer::Program;

use crate::Error;

/// Chooses the files under any name of the program, and confirms that choice.
const VARIABLE: &str = "PRAVO_TOFU_FILES";

/// The operator's choice, if there is one.
pub(crate) fn chosen(environment: &Environment) -> Result<Option<bool>, Error> {
    let Some(value) = environment.get(VARIABLE).filter(|value| !value.is_empty()) else {
        return Ok(None);
    };
    match value.to_str() {
        Some("true" | "1") => Ok(Some(true)),
        Some("false" | "0") => Ok(Some(false)),
        _ => Err(Error::message(
            "arguments",
            format!("{VARIABLE} must be true or false"),
        )),
    }
}

/// Fails if the root was read from other files than the state was made from, unless the operator
/// has chosen them.
pub(crate) fn check(
    environment: &Environment,
    root: &Root,
    state: &dyn StateView,
) -> Result<(), Error> {
    if !root.has_tofu_files() || chosen(environment)?.is_some() {
        return Ok(());
    }
    let memory: Option<Remembered> = AnnotationKey::EvaluationMemory.read_json(state)?;
    let counted = memory.and_then(|memory| {
        let is_from_opentofu = memory.peer().program == Program::OpenTofu;
        memory.tofu_files.or(is_from_opentofu.then_some(true))
    });
    let counts = root.reads_tofu_files();
    if counted.is_none_or(|counted| counted == counts) {
        return Ok(());
    }
    let summary = if counts {
        "this run would read the .tofu files, but they did not count for the state"
    } else {
        "this run would ignore the .tofu files, but they counted for the state"
    };
    let error = Diagnostic::error("state.tofu_files", summary)
        .with_detail(
            "They take the place of .tf files, so a plan could replace or destroy objects.",
        )
        .with_help(format!(
            "to read the same files as before, set {VARIABLE}={}; to switch, set \
             {VARIABLE}={counts} until an apply has recorded that",
            !counts
        ));
    Err(Error::of(error))
}

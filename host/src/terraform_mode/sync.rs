//! Turns on `pravo state sync-tfstate` by a variable, for tools that run many roots.

use super::{options, step};
use crate::context::Startup;
use crate::exit::Failure;

const VARIABLE: &str = "PRAVO_SYNC_TFSTATE";

pub(super) fn is_asked(startup: &Startup) -> Result<bool, Failure> {
    options::variable(&startup.environment, VARIABLE)
}

/// A state that still has to be imported is left alone.
pub(super) async fn turn_on_if_asked(startup: &Startup) -> Result<(), Failure> {
    if !is_asked(startup)? {
        return Ok(());
    }
    let loader = startup.enter()?.base;
    if !loader.syncs_tfstate()? && loader.pending_import()?.is_none() {
        step(startup, &["state", "sync-tfstate"]).await?;
    }
    Ok(())
}

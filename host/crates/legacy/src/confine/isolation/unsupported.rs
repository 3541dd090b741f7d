//! Systems other than Linux have no mode.

use std::io;
use std::path::Path;

use tokio::process::{Child, Command};

use super::Mode;
use crate::confine::Policy;
use crate::confine::replaceable::Replaceable;
use crate::gateway::Setup;

const REASON: &str = "the gateway needs Linux";

pub(crate) enum Link {}

impl Link {
    pub(crate) fn flush(&self) {}

    pub(crate) fn close(&self) {}
}

/// Files are not confined, so a process opens all of them itself.
pub(in crate::confine) struct Opener;

impl Opener {
    pub(in crate::confine) fn start(_: Replaceable) -> io::Result<Self> {
        Ok(Self)
    }

    pub(in crate::confine) fn attach(self) -> io::Result<()> {
        Ok(())
    }
}

pub(super) fn probe(_: Mode) -> Result<(), String> {
    Err(REASON.to_owned())
}

pub(in crate::confine) fn spawn(
    _: &Policy,
    _: &Setup,
    _: Mode,
    _: &Path,
    _: Command,
) -> Result<io::Result<(Child, Link)>, String> {
    Err(REASON.to_owned())
}

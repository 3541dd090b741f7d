//! Systems other than Linux have no mode.

use std::io;
use std::path::Path;

use tokio::process::{Child, Command};

use super::IsolationMode;
use crate::confine::ProcessPolicy;
use crate::confine::replaceable::ReplaceableFiles;
use crate::gateway::GatewaySetup;

const REASON: &str = "the gateway needs Linux";

pub(crate) enum GatewayLink {}

impl GatewayLink {
    pub(crate) fn flush(&self) {}

    pub(crate) fn close(&self) {}
}

/// Files are not confined, so a process opens all of them itself.
pub(in crate::confine) struct FileOpener;

impl FileOpener {
    pub(in crate::confine) fn start(_: ReplaceableFiles) -> io::Result<Self> {
        Ok(Self)
    }

    pub(in crate::confine) fn attach(self) -> io::Result<()> {
        Ok(())
    }
}

pub(super) fn probe(_: IsolationMode) -> Result<(), String> {
    Err(REASON.to_owned())
}

pub(in crate::confine) fn spawn(
    _: &ProcessPolicy,
    _: &GatewaySetup,
    _: IsolationMode,
    _: &Path,
    _: Command,
) -> Result<io::Result<(Child, GatewayLink)>, String> {
    Err(REASON.to_owned())
}

//! Notices that a script tries to read a protected file.
//!
//! Landlock tells only the process about a denial. A script may take an unreadable `.env` or state
//! for a missing one and return a default, with which the plan would delete objects. So such an
//! attempt counts as a refusal, which fails the running calls.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_model::capability::Access;
use pravo_net::gateway::Gateway;

use super::path_resolver::PathResolver;
use super::protection::WithheldFiles;
use crate::inputs::denial_advice;

/// Reports the protected files that one process and its children try to read.
pub(super) struct DeniedReads {
    pub(super) unreadable: WithheldFiles,
    /// The real paths among or within `unreadable` that the process may read after all.
    pub(super) exceptions: Vec<PathBuf>,
    pub(super) resolver: PathResolver,
    pub(super) gateway: Arc<Gateway>,
}

impl DeniedReads {
    /// Notes a refusal if the absolute `path` leads to a protected file. This enforces nothing, so
    /// it does not matter if the process changes the path afterwards.
    pub(super) fn check(&self, path: &Path) {
        let Ok(real) = path.canonicalize() else {
            return;
        };
        let Some((protected, kind)) = self.unreadable.containing(&real) else {
            return;
        };
        let is_granted = self.exceptions.iter().any(|path| real.starts_with(path));
        if real.is_file() && !is_granted {
            let shown = self.resolver.portable_path(protected, "..");
            let advice = denial_advice(&shown, kind, Access::Read);
            self.gateway
                .refuse(&format!("read {shown}"), &format!("it {advice}"));
        }
    }
}

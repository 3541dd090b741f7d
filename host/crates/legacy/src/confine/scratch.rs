//! Moves the process of a pull request into the scratch copy of its checkout.
//!
//! Its grants are those that it would have after the merge. They are checked against the checkout,
//! which no provider can change, and only then carried over to the copy.

use std::path::{Path, PathBuf};

use pravo_files::Scope;
use pravo_model::capability::Access;

use crate::error::{Error, Result};
use crate::program::ProviderProgram;
use crate::supervisor::temporary_directory;

/// Translates the grants that reach the checkout into grants for its scratch copy. The copy is made
/// when it is first needed.
pub(super) fn grants_in_copy(
    program: &ProviderProgram,
    grants: &[(PathBuf, Access)],
    scope: &Scope,
) -> Result<Vec<(PathBuf, Access)>> {
    let Some(top) = scope.top() else {
        return Ok(Vec::new());
    };
    let mirror = |path: &Path| in_copy(program, path);
    let mut carried = Vec::new();
    for (path, access) in grants {
        if scope.is_in_checkout(path) {
            carried.push((mirror(path)?, *access));
        } else if top.starts_with(path) {
            carried.extend([(mirror(path)?, Access::Read), (mirror(top)?, *access)]);
        }
    }
    Ok(carried)
}

/// The counterpart of a real path in the copy, which is made if there is none yet.
fn in_copy(program: &ProviderProgram, real: &Path) -> Result<PathBuf> {
    let parent = temporary_directory(&program.environment);
    match program.scope().copy_checkout(parent) {
        Ok(copy) => Ok(copy.mirror(real)),
        Err(reason) => Err(Error::unavailable(format!(
            "needs a scratch copy of the checkout, which cannot be made in {}: {reason}; remove \
             what the plan does not need from the checkout, or set TMPDIR",
            parent.display()
        ))),
    }
}

/// Returns where pravo may create the path `real` for a provider to write to. For a pull request,
/// that is the path's counterpart in the scratch copy, or `None` outside the checkout.
pub(crate) fn writable(program: &ProviderProgram, real: &Path) -> Result<Option<PathBuf>> {
    if program
        .gateway
        .as_ref()
        .is_none_or(|options| options.is_reviewed)
    {
        return Ok(Some(real.to_owned()));
    }
    program
        .scope()
        .is_in_checkout(real)
        .then(|| in_copy(program, real))
        .transpose()
}

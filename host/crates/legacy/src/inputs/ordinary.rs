//! Which paths can be granted without `$allow`. This is checked when a grant is proposed, and again
//! whenever a provider starts.

use std::path::Path;

use pravo_files::Environment;
use pravo_model::capability::GrantPath;

use super::tree;
use crate::confine::places::{Places, normal, real};

/// Whether an absolute path is free of links, and exposes neither the home directory nor files of
/// Git or pravo.
pub(crate) fn is_safe_grant(places: &Places, path: &Path) -> bool {
    let real = real(path);
    normal(path) == real && !places.is_too_wide(&real) && !tree::may_expose_own_files(&real)
}

/// Like [`is_safe_grant`], and it exposes no state, plan or variable file of Terraform either. Inputs
/// that are approved already are not held to this.
pub(crate) fn is_ordinary(places: &Places, path: &Path) -> bool {
    is_safe_grant(places, path) && !tree::may_expose_secrets(&normal(path))
}

/// Whether a path that `init` has proposed for a root is still free of links and protected files.
pub fn is_ordinary_grant(path: &GrantPath, root: &Path, environment: &Environment) -> bool {
    std::path::absolute(root).is_ok_and(|root| {
        let places = Places::new(&root, environment);
        places
            .resolve(path.as_str())
            .is_some_and(|path| is_ordinary(&places, &path))
    })
}

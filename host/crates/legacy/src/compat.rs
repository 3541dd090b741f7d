//! Released API that pravo itself no longer uses. Each function calls its successor with the
//! environment of the process.

use std::path::PathBuf;

use pravo_files::Environment;
use pravo_model::capability::Allow;

use crate::{Binary, confinement_in, is_reattached_in, selectors_in};

impl Binary {
    /// The executable of a package such as `hashicorp/aws`, which will run in the directory `root`.
    /// No process is started yet.
    pub fn new(
        name: impl Into<String>,
        version: impl Into<String>,
        executable: impl Into<PathBuf>,
        root: impl Into<PathBuf>,
    ) -> Self {
        Self::new_in(name, version, executable, root, &Environment::of_process())
    }
}

/// Describes in one line how far this system can confine a binary provider.
pub fn confinement() -> String {
    confinement_in(&Environment::of_process())
}

/// Whether `TF_REATTACH_PROVIDERS` names a package such as `hashicorp/aws`. If so, it is not
/// installed, locked or confined.
pub fn is_reattached(name: &str) -> bool {
    is_reattached_in(name, &Environment::of_process())
}

/// The settings outside the configuration that select the account and region of a package such as
/// `hashicorp/aws`, sorted by name.
pub fn selectors(name: &str, allow: &Allow) -> Vec<(String, String)> {
    selectors_in(name, allow, &Environment::of_process())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_come_from_the_process() {
        let (allow, environment) = (Allow::default(), Environment::of_process());
        assert_eq!(
            selectors("hashicorp/aws", &allow),
            selectors_in("hashicorp/aws", &allow, &environment)
        );
        assert_eq!(confinement(), confinement_in(&environment));
        assert!(!is_reattached("acme/never-debugged"));
    }

    #[tokio::test]
    async fn a_binary_is_started_when_it_is_first_needed() {
        let root = tempfile::tempdir().unwrap();
        let failure = Binary::new(
            "acme/missing",
            "1.2.3",
            root.path().join("missing"),
            root.path(),
        )
        .schema(&Allow::default())
        .await
        .unwrap_err();
        assert!(
            failure
                .message
                .contains("acme/missing 1.2.3 cannot be started"),
            "{}",
            failure.message
        );
    }
}

//! Approvals that do not follow from manifests and `$allow` alone.

/// Clusters and proxies, which are grants that depend on the operator's environment.
pub mod environment {
    use pravo_registry::Lock;

    use crate::args::Evaluation;
    use crate::commands::init::question::ApprovalQuestion;
    use crate::compat::workspace::Context;
    use crate::exit::Failure;

    /// Asks about the clusters and proxies that a lock file lacks, and adds them to it. Returns
    /// whether there were any.
    ///
    /// # Errors
    /// If they are not approved, or if the root cannot be read.
    pub async fn approve(
        context: &Context,
        evaluation: &Evaluation,
        lock: &Lock,
        without_asking: bool,
    ) -> Result<bool, Failure> {
        let context = context.startup().enter()?;
        crate::commands::init::approve_connections(
            &context.loader(evaluation),
            &mut ApprovalQuestion::new(&context, without_asking),
            lock.as_lock_file(),
            pravo_workspace::init::connections::Data::Recorded,
        )
        .await
    }
}

/// The checks that apply if `PRAVO_APPROVALS` is set.
pub mod trusted {
    use std::path::Path;

    use pravo_model::capability::Grants;
    use pravo_registry::Lock;

    use crate::compat::{loader, trust};
    use crate::exit::Failure;

    /// Refuses something that unreviewed code must not do.
    ///
    /// # Errors
    /// If `PRAVO_APPROVALS` is set.
    pub fn forbid(what: &str) -> Result<(), Failure> {
        Ok(trust().require_review(what)?)
    }

    /// Checks the lock file of a root against that of the target branch.
    ///
    /// # Errors
    /// If it approves more.
    pub fn check_root(root: &Path) -> Result<(), Failure> {
        if trust().is_reviewed() {
            Ok(())
        } else {
            Ok(loader(root)?.check_lock_file()?)
        }
    }

    /// Checks a lock against the lock file of the target branch.
    ///
    /// # Errors
    /// If it approves more.
    pub fn check(lock: &Lock, root: &Path) -> Result<(), Failure> {
        if trust().is_reviewed() {
            Ok(())
        } else {
            Ok(loader(root)?.check_lock(lock.as_lock_file())?)
        }
    }

    /// Narrows the grants of a provider instance to what unreviewed code may do.
    pub fn restrict(grants: Grants) -> Grants {
        trust().restrict(grants)
    }
}

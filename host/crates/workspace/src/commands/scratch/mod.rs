//! Opens a root for a test, with a state of its own.
//!
//! | Question | Module |
//! |---|---|
//! | What does a loader do differently for a test? | `loader::{purpose, scratch}` |
//! | Which providers are mocked, and which may run? | `providers::mocked` |
//! | Why does nothing in the specification stop a clean-up? | `root::clean_up` |
//! | How is a run of a `.tftest.hcl` file loaded and judged? | `tftest` |
//! | Which objects do the root's real states manage? | `deployed` |

mod deployed;
mod tftest;

use pravo_diag::Diagnostic;
use pravo_engine::{Known, KnownObjects, PROVISIONER_SKIPPED, Plan, Wanted};
use pravo_model::specification::Output;
use pravo_model::state::StateView;
pub use pravo_net::egress::{Cassette, Exchange, RecordedRequest, Recording, RecordingSession};
use pravo_registry::LockFile;

pub use self::deployed::Deployed;
pub use self::tftest::terraform_tests;
pub use crate::loader::scratch::{Access, Scratch, ScratchState};
use crate::{CheckedPlan, Error, Loader, Workspace};

impl Workspace {
    /// The objects that the state would have after `plan`, or has now if there is none.
    pub fn objects(
        &self,
        state: &dyn StateView,
        plan: Option<&Plan>,
    ) -> Result<KnownObjects, Error> {
        Ok(self
            .quiet_engine(&self.loaded.front_end())
            .objects(state, plan)?)
    }

    /// Evaluates a field, or the whole specification, as if the state had these objects.
    pub async fn output_with(
        &self,
        objects: &KnownObjects,
        path: Option<&str>,
    ) -> Result<Output, Error> {
        let view = self.view()?;
        let front_end = self.loaded.front_end();
        let wanted = path.map_or(Wanted::All, |path| Wanted::Path(path.to_owned()));
        let evaluation = self
            .quiet_engine(&front_end)
            .evaluation(&*view, Known::Records, wanted)
            .with_objects(objects);
        evaluation
            .output(path)
            .await
            .map_err(|failure| self.loaded.with_sources(failure))
    }
}

impl Workspace {
    /// Reports the destroy-time provisioners that the plan of a clean-up leaves out.
    pub fn warn_of_skipped_provisioners(&self, plan: &CheckedPlan) {
        let planned = plan
            .document()
            .warnings
            .iter()
            .filter(|warning| warning.code == PROVISIONER_SKIPPED);
        let unsupported = self.root().unsupported_destroy_provisioners().map(|span| {
            Diagnostic::warning(
                PROVISIONER_SKIPPED,
                "the clean-up cannot run this provisioner",
            )
            .at(span, "")
        });
        let warnings: Vec<_> = planned.cloned().chain(unsupported).collect();
        self.loader
            .services
            .reporter
            .warn(&warnings, plan.sources());
    }
}

/// Warns that a clean-up which goes on without the test's code runs no destroy-time
/// provisioners. There is no warning if the lock file approves no provisioners.
pub fn warn_of_lost_provisioners(loader: &Loader) {
    let lock = LockFile::read(loader.directory()).ok().flatten();
    if lock.is_some_and(|lock| !lock.commands().pins.is_empty()) {
        loader.warn(&[Diagnostic::warning(
            PROVISIONER_SKIPPED,
            "the clean-up cannot use the test's code, so it runs no destroy-time provisioners",
        )]);
    }
}

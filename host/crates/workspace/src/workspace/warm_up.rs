//! Starts providers while a remote state is being read and locked.

use pravo_engine::Plan;
use pravo_model::settings::Location;
use tokio::runtime::Handle;

use crate::Workspace;
use crate::base::blocking::block_on;

impl Workspace {
    /// Starts the processes that the `saved` plan needs, or else those that any new plan does. Only
    /// the first call has an effect.
    pub(crate) fn warm_up(&self, saved: Option<&Plan>) {
        // A local state causes no wait. Unreviewed code starts a provider only if it has to.
        let is_remote = !matches!(self.settings().state.location, Location::File(_));
        let is_worthwhile = is_remote
            && self.loader.trust().is_reviewed()
            && !self.loader.purpose.is_test()
            && self.loaded.providers.has_binaries()
            && Handle::try_current().is_ok();
        if !is_worthwhile {
            return;
        }

        // If no thread can be started, the providers start when they are needed.
        let start = || {
            let _ = block_on(|| async {
                let front_end = self.loaded.front_end();
                self.quiet_engine(&front_end).warm_up(saved).await;
            });
        };

        // The state is not known yet, so the evaluation must not settle anything that depends on it.
        self.warmed_up.get_or_init(|| match self.root().memory() {
            Some(memory) => memory.without_notes(start),
            None => start(),
        });
    }
}

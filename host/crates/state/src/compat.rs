//! Released constructors that take their variables from the process.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_files::Environment;
use pravo_model::settings::StateSettings;
use pravo_model::state::StateError;

use crate::{Operator, RedbStore, State};

impl State {
    /// Prepares access to a state, using this process's environment. No request is sent yet. Paths
    /// in the settings are relative to `root`.
    ///
    /// # Errors
    /// Fails if the system has no source of randomness, or symbolic links form a loop.
    pub fn new(
        settings: &StateSettings,
        root: &Path,
        operator: Arc<dyn Operator>,
    ) -> Result<Self, StateError> {
        Self::new_in(settings, root, operator, &Environment::of_process())
    }
}

impl RedbStore {
    /// Prepares access to a state file. The file is not opened or created yet.
    ///
    /// # Errors
    /// Fails if the system has no source of randomness, or symbolic links form a loop.
    pub fn new(path: impl Into<PathBuf>) -> Result<Self, StateError> {
        Self::new_in(path, &Environment::of_process())
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::settings::Location;
    use pravo_model::state::StateStore as _;

    use super::*;
    use crate::Holder;
    use crate::state::tests::Silent;

    #[test]
    fn both_constructors_open_the_same_file_as_the_user_of_the_process() {
        let root = tempfile::tempdir().unwrap();
        let mut settings = StateSettings::default();
        settings.location = Location::File("the.state".to_owned());
        let state = State::new(&settings, root.path(), Arc::new(Silent)).unwrap();
        let _lock = RedbStore::new(root.path().join("the.state"))
            .unwrap()
            .lock("apply")
            .unwrap();
        let expected = Holder::new("apply", &Environment::of_process()).unwrap();
        assert_eq!(
            state.lock_status().unwrap().unwrap().holder.origin.user,
            expected.origin.user
        );
    }
}

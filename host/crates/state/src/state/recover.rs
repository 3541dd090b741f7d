//! Recovers the provider results that earlier runs saved in the root directory for this state.

use pravo_model::state::{Record, StateCommand, StateError, StateStore as _};

use super::{Backend, State};
use crate::RedbStore;
use crate::commit::Commit;
use crate::holder::Holder;
use crate::junctions::JunctionCache;
use crate::log::unrecorded::{self, UnrecordedFile};
use crate::open;
use crate::panics::catch_panics;
use crate::view::View;

/// The names of the files with saved results in the root directory.
#[derive(Debug, Default)]
pub struct KeptFiles {
    /// The files that belong to this state, in its current store or an earlier one.
    pub own: Vec<String>,
    /// The files of other states, such as another stage or a deleted state.
    pub foreign: Vec<String>,
}

impl State {
    /// Records the results that were saved in the root directory. Returns those that cannot be
    /// recorded, and deletes them if `discard` is set.
    ///
    /// # Errors
    /// Fails if the state cannot be written.
    pub fn recover(&self, discard: bool) -> Result<Vec<Record>, StateError> {
        if matches!(self.backend(), Backend::Tables(_)) && self.kept_files()?.own.is_empty() {
            return Ok(Vec::new());
        }

        // Taking the lock records every result that can be recorded.
        let _lock = self.lock(StateCommand::Recover.name())?;
        let mut left = Vec::new();
        for file in self.unrecorded(&self.view_even_if_frozen()?)? {
            left.extend(file.records()?);
            if discard {
                file.write(&[])?;
            }
        }
        Ok(left)
    }

    /// Lists the files with saved results, without opening them.
    ///
    /// # Errors
    /// Fails if the state is frozen or cannot be read.
    pub fn kept_files(&self) -> Result<KeptFiles, StateError> {
        let names = unrecorded::names(&self.context.root);
        if names.is_empty() {
            return Ok(KeptFiles::default());
        }
        let own_files = self.unrecorded(&self.usable_view()?)?;
        let (own, foreign) = names
            .into_iter()
            .partition(|name| own_files.iter().any(|file| file.has_name(name)));
        Ok(KeptFiles { own, foreign })
    }

    fn unrecorded(&self, view: &View) -> Result<Vec<UnrecordedFile<'_>>, StateError> {
        UnrecordedFile::all(&self.context, self.log_id(), view)
    }

    /// Records saved results in an unencrypted file. The caller holds the lock. A log does this
    /// when it is claimed.
    pub(super) fn recover_into(&self, file: &RedbStore, view: &View) -> Result<(), StateError> {
        unrecorded::recover(&self.unrecorded(view)?, view, |commit, record| {
            let commit = Commit {
                record: Some((
                    record,
                    Holder::new(StateCommand::Recover.name(), &self.context.environment)?.origin,
                )),
                ..commit
            };
            let database = open::write(&file.target, file.new_key.get())?;
            let written = catch_panics(|| {
                open::transact(&database, |tables| {
                    commit.apply(tables, &mut JunctionCache::default())
                })?;
                Ok(database.close()?)
            });
            written.map_err(|failure| failure.about(&file.target))
        })
    }
}

//! Moves and removes records. All checks are made while the state is locked.

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, Flag, Subcommand, codes, message};
use pravo_model::pattern::is_beside_module;
use pravo_model::state::{Change, Record, StateCommand, StateStore as _, StateView};
use pravo_model::{Address, Path, Prefixes, Value, json};
use pravo_state::{AssumedChanges, TransferPreview};
use pravo_terraform::tree::is_project;

use super::purge::{AttributePurge, failure_warning};
use super::{RootState, commit, no_record};
use crate::Error;
use crate::base::store::entry;
use crate::base::values::{attributes, from_json};
use crate::loader::gitignore::refuse_state_in_git;
use crate::providers::records::Schemas;

/// A record or an intent that was removed from the state.
pub struct Removed {
    pub address: Address,
    /// Whether the record also had deposed objects, which a replacement had not deleted yet.
    pub had_deposed: bool,
}

impl RootState {
    /// Moves a record or a group. Returns the old and the new address of each record.
    pub async fn move_records(
        &self,
        from: &Address,
        to: &Address,
    ) -> Result<Vec<(Address, Address)>, Error> {
        let lock = self.writable()?.lock(StateCommand::Move.name())?;
        let view = self.store.view()?;
        let moves: Vec<(Address, Address)> = at_and_below(self, &*view, from)?
            .into_iter()
            .filter_map(|old| Some((old.clone(), old.rebase(from, to)?)))
            .collect();

        let interrupted = with_abandoned_intent(&*view)?;
        for (old, new) in &moves {
            if view.record(new)?.is_some() {
                return Err(Error::message(
                    codes::STATE_ADDRESS,
                    format!("{old} cannot move to {new}: that address already has a record"),
                ));
            }
            if interrupted.contains(new) {
                let error = Diagnostic::error(
                    codes::STATE_ADDRESS,
                    format!(
                        "{old} cannot move to {new}: a create was interrupted there, and its \
                         object may exist"
                    ),
                );
                return Err(Error::of(error.with_help(message!(
                    "look for the object; {} forgets the create",
                    Subcommand::StateRm.with_quoted(new)
                ))));
            }
        }

        let changes = moves
            .iter()
            .map(|(from, to)| Change::Move {
                from: from.clone(),
                to: to.clone(),
            })
            .collect();
        commit(&*lock.write()?, changes, entry(StateCommand::Move.name())).await?;
        Ok(moves)
    }

    /// Moves a record or a group to the state of another root. Returns the old and the new address
    /// of each record.
    pub async fn transfer_records(
        &self,
        from: &Address,
        target: &Self,
        to: &Address,
    ) -> Result<Vec<(Address, Address)>, Error> {
        let state = self.writable()?;
        self.check_transfer(from, target)?;
        let is_selected = |record: &Record| self.is_in_group(from, record);
        let moves = state
            .transfer(from, target.writable()?, to, is_selected)
            .await?;
        self.purge_moved_secrets(&moves);
        Ok(moves)
    }

    /// What [`Self::transfer_records`] would do. `None` if there is no record to move.
    pub(crate) fn preview_transfer(
        &self,
        from: &Address,
        target: &Self,
        to: &Address,
    ) -> Result<Option<TransferPreview>, Error> {
        let is_selected = |record: &Record| self.is_in_group(from, record);
        let preview = self
            .store
            .preview_transfer(from, &target.store, to, is_selected)?;
        if preview.is_some() {
            self.check_transfer(from, target)?;
        }
        Ok(preview)
    }

    /// See [`State::assuming`](pravo_state::State::assuming).
    pub(crate) fn assuming(self, changes: AssumedChanges) -> Self {
        Self {
            store: self.store.assuming(changes),
            ..self
        }
    }

    /// Whether a record under `group` belongs to it, which a data source next to `module.data` does not.
    fn is_in_group(&self, group: &Address, record: &Record) -> bool {
        !is_beside_module(group, &record.address, record.head.kind, &record.type_name)
            || !is_project(self.loader.directory())
    }

    /// Fails if the target is the same state, or would expose the secrets of the records.
    fn check_transfer(&self, from: &Address, target: &Self) -> Result<(), Error> {
        refuse_state_in_git(&target.loader, &target.settings)?;
        let state = &self.store;
        let target = &target.store;
        let has_same_key = || {
            state
                .view()
                .is_ok_and(|own| target.view().is_ok_and(|other| own.key() == other.key()))
        };
        if state.place() == target.place()
            || (state.to_string() == target.to_string() && has_same_key())
        {
            return Err(Error::message(
                "state.store",
                format!("both roots have the state {state}: leave out --to-root"),
            ));
        }

        // A state that cannot be viewed is frozen for an interrupted move, which has to be finished,
        // or has a problem that the transfer reports.
        if !state.keys().is_empty()
            && target.keys().is_empty()
            && let Ok(view) = state.view()
            && let Some(address) = self.first_with_secret(&*view, from)?
        {
            let summary = format!(
                "nothing was moved: {address} has sensitive values, and the state {target} is not \
                 encrypted, unlike {state}"
            );
            return Err(Error::of(
                Diagnostic::error("state.unencrypted", summary).with_help(message!(
                    "add encryption.keys to $settings.state of that root; if it already has a \
                     state, run {} there",
                    Subcommand::StateRekey.command().as_written()
                )),
            ));
        }
        Ok(())
    }

    /// The first record at or below `from` that has a sensitive value, or whose provider instance
    /// has one in its stored configuration, which moves along with the record.
    fn first_with_secret(
        &self,
        view: &dyn StateView,
        from: &Address,
    ) -> Result<Option<Address>, Error> {
        let instances_with_secrets: BTreeSet<Address> = view
            .instances()?
            .into_iter()
            .filter(|(_, instance)| {
                let config = json::parse(instance.config.as_bytes()).unwrap_or_default();
                has_value_at(&from_json(&config), &instance.sensitive)
            })
            .map(|(address, _)| address)
            .collect();

        let schemas = Schemas::new(&self.loader);
        for address in self.select(view, std::slice::from_ref(from))? {
            let Some(record) = view.record(&address)? else {
                continue;
            };
            let record = schemas.mark(record);
            let has_secret = record
                .objects()
                .any(|object| has_value_at(&attributes(object), &object.sensitive));
            if has_secret || instances_with_secrets.contains(&record.instance) {
                return Ok(Some(address));
            }
        }
        Ok(None)
    }

    /// Purges the sensitive values of records that have moved to another root, since those who can
    /// read this state may have no right to that root's secrets.
    fn purge_moved_secrets(&self, moves: &[(Address, Address)]) {
        let left: Vec<Address> = moves.iter().map(|(old, _)| old.clone()).collect();
        let purged = AttributePurge::of_all_secrets(&self.loader, &self.store, &left)
            .and_then(|purge| purge.run(&self.loader, &self.store, Vec::new()));
        if let Err(error) = purged {
            let help = message!(
                "remove each of them with {}",
                Subcommand::StatePrune
                    .with_flag(Flag::Purge)
                    .with_word("FILE")
            );
            self.loader.warn(&[failure_warning(&error, help)]);
        }
    }

    /// Removes records or groups, and closes their intents, without destroying any object.
    ///
    /// An intent is the note that a change has begun. An interrupted create has an intent but no
    /// record, and can be removed too. Nothing is removed unless every address in `wanted` matches
    /// something.
    pub async fn remove_records(&self, wanted: &[Address]) -> Result<Vec<Removed>, Error> {
        let lock = self.writable()?.lock(StateCommand::Remove.name())?;
        let view = self.store.view()?;
        let known: BTreeSet<Address> = self
            .select(&*view, wanted)?
            .into_iter()
            .chain(with_abandoned_intent(&*view)?)
            .collect();
        let prefixes = Prefixes::from_iter(wanted);
        let matched = prefixes.matched(&known);
        if let Some(unknown) = wanted.iter().find(|wanted| !matched.has(wanted)) {
            return Err(no_record(unknown, " or of anything under it"));
        }

        let found: BTreeSet<Address> = known
            .into_iter()
            .filter(|address| prefixes.cover(address))
            .collect();
        let open = view
            .intents()?
            .into_iter()
            .filter(|intent| found.contains(&intent.address));
        let changes = open
            .map(|intent| Change::Close(intent.address, intent.deposed))
            .chain(found.iter().cloned().map(Change::Remove))
            .collect();
        commit(&*lock.write()?, changes, entry(StateCommand::Remove.name())).await?;

        let removed = |address| {
            Ok(Removed {
                had_deposed: view
                    .record(&address)?
                    .is_some_and(|record| !record.deposed.is_empty()),
                address,
            })
        };
        found.into_iter().map(removed).collect()
    }
}

/// Whether one of the `paths` is set in `value`. A schema also marks the attributes that are not.
fn has_value_at(value: &Value, paths: &[Path]) -> bool {
    paths.iter().any(|path| match value.get(path) {
        Some(found) => !found.is_null(),
        // An element of a set cannot be looked up without the schema.
        None => path.steps().len() > 1,
    })
}

/// The addresses of the records at or below `address`. Fails if there are none.
fn at_and_below(
    state: &RootState,
    view: &dyn StateView,
    address: &Address,
) -> Result<Vec<Address>, Error> {
    let found = state.select(view, std::slice::from_ref(address))?;
    if found.is_empty() {
        Err(no_record(address, " or of anything under it"))
    } else {
        Ok(found)
    }
}

/// The addresses at which any change was interrupted. If it was a create, there is no record yet.
fn with_abandoned_intent(view: &dyn StateView) -> Result<BTreeSet<Address>, Error> {
    Ok(view
        .abandoned()?
        .into_iter()
        .map(|intent| intent.address)
        .collect())
}

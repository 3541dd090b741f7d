//! Moves and removes records. All checks are made while the state is locked.

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, codes};
use pravo_model::pattern::is_beside_module;
use pravo_model::state::{Change, Record, StateCommand, StateStore as _, StateView};
use pravo_model::{Address, Prefixes};
use pravo_terraform::tree::is_project;

use super::{RootState, commit, no_record};
use crate::Error;
use crate::base::store::entry;

/// A record or an intent that was removed from the state.
#[non_exhaustive]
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
                return Err(Error::of(error.with_help(format!(
                    "look for the object; pravo state rm '{new}' forgets the create"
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

    /// Moves a record or a group to the state of another root. Returns the moves, and a warning if
    /// that state is less well protected.
    pub async fn transfer_records(
        &self,
        from: &Address,
        target: &Self,
        to: &Address,
    ) -> Result<(Vec<(Address, Address)>, Vec<Diagnostic>), Error> {
        let state = self.writable()?;
        let target = target.writable()?;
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

        let has_modules = is_project(self.loader.directory());
        let is_selected = |record: &Record| {
            !(has_modules
                && is_beside_module(from, &record.address, record.head.kind, &record.type_name))
        };
        let moves = state
            .transfer_selected(from, target, to, is_selected)
            .await?;

        let warning = (!state.keys().is_empty() && target.keys().is_empty()).then(|| {
            Diagnostic::warning(
                "state.unencrypted",
                format!("the state {target} is not encrypted, unlike {state}"),
            )
            .with_detail(
                "It now holds the moved records in plain text, including their sensitive values.",
            )
            .with_help(
                "add encryption.keys to $settings.state of that root, and run pravo state rekey \
                 there",
            )
        });
        Ok((moves, warning.into_iter().collect()))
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

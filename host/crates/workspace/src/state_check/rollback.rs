//! A state that has gone back in time may lack changes to any object. Plans then read everything,
//! and the next apply marks the records that it has not read, so that other checkouts read those
//! too.

use std::collections::HashSet;

use pravo_diag::Diagnostic;
use pravo_engine::restored_head;
use pravo_model::settings::StateSettings;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, StateStore as _, StateView, StateWriter, Timestamp};
use pravo_state::State;

use super::StateCheck;
use super::decision::last_seen;
use super::known::{KnownPlace, KnownStates};
use crate::sync::SyncSetting;
use crate::{Error, Loader};

/// The times of the reads that can no longer be trusted.
pub(crate) struct OutdatedReads(HashSet<Timestamp>);

impl StateCheck<'_> {
    /// `None` unless the state has gone back, and has records that nobody has read or marked since.
    ///
    /// The state has gone back if its history no longer has the transaction that this checkout last
    /// saw. A resource counts as read again only if both its read and the last transaction are
    /// later than that lost transaction. `OutdatedReads::mark` later recognises the unread records
    /// by their unchanged read times.
    pub(crate) fn outdated_reads(
        self,
        view: &dyn StateView,
    ) -> Result<Option<OutdatedReads>, Error> {
        let Some(last) = view.last_transaction()? else {
            return Ok(None);
        };
        if self.loader.purpose.is_test() {
            return Ok(None);
        }
        let facts = self.facts_to_open(view, &KnownStates::read(self.loader))?;
        // Whatever has happened to the store of a synced state, Terraform's has all changes.
        let Some(lost) =
            last_seen(&facts).filter(|seen| seen.is_superseded && !facts.own.is_synced)
        else {
            return Ok(None);
        };
        let is_later = |time: u64| lost.time.is_some_and(|lost| time > lost);
        let mut heads = view.heads()?;
        heads.retain(|(_, head)| restored_head(head.clone()).read_at != head.read_at);
        let is_repaired = heads.iter().all(|(_, head)| {
            head.kind != Kind::Resource || (is_later(last.begun) && is_later(head.read_at.0))
        });
        Ok((!is_repaired)
            .then(|| OutdatedReads(heads.iter().map(|(_, head)| head.read_at).collect())))
    }
}

impl OutdatedReads {
    /// Marks the records that an apply has not read, as a restore does.
    pub(crate) async fn mark(self, state: &State, writer: &dyn StateWriter) -> Result<(), Error> {
        let mut heads = state.view()?.heads()?;
        heads.retain(|(_, head)| self.0.contains(&head.read_at));
        let marks = heads
            .into_iter()
            .map(|(address, head)| Change::Head(address, Box::new(restored_head(head))));
        Ok(writer.commit(marks.collect()).await?)
    }
}

/// A warning if a backup of this state would lack what the checkout has seen.
pub(crate) fn outdated_backup(
    loader: &Loader,
    settings: &StateSettings,
    state: &State,
) -> Result<Option<Diagnostic>, Error> {
    let all = KnownStates::read(loader);
    let Some(known) = all.at(&KnownPlace::of(settings, state)) else {
        return Ok(None);
    };
    let view = state.stored()?.view()?;
    if known.id != view.project_id()
        || known.seen().is_in(&*view)?
        || SyncSetting::read(&*view)?.is_some()
    {
        return Ok(None);
    }
    let summary = format!(
        "the state {state} no longer has transaction {} as this checkout has seen it",
        known.transaction
    );
    Ok(Some(
        Diagnostic::warning("state.replaced", summary)
            .with_help("an older copy has taken its place, so keep your earlier backups"),
    ))
}

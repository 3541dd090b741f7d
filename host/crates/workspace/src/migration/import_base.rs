//! The base of a state that is not synced, brought up to date with what pravo has done since.
//!
//! A synced state stores a new base with every run. Without syncing, the base is that of the last
//! import. pravo's plans have refreshed and moved records since, and neither counts as a change.

use pravo_engine::migrate::{ChangesSince, EarlierBaseline, ForeignProviders};
use pravo_model::state::{AnnotationKey, StateView, TransactionId};
use pravo_tfstate::Tfstate;
use pravo_tfstate::document::TfstateDocument;

use crate::Error;
use crate::sync::base::{AgreedDigests, Digest, Records, SyncBase};

/// Reads the base of the last import. `None` if there is none, or if the history since then has
/// been pruned. Terraform's current state is given as `tfstate` and as its `document`.
pub(super) fn read(
    view: &dyn StateView,
    records: &Records,
    (tfstate, document): (&Tfstate, &TfstateDocument),
    providers: &ForeignProviders,
) -> Result<Option<SyncBase>, Error> {
    // An earlier release that imports into a shared state leaves the newer form in place.
    let stored = if AnnotationKey::TerraformBaseline.read(view)?.is_some() {
        let earlier = EarlierBaseline::read(view, &tfstate.records, providers)?;
        earlier.map(|earlier| upgraded(earlier, document))
    } else {
        AnnotationKey::TerraformEntries.read_json(view)?
    };
    let Some(mut base) = stored else {
        return Ok(None);
    };
    let Some(import) = base
        .imported_after
        .map(|id| TransactionId(id.saturating_add(1)))
    else {
        return Ok(None);
    };
    let Some(since) = ChangesSince::read(view, import)? else {
        return Ok(None);
    };

    for (entry_address, agreed) in &mut base.entries {
        let then = agreed.record_address(entry_address);
        let address = since.moves.get(then).unwrap_or(then).clone();
        if let Some(record) = records.get(&address) {
            let imported = view.record_at(&address, import)?;
            let is_as_imported = imported.is_some_and(|imported| {
                imported.head.status == record.head.status && imported.instance == record.instance
            });
            // The default digest matches no record, and keeps the change known for later imports.
            if since.changed.contains(&address) || !is_as_imported {
                agreed.record = Digest::default();
            } else if agreed.record != Digest::default()
                && agreed.object == Digest::of_object(record)
            {
                agreed.record = Digest::of_record(record);
            }
        }
        *agreed = agreed.clone().recorded_at(&address, entry_address);
    }
    Ok(Some(base))
}

/// Converts the baseline of a release up to 0.7.0. An entry that has changed or is gone gets the
/// default digest, which matches no entry.
fn upgraded(earlier: EarlierBaseline<'_>, document: &TfstateDocument) -> SyncBase {
    let mut base = SyncBase {
        imported_after: Some(earlier.transaction),
        ..SyncBase::default()
    };
    for old in earlier.entries {
        let own_address = old.foreign.and_then(|foreign| foreign.places.first());
        let address = own_address.unwrap_or(&old.address);
        let entry = if old.is_unchanged {
            document.entries.get(address)
        } else {
            None
        };

        let mut agreed = match &old.object {
            Some(record) => AgreedDigests::new(entry, record),
            None => AgreedDigests::default(),
        };
        agreed.entry = Some(entry.map(Digest::of_entry).unwrap_or_default());
        if old.has_changed_record {
            agreed.record = Digest::default();
        }

        // An entry that Terraform still has comes before one whose record was moved to its address.
        let agreed = agreed.recorded_at(&old.address, address);
        if own_address.is_some() || !base.entries.contains_key(address) {
            base.entries.insert(address.clone(), agreed);
        }
    }
    base
}

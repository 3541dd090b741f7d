//! Decides which objects plans have to read after a run of Terraform.

use std::collections::BTreeSet;

use pravo_engine::ForeignChanges;
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{Annotation, StateError, StateView};
use pravo_tfstate::TfstateVersion;

use super::base::{Digest, Records};
use super::snapshot::TfstateSnapshot;

#[derive(PartialEq)]
pub(super) enum RunEffects {
    /// There is no earlier version to compare with, so the entries are taken as they are.
    FirstImport,
    /// The changed entries are read, and what they may have affected if the annotation lists them.
    Known(Option<Annotation>),
    /// Everything is read.
    Unknown,
}

/// Works out what a run of Terraform may have affected. `taken` are the addresses whose entries
/// replace their `records`, and `has_other_outputs` says whether the run has changed outputs.
///
/// The effects can be narrowed down only if the snapshot is a later version of the same lineage. In
/// every doubtful case the answer must be `Unknown`, which makes the next plan read all objects.
pub(super) fn of_run(
    snapshot: &TfstateSnapshot,
    view: &dyn StateView,
    records: &Records,
    taken: &BTreeSet<Address>,
    has_other_outputs: bool,
) -> Result<RunEffects, StateError> {
    let serial = match (TfstateVersion::read(view)?, &snapshot.origin) {
        (None, _) if records.is_empty() && !snapshot.has_local_history => {
            return Ok(RunEffects::FirstImport);
        }
        (Some(was), Some(is)) if was.lineage == is.lineage && was.serial < is.serial => is.serial,
        _ => return Ok(RunEffects::Unknown),
    };
    // If only the serial has moved, an object was replaced by one with the same entry.
    if snapshot.was_restored || taken.is_empty() && !has_other_outputs {
        return Ok(RunEffects::Unknown);
    }

    let mut changes = ForeignChanges {
        serial,
        after: view.last_transaction()?.map_or(0, |last| last.id),
        ..ForeignChanges::default()
    };
    for address in taken {
        let entry = snapshot
            .document
            .entries
            .get(address)
            .filter(|entry| entry.is_managed());
        let record = records
            .get(address)
            .filter(|record| record.head.kind == Kind::Resource);
        let list = match (
            record.map(Digest::of_object),
            entry.map(Digest::of_entry_object),
        ) {
            (None, None) => continue,
            (None, Some(_)) => &mut changes.added,
            (Some(_), None) => &mut changes.removed,
            (old, new) if old == new => &mut changes.updated,
            _ => &mut changes.replaced,
        };
        list.insert(address.clone());
    }

    if changes.is_empty() {
        return Ok(RunEffects::Known(None));
    }
    Ok(changes
        .append(view)?
        .map_or(RunEffects::Unknown, |list| RunEffects::Known(Some(list))))
}

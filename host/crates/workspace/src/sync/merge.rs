//! Decides whose version stays wherever Terraform's state differs from the base. A pull and a later
//! import of a state that is not synced both go by this.
//!
//! An entry that only Terraform has changed is taken whole, and a record that only pravo has
//! changed is kept. Where both have changed something, the user decides, unless one version
//! includes the other.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use pravo_diag::{Diagnostic, Message, Subcommand, message};
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{IntentAction, Record};
use pravo_tfstate::document::{TfstateDocument, TfstateEntry};

use super::base::{AgreedDigests, Digest, Records, SyncBase, are_equivalent};

pub(crate) const CONFLICT: &str = "tfstate.conflict";

/// An entry that has changed since the two states agreed, compared with pravo's current record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Theirs {
    Removed,
    Equivalent,
    SameObject,
    OtherObject,
}

/// What pravo has done at that address in the meantime.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ours {
    Unchanged,
    Removed,
    Updated,
    NewObject,
}

/// Whose version stays.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Winner {
    Terraform,
    Pravo,
    Conflict,
}

/// Decides whose version stays at one address. `interrupted` is the change of pravo's at that
/// address whose outcome is not known, if there is one.
///
/// The arms are tried in order. Terraform's version is taken if pravo has changed nothing or both
/// agree. Any combination that is not listed is a conflict, which the user has to resolve.
fn winner(theirs: Theirs, ours: Ours, interrupted: Option<IntentAction>) -> Winner {
    match (theirs, ours, interrupted) {
        (_, Ours::Unchanged, None) | (Theirs::Equivalent, ..) => Winner::Terraform,
        (Theirs::Removed, _, Some(IntentAction::Delete)) => Winner::Terraform,
        // Removing the record is how a conflict is resolved. If the object is gone, the next plan
        // finds out.
        (_, Ours::Removed, None) | (Theirs::Removed, Ours::Removed, _) => Winner::Terraform,
        (Theirs::Removed, Ours::NewObject, _) => Winner::Pravo,
        // Terraform knows the object that pravo has created, so its version is the later one.
        (Theirs::SameObject, Ours::NewObject, None) => Winner::Terraform,
        _ => Winner::Conflict,
    }
}

/// The two states, and what else is known about how they came to differ.
pub(crate) struct Merge<'a> {
    pub(crate) base: &'a SyncBase,
    pub(crate) document: &'a TfstateDocument,
    pub(crate) records: &'a Records,
    /// The changes of pravo's whose outcome is not known.
    pub(crate) interrupted: HashMap<Address, IntentAction>,
    pub(crate) relation: Relation,
}

/// How Terraform's state has come about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Relation {
    /// It is synced, and another run has written it.
    Synced,
    /// It is synced, and pravo has written it without getting to record that. So a changed record is
    /// at least as new as its entry.
    OwnWrite,
    /// It is not synced, and has gone on from the last import.
    Imported,
    /// It is not synced, and has gone on from an export. So Terraform has seen pravo's updates.
    Exported,
}

/// What Terraform has changed at the address of one record, and whose version stays there.
pub(crate) struct EntryChange<'a> {
    /// What the two states agreed on, if they had anything there.
    pub(crate) before: Option<&'a AgreedDigests>,
    /// The entry that is there now, with its own address. That is another one if pravo has moved
    /// the object.
    pub(crate) after: Option<(&'a Address, &'a TfstateEntry)>,
    pub(crate) theirs: Theirs,
    pub(crate) winner: Winner,
    ours: Ours,
    /// Whether two entries want this address.
    is_contested: bool,
}

impl<'a> Merge<'a> {
    /// The changes, by the addresses of pravo's records.
    pub(crate) fn changes(&self) -> BTreeMap<Address, EntryChange<'a>> {
        let Self { base, document, .. } = *self;
        let addresses: BTreeSet<_> = base.entries.keys().chain(document.entries.keys()).collect();

        let mut changes: BTreeMap<Address, EntryChange<'a>> = BTreeMap::new();
        for address in addresses {
            let entry = document.entries.get(address);
            if base.has_entry(address, entry) {
                continue;
            }
            let before = base.entries.get(address);
            let recorded_at = before.map_or(address, |agreed| agreed.record_address(address));
            if before.is_some() {
                changes.entry(recorded_at.clone()).or_default().before = before;
            }

            // An object that pravo has moved stays at its new address.
            let Some(entry) = entry else { continue };
            let is_same =
                before.is_some_and(|agreed| agreed.object == Digest::of_entry_object(entry));
            let target = if is_same { recorded_at } else { address };
            let change = changes.entry(target.clone()).or_default();
            change.is_contested |= change.after.replace((address, entry)).is_some();
        }

        for (address, change) in &mut changes {
            self.decide(address, change);
        }
        changes
    }

    fn decide(&self, address: &Address, change: &mut EntryChange<'_>) {
        let record = self.records.get(address);
        change.theirs = their_change(change.after.map(|(_, entry)| entry), record);
        change.ours = match our_change(change.before, record) {
            Ours::Updated if self.relation == Relation::Exported => Ours::Unchanged,
            ours => ours,
        };

        change.winner = if change.is_contested {
            Winner::Conflict
        } else if self.relation == Relation::OwnWrite && !self.base.has_record(address, record) {
            Winner::Pravo
        } else if record.is_some_and(|record| record.head.kind == Kind::Data) {
            Winner::Terraform
        } else {
            winner(
                change.theirs,
                change.ours,
                self.interrupted.get(address).copied(),
            )
        };
    }

    /// The error for an address that both programs have changed. `change` is `None` if Terraform
    /// has the record's object at another address.
    pub(crate) fn conflict(
        &self,
        address: &Address,
        change: Option<&EntryChange<'_>>,
    ) -> Diagnostic {
        let entry = match change {
            Some(change) => change.after.map(|(_, entry)| entry),
            None => self.document.entries.get(address),
        };
        let name = entry.map_or_else(|| address.to_string(), TfstateEntry::name);
        let has_other_object = their_change(entry, self.records.get(address))
            == Theirs::OtherObject
            && self.records.contains_key(address);

        if matches!(self.relation, Relation::Synced | Relation::OwnWrite) {
            let was_creating = self.interrupted.get(address) == Some(&IntentAction::Create);
            return synced_conflict(&name, has_other_object, was_creating);
        }
        let keep_theirs = message!(
            "to keep Terraform's, run {}",
            Subcommand::StateRm.with_quoted(address)
        );
        match change {
            Some(change) if change.is_contested => import_conflict(
                &format!("pravo has moved another object to {address}"),
                message!("move that elsewhere with {}", Subcommand::StateMv),
            ),
            Some(change) if has_other_object && change.ours == Ours::NewObject => import_conflict(
                &format!("Terraform and pravo have different objects for {name}"),
                message!(
                    "{}; {}. Neither destroys an object",
                    keep_theirs,
                    keep_ours(&name)
                ),
            ),
            _ => import_conflict(
                &format!("both Terraform and pravo have changed {name}"),
                message!("{}, which destroys nothing, and import again", keep_theirs),
            ),
        }
    }
}

impl Default for EntryChange<'_> {
    fn default() -> Self {
        Self {
            before: None,
            after: None,
            theirs: Theirs::Removed,
            ours: Ours::Removed,
            winner: Winner::Conflict,
            is_contested: false,
        }
    }
}

fn their_change(entry: Option<&TfstateEntry>, record: Option<&Record>) -> Theirs {
    match (entry, record) {
        (None, _) => Theirs::Removed,
        (Some(entry), Some(record)) if are_equivalent(entry, record) => Theirs::Equivalent,
        (Some(entry), Some(record))
            if Digest::of_entry_object(entry) == Digest::of_object(record) =>
        {
            Theirs::SameObject
        }
        (Some(_), _) => Theirs::OtherObject,
    }
}

fn our_change(before: Option<&AgreedDigests>, record: Option<&Record>) -> Ours {
    match (before, record) {
        (_, None) => Ours::Removed,
        (Some(agreed), Some(record)) if agreed.record == Digest::of_record(record) => {
            Ours::Unchanged
        }
        (Some(agreed), Some(record)) if agreed.object == Digest::of_object(record) => Ours::Updated,
        (_, Some(_)) => Ours::NewObject,
    }
}

fn synced_conflict(name: &str, has_other_object: bool, was_creating: bool) -> Diagnostic {
    let mut help = format!("to keep Terraform's version, run state rm '{name}' with pravo");
    if has_other_object {
        help.push_str(
            "\nto keep pravo's object, run the same command with Terraform; neither destroys the \
             other object",
        );
    }
    if was_creating {
        help.push_str(
            "\nthat run was still creating it, so look for a second object in the service",
        );
    }
    Diagnostic::error(
        CONFLICT,
        format!("both Terraform and pravo have changed {name}"),
    )
    .with_detail(
        "A run of pravo ended before it could write its results, so Terraform has not seen them.",
    )
    .with_help(help)
}

pub(crate) fn import_conflict(why: &str, help: Message) -> Diagnostic {
    Diagnostic::error(CONFLICT, format!("nothing was imported: {why}")).with_help(help)
}

/// The advice for keeping pravo's record in place of Terraform's entry `name`.
pub(crate) fn keep_ours(name: &str) -> Message {
    message!(
        "to keep pravo's, run {}",
        Message::verbatim(format!("terraform state rm '{name}'"))
    )
}

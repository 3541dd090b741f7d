//! Faults of the engine that are known and not fixed yet, and how each is told from any other
//! violation. `tests/known_failures.rs` has a history for each.

use crate::cloud::Cause;
use crate::cloud::types::Type;
use crate::invariants::Violation;
use crate::project::Login;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KnownFailure {
    /// An undo reverts a change by hand that its transaction has only read.
    UndoRevertsWhatWasOnlyRead,
    /// An undo goes back to the earlier record, although the object had changed since that.
    UndoRestoresOutdatedRecord,
    /// An undo deletes an object that an interrupted create has only taken over.
    UndoDeletesInterruptedTakeover,
    /// An undo leaves out what a reverted import depends on. That stays, or goes with its
    /// container.
    UndoSkipsDependencyOfImport,
    /// An undo says nothing of the object that an interrupted create may have left.
    UndoIgnoresUncertainCreate,
    /// An undo drops a record without showing it, if something that it restores depends on that.
    UndoForgetsUnannounced,
    /// An undo skips a replaced object if a later round has also changed it as a side effect.
    UndoTakesReplacementForSideEffect,
    /// An undo says nothing of an update that has taken effect although it failed.
    UndoMissesFailedUpdate,
    /// One plan imports an object at one address and deletes it at another.
    ImportedObjectIsDeleted,
    /// An object goes with its parent in spite of `prevent_destroy`.
    ProtectedObjectGoesWithParent,
    /// A plan does not show the objects that go with a parent.
    ContentsGoUnannounced,
    /// Deleting a grant revokes one that overlaps, and no plan notices.
    DeletionRemovesOverlappingObject,
    /// Updating a role drops its memberships, and no plan notices.
    UpdateRemovesAnotherObject,
    /// A change takes a value from a record that was not refreshed.
    ChangeUsesStaleRecord,
    /// A saved plan deletes a container with an object that was applied after the plan was made.
    SavedPlanDeletesLaterObject,
    /// A saved plan creates an object that has since got a record at another address.
    SavedPlanRecordsObjectTwice,
    /// Records from a backup are not read, although pravo has changed their objects since.
    RestoredRecordsAreTrusted,
    /// `--target` deletes what the target used to depend on.
    TargetDeletesFormerDependency,
    /// `--target` on a removed resource also takes in its dependents and all that they depend on.
    TargetReplacesDependents,
    /// `--target` deletes a namespace with objects whose provider instance has an ephemeral token.
    TargetOverlooksContents,
}

/// The circumstances of a violation, as a check has observed them.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Evidence {
    DeletedTakeover {
        is_result_recorded: bool,
    },
    UsedByUndoneImport,
    SkippedByUndo {
        was_replaced: bool,
        is_change_recorded: bool,
        has_members: bool,
    },
    HiddenForget {
        is_dependency: bool,
    },
    UncertainCreate,
    SecondRecord {
        is_first_newer_than_plan: bool,
    },
    WrongUndo {
        was_written: bool,
        restores_earlier_record: bool,
        record_was_outdated: bool,
        record_has_changed: bool,
    },
    DeletedImport {
        kind: Type,
    },
    LostContents {
        kind: Type,
        is_protected: bool,
        is_newer_than_plan: bool,
        is_plan_limited: bool,
        login: Option<Login>,
    },
    UnnoticedChange {
        removal: Option<Cause>,
        is_restored: bool,
    },
    OutdatedInput {
        is_as_recorded: bool,
        was_read: bool,
    },
    OutsideTarget {
        is_former_dependency: bool,
        is_tied_to_removed_target: bool,
    },
}

impl KnownFailure {
    pub fn recognise(violation: &Violation) -> Option<Self> {
        use Evidence::*;
        Some(match violation.evidence? {
            WrongUndo {
                was_written: false,
                restores_earlier_record: true,
                record_has_changed: true,
                ..
            } => Self::UndoRevertsWhatWasOnlyRead,
            WrongUndo {
                was_written: true,
                restores_earlier_record: true,
                record_was_outdated: true,
                ..
            } => Self::UndoRestoresOutdatedRecord,
            DeletedTakeover {
                is_result_recorded: false,
            } => Self::UndoDeletesInterruptedTakeover,
            UsedByUndoneImport => Self::UndoSkipsDependencyOfImport,
            SkippedByUndo {
                was_replaced: true,
                is_change_recorded: true,
                has_members: true,
            } => Self::UndoTakesReplacementForSideEffect,
            SkippedByUndo {
                was_replaced: false,
                is_change_recorded: false,
                ..
            } => Self::UndoMissesFailedUpdate,
            HiddenForget {
                is_dependency: true,
            } => Self::UndoForgetsUnannounced,
            UncertainCreate => Self::UndoIgnoresUncertainCreate,
            SecondRecord {
                is_first_newer_than_plan: true,
            } => Self::SavedPlanRecordsObjectTwice,
            LostContents {
                is_newer_than_plan: true,
                ..
            } => Self::SavedPlanDeletesLaterObject,
            LostContents {
                kind: Type::Manifest,
                is_plan_limited: true,
                login: Some(Login::Ephemeral),
                ..
            } => Self::TargetOverlooksContents,
            // This type declares its identity and its contents, so the engine does protect it.
            DeletedImport {
                kind: Type::Manifest,
            }
            | LostContents {
                kind: Type::Manifest,
                ..
            } => return None,
            DeletedImport { .. } => Self::ImportedObjectIsDeleted,
            LostContents {
                is_protected: true, ..
            } => Self::ProtectedObjectGoesWithParent,
            LostContents { .. } => Self::ContentsGoUnannounced,
            UnnoticedChange {
                is_restored: true, ..
            } => Self::RestoredRecordsAreTrusted,
            UnnoticedChange {
                removal: Some(Cause::OverlappingGrantDeleted),
                ..
            } => Self::DeletionRemovesOverlappingObject,
            UnnoticedChange {
                removal: Some(Cause::RoleUpdated),
                ..
            } => Self::UpdateRemovesAnotherObject,
            OutdatedInput {
                is_as_recorded: true,
                was_read: false,
            } => Self::ChangeUsesStaleRecord,
            OutsideTarget {
                is_former_dependency: true,
                ..
            } => Self::TargetDeletesFormerDependency,
            OutsideTarget {
                is_tied_to_removed_target: true,
                ..
            } => Self::TargetReplacesDependents,
            _ => return None,
        })
    }
}

//! The invariants. The checks compare against the cloud and the project, and never reimplement the
//! engine's logic.

pub mod alarms;
pub mod colleagues;
pub mod data;
pub mod plans;
pub mod renames;
pub mod state;
pub mod targets;
pub mod undo;
pub mod writes;

use pravo_model::plan::{Action, ResourceChange};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    NothingUnmanagedIsTouched,
    EveryWriteWasShown,
    NoLivingObjectIsForgotten,
    AnInterruptStartsAndCancelsNothing,
    NoDataIsLost,
    NothingIsDestroyedInVain,
    IgnoredValuesAreKept,
    ChangesUseCurrentValues,
    UndoRevertsItsTransactions,
    OtherRunsAreRespected,
    UnrelatedPlansStayValid,
    MergeGivesTheSameResult,
    NoProviderSecretIsStored,
    NoChangesIsTrue,
    SkippingHidesNoChange,
    NoChangesStartsNoProvider,
    NoUpdateIsInvented,
    PlansObeyTheirLimits,
    RotationChangesNothingElse,
    OneApplyIsEnough,
    AppliesConverge,
    NoFalseAlarm,
    NothingUnrelatedIsRead,
    NothingPanicsOrHangs,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    pub invariant: Invariant,
    pub message: String,
}

pub type Checked<T = ()> = Result<T, Violation>;

impl Invariant {
    pub fn violated(self, message: impl Into<String>) -> Violation {
        Violation {
            invariant: self,
            message: message.into(),
        }
    }

    pub fn require(self, holds: bool, message: impl FnOnce() -> String) -> Checked {
        if holds {
            Ok(())
        } else {
            Err(self.violated(message()))
        }
    }
}

pub fn deletes(change: &ResourceChange) -> bool {
    change.action.is_replace() || matches!(change.action, Action::Delete | Action::DeleteDeposed)
}

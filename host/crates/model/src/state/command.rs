//! The commands that change records without changing objects. Their transactions have no ledger,
//! so their names are part of the stored format.

use super::TransactionRecord;

/// A command that changes records without changing objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateCommand {
    /// Records what was changed or deleted outside of pravo.
    AcceptDrift,
    /// Adds the records of a Terraform state.
    ImportTfstate,
    /// Moves records, within a root or to another one.
    Move,
    /// Moves the whole state to another store, and leaves no usable copy behind.
    MoveState,
    /// Records the results that an earlier apply could only save locally.
    Recover,
    /// Forgets records.
    Remove,
}

impl StateCommand {
    /// The name that the command's transactions have in [`TransactionRecord::command`].
    pub const fn name(self) -> &'static str {
        match self {
            Self::AcceptDrift => "drift --accept",
            Self::ImportTfstate => "state import-tfstate",
            Self::Move => "state mv",
            Self::MoveState => "state move-to",
            Self::Recover => "state recover",
            Self::Remove => "state rm",
        }
    }

    /// The command that wrote a transaction, if it is one of these.
    pub fn of(transaction: &TransactionRecord) -> Option<Self> {
        [
            Self::AcceptDrift,
            Self::ImportTfstate,
            Self::Move,
            Self::MoveState,
            Self::Recover,
            Self::Remove,
        ]
        .into_iter()
        .find(|command| command.name() == transaction.command)
    }
}

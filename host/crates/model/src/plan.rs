//! A plan as data: what was found and what will be done.

use serde::{Deserialize, Serialize};

use crate::specification::{Kind, Trigger};
use crate::{Address, Path, Value};

/// What is done with one resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Nothing.
    NoOp,
    /// Create it.
    Create,
    /// Read a data source during the apply.
    Read,
    /// Change it in place.
    Update,
    /// Delete, then create.
    DeleteThenCreate,
    /// Create, then delete.
    CreateThenDelete,
    /// Delete it.
    Delete,
    /// Delete a deposed object.
    DeleteDeposed,
    /// Forget the record, leave the object.
    Forget,
}

impl Action {
    /// Whether the action replaces the object, in either order.
    pub fn is_replace(self) -> bool {
        matches!(self, Action::DeleteThenCreate | Action::CreateThenDelete)
    }
}

/// The reason for a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// Its configuration differs from the record.
    Configuration,
    /// It has no record.
    New,
    /// It was removed from the specification.
    LeftSpecification,
    /// Its creation failed partway.
    Tainted,
    /// It was named by `--replace`.
    Requested,
    /// Something that it depends on changes.
    Dependency,
    /// The object differs from its record.
    Drift,
    /// `--destroy` was given.
    Destroy,
    /// A failed replacement left it behind.
    Deposed,
    /// It is a data source whose inputs are unknown or whose dependencies change.
    Deferred,
    /// The configuration of its provider is not known.
    ProviderUnknown,
    /// A create was interrupted, and `--retry` was given.
    Retry,
    /// Its object goes with another one that the plan deletes, such as its container.
    Cascade,
    /// An update of attributes that cannot be read back did not finish, so they are sent again.
    Unconfirmed,
}

/// The change of one resource, as it is shown.
#[derive(Clone, Debug, PartialEq)]
pub struct ResourceChange {
    /// Its address.
    pub address: Address,
    /// The previous address of its record, if it moves.
    pub previous: Option<Address>,
    /// Its kind.
    pub kind: Kind,
    /// Its type.
    pub type_name: String,
    /// The provider package.
    pub provider: String,
    /// What is done.
    pub action: Action,
    /// The reason.
    pub reason: Reason,
    /// The id that it is imported by.
    pub import: Option<String>,
    /// The key of the deposed object that the change applies to.
    pub deposed: Option<String>,
    /// The attributes before the change. Null if there is no object.
    pub before: Value,
    /// The attributes after the change. Null if there is no object, and unknown if they are known
    /// only after the apply.
    pub after: Value,
    /// Attributes that force the replacement.
    pub replace_paths: Vec<Path>,
    /// Paths that must not be shown, before or after.
    pub sensitive: Vec<Path>,
}

impl ResourceChange {
    /// The one-word name of the change, as it appears in JSON documents and policies.
    pub fn action_name(&self) -> &'static str {
        match self.action {
            Action::NoOp if self.import.is_some() => "import",
            Action::NoOp if self.previous.is_some() => "move",
            Action::NoOp => "no-op",
            Action::Create => "create",
            Action::Read => "read",
            Action::Update => "update",
            Action::DeleteThenCreate | Action::CreateThenDelete => "replace",
            Action::Delete | Action::DeleteDeposed => "delete",
            Action::Forget => "forget",
        }
    }
}

/// A planned run of a provider's action.
#[derive(Clone, Debug, PartialEq)]
pub struct Invocation {
    /// The address of the action.
    pub address: Address,
    /// Its type.
    pub type_name: String,
    /// The provider package.
    pub provider: String,
    /// The resource that triggers it, and when; `None` for `--invoke`.
    pub trigger: Option<(Address, Trigger)>,
    /// Its configuration, without ephemeral and write-only values.
    pub config: Value,
    /// Paths that must not be shown.
    pub sensitive: Vec<Path>,
}

/// A difference between an object and its record, found by a refresh.
#[derive(Clone, Debug, PartialEq)]
pub struct Drift {
    /// Its address.
    pub address: Address,
    /// Its kind.
    pub kind: Kind,
    /// Its type.
    pub type_name: String,
    /// The recorded object.
    pub before: Value,
    /// The actual object, or null if it is gone.
    pub after: Value,
    /// Paths that must not be shown.
    pub sensitive: Vec<Path>,
}

/// The numbers of the `Graph:` line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GraphCounts {
    /// P: reached.
    pub planned: u64,
    /// N: addresses in the specification or the state, excluding ephemerals.
    pub total: u64,
    /// R: records read in this run.
    pub refreshed: u64,
    /// W: reached, but not read because they are within their refresh age.
    pub within_age: u64,
    /// K: records not read because nothing reached them.
    pub not_read: u64,
}

impl GraphCounts {
    /// U: unchanged and skipped.
    pub fn unchanged(&self) -> u64 {
        self.total.saturating_sub(self.planned)
    }
}

impl std::fmt::Display for GraphCounts {
    /// `planned P of N[, U unchanged and skipped][, R refreshed][, W within refresh age][, K not
    /// read].`
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "planned {} of {}", self.planned, self.total)?;
        let parts = [
            (self.unchanged(), "unchanged and skipped"),
            (self.refreshed, "refreshed"),
            (self.within_age, "within refresh age"),
            (self.not_read, "not read"),
        ];
        for (count, name) in parts.into_iter().filter(|(count, _)| *count > 0) {
            write!(f, ", {count} {name}")?;
        }
        f.write_str(".")
    }
}

/// The numbers of the `Plan:` line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// To add.
    pub add: u64,
    /// To change.
    pub change: u64,
    /// To destroy.
    pub destroy: u64,
    /// To import.
    pub import: u64,
}

/// What a plan shows. The order is by address.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PlanDocument {
    /// Everything that is changed, moved or imported, sorted by address.
    pub changes: Vec<ResourceChange>,
    /// The actions that run.
    pub invocations: Vec<Invocation>,
    /// What changed outside of pravo, sorted by address.
    pub drift: Vec<Drift>,
    /// Counts.
    pub graph: GraphCounts,
    /// Counts.
    pub summary: Summary,
    /// Addresses that the plan leaves alone: uncertain or deferred ones, and their dependents.
    pub held_back: Vec<Address>,
    /// Warnings.
    pub warnings: Vec<pravo_diag::Diagnostic>,
}

impl PlanDocument {
    /// Whether anything is changed, moved, imported or invoked. If so, `--detailed-exitcode` exits
    /// with 2.
    pub fn has_changes(&self) -> bool {
        !self.changes.is_empty() || !self.invocations.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_graph_line_leaves_zeros_out() {
        let counts = GraphCounts {
            planned: 2,
            total: 2,
            refreshed: 1,
            within_age: 1,
            not_read: 0,
        };
        assert_eq!(
            counts.to_string(),
            "planned 2 of 2, 1 refreshed, 1 within refresh age."
        );
        let counts = GraphCounts {
            planned: 0,
            total: 2,
            refreshed: 0,
            within_age: 0,
            not_read: 2,
        };
        assert_eq!(
            counts.to_string(),
            "planned 0 of 2, 2 unchanged and skipped, 2 not read."
        );
        assert_eq!(GraphCounts::default().to_string(), "planned 0 of 0.");
    }
}

//! When a provider may change something. Files and requests are both judged here.
//!
//! The host and the SDK's test harness both use these rules.

use super::FileGrant;

/// The kind of call that a provider is in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    /// Any call but the two below, even if it is made during an apply.
    #[default]
    Plan,
    /// A component reads a data source.
    DataSource,
    /// The provider applies a change.
    Apply,
}

/// Something that a provider is about to change.
#[derive(Clone, Copy, Debug)]
pub enum Mutation<'a> {
    /// It sends a request that is not a read.
    Request,
    /// It creates, writes, renames or removes a file under this grant.
    File(&'a FileGrant),
}

impl Phase {
    /// Whether a provider may make a change for which it has the grant.
    pub fn allows(self, mutation: Mutation<'_>) -> bool {
        match (self, mutation) {
            (Self::Apply, _) => true,
            (Self::DataSource, Mutation::File(grant)) => grant.writes_during_plan(),
            (Self::DataSource, Mutation::Request) | (Self::Plan, _) => false,
        }
    }
}

//! Approvals that do not follow from manifests and `$allow` alone.

mod checkout;
pub mod environment;
pub mod trusted;

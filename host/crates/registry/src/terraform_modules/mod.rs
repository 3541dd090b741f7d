//! What the downloads of Terraform's modules share with those of its providers: the registry
//! client, the lock file and the user's cache.
//!
//! `pravo-modules` decides what is downloaded, and installs it.

mod address;
mod client;
mod locked;
mod stamps;

pub use self::address::ModuleAddress;
pub use self::client::{ModuleClient, ModuleLocation};
pub use self::locked::LockedTree;
pub use self::stamps::Stamps;
pub use crate::version::LooseVersion;

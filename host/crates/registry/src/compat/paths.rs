//! The public modules that have both current items and those of `compat`. They only re-export, so
//! that the current code does not depend on `compat`.

/// Terraform's binary providers.
pub mod binary {
    pub use crate::binaries::{
        Binary, BinaryError, LockedBinary, PackageHash, Platform, ProviderAddress,
    };
    #[doc(hidden)]
    pub use crate::binaries::{LockedGateway, data_directory};
    pub use crate::compat::binary::{
        Binaries, InstallOptions, Installer, Machine, ResolvedBinary, load, load_on, partition,
    };
}

/// `pravo.lock`: what each provider package resolves to, and what it may do.
pub mod lock {
    pub use crate::compat::{Lock, Locked};
    pub use crate::lock_file::FILE;
    #[doc(hidden)]
    pub use crate::lock_file::{
        Entry, LockFile, LockedCommands, LockedComponent, LockedModule, NamedGrants, Served,
    };
}

/// The names of provider packages, and content hashes.
pub mod package {
    pub use crate::compat::Source;
    pub use crate::identifiers::{ContentHash, NameError, Package};
}

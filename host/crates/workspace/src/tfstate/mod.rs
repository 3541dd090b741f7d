//! Terraform's state files and the backends that hold them. Nothing here knows how a root is
//! loaded.

pub(crate) mod backend;
pub(crate) mod display;
pub(crate) mod format;

pub use self::backend::Fetched;
pub use self::display::TerraformAddresses;
pub use self::format::address::provider_name;
pub use self::format::spelling::Spelling;
pub use self::format::{MAX_BYTES, Tfstate, records};

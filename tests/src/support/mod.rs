//! What the integration tests share.

pub mod binaries;
pub mod cluster;
pub mod guest;
pub mod links;
pub mod page;
pub mod parts;
pub mod root;
pub mod sandbox;
pub mod services;

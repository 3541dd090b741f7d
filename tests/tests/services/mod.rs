//! Terraform's real providers against their real services.

mod deletions;
mod drift;
mod inputs;
mod lifecycle;
mod locations;
mod logins;
mod references;
mod updates;

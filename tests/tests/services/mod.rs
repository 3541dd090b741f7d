//! Terraform's real providers against their real services.

mod by_hand;
mod consul;
mod deletions;
mod drift;
mod inputs;
mod lifecycle;
mod locations;
mod logins;
mod references;
mod sameness;
mod side_effects;
mod updates;

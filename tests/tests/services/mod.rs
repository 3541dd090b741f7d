//! Terraform's real providers against their real services.

mod inputs;
mod lifecycle;

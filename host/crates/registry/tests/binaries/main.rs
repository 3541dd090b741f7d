//! Installing from directories and from a TLS server on the loopback interface: Terraform's
//! binaries, and what is in OCI registries.

mod hosts;
mod mirrors;
mod network;
mod oci;
mod project;
mod server;
mod terraform_lock;

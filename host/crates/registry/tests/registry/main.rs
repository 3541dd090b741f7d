//! Installing components and Terraform's binaries, from directories and from a TLS server on the
//! loopback interface.

mod components;
mod hosts;
mod mirrors;
mod network;
mod oci;
mod project;
mod server;
mod terraform_lock;

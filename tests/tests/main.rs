//! All integration tests are in this one binary, because each additional one would link wasmtime again.

mod aws;
mod bad_input;
mod binaries;
mod cidr;
mod commands;
mod concurrency;
mod contract;
mod crate_edges;
mod cue_conformance;
mod formats;
mod guide;
mod init;
mod kubernetes;
mod misbehaviour;
mod network;
mod pages;
mod plans;
mod process_environment;
mod provider_conformance;
mod provider_schemas;
mod released_api;
mod remote_state;
mod sdk;
mod services;
mod teams;
mod tfstate;

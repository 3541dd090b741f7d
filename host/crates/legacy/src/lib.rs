//! Terraform's plugin protocol. This crate runs Terraform's binary providers behind the `Provider`
//! trait, and serves any such provider to Terraform.
//!
//! A [`Binary`] creates providers. Providers with the same grants and configuration share a
//! `Session`. It starts a confined `Plugin` process on the first call, restarts it after a crash,
//! and stops it when it is idle. All of this needs a tokio runtime.
//!
//! A process is configured at most once and never outlives pravo. Everything that it sends is
//! limited in size and escaped.
//!
//! Where binaries come from is the job of `pravo-registry`. `pravo-engine` checks plans and results
//! for all kinds of provider, and `pravo-net` reads kubeconfigs and AWS profiles.
//!
//! | Question | Module |
//! |---|---|
//! | What does pravo know about one provider, and how do I add another? | `profile` |
//! | When is a process started, replaced or stopped? | `session`, `plugin/process.rs`, `supervisor`, `confine/watch.rs` |
//! | How does pravo talk to it? | `plugin`, `rpc` |
//! | How are schemas, values and diagnostics converted? | `schema`, `wire`, `dynamic`, `reply` |
//! | What is stored in an object's private bytes? | `provider/private.rs` |
//! | Which variables and files does a process get? | `confine/policy.rs`, with the defaults in `confine/defaults.rs` |
//! | What keeps it from states, lock files and `.git` in a granted directory? | `confine/protection.rs`, with `inputs/named_files.rs` for the files that the code names |
//! | What if a script goes on without a protected file that it could not read? | `confine/denied_reads.rs` |
//! | How are its grants enforced? | `confine/landlock.rs` |
//! | What if this machine cannot confine it? | `confine/machine.rs` |
//! | What if its login fails without the gateway? | `confine/login_advice.rs` |
//! | What does a process behind the gateway get? | `confine/gateway.rs`, `confine/secrets.rs`, `confine/narrowed.rs`, `confine/unreviewed.rs` |
//! | Where does a well-known provider find its server and its login? | `gateway/services` |
//! | What keeps it from going around the gateway? | `confine/isolation` |
//! | How is the command of a provisioner run? | `local_exec` |
//! | Which strings in a configuration are local files? | `inputs` |
//! | Which settings are credentials? | `credentials` |
//! | Which settings outside the configuration go into fingerprints? | `selectors` |
//! | Which data sources can be answered from the state? | `pure` |
//! | Which server, region and account does an instance use? | `location` |
//! | How does a component become one of Terraform's plugins? | `server` |

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod binary;
mod confine;
mod credentials;
mod dynamic;
mod error;
pub mod fuzzing;
mod gateway;
mod inputs;
mod local_exec;
mod location;
mod plugin;
mod profile;
mod program;
mod provider;
mod pure;
mod reply;
mod rpc;
mod schema;
mod selectors;
pub mod server;
mod session;
mod shared_reads;
mod supervisor;
mod wire;
mod words;

pub use binary::Binary;
pub use confine::variables::schema_variables;
pub use confine::{DefaultAccess, default_access};
pub use confine::{check_full_isolation, check_machine, confinement_note, runs_unconfined};
pub use credentials::credentials;
pub use credentials::credentials_in;
pub use gateway::computed::{StandInNeeds, computable_settings};
pub use gateway::type_needs::{TypeUse, has_type_needs};
pub use gateway::{GatewayOptions, sees_login, without_tunnelled};
pub use inputs::{
    ApprovedFiles, Inputs, PrivateFiles, Proposal, Proposals, describe_inputs, is_ordinary_grant,
};
pub use local_exec::LocalExec;
pub use location::{component_location, connection, location, with_servers};
pub use plugin::{is_reattached, shutdown};
pub use pure::is_pure;
pub use selectors::selectors;

/// The messages of the provider service. Public for servers in tests only.
pub mod proto {
    tonic::include_proto!("tfplugin");
}

/// Locks a mutex whose data stays consistent even if a holder panics.
fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}
pub use profile::{
    bookkeeping,
    overrides::location_overrides,
    relations::{matches as matches_type, relation_rows, relations},
};
pub use profile::{cannot_be_confined, has_independent_writes, runs_scripts, storage};

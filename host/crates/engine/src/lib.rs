//! The engine: plan and apply.
//!
//! A plan writes nothing. An apply makes each step durable before any step that depends on it
//! starts. A plan sends a resource to its provider only if it is reached, due, or an input of a
//! change, and starts no provider without one. An apply also reads what its steps may have
//! affected.
//!
//! The engine works only through the traits of `pravo_model`. It knows nothing about CUE,
//! WebAssembly or redb, prints nothing and opens no files.
//!
//! # Where to look
//!
//! Every run starts from an `Engine`. Each directory starts with a guide to its modules. They
//! depend on each other in one direction only, which `tests/tests/layers` lists and checks.
//!
//! | Question | Module |
//! |---|---|
//! | Why is this change planned, and in which order? What is in a plan file? | `plan` |
//! | What happens between an intent and its result? When is a plan stale? What is a round? | `apply` |
//! | How do `drift`, `output`, `query` and `validate` work without a plan? | `inspect` |
//! | How does `undo` turn old records into a specification? | `undo` |
//! | How does a Terraform state become records? | [`migrate`] |
//! | What does a caller pass in, and which events and errors does it get back? | `run` |
//! | How does the engine get bodies from a specification and answer its questions? | `front_end` |
//! | Are two objects the same, or is one inside another? | `objects` |
//! | When is a provider started, and how are its responses checked? | `providers` |
//! | How are the types of Terraform's providers different? | `behaviour` |
//! | What is guessed from the names of attributes, and what for? | `hints` |
//! | What is done to a body before a provider sees it? | `bodies` |
//! | What does a record hold: fingerprints, locations, expiry? | `records` |
//! | How do a provider's messages become diagnostics? | `diagnostics` |
//! | What stays hidden in plans, states and messages? | `secrets` |

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]
// The same inputs must give the same calls, plans and records in the same order. For the same
// reason, every `select!` is `biased`.
#![deny(clippy::iter_over_hash_type)]
#![allow(
    clippy::result_large_err,
    reason = "a diagnostic is built once, where a run ends"
)]

mod apply;
mod behaviour;
mod bodies;
mod diagnostics;
mod engine;
mod front_end;
mod hints;
mod inspect;
pub mod migrate;
mod objects;
mod plan;
mod providers;
mod records;
mod run;
mod secrets;
#[cfg(test)]
mod tests;
mod undo;

#[cfg(test)]
use pravo_model::contract::testing;
use pravo_model::contract::{compatible, proposed, replacing, shape, validity};

pub use apply::Applied;
pub use front_end::survey::Known;
pub use inspect::drift::DriftReport;
pub use inspect::evaluate::Wanted;
pub use inspect::other_roots::{ObjectClaim, ObjectConflict, RootObjects};
pub use inspect::query::Listing;
pub use plan::{Plan, PlanFileError, SealedPlanFile, Violation};
pub use records::commits::GitCommit;
pub use records::later_marks::LaterMarks;
pub use records::stored::cancel_postponed_replacement;
pub use records::write_only::WriteOnlyUses;
pub use run::confirmed_accounts::ConfirmedAccounts;
pub use run::failure::{Failure, state_diagnostic};
pub use run::interrupt::Interrupt;
pub use run::observer::{InvocationEvent, Observer, Operation, RunEvent, Silent};
pub use run::options::{Departures, PlanOptions, Refresh};
pub use undo::Undo;

pub use self::{
    apply::{EvaluatedAhead, Reviewer},
    diagnostics::{DENIED, quotes_provider},
    engine::Engine,
    front_end::FrontEnd,
    front_end::known_objects::{KnownObject, KnownObjects},
    hints::names::apparent_name,
    inspect::avoidable_losses::EvaluatedBodies,
    inspect::context::PlanContext,
    inspect::evaluate::{Evaluation, for_each_body},
    inspect::generate::{Generated, GeneratedConfig},
    inspect::outline::{Difference, Outline},
    inspect::output::CheckedOutput,
    inspect::root_outputs::{EvaluatedOutput, EvaluatedOutputs, sensitive_paths_within},
    inspect::validate::Validation,
    objects::guard::{CreateGuard, LocatedObject, NewObject},
    plan::{
        ExtraReads, PUBLISH, Place, PlanAttempts, Provenance, Publication, PublishAction,
        PublishedChange, VariableChange,
    },
    providers::consent::Consent,
    records::foreign_changes::ForeignChanges,
    records::outputs::{StoredOutput, StoredOutputs},
    records::seen::SeenTransaction,
    records::untyped::{from_json, to_json},
    records::{keep_unfinished_work, restored_head, shown_read_time},
    run::shell::{PROVISIONER_FAILED, PROVISIONER_SKIPPED, Provisioning, Shell},
};

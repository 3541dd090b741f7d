//! Computes a plan.
//!
//! The `planner` holds the conversation and builds a `draft`, whose `graph` has a node for each
//! address. A node goes through these stages:
//!
//! 1. `moves` finds its record, and it waits for its dependencies.
//! 2. `dispatch` settles it at once if `decide` finds it unchanged. Otherwise it queues one of the
//!    `jobs`.
//! 3. `examine` calls the provider.
//! 4. `integrate` derives the change.
//!
//! A record that no body claims is an orphan, which `Planner::plan_orphans` passes to
//! `dispatch/deletion`. Once every node is decided, `finish` orders the changes into steps.
//!
//! | Question | Module |
//! | --- | --- |
//! | What does a caller ask for, and which kinds of plan are there? | `request`, `mode` |
//! | Why does a plan start over? | `passes` |
//! | In which order are the addresses decided? | `change`, or `destroy` in a destroy |
//! | What does a plan contain, and how is it saved? | `data`, `file`, `stored_value` |
//! | Which state may a saved plan be applied to? | `provenance` |
//! | What completes a plan file when it is shown with all that stays the same? | `context` |
//! | Which secrets stay out of a plan file? | `withheld` |
//! | Which addresses do `--target` and `--exclude` select? | `scope`, `surveyed` |
//! | Why is an unchanged resource refreshed? | `inputs` |
//! | When is a data source answered from its record? | `reuse` |
//! | When does its read wait for a deletion? | `late_reads` |
//! | What happens to the intents of a killed run? | `recovery` |
//! | Which objects are in the index? | `objects`, `canonical` |
//! | When does a record move without `$from`? | `implied_moves`, `undone_moves`, `unplanned` |
//! | Which settings does a deletion use, and when is an object kept? | `deletion_settings`, `examine` |
//! | Which addresses of a server does a plan accept? | `also_at` |
//! | What do the rules of a block forget, refuse or run? | `block_rules` |
//! | Why is a resource replaced along with another? | `triggers` |
//! | Which rules of a policy may wait for the apply? | `policies` |
//! | What is left for the next round of an apply? | `round` |
//! | How do the published values change? | `publication` |
//! | How do a Terraform project's outputs change? | `outputs` |

mod also_at;
mod block_rules;
mod canonical;
mod change;
mod cycle;
mod data;
mod decide;
mod deletion_settings;
mod destroy;
mod destroy_order;
mod dispatch;
mod draft;
mod examine;
mod file;
mod finish;
mod graph;
mod implied_moves;
mod imports;
mod inputs;
mod integrate;
mod jobs;
mod late_reads;
mod mode;
mod moves;
mod named;
mod needed;
mod node;
mod objects;
pub(crate) mod outputs;
mod passes;
mod planner;
mod policies;
mod prior;
mod provenance;
mod publication;
mod recovery;
mod report;
mod request;
mod reuse;
mod round;
mod scope;
mod stored_value;
mod surveyed;
mod triggers;
mod undone_moves;
mod unplanned;
mod withheld;

pub(crate) use block_rules::BlockRules;

pub(crate) use cycle::through as cycle_through;
pub(crate) use data::{Basis, Content, Referrers, Step, StepTarget, Work};
pub use data::{Plan, Violation};
pub(crate) use deletion_settings::configured as configured_deletion_settings;
pub use file::PlanFileError;
pub(crate) use finish::{abandoned, protected_loss};
pub(crate) use graph::Graph;
pub(crate) use moves::{drop_blocked_moves, moves_in_sequence};
pub(crate) use provenance::stale;
pub use provenance::{Place, Provenance};
pub use publication::{PUBLISH, Publication, PublishAction, PublishedChange};
pub use request::PlanRun;

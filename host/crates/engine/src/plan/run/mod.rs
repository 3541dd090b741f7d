//! Runs a plan from the request to the result.
//!
//! | Question | Module |
//! |---|---|
//! | What does a caller ask for? | `request` |
//! | Which providers start while the state is being read? | `warm_up` |
//! | Why does a plan start over? | `passes` |
//! | Which skipped objects are read after all? | `skipped` |
//! | Are the skipped objects in the account of this login? | `accounts`, `samples` |
//! | Does another login lead to the same objects, if no account shows that? | `login_changes` |
//! | Which skipped objects may a change have affected in a synced state? | `affected` |
//! | When can Terraform's records not be planned as they are stored? | `outdated_records` |
//! | How do bodies become nodes? | `planner` |
//! | In which order are the addresses decided? | `change`, or `destroy` and `destroy_order` |
//! | How are targets resolved before the plan? | `surveyed` |
//! | What does `--also-at` do? | `also_at`, `confirmed_addresses` |
//! | What if an option names the copy of a provider instance? | `copies` |
//! | How do the decided nodes become a plan? | `finish` |
//! | Is a resource without a body still protected? | `protection` |
//! | What is shown? | `document`, `warnings`, `extra_reads`, `deletion_reasons` |

mod accounts;
mod affected;
mod also_at;
mod change;
mod confirmed_addresses;
mod copies;
mod deletion_reasons;
mod destroy;
mod destroy_order;
mod document;
mod extra_reads;
mod finish;
mod login_changes;
mod outdated_records;
mod passes;
mod planner;
pub(super) mod protection;
pub(super) mod request;
mod samples;
mod skipped;
mod surveyed;
mod warm_up;
mod warnings;

//! Runs the tests of specifications, against mock, recorded or real providers.
//!
//! `pravo-specification` reads a test file and compares expectations. `pravo-workspace` keeps a
//! test away from the real state.
//!
//! | Question | Module |
//! |---|---|
//! | Which tests are run, in which order, and which are skipped? | `suite` |
//! | What do the fields of a test mean? | `definition` |
//! | Which lock file, providers and specification does a step use? | `session` |
//! | What does a step do, and when does it fail? | `step`, `expected` for errors and warnings |
//! | How does a step plan and apply? | `execution` |
//! | What do the runs of a `.tftest.hcl` file do? | `tftest` |
//! | What is an expectation compared with? | `found` |
//! | What does a mock answer? | `mock` |
//! | Where are recordings, and when are they replaced? | `recordings` |
//! | Why can a test not take over an existing object? | `takeover`, `ownership` |
//! | What is stored about real objects, and how are they destroyed? | `durable`, `clean_up` |
//! | Which objects does a clean-up leave alone? | `inventory` |
//! | What does `pravo provider test` add to a test? | `scenario` |

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]
#![deny(clippy::print_stdout, clippy::print_stderr, clippy::exit)]

mod clean_up;
mod definition;
mod durable;
mod execution;
mod expected;
mod found;
mod inventory;
pub mod mock;
mod ownership;
mod recordings;
mod report;
mod run;
pub mod scenario;
mod session;
mod step;
mod suite;
mod takeover;
mod tftest;

pub use self::{
    durable::Leftover,
    inventory::Inventory,
    report::{Failure, Outcome, TestReport},
    suite::{Options, Suite},
};

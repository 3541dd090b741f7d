//! Opens a pravo root with its providers and its state, then plans and applies it.
//!
//! The `pravo` command is built on this crate, so a program that uses it gets the same safety
//! checks. The crate never prints, prompts or handles signals, and it takes environment variables
//! and the working directory from the [`Environment`] that it is given.
//!
//! ```no_run
//! use pravo_workspace::{AutoApprove, Environment, Error, Loader, PlanOptions, Trust, require_complete};
//!
//! async fn deploy() -> Result<(), Error> {
//!     let loader = Loader::new("infra", Trust::Reviewed, Environment::of_process())?;
//!     let workspace = loader.with_stage("prod").open()?;
//!
//!     // The state stays locked from before the plan until the end of the apply.
//!     let pending = workspace.lock()?.plan(&PlanOptions::default()).await?;
//!     println!("{} to destroy", pending.plan().document().summary.destroy);
//!
//!     require_complete(pending.apply(&AutoApprove).await?)?;
//!     Ok(())
//! }
//! ```
//!
//! The asynchronous functions need Tokio's multi-threaded runtime. Only the items that appear in
//! this documentation are stable.
//!
//! # Where to look
//!
//! Each directory uses only those in the rows before it, which `tests/tests/layers` checks. A
//! directory may add methods to [`Workspace`], or ways of opening a root to [`Loader`], but no
//! earlier one may call them.
//!
//! | Directory | Questions that it answers |
//! |---|---|
//! | `base` | How are errors and warnings reported? |
//! | `parameters` | Where do `tags` and `variables` come from, and which source wins? Do `.tofu` files count (`tofu_files`)? |
//! | `trust` | What may the code of a pull request read, start or approve? |
//! | `loader` | What is the run for (`purpose`)? Which `modules`, `backend`, stage and workspace does a root use? What keeps secrets out of Git (`gitignore`)? |
//! | `providers` | Which providers may run, and with which grants? Which parts of `records` are hidden? |
//! | `sync` | How is Terraform's state kept current? |
//! | `state_check` | Is this the right state? |
//! | `root` | Which state do the `settings` select, and what do the `state` commands check? What is read from other `roots`? Which files are `protected`? |
//! | `per_root` | Which stage and which variables does each of several roots get? |
//! | `workspace` | How is a root opened with its state? Which `outputs` are shown? Which provisioners may run (`shell`)? |
//! | `init` | What does `pravo init` install, and what needs approval? |
//! | `run` | What is checked around a `plan`? When does an `apply` lock and publish? Does a `saved` plan belong to this state? |
//! | `migration` | How is a Terraform state imported, exported, listed and shared? |
//! | `repository` | Which roots does a pattern match, in which order do they run, and what do they pass to each other? |
//! | `commands` | How is a root validated, tested (`scratch`) or checked for an editor (`preview`)? How does Terraform run a component (`served`)? |

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]
#![deny(clippy::print_stdout, clippy::print_stderr, clippy::exit)]

mod base;
mod commands;
mod loader;
mod parameters;
mod per_root;
mod root;
mod run;

mod state_check;
mod sync;
mod trust;
mod workspace;

// The CLI needs these items in addition to the documented API. They may change in any release.
pub mod init;
pub mod migration;
pub mod providers;
pub mod repository;
pub use self::{
    base::{permissions, values},
    commands::generate::{generate_blocks, generate_code},
    commands::served::ServedProvider,
    commands::validate::{validate, validate_terraform_tests},
    commands::variables::missing_variables,
    commands::{addresses, modules, move_states, preview, scratch, stages},
    loader::DEFAULT_STATE,
    loader::gitignore::keep_out_of_git,
    loader::stage_file::STAGE_PLACEHOLDER,
    parameters::Parameters,
    parameters::stages::StageOption,
    parameters::tags::TagFile,
    parameters::variables::{VariableFile, VariableOption},
    providers::records,
    root::provider_set::ProviderSet,
    root::{state, workspaces},
    run::apply::{Operation, Undo},
    run::saved::{advice_for_source_file, check_plan_destination},
    run::saved::{read_plan, read_plan_parts},
    workspace::declared_outputs::FoundOutput,
    workspace::outputs::OutputRequest,
    workspace::outputs::requested_output,
    workspace::{CreatedState, activity},
};

pub use pravo_diag::{Diagnostic, SourceMap};
pub use pravo_engine::{Applied, Interrupt, Observer, Refresh, RunEvent};
pub use pravo_files::Environment;
pub use pravo_model::plan::PlanDocument;
pub use pravo_model::provider::Providers;
pub use pravo_model::specification::Output;
pub use pravo_model::{Address, Value};
pub use pravo_protected::terragrunt::unit_of as terragrunt_unit_of;

pub use self::base::error::Error;
pub use self::base::reporter::Reporter;
pub use self::loader::Loader;
pub use self::root::LoadedRoot;
pub use self::run::apply::{
    AutoApprove, FollowUp, LockedWorkspace, PendingApply, Reviewer, require_complete,
};
pub use self::run::plan::{CheckedPlan, PlanOptions};
pub use self::run::saved::PlanParts;
pub use self::trust::Trust;
pub use self::workspace::Workspace;

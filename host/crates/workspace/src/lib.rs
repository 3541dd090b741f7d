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
//!     let workspace = loader.with_tag("stage=prod").open()?;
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
//! | Question | Module |
//! |---|---|
//! | How is a root read, and which state is opened? | `loader`, `root`, `settings`, `workspace` |
//! | Where do tags come from, and which source wins? | `parameters`, `tags` |
//! | Where do a Terraform project's variables come from, and which workspace is it in? | `parameters::{variables, workspaces}` |
//! | Is a root a Terraform project? | `project` |
//! | Do `.tofu` files count, and did they for this state? | `tofu_files` |
//! | Which of a project's outputs does `pravo output` show? | `outputs` |
//! | What keeps states, backups and plans out of Git? | `gitignore` |
//! | Does `module.web` mean a module call or a CUE path? | `addresses` |
//! | What may the code of a pull request read, start or approve? | `trust`, with `trust::binaries` for Terraform's providers |
//! | Which providers may run, and with which grants? | `providers` |
//! | How is a component installed for Terraform, and how does it run there? | `init::served`, `providers::served` |
//! | Which files are components not allowed to change? | `protected` |
//! | Is this the right state? | `state_check` |
//! | What is checked before and after the engine plans? | `plan` |
//! | When is the state locked, and when is `$publish` written? | `apply` |
//! | What is read from other roots, and what if they are gone? | `roots`, `published` |
//! | Does a saved plan belong to this state and these tags? | `plan::provenance`, `saved` |
//! | What does `pravo init` install, and what needs approval? | `init` |
//! | Whose modules does a root or a policy use, and what does `pravo mod` do? | `modules` |
//! | How is a package checked for an editor, without running anything? | `preview` |
//! | Which tags and states does `pravo validate` do without? | `validate` |
//! | How is the code for an import written? | `generate` |
//! | What do the `pravo state` commands check? | `state` |
//! | Which parts of a record are hidden when it is shown? | `records` |
//! | Which provisioners may run? | `shell` |
//! | How is a test kept away from the real state? | `state_kind`, `scratch` |
//! | How is a Terraform state found, read and written? | `tfstate` |

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]
#![deny(clippy::print_stdout, clippy::print_stderr, clippy::exit)]

mod apply;
mod blocking;
mod drift;
mod error;
mod generate;
mod gitignore;
mod loader;
mod memory;

mod outputs;
mod parameters;
mod plan;
mod project;
mod protected;
mod published;
mod reporter;
mod root;
mod roots;
mod saved;
mod settings;
mod shell;
mod state_check;
mod state_kind;
mod tags;
mod tofu_files;
mod trust;
mod validate;
mod workspace;

// The CLI needs these items in addition to the documented API. They may change in any release.
#[doc(hidden)]
pub mod activity;
#[doc(hidden)]
pub mod addresses;
#[doc(hidden)]
pub mod init;
#[doc(hidden)]
pub mod modules;
#[doc(hidden)]
pub mod preview;
#[doc(hidden)]
pub mod providers;
#[doc(hidden)]
pub mod records;
#[doc(hidden)]
pub mod scratch;
#[doc(hidden)]
pub mod state;
#[doc(hidden)]
pub mod tfstate;
#[doc(hidden)]
pub mod values;
#[doc(hidden)]
pub use self::parameters::variables::{VariableFile, VariableOption};
#[doc(hidden)]
pub use self::{
    apply::Operation, apply::Undo, loader::DEFAULT_STATE, parameters::Parameters,
    saved::check_plan_destination, tags::TagFile,
};

pub use pravo_diag::{Diagnostic, SourceMap};
pub use pravo_engine::{Applied, Interrupt, Observer, Refresh, RunEvent};
pub use pravo_files::Environment;
pub use pravo_model::plan::PlanDocument;
pub use pravo_model::provider::Providers;
pub use pravo_model::specification::Output;
pub use pravo_model::{Address, Value};

pub use self::apply::{
    AutoApprove, FollowUp, LockedWorkspace, PendingApply, Reviewer, require_complete,
};
pub use self::error::Error;
pub use self::loader::Loader;
pub use self::plan::{CheckedPlan, PlanOptions};
pub use self::reporter::Reporter;
pub use self::root::LoadedRoot;
#[doc(hidden)]
pub use self::saved::advice_for_source_file;
pub use self::trust::Trust;
pub use self::workspace::Workspace;

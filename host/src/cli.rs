//! The global options and the list of commands.
//!
//! Each command defines its own arguments in `commands`. Other crates can read the `pub` fields of
//! those structs, but cannot name or build one, so a new option is a new private field.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueHint};
use pravo_workspace::VariableOption;

use crate::commands::activity::Activity;
use crate::commands::apply::undo::Undo;
use crate::commands::apply::{Apply, Destroy, Import};
use crate::commands::completions::Completions;
use crate::commands::console::Console;
use crate::commands::drift::Drift;
use crate::commands::eval::Eval;
use crate::commands::fmt::Fmt;
use crate::commands::grants::Grants;
use crate::commands::graph::Graph;
use crate::commands::init::Init;
use crate::commands::link::Link;
use crate::commands::lsp::Lsp;
use crate::commands::manual::Manual;
use crate::commands::module::Mod;
use crate::commands::new::New;
use crate::commands::output::Output;
use crate::commands::plan::Plan;
use crate::commands::provider::Provider;
use crate::commands::query::Query;
use crate::commands::show::Show;
use crate::commands::stages::Stages;
use crate::commands::state::State;
use crate::commands::test::Test;
use crate::commands::validate::Validate;
use crate::commands::version::Version;
use crate::commands::why::Why;
use crate::exit::Failure;
use crate::help::GLOBAL_OPTIONS;
use crate::terminal::Terminal;
use crate::terraform::variables::WithVariables;

/// Infrastructure from CUE specifications, through sandboxed providers.
#[derive(Clone, Debug, Parser)]
#[command(name = "pravo", version, about, long_about = None, subcommand_required = true, arg_required_else_help = true)]
#[command(
    after_help = "Example:\n  pravo init && pravo plan && pravo apply\n\nLong options work with \
                  one dash or two. `pravo COMMAND --help` shows an example of each command."
)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Options of every command.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = GLOBAL_OPTIONS)]
pub(crate) struct Global {
    /// Run in this directory instead of the current one
    #[arg(short = 'C', value_name = "DIR", global = true, value_hint = ValueHint::DirPath)]
    pub(crate) directory: Option<PathBuf>,
    /// Like -C, but `path.cwd` stays the current directory, as in Terraform
    #[arg(
        long,
        value_name = "DIR",
        global = true,
        hide = true,
        conflicts_with = "directory"
    )]
    pub(crate) chdir: Option<PathBuf>,
    /// The stage to use, or in .tf files the workspace; the environment variable PRAVO_STAGE also
    /// chooses it
    #[arg(long, value_name = "STAGE", global = true)]
    pub(crate) stage: Option<String>,
    /// What to log to stderr, such as `debug` or `pravo_engine=trace`
    #[arg(
        long,
        value_name = "FILTER",
        global = true,
        env = "PRAVO_LOG",
        hide_env_values = true
    )]
    pub(crate) log: Option<String>,
    /// How long to wait if the state is locked, such as `5m`
    #[arg(long, alias = "lock-timeout", value_name = "TIME", global = true, value_parser = humantime::parse_duration)]
    pub(crate) wait: Option<std::time::Duration>,
    /// Turn off colours, like the NO_COLOR environment variable
    #[arg(long, global = true)]
    pub(crate) no_color: bool,
    /// With =false, never prompt
    #[arg(long, value_name = "input", global = true, hide = true)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) input: Option<bool>,
    /// Accepted for compatibility with Terraform
    #[arg(long, value_name = "lock", global = true, hide = true)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    lock: Option<bool>,
    /// Accepted for compatibility with Terraform
    #[arg(long, global = true, hide = true)]
    compact_warnings: bool,
}

impl Global {
    pub(crate) fn terminal(&self) -> Terminal {
        Terminal::new(self.no_color)
            .without_input(self.input == Some(false))
            .with_stage(self.stage.as_deref())
    }

    /// The directory to run in, with either spelling.
    pub(crate) fn directory(&self) -> Option<&std::path::Path> {
        self.directory.as_deref().or(self.chdir.as_deref())
    }
}

/// The commands. [`crate::help`] has their order in `--help`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum Command {
    /// Create a root (a directory of code with its own state) with stages and tests
    New(New),
    /// Install the specification's providers and modules, and write pravo.lock
    Init(WithVariables<Init>),
    /// Show what an apply would do
    Plan(WithVariables<Plan>),
    /// Change the infrastructure to match the specification
    Apply(WithVariables<Apply>),
    /// Destroy all objects in the state
    Destroy(WithVariables<Destroy>),
    /// Show the requests and file operations of the providers in an apply
    Activity(WithVariables<Activity>),
    /// Show the narrowest permissions that cover a plan and the recorded applies
    Grants(WithVariables<Grants>),
    /// Import an existing object
    Import(WithVariables<Import>),
    /// List the existing objects of a type, and generate CUE to import them
    Query(WithVariables<Query>),
    /// Roll back to the state before a transaction
    Undo(WithVariables<Undo>),
    /// Check all resources for changes made outside of pravo
    Drift(WithVariables<Drift>),
    /// Show a saved plan, or the state
    Show(WithVariables<Show>),
    /// Print the outputs, or any field of the specification
    Output(WithVariables<Output>),
    /// Evaluate expressions interactively against the state
    Console(WithVariables<Console>),
    /// Evaluate CUE files
    Eval(Eval),
    /// Run the tests of the specification
    Test(Test),
    /// Check the specification without reading or changing anything
    Validate(WithVariables<Validate>),
    /// Format CUE or Terraform files
    Fmt(Fmt),
    /// Run the language server for an editor
    Lsp(WithVariables<Lsp>),
    /// Manage the CUE module and its dependencies
    #[command(subcommand)]
    Mod(Mod),
    /// Print the dependencies between resources
    Graph(WithVariables<Graph>),
    /// Explain why a change is planned
    Why(WithVariables<Why>),
    /// List the stages with their last apply
    Stages(WithVariables<Stages>),
    /// Read and change the state
    State(WithVariables<State>),
    /// Inspect and develop providers
    #[command(
        subcommand,
        after_help = "Example:\n  pravo provider inspect pravo.dev/providers/hashicorp/random"
    )]
    Provider(Provider),
    /// Set up Terraform mode: create a symbolic link to pravo named terraform or tofu
    Link(Link),
    /// Print a completion script for a shell
    Completions(Completions),
    /// Write the man pages to a directory
    Manual(Manual),
    /// Print the version
    Version(Version),
}

impl Cli {
    /// The filter for the log, or `None` if nothing is to be logged.
    ///
    /// Without `--log`, a served provider follows Terraform's variables, because Terraform adds a
    /// plugin's standard error to its own log, at the level `debug`.
    pub(crate) fn log_filter(&self, environment: &pravo_files::Environment) -> Option<&str> {
        if let Some(filter) = &self.global.log {
            return Some(filter);
        }
        if !matches!(self.command, Command::Provider(Provider::Serve(_))) {
            return None;
        }

        let levels = ["TF_LOG_PROVIDER", "TF_LOG"].map(|name| environment.text(name));
        let level = levels
            .into_iter()
            .flatten()
            .find(|level| !level.is_empty())?;
        match level.to_ascii_lowercase().as_str() {
            "off" | "error" | "warn" | "info" => None,
            "debug" => Some("http=info,provider=debug"),
            // Terraform takes every other value for `trace`.
            _ => Some("http=info,provider=trace"),
        }
    }

    /// What to say about `-lock=false`. A plan takes no lock anyway.
    pub(crate) fn lock_note(&self) -> Option<&'static str> {
        (self.global.lock == Some(false) && !matches!(self.command, Command::Plan(_))).then_some(
            "Note: -lock=false has no effect. pravo locks the state whenever it changes it, and \
             only then.",
        )
    }
}

impl Command {
    /// The `-var` and `-var-file` options, in the order in which they were given.
    pub(crate) fn variables(&self) -> Result<Vec<VariableOption>, Failure> {
        match self {
            Self::Init(command) => command.variables(),
            Self::Plan(command) => command.variables(),
            Self::Apply(command) => command.variables(),
            Self::Destroy(command) => command.variables(),
            Self::Activity(command) => command.variables(),
            Self::Grants(command) => command.variables(),
            Self::Import(command) => command.variables(),
            Self::Query(command) => command.variables(),
            Self::Undo(command) => command.variables(),
            Self::Drift(command) => command.variables(),
            Self::Show(command) => command.variables(),
            Self::Output(command) => command.variables(),
            Self::Console(command) => command.variables(),
            Self::Validate(command) => command.variables(),
            Self::Lsp(command) => command.variables(),
            Self::Graph(command) => command.variables(),
            Self::Why(command) => command.variables(),
            Self::Stages(command) => command.variables(),
            Self::State(command) => command.variables(),
            Self::Eval(_)
            | Self::Fmt(_)
            | Self::Provider(_)
            | Self::Completions(_)
            | Self::Manual(_)
            | Self::Link(_)
            | Self::New(_)
            | Self::Version(_)
            | Self::Test(_)
            | Self::Mod(_) => Ok(Vec::new()),
        }
    }

    /// Whether the command stops gracefully on a signal. All other commands exit immediately.
    pub(crate) fn stops_gracefully(&self) -> bool {
        // A recording has to destroy the real objects that it has created. A plugin gets the
        // signals that are meant for Terraform, which tells it when to stop.
        matches!(
            self,
            Self::Plan(_)
                | Self::Apply(_)
                | Self::Destroy(_)
                | Self::Undo(_)
                | Self::Drift(_)
                | Self::Grants(_)
                | Self::Test(_)
                | Self::Provider(Provider::Test { record: true, .. } | Provider::Serve(_))
        )
    }
}

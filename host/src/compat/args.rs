//! The command line as it was released. These types cannot grow, so they lack the later commands
//! and global options.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueHint};

use crate::args::matches;
use crate::cli;
use crate::commands::apply::undo::Undo;
use crate::commands::apply::{Apply, Destroy, Import};
use crate::commands::completions::Completions;
use crate::commands::console::Console;
use crate::commands::drift::Drift;
use crate::commands::eval::Eval;
use crate::commands::fmt::Fmt;
use crate::commands::graph::Graph;
use crate::commands::init::Init;
use crate::commands::manual::Manual;
use crate::commands::output::Output;
use crate::commands::plan::Plan;
use crate::commands::provider::Provider;
use crate::commands::query::Query;
use crate::commands::show::Show;
use crate::commands::state::State;
use crate::commands::validate::Validate;
use crate::commands::version::Version;
use crate::commands::why::Why;

/// Infrastructure from CUE specifications, through sandboxed providers.
#[derive(Clone, Debug, Parser)]
#[command(name = "pravo", version, about, long_about = None, max_term_width = 100, subcommand_required = true, arg_required_else_help = true)]
#[command(
    after_help = "Example:\n  pravo init && pravo plan && pravo apply\n\nLong options work with \
                  one dash or two. `pravo COMMAND --help` shows an example of each command."
)]
pub struct Cli {
    /// Options of every command.
    #[command(flatten)]
    pub global: Global,
    /// The command.
    #[command(subcommand)]
    pub command: Command,
}

/// Options of every command.
#[derive(Clone, Debug, Args)]
pub struct Global {
    /// Run in this directory instead of the current one
    #[arg(short = 'C', value_name = "DIR", global = true, value_hint = ValueHint::DirPath)]
    pub directory: Option<PathBuf>,
    /// What to log to stderr, such as `debug` or `pravo_engine=trace`
    #[arg(
        long,
        value_name = "FILTER",
        global = true,
        env = "PRAVO_LOG",
        hide_env_values = true
    )]
    pub log: Option<String>,
    /// How long to wait if the state is locked, such as `5m`
    #[arg(long, value_name = "TIME", global = true, value_parser = humantime::parse_duration)]
    pub wait: Option<std::time::Duration>,
    /// Turn off colours, like the NO_COLOR environment variable
    #[arg(long, global = true)]
    pub no_color: bool,
}

/// The commands.
#[derive(Clone, Debug, Subcommand)]
pub enum Command {
    /// Install the specification's providers and modules, and write pravo.lock
    Init(Init),
    /// Show what an apply would do
    Plan(Plan),
    /// Change the infrastructure to match the specification
    Apply(Apply),
    /// Destroy all objects in the state
    Destroy(Destroy),
    /// Import an existing object
    Import(Import),
    /// List the existing objects of a type, and generate CUE to import them
    Query(Query),
    /// Roll back to the state before a transaction
    Undo(Undo),
    /// Check all resources for changes made outside of pravo
    Drift(Drift),
    /// Show a saved plan, or the state
    Show(Show),
    /// Print a field of the specification, evaluated against the state
    Output(Output),
    /// Evaluate expressions interactively against the state
    Console(Console),
    /// Evaluate CUE files
    Eval(Eval),
    /// Check the specification without reading or changing anything
    Validate(Validate),
    /// Format CUE files
    Fmt(Fmt),
    /// Print the dependencies between resources
    Graph(Graph),
    /// Explain why a change is planned
    Why(Why),
    /// Read and change the state
    State(State),
    /// Inspect and develop providers
    #[command(
        subcommand,
        after_help = "Example:\n  pravo provider inspect pravo.dev/providers/hashicorp/random"
    )]
    Provider(Provider),
    /// Print a completion script for a shell
    Completions(Completions),
    /// Write the man pages to a directory
    Manual(Manual),
    /// Print the version
    Version(Version),
}

/// Parses a command line.
///
/// # Errors
/// If it is not valid, or if it asks for `--help` or `--version`.
pub fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
    Cli::from_arg_matches(&matches(Cli::command, arguments)?)
}

impl From<Command> for cli::Command {
    fn from(command: Command) -> Self {
        match command {
            Command::Init(arguments) => Self::Init(arguments.into()),
            Command::Plan(arguments) => Self::Plan(arguments.into()),
            Command::Apply(arguments) => Self::Apply(arguments.into()),
            Command::Destroy(arguments) => Self::Destroy(arguments.into()),
            Command::Import(arguments) => Self::Import(arguments.into()),
            Command::Query(arguments) => Self::Query(arguments.into()),
            Command::Undo(arguments) => Self::Undo(arguments.into()),
            Command::Drift(arguments) => Self::Drift(arguments.into()),
            Command::Show(arguments) => Self::Show(arguments.into()),
            Command::Output(arguments) => Self::Output(arguments.into()),
            Command::Console(arguments) => Self::Console(arguments.into()),
            Command::Eval(arguments) => Self::Eval(arguments),
            Command::Validate(arguments) => Self::Validate(arguments.into()),
            Command::Fmt(arguments) => Self::Fmt(arguments),
            Command::Graph(arguments) => Self::Graph(arguments.into()),
            Command::Why(arguments) => Self::Why(arguments.into()),
            Command::State(arguments) => Self::State(arguments.into()),
            Command::Provider(arguments) => Self::Provider(arguments),
            Command::Completions(arguments) => Self::Completions(arguments),
            Command::Manual(arguments) => Self::Manual(arguments),
            Command::Version(arguments) => Self::Version(arguments),
        }
    }
}

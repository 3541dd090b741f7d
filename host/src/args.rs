//! The global options, the list of commands, and the rewriting of arguments before clap parses
//! them. Each command defines its own arguments in `commands`.
//!
//! Long options work with one dash or two. If an argument has one dash and its name is a long
//! option of any command, a second dash is added, so that `-target` is never read as `-t arget`.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

use clap::error::{ContextKind, ErrorKind};
use clap::{ArgMatches, Args, CommandFactory, FromArgMatches as _, Parser, Subcommand, ValueHint};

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
pub use crate::evaluation::Evaluation;
use crate::invocation::Invocation;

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

pub(crate) fn matches(
    definition: fn() -> clap::Command,
    arguments: impl IntoIterator<Item = OsString>,
) -> Result<ArgMatches, clap::Error> {
    let arguments = rewrite(arguments);
    definition()
        .try_get_matches_from(&arguments)
        .map_err(|error| {
            // clap treats an unknown long option with one dash as a group of short options, and
            // reports only its first letter.
            let names = long_names();
            let refused = error
                .get(ContextKind::InvalidArg)
                .map(ToString::to_string)
                .unwrap_or_default();
            let is_long = |name: &str| {
                refused
                    .strip_prefix('-')
                    .is_some_and(|letter| name.starts_with(letter))
                    || pravo_diag::nearest(name, names.iter().map(String::as_str)).is_some()
                    || crate::elsewhere::option(name).is_some()
            };
            let clearer = definition()
                .try_get_matches_from(with_second_dashes(arguments, &is_long))
                .err();
            clearer
                .filter(|clearer| [clearer.kind(), error.kind()] == [ErrorKind::UnknownArgument; 2])
                .unwrap_or(error)
        })
}

/// Adds the second dash to long options that have only one.
pub fn rewrite(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let names = long_names();
    with_second_dashes(arguments, &|name| names.contains(name))
}

fn long_names() -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    collect_long_names(&Invocation::definition(), &mut names);
    names
}

fn with_second_dashes(
    arguments: impl IntoIterator<Item = OsString>,
    is_long: &dyn Fn(&str) -> bool,
) -> Vec<OsString> {
    let mut rest = false;
    let rewritten = arguments.into_iter().enumerate().map(|(index, argument)| {
        rest |= argument == OsStr::new("--");
        if index == 0 || rest {
            argument
        } else {
            second_dash(argument, is_long)
        }
    });
    rewritten.collect()
}

fn second_dash(argument: OsString, is_long: &dyn Fn(&str) -> bool) -> OsString {
    let Some(text) = argument.to_str() else {
        return argument;
    };
    let Some(body) = text.strip_prefix('-').filter(|body| !body.starts_with('-')) else {
        return argument;
    };
    let name = body.split('=').next().unwrap_or(body);
    if name.chars().count() > 1 && is_long(name) {
        OsString::from(format!("-{text}"))
    } else {
        argument
    }
}

fn collect_long_names(command: &clap::Command, names: &mut BTreeSet<String>) {
    names.extend(["help".to_owned(), "version".to_owned()]);
    names.extend(
        command
            .get_arguments()
            .filter_map(|argument| argument.get_long())
            .map(str::to_owned),
    );
    names.extend(
        command
            .get_arguments()
            .filter_map(|argument| argument.get_all_aliases())
            .flatten()
            .map(str::to_owned),
    );
    for subcommand in command.get_subcommands() {
        collect_long_names(subcommand, names);
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::Address;

    use super::*;
    use crate::commands::planning::RefreshArgument;

    fn parse(line: &str) -> Result<Cli, clap::Error> {
        Cli::try_parse_from(rewrite(
            std::iter::once("pravo")
                .chain(line.split_whitespace())
                .map(OsString::from),
        ))
    }

    #[test]
    fn the_command_line_is_sound() {
        Invocation::definition().debug_assert();
    }

    #[test]
    fn one_dash_or_two() {
        for line in [
            "apply -auto-approve -refresh=all -target a -target=b",
            "apply --auto-approve --refresh=all --target a --target=b",
        ] {
            let Command::Apply(apply) = parse(line).unwrap().command else {
                panic!("{line}")
            };
            assert!(apply.auto_approve);
            assert_eq!(apply.planning.refresh, Some(RefreshArgument::All));
            assert_eq!(
                apply
                    .planning
                    .targets
                    .iter()
                    .map(Address::as_str)
                    .collect::<Vec<_>>(),
                ["a", "b"]
            );
        }
    }

    #[test]
    fn consent_is_given_when_planning() {
        let Command::Plan(plan) = parse("plan --adopt --force-conflicts").unwrap().command else {
            panic!()
        };
        let options = plan.planning.options();
        assert!(
            options.adopt && options.force_conflicts && parse("undo 1 --force-conflicts").is_ok()
        );
        for line in [
            "apply saved --adopt",
            "apply saved --force-conflicts",
            "undo 1 --adopt",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
    }

    #[test]
    fn short_options_stay_short() {
        let cli = parse("plan -C dir -t name=a=b -tother=x").unwrap();
        assert_eq!(cli.global.directory, Some(PathBuf::from("dir")));
        let Command::Plan(plan) = cli.command else {
            panic!()
        };
        assert_eq!(plan.planning.evaluation.tags, ["name=a=b", "other=x"]);
    }

    #[test]
    fn nothing_is_rewritten_after_two_dashes() {
        let rewritten = rewrite(["pravo", "-json", "--", "-json"].map(OsString::from));
        assert_eq!(
            rewritten,
            ["pravo", "--json", "--", "-json"].map(OsString::from)
        );
    }

    #[test]
    fn every_command_has_an_example() {
        fn check(command: &clap::Command) {
            let help = command
                .get_after_help()
                .map(ToString::to_string)
                .unwrap_or_default();
            assert!(help.contains("Example"), "{}", command.get_name());
            command.get_subcommands().for_each(check);
        }
        Invocation::definition().get_subcommands().for_each(check);
    }

    #[test]
    fn wrong_values_are_refused() {
        for line in [
            "plan --target a..b",
            "plan -refresh=sometimes",
            "plan --eval-memory 3X",
            "output --raw",
            "nothing",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
        let Command::Plan(plan) = parse("plan --eval-memory 2GiB").unwrap().command else {
            panic!()
        };
        assert_eq!(plan.planning.evaluation.eval_memory, Some(2 << 30));
    }
}

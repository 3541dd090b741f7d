//! `-var` and `-var-file`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches, ValueHint, value_parser};
use pravo_workspace::{VariableFile, VariableOption};

use super::innermost;
use crate::exit::Failure;
use crate::help::EVALUATION_OPTIONS;

const VAR: &str = "var";
const VAR_FILE: &str = "var-file";
/// Their position in `--help`.
const LAST: usize = 999;

/// The arguments of a command that also takes the variables of a Terraform project.
///
/// The later of two options wins, whichever kind it is. A derived [`Args`] would lose that order.
#[derive(Clone, Debug)]
pub(crate) struct WithVariables<T> {
    pub(crate) arguments: T,
    given: Vec<VariableArgument>,
}

#[derive(Clone, Debug)]
enum VariableArgument {
    Assignment(String),
    File(PathBuf),
}

impl<T> WithVariables<T> {
    pub(crate) fn variables(&self) -> Result<Vec<VariableOption>, Failure> {
        let option = |given: &VariableArgument| match given {
            VariableArgument::Assignment(text) => assignment(text),
            VariableArgument::File(path) => {
                Ok(VariableOption::File(VariableFile::new(path.clone())))
            }
        };
        self.given.iter().map(option).collect()
    }
}

/// Parses the `NAME=VALUE` of a `-var`. This is not left to clap, whose error would quote an
/// argument that may be a secret.
fn assignment(text: &str) -> Result<VariableOption, Failure> {
    match text.split_once('=') {
        Some((name, text)) => Ok(VariableOption::Value {
            name: name.to_owned(),
            text: text.to_owned(),
        }),
        None => Err(Failure::message(
            "arguments",
            "-var takes a name and a value, with = between them: -var region=eu-west-1",
        )),
    }
}

impl<T> From<T> for WithVariables<T> {
    fn from(arguments: T) -> Self {
        Self {
            arguments,
            given: Vec::new(),
        }
    }
}

impl<T: Args> Args for WithVariables<T> {
    fn augment_args(command: Command) -> Command {
        with_options(T::augment_args(command))
    }

    fn augment_args_for_update(command: Command) -> Command {
        with_options(T::augment_args_for_update(command))
    }
}

impl<T: FromArgMatches> FromArgMatches for WithVariables<T> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self {
            arguments: T::from_arg_matches(matches)?,
            given: given(matches),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.given.extend(given(matches));
        self.arguments.update_from_arg_matches(matches)
    }
}

/// Adds `-var` and `-var-file` to each innermost command. If they were global, clap would let those
/// after a subcommand replace those before it.
fn with_options(command: Command) -> Command {
    if command.has_subcommands() {
        return command.mut_subcommands(with_options);
    }
    let repeatable = |name| {
        Arg::new(name)
            .long(name)
            .action(ArgAction::Append)
            .help_heading(EVALUATION_OPTIONS)
            .display_order(LAST)
    };
    command.args([
        repeatable(VAR)
            .value_name("NAME=VALUE")
            .help("Set a variable of a Terraform project; repeatable"),
        repeatable(VAR_FILE)
            .value_name("FILE")
            .value_parser(value_parser!(PathBuf))
            .value_hint(ValueHint::FilePath)
            .help("Read variables of a Terraform project from a .tfvars file; repeatable"),
    ])
}

/// The `-var` and `-var-file` options of a command line, in their order.
fn given(matches: &ArgMatches) -> Vec<VariableArgument> {
    let (_, matches) = innermost(matches);
    let positions = |id| matches.indices_of(id).unwrap_or_default();
    let assignments = matches.get_many(VAR).unwrap_or_default().cloned();
    let files = matches.get_many(VAR_FILE).unwrap_or_default().cloned();
    let mut by_position = BTreeMap::new();
    by_position.extend(positions(VAR).zip(assignments.map(VariableArgument::Assignment)));
    by_position.extend(positions(VAR_FILE).zip(files.map(VariableArgument::File)));
    by_position.into_values().collect()
}

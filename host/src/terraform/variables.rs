//! `-var` and `-var-file`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, Command, ValueHint, value_parser};
use pravo_workspace::{VariableFile, VariableOption};

use crate::exit::Failure;
use crate::help::EVALUATION_OPTIONS;

const VAR: &str = "var";
const VAR_FILE: &str = "var-file";
/// Their position in `--help`.
const LAST: usize = 999;

/// The commands that never evaluate a Terraform project with the user's variables.
const COMMANDS_WITHOUT_VARIABLES: [&str; 10] = [
    "completions",
    "eval",
    "fmt",
    "link",
    "manual",
    "mod",
    "new",
    "provider",
    "test",
    "version",
];

/// One `-var` or `-var-file`.
///
/// The later of two options wins, whichever kind it is. Two fields that clap derives would lose
/// that order.
#[derive(Clone, Debug)]
pub(crate) enum VariableArgument {
    Assignment(String),
    File(PathBuf),
}

impl VariableArgument {
    pub(crate) fn to_option(&self) -> Result<VariableOption, Failure> {
        match self {
            Self::Assignment(text) => assignment(text),
            Self::File(path) => Ok(VariableOption::File(VariableFile::new(path.clone()))),
        }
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

/// Adds `-var` and `-var-file` to the commands that take them.
pub(crate) fn add_options(pravo: Command) -> Command {
    pravo.mut_subcommands(|command| {
        if COMMANDS_WITHOUT_VARIABLES.contains(&command.get_name()) {
            command
        } else {
            with_options(command)
        }
    })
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
        repeatable(VAR).value_name("NAME=VALUE").help(
            "Set a variable of .tf files, or a field with `@tag(NAME)` in a CUE root; repeatable",
        ),
        repeatable(VAR_FILE)
            .value_name("FILE")
            .value_parser(value_parser!(PathBuf))
            .value_hint(ValueHint::FilePath)
            .help("Read variables from a .tfvars file; repeatable"),
    ])
}

/// The `-var` and `-var-file` options of the innermost command, in their order.
pub(crate) fn given(matches: &ArgMatches) -> Vec<VariableArgument> {
    // Asking for an option that the command lacks is an error.
    let mut by_position = BTreeMap::new();
    if let Ok(Some(texts)) = matches.try_get_many(VAR) {
        let positions = matches.indices_of(VAR).unwrap_or_default();
        by_position.extend(positions.zip(texts.cloned().map(VariableArgument::Assignment)));
    }
    if let Ok(Some(files)) = matches.try_get_many(VAR_FILE) {
        let positions = matches.indices_of(VAR_FILE).unwrap_or_default();
        by_position.extend(positions.zip(files.cloned().map(VariableArgument::File)));
    }
    by_position.into_values().collect()
}

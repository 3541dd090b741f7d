//! Terraform's options. The commands' argument structs are released and cannot grow, so these are
//! added to the definition afterwards.

use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, Command, ValueHint, value_parser};
use pravo_workspace::{VariableFile, VariableOption};

use super::innermost;
use crate::exit::Failure;

const VAR: &str = "var";
const VAR_FILE: &str = "var-file";
const INPUT: &str = "input";
const LOCK: &str = "lock";

/// The ids of pravo's arguments, with Terraform's names for them.
const ALIASES: [(&str, &str); 3] = [
    ("directory", "chdir"),
    ("wait", "lock-timeout"),
    ("provider_dirs", "plugin-dir"),
];

pub(crate) fn add(definition: Command) -> Command {
    let accepted = |name| Arg::new(name).long(name).global(true).hide(true);
    let switch = |name| {
        accepted(name)
            .value_parser(value_parser!(bool))
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("true")
    };
    let definition = definition.args([
        switch(INPUT),
        switch(LOCK),
        accepted("compact-warnings").action(ArgAction::SetTrue),
    ]);
    with_variables(with_aliases(definition), false)
}

fn with_aliases(command: Command) -> Command {
    let with_alias = |argument: Arg| match ALIASES
        .iter()
        .find(|(id, _)| argument.get_id() == id && !argument.is_positional())
    {
        Some((_, alias)) => argument.alias(alias),
        None => argument,
    };
    command.mut_args(with_alias).mut_subcommands(with_aliases)
}

/// Adds `-var` and `-var-file` to the innermost commands that take tags, except for `eval`, which
/// reads only CUE.
fn with_variables(command: Command, inherits_tags: bool) -> Command {
    let takes_tags = inherits_tags
        || command.get_name() != "eval"
            && command
                .get_arguments()
                .any(|argument| argument.get_id() == "tags");
    if command.has_subcommands() || !takes_tags {
        return command.mut_subcommands(|subcommand| with_variables(subcommand, takes_tags));
    }
    let repeatable = |name| Arg::new(name).long(name).action(ArgAction::Append);
    let file = repeatable(VAR_FILE)
        .value_name("FILE")
        .value_parser(value_parser!(PathBuf))
        .value_hint(ValueHint::FilePath);
    command
        .arg(
            repeatable(VAR)
                .value_name("NAME=VALUE")
                .help("Set a variable of a Terraform project; repeatable"),
        )
        .arg(file.help("Read variables of a Terraform project from a .tfvars file; repeatable"))
}

/// The `-var` and `-var-file` options in the order in which they were given.
pub(crate) fn variables(matches: &ArgMatches) -> Result<Vec<VariableOption>, Failure> {
    // This is not left to clap, which would quote an argument that may be a secret.
    let value = |text: &String| match text.split_once('=') {
        Some((name, text)) => Ok(VariableOption::Value {
            name: name.to_owned(),
            text: text.to_owned(),
        }),
        None => Err(Failure::message(
            "arguments",
            "-var takes a name and a value, with = between them: -var region=eu-west-1",
        )),
    };
    let (_, matches) = innermost(matches);
    let values = positioned(matches, VAR).map(|(index, text)| (index, value(text)));
    let files = positioned::<PathBuf>(matches, VAR_FILE).map(|(index, path)| {
        (
            index,
            Ok(VariableOption::File(VariableFile::new(path.clone()))),
        )
    });
    let mut options: Vec<_> = values.chain(files).collect();
    options.sort_by_key(|(index, _)| *index);
    options.into_iter().map(|(_, option)| option).collect()
}

fn positioned<'m, T: Clone + Send + Sync + 'static>(
    matches: &'m ArgMatches,
    id: &str,
) -> impl Iterator<Item = (usize, &'m T)> {
    let values = matches.try_get_many::<T>(id).ok().flatten();
    values
        .and_then(|values| Some(matches.indices_of(id)?.zip(values)))
        .into_iter()
        .flatten()
}

/// Whether `-input=false` forbids prompts.
pub(crate) fn forbids_input(matches: &ArgMatches) -> bool {
    matches.get_one(INPUT) == Some(&false)
}

/// What to say about `-lock=false`. A plan takes no lock anyway.
pub(crate) fn lock_note(matches: &ArgMatches) -> Option<&'static str> {
    (matches.get_one(LOCK) == Some(&false) && matches.subcommand_name() != Some("plan")).then_some(
        "Note: -lock=false has no effect. pravo locks the state whenever it changes it, and only \
         then.",
    )
}

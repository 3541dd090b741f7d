//! What users of Terraform type: its variables, its spelling of addresses, `TF_CLI_ARGS`, and the
//! layout of its files.

pub(crate) mod addresses;
pub(crate) mod cli_args;
pub(crate) mod format;
pub(crate) mod variables;

use clap::ArgMatches;

/// The names of a command and its subcommands, and the arguments of the last.
fn innermost(mut matches: &ArgMatches) -> (Vec<&str>, &ArgMatches) {
    let mut names = Vec::new();
    while let Some((name, inner)) = matches.subcommand() {
        names.push(name);
        matches = inner;
    }
    (names, matches)
}

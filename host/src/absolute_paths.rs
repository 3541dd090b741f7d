//! Makes the paths on a command line absolute.
//!
//! For a pull request, pravo moves to `/` before it opens a bucket, so relative paths would no
//! longer lead to the same files.

use std::path::{Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser as _, ValueParser};
use clap::{Arg, Command};

/// Changes a command so that its `PathBuf` arguments are resolved against `directory` when they are
/// parsed.
pub(crate) fn with_absolute_paths(command: Command, directory: &Path) -> Command {
    // These commands accept patterns, import paths and prefixes such as `json:`, and they read
    // their inputs before any state is opened.
    if matches!(command.get_name(), "eval" | "fmt" | "validate") {
        return command;
    }
    let base = directory.to_owned();
    let absolute = move |path: PathBuf| {
        if path.as_os_str() == "-" {
            path
        } else {
            base.join(path)
        }
    };
    let is_path =
        |argument: &Arg| argument.get_value_parser().type_id() == ValueParser::path_buf().type_id();
    let adapt = |argument| {
        if is_path(&argument) {
            argument.value_parser(PathBufValueParser::new().map(absolute.clone()))
        } else {
            argument
        }
    };
    command
        .mut_args(adapt)
        .mut_subcommands(|subcommand| with_absolute_paths(subcommand, directory))
}

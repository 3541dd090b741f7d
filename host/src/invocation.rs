//! A parsed command line, with what is needed to parse it again.

use std::ffi::OsString;

use clap::{ArgMatches, CommandFactory as _, FromArgMatches as _};

use crate::args;
use crate::cli::Cli;
use crate::help::with_layout;
use crate::terraform::addresses::{AddressMeanings, with_meanings};

pub(crate) struct Invocation {
    pub(crate) cli: Cli,
    /// With two dashes before each long option.
    pub(crate) arguments: Vec<OsString>,
    pub(crate) matches: ArgMatches,
}

impl Invocation {
    pub(crate) fn definition() -> clap::Command {
        with_meanings(with_layout(Cli::command()), &AddressMeanings::new())
    }

    /// Accepts an option twice, and takes the later one, which is how the command line overrides
    /// `TF_CLI_ARGS`.
    pub(crate) fn lenient_definition() -> clap::Command {
        Self::definition().args_override_self(true)
    }

    pub(crate) fn parse(
        definition: fn() -> clap::Command,
        arguments: impl IntoIterator<Item = OsString>,
    ) -> Result<Self, clap::Error> {
        let arguments = args::rewrite(arguments);
        let matches = args::matches(definition, arguments.clone())?;
        Ok(Self {
            cli: Cli::from_arg_matches(&matches)?,
            arguments,
            matches,
        })
    }
}

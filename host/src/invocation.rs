//! The whole command line. [`Command`] is part of the released API and cannot grow, so the commands
//! that came later are added here.

use std::ffi::OsString;

use clap::{ArgMatches, CommandFactory as _, FromArgMatches as _};

use crate::args::{self, Cli, Command, Global};
use crate::commands::grants::Grants;
use crate::commands::lsp::Lsp;
use crate::commands::module::Mod;
use crate::commands::test::Test;
use crate::terraform::addresses::{Meanings, with_meanings};
use crate::terraform::options;

/// Where `grants` is listed in `--help`: after `drift`.
const GRANTS_POSITION: usize = 7;
/// Where `test` is listed in `--help`: next to `validate`.
const TEST_POSITION: usize = 15;
/// Where `mod` is listed in `--help`: after `fmt`.
const MOD_POSITION: usize = 17;
/// Where `lsp` is listed in `--help`: next to `mod`.
const LSP_POSITION: usize = 17;

pub(crate) struct Invocation {
    pub(crate) global: Global,
    pub(crate) command: AnyCommand,
    /// With two dashes before each long option.
    pub(crate) arguments: Vec<OsString>,
    pub(crate) matches: ArgMatches,
}

pub(crate) enum AnyCommand {
    Released(Box<Command>),
    Grants(Grants),
    Lsp(Lsp),
    Mod(Mod),
    Test(Test),
}

impl Invocation {
    pub(crate) fn definition() -> clap::Command {
        let commands = [
            Test::command().display_order(TEST_POSITION),
            Grants::command().display_order(GRANTS_POSITION),
            Mod::command().display_order(MOD_POSITION),
            Lsp::command().display_order(LSP_POSITION),
        ];
        with_meanings(
            options::add(Cli::command().subcommands(commands)),
            &Meanings::new(),
        )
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
            global: Global::from_arg_matches(&matches)?,
            command: AnyCommand::from_matches(&matches)?,
            arguments,
            matches,
        })
    }
}

impl AnyCommand {
    pub(crate) fn from_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(match matches.subcommand() {
            Some(("grants", matches)) => Self::Grants(Grants::from_arg_matches(matches)?),
            Some(("lsp", matches)) => Self::Lsp(Lsp::from_arg_matches(matches)?),
            Some(("mod", matches)) => Self::Mod(Mod::from_arg_matches(matches)?),
            Some(("test", matches)) => Self::Test(Test::from_arg_matches(matches)?),
            _ => Self::Released(Box::new(Command::from_arg_matches(matches)?)),
        })
    }
}

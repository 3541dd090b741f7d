//! The whole command line. [`Command`] is part of the released API and cannot grow, so the commands that came later are added here.

use clap::{ArgMatches, CommandFactory as _, FromArgMatches as _};

use crate::args::{Cli, Command, Global};
use crate::commands::grants::Grants;
use crate::commands::module::Mod;

/// Where `grants` is listed in `--help`: after `drift`.
const GRANTS_POSITION: usize = 7;
/// Where `mod` is listed in `--help`: after `fmt`.
const MOD_POSITION: usize = 17;

pub(crate) struct Invocation {
    pub(crate) global: Global,
    pub(crate) command: AnyCommand,
}

pub(crate) enum AnyCommand {
    Released(Box<Command>),
    Grants(Grants),
    Mod(Mod),
}

impl Invocation {
    pub(crate) fn definition() -> clap::Command {
        Cli::command().subcommand(Grants::command().display_order(GRANTS_POSITION)).subcommand(Mod::command().display_order(MOD_POSITION))
    }

    pub(crate) fn from_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let command = match matches.subcommand() {
            Some(("grants", matches)) => AnyCommand::Grants(Grants::from_arg_matches(matches)?),
            Some(("mod", matches)) => AnyCommand::Mod(Mod::from_arg_matches(matches)?),
            _ => AnyCommand::Released(Box::new(Command::from_arg_matches(matches)?)),
        };
        Ok(Self { global: Global::from_arg_matches(matches)?, command })
    }
}

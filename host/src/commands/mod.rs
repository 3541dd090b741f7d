//! The commands. Each has a file with its arguments and a `run` function that returns an
//! [`Outcome`].

pub(crate) mod apply;
pub(crate) mod completions;
pub(crate) mod console;
pub(crate) mod drift;
pub(crate) mod eval;
pub(crate) mod fmt;
pub(crate) mod grants;
pub(crate) mod graph;
pub(crate) mod init;
pub(crate) mod lsp;
pub(crate) mod manual;
pub(crate) mod module;
pub(crate) mod output;
pub(crate) mod plan;
pub(crate) mod planning;
pub(crate) mod provider;
pub(crate) mod query;
pub(crate) mod show;
pub(crate) mod state;
pub(crate) mod test;
pub(crate) mod validate;
pub(crate) mod version;
pub(crate) mod why;

use pravo_workspace::{Error, Trust};

use crate::args::Command;
pub use crate::compat::run;
use crate::context::{self, Startup};
use crate::exit::Outcome;
use crate::invocation::{AnyCommand, Invocation};

pub(crate) async fn dispatch_any(startup: &Startup, command: AnyCommand) -> Outcome {
    match command {
        AnyCommand::Released(command) => dispatch(startup, *command).await,
        AnyCommand::Test(arguments) => test::run(&startup.enter()?, &arguments).await,
        AnyCommand::Grants(arguments) => grants::run(&startup.enter()?, &arguments).await,
        AnyCommand::Lsp(arguments) => {
            context::trust(&startup.environment).require_review("run the language server")?;
            lsp::run(startup, &arguments)
        }
        AnyCommand::Mod(command) => {
            context::trust(&startup.environment)
                .require_review("create, tidy or publish CUE modules")?;
            module::run(&startup.enter()?, &command)
        }
    }
}

pub(crate) async fn dispatch(startup: &Startup, command: Command) -> Outcome {
    let trust = context::trust(&startup.environment);
    check_allowed(&trust, &command)?;
    match command {
        Command::Init(arguments) => init::run(&startup.enter()?, &arguments).await,
        Command::Plan(arguments) => plan::run(&startup.enter()?, &arguments).await,
        Command::Apply(arguments) => apply::run(&startup.enter()?, &arguments.into()).await,
        Command::Destroy(arguments) => apply::run(&startup.enter()?, &arguments.into()).await,
        Command::Import(arguments) => apply::run(&startup.enter()?, &arguments.into()).await,
        Command::Query(arguments) => query::run(&startup.enter()?, &arguments).await,
        Command::Undo(arguments) => apply::undo::run(&startup.enter()?, arguments).await,
        Command::Drift(arguments) => drift::run(&startup.enter()?, &arguments).await,
        Command::Show(arguments) => show::run(&startup.enter()?, &arguments),
        Command::Output(arguments) => output::run(&startup.enter()?, &arguments).await,
        Command::Validate(arguments) => validate::run(&startup.enter()?, &arguments).await,
        Command::Graph(arguments) => graph::run(&startup.enter()?, &arguments),
        Command::Console(arguments) => console::run(&startup.enter()?, &arguments).await,
        Command::Why(arguments) => why::run(&startup.enter()?, &arguments).await,
        Command::State(command) => state::run(&startup.enter()?, command).await,
        Command::Provider(command) => provider::run(&startup.enter()?, &command).await,
        Command::Completions(arguments) => completions::run(&startup.terminal, &arguments),
        Command::Manual(arguments) => manual::run(Invocation::definition(), &arguments),
        Command::Version(arguments) => Ok(version::run(&startup.terminal, &arguments)),
        Command::Fmt(arguments) => {
            // Formatting needs no root, but a pull request's checkout still has to be inspected.
            if !trust.is_reviewed() {
                startup.enter()?;
            }
            fmt::run(&startup.terminal, &arguments)
        }
        Command::Eval(arguments) => eval::run(&startup.enter()?, &arguments),
    }
}

/// Refuses a command that a pull request may not run, before the command reads anything. The match
/// has no wildcard, so every new command has to be classified explicitly.
fn check_allowed(trust: &Trust, command: &Command) -> Result<(), Error> {
    match command {
        Command::Apply(_) | Command::Destroy(_) | Command::Import(_) | Command::Undo(_) => {
            trust.allow_apply()
        }
        Command::Drift(drift) if drift.accept => trust.allow_state_changes(),
        Command::State(state) if !state.only_reads() => trust.allow_state_changes(),
        Command::Provider(provider::Provider::Docs { .. } | provider::Provider::Inspect { .. })
        | Command::Init(_)
        | Command::Plan(_)
        | Command::Query(_)
        | Command::Drift(_)
        | Command::Show(_)
        | Command::Output(_)
        | Command::Validate(_)
        | Command::Graph(_)
        | Command::Console(_)
        | Command::Why(_)
        | Command::State(_)
        | Command::Fmt(_)
        | Command::Eval(_)
        | Command::Completions(_)
        | Command::Manual(_)
        | Command::Version(_) => Ok(()),
        Command::Provider(_) => trust.require_review("create, build or publish providers"),
    }
}

//! What a command line of Terraform asks for, and how that is performed.

use pravo_workspace::migration;

use super::fmt::Fmt;
use super::init::{self, Init};
use super::refresh::Refresh;
use super::repair::{Taint, Unlock};
use super::test::Test;
use super::validate::Validate;
use super::views::{self, View};
use super::{Program, confirm, prompt, sync_tfstate, terragrunt, wording, workspace};
use crate::cli::Command;
use crate::commands::{self, console};
use crate::context::Startup;
use crate::exit::{Done, Outcome};

pub(super) enum Task {
    Help,
    Version,
    VersionJson,
    /// Run a command of pravo.
    Run(Box<Command>),
    Init(Box<Init>),
    Get {
        upgrade: bool,
    },
    Fmt(Fmt),
    Validate(Validate),
    Test(Test),
    Workspace(workspace::Command),
    Unlock(Unlock),
    WithState(StateTask),
}

/// A task that relies on the records in the state.
pub(super) enum StateTask {
    /// Run a command of pravo.
    Run(Box<Command>),
    /// The same, once the user has agreed to the question.
    Confirm {
        question: String,
        command: Box<Command>,
    },
    View(View),
    Console,
    Refresh(Refresh),
    Taint(Taint),
}

impl Task {
    pub(super) fn is_plan(&self) -> bool {
        matches!(self, Self::WithState(task) if matches!(task.command(), Some(Command::Plan(_))))
    }

    /// See [`Command::stops_gracefully`].
    pub(super) fn stops_gracefully(&self) -> bool {
        match self {
            Self::WithState(StateTask::Refresh(_)) => true,
            Self::WithState(StateTask::Run(command)) => command.stops_gracefully(),
            _ => false,
        }
    }

    pub(super) async fn perform(self, mut startup: Startup, program: Program) -> Outcome {
        if matches!(&self, Self::WithState(task) if task.needs_variables()) {
            prompt::ask_for_variables(&mut startup).await?;
        }

        let startup = &startup;
        let release = || program.release(&startup.directory);
        match self {
            Self::Help => startup.terminal.line(wording::HELP),
            Self::Version => startup.terminal.line(wording::version(release())),
            Self::VersionJson => startup.terminal.json(&wording::version_json(release())),
            Self::Run(command) => return commands::run(startup, *command).await,
            Self::Init(init) => return init.run(startup).await,
            Self::Get { upgrade } => init::get(startup, upgrade)?,
            // The caller handles this, because it has exit codes of its own.
            Self::Fmt(_) => {}
            Self::Test(test) => return test.run(startup, program),
            Self::Validate(validate) => return Box::pin(validate.run(startup)).await,
            Self::Workspace(command) => command.run(&startup.enter()?).await?,
            Self::Unlock(unlock) => return unlock.run(startup).await,
            Self::WithState(task) => return task.perform(startup).await,
        }
        Ok(Done::Success)
    }
}

impl StateTask {
    /// The command of pravo that the task runs without a question.
    fn command(&self) -> Option<&Command> {
        match self {
            Self::Run(command) => Some(command),
            _ => None,
        }
    }

    /// Whether every required variable must have a value.
    fn needs_variables(&self) -> bool {
        match self.command() {
            // A saved plan has the variables.
            Some(Command::Apply(apply)) => apply.file.is_none(),
            Some(Command::Plan(_) | Command::Destroy(_) | Command::Import(_)) => true,
            _ => matches!(self, Self::Refresh(_)),
        }
    }

    /// Whether the variables come from a saved plan.
    fn reads_saved_plan(&self) -> bool {
        match self.command() {
            Some(Command::Apply(apply)) => apply.file.is_some(),
            Some(Command::Show(_)) => true,
            _ => matches!(self, Self::View(View::Plan(_))),
        }
    }

    /// Performs the task, after checking that the state is current.
    ///
    /// Tools take an empty or outdated answer at face value, so even a command that only reads
    /// fails while Terraform's state has more than pravo's.
    async fn perform(self, startup: &Startup) -> Outcome {
        let context = startup.enter()?;
        if matches!(self.command(), Some(Command::Plan(_))) {
            migration::check_tfstate_for_plan(&context.base)?;
        } else {
            let mut loader = context.base.clone();
            if self.reads_saved_plan() {
                loader = loader.ignoring_backend_variables();
            }
            let status = migration::tfstate_status(&loader)?;
            // In a synced state, `state rm` resolves a conflict. Taking the lock finds any other
            // problem.
            let is_repair = status.is_synced && matches!(self.command(), Some(Command::State(_)));
            if let Some(problem) = status.problem
                && !is_repair
            {
                return Err(problem.into());
            }

            if matches!(self.command(), Some(Command::Apply(_)))
                && !status.is_synced
                && migration::is_sync_requested(&context.base)?
            {
                sync_tfstate(startup).await?;
            }
        }
        terragrunt::check(startup)?;

        match self {
            Self::Run(command) => commands::run(startup, *command).await,
            Self::Confirm { question, command } => {
                confirm(startup, &question, "-auto-approve").await?;
                commands::run(startup, *command).await
            }
            Self::View(view) => views::print(startup, view).await,
            Self::Console => console::run_like_terraform(&context).await,
            Self::Refresh(refresh) => refresh.run(startup).await,
            Self::Taint(taint) => taint.run(&context).await,
        }
    }
}

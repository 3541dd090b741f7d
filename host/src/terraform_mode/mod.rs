//! Runs pravo in Terraform's place, for the tools that call that program.
//!
//! A command line is translated into a [`Task`], which holds the typed options of pravo's command
//! if there is one that does the same. Those commands print their plans through [`PlanText`].
//!
//! | Question | Module |
//! |---|---|
//! | How are options read? | `options` |
//! | Which commands and options are there? | `translate` |
//! | What is checked before a command runs? | `task` |
//! | What do `plan`, `show`, `output` and `state` print? | `views` |
//! | Which lines do tools search for? | `wording` |
//! | When is the user asked for a variable? | `prompt` |
//! | When is a unit of Terragrunt refused? | `terragrunt` |
//! | What do the commands do that pravo lacks? | `fmt`, `init`, `refresh`, `repair`, `test`, `validate`, `workspace` |

mod fmt;
mod init;
mod options;
mod prompt;
mod refresh;
mod repair;
mod task;
mod terragrunt;
mod test;
mod translate;
mod validate;
mod views;
mod wording;
mod workspace;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Message, Subcommand, message};
use pravo_terraform::peer::{self, Peer};
use pravo_workspace::{Environment, Trust};

pub(crate) use self::init::APPROVE;
use self::task::Task;
use self::translate::TranslatedCommand;
pub(crate) use self::views::PlanText;
use crate::commands::{self, state};
use crate::context::{self, Startup};
use crate::exit::{Failure, Outcome};
use crate::render::plan::Wording;
use crate::terminal::Terminal;

/// Turns the mode on, whatever the program is called.
const VARIABLE: &str = "PRAVO_AS_TERRAFORM";

/// The program that pravo stands in for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Program {
    Terraform,
    OpenTofu,
}

impl Program {
    pub(crate) fn named(path: &Path) -> Option<Self> {
        // GitHub's setup actions add `-bin` to the name, and put a wrapper in the program's place.
        match path.file_name()?.to_str()? {
            "terraform" | "terraform-bin" => Some(Self::Terraform),
            "tofu" | "tofu-bin" => Some(Self::OpenTofu),
            _ => None,
        }
    }

    /// The program that a terminal's wording is for. `None` if the mode is off.
    fn of_wording(wording: Wording) -> Option<Self> {
        Self::named(Path::new(wording.spelling.terraform_program?))
    }

    fn command_name(self) -> &'static str {
        match self {
            Self::Terraform => "terraform",
            Self::OpenTofu => "tofu",
        }
    }

    fn product_name(self) -> &'static str {
        match self {
            Self::Terraform => "Terraform",
            Self::OpenTofu => "OpenTofu",
        }
    }

    /// The release that it reports in a directory.
    fn release(self, directory: &Path) -> Peer {
        let program = match self {
            Self::Terraform => peer::Program::Terraform,
            Self::OpenTofu => peer::Program::OpenTofu,
        };
        Peer::reported(program, directory)
    }
}

/// Runs the command line of this process, if the mode is on.
///
/// The mode is on if the program is called `terraform` or `tofu`, or if `PRAVO_AS_TERRAFORM` is
/// true. `None` means that it is off, and that the caller handles the command line as pravo's own.
pub(crate) fn main() -> Option<ExitCode> {
    let mut arguments = std::env::args_os();
    let environment = Environment::of_process();
    let program = match Program::named(arguments.next()?.as_ref()) {
        Some(program) => Ok(program),
        None => options::variable(&environment, VARIABLE)
            .map(|is_on| is_on.then_some(Program::Terraform))
            .transpose()?,
    };
    let code = program.and_then(|program| run(program, arguments, &environment));
    Some(code.unwrap_or_else(|failure| crate::conclude(&Terminal::new(false), Err(failure))))
}

/// Translates a command line of Terraform, sets up the terminal with Terraform's wording, and
/// performs the task.
fn run(
    program: Program,
    arguments: impl Iterator<Item = OsString>,
    environment: &Environment,
) -> Result<ExitCode, Failure> {
    if !context::trust(environment).is_reviewed() {
        return Err(refusal(
            format!(
                "with {} set, pravo does not run in Terraform's place",
                Trust::VARIABLE
            ),
            message!(
                "unreviewed code could choose the backend, and Terraform's JSON shows secrets; \
                 run {} instead",
                Subcommand::Plan.command().needing_pravo()
            ),
        ));
    }

    let TranslatedCommand {
        global,
        task,
        parallelism,
        is_concise,
    } = translate::request(arguments, environment)?;

    let mut terminal = global.terminal();
    terminal.wording = wording::of(program, terminal.wording.spelling);
    // Atlantis drops everything before the last of these lines, so they must not overtake the plan.
    if task.is_plan() {
        terminal.print_read = |terminal, line| terminal.line(line);
    }
    if is_concise {
        terminal.print_read = |_, _| {};
    }
    let terminal = Arc::new(terminal);

    if let Task::Fmt(fmt) = &task {
        return Ok(fmt.run(program, &global, &terminal));
    }
    let outcome = crate::run(
        &global,
        task.stops_gracefully(),
        &terminal,
        async |startup| {
            let startup = Startup {
                parallelism,
                is_opentofu: matches!(program, Program::OpenTofu),
                ..startup
            };
            task.perform(startup, program).await
        },
    );
    Ok(crate::conclude(&terminal, outcome))
}

/// Fails unless `arguments` are a command line that this mode accepts. Nothing is run.
pub(crate) fn check_arguments(arguments: impl Iterator<Item = OsString>) -> Result<(), Failure> {
    translate::request(arguments, &Environment::default()).map(drop)
}

/// Runs `pravo state sync-tfstate` as one step of a task.
async fn sync_tfstate(startup: &Startup) -> Outcome {
    commands::run(startup, state::Command::SyncTfstate { off: false }.into()).await
}

/// Fails unless the user agrees. `option` skips the question.
async fn confirm(startup: &Startup, question: &str, option: &str) -> Result<(), Failure> {
    if startup
        .terminal
        .confirm(question, "Only 'yes' will be accepted.", &startup.interrupt)
        .await
    {
        return Ok(());
    }
    Err(refusal(
        "this was not approved, so the state is unchanged",
        format!("{option} approves it without a question"),
    ))
}

fn refusal(summary: impl Into<Message>, help: impl Into<Message>) -> Failure {
    Failure::of(Diagnostic::error("arguments", summary).with_help(help))
}

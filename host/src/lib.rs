//! The `pravo` command: arguments, prompts, rendering and exit codes.
//!
//! This is the only crate that prints, prompts, handles signals or exits the process. Each command
//! is a short sequence of calls to `pravo-workspace`, which makes the decisions. Use that crate to
//! run pravo from another program.
//!
//! | Question | Module |
//! |---|---|
//! | Which options does a command have, and what does it print? | `commands`, one file each; `cli` lists them |
//! | What do they print for several roots, as with `./...`? | `commands::repository` |
//! | Where do `-var`, `module.web` and `TF_CLI_ARGS` come in? | `terraform` |
//! | What happens if the program is called `terraform`? | `terraform_mode` |
//! | How does `PRAVO_APPROVALS` become a trust level? | `context` |
//! | How is a plan or a value shown as text, JSON or Markdown? | `render` |
//! | Which stream does a line go to? | `terminal`, `observer` |
//! | How is an advised command spelled, and checked? | `pravo_diag::Spelling`, which the `terminal` holds; `advice_check` |
//! | What do Ctrl-C and TERM do? | `signals` |
//! | Which exit code does a result have? | `exit` |
//! | Which files do the arguments of `pravo eval` name? | `cue` |

#![warn(unreachable_pub)]

mod absolute_paths;
mod advice_check;
mod args;
mod cli;
mod commands;
mod context;
mod cue;
mod elsewhere;
mod evaluation;
mod exit;
mod help;
mod invocation;
mod logging;
mod misplaced_stage;
mod observer;
mod render;
mod signals;
mod tags;
mod terminal;
mod terraform;
mod terraform_mode;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use pravo_diag::message;
use pravo_workspace::{Environment, Interrupt, StageOption};
use rustix::process::{Resource, getrlimit, setrlimit};
use tokio::signal::unix::{SignalKind, signal};

use crate::cli::{Cli, Global};
use crate::context::Startup;
use crate::exit::{Failure, Outcome};
use crate::invocation::Invocation;
use crate::terminal::Terminal;
use crate::terraform::variables::VariableArgument;

// The conformance tests of providers print the same JSON as the command, without starting it.
pub use crate::render::document::{Phase, plan_document, state_document, write_diagnostics};
pub use crate::render::plan::View;

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    raise_open_file_limit();
    if let Some(code) = terraform_mode::main() {
        return code;
    }
    commands::completions::answer_shell(Invocation::definition);

    let environment = Environment::of_process();
    let arguments: Vec<_> = std::env::args_os().collect();
    let parsed = match Invocation::parse(Invocation::definition, arguments.clone()) {
        Ok(invocation) => terraform::cli_args::expand(invocation, arguments, &environment),
        Err(error) if error.use_stderr() => Err(misplaced_stage::explain(&error, &arguments)),
        Err(error) => {
            // clap reports `--help` and `--version` as errors, but they are not failures.
            help::print(&error);
            return ExitCode::SUCCESS;
        }
    };
    let (invocation, notes) = match parsed {
        Ok(parsed) => parsed,
        Err(text) => {
            Terminal::new(false).note(message!("\n{}", text));
            return ExitCode::FAILURE;
        }
    };

    let cli = invocation.cli;
    let terminal = Arc::new(cli.global.terminal());
    for note in &notes {
        terminal.note(note);
    }
    if let Some(note) = cli.lock_note() {
        terminal.note(note);
    }

    let default_log_filter = cli.default_log_filter(&environment);
    let Cli {
        mut global,
        command,
    } = cli;
    global.log = global.log.or(default_log_filter.map(str::to_owned));
    let outcome = run(
        &global,
        command.stops_gracefully(),
        &terminal,
        async |startup| commands::run(&startup, command).await,
    );
    conclude(&terminal, outcome)
}

/// Raises the soft limit on open files, which is usually 1,024. Each provider's process takes about
/// a dozen descriptors.
fn raise_open_file_limit() {
    // The most that macOS accepts. Children inherit the limit, and some close every possible
    // descriptor, so a hard limit of a billion would stall them.
    const WANTED: u64 = 10_240;
    let mut limit = getrlimit(Resource::Nofile);
    if limit.current.is_some_and(|current| current < WANTED) {
        limit.current = Some(limit.maximum.map_or(WANTED, |maximum| maximum.min(WANTED)));
        // Most runs fit within the old limit.
        let _ = setrlimit(Resource::Nofile, limit);
    }
}

/// Reports a failure and any refusals of the sandbox that have not been shown, and returns the exit
/// code. Output that could not be written to stdout turns a success into a failure.
fn conclude(terminal: &Terminal, outcome: Outcome) -> ExitCode {
    let outcome = outcome.and_then(|done| match terminal.lost() {
        Some(error) => Err(Failure::file("write to", "stdout".as_ref(), error)),
        None => Ok(done),
    });
    terminal.live("");
    if let Err(failure) = &outcome {
        terminal.refusals.note_shown(&failure.diagnostics);
    }
    terminal.report(&terminal.refusals.take(), &Default::default());
    if let Err(failure) = &outcome {
        terminal.report(&failure.diagnostics, &failure.sources);
    }
    exit::code(&outcome)
}

/// Writes the recording that `PRAVO_HTTP_RECORD` asks for, and adds any error to the `outcome` of
/// the command.
fn save_recording(outcome: Outcome) -> Outcome {
    let has_failed = matches!(outcome, Err(_) | Ok(exit::Done::Failed));
    let Err(error) = pravo_workspace::providers::save_recording(has_failed) else {
        return outcome;
    };
    let mut failure = outcome.err().unwrap_or_default();
    failure.diagnostics.extend(error.diagnostics);
    Err(failure)
}

/// Sets up the process as the global options say, and runs `command` in it. Unless the command
/// `stops_gracefully`, a signal ends the process immediately.
fn run(
    global: &Global,
    stops_gracefully: bool,
    terminal: &Arc<Terminal>,
    command: impl AsyncFnOnce(Startup) -> Outcome,
) -> Outcome {
    logging::begin(global.log.as_deref(), terminal.err.color)?;

    // Unlike the working directory, the shell's `PWD` still contains the links that were followed.
    let working_directory = std::env::current_dir().ok();
    let started_in = if global.chdir.is_some() {
        working_directory.clone()
    } else {
        None
    };
    let starts = [
        working_directory,
        std::env::var_os("PWD").map(PathBuf::from),
    ];
    if let Some(directory) = global.directory() {
        std::env::set_current_dir(directory)
            .map_err(|error| Failure::file("work in", directory, &error))?;
    }
    let here = Path::new(".");
    let directory =
        std::env::current_dir().map_err(|error| Failure::file("work in", here, &error))?;

    let environment = Environment::of_process();
    let trust = context::trust(&environment);
    let named = global.directory().unwrap_or(here);
    for start in starts.iter().flatten() {
        let path: PathBuf = start.join(named).components().collect();
        trust.check_path_to_root(&path, &directory)?;
    }

    let variables = global.variables.iter().map(VariableArgument::to_option);
    let startup = Startup {
        terminal: terminal.clone(),
        directory,
        started_in,
        environment,
        interrupt: Interrupt::new(),
        lock_timeout: global.wait,
        parallelism: None,
        is_opentofu: false,
        variables: variables.collect::<Result<_, _>>()?,
        logins: Default::default(),
        stage: global
            .stage
            .clone()
            .map(StageOption::Given)
            .unwrap_or_default(),
    };

    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build();
    let runtime = runtime
        .map_err(|error| Failure::message("runtime", format!("cannot start threads: {error}")))?;
    let outcome = runtime.block_on(async {
        // With a handler, a write beyond the file size limit fails like any other write instead of
        // killing the process.
        let _file_too_large = signal(SignalKind::from_raw(rustix::process::Signal::XFSZ.as_raw()));
        let signals = tokio::spawn(signals::handle(
            terminal.clone(),
            startup.interrupt.clone(),
            stops_gracefully,
        ));
        let outcome = command(startup).await;
        pravo_legacy::shutdown().await;
        signals.abort();
        save_recording(outcome)
    });
    // A failed run may leave behind calls that still need the runtime's timers. They end with the
    // process, which is about to exit.
    std::mem::forget(runtime);
    outcome
}

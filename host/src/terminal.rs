//! The standard streams, and the live status line on a terminal.
//!
//! Results go to stdout and everything else to stderr, and lines appear in the order in which they
//! were written. Colours and the live line are used only on a terminal. A closed pipe (`| head`) is
//! ignored, because it must not abort an apply. Any other failure to write to stdout, such as a
//! full disk, is reported as an error when the command ends.
//!
//! Text for people passes through `Terminal::write`, which escapes the commands of CI runners.
//! Only `Terminal::print_exact` and `Terminal::json`, which write data for programs, do not.
//!
//! A terminal also knows how pravo was started, and spells the commands in each [`Message`] so that
//! they work in the reader's shell.

use std::collections::HashSet;
use std::io::{BufRead as _, ErrorKind, IsTerminal, Read as _, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use pravo_diag::{Diagnostic, Message, SourceMap, Spelling, message};
use pravo_model::text::escape_runner_commands;
use pravo_workspace::{Interrupt, Reporter};
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

use crate::render::diagnostics::diagnostics_text;
use crate::render::paint::Paint;
use crate::render::plan::Wording;
use crate::render::text::for_shell;
use crate::render::warnings::ProviderWarning;
use crate::render::wrap::wrap;

/// Erases the line that the cursor is on.
const ERASE: &str = "\r\u{1b}[2K";

/// The width of the live line if the terminal does not tell its own.
const DEFAULT_COLUMNS: usize = 78;

/// The maximum length of a line of input.
const MAXIMUM_LINE: u64 = 1 << 20;

/// Receives what is written to a [`Terminal::redirected`], in place of the standard streams.
pub(crate) trait Redirection: std::fmt::Debug + Send + Sync {
    fn write(&self, to_stdout: bool, text: &str);

    fn json(&self, document: &serde_json::Value);
}

/// Where a command writes.
#[derive(Debug)]
pub(crate) struct Terminal {
    /// Colours of stdout.
    pub(crate) out: Paint,
    /// Colours of stderr.
    pub(crate) err: Paint,
    pub(crate) wording: Wording,
    /// What the sandbox has refused, and has yet to be shown.
    pub(crate) refusals: Arc<pravo_workspace::activity::Refusals>,
    /// Prints that an object is being read.
    pub(crate) print_read: fn(&Self, &str),
    /// Whether stdout is a terminal.
    pub(crate) is_stdout_terminal: bool,
    /// The width of stdout, if it is a terminal that tells its size.
    pub(crate) stdout_columns: Option<usize>,
    /// The width of stderr, if it is a terminal that tells its size.
    pub(crate) stderr_columns: Option<usize>,
    /// Whether a live line is drawn on stderr.
    live: bool,
    /// Whether prompts are declined without being shown.
    forbids_input: bool,
    /// The mode to return to, while a secret is being typed.
    mode: Arc<Mutex<Option<Termios>>>,
    /// The live line that is on the screen, or an empty string.
    drawn: Arc<Mutex<String>>,
    /// The warnings of providers that have been shown.
    remarks: Mutex<HashSet<ProviderWarning>>,
    /// The warnings that wait for [`Terminal::report_postponed`].
    postponed: Mutex<Vec<Diagnostic>>,
    /// The first error that caused output on stdout to be lost.
    lost: Arc<OnceLock<std::io::Error>>,
    redirection: Option<Arc<dyn Redirection>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn columns_of(stream: impl AsFd) -> Option<usize> {
    let (width, _) = terminal_size::terminal_size_of(stream)?;
    Some(usize::from(width.0))
}

/// Quotes a word for a shell, and keeps it until the process ends. That lets [`Wording`] be `Copy`,
/// and a process has only one command line.
fn lasting_word(word: &str) -> &'static str {
    for_shell(word).leak()
}

impl Terminal {
    /// Inspects the streams and the environment once.
    pub(crate) fn new(no_color: bool) -> Self {
        let environment = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        let dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
        let color = !no_color && !environment && !dumb;
        let out = std::io::stdout().is_terminal();
        let err = std::io::stderr().is_terminal();
        Self {
            out: Paint {
                color: color && out,
            },
            err: Paint {
                color: color && err,
            },
            is_stdout_terminal: out,
            stdout_columns: columns_of(std::io::stdout()),
            stderr_columns: columns_of(std::io::stderr()),
            live: err && !dumb,
            forbids_input: false,
            wording: Wording::default(),
            refusals: Default::default(),
            print_read: |terminal, line| terminal.note(line),
            mode: Arc::default(),
            drawn: Arc::default(),
            remarks: Mutex::default(),
            postponed: Mutex::default(),
            lost: Arc::default(),
            redirection: None,
        }
    }

    /// A terminal that formats text like this one, but passes it on and never asks.
    pub(crate) fn redirected(&self, redirection: Arc<dyn Redirection>) -> Self {
        Self {
            out: self.out,
            err: self.err,
            wording: self.wording,
            live: false,
            forbids_input: true,
            redirection: Some(redirection),
            ..Self::new(true)
        }
    }

    /// A terminal for the same streams, whose advice is for one root of a pattern. `root` is the
    /// path from the command's directory, and `stage` is `None` for a root without stages.
    pub(crate) fn for_root(&self, root: &str, stage: Option<&str>) -> Self {
        let spelling = Spelling {
            root: (root != ".").then(|| lasting_word(root)),
            stage: stage.map(lasting_word),
            stage_variables: None,
            ..self.wording.spelling
        };
        Self {
            out: self.out,
            err: self.err,
            wording: Wording {
                spelling,
                ..self.wording
            },
            refusals: self.refusals.clone(),
            print_read: self.print_read,
            forbids_input: self.forbids_input,
            mode: self.mode.clone(),
            drawn: self.drawn.clone(),
            lost: self.lost.clone(),
            ..Self::new(true)
        }
    }

    pub(crate) fn without_input(self, forbids_input: bool) -> Self {
        Self {
            forbids_input,
            ..self
        }
    }

    /// Repeats `--stage` in the commands that messages advise, or else the environment variables
    /// that choose a stage.
    pub(crate) fn with_stage(mut self, stage: Option<&str>) -> Self {
        self.wording.spelling.stage = stage.map(lasting_word);

        let mut assignments = Vec::new();
        for name in ["PRAVO_STAGE", "TF_WORKSPACE"] {
            if let Ok(value) = std::env::var(name)
                && !value.is_empty()
            {
                assignments.push(format!("{name}={}", lasting_word(&value)));
            }
        }
        if !assignments.is_empty() {
            self.wording.spelling.stage_variables = Some(assignments.join(" ").leak());
        }
        self
    }

    /// Repeats `-C` in the commands that messages advise.
    pub(crate) fn with_directory(mut self, directory: Option<&Path>) -> Self {
        self.wording.spelling.directory =
            directory.map(|path| lasting_word(&path.to_string_lossy()));
        self
    }

    /// Spells the commands in a message, so that they work if the reader copies them.
    pub(crate) fn spell(&self, message: impl Into<Message>) -> Message {
        self.wording.commands(&message.into())
    }

    fn lock(&self) -> MutexGuard<'_, String> {
        self.drawn.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes text for people to stdout or stderr. Any of it may come from a provider or a value,
    /// so the commands of CI runners are escaped.
    pub(crate) fn write(&self, to_stdout: bool, text: &str) {
        if let Some(redirection) = &self.redirection {
            return redirection.write(to_stdout, text);
        }
        self.write_exact(to_stdout, &escape_runner_commands(text));
    }

    /// Writes text to stdout or stderr. The live line is erased before the text and redrawn after
    /// it.
    fn write_exact(&self, to_stdout: bool, text: &str) {
        let drawn = self.lock();
        if !drawn.is_empty() {
            let _ = std::io::stderr().write_all(ERASE.as_bytes());
        }
        // Writing to a closed stream loses the text, but has no other effect.
        if to_stdout {
            let mut stdout = std::io::stdout().lock();
            let written = stdout
                .write_all(text.as_bytes())
                .and_then(|()| stdout.flush());
            if let Err(error) = written
                && error.kind() != ErrorKind::BrokenPipe
            {
                let _ = self.lost.set(error);
            }
        } else {
            let _ = std::io::stderr().write_all(text.as_bytes());
        }
        if !drawn.is_empty() {
            let _ = std::io::stderr().write_all(drawn.as_bytes());
        }
    }

    /// The error that caused output on stdout to be lost, if any. A closed pipe does not count.
    pub(crate) fn lost(&self) -> Option<&std::io::Error> {
        self.lost.get()
    }

    /// Writes data for a program to stdout, byte for byte.
    pub(crate) fn print_exact(&self, data: &str) {
        self.write_exact(true, data);
    }

    /// Writes text for people to stdout, without wrapping it.
    pub(crate) fn print(&self, text: &str) {
        self.write(true, text);
    }

    /// Writes prose to stdout. On a terminal it is wrapped, except in Terraform mode, whose lines
    /// tools search for.
    pub(crate) fn print_wrapped(&self, text: impl Into<Message>) {
        let text = self.spell(text);
        match self.stdout_columns {
            Some(columns) if !self.wording.is_terraform_mode() => self.print(&wrap(text, columns)),
            _ => self.print(&text),
        }
    }

    /// Writes a line to stdout. On a terminal, it is wrapped.
    pub(crate) fn line(&self, line: impl Into<Message>) {
        self.print_wrapped(message!("{}\n", line.into()));
    }

    /// Writes a JSON document to stdout, on one line.
    pub(crate) fn json(&self, document: &serde_json::Value) {
        if let Some(redirection) = &self.redirection {
            return redirection.json(document);
        }
        self.print_exact(&(crate::render::text::plain_json(&document.to_string()) + "\n"));
    }

    /// Writes a line to stderr. On a terminal, it is wrapped.
    pub(crate) fn note(&self, line: impl Into<Message>) {
        let line = self.wrap_for_stderr(self.spell(line), 0);
        self.write(false, &format!("{line}\n"));
    }

    /// Writes what a question is about to stderr, where the question will be. Nothing is written if
    /// pravo may not ask.
    pub(crate) fn introduce_question(&self, text: &str) {
        if !self.forbids_input {
            self.write(false, text);
        }
    }

    /// Wraps text if stderr is a terminal, leaving room for an indentation.
    fn wrap_for_stderr(&self, text: Message, indent: usize) -> String {
        match self.stderr_columns {
            Some(columns) => wrap(text, columns.saturating_sub(indent)),
            None => text.as_str().to_owned(),
        }
    }

    /// Writes diagnostics to stderr, each after a blank line.
    pub(crate) fn report(&self, diagnostics: &[Diagnostic], sources: &SourceMap) {
        if !diagnostics.is_empty() {
            self.refusals.note_shown(diagnostics);
            locked(&self.remarks).extend(diagnostics.iter().filter_map(ProviderWarning::of));
            let text = diagnostics_text(
                &self.for_stream(diagnostics),
                sources,
                self.wording,
                self.err,
                self.stderr_columns,
            );
            self.write(false, &text);
        }
    }

    /// The diagnostics as stderr gets them. What a pipe gets when `prevent_destroy` refuses the
    /// replacement of a CUE resource is fixed by `tests/acceptance/meta-fields.md`, and has no help.
    fn for_stream(&self, diagnostics: &[Diagnostic]) -> Vec<Diagnostic> {
        let mut diagnostics = diagnostics.to_vec();
        if self.wording.addresses.is_none() && !std::io::stderr().is_terminal() {
            for diagnostic in &mut diagnostics {
                if diagnostic.cause == Some(pravo_diag::Cause::ProtectedReplacement) {
                    diagnostic.help = Message::default();
                }
            }
        }
        diagnostics
    }

    /// Keeps a provider's warning until the end of an apply, when it can be folded with others. A
    /// warning that the plan has shown is dropped, and a warning of pravo's own is written now.
    pub(crate) fn postpone(&self, warning: &Diagnostic) {
        match ProviderWarning::of(warning) {
            Some(remark) if locked(&self.remarks).contains(&remark) => {}
            Some(_) => locked(&self.postponed).push(warning.clone()),
            None => self.report(std::slice::from_ref(warning), &SourceMap::new()),
        }
    }

    pub(crate) fn report_postponed(&self) {
        let warnings = std::mem::take(&mut *locked(&self.postponed));
        self.report(&warnings, &SourceMap::new());
    }

    /// Draws the live line if stderr is a terminal. An empty string erases it.
    pub(crate) fn live(&self, text: &str) {
        if !self.live {
            return;
        }
        let text = &*escape_runner_commands(text);
        let mut drawn = self.lock();
        if *drawn != text {
            let erase = if drawn.is_empty() { "" } else { ERASE };
            let _ = std::io::stderr().write_all(format!("{erase}{text}").as_bytes());
            text.clone_into(&mut drawn);
        }
    }

    /// The maximum width of the live line. It must not wrap, because it could then not be erased.
    pub(crate) fn columns(&self) -> usize {
        columns_of(std::io::stderr()).map_or(DEFAULT_COLUMNS, |width| width.saturating_sub(1))
    }

    /// Whether a live line is drawn.
    pub(crate) fn is_live(&self) -> bool {
        self.live
    }

    /// Asks a question on stderr and reads one line from stdin. Only `yes` confirms, and an
    /// interrupt declines.
    pub(crate) async fn confirm(
        &self,
        question: &str,
        explanation: impl Into<Message>,
        interrupt: &Interrupt,
    ) -> bool {
        self.live("");
        if self.forbids_input {
            self.note(format!("\n{question} With -input=false, pravo cannot ask."));
            return false;
        }
        let bold = self
            .err
            .paint(crate::render::paint::Color::Bold, question)
            .into_owned();
        let enter = self
            .err
            .paint(crate::render::paint::Color::Bold, "Enter a value:")
            .into_owned();
        let mut text = format!("\n{}\n", self.wrap_for_stderr(bold.into(), 0));
        let explanation = self.wrap_for_stderr(self.spell(explanation), "  ".len());
        for line in explanation.lines() {
            let indent = if line.is_empty() { "" } else { "  " };
            text.push_str(&format!("{indent}{line}\n"));
        }
        text.push_str(&format!("\n  {enter} "));
        let answer = self.ask(&text, interrupt).await;
        if !std::io::stdin().is_terminal() {
            self.write(false, "\n");
        }
        self.write(false, "\n");
        answer.is_some_and(|answer| answer.trim() == "yes")
    }

    /// Writes a prompt to stderr and reads one line from stdin. Returns `None` at the end of the
    /// input or on an interrupt.
    pub(crate) async fn ask(&self, prompt: &str, interrupt: &Interrupt) -> Option<String> {
        self.write(false, prompt);
        // A blocking read cannot be cancelled, so after an interrupt it stays pending until the
        // process exits.
        let reading = tokio::task::spawn_blocking(|| {
            let mut answer = String::new();
            std::io::stdin()
                .lock()
                .take(MAXIMUM_LINE)
                .read_line(&mut answer)
                .map(|_| answer)
        });
        let answer = tokio::select! {
            read = reading => read.ok().and_then(Result::ok),
            () = interrupt.reached(1) => None,
        };
        answer.filter(|line| !line.is_empty())
    }

    /// Whether somebody is at the keyboard, and may be asked.
    pub(crate) fn can_ask(&self) -> bool {
        !self.forbids_input && std::io::stdin().is_terminal()
    }

    /// Whether the user has forbidden all questions, as `-input=false` does.
    pub(crate) fn forbids_input(&self) -> bool {
        self.forbids_input
    }

    /// Like [`Terminal::ask`], but the answer is not shown. If it would be, nothing is asked.
    pub(crate) async fn ask_for_secret(
        &self,
        prompt: &str,
        interrupt: &Interrupt,
    ) -> Option<String> {
        let mut mode = tcgetattr(std::io::stdin()).ok()?;
        *locked(&self.mode) = Some(mode.clone());
        mode.local_modes.remove(LocalModes::ECHO);
        mode.local_modes.insert(LocalModes::ECHONL);
        tcsetattr(std::io::stdin(), OptionalActions::Now, &mode).ok()?;
        let answer = self.ask(prompt, interrupt).await;
        self.show_input();
        answer
    }

    /// Shows what is typed again, if a secret was asked for.
    pub(crate) fn show_input(&self) {
        if let Some(mode) = locked(&self.mode).take() {
            // This fails only if the terminal is gone.
            let _ = tcsetattr(std::io::stdin(), OptionalActions::Now, &mode);
        }
    }
}

impl Reporter for Terminal {
    fn warn(&self, diagnostics: &[Diagnostic], sources: &SourceMap) {
        self.report(diagnostics, sources);
    }

    fn note(&self, text: &str) {
        Terminal::note(self, text);
    }

    fn advise(&self, note: &Message) {
        Terminal::note(self, note);
    }
}

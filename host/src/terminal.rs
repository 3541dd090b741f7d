//! The two streams of a run, and what is drawn on a terminal.
//!
//! Kept true here: stdout has what was found and done, stderr everything else; lines of the two streams come out in the
//! order in which they were written. Colours and the live line are for terminals only. A reader that went away (`| head`)
//! ends nothing: an apply must not die of it. Text that stdout does not take for another reason, such as a full disk, is
//! an error in the end.

use std::io::{BufRead as _, ErrorKind, IsTerminal, Read as _, Write};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use pravo_diag::{Diagnostic, SourceMap, Style, render_all};
use pravo_workspace::{Interrupt, Reporter};

use crate::render::document::own_first;
use crate::render::paint::Paint;

/// Erases the line that the cursor is on.
const ERASE: &str = "\r\u{1b}[2K";

/// The longest live line.
const MAXIMUM_COLUMNS: usize = 78;

/// The longest line that is read.
const MAXIMUM_LINE: u64 = 1 << 20;

/// Where a command writes.
#[derive(Debug)]
pub struct Terminal {
    /// Colours of stdout.
    pub out: Paint,
    /// Colours of stderr.
    pub err: Paint,
    /// Whether a live line is drawn on stderr.
    live: bool,
    drawn: Mutex<String>,
    /// Why text that was meant for stdout is lost.
    lost: OnceLock<std::io::Error>,
}

impl Terminal {
    /// Looks at the streams and the environment once.
    pub fn new(no_color: bool) -> Self {
        let environment = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        let dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
        let color = !no_color && !environment && !dumb;
        let (out, err) = (std::io::stdout().is_terminal(), std::io::stderr().is_terminal());
        Self {
            out: Paint { color: color && out },
            err: Paint { color: color && err },
            live: err && !dumb,
            drawn: Mutex::default(),
            lost: OnceLock::new(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, String> {
        self.drawn.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self, to_stdout: bool, text: &str) {
        let drawn = self.lock();
        if !drawn.is_empty() {
            let _ = std::io::stderr().write_all(ERASE.as_bytes());
        }
        // A stream that is closed loses text and nothing else.
        if to_stdout {
            let mut stdout = std::io::stdout().lock();
            let written = stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush());
            if let Err(error) = written.or_else(|error| if error.kind() == ErrorKind::BrokenPipe { Ok(()) } else { Err(error) }) {
                let _ = self.lost.set(error);
            }
        } else {
            let _ = std::io::stderr().write_all(text.as_bytes());
        }
        if !drawn.is_empty() {
            let _ = std::io::stderr().write_all(drawn.as_bytes());
        }
    }

    /// Why stdout did not take all that was written to it; a reader that went away is no reason.
    pub fn lost(&self) -> Option<&std::io::Error> {
        self.lost.get()
    }

    /// Writes text to stdout as it is.
    pub fn print(&self, text: &str) {
        self.write(true, text);
    }

    /// Writes a line to stdout.
    pub fn line(&self, line: &str) {
        self.write(true, &format!("{line}\n"));
    }

    /// Writes a line to stderr.
    pub fn note(&self, line: &str) {
        self.write(false, &format!("{line}\n"));
    }

    /// Writes diagnostics to stderr, a blank line before each.
    pub fn report(&self, diagnostics: &[Diagnostic], sources: &SourceMap) {
        if !diagnostics.is_empty() {
            let diagnostics: Vec<Diagnostic> =
                pravo_specification::advise(diagnostics, sources).iter().map(|diagnostic| own_first(diagnostic, sources)).collect();
            self.write(false, &render_all(&diagnostics, sources, Style { color: self.err.color }));
        }
    }

    /// Draws the live line, where there is a terminal; an empty text takes it away.
    pub fn live(&self, text: &str) {
        if !self.live {
            return;
        }
        let mut drawn = self.lock();
        if *drawn != text {
            let erase = if drawn.is_empty() { "" } else { ERASE };
            let _ = std::io::stderr().write_all(format!("{erase}{text}").as_bytes());
            text.clone_into(&mut drawn);
        }
    }

    /// How many columns the live line may take: one that wraps could not be erased.
    pub fn columns(&self) -> usize {
        let width = terminal_size::terminal_size_of(std::io::stderr()).map_or(0, |(width, _)| usize::from(width.0));
        if width == 0 { MAXIMUM_COLUMNS } else { MAXIMUM_COLUMNS.min(width - 1) }
    }

    /// Whether a live line is drawn.
    pub fn is_live(&self) -> bool {
        self.live
    }

    /// Asks on stderr, and reads one line from stdin. Only `yes` is yes; a wish to end is no.
    pub async fn confirm(&self, question: &str, explanation: &str, interrupt: &Interrupt) -> bool {
        self.live("");
        let bold = self.err.paint(crate::render::paint::Color::Bold, question).into_owned();
        let enter = self.err.paint(crate::render::paint::Color::Bold, "Enter a value:").into_owned();
        let mut text = format!("\n{bold}\n");
        for line in explanation.lines() {
            text.push_str(&format!("  {line}\n"));
        }
        text.push_str(&format!("\n  {enter} "));
        let answer = self.ask(&text, interrupt).await;
        if !std::io::stdin().is_terminal() {
            self.write(false, "\n");
        }
        self.write(false, "\n");
        answer.is_some_and(|answer| answer.trim() == "yes")
    }

    /// Writes a prompt to stderr, and reads one line from stdin; `None` at its end, and on a wish to end.
    pub async fn ask(&self, prompt: &str, interrupt: &Interrupt) -> Option<String> {
        self.write(false, prompt);
        // Nothing ends the reading of a line but a line: after a wish to end, it ends with the process.
        let reading = tokio::task::spawn_blocking(|| {
            let mut answer = String::new();
            std::io::stdin().lock().take(MAXIMUM_LINE).read_line(&mut answer).map(|_| answer)
        });
        let answer = tokio::select! {
            read = reading => read.ok().and_then(Result::ok),
            () = interrupt.reached(1) => None,
        };
        answer.filter(|line| !line.is_empty())
    }
}

impl Reporter for Terminal {
    fn warn(&self, diagnostics: &[Diagnostic], sources: &SourceMap) {
        self.report(diagnostics, sources);
    }

    fn note(&self, text: &str) {
        Terminal::note(self, text);
    }
}

//! The output of a server, which is shown only if its test fails.

use std::fs::File;
use std::path::Path;

use tempfile::NamedTempFile;

const SHOWN_LINES: usize = 30;

/// A temporary file for the output of a command.
#[derive(Debug)]
pub(super) struct ServerLog {
    server: String,
    file: NamedTempFile,
}

impl ServerLog {
    pub(super) fn new(server: String) -> Self {
        Self {
            server,
            file: NamedTempFile::new().expect("a file can be created"),
        }
    }

    /// A handle for standard output or standard error.
    pub(super) fn stream(&self) -> File {
        self.file.as_file().try_clone().expect("a handle is free")
    }
}

impl Drop for ServerLog {
    fn drop(&mut self) {
        show_if_failing(&self.server, self.file.path());
    }
}

/// Prints the end of a log if the current test is failing.
pub(super) fn show_if_failing(server: &str, log: &Path) {
    if !std::thread::panicking() {
        return;
    }
    let bytes = std::fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text.lines().collect();
    if !lines.is_empty() {
        let end = &lines[lines.len().saturating_sub(SHOWN_LINES)..];
        eprintln!("\nThe log of {server} ends with:\n{}", end.join("\n"));
    }
}

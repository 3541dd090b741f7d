//! The recordings of a test, one for each step.

use std::fs;
use std::path::{Path, PathBuf};

use pravo_diag::{Diagnostic, Flag, Message, Subcommand, message};
use pravo_workspace::Error;
use pravo_workspace::scratch::{Cassette, Recording, RecordingSession};

use crate::report::Failure;

/// The directory for recordings, next to the test file.
pub(crate) const DIRECTORY: &str = "recordings";
/// A longer name of a test is shortened in the name of its directory.
const LONGEST_NAME: usize = 60;

pub(crate) struct Recordings {
    directory: PathBuf,
    session: RecordingSession,
    is_recording: bool,
}

/// The recording of one step, while that step runs.
pub(crate) struct OpenRecording {
    pub(crate) cassette: Cassette,
    /// The file's contents, which are empty while the step is being recorded.
    pub(crate) recording: Recording,
}

impl OpenRecording {
    /// Fails with this `help` if a replay has omitted a recorded write.
    pub(crate) fn check_writes(&self, help: impl Into<Message>) -> Result<(), Failure> {
        let missing = self.recording.missing_writes(&self.cassette.exchanges());
        if missing.is_empty() {
            return Ok(());
        }
        let summary = "these requests were recorded, but not sent";
        let error = Diagnostic::error("test.recording", summary)
            .with_detail(missing.join("\n"))
            .with_help(help);
        Err(Failure::new("it differs from its recording").with_errors([Error::of(error)]))
    }
}

impl Recordings {
    pub(crate) fn new(file: &Path, test: &str, is_recording: bool) -> Self {
        Self {
            directory: directory_of_test(file, test),
            session: RecordingSession::of_test(),
            is_recording,
        }
    }

    /// Starts to record or to replay a step.
    pub(crate) fn open(&self, step: usize) -> Result<OpenRecording, Error> {
        let file = self.file(step);
        if self.is_recording {
            return Ok(OpenRecording {
                cassette: self.session.record(&file),
                recording: Recording::default(),
            });
        }

        if !file.exists() {
            let summary = format!("there is no recording {}", file.display());
            let help = message!(
                "{} makes it, with the real services",
                Subcommand::Test.with_flag(Flag::Record)
            );
            return Err(Error::of(
                Diagnostic::error("test.recording", summary).with_help(help),
            ));
        }
        let recording =
            Recording::read(&file).map_err(|error| Error::file("replay", &file, &error))?;
        Ok(OpenRecording {
            cassette: self.session.play(recording.clone()),
            recording,
        })
    }

    /// See [`RecordingSession::note_failure`].
    pub(crate) fn note_failure(&self) {
        self.session.note_failure();
    }

    /// Replaces the recordings with those of this run.
    pub(crate) fn save(&self, steps: usize) -> Result<(), Error> {
        self.session.save()?;

        // Remove the recordings of steps that the test no longer has.
        let files = (steps..).map(|step| self.file(step));
        for surplus in files.take_while(|file| file.exists()) {
            fs::remove_file(&surplus).map_err(|error| Error::file("remove", &surplus, &error))?;
        }
        Ok(())
    }

    fn file(&self, step: usize) -> PathBuf {
        self.directory.join(format!("{}.jsonl", step + 1))
    }
}

/// The directory for the recordings of the `test` in `file`.
pub(crate) fn directory_of_test(file: &Path, test: &str) -> PathBuf {
    file.with_file_name(DIRECTORY)
        .join(file.file_stem().unwrap_or_default())
        .join(directory_name(test))
}

/// The name of the directory for a test's recordings. Different tests never share a directory, even
/// on a file system that ignores case.
fn directory_name(test: &str) -> String {
    let plain = |c: char| {
        if c.is_ascii_alphanumeric() {
            c.to_ascii_lowercase()
        } else {
            '-'
        }
    };
    let name: String = test.chars().take(LONGEST_NAME).map(plain).collect();
    if !name.is_empty() && name.replace('-', " ") == test {
        name
    } else {
        format!("{name}.{:.8}", blake3::hash(test.as_bytes()).to_hex())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_become_distinct_directories() {
        assert_eq!(directory_name("a bucket"), "a-bucket");
        let names = [
            "a bucket",
            "a-bucket",
            "A bucket",
            "../a",
            "",
            &"x".repeat(300),
        ]
        .map(directory_name);
        assert_eq!(
            std::collections::BTreeSet::from_iter(&names).len(),
            names.len()
        );
        assert!(
            names
                .iter()
                .all(|name| !name.contains('/') && name.len() < 80)
        );
    }
}

//! The import `pravo:provider/files`. Operations run on threads that may block, so that a call
//! which is waiting for a disk can be cancelled.

use pravo_model::provider::FileQuery;

use crate::bindings::files::{Error, ErrorCode, Host, Metadata, WriteMode};
use crate::guest::Guest;
use crate::limits::Limit;

use super::error::FileError;
use super::{CallFiles, FileOperation};

/// The outer error ends the call, and the inner error is returned to the guest.
type Outcome<T> = wasmtime::Result<Result<T, Error>>;

impl From<FileError> for Error {
    fn from(error: FileError) -> Self {
        Error {
            code: error.code,
            message: error.message,
        }
    }
}

impl Guest {
    /// The files that the running call may use.
    pub(crate) fn files(&self) -> CallFiles {
        CallFiles {
            files: self.shared.files.clone(),
            caller: self.call.caller.clone(),
            recorder: self.shared.egress.recorder().cloned(),
            inputs: self.call.inputs.clone(),
        }
    }

    /// Runs an operation on a thread that may block.
    async fn run_blocking<T: Send + 'static>(
        &mut self,
        run: impl FnOnce(&CallFiles) -> Result<T, FileError> + Send + 'static,
    ) -> Outcome<T> {
        self.call.clock_usage.note_io();
        let files = self.files();
        let outcome = tokio::task::spawn_blocking(move || run(&files))
            .await
            .map_err(wasmtime::Error::new)?;
        Ok(outcome.map_err(Error::from))
    }

    /// Counts bytes that are about to be written, and ends the call if they exceed its limit.
    fn count_written(&mut self, contents: &[u8]) -> wasmtime::Result<()> {
        let bytes = u64::try_from(contents.len()).unwrap_or(u64::MAX);
        self.call.written = self.call.written.saturating_add(bytes);
        if self.call.written > self.shared.limits.get(Limit::Written) {
            Err(self.exceeded(Limit::Written))
        } else {
            Ok(())
        }
    }

    /// Counts files and directories after they were created, so the one that exceeds the limit
    /// already exists.
    fn count_created(&mut self, outcome: Outcome<u64>) -> Outcome<()> {
        let outcome = outcome?;
        if let Ok(created) = outcome {
            self.call.created = self.call.created.saturating_add(created);
        }
        if self.call.created > self.shared.limits.get(Limit::Files) {
            return Err(self.exceeded(Limit::Files));
        }
        Ok(outcome.map(|_| ()))
    }
}

impl Host for Guest {
    fn root(&mut self) -> wasmtime::Result<String> {
        Ok(self.shared.files.root())
    }

    async fn read(&mut self, path: String) -> Outcome<Vec<u8>> {
        let limits = self.shared.limits.clone();
        self.call.has_read_file = true;
        self.run_blocking(move |files| {
            files.note_input(FileQuery::Read, &path);
            files.record(FileOperation::Read, &path, files.read(&path, &limits))
        })
        .await
    }

    async fn write(
        &mut self,
        path: String,
        contents: Vec<u8>,
        how: WriteMode,
        mode: u32,
    ) -> Outcome<()> {
        self.count_written(&contents)?;
        let outcome = self
            .run_blocking(move |files| {
                files.record(
                    FileOperation::Write,
                    &path,
                    files.write(&path, &contents, how, mode),
                )
            })
            .await;
        self.count_created(outcome)
    }

    async fn stat(&mut self, path: String, follow: bool) -> Outcome<Metadata> {
        self.run_blocking(move |files| {
            let query = if follow {
                FileQuery::Stat
            } else {
                FileQuery::Lstat
            };
            files.note_input(query, &path);
            files.record(FileOperation::Stat, &path, files.stat(&path, follow))
        })
        .await
    }

    async fn create_directory(&mut self, path: String, mode: u32, recursive: bool) -> Outcome<()> {
        let outcome = self
            .run_blocking(move |files| {
                let outcome = files.create_directory(&path, mode, recursive);
                // A directory that exists already has only been looked at.
                let operation = if outcome == Ok(0) {
                    FileOperation::Stat
                } else {
                    FileOperation::CreateDirectory
                };
                files.record(operation, &path, outcome)
            })
            .await;
        self.count_created(outcome)
    }

    async fn remove_file(&mut self, path: String) -> Outcome<()> {
        let checked = path.clone();
        let outcome = self
            .run_blocking(move |files| {
                files.record(FileOperation::Remove, &path, files.remove_file(&path))
            })
            .await?;

        // Some providers ignore the error of a removal. Remember a refusal unless the file is known
        // to be gone, so that the deletion of its resource can still fail.
        if let Err(error) = &outcome
            && !self.files().is_writable(&checked)
        {
            let found = self
                .run_blocking(move |files| files.stat(&checked, false))
                .await?;
            if !found.is_err_and(|error| error.code == ErrorCode::NotFound) {
                self.call.refused_removal = Some(error.message.clone());
            }
        }
        Ok(outcome)
    }

    async fn remove_directory(&mut self, path: String) -> Outcome<()> {
        self.run_blocking(move |files| {
            files.record(
                FileOperation::RemoveDirectory,
                &path,
                files.remove_directory(&path),
            )
        })
        .await
    }

    async fn rename(&mut self, old: String, new: String) -> Outcome<()> {
        self.run_blocking(move |files| {
            files.record(
                FileOperation::RenameTo(&new),
                &old,
                files.rename(&old, &new),
            )
        })
        .await
    }

    async fn list_directory(&mut self, path: String) -> Outcome<Vec<String>> {
        self.run_blocking(move |files| {
            files.note_input(FileQuery::List, &path);
            files.record(FileOperation::List, &path, files.list_directory(&path))
        })
        .await
    }
}

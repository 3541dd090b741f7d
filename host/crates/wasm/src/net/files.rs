//! Lets the bodies of requests and responses use the files that a provider is granted.

use std::fs::File;
use std::io;

use pravo_model::provider::FileQuery;
use pravo_net::egress::{BodyFiles, PendingFile};

use crate::files::{AtomicReplacement, CallFiles, FileOperation};

impl BodyFiles for CallFiles {
    fn open(&self, path: &str) -> Result<File, String> {
        self.note_input(FileQuery::Read, path);
        self.record(FileOperation::Read, path, CallFiles::open(self, path))
            .map_err(|error| error.message)
    }

    fn replace(&self, path: &str) -> Result<Box<dyn PendingFile>, String> {
        let replacement = self
            .record(
                FileOperation::Write,
                path,
                self.begin_replacement(path, 0o666),
            )
            .map_err(|error| error.message)?;
        Ok(Box::new(replacement))
    }
}

impl PendingFile for AtomicReplacement {
    fn writer(&self) -> io::Result<File> {
        AtomicReplacement::writer(self)
    }

    fn commit(self: Box<Self>, rest: &[u8]) -> Result<u64, String> {
        AtomicReplacement::commit(*self, rest).map_err(|error| error.message)
    }
}

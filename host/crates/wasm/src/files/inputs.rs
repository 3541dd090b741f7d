//! Hashes what a call learns about files, so that a later plan can tell whether that has changed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_model::provider::{FileQuery, InputFiles};

use super::{CallFiles, MAX_PATH};
use crate::bindings::files::FileType;

/// The most queries that are kept for one call.
const MAX_QUERIES: usize = 20_000;

/// Collects the file queries of a call, each with the hash of its first answer.
#[derive(Clone, Default)]
pub(crate) struct InputRecorder(Arc<Mutex<BTreeMap<FileQuery, [u8; 32]>>>);

impl InputRecorder {
    fn answers(&self) -> MutexGuard<'_, BTreeMap<FileQuery, [u8; 32]>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn finish(self) -> Option<InputFiles> {
        let answers = std::mem::take(&mut *self.answers());
        if answers.len() > MAX_QUERIES {
            return Some(InputFiles::unlisted());
        }
        InputFiles::new(answers)
    }
}

impl CallFiles {
    /// Records a query, if the call's inputs are being collected. Call this before the guest gets
    /// its answer, so that the next plan notices an edit that happens in between.
    pub(crate) fn note_input(&self, query: fn(String) -> FileQuery, path: &str) {
        let Some(inputs) = &self.inputs else {
            return;
        };
        if path.len() > MAX_PATH {
            return;
        }

        // The next plan may run in another checkout.
        let portable_path = match path.strip_prefix(&self.root()) {
            Some(rest) if rest.is_empty() || rest.starts_with('/') => format!(".{rest}"),
            _ => path.to_owned(),
        };
        let query = query(portable_path);

        let mut answers = inputs.answers();
        if answers.len() <= MAX_QUERIES {
            answers
                .entry(query)
                .or_insert_with_key(|query| self.hash(query));
        }
    }

    /// The hash of the current answer to a query. All failures have the same hash.
    pub(crate) fn hash(&self, query: &FileQuery) -> [u8; 32] {
        self.try_hash(query).unwrap_or_default()
    }

    fn try_hash(&self, query: &FileQuery) -> Option<[u8; 32]> {
        let mut hasher = blake3::Hasher::new();
        match query {
            FileQuery::Read(path) => {
                hasher.update_reader(self.open(path).ok()?).ok()?;
            }
            FileQuery::List(path) => {
                hasher.update(self.list_directory(path).ok()?.join("/").as_bytes());
            }
            FileQuery::Stat(path) | FileQuery::Lstat(path) => {
                let found = self.stat(path, matches!(query, FileQuery::Stat(_))).ok()?;
                hasher.update(&[found.file_type as u8]);
                // The size of a directory and the rest of a mode differ between checkouts.
                if found.file_type == FileType::Regular {
                    hasher.update(&found.size.to_le_bytes());
                    let is_executable = found.mode & 0o100 != 0;
                    hasher.update(&[u8::from(is_executable)]);
                }
            }
        }
        Some(hasher.finalize().into())
    }
}

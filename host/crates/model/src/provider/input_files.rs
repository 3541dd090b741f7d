//! The local files that a component was seen to read while it planned.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// What a provider has asked about a path. Paths in the root are relative to it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileQuery {
    /// The contents of a file.
    Read(String),
    /// The names in a directory.
    List(String),
    /// The metadata of a file or directory.
    Stat(String),
    /// The same, without following a link at the end of the path.
    Lstat(String),
}

impl FileQuery {
    /// The path that the query is about.
    pub fn path(&self) -> &str {
        let (Self::Read(path) | Self::List(path) | Self::Stat(path) | Self::Lstat(path)) = self;
        path
    }
}

/// The queries of one call, which all resources in that call share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputFiles {
    /// The queries, sorted.
    pub queries: Arc<[FileQuery]>,
    /// A hash of the queries and their answers.
    pub digest: [u8; 32],
}

impl InputFiles {
    /// Takes the hash of each answer. `None` if there are no queries.
    pub fn new(answers: BTreeMap<FileQuery, [u8; 32]>) -> Option<Self> {
        if answers.is_empty() {
            return None;
        }
        let mut hasher = blake3::Hasher::new();
        for (query, answer) in &answers {
            hasher.update(blake3::hash(query.path().as_bytes()).as_bytes());
            hasher.update(answer);
        }
        Some(Self {
            queries: answers.into_keys().collect(),
            digest: hasher.finalize().into(),
        })
    }

    /// Stands for files that cannot be listed. No later run arrives at its digest, so they always
    /// count as edited.
    pub fn unlisted() -> Self {
        Self {
            queries: Arc::default(),
            digest: [0; 32],
        }
    }
}

//! The documents that the editor has open, and the files on disk that they stand in for.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use gen_lsp_types::Uri;
use pravo_specification::load::{MAXIMUM_BYTES, Overlay};
use url::Url;

use crate::text::{Encoding, Text};

pub(crate) struct Document {
    /// As the editor spells it.
    pub(crate) uri: Uri,
    pub(crate) version: i32,
    pub(crate) text: Text,
}

/// The open documents, by the paths that [`path_of`] gives them.
#[derive(Default)]
pub(crate) struct Documents {
    pub(crate) encoding: Encoding,
    pub(crate) open: BTreeMap<PathBuf, Document>,
    /// Those of which a change may have been missed. An edit for them could overwrite what the user
    /// has typed, so there is none until the editor has sent the whole text again.
    pub(crate) out_of_step: BTreeSet<PathBuf>,
}

/// What the user is told about a document that is [out of step](Documents::out_of_step).
pub(crate) fn reopening_advice(path: &Path) -> String {
    format!(
        "pravo could not read all that the editor sent, so its copy of {} may differ; reopen that \
         file to format, fix or rename",
        path.display()
    )
}

/// The path of a URI, with the links in its directory resolved. A document that is not a file gets
/// a relative path.
pub(crate) fn path_of(uri: &Uri) -> PathBuf {
    let file = Url::parse(&uri.0)
        .ok()
        .filter(|url| url.scheme() == "file")
        .and_then(|url| url.to_file_path().ok());
    let Some(file) = file else {
        return PathBuf::from(&uri.0);
    };
    let resolved = || Some(file.parent()?.canonicalize().ok()?.join(file.file_name()?));
    resolved().unwrap_or(file)
}

impl Documents {
    /// Like [`path_of`], but an open document keeps its path even if its directory has been moved
    /// or created since.
    pub(crate) fn path(&self, uri: &Uri) -> PathBuf {
        self.open
            .iter()
            .find(|(_, document)| document.uri == *uri)
            .map_or_else(|| path_of(uri), |(path, _)| path.clone())
    }

    /// The text in the editor, or else on disk.
    pub(crate) fn text(&self, path: &Path) -> Option<Text> {
        self.open
            .get(path)
            .map(|document| document.text.clone())
            .or_else(|| Some(Text::new(&read(path)?, self.encoding)))
    }

    /// Like [`Documents::text`], for callers that need no positions.
    pub(crate) fn content(&self, path: &Path) -> Option<Arc<str>> {
        self.open
            .get(path)
            .map(|document| document.text.content().clone())
            .or_else(|| read(path).map(Arc::from))
    }

    pub(crate) fn uri(&self, path: &Path) -> Option<Uri> {
        self.open
            .get(path)
            .map(|document| document.uri.clone())
            .or_else(|| Some(Uri(Url::from_file_path(path).ok()?.into())))
    }

    pub(crate) fn exists(&self, path: &Path) -> bool {
        self.open.contains_key(path) || path.is_absolute() && path.is_file()
    }

    pub(crate) fn overlay(&self) -> Overlay {
        self.open
            .iter()
            .filter(|(path, _)| path.is_absolute())
            .map(|(path, document)| (path.clone(), document.text.content().clone()))
            .collect()
    }
}

/// Reads a regular file at an absolute path. Opening any other kind of file could block.
fn read(path: &Path) -> Option<String> {
    if !path.is_absolute() || !path.is_file() {
        return None;
    }
    pravo_files::read_text(path, MAXIMUM_BYTES).ok()
}

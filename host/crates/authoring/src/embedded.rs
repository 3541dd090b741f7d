//! The files of pravo's repository that the binary carries. The build script lists them.

use std::borrow::Cow;

static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/embedded.rs"));

/// A file to be written into a project.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProjectFile {
    /// A relative path, separated by `/`.
    pub(crate) path: String,
    pub(crate) contents: Cow<'static, [u8]>,
}

impl ProjectFile {
    pub(crate) fn new(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            contents: Cow::Owned(text.into().into_bytes()),
        }
    }

    pub(crate) fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.contents)
    }

    /// The same file in a subdirectory.
    pub(crate) fn moved_into(self, directory: &str) -> Self {
        Self {
            path: format!("{directory}/{}", self.path),
            ..self
        }
    }
}

/// The files below a directory of the repository, with paths relative to that directory.
pub(crate) fn below(directory: &str) -> impl Iterator<Item = ProjectFile> {
    FILES.iter().filter_map(move |(path, contents)| {
        let path = path.strip_prefix(directory)?.strip_prefix('/')?;
        Some(ProjectFile {
            path: path.to_owned(),
            contents: Cow::Borrowed(contents),
        })
    })
}

/// One file, with its path in the repository.
pub(crate) fn file(path: &str) -> Option<ProjectFile> {
    FILES
        .iter()
        .find(|(found, _)| *found == path)
        .map(|(_, contents)| ProjectFile {
            path: path.to_owned(),
            contents: Cow::Borrowed(contents),
        })
}

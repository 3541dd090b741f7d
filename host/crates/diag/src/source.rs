//! Source files, and byte ranges in them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// The index of a source in its [`SourceMap`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FileId(pub u32);

/// A byte range of one source, `start..end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Span {
    /// The source.
    pub file: FileId,
    /// First byte.
    pub start: u32,
    /// One past the last byte.
    pub end: u32,
}

impl Span {
    /// A range of one source.
    pub fn new(file: FileId, start: u32, end: u32) -> Self {
        Self { file, start, end }
    }

    /// The smallest range that covers both. Returns `self` if they are in different sources.
    pub fn to(self, other: Span) -> Span {
        if self.file != other.file {
            return self;
        }
        Span {
            file: self.file,
            start: self.start.min(other.start),
            end: self.end.max(other.end),
        }
    }
}

/// A line and a column, both counted from 1; columns count bytes, as CUE does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// Line, from 1.
    pub line: u32,
    /// Column in bytes, from 1.
    pub column: u32,
}

/// The content of a source, and the path to display for it.
#[derive(Clone, Debug)]
pub struct Source {
    path: PathBuf,
    text: Arc<str>,
    line_starts: Vec<u32>,
}

impl Source {
    fn new(path: PathBuf, text: Arc<str>) -> Self {
        let mut line_starts = vec![0];
        line_starts.extend(
            text.bytes()
                .enumerate()
                .filter(|(_, b)| *b == b'\n')
                .map(|(i, _)| i as u32 + 1),
        );
        Self {
            path,
            text,
            line_starts,
        }
    }

    /// The path that messages show.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The whole text.
    pub fn text(&self) -> &Arc<str> {
        &self.text
    }

    /// The line and column of a byte offset. An offset past the end is clamped.
    pub fn position(&self, offset: u32) -> Position {
        let offset = offset.min(self.text.len() as u32);
        let line = self
            .line_starts
            .partition_point(|start| *start <= offset)
            .max(1);
        let start = self.line_starts.get(line - 1).copied().unwrap_or(0);
        Position {
            line: line as u32,
            column: offset - start + 1,
        }
    }

    /// The text of a line (counted from 1), without its line break. Empty if there is no such line.
    pub fn line(&self, line: u32) -> &str {
        let Some(start) = (line as usize)
            .checked_sub(1)
            .and_then(|i| self.line_starts.get(i))
        else {
            return "";
        };
        let rest = self.text.get(*start as usize..).unwrap_or("");
        rest.split('\n').next().unwrap_or("").trim_end_matches('\r')
    }
}

/// All sources of a run. Their contents are shared, so a clone copies only the list.
#[derive(Clone, Debug, Default)]
pub struct SourceMap {
    sources: Vec<Arc<Source>>,
    secrets: Vec<Arc<str>>,
    has_unknown_secret: bool,
    /// The sources that hold data instead of code.
    data: BTreeSet<FileId>,
    /// Whether the code declares any field as sensitive.
    has_sensitive_field: bool,
}

impl SourceMap {
    /// An empty map.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a source, with the path to display for it. The ID is valid for this map and its clones.
    pub fn add(&mut self, path: impl Into<PathBuf>, text: impl Into<Arc<str>>) -> FileId {
        self.sources
            .push(Arc::new(Source::new(path.into(), text.into())));
        FileId(self.sources.len() as u32 - 1)
    }

    /// The ID that the next source is going to get.
    pub fn next_id(&self) -> FileId {
        FileId(self.sources.len() as u32)
    }

    /// Removes the source with this ID if it is the last one, so that another text can take its ID.
    pub fn remove_last(&mut self, file: FileId) -> Option<Arc<Source>> {
        let is_last = self.sources.len() == file.0 as usize + 1;
        self.sources.pop_if(|_| is_last)
    }

    /// The source with this ID, if it belongs to this map.
    pub fn get(&self, file: FileId) -> Option<&Source> {
        self.sources.get(file.0 as usize).map(|source| &**source)
    }

    /// Where a span starts: its source and position.
    pub fn locate(&self, span: Span) -> Option<(&Source, Position)> {
        let source = self.get(span.file)?;
        Some((source, source.position(span.start)))
    }

    /// Hides a secret in the source lines that diagnostics quote.
    pub fn conceal(&mut self, secret: &str) {
        self.secrets.push(secret.into());
    }

    /// Records that there is a secret whose value is not known yet, so any input may turn out to be
    /// part of it.
    pub fn note_unknown_secret(&mut self) {
        self.has_unknown_secret = true;
    }

    /// Whether there is a secret that [`SourceMap::secrets`] does not include.
    pub fn has_unknown_secret(&self) -> bool {
        self.has_unknown_secret
    }

    /// The strings that were passed to [`SourceMap::conceal`].
    pub fn secrets(&self) -> impl Iterator<Item = &str> {
        self.secrets.iter().map(|secret| &**secret)
    }

    /// Records that a source is data instead of code, such as an embedded file or the value of a variable.
    pub fn note_data(&mut self, file: FileId) {
        self.data.insert(file);
    }

    /// Records that the code declares a field as sensitive.
    pub fn note_sensitive_field(&mut self) {
        self.has_sensitive_field = true;
    }

    /// Whether diagnostics may quote the lines of a source.
    ///
    /// Definitions, patterns and references can make any part of the data sensitive. Only a
    /// complete evaluation could tell which parts, and an error may end the evaluation early.
    pub fn may_quote(&self, file: FileId) -> bool {
        !(self.has_sensitive_field && self.data.contains(&file))
    }

    /// Replaces each byte of a secret in `line` with an asterisk, so that columns do not shift. A
    /// secret of fewer than four bytes is masked only where it stands in quotes.
    pub(crate) fn masked(&self, line: &str) -> String {
        let mut masked = line.to_owned();
        for secret in self
            .secrets()
            .flat_map(str::lines)
            .filter(|secret| !secret.is_empty())
        {
            for spelling in [
                secret,
                &secret.escape_debug().to_string().replace("\\'", "'"),
            ] {
                for place in line
                    .match_indices(spelling)
                    .map(|(start, _)| start..start + spelling.len())
                {
                    if secret.len() >= 4
                        || line[..place.start].ends_with(['"', '\''])
                            && line[place.end..].starts_with(['"', '\''])
                    {
                        masked.replace_range(place, &"*".repeat(spelling.len()));
                    }
                }
            }
        }
        masked
    }

    /// Every source with its id, in the order in which they were added.
    pub fn iter(&self) -> impl Iterator<Item = (FileId, &Source)> {
        self.sources
            .iter()
            .enumerate()
            .map(|(i, source)| (FileId(i as u32), &**source))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_in_place() {
        let mut map = SourceMap::new();
        ["a", "pä\"s's", "first\nsecond", ""]
            .into_iter()
            .for_each(|secret| map.conceal(secret));
        assert_eq!(
            map.masked(r#"a: "a", b: "pä\"s's", c: "first\nsecond""#),
            r#"a: "*", b: "********", c: "*****\n******""#
        );
    }

    #[test]
    fn positions_count_bytes_from_one() {
        let mut map = SourceMap::new();
        let file = map.add("a.cue", "a: 1\nb: é x\n");
        let at = |offset| map.locate(Span::new(file, offset, offset)).unwrap().1;
        assert_eq!(at(0), Position { line: 1, column: 1 });
        assert_eq!(at(5), Position { line: 2, column: 1 });
        assert_eq!(at(11), Position { line: 2, column: 7 });
        assert_eq!(at(999).line, 3);
        assert_eq!(map.get(file).unwrap().line(2), "b: é x");
    }
}

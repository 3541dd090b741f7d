//! The lines of AWS's INI files.

/// A line that is neither blank nor a comment.
#[derive(Clone, Copy)]
pub(super) struct Line<'a> {
    /// Starts at 1.
    pub(super) number: usize,
    pub(super) indentation: usize,
    /// The line without surrounding whitespace.
    pub(super) text: &'a str,
}

impl<'a> Line<'a> {
    /// Numbers the lines of a file, and drops blank lines and comments.
    pub(super) fn all(lines: impl Iterator<Item = &'a str>) -> impl Iterator<Item = Self> {
        let lines = lines.zip(1..).map(|(raw, number)| Self {
            number,
            indentation: raw.len() - raw.trim_start().len(),
            text: raw.trim(),
        });
        lines.filter(|line| !line.text.is_empty() && !line.text.starts_with(['#', ';']))
    }

    /// What is between the brackets of a section header.
    pub(super) fn header(self) -> Option<&'a str> {
        Some(self.text.strip_prefix('[')?.split_once(']')?.0)
    }

    /// The trimmed key and the untrimmed value of `key = value` or `key: value`.
    pub(super) fn setting(self) -> Option<(&'a str, &'a str)> {
        self.text
            .split_once(['=', ':'])
            .map(|(key, value)| (key.trim(), value))
    }
}

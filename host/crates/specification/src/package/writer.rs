//! Lines of CUE with indentation, labels and documentation.

use pravo_cue::session::quote;

use crate::Conventions;

/// Text under construction.
#[derive(Default)]
pub(super) struct Writer {
    text: String,
    depth: usize,
    pub(super) conventions: Conventions,
    /// Whether what is required is written as if it were computed.
    pub(super) allows_missing: bool,
}

/// Names that must be quoted as labels: keywords, and predeclared identifiers that a field of the
/// same name would shadow.
pub(super) const RESERVED: &[&str] = &[
    "package",
    "import",
    "for",
    "in",
    "if",
    "let",
    "try",
    "else",
    "otherwise",
    "fallback",
    "true",
    "false",
    "null",
    "bool",
    "int",
    "float",
    "string",
    "bytes",
    "number",
    "uint",
    "rune",
    "self",
];

/// Formats a label, in quotes if necessary.
pub(super) fn label(name: &str) -> String {
    let mut bytes = name.bytes();
    let bare = matches!(bytes.next(), Some(b'a'..=b'z' | b'A'..=b'Z'))
        && bytes.all(|b| b.is_ascii_alphanumeric() || b == b'_');
    if bare && !RESERVED.contains(&name) {
        name.to_owned()
    } else {
        quote(name)
    }
}

impl Writer {
    /// One line at the current depth.
    pub(super) fn line(&mut self, text: &str) {
        for _ in 0..self.depth {
            self.text.push('\t');
        }
        self.text.push_str(text);
        self.text.push('\n');
    }

    /// Writes a line that opens a struct or list, and indents what follows.
    pub(super) fn open(&mut self, text: &str) {
        self.line(text);
        self.depth += 1;
    }

    /// A line that closes what [`Writer::open`] opened.
    pub(super) fn close(&mut self, text: &str) {
        self.depth = self.depth.saturating_sub(1);
        self.line(text);
    }

    /// Documentation as comments.
    pub(super) fn doc(&mut self, text: &str) {
        for line in text.trim().lines() {
            let line = line.trim_end().replace(
                |c: char| {
                    c.is_control() && c != '\t'
                        || c == '\u{feff}'
                        || pravo_model::text::turns_direction(c)
                },
                " ",
            );
            self.line(format!("// {line}").trim_end());
        }
    }

    /// The text.
    pub(super) fn finish(self) -> String {
        self.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_that_would_hide_a_type_are_quoted() {
        for (name, expected) in [
            ("id", "id"),
            ("string", "\"string\""),
            ("for", "\"for\""),
            ("_x", "\"_x\""),
            ("a-b", "\"a-b\""),
            ("", "\"\""),
        ] {
            assert_eq!(label(name), expected);
        }
    }

    #[test]
    fn documentation_cannot_leave_its_comment() {
        let mut writer = Writer::default();
        writer.doc("one\r\n\n two\u{2}x\u{feff}\u{202e}\n");
        assert_eq!(writer.finish(), "// one\n//\n//  two x\n");
    }
}

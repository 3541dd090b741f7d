//! Values written as literals.

use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

use crate::lexer::{is_digit, is_letter};

/// A quoting style.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Form {
    bytes: bool,
    /// The indentation of multi-line literals, in tabs. `None` forces a single line.
    indent: Option<usize>,
}

/// Whether a character is printable; others are escaped.
fn is_printable(c: char) -> bool {
    if c.is_ascii() {
        return !c.is_ascii_control();
    }
    use GeneralCategoryGroup as G;
    matches!(
        c.general_category_group(),
        G::Letter | G::Mark | G::Number | G::Punctuation | G::Symbol
    ) && !matches!(u32::from(c), 0xE000..=0xF8FF)
}

impl Form {
    /// `"…"` on one line.
    pub const STRING: Self = Self {
        bytes: false,
        indent: None,
    };
    /// `'…'` on one line.
    pub const BYTES: Self = Self {
        bytes: true,
        indent: None,
    };

    /// Uses a multi-line literal, indented by `tabs`, for values that contain a newline.
    #[must_use]
    pub const fn with_indent(self, tabs: usize) -> Self {
        Self {
            indent: Some(tabs),
            ..self
        }
    }

    /// Quotes a string.
    pub fn quote(self, text: &str) -> String {
        self.quote_bytes(text.as_bytes())
    }

    /// Quotes bytes. The string form replaces invalid UTF-8 with U+FFFD.
    pub fn quote_bytes(self, value: &[u8]) -> String {
        let indent = match self.indent {
            Some(tabs) if value.contains(&b'\n') => Some("\t".repeat(tabs)),
            _ => None,
        };
        let mark = if self.bytes { '\'' } else { '"' };
        let marks = mark
            .to_string()
            .repeat(if indent.is_some() { 3 } else { 1 });
        let hashes = if indent.is_some() {
            "#".repeat(hashes_needed(value, &marks))
        } else {
            String::new()
        };
        let mut out = format!("{hashes}{marks}");
        if let Some(indent) = &indent {
            out.push('\n');
            if value.first().is_some_and(|byte| *byte != b'\n') {
                out.push_str(indent);
            }
        }
        self.escape_into(&mut out, value, indent.as_deref(), &hashes);
        if let Some(indent) = &indent {
            out.push('\n');
            out.push_str(indent);
        }
        out.push_str(&marks);
        out.push_str(&hashes);
        out
    }

    /// Escapes `value` without adding quotes. With `indent`, newlines are kept and following lines
    /// are indented by that many tabs.
    pub fn escaped(self, value: &[u8], indent: Option<usize>) -> String {
        let mut out = String::new();
        self.escape_into(
            &mut out,
            value,
            indent.map(|tabs| "\t".repeat(tabs)).as_deref(),
            "",
        );
        out
    }

    /// Appends the escaped `value` to `out`. With `indent`, newlines are kept and the lines after
    /// them are indented. `hashes` follow each backslash, as a raw literal requires.
    fn escape_into(self, out: &mut String, value: &[u8], indent: Option<&str>, hashes: &str) {
        for chunk in value.utf8_chunks() {
            let mut characters = chunk.valid().chars().peekable();
            while let Some(c) = characters.next() {
                match indent {
                    Some(indent) if c == '\n' => {
                        out.push('\n');
                        // Do not indent empty lines. A line that starts with invalid UTF-8 is not
                        // empty.
                        let next_line_has_text = match characters.peek() {
                            Some(next) => *next != '\n',
                            None => !chunk.invalid().is_empty(),
                        };
                        if next_line_has_text {
                            out.push_str(indent);
                        }
                    }
                    _ => self.escape_character(out, c, indent.is_some(), hashes),
                }
            }
            if self.bytes {
                for byte in chunk.invalid() {
                    out.push_str(&format!("\\{hashes}x{byte:02x}"));
                }
            } else if !chunk.invalid().is_empty() {
                out.extend(chunk.invalid().iter().map(|_| '\u{fffd}'));
            }
        }
    }

    fn escape_character(self, out: &mut String, c: char, multi_line: bool, hashes: &str) {
        let mark = if self.bytes { '\'' } else { '"' };
        if c == '\\' || c == mark && !multi_line {
            out.push('\\');
            out.push_str(hashes);
            out.push(c);
            return;
        }
        if is_printable(c) {
            out.push(c);
            return;
        }
        out.push('\\');
        out.push_str(hashes);
        let name = match c {
            '\u{7}' => 'a',
            '\u{8}' => 'b',
            '\u{c}' => 'f',
            '\n' => 'n',
            '\r' => 'r',
            '\t' => 't',
            '\u{b}' => 'v',
            _ => {
                let code = u32::from(c);
                out.push_str(&match code {
                    ..0x20 if self.bytes => format!("x{code:02x}"),
                    ..0x10000 => format!("u{code:04x}"),
                    _ => format!("U{code:08x}"),
                });
                return;
            }
        };
        out.push(name);
    }
}

/// The number of `#` needed so that the contents cannot terminate a multi-line literal.
fn hashes_needed(value: &[u8], marks: &str) -> usize {
    let text = String::from_utf8_lossy(value);
    let mark = marks.chars().next().unwrap_or('"');
    let mut needed = 0;
    let mut rest: &str = &text;
    while let Some(at) = rest.find(marks) {
        rest = rest.get(at..).unwrap_or("").trim_start_matches(mark);
        let behind = rest.trim_start_matches('#');
        needed = needed.max(rest.len() - behind.len() + 1);
        rest = behind;
    }
    needed
}

/// Whether a name can be written as a label of a regular field without quotation marks.
pub fn is_plain_label(name: &str) -> bool {
    let mut characters = name.chars();
    let starts = characters.next().is_some_and(|c| is_letter(c) || c == '$');
    starts && characters.all(|c| is_letter(c) || is_digit(c) || c == '_' || c == '$')
}

/// Formats a regular field's name as a label, quoting it if necessary.
pub fn quote_label(name: &str) -> String {
    if is_plain_label(name) {
        name.to_owned()
    } else {
        Form::STRING.quote(name)
    }
}

//! Writes values in Terraform's syntax, laid out as Terraform does it. The text may end up in an
//! attribute, so every byte counts.

use pravo_model::{Entries, Value};
use pravo_terraform::hcl::syntax::is_identifier;

pub(super) fn expression(value: &Value) -> String {
    let mut lines = Lines::default();
    lines.value(value);
    lines.finish()
}

pub(super) fn attributes(entries: &Entries) -> String {
    let mut lines = Lines::default();
    lines.attributes(entries);
    lines.finish()
}

#[derive(Default)]
struct Line {
    /// What comes before the equals sign.
    key: Option<String>,
    text: String,
    /// How many more brackets it opens than it closes.
    opens: isize,
}

impl Line {
    /// The width of its key, if its equals sign is aligned with those next to it.
    fn aligned_width(&self) -> Option<usize> {
        if self.opens != 0 {
            return None;
        }
        self.key.as_ref().map(|key| key.chars().count())
    }
}

#[derive(Default)]
struct Lines {
    done: Vec<Line>,
    current: Line,
}

impl Lines {
    fn value(&mut self, value: &Value) {
        match value {
            // A function is never called with an unknown.
            Value::Null | Value::Unknown => self.write("null", 0),
            Value::Bool(truth) => self.write(&truth.to_string(), 0),
            Value::Number(number) => self.write(&number.to_string(), 0),
            Value::String(text) => self.write(&quoted(text), 0),
            Value::List(elements) => {
                self.write("[", 1);
                for (index, element) in elements.iter().enumerate() {
                    self.write(if index == 0 { "" } else { ", " }, 0);
                    self.value(element);
                }
                self.write("]", -1);
            }
            Value::Map(entries) if entries.is_empty() => self.write("{}", 0),
            Value::Map(entries) => {
                self.write("{", 1);
                self.end_line();
                self.attributes(entries);
                self.write("}", -1);
            }
        }
    }

    fn attributes(&mut self, entries: &Entries) {
        for (name, value) in entries {
            self.current.key = Some(if is_identifier(name) {
                name.to_string()
            } else {
                quoted(name)
            });
            self.value(value);
            self.end_line();
        }
    }

    /// Appends `text` to the current line. `opens` is 1 for an opening bracket, and -1 for a
    /// closing bracket.
    fn write(&mut self, text: &str, opens: isize) {
        self.current.text.push_str(text);
        self.current.opens += opens;
    }

    fn end_line(&mut self) {
        self.done.push(std::mem::take(&mut self.current));
    }

    /// Joins the lines, with their indentation, and with the equals signs of consecutive one-line
    /// attributes aligned.
    fn finish(mut self) -> String {
        self.end_line();
        let mut indentation = Indentation::default();
        let mut texts = Vec::new();
        for group in self
            .done
            .chunk_by(|one, next| one.aligned_width().is_some() && next.aligned_width().is_some())
        {
            let width = group
                .iter()
                .filter_map(Line::aligned_width)
                .max()
                .unwrap_or(0);
            for Line { key, text, opens } in group {
                let key = key
                    .as_ref()
                    .map(|key| {
                        format!(
                            "{key}{} = ",
                            " ".repeat(width.saturating_sub(key.chars().count()))
                        )
                    })
                    .unwrap_or_default();
                texts.push(format!(
                    "{}{key}{text}",
                    "  ".repeat(indentation.level(*opens))
                ));
            }
        }
        texts.join("\n")
    }
}

/// The brackets that are still open, for each line that has opened some. Such a line adds one
/// level, however many they are.
#[derive(Default)]
struct Indentation(Vec<isize>);

impl Indentation {
    /// Returns the indentation level of the next line, and records its brackets. `opens` is how
    /// many more brackets the line opens than it closes.
    fn level(&mut self, opens: isize) -> usize {
        if opens > 0 {
            self.0.push(opens);
            return self.0.len() - 1;
        }
        let mut closes = -opens;
        while let Some(open) = self.0.pop_if(|open| *open <= closes) {
            closes -= open;
        }
        if let Some(open) = self.0.last_mut() {
            *open -= closes;
        }
        self.0.len()
    }
}

/// A string literal in HCL, in which `${` and `%{` are escaped too.
fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.replace("${", "$${").replace("%{", "%%{").chars() {
        match u32::from(character) {
            _ if matches!(character, '"' | '\\' | '\n' | '\r' | '\t') => {
                quoted.extend(character.escape_default())
            }
            _ if is_printable(character) => quoted.push(character),
            code @ ..=0xffff => quoted.push_str(&format!("\\u{code:04x}")),
            code => quoted.push_str(&format!("\\U{code:08x}")),
        }
    }
    quoted + "\""
}

/// Whether a character can be written without an escape. The standard library has this table only
/// behind `escape_debug`, which treats a combining mark at the start of a text differently, so a
/// space is put in front.
fn is_printable(character: char) -> bool {
    character == '\''
        || [' ', character]
            .iter()
            .collect::<String>()
            .escape_debug()
            .count()
            == 2
}

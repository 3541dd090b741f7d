//! `yamlencode`. Its bytes end up in objects, so quoting, folding and indentation are exactly
//! Terraform's.

use std::fmt::Write;

use super::arguments::Arguments;
use super::signature::{ANY, Extent, Function, StaticType, function};
use crate::failure::Result;
use crate::limits::Budget;
use crate::value::{Data, Value};

/// A quoted string is folded at the first space after this column.
const WIDTH: usize = 80;
/// A key with more bytes is introduced by `?`.
const LONGEST_SIMPLE_KEY: usize = 128;

pub(super) const FUNCTIONS: &[Function] = &[function(
    "yamlencode",
    &[ANY.nullable().known(Extent::All)],
    StaticType::String,
    encode,
)
.nullable()];

/// `yamlencode(value)`. To give Terraform's bytes, the further lines of a top-level string are
/// indented by two, and a top-level null, bool or number is followed by the end marker `...`.
fn encode(args: &Arguments<'_>) -> Result<Value> {
    let value = args.value(0)?;
    let mut writer = YamlWriter {
        out: String::new(),
        column: 0,
        budget: args.budget(),
    };
    writer.node(value, if value.as_str().is_some() { 2 } else { 0 })?;
    writer.start_line(0)?;
    if matches!(value.data(), Data::Null | Data::Bool(_) | Data::Number(_)) {
        writer.write("...\n");
    }
    Ok(Value::string(writer.out))
}

fn is_break(c: char) -> bool {
    matches!(c, '\n' | '\r' | '\u{85}' | '\u{2028}' | '\u{2029}')
}

fn is_printable(c: char) -> bool {
    matches!(c, '\n' | ' '..='~' | '\u{a0}'..='\u{fffd}') && c != '\u{feff}'
}

/// Whether `text` is written as a `|` block instead of in quotes.
fn fits_a_block(text: &str) -> bool {
    text.contains('\n')
        && text.chars().all(is_printable)
        && !text.split(is_break).any(|line| line.ends_with(' '))
}

struct YamlWriter<'b> {
    out: String,
    column: usize,
    budget: &'b Budget,
}

impl YamlWriter<'_> {
    fn put(&mut self, c: char) {
        self.out.push(c);
        self.column = if is_break(c) { 0 } else { self.column + 1 };
    }

    fn write(&mut self, text: &str) {
        text.chars().for_each(|c| self.put(c));
    }

    fn start_line(&mut self, indent: usize) -> Result<()> {
        if self.column > 0 {
            self.put('\n');
        }
        self.write(&" ".repeat(indent));
        self.budget.fit_text(self.out.len())
    }

    /// Writes a value at the present column, and indents its further lines by `indent`.
    fn node(&mut self, value: &Value, indent: usize) -> Result<()> {
        match value.data() {
            Data::Null | Data::Unknown(_) => self.write("null"),
            Data::Bool(value) => self.write(&value.to_string()),
            Data::Number(number) => self.write(&number.to_string()),
            Data::String(text) => self.string(text, indent)?,
            Data::Sequence(elements) if elements.is_empty() => self.write("[]"),
            Data::Mapping(entries) if entries.is_empty() => self.write("{}"),
            Data::Sequence(_) | Data::Mapping(_) => {
                for (index, (key, part)) in value.items().enumerate() {
                    if index > 0 {
                        self.start_line(indent)?;
                    }
                    match key.as_str() {
                        Some(key) if value.ty().is_mapping() => self.entry(key, part, indent)?,
                        _ => self.write_after_indicator("- ", part, indent)?,
                    }
                }
            }
        }
        Ok(())
    }

    fn write_after_indicator(
        &mut self,
        indicator: &str,
        value: &Value,
        indent: usize,
    ) -> Result<()> {
        self.write(indicator);
        self.node(value, indent + 2)
    }

    /// Writes one entry of a mapping whose keys are at column `indent`.
    fn entry(&mut self, key: &str, value: &Value, indent: usize) -> Result<()> {
        if key.len() > LONGEST_SIMPLE_KEY || key.contains(is_break) {
            self.write_after_indicator("? ", &Value::string(key), indent)?;
            self.start_line(indent)?;
            return self.write_after_indicator(": ", value, indent);
        }
        self.quoted(key, None)?;
        if value.items().next().is_none() {
            return self.write_after_indicator(": ", value, indent);
        }
        let indent = if value.ty().is_sequence() {
            indent
        } else {
            indent + 2
        };
        self.put(':');
        self.start_line(indent)?;
        self.node(value, indent)
    }

    /// Writes a string as a `|` block if it fits one, and otherwise in quotes.
    ///
    /// In the block's header, `2` states the indentation where the first line would hide it. `-`
    /// means no final line break, and `+` keeps empty lines at the end.
    fn string(&mut self, text: &str, indent: usize) -> Result<()> {
        if !fits_a_block(text) {
            return self.quoted(text, Some(indent));
        }
        self.write(if text.starts_with(|c| c == ' ' || is_break(c)) {
            "|2"
        } else {
            "|"
        });
        self.write(match text.strip_suffix(is_break) {
            None => "-\n",
            Some(rest) if rest.is_empty() || rest.ends_with(is_break) => "+\n",
            Some(_) => "\n",
        });
        for line in text.split_inclusive(is_break) {
            if !line.starts_with(is_break) {
                self.start_line(indent)?;
            }
            self.write(line);
        }
        Ok(())
    }

    /// Writes a string in double quotes. With an `indent`, long lines are folded at spaces.
    ///
    /// A fold replaces a space. A second space after it is escaped, or it would be read as
    /// indentation. Keys are written with `None`, since they must stay on one line.
    fn quoted(&mut self, text: &str, indent: Option<usize>) -> Result<()> {
        self.put('"');
        let mut characters = text.chars().peekable();
        let mut previous = ' ';
        while let Some(c) = characters.next() {
            match (indent, characters.peek()) {
                (Some(indent), Some(next))
                    if c == ' ' && previous != ' ' && self.column > WIDTH =>
                {
                    self.start_line(indent)?;
                    self.write(if *next == ' ' { "\\" } else { "" });
                }
                _ if is_printable(c) && !is_break(c) && c != '"' && c != '\\' => self.put(c),
                _ => self.write(&escape(c)),
            }
            previous = c;
        }
        self.put('"');
        Ok(())
    }
}

/// The escape sequence for a character in double quotes.
fn escape(c: char) -> String {
    const NAMED: &str = "\0\u{7}\u{8}\t\n\u{b}\u{c}\r\u{1b}\"\\\u{85}\u{2028}\u{2029}";
    let mut out = String::from("\\");
    let _ = match (
        NAMED
            .chars()
            .zip("0abtnvfre\"\\NLP".chars())
            .find(|(named, _)| *named == c),
        u32::from(c),
    ) {
        (Some((_, letter)), _) => write!(out, "{letter}"),
        (None, code @ ..0x100) => write!(out, "x{code:02X}"),
        (None, code @ ..0x10000) => write!(out, "u{code:04X}"),
        (None, code) => write!(out, "U{code:08X}"),
    };
    out
}

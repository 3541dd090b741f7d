//! CSV (RFC 4180), as strict as the Go reader that CUE uses: every row has as many fields as the
//! first, empty lines are skipped, and quotes are allowed only in quoted fields.
//!
//! Implemented here because the available crates accept stray quotes.

use super::DecodeError;
use crate::Value;

/// Decodes CSV into a list of lists of strings.
pub(super) fn decode(text: &str) -> Result<Value, DecodeError> {
    // A carriage return at the very end is dropped like one before a line break.
    let text = text
        .strip_suffix('\r')
        .unwrap_or(text)
        .replace("\r\n", "\n");
    let mut reader = CsvReader { text: &text, at: 0 };
    let mut rows = Vec::new();
    let mut width = None;
    while reader.at < text.len() {
        if reader.take('\n') {
            continue;
        }
        let start = reader.at;
        let row = reader.row()?;
        if *width.get_or_insert(row.len()) != row.len() {
            return Err(DecodeError::at(
                "this row has a different number of fields than the first row",
                &text,
                start,
            ));
        }
        rows.push(Value::List(row));
    }
    Ok(Value::List(rows))
}

struct CsvReader<'t> {
    text: &'t str,
    at: usize,
}

impl<'t> CsvReader<'t> {
    fn rest(&self) -> &'t str {
        self.text.get(self.at..).unwrap_or("")
    }

    /// Consumes `c` if it is the next character, and returns whether it was.
    fn take(&mut self, c: char) -> bool {
        let found = self.rest().starts_with(c);
        if found {
            self.at += c.len_utf8();
        }
        found
    }

    /// Reads the fields of one row, and the line break after them.
    fn row(&mut self) -> Result<Vec<Value>, DecodeError> {
        let mut row = Vec::new();
        loop {
            row.push(if self.take('"') {
                self.quoted_field()?
            } else {
                self.unquoted_field()?
            });
            if !self.take(',') {
                self.take('\n');
                return Ok(row);
            }
        }
    }

    /// Reads an unquoted field, up to the next comma or line break.
    fn unquoted_field(&mut self) -> Result<Value, DecodeError> {
        let rest = self.rest();
        let field = rest
            .get(..rest.find([',', '\n']).unwrap_or(rest.len()))
            .unwrap_or("");
        if let Some(quote) = field.find('"') {
            return Err(DecodeError::at(
                "unexpected quotation mark in an unquoted field",
                self.text,
                self.at + quote,
            ));
        }
        self.at += field.len();
        Ok(Value::string(field))
    }

    /// Reads a quoted field whose opening quotation mark has already been consumed.
    fn quoted_field(&mut self) -> Result<Value, DecodeError> {
        let mut out = String::new();
        loop {
            let rest = self.rest();
            let Some(quote) = rest.find('"') else {
                return Err(DecodeError::at(
                    "the quoted field is not terminated",
                    self.text,
                    self.at,
                ));
            };
            out.push_str(rest.get(..quote).unwrap_or(""));
            self.at += quote + 1;
            if self.take('"') {
                out.push('"');
            } else if self.rest().is_empty() || self.rest().starts_with([',', '\n']) {
                return Ok(Value::string(out));
            } else {
                return Err(DecodeError::at(
                    "a quotation mark within a quoted field must be doubled",
                    self.text,
                    self.at,
                ));
            }
        }
    }
}

/// Writes rows as CSV, and quotes only the fields that need it.
pub(crate) fn encode<'t>(rows: impl IntoIterator<Item = &'t [String]>) -> String {
    let mut out = String::new();
    for row in rows {
        for (at, field) in row.iter().enumerate() {
            if at > 0 {
                out.push(',');
            }
            if needs_quotes(field) {
                out.push('"');
                out.push_str(&field.replace('"', "\"\""));
                out.push('"');
            } else {
                out.push_str(field);
            }
        }
        out.push('\n');
    }
    out
}

/// Whether a field must be quoted to round-trip. `\.` is PostgreSQL's end-of-data marker.
fn needs_quotes(field: &str) -> bool {
    field == "\\."
        || field.contains(['\n', '\r', '"', ','])
        || field.starts_with(char::is_whitespace)
}

//! How a label is written in a CUE path.

use std::fmt;

/// Whether a regular field's label can be written without quotes. One that starts with `_` cannot,
/// because it would name a hidden field.
pub(crate) fn is_identifier(text: &str) -> bool {
    let mut chars = text.chars();
    let body = |c: char| c == '_' || c == '$' || c.is_alphanumeric();
    matches!(chars.next(), Some(c) if body(c) && !c.is_numeric())
        && chars.all(body)
        && !text.starts_with('_')
}

/// Writes a label as in a CUE path: bare if it is an identifier, and quoted otherwise.
pub(crate) fn write_label(f: &mut fmt::Formatter<'_>, label: &str) -> fmt::Result {
    use fmt::Write as _;
    if is_identifier(label) {
        return f.write_str(label);
    }
    f.write_char('"')?;
    for c in label.chars() {
        match c {
            '"' => f.write_str("\\\"")?,
            '\\' => f.write_str("\\\\")?,
            '\n' => f.write_str("\\n")?,
            '\t' => f.write_str("\\t")?,
            '\r' => f.write_str("\\r")?,
            c if c.is_control() => write!(f, "\\u{:04x}", c as u32)?,
            c => f.write_char(c)?,
        }
    }
    f.write_char('"')
}

//! Escapes text for HTML and JavaScript.

use crate::packages::html;

/// Escapes HTML and replaces NUL with U+FFFD.
pub(super) fn escape_html(text: &str) -> String {
    html::escape(text).replace('\0', "\u{fffd}")
}

/// Escapes text for a JavaScript string that may be embedded in HTML.
pub(super) fn escape_js(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\\' | '\'' | '"' => {
                out.push('\\');
                out.push(c);
            }
            '<' | '>' | '&' | '=' => out.push_str(&format!("\\u{:04X}", u32::from(c))),
            c if c < ' ' => out.push_str(&format!("\\u{:04X}", u32::from(c))),
            c if c.is_ascii() || crate::packages::strconv::is_printable(c) => out.push(c),
            c => out.push_str(&format!("\\u{:04X}", u32::from(c))),
        }
    }
    out
}

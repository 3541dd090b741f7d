//! Escapes text for XML and HTML, where it may be content or an attribute in double quotes.

/// XML 1.0 cannot represent most control characters, not even as references.
pub(super) fn escape(text: &str) -> String {
    let escaped = |c: char| match c {
        '&' | '<' | '>' | '"' => format!("&#{};", u32::from(c)),
        '\u{fffe}' | '\u{ffff}' => c.escape_unicode().to_string(),
        c if c.is_control() && c != '\n' && c != '\t' => c.escape_unicode().to_string(),
        c => c.to_string(),
    };
    text.chars().map(escaped).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn any_text_becomes_valid_xml() {
        assert_eq!(
            super::escape("<a b=\"&\">]]>\0\u{1b}\u{ffff}é\n"),
            "&#60;a b=&#34;&#38;&#34;&#62;]]&#62;\\u{0}\\u{1b}\\u{ffff}é\n"
        );
    }
}

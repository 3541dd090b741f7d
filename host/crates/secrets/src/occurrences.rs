//! Finds a secret in text, however its characters are escaped.
//!
//! Services and libraries disagree on which characters need an escape in JSON, in a URL or in XML.
//! So a list of spellings is never complete, and each character is matched on its own instead.

use std::ops::Range;

/// JSON inside a JSON string doubles each backslash. This allows for three levels.
const MAX_BACKSLASHES: usize = 7;

/// The places in `text` that spell `secret`, from left to right and without overlaps.
pub fn occurrences(text: &str, secret: &str) -> Vec<Range<usize>> {
    if secret.is_empty() {
        return Vec::new();
    }

    // Nothing escapes letters and digits.
    if secret.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        let matches = text.match_indices(secret);
        return matches
            .map(|(start, _)| start..start + secret.len())
            .collect();
    }

    let mut found = Vec::new();
    let mut searched = 0;
    for (start, first) in text.char_indices() {
        let may_start = secret.starts_with(first) || matches!(first, '\\' | '%' | '&' | '+');
        if start >= searched
            && may_start
            && let Some(end) = end_of_spelling(text, start, secret)
        {
            found.push(start..end);
            searched = end;
        }
    }
    found
}

/// Where the spelling of `secret` that begins at `start` ends, if there is such a spelling.
fn end_of_spelling(text: &str, start: usize, secret: &str) -> Option<usize> {
    // A `%` or a `\` may stand for itself or begin an escape, so several ends are followed at once.
    let mut ends = vec![start];
    for character in secret.chars() {
        let mut next_ends = Vec::new();
        for end in ends {
            let lengths = lengths_of_character(text.get(end..)?, character);
            next_ends.extend(lengths.into_iter().map(|length| end + length));
        }
        if next_ends.is_empty() {
            return None;
        }
        next_ends.sort_unstable();
        next_ends.dedup();
        ends = next_ends;
    }
    ends.pop()
}

/// The lengths of the prefixes of `text` that spell `character`.
fn lengths_of_character(text: &str, character: char) -> Vec<usize> {
    let mut lengths = Vec::new();
    if text.starts_with(character) || (character == ' ' && text.starts_with('+')) {
        lengths.push(character.len_utf8());
    }

    let escapes = match text.chars().next() {
        Some('%') => vec![percent_escape(character)],
        Some('&') => xml_escapes(character),
        Some('\\') => backslash_escapes(text, character),
        _ => Vec::new(),
    };
    let is_prefix = |escape: &&String| {
        text.get(..escape.len())
            .is_some_and(|prefix| prefix.eq_ignore_ascii_case(escape))
    };
    lengths.extend(escapes.iter().filter(is_prefix).map(String::len));
    lengths
}

fn percent_escape(character: char) -> String {
    let bytes = character.to_string().into_bytes();
    bytes.iter().map(|byte| format!("%{byte:02x}")).collect()
}

fn xml_escapes(character: char) -> Vec<String> {
    let code = u32::from(character);
    let mut escapes = vec![format!("&#{code};"), format!("&#x{code:x};")];
    let name = match character {
        '&' => "amp",
        '<' => "lt",
        '>' => "gt",
        '"' => "quot",
        '\'' => "apos",
        _ => return escapes,
    };
    escapes.push(format!("&{name};"));
    escapes
}

/// The escapes of `character` in JSON, with up to as many backslashes as `text` starts with.
fn backslash_escapes(text: &str, character: char) -> Vec<String> {
    let letter = match character {
        '\n' => Some('n'),
        '\r' => Some('r'),
        '\t' => Some('t'),
        '\u{8}' => Some('b'),
        '\u{c}' => Some('f'),
        '"' | '\'' | '/' | '\\' => Some(character),
        _ => None,
    };
    let available = text.bytes().take(MAX_BACKSLASHES);
    let available = available.take_while(|byte| *byte == b'\\').count();

    let mut escapes = Vec::new();
    for count in 1..=available {
        let backslashes = "\\".repeat(count);
        let mut buffer = [0; 2];
        let units = character.encode_utf16(&mut buffer).iter();
        escapes.push(
            units
                .map(|unit| format!("{backslashes}u{unit:04x}"))
                .collect(),
        );
        escapes.extend(letter.map(|letter| format!("{backslashes}{letter}")));
    }
    escapes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_found_in_any_mixture_of_escapes() {
        let secret = "k/ü+ \"😀%&\\z";
        for spelling in [
            secret,
            r#"k\/\u00FC\u002b \"\ud83d\ude00%\u0026\\z"#,
            r#"k/ü+ \\\"😀%&\\\\z"#,
            "k/%c3%bc%2B+%22%F0%9F%98%80%25%26%5Cz",
            "k/&#252;+ &quot;😀%&amp;\\z",
        ] {
            let text = format!("<{spelling}>");
            let found = occurrences(&text, secret);
            assert_eq!(found.len(), 1, "{spelling}");
            assert_eq!(&text[found[0].clone()], spelling);
        }
        assert!(occurrences("k/ü+ \"😀%&\\y", secret).is_empty());
    }
}

//! A provider's description as part of a Markdown page.
//!
//! Code, emphasis, lists and links are kept. Nobody has reviewed the text, so it cannot add HTML,
//! images or headings, and cannot swallow the rest of the page with a code block.

use crate::render::text::plain_line;

const FENCE: &str = "```";

/// Escapes the lines of a description. Code blocks stay as they are, and one that is still open at
/// the end is closed.
pub(super) fn lines(description: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut is_code = false;
    for line in description.trim().lines() {
        let line = plain_line(&line.replace('\t', "    "));
        if let Some(info) = line.trim_start().strip_prefix(FENCE) {
            let language = info.trim();
            let is_named = !is_code && language.chars().all(|c| c.is_ascii_alphanumeric());
            lines.push(format!("{FENCE}{}", if is_named { language } else { "" }));
            is_code = !is_code;
        } else if is_code {
            lines.push(line);
        } else {
            lines.push(prose(line.trim_end()));
        }
    }
    lines.extend(is_code.then(|| FENCE.to_owned()));
    lines
}

/// Escapes a line outside of code blocks. Code spans and existing escapes stay as they are.
fn prose(line: &str) -> String {
    // A line of only `-` or `=` would turn the line above it into a heading.
    let is_underline = !line.is_empty() && line.chars().all(|c| "-= ".contains(c));
    let mut escaped = String::from(if is_underline { "\\" } else { "" });
    let mut rest = line;
    if is_underline {
        rest = rest.trim_start();
    }

    while let Some(letter) = rest.chars().next() {
        let after = rest.get(letter.len_utf8()..).unwrap_or_default();
        let kept = match letter {
            '`' => code_span(rest),
            '\\' if after.starts_with(|c: char| c.is_ascii_punctuation()) => rest.get(..2),
            _ => None,
        };
        if let Some(kept) = kept {
            escaped.push_str(kept);
            rest = rest.get(kept.len()..).unwrap_or_default();
            continue;
        }
        let is_special = "`<|~$".contains(letter)
            || letter == '!' && after.starts_with('[')
            || letter == '#' && !escaped.contains(char::is_alphabetic);
        escaped.extend(is_special.then_some('\\'));
        escaped.push(letter);
        rest = after;
    }
    escaped
}

/// The code span at the start of `text`. `None` if it is not closed, or if its backticks could open
/// a code block.
fn code_span(text: &str) -> Option<&str> {
    let run = |from: usize| {
        text.bytes()
            .skip(from)
            .take_while(|byte| *byte == b'`')
            .count()
    };
    let opening = run(0);
    let mut end = run(0);
    loop {
        end += text.get(end..)?.find('`')?;
        let closing = run(end);
        end += closing;
        if closing == opening {
            return if opening < FENCE.len() {
                text.get(..end)
            } else {
                None
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordinary_markdown_is_kept() {
        let text = "Its `steps<T>` run **once**, see [the API](https://example.com/#a).\n\n\
                    - ``a`b``\n- c\\*d\n```cue\n# a: <1\n```";
        assert_eq!(lines(text).join("\n"), text);
    }

    #[test]
    fn a_description_cannot_change_the_page() {
        assert_eq!(
            lines("# <b> ![a](b) `open\n===\n  ```<i>\ncode"),
            [r"\# \<b> \![a](b) \`open", r"\===", "```", "code", "```"]
        );
    }
}

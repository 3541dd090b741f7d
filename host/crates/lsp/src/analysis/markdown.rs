//! Turns untrusted text into Markdown that has no images, links or HTML.

use pravo_model::text::turns_direction;

/// The most characters of one text that are shown.
const MAXIMUM_LENGTH: usize = 4_000;

fn printable(text: &str) -> String {
    text.trim()
        .chars()
        .filter(|c| matches!(c, '\n' | '\t') || !(c.is_control() || turns_direction(*c)))
        .take(MAXIMUM_LENGTH)
        .collect()
}

/// Escapes untrusted text, but keeps emphasis, lists and inline code. Every `<` and `[` is escaped,
/// so the result does not depend on how an editor parses the rest.
pub(super) fn text(text: &str) -> String {
    let text = printable(text);
    let is_special = |c: char| matches!(c, '<' | '[' | '\\');
    let mut out = String::with_capacity(text.len());
    let mut pieces = text.split('`').enumerate().peekable();
    while let Some((index, piece)) = pieces.next() {
        // An escape would be visible in inline code, so such code becomes plain text.
        if index % 2 == 1
            && pieces.peek().is_some()
            && !piece.is_empty()
            && !piece.contains(is_special)
        {
            out.extend(["`", piece, "`"]);
        } else {
            for c in piece.chars() {
                if is_special(c) {
                    out.push('\\');
                }
                out.push(c);
            }
        }
    }
    out
}

/// A block of CUE, with a fence that the code cannot close.
pub(super) fn code(code: &str) -> String {
    let code = printable(code);
    let longest = code.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}cue\n{code}\n{fence}")
}

pub(super) fn paragraphs(paragraphs: impl IntoIterator<Item = String>) -> String {
    paragraphs
        .into_iter()
        .filter(|paragraph| !paragraph.is_empty())
        .collect::<Vec<_>>()
        .join("\n\n")
}

/// Removes the fences and the escapes that this module adds.
pub(crate) fn plain(markdown: &str) -> String {
    let mut lines = Vec::new();
    let mut fence = None;
    for line in markdown.lines() {
        match fence {
            Some(open) if line == open => fence = None,
            Some(_) => lines.push(line.to_owned()),
            None if line.starts_with("```") => fence = line.strip_suffix("cue"),
            None => {
                let pieces = line.split(r"\\").map(|piece| piece.replace('\\', ""));
                lines.push(pieces.collect::<Vec<_>>().join(r"\"));
            }
        }
    }
    lines.join("\n")
}

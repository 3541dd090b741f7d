//! Renders diagnostics as text and JSON.
//!
//! The text form is `Error: summary`, then `--> file:line:column`, the source line and a caret for
//! each location, and then the detail and the advice. Control characters are escaped, so that
//! untrusted text cannot move the cursor.

use std::borrow::Cow;
use std::fmt::Write as _;

use crate::{Color, Diagnostic, Label, Paint, Severity, SourceMap};

/// How text is rendered.
pub type Style = Paint;

/// Escapes control characters except the line break and the tab, and changes of the text direction.
fn escape_controls(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        let turns_direction = matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if turns_direction || c.is_control() && c != '\n' && c != '\t' {
            let _ = write!(out, "{}", c.escape_default());
        } else {
            out.push(c);
        }
    }
    out
}

/// Renders one diagnostic as text, with a trailing line break and no leading blank line.
pub fn render(diagnostic: &Diagnostic, sources: &SourceMap, style: Style) -> String {
    let (word, color) = match diagnostic.severity {
        Severity::Error => ("Error", Color::Red),
        Severity::Warning => ("Warning", Color::Yellow),
    };

    let mut out = format!(
        "{} {}\n",
        style.strong(color, &format!("{word}:")),
        style.paint(Color::Bold, &escape_controls(&diagnostic.summary))
    );

    let shown_in_summary =
        diagnostic.path.is_empty() || contains_word(&diagnostic.summary, &diagnostic.path);
    if !shown_in_summary {
        let _ = writeln!(
            out,
            "  {} {}",
            style.strong(Color::Cyan, "at"),
            escape_controls(&diagnostic.path)
        );
    }

    for label in &diagnostic.labels {
        render_label(&mut out, label, sources, style, color);
    }

    for line in escape_controls(&diagnostic.detail).lines() {
        let indented = if line.is_empty() {
            String::new()
        } else {
            format!("  {line}")
        };
        let _ = writeln!(out, "{}", indented);
    }
    for (i, line) in escape_controls(&diagnostic.help).lines().enumerate() {
        let head = if i == 0 {
            style.strong(Color::Cyan, "  help:")
        } else {
            "       ".to_owned()
        };
        let _ = writeln!(out, "{head} {line}");
    }
    out
}

/// Whether `text` contains `path` as a whole word.
fn contains_word(text: &str, path: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(path).any(|(at, _)| {
        !text[..at].ends_with(is_part) && !text[at + path.len()..].starts_with(is_part)
    })
}

/// How many characters of a line are shown.
const WIDEST: usize = 240;

/// Shortens a long `line` to the part around a location. `before` is the text of the line up to the
/// location. Returns the shortened forms of both.
fn shorten_around<'l>(line: &'l str, before: &'l str) -> (Cow<'l, str>, Cow<'l, str>) {
    if line.len() <= WIDEST || line.chars().count() <= WIDEST {
        return (line.into(), before.into());
    }
    let skipped = before.chars().count().saturating_sub(WIDEST / 3);
    let start = line
        .char_indices()
        .nth(skipped)
        .map_or(line.len(), |(at, _)| at);
    let rest = line.get(start..).unwrap_or("");
    let end = rest
        .char_indices()
        .nth(WIDEST)
        .map_or(rest.len(), |(at, _)| at);
    let front = if start > 0 { "…" } else { "" };
    let behind = if end < rest.len() { "…" } else { "" };
    let shown = format!("{front}{}{behind}", rest.get(..end).unwrap_or(""));
    (
        shown.into(),
        format!("{front}{}", before.get(start..).unwrap_or("")).into(),
    )
}

/// Appends the location of a label, its source line, and carets below the span. Appends nothing if
/// `sources` does not have the file, and no source line if that may hold a secret.
fn render_label(out: &mut String, label: &Label, sources: &SourceMap, style: Style, color: Color) {
    let Some((source, position)) = sources.locate(label.span) else {
        return;
    };

    let number = position.line.to_string();
    let gutter = " ".repeat(number.len());
    let arrow = style.strong(Color::Cyan, "-->");
    let _ = writeln!(
        out,
        "{gutter} {arrow} {}:{}:{}",
        source.path().display(),
        position.line,
        position.column
    );

    let bar = style.strong(Color::Cyan, "|");
    if !sources.may_quote(label.span.file) {
        if !label.message.is_empty() {
            let _ = writeln!(out, "{gutter} {bar} {}", escape_controls(&label.message));
        }
        return;
    }

    let line = &*sources.masked(source.line(position.line));
    let before = line.get(..position.column as usize - 1).unwrap_or(line);
    let length = (label.span.end.saturating_sub(label.span.start) as usize)
        .min(line.len().saturating_sub(before.len()));
    let covered = line
        .get(before.len()..before.len() + length)
        .map_or(length, |text| text.chars().count());

    let (shown, before) = shorten_around(line, before);
    let _ = writeln!(
        out,
        "{} {bar} {}",
        style.strong(Color::Cyan, &number),
        escape_controls(&shown)
    );

    // Tabs are kept, so that the carets line up with the source line.
    let pad: String = escape_controls(&before)
        .chars()
        .map(|c| if c == '\t' { '\t' } else { ' ' })
        .collect();
    let covered = covered.min(shown.chars().count().saturating_sub(before.chars().count()));
    let carets = style.strong(color, &"^".repeat(covered.max(1)));
    let message = if label.message.is_empty() {
        String::new()
    } else {
        format!(" {}", escape_controls(&label.message))
    };
    let _ = writeln!(out, "{gutter} {bar} {pad}{carets}{message}");
}

/// Renders several diagnostics as text, with a blank line before each.
pub fn render_all(diagnostics: &[Diagnostic], sources: &SourceMap, style: Style) -> String {
    diagnostics
        .iter()
        .map(|diagnostic| format!("\n{}", render(diagnostic, sources, style)))
        .collect()
}

#[derive(serde::Serialize)]
struct JsonLocation<'a> {
    file: String,
    line: u32,
    column: u32,
    message: &'a str,
}

#[derive(serde::Serialize)]
struct JsonDiagnostic<'a> {
    severity: Severity,
    code: &'a str,
    summary: &'a str,
    #[serde(skip_serializing_if = "str::is_empty")]
    detail: &'a str,
    #[serde(skip_serializing_if = "str::is_empty")]
    path: &'a str,
    places: Vec<JsonLocation<'a>>,
    #[serde(skip_serializing_if = "str::is_empty")]
    help: &'a str,
}

/// Converts a diagnostic to a serialisable JSON object, with its locations resolved to files, lines
/// and columns.
pub fn to_json<'a>(
    diagnostic: &'a Diagnostic,
    sources: &SourceMap,
) -> impl serde::Serialize + use<'a> {
    let places = diagnostic.labels.iter().filter_map(|label| {
        let (source, position) = sources.locate(label.span)?;
        let file = source.path().display().to_string();
        Some(JsonLocation {
            file,
            line: position.line,
            column: position.column,
            message: &label.message,
        })
    });
    JsonDiagnostic {
        severity: diagnostic.severity,
        code: &diagnostic.code,
        summary: &diagnostic.summary,
        detail: &diagnostic.detail,
        path: &diagnostic.path,
        places: places.collect(),
        help: &diagnostic.help,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Span;

    #[test]
    fn an_error_shows_place_caret_and_advice() {
        let mut sources = SourceMap::new();
        let file = sources.add("main.cue", "a: 1\n\tb: \"x\" & 2\n");
        let diagnostic = Diagnostic::error("cue.eval", "conflicting values \"x\" and 2")
            .with_path("b")
            .at(Span::new(file, 9, 12), "this")
            .with_help("make them equal");
        assert_eq!(
            render(&diagnostic, &sources, Style::default()),
            "Error: conflicting values \"x\" and 2\n  at b\n  --> main.cue:2:5\n2 | \tb: \"x\" & \
             2\n  | \t   ^^^ this\n  help: make them equal\n"
        );
    }

    #[test]
    fn of_a_long_line_the_part_around_the_place_is_shown() {
        let mut sources = SourceMap::new();
        let file = sources.add(
            "long.json",
            format!(
                "[{}, \"here\", {}]",
                "1, ".repeat(5_000),
                "2, ".repeat(5_000)
            ),
        );
        let text = render(
            &Diagnostic::error("x", "wrong").at(Span::new(file, 15_003, 15_009), ""),
            &sources,
            Style::default(),
        );
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines[1], "  --> long.json:1:15004");
        assert!(
            lines[2].chars().count() < 260
                && lines[2].starts_with("1 | …")
                && lines[2].ends_with('…'),
            "{text}"
        );
        let caret = lines[3].find('^').unwrap();
        assert_eq!(
            lines[2].chars().skip(caret).take(6).collect::<String>(),
            "\"here\""
        );
    }

    #[test]
    fn control_characters_cannot_move_the_cursor() {
        let diagnostic = Diagnostic::error("x", "a\u{1b}[2Jb\r");
        assert_eq!(
            render(&diagnostic, &SourceMap::new(), Style::default()),
            "Error: a\\u{1b}[2Jb\\r\n"
        );
    }
}

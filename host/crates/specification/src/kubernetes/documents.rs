//! Decodes a file into the documents that kubectl finds in it.

use pravo_cue::data::{DecodeError, Document};

/// The documents of a YAML or JSON file, including empty ones.
pub(super) fn decode(text: &str) -> Result<Vec<Document>, DecodeError> {
    if !text.trim_start().starts_with('{') {
        return check_joined(text).and_then(|()| yaml(text));
    }
    // YAML in flow style starts with a brace too. The decoder that gets further has the more useful
    // error.
    Document::go_json(text).or_else(|as_json| {
        yaml(text).map_err(|as_yaml| {
            if (as_yaml.line, as_yaml.column) > (as_json.line, as_json.column) {
                as_yaml
            } else {
                as_json
            }
        })
    })
}

/// The documents of a YAML file.
pub(super) fn yaml(text: &str) -> Result<Vec<Document>, DecodeError> {
    check_separators(text)?;
    // kubectl ends the last line, which shows in a block scalar.
    if text.ends_with('\n') {
        Document::go_yaml(text)
    } else {
        Document::go_yaml(&format!("{text}\n"))
    }
}

/// kubectl splits a file at lines that start with `---` before it parses anything, and reads one
/// document from each part. This refuses the files in which a YAML parser would find other
/// documents.
fn check_separators(text: &str) -> Result<(), DecodeError> {
    let is_blank = |rest: &str| rest.trim_start().is_empty() || rest.trim_start().starts_with('#');
    let is_marker = |line: &str, marker| {
        line.strip_prefix(marker)
            .is_some_and(|rest| is_blank(rest) && !rest.starts_with('#'))
    };
    let mut has_ended = false;
    for (line, number) in text.lines().zip(1..) {
        let problem = match line {
            _ if is_marker(line, "---") || is_marker(line, "...") => {
                has_ended = line.starts_with('.');
                continue;
            }
            _ if line.starts_with("---") => {
                "only a space and a comment can follow the document separator ---"
            }
            _ if has_ended && !is_blank(line) => {
                "kubectl ignores what follows the end marker ...: start the next document with ---"
            }
            _ => continue,
        };
        return Err(DecodeError {
            message: problem.to_owned(),
            line: number,
            column: 1,
        });
    }
    Ok(())
}

/// Refuses two manifests without a separator, as `cat a.yaml b.yaml` leaves them. kubectl takes
/// them for one with repeated keys, and so drops the first. pravo would then delete its object.
fn check_joined(text: &str) -> Result<(), DecodeError> {
    const KEYS: [&str; 3] = ["apiVersion:", "kind:", "metadata:"];
    // For each key, the lines of the current document that start with it.
    let mut lines: [Vec<_>; 3] = Default::default();
    for (line, number) in text.lines().zip(1..) {
        if line.starts_with("---") || line.starts_with("...") {
            lines = Default::default();
        }
        KEYS.iter()
            .zip(&mut lines)
            .filter(|(key, _)| line.starts_with(*key))
            .for_each(|(_, lines)| lines.push(number));
        // `None` sorts first, so this matches only once all three keys are repeated. It then gives
        // the earliest of the repetitions.
        if let Some(Some(line)) = lines.iter().map(|lines| lines.get(1).copied()).min() {
            return Err(DecodeError {
                message: "another manifest starts here: put a line with --- before it".to_owned(),
                line,
                column: 1,
            });
        }
    }
    Ok(())
}

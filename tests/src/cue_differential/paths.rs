//! Extracts the paths of errors from the output of `cue` and from pravo's JSON.
//!
//! `cue` writes the index of a list as a label, `a.0`; here it is `a[0]` on both sides.

use std::collections::BTreeSet;

/// The paths in lines such as `a.b[0]: conflicting values …`.
///
/// If all branches of a disjunction fail, or `matchN` or `matchIf` fails, `cue` prints a line for
/// the value and then one for each alternative, in any order. Only the first line is about the
/// value; the others are reasons.
#[derive(Debug)]
pub struct Told {
    /// The paths of the errors.
    pub paths: BTreeSet<String>,
    /// The paths of their reasons.
    reasons: BTreeSet<String>,
}

impl Told {
    /// The errors in what `cue` prints.
    pub fn by_cue(text: &str) -> Self {
        let lines: Vec<(&str, &str)> = text
            .lines()
            .filter(|line| !line.starts_with(char::is_whitespace))
            .filter_map(path)
            .collect();
        let explained: Vec<&str> = lines
            .iter()
            .filter(|(_, rest)| EXPLAINED.iter().any(|words| rest.contains(words)))
            .map(|(path, _)| *path)
            .collect();
        let (reasons, own): (Vec<&str>, Vec<&str>) = lines
            .into_iter()
            .map(|(path, _)| path)
            .partition(|path| explained.iter().any(|top| is_below(path, top)));
        Self {
            paths: own.into_iter().map(indexed).collect(),
            reasons: reasons.into_iter().map(indexed).collect(),
        }
    }

    /// Converts pravo's paths to those that `cue` would report. If the only remaining branch has an
    /// error, pravo reports it at the field, and `cue` reports it as a reason.
    pub fn seen(&self, ours: BTreeSet<String>) -> BTreeSet<String> {
        let top = |path: &String| {
            self.paths
                .iter()
                .find(|top| self.reasons.contains(path) && is_below(path, top))
                .cloned()
        };
        ours.into_iter()
            .map(|path| top(&path).unwrap_or(path))
            .collect()
    }
}

fn is_below(path: &str, top: &str) -> bool {
    path.strip_prefix(top)
        .is_some_and(|rest| rest.starts_with(['.', '[']))
}

/// Errors that `cue` follows with their reasons.
const EXPLAINED: &[&str] = &[
    "errors in empty disjunction",
    "does not satisfy matchN",
    "does not satisfy matchIf",
];

/// A path with indices in brackets.
fn indexed(path: &str) -> String {
    let mut out = String::new();
    let mut rest = path;
    while let Some(length) = label(rest) {
        let (part, tail) = rest.split_at(length);
        let is_index = !out.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
        match (is_index, out.is_empty() || part.starts_with('[')) {
            (true, _) => out.push_str(&format!("[{part}]")),
            (_, true) => out.push_str(part),
            _ => out.push_str(&format!(".{part}")),
        }
        rest = tail.strip_prefix('.').unwrap_or(tail);
    }
    out
}

/// The paths of the diagnostics in a JSON document, or `None` if it is not one.
///
/// pravo reports conflicts, values that are not concrete and cycles in one run. `cue` only reports
/// each of these kinds if there are no errors of the kinds before it, so this function does the
/// same.
pub fn of_document(text: &str) -> Option<BTreeSet<String>> {
    let document: serde_json::Value = serde_json::from_str(text).ok()?;
    let diagnostics = document.get("diagnostics")?.as_array()?;
    let text = |diagnostic: &serde_json::Value, key: &str| {
        diagnostic
            .get(key)
            .and_then(serde_json::Value::as_str)
            .unwrap_or("")
            .to_owned()
    };
    let rank = |diagnostic: &serde_json::Value| match text(diagnostic, "code").as_str() {
        "cue.incomplete" => 1,
        "cue.cycle" => 2,
        _ => 0,
    };
    let first = diagnostics.iter().map(rank).min()?;
    let counted = diagnostics
        .iter()
        .filter(|diagnostic| rank(diagnostic) == first);
    Some(
        counted
            .map(|diagnostic| text(diagnostic, "path"))
            .filter(|path| !path.is_empty())
            .collect(),
    )
}

/// Splits a line into the path before the colon and the rest.
fn path(line: &str) -> Option<(&str, &str)> {
    let mut at = 0;
    loop {
        at += label(line.get(at..)?)?;
        match line.get(at..)?.as_bytes() {
            [b'.', ..] => at += 1,
            [b'[', ..] => {}
            [b':', ..] => return Some((line.get(..at)?, line.get(at + 1..)?)),
            _ => return None,
        }
    }
}

/// The length of a label or an index.
fn label(text: &str) -> Option<usize> {
    if let Some(rest) = text.strip_prefix('"') {
        let mut escaped = false;
        for (at, c) in rest.char_indices() {
            match c {
                _ if escaped => escaped = false,
                '\\' => escaped = true,
                '"' => return Some(at + 2),
                _ => {}
            }
        }
        return None;
    }
    if text.starts_with('[') {
        let end = text.find(']')?;
        return text.get(1..end)?.parse::<usize>().ok().map(|_| end + 1);
    }
    let end = text
        .find(|c: char| !(c.is_alphanumeric() || matches!(c, '_' | '$' | '#')))
        .unwrap_or(text.len());
    (end > 0).then_some(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: &[&str]) {
        assert_eq!(
            Told::by_cue(text)
                .paths
                .iter()
                .map(String::as_str)
                .collect::<Vec<_>>(),
            expected,
            "{text}"
        );
    }

    #[test]
    fn paths_stand_in_front_of_the_first_colon() {
        check(
            "a.b[0].\"c d\": conflicting values 1 and 2:\n    ./in.cue:1:2\n",
            &["a.b[0].\"c d\""],
        );
        check("#D._h: x\nexpected operand, found 'EOF':\n", &["#D._h"]);
        check("b7.1.zz: field not allowed:\n", &["b7[1].zz"]);
        check("some instances are incomplete; use the -c flag\n", &[]);
    }

    #[test]
    fn branches_of_a_disjunction_are_no_errors_of_their_own() {
        check(
            "z: 2 errors in empty disjunction:\nz: conflicting values\nz.a: other\nzz: x\n",
            &["z", "zz"],
        );
    }

    #[test]
    fn reasons_may_be_told_at_the_field() {
        let told = Told::by_cue("z: 2 errors in empty disjunction:\nz.a: not allowed\n");
        let seen = |path: &str| {
            told.seen(BTreeSet::from([path.to_owned()]))
                .into_iter()
                .collect::<Vec<_>>()
        };
        assert_eq!(
            (seen("z.a"), seen("z.b")),
            (vec!["z".to_owned()], vec!["z.b".to_owned()])
        );
    }

    #[test]
    fn documents_have_paths() {
        let paths =
            |text: &str| of_document(text).map(|paths| paths.into_iter().collect::<Vec<_>>());
        assert_eq!(
            paths(r#"{"diagnostics":[{"path":"a.b"},{"summary":"x"}]}"#),
            Some(vec!["a.b".to_owned()])
        );
        let both = r#"{"diagnostics":[{"path":"a","code":"cue.incomplete"},{"path":"b","code":"cue.eval"}]}"#;
        assert_eq!(paths(both), Some(vec!["b".to_owned()]));
        let open = r#"{"diagnostics":[{"path":"a","code":"cue.cycle"},{"path":"b","code":"cue.incomplete"}]}"#;
        assert_eq!(paths(open), Some(vec!["b".to_owned()]));
        assert!(of_document("no").is_none());
    }
}

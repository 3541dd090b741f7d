//! Expected errors and warnings.

use std::fmt;

use pravo_diag::Diagnostic;
use pravo_workspace::Error;
use regex::Regex;
use serde::Deserialize;

/// Describes an error or a warning that a step expects. Every field that is set must match.
#[derive(Default, Deserialize)]
pub(crate) struct ExpectedDiagnostic {
    code: Option<String>,
    path: Option<String>,
    contains: Option<String>,
    matches: Option<String>,
}

impl ExpectedDiagnostic {
    /// Refuses an invalid regular expression, and an expectation that every diagnostic would match.
    pub(crate) fn check(&self) -> Result<(), String> {
        self.matches
            .as_deref()
            .map(Regex::new)
            .transpose()
            .map_err(|error| format!("matches is not a regular expression: {error}"))?;
        if self.fields().all(|(_, text)| text.is_empty()) {
            return Err(
                "an expected error or warning needs code, path, contains or matches".to_owned(),
            );
        }
        Ok(())
    }

    pub(crate) fn is_among(&self, found: &[Error]) -> bool {
        found
            .iter()
            .flat_map(|found| &found.diagnostics)
            .any(|diagnostic| self.matches(diagnostic))
    }

    /// Whether `diagnostic` fits every field that is set. `path` also matches the paths below it.
    pub(crate) fn matches(&self, diagnostic: &Diagnostic) -> bool {
        let parts = [&diagnostic.summary, &diagnostic.detail, &diagnostic.help];
        let message = parts
            .into_iter()
            .filter(|part| !part.is_empty())
            .map(pravo_diag::Message::as_str)
            .collect::<Vec<_>>()
            .join("\n");
        self.code
            .as_ref()
            .is_none_or(|code| *code == diagnostic.code)
            && self
                .path
                .as_deref()
                .is_none_or(|path| is_within(&diagnostic.path, path))
            && self
                .contains
                .as_ref()
                .is_none_or(|text| message.contains(text))
            && self.matches.as_ref().is_none_or(|pattern| {
                Regex::new(pattern).is_ok_and(|pattern| pattern.is_match(&message))
            })
    }

    fn fields(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let fields = [
            ("code", &self.code),
            ("path", &self.path),
            ("contains", &self.contains),
            ("matches", &self.matches),
        ];
        fields
            .into_iter()
            .filter_map(|(name, text)| Some((name, text.as_ref()?)))
    }
}

/// Whether an address or a path is `outer`, or a part of it.
pub(crate) fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}

impl fmt::Display for ExpectedDiagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fields: Vec<_> = self
            .fields()
            .map(|(name, text)| format!("{name}: {text:?}"))
            .collect();
        write!(f, "{{{}}}", fields.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_fields_must_match_one_diagnostic() {
        let found = [
            Error::of(Diagnostic::error("a", "too short").with_path("pet.length")),
            Error::message("b", "other"),
        ];
        let matches = |json: &str| {
            serde_json::from_str::<ExpectedDiagnostic>(json)
                .unwrap()
                .is_among(&found)
        };
        assert!(matches(
            r#"{"code": "a", "path": "pet", "contains": "short", "matches": "^too .*t$"}"#
        ));
        for other in [
            r#"{"code": "b", "contains": "short"}"#,
            r#"{"path": "pe"}"#,
            r#"{"matches": "^short"}"#,
        ] {
            assert!(!matches(other), "{other}");
        }
        assert!(ExpectedDiagnostic::default().check().is_err());
    }
}

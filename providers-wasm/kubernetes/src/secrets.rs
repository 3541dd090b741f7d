//! Determines which values are secret, and redacts them from the server's messages.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use pravo_sdk::schema::{SensitiveRule, pattern_steps};
use pravo_sdk::{Diagnostic, DiagnosticExt, Path, Problem, Value};

use crate::manifest::LAST_APPLIED;

/// The values of a Secret, and the annotations into which other tools copy them.
const OF_A_SECRET: [&str; 6] = [
    "data.*",
    "stringData.*",
    r#"metadata.annotations."kapp.k14s.io/original""#,
    r#"metadata.annotations."banzaicloud.com/last-applied""#,
    r#"metadata.annotations."objectset.rio.cattle.io/applied""#,
    r#"metadata.annotations."openshift.io/token-secret.value""#,
];

/// The rules that mark the secrets in `attributes`, which hold manifests or objects.
pub fn rules(attributes: &[&str]) -> Vec<SensitiveRule> {
    let both = |within: &&str| {
        let rule = SensitiveRule {
            within: (*within).to_owned(),
            ..SensitiveRule::default()
        };
        [
            SensitiveRule {
                when: Some(("kind".into(), "Secret".to_owned())),
                paths: OF_A_SECRET.map(str::to_owned).into(),
                ..rule.clone()
            },
            SensitiveRule {
                listed_in: Some("sensitive".into()),
                paths: vec![format!("metadata.annotations.{LAST_APPLIED:?}")],
                ..rule
            },
        ]
    };
    attributes.iter().flat_map(both).collect()
}

pub fn check_paths<'p>(paths: impl IntoIterator<Item = &'p String>) -> Result<(), Problem> {
    let malformed = paths.into_iter().find(|path| pattern_steps(path).is_none());
    malformed.map_or(Ok(()), |path| {
        Err(Problem::new(
            format!("{path:?} is not a valid path"),
            r#"Write paths such as spec.users[0].name or data."tls.key"."#,
        ))
    })
}

/// Rejects a path that starts with an attribute of the resource, or that is JSONPath, since it
/// would hide nothing.
pub fn check_sensitive(paths: &[String]) -> Result<(), Problem> {
    for path in paths {
        if let Some(("manifest" | "object" | "objects[*]" | "$" | "{" | "{$", rest)) =
            path.trim_end_matches('}').split_once('.')
        {
            return Err(Problem::new(
                format!("{path:?} hides nothing"),
                format!("Paths begin inside the object: write {rest:?}."),
            ));
        }
    }
    check_paths(paths)
}

/// Returns a warning for each `sensitive` path that is in neither the manifest nor the object.
/// `status` is exempt, as it may appear later.
pub fn unmatched(paths: &[String], resource: &Value) -> Vec<Diagnostic> {
    let is_absent = |path: &String, within: &str| {
        SensitiveRule {
            within: within.to_owned(),
            paths: vec![path.clone()],
            ..SensitiveRule::default()
        }
        .apply(resource)
        .is_empty()
    };
    let unmatched = paths.iter().filter(|path| {
        !path.starts_with("status") && is_absent(path, "manifest") && is_absent(path, "object")
    });
    let warning = |path| {
        Diagnostic::warning(
            format!("{path:?} hides nothing"),
            "The object has no such field. Check the spelling.",
        )
    };
    unmatched
        .map(|path| warning(path).at_attribute("sensitive"))
        .collect()
}

/// The paths of a resource's secrets.
pub fn paths(resource: &Value) -> Vec<Path> {
    rules(&["manifest", "object"])
        .into_iter()
        .flat_map(|rule| rule.apply(resource))
        .collect()
}

/// Redacts a resource's secrets from a message, whether they appear verbatim, quoted or in base64.
pub fn redact(message: &str, resource: &Value) -> String {
    let mut open: Vec<&Value> = paths(resource)
        .iter()
        .filter_map(|path| resource.get(path))
        .collect();

    // Collect every spelling in which the server may quote a secret.
    let mut secrets = Vec::new();
    while let Some(value) = open.pop() {
        match value {
            Value::Map(entries) => open.extend(entries.values()),
            Value::List(elements) => open.extend(elements),
            Value::Number(number) => secrets.push(number.to_string()),
            Value::String(text) => {
                let quoted = serde_json::Value::from(text.as_str()).to_string();
                let quoted_by_go = quoted
                    .replace('&', "\\u0026")
                    .replace('<', "\\u003c")
                    .replace('>', "\\u003e");
                secrets.extend([
                    text.clone(),
                    quoted,
                    quoted_by_go,
                    BASE64_STANDARD.encode(text),
                ]);
                secrets.extend(
                    BASE64_STANDARD
                        .decode(text)
                        .ok()
                        .and_then(|bytes| String::from_utf8(bytes).ok()),
                );
            }
            _ => {}
        }
    }

    // Very short secrets are only redacted in quotes, because they would match inside ordinary
    // words.
    secrets.retain(|secret| secret.len() > 2);
    // Longer secrets go first, because they may contain shorter ones.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    secrets
        .iter()
        .fold(message.to_owned(), |message, secret| {
            message.replace(secret, "\0")
        })
        .replace('\0', "(sensitive value)")
}

//! Headers as Go's client sends and reports them.

use std::collections::BTreeMap;

use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Result};

/// The configured headers, each once and in lower case.
pub fn to_send<'a>(
    configured: impl Iterator<Item = (&'a String, &'a Attr<String>)>,
) -> Result<Vec<(String, String)>> {
    let mut headers = BTreeMap::new();
    for (name, value) in configured {
        let refuse = |summary, what| {
            Err(Diagnostic::error(summary, format!("{name:?}: {what}."))
                .at_attribute("request_headers")
                .into())
        };
        let Some(value) = value.known() else {
            return refuse(
                "Value Conversion Error",
                "a header cannot be null; leave it out",
            );
        };
        if name.is_empty()
            || !name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte))
        {
            return refuse("Error making request", "invalid header field name");
        }
        if value.contains(|c: char| c.is_ascii_control() && c != '\t') {
            return refuse(
                "Error making request",
                "invalid header field value: it has a line break or another control character",
            );
        }
        headers.insert(name.to_ascii_lowercase(), value.trim_ascii().to_owned());
    }
    headers.retain(|name, value| {
        !matches!(
            (name.as_str(), value.as_str()),
            ("transfer-encoding" | "trailer", _) | ("host", "")
        )
    });
    Ok(headers.into_iter().collect())
}

/// The response headers, keyed by their capitalized names.
pub fn joined(headers: Vec<(String, String)>) -> BTreeMap<String, String> {
    let capitalized = |word: &str| {
        word.split_at_checked(1)
            .map(|(first, rest)| first.to_ascii_uppercase() + rest)
            .unwrap_or_default()
    };
    let is_framing = |name: &str, value: &str| {
        matches!(name, "transfer-encoding" | "trailer")
            || (name == "connection" && value.eq_ignore_ascii_case("close"))
    };
    let mut all = BTreeMap::<String, Vec<String>>::new();
    for (name, value) in headers
        .into_iter()
        .filter(|(name, value)| !is_framing(name, value))
    {
        all.entry(
            name.split('-')
                .map(capitalized)
                .collect::<Vec<_>>()
                .join("-"),
        )
        .or_default()
        .push(value);
    }
    if all
        .get("Pragma")
        .and_then(|values| values.first())
        .is_some_and(|value| value == "no-cache")
    {
        all.entry("Cache-Control".to_owned())
            .or_insert_with(|| vec!["no-cache".to_owned()]);
    }
    all.into_iter()
        .map(|(name, values)| (name, values.join(", ")))
        .collect()
}

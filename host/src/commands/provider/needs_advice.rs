//! Rewrites the advice about a missing permission for the provider's author.
//!
//! The errors of a scenario are those of ordinary commands, which tell their user
//! to extend `$allow`. An author who did
//! that would pass the scenario, and publish a provider that fails for everybody else.

use pravo_model::capability::ALLOW_FIELD;
use serde_json::Value;

/// The terms of a host that describe the author's test server, and so belong in the scenario.
const TERMS_OF_A_TEST_SERVER: [&str; 3] = ["authority", "plain_http", "private"];

/// The output of a failed command, with advice for the provider's author.
pub(super) struct AuthorAdvice {
    pub(super) output: String,
    pub(super) help: &'static str,
}

/// Rewrites each suggested `$allow` in a command's output as a part of `needs`. Returns `None` if
/// the output does not mention `$allow`.
pub(super) fn for_author(output: &str) -> Option<AuthorAdvice> {
    if !output.contains(ALLOW_FIELD) {
        return None;
    }

    let lines: Vec<String> = output
        .lines()
        .map(|line| with_needs(line).unwrap_or_else(|| line.to_owned()))
        .collect();
    let output = lines.join("\n");
    let help = if output.contains(ALLOW_FIELD) {
        "if the provider's users need this permission too, add it to the provider's needs. A list \
         in the scenario's $allow replaces the list in needs, so add it there as well if the \
         scenario has one"
    } else {
        "add the permission to the provider's needs, so that its users are asked to approve it"
    };
    Some(AuthorAdvice { output, help })
}

/// Replaces `$allow: FIELD: VALUE` and the rest of its line, which says where `$allow` goes.
/// Returns `None` if the line has no such suggestion, or if the suggestion is for a test server.
fn with_needs(line: &str) -> Option<String> {
    let (before, suggestion) = line.split_once(&format!("{ALLOW_FIELD}: "))?;
    let (field, rest) = suggestion.split_once(": ")?;
    let json = with_quoted_labels(rest);
    let value: Value = serde_json::Deserializer::from_str(&json)
        .into_iter()
        .next()?
        .ok()?;

    let is_test_server = |entry: &Value| {
        TERMS_OF_A_TEST_SERVER
            .iter()
            .any(|term| entry.get(term).is_some())
    };
    if value.as_array().into_iter().flatten().any(is_test_server) {
        return None;
    }
    Some(format!(
        "{before}\"{field}\": {value} in the provider's needs"
    ))
}

/// Turns the CUE that pravo suggests into JSON, which differs only in the quotes around labels.
fn with_quoted_labels(cue: &str) -> String {
    let mut json = String::new();
    let mut word = String::new();
    let mut is_in_string = false;
    let mut is_escaped = false;
    for character in cue.chars() {
        if is_in_string {
            is_in_string = is_escaped || character != '"';
            is_escaped = !is_escaped && character == '\\';
        } else if character.is_ascii_alphanumeric() || character == '_' {
            word.push(character);
            continue;
        } else if character == ':' && !word.is_empty() {
            json += &format!("\"{}\"", std::mem::take(&mut word));
        } else {
            json += &std::mem::take(&mut word);
            is_in_string = character == '"';
        }
        json.push(character);
    }
    json + &word
}

#[cfg(test)]
mod tests {
    use pravo_model::capability::{Capability, Denial};

    use super::*;

    fn rewritten(output: &str) -> String {
        for_author(output).unwrap().output
    }

    #[test]
    fn a_suggested_permission_is_written_as_needs() {
        assert_eq!(
            rewritten(&Denial::NotGranted("api.example:443".parse().unwrap()).to_string()),
            "api.example:443 is not allowed for this provider; allow it with \
             \"net\": [\"api.example\"] in the provider's needs"
        );
        assert_eq!(
            rewritten(&format!(
                "a\nallow it with {}\nb",
                Capability::Random.allow_text()
            )),
            "a\nallow it with \"random\": true in the provider's needs\nb"
        );
        assert_eq!(
            rewritten(
                r#"$allow: fs: [{access: "read", path: "a: \"b\\"}] on its instance ($allow)"#
            ),
            r#""fs": [{"access":"read","path":"a: \"b\\"}] in the provider's needs"#
        );
    }

    #[test]
    fn a_test_server_stays_in_the_scenario() {
        let output = Denial::NotGranted("127.0.0.1:80".parse().unwrap()).to_string();
        let advice = for_author(&output).unwrap();
        assert_eq!(advice.output, output);
        assert!(advice.help.contains("add it to the provider's needs"));
        assert!(for_author("the name is taken").is_none());
    }
}

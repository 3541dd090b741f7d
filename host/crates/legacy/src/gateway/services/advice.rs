//! Tells the user how to move an unfamiliar provider's credential or certificate authority into its
//! grant.

use pravo_model::capability::Host;
use pravo_model::{Path, Value};
use serde_json::{Map, Value as Json, json};

use super::Instance;
use super::secrets::without_file_ending;
use crate::words::has_word;

/// `source` is the setting or variable, and `removal` says how to get rid of it.
pub(super) fn for_authority(
    instance: &Instance<'_>,
    source: &str,
    removal: &str,
    value: &str,
) -> String {
    let problem = format!(
        "{source} gives the provider a certificate authority of its own, so it would reject the \
         gateway's certificate"
    );
    let example = with_term(instance, "authority", file(instance, value, "ca.pem"));
    match subject(instance).and_then(|host| Some((host, host.terms().authority.as_ref()?))) {
        Some((host, granted)) => format!(
            "{problem}; {removal}. pravo verifies {host} with the authority of its grant, which \
             comes from {granted}"
        ),
        None => format!(
            "{problem}; {removal}, and put the file into the grant's authority, as in {example}"
        ),
    }
}

pub(super) fn for_setting(instance: &Instance<'_>, path: &Path) -> String {
    let (name, value) = (
        path.to_string(),
        instance.settings.config.get(path).unwrap_or(&Value::Null),
    );
    let text = value.as_str().unwrap_or_default();
    let (removal, credential) = match value {
        Value::Map(_) | Value::List(_) => (
            "remove that entry from it",
            credential(instance, "", json!({"env": "API_TOKEN"})),
        ),
        _ if text.contains("://") && text.contains('@') => (
            "remove the login from the URL",
            basic(json!({"env": "API_PASSWORD"})),
        ),
        _ if text.contains("://") => (
            "remove it from the URL",
            credential(instance, "", json!({"env": "API_TOKEN"})),
        ),
        _ if without_file_ending(&name).is_some() => (
            "remove the setting",
            credential(instance, &name, file(instance, text, "PATH")),
        ),
        _ => {
            let variable = if is_password(&name) {
                "API_PASSWORD"
            } else {
                "API_TOKEN"
            };
            (
                "set it to \"placeholder\"",
                credential(instance, &name, json!({"env": variable})),
            )
        }
    };
    let problem = format!("{path} holds a credential, which the provider must not see");
    match granted_credential(instance) {
        Some(granted) => format!(
            "{problem}; {removal}, since {granted}. If that belongs to another account, first give \
             this configuration a grant with its own credential, which for an alias is \
             $terraform: $allow: \"NAME.ALIAS\""
        ),
        None => format!(
            "{problem}; {removal}, and let pravo add the real one, as in {}",
            with_term(instance, "credential", credential)
        ),
    }
}

pub(super) fn for_variable(instance: &Instance<'_>, name: &str) -> String {
    let (value, words) = (
        instance.settings.variable(&[name]).unwrap_or_default(),
        name.to_lowercase(),
    );
    let names_file = without_file_ending(&words).is_some() || is_file(instance, &value);
    let (step, credential) = if names_file {
        (
            "",
            credential(instance, &words, file(instance, &value, "PATH")),
        )
    } else if value.contains(':') && (has_word(&words, "auth") || value.contains('@')) {
        (
            "move the password to a variable of its own, and ",
            basic(json!({"env": "API_PASSWORD"})),
        )
    } else {
        ("", credential(instance, &words, json!({"env": name})))
    };
    let example = with_term(instance, "credential", credential);
    let remedy = match granted_credential(instance) {
        Some(granted) => {
            format!("unset it, since {granted}. To use this one instead, {step}write {example}")
        }
        None => format!("{step}let pravo add it to the requests, as in {example}, or unset it"),
    };
    let holds = if names_file {
        "names a file with"
    } else {
        "holds"
    };
    format!(
        "the variable {name} {holds} a credential, which the provider must not see; {remedy}. If \
         it is no secret, pass it on with $allow: env: [{name:?}]"
    )
}

/// The host that an example is about: one with a credential, if there is any.
fn subject<'a>(instance: &Instance<'a>) -> Option<&'a Host> {
    instance
        .asked
        .net
        .iter()
        .filter(|host| !host.terms().tcp)
        .min_by_key(|host| !host.terms().has_credential())
}

fn granted_credential(instance: &Instance<'_>) -> Option<String> {
    subject(instance)
        .filter(|host| host.terms().has_credential())
        .map(|host| format!("pravo adds the credential of the grant for {host}"))
}

/// The kind of credential that the name of a setting or variable suggests. A header that the grant
/// has already is kept.
fn credential(instance: &Instance<'_>, name: &str, source: Json) -> Json {
    if is_password(name) {
        return basic(source);
    }
    if source.get("file").is_some() && has_word(name, "key") && !has_word(name, "api") {
        return json!({"tls": {"certificate": {"file": "client.pem"}, "key": source}});
    }
    match Json::Object(grant(instance)).pointer("/credential/header/name") {
        Some(header) => json!({"header": {"name": header, "value": source}}),
        None => json!({"bearer": source}),
    }
}

fn is_password(name: &str) -> bool {
    has_word(name, "pass passwd password pwd")
}

fn basic(password: Json) -> Json {
    Json::from_iter([(
        "basic",
        Json::from_iter([("user", "USER".into()), ("password", password)]),
    )])
}

fn is_file(instance: &Instance<'_>, value: &str) -> bool {
    instance
        .settings
        .path(value)
        .is_some_and(|path| path.is_file())
}

/// A value that names no file may be the secret itself, and is not shown.
fn file(instance: &Instance<'_>, value: &str, otherwise: &str) -> Json {
    json!({"file": if is_file(instance, value) { value } else { otherwise }})
}

fn grant(instance: &Instance<'_>) -> Map<String, Json> {
    match subject(instance).and_then(|host| serde_json::to_value(host).ok()) {
        Some(Json::Object(fields)) => fields,
        name => Map::from_iter([(
            "host".to_owned(),
            name.unwrap_or_else(|| "api.example.com".into()),
        )]),
    }
}

/// The instance's grant with one term set, and its other terms as they are.
fn with_term(instance: &Instance<'_>, name: &str, term: Json) -> String {
    let mut grant = grant(instance);
    grant.insert(name.to_owned(), term);
    format!(
        "$allow: net: [{{{}}}{}]",
        fields(&grant),
        if instance.asked.net.len() > 1 {
            ", …"
        } else {
            ""
        }
    )
}

/// The fields of a struct in CUE.
fn fields(entries: &Map<String, Json>) -> String {
    let field = |(name, value): (&String, &Json)| {
        let is_identifier = name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let label = if is_identifier {
            name.clone()
        } else {
            Json::from(name.as_str()).to_string()
        };
        match value {
            Json::Object(inner) if inner.len() == 1 => format!("{label}: {}", fields(inner)),
            Json::Object(inner) => format!("{label}: {{{}}}", fields(inner)),
            other => format!("{label}: {other}"),
        }
    };
    entries.iter().map(field).collect::<Vec<_>>().join(", ")
}

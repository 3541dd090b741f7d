//! Tells the user how to move an unfamiliar provider's credential or certificate authority into its
//! grant.

use pravo_model::capability::{DEFAULT_HEADER, Host, to_cue};
use pravo_model::{Path, Value};
use serde_json::{Map, Value as Json, json};

use super::ProviderInstance;

const IRREPLACEABLE: &str =
    "a placeholder cannot stand in for a file, a URL, a private key or a document";

/// The error message for a certificate authority that the provider is told to trust. `source` names
/// the setting or variable that has this `value`.
pub(super) fn for_authority(instance: &ProviderInstance<'_>, source: &str, value: &str) -> String {
    format!(
        "{source} gives the provider a certificate authority, but behind the gateway it is pravo \
         that verifies the server; make the same file the host's authority, as in {}",
        allow_with_term(
            instance,
            "authority",
            file_source(instance, value, "ca.pem")
        )
    )
}

/// The error message for a secret in the setting at `path`, if no grant gives it a placeholder and
/// pravo cannot propose one.
pub(super) fn for_setting(instance: &ProviderInstance<'_>, path: &Path) -> String {
    let name = path.to_string();
    let value = instance.settings.config.get(path).and_then(Value::as_str);
    let remedy = match granted_credential(instance) {
        _ if value.is_none_or(|text| !instance.is_replaceable(&name, text)) => {
            format!(
                "{IRREPLACEABLE}. If the service accepts a kind of credential that $allow \
                 supports, use that instead. Otherwise set $allow: gateway: false (for .tf files, \
                 in $terraform: $allow: PROVIDER), and then no list of hosts or requests restricts \
                 the provider"
            )
        }
        Some(granted) => format!(
            "set it to \"placeholder\", since {granted}, or use it instead with {}. If that \
             belongs to another account, first give this configuration an $allow with its own \
             credential, which for an alias is $terraform: $allow: \"NAME.ALIAS\"",
            binding(instance, "setting", &name)
        ),
        None => format!(
            "give it a placeholder with {}",
            binding(instance, "setting", &name)
        ),
    };
    format!("{path} holds a credential, which the provider must not see; {remedy}")
}

/// Like [`for_setting`], for a variable.
pub(super) fn for_variable(instance: &ProviderInstance<'_>, name: &str) -> String {
    let value = instance.settings.variable(&[name]).unwrap_or_default();
    let remedy = match granted_credential(instance) {
        _ if !instance.is_replaceable(name, &value) => {
            format!("{IRREPLACEABLE}. Unset it and give the host a credential in $allow")
        }
        Some(granted) => format!(
            "unset it, since {granted}. To use this one instead, write {}",
            binding(instance, "env", name)
        ),
        None => format!(
            "unset it, or give it a placeholder with {}",
            binding(instance, "env", name)
        ),
    };
    format!(
        "the environment variable {name} holds a credential, which the provider must not see; \
         {remedy}. If the provider may have it, pass it on with $allow: env: [{name:?}]"
    )
}

/// The instance's `$allow`, in CUE, with a placeholder for one more secret. `kind` is `env` or
/// `setting`, and `name` is the variable or the setting.
pub(crate) fn binding(instance: &ProviderInstance<'_>, kind: &str, name: &str) -> String {
    let places = example_host(instance).and_then(|host| host.terms().secret_places());
    let mut places = json!(places.cloned().unwrap_or_default());
    if let Some(Json::Object(names)) = places
        .as_object_mut()
        .map(|all| all.entry(kind).or_insert(json!({})))
    {
        names.insert(name.to_owned(), json!({"header": DEFAULT_HEADER}));
    }
    allow_with_term(instance, "credential", json!({"placeholder": places}))
}

/// The granted HTTP host that advice uses as its example. A host with a credential is preferred.
fn example_host<'a>(instance: &ProviderInstance<'a>) -> Option<&'a Host> {
    instance
        .asked
        .net
        .iter()
        .filter(|host| !host.terms().tcp)
        .min_by_key(|host| !host.terms().has_credential())
}

/// If the example host already has a credential other than placeholders, returns a clause that says
/// so.
fn granted_credential(instance: &ProviderInstance<'_>) -> Option<String> {
    example_host(instance)
        .filter(|host| host.terms().has_credential() && host.terms().secret_places().is_none())
        .map(|host| format!("pravo adds the credential that $allow has for {host}"))
}

/// The term `{file: …}` for `value`. A value that names no file may be the secret itself, so
/// `otherwise` is shown in its place.
fn file_source(instance: &ProviderInstance<'_>, value: &str, otherwise: &str) -> Json {
    json!({"file": if instance.is_file(value) { value } else { otherwise }})
}

/// The fields of the grant that advice extends: the example host, or else the server in the
/// settings, or else a dummy.
fn example_grant(instance: &ProviderInstance<'_>) -> Map<String, Json> {
    match example_host(instance)
        .cloned()
        .or_else(|| {
            instance
                .server()
                .map(|server| instance.template_for(&server).unwrap_or(server))
        })
        .and_then(|host| serde_json::to_value(host).ok())
    {
        Some(Json::Object(fields)) => fields,
        name => Map::from_iter([("host".to_owned(), name.unwrap_or_else(|| "HOST".into()))]),
    }
}

/// The instance's `$allow: net`, in CUE, with the term `name` added to the example grant.
fn allow_with_term(instance: &ProviderInstance<'_>, name: &str, term: Json) -> String {
    let mut grant = example_grant(instance);
    grant.insert(name.to_owned(), term);
    let others = instance
        .asked
        .net
        .iter()
        .filter(|host| Some(*host) != example_host(instance));
    let mut entries = vec![format!("{{{}}}", cue_fields(&grant))];
    entries.extend(others.map(to_cue));
    format!("$allow: net: [{}]", entries.join(", "))
}

/// Writes the fields of a struct in CUE, without the braces around them.
fn cue_fields(entries: &Map<String, Json>) -> String {
    let field = |(name, value): (&String, &Json)| {
        let is_identifier = name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let label = if is_identifier {
            name.clone()
        } else {
            Json::from(name.as_str()).to_string()
        };
        match value {
            Json::Object(inner) if inner.len() == 1 => format!("{label}: {}", cue_fields(inner)),
            Json::Object(inner) => format!("{label}: {{{}}}", cue_fields(inner)),
            other => format!("{label}: {other}"),
        }
    };
    entries.iter().map(field).collect::<Vec<_>>().join(", ")
}

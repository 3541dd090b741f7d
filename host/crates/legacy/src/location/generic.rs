//! The location of a provider that pravo does not know, from the words in the names of its
//! attributes and variables.

use std::collections::BTreeMap;

use pravo_model::schema::{Attribute, AttributeKind, Block};
use pravo_model::{Location, Name, Type, Value};
use pravo_secrets::classifier::is_connection_string;

use super::kubernetes::KubernetesClient;
use super::settings::{ProviderSettings, blocks, text};
use super::{digest, server};
use crate::confine::variable_prefix;
use crate::words::{has_word, is_among, is_secret_or_transient};

/// Words for the address of a server.
const SERVER: &str = "addr address addresses brokers dsn endpoint endpoints host hostname hosts \
                      server servers uri uris url urls";
/// Words for a part of a service.
const SCOPE: &str = "account cluster database datacenter dbname domain environment location \
                     namespace org organisation organization owner partition port project region \
                     site subaccount subdomain subscription team tenancy tenant workspace zone";
/// Words for a set of credentials, which each user names as they like.
const LOGIN: &str = "cloud context profile";
/// Words that make a name mean something else, as in `proxy_url` or `tls_server_name`.
const UNRELATED: &str = "agent allowed billing ca callback cert default delay dir email file \
                         forbidden header headers ignore impersonate insecure labels limit log \
                         max mode path proxy quota redirect retries retry service skip ssl tags \
                         timeout tls type use user username version webhook";

#[derive(Clone, Copy, PartialEq)]
enum SelectorRole {
    Server,
    Scope,
    Login,
}

/// An attribute that selects a location.
struct Selector {
    role: SelectorRole,
    is_sensitive: bool,
    values: Vec<String>,
}

/// Guesses the location of an unfamiliar provider from the names of its settings and variables.
/// Returns `None` if its schema has no setting that could select a location.
///
/// A selector is a setting whose name suggests a server, a part of a service or a login. The
/// `address` of the result must be the same on every machine, so logins and local paths go into
/// `login`. Locations are stored with objects, so a change to the keys or their values affects
/// existing states.
pub(super) fn location(
    package: &str,
    schema: &Block,
    settings: &ProviderSettings<'_>,
) -> Option<Location> {
    let mut selectors = BTreeMap::new();
    collect_selectors(
        "",
        &schema.attributes,
        std::slice::from_ref(settings.config),
        &mut selectors,
    );
    for (name, nested) in schema
        .blocks
        .iter()
        .filter(|(name, _)| *name != "provider_meta")
    {
        collect_block(
            name,
            &nested.block,
            blocks(settings.config.attribute(name)),
            &mut selectors,
        );
    }

    let cluster = cluster(schema, settings);
    if cluster.is_none() && selectors.is_empty() {
        return None;
    }
    add_variables(package, settings, &mut selectors);

    let mut location = cluster.unwrap_or_default();
    for (key, selector) in selectors
        .into_iter()
        .filter(|(_, selector)| !selector.values.is_empty())
    {
        let is_login = selector.role == SelectorRole::Login
            || selector.values.iter().any(|value| is_local(value));
        let value = selector.into_text();
        if is_login {
            location.login.insert(key, value);
        } else {
            location.address.insert(key, value);
        }
    }
    Some(location)
}

/// The Kubernetes cluster, if the schema has the settings of `hashicorp/kubernetes`. Many providers
/// have copied those, at the top level or as a block named `kubernetes`.
fn cluster(schema: &Block, settings: &ProviderSettings<'_>) -> Option<Location> {
    let nested = match schema
        .attributes
        .get("kubernetes")
        .map(|attribute| &attribute.kind)
    {
        Some(AttributeKind::Nested(_, attributes)) => Some(attributes),
        _ => schema
            .blocks
            .get("kubernetes")
            .map(|nested| &nested.block.attributes),
    };
    if is_kubernetes(&schema.attributes) {
        return Some(KubernetesClient::Kubernetes.location(settings));
    }
    nested
        .is_some_and(is_kubernetes)
        .then(|| KubernetesClient::Kubernetes.location(&settings.within("kubernetes")))
}

fn is_kubernetes(attributes: &BTreeMap<Name, Attribute>) -> bool {
    attributes.contains_key("config_path") && attributes.contains_key("config_context")
}

/// Calls [`collect_selectors`] for a block and for all blocks nested in it. `objects` are the
/// block's values, and `name` is its path with dots.
fn collect_block(
    name: &str,
    block: &Block,
    objects: &[Value],
    found: &mut BTreeMap<String, Selector>,
) {
    collect_selectors(&format!("{name}."), &block.attributes, objects, found);
    for (inner, nested) in &block.blocks {
        collect_block(
            &format!("{name}.{inner}"),
            &nested.block,
            &members(objects, inner),
            found,
        );
    }
}

/// Adds the `attributes` that select a location to `found`, with their values in all `objects`.
/// `prefix` is the path of the objects, with a final dot unless it is empty.
///
/// An attribute that is not set is added too, without values, so that `add_variables` can supply
/// it. The settings that select a Kubernetes cluster are skipped, because `cluster` resolves them.
fn collect_selectors(
    prefix: &str,
    attributes: &BTreeMap<Name, Attribute>,
    objects: &[Value],
    found: &mut BTreeMap<String, Selector>,
) {
    let is_cluster = is_kubernetes(attributes);
    for (name, attribute) in attributes
        .iter()
        .filter(|(name, _)| !(is_cluster && (name.starts_with("config_") || *name == "host")))
    {
        let key = format!("{prefix}{name}");
        match (&attribute.kind, role_of(&key)) {
            (AttributeKind::Nested(_, inner), _) => {
                collect_selectors(&format!("{key}."), inner, &members(objects, name), found)
            }
            _ if has_word(name, "header headers") => add_headers(&members(objects, name), found),
            (AttributeKind::Type(Type::Bool), _) | (_, None) => {}
            (AttributeKind::Type(_), Some(role)) => {
                let mut values = Vec::new();
                objects
                    .iter()
                    .for_each(|object| collect_texts(object.attribute(name), &mut values));
                let selector = Selector {
                    role,
                    is_sensitive: attribute.sensitive,
                    values: Vec::new(),
                };
                found
                    .entry(canonical(&key))
                    .or_insert(selector)
                    .values
                    .extend(values);
            }
        }
    }
}

/// Adds the headers that select a part of the service, such as `X-Tenant` or `X-Scope-OrgID`. Their
/// values are treated as sensitive.
fn add_headers(maps: &[Value], found: &mut BTreeMap<String, Selector>) {
    for (name, value) in maps
        .iter()
        .filter_map(Value::as_map)
        .flat_map(|entries| entries.iter())
    {
        let name = canonical(&name.replace('-', "_"));
        if name
            .split('_')
            .any(|word| is_among(word, SCOPE) || word == "orgid")
            && !is_secret_or_transient(&name)
        {
            found.insert(
                format!("header {name}"),
                Selector {
                    role: SelectorRole::Scope,
                    is_sensitive: true,
                    values: text(value).into_iter().collect(),
                },
            );
        }
    }
}

/// The nested objects that these objects have under one name.
fn members(objects: &[Value], name: &str) -> Vec<Value> {
    objects
        .iter()
        .flat_map(|object| blocks(object.attribute(name)))
        .cloned()
        .collect()
}

/// Adds the primitive values in `value` to `found`, except under keys that suggest a secret.
fn collect_texts(value: &Value, found: &mut Vec<String>) {
    match value {
        Value::List(elements) => elements
            .iter()
            .for_each(|element| collect_texts(element, found)),
        Value::Map(entries) => entries
            .iter()
            .filter(|(name, _)| !is_secret_or_transient(name))
            .for_each(|(_, entry)| collect_texts(entry, found)),
        plain => found.extend(text(plain)),
    }
}

/// Adds the values of the provider's variables to `selectors`.
///
/// A variable supplies the attribute that its name ends in, unless that attribute is set. For
/// example, `ACME_ORG` and `AC_ME_ORG` supply `organization`. A variable that has the provider's
/// prefix but matches no attribute counts under its own name.
fn add_variables(
    package: &str,
    settings: &ProviderSettings<'_>,
    selectors: &mut BTreeMap<String, Selector>,
) {
    let own = format!("{}_", variable_prefix(package));
    for name in settings.variable_names() {
        let unprefixed = name.strip_prefix(&own).map(canonical);
        let mut endings = name
            .match_indices('_')
            .filter_map(|(at, _)| name.get(at + 1..))
            .map(canonical);
        // The words before the suffix may change its meaning, as in `ACME_PROXY_URL`.
        let rest = name
            .split_once('_')
            .and_then(|(_, rest)| role_of(&canonical(rest)));
        let Some(key) =
            unprefixed.or_else(|| endings.find(|ending| selectors.contains_key(ending)))
        else {
            continue;
        };
        if let (Some(role), Some(value)) = (rest.and(role_of(&key)), settings.variable(&[name])) {
            let selector = selectors.entry(key).or_insert(Selector {
                role,
                is_sensitive: false,
                values: Vec::new(),
            });
            if selector.values.is_empty() {
                selector.values.push(value);
            }
        }
    }
}

/// Whether the name of a setting suggests that it holds the address of a server.
pub(crate) fn is_server_setting(name: &str) -> bool {
    role_of(name) == Some(SelectorRole::Server)
}

/// Which part of a location a setting selects, judging by the words in its name.
///
/// Returns `None` if the setting selects nothing. The last word other than `id`, `name` and `slug`
/// tells a server from a scope, so `server_port` is a scope and `project_url` is a server.
fn role_of(name: &str) -> Option<SelectorRole> {
    let last = name
        .rsplit(['_', '.'])
        .find(|word| !is_among(word, "id name slug"))
        .unwrap_or(name);
    // `service_url` and `default_region` select a location; `service_account` and `default_tags` do
    // not.
    let decides = is_among(last, SERVER) || is_among(last, "project region zone");
    let is_unrelated =
        |word: &str| is_among(word, UNRELATED) && !(decides && is_among(word, "default service"));
    if is_secret_or_transient(name) || name.split(['_', '.']).any(is_unrelated) {
        None
    } else if has_word(name, SERVER) && !is_among(last, SCOPE) || is_connection_string(name) {
        Some(SelectorRole::Server)
    } else if has_word(name, SCOPE) {
        Some(SelectorRole::Scope)
    } else {
        is_among(last, LOGIN).then_some(SelectorRole::Login)
    }
}

/// Normalises the name of a setting, so that the usual abbreviations compare equal, as do a nested
/// attribute and its variable.
pub(super) fn canonical(name: &str) -> String {
    let word = |word| match word {
        "addr" => "address",
        "hostname" => "host",
        "org" | "organisation" => "organization",
        "uri" => "url",
        other => other,
    };
    name.to_lowercase()
        .split(['_', '.'])
        .map(word)
        .collect::<Vec<_>>()
        .join("_")
}

/// Whether a value is the path of a file or a socket, which differs between machines.
fn is_local(value: &str) -> bool {
    ["/", "~/", "unix://", "file://", "npipe://"]
        .iter()
        .any(|start| value.starts_with(start))
}

impl Selector {
    /// The distinct, normalised values in one string, or its hash if they are sensitive.
    fn into_text(self) -> String {
        let mut values: Vec<String> = self
            .values
            .iter()
            .map(|value| normalised(self.role, value.trim()))
            .collect();
        values.sort();
        values.dedup();
        if self.is_sensitive {
            digest(&values.join(", "))
        } else {
            values.join(", ")
        }
    }
}

/// The URL of a server, in the spelling that the address of a location has.
pub(super) fn server_as_in_address(url: &str) -> String {
    normalised(SelectorRole::Server, url.trim())
}

/// Removes credentials and differences in spelling from a URL, a host or a connection string.
fn normalised(role: SelectorRole, value: &str) -> String {
    let is_pairs = value.split_once('=').is_some_and(|(key, _)| {
        key.chars()
            .all(|c| c.is_ascii_alphanumeric() || c == ' ' || c == '_')
    });
    if role == SelectorRole::Server && is_pairs {
        // A connection string: `host=db password=…` or `Server=db;Password=…`.
        let pairs = value
            .split(if value.contains(';') { ';' } else { ' ' })
            .filter_map(|pair| pair.split_once('='));
        let selects = |key: &str| {
            is_among(key, SERVER)
                || is_among(key, SCOPE)
                || key == "data source"
                || key == "initial catalog"
        };
        let kept = pairs
            .map(|(key, value)| (key.trim().to_lowercase(), value.trim()))
            .filter(|(key, _)| selects(key));
        kept.map(|(key, value)| format!("{key}={value}"))
            .collect::<Vec<_>>()
            .join(" ")
    } else if value.contains("://") || role == SelectorRole::Server && !is_local(value) {
        let url = server::url(value, "https");
        url.strip_prefix("https://")
            .map_or_else(|| url.clone(), str::to_owned)
    } else {
        value.to_owned()
    }
}

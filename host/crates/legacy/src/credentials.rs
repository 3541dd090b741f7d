//! Finds the credentials in a provider's configuration. Many providers do not mark them, so names
//! and values are considered too.

use std::collections::BTreeMap;

use pravo_model::schema::{Attribute, AttributeKind, Block, Nesting};
use pravo_model::{Name, Path, PathStep, Type, Value};
use pravo_secrets::classifier::{
    carries_credentials, has_password, is_connection_string, is_credential_setting,
};

/// How many elements of a list of blocks get paths when there is only a schema to go by.
const LISTED: u64 = 16;

/// The paths of the credentials in any configuration of a provider.
pub fn credentials(config: &Block) -> Vec<Path> {
    credentials_in_block(config, None)
}

/// The paths of the credentials in one configuration: also in long lists, in URLs with a password,
/// and in a command's arguments.
pub fn credentials_in(schema: &Block, config: &Value) -> Vec<Path> {
    let mut paths = credentials_in_block(schema, Some(config));
    paths.retain(|path| config.get(path).is_some_and(|value| !value.is_zero()));
    add_embedded(&Path::root(), config, &mut paths);
    paths
}

/// The paths of the credentials in a block. Without a `value`, only the schema is considered.
fn credentials_in_block(block: &Block, value: Option<&Value>) -> Vec<Path> {
    let mut paths = credentials_in_attributes(&block.attributes, value);
    for (name, nested) in &block.blocks {
        let member = value.map(|value| value.attribute(name));
        paths.extend(credentials_in_nested(
            name,
            nested.nesting,
            member,
            &|element| credentials_in_block(&nested.block, element),
        ));
    }
    paths
}

fn credentials_in_attributes(
    attributes: &BTreeMap<Name, Attribute>,
    value: Option<&Value>,
) -> Vec<Path> {
    let mut paths = Vec::new();
    for (name, attribute) in attributes {
        match &attribute.kind {
            _ if attribute.sensitive => paths.push(Path::attribute(name.clone())),
            AttributeKind::Type(kind) => {
                if is_credential(name, kind) {
                    paths.push(Path::attribute(name.clone()));
                }
            }
            AttributeKind::Nested(nesting, inner) => {
                paths.extend(credentials_in_nested(
                    name,
                    *nesting,
                    value.map(|value| value.attribute(name)),
                    &|element| credentials_in_attributes(inner, element),
                ));
            }
        }
    }
    paths
}

/// The paths of the credentials in the nested block or attribute `name`. `paths_in_element` returns
/// the paths within one of its elements. If the elements cannot be addressed, the result is the
/// path of the whole.
///
/// `value` is `None` if there is only a schema to go by. The length of a list is then not known, so
/// paths are returned for its first `LISTED` elements.
fn credentials_in_nested(
    name: &Name,
    nesting: Nesting,
    value: Option<&Value>,
    paths_in_element: &dyn Fn(Option<&Value>) -> Vec<Path>,
) -> Vec<Path> {
    let whole = Path::attribute(name.clone());
    let below = |above: Path, element| {
        paths_in_element(element)
            .into_iter()
            .map(move |path| Path([above.steps(), path.steps()].concat()))
    };
    match (nesting, value) {
        _ if carries_credentials(name) => vec![whole],
        (Nesting::Single | Nesting::Group, _) => below(whole, value).collect(),
        (Nesting::List | Nesting::Set, Some(Value::List(elements))) => (0..)
            .zip(elements)
            .flat_map(|(index, element)| below(whole.then(PathStep::Index(index)), Some(element)))
            .collect(),
        _ if paths_in_element(None).is_empty() => Vec::new(),
        (Nesting::List | Nesting::Set, None) => (0..LISTED)
            .flat_map(|index| below(whole.then(PathStep::Index(index)), None))
            .collect(),
        _ => vec![whole],
    }
}

/// Whether the name and the type of an attribute suggest a credential.
fn is_credential(name: &str, kind: &Type) -> bool {
    match kind {
        // A bare `key` is just as often the name of a tag.
        Type::String => {
            name != "key"
                && (is_credential_setting(name)
                    || is_connection_string(name)
                    || name == "config_file_content")
        }
        Type::Bool | Type::Number => false,
        _ => carries_credentials(name) || is_credential_setting(name),
    }
}

/// Adds the paths of the strings and lists whose values look like credentials.
fn add_embedded(path: &Path, value: &Value, found: &mut Vec<Path>) {
    let is_secret_flag = |word: &str| {
        word.starts_with("--") && is_credential_setting(word.split('=').next().unwrap_or(word))
    };
    match value {
        _ if found.contains(path) => {}
        Value::String(text) if has_password(text) => found.push(path.clone()),
        Value::List(elements)
            if elements
                .iter()
                .filter_map(Value::as_str)
                .any(|word| is_secret_flag(word) || has_password(word)) =>
        {
            found.push(path.clone());
        }
        Value::List(elements) => (0..).zip(elements).for_each(|(index, element)| {
            add_embedded(&path.then(PathStep::Index(index)), element, found)
        }),
        Value::Map(entries) => entries.iter().for_each(|(name, entry)| {
            add_embedded(&path.then(PathStep::Attribute(name.clone())), entry, found)
        }),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn schema() -> Block {
        let of = |kind| Attribute::new(AttributeKind::Type(kind));
        let texts = |names: &str| -> BTreeMap<Name, Attribute> {
            names
                .split(' ')
                .map(|name| (name.into(), of(Type::String)))
                .collect()
        };
        let nested =
            |nesting, attributes| Attribute::new(AttributeKind::Nested(nesting, attributes));
        let mut exec = texts("command");
        exec.extend([
            ("env".into(), of(Type::Map(Type::String.into()))),
            ("args".into(), of(Type::List(Type::String.into()))),
        ]);
        let mut cluster = texts("host token client_key cluster_ca_certificate");
        cluster.insert("exec".into(), nested(Nesting::Single, exec));
        let mut attributes =
            texts("address proxy_url secret_id key_pem key_file token_name key dsn");
        attributes.extend([
            ("kubernetes".into(), nested(Nesting::Single, cluster)),
            (
                "registries".into(),
                nested(Nesting::List, texts("url password")),
            ),
            ("headers".into(), nested(Nesting::List, texts("name value"))),
            (
                "marked".into(),
                Attribute {
                    sensitive: true,
                    ..of(Type::Number)
                },
            ),
            ("use_token".into(), of(Type::Bool)),
        ]);
        Block {
            attributes,
            ..Block::default()
        }
    }

    fn shown(paths: &[Path]) -> String {
        paths
            .iter()
            .map(Path::to_string)
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn a_schema_tells_credentials_at_any_depth() {
        let registries: Vec<String> = (0..LISTED)
            .map(|index| format!("registries[{index}].password"))
            .collect();
        let expected =
            "dsn headers key_pem kubernetes.client_key kubernetes.exec.env kubernetes.token marked";
        assert_eq!(
            shown(&credentials(&schema())),
            format!("{expected} {} secret_id", registries.join(" "))
        );
    }

    #[test]
    fn a_configuration_also_tells_those_in_urls_and_arguments() {
        let found = |config| {
            shown(&credentials_in(
                &schema(),
                &pravo_model::json::decode(&config, &schema().value_type()).unwrap(),
            ))
        };
        let mut registries = vec![json!({"url": "oci://example.com"}); 20];
        registries.push(json!({"url": "oci://me:pw@example.com", "password": "pw"}));
        let exec = json!({"args": ["get-token", "--client-secret", "s"]});
        assert_eq!(
            found(
                json!({"address": "https://a.example?api_key=k", "proxy_url": "http://t0ken@proxy", "registries": registries, "kubernetes": {"exec": exec}})
            ),
            "registries[20].password address kubernetes.exec.args proxy_url registries[20].url"
        );
        let exec = json!({"args": ["get-token", "--cluster-name", "a"], "env": {}});
        assert_eq!(
            found(
                json!({"address": "ssh://me@host", "headers": [], "kubernetes": {"exec": exec, "cluster_ca_certificate": "pem"}})
            ),
            ""
        );
    }
}

//! Writes the `resource` block of an imported object.

use pravo_hcl::syntax::is_identifier;
use pravo_model::schema::{AttributeKind, Block, Nesting};
use pravo_model::{Address, Name, Segment, Type, Value};

use crate::address::Quoted;
use crate::config::Resource;

/// What the engine has found for an object.
pub struct Arguments<'a> {
    /// Without secrets.
    pub config: &'a Value,
    /// The paths that the user has to supply, as CUE writes them.
    pub missing: &'a [String],
    /// The paths that are secret or cannot be read, but need no value while they are ignored.
    pub ignored: &'a [String],
}

/// Writes the `resource` block for an imported object. The text has yet to be indented.
pub fn resource_block(resource: &Resource, schema: &Block, arguments: &Arguments<'_>) -> String {
    let name = &resource.name;
    let provider = &resource.provider;
    let mut sections = Vec::new();
    if provider.alias.is_some() || name.type_name.split('_').next() != Some(&provider.local) {
        sections.push(format!("provider = {provider}\n"));
    }
    let missing = arguments.missing.iter().map(|path| {
        if schema.attributes.contains_key(path.as_str()) {
            format!("{path} = null # sensitive or unreadable: set it\n")
        } else {
            format!("# sensitive or unreadable: set {}\n", path.escape_debug())
        }
    });
    sections.push(missing.collect());
    sections.push(body(schema, arguments.config));

    let ty = schema.value_type();
    let mut ignored: Vec<_> = arguments
        .ignored
        .iter()
        .map(|path| traversal(path, &ty))
        .collect();
    ignored.dedup();
    if !ignored.is_empty() {
        sections.push(format!(
            "lifecycle {{\n# These are sensitive or unreadable. Set them before the object is replaced.\n\
             ignore_changes = [{}]\n}}\n",
            ignored.join(", ")
        ));
    }

    sections.retain(|section| !section.is_empty());
    let type_name = Quoted(&name.type_name);
    let name = Quoted(&name.name);
    format!(
        "resource {type_name} {name} {{\n{}}}\n",
        sections.join("\n")
    )
}

/// Writes the contents of a block: the attributes that are set, and then the nested blocks.
fn body(schema: &Block, config: &Value) -> String {
    let is_set = |name: &Name| !config.attribute(name).is_null();
    let attributes = schema.attributes.iter().filter(|(name, _)| is_set(name));
    let lines = attributes.map(|(name, attribute)| {
        format!(
            "{name} = {}\n",
            of_attribute(&attribute.kind, config.attribute(name))
        )
    });
    let mut sections = vec![lines.collect::<String>()];
    for (name, nested) in schema.blocks.iter().filter(|(name, _)| is_set(name)) {
        let block =
            |label: &str, one| format!("{name}{label} {{\n{}}}\n", body(&nested.block, one));
        match (nested.nesting, config.attribute(name)) {
            (Nesting::Map, Value::Map(entries)) => {
                let labelled = |(key, one): (&Name, _)| block(&format!(" {}", Quoted(key)), one);
                sections.extend(entries.iter().map(labelled));
            }
            (_, Value::List(elements)) => {
                sections.extend(elements.iter().map(|one| block("", one)))
            }
            (_, one) => sections.push(block("", one)),
        }
    }
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// Writes the value of an attribute. The optional parts of a nested attribute may be left out.
fn of_attribute(kind: &AttributeKind, value: &Value) -> String {
    let (nesting, attributes) = match kind {
        AttributeKind::Type(ty) => return expression(value, ty),
        AttributeKind::Nested(nesting, attributes) => (nesting, attributes),
    };
    let one = |value: &Value| match value {
        Value::Map(entries) => object(entries.iter().filter_map(|(name, part)| {
            Some((name, of_attribute(&attributes.get(name)?.kind, part)))
        })),
        _ => "null".to_owned(),
    };
    match (nesting, value) {
        (Nesting::Map, Value::Map(entries)) => {
            object(entries.iter().map(|(key, entry)| (key, one(entry))))
        }
        (_, Value::List(elements)) => list(elements.iter().map(one).collect()),
        _ => one(value),
    }
}

/// Writes `value` as an HCL expression. A value of an object type gets all of its attributes.
fn expression(value: &Value, ty: &Type) -> String {
    let part = |index: usize| match ty {
        Type::List(element) | Type::Set(element) | Type::Map(element) => element,
        Type::Tuple(types) => types.get(index).unwrap_or(&Type::Dynamic),
        _ => &Type::Dynamic,
    };
    match (value, ty) {
        (Value::Null | Value::Unknown, _) => "null".to_owned(),
        (Value::Bool(truth), _) => truth.to_string(),
        (Value::Number(number), _) => number.to_string(),
        (Value::String(text), _) => Quoted(text).to_string(),
        (Value::List(elements), _) => {
            let elements = elements.iter().enumerate();
            list(
                elements
                    .map(|(index, one)| expression(one, part(index)))
                    .collect(),
            )
        }
        (Value::Map(_), Type::Object(types)) => object(
            types
                .iter()
                .map(|(name, ty)| (name, expression(value.attribute(name), ty))),
        ),
        (Value::Map(entries), _) => object(
            entries
                .iter()
                .map(|(key, one)| (key, expression(one, part(0)))),
        ),
    }
}

fn list(elements: Vec<String>) -> String {
    if elements.iter().any(|element| element.contains('\n')) {
        format!("[\n{},\n]", elements.join(",\n"))
    } else {
        format!("[{}]", elements.join(", "))
    }
}

fn object<'a>(entries: impl Iterator<Item = (&'a Name, String)>) -> String {
    let lines: String = entries
        .map(|(key, text)| {
            // These would start a loop, or be read as a constant.
            if is_identifier(key) && !["for", "null", "true", "false"].contains(&key.as_str()) {
                format!("{key} = {text}\n")
            } else {
                format!("{} = {text}\n", Quoted(key))
            }
        })
        .collect();
    if lines.is_empty() {
        "{}".to_owned()
    } else {
        format!("{{\n{lines}}}")
    }
}

/// Converts a path as CUE writes it to an entry of `ignore_changes`. Such an entry cannot lead into
/// a set, so it ends there.
fn traversal(path: &str, mut ty: &Type) -> String {
    let segments = path.parse::<Address>().map(|address| address.segments());
    let mut text = String::new();
    for segment in segments.unwrap_or_default() {
        ty = match (segment, ty) {
            (Segment::Field(name), Type::Object(types)) => {
                text += &format!("{}{name}", if text.is_empty() { "" } else { "." });
                types.get(name.as_str()).unwrap_or(&Type::Dynamic)
            }
            (Segment::Field(key), Type::Map(element)) => {
                text += &format!("[{}]", Quoted(&key));
                element
            }
            (Segment::Index(index), Type::List(element)) => {
                text += &format!("[{index}]");
                element
            }
            _ => break,
        };
    }
    if text.is_empty() {
        text.extend(path.split(['.', '[']).next());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ignored_path_ends_at_a_set() {
        let object = |name: &str, ty| Type::Object([(name.into(), ty)].into());
        let secret = || object("secret", Type::String).into();
        for (ty, path, expected) in [
            (Type::List(secret()), "a[1].secret", "a[1].secret"),
            (Type::Set(secret()), "a[1].secret", "a"),
            (
                Type::Map(secret()),
                r#"a."x-y".secret"#,
                r#"a["x-y"].secret"#,
            ),
        ] {
            assert_eq!(traversal(path, &object("a", ty)), expected);
        }
    }
}

//! Finds the values that a schema marks as sensitive.

use std::collections::BTreeMap;

use pravo_model::schema::{Attribute, AttributeKind, Block, Nesting};
use pravo_model::{Name, Path, PathStep, Value};

/// Returns the paths in an object that its schema marks. The recursion is bounded, because the
/// decoders limit the depth of values and schemas.
pub fn marked(block: &Block, object: &Value) -> Vec<Path> {
    let mut found = Vec::new();
    in_block(block, object, &Path::root(), &mut found);
    found
}

/// Adds the sensitive paths in `object`, which is at the path `at` and has the schema `block`, to
/// `found`.
fn in_block(block: &Block, object: &Value, at: &Path, found: &mut Vec<Path>) {
    in_attributes(&block.attributes, object, at, found);
    for (name, nested) in &block.blocks {
        let at = at.then(PathStep::Attribute(name.clone()));
        for (step, element) in elements(nested.nesting, object.attribute(name)) {
            let at = step.map_or_else(|| at.clone(), |step| at.then(step));
            in_block(&nested.block, element, &at, found);
        }
    }
}

/// Like [`in_block`], for attributes. Write-only attributes count as sensitive.
fn in_attributes(
    attributes: &BTreeMap<Name, Attribute>,
    object: &Value,
    at: &Path,
    found: &mut Vec<Path>,
) {
    for (name, attribute) in attributes {
        let at = at.then(PathStep::Attribute(name.clone()));
        if attribute.sensitive || attribute.write_only {
            found.push(at);
        } else if let AttributeKind::Nested(nesting, inner) = &attribute.kind {
            for (step, element) in elements(*nesting, object.attribute(name)) {
                let at = step.map_or_else(|| at.clone(), |step| at.then(step));
                in_attributes(inner, element, &at, found);
            }
        }
    }
}

/// The objects in a nested block or attribute, each with its path step.
fn elements(nesting: Nesting, value: &Value) -> Vec<(Option<PathStep>, &Value)> {
    match (nesting, value) {
        (Nesting::Single | Nesting::Group, value) => vec![(None, value)],
        (_, Value::List(elements)) => {
            let index = |index: usize| u64::try_from(index).ok().map(PathStep::Index);
            elements
                .iter()
                .enumerate()
                .map(|(at, element)| (index(at), element))
                .collect()
        }
        (_, Value::Map(entries)) => entries
            .iter()
            .map(|(key, element)| (Some(PathStep::Key(key.clone())), element))
            .collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pravo_model::Type;

    fn attribute(kind: AttributeKind, sensitive: bool) -> Attribute {
        Attribute {
            optional: true,
            sensitive,
            ..Attribute::new(kind)
        }
    }

    #[test]
    fn marks_are_found_in_every_element() {
        let text = || AttributeKind::Type(Type::String);
        let inner = BTreeMap::from([
            ("open".into(), attribute(text(), false)),
            ("secret".into(), attribute(text(), true)),
        ]);
        let block = Block {
            attributes: BTreeMap::from([
                ("token".into(), attribute(text(), true)),
                (
                    "users".into(),
                    attribute(AttributeKind::Nested(Nesting::List, inner), false),
                ),
            ]),
            ..Block::default()
        };
        let user = || Value::object([("open", Value::from("o")), ("secret", Value::from("s"))]);
        let object = Value::object([("users", Value::List(vec![user(), user()]))]);
        let paths: Vec<String> = marked(&block, &object)
            .iter()
            .map(ToString::to_string)
            .collect();
        assert_eq!(paths, ["token", "users[0].secret", "users[1].secret"]);
    }
}

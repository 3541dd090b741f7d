//! Writes an example of a resource in CUE, from what its schema documents.

use std::collections::BTreeMap;

use pravo_model::json::plain;
use pravo_model::schema::{Attribute, AttributeDocs, AttributeKind, Block, BlockDocs, Nesting};
use pravo_model::{Name, Type, Value};

/// The lines of a resource that sets its required attributes, and those that have an example.
pub(super) fn resource(type_name: &str, block: &Block, docs: Option<&BlockDocs>) -> Vec<String> {
    let provider = type_name.split('_').next().unwrap_or(type_name);
    let mut example = Example {
        docs,
        lines: vec![format!("example: ${provider}.#Resource.{type_name} & {{")],
    };
    example.attributes(&block.attributes, "", 1);
    for (name, nested) in &block.blocks {
        if nested.min_items > 0 || example.has_example_below(name) {
            example.nested(name, nested.nesting, &nested.block.attributes, "", 1);
        }
    }
    example.lines.push("}".to_owned());
    example.lines
}

struct Example<'s> {
    docs: Option<&'s BlockDocs>,
    lines: Vec<String>,
}

impl Example<'_> {
    /// `prefix` has the names that lead to the attributes, each followed by a dot.
    fn attributes(&mut self, attributes: &BTreeMap<Name, Attribute>, prefix: &str, depth: usize) {
        for (name, attribute) in attributes {
            let path = format!("{prefix}{name}");
            let docs = self.docs.and_then(|docs| docs.get(&path));
            if let Some(given) = docs.and_then(|docs| plain::parse(docs.example.as_ref()?).ok()) {
                self.line(
                    depth,
                    &format!("{}: {}", label(name), plain::to_text(&given)),
                );
                continue;
            }

            match &attribute.kind {
                AttributeKind::Type(kind) if attribute.required => {
                    let value = made_up_value(kind, docs);
                    self.line(
                        depth,
                        &format!("{}: {}", label(name), plain::to_text(&value)),
                    );
                }
                AttributeKind::Nested(nesting, inner)
                    if attribute.required || self.has_example_below(&path) =>
                {
                    self.nested(name, *nesting, inner, prefix, depth);
                }
                _ => {}
            }
        }
    }

    /// Writes a struct, or a collection with one struct.
    fn nested(
        &mut self,
        name: &str,
        nesting: Nesting,
        attributes: &BTreeMap<Name, Attribute>,
        prefix: &str,
        depth: usize,
    ) {
        let (open, close) = match nesting {
            Nesting::Single | Nesting::Group => ("{", "}"),
            Nesting::List | Nesting::Set => ("[{", "}]"),
            Nesting::Map => ("example: {", "}"),
        };
        self.line(depth, &format!("{}: {open}", label(name)));
        self.attributes(attributes, &format!("{prefix}{name}."), depth + 1);
        self.line(depth, close);
    }

    fn has_example_below(&self, path: &str) -> bool {
        let prefix = format!("{path}.");
        let following = self
            .docs
            .into_iter()
            .flat_map(|docs| docs.range(prefix.clone()..));
        following
            .take_while(|(path, _)| path.starts_with(&prefix))
            .any(|(_, docs)| docs.example.is_some())
    }

    fn line(&mut self, depth: usize, text: &str) {
        self.lines.push(format!("{}{text}", "  ".repeat(depth)));
    }
}

/// The label of a field, which needs quotes unless it is an identifier.
fn label(name: &str) -> String {
    let is_identifier = name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    if is_identifier {
        name.to_owned()
    } else {
        plain::to_text(&name.into())
    }
}

/// A value of the type `kind` that is among the allowed values.
fn made_up_value(kind: &Type, docs: Option<&AttributeDocs>) -> Value {
    let allowed = docs.map(|docs| docs.allowed(kind)).unwrap_or_default();
    match kind {
        Type::List(element) | Type::Set(element) => Value::List(vec![made_up_value(element, docs)]),
        Type::Map(element) => Value::object([("example", made_up_value(element, docs))]),
        _ if let Some(choice) = allowed.choices.first() => choice.clone(),
        Type::Bool => Value::Bool(true),
        Type::Number => {
            let mut number = 1.into();
            if let Some(minimum) = allowed.minimum {
                number = minimum.max(number);
            }
            if let Some(maximum) = allowed.maximum {
                number = maximum.min(number);
            }
            Value::Number(number)
        }
        Type::String => "example".into(),
        Type::Tuple(elements) => Value::List(
            elements
                .iter()
                .map(|kind| made_up_value(kind, None))
                .collect(),
        ),
        Type::Object(_) | Type::Dynamic => Value::Map(Default::default()),
    }
}

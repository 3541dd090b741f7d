//! Converts a configuration to the types of its schema.
//!
//! Unconfigured attributes are absent at the top level and null below it, and sets are in canonical
//! order. The number of nested blocks is checked here, since neither CUE nor the provider checks
//! it.

use pravo_cue::Node;
use pravo_diag::{Diagnostic, codes};
use pravo_model::schema::{Attribute, AttributeKind, Block, NestedBlock, Nesting};
use pravo_model::{Address, Entries, Name, Path, PathStep, Type, Value};

use crate::evaluator::RootEvaluator;
use crate::names::qualified;
use crate::nodes;
use crate::tree::{Data, Field, Tree};

/// A value that does not fit the schema.
#[derive(Debug)]
pub(crate) struct Mismatch {
    pub(crate) node: Node,
    pub(crate) path: Path,
    pub(crate) expected: String,
    pub(crate) found: String,
}

type Typed<T = Value> = Result<T, Mismatch>;

impl Mismatch {
    fn new(node: Node, expected: impl ToString, found: impl ToString) -> Self {
        Self {
            node,
            path: Path::root(),
            expected: expected.to_string(),
            found: found.to_string(),
        }
    }

    fn within(mut self, step: PathStep) -> Self {
        self.path.0.insert(0, step);
        self
    }

    /// The error for a mismatch in the resource or instance at the node `owner`.
    pub(crate) fn diagnostic(
        &self,
        evaluator: &RootEvaluator,
        owner: Node,
        address: &Address,
    ) -> Diagnostic {
        let path = nodes::without_secret_keys(&evaluator.session, owner, &self.path);
        let path = qualified(address, &path);
        let summary = format!(
            "{path}: the provider expects {}, found {}",
            self.expected, self.found
        );
        Diagnostic::error(codes::SPECIFICATION_VALUE, summary)
            .with_path(path)
            .at_known(evaluator.value_span(self.node))
    }
}

/// The attributes and blocks of a body, or the first mismatch in each. Meta fields are skipped.
pub(crate) fn config(block: &Block, fields: Vec<Field>) -> Result<Value, Vec<Mismatch>> {
    let mut entries = Entries::new();
    let mut mismatches = Vec::new();
    for (name, tree) in fields
        .into_iter()
        .filter(|(name, _)| !name.starts_with('$'))
    {
        match member(block, &name, tree) {
            Ok(Value::Null) => {}
            Ok(value) => drop(entries.insert(name, value)),
            Err(mismatch) => mismatches.push(mismatch.within(PathStep::Attribute(name))),
        }
    }
    if mismatches.is_empty() {
        Ok(Value::Map(entries))
    } else {
        Err(mismatches)
    }
}

/// The value of an attribute or an argument. It is unknown as a whole if the presence of anything
/// in it is.
pub(crate) fn value(kind: &Type, tree: Tree) -> Typed {
    if tree
        .find(|tree| matches!(tree.data, Data::UnknownMembers))
        .is_some()
    {
        Ok(Value::Unknown)
    } else {
        typed(kind, tree)
    }
}

/// Converts a tree to a value of the type `kind`, or returns the first mismatch.
fn typed(kind: &Type, tree: Tree) -> Typed {
    match (kind, tree.data) {
        (Type::Dynamic, data)
        | (Type::String, data @ Data::String(_))
        | (Type::Bool, data @ Data::Bool(_))
        | (Type::Number, data @ Data::Number(_)) => Ok(Tree { data, ..tree }.into_value()),
        (Type::List(kind), Data::List(trees)) => {
            elements(trees, |tree| typed(kind, tree)).map(Value::List)
        }
        (Type::Set(kind), Data::List(trees)) => {
            elements(trees, |tree| typed(kind, tree)).map(Value::set)
        }
        (Type::Tuple(kinds), Data::List(trees)) if trees.len() == kinds.len() => {
            elements(kinds.iter().zip(trees), |(kind, tree)| typed(kind, tree)).map(Value::List)
        }
        (Type::Tuple(kinds), Data::List(trees)) => Err(Mismatch::new(
            tree.node,
            format!("a list of {} elements", kinds.len()),
            format!("one of {}", trees.len()),
        )),
        (Type::Map(kind), Data::Struct(fields)) => {
            entries(fields, |_, tree| typed(kind, tree)).map(Value::Map)
        }
        (Type::Object(kinds), data @ Data::Struct(_)) => object(
            Tree { data, ..tree },
            kinds.keys(),
            |name, tree| match kinds.get(name) {
                Some(kind) => typed(kind, tree),
                None => Err(Mismatch::new(
                    tree.node,
                    format!(
                        "one of the attributes {}",
                        kinds.keys().cloned().collect::<Vec<_>>().join(", ")
                    ),
                    name,
                )),
            },
        ),
        (kind, data) => null_or_unknown(Tree { data, ..tree }, kind),
    }
}

/// Converts the attribute or nested block `name` of a block.
fn member(block: &Block, name: &str, tree: Tree) -> Typed {
    match (block.attributes.get(name), block.blocks.get(name)) {
        (None, Some(nested)) => nested_block(nested, tree),
        (schema, _) => attribute(schema, name, tree),
    }
}

fn attribute(schema: Option<&Attribute>, name: &str, tree: Tree) -> Typed {
    match schema.map(|schema| &schema.kind) {
        Some(AttributeKind::Type(kind)) => value(kind, tree),
        Some(AttributeKind::Nested(nesting, inner)) => collection(*nesting, tree, |tree| {
            object(tree, inner.keys(), |name, tree| {
                attribute(inner.get(name), name, tree)
            })
        }),
        None => Err(Mismatch::new(tree.node, "an attribute of the type", name)),
    }
}

/// Converts a nested block, and checks the number of its elements. A struct stands for a list or
/// set of one element.
fn nested_block(nested: &NestedBlock, tree: Tree) -> Typed {
    let block = &nested.block;
    let node = tree.node;
    let element = |tree| {
        object(tree, block.attributes.keys(), |name, tree| {
            member(block, name, tree)
        })
        .map(|value| complete_blocks(block, value))
    };
    if matches!(
        (nested.nesting, &tree.data),
        (Nesting::List | Nesting::Set, Data::Struct(_))
    ) {
        return Ok(Value::List(vec![element(tree)?]));
    }
    let value = collection(nested.nesting, tree, element)?;
    match value.as_list().map(|elements| elements.len() as u64) {
        Some(count) if count < nested.min_items => Err(Mismatch::new(
            node,
            format!("at least {} elements", nested.min_items),
            count,
        )),
        Some(count) if nested.max_items > 0 && count > nested.max_items => Err(Mismatch::new(
            node,
            format!("at most {} elements", nested.max_items),
            count,
        )),
        _ => Ok(value),
    }
}

/// Fills in the nested blocks that an object does not configure. The plugin protocol requires
/// unconfigured nested blocks to be empty collections, not null.
fn complete_blocks(block: &Block, mut value: Value) -> Value {
    if let Value::Map(entries) = &mut value {
        for (name, nested) in &block.blocks {
            let entry = entries.entry(name.clone()).or_default();
            if entry.is_null() {
                *entry = absent_block(nested);
            }
        }
    }
    value
}

fn absent_block(nested: &NestedBlock) -> Value {
    match nested.nesting {
        Nesting::Single => Value::Null,
        Nesting::List | Nesting::Set => Value::List(Vec::new()),
        Nesting::Map => Value::Map(Entries::new()),
        Nesting::Group => {
            let nulls = nested
                .block
                .attributes
                .keys()
                .map(|name| (name.clone(), Value::Null))
                .collect();
            complete_blocks(&nested.block, Value::Map(nulls))
        }
    }
}

/// Converts a single object, or a list, set or map of them. `element` converts each object.
fn collection(nesting: Nesting, tree: Tree, element: impl Fn(Tree) -> Typed) -> Typed {
    match (nesting, tree.data) {
        (Nesting::Single | Nesting::Group, data) => element(Tree { data, ..tree }),
        (Nesting::List, Data::List(trees)) => elements(trees, element).map(Value::List),
        (Nesting::Set, Data::List(trees)) => elements(trees, element).map(Value::set),
        (Nesting::Map, Data::Struct(fields)) => {
            entries(fields, |_, tree| element(tree)).map(Value::Map)
        }
        (nesting, data) => null_or_unknown(
            Tree { data, ..tree },
            if nesting == Nesting::Map {
                "struct"
            } else {
                "list"
            },
        ),
    }
}

/// An object with all of `names`; those that are not set are null.
fn object<'a>(
    tree: Tree,
    names: impl Iterator<Item = &'a Name>,
    convert: impl Fn(&str, Tree) -> Typed,
) -> Typed {
    let Data::Struct(fields) = tree.data else {
        return null_or_unknown(tree, "struct");
    };
    let mut object: Entries = names.map(|name| (name.clone(), Value::Null)).collect();
    for (name, value) in entries(fields, convert)? {
        object.insert(name, value);
    }
    Ok(Value::Map(object))
}

fn entries(fields: Vec<Field>, convert: impl Fn(&str, Tree) -> Typed) -> Typed<Entries> {
    let entry = |(name, tree): Field| match convert(&name, tree) {
        Ok(value) => Ok((name, value)),
        Err(mismatch) => Err(mismatch.within(PathStep::Attribute(name))),
    };
    fields.into_iter().map(entry).collect()
}

fn elements<T>(
    items: impl IntoIterator<Item = T>,
    convert: impl Fn(T) -> Typed,
) -> Typed<Vec<Value>> {
    (0..)
        .zip(items)
        .map(|(index, item)| {
            convert(item).map_err(|mismatch| mismatch.within(PathStep::Index(index)))
        })
        .collect()
}

/// Converts a null or an unknown, which fit every type. Anything else is a mismatch with
/// `expected`.
fn null_or_unknown(tree: Tree, expected: impl ToString) -> Typed {
    if tree.is_null() || tree.is_unknown() {
        Ok(tree.into_value())
    } else {
        Err(Mismatch::new(tree.node, expected, tree.kind()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{self, block};

    fn convert(kind: &Type, text: &str) -> Result<Value, String> {
        value(kind, fixtures::tree(text).1)
            .map_err(|error| format!("{}: {}, not {}", error.path, error.expected, error.found))
    }

    fn server(text: &str) -> Result<Value, Vec<Mismatch>> {
        let mut rule = block(&["port number ?", "protocol string ?"]);
        rule.blocks.insert(
            "peer".into(),
            NestedBlock {
                nesting: Nesting::Set,
                block: Block::default(),
                min_items: 0,
                max_items: 0,
            },
        );
        let mut server = block(&["name string ?"]);
        server.attributes.insert(
            "disk".into(),
            Attribute::new(AttributeKind::Nested(
                Nesting::List,
                block(&["size string ?"]).attributes,
            )),
        );
        server.blocks.insert(
            "rule".into(),
            NestedBlock {
                nesting: Nesting::Set,
                block: rule,
                min_items: 1,
                max_items: 2,
            },
        );
        config(&server, fixtures::tree(text).1.into_fields())
    }

    #[test]
    fn sets_are_brought_into_canonical_order() {
        let value = convert(
            &Type::Set(Box::new(Type::String)),
            r#"["b", "a", "b", pet.id]"#,
        );
        assert_eq!(
            value,
            Ok(Value::List(vec![Value::Unknown, "a".into(), "b".into()]))
        );
    }

    #[test]
    fn objects_are_completed_and_closed() {
        let object = Type::Object([("a".into(), Type::String), ("b".into(), Type::Number)].into());
        assert_eq!(
            convert(&object, r#"a: "x""#),
            Ok(Value::object([("a", Value::from("x")), ("b", Value::Null)]))
        );
        assert_eq!(
            convert(&object, "c: null").unwrap_err(),
            "c: one of the attributes a, b, not c"
        );
    }

    #[test]
    fn uncertain_presence_makes_the_whole_unknown() {
        let map = Type::Map(Box::new(Type::Map(Box::new(Type::String))));
        assert_eq!(
            convert(&map, r#"{a: {(pet.id): "x"}, b: c: "d"}"#),
            Ok(Value::Unknown)
        );
        assert_eq!(
            convert(&map, "b: c: pet.id"),
            Ok(Value::object([(
                "b",
                Value::object([("c", Value::Unknown)])
            )]))
        );
    }

    #[test]
    fn a_wrong_type_is_found_where_it_is() {
        let kind = Type::List(Box::new(Type::Map(Box::new(Type::Number))));
        assert_eq!(
            convert(&kind, r#"[{}, {"x-y": "1"}]"#).unwrap_err(),
            r#"[1]."x-y": number, not string"#
        );
        assert!(convert(&Type::Tuple(vec![Type::Bool]), "[]").is_err());
    }

    #[test]
    fn nested_blocks_are_completed_and_sets_sorted() {
        let rule = |port: i64| {
            Value::object([
                ("port", Value::integer(port)),
                ("protocol", Value::Null),
                ("peer", Value::List(vec![])),
            ])
        };
        let value = server("{name: null, $from: null, rule: [{port: 2}, {port: 1}]}").unwrap();
        assert_eq!(
            value,
            Value::object([("rule", Value::List(vec![rule(1), rule(2)]))])
        );
    }

    #[test]
    fn the_number_of_blocks_is_checked() {
        assert_eq!(
            server("rule: []").unwrap_err()[0].expected,
            "at least 1 elements"
        );
        assert_eq!(
            server("rule: [{port: 1}, {port: 2}, {port: 3}]").unwrap_err()[0].expected,
            "at most 2 elements"
        );
        assert_eq!(
            server(r#"rule: [if pet.id == "" {port: 1}]"#).unwrap(),
            Value::object([("rule", Value::Unknown)])
        );
    }

    #[test]
    fn every_mismatch_is_reported_with_its_path() {
        let errors = server("{disk: [{size: true}], nam: null}").unwrap_err();
        assert_eq!(
            Vec::from_iter(errors.iter().map(|error| error.path.to_string())),
            ["disk[0].size", "nam"]
        );
    }
}

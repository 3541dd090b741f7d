//! Describes an expression by its value if it is a constant, and otherwise by its references.

use std::collections::BTreeMap;

use pravo_model::schema::{Block, NestedBlock, Nesting};
use pravo_model::{Type, Value};
use pravo_terraform::config::{Arguments, Constants, Expr};
use pravo_terraform::hcl::syntax::{Attribute, Body, Content, Expression, Reference, StepKind};
use pravo_terraform::hcl::value::Name;
use pravo_terraform::mount::block_labels;
use pravo_terraform::variables::literal;
use pravo_workspace::values::to_json;
use serde_json::{Value as Json, json};

use crate::exit::Failure;
use crate::terraform_mode::views::values::{normalized, plain, without_unset};

#[derive(Default)]
pub(super) struct Expressions(Constants);

impl Expressions {
    pub(super) fn of(&self, expression: &Expression) -> Result<Json, Failure> {
        let mut references = Vec::new();
        let value = self.value(expression, &mut references)?;
        Ok(description(&references, &value))
    }

    pub(super) fn by_name<'a>(
        &self,
        arguments: impl IntoIterator<Item = (&'a Name, &'a Expr)>,
    ) -> Result<Json, Failure> {
        let entry = |(name, value): (&Name, &Expr)| Ok((name.to_string(), self.of(value)?));
        arguments.into_iter().map(entry).collect()
    }

    pub(super) fn of_block(&self, arguments: &Arguments, schema: &Block) -> Result<Json, Failure> {
        let content = arguments.content(&|name| block_labels(schema, name));
        self.of_content(&*content.map_err(Failure::of)?, schema)
    }

    /// Describes the attributes and the nested blocks of a body. As in Terraform, `dynamic` blocks
    /// are left out.
    fn of_content(&self, content: &Content, schema: &Block) -> Result<Json, Failure> {
        let attributes = content.attributes.iter();
        let mut fields = self.by_name(attributes.map(|one| (&one.name.text, &one.value)))?;
        let mut written_as_blocks = BTreeMap::<_, Vec<_>>::new();
        for block in &content.blocks {
            let name = &*block.kind.text;
            let Some(NestedBlock {
                nesting,
                block: inner,
                ..
            }) = schema.blocks.get(name)
            else {
                written_as_blocks.entry(name).or_default().push(&block.body);
                continue;
            };
            let content = block.body.content(|name| block_labels(inner, name));
            let entry = self.of_content(&*content.map_err(Failure::of)?, inner)?;
            match (nesting, &mut fields[name], block.labels.first()) {
                (Nesting::List | Nesting::Set, Json::Array(entries), _) => entries.push(entry),
                (Nesting::List | Nesting::Set, field, _) => *field = json!([entry]),
                (Nesting::Map, field, Some(label)) => field[&*label.text] = entry,
                (_, field, _) => *field = entry,
            }
        }
        for (name, bodies) in written_as_blocks {
            if let Some(attribute) = schema.attributes.get(name) {
                fields[name] = self.of_objects(&bodies, &attribute.value_type())?;
            }
        }
        Ok(fields)
    }

    /// Describes an attribute that holds objects and is written as blocks. It counts as one
    /// expression.
    fn of_objects(&self, bodies: &[&Body], ty: &Type) -> Result<Json, Failure> {
        let mut references = Vec::new();
        let value = self.objects(bodies, &mut references)?;
        Ok(description(&references, &normalized(&value, ty)))
    }

    /// Converts the bodies of blocks to a list of objects, and adds what they refer to to
    /// `references`.
    fn objects(&self, bodies: &[&Body], references: &mut Vec<String>) -> Result<Value, Failure> {
        let mut objects = Vec::new();
        for body in bodies {
            let content = body.content(|_| None).map_err(Failure::of)?;
            let mut members = Vec::new();
            let mut nested = BTreeMap::<_, Vec<_>>::new();
            for Attribute { name, value } in &content.attributes {
                members.push((&*name.text, self.value(value, references)?));
            }
            for block in &content.blocks {
                nested
                    .entry(&*block.kind.text)
                    .or_default()
                    .push(&block.body);
            }
            for (name, bodies) in nested {
                members.push((name, self.objects(&bodies, references)?));
            }
            objects.push(Value::object(members));
        }
        Ok(Value::List(objects))
    }

    /// The value, which is unknown unless it is a constant. Adds what the expression refers to.
    fn value(
        &self,
        expression: &Expression,
        references: &mut Vec<String>,
    ) -> Result<Value, Failure> {
        references.extend(expression.references().iter().flat_map(with_prefixes));
        self.0
            .value(expression)
            .as_ref()
            .map_or(Ok(Value::Unknown), plain)
    }
}

fn description(references: &[String], value: &Value) -> Json {
    if references.is_empty() && value.is_wholly_known() {
        json!({"constant_value": to_json(value)})
    } else {
        without_unset(json!({"references": references}))
    }
}

/// The entries of a `depends_on`.
pub(super) fn traversals(list: Option<&Expr>) -> Vec<String> {
    let references = list.into_iter().flat_map(|list| list.references());
    references
        .map(|reference| text(&reference, reference.steps.len()))
        .collect()
}

/// A reference, followed by each shorter one down to the block that it starts at.
fn with_prefixes(reference: &Reference<'_>) -> Vec<String> {
    let shortest = match (reference.root, reference.steps) {
        ("self", _) => 0,
        ("data" | "ephemeral", _) => 2,
        // An output leads back to the instance of its module, and no further.
        ("module", [_, key, _, ..]) if matches!(key.kind, StepKind::Index(_)) => 2,
        _ => 1,
    };
    let lengths = (shortest..=reference.steps.len()).rev();
    lengths.map(|length| text(reference, length)).collect()
}

/// Formats a reference with only its first `length` steps.
fn text(reference: &Reference<'_>, length: usize) -> String {
    let steps = reference.steps.iter().take(length);
    let steps = steps.filter_map(|step| match &step.kind {
        StepKind::Attribute(name) => Some(format!(".{name}")),
        _ => Some(format!("[{}]", literal(step.key()?))),
    });
    format!("{}{}", reference.root, steps.collect::<String>())
}

#[cfg(test)]
mod tests {
    use pravo_diag::FileId;
    use pravo_model::schema::{self, AttributeKind};
    use pravo_terraform::hcl::syntax::parse;

    use super::*;

    #[test]
    fn an_attribute_that_is_written_as_blocks_is_one_expression() {
        let rule =
            Type::Object([("port".into(), Type::Number), ("to".into(), Type::String)].into());
        let rules = schema::Attribute::new(AttributeKind::Type(Type::Set(rule.into())));
        let schema = Block {
            attributes: [("a".into(), rules.clone()), ("b".into(), rules)].into(),
            ..Block::default()
        };
        let body = parse(
            FileId(0),
            "a { port = 1 }\na { to = x.y.id }\nb { port = 2 }\n",
        )
        .unwrap();
        let found = Expressions::default().of_content(&body.content(|_| None).unwrap(), &schema);
        let expected = json!({
            "a": {"references": ["x.y.id", "x.y"]},
            "b": {"constant_value": [{"port": 2, "to": null}]},
        });
        assert_eq!(found.unwrap(), expected);
    }
}

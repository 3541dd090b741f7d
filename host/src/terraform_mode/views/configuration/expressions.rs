//! Describes an expression by its value if it is a constant, and otherwise by its references.

use pravo_model::schema::{Block, Nesting};
use pravo_terraform::config::{Arguments, Constants, Expr};
use pravo_terraform::hcl::syntax::{Content, Expression, Reference, StepKind};
use pravo_terraform::hcl::value::Name;
use pravo_terraform::mount::block_labels;
use pravo_terraform::variables::literal;
use serde_json::{Value as Json, json};

use crate::exit::Failure;
use crate::terraform_mode::views::values::{constant, without_unset};

#[derive(Default)]
pub(super) struct Expressions(Constants);

impl Expressions {
    pub(super) fn of(&self, expression: &Expression) -> Result<Json, Failure> {
        let references = Vec::from_iter(expression.references().iter().flat_map(with_prefixes));
        if references.is_empty()
            && let Ok(value) = self.0.value(expression)
        {
            return Ok(json!({"constant_value": constant(&value)?}));
        }
        Ok(without_unset(json!({"references": references})))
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

    /// As in Terraform, `dynamic` blocks are left out.
    fn of_content(&self, content: &Content, schema: &Block) -> Result<Json, Failure> {
        let attributes = content.attributes.iter();
        let mut fields = self.by_name(attributes.map(|one| (&one.name.text, &one.value)))?;
        let without_blocks = Block::default();
        for block in &content.blocks {
            let name = &*block.kind.text;
            let (nesting, inner) = match schema.blocks.get(name) {
                Some(nested) => (nested.nesting, &nested.block),
                // An attribute that holds objects may be written as blocks.
                None if block.labels.is_empty() => (Nesting::List, &without_blocks),
                None => continue,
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
        Ok(fields)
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

fn text(reference: &Reference<'_>, length: usize) -> String {
    let steps = reference.steps.iter().take(length);
    let steps = steps.filter_map(|step| match &step.kind {
        StepKind::Attribute(name) => Some(format!(".{name}")),
        _ => Some(format!("[{}]", literal(step.key()?))),
    });
    format!("{}{}", reference.root, String::from_iter(steps))
}

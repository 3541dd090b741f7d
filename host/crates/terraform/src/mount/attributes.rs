//! Checks a reference to a resource against its block and its schema, without evaluating it.
//!
//! As in Terraform, the check ends at the first step that is not a literal. Modules rely on that,
//! as in `try(aws_instance.web[each.key].newer_attribute, null)`.

use pravo_diag::{Diagnostic, Span, codes};
use pravo_hcl::syntax::{Reference, Step};
use pravo_model::Type;
use pravo_model::schema::ResourceSchema;

use super::graph::NodeItem;
use super::references::{label, referenced_item};
use super::{Mount, Slot};
use crate::config::{Module, Repetition, Resource, suggestion};

fn error(span: Span, summary: String) -> Diagnostic {
    Diagnostic::error(codes::TERRAFORM_REFERENCE, summary).at(span, "")
}

/// Checks the attribute of `each` or `count`. Either may also be the iterator of a `dynamic` block.
pub(super) fn check_repetition(reference: &Reference<'_>) -> Result<(), Diagnostic> {
    let known = match (reference.root, reference.name(0)) {
        (_, None | Some("key" | "value")) | ("count", Some("index")) => return Ok(()),
        ("each", _) => "`key` and `value`",
        ("count", _) => "`index`",
        _ => return Ok(()),
    };
    Err(error(
        reference.span,
        format!("`{}` has only {known}", reference.root),
    ))
}

impl Mount {
    /// The schema of a resource's type. Returns `None` if the type is unknown, which the resource's
    /// own block reports.
    pub(super) fn schema_of(
        &self,
        module: &Module,
        resource: &Resource,
    ) -> Option<&ResourceSchema> {
        let package = Slot::of(module, &resource.provider)?.package;
        let name = &resource.name;
        self.setup
            .schemas
            .get(&package)?
            .get(name.kind, &name.type_name)
    }

    /// Checks that a reference to a resource has a key exactly if the block is repeated, and names
    /// attributes that exist. For a module, refuses a second key. Accepts any other reference.
    pub(super) fn check_attributes(
        &self,
        module: &Module,
        reference: &Reference<'_>,
    ) -> Result<(), Diagnostic> {
        if let ("module", [_, key, next, ..]) = (reference.root, reference.steps)
            && key.key().is_some()
            && next.key().is_some()
        {
            return Err(error(
                next.span,
                "an instance of a module takes no index".to_owned(),
            )
            .with_help("name its output with `.NAME`"));
        }

        let Ok((NodeItem::Objects(name), taken)) = referenced_item(module, reference) else {
            return Ok(());
        };
        let steps = reference.steps.get(taken..).unwrap_or_default();
        let Some((resource, (first, rest))) = module.resources.get(&name).zip(steps.split_first())
        else {
            return Ok(());
        };

        let needs_key = |argument: &str, example: &str| {
            error(
                first.span,
                format!("{name} has `{argument}`, so its attributes belong to its instances"),
            )
            .with_help(format!("choose an instance, as in {name}[{example}]"))
        };
        match (&resource.repetition, first.key()) {
            (Repetition::Count(_), None) => Err(needs_key("count", "0")),
            (Repetition::ForEach(_), None) => Err(needs_key("for_each", "\"KEY\"")),
            (Repetition::Single | Repetition::Enabled(_), Some(_)) => Err(error(
                first.span,
                format!("{name} has neither `count` nor `for_each`, so it takes no key"),
            )
            .with_help(format!("write {name}.ATTRIBUTE"))),
            (Repetition::Single | Repetition::Enabled(_), None) => {
                self.check_steps(module, resource, steps)
            }
            (_, Some(_)) => self.check_steps(module, resource, rest),
        }
    }

    /// Checks the steps that follow an instance of a resource.
    pub(super) fn check_steps(
        &self,
        module: &Module,
        resource: &Resource,
        steps: &[Step],
    ) -> Result<(), Diagnostic> {
        let Some(block) = self.schema_of(module, resource).map(|schema| &schema.block) else {
            return Ok(());
        };
        // Some types are very large, so the usual case does without building them.
        match steps {
            [] => return Ok(()),
            [only] if label(only).is_some_and(|name| block.attributes.contains_key(name)) => {
                return Ok(());
            }
            _ => {}
        }

        let whole = block.value_type();
        let mut ty = &whole;
        let mut owner = resource.name.type_name.to_string();
        for step in steps {
            let invalid = |what: &str| error(step.span, format!("{owner} {what}"));
            let is_index =
                step.key().is_some() && label(step).is_none_or(|key| key.parse::<usize>().is_ok());
            ty = match (ty, label(step)) {
                (Type::Dynamic | Type::Tuple(_), _) => return Ok(()),
                (Type::Object(attributes), Some(name)) => {
                    attributes.get(name).ok_or_else(|| {
                        invalid(&format!("has no attribute `{name}`")).with_help(suggestion(
                            name,
                            attributes.keys().map(|name| name.as_str()),
                        ))
                    })?
                }
                (Type::Object(_), None) => return Err(invalid("is an object, and takes no index")),
                (Type::Map(element), _) => element,
                (Type::List(element), _) if is_index => element,
                (Type::List(_), _) => {
                    return Err(invalid("is a list")
                        .with_help("choose an element with [0], or all with [*]"));
                }
                (Type::Set(_), _) => {
                    return Err(invalid("is a set, whose elements have no keys")
                        .with_help("use [*], `one` or a `for` expression"));
                }
                _ => return Err(invalid("has neither attributes nor elements")),
            };
            if let Some(name) = step.name() {
                owner = format!("{owner}.{name}");
            }
        }
        Ok(())
    }
}

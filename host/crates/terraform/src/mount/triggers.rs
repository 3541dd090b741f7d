//! `replace_triggered_by`.

use pravo_diag::Diagnostic;
use pravo_hcl::syntax::{Expression, Step, StepKind};
use pravo_model::front_end::ReplaceTrigger;
use pravo_model::{Address, Path, PathStep};

use super::evaluation::Names;
use super::graph::Item;
use super::references;
use crate::address::Key;
use crate::config::Repetition;

fn invalid(at: pravo_diag::Span, summary: impl Into<String>) -> Diagnostic {
    Diagnostic::error("terraform.lifecycle", summary).at(at, "")
}

impl Names<'_> {
    pub(super) fn triggers(
        &self,
        list: Option<&Expression>,
        resource: &Address,
    ) -> Result<Vec<ReplaceTrigger>, Diagnostic> {
        let mut triggers = Vec::new();
        for entry in list.and_then(Expression::as_list).into_iter().flatten() {
            let (sources, attribute) = self.trigger(entry)?;
            triggers.extend(
                sources
                    .into_iter()
                    .map(|source| ReplaceTrigger::new(resource.clone(), source, attribute.clone())),
            );
        }
        Ok(triggers)
    }

    /// The instances that an entry names, and the attribute.
    fn trigger(&self, entry: &Expression) -> Result<(Vec<Address>, Path), Diagnostic> {
        let not_a_resource = || {
            invalid(
                entry.span,
                "an entry of `replace_triggered_by` must refer to a managed resource or to its \
                 attribute",
            )
        };
        let (reference, rest) = entry.as_traversal().ok_or_else(not_a_resource)?;
        let module = &self.module().tree.module;
        let (Item::Objects(name), taken) = references::item(module, &reference)? else {
            return Err(not_a_resource());
        };
        let is_single = module
            .resources
            .get(&name)
            .is_some_and(|source| matches!(source.repetition, Repetition::Single));
        let mut keys = reference
            .steps
            .iter()
            .skip(taken)
            .chain(rest)
            .map(|step| self.key(step));

        let Some(block) = self.find(Item::Resource(name.clone())) else {
            return Err(not_a_resource());
        };
        // A plan reports a block whose instances are unknown.
        let Some(repeats) = self.mount.expansions.get(&block) else {
            return Ok(Default::default());
        };
        let mut sources = self.mount.objects.emitted(block);
        if !is_single && let Some(key) = keys.next().transpose()? {
            let index = repeats.binary_search_by(|repeat| repeat.key.as_ref().cmp(&Some(&key)));
            sources = index
                .ok()
                .and_then(|index| sources.get(index..=index))
                .ok_or_else(|| invalid(entry.span, format!("there is no {name}{key}")))?;
        }
        let step = |key: Key| match key {
            Key::Index(index) => PathStep::Index(index),
            Key::Name(name) => PathStep::Attribute(name.as_ref().into()),
        };
        let attribute = Path(keys.map(|key| key.map(step)).collect::<Result<_, _>>()?);
        if let Some(PathStep::Attribute(first)) = attribute.steps().first()
            && self.mount.objects.lacks_attribute(block, &name, first)
        {
            return Err(invalid(
                entry.span,
                format!("{name} has no attribute `{first}`"),
            ));
        }
        Ok((
            sources
                .iter()
                .map(|source| source.address.clone())
                .collect(),
            attribute,
        ))
    }

    /// The name or the index in a step of an address.
    pub(super) fn key(&self, step: &Step) -> Result<Key, Diagnostic> {
        let value = match &step.kind {
            StepKind::Attribute(name) => return Ok(Key::Name(name.clone())),
            StepKind::Index(index) => self.value(index)?,
            StepKind::Splat(_) => {
                return Err(invalid(step.span, "a splat is not allowed in an address"));
            }
        };
        let index = || {
            Some(Key::Index(
                u64::try_from(value.as_number()?.to_i64()?).ok()?,
            ))
        };
        let key = value
            .as_str()
            .map(|name| Key::Name(name.into()))
            .or_else(index)
            .filter(|_| !value.marks().any());
        key.ok_or_else(|| {
            invalid(
                step.span,
                "a key in an address must be a string or a whole number that is known when \
                 planning, and not sensitive",
            )
        })
    }
}

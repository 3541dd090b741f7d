//! Finds references to what is not declared, even in expressions that will never be evaluated.

use pravo_diag::Diagnostic;
use pravo_hcl::syntax::{Content, Expression, ExpressionKind, Reference};

use super::walk::MAXIMUM_ERRORS;
use crate::config::{Arguments, Condition, Expr, ImportKey, Module, Repetition, Resource};
use crate::mount::check_reference;

type Checked = Result<(), Diagnostic>;

/// At most one error for each block.
pub(super) fn undeclared(module: &Module) -> Vec<Diagnostic> {
    check_all(module, &|reference| check_reference(module, reference))
}

/// Calls `check` with the references to blocks, and returns the first error of each block.
pub(crate) fn check_all(
    module: &Module,
    check: &dyn Fn(&Reference<'_>) -> Checked,
) -> Vec<Diagnostic> {
    let names = &ReferenceChecker {
        check,
        bound: vec!["path", "terraform", "tofu"],
    };

    let variables = module
        .variables
        .values()
        .map(|variable| names.conditions(&variable.validations));
    let locals = module
        .locals
        .values()
        .map(|local| names.all([&local.value]));
    let outputs = module.outputs.values().map(|output| {
        names.all([&output.value].into_iter().chain(&output.depends_on))?;
        names.conditions(&output.preconditions)
    });
    let providers = module
        .providers
        .values()
        .map(|provider| names.arguments(&provider.arguments));
    let resources = module
        .resources
        .values()
        .map(|resource| names.resource(resource));
    let calls = module.calls.values().map(|call| {
        names.all(
            call.depends_on
                .iter()
                .chain(&call.version)
                .chain([&call.source]),
        )?;
        names
            .repeated(&call.repetition)?
            .all(call.arguments.values().map(|argument| &argument.value))
    });
    let checks = module
        .checks
        .values()
        .map(|check| names.conditions(&check.assertions));
    let imports = module.imports.iter().map(|import| {
        let names = names.repeated(
            &import
                .for_each
                .clone()
                .map_or(Repetition::Single, Repetition::ForEach),
        )?;
        let (ImportKey::Id(key) | ImportKey::Identity(key)) = &import.key;
        names.all([key])?;
        // The first reference is the target, which may be in another module.
        import
            .to
            .references()
            .iter()
            .skip(1)
            .try_for_each(|reference| names.reference(reference))
    });

    let all = variables
        .chain(locals)
        .chain(outputs)
        .chain(providers)
        .chain(resources)
        .chain(calls)
        .chain(checks)
        .chain(imports);
    all.filter_map(Result::err).take(MAXIMUM_ERRORS).collect()
}

struct ReferenceChecker<'a> {
    check: &'a dyn Fn(&Reference<'_>) -> Checked,
    /// The names that no block declares.
    bound: Vec<&'a str>,
}

impl<'a> ReferenceChecker<'a> {
    fn with<'b>(&self, name: Option<&'b str>) -> ReferenceChecker<'b>
    where
        'a: 'b,
    {
        ReferenceChecker {
            check: self.check,
            bound: self.bound.iter().copied().chain(name).collect(),
        }
    }

    fn reference(&self, reference: &Reference<'_>) -> Checked {
        if self.bound.contains(&reference.root) {
            Ok(())
        } else {
            (self.check)(reference)
        }
    }

    fn all<'e>(&self, expressions: impl IntoIterator<Item = &'e Expr>) -> Checked {
        expressions
            .into_iter()
            .flat_map(|expression| expression.references())
            .try_for_each(|reference| self.reference(&reference))
    }

    fn conditions(&self, conditions: &[Condition]) -> Checked {
        self.all(
            conditions
                .iter()
                .flat_map(|condition| [&condition.condition, &condition.message]),
        )
    }

    /// Checks `count` or `for_each`, and returns the names for the rest of the block.
    fn repeated(&self, repetition: &Repetition) -> Result<Self, Diagnostic> {
        match repetition {
            Repetition::Single => Ok(self.with(None)),
            Repetition::Enabled(enabled) => self.all([enabled]).map(|()| self.with(None)),
            Repetition::Count(count) => self.all([count]).map(|()| self.with(Some("count"))),
            Repetition::ForEach(each) => self.all([each]).map(|()| self.with(Some("each"))),
        }
    }

    fn resource(
        &self,
        Resource {
            repetition,
            depends_on,
            arguments,
            lifecycle,
            provisioners,
            ..
        }: &Resource,
    ) -> Checked {
        self.all(depends_on)?;
        let names = self.repeated(repetition)?;
        names.arguments(arguments)?;
        let triggers = lifecycle
            .replace_triggered_by
            .iter()
            .flat_map(|list| list.as_list())
            .flatten();
        let sources = triggers
            .filter_map(Expression::as_traversal)
            .map(|(reference, _)| reference);
        let keys = lifecycle
            .replace_triggered_by
            .iter()
            .flat_map(|list| list.references());
        for mut reference in sources.chain(keys) {
            // As in Terraform, only a plan looks at the attribute of a trigger.
            let has_mode = ["data", "ephemeral", "resource"].contains(&reference.root);
            let length = if has_mode { 2 } else { 1 };
            reference.steps = reference.steps.get(..length).unwrap_or(reference.steps);
            names.reference(&reference)?;
        }
        names.conditions(&lifecycle.preconditions)?;
        let names = names.with(Some("self"));
        names.all(provisioners.iter().flat_map(|one| one.arguments.values()))?;
        names.conditions(&lifecycle.postconditions)
    }

    fn arguments(&self, arguments: &Arguments) -> Checked {
        self.content(&*arguments.content(&|_| None)?)
    }

    fn content(&self, content: &Content) -> Checked {
        self.all(
            content
                .attributes
                .iter()
                .map(|attribute| &attribute.value)
                .filter(|value| !may_be_block(value)),
        )?;
        content.blocks.iter().try_for_each(|block| {
            let inside = block.body.content(|_| None)?;
            match block.labels.first() {
                Some(generated) if &*block.kind.text == "dynamic" => {
                    self.dynamic(&generated.text, &inside)
                }
                _ => self.content(&inside),
            }
        })
    }

    fn dynamic(&self, generated: &str, content: &Content) -> Checked {
        let setting = |name: &str| {
            content
                .attributes
                .iter()
                .find(|attribute| *attribute.name.text == *name)
                .map(|attribute| &attribute.value)
        };
        self.all(setting("for_each"))?;
        let names = self.with(Some(
            setting("iterator")
                .and_then(|iterator| iterator.as_keyword())
                .unwrap_or(generated),
        ));
        names.all(setting("labels"))?;
        content
            .blocks
            .iter()
            .try_for_each(|block| names.content(&*block.body.content(|_| None)?))
    }
}

/// Whether `value` is a JSON object, or a list with one. Only a schema can tell whether such an
/// object is a block, which may have iterators and comments.
fn may_be_block(value: &Expression) -> bool {
    value
        .as_list()
        .unwrap_or(std::slice::from_ref(value))
        .iter()
        .any(|value| matches!(value.kind, ExpressionKind::JsonObject(_)))
}

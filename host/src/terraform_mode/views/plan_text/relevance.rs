//! Finds the drift that may have affected a plan, which is the only drift that Terraform shows.
//!
//! An attribute is relevant if the code of a changed resource or output refers to it, directly or
//! through local values, variables, module outputs and the arguments of other resources.

use std::collections::{HashMap, HashSet};

use pravo_model::Value;
use pravo_model::specification::Kind;
use pravo_terraform::address::{InstancePath, Key, ResourceName};
use pravo_terraform::config::{Expr, Repetition};
use pravo_terraform::hcl::syntax::{Content, Reference, StepKind};
use pravo_terraform::hcl::value::Name;
use pravo_terraform::tree::Tree;

/// The names of the calls that lead to a module. The instances of a module are not told apart.
type CallPath = Vec<Name>;

/// A step of a reference, such as `.id` or `[0]`.
type ReferenceStep = Key;

/// The attributes of resources that the changes in a plan refer to.
pub(super) struct RelevantAttributes<'a> {
    project: &'a Tree,
    /// For each resource, the steps that follow its name in each reference.
    references: HashMap<(CallPath, ResourceName), HashSet<Vec<ReferenceStep>>>,
    pending: Vec<PendingExpression>,
    /// The expressions that have been queued, by module and by their address in memory.
    seen: HashMap<(CallPath, usize), Expr>,
}

struct PendingExpression {
    module: CallPath,
    expression: Expr,
    /// The `count` or `for_each` of the enclosing block, which `count` and `each` lead to.
    repetition: Option<Expr>,
}

impl<'a> RelevantAttributes<'a> {
    /// Follows the references of the resources and the root outputs that a plan changes.
    pub(super) fn of<'p>(
        project: &'a Tree,
        resources: impl Iterator<Item = &'p InstancePath>,
        outputs: impl Iterator<Item = &'p str>,
    ) -> Self {
        let mut relevant = Self {
            project,
            references: HashMap::new(),
            pending: Vec::new(),
            seen: HashMap::new(),
        };

        let blocks: HashSet<_> = resources.map(block_of).collect();
        for (module, resource) in blocks {
            relevant.queue_arguments(&module, &resource, None);
        }
        for output in outputs.filter_map(|name| project.module.outputs.get(name)) {
            relevant.queue(&[], &output.value, &Repetition::Single);
        }

        while let Some(pending) = relevant.pending.pop() {
            for reference in pending.expression.references() {
                relevant.follow(&pending, &reference);
            }
        }
        relevant
    }

    /// The object as it would be if only its relevant attributes had drifted.
    pub(super) fn drifted_object(
        &self,
        path: &InstancePath,
        before: &Value,
        after: &Value,
    ) -> Value {
        let references = self.references.get(&block_of(path)).into_iter().flatten();
        let paths: Vec<&[ReferenceStep]> = references
            .filter_map(|steps| steps.strip_prefix(path.key.as_slice()))
            .collect();
        with_parts_of(before, after, &paths)
    }

    fn follow(&mut self, from: &PendingExpression, reference: &Reference<'_>) -> Option<()> {
        let module = from.module.as_slice();
        let tree = module_at(self.project, module)?;
        let steps = literal_steps(reference);
        let name = |index: usize| match steps.get(index) {
            Some(Key::Name(name)) => Some(name.clone()),
            _ => None,
        };

        match reference.root {
            "count" | "each" => self.queue(module, from.repetition.as_ref()?, &Repetition::Single),
            "local" => {
                let local = tree.module.locals.get(&name(0)?)?;
                self.queue(module, &local.value, &Repetition::Single);
            }
            "var" => {
                let (call, caller) = module.split_last()?;
                let call = module_at(self.project, caller)?.module.calls.get(call)?;
                self.queue(
                    caller,
                    &call.arguments.get(&name(0)?)?.value,
                    &call.repetition,
                );
            }
            "module" => {
                let call = name(0)?;
                let has_keys = tree.module.calls.get(&call)?.repetition.has_keys();
                let wanted = name(if has_keys { 2 } else { 1 });
                let child = [module, std::slice::from_ref(&call)].concat();
                for output in tree.children.get(&call)?.module.outputs.values() {
                    if wanted.as_ref().is_none_or(|name| *name == output.name) {
                        self.queue(&child, &output.value, &Repetition::Single);
                    }
                }
            }
            "data" => {
                let resource = ResourceName {
                    kind: Kind::Data,
                    type_name: name(0)?,
                    name: name(1)?,
                };
                self.add_reference(module, resource, steps.get(2..)?);
            }
            type_name => {
                let resource = ResourceName {
                    kind: Kind::Resource,
                    type_name: type_name.into(),
                    name: name(0)?,
                };
                self.add_reference(module, resource, steps.get(1..)?);
            }
        }
        Some(())
    }

    /// Notes a reference to a resource, and queues the argument that the reference reads.
    fn add_reference(&mut self, module: &[Name], resource: ResourceName, steps: &[ReferenceStep]) {
        let block =
            module_at(self.project, module).and_then(|tree| tree.module.resources.get(&resource));
        let Some(block) = block else { return };

        let attribute = match steps.get(usize::from(block.repetition.has_keys())) {
            Some(Key::Name(name)) => Some(&**name),
            _ => None,
        };
        let known = self.references.entry((module.to_vec(), resource));
        if known.or_default().insert(steps.to_vec()) {
            self.queue_arguments(module, &block.name, attribute);
        }
    }

    /// Queues the expressions in one argument of a resource, or in all of them.
    fn queue_arguments(&mut self, module: &[Name], resource: &ResourceName, only: Option<&str>) {
        if let Some(tree) = module_at(self.project, module)
            && let Some(block) = tree.module.resources.get(resource)
            && let Ok(content) = block.arguments.content(&|_| None)
        {
            for expression in expressions_in(&content, only) {
                self.queue(module, &expression, &block.repetition);
            }
        }
    }

    fn queue(&mut self, module: &[Name], expression: &Expr, repetition: &Repetition) {
        // `seen` keeps each expression alive, so that no other can get its address.
        let key = (module.to_vec(), Expr::as_ptr(expression).addr());
        if self.seen.insert(key, expression.clone()).is_some() {
            return;
        }
        let repetition = match repetition {
            Repetition::Count(keys) | Repetition::ForEach(keys) => Some(keys.clone()),
            Repetition::Single | Repetition::Enabled(_) => None,
        };
        self.pending.push(PendingExpression {
            module: module.to_vec(),
            expression: expression.clone(),
            repetition,
        });
    }
}

/// The module and the block that declare an instance.
pub(super) fn block_of(path: &InstancePath) -> (CallPath, ResourceName) {
    let calls = path.module.0.iter().map(|(call, _)| call.clone());
    (calls.collect(), path.resource.clone())
}

pub(super) fn module_at<'t>(project: &'t Tree, calls: &[Name]) -> Option<&'t Tree> {
    calls.iter().try_fold(project, |tree, call| {
        tree.children.get(call).map(|child| &**child)
    })
}

/// The steps of a reference up to the first that is computed.
fn literal_steps(reference: &Reference<'_>) -> Vec<ReferenceStep> {
    let steps = reference.steps.iter().map_while(|step| {
        if let StepKind::Attribute(name) = &step.kind {
            return Some(Key::Name(name.clone()));
        }
        Key::of(step.key()?)
    });
    steps.collect()
}

/// The expressions in a body and its nested blocks. With `only`, just those of that argument.
fn expressions_in(content: &Content, only: Option<&str>) -> Vec<Expr> {
    let is_wanted = |name: &str| only.is_none_or(|only| only == name);

    let mut expressions = Vec::new();
    for attribute in &content.attributes {
        if is_wanted(&attribute.name.text) {
            expressions.push(attribute.value.clone());
        }
    }
    for block in &content.blocks {
        let name = match block.labels.first() {
            Some(label) if &*block.kind.text == "dynamic" => label,
            _ => &block.kind,
        };
        if is_wanted(&name.text)
            && let Ok(inner) = block.body.content(|_| None)
        {
            expressions.extend(expressions_in(&inner, None));
        }
    }
    expressions
}

/// `before`, with the parts at the `paths` taken from `after`. A list is taken as a whole.
fn with_parts_of(before: &Value, after: &Value, paths: &[&[ReferenceStep]]) -> Value {
    if paths.is_empty() {
        return before.clone();
    }
    let Some(old_members) = before.as_map() else {
        return after.clone();
    };
    if paths.iter().any(|path| path.is_empty()) {
        return after.clone();
    }

    let mut members = old_members.clone();
    let new_members = after.as_map().into_iter().flatten();
    for (name, _) in old_members.iter().chain(new_members) {
        let step = [Key::Name(name.as_str().into())];
        let below: Vec<_> = paths
            .iter()
            .filter_map(|path| path.strip_prefix(&step))
            .collect();
        if below.is_empty() {
            continue;
        }
        match with_parts_of(before.attribute(name), after.attribute(name), &below) {
            Value::Null => _ = members.remove(name),
            member => _ = members.insert(name.clone(), member),
        }
    }
    Value::Map(members)
}

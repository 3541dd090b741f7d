//! Follows an expression that has been evaluated, to find what its value has read.
//!
//! It evaluates keys, conditions and collections again to see which parts are selected. Wherever
//! that fails or takes too long, an expression has read all that it refers to.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_hcl::limits::with_stack;
use pravo_hcl::syntax::{
    Conditional, Expression, ExpressionKind, For, Item, Reference, Step, StepKind,
};
use pravo_hcl::types::Type;
use pravo_hcl::value::{Name, Value};
use pravo_model::Dependencies;

use super::tree::{MemberReads, Members, Reads};
use crate::files;
use crate::mount::evaluation::ModuleScope;
use crate::mount::references;

/// Fewer steps than this are cheaper to repeat than to remember.
const MINIMUM_STEPS: usize = 64;

/// The work that one node may spend on tracing.
pub(super) struct Allowance {
    pub(super) limit: usize,
    /// What the evaluator does not count.
    pub(super) steps: Cell<usize>,
}

/// The names that an expression can use, with what each has read.
#[derive(Clone)]
pub(super) struct Tracer<'a> {
    names: ModuleScope<'a>,
    /// The counterpart of the bindings in `names`.
    bindings: Vec<(Name, Reads)>,
    allowance: &'a Allowance,
}

/// One turn of an iteration.
pub(super) struct TracedEntry {
    pub(super) key: Value,
    pub(super) value: Value,
    pub(super) member: MemberReads,
}

impl<'a> Tracer<'a> {
    pub(super) fn new(names: ModuleScope<'a>, allowance: &'a Allowance) -> Self {
        Self {
            names,
            bindings: Vec::new(),
            allowance,
        }
    }

    pub(super) fn with(&self, name: &Name, value: Value, reads: Reads) -> Self {
        let binding = (name.clone(), reads);
        Self {
            names: self.names.with([(name.clone(), value)]),
            bindings: self.bindings.iter().cloned().chain([binding]).collect(),
            allowance: self.allowance,
        }
    }

    /// What `expression` has read, part by part. If tracing fails or the allowance is used up,
    /// every part has read all that the expression refers to.
    pub(super) fn reads(&self, expression: &Expression) -> Reads {
        let references = expression.references();
        let named: Vec<Reads> = references
            .iter()
            .map(|reference| self.named(reference))
            .filter(|reads| !reads.all().is_empty())
            .collect();
        if named.is_empty() {
            return Reads::default();
        }

        // An expression without local bindings is the same in every instance, so a costly result is
        // cached.
        let shared = &self.names.mount.reads.shared;
        let site = (self.names.module_id(), expression.site());
        let is_shared = references
            .iter()
            .all(|reference| self.bound(reference.root).is_none());
        if is_shared && let Some(reads) = shared.borrow().get(&site) {
            return reads.clone();
        }

        let before = self.spent();
        let traced = self
            .spend(references.len())
            .and_then(|()| with_stack(|| self.trace(expression)));
        let Some(reads) = traced else {
            return Dependencies::union_of(named.iter().map(|reads| reads.all().clone())).into();
        };
        if is_shared && self.spent() - before >= MINIMUM_STEPS && self.spend(0).is_some() {
            shared.borrow_mut().insert(site, reads.clone());
        }
        reads
    }

    /// What any part of some expressions has read.
    pub(super) fn all<'e>(
        &self,
        expressions: impl IntoIterator<Item = &'e Expression>,
    ) -> Dependencies {
        let sets = expressions
            .into_iter()
            .map(|expression| self.reads(expression).all().clone());
        Dependencies::union_of(sets)
    }

    /// The value of an expression, if it is known. Files are not read again, since the plan records
    /// each call.
    pub(super) fn value(&self, expression: &Expression) -> Option<Value> {
        self.spend(1)?;
        if expression.may_call(&files::FUNCTIONS) {
            return None;
        }
        self.names.value(expression).ok().filter(Value::is_known)
    }

    pub(super) fn value_as(&self, expression: &Expression, ty: &Type) -> Option<Value> {
        let value = self.value(expression)?;
        let converted = self.names.evaluator.convert(&value, ty, expression.span);
        converted.ok()
    }

    /// The parts of a collection, each with what it has read.
    pub(super) fn entries(&self, collection: &Value, reads: &Reads) -> Option<Vec<TracedEntry>> {
        let entry = |(key, value): (Value, &Value)| {
            self.spend(1)?;
            Some(TracedEntry {
                member: reads.member(&key),
                value: value.clone(),
                key,
            })
        };
        if collection.is_known() {
            collection.items().map(entry).collect()
        } else {
            None
        }
    }

    /// The part of a collection that a key selects.
    pub(super) fn index(&self, collection: &Reads, key: &Expression) -> Reads {
        let value = collection.key_type().and_then(|ty| self.value_as(key, &ty));
        value
            .map_or_else(|| collection.whole(), |key| collection.member(&key).value)
            .with(self.reads(key).all())
    }

    /// What a value has read after it was converted to another type.
    pub(super) fn converted(&self, reads: &Reads, before: &Value, after: &Value) -> Option<Reads> {
        if !reads.has_parts() || is_same_type(before.ty(), after.ty()) {
            return Some(reads.clone());
        }
        self.spend(after.size())?;
        Some(reads.fitted(after))
    }

    fn spent(&self) -> usize {
        self.allowance.steps.get() + self.names.evaluator.work()
    }

    /// `None` once the allowance is used up.
    fn spend(&self, steps: usize) -> Option<()> {
        self.allowance.steps.set(self.allowance.steps.get() + steps);
        (self.spent() <= self.allowance.limit).then_some(())
    }

    fn bound(&self, name: &str) -> Option<&Reads> {
        let (_, reads) = self.bindings.iter().rfind(|(bound, _)| **bound == *name)?;
        Some(reads)
    }

    /// What the value that a reference starts with has read, and how many steps lead to it.
    fn root(&self, reference: &Reference<'_>) -> Option<(Reads, usize)> {
        if let Some(reads) = self.bound(reference.root) {
            return Some((reads.clone(), 0));
        }
        if matches!(reference.root, "path" | "terraform" | "tofu") {
            return None;
        }
        let (item, steps) =
            references::referenced_item(&self.names.module().tree.module, reference).ok()?;
        Some((self.names.mount.reads_of(self.names.find(item)?), steps))
    }

    /// Follows the constant steps of a reference, which takes no evaluation.
    fn named(&self, reference: &Reference<'_>) -> Reads {
        let Some((root, taken)) = self.root(reference) else {
            return Reads::default();
        };
        let steps = reference.steps.iter().skip(taken);
        steps.fold(root, |reads, step| match (step.name(), step.key()) {
            (Some(name), _) => reads.entry(name).value,
            (_, Some(key)) => reads.member(key).value,
            _ => reads.whole(),
        })
    }

    /// Traces one expression by its kind. Returns `None` if that is not possible.
    fn trace(&self, expression: &Expression) -> Option<Reads> {
        Some(match &expression.kind {
            ExpressionKind::Literal(_) => Reads::default(),
            ExpressionKind::Variable(_) => self.named(&expression.as_reference()?),
            ExpressionKind::Traversal(root, steps) => match expression.as_traversal() {
                Some((reference, _)) => {
                    let (reads, taken) = self.root(&reference).unwrap_or_default();
                    self.follow(reads, steps.get(taken..)?)?
                }
                None => self.follow(self.reads(root), steps)?,
            },
            ExpressionKind::Tuple(elements) => {
                let members = elements.iter().map(|element| self.reads(element).into());
                Reads::of_members(
                    Dependencies::default(),
                    Members::Elements(members.collect()),
                )
            }
            ExpressionKind::Object(items) | ExpressionKind::JsonObject(items) => {
                self.object(items)?
            }
            ExpressionKind::Interpolation(inner) | ExpressionKind::Parentheses(inner) => {
                self.reads(inner)
            }
            ExpressionKind::JsonString(string) => self.reads(string.template().ok()?),
            ExpressionKind::Template(parts) => self.all(parts).into(),
            ExpressionKind::Negate(operand) | ExpressionKind::Not(operand) => {
                self.reads(operand).whole()
            }
            ExpressionKind::Operation(first, rest) => {
                let operands = rest.iter().map(|(_, operand)| operand);
                self.all(operands.chain([&**first])).into()
            }
            ExpressionKind::Conditional(choice) => self.conditional(expression, choice),
            ExpressionKind::For(each) => self.comprehension(each)?,
            ExpressionKind::Repetition(each) => self.comprehension(each)?.whole(),
            ExpressionKind::Call(call) => self
                .function(expression, call)
                .unwrap_or_else(|| self.all(&call.arguments).into()),
        })
    }

    fn follow(&self, reads: Reads, steps: &[Step]) -> Option<Reads> {
        steps
            .iter()
            .try_fold(reads, |reads, step| match &step.kind {
                StepKind::Attribute(name) => Some(reads.entry(name).value),
                StepKind::Index(key) => Some(self.index(&reads, key)),
                StepKind::Splat(steps) => with_stack(|| self.splat(&reads, steps)),
            })
    }

    fn splat(&self, reads: &Reads, steps: &[Step]) -> Option<Reads> {
        let Some(length) = reads.length() else {
            return self.follow(reads.whole(), steps);
        };
        self.spend(length)?;
        let element = |index| {
            let MemberReads { presence, value } = reads.element(index);
            let value = self.follow(value, steps)?;
            Some(MemberReads { presence, value })
        };
        let elements = (0..length).map(element).collect::<Option<_>>()?;
        Some(Reads::of_members(reads.keys(), Members::Elements(elements)))
    }

    fn object(&self, items: &[Item]) -> Option<Reads> {
        let mut keys = Dependencies::default();
        let mut attributes = Vec::new();
        for Item { key, value } in items {
            let name = match &key.kind {
                ExpressionKind::Variable(name) => Value::string(name),
                _ => {
                    keys = keys.union(self.reads(key).all());
                    self.value_as(key, &Type::String)?
                }
            };
            attributes.push((name.as_str()?.into(), self.reads(value)));
        }
        // Any key could have replaced an earlier one.
        Some(Reads::object(attributes).with(&keys))
    }

    fn conditional(&self, whole: &Expression, choice: &Conditional) -> Reads {
        let condition = self.value_as(&choice.condition, &Type::Bool);
        let taken = match condition.and_then(|condition| condition.as_bool()) {
            Some(true) => &choice.then,
            Some(false) => &choice.otherwise,
            None => {
                return self
                    .all([&choice.condition, &choice.then, &choice.otherwise])
                    .into();
            }
        };
        let reads = self.reads(taken);
        // The result has a type that suits both branches.
        let converted = reads
            .has_parts()
            .then(|| {
                let before = self.value(taken)?;
                self.converted(&reads, &before, &self.value(whole)?)
            })
            .flatten();
        converted
            .unwrap_or_else(|| reads.whole())
            .with(self.reads(&choice.condition).all())
    }

    /// Traces a `for` expression by running it again for each element of its collection.
    ///
    /// `keys` collects what has decided which members the result has, including the conditions of
    /// the elements that are left out. A member's `presence` is what has decided that this one
    /// exists. Returns `None` if a collection, a condition or a key cannot be evaluated, and the
    /// caller then assumes that everything was read.
    fn comprehension(&self, each: &For) -> Option<Reads> {
        let collection = self.reads(&each.collection);
        let mut keys = vec![collection.keys()];
        let mut elements = Vec::new();
        let mut entries = BTreeMap::<Name, MemberReads>::new();

        for entry in self.entries(&self.value(&each.collection)?, &collection)? {
            let MemberReads { presence, value } = entry.member;
            let inside = match &each.key_name {
                Some(name) => self.with(name, entry.key, presence.clone().into()),
                None => self.clone(),
            };
            let inside = inside.with(&each.value_name, entry.value, value);
            if let Some(condition) = &each.condition
                && !inside.value_as(condition, &Type::Bool)?.as_bool()?
            {
                keys.push(inside.all([condition]));
                continue;
            }
            let deciding = inside.all(each.condition.iter().chain(&each.key));
            let presence = presence.union(&deciding);
            keys.push(deciding);
            let value = inside.reads(&each.value).with(&presence);
            let member = MemberReads { presence, value };
            let Some(key) = &each.key else {
                elements.push(member);
                continue;
            };
            let name: Name = inside.value_as(key, &Type::String)?.as_str()?.into();
            let member = match entries.remove(&name) {
                Some(group) => MemberReads::whole(group.value.all().union(member.value.all())),
                None if each.groups => MemberReads::whole(member.value.all().clone()),
                None => member,
            };
            entries.insert(name, member);
        }

        let keys = Dependencies::union_of(keys);
        // A position and the members of a group depend on all the other elements.
        Some(match each.key {
            None => Reads::of_members(keys.clone(), Members::Elements(elements)).with(&keys),
            Some(_) if each.groups => {
                Reads::of_members(keys.clone(), Members::Entries(entries)).with(&keys)
            }
            Some(_) => Reads::of_members(keys, Members::Entries(entries)),
        })
    }
}

/// Many instances may be given the same long tuple.
fn is_same_type(one: &Type, other: &Type) -> bool {
    matches!((one, other), (Type::Tuple(one), Type::Tuple(other)) if Arc::ptr_eq(one, other))
        || one == other
}

//! Finds the instances that a body reads, although it depends on whole blocks.
//!
//! Once a node is evaluated, its expressions are traced, so each value has [`Reads`] of the same
//! shape. `aws_iam_role.all["a"]` selects one part of both. The result may name too many instances,
//! but never too few. Only a plan needs it, and it has no effect on values, errors or limits.

mod blocks;
mod functions;
mod tracer;
mod tree;

use std::cell::{Cell, RefCell};
use std::collections::HashMap;

use pravo_hcl::eval::Evaluator;
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::{Expression, Site};
use pravo_hcl::value::{Name, Value};
use pravo_model::front_end::{Event, Expansion};
use pravo_model::{Address, Dependencies, Segment};

use self::tracer::{Allowance, Tracer};
use self::tree::Members;
pub(super) use self::tree::{MemberReads, Reads};
use super::evaluation::{CallLog, ModuleScope};
use super::expansion::BlockInstance;
use super::graph::{NodeId, NodeItem};
use super::modules::ModuleId;
use super::{Mount, Turn};
use crate::address::Key;
use crate::config::{AddressPart, Condition, Output, Repetition, Resource};

/// Tracing a node may take this much work, and a multiple of what its evaluation took.
const BASE_WORK: usize = 2_000;
const WORK_FACTOR: usize = 16;

#[derive(Default)]
pub(super) struct KnownReads {
    /// What the values of nodes have read. A node without an entry has read all that it depends on.
    values: HashMap<NodeId, Reads>,
    /// What has decided which instances a block or a call has.
    keys: HashMap<NodeId, Dependencies>,
    /// The costly expressions that are the same in all instances of a block or a call.
    shared: RefCell<HashMap<(ModuleId, Site), Reads>>,
}

impl Mount {
    /// Whether the conversation is for a plan.
    pub(super) fn traces(&self) -> bool {
        self.provisions() && !self.setup.purpose.is_apply
    }

    fn reads_of(&self, id: NodeId) -> Reads {
        let whole = || Some(self.graph.result(id)?.trace.resources.clone().into());
        let known = self.reads.values.get(&id).cloned();
        known.or_else(whole).unwrap_or_default()
    }

    /// Runs `work` in a module instance, if this is a plan.
    fn trace<T>(
        &self,
        (id, module): (NodeId, ModuleId),
        turn: &mut Turn<'_>,
        work: impl FnOnce(&Tracer<'_>) -> T,
    ) -> Option<T> {
        if !self.traces() {
            return None;
        }
        let share = self.graph.work_of(id).saturating_mul(WORK_FACTOR);
        let allowance = Allowance {
            limit: share.saturating_add(BASE_WORK),
            steps: Cell::new(0),
        };
        let limits = Limits {
            work: allowance.limit,
            ..self.setup.limits
        };
        let host = self.host(module, turn.sources, HashMap::new());
        // No error is shown, so none needs a suggestion.
        let evaluator = Evaluator::new(&host, limits)
            .after(0, usize::MAX - 1)
            .with_memo(&self.memo)
            .with_patterns(self.patterns.clone());
        let calls = CallLog::default();
        let names = ModuleScope::new(self, &evaluator, &calls, module);
        Some(work(&Tracer::new(names, &allowance)))
    }

    pub(super) fn note_reads(&mut self, id: NodeId, reads: Option<Reads>) {
        self.reads.values.extend(reads.map(|reads| (id, reads)));
    }

    pub(super) fn trace_local(
        &mut self,
        (id, module): (NodeId, ModuleId),
        expression: &Expression,
        turn: &mut Turn<'_>,
    ) {
        let reads = self.trace((id, module), turn, |tracer| tracer.reads(expression));
        self.note_reads(id, reads);
    }

    /// Notes what an output has read. `written` is the value of its expression, and `value` is that
    /// value converted to the output's type.
    pub(super) fn trace_output(
        &mut self,
        (id, module): (NodeId, ModuleId),
        output: &Output,
        (written, value): (&Value, &Value),
        turn: &mut Turn<'_>,
    ) {
        // Nothing in the mount can refer to the outputs of the top module.
        if module == ModuleId::TOP {
            return;
        }
        let reads = self.trace((id, module), turn, |tracer| {
            let conditions = tracer.conditions(&output.preconditions);
            let reads = tracer.reads(&output.value);
            let converted = tracer.converted(&reads, written, value);
            converted.unwrap_or_else(|| reads.whole()).with(&conditions)
        });
        self.note_reads(id, reads);
    }

    /// Notes what a variable has read. `given` is the value of its argument, and `value` that of
    /// the variable.
    pub(super) fn trace_variable(
        &mut self,
        (id, module): (NodeId, ModuleId),
        name: &Name,
        (given, value): (&Value, &Value),
        turn: &mut Turn<'_>,
    ) {
        let Some(caller) = &self.modules.get(module).caller else {
            return;
        };
        let Some(argument) = caller.call.arguments.get(name) else {
            return;
        };
        let reads = self.trace((id, caller.module), turn, |tracer| {
            let reads = tracer.in_instance(&caller.repeat).reads(&argument.value);
            let converted = tracer.converted(&reads, given, value);
            converted.unwrap_or_else(|| reads.whole())
        });
        self.note_reads(id, reads);
    }

    /// Notes what a validated variable has read. `own` is the variable before its validations, and
    /// `named` is all that the validations refer to.
    pub(super) fn trace_valid_variable(&mut self, id: NodeId, own: NodeId, named: &[NodeId]) {
        let reads = self.traces().then(|| {
            let others = named
                .iter()
                .filter(|other| **other != own)
                .map(|other| self.reads_of(*other).all().clone());
            self.reads_of(own).with(&Dependencies::union_of(others))
        });
        self.note_reads(id, reads);
    }

    /// Gives each instance what its key and its value have read, and tells the engine what has
    /// decided which instances there are. `prefix` is the address of the block.
    pub(super) fn trace_expansion(
        &mut self,
        (id, module): (NodeId, ModuleId),
        repetition: &Repetition,
        prefix: &[Segment],
        repeats: &mut [BlockInstance],
        turn: &mut Turn<'_>,
    ) {
        let reads = self.trace((id, module), turn, |tracer| match repetition {
            Repetition::Single => Reads::default(),
            Repetition::Count(whole) | Repetition::Enabled(whole) => tracer.reads(whole).whole(),
            Repetition::ForEach(collection) => tracer.reads(collection),
        });
        let Some(reads) = reads.filter(|reads| !reads.all().is_empty()) else {
            return;
        };

        for repeat in repeats {
            repeat.reads = match &repeat.key {
                Some(Key::Name(name)) => reads.entry(name),
                _ => MemberReads::whole(reads.all().clone()),
            };
        }

        let references = reads.keys();
        if !references.is_empty()
            && let Ok(block) = Address::from_segments(prefix)
        {
            turn.events.push(Event::Expansion(Box::new(Expansion {
                block,
                may_have_moved: self.may_have_moved(id),
                references: references.clone(),
            })));
        }
        self.reads.keys.insert(id, references);
    }

    fn may_have_moved(&self, id: NodeId) -> bool {
        let (module, part) = match self.graph.place(id) {
            (module, NodeItem::Resource(name)) => (module, AddressPart::Resource(name)),
            (module, NodeItem::Call(name)) => (module, AddressPart::Call(name)),
            _ => return false,
        };
        !self.setup.from.is_empty() || self.moves.lead_to(&self.modules.get(module).path, part)
    }

    /// What each instance of a block reads. `whole` is all that the block refers to.
    ///
    /// The result has one entry for each of `repeats`, in their order, and is `None` unless this is
    /// a plan. An instance that cannot be traced gets `whole`, because a result may name too many
    /// resources, but never too few.
    pub(super) fn trace_resource(
        &self,
        (id, module): (NodeId, ModuleId),
        resource: &Resource,
        repeats: &[BlockInstance],
        whole: &Dependencies,
        turn: &mut Turn<'_>,
    ) -> Option<Vec<Dependencies>> {
        let around = &self.modules.get(module).presence;
        self.trace((id, module), turn, |tracer| {
            let content = resource.arguments.content(&|_| None).ok();
            let instance = |repeat: &BlockInstance| {
                let traced = content
                    .as_ref()
                    .and_then(|content| tracer.in_instance(repeat).resource(resource, content));
                traced.map_or_else(
                    || whole.clone(),
                    |read| read.union(&repeat.reads.presence).union(around),
                )
            };
            repeats.iter().map(instance).collect()
        })
    }

    /// Notes what the value of a block has read: each object reads itself and its postconditions.
    /// `block` has emitted the instances whose objects are `values`.
    pub(super) fn trace_objects(
        &mut self,
        (id, module): (NodeId, ModuleId),
        (block, repetition): (NodeId, &Repetition),
        postconditions: &[Condition],
        values: &[Value],
        turn: &mut Turn<'_>,
    ) {
        let Some(repeats) = self.known_repeats(block) else {
            return;
        };
        let reads = self.trace((id, module), turn, |tracer| {
            let objects = self.objects.emitted(block).iter().zip(values);
            let instances = repeats.iter().zip(objects).map(|(repeat, (one, value))| {
                let own = Reads::from(Dependencies::from_iter([one.address.clone()]));
                if postconditions.is_empty() {
                    return (repeat, own);
                }
                let inside =
                    tracer
                        .in_instance(repeat)
                        .with(&"self".into(), value.clone(), own.clone());
                (repeat, own.with(&inside.conditions(postconditions)))
            });
            self.combined_reads(block, repetition, instances)
        });
        self.note_reads(id, reads);
    }

    /// The outputs of the instances that `call` has created.
    pub(super) fn call_reads(
        &self,
        (call, repetition): (NodeId, &Repetition),
        called: &[ModuleId],
        outputs: &[&Name],
    ) -> Option<Reads> {
        if !self.traces() {
            return None;
        }
        let repeats = self.known_repeats(call)?;
        let instances = repeats.iter().zip(called).map(|(repeat, instance)| {
            let attributes = outputs.iter().copied().filter_map(|output| {
                let id = self
                    .graph
                    .find(*instance, NodeItem::Output(output.clone()))?;
                Some((output.clone(), self.reads_of(id)))
            });
            (
                repeat,
                Reads::object(attributes).with(&repeat.reads.presence),
            )
        });
        Some(self.combined_reads(call, repetition, instances))
    }

    /// The counterpart of [`super::expansion::combined`].
    fn combined_reads<'r>(
        &self,
        block: NodeId,
        repetition: &Repetition,
        mut instances: impl Iterator<Item = (&'r BlockInstance, Reads)>,
    ) -> Reads {
        let member = |repeat: &BlockInstance, value| MemberReads {
            presence: repeat.reads.presence.clone(),
            value,
        };
        let keys = self.reads.keys.get(&block).cloned().unwrap_or_default();
        let members = match repetition {
            Repetition::Enabled(_) => {
                let only = instances.next().map(|(_, one)| one);
                return only.unwrap_or_default().with(&keys);
            }
            Repetition::Single => {
                return instances.next().map(|(_, one)| one).unwrap_or_default();
            }
            Repetition::Count(_) => {
                let elements = instances.map(|(repeat, value)| member(repeat, value));
                Members::Elements(elements.collect())
            }
            Repetition::ForEach(_) => {
                let entries = instances.filter_map(|(repeat, value)| match &repeat.key {
                    Some(Key::Name(name)) => Some((name.clone(), member(repeat, value))),
                    _ => None,
                });
                Members::Entries(entries.collect())
            }
        };
        Reads::of_members(keys, members)
    }
}

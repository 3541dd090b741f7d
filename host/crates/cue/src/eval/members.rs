//! Lets unknown and secret members pass through a function that only rearranges them.
//!
//! Such a function gets a copy of its argument's data, in which each unknown or marked part is
//! *wrapped* in a node that has the part's trace. The call depends on every member, since it waits
//! for them all. It gets a member's marks only if it looks inside, fails, or has an unknown result.

use super::evaluator::Evaluator;
use super::unknown_order::OrderReader;
use crate::graph::{ConjunctInfo, Datum, Flags, NoValue, ROOT, Run, TraceId};
use crate::program::ExprId;
use crate::rules::undecided;
use crate::{Kinds, Map, Node, Value};

#[derive(Default)]
pub(super) struct WrappedMembers {
    /// The traces of the members that the running call has wrapped.
    pub withheld: TraceId,
    /// The part that each wrapper stands for, by the wrapper's datum.
    pub originals: Map<ExprId, Node>,
    /// The wrapper of each part, which a repeated call reuses.
    wrappers: Map<(Node, TraceId), Node>,
}

impl Evaluator {
    /// Reads a part of an argument, and wraps it if it is unknown or marked.
    ///
    /// A wrapper is a node that holds the part's value together with its trace, so that a function
    /// can move the part around without its whole result becoming unknown or secret. The call still
    /// depends on the part, but the marks go to `withheld`, which `call_function` applies if the
    /// call yields no value.
    pub(super) fn member(
        &mut self,
        part: Node,
        read: impl FnOnce(&mut Self) -> Run<Result<Value, NoValue>>,
    ) -> Run<Result<Value, NoValue>> {
        let outer = self.tracer.begin_reads();
        let value = read(self).and_then(|value| match value {
            Err(NoValue::Unknown) if !self.hides_check(part) => self.unknown_member(part).map(Ok),
            other => Ok(other),
        });
        let trace = self.tracer.end_reads(outer);

        let unmarked = self.tracer.traces.without_marks(trace);
        // A plain copy would make the order of a struct look known.
        let unknown_order = match value {
            Ok(Ok(Value::Struct(_))) => self.unknown_order(part, OrderReader::Function),
            _ => None,
        };

        match value {
            Ok(Ok(value))
                if trace != unmarked
                    || unknown_order.is_some()
                    || matches!(value, Value::Partial { .. }) =>
            {
                self.tracer.add_read(unmarked);
                let trace = self.tracer.traces.without_owners(trace);
                let withheld = &mut self.calls.members.withheld;
                *withheld = self.tracer.traces.union(*withheld, trace);
                let wrapped = self.wrap(part, value, trace);
                if let (Value::Handle(wrapper), Some(cause)) = (&wrapped, unknown_order) {
                    self.unknown_orders.wrappers.insert(*wrapper, cause);
                }
                Ok(Ok(wrapped))
            }
            other => {
                self.tracer.add_read(trace);
                other
            }
        }
    }

    /// Whether a copy of an unknown would drop a constraint that a test or a policy is about.
    fn hides_check(&mut self, part: Node) -> bool {
        (self.reading.is_test || self.graph.checks_given_data)
            && self.graph.has(part, Flags::BINDING)
            && undecided::cause(&self.graph, &mut self.tracer, part).is_some()
    }

    /// An unknown with the kinds of a part.
    fn unknown_member(&mut self, part: Node) -> Run<Value> {
        let value = self.value_of(part)?;
        Ok(Value::Partial {
            kinds: self.graph.kinds_of(value),
            unknown: true,
        })
    }

    /// Puts the value of a part into a node that has the part's trace, and returns a handle for
    /// that node. A repeated call gets the same node.
    fn wrap(&mut self, part: Node, value: Value, trace: TraceId) -> Value {
        if let Some(&known) = self.calls.members.wrappers.get(&(part, trace))
            && self.wrapped(known).is_some_and(|(_, old)| *old == value)
        {
            return Value::Handle(known);
        }

        // The trace of a conjunct would spread to the fields, which have their own.
        let is_struct = value.kinds() == Kinds::STRUCT && !matches!(value, Value::Partial { .. });
        let info = self.graph.push_info(ConjunctInfo {
            trace: if is_struct { TraceId::NONE } else { trace },
            ..ConjunctInfo::NONE
        });

        let wrapper = self.graph.new_anonymous(ROOT, [Datum::Value(value)]);
        let data = self.graph.node_mut(wrapper);
        data.flags = Flags::FORCE_SEALED | Flags::BINDING;
        data.trace = trace;
        for conjunct in &mut data.conjuncts {
            conjunct.info = info;
            self.calls.members.originals.insert(conjunct.expr, part);
        }
        if self.tracer.reads_given() {
            self.tracer.note_derived(&self.graph, wrapper);
        }
        self.calls.members.wrappers.insert((part, trace), wrapper);
        Value::Handle(wrapper)
    }

    /// The part that a wrapper stands for, and its value.
    pub(super) fn wrapped(&self, wrapper: Node) -> Option<(Node, &Value)> {
        let datum = self.graph.node(wrapper).conjuncts.first()?.expr;
        match self.graph.datum_of(datum)? {
            Datum::Value(value) => Some((*self.calls.members.originals.get(&datum)?, value)),
            _ => None,
        }
    }

    /// Another value with the trace of a wrapper.
    pub(super) fn rewrap(&mut self, wrapper: Node, value: Value) -> Option<Value> {
        let (part, _) = self.wrapped(wrapper)?;
        Some(self.wrap(part, value, self.graph.node(wrapper).trace))
    }
}

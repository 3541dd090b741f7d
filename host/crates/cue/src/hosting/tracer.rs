//! Records what the running task reads.

use pravo_diag::Span;

use super::given::GivenData;
use super::owners;
use super::public_labels::PublicLabels;
use super::sensitive::SensitiveValues;
use super::traces::{Marks, Trace, Traces};
use crate::graph::{
    Conjunct, ConjunctInfo, Flags, FrameId, Graph, InfoId, NO_NODE, Phase, Task, TraceId,
};
use crate::program::{ComprehensionId, ExprId, Program};
use crate::{Map, Node};

/// Dependency tracking for the host.
pub(crate) struct Tracer {
    pub traces: Traces,
    pub given: GivenData,
    pub public_labels: PublicLabels,
    sensitive: SensitiveValues,
    /// The marks of data that was computed from a marked value, and of its fields and elements.
    marked_data: Map<ExprId, Marks>,
    active: bool,
    reads: TraceId,
}

impl Tracer {
    pub(crate) fn new(program: &Program) -> Self {
        let sensitive = SensitiveValues::of(program);
        let active = !sensitive.is_empty()
            || ["@mark(sensitive)", "@mark(ephemeral)"]
                .iter()
                .any(|mark| program.code.interner.find(mark).is_some());
        Self {
            traces: Traces::default(),
            given: GivenData::default(),
            public_labels: PublicLabels::default(),
            sensitive,
            marked_data: Map::default(),
            active,
            reads: TraceId::NONE,
        }
    }

    /// Whether there is a hosted node or a marked field. Plain CUE traces nothing.
    pub(crate) fn is_active(&self) -> bool {
        self.active
    }

    /// Whether the program declares any field as sensitive.
    pub(crate) fn has_sensitive_fields(&self) -> bool {
        !self.sensitive.is_empty()
    }

    pub(crate) fn activate(&mut self) {
        self.active = true;
    }

    /// What the running task has read.
    pub(crate) fn reads(&self) -> TraceId {
        self.reads
    }

    /// Starts recording for a nested task. Returns the reads of the outer task, for
    /// [`Self::end_reads`].
    pub(crate) fn begin_reads(&mut self) -> TraceId {
        std::mem::take(&mut self.reads)
    }

    /// Resumes recording for the outer task. Returns the reads of the nested task.
    pub(crate) fn end_reads(&mut self, outer: TraceId) -> TraceId {
        std::mem::replace(&mut self.reads, outer)
    }

    pub(crate) fn add_read(&mut self, trace: TraceId) {
        self.reads = self.traces.union(self.reads, trace);
    }

    /// Makes the marks that were read apply to the existence of fields instead of their values.
    pub(crate) fn marks_become_guards(&mut self) {
        self.reads = self.traces.with_guard_marks(self.reads);
    }

    /// Adds dependencies to a node.
    pub(crate) fn add_to(&mut self, graph: &mut Graph, node: Node, trace: TraceId) {
        let data = graph.node_mut(node);
        data.trace = self.traces.union(data.trace, trace);
    }

    /// Records that the running task has read a node. A reader of a hosted node's field depends on
    /// that node alone, not on its dependencies, but inherits the questions and marks.
    pub(crate) fn read(&mut self, graph: &Graph, node: Node) {
        let trace = graph.node(node).trace;
        let trace = if trace != TraceId::NONE && self.is_active() && owners::is_in_body(graph, node)
        {
            self.traces.without_owners(trace)
        } else {
            trace
        };
        self.add_read(trace);
        // A scalar can be read before its node settles and takes on the marks of its declarations.
        if self.is_active() && graph.node(node).phase != Phase::Settled {
            let marks = self.declared_marks(graph, node);
            let declared = self.traces.intern(Trace {
                marks,
                ..Trace::default()
            });
            self.add_read(declared);
        }
    }

    /// Notes the marks of a struct or list that the running task selects from: a part of a secret
    /// is a secret.
    pub(crate) fn read_marks_of_whole(&mut self, graph: &mut Graph, whole: Node) {
        if !self.is_active() {
            return;
        }
        let owner = graph.state(whole).and_then(|state| state.owner);
        let marks = if !graph.has(whole, Flags::HOSTED) {
            self.mark_attributes(graph, whole);
            self.traces.get(graph.node(whole).trace).marks
        } else if owner.is_some_and(|owner| owner != whole) {
            // The fields of a hosted node have their own marks, to which an alias can add.
            self.declared_marks(graph, whole)
        } else {
            return;
        };
        let trace = self.traces.intern(Trace {
            marks,
            ..Trace::default()
        });
        self.add_read(trace);
    }

    /// Notes what a struct or list depends on, if the part that the running task selects from it
    /// was copied from a hosted node or returned by a function.
    pub(crate) fn read_source_of_part(&mut self, graph: &Graph, whole: Node, part: Node) {
        let trace = graph.node(whole).trace;
        if trace == TraceId::NONE || owners::is_in_body(graph, whole) {
            return;
        }
        let is_copied = |conjunct: &Conjunct| {
            let via = graph.info(conjunct.info).via;
            conjunct.expr.is_datum()
                || via != NO_NODE && owners::owner_of_field(graph, via).is_some()
        };
        if graph.node(part).conjuncts.iter().any(is_copied) {
            let Trace { owners, asks, .. } = self.traces.get(trace);
            let source = self.traces.intern(Trace {
                owners,
                asks,
                ..Trace::default()
            });
            self.add_read(source);
        }
    }

    /// Notes that the running task has read an unknown that may turn out not to exist.
    pub(crate) fn read_possible_absence(&mut self) {
        if self.is_active() {
            let trace = self.traces.of_possible_absence();
            self.add_read(trace);
        }
    }

    /// Takes the sensitive mark off what the running task has read.
    pub(crate) fn reveal_reads(&mut self) {
        let mut trace = self.traces.get(self.reads);
        trace.marks.sensitive = false;
        trace.guard_marks.sensitive = false;
        self.reads = self.traces.intern_as(trace, self.reads_given());
    }

    /// Records the hosted nodes around a field that was read. A hidden field does not belong to
    /// them.
    pub(crate) fn read_owner(&mut self, graph: &Graph, node: Node) {
        if !self.is_active() {
            return;
        }
        let mut at = node;
        while at != NO_NODE {
            let data = graph.node(at);
            if data.flags.contains(Flags::HOSTED) && !data.flags.contains(Flags::TEMPLATE) {
                let owner = graph.state(at).and_then(|state| state.owner).unwrap_or(at);
                let trace = self.traces.of_owner(owner);
                self.add_read(trace);
            }
            let data = graph.node(at);
            if data.label.is_hidden() && !data.label.is_definition() {
                return;
            }
            at = data.parent;
        }
    }

    /// The reads of a task that count for its node. Dependencies of a conjunct copied from a hosted
    /// node stay with that node.
    pub(crate) fn own_reads(&mut self, graph: &Graph, task: Task, read: TraceId) -> TraceId {
        if read == TraceId::NONE || !self.is_active() {
            return read;
        }
        let (Task::Conjunct(Conjunct { info, .. })
        | Task::List(Conjunct { info, .. })
        | Task::Comprehension { info, .. }) = task
        else {
            return read;
        };
        let via = graph.info(info).via;
        if via != NO_NODE && owners::is_in_body(graph, via) {
            self.traces.without_owners(read)
        } else {
            read
        }
    }

    /// A copy of `info` with the reads of the running task added as a guard, or `info` itself if
    /// the task has read nothing.
    ///
    /// A guard is an answer that decides whether a value exists, rather than what it is. Use the
    /// result for the conjuncts that a condition, a loop or a computed label adds.
    pub(crate) fn guarded(&mut self, graph: &mut Graph, info: InfoId) -> InfoId {
        if self.reads() == TraceId::NONE {
            return info;
        }
        let data = graph.info(info);
        let guard = self.traces.as_guard(self.reads());
        let trace = self.traces.union(data.trace, guard);
        graph.push_info(ConjunctInfo { trace, ..data })
    }

    /// Notes whether a conjunct of a node is sensitive, or is given data.
    pub(crate) fn note_conjunct(&mut self, graph: &mut Graph, node: Node, conjunct: Conjunct) {
        if !self.active {
            return;
        }
        self.sensitive.note(graph, node, conjunct);

        let is_given = graph.checks_given_data && self.given.note(graph, node, conjunct.expr);
        let marks = self.marks_of_datum(conjunct.expr);
        if is_given || marks != Marks::default() {
            let trace = self.traces.intern_as(
                Trace {
                    marks,
                    ..Trace::default()
                },
                is_given,
            );
            self.add_to(graph, node, trace);
        }
    }

    fn marks_of_datum(&self, datum: ExprId) -> Marks {
        self.marked_data.get(&datum).copied().unwrap_or_default()
    }

    /// Gives a datum the `inherited` marks, and those of what the running task has read.
    fn mark_datum(&mut self, datum: ExprId, inherited: Marks) {
        let marks = inherited.with(self.traces.get(self.reads).marks);
        if marks != Marks::default() {
            self.marked_data.insert(datum, marks);
        }
    }

    /// Notes that the datum `part` is a field or an element of the datum `whole`.
    ///
    /// The part needs the marks itself. In `#Service & json.Unmarshal(secret)`, the definition
    /// refers to its fields by their bare names, and so never reads the marked struct.
    pub(crate) fn note_part(&mut self, whole: ExprId, part: ExprId) {
        self.given.add_part(whole, part);
        if self.active {
            self.mark_datum(part, self.marks_of_datum(whole));
        }
    }

    /// Whether the running task has read given data, or a value that is derived from it.
    pub(crate) fn reads_given(&self) -> bool {
        self.traces.is_given(self.reads)
    }

    /// Treats the last conjunct of a node, a datum, as given data with the marks of what was read.
    pub(crate) fn note_derived(&mut self, graph: &Graph, node: Node) {
        if graph.checks_given_data
            && let Some(datum) = graph.node(node).conjuncts.last()
        {
            self.given.add(datum.expr);
            self.mark_datum(datum.expr, Marks::default());
        }
    }

    /// The marks that a node's declarations give it.
    pub(crate) fn declared_marks(&self, graph: &Graph, node: Node) -> Marks {
        let mut marks = attribute_marks(graph, node);
        marks.sensitive |= self.sensitive.cover(graph, node);
        marks
    }

    /// Adds the marks of attributes such as `@mark(sensitive)` to the trace of a node.
    pub(crate) fn mark_attributes(&mut self, graph: &mut Graph, node: Node) {
        let marks = self.declared_marks(graph, node);
        if marks != Marks::default() {
            let trace = self.traces.intern(Trace {
                marks,
                ..Trace::default()
            });
            self.add_to(graph, node, trace);
        }
    }

    /// Like [`Self::note_open_at`], for the span of a comprehension.
    pub(crate) fn note_open(
        &mut self,
        graph: &mut Graph,
        node: Node,
        comprehension: ComprehensionId,
    ) {
        let span = graph
            .code()
            .comprehension(comprehension)
            .map(|comprehension| comprehension.span);
        if let Some(span) = span {
            self.note_open_at(graph, node, span);
        }
    }

    /// Records that the code at `span` may still add to a node, together with what the running task
    /// has read.
    pub(crate) fn note_open_at(&mut self, graph: &mut Graph, node: Node, span: Span) {
        let trace = self.reads;
        graph.state_mut(node).open.push((span, trace));
    }

    /// Whether the running task has read a sensitive value.
    fn reads_secret(&self) -> bool {
        self.is_active() && self.is_secret_trace(self.reads)
    }

    /// Notes an iteration of a loop over the struct or list `source`.
    pub(crate) fn note_iteration(&mut self, graph: &Graph, source: Node, iteration: FrameId) {
        if self.is_active()
            && !self.must_not_be_quoted(self.reads)
            && !self.must_not_be_quoted(graph.node(source).trace)
        {
            self.public_labels.add_iteration(iteration);
        }
    }

    /// Marks a field whose label was computed from a sensitive value, or notes that the label is
    /// public. `env` is the scope of the label's expression.
    pub(crate) fn mark_label(&mut self, graph: &mut Graph, arc: Node, env: FrameId) {
        if self.is_active() && !self.must_not_be_quoted(self.reads) {
            self.public_labels.add_field(graph, arc, env);
        }
        if self.reads_secret() {
            let guard_marks = Marks {
                sensitive: true,
                ephemeral: false,
            };
            let trace = self.traces.intern(Trace {
                guard_marks,
                ..Trace::default()
            });
            self.add_to(graph, arc, trace);
        }
    }

    /// Whether an error must not quote a value with this trace. An ephemeral value counts as a
    /// secret, because providers often leave the attributes of ephemeral resources unmarked.
    pub(crate) fn must_not_be_quoted(&self, trace: TraceId) -> bool {
        let trace = self.traces.get(trace);
        trace.marks.with(trace.guard_marks) != Marks::default()
    }

    pub(crate) fn is_secret_trace(&self, trace: TraceId) -> bool {
        let trace = self.traces.get(trace);
        trace.marks.with(trace.guard_marks).sensitive
    }
}

/// The marks that a node's own attributes give it.
fn attribute_marks(graph: &Graph, node: Node) -> Marks {
    let mut marks = Marks::default();
    let lists = graph.state(node).map_or(&[][..], |state| &state.attributes);
    for text in lists.iter().flat_map(|list| list.iter()) {
        match &**graph.scalars.texts.get(*text) {
            "@mark(sensitive)" => marks.sensitive = true,
            "@mark(ephemeral)" => marks.ephemeral = true,
            _ => {}
        }
    }
    marks
}

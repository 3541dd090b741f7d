//! Asks the host for fields that are not concrete, and unifies them with the answers.

use std::sync::Arc;

use thin_vec::ThinVec;

use super::evaluator::Evaluator;
use crate::graph::{
    BottomId, Conjunct, ConjunctInfo, Datum, Disjunct, ErrorCode, Flags, FrameId, Hosted, InfoId,
    NO_NODE, NoValue, Phase, Reason, Run, Scalar, Stop, TraceId, Wait, spans, state, versions,
};
use crate::hosting::{Answer, Marks, QuestionState, Trace, attributes, owners};
use crate::intern::{Label, Text};
use crate::program::Presence;
use crate::schedule::sealing;
use crate::{Kinds, Node, QuestionId, Value};

/// A sentinel among the questions of a node: asking failed.
const FAILED: QuestionId = QuestionId(u32::MAX);

impl Evaluator {
    /// Records the marks of a node whose conjuncts the running task copies.
    pub(super) fn read_marks(&mut self, node: Node) {
        if !self.tracer.is_active() {
            return;
        }
        // Settling applies the attributes of the template.
        match self.try_settle(node) {
            Ok(()) | Err(_) => {}
        }
        // A node that waits for an answer has not settled.
        let node = self.graph.deref(node);
        self.tracer.mark_attributes(&mut self.graph, node);
        let Trace {
            marks, guard_marks, ..
        } = self.tracer.traces.get(self.graph.node(node).trace);
        if marks.with(guard_marks) != Marks::default() {
            let trace = self.tracer.traces.intern(Trace {
                marks,
                guard_marks,
                ..Trace::default()
            });
            self.tracer.add_read(trace);
        }
    }

    /// Marks a node as hosted, and records its owner. Returns the info for the fields of the
    /// template.
    ///
    /// The owner is the node that the host is asked about. It is `node` itself, unless the template
    /// has arrived through a reference to another hosted node, of which `node` is then an alias.
    /// The first owner that is recorded stays.
    pub(super) fn unify_host(&mut self, node: Node, kind: Text, info: InfoId) -> Run<InfoId> {
        self.tracer.activate();
        self.graph.set(node, Flags::HOSTED);

        let mut data = self.graph.info(info);
        let mut owner = if data.via == NO_NODE {
            node
        } else {
            self.owner_of(data.via)?
        };
        if self.graph.has(owner, Flags::BINDING) && !self.graph.has(node, Flags::BINDING) {
            // A `let` or operand acts as a template: each instance is its own owner.
            owner = node;
            data.via = NO_NODE;
        }

        let state = self.graph.state_mut(node);
        state.host = Some(kind);
        if state.owner.is_none() {
            state.owner = Some(owner);
            state.presence = data.trace;
        }
        Ok(self.graph.push_info(ConjunctInfo {
            owner,
            hosted: Hosted::Inside,
            ..data
        }))
    }

    /// The owner of the hosted node that a conjunct was copied from.
    fn owner_of(&mut self, via: Node) -> Run<Node> {
        let via = self.graph.deref(via);
        if self.graph.node(via).phase == Phase::New {
            self.try_settle(via)?;
        }
        let via = self.graph.deref(via);
        Ok(self
            .graph
            .state(via)
            .and_then(|state| state.owner)
            .unwrap_or(via))
    }

    /// The node that readers see in place of a hosted node's field: the field unified with the
    /// host's answer.
    ///
    /// That node is the field's shadow. It is separate so that the body which the host reads never
    /// contains the host's own answers. The shadow may not be evaluated yet. `None` means that
    /// readers use the field itself, because it has a value or is no attribute of the hosted node
    /// around it.
    pub(crate) fn answered(&mut self, node: Node) -> Run<Option<Node>> {
        if !self.tracer.is_active() {
            return Ok(None);
        }
        let node = self.graph.deref(node);
        if !attributes::askable(&self.graph, &self.tracer, node)
            .iter()
            .any(|info| owners::is_own(&self.graph, node, info.owner))
        {
            return Ok(None);
        }

        self.ensure_arcs(node)?;
        let node = self.graph.deref(node);
        if attributes::has_value(&self.graph, node) {
            return Ok(None);
        }
        if let Some(shadow) = self.graph.state(node).and_then(|state| state.shadow) {
            return Ok(Some(shadow));
        }

        // Create the shadow. Its conjuncts name the field as their origin.
        let data = self.graph.node(node);
        let parent = data.parent;
        let label = data.label;
        let shadow = self.graph.new_node(parent, label, Presence::Member);
        self.graph.set(shadow, Flags::FORCE_SEALED);
        let conjuncts = self.graph.node(node).conjuncts.clone();
        for conjunct in conjuncts {
            let info = self.graph.info(conjunct.info);
            let via = if info.via == NO_NODE { node } else { info.via };
            let info = self.graph.push_info(ConjunctInfo { via, ..info });
            self.graph
                .node_mut(shadow)
                .conjuncts
                .push(Conjunct { info, ..conjunct });
        }
        versions::set_canonical(&mut self.graph, shadow, node);
        self.graph.state_mut(node).shadow = Some(shadow);
        Ok(Some(shadow))
    }

    /// Asks for a declared attribute that is not concrete. Returns whether the node changed.
    ///
    /// An attribute is a field that a `@host` template declares. The field inside its owner never
    /// asks; its shadow (see `answered`) and the nodes that refer to it do. At most one answer is
    /// taken per call, so the caller must repeat the call after true. An open question is returned
    /// as a wait.
    pub(super) fn ask_if_needed(&mut self, node: Node) -> Run<bool> {
        let asked = self.graph.state(node).map_or(&[][..], |state| &state.asked);
        if !self.tracer.is_active() || asked.contains(&FAILED) {
            return Ok(false);
        }

        let has_value = asked.is_empty() && attributes::has_value(&self.graph, node);
        let is_composite =
            self.graph.is_composite(node) && !attributes::is_empty_open_list(&self.graph, node);
        if is_composite && !attributes::extends_stand_in(&self.graph, node)
            || !is_composite && has_value && self.graph.node(node).scalar.is_none()
        {
            return Ok(false);
        }

        let askable = attributes::askable(&self.graph, &self.tracer, node);
        let shadow_of = self.graph.state(node).and_then(|state| state.canonical);
        let is_shadow = shadow_of
            .is_some_and(|of| self.graph.state(of).and_then(|state| state.shadow) == Some(node));
        let has_own = askable
            .iter()
            .any(|info| owners::is_own(&self.graph, node, info.owner));
        for info in &askable {
            // An instance does not ask on behalf of the template that it is made from.
            if has_own
                && self
                    .graph
                    .has(self.graph.deref(info.owner), Flags::TEMPLATE)
            {
                continue;
            }

            let is_mine = is_shadow || !owners::is_own(&self.graph, node, info.owner);
            if is_mine
                && !askable.iter().any(|other| {
                    attributes::forwards(&self.graph, *other, *info)
                        && !attributes::forwards(&self.graph, *info, *other)
                })
            {
                let original = if info.via == NO_NODE {
                    node
                } else {
                    self.graph.deref(info.via)
                };
                // If only the reader gives a value, the answer is still needed to check it.
                if has_value && original != node && self.has_own_value(original)? {
                    continue;
                }
                let path = owners::path_below(&self.graph, info.owner, original);
                if self.ask_once(node, info.owner, path, original)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Gets the answers that a struct is unified with before its comprehensions read its fields.
    /// Returns whether the node changed.
    pub(super) fn ask_for_members(&mut self, node: Node) -> Run<bool> {
        if !attributes::extends_stand_in(&self.graph, node) || !self.graph.has_structure(node) {
            return Ok(false);
        }
        self.graph.finality.answered.remove(&node);
        let before = self.graph.node(node).conjuncts.len();
        self.ask_if_needed(node)?;
        let has_changed = self.graph.node(node).conjuncts.len() > before;
        if has_changed {
            self.expand(node)?;
        } else {
            self.graph.finality.answered.insert(node);
        }
        Ok(has_changed)
    }

    /// Whether a field of a hosted node has a value without an answer.
    fn has_own_value(&mut self, node: Node) -> Run<bool> {
        self.ensure(node)?;
        Ok(attributes::has_value(&self.graph, self.graph.deref(node)))
    }

    /// Asks unless the node has the answer already. Returns whether the node changed.
    fn ask_once(&mut self, node: Node, owner: Node, path: Vec<Label>, original: Node) -> Run<bool> {
        let Some(question) = self.ask(node, owner, path, original)? else {
            return Ok(true);
        };

        if self
            .graph
            .state(node)
            .is_some_and(|state| state.asked.contains(&question))
        {
            return Ok(false);
        }
        let answer = self
            .questions
            .get(question)
            .and_then(|data| data.answer.clone());
        match answer {
            None => Err(Stop::Wait(Wait::Answer(question))),
            Some(answer) => {
                self.in_context(
                    |eval| eval.answer_context(node, original, question),
                    |eval| eval.take_answer(node, question, answer),
                )?;
                Ok(true)
            }
        }
    }

    /// The question for an attribute, or for the call of a function. `None` where the node has
    /// become unknown.
    ///
    /// `original` is the attribute, at `path` below the hosted node `owner`, and `node` is the node
    /// that needs its value. There is only one question for each owner and path. `None` is also
    /// returned after `node` has failed because the arguments of a function are not concrete.
    /// `FAILED` keeps the node from asking again.
    fn ask(
        &mut self,
        node: Node,
        owner: Node,
        path: Vec<Label>,
        original: Node,
    ) -> Run<Option<QuestionId>> {
        if let Some(question) = self.questions.find(owner, &path) {
            return Ok(Some(question));
        }

        if self.is_in_opened_operand(owner) || !self.is_in_chosen_variant(owner, node)? {
            self.graph.set(node, Flags::UNKNOWN);
            self.graph.state_mut(node).asked.push(FAILED);
            return Ok(None);
        }

        // The question for a function includes its arguments, which have to be concrete.
        let function = owners::host_kind(&self.graph, owner) == Some("function");
        let call = if function {
            match self.call_arguments(owner, path.first().copied())? {
                Ok(arguments) => Some(arguments),
                Err(NoValue::Bottom(bottom)) => {
                    self.graph.fail(node, bottom);
                    self.graph.state_mut(node).asked.push(FAILED);
                    return Ok(None);
                }
                Err(NoValue::Unknown) => {
                    self.graph.set(node, Flags::UNKNOWN);
                    self.graph.state_mut(node).disjuncts.clear();
                    self.tracer
                        .add_to(&mut self.graph, node, self.tracer.reads());
                    let result = Conjunct::bare(self.graph.push_datum(Datum::Unknown(Kinds::TOP)));
                    self.skip_unknown(node, Kinds::TOP, result);
                    return Ok(None);
                }
                Err(NoValue::Open(kinds)) => {
                    let bottom = self.bottom(
                        ErrorCode::Incomplete,
                        node,
                        Reason::NotConcrete(kinds),
                        Vec::new(),
                    );
                    self.graph.fail(node, bottom);
                    self.graph.state_mut(node).asked.push(FAILED);
                    return Ok(None);
                }
            }
        } else {
            None
        };

        let at = spans::of_node(&self.graph, node);
        let bound = self.graph.node(self.graph.deref(original)).kinds;
        let read = if call.is_some() {
            self.tracer.reads()
        } else {
            TraceId::NONE
        };
        let is_optional = self.graph.has(original, Flags::UNSET);
        let question = QuestionState {
            owner,
            path,
            bound,
            at,
            call,
            is_optional,
            read,
            answer: None,
            marks: Marks::default(),
            waiters: Vec::new(),
        };
        Ok(Some(self.questions.raise(question)))
    }

    /// The operand of `(#A & {…})...` is evaluated on its own only to check its fields. The hosted
    /// nodes that get answers are their copies in the struct around it.
    fn is_in_opened_operand(&self, owner: Node) -> bool {
        let graph = &self.graph;
        let opened = &self.memo.opened;
        !opened.is_empty()
            && graph
                .ancestors(owner)
                .find(|above| graph.has(*above, Flags::INLINE))
                .is_some_and(|operand| opened.contains(&versions::canonical(graph, operand)))
    }

    /// Whether a hosted node will exist. One in a variant can only be asked about once that variant
    /// is chosen, so the choice does not wait for such answers.
    fn is_in_chosen_variant(&mut self, owner: Node, reader: Node) -> Run<bool> {
        let graph = &self.graph;
        if !graph.finality.tracks_skipped_code
            || graph.has(owner, Flags::TEMPLATE | Flags::BINDING)
            || matches!(
                owners::host_kind(graph, owner),
                Some("function" | "provider" | "unknown")
            )
        {
            return Ok(true);
        }

        for variant in graph.ancestors(graph.deref(owner)) {
            let choice = graph.deref(versions::canonical(graph, variant));
            // Only the code inside a struct still sees the fields that it had before it was forked.
            let is_fork = graph
                .state(variant)
                .is_some_and(|own| !own.choices.is_empty());
            let is_replaced =
                choice != variant || graph.is_choosing(variant) || graph.has_disjuncts(variant);
            if !is_replaced || !is_fork && !graph.is_at_or_below(reader, variant) {
                continue;
            }

            if self.schedule.assumptions.drafted.contains(&choice)
                && !sealing::can_settle(graph, choice)
            {
                return Err(Stop::Wait(Wait::Sealed(choice)));
            }
            if graph.is_choosing(choice) {
                self.schedule.hosting_choices.insert(choice);
                return Err(Stop::Wait(Wait::Settled(choice)));
            }
            if graph.default_node(choice) != Some(variant) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Collects the regular fields of a hosted function as its arguments, without the field
    /// `result` that is being asked for.
    fn call_arguments(
        &mut self,
        owner: Node,
        result: Option<Label>,
    ) -> Run<Result<Value, NoValue>> {
        self.ensure_arcs(owner)?;
        let owner = self.graph.deref(owner);

        let mut fields = Vec::new();
        let mut reading = self.tracer.reads();
        for arc in self.order.arcs(&self.graph, owner) {
            let data = self.graph.node(arc);
            let label = data.label;
            if !label.is_regular() || Some(label) == result || data.presence == Presence::Optional {
                continue;
            }
            if data.presence == Presence::Required {
                let at = spans::of_node(&self.graph, owner).into_iter().collect();
                let bottom = self.bottom(
                    ErrorCode::Incomplete,
                    owner,
                    Reason::RequiredMissing(label),
                    at,
                );
                return Ok(Err(NoValue::Bottom(bottom)));
            }

            match self.value_tree(arc)? {
                Ok(value) => fields.push((
                    Arc::clone(self.graph.scalars.texts.get(label.text())),
                    value,
                )),
                Err(unread) => {
                    reading = self
                        .tracer
                        .traces
                        .union(reading, self.graph.node(self.graph.deref(arc)).trace);
                    self.tracer.add_read(reading);
                    return Ok(Err(unread));
                }
            }
            reading = self
                .tracer
                .traces
                .union(reading, self.graph.node(self.graph.deref(arc)).trace);
        }
        self.tracer.add_read(reading);
        Ok(Ok(Value::Struct(fields)))
    }

    /// The error for an attribute whose type has only `null` in common with the node that reads it,
    /// if that is the case.
    fn never_fits(&mut self, node: Node, question: QuestionId) -> Option<BottomId> {
        let declared = self.questions.get(question)?.bound;
        let values = Kinds(declared.0 & !Kinds::NULL.0);
        if self.graph.node(node).scalar != Some(Scalar::Null)
            || declared == Kinds::TOP
            || values.is_empty()
        {
            return None;
        }
        let reason = Reason::Text(format!("a value of type {values} does not fit here"));
        Some(self.bottom(ErrorCode::Eval, node, reason, Vec::new()))
    }

    /// The error for a null answer, if the question was about an optional field that the body does
    /// not set.
    fn stays_unset(&mut self, node: Node, question: QuestionId) -> Option<BottomId> {
        let label = *self
            .questions
            .get(question)
            .filter(|data| data.is_optional)?
            .path
            .last()?;
        let reference = self.graph.state(node).and_then(|state| {
            state
                .origins
                .iter()
                .find(|origin| self.graph.has(origin.target, Flags::UNSET))
        });
        let at = reference
            .map(|reference| spans::of_expr(&self.graph, reference.expr))
            .into_iter()
            .collect();
        Some(self.bottom(
            ErrorCode::Incomplete,
            node,
            Reason::OptionalReference(label),
            at,
        ))
    }

    /// Notes that the running task reads a node, in case that is a field of a watched one.
    pub(super) fn note_read(&mut self, node: Node) {
        if self.tracer.is_active() {
            self.watched.note(
                &self.graph,
                node,
                self.reading.node,
                self.graph.info(self.schedule.running()).via,
            );
        }
    }

    /// Adds the host's answer to a node as a conjunct. If the node has decided disjunctions without
    /// the answer, a new version of the node replaces it.
    fn take_answer(&mut self, node: Node, question: QuestionId, answer: Answer) -> Run<()> {
        let (marks, owner, arguments) = self
            .questions
            .get(question)
            .map_or((Marks::default(), NO_NODE, TraceId::NONE), |data| {
                (data.marks, data.owner, data.read)
            });
        let read = self.tracer.traces.of_answer(owner, question, marks);
        let read = self.tracer.traces.union(read, arguments);
        self.tracer.add_to(&mut self.graph, node, read);
        state::push_lean(&mut self.graph.state_mut(node).asked, question);

        let datum = match answer {
            Answer::Known(Value::Null) => self
                .stays_unset(node, question)
                .map_or(Datum::Value(Value::Null), Datum::Bottom),
            Answer::Known(value) => Datum::Value(value),
            Answer::Unknown => match self.never_fits(node, question) {
                Some(bottom) => Datum::Bottom(bottom),
                None => Datum::Unknown(Kinds::TOP),
            },
            Answer::Failed(diagnostic) => {
                let bottom = self.bottom(
                    ErrorCode::Eval,
                    node,
                    Reason::Failed(diagnostic),
                    Vec::new(),
                );
                Datum::Bottom(bottom)
            }
        };

        if matches!(datum, Datum::Unknown(_))
            && attributes::extends_stand_in(&self.graph, node)
            && self.graph.is_struct(node)
        {
            self.graph.set(node, Flags::OPEN_ENDED);
        }

        let expr = self.graph.push_datum(datum);
        let info = self.graph.push_info(ConjunctInfo {
            trace: read,
            ..ConjunctInfo::NONE
        });
        let conjunct = Conjunct {
            expr,
            env: FrameId::NONE,
            info,
        };
        self.note_conjunct(node, conjunct);

        if self
            .graph
            .state(node)
            .is_none_or(|state| state.disjuncts.iter().all(is_kind))
        {
            // If only kinds are left (`string | null`), the node's kinds suffice to check the
            // answer.
            let state = self.graph.state_mut(node);
            state.disjuncts.clear();
            state.leaves = ThinVec::new();
            self.graph.node_mut(node).conjuncts.push(conjunct);
            return Ok(());
        }

        // Decide the disjunctions again, with the answer as a conjunct. An enclosing choice must
        // not use the values that they had without the answer.
        self.graph.state_mut(node).leaves = ThinVec::new();
        let data = self.graph.node(node);
        let parent = data.parent;
        let label = data.label;
        let presence = data.presence;
        let trace = data.trace;
        let flags = data.flags & (Flags::TEMPLATE | Flags::FORCE_SEALED | Flags::REFERENCE);
        let mut conjuncts = data.conjuncts.clone();
        conjuncts.push(conjunct);
        let (choices, canonical, asked) = self
            .graph
            .state(node)
            .map_or((ThinVec::new(), None, ThinVec::new()), |state| {
                (state.choices.clone(), state.canonical, state.asked.clone())
            });

        let decided = self.graph.new_node(parent, label, presence);
        let data = self.graph.node_mut(decided);
        data.flags = flags;
        data.conjuncts = conjuncts;
        data.trace = trace;
        let state = self.graph.state_mut(decided);
        state.choices = choices;
        state.asked = asked;
        versions::set_canonical(&mut self.graph, decided, canonical.unwrap_or(node));
        self.forward(node, decided)
    }
}

/// Whether a disjunct is a kind, and no default.
fn is_kind((disjunct, default): &(Disjunct, bool)) -> bool {
    !default
        && matches!(
            disjunct,
            Disjunct::Kinds(_) | Disjunct::Scalar(Scalar::Null)
        )
}

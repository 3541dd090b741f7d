//! Keeps a default from standing in for a missing input: a tag that is not set, or a required field
//! that is absent.
//!
//! In CUE, such an input is only a type, which a default, a fallback or a test for existence
//! absorbs without an error. Here their result is unknown instead, and its trace names the input,
//! as it would name [skipped code](super::skipped).

use pravo_diag::{Diagnostic, Span, codes};

use super::evaluator::Evaluator;
use super::member_tests::MemberTests;
use super::variants::ChoicePosition;
use crate::graph::{
    BottomId, Conjunct, Datum, ErrorCode, Flags, FrameId, Hosted, InfoId, Operand, Phase, Reason,
    Run, TraceId, spans, versions,
};
use crate::intern::Label;
use crate::program::{Expr, ExprId, FieldDeclaration, NOWHERE, Presence};
use crate::rules::requirements::{self, OriginalWithMissingInput};
use crate::rules::unfinished::Unfinished;
use crate::rules::variants::contains;
use crate::{Kinds, Map, Node, Set};

/// The missing inputs, and the nodes that they affect. An input is identified by the node of its
/// field.
#[derive(Default)]
pub(crate) struct MissingInputs {
    pub is_active: bool,
    /// See [`crate::session::Session::note_unfinished_defaults`].
    pub notes_unfinished_defaults: bool,
    /// The fields whose tags are not set, and the names of those.
    pub unset_tags: Vec<(Span, String)>,
    /// The nodes of these fields, each with an index into `unset_tags`.
    pub tags: Map<Node, usize>,
    /// The tags that have a default, or that the code tests for.
    pub optional_tags: Set<usize>,
    /// The nodes that have a declaration with `!`.
    required: Set<Node>,
    /// The nodes that have no value because of an input.
    pub lacking: Map<Node, Node>,
    /// The nodes that have used one of those as an operand.
    readers: Map<Node, Node>,
    /// The errors of references to absent required fields.
    pub(super) errors: Map<BottomId, Node>,
    /// The values in forks and operands that an input might have contradicted.
    pub(super) unchecked: Map<Node, Node>,
    traces: Map<Node, TraceId>,
    /// The errors of selectors, as opposed to computed keys, that have found no field.
    pub(super) failed_selectors: Set<BottomId>,
    /// The errors of invalid variants, by position.
    pub(super) mistakes: Map<Option<Span>, (Diagnostic, TraceId)>,
    /// The same for unfinished variants, whose error depends on where their choice is.
    pub(super) unfinished: Map<(Option<Span>, ChoicePosition), (Diagnostic, TraceId)>,
    /// The choices without a survivor of which a variant was unfinished.
    pub(super) exhausted: Map<Node, Unfinished>,
    /// The forks whose own choice is undecided because of an invalid or unfinished variant.
    pub(super) withheld: Map<Node, TraceId>,
    /// The failures of variants that a copy of their choice may complete.
    pub completable: Set<usize>,
    /// The disjunctions that structs have met, each with one of its environments.
    pub(super) choices: Map<ExprId, FrameId>,
    pub(super) member_tests: MemberTests,
}

impl Evaluator {
    /// Notes whether a declaration makes its field a possible input: a required field, or a tag
    /// that is not set.
    pub(super) fn note_declaration(&mut self, arc: Node, field: &FieldDeclaration, info: InfoId) {
        let missing = &mut self.missing;
        if !missing.is_active || self.graph.info(info).hosted != Hosted::No {
            return;
        }
        if field.presence == Presence::Required {
            missing.required.insert(arc);
        }
        if field.attributes.is_some() {
            let mut tags = missing.unset_tags.iter();
            let tag = tags.position(|(at, _)| contains(*at, field.span));
            missing.tags.extend(tag.map(|tag| (arc, tag)));
        }
    }

    /// Notes that the running node uses `node` as an operand, if that lacks an input.
    pub(super) fn note_operand(&mut self, node: Node) {
        if let Some(input) = self.missing.lacking.get(&node) {
            self.missing.readers.insert(self.reading.node, *input);
        }
    }

    /// Notes the error of a reference to a field that a struct lacks.
    pub(super) fn note_absent(&mut self, whole: Node, expr: ExprId, error: BottomId) {
        let graph = &self.graph;
        let missing = &mut self.missing;
        if !missing.is_active {
            return;
        }
        let Some(data) = graph.bottom_data(error) else {
            return;
        };

        match (&data.reason, graph.code().expr(expr)) {
            (Reason::Undefined(..), Expr::Select { .. }) => {
                missing.failed_selectors.insert(error);
            }
            // `(x & #Schema).name` only tries the schema.
            (_, Expr::Select { base, .. }) if !graph.code().is_reference(base) => {}
            (Reason::RequiredMissing(label), _) if !graph.is_definition(whole) => {
                let field = graph.find_arc(whole, *label);
                let field = field.filter(|field| missing.required.contains(field));
                missing.errors.extend(field.map(|field| (error, field)));
            }
            _ => {}
        }
    }

    /// Makes a node that is about to settle unknown if it has a default in place of an input. An
    /// open list or a struct is its own default.
    ///
    /// An input is a tag that is not set, or a required field that is absent. A node that depends
    /// on one is entered in `lacking` even if it has no default, so that its readers can name the
    /// input. A scalar or a fork keeps its value, and is entered in `unchecked` instead.
    pub(super) fn check_inputs(&mut self, node: Node) -> Run<()> {
        if self.missing.required.is_empty() && self.missing.tags.is_empty() {
            return Ok(());
        }

        let graph = &self.graph;
        let data = self.graph.node(node);
        let field = versions::canonical(graph, node);
        let is_scalar = data.scalar.is_some();
        let is_composite = graph.is_composite(node);
        let has_value = is_scalar || is_composite || graph.default_of(node).is_some();
        let tag = self.missing.tags.get(&field).copied();
        if has_value && field == node {
            self.missing.optional_tags.extend(tag);
        }

        let has_elements = graph.state(node).and_then(|state| state.list.as_ref());
        if data.bottom != BottomId::NONE
            || data.presence != Presence::Member
            || graph.has(node, Flags::UNKNOWN | Flags::OPEN_ENDED)
            || has_elements.is_some_and(|list| list.length.is_some() || list.known > 0)
            || is_scalar && !graph.has(node, Flags::FORKED | Flags::INLINE)
            || is_composite && field != node
        {
            return Ok(());
        }

        let own = (tag.is_some() && !has_value).then_some(field);
        let input = match self.input_of(node)?.or(own) {
            None if !is_scalar => self.input_around(node)?,
            input => input,
        };
        let Some(input) = input else {
            self.missing.lacking.remove(&node);
            return Ok(());
        };

        // A scalar, or the value of a fork, stays as it is. The input might still have contradicted
        // it.
        if is_scalar || has_value && field != node {
            self.missing.unchecked.insert(node, input);
            return Ok(());
        }

        self.missing.lacking.insert(node, input);
        if has_value {
            let at = spans::of_node(&self.graph, node).unwrap_or(NOWHERE);
            let trace = self.trace_of_input(input, at);
            let anything = self.graph.push_datum(Datum::Unknown(Kinds::TOP));
            self.skip_for(node, Conjunct::bare(anything), trace);
            self.apply_effects(node);
        }
        Ok(())
    }

    /// The missing input of a struct whose loops need a field before that struct can settle.
    fn input_around(&mut self, mut node: Node) -> Run<Option<Node>> {
        while self.graph.node(node).label.is_regular() && !self.graph.has(node, Flags::HOSTED) {
            node = self.graph.node(node).parent;
            if self.graph.node(node).phase == Phase::Settled || self.graph.has(node, Flags::UNKNOWN)
            {
                break;
            }
            if let Some(input) = self.input_of(node)? {
                return Ok(Some(input));
            }
        }
        Ok(None)
    }

    /// The missing input that a node refers to, or is a copy of.
    fn input_of(&mut self, node: Node) -> Run<Option<Node>> {
        for target in requirements::targets(&self.graph, node) {
            let field = versions::canonical(&self.graph, target);
            if self.missing.tags.contains_key(&field) && !self.graph.has(target, Flags::ON_STACK) {
                self.ensure(target)?;
            } else if self.missing.required.contains(&field) {
                self.try_settle(target)?;
            }
            let target = self.graph.deref(target);
            let input = if self.is_evaluated(target) {
                self.missing.lacking.get(&target).copied()
            } else {
                self.copied_input(target, node)?
            };
            if input.is_some() {
                return Ok(input);
            }
        }
        self.copied_input(node, node)
    }

    /// The missing input that a field has got with a struct around it, as from `row` in
    /// `#Team & row`. `value` is the field, or a node that refers to it.
    pub(super) fn copied_input(&mut self, field: Node, value: Node) -> Run<Option<Node>> {
        let field = versions::canonical(&self.graph, field);
        let is_tag = self.missing.tags.contains_key(&field);
        if !is_tag && !self.missing.required.contains(&field) {
            return Ok(None);
        }
        let enclosing: Vec<Node> = self.graph.ancestors(field).skip(1).collect();
        for copy in enclosing {
            for whole in requirements::targets(&self.graph, copy) {
                if !is_tag && self.graph.is_definition(whole) {
                    continue;
                }
                let path = self.graph.labels_below(copy, field);
                if let Some(input) = self.missing_at(whole, &path)?
                    && !(OriginalWithMissingInput { whole, input, copy }).is_completed(
                        &self.graph,
                        field,
                        value,
                    )
                {
                    return Ok(Some(input));
                }
            }
        }
        Ok(None)
    }

    /// The field at `path` below a node, if that field is a missing input.
    fn missing_at(&mut self, mut node: Node, path: &[Label]) -> Run<Option<Node>> {
        for label in path {
            if *label == Label::NONE || label.is_definition() {
                return Ok(None);
            }
            self.try_settle(node)?;
            let whole = self.graph.deref(node);
            let whole = self.graph.default_node(whole).unwrap_or(whole);
            let Some(arc) = self.graph.find_arc(whole, *label) else {
                return Ok(None);
            };
            node = arc;
        }

        let data = self.graph.node(node);
        let is_missing = if data.presence == Presence::Required {
            !self.is_unknown_member(data.parent, data.label)
        } else if self.missing.tags.contains_key(&node) && !self.graph.has(node, Flags::ON_STACK) {
            self.ensure(node)?;
            self.missing.lacking.contains_key(&self.graph.deref(node))
        } else {
            false
        };
        Ok(is_missing.then_some(node))
    }

    /// The missing input that has caused an error.
    pub(super) fn input_behind(&self, error: BottomId) -> Option<Node> {
        let data = self.graph.bottom_data(error)?;
        match &data.reason {
            _ if data.code != ErrorCode::Incomplete => None,
            Reason::Undefined(..) | Reason::OptionalReference(_) | Reason::MayChange(..) => None,
            Reason::RequiredMissing(_) => self.missing.errors.get(&error).copied(),
            Reason::Disjunction(parts) => parts.iter().find_map(|part| self.input_behind(*part)),
            _ => self.missing.readers.get(&data.node).copied(),
        }
    }

    /// Whether a missing input decides the test of an evaluated operand against `_|_`. Testing a
    /// tag itself makes that tag optional instead.
    pub(super) fn tests_missing_input(&mut self, operand: Operand, expr: ExprId) -> Run<bool> {
        let input = match operand {
            _ if !self.missing.is_active => None,
            Operand::Bottom(error) => self.input_behind(error),
            Operand::Node(node) => self.tested_input(self.graph.deref(node)),
            Operand::Scalar(_) | Operand::Unknown(_) => None,
        };
        let Some(input) = input else { return Ok(false) };
        let input = self.copied_input(input, input)?.unwrap_or(input);
        let trace = self.trace_of_input(input, spans::of_expr(&self.graph, expr));
        self.tracer.add_read(trace);
        Ok(true)
    }

    /// The missing input that would decide a test of a node against `_|_`. If the test is of a tag
    /// itself, marks that tag as optional and returns `None`.
    fn tested_input(&mut self, node: Node) -> Option<Node> {
        let graph = &self.graph;
        let data = self.graph.node(node);
        let Some(&input) = self.missing.lacking.get(&node) else {
            if graph.has(node, Flags::INLINE)
                && let Some(unchecked) = self.missing.unchecked.get(&node)
            {
                return Some(*unchecked);
            }
            return self.input_behind(data.bottom);
        };

        let is_same_field = self.missing.tags.contains_key(&node)
            && (graph.is_definition(input)
                || data.conjuncts.len() == graph.node(input).conjuncts.len());
        let is_let = data.label == Label::NONE
            && requirements::targets(graph, node).first() == Some(&input)
            && graph.code().is_reference(data.conjuncts.first()?.expr);
        match self.missing.tags.get(&input) {
            Some(tag) if is_same_field || is_let || node == graph.deref(input) => {
                self.missing.optional_tags.insert(*tag);
                None
            }
            _ => Some(input),
        }
    }

    /// The trace for the values that a missing input makes unknown. The first call records the
    /// input's error, which shows `at` as the place where the input is needed.
    pub(super) fn trace_of_input(&mut self, input: Node, at: Span) -> TraceId {
        if let Some(trace) = self.missing.traces.get(&input) {
            return *trace;
        }
        let mut error = self.describe_input(input);
        if at != NOWHERE && error.labels.iter().all(|label| label.span != at) {
            error = error.at(at, "needed here");
        }
        let trace = self.record_failure(input, error);
        self.missing.traces.insert(input, trace);
        trace
    }

    /// The error that tells the user about a missing input.
    pub(crate) fn describe_input(&mut self, input: Node) -> Diagnostic {
        let tag = self.missing.tags.get(&input);
        if let Some((at, name)) = tag.and_then(|tag| self.missing.unset_tags.get(*tag)) {
            let summary = format!("the variable {name} is required, because it has no default");
            let error = Diagnostic::error(codes::CUE_INCOMPLETE, summary).at(*at, "");
            return error.with_path(self.report().path(input));
        }
        let reason = Reason::Text("field is required but not present".into());
        let error = self.bottom(ErrorCode::Incomplete, input, reason, Vec::new());
        let help = "set the field, or declare it with ? instead of ! if it may be left out";
        self.report().diagnostic(error).with_help(help)
    }
}

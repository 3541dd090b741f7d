//! Keeps a member that exists from testing as absent.
//!
//! In CUE, `#Kinds[kind] != _|_` is false if the table has no such member, but also if the member
//! cannot be evaluated on its own, as a template with a condition on its input cannot. For a plan,
//! such a test is unknown instead, and its trace names the error. For a policy, it is an error.
//!
//! A test that tries something, such as `(row & #Schema) != _|_`, keeps its meaning. So does a test
//! of a field that is only declared with a type, or that is another name for an absent field.

use pravo_diag::{Diagnostic, Span};

use super::evaluator::Evaluator;
use crate::graph::{
    BottomId, ErrorCode, Flags, FrameId, Graph, NO_NODE, Operand, Phase, Reason, Run, Scalar,
    Target, TraceId, spans,
};
use crate::intern::Label;
use crate::program::{Code, Expr, ExprId};
use crate::rules::{errors, unfinished};
use crate::schedule::pending;
use crate::{Kinds, Map, Node};

const HELP: &str = "give the inputs of the member defaults or correct its code, or test the names \
                    instead: list.Contains([for name, _ in TABLE {name}], KEY)";

/// What the tests against `_|_` have found during one evaluation.
#[derive(Default)]
pub(super) struct MemberTests {
    /// The failure that each refused test has recorded. The iterations of a loop share it.
    refusals: Map<RefusedTest, TraceId>,
    /// Maps each `let` or operand in which a field has tested as absent to that test's operand.
    tested_values: Map<Node, ExprId>,
}

#[derive(PartialEq, Eq, Hash)]
struct RefusedTest {
    operand: ExprId,
    error: Option<Span>,
    /// An error shows the path of the first use, which should not be that of a template.
    is_in_template: bool,
}

/// A value that exists, and the error that would make it or one of its fields count as absent.
struct BrokenMember {
    node: Node,
    error: BottomId,
}

impl Evaluator {
    /// Keeps a member that exists from testing as absent. Call this when the `operand` of a test
    /// against `_|_` has resolved to a `value` that counts as an error.
    ///
    /// Returns the unknown or the error that replaces the result of the test, or `None` if the
    /// operand may count as absent.
    pub(super) fn refuse_false_absence(
        &mut self,
        value: Operand,
        operand: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Option<Operand>> {
        let code = &self.program.code;
        let start = start_of_path(code, operand);
        let is_trial = !code.is_reference(operand)
            || matches!(code.expr(start), Expr::Unify(_) | Expr::Call(_));
        if is_trial || !(self.missing.is_active || self.graph.checks_given_data) {
            return Ok(None);
        }

        let broken = match value {
            Operand::Node(member) => broken_member(&self.graph, member, operand),
            Operand::Bottom(error) => self.broken_container(error, operand, env, at)?,
            Operand::Scalar(_) | Operand::Unknown(_) => None,
        };
        // A struct that tests itself is a cycle, which has rules of its own.
        let broken = broken.filter(|broken| {
            self.graph.node(broken.node).phase == Phase::Settled
                && !self.graph.is_at_or_below(at, broken.node)
        });
        let Some(broken) = broken else {
            self.note_tested_value(operand, env, at)?;
            return Ok(None);
        };

        if !self.missing.is_active {
            let reason = Reason::Failed(Box::new(self.describe_test(broken.error, operand)));
            let error = self.bottom_at(ErrorCode::Incomplete, at, reason, operand);
            return Ok(Some(Operand::Bottom(error)));
        }
        self.note_swallowed(broken.error);
        let trace = self.record_refused_test(&broken, operand, at);
        self.tracer.add_read(trace);
        Ok(Some(Operand::Unknown(Kinds::BOOL)))
    }

    /// The struct or list on the path of `operand` whose own error has ended the selection, if it
    /// has the selected member or its incomplete code may declare it.
    fn broken_container(
        &mut self,
        error: BottomId,
        operand: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Option<BrokenMember>> {
        // The error of a field that is simply absent is new, so no node has it.
        let belongs_to_node = self.graph.bottom_data(error).is_some_and(|data| {
            !data.code.is_final()
                && data.node != NO_NODE
                && self.graph.node(self.graph.deref(data.node)).bottom == error
        });
        if !belongs_to_node {
            return Ok(None);
        }

        let mut selection = operand;
        let (node, label) = loop {
            let (base, label) = match self.program.code.expr(selection) {
                Expr::Select { base, label } => (base, Some(label)),
                Expr::Index { base, index } => (base, label_of(self.eval(index, env, at)?)),
                _ => return Ok(None),
            };
            match (self.testing(|eval| eval.resolve(base, env, at))?, label) {
                (Target::Node(node, _), Some(label)) => break (self.graph.deref(node), label),
                (Target::Bottom(_), _) => selection = base,
                _ => return Ok(None),
            }
        };

        let graph = &self.graph;
        let is_broken = graph.node(node).bottom == error
            && has_incomplete_code(graph, node)
            && (graph.field(node, label).is_some()
                || self.lacks(node, |task| pending::may_declare(graph, task, label)));
        Ok(is_broken.then_some(BrokenMember { node, error }))
    }

    fn describe_test(&self, error: BottomId, operand: ExprId) -> Diagnostic {
        let test = spans::of_expr(&self.graph, operand);
        let diagnostic = self.report().diagnostic(error);
        let diagnostic = diagnostic.at(test, "so this would test as absent");
        // The error's own help is better for a conflict or a misspelt name.
        let has_help = !diagnostic.help.is_empty()
            && (self.graph.is_final(error) || errors::is_undefined(&self.graph, error));
        if has_help {
            diagnostic
        } else {
            diagnostic.with_help(HELP)
        }
    }

    fn record_refused_test(&mut self, broken: &BrokenMember, operand: ExprId, at: Node) -> TraceId {
        let data = self.graph.bottom_data(broken.error);
        let test = RefusedTest {
            operand,
            error: data.and_then(|data| data.spans.first().copied()),
            is_in_template: self.may_stay_incomplete(at),
        };
        if let Some(trace) = self.missing.member_tests.refusals.get(&test) {
            return *trace;
        }

        // The test may be in a hidden template, whose copies supply what the member lacks.
        if !self.graph.is_definition(broken.node) {
            self.missing.completable.insert(self.effects.causes.len());
        }
        let error = self.describe_test(broken.error, operand);
        let trace = self.record_failure(at, error);
        self.missing.member_tests.refusals.insert(test, trace);
        trace
    }

    /// Remembers the `let` or the loop variable that an absent field was selected from.
    fn note_tested_value(&mut self, operand: ExprId, env: FrameId, at: Node) -> Run<()> {
        let start = start_of_path(&self.program.code, operand);
        let is_variable = matches!(
            self.program.code.expr(start),
            Expr::Let { .. } | Expr::This { .. }
        );
        // A conflict in a variant may be what rules that variant out.
        if self.missing.is_active
            && is_variable
            && start != operand
            && !self.graph.has(at, Flags::TEMPLATE | Flags::FORKED)
            && let Target::Node(value, _) = self.resolve(start, env, at)?
            && self.graph.has(value, Flags::BINDING)
        {
            let tested = &mut self.missing.member_tests.tested_values;
            tested.entry(value).or_insert(operand);
        }
        Ok(())
    }

    /// In `let app = #App & row if app.backup != _|_`, a row that violates `#App` looks like a row
    /// without a backup. Returns the errors of such values, as far as they were evaluated.
    pub(crate) fn conflicts_in_tested_values(&self) -> Vec<Diagnostic> {
        let mut tested: Vec<_> = self.missing.member_tests.tested_values.iter().collect();
        tested.sort_unstable_by_key(|(value, _)| value.0);

        let mut conflicts = Vec::new();
        for (value, operand) in tested {
            let error = self.graph.final_error_in(*value);
            if error != BottomId::NONE && self.graph.code_of(error) == ErrorCode::Eval {
                let test = spans::of_expr(&self.graph, *operand);
                let diagnostic = self.report().diagnostic(error);
                conflicts
                    .push(diagnostic.at(test, "this tests as absent, in a value that is invalid"));
            }
        }
        conflicts
    }
}

/// The error of the member that `operand` refers to, unless that error is a way to be absent.
fn broken_member(graph: &Graph, member: Node, operand: ExprId) -> Option<BrokenMember> {
    let code = graph.code();
    let node = graph.deref(member);
    let node = graph.default_node(node).unwrap_or(node);
    let data = graph.node(node);

    // A conflict in a regular or hidden field is reported there. One in a definition may not be.
    let conflict = graph.final_error_in(node);
    if conflict != BottomId::NONE {
        let is_broken = start_of_path(code, operand) != operand
            && graph.is_definition(node)
            && !graph.has(node, Flags::BINDING | Flags::FORKED)
            && graph.code_of(conflict) != ErrorCode::User;
        return is_broken.then_some(BrokenMember {
            node,
            error: conflict,
        });
    }
    if data.bottom == BottomId::NONE {
        return None;
    }

    // `let kind = #Kinds[key]` names a member, whereas `let valid = row & #Schema` tries a schema.
    let is_name = matches!(data.conjuncts[..], [only] if code.is_reference(only.expr));
    if data.label == Label::NONE && !is_name {
        return None;
    }

    // A test with a computed key asks whether a table has that key, so even a scalar counts.
    let has_computed_key =
        matches!(code.expr(operand), Expr::Index { index, .. } if !code.expr(index).is_literal());
    let reason = &graph.bottom_data(data.bottom)?.reason;
    let is_broken = has_incomplete_code(graph, node)
        || has_computed_key && !matches!(reason, Reason::OptionalReference(_));
    is_broken.then_some(BrokenMember {
        node,
        error: data.bottom,
    })
}

/// Whether a node is a struct or a list whose error arose in its own declarations. In
/// `_row: #Row & rows[key]`, it is the lookup that has failed, and `_row` is meant to be absent.
fn has_incomplete_code(graph: &Graph, node: Node) -> bool {
    let data = graph.node(node);
    let Some(error) = graph.bottom_data(data.bottom) else {
        return false;
    };
    let is_composite = |node| graph.has_structure(node) || graph.node(node).kinds == Kinds::LIST;

    match &error.reason {
        Reason::Disjunction(variants) => {
            let mut errors = variants
                .iter()
                .filter_map(|error| graph.bottom_data(*error));
            errors.any(|error| {
                !error.code.is_final() && error.node != NO_NODE && is_composite(error.node)
            })
        }
        Reason::Undefined(..) | Reason::OptionalReference(_) | Reason::RequiredMissing(_) => {
            let mut conjuncts = data.conjuncts.iter();
            is_composite(node)
                && !conjuncts.any(|own| unfinished::is_in_operand(graph, own.expr, node, error))
        }
        _ => is_composite(node),
    }
}

/// The `a` of `a.b[c]`.
fn start_of_path(code: &Code, mut expr: ExprId) -> ExprId {
    while let Expr::Select { base, .. } | Expr::Index { base, .. } = code.expr(expr) {
        expr = base;
    }
    expr
}

fn label_of(index: Operand) -> Option<Label> {
    match index {
        Operand::Scalar(Scalar::Text(text)) => Some(Label::regular(text)),
        Operand::Scalar(Scalar::Int(index)) => {
            Some(Label::index(u16::try_from(index).ok()?.into()))
        }
        _ => None,
    }
}

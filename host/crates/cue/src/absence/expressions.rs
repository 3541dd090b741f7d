//! Takes an expression apart, down to the references that decide its value.

use std::sync::Arc;

use super::hints::SimilarFields;
use super::obstacles::Obstacle;
use super::outline::InactiveCode;
use super::reasons::ReasonPrefix;
use super::values::WantedDetail;
use super::wording::{Secrecy, secrecy_of};
use super::{AbsenceSearch, FindingKind};
use crate::graph::{BottomId, FrameId, Operand, ROOT, Run, Scalar, Target, paths};
use crate::intern::Label;
use crate::program::{ComprehensionId, Element, Expr, ExprId, ListId, Operator};
use crate::{Node, Set};

/// How many false conditions, loops or computed elements of one list or struct are explained.
const MOST_MEMBERS: usize = 3;

/// How many enclosing scopes of a condition are searched for the variables of its loops.
const LOOP_SCOPES: u32 = 4;

impl AbsenceSearch<'_> {
    /// Adds the findings that say why an expression has its value. Each expression is explained at
    /// most once in each frame.
    pub(super) fn explain_expression(
        &mut self,
        expr: ExprId,
        env: FrameId,
        detail: &WantedDetail,
    ) -> Run<()> {
        if self.is_full() || !self.draft.explained.insert((expr, env)) {
            return Ok(());
        }
        self.nested(|search| search.explain_parts(expr, env, detail))
    }

    /// Explains an expression by its operands, or by its target if it is a reference.
    fn explain_parts(&mut self, expr: ExprId, env: FrameId, detail: &WantedDetail) -> Run<()> {
        let program = Arc::clone(&self.program);
        let operands: Vec<ExprId> = match program.code.expr(expr) {
            Expr::Binary {
                operator: operator @ (Operator::And | Operator::Or),
                left,
                right,
            } => return self.explain_logic(operator, [left, right], env),
            Expr::Binary { left, right, .. } => vec![left, right],
            Expr::Not(inner)
            | Expr::Negate(inner)
            | Expr::Plus(inner)
            | Expr::Open(inner)
            | Expr::Try(inner) => vec![inner],
            Expr::Interpolation { pieces, .. } | Expr::Slice(pieces) => {
                program.code.operand_ids(pieces).collect()
            }
            Expr::Call(operands) => program.code.operand_ids(operands).skip(1).collect(),
            Expr::List(list) => return self.explain_list(ListId(list), env, detail),
            Expr::FrameLabel { up } => {
                self.describe_label(expr, env, up);
                return Ok(());
            }
            Expr::Struct(_) | Expr::Unify(_) | Expr::Disjunction(_) => {
                return self.explain_reference(expr, env, detail);
            }
            _ if program.code.is_reference(expr) => {
                return self.explain_reference(expr, env, detail);
            }
            _ => return Ok(()),
        };

        // In `password != other`, the outcome says that `other` is the password.
        let read = self.eval.probe_expression(expr, env)?.read;
        let hid_values = self.draft.hides_values;
        self.draft.hides_values |= secrecy_of(read) == Secrecy::Secret;
        for operand in operands {
            self.explain_expression(operand, env, detail)?;
        }
        self.draft.hides_values = hid_values;
        Ok(())
    }

    /// Explains the operands that decide `&&` or `||` alone, or both if neither does.
    fn explain_logic(
        &mut self,
        operator: Operator,
        operands: [ExprId; 2],
        env: FrameId,
    ) -> Run<()> {
        let deciding_value = operator == Operator::Or;
        let mut deciding = Vec::new();
        for operand in operands {
            let value = self.eval.probe_expression(operand, env)?.result;
            if matches!(value, Some(Operand::Scalar(Scalar::Bool(own))) if own == deciding_value) {
                deciding.push(operand);
            }
        }
        if deciding.is_empty() {
            deciding.extend(operands);
        }

        for operand in deciding {
            self.explain_expression(operand, env, &WantedDetail::Members)?;
        }
        Ok(())
    }

    /// Explains why a list literal has no more elements, and where its computed elements come from.
    fn explain_list(&mut self, list: ListId, env: FrameId, detail: &WantedDetail) -> Run<()> {
        let program = Arc::clone(&self.program);
        let mut inactive = Vec::new();
        let mut computed = Vec::new();
        for element in program.code.list(list).into_iter().flatten() {
            match element {
                Element::Comprehension(id) => {
                    let iterations = self.inactive_iterations(ComprehensionId(*id), env, ROOT)?;
                    if self.spend_comparisons(iterations.len()) {
                        inactive.extend(iterations.iter().cloned());
                    }
                }
                Element::Value(slot) if !slot.framed => computed.push(slot.value),
                Element::Value(_) | Element::Rest(_) => {}
            }
        }
        self.explain_members(inactive, detail)?;

        // The lists in `list.Concat([a, b])` are elements too.
        computed.retain(|value| match program.code.expr(*value) {
            Expr::List(_) | Expr::Call(_) => true,
            _ => program.code.is_reference(*value),
        });
        for value in computed.into_iter().take(MOST_MEMBERS) {
            self.explain_expression(value, env, detail)?;
        }
        Ok(())
    }

    /// Explains why a list or a struct has no more members: its false conditions, and the sources
    /// of its loops.
    pub(super) fn explain_members(
        &mut self,
        mut inactive: Vec<InactiveCode>,
        detail: &WantedDetail,
    ) -> Run<()> {
        inactive.sort_by_key(|code| code.obstacle);
        inactive.dedup_by_key(|code| code.obstacle);

        let mut conditions = Vec::new();
        let mut rejecting_wanted = Vec::new();
        let mut sources = Vec::new();
        let mut seen_sources = Set::default();
        for code in inactive {
            match self.obstacle_of(&code) {
                Some(Obstacle::Condition { env, .. }) => match detail {
                    WantedDetail::Member(text) if self.iterates_over(env, text) => {
                        rejecting_wanted.push(code)
                    }
                    _ => conditions.push(code),
                },
                Some(Obstacle::Loop(obstacle)) if seen_sources.insert(obstacle.source) => {
                    sources.push(obstacle);
                }
                _ => {}
            }
        }

        // A condition that has rejected the very member in question is the only reason needed.
        if !rejecting_wanted.is_empty() {
            conditions = rejecting_wanted;
            sources.clear();
        }

        for code in conditions.iter().take(MOST_MEMBERS) {
            self.explain_obstacle(code, &ReasonPrefix::new("a member is left out, because "))?;
        }
        for obstacle in sources.into_iter().take(MOST_MEMBERS) {
            self.explain_expression(obstacle.source, obstacle.env, detail)?;
        }
        Ok(())
    }

    /// Whether `text` is the key, the value or a field of an element that an enclosing loop binds.
    fn iterates_over(&self, env: FrameId, text: &str) -> bool {
        let graph = &self.eval.graph;
        let has_text = |node: &Node| {
            let scalar = graph.node(graph.deref(*node)).scalar;
            scalar.is_some_and(|scalar| self.text_in_name(scalar) == text)
        };
        (0..LOOP_SCOPES)
            .map(|up| graph.frame(graph.frame_up(env, up)))
            .filter(|frame| frame.label != Label::NONE)
            .any(|frame| {
                let fields = &graph.node(graph.deref(frame.node)).arcs;
                paths::label_name(graph, frame.label) == text
                    || has_text(&frame.node)
                    || fields.iter().any(has_text)
            })
    }

    /// Adds a finding with the value of a label variable, such as the `k` of `for k, v in x`.
    fn describe_label(&mut self, expr: ExprId, env: FrameId, up: u32) {
        let graph = &self.eval.graph;
        let member = graph.frame(graph.frame_up(env, up)).node;
        let secrecy = self.secrecy_of_label(member);
        if let Some(label) = graph.frame_label(env, up)
            && let Some(name) = self.quote(expr)
        {
            let places = self.places_of_field(member);
            let value = self.shown_scalar(label, secrecy);
            let text = format!("{name} is {value}{}", self.in_parentheses(&places));
            self.add_finding(FindingKind::Value, text, &places);
        }
    }

    /// Describes the field that a reference leads to or, if it leads nowhere, explains why.
    fn explain_reference(&mut self, expr: ExprId, env: FrameId, detail: &WantedDetail) -> Run<()> {
        let name = self.name_of_expression(expr);
        let target = self.eval.probe_reference(expr, env)?;
        match target.result {
            Some(Target::Node(field, _)) => {
                let reader = self.span(expr);
                self.describe(field, &name, secrecy_of(target.read), reader, detail)?;
            }
            Some(Target::Bottom(error)) => self.explain_failed_reference(expr, env, error)?,
            _ => {}
        }
        self.explain_indexes(expr, env)
    }

    /// Explains the computed indexes in a reference such as `stages[stage].zones`, and the list in
    /// `[if a {x}, y][0]`.
    pub(super) fn explain_indexes(&mut self, mut expr: ExprId, env: FrameId) -> Run<()> {
        loop {
            expr = match self.program.code.expr(expr) {
                Expr::Select { base, .. } => base,
                Expr::Index { base, index } => {
                    self.explain_expression(index, env, &WantedDetail::Place)?;
                    base
                }
                Expr::List(_) | Expr::Call(_) => {
                    return self.explain_expression(expr, env, &WantedDetail::Members);
                }
                _ => return Ok(()),
            };
        }
    }

    /// Explains a reference that gives `error`: either its target has that error, or the target
    /// does not exist.
    fn explain_failed_reference(&mut self, expr: ExprId, env: FrameId, error: BottomId) -> Run<()> {
        let name = self.name_of_expression(expr);
        let (base, label) = match self.program.code.expr(expr) {
            Expr::Select { base, label } => (Some(base), Some(label)),
            Expr::Index { base, index } => (Some(base), self.public_label(index, env)?),
            Expr::Field { label, .. } => (None, Some(label)),
            _ => (None, None),
        };

        // Find the struct or list that the reference selects from.
        let whole = match (base, self.program.code.expr(expr)) {
            (Some(base), _) => match self.eval.probe_reference(base, env)?.result {
                Some(Target::Node(whole, _)) => Some(whole),
                _ => return self.explain_expression(base, env, &WantedDetail::Place),
            },
            (None, Expr::Field { up, .. }) => {
                let graph = &self.eval.graph;
                Some(graph.frame(graph.frame_up(env, up)).node)
            }
            (None, _) => None,
        };
        let Some(whole) = whole else {
            self.describe_error(&name, error);
            return Ok(());
        };

        // If the field exists, the error is its own.
        let value = self.value_node(whole)?;
        if label.is_some_and(|label| self.eval.graph.field(value, label).is_some()) {
            self.describe_error(&name, error);
            return Ok(());
        }

        let text = format!("{name} does not exist");
        self.add_finding(FindingKind::Undeclared, text, &[self.span(expr)]);
        let name_of_whole = match base {
            Some(base) => self.name_of_expression(base),
            None => self.name_of_node(value),
        };
        self.with_substeps(|search| match label {
            Some(label) => search.explain_missing_field(
                whole,
                &name_of_whole,
                label,
                SimilarFields::NewOrStray,
            ),
            None => search.describe_field(whole, &name_of_whole, &WantedDetail::Place),
        })
    }

    /// The label that an index selects, unless it must not be shown.
    fn public_label(&mut self, index: ExprId, env: FrameId) -> Run<Option<Label>> {
        let probe = self.eval.probe_expression(index, env)?;
        Ok(match probe.result {
            _ if secrecy_of(probe.read) != Secrecy::Public => None,
            Some(Operand::Scalar(Scalar::Text(text))) => Some(Label::regular(text)),
            Some(Operand::Scalar(Scalar::Int(index))) => u16::try_from(index)
                .ok()
                .map(|index| Label::index(index.into())),
            _ => None,
        })
    }
}

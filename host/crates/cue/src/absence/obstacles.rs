//! Finds the inactive code of a node, and the obstacle that keeps each part of it from running.

use std::rc::Rc;
use std::sync::Arc;

use super::AbsenceSearch;
use super::outline::InactiveCode;
use crate::graph::{ChosenBranch, Conjunct, Datum, FrameId, Run, StructInfo, versions};
use crate::intern::Label;
use crate::program::{Code, ComprehensionId, Declared, Expr, ExprId, LoweredClause, StructId};
use crate::rules::{Branch, branches};
use crate::{Map, Node};

/// An index into the obstacles of a search.
pub(super) type ObstacleId = usize;

/// The reason why some code has not been unified with a node.
#[derive(Clone, Copy, Debug)]
pub(super) enum Obstacle {
    /// An `if` clause that is false.
    Condition { condition: ExprId, env: FrameId },
    /// A `try` clause that has missed a field.
    Attempt { expr: ExprId, env: FrameId },
    /// A `for` clause, which has no iteration beyond the members of its source.
    Loop(LoopObstacle),
    /// The `else` of a comprehension, which is unused because the clauses have yielded something.
    Fallback { id: ComprehensionId, env: FrameId },
    /// A branch that a node has not taken.
    Variant(VariantObstacle),
    /// A computed label, which gives another name than the one that is looked for.
    OtherName { label: ExprId, env: FrameId },
    /// A pattern that does not match a field.
    Pattern { value: ExprId, field: Label },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct LoopObstacle {
    pub source: ExprId,
    pub env: FrameId,
    /// The frame that binds the variables of the iteration that does not exist.
    pub binding: FrameId,
    pub is_empty: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct VariantObstacle {
    /// The node that has the value which was chosen instead.
    pub node: Node,
    pub disjunction: Conjunct,
    pub branch: Branch,
}

/// Maps each struct literal that is the body of a comprehension to that comprehension.
pub(super) fn comprehension_bodies(code: &Code) -> Map<StructId, ComprehensionId> {
    (0..)
        .zip(&code.comprehensions)
        .filter_map(
            |(index, comprehension)| match code.expr(comprehension.value) {
                Expr::Struct(body) => Some((StructId(body), ComprehensionId(index))),
                _ => None,
            },
        )
        .collect()
}

impl AbsenceSearch<'_> {
    /// Registers an obstacle, and returns `expr` as the inactive code that the obstacle holds back.
    pub(super) fn code_behind(
        &mut self,
        obstacle: Obstacle,
        expr: ExprId,
        env: FrameId,
    ) -> InactiveCode {
        self.obstacles.push(obstacle);
        InactiveCode::new(self.obstacles.len() - 1, expr, env)
    }

    pub(super) fn obstacle_of(&self, code: &InactiveCode) -> Option<Obstacle> {
        self.obstacles.get(code.obstacle?).copied()
    }

    /// The code that a node's own comprehensions and disjunctions have not unified with it.
    pub(super) fn inactive_code_of(&mut self, node: Node) -> Run<Vec<InactiveCode>> {
        let program = Arc::clone(&self.program);
        let mut found = Vec::new();
        for StructInfo { literal, frame, .. } in self.written_literals(node) {
            for declared in program.code.declarations(literal) {
                if let Declared::Comprehension(id) = declared {
                    let iterations = self.inactive_iterations(ComprehensionId(*id), frame, node)?;
                    found.extend(iterations.iter().cloned());
                }
            }
        }
        found.extend(self.lost_variants(node));
        Ok(found)
    }

    /// The struct literals of a node that the user has written. Each frame appears only once.
    pub(super) fn written_literals(&self, node: Node) -> Vec<StructInfo> {
        let is_written = |info: &StructInfo| {
            let literal = self.program.code.struct_literal(info.literal);
            literal.is_some_and(|literal| self.is_written(literal.span))
        };
        let mut literals = self.eval.graph.node(node).structs.to_vec();
        literals.retain(is_written);
        literals.sort_by_key(|info| info.frame);
        literals.dedup_by_key(|info| info.frame);
        literals
    }

    /// Runs the clauses of a comprehension again. Returns its body once for each point at which an
    /// iteration has ended or is lacking.
    ///
    /// Each returned body has the obstacle that stopped it: a false condition, a failed `try`, or a
    /// loop that could have had one more element. An unused `else` is returned too. A clause that
    /// is unknown or fails gives nothing. The result is cached by `id` and `env` alone.
    pub(super) fn inactive_iterations(
        &mut self,
        id: ComprehensionId,
        env: FrameId,
        node: Node,
    ) -> Run<Rc<[InactiveCode]>> {
        if let Some(known) = self.iterations.get(&(id, env)) {
            return Ok(Rc::clone(known));
        }
        let program = Arc::clone(&self.program);
        let Some(comprehension) = program.code.comprehension(id) else {
            return Ok(Rc::default());
        };

        let mut found = Vec::new();
        let mut frames = vec![env];
        let mut clauses = comprehension.clauses.as_slice();
        while let [clause, later @ ..] = clauses {
            for frame in std::mem::take(&mut frames) {
                let Some(next) = self.eval.probe_clause(node, *clause, frame)? else {
                    continue;
                };
                if let Some(obstacle) = self.obstacle_in(*clause, frame, next.is_empty()) {
                    let mut body = self.code_behind(obstacle, comprehension.value, frame);
                    self.pass_clause(*clause, &mut body);
                    found.extend(self.pass_clauses(later, body)?);
                }
                frames.extend(next);
            }
            clauses = later;
        }

        if let Some(fallback) = comprehension.fallback
            && !frames.is_empty()
        {
            found.push(self.code_behind(Obstacle::Fallback { id, env }, fallback, env));
        }

        let found: Rc<[InactiveCode]> = found.into();
        self.iterations.insert((id, env), Rc::clone(&found));
        Ok(found)
    }

    /// The obstacle that a clause is, if any. A loop always is one, since it could have had another
    /// iteration. A condition or a `try` is one only if it `yields_nothing`.
    fn obstacle_in(
        &mut self,
        clause: LoweredClause,
        env: FrameId,
        yields_nothing: bool,
    ) -> Option<Obstacle> {
        match clause {
            LoweredClause::For { source } => Some(Obstacle::Loop(LoopObstacle {
                source,
                env,
                binding: self.unknown_binding(env),
                is_empty: yields_nothing,
            })),
            LoweredClause::If(condition) if yields_nothing => {
                Some(Obstacle::Condition { condition, env })
            }
            LoweredClause::Try(expr) | LoweredClause::TryLet(expr) if yields_nothing => {
                Some(Obstacle::Attempt { expr, env })
            }
            _ => None,
        }
    }

    /// A frame in which the key and the value of a loop, or the alias of a field, are unknown.
    pub(super) fn unknown_binding(&mut self, env: FrameId) -> FrameId {
        self.eval.graph.alias_frame(env, self.unknown, Label::NONE)
    }

    /// The branches of disjunctions that a node has chosen.
    pub(super) fn taken_branches(&self, node: Node) -> Vec<ChosenBranch> {
        let state = self.eval.graph.state(node);
        state
            .into_iter()
            .flat_map(|state| state.choices.iter().chain(&state.chosen))
            .copied()
            .collect()
    }

    /// The branches that a node has not taken, except for those that are only a scalar or a type.
    fn lost_variants(&mut self, node: Node) -> Vec<InactiveCode> {
        let graph = &self.eval.graph;
        let taken = self.taken_branches(node);

        let mut lost = Vec::new();
        for disjunction in self.decided_disjunctions(node, &taken) {
            for branch in branches::flatten(graph, disjunction) {
                let is_taken = taken.iter().any(|choice| choice.branch == branch.expr);
                if !is_taken && branches::simple(graph, branch.expr).is_none() {
                    lost.push(VariantObstacle {
                        node,
                        disjunction,
                        branch,
                    });
                }
            }
        }

        lost.into_iter()
            .map(|variant| {
                let obstacle = Obstacle::Variant(variant);
                self.code_behind(obstacle, variant.branch.expr, variant.disjunction.env)
            })
            .collect()
    }

    /// The disjunctions in the user's code that a node has decided. Each is listed once, although a
    /// fork meets it again in a frame of its own.
    fn decided_disjunctions(&self, node: Node, taken: &[ChosenBranch]) -> Vec<Conjunct> {
        let graph = &self.eval.graph;
        let marks = [node, versions::canonical(graph, node)]
            .into_iter()
            .filter_map(|version| graph.state(version))
            .flat_map(|state| &state.decided)
            .map(|mark| (mark.expr, mark.env));
        let all = taken.iter().map(|choice| (choice.expr, choice.env));

        let mut found: Vec<Conjunct> = Vec::new();
        for (expr, env) in all.chain(marks) {
            let written = self.written_disjunction(expr);
            let is_known = found.iter().any(|other| {
                self.written_disjunction(other.expr) == written
                    && versions::same_frame(graph, other.env, env)
            });
            if !is_known && self.is_written(self.span(written)) {
                found.push(Conjunct {
                    env,
                    ..Conjunct::bare(expr)
                });
            }
        }
        found
    }

    /// A disjunction as it is written, which may be a call of `or`.
    pub(super) fn written_disjunction(&self, disjunction: ExprId) -> ExprId {
        match self.eval.graph.datum_of(disjunction) {
            Some(Datum::Or(call, _)) => *call,
            _ => disjunction,
        }
    }
}

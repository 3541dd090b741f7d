//! The elements of a `@reference()` list: they name a place, whose value does not matter.

use std::sync::Arc;

use super::evaluator::Evaluator;
use crate::Node;
use crate::graph::{Conjunct, Flags, FrameId, Operand, Run, Scalar, Target};
use crate::hosting::owners;
use crate::intern::Label;
use crate::program::{Declared, Expr, ExprId, Presence, StructId};
use crate::rules::references;

impl Evaluator {
    /// Settles an element of a `@reference()` list: its targets are recorded, not unified.
    pub(super) fn settle_pointer(&mut self, node: Node) -> Run<()> {
        for conjunct in self.graph.node(node).conjuncts.clone() {
            self.point_at(node, conjunct)?;
        }
        let count = self.graph.node(node).conjuncts.len() as u32;
        self.graph.node_mut(node).processed = count;
        Ok(())
    }

    /// Records the place that one conjunct of a `@reference()` element names. Braces and `...` are
    /// looked through, a type is ignored, and anything else is unified as usual.
    fn point_at(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        if !conjunct.expr.is_expression() {
            return self.unify(node, conjunct);
        }
        if self.program.code.is_reference(conjunct.expr) {
            match self.resolve_place(conjunct.expr, conjunct.env, node)? {
                Target::Node(target, _) => {
                    references::note_origin(&mut self.graph, node, target, conjunct)
                }
                Target::Bottom(bottom) => self.graph.fail(node, bottom),
                _ => self.graph.set(node, Flags::UNKNOWN),
            }
            return Ok(());
        }

        if let Expr::Struct(literal) = self.program.code.expr(conjunct.expr) {
            let program = Arc::clone(&self.program);
            let declarations = program.code.declarations(StructId(literal));
            if let [Declared::Embedding(value)] = declarations {
                let env = self.graph.push_frame(conjunct.env, node, Label::NONE);
                return self.point_at(
                    node,
                    Conjunct {
                        expr: *value,
                        env,
                        ..conjunct
                    },
                );
            }
        }

        match self.program.code.expr(conjunct.expr) {
            Expr::Kind(_) => Ok(()),
            Expr::Open(expr) => self.point_at(node, Conjunct { expr, ..conjunct }),
            _ => self.unify(node, conjunct),
        }
    }

    /// Resolves a reference without asking the host. A part of an attribute gets an empty node,
    /// since it may be unknown or absent.
    fn resolve_place(&mut self, expr: ExprId, env: FrameId, at: Node) -> Run<Target> {
        let mut root = expr;
        let mut labels = Vec::new();
        while let Some((base, label)) = self.last_step(root, env, at)? {
            root = base;
            labels.push((base, label));
        }

        // From the left, up to the first selection that starts inside an attribute.
        while let Some((base, _)) = labels.last().copied() {
            if let Target::Node(whole, _) = self.resolve(base, env, at)?
                && owners::owner_of_field(&self.graph, whole).is_some()
            {
                let part = labels.iter().rev().fold(whole, |parent, (_, label)| {
                    self.graph.new_node(parent, *label, Presence::Member)
                });
                return Ok(Target::Node(part, false));
            }
            labels.pop();
        }
        self.resolve(expr, env, at)
    }

    /// The operand and the label of an expression that selects a regular field or an element.
    fn last_step(&mut self, expr: ExprId, env: FrameId, at: Node) -> Run<Option<(ExprId, Label)>> {
        Ok(match self.program.code.expr(expr) {
            Expr::Select { base, label } if label.is_regular() => Some((base, label)),
            Expr::Index { base, index } => match self.eval(index, env, at)? {
                Operand::Scalar(Scalar::Text(text)) => Some((base, Label::regular(text))),
                Operand::Scalar(Scalar::Int(index))
                    if (0..i64::from(u32::MAX >> 3)).contains(&index) =>
                {
                    Some((base, Label::index(index as usize)))
                }
                _ => None,
            },
            _ => None,
        })
    }
}

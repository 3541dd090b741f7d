//! `error(…)`: an error in the program's own words.

use pravo_cue_library::encode;

use super::evaluator::Evaluator;
use crate::graph::{Conjunct, ErrorCode, FrameId, Operand, Reason, Run, Scalar, bottom};
use crate::program::{Expr, ExprId, Operands};
use crate::{Kinds, Node};

impl Evaluator {
    /// Fails a node with a message.
    pub(super) fn unify_error(
        &mut self,
        node: Node,
        conjunct: Conjunct,
        argument: ExprId,
    ) -> Run<()> {
        let message = match self.program.code.expr(argument) {
            Expr::Interpolation { pieces, .. } => {
                self.interpolated_message(pieces, conjunct.env, node)?
            }
            _ => match self.eval(argument, conjunct.env, node)? {
                Operand::Bottom(bottom) if self.graph.is_final(bottom) => {
                    self.graph.fail(node, bottom);
                    return Ok(());
                }
                Operand::Scalar(Scalar::Null) => {
                    return self.refuse_message(node, Kinds::NULL, argument);
                }
                Operand::Node(other) if self.graph.is_composite(other) => {
                    return self.refuse_message(node, self.graph.kinds(other), argument);
                }
                value => self.message_part(value, argument)?,
            },
        };

        // As a branch of a disjunction, it only words the failure of the other branches.
        let code = if self.graph.info(conjunct.info).within == ExprId::NONE {
            ErrorCode::User
        } else {
            ErrorCode::Eval
        };
        self.fail_at(code, node, Reason::Custom(message), conjunct.expr);
        Ok(())
    }

    /// Fails a node because the argument of `error` is not a string.
    fn refuse_message(&mut self, node: Node, found: Kinds, argument: ExprId) -> Run<()> {
        self.fail_at(
            ErrorCode::Eval,
            node,
            Reason::WrongType {
                found,
                wanted: Kinds::STRING,
            },
            argument,
        );
        Ok(())
    }

    /// Builds the text of an interpolated message. Unlike other interpolations, this never fails,
    /// because the message may mention the very value that is wrong.
    fn interpolated_message(&mut self, pieces: Operands, env: FrameId, at: Node) -> Run<String> {
        let mut message = String::new();
        for index in 0..pieces.count {
            let piece = self.program.code.operand(pieces, index);
            let value = self.eval(piece, env, at)?;
            let part = self.message_part(value, piece)?;
            self.budget.charge(part.len());
            message.push_str(&part);
            bottom::truncate(&mut message);
        }
        Ok(message)
    }

    /// A value as text, or its expression if it is not concrete.
    fn message_part(&mut self, value: Operand, expr: ExprId) -> Run<String> {
        let scalars = &self.graph.scalars;
        let concrete = match value {
            Operand::Scalar(Scalar::Text(text)) => return Ok(scalars.texts.get(text).to_string()),
            Operand::Scalar(Scalar::Bytes(bytes)) => {
                return Ok(String::from_utf8_lossy(scalars.bytes_of(bytes)).into_owned());
            }
            Operand::Scalar(scalar) => Some(scalars.value(scalar)),
            Operand::Node(node) => self.value_tree(node)?.ok(),
            Operand::Unknown(_) | Operand::Bottom(_) => None,
        };
        Ok(concrete.map_or_else(
            || self.report().source_text(expr),
            |value| encode::cue::literal(&value),
        ))
    }
}

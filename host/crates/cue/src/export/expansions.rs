//! Validators that take constraints, written with the values of these instead of their source. Only
//! a full tree has them.

use std::collections::HashMap;

use pravo_diag::Span;

use super::cue;
use super::snapshot::{TreeBuilder, is_wrong};
use crate::graph::ErrorCode;
use crate::inspect::details;
use crate::session::LimitExceeded;
use crate::{Node, Value};

/// The validators whose arguments are being written.
#[derive(Default)]
pub(super) struct Expansions {
    open: Vec<Span>,
    /// Whether the argument of the outermost one has turned out to be infinite.
    is_infinite: bool,
}

impl Expansions {
    /// Notes the error of a node that is being written.
    pub fn note(&mut self, code: Option<ErrorCode>) {
        self.is_infinite |= !self.open.is_empty() && code == Some(ErrorCode::Structural);
    }
}

impl TreeBuilder<'_> {
    /// The text of each validator of a node that takes constraints, by its span.
    pub(super) fn expanded_validators(
        &mut self,
        node: Node,
        depth: usize,
    ) -> Result<HashMap<Span, String>, LimitExceeded> {
        let mut out = HashMap::new();
        if self.in_full.is_none() {
            return Ok(out);
        }
        for (span, name, arguments) in
            details::validators_of_constraints(self.session.graph(), node)
        {
            let expansions = self.in_full.get_or_insert_default();
            expansions.is_infinite |= expansions.open.contains(&span);
            if expansions.is_infinite {
                break;
            }
            expansions.open.push(span);
            out.insert(
                span,
                format!("{name}({})", self.expanded(&arguments, depth)?),
            );
            self.in_full.get_or_insert_default().open.pop();
        }
        Ok(out)
    }

    /// Values separated by commas.
    fn expanded(&mut self, values: &[Value], depth: usize) -> Result<String, LimitExceeded> {
        let text = |value: &Value| match value {
            Value::Handle(constraint) => self.expanded_constraint(*constraint, depth),
            Value::List(elements) => Ok(format!("[{}]", self.expanded(elements, depth)?)),
            data => Ok(cue::literal(data)),
        };
        Ok(values
            .iter()
            .map(text)
            .collect::<Result<Vec<_>, _>>()?
            .join(", "))
    }

    /// A constraint, or `_|_` if it is an error or infinite.
    fn expanded_constraint(
        &mut self,
        constraint: Node,
        depth: usize,
    ) -> Result<String, LimitExceeded> {
        let tree = self.node(constraint, depth + 1)?;
        let expansions = self.in_full.get_or_insert_default();
        let is_bottom = expansions.is_infinite || is_wrong(&tree);
        expansions.is_infinite &= expansions.open.len() > 1;
        Ok(if is_bottom {
            "_|_".to_owned()
        } else {
            cue::written(&tree, true)
        })
    }
}

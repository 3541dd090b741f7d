//! Values and expressions as text for messages.

use super::reporter::ErrorReporter;
use crate::Kinds;
use crate::graph::{Culprit, Term, paths};
use crate::program::{Declared, Element, Expr, ExprId, ListId, StructId};

/// How many fields or elements a message lists.
const MOST_LISTED_MEMBERS: usize = 6;

impl ErrorReporter<'_> {
    /// An expression as a message shows it. An expression without a short form is shown as `kinds`.
    pub(crate) fn expr_text(&self, expr: ExprId, kinds: Kinds) -> String {
        if let Some(scalar) = self.graph.scalar_of(expr) {
            return self.graph.scalars.display(scalar);
        }
        if matches!(expr.term(), Term::File(_)) {
            return "struct".into();
        }
        match self.graph.code().expr(expr) {
            Expr::Kind(kinds) => kinds.to_string(),
            Expr::Struct(literal) => self
                .literal_text(StructId(literal))
                .unwrap_or_else(|| "{...}".into()),
            Expr::List(list) => self
                .elements_text(ListId(list))
                .unwrap_or_else(|| "[...]".into()),
            Expr::Bound { operator, operand } => {
                format!("{}{}", operator.text(), self.expr_text(operand, kinds))
            }
            Expr::Field { label, .. } | Expr::Select { label, .. } => {
                paths::label_text(self.graph, label)
            }
            _ => kinds.to_string(),
        }
    }

    /// An expression that has no value, for a message: references, operators and literals as they
    /// are written, anything else as `_`.
    pub(crate) fn source_text(&self, expr: ExprId) -> String {
        self.source_text_within(expr, MOST_LISTED_MEMBERS)
    }

    fn source_text_within(&self, expr: ExprId, depth_left: usize) -> String {
        let Some(depth_left) = depth_left.checked_sub(1) else {
            return "…".into();
        };
        let text = |operand| self.source_text_within(operand, depth_left);
        match self.graph.code().expr(expr) {
            Expr::Select { base, label } => {
                format!("{}.{}", text(base), paths::label_text(self.graph, label))
            }
            Expr::Index { base, index } => format!("{}[{}]", text(base), text(index)),
            Expr::Binary {
                operator,
                left,
                right,
            } => format!("({} {} {})", text(left), operator.text(), text(right)),
            _ => self.expr_text(expr, Kinds::TOP),
        }
    }

    /// A field or element for a message, with nested values elided.
    fn part_text(&self, expr: ExprId) -> String {
        match self.graph.code().expr(expr) {
            Expr::Struct(_) => "{...}".into(),
            Expr::List(_) => "[...]".into(),
            Expr::Kind(kinds) => kinds.to_string(),
            literal if literal.is_literal() => self.expr_text(expr, Kinds::TOP),
            _ => "_".into(),
        }
    }

    /// The text of a small struct literal for a message. `None` if it is large or has more than
    /// plain fields, and also if values can be marked, since a field may turn out to be a secret.
    fn literal_text(&self, literal: StructId) -> Option<String> {
        if self.tracer.is_active() {
            return None;
        }
        let declarations = &self.graph.code().struct_literal(literal)?.declarations;
        let field = |declared: &Declared| match declared {
            Declared::Field(field) => Some(format!(
                "{}:{}",
                paths::label_text(self.graph, field.label),
                self.part_text(field.slot.value)
            )),
            _ => None,
        };
        let fields: Vec<String> = declarations
            .iter()
            .take(MOST_LISTED_MEMBERS + 1)
            .map(field)
            .collect::<Option<_>>()?;
        (fields.len() <= MOST_LISTED_MEMBERS).then(|| format!("{{{}}}", fields.join(",")))
    }

    /// A small list literal for a message.
    fn elements_text(&self, list: ListId) -> Option<String> {
        let elements = self.graph.code().list(list)?;
        if self.tracer.is_active() || elements.len() > MOST_LISTED_MEMBERS {
            return None;
        }
        let element = |element: &Element| match element {
            Element::Value(slot) => Some(self.part_text(slot.value)),
            _ => None,
        };
        Some(format!(
            "[{}]",
            elements
                .iter()
                .map(element)
                .collect::<Option<Vec<_>>>()?
                .join(",")
        ))
    }

    /// One side of a conflict.
    pub(crate) fn culprit_text(&self, culprit: Culprit) -> String {
        match culprit {
            Culprit::Scalar(scalar) => self.graph.scalars.display(scalar),
            Culprit::Kinds(kinds) => kinds.to_string(),
            Culprit::Struct(literal) => self
                .literal_text(literal)
                .unwrap_or_else(|| Kinds::STRUCT.to_string()),
            Culprit::List(list) => self
                .elements_text(list)
                .unwrap_or_else(|| Kinds::LIST.to_string()),
            Culprit::Expr(expr, kinds) => self.expr_text(expr, kinds),
        }
    }

    /// Like [`Self::culprit_text`], without the quotes of a string: for suggestions.
    pub(super) fn spelling(&self, culprit: Culprit) -> String {
        self.culprit_text(culprit).trim_matches('"').to_owned()
    }
}

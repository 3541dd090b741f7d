//! The message for an empty disjunction: why each branch fails, and which came closest.

use super::reporter::ErrorReporter;
use crate::graph::{BottomData, BottomId, Culprit, Reason, Scalar, versions};
use crate::program::Expr;
use crate::{Kinds, Node};

/// How many branches a message lists.
const SHOWN: usize = 8;

/// A value whose type no branch of a disjunction allows.
pub(super) struct TypeMismatch {
    expected: Kinds,
    found: Kinds,
}

impl TypeMismatch {
    /// Advice for a number or a boolean in quotes. `text` is the value without its quotes.
    pub(super) fn advice(&self, text: &str) -> Option<String> {
        let unquoted = kind_of_literal(text)?;
        (self.found == Kinds::STRING && self.expected.intersects(unquoted))
            .then(|| format!("CUE does not convert types: write {text} without quotes"))
    }
}

/// The kind of value that `text` would be in CUE, if that is a decimal number or a boolean.
fn kind_of_literal(text: &str) -> Option<Kinds> {
    if matches!(text, "true" | "false") {
        return Some(Kinds::BOOL);
    }

    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) {
        // CUE rejects an integer such as `007`.
        let has_leading_zero = digits.len() > 1 && digits.starts_with('0');
        return (!has_leading_zero).then_some(Kinds::INT);
    }
    let is_float = text.parse::<f64>().is_ok_and(f64::is_finite);
    is_float.then_some(Kinds::FLOAT)
}

impl ErrorReporter<'_> {
    /// The distinct messages of the branches that are `error(…)`. They replace the reasons why the
    /// other branches failed.
    pub(super) fn custom_messages(&self, data: &BottomData) -> Vec<&str> {
        let Reason::Disjunction(failed) = &data.reason else {
            return Vec::new();
        };
        let mut messages = Vec::new();
        for part in failed
            .iter()
            .filter_map(|part| self.graph.bottom_data(*part))
            .filter(|part| versions::same_node(self.graph, part.node, data.node))
        {
            let own = if let Reason::Custom(text) = &part.reason {
                vec![text.as_str()]
            } else {
                self.custom_messages(part)
            };
            for message in own {
                if messages.len() < SHOWN && !messages.contains(&message) {
                    messages.push(message);
                }
            }
        }
        messages
    }

    /// The branch that came closest. A wrong kind or discriminator ranks lowest, then a disallowed
    /// field; a violated bound ranks highest.
    pub(super) fn closest(&self, failed: &[BottomId], about: Node) -> Option<BottomId> {
        let nearness = |bottom: &BottomId| {
            let Some(data) = self.graph.bottom_data(*bottom) else {
                return (0, 0, false);
            };
            let kind = match &data.reason {
                Reason::Conflict(Culprit::Scalar(_), Culprit::Scalar(_)) => 0,
                Reason::Conflict(..) if data.node == about => 0,
                Reason::NotAllowed(..) => 1,
                Reason::OutOfBound(..) => 3,
                _ => 2,
            };
            // The `null` of an optional value is rarely the branch that was meant.
            let is_null = matches!(
                data.reason,
                Reason::Conflict(_, Culprit::Scalar(Scalar::Null))
            );
            (kind, self.graph.node(data.node).level, !is_null)
        };
        // The first wins a tie.
        failed
            .iter()
            .rev()
            .max_by_key(|bottom| nearness(bottom))
            .copied()
    }

    /// Recognises a value that is not in an enumeration: every branch conflicts directly with the
    /// same value, and has a short name. Returns that value and the branches.
    pub(super) fn enumeration(&self, data: &BottomData) -> Option<(Culprit, Vec<Culprit>)> {
        let Reason::Disjunction(failed) = &data.reason else {
            return None;
        };
        let mut value = None;
        let mut others = Vec::new();
        for bottom in failed {
            let part = self
                .graph
                .bottom_data(*bottom)
                .filter(|part| part.node == data.node)?;
            let Reason::Conflict(own, other) = part.reason else {
                return None;
            };
            if !self.has_short_name(other) || !self.same_culprit(*value.get_or_insert(own), own) {
                return None;
            }
            others.push(other);
        }
        value.map(|value| (value, others))
    }

    /// Recognises a `value` that has the wrong type for all `branches`, as `"30"` has for
    /// `*14 | int`. If all branches are single values, a list of them says more than their type.
    pub(super) fn type_mismatch(
        &self,
        value: Culprit,
        branches: &[Culprit],
    ) -> Option<TypeMismatch> {
        let Culprit::Scalar(value) = value else {
            return None;
        };

        let mut expected = Kinds::NONE;
        let mut has_type = false;
        for branch in branches {
            let kinds = match *branch {
                Culprit::Scalar(scalar) => self.graph.scalars.kind(scalar),
                Culprit::Kinds(kinds) => {
                    has_type = true;
                    kinds
                }
                // A branch that was ruled out without being evaluated has no kinds of its own.
                Culprit::Expr(expr, kinds) => {
                    has_type = true;
                    match self.graph.code().expr(expr) {
                        Expr::Kind(written) => written,
                        _ => kinds,
                    }
                }
                Culprit::Struct(_) | Culprit::List(_) => return None,
            };
            expected = expected.union(kinds);
        }

        let found = self.graph.scalars.kind(value);
        (has_type && !expected.is_empty() && !expected.intersects(found))
            .then_some(TypeMismatch { expected, found })
    }

    /// The message for a disjunction none of whose branches fits.
    pub(super) fn failed_branches(&self, data: &BottomData, closest: BottomId) -> String {
        let Reason::Disjunction(failed) = &data.reason else {
            return String::new();
        };
        if let Some((value, others)) = self.enumeration(data) {
            if let Some(TypeMismatch { expected, found }) = self.type_mismatch(value, &others) {
                let value = self.culprit_text(value);
                return format!("{value} has the wrong type: expected {expected}, found {found}");
            }

            let (shown, more) = others.split_at(others.len().min(SHOWN));
            let more = if more.is_empty() {
                String::new()
            } else {
                format!(" and {} more", more.len())
            };
            let shown: Vec<String> = shown
                .iter()
                .map(|other| self.culprit_text(*other))
                .collect();
            return format!(
                "{} is not one of {}{more}",
                self.culprit_text(value),
                shown.join(", ")
            );
        }
        let why = self.with_path(closest, data.node);
        format!(
            "none of the {} branches matches; the closest fails with: {why}",
            failed.len()
        )
    }

    /// One line for each failed branch apart from `closest`, with the reason. Empty for an
    /// enumeration.
    pub(super) fn other_branches(&self, data: &BottomData, closest: Option<BottomId>) -> String {
        let (Reason::Disjunction(failed), Some(closest)) = (&data.reason, closest) else {
            return String::new();
        };
        if self.enumeration(data).is_some() {
            return String::new();
        }
        let others = failed
            .iter()
            .filter(|bottom| **bottom != closest)
            .take(SHOWN);
        others
            .map(|bottom| {
                format!(
                    "another branch fails with: {}\n",
                    self.with_path(*bottom, data.node)
                )
            })
            .collect()
    }

    /// The message of an error, preceded by its path unless the error is at the node `about`.
    fn with_path(&self, bottom: BottomId, about: Node) -> String {
        let why = self.bottom_text(bottom);
        let place = self
            .graph
            .bottom_data(bottom)
            .filter(|data| data.node != about)
            .map(|data| self.path(data.node));
        place
            .filter(|place| !place.is_empty())
            .map_or_else(|| why.clone(), |place| format!("{place}: {why}"))
    }

    /// Whether a branch reads well in a list: a scalar, a type, a bound or a public name.
    fn has_short_name(&self, branch: Culprit) -> bool {
        let is_type = |kinds: Kinds| !kinds.is_empty() && !kinds.contains(Kinds::TOP);
        match branch {
            Culprit::Scalar(_) => true,
            Culprit::Kinds(kinds) => is_type(kinds),
            Culprit::Struct(_) | Culprit::List(_) => false,
            Culprit::Expr(expr, kinds) => match self.graph.code().expr(expr) {
                Expr::Struct(_) | Expr::List(_) => false,
                Expr::Bound { .. } => true,
                Expr::Field { label, .. } | Expr::Select { label, .. } => !label.is_hidden(),
                Expr::Kind(kinds) => is_type(kinds),
                _ => is_type(kinds),
            },
        }
    }

    fn same_culprit(&self, a: Culprit, b: Culprit) -> bool {
        match (a, b) {
            (Culprit::Scalar(a), Culprit::Scalar(b)) => self.graph.scalars.same(a, b),
            _ => a == b,
        }
    }
}

//! Turns errors into diagnostics, with advice.

use pravo_diag::{Diagnostic, Span, codes};

use super::blame;
use super::reporter::ErrorReporter;
use crate::graph::{
    BottomData, BottomId, Conjunct, ErrorCode, InfoId, NO_NODE, Reason, StructInfo, paths, spans,
};
use crate::intern::Label;
use crate::program::{Declared, NOWHERE, Operator};
use crate::rules::branches;
use crate::{Kinds, Node};

/// Points an error about a value that is not concrete at the `defaults` that cancel each other.
pub(crate) fn with_conflicting_defaults(mut error: Diagnostic, defaults: &[Span]) -> Diagnostic {
    for (index, default) in defaults.iter().enumerate() {
        let label = if index == 0 {
            "one default"
        } else {
            "another default"
        };
        error = error.at(*default, label);
    }
    error.with_help(
        "one default does not override another: set the value without a *, or remove a default",
    )
}

impl ErrorReporter<'_> {
    /// Turns an error into a diagnostic with its code, path, spans and advice. The reason is hidden
    /// if it could reveal a sensitive value.
    pub(crate) fn diagnostic(&self, bottom: BottomId) -> Diagnostic {
        let Some(data) = self.graph.bottom_data(bottom) else {
            return Diagnostic::error(codes::CUE_EVAL, "error");
        };
        if let Reason::Failed(diagnostic) = &data.reason {
            return (**diagnostic).clone();
        }
        // The member's own error points at the slip, and has advice for it.
        if data.member_error != BottomId::NONE {
            return self.diagnostic(data.member_error);
        }

        let is_custom =
            matches!(data.reason, Reason::Custom(_)) || !self.custom_messages(data).is_empty();
        let code = match data.code {
            code if is_custom && code.is_final() => codes::CUE_USER,
            ErrorCode::Incomplete if data.reason == Reason::Cycle => codes::CUE_CYCLE,
            // Lowering has reported this already.
            ErrorCode::Eval if matches!(data.reason, Reason::Compile) => codes::CUE_SOURCE,
            ErrorCode::Eval if matches!(data.reason, Reason::RequiredMissing(_)) => {
                codes::CUE_INCOMPLETE
            }
            ErrorCode::Eval => codes::CUE_EVAL,
            ErrorCode::User => codes::CUE_USER,
            ErrorCode::Incomplete => codes::CUE_INCOMPLETE,
            ErrorCode::Cycle => codes::CUE_CYCLE,
            ErrorCode::Structural => codes::CUE_STRUCTURAL_CYCLE,
        };
        if let Some(hidden) = self.redacted(code, data) {
            return hidden;
        }

        let path = self.path(blame::cycle_node(self.graph, data));
        let closest = match &data.reason {
            Reason::Disjunction(failed) if failed.len() > 1 && !is_custom => {
                self.closest(failed, data.node)
            }
            _ => None,
        };
        let without_value = if is_custom {
            None
        } else {
            self.misplaced_scalar_text(data)
        };
        let may_quote_value = without_value.is_none();
        let text = without_value.unwrap_or_else(|| match closest {
            Some(closest) => self.failed_branches(data, closest),
            None => self.bottom_text(bottom),
        });
        let summary = if path.is_empty() {
            text
        } else {
            format!("{path}: {text}")
        };
        let mut out = Diagnostic::error(code, summary).with_path(path);

        // For a disjunction, point at the branch that came closest first.
        let mut spans = closest
            .and_then(|closest| self.graph.bottom_data(closest))
            .map_or_else(Vec::new, |closest| closest.spans.clone());
        if self.enumeration(data).is_some()
            && let Some(first) = spans.first().copied()
        {
            // No branch is closer than another: point at the value and the disjunction only.
            spans.retain(|span| *span != first);
        }
        spans.extend(data.spans.iter().copied());
        if may_quote_value {
            out.detail = self.other_branches(data, closest).trim_end().into();
        }
        let mut seen = Vec::new();
        for span in spans {
            if span.file != NOWHERE.file && !seen.contains(&span) {
                seen.push(span);
                out = out.at(span, "");
            }
        }
        if seen.is_empty() && self.is_below_secret_key(data.node) {
            // The path does not say which field is meant, so the position has to.
            out = out.at_known(self.span_around(data.node));
        } else if seen.is_empty() {
            out = out.at_known(spans::of_node(self.graph, data.node));
        }

        if let Reason::ConflictingDefaults(_, defaults) = &data.reason {
            out = with_conflicting_defaults(out, defaults);
        }
        if may_quote_value && let Some(help) = self.advice(data) {
            out = out.with_help(help);
        }
        out
    }

    /// The help text for an error, if its reason suggests a fix.
    fn advice(&self, data: &BottomData) -> Option<String> {
        match data.reason {
            Reason::Undefined(label, node) | Reason::MayChange(label, node)
                if !self.graph.declares_constraint(node, label)
                    && self.is_self_reference(node, data.node) =>
            {
                let name = paths::label_text(self.graph, self.graph.node(data.node).label);
                Some(format!(
                    "if you meant an outer {name}, refer to it through a `let`: let other = {name}"
                ))
            }
            Reason::MayChange(..) if data.code == ErrorCode::Cycle => {
                Some("give the field a default instead of testing whether it exists".into())
            }
            Reason::AddedLate(_) => {
                Some("read one struct, and add the new fields to another".into())
            }
            Reason::NotAllowed(label, by) => self.nearest_field(by, label, Label::is_regular),
            Reason::Undefined(label, node)
                if node != NO_NODE && is_public(label) && !self.is_secret(node) =>
            {
                self.nearest_field(node, label, is_public)
            }
            Reason::Disjunction(ref failed) => {
                let Some((value, others)) = self.enumeration(data) else {
                    return self
                        .closest(failed, data.node)
                        .and_then(|closest| self.advice(self.graph.bottom_data(closest)?));
                };
                if let Some(mismatch) = self.type_mismatch(value, &others) {
                    return mismatch.advice(&self.spelling(value));
                }
                if self.suggestions.are_exhausted() {
                    return None;
                }
                let others: Vec<String> = others
                    .into_iter()
                    .map(|other| self.spelling(other))
                    .collect();
                self.suggestions
                    .nearest(&self.spelling(value), others.iter().map(String::as_str))
                    .map(|near| format!("did you mean {near:?}?"))
            }
            Reason::WrongType {
                found: number,
                wanted: Kinds::STRING,
            }
            | Reason::Operands(Operator::Add, Kinds::STRING, number)
            | Reason::Operands(Operator::Add, number, Kinds::STRING)
                if Kinds::NUMBER.contains(number) =>
            {
                Some(r#"convert a number to a string with interpolation: "\(x)""#.into())
            }
            Reason::Operands(Operator::And, Kinds::STRUCT, _)
            | Reason::Operands(Operator::And, _, Kinds::STRUCT)
            | Reason::Operands(Operator::Add, Kinds::STRUCT, Kinds::STRUCT) => {
                Some("use & to combine structs, as in TYPE & {…}".into())
            }
            Reason::Operands(Operator::Or, Kinds::STRUCT, Kinds::STRUCT) => {
                Some("use & to combine structs, or | to allow either of them".into())
            }
            Reason::Operands(Operator::Add, Kinds::LIST, Kinds::LIST) => {
                Some("use list.Concat to concatenate lists".into())
            }
            Reason::Operands(Operator::Multiply, Kinds::LIST, _)
            | Reason::Operands(Operator::Multiply, _, Kinds::LIST) => {
                Some("use list.Repeat to repeat a list".into())
            }
            Reason::OptionalReference(label) => Some(format!(
                "guard it with `if x.{} != _|_`, or give the field a value",
                paths::label_text(self.graph, label)
            )),
            _ => None,
        }
    }

    /// Suggests the field or function whose name is closest to a missing label. `may_be_meant`
    /// filters the fields.
    fn nearest_field(
        &self,
        node: Node,
        label: Label,
        may_be_meant: fn(Label) -> bool,
    ) -> Option<String> {
        if self.suggestions.are_exhausted() {
            return None;
        }
        let mut names = self.declared_names(node, |other| other != label && may_be_meant(other));
        let functions = self
            .graph
            .package_of(node)
            .map_or(&[][..], |package| package.functions);
        names.extend(functions.iter().map(|function| function.name.to_owned()));
        self.suggestions
            .nearest(
                self.graph.scalars.texts.get(label.text()),
                names.iter().map(String::as_str),
            )
            .map(|near| format!("did you mean \"{near}\"?"))
    }

    /// The field names that a node's literals declare, filtered by `is_wanted`.
    fn declared_names(&self, node: Node, is_wanted: impl Fn(Label) -> bool) -> Vec<String> {
        let mut out = Vec::new();
        for StructInfo { literal, .. } in &self.graph.node(node).structs {
            let Some(structure) = self.graph.code().struct_literal(*literal) else {
                continue;
            };
            for declared in &structure.declarations {
                if let Declared::Field(field) = declared
                    && is_wanted(field.label)
                {
                    out.push(self.graph.scalars.texts.get(field.label.text()).to_string());
                }
            }
        }
        out
    }

    /// The errors of the branches that were filtered out when only one was left.
    pub(crate) fn filtered_branches(&self, node: Node) -> Vec<Diagnostic> {
        let mut out = Vec::new();
        for choice in self
            .graph
            .state(node)
            .map_or(&[][..], |state| &state.chosen)
        {
            for branch in branches::flatten(
                self.graph,
                Conjunct {
                    expr: choice.expr,
                    env: choice.env,
                    info: InfoId::NONE,
                },
            ) {
                if branch.expr != choice.branch {
                    let text = format!(
                        "conflicting values {} and {}",
                        self.expr_text(branch.expr, Kinds::TOP),
                        self.graph.node(node).kinds
                    );
                    out.push(
                        Diagnostic::error(codes::CUE_EVAL, text)
                            .with_path(self.path(node))
                            .at(spans::of_expr(self.graph, branch.expr), ""),
                    );
                }
            }
        }
        out
    }
}

/// Whether a label is visible to other packages.
fn is_public(label: Label) -> bool {
    label.is_regular() || label.is_definition() && !label.is_hidden()
}

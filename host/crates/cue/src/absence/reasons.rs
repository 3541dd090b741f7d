//! Puts an obstacle into words, and goes on to the values that have decided it.

use std::sync::Arc;

use pravo_diag::Span;

use super::hints::SimilarFields;
use super::names::NeededText;
use super::obstacles::{LoopObstacle, Obstacle, VariantObstacle};
use super::outline::InactiveCode;
use super::values::{MOST_PLACES, WantedDetail};
use super::wording::span_contains;
use super::{AbsenceSearch, FindingKind};
use crate::graph::{
    BottomId, Datum, DefaultMode, FrameId, NO_NODE, Operand, Reason, Run, Target, paths, spans,
    versions,
};
use crate::intern::Label;
use crate::program::{ComprehensionId, Expr, ExprId, LoweredClause};
use crate::{Kinds, Node};

/// The words before a reason, as in "it would be set at main.cue:4, but ", and their places.
#[derive(Default)]
pub(super) struct ReasonPrefix {
    text: String,
    spans: Vec<Span>,
}

impl ReasonPrefix {
    pub(super) fn new(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            spans: Vec::new(),
        }
    }

    /// Returns `span`, followed by the places that the prefix names.
    fn places_with(&self, span: Span) -> Vec<Span> {
        [&[span], self.spans.as_slice()].concat()
    }
}

/// What the source of a loop would need for the iteration that is missing.
enum MissingMember {
    /// The source is empty, and any member would do.
    Anything,
    Key(Label),
    Element(String),
    /// A member from which an expression computes this text.
    Computed(NeededText),
}

impl AbsenceSearch<'_> {
    /// Explains the obstacle of each piece of code. With a `verb` such as "set", each explanation
    /// starts with "it would be set at main.cue:4, but".
    pub(super) fn explain_obstacles(
        &mut self,
        reasons: &[InactiveCode],
        verb: Option<&str>,
    ) -> Run<()> {
        for code in reasons {
            let span = self.span(code.expr);
            let prefix = match verb {
                Some(verb) if self.is_written(span) => ReasonPrefix {
                    text: format!("it would be {verb} at {}, but ", self.place(span)),
                    spans: vec![span],
                },
                _ => ReasonPrefix::default(),
            };
            self.nested(|search| search.explain_obstacle(code, &prefix))?;
        }
        Ok(())
    }

    /// Adds a finding about the obstacle that holds `code` back, with its causes as substeps.
    pub(super) fn explain_obstacle(
        &mut self,
        code: &InactiveCode,
        prefix: &ReasonPrefix,
    ) -> Run<()> {
        match self.obstacle_of(code) {
            Some(Obstacle::Condition { condition, env }) => {
                self.explain_condition(condition, env, false, prefix)
            }
            Some(Obstacle::Attempt { expr, env }) => self.explain_attempt(expr, env, prefix),
            Some(Obstacle::Loop(obstacle)) => self.explain_loop(obstacle, &code.needed, prefix),
            Some(Obstacle::Fallback { id, env }) => self.explain_fallback(id, env, prefix),
            Some(Obstacle::Variant(variant)) => self.explain_variant(variant, prefix),
            Some(Obstacle::OtherName { label, env }) => self.explain_other_name(label, env, prefix),
            Some(Obstacle::Pattern { value, field }) => {
                let span = self.span(value);
                let text = format!(
                    "{}the pattern at {} does not match",
                    prefix.text,
                    self.place(span)
                );
                let name = self.displayed_name(&paths::label_name(&self.eval.graph, field));
                self.add_with_last_word(FindingKind::Name, text, name, &prefix.places_with(span));
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Reports that a condition has the value `outcome`, and explains the values that it reads.
    pub(super) fn explain_condition(
        &mut self,
        condition: ExprId,
        env: FrameId,
        outcome: bool,
        prefix: &ReasonPrefix,
    ) -> Run<()> {
        let span = self.span(condition);
        let quoted = self.quote_unless_secret(condition, env)?;
        let text = format!(
            "{}the condition {quoted}at {} is {outcome}",
            prefix.text,
            self.place(span)
        );
        self.add_finding(FindingKind::Condition, text, &prefix.places_with(span));
        self.with_substeps(|search| {
            search.explain_expression(condition, env, &WantedDetail::Members)
        })
    }

    /// Reports that a `try` clause has missed a field, and explains its expression.
    fn explain_attempt(&mut self, expr: ExprId, env: FrameId, prefix: &ReasonPrefix) -> Run<()> {
        let span = self.span(expr);
        let text = format!(
            "{}the `try` at {} refers to a field that does not exist",
            prefix.text,
            self.place(span)
        );
        self.add_finding(FindingKind::Condition, text, &prefix.places_with(span));
        self.with_substeps(|search| search.explain_expression(expr, env, &WantedDetail::Place))
    }

    /// Reports that the `else` of a comprehension is unused, and explains the first clause.
    fn explain_fallback(
        &mut self,
        id: ComprehensionId,
        env: FrameId,
        prefix: &ReasonPrefix,
    ) -> Run<()> {
        let program = Arc::clone(&self.program);
        let Some(comprehension) = program.code.comprehension(id) else {
            return Ok(());
        };
        let span = self.span(comprehension.fallback.unwrap_or(comprehension.value));
        let text = format!(
            "{}the fallback at {} is not used",
            prefix.text,
            self.place(span)
        );
        self.add_finding(FindingKind::Condition, text, &prefix.places_with(span));

        self.with_substeps(|search| match comprehension.clauses.first() {
            Some(LoweredClause::If(condition)) => {
                search.explain_condition(*condition, env, true, &ReasonPrefix::default())
            }
            Some(LoweredClause::For { source: expr } | LoweredClause::TryLet(expr)) => {
                search.explain_expression(*expr, env, &WantedDetail::Place)
            }
            _ => Ok(()),
        })
    }

    /// Reports that a computed label no longer gives the missing name, and explains its operands.
    fn explain_other_name(
        &mut self,
        label: ExprId,
        env: FrameId,
        prefix: &ReasonPrefix,
    ) -> Run<()> {
        let span = self.span(label);
        let quoted = self.quote_unless_secret(label, env)?;
        let text = format!(
            "{}the label {quoted}at {} now gives another name",
            prefix.text,
            self.place(span)
        );
        self.add_finding(FindingKind::Name, text, &prefix.places_with(span));
        self.with_substeps(|search| search.explain_expression(label, env, &WantedDetail::Place))
    }

    /// Reports which member the source of a loop lacks, and explains why. `needed` holds the texts
    /// with which the loop would have given the missing name.
    fn explain_loop(
        &mut self,
        obstacle: LoopObstacle,
        needed: &[NeededText],
        prefix: &ReasonPrefix,
    ) -> Run<()> {
        let LoopObstacle { source, env, .. } = obstacle;
        let span = self.span(source);
        let places = prefix.places_with(span);
        let name = self.quote(source).unwrap_or_else(|| "a value".to_owned());
        let start = format!(
            "{}the loop at {} runs over {name}",
            prefix.text,
            self.place(span)
        );

        let over = match self.eval.probe_expression(source, env)?.result {
            Some(Operand::Node(over)) => over,
            _ => NO_NODE,
        };
        let lacking = self.missing_member(over, obstacle, needed);
        match &lacking {
            MissingMember::Anything => {
                self.add_finding(FindingKind::Loop, start + ", which is empty", &places);
            }
            MissingMember::Key(label) => {
                let key = self.displayed_name(&paths::label_name(&self.eval.graph, *label));
                let text = if label.is_index() {
                    start + ", which has no element at index"
                } else {
                    start + ", which has no key"
                };
                self.add_with_last_word(FindingKind::Loop, text, key, &places);
            }
            MissingMember::Element(element) => {
                let text = start + ", which does not contain";
                self.add_with_last_word(
                    FindingKind::Loop,
                    text,
                    self.displayed_name(element),
                    &places,
                );
            }
            MissingMember::Computed(needed) => {
                let computed = self.quote(needed.expr);
                let computed = computed.as_deref().unwrap_or("the name");
                let text = format!("{start}, in which {computed} is never");
                let value = self.displayed_name(&needed.text);
                let places = [places.as_slice(), &[self.span(needed.expr)]].concat();
                self.add_with_last_word(FindingKind::Loop, text, value, &places);
            }
        }

        self.with_substeps(|search| match lacking {
            MissingMember::Key(label) if search.program.code.is_reference(source) => {
                match search.eval.probe_reference(source, env)?.result {
                    Some(Target::Node(field, _)) => {
                        search.explain_missing_field(field, &name, label, SimilarFields::New)?;
                        search.explain_indexes(source, env)
                    }
                    _ => Ok(()),
                }
            }
            MissingMember::Anything | MissingMember::Key(_) => {
                search.explain_expression(source, env, &WantedDetail::Members)
            }
            MissingMember::Element(text) | MissingMember::Computed(NeededText { text, .. }) => {
                search.explain_expression(source, env, &WantedDetail::Member(text.clone()))?;
                search.point_to_similar_value(over, &text)
            }
        })
    }

    /// Works out which member the source `over` of a loop would need in order to give the `needed`
    /// texts.
    ///
    /// Each needed text is what an unknown piece of a computed label would have to be to give the
    /// missing name. A piece that is this loop's value or key names the missing member directly.
    /// `over` is `NO_NODE` if the source is not a node.
    fn missing_member(
        &mut self,
        over: Node,
        obstacle: LoopObstacle,
        needed: &[NeededText],
    ) -> MissingMember {
        let is_list = self.eval.graph.kinds(over) == Kinds::LIST;
        for piece in needed.iter().rev() {
            let is_of_this_loop = |up| self.eval.graph.frame_up(piece.env, up) == obstacle.binding;
            match self.program.code.expr(piece.expr) {
                Expr::This { up } if is_of_this_loop(up) => {
                    return MissingMember::Element(piece.text.clone());
                }
                Expr::FrameLabel { up } if is_of_this_loop(up) => {
                    let label = match piece.text.parse::<u16>() {
                        Ok(index) if is_list => Label::index(index.into()),
                        _ => self.eval.graph.scalars.texts.regular(&piece.text),
                    };
                    if self.eval.graph.field(over, label).is_none() {
                        return MissingMember::Key(label);
                    }
                }
                _ => {}
            }
        }
        match needed.last() {
            Some(last) if !obstacle.is_empty => MissingMember::Computed(last.clone()),
            _ => MissingMember::Anything,
        }
    }

    /// Reports why a node has not taken a branch of a disjunction: either nothing selects the
    /// branch, or it has an error.
    fn explain_variant(&mut self, variant: VariantObstacle, prefix: &ReasonPrefix) -> Run<()> {
        let VariantObstacle {
            node,
            disjunction,
            branch,
        } = variant;

        // Explain each variant only once. The field with the conflict leads back here, since the
        // variant would set that field.
        if !self.draft.explained.insert((branch.expr, disjunction.env)) {
            return Ok(());
        }

        let original = versions::canonical(&self.eval.graph, node);
        let span = self.span_of_branch(variant);
        let quoted = if self.program.code.is_reference(branch.expr) {
            self.quote(branch.expr).map(|name| name + " ")
        } else {
            None
        };
        let start = format!(
            "{}the variant {}at {}",
            prefix.text,
            quoted.unwrap_or_default(),
            self.place(span)
        );
        let mut places = prefix.places_with(span);

        let Some(error) = self.eval.probe_branch(original, disjunction, branch)? else {
            let text = if branch.mode == DefaultMode::Not {
                start + " is not the default, and nothing selects it"
            } else {
                start + " is not chosen, and nothing selects it"
            };
            self.add_finding(FindingKind::Variant, text, &places);
            return self.with_substeps(|search| {
                search.name_chosen_variant(variant)?;
                search.explain_lack_of_selection(original, span)
            });
        };

        // The conflict is best fixed where the node itself is written, and not in the variant.
        let mut conflict = self.places_of_error(error);
        let own = spans::of_conjuncts(&self.eval.graph, original);
        conflict.sort_by_key(|at| {
            span_contains(span, *at) || !own.iter().any(|one| span_contains(*one, *at))
        });
        let text = match conflict.first() {
            Some(at) if self.eval.graph.is_final(error) => {
                format!(
                    "{start} lost, because of the conflict at {}",
                    self.place(*at)
                )
            }
            Some(at) => format!(
                "{start} lost, because it is incomplete at {}",
                self.place(*at)
            ),
            None => format!("{start} lost, because of an error"),
        };
        places.extend(conflict.first());
        self.add_finding(FindingKind::Variant, text, &places);

        self.with_substeps(|search| {
            let message = search.message_of(error);
            let text = format!("{message}{}", search.in_parentheses(&conflict));
            search.add_finding(FindingKind::Error, text, &conflict);
            search.name_refusing_struct(error, &conflict);

            match search.field_with_conflict(node, error)? {
                Some(field) => {
                    let name = search.name_of_node(field);
                    search.describe_field(field, &name, &WantedDetail::Place)
                }
                None => Ok(()),
            }
        })
    }

    /// If the error is that a field is not allowed, names the closed struct, since the mistake may
    /// as well be there.
    fn name_refusing_struct(&mut self, error: BottomId, conflict: &[Span]) {
        let graph = &self.eval.graph;
        let reason_of = |error: BottomId| graph.bottom_data(error).map(|data| &data.reason);
        let errors = match reason_of(error) {
            Some(Reason::Disjunction(of_branches)) => of_branches.clone(),
            _ => vec![error],
        };
        let closed = errors.into_iter().find_map(|error| match reason_of(error) {
            Some(Reason::NotAllowed(_, closed)) => Some(*closed),
            _ => None,
        });
        let Some(closed) = closed else {
            return;
        };

        let places: Vec<Span> = self
            .written_literals(closed)
            .iter()
            .filter_map(|info| self.program.code.struct_literal(info.literal))
            .map(|literal| literal.span)
            .filter(|span| !conflict.iter().any(|at| span_contains(*span, *at)))
            .take(MOST_PLACES)
            .collect();
        if !places.is_empty() {
            let text = format!("the other fields are declared at {}", self.places(&places));
            self.add_finding(FindingKind::Value, text, &places);
        }
    }

    /// Where a branch is written. The branch of an `or` is an element of a list, which may be
    /// written elsewhere than the call.
    fn span_of_branch(&self, variant: VariantObstacle) -> Span {
        let graph = &self.eval.graph;
        let whole = self.span(self.written_disjunction(variant.disjunction.expr));
        match graph.datum_of(variant.branch.expr) {
            Some(Datum::Node(element)) => spans::of_node(graph, *element).unwrap_or(whole),
            Some(_) => whole,
            None => self.span(variant.branch.expr),
        }
    }

    /// Whether some code is in a variant that has lost because of the value of this very field.
    pub(super) fn is_ruled_out_by(&mut self, code: &InactiveCode, field: Node) -> Run<bool> {
        let Some(Obstacle::Variant(variant)) = self.obstacle_of(code) else {
            return Ok(false);
        };
        let original = versions::canonical(&self.eval.graph, variant.node);
        let error = self
            .eval
            .probe_branch(original, variant.disjunction, variant.branch)?;
        let Some(error) = error else {
            return Ok(false);
        };

        let conflicting = self.field_with_conflict(variant.node, error)?;
        let graph = &self.eval.graph;
        Ok(conflicting.is_some_and(|other| versions::same_node(graph, graph.deref(other), field)))
    }

    /// The field of the `chosen` value that has the same path as the field with `error` in a lost
    /// variant.
    fn field_with_conflict(&mut self, chosen: Node, error: BottomId) -> Run<Option<Node>> {
        let graph = &self.eval.graph;
        let failed = graph.bottom_data(error).map_or(NO_NODE, |data| data.node);
        let fork = graph
            .ancestors(failed)
            .find(|at| versions::same_node(graph, *at, chosen));
        let Some(fork) = fork else {
            return Ok(None);
        };

        let mut field = chosen;
        for label in graph.labels_below(fork, failed) {
            let parent = self.value_node(field)?;
            match self.eval.graph.field(parent, label) {
                Some(child) => field = child,
                None => return Ok(None),
            }
        }
        Ok(Some(field))
    }

    /// Names the definition that is taken in place of a valid variant. That definition may have
    /// lost the field that used to rule it out.
    fn name_chosen_variant(&mut self, lost: VariantObstacle) -> Run<()> {
        let disjunction = self.written_disjunction(lost.disjunction.expr);
        let chosen = self.taken_branches(lost.node).into_iter().find(|choice| {
            self.written_disjunction(choice.expr) == disjunction
                && self.program.code.is_reference(choice.branch)
        });
        let Some(chosen) = chosen else {
            return Ok(());
        };

        let target = self.eval.probe_reference(chosen.branch, chosen.env)?;
        if let Some(Target::Node(field, _)) = target.result {
            let places = self.places_of_field(field);
            let text = format!(
                "{} is taken instead{}",
                self.name_of_expression(chosen.branch),
                self.in_parentheses(&places)
            );
            self.add_finding(FindingKind::Value, text, &places);
        }
        Ok(())
    }

    /// Shows the code that could select a variant which is valid, but not the default.
    fn explain_lack_of_selection(&mut self, field: Node, variant: Span) -> Run<()> {
        let node = self.value_node(field)?;
        let name = self.name_of_node(node);
        let mut places = self.places_of_field(field);
        places.retain(|place| !span_contains(*place, variant));
        if places.is_empty() {
            self.explain_unset(field, variant)?;
        } else {
            let text = format!("{name} is set at {}", self.places(&places));
            self.add_finding(FindingKind::Value, text, &places);
        }
        self.explain_inactive_setters(node).map(drop)
    }
}

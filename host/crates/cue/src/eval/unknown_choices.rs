//! Finds out whether an unknown value decides between the variants of a disjunction.
//!
//! A check of an unknown value passes for now, so the default variant survives although the real
//! value may rule it out. The choice is therefore undecided, unless every other variant makes each
//! of the default's [demands](crate::rules::demands) too. If such a shared demand fails, all the
//! variants fail, which is an ordinary error.

use super::evaluator::Evaluator;
use crate::graph::{Datum, Disjunct, Flags, Graph, Hosted, NO_NODE, Phase, Scalar, TraceId};
use crate::hosting::attributes;
use crate::intern::Label;
use crate::program::{ExprId, Presence};
use crate::rules::demands::{self, Demand, GivenValue};
use crate::rules::effects::EffectId;
use crate::rules::{requirements, undecided};
use crate::schedule::potential::PotentialValue;
use crate::{Kinds, Node};

/// The conjuncts of an unknown node that the node itself keeps no record of.
#[derive(Default)]
pub(super) struct UnknownParts {
    /// The expressions whose results are unknown, including the operands of bounds and validators.
    values: Vec<ExprId>,
    /// The disjunctions that could not be checked.
    disjunctions: Vec<ExprId>,
}

/// The ways in which one node may fail once all values are known.
#[derive(Default)]
struct OpenChecks {
    /// The values that the node is unified with. If there are several, they may conflict.
    values: Vec<GivenValue>,
    demands: Vec<Demand>,
    /// Where the unknowns come from.
    cause: TraceId,
}

impl OpenChecks {
    fn add_value(&mut self, value: GivenValue) {
        if !self.values.contains(&value) {
            self.values.push(value);
        }
    }

    fn has_values_of(&self, other: &Self) -> bool {
        other.values.iter().all(|value| self.values.contains(value))
    }

    /// Removes the checks that `other` makes too.
    fn remove_shared(&mut self, other: &Self) {
        self.demands.retain(|own| !other.demands.contains(own));
        if other.has_values_of(self) {
            self.values.truncate(1);
        }
    }
}

/// A node in a variant, and the node that it is compared with.
#[derive(Clone, Copy)]
struct ComparedNode {
    node: Node,
    variant: Node,
    counterpart: Option<Node>,
}

impl Evaluator {
    /// Remembers that a node is unified with the unknown result of `expr`.
    pub(super) fn note_unknown_value(&mut self, node: Node, expr: ExprId) {
        // A datum has another id in each variant. An answer is recognised by its attribute instead.
        if self.graph.finality.tracks_skipped_code && !expr.is_datum() {
            let parts = self.memo.unknown_parts.entry(node).or_default();
            parts.values.push(expr);
        }
    }

    /// Remembers a disjunction that could not be checked, because its node is unknown.
    pub(super) fn note_unchecked_disjunction(&mut self, node: Node, disjunction: ExprId) {
        if self.graph.finality.tracks_skipped_code {
            let parts = self.memo.unknown_parts.entry(node).or_default();
            parts.disjunctions.push(disjunction);
        }
    }

    /// Finds an unknown that decides a choice, such as `kind` in `*{kind: "a"} | {kind: "b"}`, and
    /// returns its trace. An unknown decides the choice if it may rule out the default without
    /// ruling out all other variants. If there is no default, each variant is checked in its place.
    pub(super) fn unknown_discriminator(&mut self, choice: Node) -> Option<TraceId> {
        let graph = &self.graph;
        let node_of = |disjunct: Disjunct| match disjunct {
            Disjunct::Node(fork) => Some(graph.deref(fork)),
            Disjunct::Scalar(_) | Disjunct::Kinds(_) => None,
        };
        let disjuncts = graph.state(choice)?.disjuncts.iter();
        let variants: Vec<Option<Node>> = disjuncts.map(|(value, _)| node_of(*value)).collect();
        let candidates: Vec<Node> = match graph.default_of(choice) {
            Some(default) => vec![node_of(default)?],
            None => variants.iter().flatten().copied().collect(),
        };

        candidates
            .into_iter()
            .find_map(|variant| self.unshared_check(variant, &variants))
    }

    /// The cause of a check in `variant` that one of the other `variants` does not make.
    fn unshared_check(&mut self, variant: Node, variants: &[Option<Node>]) -> Option<TraceId> {
        let mut open = vec![variant];
        while let Some(field) = open.pop() {
            let graph = &self.graph;
            let node = chosen_value(graph, field);
            let arcs = graph.node(node).arcs.iter();
            open.extend(arcs.filter(|arc| graph.node(**arc).presence != Presence::Optional));
            graph.count_visits(1);
            if !self.may_have_open_checks(node) {
                continue;
            }

            let path = graph.labels_below(variant, node);
            for other in variants.iter().filter(|other| **other != Some(variant)) {
                let compared = ComparedNode {
                    node,
                    variant,
                    counterpart: other.and_then(|other| field_at(&self.graph, other, &path)),
                };
                if let Some(cause) = self.unshared_check_of(compared, other.unwrap_or(variant)) {
                    return Some(cause);
                }
            }
        }
        None
    }

    /// A quick test that rules out most nodes before [`Self::open_checks`] is needed.
    fn may_have_open_checks(&self, node: Node) -> bool {
        let state = self.graph.state(node);
        self.graph.has(node, Flags::UNKNOWN)
            || !self.effects.of(node).is_empty()
            || state.is_some_and(|state| !state.validators.is_empty())
    }

    /// The cause of a check that `own` may still fail, and that its counterpart in `other_variant`
    /// does not make.
    ///
    /// The counterpart is the field at the same path in the other variant, or `None` if there is no
    /// such field. The result is the trace of the unknowns behind the check. `None` means that this
    /// field cannot fail unless the other variant fails too, so it does not decide the choice.
    fn unshared_check_of(&mut self, own: ComparedNode, other_variant: Node) -> Option<TraceId> {
        let mut checks = self.open_checks(own);
        if checks.values.is_empty() && checks.demands.is_empty() {
            return None;
        }
        let shared = own.counterpart.map(|node| {
            self.open_checks(ComparedNode {
                node,
                variant: other_variant,
                counterpart: Some(own.node),
            })
        });
        let shared = shared.filter(|shared| shared.has_values_of(&checks));

        // A reference repeats the checks of its target. They are judged there if the target is in
        // the variant, and apply to every variant otherwise.
        let sources = self.checked_sources(own);
        for node in &sources {
            checks.remove_shared(&self.open_checks(ComparedNode {
                node: *node,
                variant: own.variant,
                counterpart: own.counterpart,
            }));
        }

        // A type such as `[...string]` usually repeats the type of the unknown. It tells variants
        // apart only if the other variant names another type.
        let is_type = |demand: &Demand| matches!(demand, Demand::MemberKinds(_));
        if !shared
            .iter()
            .flat_map(|shared| &shared.demands)
            .any(is_type)
        {
            checks.demands.retain(|demand| !is_type(demand));
        }
        let wider_nodes = match &shared {
            Some(shared) => {
                checks.remove_shared(shared);
                own.counterpart.into_iter().collect()
            }
            None => sources,
        };

        let excludes_kinds = !checks.values.is_empty()
            && wider_nodes
                .iter()
                .any(|wider| excludes_kinds_of(&self.graph, own.node, *wider));
        let may_fail = checks.values.len() > 1 || !checks.demands.is_empty() || excludes_kinds;
        may_fail.then_some(checks.cause)
    }

    /// The nodes that a node refers to or is a copy of, except those in a `let` or an operand,
    /// whose errors count nowhere else.
    fn checked_sources(&mut self, own: ComparedNode) -> Vec<Node> {
        let graph = &self.graph;
        let conjuncts = graph.node(own.node).conjuncts.iter();
        let originals = conjuncts.map(|conjunct| graph.info(conjunct.info).via);
        let mut sources: Vec<Node> = originals.filter(|via| *via != NO_NODE).collect();
        sources.extend(requirements::targets(graph, own.node));
        sources.retain(|source| {
            graph
                .ancestors(*source)
                .take_while(|at| *at != own.variant && !graph.is_at_or_below(own.variant, *at))
                .all(|at| graph.node(at).label != Label::NONE)
        });

        for source in &mut sources {
            // The source needs the same answers, but may not have had its turn since they came. A
            // limit that is reached here stops the next step too.
            if !self.graph.has(*source, Flags::TEMPLATE | Flags::ON_STACK) {
                let _ = self.try_settle(*source);
            }
            *source = chosen_value(&self.graph, *source);
        }
        sources.retain(|source| *source != own.node);
        sources
    }

    /// Collects the ways in which a node may fail once its unknowns are known.
    fn open_checks(&mut self, own: ComparedNode) -> OpenChecks {
        let node = own.node;
        let mut checks = OpenChecks {
            cause: self.graph.node(node).trace,
            ..OpenChecks::default()
        };
        self.add_unknown_values(node, &mut checks);
        for id in self.effects.of(node).to_vec() {
            self.add_effect(own, id, &mut checks);
        }
        let has_named_value = !checks.values.is_empty();

        if !has_named_value && self.is_unknown_by_itself(node) {
            checks.add_value(GivenValue::Answers(
                self.tracer.traces.get(checks.cause).asks,
            ));
        }
        if checks.values.is_empty() {
            self.add_validators_of_members(node, &mut checks);
            return checks;
        }

        let graph = &self.graph;
        if let Some(scalar) = graph.node(node).scalar {
            // All other constraints have been checked against the scalar.
            checks.add_value(GivenValue::Scalar(scalar));
            return checks;
        }
        checks.demands.extend(demands::of_shape(graph, node));
        checks.demands.extend(demands::of_validators(graph, node));

        // Without an unknown value of its own, a choice can only fail if it is between structs.
        let kinds = graph.node(node).kinds;
        if has_named_value || kinds == Kinds::STRUCT {
            for disjunction in self.open_disjunctions(node) {
                checks
                    .demands
                    .extend(demands::of_disjunction(graph, disjunction, kinds));
            }
        }
        checks
    }

    /// Adds the unknown expressions and attributes that a node is unified with.
    fn add_unknown_values(&self, node: Node, checks: &mut OpenChecks) {
        let graph = &self.graph;
        if !graph.has(node, Flags::UNKNOWN) {
            return;
        }
        if let Some(parts) = self.memo.unknown_parts.get(&node) {
            for expr in &parts.values {
                checks.add_value(GivenValue::Expression(*expr));
            }
        }
        for target in requirements::targets(graph, node) {
            if !graph.has(target, Flags::TEMPLATE) && attributes::is_only_declared(graph, target) {
                checks.add_value(GivenValue::Attribute(target));
            }
        }
    }

    /// Whether a node is unknown because of its own code, such as a loop. A missing
    /// input does not count, because [`Self::withhold_choice`] judges those.
    fn is_unknown_by_itself(&self, node: Node) -> bool {
        let mut effects = self.effects.of(node).iter();
        self.graph.has(node, Flags::UNKNOWN)
            && effects.all(|id| self.effects.cause_of(*id).node == node)
            && !self.depends_on_failure(node)
    }

    /// Adds the validators of a struct or list that were skipped because a member is unknown.
    fn add_validators_of_members(&mut self, node: Node, checks: &mut OpenChecks) {
        let validators = demands::of_validators(&self.graph, node);
        if validators.is_empty() || !self.graph.is_composite(node) {
            return;
        }
        let cause = undecided::unknowns_in(&self.graph, &mut self.tracer, node);
        if cause != TraceId::NONE || self.graph.has(node, Flags::OPEN_ENDED) {
            checks.cause = self.tracer.traces.union(checks.cause, cause);
            checks.demands.extend(validators);
        }
    }

    /// The disjunctions of an unknown node of which no branch has been taken.
    fn open_disjunctions(&self, node: Node) -> Vec<ExprId> {
        let parts = self.memo.unknown_parts.get(&node);
        let mut disjunctions = parts.map_or_else(Vec::new, |parts| parts.disjunctions.clone());
        if let Some(state) = self.graph.state(node)
            && !is_attribute(&self.graph, node)
        {
            for mark in &state.decided {
                let mut taken = state.choices.iter().chain(&state.chosen);
                if !taken.any(|choice| choice.expr == mark.expr) {
                    disjunctions.push(mark.expr);
                }
            }
        }
        disjunctions
    }

    /// Adds what skipped code might do to a node, if that could make it fail.
    ///
    /// An effect is a value that the skipped code might have unified with the node. If it would be
    /// an error there, the node demands that the code stays skipped. Otherwise it may count as one
    /// more value, which can conflict with the node's other values.
    fn add_effect(&mut self, own: ComparedNode, id: EffectId, checks: &mut OpenChecks) {
        let node = own.node;
        let cause = self.effects.cause_of(id);
        let effect = self.effects.get(id);
        let is_by_chance = effect.is_by_chance;
        let value = match effect.value {
            PotentialValue::Expr(value, _) => value,
            _ => ExprId::NONE,
        };

        // Code that several variants have is given to the choice, rather than part of one variant.
        let mut shared = own
            .counterpart
            .iter()
            .flat_map(|other| self.effects.of(*other));
        let is_given = !self.graph.is_at_or_below(cause.node, own.variant)
            || shared.any(|other| self.effects.cause_of(*other).at == cause.at);

        let is_rejected = if demands::is_rejection(&self.graph, value) {
            cause.is_structural
        } else if cause.node == node || is_by_chance && cause.is_structural && !is_given {
            false
        } else if let Some(literal) = self.graph.scalar_of(value) {
            !self.accepts_literal(node, literal)
        } else if self.graph.is_struct(node) && cause.is_structural {
            // The fields of the struct have effects of their own.
            !self.graph.is_at_or_below(cause.node, own.variant) && !self.accepts(node, id)
        } else {
            if is_given || is_by_chance || self.graph.node(node).scalar.is_some() {
                checks.add_value(GivenValue::Skipped(cause.at));
                checks.cause = self.tracer.traces.union(checks.cause, cause.trace);
            }
            false
        };
        if is_rejected {
            checks.demands.push(Demand::StaysSkipped(cause.at));
            checks.cause = self.tracer.traces.union(checks.cause, cause.trace);
        }
    }

    /// Whether a node could be unified with a scalar without a final error.
    fn accepts_literal(&mut self, node: Node, literal: Scalar) -> bool {
        if let Some(scalar) = self.graph.node(node).scalar {
            return self.graph.scalars.same(scalar, literal);
        }
        // A trial of an attribute would ask the host for it.
        if is_attribute(&self.graph, node) {
            return true;
        }

        let trial = self
            .graph
            .new_anonymous(node, [Datum::Node(node), Datum::Scalar(literal)]);
        // A limit that is reached here stops the next step too.
        let _ = self.try_settle(trial);
        let trial = self.graph.node(self.graph.deref(trial));
        trial.phase == Phase::Settled && !self.graph.is_final(trial.bottom)
    }
}

/// The node that stands for a field: its default, if it is a choice that has one.
fn chosen_value(graph: &Graph, field: Node) -> Node {
    let node = graph.deref(field);
    graph.default_node(node).unwrap_or(node)
}

/// The value at `path` below a variant, through the defaults of the choices on the way.
fn field_at(graph: &Graph, variant: Node, path: &[Label]) -> Option<Node> {
    path.iter().try_fold(variant, |node, label| {
        Some(chosen_value(graph, graph.field(node, *label)?))
    })
}

/// Whether a hosted template declares a node.
fn is_attribute(graph: &Graph, node: Node) -> bool {
    let mut conjuncts = graph.node(node).conjuncts.iter();
    conjuncts.any(|conjunct| graph.info(conjunct.info).hosted != Hosted::No)
}

/// Whether `node` refuses a kind of value that the unknown `wider` may still have. Nearly every
/// attribute could be null, so null counts only if the code of `wider` names it.
fn excludes_kinds_of(graph: &Graph, node: Node, wider: Node) -> bool {
    if !graph.has(wider, Flags::UNKNOWN) || is_attribute(graph, node) {
        return false;
    }
    let names_null = graph.node(wider).conjuncts.iter().any(|conjunct| {
        let kinds = graph.code().possible_kinds(conjunct.expr);
        kinds != Kinds::TOP
            && kinds.intersects(Kinds::NULL)
            && graph.info(conjunct.info).hosted == Hosted::No
    });

    let mut accepted = graph.kinds(node);
    if !names_null {
        accepted = accepted | Kinds::NULL;
    }
    !accepted.contains(graph.kinds(wider))
}

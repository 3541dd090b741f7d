//! Says what the value of a field is, where it is set, and why it is not set to anything else.

use std::sync::Arc;

use pravo_diag::Span;

use super::fields::keep_most_likely;
use super::outline::InactiveCode;
use super::reasons::ReasonPrefix;
use super::wording::{Secrecy, secrecy_of, span_contains};
use super::{AbsenceSearch, FindingKind};
use crate::graph::{
    BottomId, Conjunct, FrameId, Operand, ROOT, Run, Scalar, StructInfo, Target, spans, versions,
};
use crate::program::{
    ComprehensionId, Declared, Element, Expr, ExprId, ListId, LoweredClause, NOWHERE, StructId,
};
use crate::{Kinds, Node};

/// How many of the expressions that make up a field are looked at.
const MOST_PARTS: usize = 32;

/// How many places are named for one field.
pub(super) const MOST_PLACES: usize = 4;

/// A longer list is only described by its length.
const MOST_SHOWN_ELEMENTS: usize = 6;

/// How many enclosing scopes or structs of a value are searched.
const ENCLOSING_LEVELS: usize = 6;

/// What an explanation should say about a list or a struct.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum WantedDetail {
    /// Only where it is written.
    Place,
    /// Why it has no more members.
    Members,
    /// Why it has no member with this key or value.
    Member(String),
}

/// One of the expressions that are unified in a field.
#[derive(Clone, Copy)]
pub(super) struct FieldPart {
    pub expr: ExprId,
    pub env: FrameId,
    role: PartRole,
}

/// What a [`FieldPart`] contributes. The roles that say the most about the value come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum PartRole {
    Literal,
    Computed,
    Reference,
    /// A disjunction that marks a default.
    Default,
    /// A type, a bound or any other disjunction.
    Constraint,
}

impl AbsenceSearch<'_> {
    /// Adds a finding with the value of a field and the places that set it, with the causes of that
    /// value as substeps. `name` is how the text refers to the field.
    pub(super) fn describe_field(
        &mut self,
        field: Node,
        name: &str,
        detail: &WantedDetail,
    ) -> Run<()> {
        self.nested(|search| search.describe(field, name, Secrecy::Public, NOWHERE, detail))
    }

    /// Like [`Self::describe_field`], for a field that the reference at `reader` has led to.
    /// `secrecy` is the secrecy of what was read on the way. Each field is described only once.
    ///
    /// `reader` is `NOWHERE` if no reference has led here. The check for a secret must stay ahead
    /// of every finding that shows the value or explains its operands.
    pub(super) fn describe(
        &mut self,
        field: Node,
        name: &str,
        secrecy: Secrecy,
        reader: Span,
        detail: &WantedDetail,
    ) -> Run<()> {
        let probe = self.eval.probe_node(field)?;
        let field = self.eval.graph.deref(field);
        if self.is_full() || !self.draft.described.insert(field) {
            return Ok(());
        }

        let secrecy = secrecy
            .max(secrecy_of(probe.read))
            .max(self.secrecy_of_node(field));
        let parts = self.parts_of(field);
        let places = self.places_of_field(field);
        let at = self.in_parentheses(&places);

        // The operands and the default of a secret would give it away, so the chain ends here.
        if secrecy == Secrecy::Secret {
            self.add_finding(FindingKind::Value, format!("{name} is hidden{at}"), &places);
            return Ok(());
        }

        let value = match probe.result {
            Some(Operand::Bottom(error)) => {
                self.describe_error(name, error);
                return Ok(());
            }
            Some(value @ (Operand::Scalar(_) | Operand::Node(_))) => value,
            Some(Operand::Unknown(_)) | None => {
                self.add_finding(FindingKind::Value, format!("{name} is set{at}"), &places);
                return Ok(());
            }
        };
        if let Operand::Node(node) = value
            && self.eval.graph.is_unnamed(node)
        {
            let error = self.eval.graph.final_error_in(node);
            if error != BottomId::NONE {
                self.describe_error(name, error);
                return Ok(());
            }
        }

        let default = parts.iter().find(|part| part.role == PartRole::Default);
        let has_default = self.eval.graph.default_of(field).is_some()
            && default.is_some()
            && parts.iter().all(|part| part.role >= PartRole::Reference);
        let shown = match self.shown_elements(value, secrecy)? {
            Some(elements) => elements,
            None => self.shown_value(value, secrecy),
        };
        if has_default {
            let text = format!("{name} has its default, {shown}{at}");
            self.add_finding(FindingKind::Default, text, &places);
        } else {
            self.add_finding(
                FindingKind::Value,
                format!("{name} is {shown}{at}"),
                &places,
            );
        }

        let is_unset = has_default || parts.iter().all(|part| part.role == PartRole::Constraint);
        self.with_substeps(|search| {
            search.explain_sources(&parts, value, detail)?;
            search.explain_guards(&parts, reader)?;
            let has_setter = match value {
                Operand::Node(node) if search.eval.graph.is_struct(node) && !has_default => {
                    search.explain_struct(node, detail)?;
                    true
                }
                _ => search.explain_inactive_setters(field)?,
            };
            match default.or(parts.first()) {
                Some(part) if is_unset && !has_setter => {
                    search.explain_unset(field, search.span(part.expr))
                }
                _ => Ok(()),
            }
        })
    }

    pub(super) fn describe_error(&mut self, name: &str, error: BottomId) {
        let places = self.places_of_error(error);
        let text = format!(
            "{name} has an error: {}{}",
            self.message_of(error),
            self.in_parentheses(&places)
        );
        self.add_finding(FindingKind::Error, text, &places);
    }

    /// A short list of scalars as it would be written, if all of them may be shown.
    fn shown_elements(&mut self, value: Operand, secrecy: Secrecy) -> Run<Option<String>> {
        let list = match value {
            Operand::Node(list) if self.eval.graph.kinds(list) == Kinds::LIST => list,
            _ => return Ok(None),
        };
        let is_short = (1..=MOST_SHOWN_ELEMENTS).contains(&self.member_count(list));
        if !is_short || secrecy != Secrecy::Public || self.draft.hides_values {
            return Ok(None);
        }

        let mut shown = Vec::new();
        for element in self.eval.graph.data_arcs(list) {
            let probe = self.eval.probe_node(element)?;
            let own_secrecy = secrecy_of(probe.read).max(self.secrecy_of_label(element));
            match probe.result {
                Some(Operand::Scalar(scalar)) if own_secrecy == Secrecy::Public => {
                    shown.push(self.shown_scalar(scalar, own_secrecy));
                }
                _ => return Ok(None),
            }
        }
        Ok(Some(format!("[{}]", shown.join(", "))))
    }

    /// A value in a few words: a scalar itself, and a list or struct by its size.
    fn shown_value(&mut self, value: Operand, secrecy: Secrecy) -> String {
        let graph = &self.eval.graph;
        let node = match value {
            Operand::Scalar(scalar) => return self.shown_scalar(scalar, secrecy),
            Operand::Node(node) if graph.is_composite(node) => node,
            _ => return "not concrete".to_owned(),
        };
        let is_list = graph.kinds(node) == Kinds::LIST;
        match (is_list, self.member_count(node)) {
            (true, 0) => "an empty list".to_owned(),
            (true, 1) => "a list of 1 element".to_owned(),
            (true, count) => format!("a list of {count} elements"),
            (false, 0) => "an empty struct".to_owned(),
            (false, 1) => "a struct with 1 field".to_owned(),
            (false, count) => format!("a struct with {count} fields"),
        }
    }

    /// Explains the parts of a field that are not plain literals: computations, references that
    /// supply the value, lists, and a default that is in effect.
    fn explain_sources(
        &mut self,
        parts: &[FieldPart],
        value: Operand,
        detail: &WantedDetail,
    ) -> Run<()> {
        let program = Arc::clone(&self.program);
        let is_set = parts.iter().any(|part| match part.role {
            PartRole::Literal => matches!(value, Operand::Scalar(_)),
            role => role == PartRole::Computed,
        });
        for part in parts {
            match (part.role, program.code.expr(part.expr)) {
                (PartRole::Computed, _) | (PartRole::Literal, Expr::List(_)) => {
                    self.explain_expression(part.expr, part.env, detail)?;
                }
                (PartRole::Reference, _) => {
                    let is_source = parts.len() == 1 || self.supplies_value(*part, value)?;
                    if is_source {
                        self.explain_expression(part.expr, part.env, detail)?;
                    }
                }
                (PartRole::Default, Expr::Disjunction(operands)) if !is_set => {
                    for (operand, is_default) in program.code.marked_operands(operands) {
                        if is_default && !matches!(program.code.expr(operand), Expr::Struct(_)) {
                            self.explain_expression(operand, part.env, detail)?;
                        }
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Whether a reference gives a field its value, or some of its members, and not only a type.
    fn supplies_value(&mut self, reference: FieldPart, value: Operand) -> Run<bool> {
        let FieldPart { expr, env, .. } = reference;
        if let Operand::Scalar(own) = value {
            let other = self.eval.probe_expression(expr, env)?.result;
            let scalars = &self.eval.graph.scalars;
            return Ok(matches!(other, Some(Operand::Scalar(other)) if scalars.same(own, other)));
        }
        Ok(match self.eval.probe_reference(expr, env)?.result {
            Some(Target::Node(target, _)) => !self.eval.graph.node(target).label.is_definition(),
            _ => false,
        })
    }

    /// Explains why a struct has no more fields, unless only its place is of interest.
    fn explain_struct(&mut self, node: Node, detail: &WantedDetail) -> Run<()> {
        if *detail == WantedDetail::Place {
            return Ok(());
        }
        let outline = self.outline_of_node(node)?;
        if !self.spend_comparisons(outline.named.len() + outline.computed.len()) {
            return Ok(());
        }

        let computed = outline.computed.iter().map(|(_, code)| code);
        let inactive: Vec<InactiveCode> = outline
            .named
            .values()
            .flatten()
            .chain(computed)
            .filter(|code| !code.is_also_active)
            .cloned()
            .collect();
        self.explain_members(inactive, detail)
    }

    /// Explains the inactive code that would set a field. Returns whether there is any.
    pub(super) fn explain_inactive_setters(&mut self, field: Node) -> Run<bool> {
        let mut found = self.inherited_code(field)?;
        found.retain(|code| code.assumptions == 0);

        // In `x: {if a {1}}`, the condition is part of the field itself.
        let program = Arc::clone(&self.program);
        for StructInfo { literal, frame, .. } in self.written_literals(field) {
            for declared in program.code.declarations(literal) {
                if let Declared::Comprehension(id) = declared {
                    let own = self.inactive_iterations(ComprehensionId(*id), frame, field)?;
                    found.extend(own.iter().filter(|code| code.assumptions == 0).cloned());
                }
            }
        }

        let mut likely = self.plausible_reasons(found);
        keep_most_likely(&mut likely);
        let mut setters = Vec::new();
        for code in likely {
            if !self.is_ruled_out_by(&code, field)? {
                setters.push(code);
            }
        }

        self.explain_obstacles(&setters, Some("set"))?;
        let is_excluded = self.explain_exclusion(field, &[], "set");
        Ok(is_excluded || !setters.is_empty())
    }

    /// Says where a field could be set, given that it only has the type or the default at
    /// `declaration`.
    pub(super) fn explain_unset(&mut self, field: Node, declaration: Span) -> Run<()> {
        let graph = &self.eval.graph;
        let missing = &self.eval.missing;
        let tag = missing.tags.get(&versions::canonical(graph, field));
        if let Some((span, tag)) = tag.and_then(|tag| missing.unset_tags.get(*tag)).cloned() {
            let text = format!("no value is given with `-t {tag}`");
            self.add_finding(FindingKind::Undeclared, text, &[span]);
            return Ok(());
        }

        let is_elsewhere =
            |span: &Span| self.is_written(*span) && !span_contains(*span, declaration);
        let instance = graph
            .ancestors(field)
            .skip(1)
            .take(ENCLOSING_LEVELS)
            .take_while(|above| *above != ROOT)
            .map(|above| (above, self.places_of_instance(above)))
            .find(|(_, places)| places.iter().any(is_elsewhere));
        if let Some((above, mut places)) = instance {
            places.retain(is_elsewhere);
            places.truncate(MOST_PLACES);
            let text = format!(
                "nothing sets it in {}{}",
                self.name_of_node(above),
                self.in_parentheses(&places)
            );
            self.add_finding(FindingKind::Undeclared, text, &places);
        }
        self.point_to_similar_ancestors(field)
    }

    /// The places of a struct's own values, and of the data that it refers to, such as a row of a
    /// table. If some values are literals, the references themselves are only types.
    fn places_of_instance(&self, node: Node) -> Vec<Span> {
        let parts = self.parts_of(node);
        let has_literal = parts.iter().any(|part| part.role == PartRole::Literal);
        let is_in_definition = |part: &FieldPart| {
            let graph = &self.eval.graph;
            let scope = graph.frame(part.env).node;
            graph.node(scope).structs.iter().any(|own| {
                own.frame == part.env && graph.info(own.info).references != Default::default()
            })
        };
        let mut places: Vec<Span> = parts
            .iter()
            .filter(|part| {
                part.role == PartRole::Literal || !has_literal && !is_in_definition(part)
            })
            .map(|part| self.span(part.expr))
            .collect();

        let graph = &self.eval.graph;
        for target in self.referenced_by(node) {
            let mut enclosing = graph.ancestors(target);
            let is_type = enclosing.any(|above| graph.node(above).label.is_definition());
            if !is_type {
                places.extend(self.places_of_field(target));
            }
        }
        self.on_distinct_lines(&places)
    }

    /// Explains the true conditions under which a field is set, unless its reader is under them
    /// too.
    ///
    /// The clauses are visited from last to first. Each clause that binds a name has a frame of its
    /// own, so `env` moves outwards past those to stay the frame in which the next condition ran.
    fn explain_guards(&mut self, parts: &[FieldPart], reader: Span) -> Run<()> {
        let program = Arc::clone(&self.program);
        for part in parts.iter().filter(|part| part.role <= PartRole::Reference) {
            for (id, mut env) in self.enclosing_comprehensions(part.env) {
                let Some(comprehension) = program.code.comprehension(id) else {
                    continue;
                };
                if span_contains(comprehension.span, reader)
                    || !self.is_written(comprehension.span)
                    || self.alone_declares_path(id, env)
                {
                    continue;
                }
                for clause in comprehension.clauses.iter().rev() {
                    match clause {
                        LoweredClause::If(condition) => {
                            if !self.draft.explained.contains(&(*condition, env)) {
                                let prefix = ReasonPrefix::new("it is set because ");
                                self.explain_condition(*condition, env, true, &prefix)?;
                            }
                        }
                        LoweredClause::Try(_) => {}
                        _ => env = self.eval.graph.frame(env).up,
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether one iteration is the only code that declares a struct around the missing resource.
    /// The resource needs the conditions of that iteration to be true, so they are no reason for
    /// its absence.
    fn alone_declares_path(&self, id: ComprehensionId, env: FrameId) -> bool {
        let is_in_iteration = |conjunct: &Conjunct| {
            self.enclosing_comprehensions(conjunct.env)
                .contains(&(id, env))
        };
        self.draft.existing_path.iter().any(|field| {
            let conjuncts = &self.eval.graph.node(*field).conjuncts;
            (1..=MOST_PARTS).contains(&conjuncts.len()) && conjuncts.iter().all(is_in_iteration)
        })
    }

    /// The comprehensions around a frame, each with the frame after its last clause.
    fn enclosing_comprehensions(&self, mut env: FrameId) -> Vec<(ComprehensionId, FrameId)> {
        let graph = &self.eval.graph;
        let mut found = Vec::new();
        for _ in 0..ENCLOSING_LEVELS {
            let frame = graph.frame(env);
            let literals = &graph.node(frame.node).structs;
            graph.count_visits(literals.len() / 16);
            let literal = literals.iter().find(|own| own.frame == env);
            let id = literal.and_then(|own| self.bodies.get(&own.literal));
            found.extend(id.map(|id| (*id, frame.up)));
            env = frame.up;
        }
        found
    }

    /// The places that set a field, the most telling first. For an attribute that only a provider
    /// sets, this is the place of its resource.
    pub(super) fn places_of_field(&self, field: Node) -> Vec<Span> {
        let graph = &self.eval.graph;
        let parts = self.parts_of(field);
        let is_set = parts.iter().any(|part| part.role <= PartRole::Computed);

        // A type or a default says nothing about a value that is set, unless the command line sets
        // it.
        let is_in_file = |part: &FieldPart| self.is_in_file(self.span(part.expr));
        let keeps_types = !is_set || !parts.iter().all(is_in_file);
        let mut places: Vec<Span> = parts
            .iter()
            .filter(|part| keeps_types || part.role <= PartRole::Reference)
            .map(|part| self.span(part.expr))
            .collect();

        if places.is_empty() {
            let nearest = graph
                .ancestors(field)
                .take_while(|above| *above != ROOT)
                .flat_map(|above| spans::of_conjuncts(graph, above))
                .find(|span| self.is_written(*span));
            places.extend(nearest);
        }
        let mut places = self.on_distinct_lines(&places);
        places.truncate(MOST_PLACES);
        places
    }

    /// The user's expressions that are unified in a field, the most telling first. References are
    /// not followed.
    pub(super) fn parts_of(&self, field: Node) -> Vec<FieldPart> {
        let graph = &self.eval.graph;
        let code = &self.program.code;
        let conjuncts = graph.node(field).conjuncts.iter().take(MOST_PARTS);
        let mut open: Vec<Conjunct> = conjuncts.rev().copied().collect();

        let mut parts = Vec::new();
        while let Some(conjunct) = open.pop() {
            let Conjunct { expr, env, .. } = conjunct;
            if parts.len() >= MOST_PARTS || !expr.is_expression() {
                continue;
            }
            let role = match code.expr(expr) {
                Expr::Unify(operands) => {
                    let operands = code.operand_ids(operands).rev();
                    open.extend(operands.map(|expr| Conjunct { expr, ..conjunct }));
                    continue;
                }
                Expr::Struct(literal) => {
                    let embedded = self.embedded_in(field, StructId(literal), conjunct);
                    let is_only_braces = !embedded.is_empty() && !graph.is_struct(field);
                    open.extend(embedded);
                    if is_only_braces {
                        continue;
                    }
                    PartRole::Literal
                }
                _ => self.role_of(expr),
            };
            if self.is_written(self.span(expr)) {
                parts.push(FieldPart { expr, env, role });
            }
        }
        parts.sort_by_key(|part| part.role);
        parts
    }

    /// Classifies an expression by its syntax. The caller has already taken `&` and struct literals
    /// apart.
    fn role_of(&self, expr: ExprId) -> PartRole {
        let code = &self.program.code;
        match code.expr(expr) {
            Expr::List(list) => match code.list(ListId(list)).map(Vec::as_slice) {
                Some([Element::Rest(_)]) => PartRole::Constraint,
                _ => PartRole::Literal,
            },
            Expr::Disjunction(_) if code.marks_default(expr) => PartRole::Default,
            Expr::Disjunction(_) | Expr::Kind(_) | Expr::Bound { .. } => PartRole::Constraint,
            other if Scalar::literal(other).is_some() => PartRole::Literal,
            _ if code.is_reference(expr) => PartRole::Reference,
            _ => PartRole::Computed,
        }
    }

    /// The values that a struct literal in a field embeds. If the field is no struct, that includes
    /// the bodies of the comprehensions that have run.
    fn embedded_in(&self, field: Node, literal: StructId, conjunct: Conjunct) -> Vec<Conjunct> {
        let graph = &self.eval.graph;
        let code = &self.program.code;
        let literals = &graph.node(field).structs;
        let instance_of = |literal: StructId| {
            let mut instances = literals.iter().take(MOST_PARTS);
            instances.find(|own| own.literal == literal)
        };
        let Some(own) = instance_of(literal) else {
            return Vec::new();
        };

        let embedded = |declared: &Declared| match declared {
            Declared::Embedding(value) => Some((*value, own.frame)),
            Declared::Comprehension(id) if !graph.is_struct(field) => {
                let body = code.comprehension(ComprehensionId(*id))?.value;
                let Expr::Struct(literal) = code.expr(body) else {
                    return None;
                };
                let frame = instance_of(StructId(literal))?.frame;
                Some((body, graph.frame(frame).up))
            }
            _ => None,
        };
        code.declarations(literal)
            .iter()
            .filter_map(embedded)
            .map(|(expr, env)| Conjunct {
                expr,
                env,
                ..conjunct
            })
            .collect()
    }
}

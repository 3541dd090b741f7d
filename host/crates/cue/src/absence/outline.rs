//! Works out which fields inactive code would declare, one level at a time.
//!
//! The code is not evaluated, since it may rely on the very condition that is false. Each of its
//! conditions counts as true and each of its variants as taken. Only its references, labels and
//! the sources of its loops are evaluated.

use std::rc::Rc;
use std::sync::Arc;

use super::AbsenceSearch;
use super::names::{self, LabelPiece, NeededText};
use super::obstacles::{Obstacle, ObstacleId};
use crate::graph::{
    Datum, Flags, FrameId, NO_NODE, Operand, ROOT, Run, Scalar, Target, Term, paths,
};
use crate::intern::{Label, Text};
use crate::program::{
    ComprehensionId, Core, Declared, Element, Expr, ExprId, ListId, LoweredClause, Presence, Slot,
    StructId,
};
use crate::{Map, Node, Set};

/// How many iterations of an inactive comprehension are followed one by one.
const KNOWN_ITERATIONS: usize = 64;

/// An expression that is not unified with the node for which it is written.
#[derive(Clone, Debug)]
pub(super) struct InactiveCode {
    pub expr: ExprId,
    pub env: FrameId,
    /// `None` for a constraint, which only lacks a field to apply to.
    pub obstacle: Option<ObstacleId>,
    /// How many unknown elements and names had to be assumed on the way from the obstacle.
    pub assumptions: u32,
    /// What the unknown pieces of the assumed names would have to be.
    pub needed: Vec<NeededText>,
    /// Whether another iteration of the same code has reached this node, so that the obstacle can
    /// only explain a computed name further down.
    pub is_also_active: bool,
    /// Whether a further comprehension or variant lies between the obstacle and this code.
    pub is_conditional: bool,
}

impl InactiveCode {
    pub(super) fn new(obstacle: ObstacleId, expr: ExprId, env: FrameId) -> Self {
        Self {
            obstacle: Some(obstacle),
            ..Self::constraint(expr, env)
        }
    }

    pub(super) fn constraint(expr: ExprId, env: FrameId) -> Self {
        Self {
            expr,
            env,
            obstacle: None,
            assumptions: 0,
            needed: Vec::new(),
            is_also_active: false,
            is_conditional: false,
        }
    }

    /// A subexpression of this code, with the same obstacle and assumptions.
    fn part(&self, expr: ExprId, env: FrameId) -> Self {
        Self {
            expr,
            env,
            ..self.clone()
        }
    }
}

/// A struct with `@host` in inactive code.
pub(super) struct HostedCode {
    pub kind: Text,
    /// The label of the field that has the struct as its value, which is the name of its type.
    pub type_label: Label,
    pub code: InactiveCode,
}

/// What some inactive code would add to one node.
#[derive(Default)]
pub(super) struct InactiveOutline {
    /// The values of the fields whose labels are known.
    pub named: Map<Label, Vec<InactiveCode>>,
    /// The fields whose labels are only partly known.
    pub computed: Vec<(Vec<LabelPiece>, InactiveCode)>,
    /// Elements whose positions depend on a comprehension.
    pub elements: Vec<InactiveCode>,
    /// The values that constrain fields without declaring them. An optional or required field has
    /// its label here, and a pattern or `...T` has `None`.
    pub constraints: Vec<(Option<Label>, InactiveCode)>,
    pub hosted: Vec<HostedCode>,
    /// Code that may add anything, such as a call of a function.
    pub opaque: Vec<InactiveCode>,
}

/// An outline that is being made.
#[derive(Default)]
struct OutlineBuilder {
    outline: InactiveOutline,
    /// The referenced nodes that the present piece of code has already brought in.
    followed: Set<Node>,
}

impl AbsenceSearch<'_> {
    /// What a node would get if its own inactive code ran, and the inactive code of the structs
    /// around it. The result is cached.
    pub(super) fn outline_of_node(&mut self, node: Node) -> Run<Rc<InactiveOutline>> {
        if let Some(known) = self.outlines.get(&node) {
            return Ok(Rc::clone(known));
        }
        // A reference may lead back to this node.
        self.outlines.insert(node, Rc::default());

        let outline = self.nested(|search| {
            let mut code = search.inactive_code_of(node)?;
            code.extend(search.inherited_code(node)?);
            search.outline_of(&code).map(Rc::new)
        })?;
        self.outlines.insert(node, Rc::clone(&outline));
        Ok(outline)
    }

    /// The inactive code that enclosing structs have for a node, or for a field that it refers to.
    pub(super) fn inherited_code(&mut self, node: Node) -> Run<Vec<InactiveCode>> {
        let mut found = self.code_from_parent(node)?;
        for target in self.referenced_by(node) {
            found.extend(self.code_from_parent(target)?);
        }
        Ok(found)
    }

    /// The targets of the references that a node has followed.
    pub(super) fn referenced_by(&self, node: Node) -> Vec<Node> {
        let graph = &self.eval.graph;
        let origins = graph.state(node).into_iter().flat_map(|own| &own.origins);
        origins.map(|origin| graph.deref(origin.target)).collect()
    }

    /// The inactive code of a node's parent that would declare or constrain the node, including the
    /// parent's patterns that do not match the node's label.
    ///
    /// Code that the node also has as a real conjunct comes from another iteration that did run. It
    /// is marked as `is_also_active`, so that its obstacle is not given as the reason for this
    /// node.
    fn code_from_parent(&mut self, node: Node) -> Run<Vec<InactiveCode>> {
        let parent = self.eval.graph.node(node).parent;
        let label = self.eval.graph.node(node).label;
        if parent == NO_NODE || label == Label::NONE {
            return Ok(Vec::new());
        }

        let outline = self.outline_of_node(parent)?;
        let mut found = self.code_declaring(&outline, label)?;
        found.extend(code_constraining(&outline, label));
        let conjuncts = &self.eval.graph.node(node).conjuncts;
        for code in &mut found {
            if conjuncts.iter().any(|own| own.expr == code.expr) {
                code.is_also_active = true;
                code.needed.clear();
            }
        }

        let patterns = self
            .eval
            .graph
            .state(parent)
            .map(|own| own.patterns.clone());
        for pattern in patterns.into_iter().flatten() {
            let value = pattern.slot.value;
            if label.is_regular()
                && self.is_written(self.span(value))
                && !self.eval.matches(&pattern.matcher, label)
            {
                let obstacle = Obstacle::Pattern {
                    value,
                    field: label,
                };
                let env = self.env_of_slot(pattern.slot, pattern.env, label);
                let mut code = self.code_behind(obstacle, value, env);
                code.assumptions += 1;
                found.push(code);
            }
        }
        Ok(found)
    }

    /// The code in an outline that would declare a field.
    ///
    /// A computed label matches if its unknown pieces could spell the name. That counts as one more
    /// assumption, and the texts that those pieces would need are recorded for the explanation.
    pub(super) fn code_declaring(
        &mut self,
        outline: &InactiveOutline,
        label: Label,
    ) -> Run<Vec<InactiveCode>> {
        let mut found = outline.named.get(&label).cloned().unwrap_or_default();
        if label.is_index() {
            found.extend(outline.elements.iter().cloned());
        }
        if label.is_regular() {
            let name = paths::label_name(&self.eval.graph, label);
            for (pieces, code) in &outline.computed {
                if let Some(needed) = names::solve(pieces, &name) {
                    let mut code = code.clone();
                    code.assumptions += 1;
                    code.needed.extend(needed);
                    code.is_also_active = false;
                    found.push(code);
                }
            }
        }

        self.eval
            .graph
            .count_visits(outline.computed.len() + found.len());
        self.eval.step(ROOT, ExprId::NONE)?;
        Ok(found)
    }

    /// Works out what some pieces of inactive code would together add to one node.
    pub(super) fn outline_of(&mut self, code: &[InactiveCode]) -> Run<InactiveOutline> {
        let mut builder = OutlineBuilder::default();
        for piece in code {
            builder.followed.clear();
            self.add_code(&mut builder, piece, Label::NONE)?;
        }
        Ok(builder.outline)
    }

    /// Adds what `code` would declare to an outline. `holder` is the label of the field that has
    /// the code as its value, or `Label::NONE` if that is not known.
    fn add_code(&mut self, to: &mut OutlineBuilder, code: &InactiveCode, holder: Label) -> Run<()> {
        self.nested(|search| match code.expr.term() {
            Term::Expr => search.add_expression(to, code, holder),
            Term::File(literal) => search.add_struct(to, code, literal, holder),
            Term::Datum(_) => match search.eval.graph.datum_of(code.expr).cloned() {
                Some(Datum::Node(target)) => search.add_target(to, code, target),
                _ => Ok(()),
            },
        })
    }

    /// Adds a source expression to an outline, through its operands and references. Code whose
    /// result cannot be foreseen is listed as opaque.
    fn add_expression(
        &mut self,
        to: &mut OutlineBuilder,
        code: &InactiveCode,
        holder: Label,
    ) -> Run<()> {
        let program = Arc::clone(&self.program);
        let parts: Vec<ExprId> = match program.code.expr(code.expr) {
            Expr::Struct(literal) => return self.add_struct(to, code, StructId(literal), holder),
            Expr::List(list) => return self.add_list(to, code, ListId(list)),
            Expr::Unify(operands) | Expr::Disjunction(operands) => {
                program.code.operand_ids(operands).collect()
            }
            Expr::Open(inner) => vec![inner],
            Expr::Call(operands) => match program.code.expr(program.code.callee(operands)) {
                Expr::Core(Core::Close | Core::CloseAll) => {
                    program.code.operand_ids(operands).skip(1).collect()
                }
                _ => {
                    to.outline.opaque.push(code.clone());
                    Vec::new()
                }
            },
            _ if program.code.is_reference(code.expr) => {
                match self.eval.probe_reference(code.expr, code.env)?.result {
                    Some(Target::Node(target, _)) => self.add_target(to, code, target)?,
                    _ => to.outline.opaque.push(code.clone()),
                }
                Vec::new()
            }
            _ => Vec::new(),
        };

        let is_choice = matches!(program.code.expr(code.expr), Expr::Disjunction(_));
        for part in parts {
            let mut part = code.part(part, code.env);
            part.is_conditional |= is_choice;
            self.add_code(to, &part, holder)?;
        }
        Ok(())
    }

    /// Adds the conjuncts of the node that `code` refers to, unless they have been added already.
    fn add_target(
        &mut self,
        to: &mut OutlineBuilder,
        code: &InactiveCode,
        target: Node,
    ) -> Run<()> {
        let target = self.eval.graph.deref(target);
        if !to.followed.insert(target) {
            return Ok(());
        }
        if target == self.unknown || self.eval.graph.has(target, Flags::UNKNOWN) {
            to.outline.opaque.push(code.clone());
        }

        let label = self.eval.graph.node(target).label;
        for conjunct in self.eval.graph.node(target).conjuncts.clone() {
            self.add_code(to, &code.part(conjunct.expr, conjunct.env), label)?;
        }
        Ok(())
    }

    /// Adds the declarations of a struct literal to an outline. A literal with `@host` is listed as
    /// hosted instead.
    fn add_struct(
        &mut self,
        to: &mut OutlineBuilder,
        code: &InactiveCode,
        literal: StructId,
        holder: Label,
    ) -> Run<()> {
        let program = Arc::clone(&self.program);
        let Some(structure) = program.code.struct_literal(literal) else {
            return Ok(());
        };
        if let Some(kind) = structure.host {
            to.outline.hosted.push(HostedCode {
                kind,
                type_label: holder,
                code: code.clone(),
            });
            return Ok(());
        }
        // Generated code, such as that for a bundle of manifests, takes its names from its inputs.
        if structure.deferred && !self.is_written(structure.span) {
            to.outline.opaque.push(code.clone());
        }

        // References to the struct's own fields find them in a node that has only this literal.
        let scope = self.eval.inline_node(code.expr, code.env, self.unknown);
        self.eval.graph.set(scope, Flags::TEMPLATE);
        let frame = self.eval.graph.alias_frame(code.env, scope, Label::NONE);

        self.eval.graph.count_visits(structure.declarations.len());
        for declared in &structure.declarations {
            self.add_declaration(to, &code.part(code.expr, frame), declared)?;
        }
        Ok(())
    }

    /// Adds one declaration of a struct literal to an outline. `code` has the frame of that
    /// literal.
    fn add_declaration(
        &mut self,
        to: &mut OutlineBuilder,
        code: &InactiveCode,
        declared: &Declared,
    ) -> Run<()> {
        match declared {
            Declared::Field(field) => {
                let value = self.code_of_slot(code, field.slot, field.label);
                to.outline.add_field(field.label, field.presence, value);
            }
            Declared::Dynamic {
                label,
                presence,
                slot,
                ..
            } => {
                let pieces = self.pieces_of(*label, code.env)?;
                if let [LabelPiece::Text(name)] = pieces.as_slice() {
                    let label = self.eval.graph.scalars.texts.regular(name);
                    let mut value = self.code_of_slot(code, *slot, label);

                    // The iterations that have run compute other names than this one.
                    value.is_also_active = false;
                    to.outline.add_field(label, *presence, value);
                } else {
                    let value = self.code_of_slot(code, *slot, Label::NONE);
                    to.outline.computed.push((pieces, value));
                }
            }
            Declared::Pattern { slot, .. } => {
                let value = self.code_of_slot(code, *slot, Label::NONE);
                to.outline.constraints.push((None, value));
            }
            Declared::Embedding(value) => {
                self.add_code(to, &code.part(*value, code.env), Label::NONE)?;
            }
            Declared::Comprehension(id) => {
                for body in self.possible_bodies(code, ComprehensionId(*id))? {
                    self.add_code(to, &body, Label::NONE)?;
                }
            }
        }
        Ok(())
    }

    /// Adds the elements of a list literal to an outline. Those after a comprehension have no known
    /// index.
    fn add_list(&mut self, to: &mut OutlineBuilder, code: &InactiveCode, list: ListId) -> Run<()> {
        let program = Arc::clone(&self.program);
        let mut has_fixed_positions = true;
        for (index, element) in program.code.list(list).into_iter().flatten().enumerate() {
            match element {
                Element::Value(slot) if has_fixed_positions => {
                    let label = Label::index(index);
                    let value = self.code_of_slot(code, *slot, label);
                    to.outline.add_field(label, Presence::Member, value);
                }
                Element::Value(slot) => {
                    let value = self.code_of_slot(code, *slot, Label::NONE);
                    to.outline.elements.push(value);
                }
                Element::Comprehension(id) => {
                    has_fixed_positions = false;
                    let bodies = self.possible_bodies(code, ComprehensionId(*id))?;
                    to.outline.elements.extend(bodies);
                }
                Element::Rest(rest) => {
                    let constraint = rest.map(|rest| (None, code.part(rest, code.env)));
                    to.outline.constraints.extend(constraint);
                }
            }
        }
        Ok(())
    }

    /// The body and the `else` of a comprehension in inactive code.
    fn possible_bodies(
        &mut self,
        code: &InactiveCode,
        id: ComprehensionId,
    ) -> Run<Vec<InactiveCode>> {
        let program = Arc::clone(&self.program);
        let Some(comprehension) = program.code.comprehension(id) else {
            return Ok(Vec::new());
        };

        let body = code.part(comprehension.value, code.env);
        let mut bodies = self.pass_clauses(&comprehension.clauses, body)?;
        bodies.extend(
            comprehension
                .fallback
                .map(|fallback| code.part(fallback, code.env)),
        );
        for body in &mut bodies {
            body.is_conditional = true;
        }
        Ok(bodies)
    }

    /// Puts the body of a comprehension into the frames of its remaining clauses. A loop gets one
    /// unknown iteration, after those that its source is known to have.
    pub(super) fn pass_clauses(
        &mut self,
        clauses: &[LoweredClause],
        body: InactiveCode,
    ) -> Run<Vec<InactiveCode>> {
        let mut bodies = vec![body];
        for clause in clauses {
            for mut body in std::mem::take(&mut bodies) {
                if matches!(clause, LoweredClause::For { .. }) && body.assumptions == 0 {
                    let known = self.eval.probe_clause(self.unknown, *clause, body.env)?;
                    let room = KNOWN_ITERATIONS.saturating_sub(bodies.len());
                    let frames = known.into_iter().flatten().take(room);
                    bodies.extend(frames.map(|frame| body.part(body.expr, frame)));
                }
                self.pass_clause(*clause, &mut body);
                bodies.push(body);
            }
        }
        Ok(bodies)
    }

    /// Puts the body of a comprehension into the frame of one clause, without running the clause.
    pub(super) fn pass_clause(&mut self, clause: LoweredClause, body: &mut InactiveCode) {
        match clause {
            LoweredClause::For { .. } => {
                body.env = self.unknown_binding(body.env);
                body.assumptions += 1;
            }
            LoweredClause::Let(value) | LoweredClause::TryLet(value) => {
                let bound = self.eval.inline_node(value, body.env, self.unknown);
                body.env = self.eval.graph.alias_frame(body.env, bound, Label::NONE);
            }
            LoweredClause::If(_) | LoweredClause::Try(_) => {}
        }
    }

    /// The value of a field or element of `code`, as inactive code.
    fn code_of_slot(&mut self, code: &InactiveCode, slot: Slot, label: Label) -> InactiveCode {
        let env = self.env_of_slot(slot, code.env, label);
        code.part(slot.value, env)
    }

    /// The frame in which the value of a field is evaluated. It differs if the field has an alias.
    pub(super) fn env_of_slot(&mut self, slot: Slot, env: FrameId, label: Label) -> FrameId {
        if slot.framed {
            self.eval.graph.alias_frame(env, self.unknown, label)
        } else {
            env
        }
    }

    /// A computed label, as far as it is known. Adjacent texts are joined.
    fn pieces_of(&mut self, label: ExprId, env: FrameId) -> Run<Vec<LabelPiece>> {
        let mut pieces = Vec::new();
        for expr in self.parts_of_label(label) {
            let text = match self.eval.probe_expression(expr, env)?.result {
                Some(Operand::Scalar(scalar)) => self.text_in_name(scalar),
                _ => {
                    pieces.push(LabelPiece::Unknown(expr, env));
                    continue;
                }
            };
            match pieces.last_mut() {
                Some(LabelPiece::Text(earlier)) => earlier.push_str(&text),
                _ if text.is_empty() => {}
                _ => pieces.push(LabelPiece::Text(text)),
            }
        }
        Ok(pieces)
    }

    pub(super) fn parts_of_label(&self, label: ExprId) -> Vec<ExprId> {
        match self.program.code.expr(label) {
            Expr::Interpolation { pieces, .. } => self.program.code.operand_ids(pieces).collect(),
            _ => vec![label],
        }
    }

    /// A scalar as an interpolation writes it.
    pub(super) fn text_in_name(&self, scalar: Scalar) -> String {
        let scalars = &self.eval.graph.scalars;
        match scalar {
            Scalar::Text(text) => scalars.texts.get(text).to_string(),
            other => scalars.display(other),
        }
    }
}

impl InactiveOutline {
    fn add_field(&mut self, label: Label, presence: Presence, value: InactiveCode) {
        if presence == Presence::Member {
            self.named.entry(label).or_default().push(value);
        } else {
            self.constraints.push((Some(label), value));
        }
    }
}

/// The code in an outline that would apply to the field `label` if other code declared the field.
pub(super) fn code_constraining(outline: &InactiveOutline, label: Label) -> Vec<InactiveCode> {
    let is_data = label.is_regular() || label.is_index();
    outline
        .constraints
        .iter()
        .filter(|(own, _)| own.map_or(is_data, |own| own == label))
        .map(|(_, code)| code.clone())
        .collect()
}

//! Resolves references, selectors and indices to nodes.

use super::evaluator::Evaluator;
use crate::check::Seen;
use crate::graph::{
    BottomId, Conjunct, ErrorCode, Flags, FrameId, NO_NODE, Operand, Phase, Reason, Run, Scalar,
    Stop, Target, Wait, versions,
};
use crate::hosting::attributes;
use crate::intern::Label;
use crate::program::{Expr, ExprId, Imported, LetId, PackageId, Presence};
use crate::rules::conflicting_defaults::why_not_concrete;
use crate::rules::{cycles, errors, unknowns};
use crate::schedule::pending;
use crate::{Kinds, Node};

impl Evaluator {
    /// Resolves an expression. One that is not a reference gets an inline node. Inside a fork, the
    /// forked node resolves to that fork.
    pub(crate) fn resolve(&mut self, expr: ExprId, env: FrameId, at: Node) -> Run<Target> {
        Ok(match self.resolve_any(expr, env, at)? {
            Target::Node(node, definition) => {
                Target::Node(versions::own_version(&self.graph, node, at), definition)
            }
            unknown @ Target::Unknown(..) => {
                self.tracer.read_possible_absence();
                unknown
            }
            other => other,
        })
    }

    /// Like [`Self::resolve`], but without regard to the fork that `at` is in.
    fn resolve_any(&mut self, expr: ExprId, env: FrameId, at: Node) -> Run<Target> {
        self.step(at, expr)?;
        match self.program.code.expr(expr) {
            Expr::Field { up, label } => {
                let node = self.graph.frame(self.graph.frame_up(env, up)).node;
                let node = self.graph.deref(node);
                if let Some(arc) = self.graph.find_arc(node, label)
                    && self.graph.node(arc).presence == Presence::Member
                {
                    self.tracer.read_owner(&self.graph, arc);
                    return Ok(Target::Node(arc, label.is_definition()));
                }
                self.select(node, label, expr, at)
            }

            Expr::This { up } => Ok(Target::Node(
                self.graph.frame(self.graph.frame_up(env, up)).node,
                false,
            )),
            Expr::FrameLabel { up } => Ok(match self.graph.frame_label(env, up) {
                Some(scalar) => Target::Scalar(scalar),
                None => Target::Unknown(Kinds::STRING, None),
            }),

            Expr::Let { up, id } => {
                let frame = self.graph.frame_up(env, up);
                let binding = self.let_node(LetId(id), frame);
                self.log.note_let(self.reading.node, binding);
                Ok(Target::Node(binding, false))
            }

            Expr::Import(index) => match self.program.code.imports.get(index as usize) {
                Some(Imported::Package(package)) => Ok(Target::Node(
                    self.graph.package_root(PackageId(*package)),
                    false,
                )),
                _ => Ok(Target::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    at,
                    Reason::Compile,
                    expr,
                ))),
            },

            Expr::Select { base, label } => {
                let (node, definition) = match self.resolve_base(base, env, at)? {
                    Target::Node(node, definition) => (node, definition),
                    Target::Unknown(kinds, declared) => {
                        return Ok(unknowns::select_unknown(
                            &mut self.graph,
                            &self.tracer,
                            kinds,
                            declared,
                            label,
                            expr,
                            at,
                        ));
                    }
                    Target::Bottom(bottom) => return Ok(Target::Bottom(bottom)),
                    Target::Scalar(_) => {
                        return Ok(Target::Bottom(self.bottom_at(
                            ErrorCode::Eval,
                            at,
                            Reason::Undefined(label, NO_NODE),
                            expr,
                        )));
                    }
                };
                match self.select(node, label, expr, at)? {
                    Target::Node(node, other) => Ok(Target::Node(node, other || definition)),
                    other => Ok(other),
                }
            }

            Expr::Index { base, index } => self.resolve_index(expr, base, index, env, at),
            Expr::Try(inner) => self.resolve_tried(inner, env, at),
            _ => Ok(Target::Node(self.inline_node(expr, env, at), false)),
        }
    }

    /// Resolves `base[index]`. `expr` is the whole expression, and `at` is the node that needs it.
    fn resolve_index(
        &mut self,
        expr: ExprId,
        base: ExprId,
        index: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Target> {
        // Both parts are evaluated even if the base has to wait, so that both raise their
        // questions.
        let base = self.resolve_base(base, env, at);
        let index = self.eval(index, env, at);
        let base = base?;
        match base {
            Target::Node(..) | Target::Unknown(..) => {}
            Target::Bottom(_) => return Ok(base),
            Target::Scalar(_) => {
                let reason = Reason::Text("invalid operand: a scalar cannot be indexed".into());
                return Ok(Target::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    at,
                    reason,
                    expr,
                )));
            }
        }

        let label = match index? {
            Operand::Scalar(Scalar::Text(text)) => Label::regular(text),
            Operand::Scalar(Scalar::Int(index))
                if (0..i64::from(u32::MAX >> 3)).contains(&index) =>
            {
                Label::index(index as usize)
            }
            Operand::Unknown(index) => return self.index_by_unknown(base, index, expr, at),
            Operand::Bottom(bottom) => return Ok(Target::Bottom(bottom)),
            Operand::Node(node) => {
                let kinds = self.graph.node(node).kinds;
                // An index that may become a string or number is incomplete, except that a settled
                // `_` is a final error.
                let open = self.graph.is_incomplete(node)
                    && kinds.intersects(Kinds::NUMBER | Kinds::STRING)
                    && (kinds != Kinds::TOP || self.graph.node(node).phase != Phase::Settled);
                let code = if open {
                    ErrorCode::Incomplete
                } else {
                    ErrorCode::Eval
                };
                return Ok(Target::Bottom(self.bottom_at(
                    code,
                    at,
                    why_not_concrete(&self.graph, node, kinds),
                    expr,
                )));
            }
            Operand::Scalar(index) => {
                let text = "invalid index: it must be a string or a non-negative integer".into();
                // An integer has the right type, and is only out of range.
                let reason = match index {
                    Scalar::Int(_) => Reason::Uncomputable(text),
                    _ => Reason::Text(text),
                };
                return Ok(Target::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    at,
                    reason,
                    expr,
                )));
            }
        };

        let (node, definition) = match base {
            Target::Node(node, definition) => (node, definition),
            Target::Unknown(kinds, declared) => {
                return Ok(unknowns::select_unknown(
                    &mut self.graph,
                    &self.tracer,
                    kinds,
                    declared,
                    label,
                    expr,
                    at,
                ));
            }
            other => return Ok(other),
        };

        if label.is_index() {
            self.ensure(node)?;
            let node = self.graph.deref(node);
            let kinds = self.graph.node(node).kinds;
            if !kinds.intersects(Kinds::LIST)
                && !self.graph.is_undecided(node)
                && !self.graph.has(node, Flags::UNKNOWN)
            {
                if kinds != Kinds::NONE && !kinds.intersects(Kinds::STRUCT) {
                    return Ok(Target::Bottom(self.without_fields(kinds, expr, at)));
                }
                let reason =
                    Reason::Text("invalid index: a struct must be indexed with a string".into());
                return Ok(Target::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    at,
                    reason,
                    expr,
                )));
            }
            // Which element this is depends on whatever produced the earlier ones.
            self.tracer.read(&self.graph, node);
        }

        match self.select(node, label, expr, at)? {
            Target::Node(node, other) => Ok(Target::Node(node, other || definition)),
            other => Ok(other),
        }
    }

    /// Resolves the operand of a selector or index. A hosted field resolves to the node with its
    /// answer.
    fn resolve_base(&mut self, expr: ExprId, env: FrameId, at: Node) -> Run<Target> {
        match self.resolve(expr, env, at)? {
            Target::Node(node, definition) => {
                let node = self.answered(node)?.unwrap_or(node);
                Ok(Target::Node(node, definition))
            }
            other => Ok(other),
        }
    }

    /// The inline node of an operand that is not a reference, cached by expression and frame.
    ///
    /// The node is not evaluated here, and is none of the fields of its parent `at`. A task that
    /// had to wait runs again from its start, and must find the same node to make progress. An
    /// operand that nests within itself too often comes back with a structural cycle.
    pub(crate) fn inline_node(&mut self, expr: ExprId, env: FrameId, at: Node) -> Node {
        let fork = versions::fork_around(&self.graph, expr, env, at);
        if let Some(node) = self.memo.inline.get(&(expr, env, fork)) {
            return *node;
        }

        let node = self.graph.new_node(at, Label::NONE, Presence::Member);
        self.graph.set(
            node,
            Flags::FORCE_SEALED | Flags::INLINE | Flags::UNROOTED | Flags::BINDING,
        );
        if !self.graph.has(at, Flags::TEMPLATE) {
            self.graph.clear(node, Flags::TEMPLATE);
        }

        let info = cycles::inherited_info(&mut self.graph, &self.schedule);
        self.bind(node, Conjunct { expr, env, info });
        self.memo.inline.insert((expr, env, fork), node);
        self.log.note_operand(self.reading.node, node);
        if cycles::recurs(&self.graph, node) {
            self.graph.node_mut(node).conjuncts.clear();
            errors::fail_structural(&mut self.graph, &self.tracer, node, expr);
        }
        node
    }

    /// The node of a `let` in a frame. It is created on first use.
    fn let_node(&mut self, id: LetId, frame: FrameId) -> Node {
        if let Some(node) = self.memo.lets.get(&(id, frame)) {
            return *node;
        }

        let parent = self.graph.frame(frame).node;
        let node = self.graph.new_node(parent, Label::NONE, Presence::Member);
        self.graph.set(node, Flags::FORCE_SEALED | Flags::BINDING);
        if !self.graph.has(parent, Flags::TEMPLATE) {
            self.graph.clear(node, Flags::TEMPLATE);
        }

        let value = self
            .program
            .code
            .binding(id)
            .map_or(ExprId::NONE, |lowered| lowered.value);
        let info = cycles::inherited_info(&mut self.graph, &self.schedule);
        self.bind(
            node,
            Conjunct {
                expr: value,
                env: frame,
                info,
            },
        );
        self.memo.lets.insert((id, frame), node);
        node
    }

    /// Resolves `node.label` for the reader `at`. `expr` gives the position of errors.
    ///
    /// An existing field is returned without being evaluated. The selection waits if the struct may
    /// still choose another variant, or if the field is missing and may still be added. The flag in
    /// `Target::Node` says whether `label` is a definition.
    fn select(&mut self, node: Node, label: Label, expr: ExprId, at: Node) -> Run<Target> {
        let mut node = self.graph.deref(node);
        let mut found = None;

        // A field that exists can often be selected before its struct has settled.
        if self.graph.node(node).phase != Phase::Settled {
            match self.untimed(|eval| eval.ensure_arcs(node)) {
                Ok(()) => {}
                Err(Stop::Wait(wait)) => {
                    let now = self.graph.deref(node);
                    found = self
                        .graph
                        .find_arc(now, label)
                        .filter(|arc| self.graph.node(*arc).presence == Presence::Member);
                    let choosing = self.graph.is_choosing(now) && !self.is_deciding(now, at);
                    if found.is_none()
                        && self.graph.node(now).scalar.is_some()
                        && label.is_regular()
                    {
                        // A scalar has no fields, whatever else of it is not known yet.
                        return Ok(Target::Bottom(self.without_fields(
                            self.graph.node(now).kinds,
                            expr,
                            at,
                        )));
                    }

                    match found {
                        Some(_) if self.awaits_reference(now) => return Err(Stop::Wait(wait)),
                        Some(_) if choosing => return Err(Stop::Wait(Wait::Field(now, label))),
                        Some(_) => {}
                        None if self.graph.has_structure(now)
                            || choosing
                            || self.schedule.stays_absent(&self.graph, now, label) =>
                        {
                            return self.select_missing(now, label, expr, at);
                        }
                        None => return Err(Stop::Wait(wait)),
                    }
                }
                Err(stop) => return Err(stop),
            }
            node = self.graph.deref(node);
        }

        self.read_clock(node, |clocks, graph, node| clocks.selectable(graph, node));
        if let Some(original) = cycles::aliased_ancestor(&self.graph, node) {
            return self.select(original, label, expr, at);
        }
        if found.is_none() && self.graph.has_disjuncts(node) {
            self.tracer.read_marks_of_whole(&mut self.graph, node);
            return self.select_decided(node, label, expr, at);
        }

        if found.is_none() {
            found = self
                .graph
                .find_arc(node, label)
                .filter(|arc| self.graph.node(*arc).presence == Presence::Member);
        }

        if let Some(arc) = found {
            self.read_presence(arc);
            if let Some(bottom) = self.error_of_selection(node, arc, at) {
                return Ok(Target::Bottom(bottom));
            }
            self.check_selection_later(node, arc, at);
            self.tracer.read_source_of_part(&self.graph, node, arc);
            self.tracer.read_owner(&self.graph, arc);
            self.tracer.read_marks_of_whole(&mut self.graph, node);
            return Ok(Target::Node(arc, label.is_definition()));
        }
        self.select_missing(node, label, expr, at)
    }

    /// Whether a reader runs for the sake of a node's choice, and so cannot wait for it.
    fn is_deciding(&self, node: Node, reader: Node) -> bool {
        let has_forks = self
            .graph
            .state(node)
            .is_some_and(|own| own.forks.is_some());
        self.graph.has(node, Flags::ON_STACK)
            && (has_forks || self.graph.is_at_or_below(reader, node))
    }

    /// Selects a field that a node lacks so far. Waits while something can still add it.
    fn select_missing(&mut self, node: Node, label: Label, expr: ExprId, at: Node) -> Run<Target> {
        let wait = Wait::Field(node, label);
        let is_unknown = self.graph.has(node, Flags::UNKNOWN) && self.is_evaluated(node);
        if !is_unknown && !self.schedule.stays_absent(&self.graph, node, label) {
            if !self.schedule.assumptions.accepts(&self.graph, wait) {
                return Err(Stop::Wait(wait));
            }
            self.schedule.assumptions.absent.insert((node, label));
        }
        self.result_for_absent_field(node, label, expr, at)
    }

    /// Selects from the default of a disjunction. Without a default the result is incomplete, even
    /// if all branches have the field.
    fn select_decided(&mut self, node: Node, label: Label, expr: ExprId, at: Node) -> Run<Target> {
        match (self.graph.default_node(node), self.graph.default_of(node)) {
            (Some(default), _) if default != node => self.select(default, label, expr, at),
            (_, Some(default)) => {
                let kinds = self.graph.kinds_of_disjunct(default);
                // As in `cue`, this is an error even in a template, whose instances may choose
                // another branch.
                if label.is_regular() && !kinds.intersects(Kinds::STRUCT | Kinds::LIST) {
                    return Ok(Target::Bottom(self.without_fields(kinds, expr, at)));
                }
                self.result_for_absent_field(node, label, expr, at)
            }
            _ => {
                let kinds = self.graph.node(node).kinds;
                Ok(Target::Bottom(self.bottom_at(
                    ErrorCode::Incomplete,
                    at,
                    Reason::NotConcrete(kinds),
                    expr,
                )))
            }
        }
    }

    /// The result of selecting a field that a node does not have: an error, an unknown if an answer
    /// may add the field, or the stand-in for an unset attribute.
    ///
    /// Call this only once the field is known or assumed to stay absent; the read is recorded so
    /// that `crate::check` can verify that. The error is final only if no further unification could
    /// add the field, as in a closed struct, and is incomplete otherwise.
    fn result_for_absent_field(
        &mut self,
        node: Node,
        label: Label,
        expr: ExprId,
        at: Node,
    ) -> Run<Target> {
        self.record(node, Seen::Absent(label));
        self.read_clock(node, |clocks, graph, node| {
            clocks.absent(graph, node, label)
        });

        let data = self.graph.node(node);
        if data.bottom != BottomId::NONE {
            let bottom = data.bottom;
            if pending::may_change(&self.graph, bottom) {
                return Ok(Target::Bottom(bottom));
            }
            let code = self.graph.code_of(bottom);
            // The error of a node applies to its fields.
            return Ok(Target::Bottom(if code == ErrorCode::Cycle {
                self.bottom_at(code, at, Reason::Undefined(label, node), expr)
            } else {
                bottom
            }));
        }

        // In a cycle, a task of the node may still add the field.
        let has_length = self
            .graph
            .state(node)
            .and_then(|state| state.list.as_ref())
            .is_some_and(|list| list.length.is_some());
        let has_no_room = if label.is_index() {
            has_length
        } else {
            label.is_regular() && !data.kinds.intersects(Kinds::STRUCT)
        };
        let is_circular = self.graph.has(node, Flags::FROZEN) || node == at && self.reading.is_test;
        if !has_no_room
            && let Some(code) = pending::may_gain(&self.graph, node, label)
            && (code == ErrorCode::Cycle || is_circular)
            && !self.is_unknown_member(node, label)
        {
            return Ok(Target::Bottom(self.bottom_at(
                code,
                at,
                Reason::MayChange(label, node),
                expr,
            )));
        }

        if self.is_unknown_member(node, label) {
            self.tracer.read(&self.graph, node);
            let kinds = self.graph.node(node).kinds;
            let declared = attributes::declared_type(&self.graph, &self.tracer, node);
            return Ok(unknowns::select_unknown(
                &mut self.graph,
                &self.tracer,
                kinds,
                declared,
                label,
                expr,
                at,
            ));
        }

        // The field may be declared as required or optional, without being set.
        let data = self.graph.node(node);
        let is_list = data.kinds == Kinds::LIST;
        let scalar = data.scalar.is_some() || !data.kinds.intersects(Kinds::STRUCT | Kinds::LIST);
        if self
            .graph
            .find_arc(node, label)
            .is_some_and(|arc| self.graph.node(arc).presence == Presence::Required)
        {
            let reason = Reason::RequiredMissing(label);
            let error = self.bottom_at(ErrorCode::Incomplete, at, reason, expr);
            self.note_absent(node, expr, error);
            return Ok(Target::Bottom(error));
        }
        if self.graph.declares_constraint(node, label) {
            if let Some(stand_in) = self.stand_in(node, label, at)? {
                self.tracer.read_owner(&self.graph, stand_in);
                self.tracer.read_marks_of_whole(&mut self.graph, node);
                return Ok(Target::Node(stand_in, false));
            }
            return Ok(Target::Bottom(self.bottom_at(
                ErrorCode::Incomplete,
                at,
                Reason::OptionalReference(label),
                expr,
            )));
        }

        self.note_read(node);
        if scalar && label.is_regular() {
            return Ok(Target::Bottom(self.without_fields(
                self.graph.node(node).kinds,
                expr,
                at,
            )));
        }

        // Hidden fields and definitions may be added to any value. As in `cue`, an operand does not
        // count as closed.
        let is_closed = |eval: &mut Self| {
            !eval.graph.has(node, Flags::INLINE) && eval.is_closed_to(node, label)
        };
        let is_final = if label.is_index() {
            scalar || is_list && has_length
        } else {
            label.is_regular() && (is_list || is_closed(self))
        };
        // A branch of an undecided disjunction may still declare the field.
        let code = if is_final && !self.graph.is_choosing(node) {
            ErrorCode::Eval
        } else {
            ErrorCode::Incomplete
        };
        let error = self.bottom_at(code, at, Reason::Undefined(label, node), expr);
        self.note_absent(node, expr, error);
        Ok(Target::Bottom(error))
    }

    /// The error of a selection from something that has no fields.
    fn without_fields(&mut self, kinds: Kinds, expr: ExprId, at: Node) -> BottomId {
        let operand = match self.program.code.expr(expr) {
            Expr::Select { base, .. } | Expr::Index { base, .. } => {
                format!(" {}", self.report().expr_text(base, kinds))
            }
            _ => String::new(),
        };
        self.bottom_at(
            ErrorCode::Eval,
            at,
            Reason::Text(format!(
                "invalid operand{operand} (found {kinds}, want list or struct)"
            )),
            expr,
        )
    }

    /// Resolves `base[index]` where the index is an unknown of the kinds `index`. The result is
    /// unknown, unless no index of those kinds suits the base.
    fn index_by_unknown(
        &mut self,
        base: Target,
        index: Kinds,
        expr: ExprId,
        at: Node,
    ) -> Run<Target> {
        let kinds = match base {
            Target::Node(node, _) => match self.try_settle(node) {
                Err(Stop::Limit) => return Err(Stop::Limit),
                Ok(()) | Err(Stop::Wait(_)) => self.graph.kinds(node),
            },
            Target::Unknown(kinds, _) => kinds,
            Target::Scalar(_) | Target::Bottom(_) => Kinds::TOP,
        };

        let (found, wanted) = match (
            kinds.intersects(Kinds::LIST),
            kinds.intersects(Kinds::STRUCT),
        ) {
            (true, true) => (index, Kinds::INT | Kinds::STRING),
            (true, false) => (index, Kinds::INT),
            (false, true) => (index, Kinds::STRING),
            (false, false) => (kinds, Kinds::LIST | Kinds::STRUCT),
        };
        Ok(if found.intersects(wanted) {
            Target::Unknown(Kinds::TOP, None)
        } else {
            Target::Bottom(unknowns::wrong_type(
                &mut self.graph,
                &self.tracer,
                found,
                wanted,
                expr,
                at,
            ))
        })
    }
}

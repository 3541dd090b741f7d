//! Finds and makes the fields of a node, and applies constraints to them.

use super::evaluator::Evaluator;
use crate::Node;
use crate::graph::timeline::TimelineSubject;
use crate::graph::{Conjunct, Flags, FrameId, InfoId, Phase, Run, StructInfo};
use crate::intern::Label;
use crate::program::{FieldDeclaration, Presence, Slot, StructId};
use crate::rules::{cycles, structs};

impl Evaluator {
    /// Adds the value and attributes of a field to its arc.
    fn add_field(
        &mut self,
        arc: Node,
        field: &FieldDeclaration,
        frame: FrameId,
        info: InfoId,
        parent: Node,
    ) -> Run<()> {
        self.note_declaration(arc, field, info);
        let info = if field.presence == Presence::Optional {
            cycles::optional_info(&mut self.graph, info)
        } else {
            info
        };
        self.add_slot(
            arc,
            field.slot,
            frame,
            info,
            parent,
            field.presence == Presence::Member,
        )?;
        if let Some(attributes) = &field.attributes {
            self.graph.add_attributes(arc, attributes);
        }
        Ok(())
    }

    /// Adds a field of a literal to a node.
    pub(crate) fn declare(
        &mut self,
        node: Node,
        field: &FieldDeclaration,
        frame: FrameId,
        info: InfoId,
    ) -> Run<()> {
        self.arc(node, field.label, field.presence, |eval, arc| {
            eval.add_field(arc, field, frame, info, node)
        })?;
        Ok(())
    }

    /// Adds the value of a field, pattern or element to an arc of `parent`. `declared` says whether
    /// the value comes from a field that is neither optional nor required.
    pub(super) fn add_slot(
        &mut self,
        arc: Node,
        slot: Slot,
        frame: FrameId,
        info: InfoId,
        parent: Node,
        declared: bool,
    ) -> Run<()> {
        let env = if slot.framed {
            self.graph
                .alias_frame(frame, arc, self.graph.node(arc).label)
        } else {
            frame
        };
        let info = self.child_info(
            info,
            arc,
            parent,
            self.graph.node(arc).presence == Presence::Member && declared,
        );
        self.add_conjunct(
            arc,
            Conjunct {
                expr: slot.value,
                env,
                info,
            },
        )
    }

    /// Finds or makes the arc of a label and calls `fill` on it. A new arc gets the constraints of
    /// optional fields before that, and those of patterns after.
    pub(crate) fn arc(
        &mut self,
        node: Node,
        label: Label,
        presence: Presence,
        fill: impl FnOnce(&mut Self, Node) -> Run<()>,
    ) -> Run<Node> {
        let (arc, is_new) =
            structs::insert_arc(&mut self.graph, &self.tracer, node, label, presence);
        let nodes = self.graph.node_count() as u32;
        self.in_context(
            |eval| {
                eval.graph
                    .timeline
                    .note_declaration(node, arc, is_new, nodes)
            },
            |eval| {
                if is_new && !label.is_index() && eval.graph.node(node).has_constraints {
                    eval.constrain_by_fields(node, arc)?;
                }
                eval.log.note_change(node, label);
                fill(eval, arc)
            },
        )?;

        if is_new {
            if self
                .graph
                .state(node)
                .is_some_and(|state| state.list.is_some() || !state.patterns.is_empty())
            {
                self.constrain_by_patterns(node, arc)?;
            }
            if self.graph.has(node, Flags::FINAL) && self.graph.node(node).phase == Phase::Settled {
                self.schedule.want_final(&mut self.graph, &self.tracer, arc);
            }
        }
        Ok(arc)
    }

    /// Applies optional and required fields to a new arc.
    fn constrain_by_fields(&mut self, node: Node, arc: Node) -> Run<()> {
        let is_wide = self.graph.is_wide(node);
        for at in 0..self.graph.node(node).structs.len() {
            let Some(literal) = self.graph.constraining_literal(node, is_wide, at) else {
                break;
            };
            self.constrain(node, arc, literal)?;
        }
        Ok(())
    }

    /// Applies patterns and `...T` to a new arc.
    fn constrain_by_patterns(&mut self, node: Node, arc: Node) -> Run<()> {
        let label = self.graph.node(arc).label;
        if label.is_index() {
            self.constrain_element(node, arc, label.id())?;
        } else if !label.is_regular() {
            return Ok(());
        }
        for at in 0..self
            .graph
            .state(node)
            .map_or(0, |state| state.patterns.len())
        {
            let Some(pattern) = self
                .graph
                .state(node)
                .and_then(|state| state.patterns.get(at))
                .cloned()
            else {
                break;
            };
            self.apply_pattern(node, &pattern, arc)?;
        }
        Ok(())
    }

    /// Applies the optional and required fields of a new literal to existing arcs.
    pub(super) fn constrain_existing(
        &mut self,
        node: Node,
        literal: StructId,
        frame: FrameId,
        info: InfoId,
    ) -> Run<()> {
        for at in 0..self.graph.node(node).arcs.len() {
            let Some(arc) = self.graph.node(node).arcs.get(at).copied() else {
                break;
            };
            self.constrain(
                node,
                arc,
                StructInfo {
                    literal,
                    frame,
                    info,
                },
            )?;
        }
        Ok(())
    }

    /// Applies the optional and required fields of a literal to one arc.
    fn constrain(
        &mut self,
        node: Node,
        arc: Node,
        StructInfo {
            literal,
            frame,
            info,
        }: StructInfo,
    ) -> Run<()> {
        let label = self.graph.node(arc).label;
        let Some(structure) = self.program.code.struct_literal(literal) else {
            return Ok(());
        };

        let from = structure
            .constraints
            .partition_point(|(other, _)| *other < label);
        let count = structure
            .constraints
            .iter()
            .skip(from)
            .take_while(|(other, _)| *other == label)
            .count();
        for at in from..from + count {
            if let Some(field) = self.program.code.constraint(literal, at).cloned() {
                self.in_context(
                    |eval| {
                        eval.constraint_context(node, TimelineSubject::Literal(frame, info), arc)
                    },
                    |eval| eval.add_field(arc, &field, frame, info, node),
                )?;
            }
        }
        Ok(())
    }
}

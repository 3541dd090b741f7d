//! Struct literals.

use std::sync::Arc;

use super::evaluator::Evaluator;
use crate::graph::timeline::TimelineSubject;
use crate::graph::{
    Conjunct, ConjunctInfo, Flags, FrameId, Graph, InfoId, Run, StructInfo, Task, state,
};
use crate::intern::Label;
use crate::program::{ComprehensionId, Declared, Expr, Presence, StructId};
use crate::rules::{closedness, embedding};
use crate::{Kinds, Node};

impl Evaluator {
    /// Unifies a struct literal: its fields become arcs.
    pub(super) fn unify_struct(
        &mut self,
        node: Node,
        literal: StructId,
        conjunct: Conjunct,
    ) -> Run<()> {
        let mut info = conjunct.info;
        if self.graph.has_literal(node, literal, conjunct.env) {
            // The literal is there already, but this may be another occurrence, for which the
            // fields need evidence.
            return self.repeat_evidence(node, literal, conjunct);
        }

        let program = Arc::clone(&self.program);
        let Some(structure) = program.code.struct_literal(literal) else {
            return Ok(());
        };
        if let Some(kind) = structure.host {
            info = self.unify_host(node, kind, info)?;
        }
        if structure.embeds || structure.grouped {
            info = embedding::literal_info(&mut self.graph, node, structure, info);
        }
        if structure.embeds {
            self.graph.set(node, Flags::EMBEDS);
        }

        closedness::require(&mut self.graph, node, info);
        let frame = self.graph.push_frame(conjunct.env, node, Label::NONE);
        self.graph.push_literal(node, literal, frame, info);
        if let Some(attributes) = &structure.attributes {
            state::push_lean(
                &mut self.graph.state_mut(node).attributes,
                Arc::clone(attributes),
            );
            if self.graph.has_attribute(attributes, "@templates()") {
                self.graph.set(node, Flags::TEMPLATE);
            }
        }

        // Optional fields and patterns do not force an embedded value to be a struct.
        let fields = structure
            .declarations
            .iter()
            .any(|declared| match declared {
                Declared::Field(field) => {
                    field.label.is_regular() && field.presence != Presence::Optional
                }
                Declared::Dynamic { presence, .. } => *presence != Presence::Optional,
                Declared::Pattern { .. } | Declared::Embedding(_) | Declared::Comprehension(_) => {
                    false
                }
            });
        if !structure.embeds || fields {
            self.unify_kinds(node, Kinds::STRUCT, conjunct.expr)?;
            self.graph.set(node, Flags::STRUCT);
        }

        if !structure.constraints.is_empty() {
            self.constrain_existing(node, literal, frame, info)?;
        }
        let arcs = &mut self.graph.node_mut(node).arcs;
        if arcs.is_empty() {
            arcs.reserve_exact(
                structure
                    .declarations
                    .len()
                    .saturating_sub(structure.constraints.len()),
            );
        }

        self.unify_declarations(node, literal, &structure.declarations, (frame, info))
    }

    /// Unifies a literal again for another occurrence, so that its fields have evidence there too.
    ///
    /// An occurrence is one use of a definition or one embedding, and a closed struct allows a
    /// field only if the field has a conjunct (its evidence) from an occurrence that the struct
    /// accepts. The literal's first frame is reused, so that its references and `let`s stay the
    /// same.
    fn repeat_evidence(&mut self, node: Node, literal: StructId, conjunct: Conjunct) -> Run<()> {
        let now = self.graph.timeline.now();
        // The literals of the node are scanned twice.
        self.graph
            .count_visits(2 * self.graph.node(node).structs.len());
        let ConjunctInfo {
            occurrence, within, ..
        } = self.graph.info(conjunct.info);
        let again = |other: &&StructInfo| {
            other.literal == literal && self.graph.frame(other.frame).up == conjunct.env
        };

        let structs = &self.graph.node(node).structs;
        let embeds = self
            .program
            .code
            .struct_literal(literal)
            .is_some_and(|literal| literal.embeds);
        let known = structs
            .iter()
            .filter(again)
            .any(|StructInfo { frame, info, .. }| {
                let own = self.graph.info(*info);
                // An embedding may have a default, so the enclosing branch matters.
                (own.occurrence == occurrence
                    || self
                        .graph
                        .occurrences
                        .is_literal_of(own.occurrence, occurrence))
                    && (own.within == within || !embeds)
                    && !self.graph.timeline.races(
                        node,
                        TimelineSubject::Literal(*frame, *info),
                        now,
                    )
            });

        let Some(StructInfo { frame, .. }) = structs.iter().find(again).copied() else {
            return Ok(());
        };
        if known {
            return Ok(());
        }

        let program = Arc::clone(&self.program);
        let Some(structure) = program.code.struct_literal(literal) else {
            return Ok(());
        };

        // From here on, this repeats the parts of `unify_struct` that depend on the occurrence.
        let mut info = conjunct.info;
        if let Some(kind) = structure.host {
            info = self.unify_host(node, kind, info)?;
        }
        if structure.embeds || structure.grouped {
            info = embedding::literal_info(&mut self.graph, node, structure, info);
        }
        closedness::require(&mut self.graph, node, info);
        self.graph.push_literal(node, literal, frame, info);
        self.constrain_existing(node, literal, frame, info)?;
        self.unify_declarations(node, literal, &structure.declarations, (frame, info))
    }

    /// Unifies the declarations of a literal. Optional fields create no arc.
    fn unify_declarations(
        &mut self,
        node: Node,
        literal: StructId,
        declarations: &[Declared],
        (frame, info): (FrameId, InfoId),
    ) -> Run<()> {
        for (index, declared) in declarations.iter().enumerate() {
            match declared {
                Declared::Field(field) if field.presence == Presence::Optional => {}
                Declared::Field(field) => self.declare(node, field, frame, info)?,
                other => self.unify_declared(node, literal, index as u32, other, (frame, info))?,
            }
        }
        Ok(())
    }

    /// Unifies a declaration other than a field with a fixed label.
    pub(crate) fn unify_declared(
        &mut self,
        node: Node,
        literal: StructId,
        index: u32,
        declared: &Declared,
        (frame, info): (FrameId, InfoId),
    ) -> Run<()> {
        match declared {
            Declared::Field(_) => {}
            Declared::Dynamic { .. } => {
                let info = conditional_info(&mut self.graph, info);
                self.graph.push_task(
                    node,
                    Task::Dynamic {
                        literal,
                        index,
                        env: frame,
                        info,
                    },
                );
            }

            Declared::Pattern { pattern, slot } => {
                self.unify_pattern(node, *pattern, *slot, frame, info)?
            }

            Declared::Embedding(value) => {
                let structure = self.program.code.struct_literal(literal);
                let embedded = if let Some(braces) = structure.filter(|structure| structure.braces)
                {
                    embedding::braced_info(&mut self.graph, node, braces, *value, info)
                } else {
                    let explicit = structure.is_some_and(|structure| structure.explicit_open);
                    let open = !explicit || matches!(self.program.code.expr(*value), Expr::Open(_));
                    embedding::embedded_info(&mut self.graph, info, open)
                };
                self.unify(
                    node,
                    Conjunct {
                        expr: *value,
                        env: frame,
                        info: embedded,
                    },
                )?;
            }

            Declared::Comprehension(id) => {
                let explicit = self
                    .program
                    .code
                    .struct_literal(literal)
                    .is_some_and(|structure| structure.explicit_open);
                let embedded = embedding::embedded_info(&mut self.graph, info, !explicit);
                let embedded = conditional_info(&mut self.graph, embedded);
                self.graph.push_task(
                    node,
                    Task::Comprehension {
                        id: ComprehensionId(*id),
                        env: frame,
                        info: embedded,
                    },
                );
            }
        }
        Ok(())
    }
}

/// The info for conjuncts that depend on sibling fields, such as those under a condition.
fn conditional_info(graph: &mut Graph, info: InfoId) -> InfoId {
    let data = graph.info(info);
    graph.push_info(ConjunctInfo {
        conditional: true,
        ..data
    })
}

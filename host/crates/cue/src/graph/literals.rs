//! The struct literals of a node. A comprehension can add thousands, so a *wide* node has an index
//! of them.

use super::conjunct::Conjunct;
use super::ids::{FrameId, InfoId, MAP_ENTRY};
use super::node::{NodeData, StructInfo};
use super::state;
use super::store::Graph;
use crate::Node;
use crate::intern::Label;
use crate::program::StructId;

/// The number of literals that makes a node wide.
const WIDE_FROM: usize = 32;

impl Graph {
    /// Whether a struct literal has already been unified with a node in the environment `env`.
    pub(crate) fn has_literal(&self, node: Node, literal: StructId, env: FrameId) -> bool {
        let structs = &self.node(node).structs;
        if structs.len() < WIDE_FROM {
            return structs
                .iter()
                .any(|other| other.literal == literal && self.frame(other.frame).up == env);
        }
        self.wide
            .get(&node)
            .is_some_and(|wide| wide.literals.contains(&(literal, env)))
    }

    /// Whether a node has a conjunct. A struct that is declared one field at a time has one for
    /// each field.
    pub(crate) fn has_conjunct(&mut self, node: Node, conjunct: Conjunct) -> bool {
        let conjuncts = self
            .nodes
            .get(node.0 as usize)
            .map_or(&[][..], |data| &data.conjuncts);
        if conjuncts.len() < WIDE_FROM {
            return conjuncts.contains(&conjunct);
        }

        // Bring the index up to date with the conjuncts that were added since the last call.
        let wide = self.wide.entry(node).or_default();
        let already_indexed = std::mem::replace(&mut wide.indexed, conjuncts.len());
        let new = conjuncts.get(already_indexed..).unwrap_or_default();
        wide.conjuncts.extend(new);
        let is_there = wide.conjuncts.contains(&conjunct);
        let bytes = new.len() * MAP_ENTRY;
        self.count_heap(bytes);
        is_there
    }

    /// Adds a struct literal to a node, with the frame that the literal has pushed. Keeps the index
    /// of a wide node up to date.
    pub(crate) fn push_literal(
        &mut self,
        node: Node,
        literal: StructId,
        frame: FrameId,
        info: InfoId,
    ) {
        self.timeline.note_literal(node, frame, info);
        let constrains = self
            .code()
            .struct_literal(literal)
            .is_some_and(|structure| !structure.constraints.is_empty());

        let NodeData {
            structs,
            has_constraints,
            ..
        } = self.node_mut(node);
        *has_constraints |= constrains;
        state::push_lean(
            structs,
            StructInfo {
                literal,
                frame,
                info,
            },
        );
        let count = structs.len();
        if count < WIDE_FROM {
            return;
        }

        // A node that has just become wide indexes all its literals. After that, only the new
        // literal is missing from the index.
        let mut wide = self.wide.remove(&node).unwrap_or_default();
        let first = if count == WIDE_FROM { 0 } else { count - 1 };
        for (at, StructInfo { literal, frame, .. }) in
            self.node(node).structs.iter().enumerate().skip(first)
        {
            wide.literals.insert((*literal, self.frame(*frame).up));
            if self
                .code()
                .struct_literal(*literal)
                .is_some_and(|structure| !structure.constraints.is_empty())
            {
                wide.constraining.push(at as u32);
            }
        }
        self.wide.insert(node, wide);
    }

    /// Whether the literals of a node are indexed.
    pub(crate) fn is_wide(&self, node: Node) -> bool {
        self.node(node).structs.len() >= WIDE_FROM
    }

    /// The literal of a node at `index`. If the node `is_wide`, only literals with optional or
    /// required fields are counted, so that a search for constraints skips the others.
    pub(crate) fn constraining_literal(
        &self,
        node: Node,
        is_wide: bool,
        index: usize,
    ) -> Option<StructInfo> {
        let at = if is_wide {
            *self.wide.get(&node)?.constraining.get(index)? as usize
        } else {
            index
        };
        self.node(node).structs.get(at).copied()
    }

    /// Whether some struct in the node declares a field of this label, as optional or required.
    pub(crate) fn declares_constraint(&self, node: Node, label: Label) -> bool {
        let is_wide = self.is_wide(node);
        (0..)
            .map_while(|at| self.constraining_literal(node, is_wide, at))
            .any(|StructInfo { literal, .. }| {
                self.code().struct_literal(literal).is_some_and(|literal| {
                    literal
                        .constraints
                        .binary_search_by_key(&label, |(other, _)| *other)
                        .is_ok()
                })
            })
    }
}

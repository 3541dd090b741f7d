//! Optional fields of a hosted node that its body does not set. The host may have a value for them
//! all the same: a default.
//!
//! A reference to one gets a *stand-in*: a node that is asked for like a computed field, but is no
//! member of its struct. Where the answer is null, the reference fails as it does for any optional
//! field. A test for the field (`!= _|_`, a branch of a disjunction, `try`) is about the body, and
//! asks nothing: it has the same result before and after the object exists.
//!
//! An optional field with `@view()` is never set and always there. Its own fields are asked for.

use super::evaluator::Evaluator;
use crate::Node;
use crate::graph::{Flags, Hosted, NO_NODE, Run, StructInfo};
use crate::hosting::owners;
use crate::intern::Label;
use crate::program::{Declared, ExprId, FieldDeclaration, Presence};

impl Evaluator {
    /// The stand-in for a field that `node` lacks, if a template declares it and `reader` may ask
    /// for it.
    ///
    /// A stand-in is a node for an optional field that a hosted node does not set. The host is
    /// asked for it, but it is no member of the struct. Except for a `@view()` field, a test for
    /// presence and the owner's own body get `None`, so that they give the same result before and
    /// after the object exists.
    pub(crate) fn stand_in(&mut self, node: Node, label: Label, reader: Node) -> Run<Option<Node>> {
        let Some((node, literal, field)) = self.declaration_of_unset(node, label) else {
            return Ok(None);
        };
        let owner = self.graph.deref(self.graph.info(literal.info).owner);
        let is_view = field
            .attributes
            .as_ref()
            .is_some_and(|attributes| self.graph.has_attribute(attributes, "@view()"));

        let has_no_object = self.graph.has(owner, Flags::TEMPLATE | Flags::BINDING)
            || owners::host_kind(&self.graph, owner) == Some("function");
        if has_no_object
            || !is_view
                && (self.is_testing(reader) || owners::is_inside(&self.graph, reader, owner))
        {
            return Ok(None);
        }

        if let Some(known) = self.memo.stand_ins.get(&(node, label)) {
            return Ok(Some(*known));
        }
        let stand_in = self.graph.new_node(node, label, Presence::Member);
        self.graph.set(
            stand_in,
            Flags::FORCE_SEALED | if is_view { Flags::VIEW } else { Flags::UNSET },
        );
        self.memo.stand_ins.insert((node, label), stand_in);
        self.add_slot(
            stand_in,
            field.slot,
            literal.frame,
            literal.info,
            node,
            true,
        )?;
        if let Some(attributes) = &field.attributes {
            self.graph.add_attributes(stand_in, attributes);
        }
        Ok(Some(stand_in))
    }

    /// A template's declaration of an optional field, and the struct that it belongs to: `node`, or
    /// the one that `node` is a copy of.
    fn declaration_of_unset(
        &self,
        node: Node,
        label: Label,
    ) -> Option<(Node, StructInfo, FieldDeclaration)> {
        let mut copied = None;
        for literal in self.graph.node(node).structs.iter().copied() {
            let info = self.graph.info(literal.info);
            if info.hosted == Hosted::No {
                continue;
            }
            let Some(structure) = self.program.code.struct_literal(literal.literal) else {
                continue;
            };

            let found = structure
                .constraints
                .binary_search_by_key(&label, |(other, _)| *other)
                .ok()
                .and_then(|at| structure.constraints.get(at));
            let Some(Declared::Field(field)) =
                found.and_then(|(_, index)| structure.declarations.get(*index as usize))
            else {
                continue;
            };
            if field.presence != Presence::Optional || !label.is_regular() {
                continue;
            }
            if owners::is_own(&self.graph, node, info.owner) {
                return Some((node, literal, field.clone()));
            }
            if copied.is_none() && info.via != NO_NODE {
                let original = self.graph.deref(info.via);
                copied = Some((original, literal.literal, info.owner, field));
            }
        }

        let (original, template, owner, field) = copied?;
        if !owners::is_own(&self.graph, original, owner) {
            return None;
        }
        let is_same = |other: &&StructInfo| {
            other.literal == template && self.graph.info(other.info).owner == owner
        };
        Some((
            original,
            *self.graph.node(original).structs.iter().find(is_same)?,
            field.clone(),
        ))
    }

    /// Whether the running task only finds out if a reference resolves.
    fn is_testing(&self, reader: Node) -> bool {
        self.reading.is_test
            || self.graph.has(reader, Flags::FORKED)
                && self.graph.info(self.schedule.running()).within != ExprId::NONE
    }

    /// Evaluates the operand of a test for presence.
    pub(super) fn testing<T>(&mut self, evaluate: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.reading.is_test, true);
        let result = evaluate(self);
        self.reading.is_test = outer;
        result
    }

    /// Whether a node is another name for a field that is not set, as `v` in `let v = pet.prefix`.
    pub(super) fn names_unset_field(&mut self, node: Node) -> Run<bool> {
        if !self.tracer.is_active() {
            return Ok(false);
        }
        self.try_settle(node)?;
        let origins = self
            .graph
            .state(self.graph.deref(node))
            .map_or(&[][..], |state| &state.origins);
        Ok(origins
            .iter()
            .any(|origin| self.graph.has(origin.target, Flags::UNSET)))
    }
}

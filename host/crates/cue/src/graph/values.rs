//! What is known of the value of a node.

use super::bottom::ErrorCode;
use super::disjuncts::Disjunct;
use super::flags::Flags;
use super::ids::{BottomId, NO_NODE};
use super::node::StructInfo;
use super::operand::Operand;
use super::store::Graph;
use crate::intern::Label;
use crate::program::Presence;
use crate::{Kinds, Node};

impl Graph {
    /// Whether a struct or list has reached the node, so that its arcs can be read before it
    /// settles.
    pub(crate) fn has_structure(&self, node: Node) -> bool {
        let data = self.node(node);
        !data.arcs.is_empty()
            || !data.structs.is_empty()
            || data
                .state
                .as_ref()
                .is_some_and(|state| state.list.is_some())
    }

    /// Whether a node has disjunctions that are not decided for good.
    pub(crate) fn is_choosing(&self, node: Node) -> bool {
        self.state(node)
            .is_some_and(|state| !state.disjunctions.is_empty())
    }

    /// Whether several branches of a disjunction are left.
    pub(crate) fn has_disjuncts(&self, node: Node) -> bool {
        self.state(node)
            .is_some_and(|state| !state.disjuncts.is_empty())
    }

    /// Whether several branches of a disjunction are left, and none is the default.
    pub(crate) fn is_undecided(&self, node: Node) -> bool {
        self.has_disjuncts(node) && self.default_of(node).is_none()
    }

    /// Whether a node is a struct or list for certain.
    pub(crate) fn is_composite(&self, node: Node) -> bool {
        let data = self.node(node);
        data.kinds.is_one()
            && data.kinds.intersects(Kinds::STRUCT | Kinds::LIST)
            && (!data.flags.contains(Flags::UNKNOWN) || !data.arcs.is_empty())
            && data
                .state
                .as_ref()
                .is_none_or(|state| state.disjuncts.is_empty())
            && !self.is_only_validated(node)
    }

    /// Whether only a validator restricts the node to a struct or list.
    pub(crate) fn is_only_validated(&self, node: Node) -> bool {
        let data = self.node(node);
        let Some(state) = data.state.as_ref() else {
            return false;
        };
        let constrains_fields = |StructInfo { literal, .. }: &StructInfo| {
            self.code()
                .struct_literal(*literal)
                .is_some_and(|literal| literal.patterns || !literal.constraints.is_empty())
        };
        let is_struct = || {
            data.flags.contains(Flags::STRUCT)
                || data.kinds == Kinds::STRUCT && data.structs.iter().any(constrains_fields)
        };
        !state.validators.is_empty() && state.list.is_none() && data.arcs.is_empty() && !is_struct()
    }

    /// Whether a node has no concrete value and no error, or has an error that more information
    /// could resolve.
    pub(crate) fn is_incomplete(&self, node: Node) -> bool {
        let node = self.deref(node);
        let data = self.node(node);
        data.bottom == BottomId::NONE
            && data.scalar.is_none()
            && !(data.kinds.is_one()
                && data.kinds.intersects(Kinds::STRUCT | Kinds::LIST)
                && !self.is_only_validated(node))
            || (data.bottom != BottomId::NONE && !self.code_of(data.bottom).is_final())
    }

    /// How many elements a list has.
    pub(crate) fn list_length(&self, node: Node) -> u32 {
        self.state(node)
            .and_then(|state| state.list.as_ref())
            .map_or(0, |list| list.known.max(list.length.unwrap_or(0)))
    }

    /// Whether a node is a list whose length no conjunct has fixed.
    pub(crate) fn is_open_list(&self, node: Node) -> bool {
        self.state(node)
            .and_then(|state| state.list.as_ref())
            .is_some_and(|list| list.length.is_none())
    }

    /// The default among the disjuncts of a node, if there is exactly one.
    pub(crate) fn default_of(&self, node: Node) -> Option<Disjunct> {
        let disjuncts = &self.state(node)?.disjuncts;
        let mut defaults = disjuncts.iter().filter(|(_, default)| *default);
        match (defaults.next(), defaults.next()) {
            (Some((only, _)), None) => Some(*only),
            _ => None,
        }
    }

    /// The default of a node, if that is a fork rather than a plain scalar or kind.
    pub(crate) fn default_node(&self, node: Node) -> Option<Node> {
        match self.default_of(node) {
            Some(Disjunct::Node(node)) => Some(self.deref(node)),
            _ => None,
        }
    }

    /// Whether the node is a definition or a part of one.
    pub(crate) fn is_definition(&self, node: Node) -> bool {
        self.ancestors(node)
            .any(|at| self.node(at).label.is_definition())
    }

    /// Whether a node is an operand or a `let`, or inside one, and so not part of the output.
    pub(crate) fn is_unnamed(&self, node: Node) -> bool {
        let data = self.node(node);
        data.flags.contains(Flags::UNROOTED)
            || (data.label == Label::NONE && data.parent != NO_NODE)
    }

    /// The regular fields and elements that are present.
    pub(crate) fn data_arcs(&self, node: Node) -> Vec<Node> {
        let counts = |arc: &Node| {
            let arc = self.node(*arc);
            arc.presence == Presence::Member && (arc.label.is_regular() || arc.label.is_index())
        };
        self.node(node)
            .arcs
            .iter()
            .copied()
            .filter(counts)
            .collect()
    }

    pub(crate) fn kinds_of(&self, evaluated: Operand) -> Kinds {
        match evaluated {
            Operand::Scalar(scalar) => self.scalars.kind(scalar),
            Operand::Unknown(kinds) => kinds,
            Operand::Node(node) => self.node(node).kinds,
            Operand::Bottom(_) => Kinds::NONE,
        }
    }

    pub(crate) fn kinds_of_disjunct(&self, disjunct: Disjunct) -> Kinds {
        match disjunct {
            Disjunct::Scalar(scalar) => self.scalars.kind(scalar),
            Disjunct::Kinds(kinds) => kinds,
            Disjunct::Node(node) => self.node(node).kinds,
        }
    }

    /// The kinds that a node may have.
    pub(crate) fn kinds(&self, node: Node) -> Kinds {
        self.node(self.deref(node)).kinds
    }

    /// The code of a node's own error.
    pub(crate) fn error_code(&self, node: Node) -> Option<ErrorCode> {
        let data = self.node(self.deref(node));
        (data.bottom != BottomId::NONE).then(|| self.code_of(data.bottom))
    }

    /// The first final error at or below a node, or `BottomId::NONE`. Optional fields are not
    /// searched.
    pub(crate) fn final_error_in(&self, node: Node) -> BottomId {
        let mut stack = vec![node];
        while let Some(node) = stack.pop() {
            let node = self.deref(node);
            let data = self.node(node);
            if self.is_final(data.bottom) {
                return data.bottom;
            }
            stack.extend(
                data.arcs
                    .iter()
                    .rev()
                    .filter(|arc| self.node(**arc).presence != Presence::Optional),
            );
        }
        BottomId::NONE
    }

    /// Whether a node is a fork, or has forks that stand for it.
    pub(crate) fn is_variant_or_choice(&self, node: Node) -> bool {
        let data = self.node(node);
        data.forward != NO_NODE
            || data.state.as_ref().is_some_and(|state| {
                !state.disjuncts.is_empty() || data.is_version && !state.choices.is_empty()
            })
    }

    /// Whether bounds, validators or disjuncts narrow a node beyond its kinds.
    pub(crate) fn is_constrained(&self, node: Node) -> bool {
        let state = self.state(self.deref(node));
        state.is_some_and(|state| {
            !state.bounds.is_empty() || !state.validators.is_empty() || !state.disjuncts.is_empty()
        })
    }

    /// Whether a node has a struct literal, even if it has an error.
    pub(crate) fn is_struct(&self, node: Node) -> bool {
        let data = self.node(self.deref(node));
        data.kinds == Kinds::STRUCT && data.flags.contains(Flags::STRUCT)
    }
}

//! Reads nodes: their fields, labels and attributes.

use pravo_diag::Span;

use super::control::Session;
use crate::graph::{Flags, FollowedReference, NO_NODE, Reason, paths, spans};
use crate::inspect::{FieldArc, fields};
use crate::intern::{Label, LabelKind};
use crate::limits::LimitExceeded;
use crate::program::Presence;
use crate::rules::closedness;
use crate::{Kinds, Node};

impl Session {
    /// The fields or elements of a node in order, optional fields that are only constraints
    /// excluded (see [`Session::constraints`]). The node of a field is the same in every call.
    pub fn arcs(&self, node: Node) -> Vec<FieldArc> {
        self.eval
            .order
            .arcs(&self.eval.graph, node)
            .into_iter()
            .filter_map(|arc| fields::describe(&self.eval.graph, arc))
            .collect()
    }

    /// Like [`Self::arcs`], without the cost of ordering them.
    pub fn unordered_arcs(&self, node: Node) -> impl Iterator<Item = FieldArc> + '_ {
        self.eval
            .graph
            .node(self.eval.graph.deref(node))
            .arcs
            .iter()
            .filter_map(|arc| fields::describe(&self.eval.graph, *arc))
    }

    /// Whether a definition or `close` has closed a struct or one that it refers to. `...` or a
    /// pattern may still allow any field.
    pub fn is_closed(&self, node: Node) -> bool {
        let mut stack = vec![self.eval.graph.deref(node)];
        let mut seen = Vec::new();
        while let Some(node) = stack.pop() {
            if self.eval.graph.node(node).kinds != Kinds::STRUCT || seen.contains(&node) {
                continue;
            }
            if closedness::has_requirements(&self.eval.graph, node) {
                return true;
            }
            if seen.len() < 64 {
                seen.push(node);
                let origins = self
                    .eval
                    .graph
                    .state(node)
                    .map_or(&[][..], |state| &state.origins);
                stack.extend(
                    origins
                        .iter()
                        .map(|FollowedReference { target, .. }| self.eval.graph.deref(*target)),
                );
            }
        }
        false
    }

    /// Whether a field may be added to a struct.
    pub fn allows_field(&mut self, node: Node, label: Label) -> bool {
        let node = self.eval.graph.deref(node);
        !closedness::has_requirements(&self.eval.graph, node) || self.eval.allows(node, label)
    }

    /// Whether any regular field may be added.
    pub fn allows_any(&mut self, node: Node) -> bool {
        let unlikely = self.eval.graph.scalars.texts.regular("\u{0}no such field");
        self.allows_field(node, unlikely)
    }

    /// Whether the scalar of a node must still be checked against an unknown.
    pub fn is_provisional(&self, node: Node) -> bool {
        let data = self.eval.graph.node(self.eval.graph.deref(node));
        data.scalar.is_some() && data.flags.contains(Flags::UNKNOWN)
    }

    /// Whether a node is unified with an unknown.
    pub fn is_unknown(&self, node: Node) -> bool {
        self.eval
            .graph
            .has(self.eval.graph.deref(node), Flags::UNKNOWN)
    }

    /// The struct and the field, if the error of a node is that a struct lacks a field or does not
    /// allow it.
    pub fn absent_field(&self, node: Node) -> Option<(Node, Label)> {
        let graph = &self.eval.graph;
        match graph
            .bottom_data(graph.node(graph.deref(node)).bottom)?
            .reason
        {
            Reason::Undefined(label, whole) | Reason::NotAllowed(label, whole)
                if whole != NO_NODE =>
            {
                Some((graph.deref(whole), label))
            }
            _ => None,
        }
    }

    /// The parent of a node.
    pub fn parent(&self, node: Node) -> Option<Node> {
        let parent = self.eval.graph.node(self.eval.graph.deref(node)).parent;
        (parent != NO_NODE).then_some(parent)
    }

    /// The label of a node.
    pub fn label(&self, node: Node) -> Label {
        self.eval.graph.node(node).label
    }

    /// The import path of the package that a hidden label belongs to.
    pub fn label_package(&self, label: Label) -> String {
        self.eval.graph.scalars.texts.name(label).1.to_owned()
    }

    /// A regular label.
    pub fn regular_label(&mut self, text: &str) -> Label {
        self.eval.graph.scalars.texts.regular(text)
    }

    /// The label that an identifier names in a package (`_x`, `#X`, `x`).
    pub fn identifier_label(&mut self, name: &str, package: &str) -> Label {
        self.eval.graph.scalars.texts.identifier(name, package)
    }

    /// The hidden fields of a node that are there, in order.
    pub fn hidden_fields(&self, node: Node) -> Vec<Node> {
        let is_hidden = |arc: &Node| self.eval.graph.node(*arc).label.kind() == LabelKind::Hidden;
        let data = self.eval.graph.node(self.eval.graph.deref(node));
        if !data.arcs.iter().any(is_hidden) {
            return Vec::new();
        }
        let arcs = self
            .eval
            .order
            .arcs(&self.eval.graph, node)
            .into_iter()
            .filter(|arc| {
                is_hidden(arc) && self.eval.graph.node(*arc).presence == Presence::Member
            });
        arcs.map(|arc| self.eval.graph.deref(arc)).collect()
    }

    /// Whether a node is a template: a definition, the value of a pattern or optional field, or
    /// anything inside one of those.
    pub fn is_template(&self, node: Node) -> bool {
        self.eval
            .graph
            .has(self.eval.graph.deref(node), Flags::TEMPLATE)
    }

    /// Whether a node is a `let` or an operand, or inside one.
    pub fn is_binding(&self, node: Node) -> bool {
        self.eval
            .graph
            .has(self.eval.graph.deref(node), Flags::BINDING)
    }

    /// The attributes of a node, as they are written: those of its field, and those in its structs.
    pub fn attributes(&self, node: Node) -> Vec<String> {
        let node = self.eval.graph.deref(node);
        let mut out = Vec::new();
        for list in self
            .eval
            .graph
            .state(node)
            .map_or(&[][..], |state| &state.attributes)
        {
            out.extend(
                list.iter()
                    .map(|text| self.eval.graph.scalars.texts.get(*text).to_string()),
            );
        }
        out
    }

    /// A label as CUE writes it; the package of a hidden field of another package in parentheses.
    pub fn label_text(&self, label: Label) -> String {
        paths::label_text(&self.eval.graph, label)
    }

    /// The CUE path of a node, for messages. A secret key is replaced by
    /// [`SENSITIVE_KEY`](super::SENSITIVE_KEY).
    pub fn path(&self, node: Node) -> String {
        self.eval.report().path(node)
    }

    /// Whether the name of a field in a struct may come from a sensitive or ephemeral value.
    pub fn is_secret_key(&self, parent: Node, name: &str) -> bool {
        match self.eval.graph.scalars.texts.find(name) {
            Some(text) => self
                .eval
                .report()
                .is_secret_key(parent, Label::regular(text)),
            // The name is in data that has not been expanded into fields.
            None => self.eval.report().is_secret(parent),
        }
    }

    /// Where a node was declared: the label of its first field, or its first expression.
    pub fn span(&self, node: Node) -> Option<Span> {
        spans::of_node(&self.eval.graph, node)
    }

    /// The field of a node, if it is there.
    pub fn field(&self, node: Node, label: Label) -> Option<Node> {
        self.eval.graph.field(node, label)
    }

    /// The regular field of a name, if it is there.
    pub fn member(&self, node: Node, name: &str) -> Option<Node> {
        self.eval.graph.member(node, name)
    }

    /// The field of a name, if it is required but not there.
    pub fn required_field(&self, node: Node, name: &str) -> Option<Node> {
        let graph = &self.eval.graph;
        let label = Label::regular(graph.scalars.texts.find(name)?);
        graph
            .find_arc(graph.deref(node), label)
            .filter(|arc| graph.node(*arc).presence == Presence::Required)
    }

    /// The kinds that a node may have.
    pub fn kinds(&self, node: Node) -> Kinds {
        self.eval.graph.kinds(node)
    }

    /// Whether bounds, validators or disjuncts narrow a node beyond its kinds.
    pub fn is_constrained(&self, node: Node) -> bool {
        self.eval.graph.is_constrained(node)
    }

    /// Whether a node has a struct literal, even if it has an error.
    pub fn is_struct(&self, node: Node) -> bool {
        self.eval.graph.is_struct(node)
    }

    /// The text of a label, without quotes and without the package of a hidden one.
    pub fn label_name(&self, label: Label) -> String {
        paths::label_name(&self.eval.graph, label)
    }

    /// The spans of a node's conjuncts.
    pub fn spans(&self, node: Node) -> Vec<Span> {
        spans::of_conjuncts(&self.eval.graph, node)
    }

    /// The fields of a node that are only constraints (`a?: …`). Their nodes are created on demand.
    pub fn constraints(&mut self, node: Node) -> Result<Vec<FieldArc>, LimitExceeded> {
        fields::constraints(&mut self.eval, node)
    }

    /// The label and value of each pattern constraint. Their nodes are created on demand.
    pub fn patterns(&mut self, node: Node) -> Result<Vec<(Node, Node)>, LimitExceeded> {
        fields::patterns(&mut self.eval, node)
    }

    /// The arcs of a node and nodes of fields that are only constraints, in order.
    pub(crate) fn ordered_with(&mut self, node: Node, constraints: &[Node]) -> Vec<Node> {
        fields::ordered_with(&mut self.eval, node, constraints)
    }
}

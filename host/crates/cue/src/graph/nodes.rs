//! Creates nodes and arcs, and looks them up.

use std::sync::Arc;

use super::conjunct::{Conjunct, Datum};
use super::flags::Flags;
use super::growth;
use super::ids::{BottomId, NO_NODE};
use super::node::NodeData;
use super::state::{self, NodeState, RareState};
use super::store::Graph;
use crate::intern::{Label, Text};
use crate::program::{ExprId, LoweredPackage, PackageId, Presence, StructId};
use crate::{Map, Node};

/// The number of arcs from which a node indexes them by label.
const INDEXED_ARCS: usize = 13;

impl Graph {
    /// The root node of a package. It is created on first use, with one conjunct for each file.
    pub(crate) fn package_root(&mut self, package: PackageId) -> Node {
        let index = package.0 as usize;
        if let Some(Some(node)) = self.roots.get(index) {
            return *node;
        }

        let node = self.new_node(NO_NODE, Label::NONE, Presence::Member);
        if package != PackageId::MAIN {
            self.node_mut(node).flags |= Flags::TEMPLATE;
        }
        if let Some(slot) = self.roots.get_mut(index) {
            *slot = Some(node);
        }

        let program = Arc::clone(self.program());
        let files = program
            .packages
            .get(index)
            .map_or(&[][..], |package| &package.files);
        for literal in files {
            self.node_mut(node)
                .conjuncts
                .push(Conjunct::bare(ExprId::file(StructId(*literal))));
        }
        node
    }

    /// Creates a node without conjuncts, which inherits some flags of its parent. This does not add
    /// it to the arcs of the parent: see [`Self::push_arc`].
    pub(crate) fn new_node(&mut self, parent: Node, label: Label, presence: Presence) -> Node {
        let mut flags = Flags::empty();
        let mut level = 0;
        if parent != NO_NODE {
            let above = self.node(parent);
            flags =
                above.flags & (Flags::TEMPLATE | Flags::UNROOTED | Flags::FORKED | Flags::BINDING);
            level = above.level.saturating_add(1);
        }
        if label.is_definition()
            || (label == Label::NONE && parent != NO_NODE)
            || presence != Presence::Member
        {
            flags |= Flags::TEMPLATE;
        }

        growth::push(
            &mut self.nodes,
            NodeData {
                flags,
                level,
                presence,
                ..NodeData::new(parent, label)
            },
        );
        Node(self.nodes.len() as u32 - 1)
    }

    /// Creates a sealed node with one conjunct for each datum. The node is not an arc of its
    /// parent.
    pub(crate) fn new_anonymous(
        &mut self,
        parent: Node,
        data: impl IntoIterator<Item = Datum>,
    ) -> Node {
        let node = self.new_node(parent, Label::NONE, Presence::Member);
        self.set(node, Flags::FORCE_SEALED);
        for datum in data {
            let conjunct = Conjunct::bare(self.push_datum(datum));
            self.node_mut(node).conjuncts.push(conjunct);
        }
        node
    }

    /// A node and its ancestors, innermost first.
    pub(crate) fn ancestors(&self, node: Node) -> impl Iterator<Item = Node> {
        let existing = |node: Node| (node != NO_NODE).then_some(node);
        std::iter::successors(existing(node), move |node| {
            existing(self.node(*node).parent)
        })
    }

    /// The data of a node. An id of another session reads as an empty, settled node.
    pub(crate) fn node(&self, node: Node) -> &NodeData {
        self.nodes.get(node.0 as usize).unwrap_or(&self.absent)
    }

    /// The data of a node, for writing. An id that is out of range gives the root.
    pub(crate) fn node_mut(&mut self, node: Node) -> &mut NodeData {
        let index = if (node.0 as usize) < self.nodes.len() {
            node.0 as usize
        } else {
            0
        };
        &mut self.nodes[index]
    }

    /// The extra state of a node, if it has needed any.
    pub(crate) fn state(&self, node: Node) -> Option<&NodeState> {
        self.node(node).state.as_deref()
    }

    /// The extra state of a node, which is allocated if the node has none yet.
    #[inline]
    pub(crate) fn state_mut(&mut self, node: Node) -> &mut NodeState {
        if self.node(node).state.is_none() {
            self.count_heap(size_of::<NodeState>() + size_of::<RareState>());
        }
        self.node_mut(node)
            .state
            .get_or_insert_with(Self::new_state)
    }

    #[inline(never)]
    fn new_state() -> Box<NodeState> {
        Box::default()
    }

    /// Whether a node has any of the given flags.
    pub(crate) fn has(&self, node: Node, flag: Flags) -> bool {
        self.node(node).flags.intersects(flag)
    }

    pub(crate) fn set(&mut self, node: Node, flag: Flags) {
        self.node_mut(node).flags |= flag;
    }

    /// Sets a flag, and returns whether it is new.
    pub(crate) fn set_once(&mut self, node: Node, flag: Flags) -> bool {
        let is_new = !self.has(node, flag);
        self.set(node, flag);
        is_new
    }

    pub(crate) fn clear(&mut self, node: Node, flag: Flags) {
        self.node_mut(node).flags &= !flag;
    }

    /// Follows forwarding from a node to the fork that replaced it.
    #[inline]
    pub(crate) fn deref(&self, node: Node) -> Node {
        if self.node(node).forward == NO_NODE {
            node
        } else {
            self.last_fork(node)
        }
    }

    /// Follows `forward` to its end, for at most 64 links.
    #[inline(never)]
    fn last_fork(&self, mut node: Node) -> Node {
        for _ in 0..64 {
            let next = self.node(node).forward;
            if next == NO_NODE {
                break;
            }
            node = next;
        }
        node
    }

    /// The arc of a label, if there is one, whatever its presence.
    pub(crate) fn find_arc(&self, node: Node, label: Label) -> Option<Node> {
        let data = self.node(node);
        if data.label_bits & label_bit(label) == 0 {
            return None;
        }

        let has_label = |arc: &Node| self.node(*arc).label == label;
        if data.arcs.len() < INDEXED_ARCS {
            return data.arcs.iter().copied().find(has_label);
        }

        // An element usually stands at the position of its index, and is then not in the map.
        if label.is_index()
            && let Some(element) = data
                .arcs
                .get(label.id() as usize)
                .copied()
                .filter(has_label)
        {
            return Some(element);
        }
        let at = data.state.as_ref()?.index.as_ref()?.get(&label)?;
        data.arcs.get(*at as usize).copied()
    }

    /// Attaches the attributes of a declaration to its field, and sets the flags that they ask for.
    pub(crate) fn add_attributes(&mut self, arc: Node, attributes: &Arc<[Text]>) {
        let state = self.state_mut(arc);
        if state
            .attributes
            .iter()
            .any(|other| Arc::ptr_eq(other, attributes))
        {
            return;
        }
        state::push_lean(&mut state.attributes, Arc::clone(attributes));

        if self.has_attribute(attributes, "@reference()") {
            self.set(arc, Flags::REFERENCE);
        }
        if self.has_attribute(attributes, "@watch()") {
            self.set(self.node(arc).parent, Flags::WATCHED);
        }
    }

    /// Whether one of the attributes has exactly the text `wanted`.
    pub(crate) fn has_attribute(&self, attributes: &[Text], wanted: &str) -> bool {
        attributes
            .iter()
            .any(|text| &**self.scalars.texts.get(*text) == wanted)
    }

    /// Sets the error of a node. An earlier error is kept, unless it is incomplete and the new
    /// error is final.
    pub(crate) fn fail(&mut self, node: Node, bottom: BottomId) {
        if !self.code_of(bottom).is_final() {
            self.last_incomplete = Some((node, bottom));
        }
        let old = self.node(node).bottom;
        if old == BottomId::NONE
            || (!self.code_of(old).is_final() && self.code_of(bottom).is_final())
        {
            self.node_mut(node).bottom = bottom;
        }
    }

    /// The last incomplete error since the previous call, and the node that was given it.
    pub(crate) fn take_last_incomplete(&mut self) -> Option<(Node, BottomId)> {
        self.last_incomplete.take()
    }

    /// Whether `node` is `above` itself or one of its descendants.
    pub(crate) fn is_at_or_below(&self, node: Node, above: Node) -> bool {
        self.ancestors(node).any(|at| at == above)
    }

    /// The labels that lead from `above` down to its descendant `node`.
    pub(crate) fn labels_below(&self, above: Node, node: Node) -> Vec<Label> {
        let mut labels: Vec<Label> = self
            .ancestors(node)
            .take_while(|at| *at != above)
            .map(|at| self.node(at).label)
            .collect();
        labels.reverse();
        labels
    }

    /// Frees the state of a node if it is empty.
    pub(crate) fn trim_state(&mut self, node: Node) {
        self.node_mut(node).state.take_if(|state| state.shed());
    }

    /// The field of a node with this label, unless it is missing or only optional or required.
    pub(crate) fn field(&self, node: Node, label: Label) -> Option<Node> {
        let node = self.deref(node);
        self.find_arc(node, label)
            .filter(|arc| self.node(*arc).presence == Presence::Member)
            .map(|arc| self.deref(arc))
    }

    /// Like [`Self::field`], for the name of a regular field.
    pub(crate) fn member(&self, node: Node, name: &str) -> Option<Node> {
        self.field(node, Label::regular(self.scalars.texts.find(name)?))
    }

    pub(crate) fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// The package that has `node` as its root, if any.
    pub(crate) fn package_of(&self, node: Node) -> Option<&LoweredPackage> {
        self.program()
            .packages
            .get(self.roots.iter().position(|root| *root == Some(node))?)
    }

    /// Adds an arc with a label that the node does not have yet.
    pub(crate) fn push_arc(&mut self, node: Node, label: Label, presence: Presence) -> Node {
        let arc = self.new_node(node, label, presence);
        let data = self.node_mut(node);
        data.arcs.push(arc);
        data.label_bits |= label_bit(label);
        match data.arcs.len() {
            ..INDEXED_ARCS => {}
            INDEXED_ARCS => (0..INDEXED_ARCS).for_each(|at| self.index_arc(node, at)),
            count => self.index_arc(node, count - 1),
        }
        arc
    }

    /// Adds an arc to the index of its node, unless it is an element that stands at its own
    /// position.
    fn index_arc(&mut self, node: Node, at: usize) {
        let arcs = &self.node(node).arcs;
        let Some(label) = arcs
            .get(at)
            .map(|arc| self.node(*arc).label)
            .filter(|label| *label != Label::index(at))
        else {
            return;
        };
        let expected = arcs.capacity();
        let new = || Box::new(Map::with_capacity_and_hasher(expected, Default::default()));
        self.state_mut(node)
            .index
            .get_or_insert_with(new)
            .insert(label, at as u32);
    }
}

/// The bit of a label in [`NodeData::label_bits`].
fn label_bit(label: Label) -> u16 {
    1 << (label.id() % u16::BITS)
}

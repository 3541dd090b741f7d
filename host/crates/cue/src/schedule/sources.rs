//! Finds which hosted nodes depend on which, as far as that shows before the first answer.
//!
//! A plan answers in the order of these dependencies, but an apply has some answers from the start.
//! Fields follow the plan's order in both.

use crate::graph::sets::SetId;
use crate::graph::{Flags, Graph, Wait};
use crate::hosting::{NodeSet, Questions, Tracer, owners};
use crate::{Map, Node, QuestionId};

/// A value that reads more hosted nodes than this is left out, since many bodies may share it.
const MOST_OWNERS: usize = 32;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum DependencyVertex {
    /// A hosted node.
    Owner(Node),
    /// A node without its fields.
    Value(Node),
    /// A node with all that is below it.
    Tree(Node),
    /// The `@reference()` lists of a struct and of those around it, such as `$depends_on`.
    Lists(Node),
}

struct DependencySearch<'s> {
    graph: &'s Graph,
    tracer: &'s Tracer,
    questions: &'s Questions,
    first_questions: Map<Node, QuestionId>,
    found: Map<DependencyVertex, SetId>,
}

/// See [`TimelineStart::sources`](crate::graph::timeline::TimelineStart::sources).
pub(crate) fn of_questions(graph: &Graph, tracer: &Tracer, questions: &Questions) -> Vec<SetId> {
    let owners = || {
        questions
            .iter()
            .map(|(id, question)| (id, graph.deref(question.owner)))
    };
    let mut first_questions = Map::default();
    for (id, owner) in owners() {
        first_questions.entry(owner).or_insert(id);
    }
    let mut search = DependencySearch {
        graph,
        tracer,
        questions,
        first_questions,
        found: Map::default(),
    };
    owners()
        .map(|(_, owner)| search.sources(DependencyVertex::Owner(owner)))
        .collect()
}

impl DependencySearch<'_> {
    /// The set of hosted nodes with questions that a vertex depends on, directly or not. Each is
    /// represented by the source of its first question.
    fn sources(&mut self, vertex: DependencyVertex) -> SetId {
        if let Some(known) = self.found.get(&vertex) {
            return *known;
        }
        let timeline = &self.graph.timeline;
        let mut all = SetId::default();
        if let DependencyVertex::Owner(owner) = vertex
            && let Some(question) = self.first_questions.get(&owner)
        {
            all = timeline.source(*question);
        }
        // Most vertices are leaves, which are not worth remembering. But finding the lists of a
        // struct takes a pass over its fields, and each of those fields asks for them.
        let edges = self.edges(vertex);
        if edges.is_empty() && !matches!(vertex, DependencyVertex::Lists(_)) {
            return all;
        }
        // This ends a cycle.
        self.found.insert(vertex, all);
        for next in edges {
            let more = stacker::maybe_grow(64 * 1024, 1024 * 1024, || self.sources(next));
            all = timeline.sets().union(all, more);
        }
        self.found.insert(vertex, all);
        all
    }

    /// The vertices that a vertex depends on directly.
    fn edges(&self, vertex: DependencyVertex) -> Vec<DependencyVertex> {
        let graph = self.graph;
        let arcs = |node| graph.node(node).arcs.iter().map(|arc| graph.deref(*arc));
        let around = |node| graph.ancestors(node).nth(1).map(DependencyVertex::Lists);
        let members = |node| {
            let is_member = |arc: &Node| {
                let label = graph.node(*arc).label;
                label.is_regular() || label.is_index()
            };
            arcs(node)
                .filter(is_member)
                .map(|arc| self.whole(arc))
                .chain([DependencyVertex::Value(node)])
        };
        match vertex {
            DependencyVertex::Owner(node) => members(node).chain(around(node)).collect(),
            DependencyVertex::Tree(node) => members(node).collect(),
            DependencyVertex::Value(node) => self.inputs(node),
            DependencyVertex::Lists(node) => arcs(node)
                .filter(|arc| graph.has(*arc, Flags::REFERENCE))
                .map(DependencyVertex::Tree)
                .chain(around(node))
                .collect(),
        }
    }

    /// The vertex for all of a node: its owner if it is hosted, and otherwise its tree.
    fn whole(&self, node: Node) -> DependencyVertex {
        match self.graph.state(node).and_then(|state| state.owner) {
            Some(owner) if self.graph.has(node, Flags::HOSTED) => {
                DependencyVertex::Owner(self.graph.deref(owner))
            }
            _ => DependencyVertex::Tree(node),
        }
    }

    /// What a node has read, waits for or points at.
    fn inputs(&self, node: Node) -> Vec<DependencyVertex> {
        let graph = self.graph;
        let traces = &self.tracer.traces;
        let data = self.graph.node(node);
        let owner = |node| DependencyVertex::Owner(graph.deref(node));
        let read = traces.node_difference(
            traces.get(data.trace).owners,
            NodeSet::default(),
            MOST_OWNERS,
        );
        let mut inputs = Vec::from_iter(read.into_iter().flatten().map(owner));
        let Some(state) = graph.state(node) else {
            return inputs;
        };
        inputs.extend(state.waits.iter().filter_map(|wait| match *wait {
            Wait::Answer(question) => Some(owner(self.questions.get(question)?.owner)),
            Wait::Settled(other) | Wait::Field(other, _) => {
                Some(DependencyVertex::Value(graph.deref(other)))
            }
            // A computed label could change any node, but seldom does.
            Wait::Sealed(_) => None,
        }));
        if data.label.is_index() && graph.has(data.parent, Flags::REFERENCE) {
            let targets = state
                .origins
                .iter()
                .map(|origin| graph.deref(origin.target));
            inputs.extend(targets.map(|target| {
                owners::owner_of_field(graph, target).map_or_else(|| self.whole(target), owner)
            }));
        }
        inputs
    }
}

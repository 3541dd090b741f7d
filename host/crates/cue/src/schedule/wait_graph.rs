//! What some nodes wait for, down to single tasks.
//!
//! The search for [`super::deadlocks`] treats a struct as one vertex. That is too coarse while some of
//! its comprehensions wait for answers: a field waits only for those that can change it.

use std::collections::BTreeMap;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};

use super::reach;
use super::state::Schedule;
use crate::graph::{Flags, Graph, NO_NODE, Phase, TaskCode, Wait};
use crate::hosting::{Questions, attributes};
use crate::{Map, Node, QuestionId, Set};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Vertex {
    Wait(Wait),
    /// The tasks of a node that run the same code. A loop can make thousands.
    Tasks(Node, TaskCode),
}

/// How much of the graph is built.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Extent {
    All,
    /// Of many tasks that run the same code, only the middle one is followed. About half of them are
    /// done when that one is, so whatever needs them all looks again a logarithmic number of times.
    Sample,
}

/// Up to this many tasks are followed in any case.
const FEW: usize = 8;

pub(crate) struct WaitGraph<'e> {
    graph: &'e Graph,
    schedule: &'e Schedule,
    questions: &'e Questions,
    edges: DiGraph<Vertex, ()>,
    indexes: Map<Vertex, NodeIndex>,
    explored: usize,
    extent: Extent,
    /// For each unsealed node, the greatest [`reach::Reach`] of a task. It is `usize::MAX` if the
    /// task spells out the whole path.
    reaches: Map<Node, usize>,
    /// The nodes that can go on by themselves.
    pub runnable: Vec<Node>,
    /// The nodes on the call stack with an awaited task that has yet to take its turn.
    pub busy: Set<Node>,
}

impl<'e> WaitGraph<'e> {
    pub fn new(
        graph: &'e Graph,
        schedule: &'e Schedule,
        questions: &'e Questions,
        extent: Extent,
        waits: impl IntoIterator<Item = Wait>,
    ) -> Self {
        let mut all = Self {
            graph,
            schedule,
            questions,
            edges: DiGraph::new(),
            indexes: Map::default(),
            explored: 0,
            extent,
            reaches: Map::default(),
            runnable: Vec::new(),
            busy: Set::default(),
        };
        for wait in waits {
            if let Some(vertex) = all.unless_ended(wait) {
                all.index(vertex);
            }
        }
        all.explore();
        all
    }

    /// Adds the nodes that the host needs before it can answer each question.
    pub fn add_needs(&mut self, mut needs: impl FnMut(QuestionId) -> Vec<Wait>) {
        let mut next = 0;
        while let Some(&vertex) = self.edges.node_weight(NodeIndex::new(next)) {
            if let Vertex::Wait(Wait::Answer(question)) = vertex {
                let waits = needs(question).into_iter();
                let targets = waits.filter_map(|wait| self.unless_ended(wait)).collect();
                self.connect(NodeIndex::new(next), targets);
                self.explore();
            }
            next += 1;
        }
    }

    /// In the order in which they were found.
    pub fn waits(&self) -> impl Iterator<Item = Wait> {
        self.edges.node_weights().filter_map(|vertex| match vertex {
            Vertex::Wait(wait) => Some(*wait),
            Vertex::Tasks(..) => None,
        })
    }

    pub fn open_questions(&self) -> impl Iterator<Item = QuestionId> {
        self.waits().filter_map(|wait| match wait {
            Wait::Answer(question) => Some(question),
            _ => None,
        })
    }

    /// The nodes that are awaited, as a whole or for one of their tasks.
    pub fn nodes(&self) -> impl Iterator<Item = Node> {
        self.edges.node_weights().filter_map(|vertex| match vertex {
            Vertex::Wait(Wait::Settled(node)) | Vertex::Tasks(node, _) => Some(*node),
            Vertex::Wait(_) => None,
        })
    }

    /// Whether a waiting task spells out the path of an unsealed node.
    pub fn is_named(&self, node: Node) -> bool {
        self.reaches.get(&node) == Some(&usize::MAX)
    }

    /// The [`Self::weakest_links`] of whose paths no task spells out anything, if letting all unnamed
    /// fields settle would also include one in a struct that a task does name.
    pub fn safer_links(&self) -> Vec<Node> {
        if !self
            .reaches
            .values()
            .any(|reach| (1..usize::MAX).contains(reach))
        {
            return Vec::new();
        }
        let mut links = self.weakest_links();
        links.retain(|node| self.reaches.get(node) == Some(&0));
        links
    }

    /// From each cycle that waits for nothing else, the unsealed nodes that are least likely to
    /// change: those of whose paths the tasks spell out least, and among them the hosted ones.
    pub fn weakest_links(&self) -> Vec<Node> {
        let mut links = Vec::new();
        for component in kosaraju_scc(&self.edges) {
            let members: Set<NodeIndex> = component.iter().copied().collect();
            let mut targets = component.iter().flat_map(|at| self.edges.neighbors(*at));
            if !targets.all(|target| members.contains(&target)) {
                continue;
            }
            let mut ranked: BTreeMap<_, Vec<Node>> = BTreeMap::new();
            for vertex in component
                .iter()
                .filter_map(|at| self.edges.node_weight(*at))
            {
                if let Vertex::Wait(Wait::Sealed(node)) = *vertex
                    && let Some(reach) = self.reaches.get(&node)
                {
                    let mut around = self.graph.ancestors(node);
                    let is_plain = !around.any(|at| self.graph.has(at, Flags::HOSTED));
                    ranked.entry((*reach, is_plain)).or_default().push(node);
                }
            }
            links.extend(ranked.into_values().next().unwrap_or_default());
        }
        links
    }

    fn index(&mut self, vertex: Vertex) -> NodeIndex {
        *self
            .indexes
            .entry(vertex)
            .or_insert_with(|| self.edges.add_node(vertex))
    }

    fn connect(&mut self, from: NodeIndex, targets: Vec<Vertex>) {
        for target in targets {
            let target = self.index(target);
            self.edges.add_edge(from, target, ());
        }
    }

    fn explore(&mut self) {
        while let Some(&vertex) = self.edges.node_weight(NodeIndex::new(self.explored)) {
            let targets = match vertex {
                Vertex::Wait(Wait::Settled(node)) => self.of_node(node),
                Vertex::Wait(Wait::Sealed(node)) => self.of_unsealed(node),
                Vertex::Wait(Wait::Answer(_)) => Vec::new(),
                Vertex::Tasks(node, code) => self.of_tasks(node, code),
            };
            self.connect(NodeIndex::new(self.explored), targets);
            self.explored += 1;
        }
    }

    fn unless_ended(&self, wait: Wait) -> Option<Vertex> {
        // A scalar does not end the wait of a reader that needs the fields too.
        let Wait::Settled(node) = wait else {
            let has_ended = self.schedule.has_ended(self.graph, self.questions, wait);
            return (!has_ended).then_some(Vertex::Wait(wait));
        };
        let node = self.graph.deref(node);
        (self.graph.node(node).phase != Phase::Settled).then_some(Vertex::Wait(Wait::Settled(node)))
    }

    fn of_node(&mut self, node: Node) -> Vec<Vertex> {
        let waits = self.graph.state(node).map_or(&[][..], |state| &state.waits);
        let targets = Vec::from_iter(waits.iter().filter_map(|wait| self.unless_ended(*wait)));
        if !self.graph.has(node, Flags::ON_STACK)
            && (targets.is_empty() || !self.graph.has(node, Flags::PARKED))
        {
            self.runnable.push(node);
        }
        targets
    }

    fn of_tasks(&mut self, node: Node, code: TaskCode) -> Vec<Vertex> {
        let (finality, mut targets) = (&self.graph.finality, Vec::new());
        let is_on_stack = self.graph.has(node, Flags::ON_STACK);
        let all = self.graph.tasks_running(node, code);
        let followed = match self.extent {
            Extent::Sample if all.len() > FEW => &all[all.len() / 2..][..1],
            _ => &all[..],
        };
        for &task in followed {
            if is_on_stack && finality.running.contains(&(node, task)) {
                continue;
            }
            let wait = finality.wait_of(node, task);
            match wait.and_then(|wait| self.unless_ended(wait)) {
                Some(target) => targets.push(target),
                None if is_on_stack => _ = self.busy.insert(node),
                None => {
                    self.runnable.extend(wait.map(|_| node));
                    targets.extend(self.unless_ended(Wait::Settled(node)));
                }
            }
        }
        targets
    }

    /// Everything that keeps [`Schedule::is_sealed`] from holding.
    fn of_unsealed(&mut self, start: Node) -> Vec<Vertex> {
        let (graph, mut targets) = (self.graph, Vec::new());
        for node in graph.ancestors(start) {
            let parent = graph.node(node).parent;
            if graph.has(node, Flags::FORCE_SEALED)
                || parent == NO_NODE
                || graph.seals_fields(parent)
            {
                break;
            }
            let (data, path) = (graph.node(parent), graph.labels_below(parent, start));
            let assumes = |assumption| self.schedule.assumes(graph, parent, assumption);
            let (ignores_unnamed, ignores_all) = (
                assumes(Flags::ASSUME_UNNAMED),
                assumes(Flags::ASSUME_SEALED),
            );
            let state = graph.state(parent).filter(|_| !ignores_unnamed);
            if data.phase == Phase::New
                || (data.processed as usize) < data.conjuncts.len()
                || attributes::awaits_members(graph, parent)
                || state.is_some_and(|state| !state.disjunctions.is_empty())
            {
                targets.extend(self.unless_ended(Wait::Settled(parent)));
            }
            let sources = state.into_iter().flat_map(|state| &state.sources);
            targets.extend(sources.filter_map(|source| self.unless_ended(Wait::Sealed(*source))));
            // Plain evaluation only looks for nodes that can go on, which a running one cannot.
            if ignores_all || !graph.finality.is_required && graph.has(parent, Flags::ON_STACK) {
                continue;
            }
            for task in graph.tasks_near(parent, &path) {
                if let Some(reach) = reach::of_task(graph, *task, &path)
                    && (!ignores_unnamed || self.schedule.holds_back(graph, parent, *task, &path))
                {
                    let reach = if reach == path.len() {
                        usize::MAX
                    } else {
                        reach
                    };
                    let greatest = self.reaches.entry(start).or_default();
                    *greatest = reach.max(*greatest);
                    targets.push(Vertex::Tasks(parent, task.code()));
                }
            }
        }
        targets
    }
}

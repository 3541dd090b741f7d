//! A specification in evaluation: the walk, the bodies, the questions.
//!
//! Kept true here: a body is given away once everything in it is evaluated as far as it can be, after its instance; nothing is given
//! away once an error was found; a question is asked once; when nothing goes on and no answer is owed, there is a cycle.
//! Deliberately absent: input and output, and anything about records and providers' processes.

mod bodies;
mod concealed;
mod edges;
mod instances;
mod output;
mod pointers;
mod presence;
mod questions;
mod reading;
mod registry;
mod stuck;
mod template;
#[cfg(test)]
mod tests;
mod triggers;
mod walk;

pub(crate) use instances::plain;

use std::collections::HashMap;
use std::sync::Arc;

use pravo_cue::{Ask, Map, Node, Set};
use pravo_diag::{Diagnostic, FileId, SourceMap, Span};
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::{Answer, Body, Demand, Event, Group, Input, Output, Progress, QuestionId, Settings, Specification};
use pravo_model::{Address, Dependencies};

use crate::evaluation::{Evaluator, Origin, State};
use crate::load::Package;
use crate::requirements::ProviderRequirement;
use registry::{Entry, EntryId, Registry};
use walk::{Visit, Walk};

/// How many events one call gives at most, about: few, as the next are found while these are worked on.
const BATCH: usize = 100;

/// What a conversation starts with, beside its evaluation.
pub(crate) struct Start {
    pub(crate) sources: SourceMap,
    pub(crate) inputs: Vec<Input>,
    pub(crate) settings: Settings,
    pub(crate) schemas: HashMap<String, Arc<ProviderSchema>>,
    pub(crate) requirements: Vec<ProviderRequirement>,
    pub(crate) packages: Arc<Vec<Package>>,
}

/// A specification in evaluation.
pub(crate) struct Conversation {
    evaluation: Evaluator,
    sources: SourceMap,
    inputs: Vec<Input>,
    settings: Settings,
    schemas: HashMap<String, Arc<ProviderSchema>>,
    requirements: Vec<ProviderRequirement>,
    /// The packages of the specification, for what only their syntax tells.
    packages: Arc<Vec<Package>>,
    registry: Registry,
    walk: Walk,
    templates: template::Templates,
    /// Names of types, shared.
    names: HashMap<String, Arc<str>>,
    /// Bodies that may be complete.
    open_bodies: Vec<EntryId>,
    /// Bodies that wait for an answer.
    waiting_bodies: Map<Ask, Vec<EntryId>>,
    /// Bodies that wait for their instance, for a group or for the walk.
    held_bodies: Vec<EntryId>,
    open_instances: Vec<u32>,
    /// Groups whose `$from` is not read yet.
    open_groups: usize,
    /// Resources below a struct that repeats another.
    copies: Vec<(Node, Node, Origin)>,
    /// Meta fields of resources that stand in plain structs, with these.
    misplaced: Vec<(Node, Node)>,
    questions: questions::Questions,
    demand: Demand,
    /// What may or may not be there, in a plan of a part.
    undecided: Vec<presence::Undecided>,
    edges: edges::Edges,
    wanted: output::Wanted,
    wanted_nodes: Set<Node>,
    errors: Vec<Diagnostic>,
    events: Vec<Event>,
    actions: Vec<Body>,
    /// What the next advance tells, where it was found out ahead of time.
    prepared: Option<Result<Progress, Vec<Diagnostic>>>,
    /// For what has no place.
    nowhere: Span,
}

impl Conversation {
    pub(crate) fn new(evaluation: Evaluator, start: Start) -> Self {
        let Start { sources, inputs, settings, schemas, requirements, packages } = start;
        let mut walk = Walk::default();
        walk.frontier.push(Visit { node: evaluation.root(), above: None, outer: None, group: None, copy: None, depth: 0 });
        Self {
            evaluation,
            sources,
            inputs,
            settings,
            schemas,
            requirements,
            packages,
            registry: Registry::default(),
            walk,
            templates: template::Templates::default(),
            names: HashMap::new(),
            open_bodies: Vec::new(),
            waiting_bodies: Map::default(),
            held_bodies: Vec::new(),
            open_instances: Vec::new(),
            open_groups: 0,
            copies: Vec::new(),
            misplaced: Vec::new(),
            questions: questions::Questions::default(),
            demand: Demand::default(),
            undecided: Vec::new(),
            edges: edges::Edges::default(),
            wanted: output::Wanted::default(),
            wanted_nodes: Set::default(),
            errors: Vec::new(),
            events: Vec::new(),
            actions: Vec::new(),
            prepared: None,
            nowhere: Span::new(FileId(u32::MAX), 0, 0),
        }
    }

    /// Goes on until a batch is full or nothing is left to do without an answer.
    fn fill_batch(&mut self) -> Result<bool, Diagnostic> {
        loop {
            if !self.walk.is_idle() {
                self.walk()?;
                continue;
            }
            self.check_copies();
            self.want_outputs();
            self.evaluation.run()?;
            if !self.errors.is_empty() || !self.walk.is_idle() {
                if self.errors.is_empty() {
                    continue;
                }
                return Ok(false);
            }
            self.finish_groups();
            let mut worked = self.finish_instances();
            worked |= self.finish_bodies();
            self.ask();
            if self.events.len() >= BATCH {
                return Ok(true);
            }
            if !worked {
                return Ok(false);
            }
        }
    }

    /// Whether nothing is left.
    fn is_done(&self) -> bool {
        self.walk.is_idle()
            && !self.walk.is_waiting()
            && self.open_bodies.is_empty()
            && self.waiting_bodies.is_empty()
            && self.held_bodies.is_empty()
            && self.open_instances.is_empty()
            && !self.questions.are_open()
    }

    fn advance_once(&mut self) -> Result<Progress, Vec<Diagnostic>> {
        let more = self.fill_batch().map_err(|error| vec![error])?;
        let done = !more && self.is_done();
        if done {
            self.check_undecided();
            self.check_misplaced();
            self.check_leaves();
        } else if !more && self.errors.is_empty() && self.events.is_empty() && !self.questions.are_owed() {
            self.explain_stuck();
        }
        if self.errors.is_empty() {
            return Ok(Progress { events: std::mem::take(&mut self.events), more, done });
        }
        let mut errors = std::mem::take(&mut self.errors);
        errors.sort_by_key(|error| error.labels.first().map(|label| (label.span.file, label.span.start)));
        errors.dedup();
        Err(errors)
    }

    /// Reports plain values that failed, and calls with arguments that their functions do not take.
    fn check_leaves(&mut self) {
        for node in std::mem::take(&mut self.walk.leaves) {
            let state = if self.evaluation.hosted(node).is_some() { self.evaluation.body_state(node) } else { self.evaluation.state(node) };
            if let State::Failed { last: true } = state {
                self.errors.extend(self.evaluation.failures(node));
            }
        }
    }
}

impl Specification for Conversation {
    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn sources(&self) -> &SourceMap {
        &self.sources
    }

    fn advance(&mut self) -> Result<Progress, Vec<Diagnostic>> {
        self.prepared.take().unwrap_or_else(|| self.advance_once())
    }

    fn prepare(&mut self) {
        self.prepared = Some(self.advance());
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        self.take_answer(question, answer);
    }

    fn take_actions(&mut self) -> Vec<Body> {
        std::mem::take(&mut self.actions)
    }

    fn incomplete_resources(&self) -> Vec<Diagnostic> {
        let incomplete = self.walk.incomplete.iter().map(|node| (*node, self.evaluation.failures(*node)));
        incomplete.filter(|(node, failures)| self.may_lack_resources(*node, failures)).flat_map(|(_, failures)| failures).collect()
    }

    fn invalid_bodies(&self) -> Vec<Address> {
        let has_error = |entry: &&Entry| entry.refused || matches!(self.evaluation.body_state(entry.node), State::Failed { .. });
        self.registry.entries.iter().filter(|entry| !entry.done).filter(has_error).map(|entry| entry.address.clone()).collect()
    }

    fn demand(&mut self, demand: Demand) {
        self.demand = demand;
    }

    fn want_output(&mut self, path: Option<&str>) -> Result<(), Vec<Diagnostic>> {
        self.wanted.add(path)
    }

    fn output(&mut self, path: Option<&str>) -> Result<Output, Vec<Diagnostic>> {
        self.read_output(path)
    }

    fn not_concrete(&self) -> Vec<Diagnostic> {
        self.open_outputs()
    }

    fn locate(&self, path: &str) -> Option<Span> {
        self.span_at(path)
    }

    fn written_path(&self, path: &str) -> Option<String> {
        self.without_singleton_indexes(path)
    }

    fn originals(&self, address: &Address) -> Vec<Address> {
        self.original_addresses(address)
    }

    fn waits(&self) -> Vec<(Address, Dependencies)> {
        self.open_waits().into_iter().map(|(address, owners)| (address, owners.into_iter().collect())).collect()
    }

    fn inputs(&self) -> Vec<Input> {
        self.inputs.clone()
    }
}

impl Conversation {
    /// Reads the `$from` of groups, as far as they are evaluated, and tells of them.
    fn finish_groups(&mut self) {
        for index in self.open_groups..self.registry.groups.len() {
            let Some(group) = self.registry.groups.get(index).cloned() else { break };
            match self.group_move(&group) {
                Ok(None) => return,
                Ok(Some(moved)) => {
                    if let Some(moved) = moved.as_ref().filter(|_| !group.is_resource) {
                        self.events.push(Event::Group(Group { address: group.address.clone(), from: moved.clone() }));
                    }
                    if let Some(group) = self.registry.groups.get_mut(index) {
                        group.moved = Some(moved);
                    }
                }
                Err(errors) => {
                    self.errors.extend(errors);
                    if let Some(group) = self.registry.groups.get_mut(index) {
                        group.moved = Some(None);
                    }
                }
            }
            self.open_groups = index + 1;
        }
    }
}

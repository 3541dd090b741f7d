//! The plan's side of the conversation: bodies become nodes, and decided nodes answer the questions.
//!
//! A body is decided once all that it depends on is. One that matches its record is dropped at once, so memory follows what changes.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use pravo_diag::{Diagnostic, Severity};
use pravo_model::specification::{Answer, Body, Event, Instance, InstanceId, Kind, Question, QuestionId, Settings, Specification};
use pravo_model::{Address, Path};

use super::decide::Rules;
use super::dispatch::{Dispatched, Dispatcher};
use super::draft::Draft;
use super::imports::{Import, warn_of_duplicates};
use super::integrate::Integrator;
use super::jobs::{Finished, Job, JobResult, Jobs};
use super::moves::{Moves, move_with_instance};
use super::needed::NeededEphemerals;
use super::node::{NodeId, NodeOutcome};
use super::scope::Scope;
use crate::answers::{self, Answers, UNKNOWN};
use crate::conversation::{Batch, Ending, Participant, converse};
use crate::deprecated::warnings;
use crate::diagnose::{DEFERRED, Failed, Reporter};
use crate::failure::Failure;
use crate::fingerprint::plan_key;
use crate::functions::Functions;
use crate::instances::{self, Instances, ProviderInstance, unavailable};
use crate::request::PlanRequest;
use crate::services::Services;
use crate::subject::Subject;

/// Why a conversation ends without a plan.
pub(super) enum Halt {
    Failed(Failure),
    /// More ephemerals are needed: the next conversation opens them.
    Restart,
}

impl From<Failure> for Halt {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

pub(super) struct Planner<'a> {
    pub(super) draft: Draft<'a>,
    pub(super) dispatcher: Dispatcher<'a>,
    pub(super) answers: Answers,
    pub(super) moves: Moves,
    /// The state's key for fingerprints.
    pub(super) key: [u8; 32],
    imports: Vec<Import>,
    types: HashMap<(InstanceId, Kind, Arc<str>), Subject>,
    /// Nodes whose dependencies are decided.
    ready: VecDeque<NodeId>,
}

impl Participant for Planner<'_> {
    type Error = Halt;
    const CONCURRENT: bool = true;

    fn receive(&mut self, events: Vec<Event>, actions: Vec<Body>) -> Result<(), Halt> {
        for event in events {
            match event {
                Event::Instance(instance) => self.add_instance(*instance),
                Event::Body(body) => self.add_body(body, false),
                Event::Group(group) => self.moves.groups.push(group),
                Event::Question(question) => self.add_question(question),
            }
        }
        actions.into_iter().for_each(|action| self.add_body(Box::new(action), true));
        self.answers.take_calls().into_iter().for_each(|call| self.dispatcher.jobs.push(None, Job::Call(call)));
        loop {
            while let Some(id) = self.ready.pop_front() {
                let dispatched = self.dispatcher.dispatch(&mut self.draft, id);
                self.conclude(id, dispatched);
            }
            if self.dispatcher.ephemerals.grew {
                return Err(Halt::Restart);
            }
            let Some(finished) = self.dispatcher.jobs.try_next()? else { return Ok(()) };
            self.integrate(finished);
        }
    }

    fn take_answers(&mut self) -> Vec<(QuestionId, Answer)> {
        self.answers.take()
    }

    async fn wait(&mut self, done: bool) -> Result<bool, Halt> {
        let Some(finished) = self.dispatcher.jobs.next().await? else { return Ok(done && self.release_dangling()) };
        self.integrate(finished);
        Ok(true)
    }
}

impl<'a> Planner<'a> {
    pub(super) fn new(request: &'a PlanRequest<'a>, services: &Arc<Services>, settings: &Settings) -> Result<Self, Failure> {
        let key = request.state.key();
        let dispatcher = Dispatcher {
            rules: Rules { options: &request.options, default_age: settings.refresh },
            scope: (!request.options.invoke.is_empty()).then(Scope::default),
            pool: Arc::clone(&services.pool),
            instances: Instances::new(request.state.instances()?),
            ephemerals: NeededEphemerals::default(),
            jobs: Jobs::new(Arc::clone(services), request.interrupt.clone(), plan_key(&key), settings.parallelism),
        };
        let (draft, answers) = (Draft::new(request.state)?, Answers::new(Functions::new(plan_key(&key), &[])));
        Ok(Self { draft, dispatcher, answers, moves: Moves::default(), key, imports: Vec::new(), types: HashMap::new(), ready: VecDeque::new() })
    }

    /// Decides every body of the specification.
    pub(super) async fn run(&mut self, specification: &mut dyn Specification, ahead: Option<Batch>) -> Result<(), Halt> {
        match converse(specification, self, ahead).await? {
            Ending::Invalid(errors) => self.draft.report.errors.extend(errors),
            Ending::Complete if self.draft.graph.iter().all(|(_, node)| node.outcome.is_some() || !node.walked) => {}
            Ending::Complete | Ending::Stuck => {
                self.draft.report.check()?;
                for (address, dependencies) in specification.waits() {
                    let id = self.draft.graph.enter(&address, Kind::Resource);
                    self.draft.graph.connect(id, dependencies);
                }
                self.draft.report.errors.push(super::cycle::explain(&self.draft.graph, specification));
            }
        }
        self.draft.report.check()?;
        self.moves.check(&mut self.draft);
        warn_of_duplicates(std::mem::take(&mut self.imports), &self.dispatcher.instances, &mut self.draft.report);
        Ok(())
    }

    /// Plans the deletion of the orphans: the records that no body has claimed.
    pub(super) fn plan_orphans(&mut self) {
        let mut orphans: Vec<Address> = self.draft.prior.unclaimed.keys().cloned().collect();
        orphans.sort_by(|a, b| a.as_str().cmp(b.as_str()));
        orphans.iter().for_each(|address| self.plan_deletion(address, false));
    }

    /// Plans the deletion of one record, unless the options keep or forget it.
    pub(super) fn plan_deletion(&mut self, address: &Address, read: bool) {
        let Some(head) = self.draft.prior.unclaimed.remove(address) else { return };
        let id = self.draft.graph.enter(address, head.kind);
        let node = self.draft.graph.node_mut(id);
        (node.kind, node.head) = (head.kind, Some(head));
        let dispatched = self.dispatcher.dispatch_deletion(&mut self.draft, id, address, read);
        self.conclude(id, dispatched);
    }

    /// Finishes the jobs that were queued after the conversation.
    pub(super) async fn wait_for_all(&mut self) -> Result<(), Failure> {
        while let Some(finished) = self.dispatcher.jobs.next().await? {
            self.integrate(finished);
        }
        Ok(())
    }

    pub(super) fn add_instance(&mut self, instance: Instance) {
        let providers = self.dispatcher.pool.providers();
        if let Ok(schema) = providers.schema(&instance.binding.package) {
            let reporter = Reporter::new(&instance.address);
            self.draft.report.warnings.extend(warnings(
                &reporter,
                &format!("the provider {}", instance.binding.package),
                &schema.provider,
                &instance.config,
            ));
        }
        match instances::fingerprint(&self.key, providers, &instance) {
            Ok(fingerprint) => self.dispatcher.instances.add(instance, fingerprint),
            Err(failure) => {
                self.draft.report.errors.push(unavailable(failure).at(instance.span, ""));
                self.dispatcher.instances.add(instance, None);
            }
        }
    }

    fn add_question(&mut self, question: Question) {
        let Some((question, owner, path)) = self.answers.route(question) else { return };
        let id = self.draft.graph.enter(&owner, Kind::Resource);
        let node = self.draft.graph.node_mut(id);
        if node.outcome.is_some() { self.answer(id, question, &path) } else { node.questions.push((question, path)) }
    }

    fn add_body(&mut self, mut body: Box<Body>, is_action: bool) {
        if let Some((_, import)) = self.dispatcher.rules.options.import.as_ref().filter(|(address, _)| *address == body.address) {
            body.meta.import = Some(import.clone());
        }
        let id = self.draft.graph.enter(&body.address, body.kind);
        let node = self.draft.graph.node_mut(id);
        (node.walked, node.kind, node.is_action) = (true, body.kind, is_action);
        let enqueued = self.enqueue(id, body);
        self.conclude(id, enqueued);
    }

    /// Matches a body with its record, and keeps it until its dependencies are decided.
    fn enqueue(&mut self, id: NodeId, body: Box<Body>) -> Dispatched {
        let Some(provider) = self.dispatcher.instances.get(body.instance).cloned() else {
            return Err(Diagnostic::error("engine.instance", format!("{}: its provider instance was not announced", body.address)).at(body.span, ""));
        };
        let subject = if self.draft.graph.node(id).is_action {
            Subject::of_action(&self.dispatcher.pool, &provider.binding, &body)?
        } else {
            self.type_of(&body, &provider)?
        };
        if subject.deprecates() {
            let name = format!("the type {}", body.type_name);
            self.draft.report.warnings.extend(warnings(&Reporter::new(&body.address), &name, &subject.schema().block, &body.config));
        }
        if body.kind != Kind::Ephemeral {
            self.moves.claim(&mut self.draft, id, &body)?;
            if let Some(fingerprints) = provider.fingerprints(&self.key, subject.shape(), &body) {
                let node = self.draft.graph.node_mut(id);
                move_with_instance(node, &self.key, &body, &provider, subject.shape(), fingerprints);
                let ignored = node.head.as_ref().is_some_and(|head| head.fingerprint == Some(fingerprints.ignoring));
                node.fingerprint = Some(fingerprints.select(ignored));
            }
        }
        self.imports.extend(Import::of(&body, &subject));
        self.draft.graph.connect(id, provider.dependencies(&body));
        let node = self.draft.graph.node_mut(id);
        (node.body, node.repeatable, node.expires) = (Some(body), subject.schema().repeatable, subject.schema().expires);
        if node.waits.open == 0 {
            self.ready.push_back(id);
        }
        Ok(None)
    }

    /// The type of a body, looked up once per instance. Its address is that of the first such body.
    fn type_of(&mut self, body: &Body, provider: &ProviderInstance) -> Result<Subject, Diagnostic> {
        let key = (body.instance, body.kind, Arc::clone(&body.type_name));
        if let Some(subject) = self.types.get(&key) {
            return Ok(subject.clone());
        }
        let subject = Subject::new(&self.dispatcher.pool, &provider.binding, body.kind, &body.type_name, &body.address)?;
        self.types.insert(key, subject.clone());
        Ok(subject)
    }

    fn integrate(&mut self, Finished { node, result, mut diagnostics }: Finished) {
        let Draft { graph, prior, content, report } = &mut self.draft;
        let Some(id) = node else {
            if let Ok(JobResult::Call(call, result)) = result {
                self.answers.finish_call(&call, result, &mut diagnostics);
            }
            return report.add(diagnostics);
        };
        let (node, options, instances) = (graph.node_mut(id), self.dispatcher.rules.options, &self.dispatcher.instances);
        let was_interrupted = !prior.intents_of(node).is_empty();
        let outcome = match (result, diagnostics.iter_mut().find(|diagnostic| diagnostic.code == DEFERRED)) {
            (Ok(result), _) => Integrator { node, was_interrupted, report, options, instances, key: &self.key }.integrate(result),
            (Err(Failed), None) => Ok(NodeOutcome::Failed),
            (Err(Failed), Some(deferral)) => {
                deferral.severity = Severity::Warning;
                // The intents of a killed run stay open until the object can be read.
                content.closes.retain(|(address, _)| address != node.stored_address());
                Ok(NodeOutcome::Blocked)
            }
        };
        report.add(diagnostics);
        self.conclude(id, outcome.map(Some));
    }

    /// Settles a node that is decided or has failed: answers the questions about it, and releases what waited for it.
    fn conclude(&mut self, id: NodeId, dispatched: Dispatched) {
        let outcome = dispatched.unwrap_or_else(|error| {
            self.draft.report.errors.push(error);
            Some(NodeOutcome::Failed)
        });
        let node = self.draft.graph.node_mut(id);
        if outcome.is_none() || node.outcome.is_some() {
            return;
        }
        node.outcome = outcome;
        for (question, path) in std::mem::take(&mut node.questions) {
            self.answer(id, question, &path);
        }
        self.ready.extend(self.draft.graph.release_waiters(id));
    }

    fn answer(&mut self, id: NodeId, question: QuestionId, path: &Path) {
        let node = self.draft.graph.node(id);
        let answer = match &node.outcome {
            Some(NodeOutcome::Visited(visited)) => answers::from_object(&visited.subject, &visited.after, &visited.sensitive_after, path),
            Some(NodeOutcome::Ephemeral(opened)) => answers::from_object(&opened.1, &opened.0, &[], path),
            Some(NodeOutcome::Recorded) => {
                let record = self.draft.prior.load(node);
                let answer =
                    record.and_then(|record| record.map_or(Ok(UNKNOWN), |record| answers::from_record(&self.dispatcher.pool, &record, path)));
                answer.unwrap_or_else(|error| {
                    self.draft.report.errors.push(error);
                    Answer::Failed
                })
            }
            Some(NodeOutcome::Absent | NodeOutcome::Forgotten | NodeOutcome::Blocked | NodeOutcome::Action(_)) => UNKNOWN,
            Some(NodeOutcome::Failed) | None => Answer::Failed,
        };
        self.answers.push(question, answer);
    }

    /// Settles the nodes that are waited for but were never walked; whether there were any.
    fn release_dangling(&mut self) -> bool {
        let dangling: Vec<NodeId> = self.draft.graph.ids().filter(|id| self.draft.graph.node(*id).is_dangling()).collect();
        dangling.iter().for_each(|id| self.conclude(*id, Ok(Some(NodeOutcome::Absent))));
        !dangling.is_empty()
    }
}

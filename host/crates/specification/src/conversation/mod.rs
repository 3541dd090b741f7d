//! The specification's side of a conversation with the engine.
//!
//! Each turn runs these parts in order. Each owns its queues; they share only the [`Context`].
//!
//! 1. [`Walk`] finds resources, provider instances, aliases and groups, and registers them.
//! 2. [`IgnoredAttributes`] compares the ignored attributes that were read with the objects.
//! 3. [`InstanceQueue`] emits the provider instances whose configuration is evaluated.
//! 4. [`Bodies`] emits the resources whose configuration is evaluated, each after its instance.
//! 5. [`Questions`] emits what the evaluator needs from the engine. An answer wakes what waited for it.
//!
//! No event leaves once there is an error. If no part can proceed and the engine owes no answer, there is a cycle.

mod bodies;
mod body;
mod checks;
mod concealed;
mod context;
mod deadlock;
mod edges;
mod groups;
mod ignored;
mod instances;
mod lookup;
mod output;
mod presence;
mod questions;
mod reference_lists;
mod registry;
mod replace_triggers;
mod scan;
mod template;
#[cfg(test)]
mod tests;
mod walk;

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::{Answer, Body, Demand, Input, Output, Progress, QuestionId, ReplaceTrigger, Settings, Specification};
use pravo_model::{Address, Dependencies};

use self::bodies::Bodies;
use self::context::Context;
use self::ignored::IgnoredAttributes;
use self::instances::InstanceQueue;
use self::output::Outputs;
use self::questions::Questions;
use self::walk::Walk;
use crate::evaluator::RootEvaluator;
use crate::load::Package;
use crate::requirements::ProviderRequirement;

/// What is known of a root before a conversation begins.
pub(crate) struct RootInfo {
    pub(crate) inputs: Vec<Input>,
    pub(crate) settings: Settings,
    pub(crate) requirements: Vec<ProviderRequirement>,
    /// The syntax of the user's packages.
    pub(crate) packages: Arc<Vec<Package>>,
}

pub(crate) struct Conversation {
    root: RootInfo,
    cx: Context,
    walk: Walk,
    ignored: IgnoredAttributes,
    instances: InstanceQueue,
    bodies: Bodies,
    questions: Questions,
    outputs: Outputs,
    /// The next batch, if it was evaluated ahead of time.
    prepared: Option<Result<Progress, Vec<Diagnostic>>>,
}

impl Conversation {
    pub(crate) fn new(evaluator: RootEvaluator, sources: SourceMap, schemas: HashMap<String, Arc<ProviderSchema>>, root: RootInfo) -> Self {
        Self {
            walk: Walk::new(evaluator.session.root(), Arc::clone(&root.packages)),
            cx: Context::new(evaluator, sources, schemas),
            root,
            ignored: IgnoredAttributes::default(),
            instances: InstanceQueue::default(),
            bodies: Bodies::default(),
            questions: Questions::default(),
            outputs: Outputs::default(),
            prepared: None,
        }
    }

    fn next_batch(&mut self) -> Result<Progress, Vec<Diagnostic>> {
        let more = self.fill_batch()?;
        let (done, cx) = (!more && self.is_done(), &mut self.cx);
        if done {
            self.walk.finish(cx);
        } else if !more && cx.errors.is_empty() && cx.events.is_empty() && !self.questions.can_be_answered(&cx.registry) {
            cx.errors.push(deadlock::explain(&cx.evaluator, &cx.registry, &self.walk));
        }
        Ok(Progress { events: cx.take_batch()?, more, done })
    }

    /// Runs turns until the batch is full (`true`) or nothing can be done without an answer.
    fn fill_batch(&mut self) -> Result<bool, Vec<Diagnostic>> {
        loop {
            let cx = &mut self.cx;
            self.walk.run(cx)?;
            self.outputs.request(&mut cx.evaluator);
            cx.evaluator.run()?;
            for checked in self.ignored.check(cx)? {
                self.bodies.release(&mut cx.registry, checked);
            }
            if !cx.errors.is_empty() {
                return Ok(false);
            }
            cx.events.extend(cx.groups.resolve(&cx.evaluator, &cx.demand, &mut cx.errors));
            let mut progressed = self.instances.emit(cx, &self.root.requirements);
            progressed |= self.bodies.emit(cx, &self.walk, &self.questions, &mut self.ignored);
            for answered in self.questions.emit(cx, &self.walk) {
                self.wake(answered);
                progressed = true;
            }
            if self.cx.is_batch_full() || !progressed {
                return Ok(self.cx.is_batch_full());
            }
        }
    }

    fn wake(&mut self, answered: pravo_cue::QuestionId) {
        self.walk.wake(answered);
        self.bodies.wake(answered);
    }

    fn is_done(&self) -> bool {
        let registry = &self.cx.registry;
        self.walk.is_done() && self.instances.is_done(registry) && self.bodies.is_done(registry) && self.questions.is_done()
    }
}

impl Specification for Conversation {
    fn settings(&self) -> &Settings {
        &self.root.settings
    }

    fn sources(&self) -> &SourceMap {
        &self.cx.sources
    }

    fn inputs(&self) -> Vec<Input> {
        self.root.inputs.clone()
    }

    fn demand(&mut self, demand: Demand) {
        self.cx.demand = demand;
    }

    fn makes_nothing(&mut self) {
        self.cx.makes_nothing = true;
    }

    fn advance(&mut self) -> Result<Progress, Vec<Diagnostic>> {
        self.prepared.take().unwrap_or_else(|| self.next_batch())
    }

    fn prepare(&mut self) {
        self.prepared = Some(self.advance());
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        let question = pravo_cue::QuestionId(question.0);
        self.questions.answer(&mut self.cx, question, answer);
        self.wake(question);
    }

    fn take_actions(&mut self) -> Vec<Body> {
        self.bodies.take_actions()
    }

    fn take_replace_triggers(&mut self) -> Vec<ReplaceTrigger> {
        self.bodies.take_replace_triggers()
    }

    fn incomplete_resources(&self) -> Vec<Diagnostic> {
        self.walk.presence().incomplete_resources(&self.cx.evaluator)
    }

    fn invalid_bodies(&self) -> Vec<Address> {
        bodies::invalid(&self.cx)
    }

    fn want_output(&mut self, path: Option<&str>) -> Result<(), Vec<Diagnostic>> {
        self.ignored.has_output = true;
        self.outputs.add(path)
    }

    fn output(&mut self, path: Option<&str>) -> Result<Output, Vec<Diagnostic>> {
        output::read(&mut self.cx, &self.ignored, path)
    }

    fn not_concrete(&self) -> Vec<Diagnostic> {
        output::not_concrete(&self.cx.evaluator)
    }

    fn locate(&self, path: &str) -> Option<Span> {
        lookup::span(&self.cx.evaluator, &path.parse().ok()?)
    }

    fn written_path(&self, path: &str) -> Option<String> {
        Some(lookup::written_path(&self.cx.evaluator, &path.parse().ok()?)?.to_string())
    }

    fn originals(&self, address: &Address) -> Vec<Address> {
        lookup::originals(&self.cx.evaluator, &self.cx.registry, address)
    }

    fn waits(&self) -> Vec<(Address, Dependencies)> {
        let graph = deadlock::wait_graph(&self.cx.evaluator.session, &self.cx.registry);
        graph.into_iter().map(|(address, owners)| (address, owners.into_iter().collect())).collect()
    }
}

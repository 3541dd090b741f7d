//! A specification that is known in full: it tells its instances and bodies, and asks nothing.

use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_model::specification::{Answer, Body, Demand, Event, Input, Instance, Output, Progress, QuestionId, Settings, Specification};
use pravo_model::{Address, Dependencies, Value};

#[derive(Clone)]
pub(super) struct Replay {
    settings: Settings,
    sources: SourceMap,
    pub(super) instances: Vec<Instance>,
    pub(super) bodies: Vec<Body>,
}

impl Replay {
    /// An empty one with the settings of another.
    pub(super) fn new(like: &dyn Specification) -> Self {
        Self { settings: like.settings().clone(), sources: like.sources().clone(), instances: Vec::new(), bodies: Vec::new() }
    }
}

impl Specification for Replay {
    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn sources(&self) -> &SourceMap {
        &self.sources
    }

    fn advance(&mut self) -> Result<Progress, Vec<Diagnostic>> {
        let instances = self.instances.drain(..).map(|instance| Event::Instance(Box::new(instance)));
        let events = instances.chain(self.bodies.drain(..).map(|body| Event::Body(Box::new(body)))).collect();
        Ok(Progress { events, more: false, done: true })
    }

    fn answer(&mut self, _: QuestionId, _: Answer) {}

    fn demand(&mut self, _: Demand) {}

    fn want_output(&mut self, _: Option<&str>) -> Result<(), Vec<Diagnostic>> {
        Ok(())
    }

    fn output(&mut self, _: Option<&str>) -> Result<Output, Vec<Diagnostic>> {
        Ok(Output { value: Value::Null, sensitive: Vec::new() })
    }

    fn not_concrete(&self) -> Vec<Diagnostic> {
        Vec::new()
    }

    fn locate(&self, _: &str) -> Option<Span> {
        None
    }

    fn originals(&self, _: &Address) -> Vec<Address> {
        Vec::new()
    }

    fn waits(&self) -> Vec<(Address, Dependencies)> {
        Vec::new()
    }

    fn inputs(&self) -> Vec<Input> {
        Vec::new()
    }
}

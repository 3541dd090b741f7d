//! Converts between [`Specification`] and [`Conversation`].

use pravo_diag::{Diagnostic, SourceMap, Span};

use super::{Event, Progress, Settings, Specification};
use crate::front_end::{
    self, Batch, Conversation, Inputs, Locator, Outputs, Purpose, ReplaceTrigger,
};
use crate::settings::EngineSettings;
use crate::specification::{Answer, Body, Demand, Input, Output, QuestionId};
use crate::{Address, Dependencies, Value};

/// Lets the engine use an implementation of the released trait.
#[doc(hidden)]
pub struct AsConversation(Box<dyn Specification>);

impl AsConversation {
    /// Announces the purpose to a specification that has not been advanced yet.
    ///
    /// # Errors
    /// If the specification rejects the path of an output. The diagnostics come with their sources.
    pub fn new(
        mut specification: Box<dyn Specification>,
        purpose: &Purpose,
    ) -> Result<Self, (Vec<Diagnostic>, SourceMap)> {
        if purpose.demand != Demand::All {
            specification.demand(purpose.demand.clone());
        }
        if purpose.inspects_only {
            specification.makes_nothing();
        }
        for path in &purpose.outputs {
            specification
                .want_output(path.as_deref())
                .map_err(|errors| (errors, specification.sources().clone()))?;
        }
        Ok(Self(specification))
    }

    /// The specification, as far as it has been evaluated.
    pub fn into_inner(self) -> Box<dyn Specification> {
        self.0
    }
}

impl Conversation for AsConversation {
    fn settings(&self) -> EngineSettings {
        let Settings {
            refresh,
            parallelism,
            ..
        } = *self.0.settings();
        EngineSettings {
            refresh,
            parallelism,
            ..EngineSettings::default()
        }
    }

    fn sources(&self) -> &SourceMap {
        self.0.sources()
    }

    fn advance(&mut self) -> Result<Batch, Vec<Diagnostic>> {
        let Progress { events, more, done } = self.0.advance()?;
        let events = events.into_iter().map(|event| match event {
            Event::Instance(instance) => front_end::Event::Instance(instance),
            Event::Body(body) => front_end::Event::Body(body),
            Event::Group(group) => front_end::Event::Group(group),
            Event::Question(question) => front_end::Event::Question(question),
        });
        let actions = self
            .0
            .take_actions()
            .into_iter()
            .map(|action| front_end::Event::Action(Box::new(action)));
        let triggers = self
            .0
            .take_replace_triggers()
            .into_iter()
            .map(front_end::Event::ReplaceTrigger);
        Ok(Batch {
            events: triggers.chain(events).chain(actions).collect(),
            more,
            done,
        })
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        self.0.answer(question, answer);
    }

    fn locator(&self) -> &dyn Locator {
        self
    }

    fn inputs(&self) -> &dyn Inputs {
        self
    }

    fn outputs(&mut self) -> Option<&mut dyn Outputs> {
        Some(self)
    }
}

impl Locator for AsConversation {
    fn locate(&self, path: &str) -> Option<Span> {
        self.0.locate(path)
    }

    fn waits(&self) -> Vec<(Address, Dependencies)> {
        self.0.waits()
    }

    fn written_path(&self, path: &str) -> Option<String> {
        self.0.written_path(path)
    }

    fn originals(&self, address: &Address) -> Vec<Address> {
        self.0.originals(address)
    }

    fn invalid_bodies(&self) -> Vec<Address> {
        self.0.invalid_bodies()
    }

    fn incomplete_resources(&self) -> Vec<Diagnostic> {
        self.0.incomplete_resources()
    }
}

impl Inputs for AsConversation {
    fn hashes(&self) -> Vec<Input> {
        self.0.inputs()
    }
}

impl Outputs for AsConversation {
    fn output(&mut self, path: Option<&str>) -> Result<Output, Vec<Diagnostic>> {
        self.0.output(path)
    }

    fn not_concrete(&self) -> Vec<Diagnostic> {
        self.0.not_concrete()
    }
}

/// Changes the purpose of a conversation that has started. It fails, and changes nothing, only if
/// the path of an output is malformed.
type SetPurpose<C> = fn(&mut C, &Purpose) -> Result<(), Vec<Diagnostic>>;

/// Offers a conversation to callers of the released trait.
#[doc(hidden)]
pub struct AsSpecification<C> {
    conversation: C,
    settings: Settings,
    purpose: Purpose,
    set_purpose: SetPurpose<C>,
    /// [`Specification::not_concrete`] takes `&self`, but [`Conversation::outputs`] does not.
    not_concrete: fn(&C) -> Vec<Diagnostic>,
    prepared: Option<Result<Progress, Vec<Diagnostic>>>,
    actions: Vec<Body>,
    triggers: Vec<ReplaceTrigger>,
}

impl<C: Conversation> AsSpecification<C> {
    /// Wraps a conversation that has no outputs and works the same for every purpose.
    pub fn new(conversation: C, settings: Settings) -> Self {
        Self {
            conversation,
            settings,
            purpose: Purpose::default(),
            set_purpose: |_, _| Ok(()),
            not_concrete: |_| Vec::new(),
            prepared: None,
            actions: Vec::new(),
            triggers: Vec::new(),
        }
    }

    /// Wraps a conversation that was started for the default purpose. The released trait declares
    /// the purpose piece by piece, and `set_purpose` is called after each.
    pub fn with_outputs(conversation: C, settings: Settings, set_purpose: SetPurpose<C>) -> Self
    where
        C: Outputs,
    {
        Self {
            set_purpose,
            not_concrete: C::not_concrete,
            ..Self::new(conversation, settings)
        }
    }

    fn change_purpose(&mut self, purpose: Purpose) -> Result<(), Vec<Diagnostic>> {
        (self.set_purpose)(&mut self.conversation, &purpose)?;
        self.purpose = purpose;
        Ok(())
    }
}

impl<C: Conversation> Specification for AsSpecification<C> {
    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn sources(&self) -> &SourceMap {
        self.conversation.sources()
    }

    fn advance(&mut self) -> Result<Progress, Vec<Diagnostic>> {
        if let Some(prepared) = self.prepared.take() {
            return prepared;
        }

        // The released trait hands out actions and triggers through methods of their own, so those
        // events are set aside.
        let Batch { events, more, done } = self.conversation.advance()?;
        let mut progress = Progress {
            events: Vec::with_capacity(events.len()),
            more,
            done,
        };
        for event in events {
            match event {
                front_end::Event::Instance(instance) => {
                    progress.events.push(Event::Instance(instance))
                }
                front_end::Event::Body(body) => progress.events.push(Event::Body(body)),
                front_end::Event::Group(group) => progress.events.push(Event::Group(group)),
                front_end::Event::Question(question) => {
                    progress.events.push(Event::Question(question))
                }
                front_end::Event::Action(action) => self.actions.push(*action),
                front_end::Event::ReplaceTrigger(trigger) => self.triggers.push(trigger),
                front_end::Event::SecretArgument(_)
                | front_end::Event::Warning(_)
                | front_end::Event::PassedInstance { .. } => {}
                // Dropping one of these could make a plan delete an object.
                front_end::Event::Relations(_)
                | front_end::Event::Expansion(_)
                | front_end::Event::Rule(_) => {
                    let error = Diagnostic::error(
                        "specification.unsupported",
                        "the trait Specification cannot describe Terraform's modules or a list in \
                         $from",
                    );
                    return Err(vec![
                        error.with_help("open the root with pravo_workspace::Loader"),
                    ]);
                }
            }
        }
        Ok(progress)
    }

    fn prepare(&mut self) {
        self.prepared = Some(self.advance());
    }

    fn take_actions(&mut self) -> Vec<Body> {
        std::mem::take(&mut self.actions)
    }

    fn take_replace_triggers(&mut self) -> Vec<ReplaceTrigger> {
        std::mem::take(&mut self.triggers)
    }

    fn invalid_bodies(&self) -> Vec<Address> {
        self.conversation.locator().invalid_bodies()
    }

    fn incomplete_resources(&self) -> Vec<Diagnostic> {
        self.conversation.locator().incomplete_resources()
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        self.conversation.answer(question, answer);
    }

    fn demand(&mut self, demand: Demand) {
        // This cannot fail, because the paths of the outputs have been accepted before.
        let _ = self.change_purpose(Purpose {
            demand,
            ..self.purpose.clone()
        });
    }

    fn makes_nothing(&mut self) {
        // This cannot fail either.
        let _ = self.change_purpose(Purpose {
            inspects_only: true,
            ..self.purpose.clone()
        });
    }

    fn want_output(&mut self, path: Option<&str>) -> Result<(), Vec<Diagnostic>> {
        self.change_purpose(self.purpose.clone().with_output(path))
    }

    fn output(&mut self, path: Option<&str>) -> Result<Output, Vec<Diagnostic>> {
        self.conversation.outputs().map_or(
            Ok(Output {
                value: Value::Null,
                sensitive: Vec::new(),
            }),
            |outputs| outputs.output(path),
        )
    }

    fn not_concrete(&self) -> Vec<Diagnostic> {
        (self.not_concrete)(&self.conversation)
    }

    fn locate(&self, path: &str) -> Option<Span> {
        self.conversation.locator().locate(path)
    }

    fn written_path(&self, path: &str) -> Option<String> {
        self.conversation.locator().written_path(path)
    }

    fn originals(&self, address: &Address) -> Vec<Address> {
        self.conversation.locator().originals(address)
    }

    fn waits(&self) -> Vec<(Address, Dependencies)> {
        self.conversation.locator().waits()
    }

    fn inputs(&self) -> Vec<Input> {
        self.conversation.inputs().hashes()
    }
}

//! What exists only to keep the released API working. It is re-exported from
//! [`crate::specification`].
//!
//! [`Specification`] is the released form of [`Conversation`](crate::front_end::Conversation).
//! There is an adapter in each direction.

mod adapters;
#[cfg(test)]
mod tests;

use pravo_diag::{Diagnostic, SourceMap, Span};

pub use self::adapters::{AsConversation, AsSpecification};
use crate::front_end::ReplaceTrigger;
use crate::settings::{EngineSettings, Location, RootSettings};
use crate::specification::{
    Answer, Body, Demand, Group, Input, Instance, Output, Question, QuestionId, VersionConstraint,
};
pub use crate::specification::{CallSite as CallPlace, VersionConstraint as VersionWish};
use crate::{Address, Dependencies, RefreshAge};

/// Part of the `$settings` field. [`RootSettings`] has all of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The default refresh age.
    pub refresh: RefreshAge,
    /// The maximum number of concurrent operations, at least 1.
    pub parallelism: usize,
    /// The path of the state file, as written. It keeps its default if the state is remote.
    pub state: String,
    /// The versions of pravo that the specification requires.
    pub pravo: Option<VersionConstraint>,
}

impl Default for Settings {
    fn default() -> Self {
        EngineSettings::default().into()
    }
}

#[doc(hidden)]
impl From<EngineSettings> for Settings {
    fn from(
        EngineSettings {
            refresh,
            parallelism,
            ..
        }: EngineSettings,
    ) -> Self {
        Self {
            refresh,
            parallelism,
            state: "pravo.state".to_owned(),
            pravo: None,
        }
    }
}

#[doc(hidden)]
impl From<&RootSettings> for Settings {
    fn from(root: &RootSettings) -> Self {
        let mut settings = Self {
            pravo: root.pravo.clone(),
            ..root.engine.into()
        };
        if let Location::File(path) = &root.state.location {
            settings.state.clone_from(path);
        }
        settings
    }
}

/// A result of the evaluation, or a question for the engine.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// A provider instance. It comes before the first body that uses it.
    Instance(Box<Instance>),
    /// A complete body.
    Body(Box<Body>),
    /// A group that has a `$from`.
    Group(Group),
    /// A question.
    Question(Question),
}

/// The result of one [`Specification::advance`].
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Progress {
    /// The events, in the order in which they were produced.
    pub events: Vec<Event>,
    /// Whether another call can produce more without any answer.
    pub more: bool,
    /// Whether everything is evaluated, so that no further events will come.
    pub done: bool,
}

/// One evaluation of a specification.
///
/// The engine calls [`Specification::advance`] until an answer is needed, answers each question
/// once, and calls it again.
pub trait Specification: Send {
    /// The `$settings`.
    fn settings(&self) -> &Settings;

    /// The sources that spans point into.
    fn sources(&self) -> &SourceMap;

    /// Evaluates until a batch is full or an answer is needed.
    ///
    /// # Errors
    /// If the specification is invalid, which includes a cycle through resources
    /// (`cycle: a -> b -> a`).
    fn advance(&mut self) -> Result<Progress, Vec<Diagnostic>>;

    /// Computes the result of the next [`Specification::advance`] ahead of time.
    fn prepare(&mut self) {}

    /// The bodies of the actions that the last [`Specification::advance`] completed. They are never
    /// stored, so their kind is [`Kind::Ephemeral`](crate::schema::Kind::Ephemeral). Their types
    /// are among the `actions` of the schema.
    fn take_actions(&mut self) -> Vec<Body> {
        Vec::new()
    }

    /// The `replace_triggered_by` entries of the bodies that the last [`Specification::advance`]
    /// returned.
    #[doc(hidden)]
    fn take_replace_triggers(&mut self) -> Vec<ReplaceTrigger> {
        Vec::new()
    }

    /// The resources whose bodies have an error, after [`Specification::advance`] has failed.
    fn invalid_bodies(&self) -> Vec<Address> {
        Vec::new()
    }

    /// Errors about incomplete values that might be resources. A plan reports them, but
    /// [`Demand::Nothing`] skips them.
    fn incomplete_resources(&self) -> Vec<Diagnostic> {
        Vec::new()
    }

    /// Answers a question.
    fn answer(&mut self, question: QuestionId, answer: Answer);

    /// Sets how much has to be known. Call it before the first [`Specification::advance`]. The
    /// default is [`Demand::All`].
    fn demand(&mut self, demand: Demand);

    /// Declares that no object will be created or updated from the bodies. Call it before the first
    /// answer.
    #[doc(hidden)]
    fn makes_nothing(&mut self) {}

    /// Declares that a path will be read with [`Specification::output`], so that the evaluation
    /// asks for what it needs. `None` means all plain fields. Call it before the first
    /// [`Specification::advance`].
    ///
    /// # Errors
    /// If the path is malformed.
    fn want_output(&mut self, path: Option<&str>) -> Result<(), Vec<Diagnostic>>;

    /// The value at a CUE path, as far as the answers determine it. `None` selects the whole
    /// specification, without definitions, hidden fields and provider instances.
    ///
    /// # Errors
    /// If the path does not exist or its value is an error.
    fn output(&mut self, path: Option<&str>) -> Result<Output, Vec<Diagnostic>>;

    /// Errors about plain fields that are neither concrete nor waiting for an apply. All fields
    /// must have been wanted.
    fn not_concrete(&self) -> Vec<Diagnostic>;

    /// The position of the value at a CUE path, or else of the closest enclosing value within the
    /// same resource or provider instance.
    fn locate(&self, path: &str) -> Option<Span>;

    /// A path into a provider's value as the specification spells it, if the two can differ. For
    /// example, a block that occurs at most once is a list for the provider and a struct in CUE.
    fn written_path(&self, _path: &str) -> Option<String> {
        None
    }

    /// The addresses that an alias refers to. This also works for a path below an alias, and for a
    /// struct or list that holds only aliases. It is empty for any other address, and complete only
    /// once everything is evaluated.
    fn originals(&self, address: &Address) -> Vec<Address>;

    /// The incomplete bodies, each with the owners of the answers that it waits for. If the
    /// evaluation is stuck, they form the cycle.
    fn waits(&self) -> Vec<(Address, Dependencies)>;

    /// All loaded files and tags. A saved plan is stale if they differ.
    fn inputs(&self) -> Vec<Input>;
}

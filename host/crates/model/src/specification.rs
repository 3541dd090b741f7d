//! What the engine sees of a specification: a conversation.
//!
//! The engine calls [`Specification::advance`] until nothing more can be found out without an answer, gives the answers
//! (each question once), and calls it again. Everything that is found comes as an [`Event`], bodies in batches, so that memory is
//! bounded by what is in flight, not by what exists. A plan is one conversation, the apply another.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use pravo_diag::{Diagnostic, SourceMap, Span};

use crate::provider::ProviderBinding;
pub use crate::schema::Kind;
use crate::{Address, Dependencies, Path, RefreshAge, Value};

/// The `$settings` field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Default refresh age.
    pub refresh: RefreshAge,

    /// Operations in flight, at least 1.
    pub parallelism: usize,
    /// Path of the state file, as written.
    pub state: String,
    /// Which pravo the specification asks for.
    pub pravo: Option<VersionConstraint>,
}

// The names of version 0.1.0.
pub use self::{CallSite as CallPlace, VersionConstraint as VersionWish};

/// `$settings.pravo`: a version constraint on pravo itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionConstraint {
    /// The constraint, as written.
    pub constraint: String,
    /// Where it stands.
    pub span: Option<Span>,
}

impl Default for Settings {
    fn default() -> Self {
        Self { refresh: RefreshAge::Always, parallelism: 10, state: "pravo.state".to_owned(), pravo: None }
    }
}

/// What `ignore_changes` says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum IgnoreChanges {
    /// Nothing is ignored.
    #[default]
    None,
    /// Every attribute.
    All,
    /// These attributes, or parts of them as CUE paths: `tags.Name`.
    Names(Vec<String>),
}

/// A move that `$from` asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    /// The address that the record had.
    pub from: Address,
    /// Whether it comes from a group's `$from`.
    pub group: bool,
    /// The address that the provider instance had, where it moves along in the same group.
    pub instance: Option<Address>,
    /// Where the `$from` stands.
    pub span: Span,
}

/// The meta fields of a resource, a data source or an ephemeral.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Meta {
    /// `$lifecycle.create_before_destroy`.
    pub create_before_destroy: bool,
    /// `$lifecycle.prevent_destroy`.
    pub prevent_destroy: bool,
    /// `$lifecycle.ignore_changes`.
    pub ignore_changes: IgnoreChanges,
    /// `$lifecycle.refresh`, where it is set.
    pub refresh: Option<RefreshAge>,
    /// `$from`, its own or a group's above it (the inner one wins).
    pub from: Option<Move>,
    /// `$import` as an id.
    pub import: Option<String>,
    /// `$import` as an identity.
    pub import_identity: Option<Value>,
    /// The actions that `$lifecycle` names, in the order in which they run.
    pub triggers: Vec<(Trigger, Address)>,
}

/// The moment in a resource's life at which an action runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// Before an object is created, also in a replacement.
    BeforeCreate,
    /// After an object was created.
    AfterCreate,
    /// Before an update in place.
    BeforeUpdate,
    /// After an update in place.
    AfterUpdate,
}

impl Trigger {
    /// Every trigger.
    pub const ALL: [Self; 4] = [Self::BeforeCreate, Self::AfterCreate, Self::BeforeUpdate, Self::AfterUpdate];

    /// Its field in `$lifecycle`.
    pub fn name(self) -> &'static str {
        match self {
            Self::BeforeCreate => "before_create",
            Self::AfterCreate => "after_create",
            Self::BeforeUpdate => "before_update",
            Self::AfterUpdate => "after_update",
        }
    }
}

/// An entry of `$lifecycle.replace_triggered_by`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplaceTrigger {
    /// The resource that is replaced.
    pub resource: Address,
    /// The resource whose update or replacement causes that. It is among the other's [`Body::depends_on`].
    pub source: Address,
    /// The attribute of the source that has to change, as a path into the provider's value; the root for any change.
    pub attribute: Path,
}

impl ReplaceTrigger {
    /// A change of `attribute` in `source` replaces `resource`.
    pub fn new(resource: Address, source: Address, attribute: Path) -> Self {
        Self { resource, source, attribute }
    }
}

/// Number of a provider instance in one conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct InstanceId(pub u32);

/// A provider instance whose configuration is evaluated as far as it can be.
#[derive(Clone, Debug, PartialEq)]
pub struct Instance {
    /// Its number.
    pub id: InstanceId,
    /// Its CUE path, `$random`.
    pub address: Address,
    /// Which provider it is.
    pub binding: ProviderBinding,
    /// The attributes that are set; may hold unknowns.
    pub config: Value,
    /// Paths in `config` with ephemeral values: kept out of the state.
    pub ephemeral: Vec<Path>,
    /// Paths in `config` with sensitive values.
    pub sensitive: Vec<Path>,
    /// Resources, data sources and ephemerals that the configuration reads: every resource of the instance depends on them.
    pub dependencies: Dependencies,
    /// Where it stands.
    pub span: Span,
}

/// A resource, data source or ephemeral whose body is evaluated as far as it can be.
#[derive(Clone, Debug, PartialEq)]
pub struct Body {
    /// Its address.
    pub address: Address,
    /// What it is.
    pub kind: Kind,
    /// Its type in the provider's schema.
    pub type_name: Arc<str>,
    /// The provider instance; announced by [`Event::Instance`] before.
    pub instance: InstanceId,
    /// The attributes that are set by the specification, brought to the types of the schema; not set ones are absent. May hold unknowns.
    pub config: Value,
    /// Paths in `config` with sensitive values (beside what the schema marks).
    pub sensitive: Vec<Path>,
    /// Paths in `config` with ephemeral values; only write-only attributes have such.
    pub ephemeral: Vec<Path>,
    /// The meta fields.
    pub meta: Meta,
    /// What the body reads, directly, without itself. Nested resources are among them.
    pub references: Dependencies,
    /// What `$depends_on` names, groups resolved, without itself.
    pub depends_on: Dependencies,
    /// Whether it reads something that was answered with [`Answer::Failed`]: it must not be made.
    pub reads_failed: bool,
    /// Where it stands.
    pub span: Span,
}

/// A group with a `$from`.
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    /// Its address.
    pub address: Address,
    /// The move.
    pub from: Move,
}

/// Number of a question in one conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct QuestionId(pub u32);

/// Something that the evaluation needs from outside. Each is asked once.
#[derive(Clone, Debug, PartialEq)]
pub struct Question {
    /// Its number.
    pub id: QuestionId,
    /// What is asked.
    pub kind: QuestionKind,
}

/// What is asked.
#[derive(Clone, Debug, PartialEq)]
pub enum QuestionKind {
    /// An attribute of a resource, data source or ephemeral that its body does not set.
    Attribute {
        /// The owner.
        owner: Address,
        /// The attribute, or a part of it.
        path: Path,
    },
    /// A function call; all arguments are wholly known.
    Call {
        /// The provider.
        binding: ProviderBinding,
        /// The function.
        function: String,
        /// In the order of the parameters.
        arguments: Vec<Value>,
        /// Where the call stands.
        at: CallSite,
    },
}

/// Where a function is called, for what is to be said about it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallSite {
    /// The CUE path of the call.
    pub path: String,
    /// The place of the call.
    pub span: Option<Span>,
}

/// The answer to a question: final for the conversation.
#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    /// The value; null where the attribute is not set.
    Known {
        /// The value; may hold unknowns inside.
        value: Value,
        /// Whether it must not be shown.
        sensitive: bool,
        /// Whether it must not be stored.
        ephemeral: bool,
    },
    /// Known only after the apply.
    Unknown {
        /// Whether it must not be shown, once it is known.
        sensitive: bool,
        /// Whether it must not be stored, once it is known.
        ephemeral: bool,
    },
    /// It cannot be told. The engine reports the reason itself; here it goes on as something unknown, and bodies that read it say so.
    Failed,
}

/// Something that was found out.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// A provider instance; comes before the first body that uses it.
    Instance(Box<Instance>),
    /// A complete body.
    Body(Box<Body>),
    /// A group with a `$from`.
    Group(Group),
    /// A question.
    Question(Question),
}

/// What one [`Specification::advance`] gave.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Progress {
    /// In the order in which they were found; a batch.
    pub events: Vec<Event>,
    /// More can be found without any answer: call again.
    pub more: bool,
    /// Everything is evaluated; there will be no further events.
    pub done: bool,
}

/// What must be known in a conversation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Demand {
    /// Which resources there are, and what their meta fields say: a plan of everything.
    #[default]
    All,
    /// The same in a plan of a part; of what lies outside it need not be known what there is.
    Part {
        /// Addresses of which the plan is; none for all.
        targets: Vec<Address>,
        /// Addresses that it leaves out.
        excludes: Vec<Address>,
    },
    /// What meta fields say: only what exists is worked on.
    Meta,
    /// Nothing: it is looked at.
    Nothing,
}

/// A specification in evaluation.
pub trait Specification: Send {
    /// The `$settings`.
    fn settings(&self) -> &Settings;

    /// The sources, for diagnostics.
    fn sources(&self) -> &SourceMap;

    /// Goes on until a batch is full or nothing more can be found out without an answer.
    ///
    /// # Errors
    /// Whatever is wrong with the specification: nothing may be done then. A cycle through resources is one (`cycle: a -> b -> a`).
    fn advance(&mut self) -> Result<Progress, Vec<Diagnostic>>;

    /// Finds out ahead of time what the next [`Specification::advance`] tells.
    fn prepare(&mut self) {}

    /// The bodies of the actions that the last [`Specification::advance`] completed. They are never stored, so their kind is
    /// [`Kind::Ephemeral`]; their types are in the schema's `actions`.
    fn take_actions(&mut self) -> Vec<Body> {
        Vec::new()
    }

    /// The `replace_triggered_by` entries of the bodies that the last [`Specification::advance`] returned.
    fn take_replace_triggers(&mut self) -> Vec<ReplaceTrigger> {
        Vec::new()
    }

    /// After [`Specification::advance`] failed: the resources whose bodies have an error.
    fn invalid_bodies(&self) -> Vec<Address> {
        Vec::new()
    }

    /// Errors that a plan reports and [`Demand::Nothing`] passes over: incomplete values that may stand for resources.
    fn incomplete_resources(&self) -> Vec<Diagnostic> {
        Vec::new()
    }

    /// Answers a question.
    fn answer(&mut self, question: QuestionId, answer: Answer);

    /// Says before the first [`Specification::advance`] what must be known; where nothing is said, all.
    fn demand(&mut self, demand: Demand);

    /// Says before the first answer that no object will be made from the bodies. They may then read a value that `ignore_changes` keeps
    /// from its object; an output may not.
    fn makes_nothing(&mut self) {}

    /// Says before the first [`Specification::advance`] that the value at a path will be read by [`Specification::output`]: what it
    /// needs is then asked for too. `None` for all plain fields.
    ///
    /// # Errors
    /// Where it is no path.
    fn want_output(&mut self, path: Option<&str>) -> Result<(), Vec<Diagnostic>>;

    /// The plain fields of the specification, evaluated as far as the answers go: the value at a CUE path, for `output`.
    /// `None` for the whole, without definitions, hidden fields and provider instances.
    ///
    /// # Errors
    /// Where the path leads nowhere or the value is an error.
    fn output(&mut self, path: Option<&str>) -> Result<Output, Vec<Diagnostic>>;

    /// Plain fields that are neither concrete nor waiting for an apply, after all of them were wanted.
    fn not_concrete(&self) -> Vec<Diagnostic>;

    /// Where the value at a CUE path stands, or the closest around it that belongs to the same resource or provider instance;
    /// `None` where the specification has neither. For diagnostics that name a path.
    fn locate(&self, path: &str) -> Option<Span>;

    /// A path into a provider's value as the specification writes it, where the two may differ: a block of which there is one at most is a
    /// list for the provider and a struct in CUE.
    fn written_path(&self, _path: &str) -> Option<String> {
        None
    }

    /// What an address is only another name of: an alias, something below one, or a struct or list that holds nothing but aliases. Nothing for
    /// every other address. Known once everything is evaluated.
    fn originals(&self, address: &Address) -> Vec<Address>;

    /// The bodies that are not complete, with the owners of the answers that each waits for: where nothing goes on, they are part of the
    /// cycle that is the reason.
    fn waits(&self) -> Vec<(Address, Dependencies)>;

    /// All loaded files and tags, for the staleness of saved plans.
    fn inputs(&self) -> Vec<Input>;
}

/// One input of a specification: a loaded file, or a tag.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Input {
    /// Path relative to the root, or `tag:NAME`.
    pub name: String,
    /// Hash of its contents, hexadecimal.
    pub hash: String,
}

/// A value of the specification.
#[derive(Clone, Debug, PartialEq)]
pub struct Output {
    /// The value.
    pub value: Value,
    /// Paths that must not be shown.
    pub sensitive: Vec<Path>,
}

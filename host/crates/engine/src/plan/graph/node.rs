//! The nodes of a plan: every address in the specification or the state.
//!
//! There is one for every address, so nodes are kept small. Data that only a visited node needs is
//! boxed.

use std::sync::Arc;

use pravo_diag::Span;
use pravo_model::front_end::Language;
use pravo_model::plan::{Action, Reason};
use pravo_model::provider::Storage;
use pravo_model::specification::{Kind, QuestionId, Trigger};
use pravo_model::state::Fingerprint;
use pravo_model::{Address, Dependencies, Location, Path, Value};

use crate::bodies::{Body, BodyRole};
use crate::objects::is_same_object;
use crate::providers::known_config::KnownConfig;
use crate::providers::resemblance::Resemblance;
use crate::providers::subject::Subject;
use crate::records::fingerprint::FingerprintMatch;
use crate::records::{Handle, Head, LastRead, Record};

/// The index of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct NodeId(pub(crate) u32);

/// One address.
pub(crate) struct Node {
    pub(crate) address: Address,
    pub(crate) kind: Kind,
    /// Whether the specification has a body at this address.
    pub(crate) is_declared: bool,
    /// The type of its body.
    pub(crate) type_name: Option<Arc<str>>,
    pub(crate) role: BodyRole,
    pub(crate) storage: Storage,
    /// Whether its body has `prevent_destroy`.
    pub(crate) is_protected: bool,
    /// Where its body is in the code.
    pub(crate) span: Option<Span>,
    /// Whether it is a data source whose result follows from its arguments.
    pub(crate) is_pure: bool,
    /// The language of its body.
    pub(crate) language: Language,
    /// Whether creating an object of its type twice does no harm.
    pub(crate) repeatable: bool,
    /// Whether its body has `replace_triggered_by`.
    pub(crate) has_triggers: bool,
    /// Whether the state lists files that its provider has read to plan it.
    pub(crate) has_input_files: bool,
    /// Whether every plan reads it, as for a type whose objects change as time passes.
    pub(crate) expires: bool,
    /// Whether its record has no location even though its provider has locations, and no read has
    /// confirmed one.
    pub(crate) lacks_location: bool,
    pub(crate) login: RecordedLogin,
    /// Whether its record has got a new location, which has yet to be written.
    pub(crate) is_relocated: bool,
    /// Whether it is a pure data source that depends on a change. It does not wait for that, but
    /// the reads and the providers that use it do.
    pub(crate) passes_on_wait: bool,
    /// The address of its provider instance.
    pub(crate) instance: Option<Address>,
    /// The attributes with which its body chooses its own location, if it sets any.
    pub(crate) own_location: Option<Box<Value>>,
    /// Whether its head is to be written again.
    pub(crate) head_changed: bool,
    /// The new address of its provider instance, if that moves with it.
    pub(crate) moved_instance: Option<Address>,
    /// The head of its record, under whichever address it is stored.
    pub(crate) head: Option<Head>,
    /// The stored address of its record, if it moves.
    pub(crate) previous: Option<Address>,
    /// What its body reads or lists in `$depends_on`, and what its provider's configuration reads.
    pub(crate) dependencies: Dependencies,
    /// Only what its body reads. In Terraform's code these are single instances where that is
    /// known, although `dependencies` has their whole blocks.
    pub(crate) references: Dependencies,
    /// What its body lists in `depends_on` or `replace_triggered_by`, whether or not it reads it.
    pub(crate) depends_on: Dependencies,
    /// The blocks of Terraform's code that it comes after, including those without instances.
    pub(crate) blocks: Dependencies,
    /// The dependencies with each ephemeral replaced by its own. These are stored, and order
    /// creates and updates. Deletions are ordered by the dependencies in `head`.
    pub(crate) edges: Dependencies,
    pub(crate) fingerprint: Option<Fingerprint>,
    /// How the fingerprint of its record compares.
    pub(crate) matched: FingerprintMatch,
    pub(crate) reading: ReadStatus,
    /// Whether its refresh age and `-refresh` allow a read at all.
    pub(crate) may_read: bool,
    /// Where its object was found as recorded, if the record has no location and nothing else to
    /// store.
    pub(crate) found_at: Option<Box<Location>>,
    /// The digest of its body. A resource that matches its record has none.
    pub(crate) body_digest: Option<[u8; 16]>,
    pub(crate) waits: DependencyProgress,
    /// What waits for this one.
    pub(crate) waiters: Vec<Vertex>,
    /// Questions that wait for this one.
    pub(crate) questions: Vec<(QuestionId, Path)>,
    /// Kept only until its dependencies are decided.
    pub(crate) body: Option<Box<Body>>,
    pub(crate) outcome: Option<NodeOutcome>,
}

/// How the login in a node's record compares with that of its provider.
pub(crate) enum RecordedLogin {
    /// No provider has looked at the record, or it has no location.
    NotCompared,
    /// The login is the same, or the account is.
    Same,
    Other(Box<ReadWithOtherLogin>),
}

/// A read with another login than the recorded one, which has found an object.
pub(crate) struct ReadWithOtherLogin {
    /// How the logins differ.
    pub(crate) change: String,
    pub(crate) resemblance: Resemblance,
}

/// Whether the plan has read the object of a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadStatus {
    Read,
    /// It is taken to be unchanged, on the evidence of its record alone.
    Skipped,
    /// Neither: for example, it is new, held back or outside the targets.
    Other,
}

/// The outcome for a node.
pub(crate) enum NodeOutcome {
    /// It matches its record.
    Recorded,
    /// It has no object, and gets none in this plan.
    Absent,
    /// Its record is removed without a provider call, as for a data source that was removed or an
    /// uncertain create that is abandoned.
    Forgotten,
    /// Its record is removed because the specification says so, and its object is kept.
    Released,
    /// It is a data source that could not be read, which does not fail the plan.
    Unread,
    /// It was visited: read, planned, or both.
    Visited(Box<VisitedNode>),
    /// An ephemeral, opened or not.
    Ephemeral(Box<(Value, Subject)>),
    /// An action, which is planned at the end if something triggers it.
    Action(Box<Body>),
    /// It cannot be planned, and the plan fails.
    Failed,
    /// It cannot be planned, and the plan continues without it.
    Blocked(HoldReason),
}

/// Why a node is held back, ordered from the most temporary reason to the most permanent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum HoldReason {
    /// The configuration of a provider depends on other changes of the plan.
    ForProvider,
    /// A provider has asked for other changes to be applied first.
    Deferred,
    /// The operator has to act, because it is in a different location or depends on something that
    /// cannot be planned.
    Indefinitely,
    /// Its creation was interrupted, and the object may exist.
    Uncertain,
}

impl HoldReason {
    /// Whether it can be planned once the rest of the plan is applied.
    pub(crate) fn ends_with_round(self) -> bool {
        self <= Self::Deferred
    }
}

/// What happens to a record before any step runs.
#[derive(Debug, PartialEq)]
pub(crate) enum RecordWrite {
    /// It stays as it is, or only its head changes.
    Keep,
    /// It is written as it was read, imported, converted or recovered.
    Put(Box<Record>),
    /// Its object is gone.
    Remove,
}

/// What the plan has found out about a node that it has read or planned, including its change.
pub(crate) struct VisitedNode {
    pub(crate) subject: Subject,
    /// The address of its provider instance.
    pub(crate) instance_address: Address,
    /// The reason, if it counts as reached.
    pub(crate) reason: Option<Reason>,
    pub(crate) action: Action,
    pub(crate) write: RecordWrite,
    pub(crate) before: Value,
    pub(crate) after: Value,
    pub(crate) handle: Handle,
    /// A digest of what it was planned from.
    pub(crate) planned_from: Option<[u8; 16]>,
    /// Set if its object is created or updated.
    pub(crate) known_config: Option<KnownConfig>,
    pub(crate) replace_paths: Vec<Path>,
    pub(crate) import: Option<String>,
    /// The marks of `before`.
    pub(crate) sensitive_before: Vec<Path>,
    /// The marks of `after`.
    pub(crate) sensitive_after: Vec<Path>,
    /// Where `ignore_changes` keeps a value that the code does not have. The plan hides these, but
    /// they do not become marks.
    pub(crate) set_elsewhere: Vec<Path>,
    /// Whether a replacement cannot create first, because the old object is of a different type,
    /// is the same real object as the new one, or goes with another object.
    pub(crate) destroys_first: bool,
    /// The type of the old object, if it differs.
    pub(crate) replaces_type: Option<String>,
    /// A deleted object whose record has `create_before_destroy`.
    pub(crate) outlives_successor: bool,
    /// The old object stays in place, but loses its record.
    pub(crate) keeps_object: bool,
    /// It was planned without its provider, which may yet fill in defaults.
    pub(crate) is_provisional: bool,
    pub(crate) triggers: Vec<(Trigger, Address)>,
    /// The unconfirmed attributes that its update sends although they have their recorded values.
    pub(crate) resends: Vec<Path>,
    /// Whether its update does nothing else.
    pub(crate) only_resends: bool,
}

impl VisitedNode {
    /// Whether it gets a new object, including through a replacement.
    pub(crate) fn creates(&self) -> bool {
        self.action == Action::Create || self.action.is_replace()
    }

    /// Whether it loses its object, including through a replacement.
    pub(crate) fn deletes(&self) -> bool {
        self.action == Action::Delete || self.action.is_replace()
    }

    /// Whether its identity is known to stay the same.
    pub(crate) fn keeps_identity(&self) -> bool {
        is_same_object(&self.subject, &self.before, &self.after)
    }

    /// A visit that found nothing to do.
    pub(crate) fn new(subject: Subject, instance_address: Address) -> Self {
        Self {
            subject,
            instance_address,
            reason: None,
            action: Action::NoOp,
            write: RecordWrite::Keep,
            before: Value::Null,
            after: Value::Null,
            handle: Handle::default(),
            planned_from: None,
            known_config: None,
            replace_paths: Vec::new(),
            import: None,
            sensitive_before: Vec::new(),
            sensitive_after: Vec::new(),
            set_elsewhere: Vec::new(),
            destroys_first: false,
            replaces_type: None,
            outlives_successor: false,
            keeps_object: false,
            is_provisional: false,
            triggers: Vec::new(),
            resends: Vec::new(),
            only_resends: false,
        }
    }
}

impl From<VisitedNode> for NodeOutcome {
    fn from(visited: VisitedNode) -> Self {
        Self::Visited(Box::new(visited))
    }
}

impl Node {
    /// An undecided node without a body or a record.
    pub(crate) fn new(address: Address, kind: Kind) -> Self {
        Self {
            address,
            kind,
            is_declared: false,
            type_name: None,
            role: BodyRole::Ordinary,
            storage: Storage::Service,
            is_protected: false,
            span: None,
            is_pure: false,
            language: Language::default(),
            repeatable: false,
            has_triggers: false,
            has_input_files: false,
            expires: false,
            lacks_location: false,
            login: RecordedLogin::NotCompared,
            is_relocated: false,
            passes_on_wait: false,
            instance: None,
            own_location: None,
            head_changed: false,
            moved_instance: None,
            head: None,
            previous: None,
            dependencies: Dependencies::default(),
            references: Dependencies::default(),
            depends_on: Dependencies::default(),
            blocks: Dependencies::default(),
            edges: Dependencies::default(),
            fingerprint: None,
            matched: FingerprintMatch::Unknown,
            reading: ReadStatus::Other,
            may_read: false,
            found_at: None,
            body_digest: None,
            waits: DependencyProgress::default(),
            waiters: Vec::new(),
            questions: Vec::new(),
            body: None,
            outcome: None,
        }
    }

    /// Its address in the state.
    pub(crate) fn stored_address(&self) -> &Address {
        self.previous.as_ref().unwrap_or(&self.address)
    }

    /// Whether the plan has skipped this node, although pravo has never read its object in a
    /// service.
    pub(crate) fn is_assumed(&self) -> bool {
        self.reading == ReadStatus::Skipped && self.awaits_first_read()
    }

    /// Whether pravo has never read its object in a service, and the options allow a read.
    pub(crate) fn awaits_first_read(&self) -> bool {
        self.may_read
            && self.storage == Storage::Service
            && self.last_read() == Some(LastRead::Assumed)
    }

    pub(crate) fn last_read(&self) -> Option<LastRead> {
        self.head.as_ref().map(|head| head.last_read)
    }

    /// The result of its visit, if there was one.
    pub(crate) fn visited(&self) -> Option<&VisitedNode> {
        match &self.outcome {
            Some(NodeOutcome::Visited(visited)) => Some(visited),
            _ => None,
        }
    }

    /// Why it is held back, if it is.
    pub(crate) fn hold(&self) -> Option<HoldReason> {
        match self.outcome {
            Some(NodeOutcome::Blocked(why)) => Some(why),
            _ => None,
        }
    }

    /// Whether something waits for this node even though it is not in the specification.
    pub(crate) fn is_dangling(&self) -> bool {
        !self.is_declared
            && self.outcome.is_none()
            && !(self.waiters.is_empty() && self.questions.is_empty())
    }

    /// What this node contributes to the [`UpstreamSummary`] of its dependents.
    ///
    /// A dependent of an uncertain create is only held indefinitely, because it is not uncertain
    /// itself. An ephemeral or an action has no change of its own, and passes on those of its
    /// dependencies.
    pub(crate) fn as_upstream(&self) -> UpstreamSummary {
        match &self.outcome {
            Some(NodeOutcome::Failed) => UpstreamSummary {
                failed: true,
                ..UpstreamSummary::default()
            },
            Some(NodeOutcome::Blocked(why)) => UpstreamSummary {
                blocked: Some(HoldReason::Indefinitely.min(*why)),
                uncertain: *why == HoldReason::Uncertain || self.waits.upstream.uncertain,
                ..UpstreamSummary::default()
            },
            Some(NodeOutcome::Ephemeral(..) | NodeOutcome::Action(_)) => UpstreamSummary {
                ephemeral: true,
                changes: self.waits.upstream.changes,
                defers: self.waits.upstream.defers,
                ..UpstreamSummary::default()
            },
            _ => UpstreamSummary {
                changes: self.has_action(),
                defers: self.passes_on_wait,
                ..UpstreamSummary::default()
            },
        }
    }

    pub(crate) fn action(&self) -> Action {
        self.visited()
            .map_or(Action::NoOp, |visited| visited.action)
    }

    /// Whether it is a resource without a body, whose object the plan deletes.
    pub(crate) fn is_removed(&self) -> bool {
        !self.is_declared && self.kind == Kind::Resource && self.action() == Action::Delete
    }

    /// Whether it changes.
    pub(crate) fn has_action(&self) -> bool {
        self.action() != Action::NoOp
    }
}

/// A summary of the decided dependencies of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct UpstreamSummary {
    /// A dependency has failed.
    pub(crate) failed: bool,
    /// The most permanent reason for which a dependency is held back.
    pub(crate) blocked: Option<HoldReason>,
    /// A dependency is held back because its own creation, or one further upstream, was
    /// interrupted.
    pub(crate) uncertain: bool,
    /// A dependency changes.
    pub(crate) changes: bool,
    /// A dependency [passes on a wait](Node::passes_on_wait).
    pub(crate) defers: bool,
    /// A dependency is ephemeral.
    pub(crate) ephemeral: bool,
}

impl UpstreamSummary {
    /// Combines the summaries of two sets of dependencies.
    pub(crate) fn with(self, other: Self) -> Self {
        Self {
            failed: self.failed || other.failed,
            blocked: self.blocked.max(other.blocked),
            uncertain: self.uncertain || other.uncertain,
            changes: self.changes || other.changes,
            defers: self.defers || other.defers,
            ephemeral: self.ephemeral || other.ephemeral,
        }
    }
}

/// The progress of the dependencies of a vertex.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DependencyProgress {
    /// How many are not decided yet.
    pub(crate) open: u32,
    /// The results of the decided ones.
    pub(crate) upstream: UpstreamSummary,
}

impl DependencyProgress {
    pub(crate) fn with(self, other: Self) -> Self {
        Self {
            open: self.open + other.open,
            upstream: self.upstream.with(other.upstream),
        }
    }

    /// Notes that one more dependency is decided. Returns whether it was the last.
    pub(crate) fn release(&mut self, upstream: UpstreamSummary) -> bool {
        self.open = self.open.saturating_sub(1);
        self.upstream = self.upstream.with(upstream);
        self.open == 0
    }
}

/// A vertex of the graph.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Vertex {
    Node(NodeId),
    /// The index of a junction in this plan.
    Junction(usize),
}

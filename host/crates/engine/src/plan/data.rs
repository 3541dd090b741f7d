//! A plan as data: what it shows, what it rests on, and the steps that an apply takes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::front_end::Purpose;
use pravo_model::plan::{Action, PlanDocument, Reason};
use pravo_model::policy::Policy;
use pravo_model::provider::{ProviderBinding, Providers};
use pravo_model::specification::{Demand, Input, Kind};
use pravo_model::state::{Head, InstanceRecord, Record, TransactionId};
use pravo_model::{Address, Dependencies, Location, Path, Value};
use serde::{Deserialize, Serialize};

use super::provenance::Provenance;
use super::publication::{Publication, PublishedChange};
use super::round::Remaining;
use crate::plan::stored_value;
use crate::providers::subject::Subject;
use crate::records::renewal::Observed;

/// A violation of a policy.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    /// Which policy of the request, from 0: its sources are what the diagnostic points into.
    pub policy: usize,
    /// What is violated.
    pub diagnostic: Diagnostic,
}

/// A plan. What an apply takes from it is opaque: it is made by `plan` or [`Plan::decode`] only.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// What is shown.
    pub document: PlanDocument,
    /// Violations of policies; a plan with one must not be applied, and `apply` refuses it. In no plan file.
    pub violations: Vec<Violation>,
    /// Addresses that cannot be planned, such as uncertain ones: the rest may be applied, but the command fails.
    pub blocked: Vec<Diagnostic>,
    /// The sources that warnings and `blocked` point into; in no plan file.
    pub sources: SourceMap,
    /// What `--target` named, other names followed; in no plan file.
    pub targets: Vec<Address>,
    pub(crate) content: Content,
}

impl Plan {
    /// A plan that changes nothing but published values.
    #[doc(hidden)]
    pub fn of_publication(publication: Publication) -> Self {
        Self { content: Content { publication: Some(publication), ..Content::default() }, ..Self::default() }
    }

    /// Whether there is no action, no move, no import and no change of a published value.
    pub fn is_empty(&self) -> bool {
        !self.document.has_changes() && self.published().is_empty()
    }

    /// What it publishes; `None` if it leaves the published values alone, or is from a file of format 1.
    #[doc(hidden)]
    pub fn publication(&self) -> Option<&Publication> {
        self.content.publication.as_ref()
    }

    /// The published values that change.
    #[doc(hidden)]
    pub fn published(&self) -> &[PublishedChange] {
        self.publication().map(Publication::changes).unwrap_or_default()
    }

    /// The state and the stage that it is for; `None` in a file of format 1.
    #[doc(hidden)]
    pub fn provenance(&self) -> Option<&Provenance> {
        self.content.provenance.as_ref()
    }

    /// Binds it to a state. Once it has been saved, it is applied at most once.
    #[doc(hidden)]
    pub fn set_provenance(&mut self, provenance: Provenance) {
        self.content.provenance = Some(provenance);
    }

    /// The tags whose values the specification puts into sensitive attributes or credentials, as they were given; in no plan file.
    #[doc(hidden)]
    pub fn secret_tags(&self) -> &[String] {
        &self.content.secret_tags
    }

    /// Lets the apply have other values for these tags. The caller has checked that they supply only credentials.
    #[doc(hidden)]
    pub fn allow_other_credentials(&mut self, tags: Vec<String>) {
        self.content.credential_tags = tags;
    }

    /// Whether an apply has anything to write: also edges, fingerprints, what was read and what drifted.
    pub fn records_something(&self) -> bool {
        let content = &self.content;
        !(content.steps.is_empty()
            && content.moves.is_empty()
            && content.closes.is_empty()
            && content.puts.is_empty()
            && content.removes.is_empty()
            && content.heads.is_empty()
            && content.instances.is_empty())
    }

    /// What the conversation of its apply is for.
    pub(crate) fn apply_purpose(&self) -> Purpose {
        if self.content.destroy { Purpose::inspect(Demand::Meta) } else { Purpose::provision(Demand::Meta) }
    }

    /// Whether it is not about the whole specification (`--target`, `--exclude`).
    pub fn is_partial(&self) -> bool {
        self.content.partial
    }

    /// Whether it deletes everything (`--destroy`).
    pub fn is_destroy(&self) -> bool {
        self.content.destroy
    }

    /// The tags that it was made with, as they were given: what applies a saved plan needs the same.
    pub fn tags(&self) -> &[String] {
        &self.content.tags
    }

    /// Lets policies judge it: what they say is among the violations from now on.
    pub fn judge(&mut self, policies: &[Arc<dyn Policy>]) {
        for (index, policy) in policies.iter().enumerate() {
            let judged = policy.judge(&self.document);
            self.violations.extend(judged.into_iter().map(|diagnostic| Violation { policy: index, diagnostic }));
        }
    }

    /// The addresses with an action, with what each will depend on.
    pub fn dependencies(&self) -> impl Iterator<Item = (&Address, &Dependencies)> {
        self.content.targets.iter().filter(|target| target.action != Action::NoOp).map(|target| (&target.address, &target.dependencies))
    }

    /// The inputs that it was made from.
    pub fn inputs(&self) -> &[Input] {
        &self.content.inputs
    }
}

/// What a plan file holds beside what is shown.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Content {
    pub(crate) destroy: bool,
    pub(crate) partial: bool,
    /// `pravo import`: records are written although they may differ from their bodies.
    #[serde(default)]
    pub(crate) adopts_only: bool,
    pub(crate) lock: String,
    pub(crate) inputs: Vec<Input>,
    pub(crate) tags: Vec<String>,
    /// Derived from the key that fingerprints were made with.
    pub(crate) key: [u8; 32],
    pub(crate) basis: Basis,
    /// Records that move, old and new.
    pub(crate) moves: Vec<(Address, Address)>,
    /// Intents of a killed run that are decided.
    pub(crate) closes: Vec<(Address, Option<String>)>,
    /// Records as they were read, imported or recovered.
    pub(crate) puts: Vec<Record>,
    /// In a plan file, the objects of those that hold secrets.
    #[serde(default)]
    pub(crate) sealed: Vec<EncryptedObjects>,
    /// Records whose objects are gone, and data sources that left the specification.
    pub(crate) removes: Vec<Address>,
    /// Heads that differ: fingerprints, edges, read times.
    pub(crate) heads: Vec<(Address, Head)>,
    /// Configurations of provider instances that differ.
    pub(crate) instances: Vec<(Address, InstanceRecord)>,
    /// Addresses whose objects are adopted, with their ids: their records are among `puts`.
    pub(crate) imports: Vec<(Address, String)>,
    pub(crate) targets: Vec<Arc<StepTarget>>,
    pub(crate) steps: Vec<Step>,
    /// Keyed hashes of function calls and of their results: an apply must get the same.
    pub(crate) calls: Vec<([u8; 16], [u8; 16])>,
    /// Ephemerals that something reached needs.
    pub(crate) ephemerals: Vec<Address>,
    /// `None` in the plan files of earlier versions, as is `remaining`.
    #[serde(default)]
    pub(crate) deleters: Option<DeletionInstances>,
    #[serde(default)]
    pub(crate) remaining: Option<Remaining>,
    /// Whether this is a further round of an apply.
    #[serde(default)]
    pub(crate) follows: bool,
    /// Provider instances that point elsewhere than their records. Their last configurations stay as they are.
    #[serde(default)]
    pub(crate) displaced: Vec<Address>,
    /// The types that this plan has seen to come due with time.
    #[serde(default)]
    pub(crate) renewing: Observed,
    #[serde(default)]
    pub(crate) provenance: Option<Provenance>,
    #[serde(default)]
    pub(crate) publication: Option<Publication>,
    /// Where the provider instances with steps pointed.
    #[serde(default)]
    pub(crate) locations: BTreeMap<Address, Location>,
    /// The targets that give local files to their providers, by index, each with a hash of those files.
    #[serde(default)]
    pub(crate) input_files: Vec<(usize, [u8; 32])>,
    #[serde(skip)]
    pub(crate) secret_tags: Vec<String>,
    /// The names of the tags that may differ in the apply.
    #[serde(skip)]
    pub(crate) credential_tags: Vec<String>,
}

/// The provider instances through which a plan deletes, by where the apply gets their configurations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct DeletionInstances {
    /// From the specification, where they read nothing.
    pub(crate) constant: BTreeSet<Address>,
    /// From a survey of the specification before the first step.
    pub(crate) surveyed: BTreeSet<Address>,
    /// From the state.
    pub(crate) stored: BTreeSet<Address>,
    /// The data sources and ephemerals that the survey fetches.
    pub(crate) inputs: BTreeSet<Address>,
}

impl Content {
    /// The provenance of a plan that was read from a file.
    pub(crate) fn saved(&self) -> Option<&Provenance> {
        self.provenance.as_ref().filter(|provenance| provenance.is_saved)
    }

    /// All sets of addresses that something depends on.
    pub(crate) fn dependencies_mut(&mut self) -> Vec<&mut Dependencies> {
        let puts = self.puts.iter_mut().map(|record| &mut record.head.dependencies);
        let heads = self.heads.iter_mut().map(|(_, head)| &mut head.dependencies);
        let instances = self.instances.iter_mut().map(|(_, instance)| &mut instance.dependencies);
        let targets = self.targets.iter_mut().map(|target| &mut Arc::make_mut(target).dependencies);
        let dependents = self.basis.dependents.iter_mut().map(|(_, dependencies)| dependencies);
        puts.chain(heads).chain(instances).chain(targets).chain(dependents).collect()
    }
}

/// The encrypted objects of one of a plan's records.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct EncryptedObjects {
    pub(super) put: usize,
    pub(super) nonce: [u8; 24],
    pub(super) objects: Vec<u8>,
}

/// What a plan rests on: it is stale where one of these changed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Basis {
    /// Stamps of the records that were read or will be written.
    pub(crate) records: Vec<(Address, [u8; 16])>,
    /// The transaction that wrote each of `records`. It tells an object from a later one with the same values. Older plan files lack it.
    #[serde(default)]
    pub(crate) written_in: Vec<TransactionId>,
    /// Addresses without a record that will have one.
    pub(crate) absent: Vec<Address>,
    /// What runs that were cut off had begun: address and transaction.
    pub(crate) abandoned: Vec<(Address, u64)>,
    /// Records that are destroyed or replaced.
    pub(crate) destroyed: Vec<Address>,
    /// Records with a stored edge to one of those, with all that they depend on.
    pub(crate) dependents: Vec<(Address, Dependencies)>,
}

/// One address with an action.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct StepTarget {
    pub(crate) address: Address,
    pub(crate) kind: Kind,
    pub(crate) type_name: String,
    pub(crate) binding: ProviderBinding,
    pub(crate) instance: Address,
    pub(crate) action: Action,
    pub(crate) reason: Reason,
    #[serde(with = "stored_value")]
    pub(crate) after: Value,
    /// What it will depend on.
    pub(crate) dependencies: Dependencies,
    /// The provider's private bytes: of the plan, or of the object that is deleted.
    pub(crate) private: Vec<u8>,
    /// A digest of what its provider was asked to plan, where that was wholly known: an apply asks nothing twice.
    pub(crate) planned_from: Option<[u8; 16]>,
    /// The marks of `after`.
    #[serde(default)]
    pub(crate) sensitive: Vec<Path>,
    /// Whether `after` was planned without the provider, which may yet fill in defaults.
    #[serde(default)]
    pub(crate) is_provisional: bool,
    /// The resources that this change replaces by `replace_triggered_by`. They are tainted together with its result.
    #[serde(default)]
    pub(crate) replaces: Vec<Address>,
}

impl StepTarget {
    /// A hash of the local files that its provider would read now to create or update it.
    pub(crate) fn input_files(&self, providers: &dyn Providers) -> Option<[u8; 32]> {
        let is_written = self.kind == Kind::Resource && !self.after.is_null();
        is_written.then(|| providers.input_digest(&self.binding, &self.type_name, &self.after)).flatten()
    }

    pub(crate) fn new(subject: &Subject, instance: &Address, action: Action, reason: Reason) -> Self {
        Self {
            address: subject.address().clone(),
            kind: subject.kind,
            type_name: subject.type_name.to_string(),
            binding: (*subject.binding).clone(),
            instance: instance.clone(),
            action,
            reason,
            after: Value::Null,
            dependencies: Dependencies::default(),
            private: Vec::new(),
            planned_from: None,
            sensitive: Vec::new(),
            is_provisional: false,
            replaces: Vec::new(),
        }
    }
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Work {
    Create,
    Update,
    Delete,
    DeleteDeposed(String),
    Read,
    Invoke,
}

/// What is done with a target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Task {
    /// Index of the target.
    pub(crate) target: usize,
    pub(crate) work: Work,
}

/// One step of an apply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Step {
    /// `None` for a barrier, which only orders other steps.
    pub(crate) task: Option<Task>,
    /// Indexes of the steps that must be done before.
    pub(crate) needs: Vec<usize>,
}

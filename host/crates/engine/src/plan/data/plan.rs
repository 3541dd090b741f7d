//! A plan as data: what it shows, what it is based on, and the steps of its apply.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::deletion_reasons::DeletionReasons;
use pravo_model::front_end::Purpose;
use pravo_model::front_end::provisioner::Pin;
use pravo_model::plan::{Action, PlanDocument, Reason};
use pravo_model::provider::{ProviderBinding, Providers};
use pravo_model::specification::{Demand, Input, Kind, Trigger};
use pravo_model::state::{InstanceRecord, StateView, Timestamp};
use pravo_model::{Address, Dependencies, Location, Path, Value};
use serde::{Deserialize, Serialize};

use super::basis::{Basis, Footprint};
use super::never_read::NeverRead;
use super::outputs::PlannedOutputs;
use super::provenance::Provenance;
use super::publication::{Publication, PublishedChange};
use super::reads::ExtraReads;
use super::remaining::Remaining;
use super::stored_value;
use crate::front_end::as_of;
use crate::objects::losses::Loss;
use crate::objects::{ObjectDescription, ObjectPlace, ObjectSide};
use crate::providers::instances::ProviderInstances;
use crate::providers::known_config::KnownConfig;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::addresses::AddressChanges;
use crate::records::commits::GitCommit;
use crate::records::fingerprint::digest;
use crate::records::foreign_changes::ForeignChanges;
use crate::records::guards::GuardChanges;
use crate::records::input_files::FileLists;
use crate::records::outputs::StoredOutputs;
use crate::records::renewal::RenewingTypes;
use crate::records::settings::ProviderSettings;
use crate::records::write_only::WriteOnlyUses;
use crate::records::{Handle, Head, LoadRecords, Record};
use crate::run::failure::Failure;

/// A violation of a policy.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    /// The index of the policy. The diagnostic points into that policy's sources.
    pub policy: usize,
    /// The violation.
    pub diagnostic: Diagnostic,
}

/// A plan. The part that the apply uses is opaque, and comes only from planning or from
/// [`Plan::decode`].
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// What is shown.
    pub document: PlanDocument,
    /// Policy violations. The apply rejects a plan that has any. They are not saved in plan files.
    pub violations: Vec<Violation>,
    /// Errors for addresses that cannot be planned, such as uncertain ones. The rest may be
    /// applied, but the command fails.
    pub blocked: Vec<Diagnostic>,
    /// The sources that warnings and `blocked` point into. Not saved in plan files.
    pub sources: SourceMap,
    /// The addresses from `--target`, with aliases resolved. Not saved in plan files.
    pub targets: Vec<Address>,
    pub(crate) content: Content,
    /// What its deletions take with them. Not saved in plan files.
    pub(crate) losses: BTreeMap<Address, Loss>,
    /// For each policy, the addresses that it checks during the apply. Not saved in plan files.
    pub(crate) deferred: Vec<BTreeSet<Address>>,
    /// See [`Plan::logs_in_with`]. Not saved in plan files.
    pub(crate) logins: BTreeSet<String>,
    /// See [`Plan::outputs_after`]. Not saved in plan files.
    pub(crate) outputs_after: Option<StoredOutputs>,
    /// The provider instances that it was made with. Not saved in plan files.
    pub(crate) instances: Option<Arc<ProviderInstances>>,
}

impl Plan {
    /// A plan that changes nothing but published values.
    pub fn of_publication(publication: Publication) -> Self {
        Self {
            content: Content {
                publication: Some(publication),
                ..Content::default()
            },
            ..Self::default()
        }
    }

    /// Whether there is nothing to change, move, import, invoke or publish, and no output changes.
    pub fn is_empty(&self) -> bool {
        !self.document.has_changes() && self.published().is_empty() && self.outputs().is_empty()
    }

    /// Whether a synced Terraform state lacks the results of an earlier run, which the apply writes
    /// there. The engine only carries this.
    pub fn writes_earlier_results(&self) -> bool {
        self.content.writes_earlier_results
    }

    /// See [`Plan::writes_earlier_results`].
    pub fn set_writes_earlier_results(&mut self, writes: bool) {
        self.content.writes_earlier_results = writes;
    }

    /// Why it has read objects that no edit reaches.
    pub fn extra_reads(&self) -> &[ExtraReads] {
        &self.content.extra_reads
    }

    /// How many objects it has skipped although pravo has never read them.
    pub fn never_read(&self) -> usize {
        self.content.never_read.addresses.len()
    }

    /// Whether its apply reads those objects after the changes.
    pub fn has_first_reads(&self) -> bool {
        self.content.never_read.is_due
    }

    /// Why the resources that it deletes are no longer in the specification.
    pub fn deletion_reasons(&self) -> &DeletionReasons {
        &self.content.deletion_reasons
    }

    /// The outputs of a Terraform project that change.
    pub fn outputs(&self) -> &[PublishedChange] {
        self.content
            .outputs
            .as_ref()
            .map_or(&[], |planned| &planned.changes)
    }

    /// All outputs of a Terraform project after the apply, which may contain unknown values. `None`
    /// if the plan leaves the outputs alone, or comes from a file.
    pub fn outputs_after(&self) -> Option<&StoredOutputs> {
        self.outputs_after.as_ref()
    }

    /// What it publishes. `None` if it leaves the published values alone, or comes from a file in
    /// format 1.
    pub fn publication(&self) -> Option<&Publication> {
        self.content.publication.as_ref()
    }

    /// The published values that change.
    pub fn published(&self) -> &[PublishedChange] {
        self.publication()
            .map(Publication::changes)
            .unwrap_or_default()
    }

    /// Shows what an undo does to the values of `$publish` and to the outputs of a project. The
    /// engine stores neither for an undo.
    pub fn set_undone_outputs(&mut self, published: Publication, project: &Publication) {
        self.content.publication = Some(published);
        self.content.outputs = Some(PlannedOutputs::showing(project.changes().to_vec()));
    }

    /// The state and the stage that it is for. `None` for a file in format 1.
    pub fn provenance(&self) -> Option<&Provenance> {
        self.content.provenance.as_ref()
    }

    /// Binds it to a state. Once it has been saved, it is applied at most once.
    pub fn set_provenance(&mut self, provenance: Provenance) {
        self.content.provenance = Some(provenance);
    }

    /// The Git commit that was checked out when it was made, if that is known.
    pub fn commit(&self) -> Option<&GitCommit> {
        self.content.commit.as_ref()
    }

    /// Makes the plan stale once a descendant of `commit` has been applied, and lets its own apply
    /// do the same to older plans.
    pub fn set_commit(&mut self, commit: Option<GitCommit>) {
        self.content.commit = commit;
    }

    /// A copy of the state that a saved plan was made from, if that state is only in one checkout.
    /// The engine only carries it.
    pub fn carried_state(&self) -> Option<&str> {
        self.content.carried_state.as_deref()
    }

    /// See [`Self::carried_state`].
    pub fn set_carried_state(&mut self, copy: Option<String>) {
        self.content.carried_state = copy;
    }

    /// Whether `state` is the one that a saved plan was made from, or a later version of that.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn is_based_on(
        &self,
        state: &dyn pravo_model::state::StateView,
    ) -> Result<bool, pravo_model::state::StateError> {
        match self.provenance() {
            Some(provenance) => provenance.is_in(state, &self.content.basis),
            None => Ok(false),
        }
    }

    /// The record of what the providers did while a saved plan was made. The engine only carries
    /// it.
    pub fn activity(&self) -> Option<&str> {
        self.content.activity.as_deref()
    }

    pub fn set_activity(&mut self, activity: Option<String>) {
        self.content.activity = activity;
    }

    /// For the reviewer of a saved plan, a line for each provider whose release has changed, and
    /// for each of its new permissions. The engine only carries the lines.
    pub fn provider_changes(&self) -> &[String] {
        &self.content.provider_changes
    }

    pub fn set_provider_changes(&mut self, lines: Vec<String>) {
        self.content.provider_changes = lines;
    }

    /// The tags whose values the specification puts into sensitive attributes or credentials, as
    /// they were given. Not saved in plan files.
    pub fn secret_tags(&self) -> &[String] {
        &self.content.secret_tags
    }

    /// Lets the apply have different values for the inputs with these names. The caller has checked
    /// that they supply only credentials.
    pub fn allow_other_credentials(&mut self, inputs: Vec<String>) {
        self.content.credential_inputs = inputs;
    }

    /// Whether a string is a user name or a credential of a provider, or a write-only value, or is
    /// a substantial part of one. A plan file does not know that.
    pub fn logs_in_with(&self, text: &str) -> bool {
        let logins = &self.logins;
        logins.contains(text)
            || text.len() >= pravo_secrets::FRAGMENT
                && logins.iter().any(|login| login.contains(text))
    }

    /// Names the inputs whose values are credentials. An apply that differs only in those has the
    /// same code.
    pub fn set_login_inputs(&mut self, inputs: BTreeSet<String>) {
        self.content.login_inputs = inputs;
    }

    /// Whether an apply has anything to write, which includes edges, fingerprints, refreshed
    /// records and drift.
    pub fn records_something(&self) -> bool {
        let content = &self.content;
        !(content.steps.is_empty()
            && content.moves.is_empty()
            && content.closes.is_empty()
            && content.puts.is_empty()
            && content.removes.is_empty()
            && content.last.is_empty()
            && content.heads.is_empty()
            && content.addresses.is_empty()
            && content.checked_changes.is_empty()
            && content.guards.as_ref().is_none_or(GuardChanges::is_empty)
            && !content.never_read.is_due
            && content.instances.is_empty())
    }

    /// The purpose with which the apply of this plan evaluates the specification.
    pub(crate) fn apply_purpose(&self) -> Purpose {
        if self.content.destroy {
            return self.in_apply(Purpose::inspect(Demand::Meta));
        }

        let mut purpose = Purpose::provision(Demand::Meta);
        let remaining = self.content.remaining.as_ref();
        purpose.selected = remaining.and_then(|left| Some(left.scope.as_ref()?.addresses()));
        self.in_apply(purpose)
    }

    /// The records that the plan's changes start from: those of `state`, with the plan's moves,
    /// removals and refreshed records applied.
    pub(crate) fn prior_records(
        &self,
        state: &dyn StateView,
    ) -> Result<BTreeMap<Address, Record>, Failure> {
        let keyed = |record: Record| (record.address.clone(), record);
        let mut records: BTreeMap<_, _> = state.load_all()?.into_iter().map(keyed).collect();
        for (from, to) in &self.content.moves {
            if let Some(mut record) = records.remove(from) {
                record.address = to.clone();
                records.insert(to.clone(), record);
            }
        }

        // A removed record stays if a change still shows its object as the old value.
        let changes = self.document.changes.iter();
        let existing: HashSet<&Address> = changes
            .filter(|change| !change.before.is_null())
            .map(|change| &change.address)
            .collect();
        for address in &self.content.removes {
            if !existing.contains(address) {
                records.remove(address);
            }
        }

        let puts = self.content.unsealed_puts(&state.key());
        records.extend(puts.map_err(Failure::of)?.into_iter().map(keyed));
        Ok(records)
    }

    /// The purpose of a survey during its apply.
    pub(crate) fn survey_purpose(&self) -> Purpose {
        self.in_apply(Purpose::inspect(Demand::Nothing))
    }

    /// Marks `purpose` as part of an apply, which sees the time of the plan.
    fn in_apply(&self, mut purpose: Purpose) -> Purpose {
        purpose.is_apply = true;
        match self.content.planned_at {
            Some(planned_at) => as_of(planned_at, purpose),
            None => purpose,
        }
    }

    /// Whether it covers only part of the specification (`--target`, `--exclude`).
    pub fn is_partial(&self) -> bool {
        self.content.partial
    }

    /// Whether it deletes everything (`--destroy`).
    pub fn is_destroy(&self) -> bool {
        self.content.destroy
    }

    /// The tags that it was made with, as they were given. The apply of a saved plan needs the same
    /// ones.
    pub fn tags(&self) -> &[String] {
        &self.content.tags
    }

    /// The addresses that change, each with its future dependencies.
    pub fn dependencies(&self) -> impl Iterator<Item = (&Address, &Dependencies)> {
        let public = self.content.public_dependencies.iter();
        self.content
            .targets
            .iter()
            .filter(|target| target.action != Action::NoOp)
            .map(|target| (&target.address, &target.dependencies))
            .chain(public.map(|(address, dependencies)| (address, dependencies)))
    }

    /// The write-only attributes that the planned resources set. `None` in the plan files of
    /// earlier versions.
    pub fn write_only_uses(&self) -> Option<&WriteOnlyUses> {
        self.content.write_only.as_ref()
    }

    /// Whether a provider reads local files for any of its changes.
    pub fn has_input_files(&self) -> bool {
        !self.content.input_files.is_empty()
    }

    /// How its variables were given, without any secret values. The engine only carries this.
    pub fn given_variables(&self) -> Option<&str> {
        self.content.given_variables.as_deref()
    }

    /// See [`Plan::given_variables`].
    pub fn set_given_variables(&mut self, variables: Option<String>) {
        self.content.given_variables = variables;
    }

    /// The inputs that it was made from.
    pub fn inputs(&self) -> &[Input] {
        &self.content.inputs
    }
}

/// What a plan file holds in addition to what is shown.
///
/// A field that `pravo show` prints also has to be listed in [`Plan::public_part`].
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
    /// The old and new addresses of records that move.
    pub(crate) moves: Vec<(Address, Address)>,
    /// The intents of a killed run that are now resolved.
    pub(crate) closes: Vec<(Address, Option<String>)>,
    /// Records as they were read, imported or recovered.
    pub(crate) puts: Vec<Record>,
    /// In a plan file, the encrypted objects of those records that contain secrets.
    #[serde(default)]
    pub(crate) sealed: Vec<EncryptedObjects>,
    /// Records whose objects are gone, and data sources that were removed from the specification.
    pub(crate) removes: Vec<Address>,
    /// Heads whose fingerprints, edges or read times have changed.
    pub(crate) heads: Vec<(Address, Head)>,
    /// Provider configurations that have changed.
    pub(crate) instances: Vec<(Address, InstanceRecord)>,
    /// The imported addresses, with their ids. Their records are in `puts`.
    pub(crate) imports: Vec<(Address, String)>,
    pub(crate) targets: Vec<Arc<StepTarget>>,
    pub(crate) steps: Vec<Step>,
    /// Keyed hashes of function calls and their results. The apply must get the same results.
    pub(crate) calls: Vec<([u8; 16], [u8; 16])>,
    /// The ephemerals that a reached resource needs.
    pub(crate) ephemerals: Vec<Address>,
    /// `None` in the plan files of earlier versions, as is `remaining`.
    #[serde(default)]
    pub(crate) deleters: Option<DeletionInstances>,
    #[serde(default)]
    pub(crate) remaining: Option<Remaining>,
    /// Whether this is a further round of an apply.
    #[serde(default)]
    pub(crate) follows: bool,
    /// Provider instances that point to a different location than their records. Their last
    /// configurations stay as they are.
    #[serde(default)]
    pub(crate) displaced: Vec<Address>,
    /// What `--also-at` and `--relocate` do to the confirmed addresses.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) addresses: AddressChanges,
    /// The types that this plan has seen become due as time passes.
    #[serde(default)]
    pub(crate) renewing: RenewingTypes,
    #[serde(default)]
    pub(crate) provenance: Option<Provenance>,
    #[serde(default)]
    pub(crate) publication: Option<Publication>,
    /// `None` if the plan leaves the outputs alone, and in the plan files of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) outputs: Option<PlannedOutputs>,
    /// Where the provider instances with steps pointed.
    #[serde(default)]
    pub(crate) locations: BTreeMap<Address, Location>,
    /// The targets that pass local files to their providers, by index, each with a hash of those
    /// files.
    #[serde(default)]
    pub(crate) input_files: Vec<(usize, [u8; 32])>,
    /// The files that components have read, for the resources that were planned.
    #[serde(default, skip_serializing_if = "FileLists::is_empty")]
    pub(crate) file_lists: FileLists,
    /// When the first round was started. `None` in the plan files of earlier versions.
    #[serde(default)]
    pub(crate) planned_at: Option<Timestamp>,
    /// How many policies have to check each address during the apply.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) deferring_policies: BTreeMap<Address, usize>,
    /// `None` in the plan files of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) referrers: Option<Referrers>,
    /// The objects that are [suspect](crate::records::LastRead::Suspect) until the apply has read
    /// them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) suspects: BTreeSet<Address>,
    /// `None` in the plan files of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) footprint: Option<Footprint>,
    /// `None` if the state has the same guards, and in the plan files of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) guards: Option<GuardChanges>,
    /// See [`Plan::given_variables`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) given_variables: Option<String>,
    /// The names of the inputs whose values are credentials.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) login_inputs: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) extra_reads: Vec<ExtraReads>,
    #[serde(default, skip_serializing_if = "NeverRead::is_empty")]
    pub(crate) never_read: NeverRead,
    /// See [`Plan::writes_earlier_results`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) writes_earlier_results: bool,
    #[serde(default, skip_serializing_if = "DeletionReasons::is_empty")]
    pub(crate) deletion_reasons: DeletionReasons,
    /// `None` if the state has the same ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) provider_settings: Option<ProviderSettings>,
    /// The changes of Terraform whose effects the plan has read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) checked_changes: Vec<ForeignChanges>,
    /// See [`Plan::commit`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) commit: Option<GitCommit>,
    /// See [`Plan::carried_state`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) carried_state: Option<String>,
    /// See [`Plan::activity`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) activity: Option<String>,
    /// See [`Plan::provider_changes`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) provider_changes: Vec<String>,
    /// See [`Plan::write_only_uses`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) write_only: Option<WriteOnlyUses>,
    /// In the [public part](Plan::public_part) of a plan, which has no targets, their dependencies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) public_dependencies: Vec<(Address, Dependencies)>,
    /// Whether the apply has found that other runs have changed the state since the plan.
    #[serde(skip)]
    pub(crate) is_rebased: bool,
    /// The plan of an undo is never saved.
    #[serde(skip)]
    pub(crate) last: LastChanges,
    #[serde(skip)]
    pub(crate) secret_tags: Vec<String>,
    /// The names of the inputs that may differ in the apply.
    #[serde(skip)]
    pub(crate) credential_inputs: Vec<String>,
    /// See [`Plan::await_outputs`].
    #[serde(skip)]
    pub(crate) awaits_outputs: bool,
    /// See [`Plan::stand_for`].
    #[serde(skip)]
    pub(crate) stands_for: Option<Provenance>,
}

/// The resources that directly refer to a changing object, and which the apply reads afterwards.
/// The stored dependencies would name more, since those of a `.tf` block are whole blocks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Referrers {
    pub(crate) of_updates: BTreeSet<Address>,
    pub(crate) of_deletions: BTreeSet<Address>,
}

/// What an undo does to records once their objects are restored.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct LastChanges {
    /// Records from the history, each with the action that the plan shows for it.
    pub(crate) restores: Vec<(Record, Action)>,
    pub(crate) forgets: Vec<Address>,
    /// From the present address to the earlier one.
    pub(crate) moves: BTreeMap<Address, Address>,
}

impl LastChanges {
    pub(crate) fn is_empty(&self) -> bool {
        self.restores.is_empty() && self.forgets.is_empty() && self.moves.is_empty()
    }
}

/// The provider instances that a plan deletes through, grouped by where the apply gets their
/// configurations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct DeletionInstances {
    /// From the specification, for configurations that read nothing. Those that the evaluation may
    /// reach late are also surveyed.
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
        self.provenance
            .as_ref()
            .filter(|provenance| provenance.is_saved)
    }

    /// The provenance of the saved plan that an apply of this plan carries out.
    pub(crate) fn carries_out(&self) -> Option<&Provenance> {
        self.stands_for.as_ref().or(self.saved())
    }

    /// A digest of the plan's files, variables and lock file. The state stores it, so it leaves out
    /// credentials. `key` is the state's key.
    pub(crate) fn code_digest(&self, key: &[u8; 32]) -> String {
        let inputs = self
            .inputs
            .iter()
            .filter(|input| !self.login_inputs.contains(&input.name));
        let parts = inputs
            .flat_map(|input| [&input.name, &input.hash])
            .chain([&self.lock]);
        let digest = digest(key, &parts.map(String::as_bytes).collect::<Vec<_>>(), []);
        format!("{:032x}", u128::from_be_bytes(digest))
    }

    /// Every set of dependencies in the content. Plan files refer to a set by its position in this
    /// list.
    ///
    /// The order is therefore part of the file format. Changing it would give the sets in existing
    /// plan files to the wrong records.
    pub(crate) fn dependencies_mut(&mut self) -> Vec<&mut Dependencies> {
        let puts = self
            .puts
            .iter_mut()
            .map(|record| &mut record.head.dependencies);
        let heads = self
            .heads
            .iter_mut()
            .map(|(_, head)| &mut head.dependencies);
        let instances = self
            .instances
            .iter_mut()
            .map(|(_, instance)| &mut instance.dependencies);
        let targets = self
            .targets
            .iter_mut()
            .map(|target| &mut Arc::make_mut(target).dependencies);
        let dependents = self
            .basis
            .dependents
            .iter_mut()
            .map(|(_, dependencies)| dependencies);
        let public = self
            .public_dependencies
            .iter_mut()
            .map(|(_, dependencies)| dependencies);
        puts.chain(heads)
            .chain(instances)
            .chain(targets)
            .chain(dependents)
            .chain(public)
            .collect()
    }
}

/// The encrypted objects of one of a plan's records.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct EncryptedObjects {
    pub(crate) put: usize,
    pub(crate) nonce: [u8; 24],
    pub(crate) objects: Vec<u8>,
}

/// An address that changes.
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
    /// From the plan, or from the object that is deleted.
    #[serde(rename = "private")]
    pub(crate) handle: Handle,
    /// A digest of the request to the provider, if it contained no unknowns. The apply does not
    /// repeat an identical request.
    pub(crate) planned_from: Option<[u8; 16]>,
    /// See [`crate::providers::instances::ProviderInstance::body_digest`]. `None` for a deletion,
    /// and in older plan files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) body: Option<[u8; 16]>,
    /// `None` for a deletion, if the plan destroys nothing, and in older plan files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) known_config: Option<KnownConfig>,
    /// The marks of `after`.
    #[serde(default)]
    pub(crate) sensitive: Vec<Path>,
    /// Whether `after` was planned without the provider, which may yet fill in defaults.
    #[serde(default)]
    pub(crate) is_provisional: bool,
    /// The resources that this change replaces through `replace_triggered_by`. They are tainted
    /// together with its intent.
    #[serde(default)]
    pub(crate) replaces: Vec<Address>,
    /// Like `replaces`, but outside the plan's targets. Their records get a postponed replacement.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) postpones: Vec<Address>,
    /// The provisioners that run before its object is destroyed. A deletion needs no body, so
    /// without this it could start before their rule has arrived.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) before_destroy: Vec<Pin>,
    /// What only its old objects depend on. The record has these edges while any is deposed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) former_dependencies: Vec<Address>,
    /// The unconfirmed attributes that an update sends although they have their recorded values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) resends: Vec<Path>,
    /// For an action, the resources in whose records it is pending until it has succeeded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) completes: Vec<(Address, Trigger)>,
}

impl StepTarget {
    /// Whether this target deletes an object: its current one, also through a replacement, or a
    /// deposed one.
    pub(crate) fn deletes(&self) -> bool {
        matches!(self.action, Action::Delete | Action::DeleteDeposed) || self.action.is_replace()
    }

    /// The addresses that its step needs for itself: its own, and those of the records in which an
    /// action is pending.
    pub(crate) fn occupied(&self) -> impl Iterator<Item = &Address> {
        let waiting = self.completes.iter().map(|(resource, _)| resource);
        std::iter::once(&self.address).chain(waiting)
    }

    /// Looks up the type of this target. `None` if its provider or type is no longer available.
    pub(crate) fn subject(&self, pool: &ProviderPool) -> Option<Subject> {
        let binding = Arc::new(self.binding.clone());
        let type_name = self.type_name.as_str().into();
        Subject::new(pool, &binding, self.kind, &type_name, &self.address).ok()
    }

    /// Describes the object that this target creates or updates. `None` if it plans no object.
    pub(crate) fn describe(&self, subject: &Subject) -> Option<ObjectDescription> {
        let place = ObjectPlace::new(subject.package(), &self.handle);
        let instance = self.instance.clone();
        (!self.after.is_null()).then(|| {
            ObjectDescription::new(
                &self.address,
                ObjectSide::Planned,
                subject,
                instance,
                &self.after,
                place,
            )
        })
    }

    /// A hash of the local files that its provider would read now to create or update it.
    pub(crate) fn input_files(&self, providers: &dyn Providers) -> Option<[u8; 32]> {
        let is_written = self.kind == Kind::Resource && !self.after.is_null();
        is_written
            .then(|| providers.input_digest(&self.binding, &self.type_name, &self.after))
            .flatten()
    }

    /// A target without planned values or dependencies, which the caller fills in.
    pub(crate) fn new(
        subject: &Subject,
        instance: &Address,
        action: Action,
        reason: Reason,
    ) -> Self {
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
            handle: Handle::default(),
            planned_from: None,
            body: None,
            known_config: None,
            sensitive: Vec::new(),
            is_provisional: false,
            replaces: Vec::new(),
            postpones: Vec::new(),
            before_destroy: Vec::new(),
            former_dependencies: Vec::new(),
            resends: Vec::new(),
            completes: Vec::new(),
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
    /// The indexes of the steps that must be done first.
    pub(crate) needs: Vec<usize>,
}

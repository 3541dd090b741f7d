//! Where a plan comes from. A saved plan applies only to the state that it was made from, and only
//! once.
//!
//! A state is identified by its random key together with its place, because a copy has the same
//! key. A state without a transaction has no lasting key yet, so it is identified by its place and
//! by being empty.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;

use pravo_diag::Diagnostic;
use pravo_model::state::{Annotation, AnnotationKey, StateCommand, StateError, StateView};
use serde::{Deserialize, Serialize};

use super::basis::Basis;
use super::publication::Publication;
use crate::records::fingerprint::digest;
use crate::records::seen::SeenTransaction;
use crate::run::failure::Failure;

/// How many applied plans a state remembers.
const REMEMBERED: usize = 100;

const OTHER_IMPORT: &str = "Terraform's state has changed since it was made";

/// The location of a state, without credentials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    full: String,
    /// The path of a file from the root, which is the same in every checkout.
    relative: Option<String>,
}

impl Place {
    /// `relative` is the path of a local state from its root.
    pub fn new(full: String, relative: Option<String>) -> Self {
        Self { full, relative }
    }

    /// Its name for messages.
    pub fn name(&self) -> &str {
        self.relative.as_deref().unwrap_or(&self.full)
    }

    fn is_same(&self, other: &Self) -> bool {
        self.full == other.full || self.relative.is_some() && self.relative == other.relative
    }
}

/// The state and the stage that a plan is for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Provenance {
    /// The name of the state, safe to show.
    pub state: String,
    /// The tags that are safe to show, as they were given.
    pub tags: Vec<String>,
    /// The chosen stage, which `tags` does not repeat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// The variables that differ from those of the last apply, and are safe to show.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changed_variables: Vec<VariableChange>,
    /// The files of `--stage-file` that the root has read, relative to the root.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stage_files: Vec<String>,
    id: String,
    place: Place,
    /// `None` if there was no state yet.
    version: Option<Version>,
    /// A digest of the published values.
    published: Option<[u8; 16]>,
    /// A digest of the lineage and the serial of Terraform's state, if any change of those makes
    /// the plan stale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tfstate: Option<[u8; 16]>,
    /// Whether the plan was read from a file.
    #[serde(skip)]
    pub(crate) is_saved: bool,
}

/// A variable that has another value than in the last apply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct VariableChange {
    /// The name of the variable.
    pub name: String,
    /// The earlier value as it is shown, such as `7`, `1 (default)` or `(not set)`.
    pub before: String,
    /// The value in this plan, in the same form.
    pub after: String,
}

impl fmt::Display for VariableChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} → {}", self.name, self.before, self.after)
    }
}

/// A state at one moment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Version {
    identity: String,
    transaction: u64,
    /// When that transaction began. After a restore, its number may belong to another one.
    begun: u64,
    /// If that transaction was provisional, the version of Terraform's state that it has imported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    import: Option<Vec<u8>>,
}

/// The saved plans whose apply has begun.
#[derive(Default, Serialize, Deserialize)]
struct AppliedPlans {
    /// Their ids and transactions, oldest first.
    plans: VecDeque<(String, u64)>,
    /// The transaction of the last one that was dropped from the list.
    forgotten: u64,
    /// For the saved plans of several roots, the transactions that have finished this root's part.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    finished: BTreeSet<u64>,
}

/// The applies of one saved plan. Only the plan of one of several roots can have more than one.
#[derive(Clone, Debug, Default)]
pub struct PlanAttempts {
    pub(crate) transactions: BTreeSet<u64>,
    /// Whether one of them has done all of the plan.
    pub is_finished: bool,
}

impl PlanAttempts {
    /// Whether no apply of the plan has begun.
    pub fn is_empty(&self) -> bool {
        self.transactions.is_empty()
    }

    /// The error for applying the plan once more. `None` if there was no attempt.
    pub fn refusal(&self) -> Option<Diagnostic> {
        self.transactions.last().copied().map(already_applied)
    }
}

impl Provenance {
    /// For a plan that was made from `state`. `id` must be random.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn new(id: u128, state: &dyn StateView, place: Place) -> Result<Self, StateError> {
        let import = AnnotationKey::TerraformImport.read(state)?;
        let version = state.last_transaction()?.map(|last| Version {
            identity: state.project_id(),
            transaction: last.id,
            begun: last.begun,
            import: if state.is_provisional() { import } else { None },
        });
        Ok(Self {
            state: place.name().to_owned(),
            tags: Vec::new(),
            stage: None,
            changed_variables: Vec::new(),
            stage_files: Vec::new(),
            id: format!("{id:032x}"),
            place,
            version,
            published: published(state)?,
            tfstate: None,
            is_saved: false,
        })
    }

    /// Makes the plan stale as soon as Terraform's state has another serial. That is necessary if
    /// `state` is only in this checkout, and so does not have the runs of other checkouts.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn pin_tfstate(&mut self, state: &dyn StateView) -> Result<(), StateError> {
        self.tfstate = Some(tfstate_version(state)?);
        Ok(())
    }

    /// Whether the plan is [pinned](Self::pin_tfstate) to another version of Terraform's state than
    /// `state` has.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn has_other_tfstate(&self, state: &dyn StateView) -> Result<bool, StateError> {
        match self.tfstate {
            Some(pinned) => Ok(pinned != tfstate_version(state)?),
            None => Ok(false),
        }
    }

    /// Whether the plan was made from a state at `place`.
    pub fn is_for(&self, place: &Place) -> bool {
        self.place.is_same(place)
    }

    /// Whether `state` is the one that the plan was made from, or a later version of that.
    pub(super) fn is_in(&self, state: &dyn StateView, basis: &Basis) -> Result<bool, StateError> {
        let Some(version) = &self.version else {
            return Ok(state.last_transaction()?.is_none());
        };
        Ok(version.identity == state.project_id()
            && !self.has_other_import(state)?
            && version.seen(basis).is_in(state)?)
    }

    /// The provenance for the public part of a sealed plan. If a sensitive value is masked in the
    /// name of the state, it is masked in its place too.
    pub(super) fn public_part(&self) -> Self {
        let mut public = self.clone();
        if self.state != self.place.name() {
            public.place = Place::new(self.state.clone(), None);
        }
        public
    }

    /// Checks that the state at `place` is the one that the plan was made from.
    ///
    /// A state is identified by its project ID together with its place, because a copy has the same
    /// ID. Another place is accepted only if the state has been moved since the plan. A plan that
    /// was made before there was a state has only the place to go by.
    ///
    /// # Errors
    /// If it is a different one, or cannot be read.
    pub fn check_state(&self, state: &dyn StateView, place: &Place) -> Result<(), Failure> {
        // A plan can still be shown in the checkout that has applied it.
        let version = self.version.as_ref();
        let is_other_state = version.is_some_and(|one| one.identity != state.project_id());
        let is_outdated =
            self.has_other_import(state)? || (is_other_state && self.has_other_tfstate(state)?);
        if self.place.is_same(place) && is_outdated {
            return Err(Failure::of(stale(OTHER_IMPORT)));
        }

        let planned = &self.state;
        let here = place.name();
        let (summary, detail) = match (&self.version, state.last_transaction()?) {
            (Some(_), None) => (
                format!(
                    "the plan was made from the state {planned}, but there is no state at {here}"
                ),
                "",
            ),
            (Some(version), Some(_))
                if version.identity != state.project_id() && self.place.is_same(place) =>
            {
                (
                    format!(
                        "the plan was made from a different state than the one that is at {here} \
                         now"
                    ),
                    "",
                )
            }
            (Some(version), Some(_)) if version.identity == state.project_id() => {
                if self.place.is_same(place) || has_moved(state, version)? {
                    return Ok(());
                }
                let detail = "This state has the same identity: it is a copy, or the same state \
                              at a different address.";
                (
                    format!("the plan was made from the state {planned}, not from {here}"),
                    detail,
                )
            }
            (None, _) if self.place.is_same(place) => return Ok(()),
            _ => (
                format!("the plan was made from the state {planned}, not from {here}"),
                "",
            ),
        };

        let help = "select the state as the plan job did, or create a new plan for this one";
        Err(Failure::of(
            Diagnostic::error("plan.state", summary)
                .with_detail(detail)
                .with_help(help),
        ))
    }

    /// The error for a plan that is stale regardless of its records, for example because it was
    /// already applied or the state was restored from a backup. `None` if there is no such reason.
    pub(crate) fn staleness(
        &self,
        state: &dyn StateView,
        basis: &Basis,
        publication: Option<&Publication>,
    ) -> Result<Option<Diagnostic>, StateError> {
        let Some(applied) = AppliedPlans::read(state)? else {
            return Ok(Some(stale(
                "the state's list of applied plans cannot be read",
            )));
        };
        if let Some((_, transaction)) = applied.plans.iter().find(|(id, _)| *id == self.id) {
            return Ok(Some(already_applied(*transaction)));
        }

        let why = match (&self.version, state.last_transaction()?) {
            _ if self.has_other_import(state)? || self.has_other_tfstate(state)? => OTHER_IMPORT,
            (None, Some(_)) => "there was no state when it was made, and there is one now",
            (Some(version), _) if !version.seen(basis).is_in(state)? => {
                "the state has been replaced by an earlier version of itself"
            }
            (Some(version), _) if version.transaction < applied.forgotten => {
                "too many other saved plans have been applied since it was made"
            }
            _ => {
                return Ok(match publication {
                    Some(publication) if self.has_other_publication(state)? => {
                        publication.conflict(state)?.map(|why| stale(&why))
                    }
                    _ => None,
                });
            }
        };
        Ok(Some(stale(why)))
    }

    /// Whether the plan was made from a provisional transaction, and another import has taken its
    /// place or followed it.
    fn has_other_import(&self, state: &dyn StateView) -> Result<bool, StateError> {
        let Some(planned) = self.version.as_ref().and_then(|one| one.import.as_ref()) else {
            return Ok(false);
        };
        Ok(AnnotationKey::TerraformImport.read(state)?.as_ref() != Some(planned))
    }

    /// The last transaction before the plan; 0 if there was no state.
    pub(crate) fn transaction(&self) -> u64 {
        self.version
            .as_ref()
            .map_or(0, |version| version.transaction)
    }

    /// Records that a transaction applies this plan. This has to be durable before the plan has any
    /// effect.
    pub(crate) fn mark_applied(
        &self,
        state: &dyn StateView,
        transaction: u64,
    ) -> Result<Annotation, StateError> {
        let mut applied = AppliedPlans::read(state)?.unwrap_or_default();
        applied.add(self.id.clone(), transaction);
        Ok(AnnotationKey::AppliedPlans.set_json(&applied))
    }

    /// Like [`Self::mark_applied`], for the end of a transaction that has done all of the plan.
    /// `state` does not have that transaction yet.
    pub(super) fn mark_finished(
        &self,
        state: &dyn StateView,
        transaction: u64,
    ) -> Result<Annotation, StateError> {
        let mut applied = AppliedPlans::read(state)?.unwrap_or_default();
        applied.add(self.id.clone(), transaction);
        applied.finished.insert(transaction);
        Ok(AnnotationKey::AppliedPlans.set_json(&applied))
    }

    pub(super) fn attempts(&self, state: &dyn StateView) -> Result<PlanAttempts, StateError> {
        let applied = AppliedPlans::read(state)?.unwrap_or_default();
        let own = applied.plans.iter().filter(|(id, _)| *id == self.id);
        let transactions: BTreeSet<u64> = own.map(|(_, transaction)| *transaction).collect();
        Ok(PlanAttempts {
            is_finished: !transactions.is_disjoint(&applied.finished),
            transactions,
        })
    }

    /// Whether the values of `$publish` in `state` differ from those that the plan has found.
    pub(super) fn has_other_publication(&self, state: &dyn StateView) -> Result<bool, StateError> {
        Ok(self.published != published(state)?)
    }
}

impl Version {
    /// The last transaction that the plan has seen, for a comparison with the state's history.
    fn seen(&self, basis: &Basis) -> SeenTransaction {
        // A provisional transaction begins anew when it is stored.
        let is_stored = self.import.is_none();
        SeenTransaction {
            id: self.transaction,
            begun: is_stored.then_some(self.begun),
            has_ended: is_stored && basis.transaction.is_some() && !basis.was_open,
        }
    }
}

impl AppliedPlans {
    /// `None` if the annotation is damaged.
    fn read(state: &dyn StateView) -> Result<Option<Self>, StateError> {
        Ok(AnnotationKey::AppliedPlans.read(state)?.map_or_else(
            || Some(Self::default()),
            |bytes| serde_json::from_slice(&bytes).ok(),
        ))
    }

    /// Adds an applied plan, and drops the oldest ones beyond [`REMEMBERED`].
    fn add(&mut self, id: String, transaction: u64) {
        self.plans.push_back((id, transaction));
        let excess = self.plans.len().saturating_sub(REMEMBERED);
        self.forgotten = self
            .plans
            .drain(..excess)
            .map(|(_, transaction)| transaction)
            .fold(self.forgotten, u64::max);
        self.finished.retain(|finished| *finished > self.forgotten);
    }
}

/// Whether the state has been moved to another place after the version `since`.
fn has_moved(state: &dyn StateView, since: &Version) -> Result<bool, StateError> {
    Ok(state.transactions()?.iter().any(|transaction| {
        transaction.id > since.transaction
            && StateCommand::of(transaction) == Some(StateCommand::MoveState)
    }))
}

/// A digest of the version of Terraform's state that `state` has last seen. Unlike other digests,
/// it does not depend on the state's key.
fn tfstate_version(state: &dyn StateView) -> Result<[u8; 16], StateError> {
    let version = AnnotationKey::TerraformState.read(state)?;
    Ok(digest(&[0; 32], &[&version.unwrap_or_default()], []))
}

/// A digest of the values that the state publishes. `None` if it has none.
fn published(state: &dyn StateView) -> Result<Option<[u8; 16]>, StateError> {
    Ok(AnnotationKey::Published
        .read(state)?
        .map(|bytes| digest(&state.key(), &[&bytes], [])))
}

/// The error for a saved plan whose apply has begun in `transaction`.
pub(crate) fn already_applied(transaction: u64) -> Diagnostic {
    let why = format!("it was already applied, in transaction {transaction}");
    stale(&why).with_help(
        "a saved plan is applied only once, even if that apply failed or was undone; create a new \
         plan",
    )
}

/// The error for a plan that can no longer be applied.
pub(crate) fn stale(why: &str) -> Diagnostic {
    Diagnostic::error("plan.stale", format!("the plan is stale: {why}"))
        .with_help("create a new plan: its inputs have changed since it was created")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_of_applied_plans_is_bounded_and_knows_what_it_dropped() {
        let mut applied = AppliedPlans::default();
        (1..=100).for_each(|transaction| applied.add(transaction.to_string(), transaction));
        assert_eq!((applied.plans.len(), applied.forgotten), (REMEMBERED, 0));
        (101..=103).for_each(|transaction| applied.add(transaction.to_string(), transaction));
        assert_eq!((applied.plans.len(), applied.forgotten), (REMEMBERED, 3));
    }

    #[test]
    fn the_stored_annotation_is_read_and_written() {
        let fixture = r#"{"plans":[["00ff",7]],"forgotten":3}"#;
        let value: AppliedPlans = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&value).unwrap(), fixture);

        let fixture =
            include_str!("../../../../../../tests/fixtures/applied-plans-1-finished.json");
        let value: AppliedPlans = serde_json::from_str(fixture).unwrap();
        assert_eq!(value.finished, BTreeSet::from([8]));
        assert_eq!(serde_json::to_string(&value).unwrap(), fixture.trim_end());
    }
}

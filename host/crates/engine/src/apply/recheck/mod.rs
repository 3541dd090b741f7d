//! The objects that an apply reads once its steps have ended, to see what those did to them.
//!
//! `selection` chooses them before the first step, and their records are marked as unverified. Only
//! a read clears the mark, so after a kill the next plan makes up for the check. `run/recheck`
//! reads them, and goes further only from an object that has changed unexpectedly.
//!
//! Terraform's providers often show one thing in two resources: attaching a policy alters the role.
//! Such an object is also read before the first of those steps. Only the difference between the two
//! reads is recorded (`merge`), so whatever somebody else changed is still drift.

mod merge;
pub(super) mod selection;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

use pravo_model::{Address, Path, Value};
use tokio::sync::OnceCell;

pub(super) use self::merge::merge;
use super::schedule::OpenSteps;
use super::step::{StepContext, StepJob};
use crate::plan::Work;
use crate::providers::subject::Subject;
use crate::records::{LastRead, Record};
use crate::secrets::marks;

/// What one round of an apply has to read.
#[derive(Default)]
pub(super) struct RecheckPlan {
    /// This includes the addresses whose objects the round has yet to create.
    pub(super) due: BTreeMap<Address, RecheckReasons>,
    /// See [`crate::plan::Content::suspects`].
    pub(super) suspects: BTreeSet<Address>,
    /// The objects that steps alter, by the address of the altering step.
    altered: HashMap<Address, Vec<Arc<AlteredObject>>>,
}

/// Why an object is read.
#[derive(Clone, Default)]
pub(super) struct RecheckReasons {
    pub(super) deletion: bool,
    pub(super) update: bool,
    /// A create may overwrite the object, or overlaps with it.
    pub(super) creation: bool,
    pub(super) alteration: Option<Arc<AlteredObject>>,
}

/// An object that steps are declared to alter.
pub(super) struct AlteredObject {
    /// The record before it was marked as unverified, or `None` if the round creates the object.
    record: Option<Record>,
    /// Set before the first of the altering steps starts.
    baseline: OnceCell<AlterationBaseline>,
    /// The configurations of the altering steps that have secrets, which those steps may have
    /// copied to the object.
    secrets: Mutex<Vec<Arc<SecretConfig>>>,
}

/// The configuration of an altering step, and the paths of its secrets.
struct SecretConfig {
    config: Value,
    paths: Vec<Path>,
}

/// An object before the steps that alter it.
pub(super) enum AlterationBaseline {
    /// The apply has created the object, so its record is the baseline.
    AsRecorded,
    Read(Value),
    Unreadable,
}

impl RecheckReasons {
    /// The alterations, if nothing else can have changed the object.
    pub(super) fn only_alteration(&self) -> Option<&AlteredObject> {
        let has_others = self.deletion || self.update || self.creation;
        if has_others {
            None
        } else {
            self.alteration.as_deref()
        }
    }
}

impl RecheckPlan {
    /// Whether a record that is written now, while other steps are open, has to be read afterwards.
    pub(super) fn is_due(&self, address: &Address, open: OpenSteps) -> bool {
        self.due.get(address).is_some_and(|reasons| {
            (reasons.deletion && open.deletions > 0)
                || (reasons.update && open.deletions + open.updates > 0)
                || reasons.creation
                || reasons.alteration.is_some()
        })
    }

    /// Reads the objects that a step alters, unless an earlier step has done so.
    ///
    /// A step alters another resource's object if that object reflects it, as a role shows an
    /// attached policy. Await this before the step's own call, because the first read is the
    /// baseline that separates the step's effect from earlier drift.
    pub(super) async fn before_step(&self, context: &StepContext, job: &StepJob) {
        if job.work == Work::Invoke {
            return;
        }
        let Some(altered) = self.altered.get(&job.target.address) else {
            return;
        };

        let secrets = job.body.as_ref().and_then(|body| {
            let paths = marks::union([&body.sensitive, &job.subject.sensitive(&body.config)]);
            (!paths.is_empty()).then(|| {
                Arc::new(SecretConfig {
                    config: body.config.clone(),
                    paths,
                })
            })
        });
        let reads = altered.iter().map(|object| {
            let mut known = object
                .secrets
                .lock()
                .unwrap_or_else(PoisonError::into_inner);
            known.extend(secrets.clone());
            object.baseline.get_or_init(|| object.read(context, job))
        });
        futures::future::join_all(reads).await;
    }
}

impl AlteredObject {
    fn new(record: Option<Record>) -> Arc<Self> {
        Arc::new(Self {
            record,
            baseline: OnceCell::new(),
            secrets: Mutex::default(),
        })
    }

    /// Reads the object with the provider of `job`, the first step that alters it.
    ///
    /// A failure is not an error of that step. The next refresh reports the failure, or the
    /// difference.
    async fn read(&self, context: &StepContext, job: &StepJob) -> AlterationBaseline {
        let Some(record) = &self.record else {
            return AlterationBaseline::AsRecorded;
        };
        let Ok(subject) = Subject::of_record(&context.pool, record) else {
            return AlterationBaseline::Unreadable;
        };
        let subject = subject.hiding_record(Some(record));
        let _permit = context.preparing.acquire().await;
        match context
            .pool
            .refresh(&job.slot, &subject, record, &mut Vec::new())
            .await
        {
            Ok((_, current)) if !current.value.is_null() => AlterationBaseline::Read(current.value),
            _ => AlterationBaseline::Unreadable,
        }
    }

    /// The object before the altering steps, or `None` if none of those steps has started.
    pub(super) fn baseline(&self) -> Option<&AlterationBaseline> {
        self.baseline.get()
    }

    /// When the object was last read, according to its record before that was marked as unverified.
    pub(super) fn last_read(&self) -> Option<LastRead> {
        Some(self.record.as_ref()?.head.last_read)
    }

    /// Keeps the secrets of the altering steps out of the messages about `subject`.
    pub(super) fn hide_secrets(&self, subject: &mut Subject) {
        for secrets in &*self.secrets.lock().unwrap_or_else(PoisonError::into_inner) {
            subject.hide(&secrets.config, &secrets.paths);
        }
    }
}

//! Records what the steps of an apply do to other objects, so that it is not reported as drift
//! later.
//!
//! Terraform's providers often show one thing in two resources: attaching a policy changes the
//! role, and a rule changes its security group. A step may affect an object that it names, if it
//! depends on that object or the apply has written it. Such an object is read before the first of
//! those steps and again after the last. Only the difference between the two reads is recorded, so
//! whatever somebody else changed is still drift.

mod affected;
mod merge;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use futures::{StreamExt, stream};
use pravo_diag::Diagnostic;
use pravo_model::provider::Providers;
use pravo_model::specification::Kind;
use pravo_model::state::Status;
use pravo_model::{Address, Path, Value};

use self::affected::Affected;
use super::overlay::Overlay;
use super::step::{StepContext, StepJob, StepOutcome};
use crate::behaviour::Behaviour;
use crate::bodies::Body;
use crate::objects::names;
use crate::plan::{Content, StepTarget, Work};
use crate::providers::instances::Instances;
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::records::Record;
use crate::secrets::marks;

/// The objects that the steps of one round may affect.
#[derive(Default)]
pub(super) struct SideEffects {
    /// The resources whose steps may affect other objects.
    targets: HashSet<Address>,
    /// What they depend on, apart from each other.
    dependencies: BTreeSet<Address>,
    bodies: HashMap<Address, Body>,
    /// By provider instance and name.
    by_name: HashMap<(Address, String), Vec<Arc<Affected>>>,
    /// The objects that a step has named.
    named: BTreeMap<Address, Arc<Affected>>,
    /// The secrets that steps may have copied to each of them.
    secrets: HashMap<Address, Vec<Arc<Marked>>>,
}

/// A configuration and the paths of its secrets.
type Marked = (Value, Vec<Path>);

impl SideEffects {
    pub(super) fn new(content: &Content, providers: &dyn Providers) -> Self {
        let affects_others = |target: &StepTarget| {
            providers
                .schema(&target.binding.package)
                .ok()
                .and_then(|schema| Behaviour::of(&schema, target.kind, &target.type_name))
                .is_some_and(|behaviour| behaviour.affects_named_objects)
        };
        let (mut effects, mut seen) = (Self::default(), HashSet::new());
        for target in content
            .targets
            .iter()
            .filter(|target| target.kind == Kind::Resource && affects_others(target))
        {
            effects.targets.insert(target.address.clone());
            effects
                .dependencies
                .extend(target.dependencies.unseen(&mut seen).into_iter().cloned());
        }
        effects
            .dependencies
            .retain(|address| !effects.targets.contains(address));
        effects
    }

    /// Notes the names of the dependencies.
    pub(super) fn load(
        &mut self,
        pool: &Pool,
        overlay: &mut Overlay<'_>,
    ) -> Result<(), Diagnostic> {
        for address in self.dependencies.clone() {
            if let Some(record) = overlay.get(&address)? {
                self.add_names(pool, &record, Affected::existing(record.clone()));
            }
        }
        Ok(())
    }

    pub(super) fn add_body(&mut self, body: &Body) {
        if self.targets.contains(&body.address) || self.dependencies.contains(&body.address) {
            self.bodies.insert(body.address.clone(), body.clone());
        }
    }

    /// Notes the names of an object that a step has created or updated.
    pub(super) fn add_result(&mut self, pool: &Pool, record: &Record, outcome: StepOutcome) {
        match outcome {
            _ if !self.targets.contains(&record.address) => {}
            StepOutcome::Added => {
                self.add_names(pool, record, Affected::created(record.address.clone()))
            }
            StepOutcome::Changed | StepOutcome::Unchanged => {
                self.add_names(pool, record, Affected::existing(record.clone()))
            }
            _ => {}
        }
    }

    fn add_names(&mut self, pool: &Pool, record: &Record, affected: Arc<Affected>) {
        let (Ok(subject), Some(object), Kind::Resource) = (
            Subject::of_record(pool, record),
            &record.object,
            record.head.kind,
        ) else {
            return;
        };
        for attribute in names::referable() {
            if let Value::String(name) =
                subject.restore_attribute(object, &Path::attribute(attribute))
                && !name.is_empty()
            {
                self.by_name
                    .entry((record.instance.clone(), name))
                    .or_default()
                    .push(Arc::clone(&affected));
            }
        }
    }

    /// Notes the objects that a step names, before or after its change. Returns those that have to
    /// be read before it starts.
    pub(super) fn expect(&mut self, job: &StepJob) -> Vec<Arc<Affected>> {
        if self.by_name.is_empty()
            || job.work == Work::Invoke
            || !self.targets.contains(&job.target.address)
        {
            return Vec::new();
        }
        let (prior, body) = (
            job.subject.restore_current(job.record.as_ref()),
            job.body.as_deref(),
        );
        let names: BTreeSet<&str> = [&prior]
            .into_iter()
            .chain(body.map(|body| &body.config))
            .flat_map(marks::texts)
            .collect();
        let found = names
            .into_iter()
            .filter_map(|name| {
                self.by_name
                    .get(&(job.target.instance.clone(), name.to_owned()))
            })
            .flatten();
        let found: BTreeMap<&Address, &Arc<Affected>> = found
            .map(|one| (one.address(), one))
            .filter(|(other, _)| **other != job.target.address)
            .collect();
        let secrets = body.map(|body| {
            Arc::new((
                body.config.clone(),
                marks::union([&body.sensitive, &job.subject.sensitive(&body.config)]),
            ))
        });
        for (&address, &affected) in &found {
            self.named
                .entry(address.clone())
                .or_insert_with(|| Arc::clone(affected));
            self.secrets
                .entry(address.clone())
                .or_default()
                .extend(secrets.clone().filter(|secrets| !secrets.1.is_empty()));
        }
        found
            .into_values()
            .filter(|affected| affected.needs_baseline())
            .cloned()
            .collect()
    }

    /// Reads the named objects again, and returns the records that have changed.
    pub(super) async fn collect(
        &self,
        context: &StepContext,
        instances: &Instances,
        overlay: &mut Overlay<'_>,
    ) -> Result<Vec<Record>, Diagnostic> {
        let mut reads = Vec::new();
        for (address, affected) in &self.named {
            // A record that a deletion may have affected is read by the next round.
            let record = overlay.get(address)?.filter(|record| {
                record.head.status == Status::Ready
                    && !(record.head.is_unverified() && context.collateral.affects(record))
            });
            let body = self
                .bodies
                .get(address)
                .filter(|body| body.config.is_wholly_known());
            let provider = body
                .and_then(|body| instances.get(body.instance))
                .filter(|provider| provider.instance.config.is_wholly_known());
            let (Some(record), Some(body), Some(provider)) = (record, body, provider) else {
                continue;
            };
            if *body.type_name == record.type_name && provider.instance.address == record.instance {
                let subject = provider
                    .subject(&context.pool, body)?
                    .hiding_record(Some(&record));
                let secrets = self.secrets.get(address).into_iter().flatten();
                let subject = secrets.fold(subject, |mut subject, secrets| {
                    subject.reporter.hide(&secrets.0, &secrets.1);
                    subject
                });
                reads.push(affected.read_again(&context.pool, provider, subject, body, record));
            }
        }
        let records: Vec<Option<Record>> = stream::iter(reads)
            .buffer_unordered(context.parallelism)
            .collect()
            .await;
        Ok(records.into_iter().flatten().collect())
    }

    /// Whether an address has no step of its own.
    pub(super) fn is_dependency(&self, address: &Address) -> bool {
        self.dependencies.contains(address)
    }
}

//! Decides whether the new result of a data source counts as drift. It does only if it would change
//! a resource or an output. Many results differ in every run, such as the name of a login.
//!
//! The specification is evaluated twice, with the recorded results and with the current ones. Both
//! evaluations use the same code, so an edit that has not been applied makes no difference.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use pravo_model::front_end::{ProjectOutputs, Purpose};
use pravo_model::specification::{IgnoreChanges, Instance, InstanceId, Kind};
use pravo_model::state::StateView;
use pravo_model::{Address, Value};

use crate::bodies::Body;
use crate::bodies::ignore_changes::ignore_changes;
use crate::front_end::conversation::project_outputs;
use crate::front_end::survey::{Known, Survey, SurveyItem};
use crate::front_end::{FrontEnd, inspection};
use crate::plan::PUBLISH;
use crate::providers::services::RunServices;
use crate::providers::subject::Subject;

/// What is needed to evaluate a specification with other results of its data sources.
pub(super) struct DataEffects<'a> {
    pub(super) front_end: &'a dyn FrontEnd,
    pub(super) state: &'a dyn StateView,
    /// Has the results that were read already, so only a data source with new inputs is read again.
    pub(super) services: &'a RunServices,
    /// The data sources and ephemerals that providers are configured from.
    pub(super) provider_inputs: &'a HashSet<Address>,
}

/// The parts of one evaluation that an apply would act on.
#[derive(Default)]
struct EvaluatedCode {
    instances: HashMap<InstanceId, Instance>,
    bodies: BTreeMap<Address, Body>,
    project_outputs: ProjectOutputs,
    published: Option<Value>,
}

impl DataEffects<'_> {
    /// Returns the `changed` data sources whose new results have no effect on any resource or
    /// output. If that cannot be found out, none of them is returned.
    pub(super) async fn without_effect(&self, changed: &BTreeSet<Address>) -> BTreeSet<Address> {
        if changed.is_empty() {
            return BTreeSet::new();
        }

        let purpose = inspection().with_output(Some(PUBLISH));
        let Some(before) = self.evaluate(&purpose, &HashSet::new()).await else {
            return BTreeSet::new();
        };
        let refreshed = before.with_dependent_data_sources(changed);
        let Some(after) = self.evaluate(&purpose, &refreshed).await else {
            return BTreeSet::new();
        };

        // A loop or a condition leaves no reference to what it has read, and neither does a
        // published value. So any of the data sources may be the cause of such a difference.
        if !before.resources().eq(after.resources()) || before.published != after.published {
            return BTreeSet::new();
        }

        let mut harmless = changed.clone();
        for references in self.references_of_differences(&before, &after) {
            let inputs = after.with_inputs_of_data_sources(references);
            if inputs.is_disjoint(changed) {
                return BTreeSet::new();
            }
            harmless.retain(|address| !inputs.contains(address));
        }
        harmless
    }

    /// Evaluates the specification with current results for the `refreshed` data sources, and with
    /// the records for all else. Returns `None` if the evaluation or one of its reads fails.
    async fn evaluate(
        &self,
        purpose: &Purpose,
        refreshed: &HashSet<Address>,
    ) -> Option<EvaluatedCode> {
        let mut specification = self.front_end.start(purpose).ok()?;
        let mut code = EvaluatedCode::default();
        let mut read_errors = Vec::new();

        // A provider needs current credentials to read a data source. The evaluation with the
        // recorded results reads nothing, and fetches only the inputs that have no record.
        let mut fetched = HashSet::new();
        for address in self.provider_inputs.iter().collect::<BTreeSet<_>>() {
            if !refreshed.is_empty() || self.state.record(address).ok()?.is_none() {
                fetched.insert(address.clone());
            }
        }

        let collect = |item| match item {
            SurveyItem::Instance(instance) => _ = code.instances.insert(instance.id, instance),
            SurveyItem::Body(body) => _ = code.bodies.insert(body.address.clone(), *body),
        };
        Survey::new(self.state, &self.services.pool, Known::Records)
            .fetching(self.services, &fetched, &mut read_errors)
            .refreshing(refreshed)
            .run(specification.as_mut(), collect)
            .await
            .ok()?;
        if !read_errors.is_empty() {
            return None;
        }

        code.project_outputs = project_outputs(specification.as_mut()).ok()?;
        // Reading the field fails in a root that publishes nothing.
        code.published = specification
            .outputs()
            .and_then(|outputs| outputs.output(Some(PUBLISH)).ok())
            .map(|output| output.value);
        Some(code)
    }

    /// For each resource and each output that differs, the addresses that it reads.
    fn references_of_differences(
        &self,
        before: &EvaluatedCode,
        after: &EvaluatedCode,
    ) -> Vec<Vec<Address>> {
        let mut differences = Vec::new();
        for (address, new) in &after.bodies {
            if new.kind == Kind::Resource
                && let Some(old) = before.bodies.get(address)
                && self.is_changed(old, new, after.instances.get(&new.instance))
            {
                differences.push(new.references.iter().cloned().collect());
            }
        }

        for (name, new) in &after.project_outputs {
            let old = before.project_outputs.get(name);
            if old.is_none_or(|old| old.value != new.value) {
                differences.push(new.resources.iter().cloned().collect());
            }
        }
        differences
    }

    /// Whether two bodies of one resource differ in a value that `ignore_changes` does not cover.
    fn is_changed(&self, old: &Body, new: &Body, instance: Option<&Instance>) -> bool {
        let ignored = &new.meta.ignore_changes;
        if old.config == new.config || *ignored == IgnoreChanges::All {
            return false;
        }

        let subject = instance.and_then(|instance| {
            let binding = Arc::new(instance.binding.clone());
            let pool = &self.services.pool;
            Subject::new(pool, &binding, new.kind, &new.type_name, &new.address).ok()
        });
        let Some(subject) = subject else {
            return true;
        };
        let shape = subject.shape();
        let old_config = shape.complete(&old.config);
        let new_config = shape.complete(&new.config);
        *ignore_changes(shape, ignored, &old_config, &new_config) != old_config
    }
}

impl EvaluatedCode {
    /// The addresses of the resources, in order.
    fn resources(&self) -> impl Iterator<Item = &Address> {
        self.bodies
            .values()
            .filter(|body| body.kind == Kind::Resource)
            .map(|body| &body.address)
    }

    /// The `changed` data sources, and all data sources that read them, directly or indirectly.
    fn with_dependent_data_sources(&self, changed: &BTreeSet<Address>) -> HashSet<Address> {
        let mut readers = HashMap::<&Address, Vec<&Address>>::new();
        for body in self.bodies.values().filter(|body| body.kind == Kind::Data) {
            for input in body.references.iter() {
                readers.entry(input).or_default().push(&body.address);
            }
        }

        let mut found = HashSet::new();
        let mut open: Vec<&Address> = changed.iter().collect();
        while let Some(address) = open.pop() {
            if found.insert(address.clone()) {
                open.extend(readers.get(address).into_iter().flatten());
            }
        }
        found
    }

    /// The `references`, and everything that the data sources among them read in turn.
    fn with_inputs_of_data_sources(&self, mut references: Vec<Address>) -> BTreeSet<Address> {
        let mut found = BTreeSet::new();
        while let Some(address) = references.pop() {
            let body = self.bodies.get(&address);
            if found.insert(address)
                && let Some(body) = body
                && body.kind == Kind::Data
            {
                references.extend(body.references.iter().cloned());
            }
        }
        found
    }
}

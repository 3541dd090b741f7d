//! Starts the processes of the providers that a run is going to need, while it waits for its state.

use std::collections::HashSet;
use std::sync::Arc;

use pravo_model::front_end::{Event, Purpose};
use pravo_model::specification::{Demand, Instance};

use crate::engine::Engine;
use crate::plan::data::plan::Plan;
use crate::providers::instances::slot_of;
use crate::providers::pool::ProviderPool;

impl Engine<'_> {
    /// Lets providers start in the background. They are not configured, so nothing logs in, and
    /// nothing is reported.
    ///
    /// For a `saved` plan, these are the providers of its changes. Otherwise they are the providers
    /// that a plan asks for their accounts even if nothing has changed.
    pub async fn warm_up(&self, saved: Option<&Plan>) {
        let instances = match saved {
            Some(plan) => self.instances_with_changes(plan),
            None => self.instances_with_accounts(),
        };

        // Instances with equal settings share a process, so all must be known before one starts.
        let pool = ProviderPool::new(Arc::clone(&self.providers));
        let slots: Vec<_> = instances.iter().map(|one| slot_of(&pool, one)).collect();
        for slot in slots {
            pool.warm_up(&slot).await;
        }
    }

    fn instances_with_changes(&self, plan: &Plan) -> Vec<Instance> {
        let targets = plan.content.targets.iter();
        let changing: HashSet<_> = targets.map(|target| &target.instance).collect();
        if changing.is_empty() {
            return Vec::new();
        }
        let mut instances = self.first_constant_instances(&plan.survey_purpose());
        instances.retain(|instance| changing.contains(&instance.address));
        instances
    }

    /// The first instance of each package that can name its account. One answer usually serves all.
    fn instances_with_accounts(&self) -> Vec<Instance> {
        let mut instances = self.first_constant_instances(&Purpose::inspect(Demand::Nothing));
        instances.sort_by(|one, other| one.address.cmp(&other.address));

        let mut packages = HashSet::new();
        instances.retain(|instance| {
            let connection = self
                .providers
                .connection(&instance.binding, &instance.config);
            connection.names_account && packages.insert(instance.binding.package.clone())
        });
        instances
    }

    /// The instances that read nothing, among the first results of an evaluation. Providers come
    /// early, and evaluating everything could take longer than the state does.
    fn first_constant_instances(&self, purpose: &Purpose) -> Vec<Instance> {
        let Ok(mut specification) = self.front_end.start(purpose) else {
            return Vec::new();
        };
        let Ok(batch) = specification.advance() else {
            return Vec::new();
        };

        let mut instances = Vec::new();
        for event in batch.events {
            if let Event::Instance(instance) = event
                && instance.dependencies.is_empty()
                && instance.config.is_wholly_known()
            {
                instances.push(*instance);
            }
        }
        instances
    }
}

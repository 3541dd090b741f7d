//! A first pass over the specification, with answers from the records. `--target`, `--exclude` and
//! `--destroy` need it before they plan.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use pravo_diag::SourceMap;
use pravo_model::front_end::{Conversation, Locator};
use pravo_model::provider::Providers;
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::{Instance, InstanceId};
use pravo_model::{Address, Prefixes};

use super::decide::Rules;
use super::prior::Prior;
use super::scope::{Edges, Scope, Selection, scope};
use crate::bodies::Body;
use crate::front_end::survey::{Found, Known, Survey};
use crate::plan::PlanRun;
use crate::providers::services::Services;
use crate::run::failure::Failure;

/// The provider instances, and the bodies without their attributes.
#[derive(Default)]
pub(super) struct Surveyed {
    pub(super) bodies: HashMap<Address, Body>,
    pub(super) instances: BTreeMap<InstanceId, Instance>,
}

impl Surveyed {
    pub(super) async fn read(
        request: &PlanRun<'_>,
        services: &Services,
        specification: &mut dyn Conversation,
    ) -> Result<Surveyed, Failure> {
        let mut surveyed = Surveyed::default();
        // Data sources are read, since they may decide which resources exist.
        let survey = Survey::new(request.state, &services.pool, Known::Records).reading(services);
        let actions = survey
            .run(specification, |found| surveyed.add(found))
            .await?
            .actions;
        surveyed.bodies.extend(
            actions
                .into_iter()
                .map(|action| (action.address.clone(), action)),
        );
        Ok(surveyed)
    }

    pub(super) fn add(&mut self, found: Found) {
        match found {
            Found::Instance(instance) => _ = self.instances.insert(instance.id, instance),
            Found::Body(body) => {
                _ = self.bodies.insert(
                    body.address.clone(),
                    Body {
                        config: pravo_model::Value::Null,
                        ..*body
                    },
                )
            }
        }
    }

    /// Like [`Self::add`], but keeps the attributes of resources whose types have features, such as
    /// deletion settings.
    pub(super) fn add_for_destroy(&mut self, providers: &dyn Providers, found: Found) {
        match found {
            Found::Body(body)
                if self
                    .schema(providers, &body)
                    .is_some_and(|schema| schema.features(&body.type_name).is_some()) =>
            {
                self.bodies.insert(body.address.clone(), *body);
            }
            other => self.add(other),
        }
    }

    pub(super) fn schema(
        &self,
        providers: &dyn Providers,
        body: &Body,
    ) -> Option<Arc<ProviderSchema>> {
        providers
            .schema(&self.instances.get(&body.instance)?.binding.package)
            .ok()
    }

    /// The address of a body's record, which is the old one if its move has not been applied yet.
    pub(super) fn recorded_at<'b>(&self, prior: &Prior<'_>, body: &'b Body) -> &'b Address {
        let has_record = |address: &Address| prior.unclaimed.contains_key(address);
        match &body.meta.from {
            Some(moved)
                if has_record(&moved.from)
                    && !self.bodies.contains_key(&moved.from)
                    && !has_record(&body.address) =>
            {
                &moved.from
            }
            _ => &body.address,
        }
    }

    /// The direct dependencies of every address, from both the specification and the state.
    fn edges(&self, prior: &Prior<'_>, rules: Rules<'_>) -> Edges {
        let mut edges: Edges = prior
            .unclaimed
            .iter()
            .map(|(address, head)| (address.clone(), head.dependencies.clone()))
            .collect();
        #[expect(clippy::iter_over_hash_type, reason = "each body has its own entry")]
        for (address, body) in &self.bodies {
            let dependencies = edges.entry(address.clone()).or_default();
            *dependencies = dependencies.union(&body.references).union(&body.depends_on);
            // A target also selects what its actions read.
            if !rules.mode.is_destroy() {
                *dependencies = dependencies.union(
                    &body
                        .meta
                        .triggers
                        .iter()
                        .map(|(_, action)| action.clone())
                        .collect(),
                );
            }
            if let Some(instance) = self.instances.get(&body.instance) {
                *dependencies = dependencies.union(&instance.dependencies);
            }
        }
        // Both addresses of a record that has yet to move stand for the same object.
        for (new, old) in self
            .bodies
            .values()
            .map(|body| (&body.address, self.recorded_at(prior, body)))
            .filter(|(new, old)| new != old)
        {
            for (one, other) in [(new, old), (old, new)] {
                let dependencies = edges.entry(one.clone()).or_default();
                *dependencies = dependencies.union(&[other.clone()].into_iter().collect());
            }
        }
        edges
    }

    /// The addresses that `--target` and `--exclude` select.
    pub(super) fn scope(
        &self,
        prior: &Prior<'_>,
        rules: Rules<'_>,
        locator: &dyn Locator,
    ) -> Result<Scope, Failure> {
        let edges = self.edges(prior, rules);
        let claimed: HashSet<&Address> = self
            .bodies
            .values()
            .map(|body| self.recorded_at(prior, body))
            .collect();
        let left = prior
            .unclaimed
            .keys()
            .filter(|address| !claimed.contains(address))
            .collect();
        let [targets, excludes] = [&rules.options.targets, &rules.options.excludes]
            .map(|names| resolve_aliases(names, &edges, locator));
        let named = Selection {
            targets: &targets,
            excludes: &excludes,
            destroy: rules.mode.is_destroy(),
            left,
        };
        scope(&edges, &named).map_err(|errors| Failure::new(errors, SourceMap::new()))
    }
}

/// Replaces aliases with the addresses that they refer to. An alias is also kept if a record still
/// has its address.
pub(super) fn resolve_aliases(
    names: &[Address],
    edges: &Edges,
    locator: &dyn Locator,
) -> Vec<Address> {
    let prefixes = Prefixes::from_iter(names);
    let matched = prefixes.matched(edges.keys());
    let meant = |name: &Address| {
        let originals = locator.originals(name);
        let is_own = originals.is_empty() || matched.has(name);
        Some(name.clone())
            .filter(|_| is_own)
            .into_iter()
            .chain(originals)
    };
    names.iter().flat_map(meant).collect()
}

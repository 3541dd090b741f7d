//! A first pass over the specification, with answers from the records. `--target`, `--exclude` and
//! `--destroy` need it before they plan.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use pravo_diag::{Diagnostic, Severity, SourceMap};
use pravo_model::front_end::{Conversation, Language, Locator, Purpose};
use pravo_model::pattern::is_beside_module;
use pravo_model::provider::Providers;
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::{Instance, InstanceId, Kind};
use pravo_model::{Address, Dependencies, Prefixes};

use super::request::PlanRun;
use crate::bodies::Body;
use crate::front_end::provider_configs::ProviderNeeds;
use crate::front_end::survey::{Known, Survey, SurveyItem};
use crate::plan::data::scope::{
    EdgesByAddress, Scope, TargetSelection, names_nothing, scope, with_dependencies,
};
use crate::plan::graph::prior::PriorState;
use crate::plan::resource::decide::PlanRules;
use crate::providers::services::RunServices;
use crate::records::LoadRecords;
use crate::run::failure::Failure;
use crate::run::options::Refresh;

/// The provider instances, and the bodies without their attributes.
#[derive(Default)]
pub(super) struct SpecificationSurvey {
    pub(super) bodies: HashMap<Address, Body>,
    pub(super) instances: BTreeMap<InstanceId, Instance>,
    /// The data sources that decide loops and conditions and no longer agree with their records,
    /// with the ephemerals that they need. The plan has to see them as the survey did.
    outdated: Vec<Address>,
    /// Why others of them could not be read.
    pub(super) warnings: Vec<Diagnostic>,
}

impl SpecificationSurvey {
    /// Surveys the specification, and repeats that with fresh reads of the data sources that decide
    /// which resources exist and what those depend on. `specification` is replaced for each
    /// repetition.
    pub(super) async fn read(
        request: &PlanRun<'_>,
        services: &RunServices,
        purpose: &Purpose,
        specification: &mut Box<dyn Conversation>,
    ) -> Result<SpecificationSurvey, Failure> {
        let mut deciding = HashSet::new();
        loop {
            let mut surveyed = SpecificationSurvey::default();
            let mut needs = ProviderNeeds::default();
            let mut unread = Vec::new();
            let note = |found| {
                needs.note(&found, request.options.refresh != Refresh::Off);
                surveyed.add(found);
            };
            // A data source that fails may be outside the scope. If it is not, the plan reads it
            // again and reports the error.
            let findings = Survey::new(request.state, &services.pool, Known::Records)
                .reading(services, &mut unread)
                .refreshing(&deciding)
                .run(specification.as_mut(), note)
                .await
                .map_err(|mut failure| {
                    failure.diagnostics.splice(..0, unread.drain(..));
                    failure
                })?;

            let known = deciding.len();
            deciding.extend(needs.deciding(specification.locator()));
            if deciding.len() > known {
                *specification = request.engine.front_end.start(purpose)?;
                continue;
            }

            surveyed.outdated = findings.outdated.intersection(&deciding).cloned().collect();
            let is_deciding = |error: &Diagnostic| {
                let path = error.path.parse::<Address>();
                path.is_ok_and(|path| deciding.iter().any(|address| address.contains(&path)))
            };
            let warnings = unread.into_iter().filter(is_deciding);
            surveyed.warnings = warnings
                .map(|error| Diagnostic {
                    severity: Severity::Warning,
                    ..error
                })
                .collect();
            let actions = findings.actions.into_iter();
            surveyed
                .bodies
                .extend(actions.map(|action| (action.address.clone(), action)));
            return Ok(surveyed);
        }
    }

    /// Keeps a provider instance, or a body without its attributes.
    pub(super) fn add(&mut self, found: SurveyItem) {
        match found {
            SurveyItem::Instance(instance) => _ = self.instances.insert(instance.id, instance),
            SurveyItem::Body(mut body) => {
                body.config = pravo_model::Value::Null;
                self.bodies.insert(body.address.clone(), *body);
            }
        }
    }

    /// Like [`Self::add`], but keeps the attributes of protected resources, and of those whose types
    /// have features, such as deletion settings.
    pub(super) fn add_for_destroy(&mut self, providers: &dyn Providers, found: SurveyItem) {
        match found {
            SurveyItem::Body(body)
                if body.meta.prevent_destroy
                    || self
                        .schema(providers, &body)
                        .is_some_and(|schema| schema.features(&body.type_name).is_some()) =>
            {
                self.bodies.insert(body.address.clone(), *body);
            }
            other => self.add(other),
        }
    }

    /// The schema of the provider of `body`. `None` if its instance or its provider is not
    /// available.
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
    pub(super) fn recorded_at<'b>(&self, prior: &PriorState<'_>, body: &'b Body) -> &'b Address {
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

    /// The direct dependencies in the specification.
    fn declared_edges(&self, prior: &PriorState<'_>, rules: PlanRules<'_>) -> EdgesByAddress {
        let mut edges = EdgesByAddress::new();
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
        prior: &PriorState<'_>,
        rules: PlanRules<'_>,
        locator: &dyn Locator,
    ) -> Result<Scope, Failure> {
        let mut needed = self.declared_edges(prior, rules);
        let mut edges = recorded_edges(prior);
        #[expect(clippy::iter_over_hash_type, reason = "each address has its own entry")]
        for (address, declared) in &needed {
            let dependencies = edges.entry(address.clone()).or_default();
            *dependencies = dependencies.union(declared);
        }

        let claimed: HashSet<&Address> = self
            .bodies
            .values()
            .map(|body| self.recorded_at(prior, body))
            .collect();
        let left: HashSet<&Address> = prior
            .unclaimed
            .keys()
            .filter(|address| !claimed.contains(address))
            .collect();

        let select = |names| self.select(names, &edges, prior, rules, locator);
        let targets = select(&rules.options.targets)?;
        let removed = targets.iter().filter(|address| left.contains(address));
        for address in removed {
            let inputs = self.provider_inputs(prior, address, &needed)?;
            needed.insert(address.clone(), inputs);
        }

        let named = TargetSelection {
            targets: (!rules.options.targets.is_empty()).then_some(targets),
            excludes: select(&rules.options.excludes)?,
            destroy: rules.mode.is_destroy(),
            left,
            inputs: &self.outdated,
        };
        Ok(scope(&needed, &edges, named))
    }

    /// The bodies and records at or below some names. A name that is neither declared nor recorded
    /// is an error.
    fn select(
        &self,
        names: &[Address],
        edges: &EdgesByAddress,
        prior: &PriorState<'_>,
        rules: PlanRules<'_>,
        locator: &dyn Locator,
    ) -> Result<Vec<Address>, Failure> {
        let names = resolve_aliases(names, edges, locator);
        let prefixes = Prefixes::from_iter(&names);
        let groups = prefixes.group(edges.keys().map(|address| (address, address)));

        let mut selected = Vec::new();
        let mut errors = Vec::new();
        for name in &names {
            let count = selected.len();
            for &address in groups.of(name) {
                // A module may be named like a type, and its name must not select the objects of
                // that type.
                let is_beside = match (self.bodies.get(address), prior.unclaimed.get(address)) {
                    (Some(body), _) => {
                        body.address_names_type()
                            && is_beside_module(name, address, body.kind, &body.type_name)
                    }
                    (None, Some(head)) if head.kind == Kind::Data => {
                        prior.view.load(address)?.is_some_and(|record| {
                            is_beside_module(name, address, head.kind, &record.type_name)
                        }) && (rules.language == Language::Terraform || locator.declares(name))
                    }
                    (None, _) => false,
                };
                if !is_beside {
                    selected.push(address.clone());
                }
            }
            if selected.len() == count && !locator.declares(name) {
                errors.push(names_nothing(name));
            }
        }

        if errors.is_empty() {
            Ok(selected)
        } else {
            Err(Failure::new(errors, SourceMap::new()))
        }
    }

    /// The data sources that configure the provider of a record, such as a token that may have
    /// expired. Those that would select a resource are left out, and answered from their records.
    fn provider_inputs(
        &self,
        prior: &PriorState<'_>,
        address: &Address,
        needed: &EdgesByAddress,
    ) -> Result<Dependencies, Failure> {
        let owner = prior.view.load(address)?.map(|record| record.instance);
        let is_resource = |address: Address| {
            self.bodies
                .get(&address)
                .is_none_or(|body| body.kind == Kind::Resource)
        };
        Ok(self
            .instances
            .values()
            .filter(|instance| owner.as_ref() == Some(&instance.address))
            .flat_map(|instance| instance.dependencies.iter().cloned())
            .filter(|input| {
                !with_dependencies(vec![input.clone()], needed)
                    .into_iter()
                    .any(is_resource)
            })
            .collect())
    }
}

/// The direct dependencies in the state.
pub(super) fn recorded_edges(prior: &PriorState<'_>) -> EdgesByAddress {
    prior
        .unclaimed
        .iter()
        .map(|(address, head)| (address.clone(), head.dependencies.clone()))
        .collect()
}

/// Replaces aliases with the addresses that they refer to. An alias is also kept if a record still
/// has its address.
pub(super) fn resolve_aliases(
    names: &[Address],
    edges: &EdgesByAddress,
    locator: &dyn Locator,
) -> Vec<Address> {
    let prefixes = Prefixes::from_iter(names);
    let matched = prefixes.matched(edges.keys());

    let mut resolved = Vec::new();
    for name in names {
        let originals = locator.originals(name);
        if originals.is_empty() || matched.has(name) {
            resolved.push(name.clone());
        }
        resolved.extend(originals);
    }
    resolved
}

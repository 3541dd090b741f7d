//! State shared by the parts of a conversation: the evaluation, what has been found in it, and the
//! current batch.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_cue::session::FailureId;
use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::Address;
use pravo_model::front_end::{Event, Purpose};
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::Demand;

use super::edges::EdgeCache;
use super::groups::GroupMoves;
use super::incomplete::{IncompleteCode, warning};
use super::kept::KeptObjects;
use super::registry::Registry;
use crate::advice::credentials::is_about_credential;
use crate::evaluator::RootEvaluator;
use crate::gateway::Gateway;
use crate::kubernetes::secrets::{conceal_labels, hide_if_in_secret};
use crate::kubernetes::{DecodedManifests, explain_if_in_bundle};
use crate::terraform::{PROJECT, Terraform};

/// Batches are small, since the engine works on one while the next is evaluated.
const BATCH: usize = 100;

pub(super) struct Context {
    pub(super) evaluator: RootEvaluator,
    pub(super) sources: SourceMap,
    pub(super) decoded: DecodedManifests,
    /// Keyed by provider package.
    pub(super) schemas: Arc<HashMap<String, Arc<ProviderSchema>>>,
    pub(super) terraform: Option<Arc<Terraform>>,
    /// What `$settings.gateway` says.
    pub(super) gateway: Gateway,
    pub(super) purpose: Purpose,
    pub(super) registry: Registry,
    pub(super) groups: GroupMoves,
    pub(super) edges: EdgeCache,
    pub(super) incomplete: IncompleteCode,
    pub(super) kept: KeptObjects,
    pub(super) events: Vec<Event>,
    pub(super) errors: Vec<Diagnostic>,
}

impl Context {
    pub(super) fn new(
        evaluator: RootEvaluator,
        sources: SourceMap,
        decoded: DecodedManifests,
        schemas: HashMap<String, Arc<ProviderSchema>>,
        terraform: Option<Arc<Terraform>>,
        gateway: Gateway,
    ) -> Self {
        Self {
            evaluator,
            sources,
            decoded,
            schemas: Arc::new(schemas),
            terraform,
            gateway,
            purpose: Purpose::default(),
            registry: Registry::default(),
            groups: GroupMoves::default(),
            edges: EdgeCache::default(),
            incomplete: IncompleteCode::default(),
            kept: KeptObjects::default(),
            events: Vec::new(),
            errors: Vec::new(),
        }
    }

    /// Whether objects will be created or updated from the bodies.
    pub(super) fn uses_values(&self) -> bool {
        self.purpose.demand != Demand::Nothing && !self.purpose.inspects_only
    }

    /// Whether this is a plan that includes a resource, or any in a module. The project always
    /// counts, since its resources are not below its address.
    pub(super) fn plans(&self, address: &Address) -> bool {
        match (&self.purpose.demand, &self.purpose.selected) {
            (Demand::All, _) => true,
            (Demand::Part { .. }, Some(selected)) => {
                address.as_str() == PROJECT
                    || selected.contains(address)
                    || selected.iter().any(|other| address.contains(other))
            }
            _ => false,
        }
    }

    pub(super) fn is_destroy(&self) -> bool {
        self.purpose.demand == Demand::Meta && self.purpose.inspects_only
    }

    /// Fails if the run needs the values of a resource or module, which depend on incomplete code.
    ///
    /// `failures` identify that code, and may be empty. They are always recorded as harmful, but
    /// fail only a plan that includes `address`. An apply gets warnings instead.
    pub(super) fn check_complete(
        &mut self,
        address: &Address,
        failures: &[FailureId],
    ) -> Result<(), Vec<Diagnostic>> {
        let errors = self
            .incomplete
            .blame(&self.evaluator.session, failures, address);
        if !errors.is_empty() && self.plans(address) {
            return Err(errors);
        }
        // The engine applies no unknown value, but cannot say why one is left.
        if self.purpose.is_apply && self.uses_values() {
            let warnings = errors.into_iter().map(warning);
            self.events
                .extend(warnings.map(Box::new).map(Event::Warning));
        }
        Ok(())
    }

    pub(super) fn is_batch_full(&self) -> bool {
        self.events.len() >= BATCH
    }

    /// Takes the events of the current batch. If there are errors, takes those instead, in source
    /// order and with their secrets hidden.
    pub(super) fn take_batch(&mut self) -> Result<Vec<Event>, Vec<Diagnostic>> {
        if self.errors.is_empty() {
            return Ok(std::mem::take(&mut self.events));
        }

        let mut errors = std::mem::take(&mut self.errors);
        errors.extend(
            self.incomplete
                .possible_causes(&self.evaluator.session, &errors),
        );
        for error in &mut errors {
            explain_if_in_bundle(error, &self.evaluator);
            hide_if_in_secret(error, &self.evaluator, &mut self.sources);
            if is_about_credential(error) {
                conceal_labels(error, &mut self.sources);
            }
            self.decoded.explain(error, &self.evaluator);
            super::mounts::advise(error, self);
        }

        errors.sort_by_key(|error| {
            let at = error
                .labels
                .first()
                .map(|label| (label.span.file, label.span.start));
            (!error.is_error(), at)
        });
        errors.dedup();
        Err(errors)
    }
}

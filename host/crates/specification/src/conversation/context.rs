//! State shared by the parts of a conversation: the evaluation, what has been found in it, and the
//! current batch.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::front_end::{Event, Purpose};
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::Demand;

use super::edges::EdgeCache;
use super::groups::Groups;
use super::registry::Registry;
use crate::advice::credentials::is_about_credential;
use crate::evaluator::RootEvaluator;
use crate::gateway::Gateway;
use crate::kubernetes::secrets::{conceal_labels, hide_if_in_secret};
use crate::kubernetes::{DecodedManifests, explain_if_in_bundle};
use crate::terraform::Terraform;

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
    pub(super) groups: Groups,
    pub(super) edges: EdgeCache,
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
        let (purpose, registry, groups, edges, events, errors) = Default::default();
        Self {
            evaluator,
            sources,
            decoded,
            schemas: Arc::new(schemas),
            terraform,
            gateway,
            purpose,
            registry,
            groups,
            edges,
            events,
            errors,
        }
    }

    /// Whether objects will be created or updated from the bodies.
    pub(super) fn uses_values(&self) -> bool {
        self.purpose.demand != Demand::Nothing && !self.purpose.inspects_only
    }

    pub(super) fn is_batch_full(&self) -> bool {
        self.events.len() >= BATCH
    }

    /// The events or, if there are any, the errors in source order.
    pub(super) fn take_batch(&mut self) -> Result<Vec<Event>, Vec<Diagnostic>> {
        if self.errors.is_empty() {
            return Ok(std::mem::take(&mut self.events));
        }
        let mut errors = std::mem::take(&mut self.errors);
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
            error
                .labels
                .first()
                .map(|label| (label.span.file, label.span.start))
        });
        errors.dedup();
        Err(errors)
    }
}

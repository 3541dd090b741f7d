//! Finds the attributes behind an output that were never applied.
//!
//! In CUE, a reference to an attribute that a body sets evaluates to the body's value. After an
//! edit, or with other tags, no object has that value.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::specification::Kind;
use pravo_model::state::StateView;
use pravo_model::{Address, Name};

use crate::bodies::Body;
use crate::bodies::ignore_changes::ignore_changes;
use crate::diagnostics::some_of;
use crate::front_end::survey::SurveyItem;
use crate::proposed::proposed_new;
use crate::providers::instances::{self, ProviderInstances};
use crate::providers::pool::ProviderPool;
use crate::records::addresses::ConfirmedAddresses;
use crate::records::fingerprint::FingerprintMatch;
use crate::records::{LoadRecords, Record};
use crate::run::failure::Failure;

/// The resources of a specification, to be compared with their records.
pub(super) struct ConfiguredResources<'a> {
    state: &'a dyn StateView,
    pool: Arc<ProviderPool>,
    instances: ProviderInstances,
    bodies: BTreeMap<Address, Box<Body>>,
}

impl<'a> ConfiguredResources<'a> {
    pub(super) fn new(state: &'a dyn StateView, pool: Arc<ProviderPool>) -> Result<Self, Failure> {
        pool.set_addresses(ConfirmedAddresses::read(state)?);
        Ok(Self {
            state,
            pool,
            instances: ProviderInstances::new(state)?,
            bodies: BTreeMap::new(),
        })
    }

    pub(super) fn add(&mut self, found: SurveyItem) {
        match found {
            SurveyItem::Instance(instance) => {
                let hash = instances::fingerprint(&self.state.key(), &self.pool, &instance);
                self.instances.add(instance, hash.ok().flatten());
            }
            SurveyItem::Body(body) if body.kind == Kind::Resource && !body.is_read_back() => {
                self.bodies.insert(body.address.clone(), body);
            }
            SurveyItem::Body(_) => {}
        }
    }

    /// Returns a warning that names the attributes among `origins` which differ from their records,
    /// or `None` if none does. It shows no values, because those may be secrets.
    pub(super) fn warning(
        &self,
        origins: &BTreeSet<(Address, Option<Name>)>,
    ) -> Result<Option<Diagnostic>, Failure> {
        // Before the first apply, nobody takes a value for that of an object.
        if self.state.last_transaction()?.is_none() {
            return Ok(None);
        }

        let addresses: BTreeSet<&Address> = origins.iter().map(|(address, _)| address).collect();
        let mut unapplied = Vec::new();
        for body in addresses.into_iter().filter_map(|one| self.bodies.get(one)) {
            let address = &body.address;
            let record = match (self.state.load(address)?, &body.meta.from) {
                (None, Some(moved)) => self.state.load(&moved.from)?,
                (own, _) => own,
            };
            let is_origin = |name| origins.contains(&(address.clone(), name));
            let names = self
                .differences(body, record.as_ref())
                .into_iter()
                .flatten();
            unapplied.extend(
                names
                    .filter(|name| is_origin(None) || is_origin(Some(name.clone())))
                    .filter_map(|name| format!("{address}.{name}").parse().ok()),
            );
        }

        if unapplied.is_empty() {
            return Ok(None);
        }
        let summary = format!(
            "the specification differs from the state in {}",
            some_of(&unapplied)
        );
        let detail =
            "The result follows the specification, so it may not describe the real objects.";
        let help = "pass the variables of the last apply, or see the recorded values with \
                                pravo show";
        let warning = Diagnostic::warning("output.unapplied", summary);
        Ok(Some(warning.with_detail(detail).with_help(help)))
    }

    /// Returns the attributes that a body sets to something else than its record has. Returns
    /// `None` if the record was applied from this very body, or if the two cannot be compared.
    fn differences(&self, body: &Body, record: Option<&Record>) -> Option<Vec<Name>> {
        let instance = self.instances.get(body.instance)?;
        let subject = instance.subject(&self.pool, body).ok()?;
        let shape = subject.shape();

        // A provider may record a value that was applied in another spelling.
        let key = self.state.key();
        let mut fingerprints = [&instance.instance.address]
            .into_iter()
            .chain(&body.passed_as)
            .flat_map(|at| {
                [
                    instance.fingerprints_at(at, &self.pool, &key, shape, body),
                    instance.earlier_fingerprints(at, &self.pool, &key, shape, body),
                ]
            })
            .flatten();
        if let Some(applied) = record.and_then(|one| one.head.fingerprint)
            && fingerprints.any(|now| now.compare(applied).0 != FingerprintMatch::Different)
        {
            return None;
        }

        let recorded = subject.restore_current(record);
        let config = shape.complete(&body.config);
        let config = ignore_changes(shape, &body.meta.ignore_changes, &recorded, &config);
        let proposed = proposed_new(shape, &recorded, &config);
        // An older schema may have had the attribute under another name.
        let is_older = record
            .and_then(|record| record.object.as_ref())
            .is_some_and(|object| object.schema_version < subject.schema().version);
        let differs = |name: &&Name| {
            let new = proposed.attribute(name);
            let old = recorded.attribute(name);
            !body.config.attribute(name).is_null()
                && shape.attribute(name).is_none_or(|one| !one.write_only)
                && !new.is_unknown()
                && new != old
                && !(is_older && old.is_null())
        };
        Some(
            body.config
                .as_map()?
                .keys()
                .filter(differs)
                .cloned()
                .collect(),
        )
    }
}

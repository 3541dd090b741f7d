//! What the current specification says about deleting objects. An undo follows it, even though it
//! restores earlier configurations.

use std::collections::{HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::deletion_reasons::{DeletedResource, RemainingProtection};
use pravo_model::front_end::Conversation;
use pravo_model::plan::{Action, ResourceChange};
use pravo_model::provider::Providers;
use pravo_model::specification::{Body, InstanceId};
use pravo_model::state::{StateError, StateView, TransactionId};
use pravo_model::{Address, Name, Path, Value};

use crate::front_end::survey::SurveyItem;
use crate::objects::losses::Loss;
use crate::objects::names;
use crate::plan::{configured_deletion_settings, protected_loss, remaining_protection};
use crate::providers::instances::PassedInstances;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::guards::StoredGuards;
use crate::records::ledger::Ledger;
use crate::records::{LoadRecords, Record};

/// A provider instance with the [`names::qualifiers`] of an object.
type ObjectName = (Address, Vec<(String, String)>);

/// The resources and records that an undo must not delete, or only with certain settings.
#[derive(Default)]
pub(super) struct Protection {
    /// The address and the package of each provider instance.
    pub(super) instances: HashMap<InstanceId, (Address, String)>,
    pub(super) passed: PassedInstances,
    /// The resources with `prevent_destroy`.
    protected: HashSet<Address>,
    /// The records whose objects were there before they were created.
    preexisting: HashSet<Address>,
    /// The deletion settings of the resources that have any.
    settings: HashMap<Address, Vec<(Name, Value)>>,
    /// The resources with `prevent_destroy` or deletion settings, by the name of their object if
    /// their type identifies its objects.
    named: HashMap<ObjectName, Address>,
}

impl Protection {
    /// Notes a provider instance, or what a body says about deleting its object.
    pub(super) fn add(&mut self, providers: &dyn Providers, found: &SurveyItem) {
        match found {
            SurveyItem::Instance(instance) => {
                _ = self.instances.insert(
                    instance.id,
                    (instance.address.clone(), instance.binding.package.clone()),
                )
            }
            SurveyItem::Body(body) => {
                if body.meta.prevent_destroy {
                    // The move may not have been applied yet.
                    self.protected.extend(
                        body.meta
                            .from
                            .iter()
                            .chain(&body.relations.previous)
                            .map(|moved| &moved.from)
                            .chain([&body.address])
                            .cloned(),
                    );
                }

                let Some((instance, package)) = self.instances.get(&body.instance) else {
                    return;
                };
                let schema = providers.schema(package).ok();
                let Some(features) = schema
                    .as_ref()
                    .and_then(|schema| schema.features(&body.type_name))
                else {
                    return;
                };
                let settings = configured_deletion_settings(features, &body.config);
                if features.identifies_objects
                    && (body.meta.prevent_destroy || !settings.is_empty())
                {
                    let name = (instance.clone(), names::qualifiers(features, &body.config));
                    self.named.insert(name, body.address.clone());
                }
                if !settings.is_empty() {
                    self.settings.insert(body.address.clone(), settings);
                }
            }
        }
    }

    /// Protects the records that have lost their bodies although their `prevent_destroy` is still in
    /// the code, as a plan does.
    pub(super) fn add_records_without_body(
        &mut self,
        state: &dyn StateView,
        specification: &mut dyn Conversation,
        is_declared: impl Fn(&Address) -> bool,
    ) -> Result<(), StateError> {
        let mut records = Vec::new();
        for address in StoredGuards::read(state)?.guards.protected {
            if !is_declared(&address)
                && let Some(record) = state.load(&address)?
            {
                records.push(DeletedResource {
                    address,
                    type_name: record.type_name,
                });
            }
        }

        let remaining = remaining_protection(specification, &records);
        for (record, remaining) in records.into_iter().zip(remaining) {
            if remaining != RemainingProtection::Ended {
                self.protected.insert(record.address);
            }
        }
        Ok(())
    }

    /// Extends the protection of resources to their records at other addresses. The next apply
    /// would move those records without a `$from`, because of their identity or because an undo has
    /// moved them back.
    pub(super) fn follow_records(
        &mut self,
        pool: &ProviderPool,
        state: &dyn StateView,
        is_declared: impl Fn(&Address) -> bool,
    ) -> Result<(), StateError> {
        if self.protected.is_empty() && self.settings.is_empty() {
            return Ok(());
        }

        for transaction in state.transactions()? {
            for (record, resource) in Ledger::read(state, TransactionId(transaction.id))?
                .unwrap_or_default()
                .moved_back
            {
                if !is_declared(&record) {
                    self.extend(&resource, record);
                }
            }
        }

        if self.named.is_empty() {
            return Ok(());
        }
        for record in state.load_all()? {
            let resource = Subject::of_record(pool, &record).ok().and_then(|subject| {
                let name =
                    names::qualifiers(subject.features(), &subject.restore_current(Some(&record)));
                let instance = self.passed.resolve(&record.instance).clone();
                self.named.get(&(instance, name)).cloned()
            });
            if let Some(resource) = resource {
                self.extend(&resource, record.address);
            }
        }
        Ok(())
    }

    /// Gives the record at another address the protection and the deletion settings of a resource.
    fn extend(&mut self, resource: &Address, record: Address) {
        if let Some(settings) = self.settings.get(resource).cloned() {
            self.settings.entry(record.clone()).or_insert(settings);
        }
        if self.protected.contains(resource) {
            self.protected.insert(record);
        }
    }

    /// Protects the object of a current record if it existed before its create, which only took it
    /// over. Returns whether it did.
    pub(super) fn add_record(&mut self, pool: &ProviderPool, current: &Record) -> bool {
        let flag = Subject::of_record(pool, current).ok().and_then(|subject| {
            let path = Path::attribute(subject.features().preexisting.clone()?);
            Some(subject.restore_attribute(current.object.as_ref()?, &path))
        });
        let is_preexisting = flag == Some(Value::Bool(true));
        if is_preexisting {
            self.preexisting.insert(current.address.clone());
        }
        is_preexisting
    }

    /// Gives an earlier body and its object the deletion settings that are set now, in the
    /// specification or else in the `current` record.
    pub(super) fn keep_settings(
        &self,
        pool: &ProviderPool,
        current: Option<&Record>,
        body: &mut Body,
        object: &mut Value,
    ) {
        let Some(subject) = current
            .filter(|current| *current.type_name == *body.type_name)
            .and_then(|current| Subject::of_record(pool, current).ok())
        else {
            return;
        };
        if subject.features().deletion_settings.is_empty() {
            return;
        }
        let recorded =
            configured_deletion_settings(subject.features(), &subject.restore_current(current));
        let specified = self
            .settings
            .get(&body.address)
            .into_iter()
            .flatten()
            .filter(|(_, value)| value.is_wholly_known())
            .cloned();
        for (name, value) in recorded.into_iter().chain(specified) {
            super::body::set(body, object, &name, &value);
        }
    }

    /// Refuses to delete an object that takes a protected one with it.
    pub(super) fn check_loss(&self, address: &Address, loss: &Loss) -> Result<(), Diagnostic> {
        if self.protected.contains(address) {
            return Err(protected_loss(address, loss));
        }
        Ok(())
    }

    /// Refuses a change that deletes a protected object, or that deletes one differently than the
    /// specification says.
    pub(super) fn check(&self, change: &ResourceChange) -> Result<(), Diagnostic> {
        let address = &change.address;
        if self.protected.contains(address)
            && (change.action == Action::Delete || change.action.is_replace())
        {
            return Err(Diagnostic::error(
                "plan.prevent_destroy",
                format!("undo refused: $lifecycle.prevent_destroy is set on {address}"),
            ));
        }
        if self.preexisting.contains(address) && change.action.is_replace() {
            let text = format!(
                "undo refused: it would replace {address}, whose object was there before its \
                 resource took it over"
            );
            return Err(Diagnostic::error("undo.preexisting", text)
                .with_help("apply the earlier specification instead"));
        }

        if change.action != Action::Delete {
            return Ok(());
        }
        let settings = self.settings.get(address);
        let Some((name, _)) = settings
            .into_iter()
            .flatten()
            .find(|(name, value)| change.before.attribute(name) != value)
        else {
            return Ok(());
        };
        let text = format!(
            "undo refused: it would delete {address} without the setting {name}, which has not \
             been applied yet"
        );
        Err(Diagnostic::error("plan.deletion_setting", text)
            .with_help("apply the setting first, or remove it from the specification"))
    }
}

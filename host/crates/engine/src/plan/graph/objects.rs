//! Fills the plan's index of objects, and connects its answers with the planned changes.

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::state::StateError;

use super::canonical::KnownProviders;
use super::dependencies::PlanGraph;
use super::draft::DraftPlan;
use super::node::{Node, RecordWrite, VisitedNode};
use super::recovery::{RecoveredRecord, recover};
use crate::bodies::Body;
use crate::objects::{ObjectDescription, ObjectPlace, ObjectSide};
use crate::providers::subject::Subject;
use crate::records::{Handle, LoadRecords, Record};

impl PlanGraph {
    /// What the plan does at an address. `None` if it was not visited, or is held back.
    pub(crate) fn change(&self, address: &Address) -> Option<&VisitedNode> {
        self.node(self.find(address)?).visited()
    }

    /// Each of these objects with what the plan does at its address, if that was visited.
    pub(crate) fn changes<'g>(
        &'g self,
        objects: impl Iterator<Item = &'g ObjectDescription>,
    ) -> impl Iterator<Item = (&'g ObjectDescription, &'g VisitedNode)> {
        objects.filter_map(|object| Some((object, self.change(&object.address)?)))
    }
}

impl DraftPlan<'_> {
    /// Adds the object of a body that its provider does not plan: one outside the targets, or any
    /// in a destroy.
    pub(crate) fn index_declared(
        &mut self,
        address: &Address,
        subject: &Subject,
        instance: &Address,
        body: &Body,
    ) {
        if subject.features().identifies_objects {
            self.objects.add(ObjectDescription::new(
                address,
                ObjectSide::Declared,
                subject,
                instance.clone(),
                &body.config,
                ObjectPlace::new(subject.package(), Handle::NONE),
            ));
        }
    }

    /// Adds the prior and the planned object of each visited resource to the index. All nodes must
    /// be decided.
    ///
    /// The prior object is located where its record says, and the planned one where its provider
    /// points. If either has no location, it takes that of the other.
    pub(crate) fn index_visited(
        &mut self,
        providers: KnownProviders<'_>,
    ) -> Result<(), StateError> {
        for id in self.graph.ids() {
            let node = self.graph.node(id);
            if node.kind != Kind::Resource {
                continue;
            }
            let Some(visited) = node.visited() else {
                continue;
            };
            let subject = &visited.subject;
            let instance = self
                .canonical
                .of(providers, subject, &visited.instance_address);

            let record = if subject.is_in_service() || visited.replaces_type.is_some() {
                self.refreshed_record(node)?
            } else {
                None
            };
            let recorded = record
                .as_ref()
                .map(ObjectPlace::of)
                .filter(ObjectPlace::is_located);
            let planned = Some(ObjectPlace::new(subject.package(), &visited.handle))
                .filter(ObjectPlace::is_located);
            let describe = |side, value, place: Option<ObjectPlace>| {
                let place =
                    place.unwrap_or_else(|| ObjectPlace::new(subject.package(), Handle::NONE));
                ObjectDescription::new(&node.address, side, subject, instance.clone(), value, place)
            };

            if !visited.before.is_null() {
                // An object that is replaced by one of another type has the relations of its own.
                let mut prior = if visited.replaces_type.is_some()
                    && let Some(record) = &record
                    && let Ok(old_subject) = Subject::of_record(providers.pool, record)
                    && let Some(object) = &record.object
                {
                    ObjectDescription::stored(&old_subject, record, ObjectSide::Prior, object)
                } else {
                    describe(
                        ObjectSide::Prior,
                        &visited.before,
                        recorded.clone().or(planned.clone()),
                    )
                };
                // The old object is deleted through the instance of its record, whose login may
                // differ from that of the body.
                if let Some(record) = &record
                    && !subject.features().identifies_objects
                {
                    prior.family.instance = self.canonical.of(providers, subject, &record.instance);
                }
                self.objects.add(prior);
            }
            if !visited.after.is_null() {
                self.objects.add(describe(
                    ObjectSide::Planned,
                    &visited.after,
                    planned.or(recorded),
                ));
            }
        }
        Ok(())
    }

    /// Adds the deposed objects of all records.
    pub(crate) fn index_deposed(
        &mut self,
        providers: KnownProviders<'_>,
    ) -> Result<(), StateError> {
        for (_, node) in self.graph.iter() {
            if node.head.as_ref().is_some_and(|head| head.has_deposed)
                && let Some(record) = self.refreshed_record(node)?
                && let Ok(subject) = Subject::of_record(providers.pool, &record)
            {
                let objects = ObjectDescription::all_stored(&subject, &record);
                for mut object in objects.filter(|object| object.side == ObjectSide::Deposed) {
                    object.family.instance =
                        self.canonical.of(providers, &subject, &record.instance);
                    self.objects.add(object);
                }
            }
        }
        Ok(())
    }

    /// Adds the objects of the resources that were not visited to the index, if `is_wanted` accepts
    /// their types. This loads all their records, so it is only for plans that may affect such an
    /// object.
    pub(crate) fn index_records(
        &mut self,
        providers: KnownProviders<'_>,
        is_wanted: impl Fn(&Subject) -> bool,
    ) -> Result<(), StateError> {
        self.index_records_of(providers, |_| true, is_wanted)
    }

    /// Like [`Self::index_records`], but loads only the records of the nodes that `may_be_wanted`
    /// accepts.
    pub(crate) fn index_records_of(
        &mut self,
        providers: KnownProviders<'_>,
        may_be_wanted: impl Fn(&Node) -> bool,
        is_wanted: impl Fn(&Subject) -> bool,
    ) -> Result<(), StateError> {
        for id in self.graph.ids() {
            let node = self.graph.node(id);
            let is_missing = node.kind == Kind::Resource
                && node.visited().is_none()
                && may_be_wanted(node)
                && self.objects.get(&node.address, ObjectSide::Prior).is_none();
            if is_missing
                && let Some(record) = self.refreshed_record(node)?
                && record.object.is_some()
                && let Ok(subject) = Subject::of_record(providers.pool, &record)
                && is_wanted(&subject)
            {
                let object = self.describe_record(providers, &subject, &record);
                self.objects.add(object);
            }
        }
        Ok(())
    }

    /// The objects of exclusive types whose creates were interrupted, at the wanted addresses.
    pub(crate) fn describe_interrupted(
        &mut self,
        providers: KnownProviders<'_>,
        is_wanted: impl Fn(&Address) -> bool,
    ) -> Vec<ObjectDescription> {
        let mut found = Vec::new();
        if self.prior.intents.is_empty() {
            return found;
        }
        for id in self.graph.ids() {
            let node = self.graph.node(id);
            if is_wanted(&node.address)
                && let RecoveredRecord::Unverified(record) =
                    recover(&node.address, None, self.prior.intents_of(node))
                && let Ok(subject) = Subject::of_record(providers.pool, &record)
                && subject.schema().exclusive
            {
                found.push(self.describe_record(providers, &subject, &record));
            }
        }
        found
    }

    /// The record of a node as the apply will find it. Reading it does not make the plan depend on
    /// it.
    pub(crate) fn refreshed_record(&self, node: &Node) -> Result<Option<Record>, StateError> {
        let record = match node.visited().map(|visited| &visited.write) {
            Some(RecordWrite::Put(record)) => Some((**record).clone()),
            Some(RecordWrite::Remove) => None,
            _ if node.head.is_none() => None,
            _ => self.prior.view.load(node.stored_address())?,
        };
        Ok(record.map(|record| Record {
            address: node.address.clone(),
            instance: node
                .moved_instance
                .as_ref()
                .unwrap_or_else(|| self.prior.passed.resolve(&record.instance))
                .clone(),
            ..record
        }))
    }

    /// Describes the current object of `record` as a prior object of its canonical provider
    /// instance.
    pub(crate) fn describe_record(
        &mut self,
        providers: KnownProviders<'_>,
        subject: &Subject,
        record: &Record,
    ) -> ObjectDescription {
        let instance = self.prior.passed.resolve(&record.instance);
        let instance = self.canonical.of(providers, subject, instance);
        ObjectDescription::new(
            &record.address,
            ObjectSide::Prior,
            subject,
            instance,
            &subject.restore_current(Some(record)),
            ObjectPlace::of(record),
        )
    }

    /// Whether `object` exists and the plan does not delete it. An update may point a resource
    /// somewhere else, so in that case only the planned object stays.
    pub(crate) fn stays(&self, object: &ObjectDescription) -> bool {
        match (object.side, self.graph.change(&object.address)) {
            (ObjectSide::Prior, Some(change)) => {
                !change.deletes() && change.action != Action::Update
            }
            (ObjectSide::Prior, None) => true,
            (ObjectSide::Planned, Some(change)) => change.action == Action::Update,
            _ => false,
        }
    }

    /// The objects that the plan deletes, including through a replacement.
    pub(crate) fn deleted(&self) -> impl Iterator<Item = (&ObjectDescription, &VisitedNode)> {
        self.graph
            .changes(self.objects.all(ObjectSide::Prior))
            .filter(|(_, old)| old.deletes())
    }

    /// The objects that the plan creates, including through a replacement.
    pub(crate) fn created(&self) -> impl Iterator<Item = (&ObjectDescription, &VisitedNode)> {
        self.graph
            .changes(self.objects.all(ObjectSide::Planned))
            .filter(|(_, new)| new.creates())
    }
}

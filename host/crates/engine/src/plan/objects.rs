//! Fills the plan's index of objects, and connects its answers with the planned changes.

use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::StateError;

use super::dispatch::Dispatcher;
use super::draft::Draft;
use super::graph::Graph;
use super::node::Visited;
use crate::bodies::Body;
use crate::objects::{Description, Side};
use crate::providers::subject::Subject;
use crate::records::{Load, Record};

impl Graph {
    /// What the plan does at an address. `None` if it was not visited, or is held back.
    pub(super) fn change(&self, address: &Address) -> Option<&Visited> {
        self.node(self.find(address)?).visited()
    }

    /// Each of these objects with what the plan does at its address, if that was visited.
    pub(super) fn changes<'g>(
        &'g self,
        objects: impl Iterator<Item = &'g Description>,
    ) -> impl Iterator<Item = (&'g Description, &'g Visited)> {
        objects.filter_map(|object| Some((object, self.change(&object.address)?)))
    }
}

impl Draft<'_> {
    /// Adds the object of a body that its provider does not plan: one outside the targets, or any
    /// in a destroy.
    pub(super) fn index_declared(
        &mut self,
        address: &Address,
        subject: &Subject,
        instance: &Address,
        body: &Body,
    ) {
        if subject.features().identifies_objects {
            self.objects.add(Description::new(
                address,
                Side::Declared,
                subject,
                instance.clone(),
                &body.config,
            ));
        }
    }

    /// Adds the objects of the visited resources, once all nodes are decided.
    pub(super) fn index_visited(&mut self, dispatcher: &Dispatcher<'_>) {
        for (_, node) in self.graph.iter() {
            let Some(visited) = node.visited().filter(|_| node.kind == Kind::Resource) else {
                continue;
            };
            let instance =
                self.canonical
                    .of(dispatcher, &visited.subject, &visited.instance_address);
            let describe = |side, value| {
                Description::new(
                    &node.address,
                    side,
                    &visited.subject,
                    instance.clone(),
                    value,
                )
            };
            if !visited.before.is_null() {
                let mut prior = describe(Side::Prior, &visited.before);
                if let Some(old_type) = &visited.replaces_type {
                    prior.family.type_name = old_type.as_str().into();
                }
                self.objects.add(prior);
            }
            if !visited.after.is_null() {
                self.objects.add(describe(Side::Planned, &visited.after));
            }
        }
    }

    /// Adds the objects of the other records whose types are wanted. This decodes all of them, so
    /// it is only for plans that may affect one.
    pub(super) fn index_records(
        &mut self,
        dispatcher: &Dispatcher<'_>,
        is_wanted: impl Fn(&Subject) -> bool,
    ) -> Result<(), StateError> {
        for id in self.graph.ids() {
            let node = self.graph.node(id);
            let is_missing = node.kind == Kind::Resource
                && node.head.is_some()
                && node.visited().is_none()
                && self.objects.get(&node.address, Side::Prior).is_none();
            if is_missing
                && let Some(record) = self.prior.view.load(node.stored_address())?
                && let Ok(subject) = Subject::of_record(&dispatcher.pool, &record)
                && is_wanted(&subject)
            {
                let record = Record {
                    address: node.address.clone(),
                    instance: node.moved_instance.clone().unwrap_or(record.instance),
                    ..record
                };
                let object = self.describe_record(dispatcher, &subject, &record);
                self.objects.add(object);
            }
        }
        Ok(())
    }

    pub(super) fn describe_record(
        &mut self,
        dispatcher: &Dispatcher<'_>,
        subject: &Subject,
        record: &Record,
    ) -> Description {
        let instance = self.canonical.of(dispatcher, subject, &record.instance);
        Description::new(
            &record.address,
            Side::Prior,
            subject,
            instance,
            &subject.restore_current(Some(record)),
        )
    }

    /// The objects that the plan deletes, including through a replacement.
    pub(super) fn deleted(&self) -> impl Iterator<Item = (&Description, &Visited)> {
        self.graph
            .changes(self.objects.all(Side::Prior))
            .filter(|(_, old)| old.deletes())
    }

    /// The objects that the plan creates, including through a replacement.
    pub(super) fn created(&self) -> impl Iterator<Item = (&Description, &Visited)> {
        self.graph
            .changes(self.objects.all(Side::Planned))
            .filter(|(_, new)| new.creates())
    }
}

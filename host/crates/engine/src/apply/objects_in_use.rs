//! The objects that resources manage during an apply.
//!
//! A plan compares only the identities and values that it knows. With this, a step can finish the
//! comparison, so that it neither deletes nor overwrites the object of another resource.

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use pravo_diag::Diagnostic;
use pravo_model::plan::Action;
use pravo_model::state::{StateError, StateView};
use pravo_model::{Address, Value};

use crate::objects::values::{self, Agreement, ManagedObject, ObjectWrite};
use crate::objects::{ObjectDescription, ObjectIndex, ObjectSide};
use crate::plan::{Content, StepTarget};
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::{LoadRecords, Record};

/// What the steps of one round share about the objects of all resources.
#[derive(Default)]
pub(super) struct ObjectsInUse {
    /// The objects that no step changes. They are loaded only if a step may need them.
    untouched: ObjectIndex,
    records: HashMap<Address, Record>,
    /// The resources whose writes the plan could not compare completely.
    unchecked: HashSet<Address>,
    planned: Mutex<PlannedObjects>,
    /// The objects that steps have written so far. `None` if the round deletes nothing.
    written: Option<Mutex<ObjectIndex>>,
}

/// What the creates and updates are going to write, as far as that is known by now.
#[derive(Default)]
struct PlannedObjects {
    index: ObjectIndex,
    values: HashMap<Address, (Subject, Value)>,
}

impl PlannedObjects {
    fn add(&mut self, object: ManagedObject<'_>) {
        let address = object.description.address.clone();
        let planned = (object.subject.clone(), object.value.clone());
        self.values.insert(address, planned);
        self.index.add(object.description.clone());
    }
}

impl ObjectsInUse {
    /// Prepares the comparisons for the steps of a plan. `state` must already include the plan's
    /// moves and findings.
    pub(super) fn new(
        content: &Content,
        state: &dyn StateView,
        pool: &ProviderPool,
    ) -> Result<Self, StateError> {
        let mut objects = Self::default();
        let targets = || content.targets.iter().map(|target| &**target);
        if targets().any(StepTarget::deletes) {
            objects.written = Some(Mutex::default());
        }

        let imports: HashSet<_> = content.imports.iter().map(|(address, _)| address).collect();
        let writes: Vec<(&StepTarget, Subject)> = targets()
            .filter(|target| !target.after.is_null())
            .filter_map(|target| Some((target, target.subject(pool)?)))
            .filter(|(_, subject)| values::may_be_overwritten(subject))
            .collect();
        // A target has no digest of its request if only the apply can tell what it writes.
        objects.unchecked = writes
            .iter()
            .filter(|(target, _)| target.planned_from.is_none())
            .map(|(target, _)| target.address.clone())
            .filter(|address| !imports.contains(address))
            .collect();

        if !objects.unchecked.is_empty() {
            let mut planned = lock(&objects.planned);
            for (target, subject) in &writes {
                if let Some(description) = target.describe(subject) {
                    planned.add(ManagedObject {
                        description: &description,
                        subject,
                        value: &target.after,
                    });
                }
            }
        }
        let deletes_deposed = targets().any(|target| target.action == Action::DeleteDeposed);
        if deletes_deposed || !objects.unchecked.is_empty() {
            objects.add_untouched(content, state, pool)?;
        }
        Ok(objects)
    }

    /// Adds the current objects of the records that have no create, update or deletion.
    fn add_untouched(
        &mut self,
        content: &Content,
        state: &dyn StateView,
        pool: &ProviderPool,
    ) -> Result<(), StateError> {
        let changed: HashSet<&Address> = content
            .targets
            .iter()
            .filter(|target| target.action != Action::DeleteDeposed)
            .map(|target| &target.address)
            .collect();
        for record in state.load_all()? {
            if !changed.contains(&record.address)
                && let Some(object) = &record.object
                && let Ok(subject) = Subject::of_record(pool, &record)
                && (subject.has_declarations() || subject.is_local_file())
            {
                let side = ObjectSide::Prior;
                let description = ObjectDescription::stored(&subject, &record, side, object);
                self.untouched.add(description);
                self.records.insert(record.address.clone(), record);
            }
        }
        Ok(())
    }

    /// Whether the write of a resource has to go through [`Self::claim`].
    pub(super) fn is_unchecked(&self, address: &Address) -> bool {
        self.unchecked.contains(address)
    }

    /// Notes what a step is about to write. Fails if another resource wants other values for the
    /// same object.
    pub(super) fn claim(
        &self,
        pool: &ProviderPool,
        write: &ObjectWrite<'_>,
    ) -> Result<(), Diagnostic> {
        let new = write.planned.description;
        let is_rival = |other: &ObjectDescription| {
            other.address != new.address && new.shares_object_with(other)
        };
        let compare = |description: &ObjectDescription, subject: &Subject, value: &Value| {
            let other = ManagedObject {
                description,
                subject,
                value,
            };
            match write.compare(other) {
                Agreement::Different(names) => Err(write.conflict(&description.address, &names)),
                Agreement::Same | Agreement::NotComparable => Ok(()),
            }
        };

        for (other, _) in self.untouched.same(new) {
            if is_rival(other)
                && let Some(record) = self.records.get(&other.address)
            {
                let subject = Subject::of_record(pool, record)?;
                compare(other, &subject, &subject.restore_current(Some(record)))?;
            }
        }

        // The lock covers both the comparison and the claim, so one of two steps sees the other.
        let mut planned = lock(&self.planned);
        for (other, _) in planned.index.same(new) {
            if is_rival(other)
                && let Some((subject, value)) = planned.values.get(&other.address)
            {
                compare(other, subject, value)?;
            }
        }
        planned.add(write.planned);
        Ok(())
    }

    /// Notes the record that a create or an update has left.
    pub(super) fn note_written(&self, subject: &Subject, record: &Record) {
        if let Some((written, object)) = self.written.as_ref().zip(record.object.as_ref())
            && (subject.has_declarations() || subject.is_local_file())
        {
            let description = ObjectDescription::stored(subject, record, ObjectSide::Prior, object);
            lock(written).add(description);
        }
    }

    /// Another resource whose object would be removed by the deletion of `old`, because both are
    /// the same.
    ///
    /// For a current object, the plan has already decided about the resources that no step changes.
    pub(super) fn other_user_of(&self, old: &ObjectDescription) -> Option<Address> {
        let find = |index: &ObjectIndex| {
            let mut same = index.same(old).into_iter().map(|(other, _)| other);
            let user = same.find(|other| {
                other.address != old.address
                    && old.is_same_object(other)
                    && old.deletion_removes(other)
            });
            user.map(|other| other.address.clone())
        };

        if old.side == ObjectSide::Deposed
            && let Some(user) = find(&self.untouched)
        {
            return Some(user);
        }
        find(&lock(self.written.as_ref()?))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

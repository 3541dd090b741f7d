//! Moves fields from other managers to pravo's, so that the next server-side apply can change or
//! remove them.
//!
//! That is a write to `managedFields`, which a plan cannot even dry-run. So a plan forces its dry
//! run, and removes the fields from the result.

use serde_json::{Value as Json, json};

use super::claim::{Migration, OwnershipClaim};
use super::update::UpdateRequest;
use super::{Object, replicas};
use crate::api::{self, Api, ObjectTarget};
use crate::body::body;
use crate::error::Result;
use crate::fields::added::removable;
use crate::fields::conflict::FieldConflict;
use crate::fields::installed::{self, intended, last_applied, without_bookkeeping};
use crate::fields::managers::{FieldManager, annotation, entries, fields_of, managers};
use crate::fields::set::FieldSet;
use crate::fields::step;
use crate::forecast::ALLOCATED_FIELDS;
use crate::manifest::LAST_APPLIED;

/// A change to the `managedFields` of a live object.
#[derive(Default)]
pub struct FieldTakeover {
    /// The fields that move to pravo's manager.
    taken: FieldSet,
    /// For each entry of `managedFields`, its new fields if they change.
    remaining: Vec<Option<FieldSet>>,
    /// The tools or the project that the object was imported from. Their fields are taken without
    /// asking.
    predecessors: Vec<FieldManager>,
    /// The fields that others added and that the update removes.
    pub conflicts: Vec<FieldConflict>,
    /// The fields that the update removes as a result.
    pub removed: FieldSet,
    /// The fields that other managers still own afterwards.
    pub foreign: FieldSet,
    /// The number of replicas that the object keeps, because the takeover leaves that field without
    /// an owner.
    pub kept_replicas: Option<u64>,
}

impl FieldTakeover {
    /// Whether an update may have fields to take over, so that the object has to be read.
    pub fn is_possible(
        prior: &Object,
        planned: &Object,
        claim: &OwnershipClaim,
        update: &UpdateRequest,
    ) -> bool {
        claim.migration != Migration::Done
            || planned.detection(update.api).is_enabled
            || replicas::is_dropped(&prior.manifest, update)
    }

    /// Decides which fields of `live` move to pravo's manager: those of the tools that installed an
    /// imported object, and additions that count as drift. Only fields in the recorded manifest are
    /// removed, because those are the ones that the plan shows.
    ///
    /// `claim.inherits_from` recognises those tools, and the migration is pending from an import
    /// until its first update. Such a manager gives pravo the fields that either manifest sets, and
    /// keeps only the others that it meant to set, as opposed to the server's defaults. With
    /// `detect_added_fields`, any other manager loses the additions that a refresh has written into
    /// the recorded manifest, unless the new manifest sets them too.
    pub fn new(
        prior: &Object,
        planned: &Object,
        claim: &OwnershipClaim,
        update: &UpdateRequest,
        live: &Json,
    ) -> Result<Self> {
        let mut old = body(&prior.manifest, &claim.mark)?;
        let new = &update.body;
        // A saved plan withholds the secrets of an imported manifest as nulls. `within` ignores
        // nulls, so those fields would be neither taken nor removed.
        if claim.migration == Migration::Pending {
            restore_withheld(
                &mut old,
                &body(
                    &installed::manifest(live, claim.last_manager(), "")?,
                    &claim.mark,
                )?,
            );
        }

        let all = managers(live);
        let applied = last_applied(live);
        let detection = planned.detection(update.api);
        let mut takeover = Self::default();
        if replicas::is_dropped(&prior.manifest, update) {
            takeover.kept_replicas = replicas::to_keep(update, live);
        }
        if takeover.kept_replicas.is_some() {
            replicas::remove_from_body(&mut old);
        }

        for manager in &all {
            let remaining = if claim.inherits_from(manager, &all) {
                let taken =
                    FieldSet::union(&[manager.fields.within(&old), manager.fields.within(new)]);
                takeover.taken.add(&taken);
                takeover.taken.insert(&annotation(LAST_APPLIED));
                takeover.predecessors.push(manager.clone());
                // Defaults end up without an owner, as in an object that pravo created.
                let remaining = without_bookkeeping(&intended(manager, live, &applied))
                    .within(live)
                    .without(&taken);
                Some(takeover.without_kept_replicas(remaining))
            } else if detection.covers(manager) && !manager.is(&update.manager) {
                takeover.take_additions(manager, &old, new)
            } else {
                None
            };
            if !manager.is(&update.manager) {
                takeover
                    .foreign
                    .add(remaining.as_ref().unwrap_or(&manager.fields));
            }
            // `write` finds these by position, so every entry of `managedFields` needs one. `None`
            // leaves the entry as it is, and an empty set drops the entry.
            takeover.remaining.push(remaining);
        }

        takeover.removed = takeover.taken.within(&old).outside(new);
        Ok(takeover)
    }

    /// Takes the fields of a manager that only the recorded manifest has, and returns the rest.
    ///
    /// Returns `None` if there are no such fields, so that the manager's entry stays as it is. The
    /// taken fields are listed as conflicts, because removing them needs the user's consent.
    fn take_additions(
        &mut self,
        manager: &FieldManager,
        old: &Json,
        new: &Json,
    ) -> Option<FieldSet> {
        let added = removable(&manager.fields).within(old).outside(new);
        if added.is_empty() {
            return None;
        }
        self.conflicts.extend(
            added
                .paths()
                .iter()
                .map(|path| FieldConflict::new(manager, step::describe(path))),
        );
        self.taken.add(&added);
        Some(manager.fields.without(&added))
    }

    /// A takeover of fields that have no owner.
    pub fn of_unowned(taken: FieldSet) -> Self {
        Self {
            taken,
            ..Self::default()
        }
    }

    /// A takeover that only keeps the replicas of `live`, for an object that has no record.
    pub fn of_replicas(update: &UpdateRequest, live: &Json) -> Self {
        Self {
            kept_replicas: replicas::to_keep(update, live),
            ..Self::default()
        }
    }

    pub fn is_empty(&self) -> bool {
        self.taken.is_empty() && self.kept_replicas.is_none()
    }

    /// The `fields` of a manager, without the number of replicas if the object keeps that number.
    pub fn without_kept_replicas(&self, fields: FieldSet) -> FieldSet {
        if self.kept_replicas.is_some() {
            replicas::remove_from_fields(&fields)
        } else {
            fields
        }
    }

    /// Whether the conflict is gone once the fields have moved.
    pub fn settles(&self, conflict: &FieldConflict) -> bool {
        self.predecessors
            .iter()
            .any(|manager| conflict.is_with(manager))
    }

    /// Whether the update removes more than labels and annotations, which have no defaults and are
    /// never required.
    pub fn removes_content(&self) -> bool {
        self.removed
            .children()
            .any(|(step, _)| step != "f:metadata")
    }

    /// The managers of a dry run's result, as they will be after the takeover.
    ///
    /// Other managers keep only the fields that are in `self.foreign` and still have a value in
    /// `answer`. The manager `own` is unchanged, and so are all managers if nothing is taken.
    pub fn managers_after(&self, answer: &Json, own: &str) -> Vec<FieldManager> {
        let mut all = managers(answer);
        for manager in all
            .iter_mut()
            .filter(|manager| !self.is_empty() && !manager.is(own))
        {
            manager.fields = manager.fields.filter(|path, _| {
                self.foreign.follow(path).is_member() && !step::follow(answer, path).is_null()
            });
        }
        all
    }

    /// Removes the fields from the result of a dry run. `copy` is the dry run of a new object,
    /// which has the defaults that replace them.
    pub fn predict(&self, answer: &mut Json, body: &Json, copy: &Json) {
        prune(answer, &self.removed, &self.foreign, body, copy);
        if let Some(count) = self.kept_replicas
            && let Some(Json::Object(spec)) = answer.get_mut("spec")
        {
            spec.insert("replicas".to_owned(), count.into());
        }
    }

    /// Writes the new `managedFields`. The server returns 409 if the object has changed since it
    /// was read.
    ///
    /// `live` must be the object that the takeover was decided for, because `remaining` follows the
    /// order of its entries. The entry of pravo's manager is created if it is missing, and goes
    /// last.
    pub fn write(&self, live: &Json, update: &UpdateRequest) -> Result<()> {
        let all = managers(live);
        let mut own = fields_of(all.iter().filter(|manager| manager.is(&update.manager)));
        own.add(&self.taken);
        let own = self.without_kept_replicas(own);
        let with_fields = |entry: &Json, fields: &FieldSet| {
            let mut entry = entry.clone();
            entry["fieldsV1"] = fields.to_json();
            entry
        };

        let mut own_entry = json!({"manager": update.manager, "operation": "Apply", "apiVersion": live["apiVersion"], "fieldsType": "FieldsV1"});
        let mut rewritten = Vec::new();
        for (at, (entry, manager)) in entries(live).iter().zip(&all).enumerate() {
            match self.remaining.get(at).and_then(Option::as_ref) {
                _ if manager.is(&update.manager) => own_entry = entry.clone(),
                Some(fields) if fields.is_empty() => {}
                Some(fields) => rewritten.push(with_fields(entry, fields)),
                None => rewritten.push(entry.clone()),
            }
        }
        rewritten.push(with_fields(&own_entry, &own));
        let metadata = json!({"managedFields": rewritten});
        update
            .api
            .merge_metadata(&update.target, live, metadata, &update.manager)
            .map(drop)
    }
}

/// Replaces the nulls in `recorded` with the values from `installed`. A saved plan replaces the
/// secrets in an imported manifest with nulls, and an import itself records no nulls.
fn restore_withheld(recorded: &mut Json, installed: &Json) {
    match recorded {
        Json::Null => recorded.clone_from(installed),
        Json::Object(fields) => fields
            .iter_mut()
            .for_each(|(name, field)| restore_withheld(field, &installed[name])),
        Json::Array(elements) => elements
            .iter_mut()
            .enumerate()
            .for_each(|(at, element)| restore_withheld(element, &installed[at])),
        _ => {}
    }
}

/// Removes the `removed` fields from `answer` as the server would, and puts the defaults from
/// `copy` in their place. A struct stays if `body` has it or a `foreign` manager owns something in
/// it. A list element stays if `body` has it or such a manager owns the element itself.
fn prune(answer: &mut Json, removed: &FieldSet, foreign: &FieldSet, body: &Json, copy: &Json) {
    for (step, removed) in removed.children() {
        let foreign = foreign.child(step);
        let body = step::child(body, step);
        let default = step::child(copy, step);
        // The server restores what it has allocated, and the labels that it adds itself.
        let is_held = step::name(step).map_or(foreign.is_member(), |name| {
            !foreign.is_empty() || name == "labels" || ALLOCATED_FIELDS.contains(&name)
        });
        if is_held || !body.is_null() {
            if let Some(child) = step::child_mut(answer, step) {
                prune(child, removed, foreign, body, default);
            }
            if body.is_null() && step::is_blank(step::child(answer, step)) {
                step::remove(answer, step);
            }
        } else {
            step::remove(answer, step);
            if !default.is_null() {
                step::insert(answer, step, default.clone());
            }
        }
    }
}

/// Gives an object without `managedFields` the entry that the server would create for it before the
/// first server-side apply.
pub fn with_managers(mut live: Json, target: &ObjectTarget, api: &Api) -> Result<Json> {
    if entries(&live).is_empty() {
        let nothing = json!({"apiVersion": target.kind.api_version, "kind": target.id.kind, "metadata": {"name": target.id.name}});
        let answer = api::object(
            api.patch(target, &nothing, &api.manager, false)
                .query("dryRun", "All")
                .send(),
        )?;
        live["metadata"]["managedFields"] = entries(&answer).into();
    }
    Ok(live)
}

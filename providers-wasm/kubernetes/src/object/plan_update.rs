//! Turns the dry run of an update into a plan.

use pravo_sdk::http::{self, Response};
use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Object as _, Plan, Value};
use serde_json::Value as Json;

use super::claim::{Migration, OwnershipClaim};
use super::leftovers::{self, ManifestChange};
use super::plan::{mark_unchecked, plan_from_dry_run};
use super::scaling::ScalingChange;
use super::takeover::{FieldTakeover, with_managers};
use super::update::UpdateRequest;
use super::{Object, replace, replicas, stale};
use crate::body::body;
use crate::error::{Error, Result};
use crate::fields::conflict::FieldConflict;
use crate::fields::managers::{fields_of, managers};
use crate::fields::set::FieldSet;
use crate::fields::step;
use crate::kind::is_built_in;
use crate::manifest::{self, stored_form};
use crate::refusal::Status;
use crate::stand_ins::StandIns;

pub struct UpdatePlanner<'a> {
    plan: &'a mut Plan<Object>,
    prior: &'a Object,
    claim: OwnershipClaim,
    update: UpdateRequest<'a>,
    takeover: FieldTakeover,
    /// The stand-ins in the planned manifest.
    stand_ins: &'a StandIns,
}

impl<'a> UpdatePlanner<'a> {
    /// `live` is the object, if [`FieldTakeover::is_possible`].
    pub fn new(
        plan: &'a mut Plan<Object>,
        prior: &'a Object,
        claim: OwnershipClaim,
        update: UpdateRequest<'a>,
        live: Option<Json>,
        stand_ins: &'a StandIns,
    ) -> Result<Self> {
        let takeover = match live {
            Some(live) => FieldTakeover::new(
                prior,
                &plan.planned,
                &claim,
                &update,
                &with_managers(live, &update.target, update.api)?,
            )?,
            None => FieldTakeover::default(),
        };
        Ok(Self {
            plan,
            prior,
            claim,
            update,
            takeover,
            stand_ins,
        })
    }

    /// Completes the plan from `first`, the response to the unforced dry run. Conflicts are forced
    /// in another dry run to get a result, and then reported unless the resource has `force`.
    pub fn conclude(mut self, first: http::Result<Response>) -> Result<()> {
        let mut conflicts = self.takeover.conflicts.clone();
        let outcome = self.update.resolve(first, |found| {
            conflicts.extend(
                found
                    .iter()
                    .filter(|conflict| !self.takeover.settles(conflict))
                    .cloned(),
            );
            true
        });
        conflicts.retain(|conflict| !self.stand_ins.touches(&conflict.field));
        // With stand-ins, the apply shows the warnings about the real values.
        if self.stand_ins.is_empty() {
            for warning in std::mem::take(&mut self.update.warnings) {
                self.warn(Diagnostic::warning(warning, ""));
            }
        }

        match outcome {
            Ok(answer) => self.accepted(answer, conflicts.is_empty())?,
            Err(Error::Status(refusal)) => {
                if let Some(refusal) = self.stand_ins.refusal_without_blamed(refusal) {
                    self.refused(refusal)?;
                }
            }
            Err(error) => return Err(error),
        }
        if self.plan.replace.is_empty() && !conflicts.is_empty() && !self.plan.planned.is_forced() {
            self.report(conflicts);
        }
        Ok(())
    }

    fn warn(&mut self, warning: Diagnostic) {
        let [summary, detail] = [&warning.summary, &warning.detail]
            .map(|text| self.prior.redact(&self.plan.planned.redact(text)));
        self.plan.diagnostics.push(Diagnostic {
            summary,
            detail,
            ..warning
        });
    }

    /// Lists `conflicts` in the plan, with a warning. The host turns the warning into an error
    /// unless the operator passed `--force-conflicts`.
    fn report(&mut self, conflicts: Vec<FieldConflict>) {
        self.plan.planned.conflicts = self
            .plan
            .planned
            .list_conflicts(self.prior, &conflicts)
            .into();
        let Diagnostic {
            summary, detail, ..
        } = self
            .plan
            .planned
            .failure("plan", &Error::Conflicts(conflicts), self.update.api);
        self.warn(Diagnostic::warning(summary, detail).at_attribute("conflicts"));
    }

    /// Dry-runs the planned manifest as a new object with another name.
    fn copy(&self) -> Result<Json> {
        replace::dry_run_as_new(&self.plan.planned, self.update.api)
    }

    /// Completes the plan from `answer`, the result of an accepted dry run. `is_uncontested` says
    /// that the update has no conflicts.
    ///
    /// The takeover is the move of other managers' fields to pravo's, which only the apply can do.
    /// The outcome is a replacement, no change at all for an import that is only spelled
    /// differently, or an update whose `object` comes from `answer`.
    fn accepted(&mut self, mut answer: Json, is_uncontested: bool) -> Result<()> {
        // The dry run could not remove the fields that are taken over, so predict the effect.
        let mut copy = None;
        if self.takeover.removes_content() {
            if let Some(refusal) = self.immutable_removals() {
                return self.replace(&refusal);
            }
            copy = Some(self.copy().unwrap_or_default());
        }
        self.takeover.predict(
            &mut answer,
            &self.update.body,
            copy.as_ref().unwrap_or(&Json::Null),
        );

        // Find the removed fields that stay in the object. A recorded manifest is only invalid if
        // drift has made it so, and then it has nothing to compare.
        let mut old = body(&self.prior.manifest, &self.claim.mark).unwrap_or_default();
        let kept_replicas = self.takeover.kept_replicas;
        if kept_replicas.is_some() {
            replicas::remove_from_body(&mut old);
        }
        let new = body(&self.plan.planned.manifest, &self.claim.mark)?;
        let managers = self.takeover.managers_after(&answer, &self.update.manager);
        let change = ManifestChange {
            old: &old,
            new: &new,
            answer: &answer,
            managers: &managers,
            own: &self.update.manager,
        };
        let kept =
            change.kept_by_server(|| copy.unwrap_or_else(|| self.copy().unwrap_or_default()));
        if kept.follow(&["f:spec", "f:clusterIP"]).is_member()
            && answer["spec"]["clusterIP"] == "None"
        {
            // A headless Service cannot get an address.
            self.plan.replace = vec![manifest::path(&["spec", "clusterIP"])];
            return Ok(());
        }
        let warnings: Vec<_> = change
            .kept_by_managers()
            .into_iter()
            .chain(leftovers::server_warning(&kept))
            .chain(kept_replicas.map(|count| replicas::notice(&self.update.target.id, count)))
            .collect();

        // An imported object needs no update if the manifest only spells it differently.
        let answer = stored_form(answer)?;
        if self.claim.migration == Migration::Pending
            && self.stand_ins.is_empty()
            && self.claim.previous_mark.is_none()
            && is_uncontested
            && warnings.is_empty()
            && self.is_as_imported(&old, &new, &answer)?
        {
            self.plan.planned = self.prior.clone();
            return Ok(());
        }

        for warning in warnings {
            self.warn(warning);
        }
        let scaling = ScalingChange {
            id: &self.update.target.id,
            before: &self.prior.object,
            after: &answer,
        };
        self.plan.diagnostics.0.extend(scaling.check_update());
        plan_from_dry_run(self.plan, answer, &self.prior.object);
        Ok(())
    }

    /// Whether the manifest is only another way to write the imported one, as `1000m` is for `1`.
    /// The record must have all of its fields, because those are the ones that are checked for
    /// drift.
    fn is_as_imported(&self, old: &Json, new: &Json, answer: &Value) -> Result<bool> {
        let planned = &self.plan.planned;
        let prior = self.prior;
        let with_new_settings = Object {
            manifest: prior.manifest.clone(),
            object: prior.object.clone(),
            ..planned.clone()
        };
        Ok(!prior.has_secret_values()
            && with_new_settings.to_value() == prior.to_value()
            && old["apiVersion"] == new["apiVersion"]
            && has_fields_of(old, new, &answer.to_json()?)
            && content(answer)? == content(&prior.object)?)
    }

    /// Dry-runs the removal of the fields that the takeover removes, and returns the refusal if any
    /// are immutable. In a built-in kind, a null has the same effect as a removal.
    ///
    /// Returns `None` for a custom kind, if there is nothing to remove, and if the probe fails for
    /// any other reason. The probe is forced, because other managers still own those fields.
    fn immutable_removals(&self) -> Option<Status> {
        let mut probe = self.update.clone();
        let values = self
            .takeover
            .removed
            .filter(|path, node| node.is_whole() && self.takeover.foreign.follow(path).is_empty());
        for path in values.paths() {
            if let Some((last, parent)) = path.split_last()
                && let Some(parent @ Json::Object(_)) = step::follow_mut(&mut probe.body, parent)
            {
                step::insert(parent, last, Json::Null);
            }
        }
        let is_worth_asking =
            is_built_in(&probe.target.kind.api_version) && probe.body != self.update.body;
        if !is_worth_asking {
            return None;
        }
        probe
            .send(true)
            .err()?
            .status()?
            .only_immutable()
            .and_then(|refusal| self.stand_ins.refusal_without_blamed(refusal))
    }

    /// Completes the plan after the server refused the dry run. Plans a replacement, leaves the
    /// check to the apply if it removes the offending fields first, or fails.
    fn refused(&mut self, refusal: Status) -> Result<()> {
        if !self.is_about_old_fields(&refusal)? {
            return self.replace(&refusal);
        }
        match refusal
            .only_immutable()
            .or_else(|| self.immutable_removals())
        {
            Some(immutable) => self.replace(&immutable)?,
            None => mark_unchecked(
                self.plan,
                "old fields have to be removed first, but it accepts the manifest for a new object",
            ),
        }
        Ok(())
    }

    /// Whether everything that the server finds invalid is due to fields that the apply removes
    /// first, which a dry run cannot do.
    ///
    /// Those are the fields that the takeover removes, and defaults without an owner that a new
    /// object would not get. The evidence is that the server accepts the same manifest for a new
    /// object.
    fn is_about_old_fields(&self, refusal: &Status) -> Result<bool> {
        let invalid = refusal.invalid_fields();
        if invalid.is_empty() {
            return Ok(false);
        }
        let copy = match self.copy() {
            Ok(copy) => copy,
            // If a new object is refused only for its stand-ins, the known values are valid.
            Err(error) => {
                let names_fields = error.status().is_some_and(Status::names_fields);
                return Ok(names_fields && self.stand_ins.without_blamed(error).is_none());
            }
        };
        let Some(live) = self.update.api.get(&self.update.target)? else {
            return Ok(false);
        };
        let all = managers(&live);
        let owned = if self.takeover.is_empty() {
            fields_of(&all)
        } else {
            FieldSet::union(&[
                self.takeover.foreign.clone(),
                fields_of(&all).within(&self.update.body),
            ])
        };
        Ok(self.takeover.removes_content()
            || invalid
                .iter()
                .all(|field| !stale::defaults(field, &live, &copy, &owned).is_empty()))
    }

    fn replace(&mut self, refusal: &Status) -> Result<()> {
        self.plan.replace = replace::for_refusal(
            self.prior,
            &self.plan.planned,
            refusal,
            self.stand_ins,
            self.update.api,
            &mut self.plan.diagnostics,
        )?;
        Ok(())
    }
}

/// Whether `old` has every field of `new`, apart from empty ones and those that the server dropped
/// from `object`.
///
/// `old` and `new` are the same part of the two request bodies, and `object` is that part of the
/// dry run's result. Only presence is compared, not values. List elements are matched by position.
fn has_fields_of(old: &Json, new: &Json, object: &Json) -> bool {
    match new {
        _ if step::is_blank(new) => true,
        Json::Object(fields) => fields
            .iter()
            .all(|(name, new)| has_fields_of(&old[name], new, &object[name])),
        Json::Array(elements) => elements
            .iter()
            .enumerate()
            .all(|(at, new)| has_fields_of(&old[at], new, &object[at])),
        _ => !old.is_null() || object.is_null(),
    }
}

/// An object without the fields that change when pravo adds its mark, or without any write.
fn content(object: &Value) -> Result<Json> {
    let mut object = object.to_json()?;
    manifest::remove(&mut object, "status");
    for name in ["resourceVersion", "generation"] {
        if let Some(metadata) = object.get_mut("metadata") {
            manifest::remove(metadata, name);
        }
    }
    Ok(object)
}

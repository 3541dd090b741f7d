//! The checks for changes that have no accepted dry run, most often because the user may not write.
//!
//! They work out from objects that can be read what the server would have shown. Where that is not
//! certain they stay silent, and leave the decision to the apply.

use std::collections::BTreeMap;

use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Plan, Value};
use serde_json::Value as Json;

use super::claim::OwnershipClaim;
use super::leftovers::ManifestChange;
use super::plan::{conclude_refused, mark_unchecked};
use super::scaling::ScalingChange;
use super::takeover::FieldTakeover;
use super::update::UpdateRequest;
use super::{Context, Object, ports, replicas};
use crate::api::{Api, ObjectTarget};
use crate::body::body;
use crate::error::{Error, Result};
use crate::fields::conflict::FieldConflict;
use crate::fields::managers::{FieldManager, fields_of, managers};
use crate::fields::set::FieldSet;
use crate::fields::{placeholders, step};
use crate::manifest::{self, is_core, stored_form, value_at};
use crate::stand_ins::StandIns;
use crate::{quantity, secrets};

const CLUSTER_IP: [&str; 2] = ["spec", "clusterIP"];

/// Runs the local checks on `plans`, which have no accepted dry run, and adds what they find.
pub fn all(mut plans: Vec<(&mut Plan<Object>, &Context)>) {
    let Some(api) = plans.first().map(|(_, context)| context.configuration) else {
        return;
    };

    // The host plans the new object of a replacement in a call of its own.
    plans.retain(|(plan, _)| plan.replace.is_empty() && !plan.diagnostics.has_errors());

    let mut namespaces = BTreeMap::new();
    let mut updates = Vec::new();
    for (plan, context) in plans {
        if is_read_only(plan) {
            check_namespace(plan, context, &mut namespaces);
            check_ports(plan, context);
            check_sensitive_paths(plan);
        }
        if let Some(target) = comparable_object(plan, api) {
            updates.push((plan, context, target));
        }
    }

    let targets: Vec<_> = updates.iter().map(|(.., target)| target).collect();
    let objects = api.get_all(&targets);
    for ((plan, context, target), live) in updates.into_iter().zip(objects) {
        let checked = live.and_then(|live| match live {
            Some(live) => check_update(plan, context, &target, &live),
            None => Ok(()),
        });
        if let Err(error) = checked {
            let failure = plan.planned.failure("check the change to", &error, api);
            report(plan, Diagnostic::warning(failure.summary, failure.detail));
        }
    }
}

/// Whether the user may not write the object. Only a plan that was denied its dry run leaves the
/// conflicts unknown.
fn is_read_only(plan: &Plan<Object>) -> bool {
    plan.planned.conflicts.is_unknown()
}

/// Adds a diagnostic to the plan, without the secrets of the old and the new object.
fn report(plan: &mut Plan<Object>, mut diagnostic: Diagnostic) {
    for object in plan.prior.iter().chain([&plan.planned]) {
        diagnostic.detail = object.redact(&diagnostic.detail);
    }
    plan.diagnostics.push(diagnostic);
}

/// Handles a create in a missing namespace as if the server had refused it. `asked` caches the
/// namespaces that were looked up, with the error for those that are missing.
fn check_namespace(
    plan: &mut Plan<Object>,
    context: &Context,
    asked: &mut BTreeMap<String, Option<Error>>,
) {
    if plan.prior.is_some() {
        return;
    }
    let Some(namespace) = plan.planned.parsed_id().and_then(|id| id.namespace) else {
        return;
    };
    let missing = asked.entry(namespace).or_insert_with_key(|namespace| {
        let error = context.configuration.namespace(namespace).err();
        error.filter(|error| error.missing().is_some())
    });
    if let Some(error) = missing {
        conclude_refused(plan, context, None, error);
    }
}

/// Names the Service that has a port or an address which the planned one asks for. The host refuses
/// the plan unless it also changes or deletes that Service.
///
/// The Service that this one replaces is no obstacle. A plan that already has a prerequisite keeps
/// it, since there is room for only one.
fn check_ports(plan: &mut Plan<Object>, context: &Context) {
    let api = context.configuration;
    let planned = &plan.planned;
    if !is_core(&planned.manifest, "Service")
        || !planned.prerequisite.is_null()
        || !ports::asks_for_more(planned, plan.prior.as_ref())
    {
        return;
    }
    let Ok(target) = planned.location(api) else {
        return;
    };
    let replaced = OwnershipClaim::load(context).id;
    let holder = ports::holder(planned, &target, api).map(|holder| holder.to_string());
    let Some(holder) = holder.filter(|holder| *holder != replaced) else {
        return;
    };

    let warning = Diagnostic::warning(
        format!("Cannot plan {} on {}", target.id, api.server),
        format!("{holder} has a port or an address that it asks for. Choose another one."),
    );
    plan.diagnostics.push(warning.at_attribute("prerequisite"));
    mark_unchecked(plan, &format!("{holder} still has its port or address"));
    plan.planned.prerequisite = holder.into();
}

/// Warns about `sensitive` paths that are in neither the manifest nor the recorded object.
fn check_sensitive_paths(plan: &mut Plan<Object>) {
    let Some(paths) = plan.planned.sensitive.known() else {
        return;
    };
    if !plan.planned.manifest.is_wholly_known() {
        return;
    }
    // The recorded object has the fields that the server and controllers fill in.
    let recorded = plan.prior.as_ref().map(|prior| prior.object.clone());
    let resource = Object {
        object: recorded.unwrap_or_default(),
        ..plan.planned.clone()
    };
    let warnings = secrets::unmatched(paths, &pravo_sdk::Object::to_value(&resource));
    plan.diagnostics.0.extend(warnings);
}

/// The object that an update changes. Fields may move between versions, so there is nothing to
/// compare if the version changes.
fn comparable_object(plan: &Plan<Object>, api: &Api) -> Option<ObjectTarget> {
    let target = plan.prior.as_ref()?.location(api).ok()?;
    (target.kind.api_version == plan.planned.field(&["apiVersion"])).then_some(target)
}

/// Warns about the leftover fields, scaling and conflicts that an update of `live` would cause.
/// Plans a replacement instead if a headless Service is to get an address.
fn check_update(
    plan: &mut Plan<Object>,
    context: &Context,
    target: &ObjectTarget,
    live: &Json,
) -> Result<()> {
    let Some(prior) = &plan.prior else {
        return Ok(());
    };
    let update = LocalUpdate::new(prior, &plan.planned, target, live, context)?;
    if is_read_only(plan) && update.leaves_service_headless() {
        // A headless Service cannot get an address.
        plan.replace = vec![manifest::path(&CLUSTER_IP)];
        return Ok(());
    }

    let mut findings = update.kept_by_managers();
    let kept_replicas = update.takeover.kept_replicas;
    findings.extend(kept_replicas.map(|count| replicas::notice(&target.id, count)));
    findings.extend(update.scaling());
    // With the permission to write, the server has reported the conflicts, or will in the apply.
    if is_read_only(plan) && !plan.planned.is_forced() {
        let conflicts = update.conflicts();
        if !conflicts.is_empty() {
            findings.push(Diagnostic::warning(
                format!("The change to {} conflicts with other managers", target.id),
                Error::Conflicts(conflicts).to_string(),
            ));
        }
    }
    for finding in findings {
        report(plan, finding);
    }
    Ok(())
}

/// An update, as far as it follows from the manifests and the live object's `managedFields`.
struct LocalUpdate<'a> {
    manifest: &'a Value,
    live: &'a Json,
    /// The live object in its stored form.
    before: Value,
    /// The request body for the recorded manifest.
    old_body: Json,
    update: UpdateRequest<'a>,
    stand_ins: StandIns,
    takeover: FieldTakeover,
    /// The managers once the takeover has moved fields to pravo's.
    managers: Vec<FieldManager>,
    /// The fields that the server removes if the manifest leaves them out.
    owned_alone: FieldSet,
}

impl<'a> LocalUpdate<'a> {
    /// Works out what the apply would send, and who would own which fields afterwards, without a
    /// request. Unknown values are replaced with stand-ins, so a finding about such a field cannot
    /// be trusted.
    fn new(
        prior: &Object,
        planned: &'a Object,
        target: &ObjectTarget,
        live: &'a Json,
        context: &Context<'a>,
    ) -> Result<Self> {
        let api = context.configuration;
        let claim = OwnershipClaim::load(context);
        let stand_ins = StandIns::new(&planned.manifest, [&prior.manifest, &prior.object]);
        let filled = Object {
            manifest: stand_ins.manifest.clone(),
            ..planned.clone()
        };
        let update = UpdateRequest::new(&prior.manifest, &filled, target, &claim.mark, api)?;
        let takeover = if FieldTakeover::is_possible(prior, &filled, &claim, &update) {
            FieldTakeover::new(prior, &filled, &claim, &update, live)?
        } else {
            FieldTakeover::default()
        };

        let managers = takeover.managers_after(live, &update.manager);
        let (own, others): (Vec<&FieldManager>, Vec<&FieldManager>) = managers
            .iter()
            .partition(|manager| manager.is(&update.manager));
        let mut owned = fields_of(own);
        owned.add(&takeover.removed);
        let owned_alone = takeover.without_kept_replicas(owned.without(&fields_of(others)));

        // A recorded manifest that drift has made invalid has nothing to compare.
        let mut old_body = body(&prior.manifest, &claim.mark).unwrap_or_default();
        if takeover.kept_replicas.is_some() {
            replicas::remove_from_body(&mut old_body);
        }

        Ok(Self {
            manifest: &planned.manifest,
            live,
            before: stored_form(live.clone())?,
            old_body,
            update,
            stand_ins,
            takeover,
            managers,
            owned_alone,
        })
    }

    /// The value of a scalar field after the update. It is null if the field gets its default.
    fn value_after(&self, fields: &[&str]) -> Value {
        let configured = value_at(self.manifest, fields);
        let path: Vec<_> = fields.iter().copied().map(step::field).collect();
        if !configured.is_null() || self.owned_alone.follow(&path).is_member() {
            configured.clone()
        } else {
            value_at(&self.before, fields).clone()
        }
    }

    /// Whether the manifest no longer asks for a headless Service, which an update cannot change.
    fn leaves_service_headless(&self) -> bool {
        let service_type = self.value_after(&["spec", "type"]);
        is_core(&self.before, "Service")
            && self.old_body["spec"]["clusterIP"] == "None"
            && self.live["spec"]["clusterIP"] == "None"
            && self.value_after(&CLUSTER_IP).is_null()
            && value_at(self.manifest, &["spec", "clusterIPs"]).is_null()
            && (service_type.is_null() || service_type.as_str() == Some("ClusterIP"))
    }

    fn kept_by_managers(&self) -> Vec<Diagnostic> {
        let change = ManifestChange {
            old: &self.old_body,
            new: &self.update.body,
            answer: self.live,
            managers: &self.managers,
            own: &self.update.manager,
        };
        change.kept_by_managers()
    }

    /// Checks whether the update scales the workload down. There is no dry run, so this builds the
    /// few fields of the result that `ScalingChange` reads, and has to follow any change to those.
    fn scaling(&self) -> Option<Diagnostic> {
        let policy = "persistentVolumeClaimRetentionPolicy";
        let start = self.value_after(&["spec", "ordinals", "start"]);
        let when_scaled = self.value_after(&["spec", policy, "whenScaled"]);
        let spec = Value::object([
            ("replicas", self.value_after(&["spec", "replicas"])),
            ("ordinals", Value::object([("start", start)])),
            (policy, Value::object([("whenScaled", when_scaled)])),
        ]);
        let after = Value::object([
            ("apiVersion", self.before.attribute("apiVersion").clone()),
            ("kind", self.before.attribute("kind").clone()),
            ("spec", spec),
        ]);

        let scaling = ScalingChange {
            id: &self.update.target.id,
            before: &self.before,
            after: &after,
        };
        scaling.check_update()
    }

    /// The fields of other managers that the update changes or removes.
    ///
    /// Leaves out empty values that others have filled in, which the apply gives up, the fields of
    /// the tools that an imported object comes from, and fields with unknown values.
    fn conflicts(&self) -> Vec<FieldConflict> {
        let filled_in = placeholders::filled(&self.update.body, self.live);
        let mut conflicts = self.takeover.conflicts.clone();
        for manager in managers(self.live) {
            if manager.is(&self.update.manager) || manager.subresource == "status" {
                continue;
            }
            let changed = manager.fields.without(&filled_in).filter(|path, node| {
                node.is_whole() && self.changes_value(path) && !is_from_string_data(&manager, path)
            });
            for path in changed.paths() {
                let conflict = FieldConflict::new(&manager, step::describe(&path));
                if !self.takeover.settles(&conflict) && !self.stand_ins.touches(&conflict.field) {
                    conflicts.push(conflict);
                }
            }
        }
        conflicts
    }

    /// Whether the update certainly gives an existing field another value.
    fn changes_value(&self, path: &[&str]) -> bool {
        let wanted = step::follow(&self.update.body, path);
        let current = step::follow(self.live, path);
        // Only the schema says whether a struct is one value or is merged field by field.
        if wanted.is_null() || wanted.is_object() || current.is_null() {
            return false;
        }
        // The server rewrites some values. If the manifest has the same spelling as before, it
        // still means the value that the object has.
        if wanted == current || wanted == step::follow(&self.old_body, path) {
            return false;
        }
        amount(wanted).is_none() || amount(wanted) != amount(current)
    }
}

/// The amount of a quantity such as `1Gi`, or `None` for any other value.
fn amount(value: &Json) -> Option<i128> {
    quantity::parse(&Value::from_json(value).ok()?)
}

/// Whether `path` is a key of a Secret's `data` that `manager` wrote as `stringData`. The server
/// leaves such a key without an owner, so changing its value is no conflict.
fn is_from_string_data(manager: &FieldManager, path: &[&str]) -> bool {
    matches!(path, ["f:data", key] if manager.fields.follow(&["f:stringData", *key]).is_member())
}

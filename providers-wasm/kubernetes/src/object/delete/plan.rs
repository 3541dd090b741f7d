//! Warns about what is deleted along with an object. If that cannot be determined, it says so, and
//! the plan goes on.

use pravo_sdk::{Diagnostic, DiagnosticExt, Plan};
use serde_json::Value as Json;

use super::losses::{DeletionLosses, is_claim, require_none};
use super::{
    contents, dependents, is_account, is_kept, is_recorded, policy, takes_dependents, volume,
};
use crate::api::{Api, if_found};
use crate::body::body;
use crate::error::Result;
use crate::fields::added::removable;
use crate::fields::installed::{intended, last_applied};
use crate::fields::managers::{FieldManager, managers};
use crate::fields::step;
use crate::id::{ObjectId, group_of};
use crate::list::inventory::InventoryGap;
use crate::manifest::{is_terminating, stored_form};
use crate::object::claim::OwnershipClaim;
use crate::object::scaling::ScalingChange;
use crate::object::{Context, Object, jobs, volumes};

const KEEP: &str = "To leave it in the cluster with all of that, set keep: true.";
const ORPHAN: &str = r#"To leave them in the cluster, set deletion: "Orphan"."#;

/// Plans the deletion of `object` by warning about what is deleted with it. Fails if that includes
/// a dependent that another project manages.
pub fn plan(object: &Object, context: &Context) -> pravo_sdk::Result<()> {
    let api = context.configuration;
    let Some(id) = object.parsed_id() else {
        return Ok(());
    };
    let is_namespace = contents::is_namespace(&id);
    let is_definition = contents::is_definition(&id);
    let mut losses = DeletionLosses::of(&id);

    if takes_dependents(&id, object) {
        if is_lost(&id, context) {
            context.warn(Diagnostic::warning(
                "Some objects were adopted by another root",
                "The apply drops their records, but leaves them in the cluster and names them.",
            ));
            return Ok(());
        }
        dependents::add_dependents(&id, object.uid(), &mut losses, api);
    }

    // Most objects take nothing with them, and need no request of their own.
    if losses.has_any() || is_namespace || is_definition || is_claim(&id) {
        match object_to_delete(object, &id, context) {
            Ok(None) => losses.retract(),
            Ok(Some(_)) if is_namespace => {
                contents::add_namespace_losses(&id.name, &mut losses, api)
            }
            Ok(Some(live)) if is_definition => {
                contents::add_definition_losses(&live, &mut losses, api)
            }
            Ok(Some(live)) if is_claim(&id) => volume::add_volume_loss(&live, &mut losses, api),
            Ok(Some(_)) => {}
            Err(error) => losses.add_gaps(&[InventoryGap {
                what: "the object itself".to_owned(),
                error: Some(error),
            }]),
        }
    }

    let advice = if is_namespace || is_definition || is_account(&id) {
        KEEP
    } else {
        ORPHAN
    };
    // Namespaces and definitions are checked by the apply. An owner that has just come from another
    // project may have brought its dependents along.
    if !is_namespace && !is_definition && OwnershipClaim::load(context).previous_mark.is_none() {
        require_none(&losses.foreign, advice)
            .map_err(|error| object.failure("delete", &error, api))?;
    }

    for warning in losses.warnings("Deleting", advice) {
        context.warn(warning);
    }
    for item in losses.items() {
        context.warn(item);
    }
    Ok(())
}

/// Whether another project has adopted the object, according to the lists of possible dependents.
fn is_lost(id: &ObjectId, context: &Context) -> bool {
    let api = context.configuration;
    dependents::inventories(id, api)
        .iter()
        .find_map(|inventory| inventory.get(id))
        .is_some_and(|entry| OwnershipClaim::load(context).is_lost(&entry.stub, &api.owner))
}

/// Warns about what each replacement among `plans` loses: Pods, replicas, and fields that others
/// have set. For a plain deletion that goes without saying, and [`plan`] cannot tell the two apart.
/// The plan for the new object can, because it has the claim on the old object.
///
/// The claim is the record's private data, and its ID is empty for a plain create. A namesake is a
/// new object with the old one's kind and name, for which the old fields and replicas still matter.
pub fn plan_replacements(plans: &mut [(&mut Plan<Object>, &Context)]) {
    for (plan, context) in plans
        .iter_mut()
        .filter(|(plan, _)| plan.prior.is_none() && !is_kept(&plan.planned))
    {
        let new = &plan.planned;
        let claim = OwnershipClaim::load(context);
        let Some(id) = ObjectId::parse(&claim.id) else {
            continue;
        };

        let orphans = policy(new) == "Orphan";
        let is_namesake =
            new.field(&["kind"]) == id.kind && new.field(&["metadata", "name"]) == id.name;
        let takes_pods = dependents::is_workload(&id) && !orphans;
        let is_container = contents::is_namespace(&id) || contents::is_definition(&id);
        if !is_namesake && !takes_pods && !is_container {
            continue;
        }

        // The plan for the deletion reports what cannot be checked.
        let Ok(Some(live)) = object_to_delete(new, &id, context) else {
            continue;
        };

        // A refusal during the apply would leave the project's own contents deleted.
        if let Err(error) = contents::check_other_projects(&id, &live, context.configuration) {
            plan.diagnostics
                .push(new.failure("replace", &error, context.configuration));
        }

        let mut losses = DeletionLosses::of(&id);
        if let Some(uid) = live["metadata"]["uid"].as_str()
            && takes_pods
            && !jobs::has_finished(&live)
        {
            dependents::add_pods(&id, uid, &mut losses, context.configuration);
        }
        plan.diagnostics
            .0
            .extend(losses.warnings("Replacing", ORPHAN));

        if is_namesake {
            plan.diagnostics
                .0
                .extend(lost_fields(&id, &live, new, &claim));
            let before = stored_form(live).unwrap_or_default();
            let scaling = ScalingChange {
                id: &id,
                before: &before,
                after: &new.manifest,
            };
            plan.diagnostics.0.extend(scaling.check_replacement());
            let api = context.configuration;
            let smaller = volumes::smaller_claims(&id, &before, &new.manifest, orphans, api);
            plan.diagnostics.0.extend(smaller);
        }
    }
}

/// Warns about the fields that other people and programs have set, which the new object will not
/// have.
fn lost_fields(
    id: &ObjectId,
    live: &Json,
    new: &Object,
    claim: &OwnershipClaim,
) -> Option<Diagnostic> {
    let all = managers(live);
    let applied = last_applied(live);
    let body = body(&new.manifest, &claim.mark).ok()?;

    let is_other = |manager: &&FieldManager| {
        !manager.is(claim.manager())
            && !claim.inherits_from(manager, &all)
            && !manager.is_control_plane()
    };
    let line = |manager: &FieldManager| {
        let paths: Vec<_> = removable(&intended(manager, live, &applied))
            .outside(&body)
            .paths()
            .iter()
            .map(|path| step::describe(path))
            .collect();
        (!paths.is_empty()).then(|| format!("{:?} has set {}", manager.name, paths.join(", ")))
    };
    let lines: Vec<_> = all
        .iter()
        .filter(|manager| manager.subresource.is_empty())
        .filter(is_other)
        .filter_map(line)
        .collect();

    let detail = new.redact(&format!(
        "{}\nTo keep them, add them to the manifest.",
        lines.join("\n")
    ));
    (!lines.is_empty()).then(|| {
        Diagnostic::warning(
            format!("Replacing {id} drops fields that others have set"),
            detail,
        )
    })
}

/// The live object, if a deletion would have any effect on it.
fn object_to_delete(object: &Object, id: &ObjectId, context: &Context) -> Result<Option<Json>> {
    Ok(
        read(id, object.field(&["apiVersion"]), context.configuration)?
            .filter(|live| is_recorded(live, object, context) && !is_terminating(live)),
    )
}

/// Reads the object `id`, in `api_version` if the server has its kind there.
fn read(id: &ObjectId, api_version: &str, api: &Api) -> Result<Option<Json>> {
    let is_same_group = !api_version.is_empty() && group_of(api_version) == id.group;
    let kind = if is_same_group {
        api.kind_in_any_version(api_version, &id.kind)
    } else {
        api.search(Some(&id.group), &id.kind)
    };
    let Some(kind) = if_found(kind)? else {
        return Ok(None);
    };
    api.get(&api.target(kind, id.namespace.as_deref(), &id.name))
}

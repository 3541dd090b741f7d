//! Importing. It writes only the mark: the first update takes over the object's fields.

use pravo_sdk::http::Request;
use pravo_sdk::{Diagnostic, DiagnosticExt, Object as _};
use serde_json::{Value as Json, json};

use super::claim::{Migration, OwnershipClaim};
use super::takeover::with_managers;
use super::{Context, Object, dropped_versions};
use crate::api::{self, Api, ObjectTarget, if_found};
use crate::error::{Error, Result};
use crate::fields::installed;
use crate::fields::managers::{HELM_RELEASE, managers};
use crate::id::ObjectId;
use crate::manifest::{OWNER, mark, stored_form};
use crate::mark::{manager_of, owner_of};

/// Reads the object whose ID is `text`, and builds its record with a reconstructed manifest. Warns
/// if another project, Helm or Flux also manages the object.
pub fn run(text: &str, context: &Context) -> Result<Object> {
    let api = context.configuration;
    api.discovered.mark_outdated();
    let id = ObjectId::parse(text).ok_or_else(|| {
        Error::Other(
            "Write the ID as Kind[.group]/[namespace/]name, such as Deployment/default/web or \
             Namespace/shop."
                .to_owned(),
        )
    })?;
    let (target, live) = find(&id, api)?;
    other_project_warning(&target, &live, api)
        .into_iter()
        .chain(helm_warning(&live, api))
        .chain(flux_warning(&live))
        .for_each(|warning| context.warn(warning));
    OwnershipClaim::store_imported(context, &target.id, &live);
    let manifest = installed::manifest(
        &live,
        OwnershipClaim::load(context).last_manager(),
        &api.namespace,
    )?;
    Ok(Object {
        manifest,
        id: target.id.to_string().into(),
        object: stored_form(live)?,
        ..Object::default()
    })
}

/// Whether an object is updated even if its manifest is the same. An object that was imported or
/// moved from another project needs this project's mark. A saved plan cannot hold the values of an
/// imported Secret before there is a state, so the apply has to get them from the server.
pub fn needs_update(recorded: &Object, context: &Context) -> bool {
    let claim = OwnershipClaim::load(context);
    claim.previous_mark.is_some()
        || claim.migration == Migration::Pending && recorded.has_secret_values()
}

/// Whether an update is only the host's request to mark an imported object.
///
/// A pending migration means that no real update has followed the import yet.
pub fn is_unchanged(prior: &Object, planned: &Object, context: &Context) -> bool {
    OwnershipClaim::load(context).migration == Migration::Pending
        && prior.to_value() == planned.to_value()
}

/// Marks an imported object, and leaves all other fields with their managers.
///
/// The mark is the annotation that names the owning project. An object that already has exactly
/// this project's mark gets one with a new `adopted at` part, so that an earlier record of the
/// object notices the import. Any other object gets the claim's mark in a server-side apply of that
/// annotation alone. Either way the migration stays `Pending`, which leaves the takeover of the
/// installer's fields to the first real update.
pub fn set_mark(imported: &Object, context: &Context) -> Result<()> {
    let api = context.configuration;
    let claim = OwnershipClaim::load(context);
    let target = imported.location(api)?;
    let live = api::object(Request::get(api.url(&target)).send())?;
    // If `managedFields` name a version that is no longer served, a write would fail or erase all
    // managers, so that is repaired first.
    let live = dropped_versions::repair_once(&live, &target, api)?.unwrap_or(live);

    if let Some(mark) = claim.renewed_mark(&live) {
        let patch = |live, metadata| api.merge_metadata(&target, live, metadata, claim.manager());
        let marked = patch(&live, json!({"annotations": {OWNER: mark}}))?;
        // The first patch has taken the annotation from pravo's server-side apply, so give it back.
        // If this patch loses a race, the next change of the mark reports a conflict.
        let _ = patch(
            &marked,
            json!({"managedFields": live["metadata"]["managedFields"]}),
        );
        // The claim has to expect the new mark, which `store` reads from `marked`.
        OwnershipClaim::store(context, &target.id, &marked, Migration::Pending);
        return Ok(());
    }

    if claim.is_lost(&live, &api.owner) {
        return Err(Error::Other(
            "Another root has adopted it since the plan.".to_owned(),
        ));
    }
    // A server-side apply removes every field of its manager that it leaves out.
    if managers(&live)
        .iter()
        .any(|manager| manager.is(claim.manager()))
    {
        return Err(Error::Other(format!(
            "The field manager {:?} already has fields in it.",
            claim.manager()
        )));
    }

    let metadata =
        json!({"name": target.id.name, "uid": imported.uid(), "annotations": {OWNER: claim.mark}});
    let body = json!({"apiVersion": target.kind.api_version, "kind": target.id.kind, "metadata": metadata});
    // The apply is forced only if the object has a mark already, since another manager may own that
    // annotation.
    api::object(
        api.patch(&target, &body, claim.manager(), mark(&live).is_some())
            .send(),
    )?;
    // `load` fills in this project's mark if the stored claim has none. The object has that mark
    // now, so the claim is stored as it was loaded.
    claim.save(context);
    Ok(())
}

/// Reads an object in the version in which it was installed, because `managedFields` describes it
/// in that version.
fn find(id: &ObjectId, api: &Api) -> Result<(ObjectTarget, Json)> {
    let read = |kind| {
        let target = api.target(kind, id.namespace.as_deref(), &id.name);
        let live = with_managers(
            api::object(Request::get(api.url(&target)).send())?,
            &target,
            api,
        )?;
        Ok((target, live))
    };
    let group = if id.group.is_empty() {
        None
    } else {
        Some(id.group.as_str())
    };
    let (target, live) = read(api.search(group, &id.kind)?)?;
    let own = mark(&live).map(manager_of).unwrap_or_default();
    let installer = managers(&live)
        .into_iter()
        .rfind(|manager| manager.is_installer() || manager.is(own));
    if let Some(installer) = installer
        && installer.api_version != target.kind.api_version
        && let Some(kind) = if_found(api.kind(&installer.api_version, &target.id.kind))?
    {
        return read(kind);
    }
    Ok((target, live))
}

/// Warns if the object has the mark of another project.
fn other_project_warning(target: &ObjectTarget, live: &Json, api: &Api) -> Option<Diagnostic> {
    let other = mark(live)
        .map(owner_of)
        .filter(|other| *other != api.owner)?;
    let detail = format!(
        "Its field manager is {other}. Once the object has been imported here, that root \
         leaves it alone. Remove it there, or release it with $forget."
    );
    Some(Diagnostic::warning(
        format!("{} was created by another root", target.id),
        detail,
    ))
}

/// Warns, once for each release, that Helm still manages the object. pravo does not delete the
/// release's Secrets itself, because the release may have objects that are not imported.
fn helm_warning(live: &Json, api: &Api) -> Option<Diagnostic> {
    let annotations = &live["metadata"]["annotations"];
    let name = annotations[HELM_RELEASE].as_str()?;
    let namespace = annotations["meta.helm.sh/release-namespace"].as_str()?;
    // The command is meant to be pasted into a shell.
    let is_plain = |text: &str| {
        text.chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '.'))
    };
    if !is_plain(name) || !is_plain(namespace) {
        return None;
    }
    let detail = format!(
        "helm uninstall would delete its objects, and helm upgrade would change them. Once pravo \
         has all of them, make Helm forget the release:\nkubectl delete secret --namespace \
         {namespace} --selector owner=helm,name={name}"
    );
    let is_first = api
        .reported_releases
        .borrow_mut()
        .insert(format!("{namespace}/{name}"));
    is_first.then(|| Diagnostic::warning(format!("Helm still has the release {name}"), detail))
}

/// Warns if Flux manages the object. Flux keeps applying an object for as long as its source has
/// it, and may prune it afterwards.
fn flux_warning(live: &Json) -> Option<Diagnostic> {
    let sources = [("kustomize", "Kustomization"), ("helm", "HelmRelease")];
    sources.into_iter().find_map(|(group, kind)| {
        let label = |name: &str| {
            live["metadata"]["labels"][format!("{group}.toolkit.fluxcd.io/{name}")].as_str()
        };
        Some(Diagnostic::warning(
            format!(
                "Flux may still reconcile the {kind} {}/{}",
                label("namespace")?,
                label("name")?
            ),
            "It would undo pravo's changes, and may delete objects that leave its source. Suspend \
             it before you apply.",
        ))
    })
}

//! Refuses plans that would put an existing object into a test's state, because the clean-up would
//! destroy it. What a plan does not show is checked before each create, by the engine's
//! `Ownership`.

use pravo_diag::Diagnostic;
use pravo_model::plan::{Action, ResourceChange};
use pravo_model::{Address, Value};
use pravo_workspace::{CheckedPlan, Error, Workspace};

use crate::session::TestSession;

/// Attributes with which Terraform's providers let a create replace an object that exists.
const OVERWRITING: [&str; 3] = ["allow_overwrite", "overwrite", "overwrite_on_create"];
/// A part of the names of types whose create adopts an object that comes with the account, or
/// changes one of its defaults.
const ADOPTING: &str = "_default_";
/// Types whose create changes a part of an object that exists.
const PATCHING: [&str; 6] = [
    "kubernetes_annotations",
    "kubernetes_config_map_v1_data",
    "kubernetes_env",
    "kubernetes_labels",
    "kubernetes_node_taint",
    "kubernetes_secret_v1_data",
];
/// Types whose create overwrites a file.
const FILES: [&str; 2] = ["local_file", "local_sensitive_file"];

/// Fails with an error for each change by a real provider that would, or might, take over an
/// existing object.
pub(crate) fn refuse(
    session: &TestSession,
    workspace: &Workspace,
    plan: &CheckedPlan,
    has_unique_names: bool,
) -> Result<(), Error> {
    let real = plan
        .document()
        .changes
        .iter()
        .filter(|change| session.unmocked.contains(&change.provider));
    let mut errors: Vec<Diagnostic> = real
        .clone()
        .filter_map(|change| {
            Some(refusal(
                &change.address,
                &takeover_reason(session, workspace, change)?,
            ))
        })
        .collect();
    if !has_unique_names {
        errors.extend(real.filter_map(unknown_file));
    }

    // Held-back resources are planned only after the first round has changed something, so look for
    // their imports in the specification.
    if !plan.held_back().is_empty() {
        pravo_engine::for_each_body(&workspace.loaded().front_end(), |body| {
            let is_imported = body.meta.import.is_some() || body.meta.import_identity.is_some();
            if is_imported && plan.held_back().contains(&body.address) {
                errors.push(refusal(&body.address, "it is imported"));
            }
        })?;
    }
    if errors.is_empty() {
        Ok(())
    } else {
        Err(Error::new(errors, plan.sources().clone()))
    }
}

/// Returns an error if the change creates a file whose name is not known yet, which may overwrite
/// any other file.
fn unknown_file(change: &ResourceChange) -> Option<Diagnostic> {
    let is_unknown = creates(change)
        && FILES.contains(&change.type_name.as_str())
        && change.after.attribute("filename").is_unknown();
    is_unknown.then(|| {
        let summary = format!(
            "{} might take over an object that the test has not created: the name of its file is \
             not known in the plan",
            change.address
        );
        Diagnostic::error("test.takeover", summary)
            .with_path(change.address.as_str())
            .with_help(
                "a test destroys everything in its state; use a name that is known, or set \
             unique_names: true if no existing object can have the same name",
            )
    })
}

fn creates(change: &ResourceChange) -> bool {
    change.action == Action::Create || change.action.is_replace()
}

fn refusal(address: &Address, why: &str) -> Diagnostic {
    Diagnostic::error(
        "test.takeover",
        format!("{address} would take over an object that the test has not created: {why}"),
    )
    .with_path(address.as_str())
    .with_help(
        "a test destroys everything in its state; use a variable or a fixture to give it an object \
         of its own, or use mocks",
    )
}

/// Explains why `change` would take over an existing object, or returns `None` if nothing suggests
/// that it would.
fn takeover_reason(
    session: &TestSession,
    workspace: &Workspace,
    change: &ResourceChange,
) -> Option<String> {
    if change.import.is_some() {
        return Some("it is imported".to_owned());
    }
    if !creates(change) {
        return None;
    }

    let may_be_set = |name: &str| matches!(change.after.attribute(name), Value::Bool(true));
    let schema = workspace.providers().schema(&change.provider).ok();
    let preexisting = schema
        .as_ref()
        .and_then(|schema| schema.features(&change.type_name)?.preexisting.as_ref());
    let file = change
        .after
        .attribute("filename")
        .as_str()
        .filter(|name| change.before.attribute("filename").as_str() != Some(name));
    let exists = |name: &str| {
        session
            .installation
            .loader
            .directory()
            .join(name)
            .symlink_metadata()
            .is_ok()
    };

    if preexisting.is_some_and(|name| may_be_set(name))
        || FILES.contains(&change.type_name.as_str()) && file.is_some_and(exists)
    {
        Some("it already exists".to_owned())
    } else if needs_existing_object(&change.type_name) {
        Some(format!(
            "{} adopts or changes one that exists",
            change.type_name
        ))
    } else {
        OVERWRITING
            .into_iter()
            .find(|name| may_be_set(name))
            .map(|name| format!("{name} is set"))
    }
}

fn needs_existing_object(type_name: &str) -> bool {
    type_name.contains(ADOPTING) || PATCHING.contains(&type_name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_that_adopt_or_patch_are_recognised() {
        for name in [
            "aws_default_vpc",
            "aws_ebs_default_kms_key",
            "kubernetes_default_service_account_v1",
            "kubernetes_config_map_v1_data",
        ] {
            assert!(needs_existing_object(name), "{name}");
        }
        for name in [
            "github_branch_default",
            "kubernetes_config_map_v1",
            "aws_vpc",
        ] {
            assert!(!needs_existing_object(name), "{name}");
        }
    }
}

//! Renames that name no old address.

use super::script::Script;
use crate::cloud::types::Type::{self, Alarm, Database, File};
use crate::project::edits::{Edit, Handover, Setting};
use crate::project::{Id, address};
use crate::provider::schema::Profile::{self, Component, Terraform};

/// Applies a resource at `old`, and renames it to `new`.
fn renamed(profile: Profile, kind: Type) -> (Script, Id) {
    let mut script = Script::new(profile);
    let resource = script.add(kind, "old");
    script.apply();
    script.edit(Edit::Rename {
        resource,
        to: address("new"),
        handover: Handover::None,
    });
    (script, resource)
}

#[test]
fn a_declared_identity_keeps_the_object_even_through_an_undo() {
    for (profile, kind) in [
        (Component, File),
        (Component, Database),
        (Terraform, Database),
    ] {
        let (mut script, resource) = renamed(profile, kind);
        script.set(resource, Setting::PreventDestroy(true));
        script.apply();
        script.undo();
        script.apply();
        script.assert_lacks("Delete");
    }
}

#[test]
fn an_equal_name_without_a_declared_identity_moves_nothing() {
    let (mut script, _) = renamed(Terraform, Alarm);
    script.apply();
    script.assert_shows("plan: Create new, Delete old, [plan.rename]");
}

#[test]
fn a_target_does_not_delete_an_object_that_has_another_address() {
    let (mut script, _) = renamed(Terraform, Database);
    script.apply_target("old");
    script.assert_shows("plan --target old: refused [plan.unapplied_move");
}

#[test]
fn a_target_deletes_an_object_whose_successor_has_another_name() {
    let (mut script, resource) = renamed(Terraform, Database);
    script.set(resource, Setting::Name("another".to_owned()));
    script.apply_target("old");
    script.assert_shows("plan --target old: Delete old");
}

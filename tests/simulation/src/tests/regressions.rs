//! A short history for each way in which the engine has lost data or hidden a change.

use super::script::Script;
use crate::cloud::types::Type::*;
use crate::history::{Conditions, Fault, Options, Person, Step, Trouble};
use crate::project::edits::{Edit, Handover, Setting};
use crate::project::{Aim, Link, Login, Note, Password, address};
use crate::provider::schema::Profile::*;

#[test]
fn undo_leaves_what_was_only_read() {
    let mut script = Script::new(Terraform);
    let mount = script.add(Database, "mount");
    let secret = script.add_with(Entry, "secret", |new| new.password = Password::Ignored);
    script.set(secret, Setting::Parent(Some((mount, Link::Name))));
    script.apply();
    script.step(Step::SetPassword(secret));
    script.set(mount, Setting::Note(Note::Text(1)));
    script.apply();
    script.undo();
    script.assert_shows("plan: Update mount");
}

#[test]
fn undo_keeps_a_password_that_was_set_by_hand() {
    let mut script = Script::new(Terraform);
    let secret = script.add_with(Entry, "secret", |new| new.password = Password::Ignored);
    script.apply();
    script.step(Step::SetPassword(secret));
    script.set(secret, Setting::Note(Note::Text(1)));
    script.apply();
    script.undo();
    script.assert_shows("plan: Update secret");
}

#[test]
fn an_imported_object_is_not_deleted() {
    let mut script = Script::new(Terraform);
    let resource = script.add(Database, "db");
    script.apply();
    script.edit(Edit::Rename {
        resource,
        to: address("shop"),
        handover: Handover::Import,
    });
    script.set(resource, Setting::PreventDestroy(true));
    script.apply();
    script.assert_shows("plan: refused [plan.duplicate");
}

#[test]
fn a_protected_object_keeps_its_parent() {
    let mut script = Script::new(Terraform);
    let mount = script.add(Database, "mount");
    let secret = script.add_inside(mount, Entry, "secret");
    script.set(secret, Setting::PreventDestroy(true));
    script.apply();
    script.set(mount, Setting::Size(1));
    script.apply();
    script.assert_shows("plan: refused [plan.prevent_destroy");
}

#[test]
fn contents_are_replaced_with_their_container() {
    let mut script = Script::new(Terraform);
    let mount = script.add(Database, "mount");
    script.add_inside(mount, Entry, "secret");
    script.apply();
    script.set(mount, Setting::Size(1));
    script.apply();
    script.assert_shows("plan: DeleteThenCreate mount, DeleteThenCreate secret");
}

#[test]
fn the_loss_of_an_overlapping_object_is_noticed() {
    let mut script = Script::new(Terraform);
    let table = script.add(Database, "table");
    let broad = script.add_inside(table, Grant, "broad");
    script.add_inside(table, Grant, "narrow");
    script.apply();
    script.edit(Edit::Remove(broad));
    script.apply();
    script.assert_shows("round 2: Create narrow, [plan.lost]");
}

#[test]
fn what_an_update_removes_is_noticed() {
    let mut script = Script::new(Terraform);
    let role = script.add(Role, "app");
    script.add_inside(role, Membership, "member");
    script.apply();
    script.set(role, Setting::Note(Note::Text(1)));
    script.apply();
    script.assert_shows("plan: Create member, [plan.lost]");
}

#[test]
fn a_change_copies_the_current_password() {
    let mut script = Script::new(Terraform);
    let secret = script.add_with(Entry, "secret", |new| new.password = Password::Ignored);
    let app = script.add_with(Entry, "app", |new| new.password = Password::CopyOf(secret));
    script.apply();
    script.step(Step::SetPassword(secret));
    script.set(app, Setting::Note(Note::Text(1)));
    script.apply();
    script.assert_shows("plan: Update app");
}

#[test]
fn a_saved_plan_does_not_delete_a_later_object() {
    let mut script = Script::new(Kubernetes);
    let space = script.add(Manifest, "space");
    script.apply();
    let branch = Some(Edit::Remove(space));
    script.step(Step::SavePlan(Person::Alice, branch, Options::default()));
    script.add_with(Manifest, "late", |new| {
        new.parent = Some((space, Link::Literal))
    });
    script.apply();
    script.step(Step::ApplySavedPlan(Person::Alice, Conditions::default()));
    script.assert_shows("apply: refused [plan.stale");
}

#[test]
fn restored_records_are_read() {
    let mut script = Script::new(Terraform);
    let role = script.add(Role, "app");
    script.apply();
    script.step(Step::BackUp);
    script.set(role, Setting::Note(Note::Text(1)));
    script.apply();
    script.step(Step::Restore);
    script.apply();
    script.assert_shows("plan: Update app");
}

#[test]
fn a_target_leaves_its_former_dependency() {
    let mut script = Script::new(Terraform);
    let old = script.add(Database, "old");
    script.add_with(Network, "app", |new| new.note = Note::IdOf(old));
    script.apply();
    script.edit(Edit::Remove(old));
    script.apply_target("app");
    script.assert_shows("plan --target app: Update app");
}

#[test]
fn a_removed_target_replaces_nothing() {
    let mut script = Script::new(Terraform);
    let worker = script.add(Network, "worker");
    let db = script.add(Database, "db");
    let gateway = script.add_inside(db, Network, "gateway");
    script.set(gateway, Setting::Note(Note::IdOf(worker)));
    script.apply();
    script.edit(Edit::Remove(worker));
    script.set(db, Setting::Size(1));
    script.apply_target("worker");
    script.assert_shows("plan --target worker: ");
}

#[test]
fn undo_keeps_an_interrupted_takeover() {
    let mut script = Script::new(Kubernetes);
    let space = script.add(Manifest, "space");
    script.apply();
    script.edit(Edit::Forget(space));
    script.apply();
    script.add(Manifest, "space");
    script.apply_with(Trouble::FailWrite(1, Fault::CrashAfter));
    script.undo();
    script.assert_shows("plan: [undo.irreversible]");
}

#[test]
fn undo_deletes_the_dependency_of_an_import() {
    let mut script = Script::new(Kubernetes);
    let space = script.add(Manifest, "space");
    let resource = script.add_with(Manifest, "found", |new| new.note = Note::IdOf(space));
    script.step(Step::CreateByHand {
        resource,
        imports: true,
    });
    script.apply();
    script.undo();
    script.assert_shows("plan: Update found, Forget found, Delete space");
}

#[test]
fn a_saved_plan_does_not_record_an_object_twice() {
    let mut script = Script::new(Kubernetes);
    script.add(Manifest, "first");
    script.apply();
    let resource = script.add(Manifest, "space");
    script.step(Step::SavePlan(Person::Alice, None, Options::default()));
    script.edit(Edit::Rename {
        resource,
        to: address("other"),
        handover: Handover::None,
    });
    script.apply();
    script.step(Step::ApplySavedPlan(Person::Alice, Conditions::default()));
    script.assert_shows("apply: refused [plan.stale");
}

#[test]
fn undo_warns_about_an_uncertain_create() {
    let mut script = Script::new(Terraform);
    script.add(Role, "app");
    script.apply_with(Trouble::FailWrite(1, Fault::CrashAfter));
    script.apply();
    script.step(Step::Undo(2, Conditions::default()));
    script.assert_shows("plan: [undo.irreversible]");
}

#[test]
fn a_target_does_not_overlook_contents() {
    let mut script = Script::new(Kubernetes);
    let other = script.add_instance(Login::Ephemeral);
    let space = script.add(Manifest, "space");
    let map = script.add_inside(space, Manifest, "map");
    script.set(map, Setting::Instance(other));
    script.apply();
    script.set(space, Setting::Size(1));
    script.apply_target("space");
    script.assert_shows("plan --target space: refused [plan.contained");
}

#[test]
fn undo_shows_what_it_forgets() {
    let mut script = Script::new(Kubernetes);
    let space = script.add(Manifest, "space");
    script.apply();
    script.edit(Edit::Forget(space));
    script.apply();
    let space = script.add(Manifest, "space");
    let resource = script.add_with(Manifest, "found", |new| new.note = Note::IdOf(space));
    script.step(Step::CreateByHand {
        resource,
        imports: true,
    });
    script.apply();
    script.undo();
    script.assert_shows("plan: Update found, Forget found, Forget space");
}

#[test]
fn undo_reverts_a_replacement_that_had_side_effects() {
    let mut script = Script::new(Terraform);
    let role = script.add(Role, "app");
    script.add_inside(role, Membership, "member");
    script.apply();
    script.set(role, Setting::Size(1));
    script.apply();
    script.undo();
    script.assert_shows("plan: DeleteThenCreate app, DeleteThenCreate member, [undo");
}

#[test]
fn undo_reverts_a_failed_update_that_took_effect() {
    let mut script = Script::new(Terraform);
    let network = script.add(Network, "net");
    script.apply();
    script.set(network, Setting::Note(Note::Text(1)));
    script.apply_with(Trouble::FailUpdates);
    script.undo();
    script.assert_shows("plan: Update net");
}

#[test]
fn an_adoption_survives_a_plan_that_starts_over() {
    let mut script = Script::new(Kubernetes);
    let secret = script.add_with(Manifest, "secret", |new| new.password = Password::Ignored);
    script.apply();
    script.step(Step::SetPassword(secret));
    script.add_with(Manifest, "copy", |new| {
        new.password = Password::CopyOf(secret)
    });
    let resource = script.add(Manifest, "found");
    script.step(Step::CreateByHand {
        resource,
        imports: false,
    });
    script.step(Step::Apply(
        Options {
            adopt: true,
            ..Options::default()
        },
        Conditions::default(),
    ));
    script.assert_shows("plan --adopt: Create copy, Update found (import)");
}

#[test]
fn a_tainted_import_is_not_in_its_own_way() {
    let mut script = Script::new(Kubernetes);
    let resource = script.add(Manifest, "found");
    script.step(Step::CreateByHand {
        resource,
        imports: true,
    });
    script.set(resource, Setting::Note(Note::Text(1)));
    script.apply();
    script.step(Step::Taint(resource));
    script.apply();
    script.assert_shows("plan: DeleteThenCreate found");
}

#[test]
fn a_forgotten_address_that_was_applied_is_no_reason_to_warn() {
    let mut script = Script::new(Kubernetes);
    let kept = script.add(Manifest, "kept");
    let removed = script.add(Manifest, "removed");
    script.apply();
    script.edit(Edit::Forget(kept));
    script.apply();
    script.edit(Edit::Remove(removed));
    script.apply();
    script.assert_lacks("plan.forget");
}

/// Applies two databases with a profile, and then removes one of them with another profile.
fn removal_with_another_profile(aim: Aim) -> Script {
    let mut script = Script::new(Component).without_account();
    let instance = script.add_instance(Login::Profile);
    script.add_with(Database, "a", |new| new.instance = instance);
    let removed = script.add_with(Database, "b", |new| new.instance = instance);
    script.apply();
    script.edit(Edit::Point(instance, aim));
    script.edit(Edit::Remove(removed));
    script.apply();
    script
}

#[test]
fn another_profile_of_the_same_account_is_not_held_back() {
    removal_with_another_profile(Aim::HomeByAnotherProfile).assert_lacks("plan.location");
}

#[test]
fn a_profile_of_an_account_with_the_same_names_is_held_back() {
    let log = removal_with_another_profile(Aim::WrongAccount).log();
    assert!(log.contains("plan.location"), "{log}");
}

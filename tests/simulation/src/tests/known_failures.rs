//! A short history for each known failure. Each test fails once its fault is fixed.

use super::script::Script;
use crate::cloud::types::Type::*;
use crate::history::{Conditions, Fault, Options, Person, Step, Trouble};
use crate::known_failures::KnownFailure::*;
use crate::project::edits::{Edit, Handover, Setting};
use crate::project::{Link, Login, Note, Password, address};
use crate::provider::schema::Profile::*;

#[test]
fn undo_reverts_what_was_only_read() {
    let mut script = Script::new(Terraform);
    let mount = script.add(Database, "mount");
    let secret = script.add_with(Entry, "secret", |new| new.password = Password::Ignored);
    script.set(secret, Setting::Parent(Some((mount, Link::Name))));
    script.apply();
    script.step(Step::SetPassword(secret));
    script.set(mount, Setting::Note(Note::Text(1)));
    script.apply();
    script.undo();
    script.assert_fails(
        UndoRevertsWhatWasOnlyRead,
        "plan: Update mount, Update secret",
        "the undo changes secret, which pravo has not changed",
    );
}

#[test]
fn undo_restores_outdated_record() {
    let mut script = Script::new(Terraform);
    let secret = script.add_with(Entry, "secret", |new| new.password = Password::Ignored);
    script.apply();
    script.step(Step::SetPassword(secret));
    script.set(secret, Setting::Note(Note::Text(1)));
    script.apply();
    script.undo();
    script.assert_fails(
        UndoRestoresOutdatedRecord,
        "plan: Update secret",
        "the undo gives secret other values than it had",
    );
}

#[test]
fn imported_object_is_deleted() {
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
    script.assert_fails(
        ImportedObjectIsDeleted,
        "plan: Delete db, NoOp shop (import)",
        "db deletes database-db in east/prod, which shop imports",
    );
}

#[test]
fn protected_object_goes_with_parent() {
    let mut script = Script::new(Terraform);
    let mount = script.add(Database, "mount");
    let secret = script.add_inside(mount, Entry, "secret");
    script.set(secret, Setting::PreventDestroy(true));
    script.apply();
    script.set(mount, Setting::Size(1));
    script.apply();
    script.assert_fails(
        ProtectedObjectGoesWithParent,
        "plan: DeleteThenCreate mount",
        "the data of secret is gone, but no plan showed its deletion",
    );
}

#[test]
fn contents_go_unannounced() {
    let mut script = Script::new(Terraform);
    let mount = script.add(Database, "mount");
    script.add_inside(mount, Entry, "secret");
    script.apply();
    script.set(mount, Setting::Size(1));
    script.apply();
    script.assert_fails(
        ContentsGoUnannounced,
        "plan: DeleteThenCreate mount",
        "the data of secret is gone, but no plan showed its deletion",
    );
}

#[test]
fn deletion_removes_overlapping_object() {
    let mut script = Script::new(Terraform);
    let table = script.add(Database, "table");
    let broad = script.add_inside(table, Grant, "broad");
    script.add_inside(table, Grant, "narrow");
    script.apply();
    script.edit(Edit::Remove(broad));
    script.apply();
    script.assert_fails(
        DeletionRemovesOverlappingObject,
        "plan: Delete broad",
        "the plan says \"No changes\", but narrow does not exist",
    );
}

#[test]
fn update_removes_another_object() {
    let mut script = Script::new(Terraform);
    let role = script.add(Role, "app");
    script.add_inside(role, Membership, "member");
    script.apply();
    script.set(role, Setting::Note(Note::Text(1)));
    script.apply();
    script.assert_fails(
        UpdateRemovesAnotherObject,
        "plan: Update app",
        "the plan says \"No changes\", but member does not exist",
    );
}

#[test]
fn change_uses_stale_record() {
    let mut script = Script::new(Terraform);
    let secret = script.add_with(Entry, "secret", |new| new.password = Password::Ignored);
    let app = script.add_with(Entry, "app", |new| new.password = Password::CopyOf(secret));
    script.apply();
    script.step(Step::SetPassword(secret));
    script.set(app, Setting::Note(Note::Text(1)));
    script.apply();
    script.assert_fails(
        ChangeUsesStaleRecord,
        "plan: Update app",
        "app gets the password \"placeholder\" instead of \"password-1\"",
    );
}

#[test]
fn saved_plan_deletes_later_object() {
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
    script.assert_fails(
        SavedPlanDeletesLaterObject,
        "plan: Delete space",
        "the data of late is gone, but no plan showed its deletion",
    );
}

#[test]
fn restored_records_are_trusted() {
    let mut script = Script::new(Terraform);
    let role = script.add(Role, "app");
    script.apply();
    script.step(Step::BackUp);
    script.set(role, Setting::Note(Note::Text(1)));
    script.apply();
    script.step(Step::Restore);
    script.apply();
    script.assert_fails(
        RestoredRecordsAreTrusted,
        "plan: No changes",
        "the plan says \"No changes\", but app.note is \"1\" instead of \"0\"",
    );
}

#[test]
fn target_deletes_former_dependency() {
    let mut script = Script::new(Terraform);
    let old = script.add(Database, "old");
    script.add_with(Network, "app", |new| new.note = Note::IdOf(old));
    script.apply();
    script.edit(Edit::Remove(old));
    script.apply_target("app");
    script.assert_fails(
        TargetDeletesFormerDependency,
        "plan --target app: Update app, Delete old",
        "--target app deletes the object of old",
    );
}

#[test]
fn target_replaces_dependents() {
    let mut script = Script::new(Terraform);
    let worker = script.add(Network, "worker");
    let db = script.add(Database, "db");
    let gateway = script.add_inside(db, Network, "gateway");
    script.set(gateway, Setting::Note(Note::IdOf(worker)));
    script.apply();
    script.edit(Edit::Remove(worker));
    script.set(db, Setting::Size(1));
    script.apply_target("worker");
    script.assert_fails(
        TargetReplacesDependents,
        "plan --target worker: DeleteThenCreate db, Update gateway, Delete worker",
        "--target worker deletes the object of db",
    );
}

#[test]
fn undo_deletes_interrupted_takeover() {
    let mut script = Script::new(Kubernetes);
    let space = script.add(Manifest, "space");
    script.apply();
    script.edit(Edit::Forget(space));
    script.apply();
    script.add(Manifest, "space");
    script.apply_with(Trouble::FailWrite(1, Fault::CrashAfter));
    script.undo();
    script.assert_fails(
        UndoDeletesInterruptedTakeover,
        "plan: Delete space",
        "the undo deletes space, which was only taken over",
    );
}

#[test]
fn undo_skips_dependency_of_import() {
    let mut script = Script::new(Kubernetes);
    let space = script.add(Manifest, "space");
    let resource = script.add_with(Manifest, "found", |new| new.note = Note::IdOf(space));
    script.step(Step::CreateByHand {
        resource,
        imports: true,
    });
    script.apply();
    script.undo();
    script.assert_fails(
        UndoSkipsDependencyOfImport,
        "plan: Update found, Forget found",
        "the undo has not reverted manifest-space in east/prod",
    );
}

#[test]
fn saved_plan_records_object_twice() {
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
    script.assert_fails(
        SavedPlanRecordsObjectTwice,
        "plan: Delete space",
        "manifest-space in east/prod has got a second record",
    );
}

#[test]
fn undo_ignores_uncertain_create() {
    let mut script = Script::new(Terraform);
    script.add(Role, "app");
    script.apply_with(Trouble::FailWrite(1, Fault::CrashAfter));
    script.apply();
    script.step(Step::Undo(2, Conditions::default()));
    script.assert_fails(
        UndoIgnoresUncertainCreate,
        "plan: No changes",
        "the undo has not reverted role-app in east/prod",
    );
}

#[test]
fn target_overlooks_contents() {
    let mut script = Script::new(Kubernetes);
    let other = script.add_instance(Login::Ephemeral);
    let space = script.add(Manifest, "space");
    let map = script.add_inside(space, Manifest, "map");
    script.set(map, Setting::Instance(other));
    script.apply();
    script.set(space, Setting::Size(1));
    script.apply_target("space");
    script.assert_fails(
        TargetOverlooksContents,
        "plan --target space: DeleteThenCreate space",
        "the data of map is gone, but no plan showed its deletion",
    );
}

#[test]
fn undo_forgets_unannounced() {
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
    script.assert_fails(
        UndoForgetsUnannounced,
        "plan: Update found, Forget found, [undo.irreversible]",
        "the undo forgets space without showing it",
    );
}

#[test]
fn undo_takes_replacement_for_side_effect() {
    let mut script = Script::new(Terraform);
    let role = script.add(Role, "app");
    script.add_inside(role, Membership, "member");
    script.apply();
    script.set(role, Setting::Size(1));
    script.apply();
    script.undo();
    script.assert_fails(
        UndoTakesReplacementForSideEffect,
        "plan: No changes",
        "the undo has not reverted role-app in east/prod",
    );
}

#[test]
fn undo_misses_failed_update() {
    let mut script = Script::new(Terraform);
    let network = script.add(Network, "net");
    script.apply();
    script.set(network, Setting::Note(Note::Text(1)));
    script.apply_with(Trouble::FailUpdates);
    script.undo();
    script.assert_fails(
        UndoMissesFailedUpdate,
        "plan: No changes",
        "the undo has not reverted network-1 in east/prod",
    );
}

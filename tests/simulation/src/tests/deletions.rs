//! The deletions that a plan refuses as slips, each with a neighbour that passes.

use super::script::Script;
use crate::cloud::types::Type::*;
use crate::project::edits::{Edit, Setting};
use crate::project::{Id, address};
use crate::provider::schema::Profile::*;

/// Applies a protected database, makes an edit to it, and applies again.
fn edit_of_protected(edit: fn(Id) -> Edit) -> Script {
    let mut script = Script::new(Component);
    let database = script.add(Database, "db");
    script.set(database, Setting::PreventDestroy(true));
    script.apply();
    script.edit(edit(database));
    script.apply();
    script
}

#[test]
fn a_protected_resource_stays_if_its_loop_loses_the_key() {
    edit_of_protected(Edit::DropKey).assert_shows("plan: refused [plan.prevent_destroy");
}

#[test]
fn a_protected_resource_goes_with_its_declaration() {
    edit_of_protected(Edit::Remove).assert_shows("plan: Delete db");
}

#[test]
fn an_undo_does_not_delete_a_protected_resource_that_has_lost_its_key() {
    let mut script = Script::new(Terraform);
    let database = script.add_with(Database, "db", |new| new.prevent_destroy = true);
    script.apply();
    script.edit(Edit::DropKey(database));
    script.undo();
    let log = script.log();
    assert!(log.contains("plan.prevent_destroy"), "{log}");
}

/// Adds a database whose `$from` has no record, and removes another resource.
fn unmatched_move(removes_database: bool) -> Script {
    let mut script = Script::new(Component);
    let database = script.add(Database, "db");
    let alarm = script.add(Alarm, "alarm");
    script.apply();
    script.add_with(Database, "new", |new| new.from = vec![address("bd")]);
    script.edit(Edit::Remove(if removes_database {
        database
    } else {
        alarm
    }));
    script.apply();
    script
}

#[test]
fn a_move_without_a_record_stops_the_deletion_of_the_same_type() {
    unmatched_move(true).assert_shows("plan: refused [move.absent");
    unmatched_move(false).assert_lacks("move.absent");
}

/// Forgets an address that has never had a record, and removes a resource.
fn unmatched_forget(applies_in_between: bool) -> Script {
    let mut script = Script::new(Kubernetes);
    let removed = script.add(Manifest, "removed");
    script.apply();
    let never_applied = script.add(Manifest, "elsewhere");
    script.edit(Edit::Forget(never_applied));
    if applies_in_between {
        script.apply();
    }
    script.edit(Edit::Remove(removed));
    script.apply();
    script
}

#[test]
fn only_a_new_forgotten_address_without_a_record_stops_a_deletion() {
    unmatched_forget(false).assert_shows("plan: refused [plan.forget");
    unmatched_forget(true).assert_shows("plan: Delete removed");
}

//! Replacements that keep their object, resources that share one, and the contents of containers.

use super::script::Script;
use crate::cloud::types::Type::*;
use crate::project::edits::Setting;
use crate::project::{Link, Note};
use crate::provider::schema::Profile::*;

/// Replaces an entry that has `create_before_destroy`, and gives it the name `name`.
fn replacement(name: &str) -> Script {
    let mut script = Script::new(Terraform);
    let entry = script.add_with(Entry, "secret", |new| new.create_before_destroy = true);
    script.apply();
    script.set(entry, Setting::Size(1));
    script.set(entry, Setting::Name(name.to_owned()));
    script.apply();
    script
}

#[test]
fn a_replacement_that_keeps_its_name_destroys_first() {
    replacement("entry-secret").assert_shows("plan: DeleteThenCreate secret, [plan.same_identity]");
    replacement("entry-secret").assert_lacks("round 2");
    replacement("entry-other").assert_shows("plan: CreateThenDelete secret");
}

/// Adds a second resource, with the note `note`, for the object of an entry.
fn second_writer(note: Note) -> Script {
    let mut script = Script::new(Terraform);
    script.add_with(Entry, "first", |new| new.note = Note::Text(1));
    script.apply();
    script.add_with(Entry, "second", |new| {
        new.name = "entry-first".to_owned();
        new.shares_object = true;
        new.note = note;
    });
    script.apply();
    script
}

#[test]
fn a_second_writer_is_refused_unless_it_agrees() {
    second_writer(Note::Text(2)).assert_shows("plan: refused [plan.overwrite");
    second_writer(Note::Text(1)).assert_lacks("plan.overwrite");
}

/// Prepares the replacement of a mount with a secret that spells out the mount's name.
fn replaced_container() -> Script {
    let mut script = Script::new(Terraform);
    let mount = script.add(Database, "mount");
    script.apply();
    script.add_with(Entry, "secret", |new| {
        new.parent = Some((mount, Link::Literal))
    });
    script.apply();
    script.set(mount, Setting::Size(1));
    script
}

#[test]
fn contents_come_back_in_the_same_round() {
    let mut script = replaced_container();
    script.apply();
    let log = script.log();
    assert!(
        log.contains("plan: DeleteThenCreate mount, DeleteThenCreate secret")
            && !log.contains("round 2"),
        "{log}"
    );
}

#[test]
fn a_target_does_not_delete_the_contents_that_it_leaves_out() {
    let mut script = replaced_container();
    script.apply_target("mount");
    script.assert_shows("plan --target mount: refused [plan.contained");
}

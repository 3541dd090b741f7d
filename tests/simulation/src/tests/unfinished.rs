//! Work that an apply has left undone is done later, and nothing else is.

use super::script::Script;
use crate::cloud::types::Type::*;
use crate::history::{Conditions, Fault, Step, Trouble};
use crate::project::edits::Setting;
use crate::project::{Id, Note, Password};
use crate::provider::schema::Profile::{self, *};

/// Every way in which the first write of an apply can end badly.
fn troubles() -> impl Iterator<Item = Trouble> {
    let faults = Fault::ALL.map(|fault| Trouble::FailWrite(1, fault));
    faults.into_iter().chain((1..=10).map(Trouble::Kill))
}

fn with_hidden_password(profile: Profile) -> (Script, Id) {
    let mut script = Script::new(profile);
    let user = script.add_with(Network, "user", |new| new.password = Password::Hidden(1));
    script.apply();
    (script, user)
}

/// The invariants compare the cloud's password with the code once a plan has no changes.
#[test]
fn a_hidden_password_follows_a_revert() {
    for profile in [Component, Terraform] {
        for trouble in troubles() {
            let (mut script, user) = with_hidden_password(profile);
            script.set(user, Setting::Password(Password::Hidden(2)));
            script.apply_with(trouble);
            script.set(user, Setting::Password(Password::Hidden(1)));
            script.step(Step::RefreshOnly(Conditions::default()));
            script.step(Step::Converge);
            script.assert_lacks("delete ");
        }
    }
}

#[test]
fn a_hidden_password_that_a_failed_update_has_not_touched_is_not_sent() {
    let (mut script, user) = with_hidden_password(Terraform);
    script.set(user, Setting::Note(Note::Text(1)));
    script.apply_with(Trouble::FailWrite(1, Fault::Rejected));
    script.set(user, Setting::Note(Note::Text(0)));
    script.step(Step::Converge);
    let log = script.log();
    assert_eq!(log.matches("update network-1").count(), 1, "{log}");
}

/// A server whose trigger is about to change. The server is replaced only after that change.
fn with_changed_trigger() -> (Script, Id) {
    let mut script = Script::new(Terraform);
    let config = script.add(Network, "config");
    script.add_with(Network, "server", |new| {
        new.replace_triggered_by = Some(config);
        new.create_before_destroy = true;
    });
    script.apply();
    script.set(config, Setting::Note(Note::Text(1)));
    (script, config)
}

#[test]
fn a_triggered_replacement_outlasts_a_target_a_failure_and_a_kill() {
    let (mut script, _) = with_changed_trigger();
    script.apply_target("config");
    script.step(Step::Converge);
    script.assert_shows("delete network-2");

    for trouble in troubles() {
        let (mut script, _) = with_changed_trigger();
        script.apply_with(trouble);
        script.step(Step::Converge);
        script.assert_shows("delete network-2");
    }
}

#[test]
fn a_trigger_that_was_rejected_and_reverted_replaces_nothing() {
    let (mut script, config) = with_changed_trigger();
    script.apply_with(Trouble::FailWrite(1, Fault::Rejected));
    script.set(config, Setting::Note(Note::Text(0)));
    script.step(Step::Converge);
    script.assert_lacks("delete network-2");
}

//! Decides whether the Terraform state in the backend is the one to go on from.
//!
//! A later version always is. Anything else may lack objects that exist, which an apply would create a
//! second time.

use pravo_diag::Diagnostic;

use super::COMMAND;

/// What the user has asked for, where that settles a doubt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Intent {
    #[default]
    Ordinary,
    /// Go on from Terraform's state, even if it was restored or replaced.
    CatchUp,
    /// Write Terraform's state, even if its workspace was deleted.
    Write,
    CreateWorkspace,
}

/// How the backend's state relates to the one that pravo has last seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Found {
    /// It is the same or a later version, or pravo has not seen any.
    Later,
    /// It is an earlier version, or has been edited without a new serial.
    Restored {
        was: u64,
        is: u64,
    },
    OtherLineage {
        is_empty: bool,
        /// Whether it has all objects that pravo has recorded.
        is_complete: bool,
    },
    /// The workspace exists, and its state is gone.
    NoState,
    NoWorkspace,
    /// The workspace has been created again, and has no state yet.
    NewWorkspace,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Terraform's state wins.
    Follow,
    /// The records stay, and are written again.
    Rewrite,
    Refuse,
}

/// The default workspace cannot be deleted. `has_objects` is about pravo's records.
pub(super) fn decide(found: Found, intent: Intent, is_default: bool, has_objects: bool) -> Verdict {
    match (found, intent) {
        (
            Found::Later
            | Found::OtherLineage {
                is_complete: true, ..
            },
            _,
        ) => Verdict::Follow,
        (Found::OtherLineage { .. }, _) if !is_default => Verdict::Follow,
        // Terraform's `init` puts an empty state in the place of a lost one.
        (Found::NoState | Found::OtherLineage { is_empty: true, .. }, _) => Verdict::Rewrite,
        (Found::Restored { .. } | Found::OtherLineage { .. }, Intent::CatchUp) => Verdict::Follow,
        (Found::Restored { .. } | Found::OtherLineage { .. }, _) => Verdict::Refuse,
        (Found::NoWorkspace, Intent::Write) => Verdict::Rewrite,
        (Found::NoWorkspace, Intent::Ordinary | Intent::CatchUp) if has_objects => Verdict::Refuse,
        (Found::NoWorkspace | Found::NewWorkspace, _) => Verdict::Follow,
    }
}

/// The error for [`Verdict::Refuse`].
pub(super) fn refusal(found: Found, place: &str, workspace: &str) -> Diagnostic {
    const CATCH_UP: &str =
        "to go on from it, run init -migrate-state or pravo state import-tfstate";
    const COMPARE: &str =
        "Compare the two before you choose: an apply creates again whatever the chosen one lacks.";
    match found {
        Found::Restored { was, is } => {
            Diagnostic::error("tfstate.advanced", format!("the Terraform state {place} has been restored or edited"))
                .with_detail(format!("It has serial {is}, and is no successor of serial {was}, which pravo has last seen. {COMPARE}"))
                .with_help(format!(
                    "{CATCH_UP}\nto overwrite it with pravo's records, run pravo {COMMAND} --off, and then pravo {COMMAND}"
                ))
        }
        Found::OtherLineage { .. } => {
            Diagnostic::error("tfstate.lineage", format!("the Terraform state {place} has been replaced by one with another lineage"))
                .with_detail(format!("It lacks objects that pravo has recorded. {COMPARE}"))
                .with_help(format!("if that was a mistake, restore the earlier state\n{CATCH_UP}"))
        }
        _ => Diagnostic::error("tfstate.absent", format!("the workspace {workspace:?} has been deleted: there is no Terraform state at {place}"))
            .with_help(format!(
                "select another workspace, or start afresh with workspace new {workspace}\nif its state was lost, \
                 restore that, or write it from pravo's records with pravo {COMMAND}"
            )),
    }
}

/// The warning for [`Verdict::Rewrite`].
pub(super) fn loss(place: &str) -> Diagnostic {
    Diagnostic::warning("tfstate.absent", format!("the Terraform state {place} is missing or empty, so pravo goes on from its own records"))
        .with_help("restore it if Terraform has applied since pravo last did; otherwise the next apply writes it again")
}

/// The error for a plan that may change recorded objects after [`Verdict::Rewrite`]. A state that has been
/// moved looks the same as a lost one.
pub(super) fn doubtful_ownership(place: &str, store: &str) -> Diagnostic {
    Diagnostic::error("tfstate.absent", format!("the Terraform state {place} is missing or empty, and this plan may change the objects that it had"))
        .with_detail("If that state has been moved, they now belong to another project.")
        .with_help(format!(
            "if it was lost, restore it, or write it from pravo's records with pravo {COMMAND}\n\
             if it was moved, delete pravo's store {store} and the directory .pravo to start afresh"
        ))
}

#[cfg(test)]
mod tests {
    use super::Verdict::{Follow, Refuse, Rewrite};
    use super::*;

    #[test]
    fn recorded_objects_are_given_up_only_for_a_later_state_or_on_request() {
        let other = |is_empty, is_complete| Found::OtherLineage {
            is_empty,
            is_complete,
        };
        let intents = [Intent::Ordinary, Intent::CatchUp, Intent::Write];
        for (found, is_default, expected) in [
            (Found::Later, true, [Follow; 3]),
            (
                Found::Restored { was: 2, is: 1 },
                false,
                [Refuse, Follow, Refuse],
            ),
            (other(false, true), true, [Follow; 3]),
            (other(false, false), true, [Refuse, Follow, Refuse]),
            (other(true, false), true, [Rewrite; 3]),
            (other(true, false), false, [Follow; 3]),
            (Found::NoState, true, [Rewrite; 3]),
            (Found::NoWorkspace, false, [Refuse, Refuse, Rewrite]),
            (Found::NewWorkspace, false, [Follow; 3]),
        ] {
            assert_eq!(
                intents.map(|intent| decide(found, intent, is_default, true)),
                expected,
                "{found:?}"
            );
        }
        assert_eq!(
            decide(Found::NoWorkspace, Intent::CreateWorkspace, false, true),
            Follow
        );
        assert_eq!(
            decide(Found::NoWorkspace, Intent::Ordinary, false, false),
            Follow
        );
    }
}

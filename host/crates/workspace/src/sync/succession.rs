//! Decides whether the Terraform state in the backend is the one to go on from.
//!
//! A later version always is. Anything else may lack objects that exist, which an apply would
//! create a second time. A missing state may have been lost, or moved, or left out of a copy of the
//! project, and only the user knows whether its objects still belong here.

use pravo_diag::{Diagnostic, Flag, Message, Subcommand, codes, message};
use pravo_tfstate::Backend;

use crate::loader::backend::workspace_states::WorkspaceNames;
use crate::parameters::workspaces;

pub(super) const ABSENT: &str = codes::TFSTATE_ABSENT;

/// What the user has asked for, where that settles a doubt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum SyncIntent {
    #[default]
    Ordinary,
    /// Go on from Terraform's state, even if it was restored or replaced.
    CatchUp,
    /// Write Terraform's state, even if it is missing.
    Write,
    /// Give up the records of a missing state.
    StartAfresh,
}

/// How the backend's state relates to the one that pravo has last seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Succession {
    /// It is the same or a later version, or has all recorded objects, or pravo has not seen any.
    Later,
    /// It is an earlier version, or has been edited without a new serial.
    Restored {
        was: u64,
        is: u64,
    },
    /// It has another lineage and other objects.
    Unrelated,
    /// There is none, and pravo has not seen any.
    NeverWritten,
    NoState,
    NoWorkspace,
    /// Terraform has put an empty state there, as it does for a lost one and for a new workspace.
    Empty,
}

/// What pravo's store would lose with its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StoreContents {
    NoObjects,
    Objects,
    UnwrittenResults,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SuccessionVerdict {
    /// Terraform's state wins.
    Follow,
    FollowAndWarn,
    /// The records stay, and are written again.
    Rewrite,
    Refuse,
}

/// Decides what to do with the state that was `found`. `is_recreated` says that the workspace has
/// evidently been deleted and created again, which gives it another lineage.
pub(super) fn decide(
    found: Succession,
    intent: SyncIntent,
    is_recreated: bool,
    stored: StoreContents,
) -> SuccessionVerdict {
    use Succession::{Empty, Later, NeverWritten, NoState, NoWorkspace, Restored, Unrelated};
    match (found, intent, stored) {
        (Later, ..) => SuccessionVerdict::Follow,
        (NeverWritten, ..) | (NoState | NoWorkspace | Empty, SyncIntent::Write, _) => {
            SuccessionVerdict::Rewrite
        }
        (NoState | NoWorkspace | Empty, _, StoreContents::NoObjects)
        | (NoState | NoWorkspace | Empty, SyncIntent::StartAfresh, StoreContents::Objects) => {
            SuccessionVerdict::Follow
        }
        (Unrelated | Empty, ..) if is_recreated => SuccessionVerdict::FollowAndWarn,
        (Restored { .. } | Unrelated, SyncIntent::CatchUp, _) => SuccessionVerdict::Follow,
        _ => SuccessionVerdict::Refuse,
    }
}

/// The error for [`SuccessionVerdict::Refuse`].
pub(super) fn refusal(
    found: Succession,
    stored: StoreContents,
    place: &str,
    workspace: &str,
) -> Diagnostic {
    const COMPARE: &str =
        "Compare the two before you choose: an apply creates again whatever the chosen one lacks.";
    let catch_up = message!(
        "to go on from it, run init -migrate-state or {}",
        Subcommand::StateImportTfstate
    );
    let absent = |summary: String, command: Message| {
        let afresh = if stored == StoreContents::UnwrittenResults {
            message!(
                "{} cannot start afresh before that, because the records have results that were \
                 never written",
                command
            )
        } else {
            message!("to start afresh, run {}", command)
        };
        Diagnostic::error(ABSENT, summary)
            .with_detail(
                "pravo has records of its objects. After a move or a copy, they belong to \
                          another root.",
            )
            .with_help(message!(
                "if the state was lost, restore it, or write it from those records with {}\n{}",
                Subcommand::StateSyncTfstate,
                afresh
            ))
    };
    match found {
        Succession::Restored { was, is } => Diagnostic::error(
            "tfstate.advanced",
            format!("the Terraform state {place} has been restored or edited"),
        )
        .with_detail(format!(
            "It has serial {is}, and is no successor of serial {was}, which pravo has last \
                     seen. {COMPARE}"
        ))
        .with_help(message!(
            "{}\nto overwrite it with pravo's records, run {}, and then {}",
            catch_up,
            Subcommand::StateSyncTfstate.with_flag(Flag::Off),
            Subcommand::StateSyncTfstate
        )),
        Succession::Unrelated => Diagnostic::error(
            "tfstate.lineage",
            format!("the Terraform state {place} has been replaced by one with another lineage"),
        )
        .with_detail(format!(
            "It lacks objects that pravo has recorded. {COMPARE}"
        ))
        .with_help(message!(
            "if that was a mistake, restore the earlier state\n{}",
            catch_up
        )),
        Succession::NoWorkspace => absent(
            format!(
                "the workspace {workspace:?} has been deleted: there is no Terraform state at \
                 {place}"
            ),
            Message::verbatim(format!("workspace new {workspace}")),
        ),
        _ => absent(
            format!("the Terraform state {place} is missing or empty"),
            workspaces::advised_in(workspace, Subcommand::StateCreate).into(),
        ),
    }
}

/// The error for a state that is bound to the backend of another project with the same key. That
/// project's Terraform state is no successor of this one's, whatever objects the two have.
pub(super) fn other_project(state: &str, bound: &Backend) -> Diagnostic {
    let summary = format!(
        "the state {state} belongs to the project whose workspaces are in {:?}",
        bound.workspace_folder().unwrap_or_default()
    );
    Diagnostic::error("tfstate.other_backend", summary)
        .with_detail("Each project would destroy the objects of the other.")
        .with_help(
            "if $settings.state names that place, remove the setting; the next command then gives \
             this project a state of its own",
        )
}

/// The warning for [`SuccessionVerdict::FollowAndWarn`].
pub(super) fn warning(place: &str) -> Diagnostic {
    Diagnostic::warning("tfstate.lineage", format!("the Terraform state {place} has been replaced, and lacks objects that pravo has recorded"))
        .with_help("unless the workspace was deleted and created again, restore the earlier state before you apply")
}

/// The warning for a state that is followed only because the history is local.
pub(super) fn local_history_warning(place: &str) -> Diagnostic {
    let summary = format!(
        "the Terraform state {place} has been restored, replaced or deleted since this checkout \
         last used it"
    );
    Diagnostic::warning("tfstate.lineage", summary).with_help(
        "pravo goes on from it, as Terraform would; if that was a mistake, restore the state before \
         you apply",
    )
}

#[cfg(test)]
mod tests {
    use super::StoreContents::{NoObjects, Objects, UnwrittenResults};
    use super::SuccessionVerdict::{Follow, FollowAndWarn as Warn, Refuse, Rewrite};
    use super::SyncIntent::{CatchUp, Ordinary, StartAfresh, Write};
    use super::*;

    #[test]
    fn recorded_objects_are_given_up_only_for_a_later_state_or_on_request() {
        let restored = Succession::Restored { was: 2, is: 1 };
        let missing = [Refuse, Refuse, Rewrite, Follow];
        let replaced = [Refuse, Follow, Refuse, Refuse];
        let kept = [Refuse, Refuse, Rewrite, Refuse];
        let dropped = [Follow, Follow, Rewrite, Follow];
        for (found, is_recreated, stored, expected) in [
            (Succession::Later, false, Objects, [Follow; 4]),
            (restored, true, Objects, replaced),
            (Succession::Unrelated, false, Objects, replaced),
            (Succession::Unrelated, true, Objects, [Warn; 4]),
            (
                Succession::NeverWritten,
                false,
                UnwrittenResults,
                [Rewrite; 4],
            ),
            (Succession::Empty, false, Objects, missing),
            (
                Succession::Empty,
                true,
                Objects,
                [Warn, Warn, Rewrite, Follow],
            ),
            (Succession::NoState, false, Objects, missing),
            (Succession::NoState, false, UnwrittenResults, kept),
            (Succession::NoWorkspace, true, Objects, missing),
            (Succession::NoWorkspace, true, NoObjects, dropped),
        ] {
            let verdicts = [Ordinary, CatchUp, Write, StartAfresh]
                .map(|intent| decide(found, intent, is_recreated, stored));
            assert_eq!(verdicts, expected, "{found:?}");
        }
    }
}

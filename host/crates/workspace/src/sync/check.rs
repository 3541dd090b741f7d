//! Refuses the plans that Terraform's state could not follow, and warns if that is in use or out of
//! date.

use std::collections::HashSet;

use pravo_diag::{Diagnostic, Flag, Message, Subcommand, message};
use pravo_engine::Plan;
use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::state::StateView;
use pravo_specification::Root;
use pravo_state::State;
use pravo_tfstate::Spelling;
use pravo_tfstate::document::TfstateDocument;
use pravo_tfstate::entries::unsettled;

use super::{CODE, SyncSetting, Syncer, refusal};
use crate::Error;
use crate::base::blocking::blocking;
use crate::base::values::some_of;
use crate::loader::project::is_plain_project;

/// The last way out of a refusal: to stop syncing.
fn how_to_turn_off() -> Message {
    message!(
        "turn this off with {}",
        Subcommand::StateSyncTfstate.with_flag(Flag::Off)
    )
}

impl Syncer {
    /// Refuses a plan that Terraform's state could not follow. Otherwise returns warnings, for
    /// example if that state is locked or lacks earlier changes.
    ///
    /// This uses Terraform's state as the last view has read it. A plan is refused if pravo's state
    /// is encrypted, if a resource would have no block in a `.tf` file, or if the plan destroys an
    /// object that its entry may protect. Terraform's lock is queried only if nobody holds pravo's,
    /// because a run of pravo holds both.
    pub(crate) fn check_plan(
        &self,
        root: &Root,
        state: &State,
        view: &dyn StateView,
        plan: &Plan,
    ) -> Result<Vec<Diagnostic>, Error> {
        self.require_unencrypted()?;
        require_blocks(root, view, plan)?;
        let reading = self.reading();
        require_unprotected(reading.text.as_deref(), plan)?;

        let mut warnings: Vec<_> = reading.warning.into_iter().collect();
        let lacks_changes = self.lacks_changes(view)?;
        // Without a position, this run holds the locks.
        if reading.position.is_none() {
            return Ok(warnings);
        }
        let Some(backend) = reading.backend else {
            return Ok(warnings);
        };
        let source = self.source(&backend)?;
        if !lacks_changes && plan.is_empty() {
            return Ok(warnings);
        }

        // A run that holds pravo's lock holds Terraform's too, and is going to write that state.
        let status = state.lock_status()?;
        if lacks_changes && status.as_ref().is_none_or(|status| status.lapsed) {
            let warning = Diagnostic::warning(
                CODE,
                "Terraform's state lacks the changes of an earlier run",
            );
            warnings.push(warning.with_help(message!(
                "the next apply writes it, and so does {}",
                Subcommand::StateSyncTfstate
            )));
        } else if status.is_none()
            && let Ok(Some(holder)) = blocking(|| source.lock_holder())
        {
            let summary = format!(
                "the Terraform state {} is locked by {holder}",
                source.place()
            );
            warnings.push(
                Diagnostic::warning("tfstate.locked", summary)
                    .with_help("this plan may repeat what that run is changing"),
            );
        }
        Ok(warnings)
    }

    /// Whether the next run that takes the locks has results of an earlier run to write. A run that
    /// holds the locks has already tried that.
    pub(crate) fn awaits_write(&self, view: &dyn StateView) -> Result<bool, Error> {
        Ok(self.reading().position.is_some() && self.lacks_changes(view)?)
    }

    /// Whether there are records that have not been written to Terraform's state.
    pub(crate) fn lacks_changes(&self, view: &dyn StateView) -> Result<bool, Error> {
        SyncSetting::read(view)?.map_or(Ok(false), |setting| setting.has_unwritten(view))
    }

    /// Fails if `$settings.state` encrypts pravo's state, and Terraform's would hold the same
    /// secrets in plain text.
    pub(crate) fn require_unencrypted(&self) -> Result<(), Error> {
        if self.settings.keys.is_empty() || self.loader.encryption()?.own_state.encrypts() {
            return Ok(());
        }
        let why = "$settings.state has encryption, and Terraform's state would hold the same secrets in \
                   plain text";
        Err(refusal(
            why,
            message!(
                "remove the encryption with {}, or {}",
                Subcommand::StateRekey.with_flag(Flag::Decrypt),
                how_to_turn_off()
            ),
        ))
    }
}

/// Fails if the plan destroys an object whose entry in Terraform's state `text` has `skip_destroy`,
/// or a field that pravo does not know. A record cannot hold such fields, so the engine has not
/// seen them.
fn require_unprotected(text: Option<&str>, plan: &Plan) -> Result<(), Error> {
    let changes = plan
        .document
        .changes
        .iter()
        .filter(|change| change.kind == Kind::Resource);
    let destroyed: Vec<_> = changes
        .filter(|change| {
            change.action.is_replace()
                || matches!(change.action, Action::Delete | Action::DeleteDeposed)
        })
        .collect();
    if destroyed.is_empty() {
        return Ok(());
    }
    let Some(Ok(document)) = text.map(TfstateDocument::parse) else {
        return Ok(());
    };
    let mut entries = destroyed.iter().filter_map(|change| {
        document
            .entries
            .get(change.previous.as_ref().unwrap_or(&change.address))
    });
    let Some((field, name)) = entries.find_map(|entry| Some((entry.protection()?, entry.name())))
    else {
        return Ok(());
    };
    let summary = format!(
        "the plan destroys {name}, whose field {field:?} in Terraform's state may forbid that"
    );
    Err(Error::of(
        Diagnostic::error("tfstate.kept", summary).with_help(message!(
            "apply this change with the program that wrote the field, or keep the object with {}",
            Subcommand::StateRm.with_quoted(name)
        )),
    ))
}

/// Fails if the plan would leave a resource in the state that no `.tf` file declares, because
/// Terraform would destroy it.
///
/// The resources that the plan creates, moves or imports are always checked. The existing records
/// are checked only by a plan of the whole root, and only if the root is not a plain Terraform
/// project.
fn require_blocks(root: &Root, view: &dyn StateView, plan: &Plan) -> Result<(), Error> {
    let Some(tree) = root.project() else {
        return Err(refusal(
            "this root has no .tf files in use",
            how_to_turn_off(),
        ));
    };
    let spelling = Spelling::new(tree.clone(), view)?;
    let in_cue = plan.document.changes.iter().find(|change| {
        let is_arriving =
            change.action == Action::Create || change.previous.is_some() || change.import.is_some();
        change.kind == Kind::Resource
            && is_arriving
            && change.action != Action::Delete
            && !spelling.is_declared(&change.address, change.kind, &change.type_name)
    });
    let in_cue = match in_cue {
        Some(change) => Some(change.address.clone()),
        None if plan.is_partial() || is_plain_project(root) => None,
        None => kept_without_block(view, plan, &spelling)?,
    };
    if let Some(address) = in_cue {
        return Err(refusal(
            &format!("{address} is declared in CUE, so Terraform would destroy it"),
            message!("declare it in a .tf file, or {}", how_to_turn_off()),
        ));
    }
    Ok(())
}

/// Finds a record that a plan of the whole root keeps although no `.tf` file declares it, which
/// means that CUE does. A plan with blocked addresses proves nothing, and gives `None`.
fn kept_without_block(
    view: &dyn StateView,
    plan: &Plan,
    spelling: &Spelling,
) -> Result<Option<Address>, Error> {
    let changes = plan.document.changes.iter();
    let leaving = changes.flat_map(|change| {
        let is_removed = matches!(change.action, Action::Delete | Action::Forget);
        change
            .previous
            .iter()
            .chain(is_removed.then_some(&change.address))
    });
    let leaving: HashSet<&Address> = leaving
        .chain(plan.postponed())
        .chain(plan.dropped_records())
        .collect();
    let mut heads = view.heads()?.into_iter();
    let kept = heads.find(|(address, head)| {
        head.kind == Kind::Resource
            && !leaving.contains(address)
            && spelling.of_declared(address).is_none()
    });
    if !plan.blocked.is_empty() {
        return Ok(None);
    }
    Ok(kept.map(|(address, _)| address))
}

/// A warning about the changes whose outcome is not known, which Terraform's state cannot express.
pub(super) fn unsettled_warning(view: &dyn StateView) -> Result<Option<Diagnostic>, Error> {
    let addresses = unsettled(view)?;
    Ok((!addresses.is_empty()).then(|| {
        let summary = format!(
            "Terraform's state cannot show that the last change to {} may have taken effect",
            some_of(&addresses, 10)
        );
        Diagnostic::warning("tfstate.uncertain", summary)
            .with_detail(
                "Nothing locks Terraform out now. If such a change was a create, Terraform may \
                 create the object a second time.",
            )
            .with_help(
                "before anybody applies with Terraform, make a plan with pravo, which shows how \
                 to settle it",
            )
    }))
}

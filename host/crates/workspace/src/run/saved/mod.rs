//! Writing and reading saved plans.

mod carried_state;
pub(crate) mod codec;
mod sealing;
mod tags;

use std::io::Read as _;
use std::path::Path;

use pravo_diag::{Diagnostic, Flag, Message, message};
use pravo_engine::{Plan, SealedPlanFile};
use pravo_specification::load::has_package_file_name;
use pravo_state::{Keys, PlanKey};
use pravo_terraform::tree::is_source_name;

use self::sealing::unseal_plan;
use crate::base::advice::save_new_plan;
use crate::loader::context::RootContext;
use crate::loader::gitignore::{RulePlacement, keep_out_of_git_with};
use crate::root::stages::advice_for_stage_name;
use crate::sync::Syncer;
use crate::{CheckedPlan, Error, Loader, Workspace};

const MAX_BYTES: u64 = 2 << 30;

/// What to tell a user who passes a source file to a command that works on the whole root.
pub fn advice_for_source_file(argument: &Path) -> Option<&'static str> {
    matches!(argument.extension()?.to_str()?, "cue" | "tf").then_some(
        "pravo reads all files of a directory: omit the file, or choose the directory with -C DIR",
    )
}

/// How much of a sealed plan to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlanParts {
    /// What is shown, without the sensitive values. That needs no state, and cannot be applied.
    Public,
    /// Everything, which needs the plan's state.
    All,
}

/// Reads a saved plan in order to apply it.
pub fn read_plan(loader: &Loader, file: &Path) -> Result<Plan, Error> {
    read_plan_parts(loader, file, PlanParts::All)
}

/// Reads a saved plan, or only its public part if it is sealed.
///
/// # Errors
/// If the file is no plan, or its key is needed and not available.
pub fn read_plan_parts(loader: &Loader, file: &Path, parts: PlanParts) -> Result<Plan, Error> {
    decode_plan(loader, read_plan_file(loader, file)?, file, parts)
}

pub(crate) fn read_plan_file(loader: &Loader, file: &Path) -> Result<Vec<u8>, Error> {
    pravo_files::read_bytes(&loader.resolve(file), MAX_BYTES).map_err(|error| {
        let mut error = Error::file("read the plan", file, &error);
        if let Some(first) = error.diagnostics.first_mut()
            && let Some(advice) = advice_for_stage_name(loader, &file.to_string_lossy())
        {
            first.help = advice.into();
        }
        error
    })
}

/// Decodes the plan of this root, which was read from `file`. An encrypted plan is decrypted
/// with the root's keys, because a plan file must not be able to specify a key command to run.
pub(crate) fn decode_plan(
    loader: &Loader,
    mut bytes: Vec<u8>,
    file: &Path,
    parts: PlanParts,
) -> Result<Plan, Error> {
    // The variables with which the plan has selected its backend are inside the plan.
    let loader = &loader.clone().ignoring_backend_variables();
    if Keys::is_encrypted(&bytes) {
        bytes = decrypt_plan(loader, bytes, file)?;
    } else if parts == PlanParts::All && loader.encryption()?.refuses_plain_plans {
        let summary = format!(
            "the plan {} is not encrypted, which the `encryption` block does not allow",
            file.display()
        );
        let error = Diagnostic::error("plan.file", summary);
        return Err(Error::of(error.with_help(save_new_plan())));
    }
    let unreadable = |error| {
        let help = advice_for_source_file(file).map_or_else(save_new_plan, Message::from);
        let summary = format!("{}: {error}", file.display());
        Error::of(Diagnostic::error("plan.file", summary).with_help(help))
    };

    let Some(sealed) = SealedPlanFile::parse(&bytes).map_err(unreadable)? else {
        return Plan::decode(&bytes).map_err(unreadable);
    };
    let public = Plan::decode(sealed.public).map_err(unreadable)?;
    match parts {
        PlanParts::Public => Ok(public),
        PlanParts::All => {
            Plan::decode(&unseal_plan(loader, sealed, &public, file)?).map_err(unreadable)
        }
    }
}

/// Decrypts a plan with the passphrases of OpenTofu's `plan` block, or else with the state's keys.
fn decrypt_plan(loader: &Loader, bytes: Vec<u8>, file: &Path) -> Result<Vec<u8>, Error> {
    let what = format!("the plan {}", file.display());
    let with_state_keys = |bytes| Ok(loader.open_state()?.store().keys().decrypt(bytes, &what)?);
    let encryption = loader.encryption()?;
    let Some(passphrases) = &encryption.plan else {
        return with_state_keys(bytes);
    };
    match Keys::of_opentofu(passphrases).decrypt(bytes.clone(), &what) {
        Err(_) if passphrases.current.is_none() => with_state_keys(bytes),
        decrypted => Ok(decrypted?),
    }
}

impl Workspace {
    /// Fails if a plan would be saved in plain text, and that is forbidden.
    pub fn allow_saving(&self) -> Result<(), Error> {
        Ok(self.store.allow_writing()?)
    }

    /// Writes a plan file atomically. It gets mode 0600, because it may hold sensitive values.
    pub fn save_plan(&self, plan: &CheckedPlan, file: &Path) -> Result<(), Error> {
        write_plan_file(&self.loader, file, &self.encode_plan(plan)?)
    }

    /// Encodes a plan for a file. It is encrypted as a whole if the state is or OpenTofu's would be,
    /// and is otherwise sealed if the state has a key for that. Only an encrypted file gets no rule that keeps it
    /// out of Git.
    pub(crate) fn encode_plan(&self, plan: &CheckedPlan) -> Result<EncodedPlan, Error> {
        self.allow_saving()?;
        // The plan has just read the state.
        let _reused = self.store.reuse_last_read();
        let view = self.view()?;
        let mut plan = plan
            .plan
            .without_secrets(self.providers(), &*view)
            .map_err(Error::of)?;
        plan.set_commit(self.commit());
        plan.set_activity(self.activity_of_plan());
        plan.set_provider_changes(self.provider_changes(&*view)?);
        // A plan of an empty state is valid whichever key that state gets.
        let is_empty = view.last_transaction()?.is_none();
        let state_key = view.key();
        drop(view);
        carried_state::attach(&mut plan, &self.store)?;

        let encryption = self.loader.encryption()?;
        let plan_keys = encryption.plan.as_ref().map(Keys::of_opentofu);
        let plan_keys = plan_keys.filter(|keys| !keys.is_empty());
        let keys = plan_keys.as_ref().unwrap_or(self.store.keys());
        if !keys.is_empty() {
            return Ok(EncodedPlan {
                bytes: keys.encrypt(into_bytes(plan)?)?,
                git_rule: None,
            });
        }

        let git_rule = Some(RulePlacement::for_plan(&plan));
        let key = if is_empty {
            None
        } else if Syncer::active(&self.store).is_some() {
            // The view may have its transactions from Terraform's state alone.
            carried_state::plan_key(&self.store)?
        } else {
            Some(PlanKey::of_state(&state_key))
        };
        let bytes = match key {
            Some(key) => self.seal_plan(plan, &key)?,
            None => self.encode_unsealed(plan)?,
        };
        Ok(EncodedPlan { bytes, git_rule })
    }

    /// Encodes a plan in plain text, and says so. The tags that may be part of a secret with a
    /// sensitive rule are left out, and the user has to pass them again for the apply.
    fn encode_unsealed(&self, mut plan: Plan) -> Result<Vec<u8>, Error> {
        let withheld = plan.withhold_tags();
        self.refuse_unsealed_secrets(&plan)?;

        let reporter = &self.loader.services.reporter;
        reporter.note(
            "\nNote: this plan is not sealed, so its file may reveal secrets. The state has no key \
             yet; the next apply adds one.",
        );
        for tag in withheld {
            let what = codec::describe(&tag);
            reporter.note(&format!(
                "\nNote: the value of {what} may be part of a secret, so it is not saved; pass it \
                 again when you apply."
            ));
        }
        into_bytes(plan)
    }
}

fn into_bytes(plan: Plan) -> Result<Vec<u8>, Error> {
    plan.into_bytes()
        .map_err(|error| Error::message("plan.file", error.to_string()))
}

/// The contents of a plan file.
pub(crate) struct EncodedPlan {
    pub(crate) bytes: Vec<u8>,
    /// Where the rule that keeps the file out of Git is written. `None` if it is encrypted.
    pub(crate) git_rule: Option<RulePlacement>,
}

pub(crate) fn write_plan_file(
    loader: &Loader,
    file: &Path,
    plan: &EncodedPlan,
) -> Result<(), Error> {
    pravo_files::replace_private(&loader.resolve(file), &plan.bytes)
        .map_err(|error| Error::file("write the plan", file, &error))?;
    if let Some(rules) = plan.git_rule {
        keep_out_of_git_with(loader, file, rules);
    }
    Ok(())
}

/// The first bytes of a file, which tell its format. They are empty if it cannot be opened.
pub(crate) fn start_of_file(context: &RootContext, file: &Path) -> Result<Vec<u8>, Error> {
    let mut start = Vec::new();
    if let Ok(existing) = std::fs::File::open(context.resolve(file)) {
        existing
            .take(64)
            .read_to_end(&mut start)
            .map_err(|error| Error::file("read", file, &error))?;
    }
    Ok(start)
}

fn is_source_of_root(context: &RootContext, file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let real = |directory: &Path| directory.canonicalize().ok();
    (has_package_file_name(file) || is_source_name(&name))
        && file.parent().and_then(real) == real(context.directory())
}

/// Refuses to add a source file or to overwrite anything but a plan, because the state and the
/// specification are usually in the same directory.
pub fn check_plan_destination(loader: &Loader, file: &Path) -> Result<(), Error> {
    let path = loader.resolve(file);
    if is_source_of_root(&loader.context, &path)
        && !path.metadata().is_ok_and(|found| found.len() > 0)
    {
        let summary = format!(
            "a plan cannot be saved as {}, because it would be read as part of the root",
            file.display()
        );
        return Err(Error::of(
            Diagnostic::error("plan.file", summary).with_help(message!(
                "name another file after {}, such as plan.bin",
                Flag::Out
            )),
        ));
    }
    let start = start_of_file(&loader.context, file)?;
    // A plan of Terraform's is a zip archive, and this is the name of its first entry.
    let is_terraforms = start.starts_with(b"PK\x03\x04") && start.get(30..36) == Some(b"tfplan");
    if start.is_empty() || is_terraforms || Plan::is_file(&start) || Keys::is_encrypted(&start) {
        return Ok(());
    }
    let diagnostic = Diagnostic::error(
        "plan.file",
        format!(
            "{} already exists and is not a plan, so it will not be overwritten",
            file.display()
        ),
    );
    Err(Error::of(diagnostic.with_help(message!(
        "name another file after {}",
        Flag::Out
    ))))
}

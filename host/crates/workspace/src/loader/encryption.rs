//! OpenTofu's `encryption` block and `TF_ENCRYPTION`, which encrypt Terraform's state, pravo's own
//! and saved plans.
//!
//! Terraform ignores the variable, and so does a project that follows Terraform.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_diag::message;
use pravo_model::state::{AnnotationKey, StateError, StateErrorKind, StateStore};
use pravo_specification::Root;
use pravo_state::Passphrases;
use pravo_terraform::dialect::{LOCK_FILE, is_opentofus_lock};
use pravo_terraform::encryption::{Encryption, Method, VARIABLE};
use pravo_terraform::hcl::limits::SOURCE_BYTES;
use pravo_terraform::memory::Remembered;
use pravo_terraform::peer::Program;
use pravo_terraform::tree::{Options, is_project};
use pravo_tfstate::StateCipher;

use super::backend::init_file::backend_block;
use crate::{Error, Loader};

/// How a project's files are encrypted. The default encrypts nothing.
#[derive(Default)]
pub(crate) struct ProjectEncryption {
    /// For the project's own Terraform state.
    pub(crate) own_state: Arc<StateCipher>,
    /// For the states of other roots.
    pub(crate) other_states: Arc<StateCipher>,
    /// For pravo's state. `None` without a `state` block.
    pub(crate) store: Option<Passphrases>,
    /// For saved plans. `None` without a `plan` block.
    pub(crate) plan: Option<Passphrases>,
    /// Whether the `plan` block has no method that reads a plan in plain text.
    pub(crate) refuses_plain_plans: bool,
}

/// The encryption of each root that a run has opened, so that no key is derived twice.
#[derive(Clone, Default)]
pub(crate) struct KnownEncryptions(Arc<Mutex<HashMap<PathBuf, Arc<ProjectEncryption>>>>);

impl KnownEncryptions {
    fn by_directory(&self) -> MutexGuard<'_, HashMap<PathBuf, Arc<ProjectEncryption>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl From<Encryption> for ProjectEncryption {
    fn from(encryption: Encryption) -> Self {
        let Encryption {
            state,
            plan,
            remote_states: mut other_states,
        } = encryption;
        // A state names the key provider that it needs, so no method is tied to one data source.
        if !other_states.is_empty() {
            other_states.push(Method::Unencrypted);
        }
        Self {
            store: passphrases(&state),
            plan: passphrases(&plan),
            refuses_plain_plans: !plan.is_empty()
                && plan.iter().all(|method| method.passphrase().is_some()),
            own_state: Arc::new(StateCipher::new(state)),
            other_states: Arc::new(StateCipher::new(other_states)),
        }
    }
}

fn passphrases(methods: &[Method]) -> Option<Passphrases> {
    let (first, fallbacks) = methods.split_first()?;
    let passphrase = |method: &Method| method.passphrase().map(str::to_owned);
    Some(Passphrases {
        current: passphrase(first),
        fallbacks: fallbacks.iter().filter_map(passphrase).collect(),
    })
}

impl Loader {
    /// How the root's states and plans are encrypted.
    ///
    /// # Errors
    /// If the `encryption` block cannot be evaluated, for example because its passphrase is not set.
    pub(crate) fn encryption(&self) -> Result<Arc<ProjectEncryption>, Error> {
        if self.purpose.is_stateless() || self.purpose.is_test() {
            return Ok(Arc::default());
        }
        if let Some(known) = self.encryptions.by_directory().get(self.directory()) {
            return Ok(known.clone());
        }
        if !is_project(self.directory()) {
            return Ok(Arc::default());
        }

        let reader = self.with_stage_file().in_workspace(None)?.reader()?;
        let reader = reader.with_tree_options(Options::for_reading_state);
        let encryption = match reader.encryption(obeyed_variable(self)) {
            Ok(encryption) => Arc::new(ProjectEncryption::from(encryption)),
            // The state of a project with a syntax error can still be repaired, unless it is
            // encrypted, in which case it cannot be opened.
            Err(_) if obeyed_variable(self).is_none() && backend_block(self).is_err() => {
                return Ok(Arc::default());
            }
            Err(rejected) => return Err(rejected.into()),
        };
        let mut known = self.encryptions.by_directory();
        known.insert(self.directory().to_owned(), encryption.clone());
        Ok(encryption)
    }

    /// Notes that a root which has just been parsed has no encryption, if that is so. Its files then
    /// need not be read again to find out.
    pub(super) fn note_encryption_of(&self, root: &Root) {
        let has_block = root
            .project()
            .is_none_or(|tree| tree.module.has_encryption());
        if !has_block && variable(self).is_none() && !self.purpose.is_test() {
            let mut known = self.encryptions.by_directory();
            known.entry(self.directory().to_owned()).or_default();
        }
    }
}

/// The value of `TF_ENCRYPTION`, unless it is blank.
fn variable(loader: &Loader) -> Option<&str> {
    let text = loader.environment().text(VARIABLE)?;
    (!text.trim().is_empty()).then_some(text)
}

fn obeyed_variable(loader: &Loader) -> Option<&str> {
    let text = variable(loader)?;
    may_follow_opentofu(loader).then_some(text)
}

/// Fails if `TF_ENCRYPTION` is ignored because the checkout points to Terraform, although `state`
/// shows that the project follows OpenTofu.
pub(super) fn allow_plain_text(loader: &Loader, state: &dyn StateStore) -> Result<(), StateError> {
    if variable(loader).is_none() || obeyed_variable(loader).is_some() || !is_from_opentofu(state) {
        return Ok(());
    }
    Err(StateError {
        kind: StateErrorKind::System,
        message: format!(
            "{VARIABLE} is set, and pravo cannot tell whether to obey it: the state comes from \
             OpenTofu, but this checkout is set up for Terraform"
        ),
        help: message!(
            "to encrypt, run pravo under the name tofu, or set PRAVO_TOFU_FILES=true; if plain \
             text is acceptable, unset {VARIABLE}"
        ),
    })
}

/// Whether the project may be run with OpenTofu. That is assumed unless there is a sign of
/// Terraform, and no sign of OpenTofu.
fn may_follow_opentofu(loader: &Loader) -> bool {
    let directory = loader.directory();
    let scope = loader.scope();
    let is_requested = |program: Program| program.requested(directory, &scope).is_some();
    let lock = scope.read_text(&directory.join(LOCK_FILE), SOURCE_BYTES as u64);
    let is_link = loader.terraform.addresses.is_some();
    let has_terraform = is_link || lock.is_ok() || is_requested(Program::Terraform);
    !has_terraform
        || loader.terraform.is_opentofu
        || lock.is_ok_and(|lock| is_opentofus_lock(&lock) != Some(false))
        || is_requested(Program::OpenTofu)
        || loader.reads_tofu_files().unwrap_or(true)
}

/// Whether the state remembers that the project follows OpenTofu. A state that cannot be read gives
/// `false`, which is safe because it cannot be written either.
fn is_from_opentofu(state: &dyn StateStore) -> bool {
    let memory = state
        .view()
        .and_then(|view| AnnotationKey::EvaluationMemory.read_json::<Remembered>(&*view));
    memory
        .is_ok_and(|memory| memory.is_some_and(|memory| memory.peer().program == Program::OpenTofu))
}

//! Finds the state that Terraform would use in a root, from the `backend` block and from what
//! `terraform init` was told.
//!
//! | Question | Module |
//! |---|---|
//! | What has the last `init` saved? | `init_file` |
//! | Which backend does pravo's state stand for? | `binding` |
//! | When is pravo's state next to Terraform's? | `adjacent` |
//! | Where is pravo's state if it cannot be there? | `local_history` |
//! | Which name does that state have in a workspace? | `workspace_states` |
//! | Who owns a state that was copied to another key? | `copies` |

pub(crate) mod adjacent;
pub(crate) mod binding;
pub(crate) mod copies;
pub(crate) mod init_file;
pub(crate) mod local_history;
pub(crate) mod workspace_states;

use std::sync::Arc;

use pravo_diag::{Diagnostic, FileId, message};
use pravo_files::Environment;
use pravo_model::Path;
use pravo_specification::Root;
use pravo_state::LockHolder;
use pravo_terraform::config::{self, constant};
use pravo_terraform::hcl::syntax::{self, Attribute};
use pravo_terraform::hcl::value::Value;
use pravo_terraform::values::{MarkedPaths, to_model};
use pravo_tfstate::target::TfstateTarget;
use pravo_tfstate::{Backend, BackendKind, StateCipher, TfstateSource};
use serde_json::Value as Json;

use self::init_file::InitFile;
use super::encryption::ProjectEncryption;
use crate::base::advice::let_terraform_fetch;
use crate::base::values::to_json;
use crate::loader::context::RootContext;
use crate::{Error, Loader};

pub(crate) const MAX_SETTINGS_BYTES: u64 = 1 << 20;

/// The settings whose value in `NAME=VALUE` is an expression. All others are strings.
const STRUCTURED: [&str; 7] = [
    "assume_role",
    "assume_role_with_web_identity",
    "endpoints",
    "headers",
    "impersonate_service_account_delegates",
    "shared_config_files",
    "shared_credentials_files",
];

impl Loader {
    /// Prepares to read Terraform's state of a workspace. Relative paths in the login start at the
    /// root.
    pub(crate) fn open_backend(
        &self,
        backend: &Backend,
        workspace: &str,
    ) -> Result<TfstateSource, Diagnostic> {
        let environment = self
            .environment()
            .clone()
            .with_working_directory(self.directory());
        let cipher = self.encryption_for_backend()?.own_state.clone();
        self.open_source(&environment, backend, workspace, cipher)
    }

    /// Prepares to lock and write Terraform's state.
    pub(crate) fn open_target(
        &self,
        backend: Backend,
        workspace: &str,
        holder: LockHolder<'_>,
    ) -> Result<TfstateTarget, Error> {
        let open = |backend: &Backend| self.open_backend(backend, workspace);
        let target = TfstateTarget::open(backend, open, holder, self.environment())?;
        if target.backend.kind.stores_other_files() {
            return Ok(target);
        }
        let copies = local_history::file_for(&target.source.place()) + ".tfstate";
        local_history::create_directory(self)?;
        Ok(target.with_local_copies(self.directory(), copies.as_ref()))
    }

    /// Like [`Loader::open_backend`], for the state of another root. The login comes from
    /// `environment`.
    pub(crate) fn open_backend_in(
        &self,
        environment: &Environment,
        backend: &Backend,
        workspace: &str,
    ) -> Result<TfstateSource, Diagnostic> {
        let cipher = self.encryption_for_backend()?.other_states.clone();
        self.open_source(environment, backend, workspace, cipher)
    }

    fn open_source(
        &self,
        environment: &Environment,
        backend: &Backend,
        workspace: &str,
        cipher: Arc<StateCipher>,
    ) -> Result<TfstateSource, Diagnostic> {
        backend.open(
            workspace,
            self.directory(),
            || self.scope(),
            &self.services.logins(),
            environment,
            cipher,
        )
    }

    /// Like [`Loader::encryption`], for a caller that has no sources to show with an error.
    fn encryption_for_backend(&self) -> Result<Arc<ProjectEncryption>, Diagnostic> {
        self.encryption().map_err(|error| {
            let first = error.diagnostics.first();
            Diagnostic::error(pravo_terraform::encryption::CODE, error.reason())
                .with_help(first.map(|first| first.help.clone()).unwrap_or_default())
        })
    }
}

/// The backend that Terraform would use for the root. `options` are values of `-backend-config`,
/// and as in `terraform init`, they replace those of the last run. Without options, the `backend`
/// block must agree with the last `init`.
pub(crate) fn backend_of(
    context: &RootContext,
    root: &Root,
    options: &[String],
) -> Result<Backend, Error> {
    let project = root.project();
    let declared = declared(root);
    if !options.is_empty() {
        require_resolved(root)?;
        return completed(declared, options, context);
    }
    match (declared, initialised(context)?) {
        (Some(declared), None) => require_resolved(root).map(|()| declared),
        (Some(declared), Some(initialised)) => agreed(&declared, initialised),
        (None, Some(initialised)) if project.is_some() => Err(disagreement(&format!(
            "it uses {}, and there is no backend block",
            initialised.kind.name()
        ))),
        (declared, initialised) => Ok(declared.or(initialised).unwrap_or_default()),
    }
}

/// Fails if a setting of the `backend` block has no value. Without that setting, the block could
/// name another state.
fn require_resolved(root: &Root) -> Result<(), Error> {
    let block = root.project().and_then(|tree| tree.module.backend.as_ref());
    match block.and_then(|block| block.unresolved.values().next()) {
        Some(error) => Err(Error::new(vec![error.clone()], root.sources().clone())),
        None => Ok(()),
    }
}

/// A backend block with the values of `-backend-config`.
pub(crate) fn completed(
    block: Option<Backend>,
    options: &[String],
    context: &RootContext,
) -> Result<Backend, Error> {
    let mut backend = block.ok_or_else(|| {
        Error::message("tfstate.backend", "--backend-config needs a backend block")
    })?;
    for option in options {
        backend.settings.extend(settings_in(option, context)?);
    }
    Ok(backend)
}

/// The `backend` or `cloud` block.
pub(crate) fn declared(root: &Root) -> Option<Backend> {
    root.project()?.module.backend.as_ref().map(of_block)
}

pub(crate) fn of_block(block: &config::Backend) -> Backend {
    Backend {
        kind: BackendKind::named(&block.kind),
        settings: block
            .settings
            .iter()
            .map(|(name, value)| (name.to_string(), json(value)))
            .collect(),
    }
}

fn json(value: &Value) -> Json {
    to_model(value, &mut Path::root(), &mut MarkedPaths::default())
        .map_or(Json::Null, |value| to_json(&value))
}

/// The backend that `terraform init` has saved, including the settings from its command line.
pub(crate) fn initialised(context: &RootContext) -> Result<Option<Backend>, Error> {
    Ok(InitFile::read(context)?.backend())
}

/// Returns the `initialised` backend, or fails if it contradicts the `declared` block. In that
/// case, either the block has been edited or an option has overridden it, and only the user knows
/// which.
pub(crate) fn agreed(declared: &Backend, initialised: Backend) -> Result<Backend, Error> {
    if declared.kind != initialised.kind {
        return Err(disagreement(&format!(
            "it uses {}, and the block names {}",
            initialised.kind.name().escape_debug(),
            declared.kind.name()
        )));
    }
    let differs = |name: &str, value| {
        comparable(value)
            .is_some_and(|value| initialised.settings.get(name).and_then(comparable) != Some(value))
    };
    match declared
        .settings
        .iter()
        .find(|(name, value)| differs(name, value))
    {
        Some((name, _)) => Err(disagreement(&format!(
            "it has another value for {name} than the backend block"
        ))),
        None => Ok(initialised),
    }
}

/// A text by which two settings can be compared, or `None` for a setting that is not set. It
/// ignores what Terraform's conversion adds or changes: unset parts, the types of primitives, and
/// the order of sets.
pub(crate) fn comparable(value: &Json) -> Option<String> {
    let mut parts: Vec<String> = match value {
        Json::Null => Vec::new(),
        Json::String(text) if text.is_empty() => Vec::new(),
        Json::String(text) => vec![text.clone()],
        Json::Bool(_) | Json::Number(_) => vec![value.to_string()],
        Json::Array(elements) => elements.iter().filter_map(comparable).collect(),
        Json::Object(entries) => entries
            .iter()
            .filter_map(|(name, entry)| Some(format!("{name}={}", comparable(entry)?)))
            .collect(),
    };
    parts.sort();
    (!parts.is_empty()).then(|| format!("{parts:?}"))
}

fn disagreement(how: &str) -> Error {
    let error = Diagnostic::error(
        "tfstate.backend",
        format!("it is not clear which state is meant, because of the last terraform init: {how}"),
    );
    Error::of(error.with_help(message!(
        "pass the settings with --backend-config, or {}",
        let_terraform_fetch()
    )))
}

/// The settings in `NAME=VALUE`, or in the file that an option names. Errors do not quote them,
/// because they may be secrets.
fn settings_in(option: &str, context: &RootContext) -> Result<Vec<(String, Json)>, Error> {
    let invalid = |what: &str| {
        Error::message(
            "tfstate.backend",
            format!("--backend-config: {what} is not valid HCL, or is not constant"),
        )
    };
    if let Some((name, text)) = option.split_once('=') {
        let name = name.trim();
        if !STRUCTURED.contains(&name) {
            return Ok(vec![(name.to_owned(), text.into())]);
        }
        let value = syntax::parse_expression(FileId(0), text)
            .and_then(|expression| constant(&expression))
            .map_err(|_| invalid(name))?;
        return Ok(vec![(name.to_owned(), json(&value))]);
    }
    let text = pravo_files::read_text(&context.directory().join(option), MAX_SETTINGS_BYTES);
    let text =
        text.map_err(|error| Error::file("read the settings in", option.as_ref(), &error))?;
    let body = if option.ends_with(".json") {
        syntax::parse_json(FileId(0), &text)
    } else {
        syntax::parse(FileId(0), &text)
    };
    let setting = |Attribute { name, value }: Attribute| {
        constant(&value).map(|value| (name.text.to_string(), json(&value)))
    };
    body.and_then(|body| body.attributes()?.into_iter().map(setting).collect())
        .map_err(|_| invalid(option))
}

//! The data source `terraform_remote_state`, which reads the outputs of a Terraform state or what
//! another root publishes.

mod admission;

use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_engine::StoredOutputs;
use pravo_model::provider::{Provider, ProviderDiagnostic, Reply};
use pravo_model::settings::{Location, StateSettings};
use pravo_model::specification::Output;
use pravo_model::state::StateStore as _;
use pravo_model::{Entries, Path, PathStep, Type, Value, json};
use pravo_state::TerraformBackend;
use pravo_terraform::remote_state::{OUTPUT_TYPES, OUTPUTS, SENSITIVE_OUTPUTS};

use self::admission::admit_backend;
use super::published;
use super::roots::no_planned_outputs;
use crate::base::blocking::blocking;
use crate::base::values::to_json;
use crate::loader::publishers::{IDENTIFYING_SETTINGS, StateIdentity};
use crate::providers::builtin;
use crate::providers::builtin::remote_state::schema;
use crate::state_check::unimported;
use crate::sync::SyncSetting;
use crate::tfstate::backend::owner::OwnerFile;
use crate::tfstate::backend::{Backend, BackendKind, STATE_FILE, TfstateSource};
use crate::tfstate::format::marker::is_kept_current;
use crate::tfstate::format::origin::TfstateVersion;
use crate::tfstate::format::{self, Tfstate};
use crate::{DEFAULT_STATE, Error, Loader};

const CODE: &str = "terraform.remote_state";
/// If it is false, there is no warning about an owner file that cannot be read.
const WARN: &str = "PRAVO_WARN_REMOTE_STATE";
/// The backend that stands for a root in `$settings.roots`.
const ROOT_BACKEND: &str = "pravo";
/// The attributes that choose the state and the login.
const SELECTORS: [&str; 3] = ["backend", "config", "workspace"];

/// The outputs that were read from a state, by name.
#[derive(Default)]
struct RemoteOutputs {
    plain: Entries,
    sensitive: Entries,
    types: Entries,
    warning: Option<Diagnostic>,
}

impl RemoteOutputs {
    fn add(&mut self, name: &str, value: Value, is_sensitive: bool) {
        let entries = if is_sensitive {
            &mut self.sensitive
        } else {
            &mut self.plain
        };
        entries.insert(name.into(), value);
    }
}

/// The built-in provider, which reads states with this loader.
pub(super) fn builtin_provider(loader: &Loader) -> Arc<dyn Provider> {
    let loader = loader.clone();
    builtin::with_states(move |config| read(&loader, config))
}

/// Returns `config`, which is complete and known, with the outputs filled in. The mount adds the
/// defaults, because it knows their types.
fn read(loader: &Loader, config: &Value) -> Reply<Value> {
    match blocking(|| read_outputs(loader, config)) {
        Ok(RemoteOutputs {
            plain,
            sensitive,
            types,
            warning,
        }) => {
            let mut result = config.as_map().cloned().unwrap_or_default();
            result.extend(
                [
                    (OUTPUTS, plain),
                    (SENSITIVE_OUTPUTS, sensitive),
                    (OUTPUT_TYPES, types),
                ]
                .map(|(name, map)| (name.into(), Value::Map(map))),
            );
            Reply {
                value: Some(Value::Map(result)),
                diagnostics: warning.into_iter().map(convert).collect(),
            }
        }
        Err(failure) => Reply {
            value: None,
            diagnostics: failure.diagnostics.into_iter().map(convert).collect(),
        },
    }
}

fn convert(diagnostic: Diagnostic) -> ProviderDiagnostic {
    ProviderDiagnostic {
        error: diagnostic.is_error(),
        summary: diagnostic.summary,
        detail: diagnostic.help,
        path: Path::root(),
    }
}

/// The backend that the configuration of a `terraform_remote_state` names.
fn backend_in(config: &Value) -> Backend {
    let settings = to_json(config.attribute("config"));
    Backend {
        kind: BackendKind::named(config.attribute("backend").as_str().unwrap_or_default()),
        settings: settings.as_object().cloned().unwrap_or_default(),
    }
}

fn workspace_in(config: &Value) -> &str {
    let workspace = config.attribute("workspace").as_str();
    workspace.unwrap_or(TerraformBackend::DEFAULT_WORKSPACE)
}

/// Whether enough of the configuration of a `terraform_remote_state` is known to tell which state
/// it reads.
pub(crate) fn selects_known_state(config: &Value) -> bool {
    let settings = config.attribute("config");
    let is_known = |name: &&str| settings.attribute(name).is_wholly_known();
    !config.is_unknown()
        && SELECTORS
            .iter()
            .all(|name| !config.attribute(name).is_unknown())
        && IDENTIFYING_SETTINGS.iter().all(is_known)
}

/// The Terraform state that a `terraform_remote_state` reads. `None` if it reads a root in
/// `$settings.roots`, or is invalid.
pub(crate) fn selected_state(loader: &Loader, config: &Value) -> Option<StateIdentity> {
    StateIdentity::of_backend(loader, &backend_in(config), workspace_in(config))
}

/// Reads the outputs of the state that the configuration of a `terraform_remote_state` selects.
///
/// The first source that applies is used: a root in `$settings.roots`, another root of this
/// command, pravo's state next to the backend if Terraform's is empty or has been taken over, and
/// finally Terraform's state. `admit_backend` has to run before any backend is opened, because a
/// pull request can choose the server and the login.
fn read_outputs(loader: &Loader, config: &Value) -> Result<RemoteOutputs, Error> {
    if let Some(name) = ["config", "defaults"]
        .into_iter()
        .find(|name| !matches!(config.attribute(name), Value::Null | Value::Map(_)))
    {
        return Err(Error::message(CODE, format!("{name} must be an object")));
    }

    let backend = backend_in(config);
    let workspace = workspace_in(config);
    if backend.kind.name() == ROOT_BACKEND {
        return outputs_of_root(loader, &backend, workspace);
    }

    let ty = schema().block.value_type();
    let is_same = |attributes: &[u8]| {
        json::decode_bytes(attributes, &ty).is_ok_and(|recorded| {
            SELECTORS
                .iter()
                .all(|name| recorded.attribute(name) == config.attribute(name))
        })
    };
    let environment = admit_backend(loader, &backend, is_same)?;
    if let Some(outputs) = loader.outputs_in_place_of_backend(&backend, workspace)? {
        return Ok(of_project(outputs.project.clone().unwrap_or_default()));
    }

    let help = "check config; for another backend, save the output of terraform state pull and \
                read that with the backend local";
    let source = loader
        .open_backend_in(&environment, &backend, workspace)
        .map_err(|error| Error::of(error.with_help(help)))?;
    let text = source.find()?;

    // Unless pravo keeps this state current, its owner file says whether pravo has taken over.
    let mut warning = None;
    let mut is_outdated = text.as_deref().is_none_or(Tfstate::is_empty);
    let unmarked = text.as_deref().filter(|text| !is_kept_current(text));
    if let Some(origin) = unmarked.and_then(TfstateVersion::of_text) {
        match OwnerFile::read(&source, &origin) {
            Ok(Some(owner)) => {
                warning = owner.warning(&source, &origin);
                if let Some(warning) = &mut warning
                    && let Some(root) = left_out_owner(loader, config, &owner)
                {
                    warning.help = format!(
                        "to read the current outputs, add the root {root} to the pattern, with \
                         --roots {root}"
                    );
                }
                if !owner.synced {
                    is_outdated = true;
                }
            }
            Ok(None) => {}
            Err(_) => warning = unknown_owner(loader, &source),
        }
    }

    // A reader's credentials need not cover pravo's state until that has taken over.
    if is_outdated
        && let Some(outputs) = outputs_of_adjacent_state(loader, &backend, workspace, &source)?
    {
        return Ok(outputs);
    }
    let outputs = outputs_of_tfstate(&text.ok_or_else(|| source.absent())?)
        .map_err(|what| Error::message(CODE, format!("{}: {what}", source.place())))?;
    Ok(RemoteOutputs { warning, ..outputs })
}

/// In a command for several roots, the root outside the pattern that has taken a state over.
fn left_out_owner(loader: &Loader, config: &Value, owner: &OwnerFile) -> Option<String> {
    // A pull request can choose the owner file, and so the directory that would be examined.
    if !loader.trust().is_reviewed() {
        return None;
    }
    let publishers = loader.publishers.as_ref()?;
    publishers.left_out_owner(&selected_state(loader, config)?, &owner.place)
}

/// The warning for an owner file that cannot be read. It can be turned off, because a reader's
/// credentials often cover nothing but the state itself.
fn unknown_owner(loader: &Loader, source: &TfstateSource) -> Option<Diagnostic> {
    let is_off = matches!(loader.environment().text(WARN), Some("false" | "0"));
    let summary = format!(
        "pravo cannot tell whether the outputs in {} are current",
        source.place()
    );
    let help = format!(
        "allow reading {}; if that root uses Terraform, or keeps this state current, set \
         {WARN}=false",
        source.owner_name()
    );
    (!is_off).then(|| Diagnostic::warning("tfstate.owner", summary).with_help(help))
}

/// In Terraform mode, reads the outputs from pravo's state next to the backend's. `None` if
/// Terraform's state is the current one, or if pravo's has no outputs.
fn outputs_of_adjacent_state(
    loader: &Loader,
    backend: &Backend,
    workspace: &str,
    source: &TfstateSource,
) -> Result<Option<RemoteOutputs>, Error> {
    if loader.followed_backend()?.is_none() {
        return Ok(None);
    }
    let mut state = loader.adjacent_state(backend, workspace, StateSettings::default())?;
    // A project without a backend block keeps the default file in its directory.
    if let TfstateSource::Local { written, .. } = source
        && written.ends_with(STATE_FILE)
        && workspace == TerraformBackend::DEFAULT_WORKSPACE
        && state.view()?.last_transaction()?.is_none()
    {
        state = loader.store(
            &Location::File(written.with_file_name(DEFAULT_STATE).display().to_string()).into(),
        )?;
    }
    let state = state.without_warnings();
    let view = state.view()?;
    if SyncSetting::read(&*view)?.is_some()
        || unimported(loader, backend, workspace, &state)?.is_some()
    {
        return Ok(None);
    }
    Ok(StoredOutputs::read(&*view)?.map(of_project))
}

fn outputs_of_tfstate(text: &str) -> Result<RemoteOutputs, String> {
    let mut outputs = RemoteOutputs::default();
    for (name, output) in format::outputs(text)? {
        let output = output
            .decode()
            .ok_or_else(|| format!("its output {name:?} does not have the type that it states"))?;
        outputs.types.insert(
            name.as_str().into(),
            json::encode_type(&output.ty).to_string().into(),
        );
        outputs.add(&name, output.value, output.sensitive);
    }
    Ok(outputs)
}

/// Reads what a root in `$settings.roots` publishes, or else the stored outputs of its Terraform
/// project.
fn outputs_of_root(
    loader: &Loader,
    backend: &Backend,
    workspace: &str,
) -> Result<RemoteOutputs, Error> {
    let invalid =
        |summary: String, help: &str| Error::of(Diagnostic::error(CODE, summary).with_help(help));
    let name = backend.settings.get("root").and_then(|name| name.as_str());
    let has_nothing_else =
        backend.settings.len() == 1 && workspace == TerraformBackend::DEFAULT_WORKSPACE;
    let name = match name {
        Some(name) if has_nothing_else => name,
        _ => {
            return Err(invalid(
                format!(
                    "the backend {ROOT_BACKEND} takes only the name of a root, and no workspace"
                ),
                r#"write config = { root = "NAME" }"#,
            ));
        }
    };

    let roots = loader.settings()?.roots;
    let settings = roots.get(name).ok_or_else(|| {
        invalid(
            format!("$settings.roots has no root {name:?}"),
            "add its state there, in a .cue file",
        )
    })?;
    if let Some(planned) = loader.outputs_in_place_of_store(settings)? {
        return match (&planned.published, &planned.project) {
            (Some(published), _) => Ok(of_published(published)),
            (None, Some(project)) => Ok(of_project(project.clone())),
            (None, None) => Err(no_planned_outputs(name)),
        };
    }

    let state = loader.store(settings)?.without_warnings();
    let unpublished = || {
        invalid(
            format!("the root {name} has no outputs in the state {state}"),
            "apply that root with a $publish first",
        )
    };
    let view = state.view()?;
    let Some(published) = published::read(&*view)? else {
        return StoredOutputs::read(&*view)?
            .map(of_project)
            .ok_or_else(unpublished);
    };
    Ok(of_published(&published))
}

/// Converts the values of `$publish`. A value that is sensitive in part is so as a whole.
fn of_published(published: &Output) -> RemoteOutputs {
    let mut outputs = RemoteOutputs::default();
    for (name, value) in published.value.as_map().into_iter().flatten() {
        let covers = |mark: &Path| {
            mark.steps().first().is_none_or(
                |step| matches!(step, PathStep::Attribute(key) | PathStep::Key(key) if key == name),
            )
        };
        outputs.add(name, value.clone(), published.sensitive.iter().any(covers));
    }
    outputs
}

/// Converts the stored outputs of a project. As in Terraform, an output that is null does not
/// exist.
fn of_project(StoredOutputs(stored): StoredOutputs) -> RemoteOutputs {
    let mut outputs = RemoteOutputs::default();
    for (name, output) in stored
        .into_iter()
        .filter(|(_, output)| !output.value.is_null())
    {
        if output.ty != Type::Dynamic {
            outputs.types.insert(
                name.clone(),
                json::encode_type(&output.ty).to_string().into(),
            );
        }
        outputs.add(&name, output.value, output.sensitive);
    }
    outputs
}

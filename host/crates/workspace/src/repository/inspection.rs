//! Finds out from a root's code which states it owns and which it reads, without planning it.

use std::collections::BTreeSet;

use pravo_model::settings::RootSettings;
use pravo_model::specification::Kind;
use pravo_model::state::StateStore as _;
use pravo_model::{Value, json};
use pravo_specification::Root;
use pravo_terraform::remote_state::TYPE_NAME;
use pravo_terraform::tree::is_project;

use super::RepositoryTask;
use super::remembered::RememberedRoot;
use crate::loader::backend::binding::BackendBinding;
use crate::loader::backend::{backend_of, declared};
use crate::loader::context::RootContext;
use crate::loader::publishers::StateIdentity;
use crate::providers::builtin::remote_state::schema;
use crate::root::UnlinkedRoot;
use crate::root::moved_from::{DeclaredMove, declared_moves};
use crate::root::remote_state::{selected_state, selects_known_state};
use crate::trust::Guard;
use crate::{Error, LoadedRoot, Loader};

/// What a root's code and state reveal about its relations to other roots.
#[derive(Default)]
pub(super) struct RootInspection {
    /// pravo's state and, for a Terraform project, the one that its backend names.
    pub(super) owns: Vec<StateIdentity>,
    /// Whether errors keep `owns` from being complete, so that any state may be this root's.
    pub(super) is_unidentified: bool,
    pub(super) reads: BTreeSet<StateIdentity>,
    pub(super) has_outputs: bool,
    /// Whether it has `$settings.removed`.
    pub(super) is_removed: bool,
    pub(super) moved_from: Vec<DeclaredMove>,
    pub(super) remembered: Option<RememberedRoot>,
    /// Why the root cannot be loaded. `reads` is then incomplete.
    pub(super) problem: Option<Error>,
}

impl RootInspection {
    /// For a root whose providers and modules may be missing.
    pub(super) fn of_uninstalled(context: &RootContext) -> Self {
        Self {
            problem: context.guarded(Guard::enter).err(),
            ..Self::default()
        }
    }
}

pub(super) fn inspect(loader: &Loader, task: RepositoryTask) -> RootInspection {
    inspect_valid_root(loader, task).unwrap_or_else(|problem| {
        // The root's dependents have to wait for it, so its states are still needed.
        let owns = owned_states(loader);
        RootInspection {
            is_unidentified: owns.is_err(),
            owns: owns.unwrap_or_default(),
            has_outputs: true,
            problem: Some(problem),
            ..RootInspection::default()
        }
    })
}

fn inspect_valid_root(loader: &Loader, task: RepositoryTask) -> Result<RootInspection, Error> {
    loader.guarded(Guard::enter)?;
    let loaded = UnlinkedRoot::read(loader)?.link_unknown(loader)?;
    let settings = loaded.settings();

    let mut owns = vec![StateIdentity::of_store(loader, &settings.state)?];
    owns.extend(terraform_state(loader, loaded.root()));
    let changes_objects = matches!(task, RepositoryTask::Change | RepositoryTask::Destroy);
    if !changes_objects && loader.may_share_default_workspace(loaded.root())? {
        owns.clear();
    }
    let mut reads = BTreeSet::new();
    for state in settings.roots.values() {
        reads.insert(StateIdentity::of_store(loader, state)?);
    }

    // What the code leaves open, the last apply may have recorded. A destroy also has to respect
    // the dependencies that the objects still have, although the code has lost them.
    let declared = declared_data_sources(&loaded);
    let mut configs = declared.configs;
    if task == RepositoryTask::Destroy || settings.removal.is_some() {
        configs.extend(recorded_data_sources(loader)?);
    } else if declared.has_computed_state || declared.error.is_some() {
        // The plan reports a state that cannot be read.
        configs.extend(recorded_data_sources(loader).unwrap_or_default());
    }
    let selected = configs
        .iter()
        .map(|config| selected_state(&loader.context, config));
    reads.extend(selected.flatten());

    let root = loaded.root();
    Ok(RootInspection {
        owns,
        reads,
        has_outputs: has_outputs(root, settings),
        is_removed: task == RepositoryTask::Change && settings.removal.is_some(),
        moved_from: declared_moves(loader, root, settings)?,
        remembered: RememberedRoot::of(loader, root, &settings.state),
        ..RootInspection::default()
    })
}

pub(super) fn has_outputs(root: &Root, settings: &RootSettings) -> bool {
    let project = root.project();
    settings.publishes || project.is_some_and(|tree| !tree.module.outputs.is_empty())
}

/// The states that a root owns, which can be told without loading the root.
pub(super) fn owned_states(loader: &Loader) -> Result<Vec<StateIdentity>, Error> {
    loader.guarded(Guard::enter)?;
    let settings = loader.state_settings()?.settings;
    let mut owns = vec![StateIdentity::of_store(loader, &settings)?];
    if is_project(loader.directory()) {
        owns.extend(terraform_state(loader, &loader.parse_for_settings()?));
    }
    Ok(owns)
}

/// The state that Terraform would use for a project, whether or not pravo keeps it current.
fn terraform_state(loader: &Loader, root: &Root) -> Option<StateIdentity> {
    terraform_state_in(loader, root, root.workspace())
}

pub(super) fn terraform_state_in(
    loader: &Loader,
    root: &Root,
    workspace: &str,
) -> Option<StateIdentity> {
    root.project()?;
    let identity = |backend| StateIdentity::of_backend(&loader.context, &backend, workspace);

    // A pull request could have committed the settings of `terraform init`.
    let initialised = if loader.trust().is_reviewed() {
        backend_of(&loader.context, root, &[]).ok()
    } else {
        None
    };
    let backend = initialised.or_else(|| declared(root)).unwrap_or_default();
    let is_supported = backend.is_supported();
    let written = identity(backend);
    if written.is_some() || !is_supported {
        return written;
    }

    // The block lacks what `-backend-config` has added, which the state remembers.
    let view = loader.open_state().ok()?.records().ok()?;
    identity(BackendBinding::read(&*view).ok()??.backend)
}

/// The `terraform_remote_state` blocks in a root's code.
#[derive(Default)]
pub(super) struct DeclaredDataSources {
    /// The configurations of the blocks whose state is known without a plan.
    pub(super) configs: Vec<Value>,
    /// Whether there is any other block.
    pub(super) has_computed_state: bool,
    /// Why the evaluation has ended early, and may have missed a block. The plan reports that.
    pub(super) error: Option<Error>,
}

pub(super) fn declared_data_sources(loaded: &LoadedRoot) -> DeclaredDataSources {
    let mut found = DeclaredDataSources::default();
    // A root that never names the type does not have to be evaluated.
    let mut sources = loaded.sources().iter();
    if !sources.any(|(_, source)| source.text().contains(TYPE_NAME)) {
        return found;
    }

    let evaluated = pravo_engine::for_each_body(&loaded.front_end(), |body| {
        if body.kind != Kind::Data || *body.type_name != *TYPE_NAME {
            return;
        }
        if selects_known_state(&body.config) {
            found.configs.push(body.config);
        } else {
            found.has_computed_state = true;
        }
    });
    found.error = evaluated.err().map(Error::from);
    found
}

/// The attributes of each `terraform_remote_state` in a root's state.
fn recorded_data_sources(loader: &Loader) -> Result<Vec<Value>, Error> {
    let view = loader.open_state()?.store().view()?;
    let ty = schema().block.value_type();

    let mut configs = Vec::new();
    for (address, head) in view.heads()? {
        if head.kind == Kind::Data
            && let Some(record) = view.record_of(&address, &head)?
            && *record.type_name == *TYPE_NAME
            && let Some(object) = record.object
        {
            configs.extend(json::decode_bytes(&object.attributes, &ty).ok());
        }
    }
    Ok(configs)
}

//! Looks for a Terraform state in the root directory, or for the settings of a Terraform backend.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use pravo_diag::{Message, Subcommand, message};
use pravo_specification::Root;
use pravo_tfstate::BackendKind;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::base::advice::{link_as_terraform, pull_and_import};
use crate::parameters::workspaces;

const STATE: &str = "terraform.tfstate";
/// The directory in which the local backend keeps one subdirectory for each workspace.
const WORKSPACES: &str = "terraform.tfstate.d";
/// `terraform init` stores the backend's settings in this directory, in a file that is also called
/// `terraform.tfstate`.
const WORKING_DIRECTORY: &str = ".terraform";
/// A larger file is assumed to have resources.
const MAX_BYTES: u64 = 16 << 20;

#[derive(Deserialize)]
struct StateFileOutline {
    resources: Option<Vec<IgnoredAny>>,
    /// Used instead of `resources` before Terraform 0.12.
    modules: Option<Vec<IgnoredAny>>,
    encrypted_data: Option<IgnoredAny>,
    backend: Option<IgnoredAny>,
}

/// Where Terraform keeps the state of the project in this workspace, unless it is certain that
/// there is none.
pub(super) fn of_project(directory: &Path, root: &Root) -> Option<String> {
    match &root.project()?.module.backend {
        Some(backend) if &*backend.kind == "cloud" => Some("HCP Terraform".to_owned()),
        Some(backend)
            if BackendKind::named(&backend.kind) != BackendKind::Local
                || !backend.settings.is_empty() =>
        {
            Some(format!("the backend {}", backend.kind))
        }
        // `terraform init -backend-config` may have given it a path.
        Some(_)
            if may_have(&directory.join(WORKING_DIRECTORY).join(STATE), |file| {
                file.backend.is_some()
            }) =>
        {
            Some("the backend local".to_owned())
        }
        _ => {
            let file = if root.workspace() == workspaces::DEFAULT {
                STATE.to_owned()
            } else {
                format!("{WORKSPACES}/{}/{STATE}", root.workspace())
            };
            may_have(&directory.join(&file), has_resources).then_some(file)
        }
    }
}

/// The commands that give a project its first state. They name the workspace, which may have been
/// selected for one command only.
pub(super) fn ways_to_start(root: &Root) -> Message {
    const SYNC: &str = "to share that state with Terraform, set PRAVO_SYNC_TFSTATE=true";
    let workspace = root.workspace();
    let backend = root.project().and_then(|tree| tree.module.backend.as_ref());
    let import = if backend.is_none_or(|backend| BackendKind::named(&backend.kind).is_supported()) {
        workspaces::advised_in(workspace, Subcommand::StateImportTfstate).into()
    } else {
        pull_and_import((workspace != workspaces::DEFAULT).then(|| workspace.to_owned()))
    };
    let sync = match backend {
        None => message!("{SYNC} and run {}\n", Subcommand::Init),
        Some(backend) if BackendKind::named(&backend.kind).is_supported() => {
            message!(
                "{SYNC}, run {}, and then {}\n",
                link_as_terraform(),
                Message::verbatim("bin/terraform init")
            )
        }
        Some(_) => Message::default(),
    };
    message!(
        "{sync}to take its objects over, run {import}\n\
         to start with an empty state, run {create}",
        sync = sync,
        import = import,
        create = workspaces::advised_in(workspace, Subcommand::StateCreate)
    )
}

/// Whether a state file has resources. An encrypted file is assumed to have some.
fn has_resources(file: StateFileOutline) -> bool {
    file.encrypted_data.is_some()
        || file
            .resources
            .or(file.modules)
            .is_some_and(|list| !list.is_empty())
}

/// Finds the first Terraform state with resources in the root's directory, in any workspace.
pub(super) fn state_in_directory(root: &Path) -> Option<String> {
    let workspaces = std::fs::read_dir(root.join(WORKSPACES))
        .into_iter()
        .flatten()
        .flatten();
    let mut states: Vec<PathBuf> = workspaces
        .map(|entry| Path::new(WORKSPACES).join(entry.file_name()).join(STATE))
        .collect();
    states.sort();
    let state = [PathBuf::from(STATE)]
        .into_iter()
        .chain(states)
        .find(|state| may_have(&root.join(state), has_resources));
    state.map(|state| state.display().to_string())
}

/// Finds the first Terraform state or backend, and describes its location for use in a message.
pub(super) fn in_directory(root: &Path) -> Option<String> {
    let backend = Path::new(WORKING_DIRECTORY).join(STATE);
    let in_backend = || {
        may_have(&root.join(&backend), |file| file.backend.is_some())
            .then(|| format!("the backend that {} names", backend.display()))
    };
    state_in_directory(root).or_else(in_backend)
}

/// Whether a file may have a property. A file that exists but cannot be read or parsed is assumed
/// to have it.
fn may_have(path: &Path, property: impl Fn(StateFileOutline) -> bool) -> bool {
    path.is_file()
        && match pravo_files::read_text(path, MAX_BYTES) {
            Ok(text) => {
                !text.trim().is_empty() && serde_json::from_str(&text).map_or(true, property)
            }
            Err(error) => error.kind() != ErrorKind::NotFound,
        }
}

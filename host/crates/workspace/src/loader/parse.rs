//! Parses a root, and selects its workspace if it is a Terraform project.

use pravo_diag::{Diagnostic, codes};
use pravo_specification::Root;
use pravo_specification::load::{Reader, StageChoice, StageRequest, Stages, Tags};
use pravo_terraform::config::Backend;
use pravo_terraform::tree::{Options, is_project};

use super::context::RootContext;
use super::stages::names_state_after_stage;
use crate::parameters::workspaces::{
    CODE, DEFAULT, SELECTION_FILE, TAG, VARIABLES, WorkspaceSelection, error,
};
use crate::{Error, Loader};

const MAX_FILE_BYTES: u64 = 1 << 10;

impl Loader {
    /// Reads the root, with a reader that `adjust` may change, and selects the workspace if it is a
    /// project.
    ///
    /// A project may be loaded twice, because its `cloud` block or its stages can decide the
    /// workspace, and its CUE code can read that as the tag `workspace`. So `adjust` may be called
    /// more than once.
    pub(crate) fn parse_with(&self, adjust: impl Fn(Reader) -> Reader) -> Result<Root, Error> {
        self.with_stage_file().parse_with_own_parameters(adjust)
    }

    fn parse_with_own_parameters(&self, adjust: impl Fn(Reader) -> Reader) -> Result<Root, Error> {
        let load =
            |reader| Ok::<_, Error>(Root::load_with(adjust(reader), &self.parameters.options())?);
        if !is_project(self.source()) {
            return load(self.reader()?);
        }

        // If the project lists stages, the selected workspace is one of them. An invalid selection
        // is reported below, because it matters only if the root really uses its `.tf` files.
        let selection = self.selected_workspace();
        let stage_request = StageRequest {
            required: None,
            fallback: selection.iter().flatten().map(as_stage).next(),
        };
        let load_project = |workspace: Option<&str>, stage: Option<&str>| {
            let mut reader = self.in_workspace(workspace)?.reader()?;
            if let Some(stage) = stage {
                reader = reader.in_unlisted_stage(stage);
            }
            load(reader.with_stage_request(stage_request.clone()))
        };

        // The root gets the tag only if it has a field for it, and then regardless of how the
        // workspace was selected.
        let mut root = load_project(None, None).map_err(point_to_variables)?;
        let Some(tree) = root.project() else {
            let has_choice = root.stages().is_some() || self.stage_choice().is_some();
            return if workspace_tags(self)?.is_empty() && !has_choice {
                Ok(root)
            } else {
                load(self.reader()?)
            };
        };
        self.note_encryption_of(&root);
        let name = match root.stage() {
            Some(stage) => stage_as_workspace(stage, selection?.as_ref())?,
            None => workspace_for(self, tree.module.backend.as_ref())?,
        };
        root.set_workspace(&name);

        // The code gets a workspace as its stage in the same way as a listed stage.
        let usage = root.tag_usage();
        let reads_workspace = usage.is_known(TAG);
        let reads_stage = root.stages().is_none()
            && (usage.is_known(Stages::TAG) || usage.is_known(&name))
            && self.stage_of(&root).is_some()
            && !names_state_after_stage(&root);
        if reads_workspace || reads_stage {
            let name = name.as_str();
            root = load_project(reads_workspace.then_some(name), reads_stage.then_some(name))?;
            root.set_workspace(name);
        }
        Ok(root)
    }

    /// A copy of the loader whose tag `workspace` is set to `name`, or is removed if `name` is
    /// `None`. That takes the place of `--stage` and `PRAVO_STAGE`.
    pub(crate) fn in_workspace(&self, name: Option<&str>) -> Result<Self, Error> {
        let mut tags = self.parameters.given_tags(self.environment())?;
        tags.values.retain(|(tag, _)| tag != TAG);
        tags.values
            .extend(name.map(|name| (TAG.to_owned(), Some(name.to_owned()))));
        Ok(self.with_only_tags(&tags).without_stage())
    }

    /// The workspace that the operator has selected: as a stage, by its own name, or earlier with
    /// `terraform workspace select`. The command line takes precedence over the environment.
    ///
    /// `None` means that nothing selects a workspace, which is not the same as selecting `default`.
    /// If a stage and a workspace are both named, they have to agree, except that the tag
    /// `workspace` overrides `PRAVO_STAGE`. The saved selection counts only if nothing else names a
    /// workspace.
    pub(crate) fn selected_workspace(&self) -> Result<Option<WorkspaceSelection>, Error> {
        let request = self.parameters.stage.request(self.environment());
        let has_tag = !workspace_tags(self)?.is_empty();
        let (stage, rival) = match (request.required, request.fallback) {
            (Some(stage), _) if !has_tag => (stage, None),
            (Some(stage), _) => (stage, self.named_workspace()?),
            (None, Some(stage)) if !has_tag => (stage, self.named_workspace()?),
            (None, _) => {
                return match self.named_workspace()? {
                    Some(named) => Ok(Some(named)),
                    None => remembered_workspace(self)?
                        .map(|selection| unless_unreviewed(&self.context, selection))
                        .transpose(),
                };
            }
        };
        match rival {
            Some(rival) if rival.name != stage.name => {
                Err(Error::of(stage.conflict(&as_stage(&rival))))
            }
            _ => WorkspaceSelection::new(&stage.name, &stage.by).map(Some),
        }
    }

    /// The workspace that the tag `workspace` or `TF_WORKSPACE` names.
    fn named_workspace(&self) -> Result<Option<WorkspaceSelection>, Error> {
        let variable = |name| {
            Some((
                self.environment()
                    .get(name)
                    .filter(|value| !value.is_empty())?,
                name,
            ))
        };
        let select = |name: &str, by, is_tag| {
            WorkspaceSelection::new(name, by).map(|selection| {
                Some(WorkspaceSelection {
                    is_tag,
                    ..selection
                })
            })
        };

        let from_tags = workspace_tags(self)?;
        let from_environment = VARIABLES.into_iter().find_map(variable);
        match (from_tags.as_slice(), from_environment) {
            ([Some(name)], _) => select(name, "the variable workspace", true),
            ([], Some((name, variable))) => select(
                &name.to_string_lossy(),
                variable,
                variable != "TF_WORKSPACE",
            ),
            ([], None) => Ok(None),
            _ => Err(error(
                "the variable workspace needs exactly one value".to_owned(),
            )),
        }
    }

    /// Parses as much of the root as is needed to evaluate `$settings`.
    ///
    /// The settings are needed before all variables are known, for example to open a saved plan,
    /// and also if pravo cannot plan the code. If necessary, this therefore skips the modules that
    /// variables choose, and the blocks that it cannot read.
    pub(crate) fn parse_for_settings(&self) -> Result<Root, Error> {
        self.parse().or_else(|error| self.parse_in_part(error))
    }

    /// Parses as much of the root as is needed to show its state, which has to work with code that
    /// pravo cannot plan.
    pub(crate) fn parse_for_reading(&self) -> Result<Root, Error> {
        self.parse_for_addresses()
            .or_else(|error| self.parse_in_part(error))
    }

    /// Parses a project without the parts that pravo cannot read. `error` is the reason why the
    /// whole root cannot be read, and is returned if this fails too. A tampered module is never
    /// skipped.
    fn parse_in_part(&self, error: Error) -> Result<Root, Error> {
        let is_tampered = |one: &Diagnostic| one.code == codes::MODULE_TAMPERED;
        if !is_project(self.source()) || error.diagnostics.iter().any(is_tampered) {
            return Err(error);
        }
        self.parse_with(|reader| reader.with_tree_options(Options::for_reading_state))
            .or(Err(error))
    }

    /// Parses the root without checking its Terraform code. Syncing a state uses this, because it
    /// has to work while the code is being edited.
    pub(crate) fn parse_for_addresses(&self) -> Result<Root, Error> {
        self.parse_with(|reader| reader.with_tree_options(|options| options.skips_checks = true))
    }
}

fn as_stage(selection: &WorkspaceSelection) -> StageChoice {
    StageChoice::new(&selection.name, &selection.by)
}

/// The workspace of a project that lists stages, which is its `stage`. Fails if the tag `stage` has
/// overridden the selection of another workspace.
fn stage_as_workspace(
    stage: &str,
    selection: Option<&WorkspaceSelection>,
) -> Result<String, Error> {
    match selection {
        Some(selection) if selection.name != stage => {
            let by_tag = StageChoice::new(stage, "a variable");
            Err(Error::of(as_stage(selection).conflict(&by_tag)))
        }
        _ => Ok(stage.to_owned()),
    }
}

/// Adds advice about `-var` to the errors for unused tags, which were probably meant as Terraform
/// variables.
fn point_to_variables(mut error: Error) -> Error {
    for unused in error.diagnostics.iter_mut().filter(|error| {
        error.code == codes::CUE_TAG && error.labels.is_empty() && error.help.is_empty()
    }) {
        unused.help = "the variables in .tf files are set with -var NAME=VALUE".into();
    }
    error
}

/// The values that were given for the tag `workspace`.
fn workspace_tags(loader: &Loader) -> Result<Vec<Option<String>>, Error> {
    let Tags { values } = loader.parameters.given_tags(loader.environment())?;
    Ok(values
        .into_iter()
        .filter(|(name, _)| name == TAG)
        .map(|(_, value)| value)
        .collect())
}

/// The workspace that `terraform workspace select` has saved in this checkout, if any.
fn remembered_workspace(loader: &Loader) -> Result<Option<WorkspaceSelection>, Error> {
    let file = loader.context.data_file(SELECTION_FILE);
    let path = loader.directory().join(&file);
    // A test must not depend on what was last selected in this checkout.
    if !path.exists() || loader.purpose.is_test() {
        return Ok(None);
    }
    let text = loader
        .scope()
        .read_text(&path, MAX_FILE_BYTES)
        .map_err(|error| Error::file("read the selected workspace in", &file, &error))?;
    Some(text.trim())
        .filter(|name| !name.is_empty())
        .map(|name| WorkspaceSelection::new(name, &file.display().to_string()))
        .transpose()
}

/// Chooses the workspace of a project: the operator's selection, or else the one that the `cloud`
/// block names, or else `default`.
///
/// HCP Terraform has no workspace `default`, and neither has the backend `remote` with a prefix, so
/// those need a selection.
fn workspace_for(loader: &Loader, backend: Option<&Backend>) -> Result<String, Error> {
    let setting = |name| {
        backend?
            .settings
            .get("workspaces")?
            .as_mapping()?
            .get(name)?
            .as_str()
    };
    let is_cloud = backend.is_some_and(|backend| &*backend.kind == "cloud");
    let only_workspace = if is_cloud { setting("name") } else { None };

    match (loader.selected_workspace()?, only_workspace) {
        (Some(WorkspaceSelection { name, by, .. }), Some(only)) if name != only => {
            let error = Diagnostic::error(
                CODE,
                format!("{by} selects the workspace {name}, but the cloud block names {only:?}"),
            );
            Err(Error::of(error.with_help("remove one of the two")))
        }
        (Some(selection), _) => Ok(selection.name),
        (None, Some(only)) => Ok(unless_unreviewed(
            &loader.context,
            WorkspaceSelection::new(only, "the cloud block")?,
        )?
        .name),
        (None, None) if loader.purpose.is_stateless() || loader.purpose.is_test() => {
            Ok(DEFAULT.to_owned())
        }
        (None, None) if is_cloud || setting("prefix").is_some() => Err(error(
            "no workspace is selected, and the root's backend has no default".to_owned(),
        )),
        (None, None) => Ok(DEFAULT.to_owned()),
    }
}

/// Accepts a selection that comes from a file in the checkout. For a pull request, only `default`
/// is accepted, because it must not choose which state it gets to read.
fn unless_unreviewed(
    context: &RootContext,
    selection: WorkspaceSelection,
) -> Result<WorkspaceSelection, Error> {
    if context.trust().is_reviewed() || selection.name == DEFAULT {
        return Ok(selection);
    }
    Err(error(format!(
        "{} selects the workspace {}, but it is part of the unreviewed checkout",
        selection.by, selection.name
    )))
}

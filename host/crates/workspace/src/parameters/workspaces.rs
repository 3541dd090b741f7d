//! Which workspace a Terraform project is in, and where its state is.
//!
//! `$settings.state` names the state of the workspace `default`. Each other workspace has its own
//! next to that, with `@NAME` added, so no setting can make two of them share one.

use pravo_diag::Diagnostic;
use pravo_model::settings::{Location, StateSettings};
use pravo_model::state::StateStore as _;
use pravo_specification::Root;
use pravo_specification::load::{Reader, Tags};
use pravo_state::TerraformBackend;
use pravo_terraform::config::Backend;
use pravo_terraform::tree::is_project;

use crate::{Error, Loader};

/// The tag that selects a workspace, and through which CUE can read its name.
pub(crate) const TAG: &str = "workspace";
pub(crate) const DEFAULT: &str = TerraformBackend::DEFAULT_WORKSPACE;

/// The file in which `terraform workspace select` saves the name.
pub(crate) const SELECTION_FILE: &str = "environment";
pub(crate) const CODE: &str = "terraform.workspace";
const HOW_TO_SELECT: &str = "select a workspace with -t workspace=NAME or TF_WORKSPACE";
const LONGEST: usize = 90;
const MAX_FILE_BYTES: u64 = 1 << 10;

pub(crate) struct Selection {
    pub(crate) name: String,
    /// What has selected it.
    pub(crate) by: String,
    is_tag: bool,
}

impl Selection {
    pub(crate) fn new(name: &str, by: &str) -> Result<Self, Error> {
        if (1..=LONGEST).contains(&name.len())
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_.~$&+=:@".contains(c))
        {
            return Ok(Self {
                name: name.to_owned(),
                by: by.to_owned(),
                is_tag: false,
            });
        }
        let error = Diagnostic::error(
            CODE,
            format!("{by} does not give a valid name for a workspace"),
        );
        Err(Error::of(error.with_help(format!(
            "a name has up to {LONGEST} letters, digits and characters such as - and _"
        ))))
    }
}

impl Loader {
    /// Reads the root, with a reader that `adjust` may change, and selects the workspace if it is a
    /// project.
    pub(crate) fn parse_with(&self, adjust: impl Fn(Reader) -> Reader) -> Result<Root, Error> {
        let load = |loader: &Self| {
            Ok::<_, Error>(Root::load_with(
                adjust(loader.reader()?),
                &loader.parameters.options(),
            )?)
        };
        if !is_project(self.source()) {
            return load(self);
        }
        // The root gets the tag only if it has a field for it, and then regardless of how the
        // workspace was selected.
        let mut root = load(&self.in_workspace(None)?).map_err(point_to_variables)?;
        let Some(tree) = root.project() else {
            return if self.workspace_tags()?.is_empty() {
                Ok(root)
            } else {
                load(self)
            };
        };
        let name = self.workspace_for(tree.module.backend.as_ref())?;
        if root.tag_usage().is_known(TAG) {
            root = load(&self.in_workspace(Some(&name))?)?;
        }
        root.set_workspace(&name);
        Ok(root)
    }

    /// A loader whose tag `workspace` is replaced or removed.
    pub(crate) fn in_workspace(&self, name: Option<&str>) -> Result<Self, Error> {
        let mut tags = self.parameters.given_tags(self.environment())?;
        tags.values.retain(|(tag, _)| tag != TAG);
        tags.values
            .extend(name.map(|name| (TAG.to_owned(), Some(name.to_owned()))));
        Ok(self.with_only_tags(&tags))
    }

    /// The workspace that the operator has selected, now or with `terraform workspace select`.
    pub(crate) fn selected_workspace(&self) -> Result<Option<Selection>, Error> {
        let variable = |name| {
            Some((
                self.environment()
                    .get(name)
                    .filter(|value| !value.is_empty())?,
                name,
            ))
        };
        let select = |name: &str, by, is_tag| {
            Selection::new(name, by).map(|selection| {
                Some(Selection {
                    is_tag,
                    ..selection
                })
            })
        };
        match (
            self.workspace_tags()?.as_slice(),
            ["PRAVO_TAG_workspace", "PRAVO_TAG_WORKSPACE", "TF_WORKSPACE"]
                .into_iter()
                .find_map(variable),
        ) {
            ([Some(name)], _) => select(name, "the tag workspace", true),
            ([], Some((name, variable))) => select(
                &name.to_string_lossy(),
                variable,
                variable != "TF_WORKSPACE",
            ),
            ([], None) => self
                .remembered_workspace()?
                .map(|selection| self.unless_unreviewed(selection))
                .transpose(),
            _ => Err(error(
                "the tag workspace needs exactly one value".to_owned(),
            )),
        }
    }

    /// Refuses a root that is no longer a project, if the selected workspace still has the objects
    /// from when it was one. The command would use the state of `default` instead.
    pub(crate) fn check_former_workspace(
        &self,
        root: &Root,
        state: &StateSettings,
    ) -> Result<(), Error> {
        if root.project().is_some() || !self.trust().is_reviewed() {
            return Ok(());
        }
        let Ok(Some(Selection { name, by, is_tag })) = self.selected_workspace() else {
            return Ok(());
        };
        if root.state_tags().iter().any(|tags| tags.contains(TAG)) {
            let named = own_name(state).and_then(|own| Some(own.rsplit_once('@')?.1));
            if is_tag || named.is_none_or(|named| named == name) {
                return Ok(());
            }
            let error = Diagnostic::error(
                CODE,
                format!(
                    "{by} selects the workspace {name}, but this root has no .tf files and takes \
                     it from a tag"
                ),
            );
            return Err(Error::of(
                error.with_help(format!("pass -t workspace={name}")),
            ));
        }
        if name == DEFAULT {
            return Ok(());
        }
        let Ok(former) = self.store(&state_of(state.clone(), &name)) else {
            return Ok(());
        };
        if !former
            .view()
            .and_then(|view| view.heads())
            .is_ok_and(|heads| !heads.is_empty())
        {
            return Ok(());
        }
        let error = Diagnostic::error(
            CODE,
            format!(
                "{by} selects the workspace {name}, but this root does not use its state {former}"
            ),
        )
        .with_detail("Only a root that reads .tf files has workspaces.")
        .with_help(
            "add $terraform: {} while there are .tf files; after that, name the state in \
             $settings.state, with a tag for the stage",
        );
        Err(Error::of(error))
    }

    fn workspace_tags(&self) -> Result<Vec<Option<String>>, Error> {
        let Tags { values } = self.parameters.given_tags(self.environment())?;
        Ok(values
            .into_iter()
            .filter(|(name, _)| name == TAG)
            .map(|(_, value)| value)
            .collect())
    }

    fn remembered_workspace(&self) -> Result<Option<Selection>, Error> {
        let file = self.data_file(SELECTION_FILE);
        let path = self.directory().join(&file);
        // A test must not depend on what was last selected in this checkout.
        if !path.exists() || !self.state_kind.is_permanent() {
            return Ok(None);
        }
        let text = self
            .scope()
            .read_text(&path, MAX_FILE_BYTES)
            .map_err(|error| Error::file("read the selected workspace in", &file, &error))?;
        Some(text.trim())
            .filter(|name| !name.is_empty())
            .map(|name| Selection::new(name, &file.display().to_string()))
            .transpose()
    }

    /// HCP Terraform has no workspace `default`, and neither has the backend `remote` with a
    /// prefix.
    fn workspace_for(&self, backend: Option<&Backend>) -> Result<String, Error> {
        let setting = |name| {
            backend?
                .settings
                .get("workspaces")?
                .as_mapping()?
                .get(name)?
                .as_str()
        };
        let is_cloud = backend.is_some_and(|backend| &*backend.kind == "cloud");
        match (
            self.selected_workspace()?,
            setting("name").filter(|_| is_cloud),
        ) {
            (Some(Selection { name, by, .. }), Some(only)) if name != only => {
                let error = Diagnostic::error(
                    CODE,
                    format!(
                        "{by} selects the workspace {name}, but the cloud block names {only:?}"
                    ),
                );
                Err(Error::of(error.with_help("remove one of the two")))
            }
            (Some(selection), _) => Ok(selection.name),
            (None, Some(only)) => Ok(self
                .unless_unreviewed(Selection::new(only, "the cloud block")?)?
                .name),
            (None, None) if self.is_stateless || !self.state_kind.is_permanent() => {
                Ok(DEFAULT.to_owned())
            }
            (None, None) if is_cloud || setting("prefix").is_some() => Err(error(
                "no workspace is selected, and the project's backend has no default".to_owned(),
            )),
            (None, None) => Ok(DEFAULT.to_owned()),
        }
    }

    /// A pull request must not choose which state it gets to read.
    fn unless_unreviewed(&self, selection: Selection) -> Result<Selection, Error> {
        if self.trust().is_reviewed() || selection.name == DEFAULT {
            return Ok(selection);
        }
        Err(error(format!(
            "{} selects the workspace {}, but it is part of the unreviewed checkout",
            selection.by, selection.name
        )))
    }
}

/// For a tag that was probably meant as a variable.
fn point_to_variables(mut error: Error) -> Error {
    for unused in error
        .diagnostics
        .iter_mut()
        .filter(|error| error.code == "cue.tag" && error.labels.is_empty() && error.help.is_empty())
    {
        "the variables in .tf files are set with -var NAME=VALUE".clone_into(&mut unused.help);
    }
    error
}

pub(crate) fn error(summary: String) -> Error {
    Error::of(Diagnostic::error(CODE, summary).with_help(HOW_TO_SELECT))
}

/// The last part of a state's file or key.
fn own_name(state: &StateSettings) -> Option<&str> {
    match &state.location {
        Location::File(path) => path.rsplit('/').next(),
        Location::S3(bucket) | Location::Gcs(bucket) | Location::Azure(bucket) => {
            bucket.key.trim_end_matches('/').rsplit('/').next()
        }
        Location::Postgres { name, .. } => Some(name.as_str()),
    }
}

/// Refuses settings that name the state of one workspace, because `default` would then use it.
pub(crate) fn check_written(state: &StateSettings) -> Result<(), Error> {
    if !own_name(state).is_some_and(|name| name.contains('@')) {
        return Ok(());
    }
    let error = Diagnostic::error(
        CODE,
        "the name in $settings.state has an @, which in a Terraform project marks the state of a \
         workspace",
    );
    Err(Error::of(error.with_help(
        "write the name without @NAME; pravo adds that for the selected workspace",
    )))
}

/// The state of a workspace, given that of `default`.
pub(crate) fn state_of(mut state: StateSettings, workspace: &str) -> StateSettings {
    if workspace == DEFAULT {
        return state;
    }
    match &mut state.location {
        Location::File(path) => *path = file_of(path, workspace),
        Location::S3(bucket) | Location::Gcs(bucket) | Location::Azure(bucket) => {
            bucket.key = format!("{}@{workspace}", bucket.key.trim_end_matches('/'));
        }
        Location::Postgres { name, .. } => *name = format!("{name}@{workspace}"),
    }
    state
}

/// Dots are escaped, or the state of `a.lock` would be the lock of `a`.
pub(crate) fn file_of(path: &str, workspace: &str) -> String {
    if workspace == DEFAULT {
        path.to_owned()
    } else {
        format!("{path}@{}", workspace.replace('.', "%2E"))
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::settings::Bucket;

    use super::*;

    #[test]
    fn every_store_has_a_state_for_each_workspace() {
        let locations = |name: &str, file: &str| {
            let mut bucket = Bucket::default();
            name.clone_into(&mut bucket.key);
            let postgres = Location::Postgres {
                url: None,
                name: name.trim_end_matches('/').to_owned(),
            };
            [
                Location::File(file.to_owned()),
                Location::S3(bucket.clone()),
                Location::Gcs(bucket.clone()),
                Location::Azure(bucket),
                postgres,
            ]
        };
        for (base, own) in locations("shop/", "pravo.state")
            .into_iter()
            .zip(locations("shop@v1.2", "pravo.state@v1%2E2"))
        {
            assert_eq!(state_of(base.clone().into(), DEFAULT).location, base);
            assert_eq!(state_of(base.into(), "v1.2").location, own);
        }
    }
}

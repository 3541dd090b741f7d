//! Notes how the variables of a run were given, and finds those that a later run has forgotten.

use std::collections::BTreeSet;
use std::path::Path;

use pravo_engine::Plan;
use pravo_model::state::StateView;
use pravo_registry::ContentHash;
use pravo_secrets::classifier::{is_switch, may_be_secret};
use pravo_terraform::hcl::value::Value;
use pravo_terraform::variables::literal;
use serde::{Deserialize, Serialize};

use super::provenance::{is_state_credential, relative_to};
use super::variables::{SetVariables, name_and_value, selects_state};
use crate::parameters::saved::SourceKind;
use crate::{Error, Workspace};

/// A longer value is left out of the state, like a secret.
const LONGEST_VALUE: usize = 64 << 10;

/// The variables that were given to a run.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct GivenVariables {
    pub(super) variables: Vec<GivenVariable>,
    /// A keyed hash of `terraform.tfvars` and the other files that a project reads by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) automatic_files: Option<String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct GivenVariable {
    pub(super) name: String,
    pub(super) kind: VariableKind,
    /// The argument of `-t`, or a literal in HCL. `None` if it may be a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) value: Option<String>,
    /// The file that has set it, relative to the root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) file: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum VariableKind {
    Tag,
    Terraform,
}

impl GivenVariables {
    /// The variables that the apply of `plan` is to store. The plan has to bring them, because the
    /// apply of a saved plan no longer knows their files.
    pub(super) fn of(
        workspace: &Workspace,
        state: &dyn StateView,
        plan: &Plan,
    ) -> Result<Self, Error> {
        let mut given = Self {
            variables: given_tags(workspace, plan)?,
            automatic_files: automatic_files_hash(workspace, state),
        };
        given.variables.extend(project_variables(workspace, plan));

        // When several roots are applied from a saved plan, each is planned again without its files.
        if workspace.loader.parameters.is_from_saved_plan {
            let earlier = SetVariables::given_to_last_apply(workspace, state)?;
            for variable in given.variables.iter_mut().filter(|one| one.file.is_none()) {
                let same = earlier
                    .variables
                    .iter()
                    .find(|one| one.name == variable.name);
                variable.file = same.and_then(|same| same.file.clone());
            }
        }

        // The resources that this plan leaves out still have the values of the earlier apply.
        if plan.is_partial() || !plan.document.held_back.is_empty() {
            for forgotten in forgotten(workspace, state)? {
                given.variables.retain(|one| one.name != forgotten.name);
                given.variables.push(forgotten);
            }
        }
        Ok(given)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.variables.is_empty()
    }
}

/// The variables of the last apply that this run lacks, unless it has read the file that had them.
pub(super) fn forgotten(
    workspace: &Workspace,
    state: &dyn StateView,
) -> Result<Vec<GivenVariable>, Error> {
    let earlier = SetVariables::given_to_last_apply(workspace, state)?;
    if earlier.is_empty() {
        return Ok(Vec::new());
    }

    let root = workspace.root();
    let tags = root.tags().values.iter();
    let tags: BTreeSet<&str> = tags.map(|tag| name_and_value(root, tag).0).collect();
    let files = files_read(workspace);
    let has_same_automatic_files =
        earlier.automatic_files == automatic_files_hash(workspace, state);

    let is_lacking = |variable: &GivenVariable| {
        let name = variable.name.as_str();
        if variable.kind == VariableKind::Tag {
            return !tags.contains(name)
                && !root.tag_usage().has_value(name)
                && !selects_state(root, name);
        }

        let variables = &workspace.loaded.variables;
        let mut sources = variables.saved.sources.iter();
        match sources.find(|source| source.variables.iter().any(|one| one.name == name)) {
            // An unchanged `terraform.tfvars` was overridden in the last apply, like a default.
            Some(source) => {
                matches!(source.kind, SourceKind::AutomaticFile(_)) && has_same_automatic_files
            }
            None => variables.values.contains_key(name),
        }
    };
    let mut forgotten = earlier.variables.clone();
    forgotten.retain(|variable| {
        let was_file_read = variable
            .file
            .as_ref()
            .is_some_and(|file| files.contains(file));
        !was_file_read && is_lacking(variable)
    });

    // The code may have marked a variable as sensitive since its value was stored.
    for variable in &mut forgotten {
        if is_marked(workspace, variable) {
            variable.value = None;
        }
    }
    Ok(forgotten)
}

fn is_marked(workspace: &Workspace, variable: &GivenVariable) -> bool {
    let root = workspace.root();
    let name = variable.name.as_str();
    match variable.kind {
        VariableKind::Tag => {
            root.tag_usage().may_be_sensitive(name)
                || workspace.loaded.sensitive_tags().contains(name)
        }
        VariableKind::Terraform => root
            .project()
            .and_then(|project| project.module.variables.get(name))
            .is_some_and(|declared| declared.sensitive),
    }
}

fn given_tags(workspace: &Workspace, plan: &Plan) -> Result<Vec<GivenVariable>, Error> {
    let root = workspace.root();
    let usage = root.tag_usage();
    let tags = root.tags();
    if tags.values.is_empty() {
        return Ok(Vec::new());
    }

    let sensitive = workspace.loaded.sensitive_tags();
    let mut files = Vec::new();
    for file in workspace.loader.parameters.all_tag_files() {
        let in_file = file.tags(workspace.loader.environment())?;
        files.push((name_of_file(workspace, file.path()), in_file));
    }

    let mut given = Vec::new();
    for (tag, argument) in tags.values.iter().zip(tags.arguments()) {
        let (name, value) = name_and_value(root, tag);
        if selects_state(root, name) || !usage.is_known(name) {
            continue;
        }

        let is_withheld = usage.may_be_sensitive(name)
            || sensitive.contains(name)
            || plan.secret_tags().contains(&argument)
            || argument.len() > LONGEST_VALUE
            || looks_secret(workspace, plan, name, value);
        // Without the value, a later run could not see that nothing is lost by leaving it out.
        if is_withheld && usage.written_default(name) == Some(value) {
            continue;
        }

        let file = files.iter().rfind(|(_, tags)| tags.values.contains(tag));
        given.push(GivenVariable {
            name: name.to_owned(),
            kind: VariableKind::Tag,
            value: (!is_withheld).then_some(argument),
            file: file.map(|(name, _)| name.clone()),
        });
    }
    Ok(given)
}

/// The variables of a Terraform project, except for ephemeral ones, which no object depends on.
fn project_variables(workspace: &Workspace, plan: &Plan) -> Vec<GivenVariable> {
    let mut given = Vec::new();
    let Some(project) = workspace.root().project() else {
        return given;
    };

    let variables = &workspace.loaded.variables;
    for source in &variables.saved.sources {
        for saved in &source.variables {
            let name = saved.name.as_str();
            let declared = project.module.variables.get(name);
            let Some((declared, value)) = declared.zip(variables.values.get(name)) else {
                continue;
            };

            let text = literal(value);
            let assignment = format!(" {name}={text}");
            let is_withheld = declared.sensitive
                || text.len() > LONGEST_VALUE
                || plan
                    .secret_tags()
                    .iter()
                    .any(|tag| tag.ends_with(&assignment))
                || has_secret_part(workspace, plan, name, value);
            let default = declared.default.as_ref().map(as_argument);
            if is_withheld && default == Some(as_argument(value)) {
                continue;
            }

            given.push(GivenVariable {
                name: name.to_owned(),
                kind: VariableKind::Terraform,
                value: (!is_withheld).then_some(text),
                file: file_of_source(workspace, &source.kind),
            });
        }
    }
    given
}

/// A value as `-var` takes it: a string without its quotes, and anything else as a literal.
pub(super) fn as_argument(value: &Value) -> String {
    value.as_str().map_or_else(|| literal(value), str::to_owned)
}

fn looks_secret(workspace: &Workspace, plan: &Plan, name: &str, text: &str) -> bool {
    !text.is_empty()
        && !is_switch(text)
        && (may_be_secret(name, text)
            || plan.logs_in_with(text)
            || is_state_credential(workspace, text))
}

/// Whether a value may be a secret or contain one. `name` is its variable or its key.
fn has_secret_part(workspace: &Workspace, plan: &Plan, name: &str, value: &Value) -> bool {
    let is_secret = |name: &str, part: &Value| has_secret_part(workspace, plan, name, part);
    if let Some(elements) = value.as_sequence() {
        elements.iter().any(|element| is_secret(name, element))
    } else if let Some(entries) = value.as_mapping() {
        let has_secret_name = !entries.is_empty() && may_be_secret(name, "");
        has_secret_name || entries.iter().any(|(key, part)| is_secret(key, part))
    } else {
        !value.is_null() && looks_secret(workspace, plan, name, &as_argument(value))
    }
}

/// The files of variables that this run has read, as [`GivenVariable::file`] names them.
fn files_read(workspace: &Workspace) -> BTreeSet<String> {
    let of_tags = workspace.loader.parameters.all_tag_files();
    let of_project = workspace.loaded.variables.saved.sources.iter();
    of_tags
        .map(|file| name_of_file(workspace, file.path()))
        .chain(of_project.filter_map(|source| file_of_source(workspace, &source.kind)))
        .collect()
}

fn file_of_source(workspace: &Workspace, source: &SourceKind) -> Option<String> {
    match source {
        SourceKind::Environment | SourceKind::CommandLine => None,
        SourceKind::AutomaticFile(path) => Some(path.clone()),
        SourceKind::NamedFile(path) => Some(name_of_file(workspace, Path::new(path))),
    }
}

/// A name for a file on the command line that is the same in every checkout and working directory.
pub(super) fn name_of_file(workspace: &Workspace, path: &Path) -> String {
    // The real path of a pipe has the ID of the process in it.
    if path.starts_with("/dev") {
        return path.display().to_string();
    }
    let loader = &workspace.loader;
    let relative = relative_to(loader.directory(), &loader.resolve(path));
    relative.display().to_string()
}

/// The files may hold secrets, so their hash is keyed with the key of the state.
fn automatic_files_hash(workspace: &Workspace, state: &dyn StateView) -> Option<String> {
    let texts = &workspace.loaded.variables.automatic_texts;
    if texts.is_empty() {
        return None;
    }
    let mut bytes = state.key().to_vec();
    bytes.extend(texts.iter().flat_map(|text| text.bytes()));
    Some(ContentHash::of(&bytes).hex())
}

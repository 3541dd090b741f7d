//! The sources of a Terraform project's variables.
//!
//! From lowest to highest precedence: `TF_VAR_NAME`, `terraform.tfvars`, `terraform.tfvars.json`,
//! the `.auto.tfvars` and `.auto.tfvars.json` files by name, and `-var` and `-var-file` as they are
//! given.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use pravo_diag::{Diagnostic, FileId};
use pravo_files::{Environment, Scope};
use pravo_specification::Root;
use pravo_terraform::config::{Module, Variable};
use pravo_terraform::hcl::limits::SOURCE_BYTES;
use pravo_terraform::hcl::syntax;
use pravo_terraform::hcl::value::{Marks, Name, Value};
use pravo_terraform::tree::VariableSources;
use pravo_terraform::variables::{Source, Variables};

use super::saved::{SavedVariables, SourceKind};
use crate::{Error, Parameters};

/// A `-var` or `-var-file` option.
#[derive(Clone, Debug)]
pub enum VariableOption {
    Value { name: String, text: String },
    File(VariableFile),
}

/// The argument of `-var-file`. It is read only once, because it may be a pipe.
#[derive(Clone, Debug)]
pub struct VariableFile {
    path: PathBuf,
    text: Arc<OnceLock<Result<Arc<str>, Error>>>,
}

impl VariableFile {
    pub fn new(path: PathBuf) -> Self {
        Self {
            path,
            text: Arc::default(),
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// A file that is not on disk.
    pub fn with_text(path: PathBuf, text: String) -> Self {
        Self {
            path,
            text: Arc::new(OnceLock::from(Ok(text.into()))),
        }
    }

    pub(crate) fn text(&self, environment: &Environment) -> Result<Arc<str>, Error> {
        let directory = environment.working_directory();
        self.text
            .get_or_init(|| read(directory, &self.path, &Scope::default()))
            .clone()
    }

    pub(crate) fn source(&self, environment: &Environment) -> Result<Source, Error> {
        Ok(file(&self.path, self.text(environment)?))
    }

    /// The names that the file sets. `None` if it cannot be read or parsed.
    pub(crate) fn names(&self, environment: &Environment) -> Option<Vec<String>> {
        let Source::File { text, is_json, .. } = self.source(environment).ok()? else {
            return None;
        };
        let body = if is_json {
            syntax::parse_json(FileId(0), &text)
        } else {
            syntax::parse(FileId(0), &text)
        };
        let attributes = body.and_then(|body| body.attributes()).ok()?;
        let names = attributes.iter().map(|one| one.name.text.to_string());
        Some(names.collect())
    }
}

/// Where a source comes from, which decides how a saved plan repeats it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VariableOrigin {
    Environment,
    /// A file in the root that is read without being named.
    Automatic,
    CommandLine,
}

/// What is kept about a project's variables once their values have been handed to the root.
#[derive(Clone, Default)]
pub(crate) struct ProjectVariables {
    /// What a plan saves of them.
    pub(crate) saved: SavedVariables,
    pub(crate) warnings: Vec<Diagnostic>,
    /// The required ones that have no value, except for ephemeral ones.
    pub(crate) unset: Vec<Name>,
    /// All required ones that have no value.
    pub(crate) missing: Vec<Arc<Variable>>,
    /// The given values and the defaults, except for ephemeral variables and those that CUE sets.
    pub(crate) values: BTreeMap<Name, Value>,
    /// The contents of the files that are read without being named.
    pub(crate) automatic_texts: Vec<Arc<str>>,
}

impl ProjectVariables {
    /// Drops the warnings about names in a `-var-file` that `root` does not declare, except for those
    /// about the file that is the root's own.
    pub(crate) fn drop_warnings_about_named_files(&mut self, root: &Root, own_file: Option<&Path>) {
        let saved = &self.saved.sources;
        self.warnings.retain(|warning| {
            let label = warning.labels.first();
            let Some(file) = label.and_then(|label| root.sources().get(label.span.file)) else {
                return true;
            };
            let named = SourceKind::NamedFile(file.path().display().to_string());
            own_file == Some(file.path()) || !saved.iter().any(|source| source.kind == named)
        });
    }
}

/// Reads the variables from all sources, and sets them in the project of the root in `directory`.
/// The values of those that are `marked` become ephemeral.
pub(crate) fn set(
    parameters: &Parameters,
    environment: &Environment,
    directory: &Path,
    scope: impl FnOnce() -> Scope,
    root: &mut Root,
    marked: &[String],
) -> Result<ProjectVariables, Error> {
    let Some(module) = root.project().map(|tree| tree.module.clone()) else {
        return if parameters.variables.is_empty() {
            Ok(ProjectVariables::default())
        } else {
            Err(not_a_project())
        };
    };

    let (origins, given): (Vec<VariableOrigin>, Vec<Source>) =
        VariableInputs::new(parameters, environment)
            .read(&module, directory, &scope())?
            .into_iter()
            .unzip();
    let variables = Variables::read(&module, &given, root.sources_mut())
        .map_err(|errors| Error::new(errors, root.sources().clone()))?;
    parameters.saved_variables.require_ephemerals(&variables)?;
    let saved = SavedVariables::new(
        root.workspace(),
        &module,
        origins.iter().copied().zip(&given),
        &variables,
    );

    let automatic_texts = origins
        .iter()
        .zip(&given)
        .filter_map(|given| match given {
            (VariableOrigin::Automatic, Source::File { text, .. }) => Some(Arc::clone(text)),
            _ => None,
        })
        .collect();

    let Variables {
        values,
        inputs,
        warnings,
    } = variables;
    let in_cue = root.project_inputs();
    let required = module
        .variables
        .values()
        .filter(|variable| variable.default.is_none());
    let missing: Vec<_> = required
        .filter(|one| !values.contains_key(&one.name) && !in_cue.contains(&*one.name))
        .cloned()
        .collect();
    let unset = missing
        .iter()
        .filter(|variable| !variable.ephemeral)
        .map(|variable| variable.name.clone())
        .collect();
    let effective = module
        .variables
        .values()
        .filter(|variable| !variable.ephemeral && !in_cue.contains(&*variable.name))
        .filter_map(|variable| {
            let given = values.get(&variable.name).map(|setting| &setting.value);
            let value = given.or(variable.default.as_ref())?;
            Some((variable.name.clone(), value.clone()))
        })
        .collect();

    root.add_inputs(inputs);
    root.set_variables(
        values
            .into_iter()
            .map(|(name, setting)| {
                let marks = Marks {
                    concealed: false,
                    sensitive: false,
                    ephemeral: marked.iter().any(|marked| **marked == *name),
                };
                (name, (setting.value.marked(marks), Some(setting.span)))
            })
            .collect(),
    );
    Ok(ProjectVariables {
        saved,
        warnings,
        unset,
        missing,
        values: effective,
        automatic_texts,
    })
}

fn not_a_project() -> Error {
    let error = Diagnostic::error(
        "terraform.variable",
        "variables of a Terraform project were given, but this root has no .tf files",
    );
    Error::of(
        error
            .with_help("the variables of a CUE root are its tags, the fields that have @tag(NAME)"),
    )
}

/// What sets variables, apart from the files in the root.
pub(super) struct VariableInputs {
    options: Vec<VariableOption>,
    saved: SavedVariables,
    environment: Environment,
    ignores_automatic_files: bool,
}

impl VariableInputs {
    pub(super) fn new(parameters: &Parameters, environment: &Environment) -> Self {
        Self {
            options: parameters.variables.clone(),
            saved: parameters.saved_variables.clone(),
            ignores_automatic_files: parameters.ignores_automatic_variables,
            environment: environment.clone(),
        }
    }

    /// Reads all sources of variables, from the lowest precedence to the highest.
    fn read(
        &self,
        module: &Module,
        root: &Path,
        scope: &Scope,
    ) -> Result<Vec<(VariableOrigin, Source)>, Error> {
        let saved = &self.saved;
        let environment = &self.environment;
        let options = self.options.iter().map(|option| match option {
            VariableOption::Value { name, text } => Ok(text_source("-var ", name, text)),
            VariableOption::File(file) => file.source(environment),
        });
        let automatic = if self.ignores_automatic_files {
            Vec::new()
        } else {
            automatic_files(root, scope)?
        };
        let groups = [
            (VariableOrigin::Environment, vec![saved.environment()]),
            (
                VariableOrigin::Environment,
                from_environment(module, environment)?,
            ),
            (VariableOrigin::Automatic, automatic),
            (
                VariableOrigin::CommandLine,
                saved.options(root, environment)?,
            ),
            (
                VariableOrigin::CommandLine,
                options.collect::<Result<_, _>>()?,
            ),
        ];
        Ok(groups
            .into_iter()
            .flat_map(|(origin, sources)| sources.into_iter().map(move |source| (origin, source)))
            .collect())
    }
}

impl VariableSources for VariableInputs {
    fn sources(
        &self,
        project: &Module,
        root: &Path,
        scope: &Scope,
    ) -> Result<Vec<Source>, Vec<Diagnostic>> {
        let sources = self
            .read(project, root, scope)
            .map_err(|error| error.diagnostics)?;
        Ok(sources.into_iter().map(|(_, source)| source).collect())
    }
}

fn text_source(prefix: &str, name: &str, text: &str) -> Source {
    Source::Text {
        origin: format!("{prefix}{name}"),
        name: name.to_owned(),
        text: text.to_owned(),
    }
}

/// The values of the `TF_VAR_` variables. Only declared names are looked up, because one
/// environment may serve many projects.
fn from_environment(module: &Module, environment: &Environment) -> Result<Vec<Source>, Error> {
    let set = module
        .variables
        .keys()
        .filter_map(|name| Some((name, environment.get(format!("TF_VAR_{name}"))?)));
    set.map(|(name, value)| match value.to_str() {
        Some(text) => Ok(text_source("TF_VAR_", name, text)),
        None => Err(Error::message(
            "terraform.variable",
            format!("the value of TF_VAR_{name} is not UTF-8"),
        )),
    })
    .collect()
}

/// Reads `terraform.tfvars` and its JSON form, and then the `.auto.tfvars` files in the order of
/// their names.
fn automatic_files(root: &Path, scope: &Scope) -> Result<Vec<Source>, Error> {
    let entries = root.read_dir().and_then(|entries| {
        entries
            .map(|entry| Ok(entry?.file_name()))
            .collect::<Result<Vec<_>, _>>()
    });
    let mut ranked = Vec::new();
    for name in entries.map_err(|error| Error::file("read", root, &error))? {
        ranked.extend(automatic_rank(&name).map(|rank| (rank, name)));
    }
    ranked.sort();
    ranked
        .iter()
        .map(|(_, name)| Ok(file(name.as_ref(), read(root, name.as_ref(), scope)?)))
        .collect()
}

/// Whether a project reads the file with this name without being told to.
pub(crate) fn is_automatic_file(name: &OsStr) -> bool {
    automatic_rank(name).is_some()
}

/// The precedence of a file that a project reads without being told to. `None` for other files.
fn automatic_rank(name: &OsStr) -> Option<u8> {
    let name = name.as_encoded_bytes();
    match name.strip_suffix(b".json").unwrap_or(name) {
        b"terraform.tfvars" => Some(0),
        other if other.ends_with(b".auto.tfvars") => Some(1),
        _ => None,
    }
}

fn read(directory: &Path, path: &Path, scope: &Scope) -> Result<Arc<str>, Error> {
    scope
        .read_text(&directory.join(path), SOURCE_BYTES as u64)
        .map(Arc::from)
        .map_err(|error| Error::file("read the variables in", path, &error))
}

fn file(path: &Path, text: Arc<str>) -> Source {
    Source::File {
        path: path.display().to_string(),
        text,
        is_json: pravo_files::extension(path).is_some_and(|extension| extension == "json"),
    }
}

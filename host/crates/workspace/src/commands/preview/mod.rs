//! Checks a package for an editor, with the schemas that `pravo init` has cached.
//!
//! The code may be a stranger's, so this starts no provider, opens no state, uses no network and
//! writes no file. Tags and variables in the environment may be secrets, so their values are
//! treated as unknown.

mod declarations;
mod providers;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use pravo_diag::{Diagnostic, SourceMap, Span, codes};
use pravo_engine::{Engine, Failure, Known, Wanted};
use pravo_files::{Environment, Scope};
use pravo_model::front_end::Purpose;
use pravo_modules::terraform::Verifier;
use pravo_registry::Requirement;
use pravo_registry::terraform_modules::Stamps;
use pravo_specification::load::Reader;
use pravo_specification::{Rejected, Root, Values, advise, missing_tags};

pub use self::declarations::{Declaration, Declarations};
use self::providers::SchemasOnly;
pub use crate::loader::project::is_initialised;
use crate::parameters::tags;
use crate::providers::{CachedSchemas, import_error, inventory, required_by};
use crate::root::UnlinkedRoot;
use crate::{Error, Loader};

/// An error can hide that a further tag is missing, so it may take several evaluations to find them
/// all.
const MOST_ATTEMPTS: usize = 4;

/// What a root has installed. Load it again after `pravo init`.
pub struct Installation {
    loader: Loader,
    schemas: Result<Arc<CachedSchemas>, Error>,
    /// The latest requirements that the lock file was found to satisfy.
    satisfied: Mutex<Vec<Requirement>>,
}

impl Installation {
    pub fn load(loader: Loader) -> Self {
        Self {
            schemas: CachedSchemas::load(&loader).map(Arc::new),
            loader,
            satisfied: Mutex::default(),
        }
    }

    pub fn schemas(&self) -> Option<&CachedSchemas> {
        self.schemas.as_deref().ok()
    }

    /// Fails if `pravo init` has to run.
    fn check(&self, root: &Root) -> Result<(), Error> {
        let required = required_by(root);
        let mut satisfied = self
            .satisfied
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if required != *satisfied {
            inventory(&self.loader)?
                .load(&required)
                .map_err(|error| import_error(&error, root, self.loader.environment()))?;
            *satisfied = required;
        }
        Ok(())
    }
}

/// A package to check.
#[derive(Clone)]
pub struct Preview {
    /// A loader for the package's directory.
    pub loader: Loader,
    /// The name in its package clause, which may be empty.
    pub package: String,
    /// The installation of the package itself, or of a root that may import the package.
    pub installation: Arc<Installation>,
    /// The directories outside its module that it may read, besides its own.
    pub readable: Vec<PathBuf>,
}

/// The result of a check.
#[derive(Default)]
pub struct Checked {
    /// The errors and warnings, with advice added.
    pub diagnostics: Vec<Diagnostic>,
    pub sources: SourceMap,
    /// Present if the evaluation succeeded.
    pub values: Option<Values>,
}

impl From<Error> for Checked {
    fn from(
        Error {
            diagnostics,
            sources,
        }: Error,
    ) -> Self {
        Self {
            diagnostics,
            sources,
            values: None,
        }
    }
}

impl Preview {
    /// A reader that finds the package's imports.
    pub fn reader(&self) -> Result<Reader, Error> {
        Ok(self.confine(self.without_secrets().reader()?))
    }

    /// Reports what `pravo validate` does, except for the checks that providers make themselves.
    pub async fn check(&self) -> Checked {
        let mut missing = BTreeSet::new();
        let mut checked = self.check_without(&missing).await;
        for _ in 1..MOST_ATTEMPTS {
            let known = missing.len();
            missing.extend(missing_tags(&checked.diagnostics, &checked.sources));
            if missing.len() == known {
                break;
            }
            checked = self.check_without(&missing).await;
        }

        checked.diagnostics = advise(&checked.diagnostics, &checked.sources);
        checked
    }

    /// One attempt of [`Preview::check`], in which the `missing` tags are unknown. Each of those
    /// tags gets a warning.
    async fn check_without(&self, missing: &BTreeSet<String>) -> Checked {
        let loader = self.without_secrets();
        let (mut root, is_root) = match self.read(&loader) {
            Ok(read) => read,
            Err(error) => return error.into(),
        };

        let assumed = self.assume_unknown_tags(&mut root, missing);
        let sources = root.sources().clone();
        let mut checked = self
            .evaluate(loader, root, is_root)
            .await
            .unwrap_or_else(Checked::from);
        if checked.sources.iter().next().is_none() {
            checked.sources = sources;
        }

        for (tag, at) in assumed.into_iter().filter(|(tag, _)| missing.contains(tag)) {
            let warning = Diagnostic::warning(
                "lsp.tag",
                format!("the variable {tag} is not set, so what depends on it is not checked"),
            );
            let help = format!(
                "add \"{tag}=…\" to the language server's setting `tags`, or start it with -t \
                 {tag}=…"
            );
            checked.diagnostics.push(warning.at(at, "").with_help(help));
        }
        checked
    }

    /// Treats the `missing` tags, and the tags that the environment sets, as unknown. Returns the
    /// affected tags with their places in the code.
    fn assume_unknown_tags(
        &self,
        root: &mut Root,
        missing: &BTreeSet<String>,
    ) -> BTreeMap<String, Span> {
        let from_environment =
            tags::from_environment(self.loader.environment()).unwrap_or_default();
        root.assume_unknown_tags(|tag| {
            missing.contains(tag) || from_environment.named(tag).is_some()
        })
    }

    /// Reads the package, and tells whether it is a root.
    ///
    /// Only the package in the directory of the installation counts as a root. If the directory has
    /// several packages and no lock file, or its root is another package, the wanted package is
    /// read on its own.
    fn read(&self, loader: &Loader) -> Result<(Root, bool), Error> {
        let is_installed_here = self.installation.loader.directory() == loader.directory();
        match loader.parse_with(|reader| self.confine(reader)) {
            Ok(root) if self.package.is_empty() || root.package().name == self.package => {
                let is_root =
                    root.has_meta_fields() || is_installed_here && !root.requirements().is_empty();
                return Ok((root, is_root && is_installed_here));
            }
            // Only a root has to be the only package in its directory.
            Err(error)
                if is_initialised(loader.directory())
                    || error
                        .diagnostics
                        .iter()
                        .all(|error| error.code != codes::CUE_PACKAGE) =>
            {
                return Err(error);
            }
            _ => {}
        }
        let mut reader = self.reader()?;
        let package = reader
            .package(loader.directory(), Some(&self.package))
            .map_err(|errors| Error::new(errors, reader.sources().clone()))?;
        Ok((
            Root::of(reader, package, &loader.parameters.options())?,
            false,
        ))
    }

    /// Evaluates a parsed package against the cached schemas: as a root if `is_root`, and otherwise
    /// as a plain package. An outdated installation is fatal only if a needed schema is missing.
    async fn evaluate(&self, loader: Loader, root: Root, is_root: bool) -> Result<Checked, Error> {
        let schemas = self.installation.schemas.clone()?;
        let not_installed = self.installation.check(&root).err();
        if let Some(error) = &not_installed
            && root
                .requirements()
                .iter()
                .any(|required| schemas.schema(&required.package).is_err())
        {
            return Err(error.clone());
        }

        let result = if is_root {
            validate(&loader.with_providers(Arc::new(SchemasOnly(schemas))), root).await
        } else {
            root.check_marks()
                .and_then(|()| root.preview_as_package(&|package| schemas.schema(package)))
                .map(|values| Checked {
                    diagnostics: root.self_references(),
                    sources: root.sources().clone(),
                    values: Some(values),
                })
                .map_err(Error::from)
        };
        let mut checked = result.unwrap_or_else(Checked::from);
        checked.diagnostics.extend(
            not_installed
                .into_iter()
                .flat_map(|error| error.diagnostics),
        );
        Ok(checked)
    }

    /// A copy of the loader whose environment lacks the values of tags and Terraform variables.
    fn without_secrets(&self) -> Loader {
        let is_value =
            |name: &[u8]| name.starts_with(tags::PREFIX.as_bytes()) || name.starts_with(b"TF_VAR_");
        let all = self.loader.environment();
        let kept = all
            .variables()
            .filter(|(name, _)| !is_value(name.as_encoded_bytes()));
        let empty = Environment::default().with_working_directory(all.working_directory());
        self.loader
            .clone()
            .with_environment(kept.fold(empty, |environment, (name, value)| {
                environment.with_variable(name, value)
            }))
    }

    /// Limits a reader to the files that the language server may read. The reader accepts tags that
    /// the package lacks, because one set of tags serves all open packages. It uses no stamps for
    /// verified modules, because those would have to be written.
    fn confine(&self, reader: Reader) -> Reader {
        let home = &self.installation.loader;
        let readable = self
            .readable
            .iter()
            .map(PathBuf::as_path)
            .chain(reader.module_directories())
            .chain([home.directory()]);
        let scope = readable.fold(
            Scope::checkout(self.loader.directory()).read_by("the language server"),
            Scope::with,
        );
        let downloads = Verifier::new(home.directory(), home.environment(), Stamps::default());
        reader
            .sharing_tags()
            .with_scope(scope)
            .with_store(home.modules())
            .with_downloads(Arc::new(downloads))
    }
}

/// Validates a root with the engine against an empty state, and keeps the evaluated values for the
/// editor.
async fn validate(loader: &Loader, root: Root) -> Result<Checked, Error> {
    let loaded = UnlinkedRoot::of(loader, root)?.link_unknown(loader)?;
    let state = pravo_state::empty()?;
    let values = Arc::new(OnceLock::new());
    let front_end = |purpose: &Purpose| {
        let schemas = |package: &str| loaded.providers.schema(package);
        let conversation = loaded
            .root
            .preview_conversation(&schemas, purpose, values.clone());
        conversation.map_err(
            |Rejected {
                 diagnostics,
                 sources,
             }| Failure::new(diagnostics, sources),
        )
    };

    // Asking for every computed attribute takes three times as long, and all answers would be
    // unknown. The outputs of modules may be known.
    let wanted = if loaded.root.has_terraform() {
        Wanted::All
    } else {
        Wanted::Nothing
    };
    let validation = Engine::new(&front_end, loaded.providers.shared())
        .evaluation(&*state, Known::Nothing, wanted)
        .validate()
        .await;

    let mut checked = match validation.map(|validation| {
        (
            validation.warnings,
            validation.conversation.sources().clone(),
        )
    }) {
        Ok((diagnostics, sources)) => Checked {
            diagnostics,
            sources,
            values: Arc::into_inner(values).and_then(OnceLock::into_inner),
        },
        Err(failure) => loaded.with_sources(failure).into(),
    };
    let slips = loaded.self_references_besides(&checked.diagnostics);
    checked.diagnostics.extend(slips);
    checked.diagnostics.extend(loaded.warnings());
    Ok(checked)
}

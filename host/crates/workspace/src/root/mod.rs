//! A specification with its settings and providers, and the states that those settings name.

mod clean_up;
mod code;
pub(crate) mod missing_outputs;
pub(crate) mod moved_from;
mod neighbour;
pub(crate) mod other_outputs;
pub(crate) mod policies;
pub(crate) mod protected;
pub(crate) mod provider_set;
pub(crate) mod published;
pub(crate) mod remote_state;
pub(crate) mod roots;
pub(crate) mod settings;
pub(crate) mod stages;
pub mod state;
pub mod workspaces;

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Severity, SourceMap, codes};
use pravo_engine::{Engine, FrontEnd, Known, Validation, Wanted};
use pravo_model::front_end::Purpose;
use pravo_model::settings::{RootRemoval, RootSettings};
use pravo_model::specification::VersionConstraint;
use pravo_specification::{Rejected, Root};

use self::clean_up::without_resources;
use self::provider_set::ProviderSet;
use self::roots::OtherRoots;
use self::settings::admit_settings;
use crate::base::advice::join_lines;
use crate::base::blocking::STACK;
use crate::parameters::variables::ProjectVariables;
use crate::{Error, Loader};

/// How many mistakes a plan warns about.
const MOST_WARNINGS: usize = 10;

/// A root whose specification, settings and providers are loaded. See [`Loader::load`].
pub struct LoadedRoot {
    pub(crate) root: Arc<Root>,
    pub(crate) providers: ProviderSet,
    pub(crate) root_settings: RootSettings,
    pub(crate) variables: ProjectVariables,
    /// Whether the engine sees no resources: see `Scratch::is_clean_up` and `RootRemoval::Forget`.
    pub(crate) hides_resources: bool,
}

/// A root whose settings are checked, but whose `$roots` are not filled in yet.
pub(crate) struct UnlinkedRoot {
    pub(crate) root: Root,
    providers: ProviderSet,
    pub(crate) root_settings: RootSettings,
    variables: ProjectVariables,
}

impl Loader {
    /// Loads the root without opening any state, so it works offline. The values of other roots are
    /// unknown.
    ///
    /// # Errors
    /// If the specification or its settings have errors, or if `pravo init` has to run first.
    pub fn load(&self) -> Result<LoadedRoot, Error> {
        UnlinkedRoot::read(self)?.link_unknown(self)
    }
}

impl UnlinkedRoot {
    pub(crate) fn read(loader: &Loader) -> Result<Self, Error> {
        Self::read_with(loader, |_| ())
    }

    /// Like [`UnlinkedRoot::read`], and lets the caller adjust the root before it is evaluated.
    ///
    /// The root is first parsed strictly. If its only errors are about tags, it is parsed again
    /// with unknown tags allowed, and is accepted if its policies declare all of those. So `adjust`
    /// must not rely on the strict parse having succeeded.
    pub(crate) fn read_with(
        loader: &Loader,
        adjust: impl FnOnce(&mut Root),
    ) -> Result<Self, Error> {
        let evaluate = |mut root| {
            adjust(&mut root);
            Self::of(loader, root)
        };
        match loader.parse() {
            // The tag may belong to a policy, and only the settings say which ones there are.
            Err(error)
                if error
                    .diagnostics
                    .iter()
                    .all(|one| one.code == codes::CUE_TAG) =>
            {
                match loader.parse_sharing_tags().and_then(evaluate) {
                    Ok(read) if policies::take_other_tags(loader, &read)? => Ok(read),
                    _ => Err(error),
                }
            }
            parsed => evaluate(parsed?),
        }
    }

    pub(crate) fn sensitive_tags(&self) -> BTreeSet<String> {
        self.root
            .sensitive_tags(&|package| self.providers.schema(package))
    }

    /// Sets the variables of a parsed root, loads its providers, and evaluates and checks its
    /// settings.
    pub(crate) fn of(loader: &Loader, mut root: Root) -> Result<Self, Error> {
        if let Some((addresses, tree)) = loader.terraform.addresses.zip(root.project()) {
            addresses.add_project(tree);
        }
        root.check_marks_and_settings()?;
        let variables = loader.set_variables(&mut root, &[])?;
        let providers = ProviderSet::of(loader, &root)?;
        let root_settings = root.root_settings(&|package| providers.schema(package))?;
        check_version(&root_settings, root.sources())?;
        let root_settings = admit_settings(loader, &root, root_settings)?;
        Ok(Self {
            root,
            providers,
            root_settings,
            variables,
        })
    }

    /// Like [`UnlinkedRoot::link`], with unknown values for all other roots.
    pub(crate) fn link_unknown(self, loader: &Loader) -> Result<LoadedRoot, Error> {
        let roots = OtherRoots::unknown(&self.root_settings);
        self.link(loader, &roots)
    }

    /// Fills in `$roots`, and protects the sources, states and keys from components and modules.
    pub(crate) fn link(self, loader: &Loader, roots: &OtherRoots) -> Result<LoadedRoot, Error> {
        let Self {
            mut root,
            providers,
            root_settings,
            variables,
        } = self;
        let directory = loader.source();

        roots.fill_in(&mut root)?;
        root.set_parallelism(loader.providers.parallelism);
        let is_fixed =
            root_settings.has_fixed_parallelism || loader.providers.parallelism.is_some();
        providers.set_adaptive(!is_fixed);
        if let Some(directory) = &loader.terraform.started_in {
            root.set_starting_directory(directory);
        }
        protected::hide_from_modules(loader, &mut root, &root_settings);
        root.evaluate_test_variables()
            .map_err(|error| Error::new(vec![error], root.sources().clone()))?;

        providers.protect(protected::sources(directory, root.sources()));
        providers.protect(protected::states(loader, &root_settings));
        providers.withhold(protected::private_files(loader, &root_settings));
        tracing::debug!(root = %directory.display(), files = root.sources().iter().count(), "read the specification");

        let is_clean_up = loader.purpose.scratch().is_some_and(|one| one.is_clean_up);
        Ok(LoadedRoot {
            root: Arc::new(root),
            providers,
            hides_resources: is_clean_up || root_settings.removal == Some(RootRemoval::Forget),
            root_settings,
            variables,
        })
    }
}

/// Converts the errors of a specification to the engine's error type.
pub(crate) fn failure(
    Rejected {
        diagnostics,
        sources,
        ..
    }: Rejected,
) -> pravo_engine::Failure {
    pravo_engine::Failure::new(diagnostics, sources)
}

/// Checks `$settings.pravo` against the version that is running.
fn check_version(settings: &RootSettings, sources: &SourceMap) -> Result<(), Error> {
    let Some(VersionConstraint {
        constraint: text,
        span,
    }) = &settings.pravo
    else {
        return Ok(());
    };
    let running = pravo_model::release_version!();
    let wrong = |what: String| {
        let diagnostic = Diagnostic::error("settings.pravo", what).with_path("$settings.pravo");
        let placed = span
            .map(|span| diagnostic.clone().at(span, ""))
            .unwrap_or(diagnostic);
        Error::new(vec![placed], sources.clone())
    };
    let constraint: pravo_registry::Constraint = text
        .parse()
        .map_err(|error| wrong(format!("$settings.pravo: {error}")))?;
    let fits = running
        .parse()
        .is_ok_and(|version| constraint.allows(&version));
    if fits {
        Ok(())
    } else {
        Err(wrong(format!(
            "the specification requires pravo {text}, but this is pravo {running}"
        )))
    }
}

impl LoadedRoot {
    pub(crate) fn sensitive_tags(&self) -> BTreeSet<String> {
        self.root
            .sensitive_tags(&|package| self.providers.schema(package))
    }

    /// The source files of the specification.
    pub fn sources(&self) -> &SourceMap {
        self.root.sources()
    }

    /// Evaluates the specification and lets the providers validate it, like `pravo validate`.
    ///
    /// Returns the warnings, and the source files that they refer to.
    ///
    /// # Errors
    /// If the specification is not valid.
    pub async fn validate(&self) -> Result<(Vec<Diagnostic>, SourceMap), Error> {
        let (warnings, sources) = self.validate_resources(false).await?;
        Ok(([self.warnings(), warnings].concat(), sources))
    }

    pub(crate) fn terraform_mistakes(&self) -> Vec<Diagnostic> {
        self.root
            .terraform_mistakes(&|package| self.providers.schema(package))
    }

    /// Turns the first few mistakes in Terraform's code for which `is_wanted` holds into warnings.
    /// This is for a plan that has succeeded, and so has not run into them.
    pub(crate) fn mistakes_as_warnings(
        &self,
        is_wanted: impl FnMut(&Diagnostic) -> bool,
    ) -> impl Iterator<Item = Diagnostic> {
        // A test run has already failed if there are any.
        let mistakes = self
            .root
            .test_run()
            .is_none()
            .then(|| self.terraform_mistakes());
        mistakes
            .into_iter()
            .flatten()
            .filter(is_wanted)
            .take(MOST_WARNINGS)
            .map(|mistake| Diagnostic {
                severity: Severity::Warning,
                detail: join_lines(
                    &mistake.detail,
                    "This mistake does not affect the present plan.",
                ),
                ..mistake
            })
    }
}

impl LoadedRoot {
    pub fn root(&self) -> &Arc<Root> {
        &self.root
    }

    pub fn providers(&self) -> &ProviderSet {
        &self.providers
    }

    pub fn settings(&self) -> &RootSettings {
        &self.root_settings
    }

    /// The warnings about the root's files.
    pub fn warnings(&self) -> Vec<Diagnostic> {
        [self.root.warnings(), self.variables.warnings.clone()].concat()
    }

    /// The fields that refer only to themselves, without those at which one of the `errors` already
    /// points. The advice for such an error says the same.
    pub(crate) fn self_references_besides(&self, errors: &[Diagnostic]) -> Vec<Diagnostic> {
        let mut found = self.root.self_references();
        found.retain(|one| errors.iter().all(|error| error.labels != one.labels));
        found
    }

    /// Looks for self-references and [`LoadedRoot::warnings`] on another thread, since that searches
    /// all of the syntax. The function that is returned waits for them.
    pub(crate) fn findings_in_background(&self) -> impl FnOnce() -> Vec<Diagnostic> {
        let root = Arc::clone(&self.root);
        let of_variables = self.variables.warnings.clone();
        let search = std::thread::Builder::new()
            .stack_size(STACK)
            .spawn(move || [root.self_references(), root.warnings(), of_variables].concat());
        move || {
            search
                .ok()
                .and_then(|search| search.join().ok())
                .unwrap_or_else(|| [self.root.self_references(), self.warnings()].concat())
        }
    }

    /// Like [`LoadedRoot::validate`], but without the warnings about the root's files.
    pub(crate) async fn validate_resources(
        &self,
        must_be_concrete: bool,
    ) -> Result<(Vec<Diagnostic>, SourceMap), Error> {
        let view = pravo_state::empty()?;
        let root = self.root.clone();
        let providers = self.providers.clone();
        let front_end = move |purpose: &Purpose| {
            root.converse_to_validate(&|package| providers.schema(package), purpose)
                .map_err(failure)
        };
        let evaluation = Engine::new(&front_end, self.providers.shared()).evaluation(
            &*view,
            Known::Nothing,
            Wanted::All,
        );
        let Validation {
            mut conversation,
            mut warnings,
            ..
        } = evaluation.validate().await.map_err(|mut failure| {
            let slips = self.self_references_besides(&failure.diagnostics);
            failure.diagnostics.extend(slips);
            self.with_sources(failure)
        })?;

        let mut errors = match conversation.outputs() {
            Some(outputs) if must_be_concrete => outputs.not_concrete(),
            _ => Vec::new(),
        };
        for slip in self.self_references_besides(&errors) {
            if slip.is_error() {
                errors.push(slip);
            } else {
                warnings.push(slip);
            }
        }

        let sources = conversation.sources().clone();
        if errors.is_empty() {
            Ok((warnings, sources))
        } else {
            Err(Error::new(errors, sources))
        }
    }

    /// Waits until the providers have been verified against the lock file.
    pub(crate) fn verify_providers(&self) -> Result<(), Error> {
        self.providers.verify(self.root.requirements())
    }

    /// The front end through which the engine evaluates this root.
    pub fn front_end(&self) -> impl FrontEnd + use<> {
        self.front_end_for(None)
    }

    /// Like [`LoadedRoot::front_end`]. If there is an `expression`, the output is its value.
    pub(crate) fn front_end_for(&self, expression: Option<&str>) -> impl FrontEnd + use<> {
        let root = self.root.clone();
        let providers = self.providers.clone();
        let expression = expression.map(str::to_owned);
        let hides_resources = self.hides_resources;
        move |purpose: &Purpose| {
            let conversation = root
                .converse(
                    &|package| providers.schema(package),
                    purpose,
                    expression.as_deref(),
                )
                .map_err(failure);
            if hides_resources {
                conversation.map(without_resources)
            } else {
                conversation
            }
        }
    }

    /// Adds the root's sources to an error that has none.
    pub fn with_sources(&self, error: impl Into<Error>) -> Error {
        let mut error = error.into();
        if error.sources.iter().next().is_none() {
            error.sources = self.sources().clone();
        }
        error
    }
}

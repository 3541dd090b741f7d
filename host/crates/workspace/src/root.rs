//! A specification with its settings and providers, but without a state.

use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_engine::{Conversations, EvaluateRequest, Known, Validated, Wanted};
use pravo_model::settings::RootSettings;
use pravo_model::specification::{Demand, Settings, Specification, VersionConstraint};
use pravo_specification::{Rejected, Root};

use crate::providers::ProviderSet;
use crate::roots::Roots;
use crate::{Error, Loader, protected};

/// The stack size of an evaluation on a thread of its own, which is the same as the main thread's.
const STACK: usize = 8 << 20;

/// A root whose specification, settings and providers are loaded. See [`Loader::load`].
pub struct LoadedRoot {
    pub(crate) root: Arc<Root>,
    pub(crate) providers: ProviderSet,
    pub(crate) settings: Settings,
    pub(crate) root_settings: RootSettings,
}

/// A root whose settings are checked, but whose `$roots` are not filled in yet.
pub(crate) struct UnlinkedRoot {
    root: Root,
    providers: ProviderSet,
    settings: Settings,
    pub(crate) root_settings: RootSettings,
}

impl Loader {
    /// Loads the root without opening any state, so it works offline. The values of other roots are unknown.
    ///
    /// # Errors
    /// If the specification or its settings have errors, or if `pravo init` has to run first.
    pub fn load(&self) -> Result<LoadedRoot, Error> {
        let unlinked = UnlinkedRoot::read(self)?;
        let roots = Roots::unknown(&unlinked.root_settings);
        unlinked.link(self, &roots)
    }
}

impl UnlinkedRoot {
    pub(crate) fn read(loader: &Loader) -> Result<Self, Error> {
        let root = loader.parse()?;
        let providers = ProviderSet::load(loader, root.requirements())?;
        let (settings, root_settings) = root.all_settings(&|package| providers.schema(package))?;
        check_version(&settings, root.sources())?;
        loader.guarded(|guard| guard.check_settings(&root_settings, &loader.parameters))?;
        Ok(Self { root, providers, settings, root_settings })
    }

    /// Fills in `$roots`, and protects the sources, states and keys from components.
    pub(crate) fn link(self, loader: &Loader, roots: &Roots) -> Result<LoadedRoot, Error> {
        let (Self { mut root, providers, settings, root_settings }, directory) = (self, loader.directory());
        roots.give_to(&mut root)?;
        providers.protect(protected::sources(directory, root.sources()));
        providers.protect(protected::states(directory, &root_settings));
        tracing::debug!(root = %directory.display(), files = root.sources().iter().count(), "read the specification");
        Ok(LoadedRoot { root: Arc::new(root), providers, settings, root_settings })
    }
}

/// Checks `$settings.pravo` against the version that is running.
fn check_version(settings: &Settings, sources: &SourceMap) -> Result<(), Error> {
    let Some(VersionConstraint { constraint: text, span }) = &settings.pravo else { return Ok(()) };
    let running = env!("CARGO_PKG_VERSION");
    let wrong = |what: String| {
        let diagnostic = Diagnostic::error("settings.pravo", what).with_path("$settings.pravo");
        let placed = span.map(|span| diagnostic.clone().at(span, "")).unwrap_or(diagnostic);
        Error::new(vec![placed], sources.clone())
    };
    let constraint: pravo_registry::Constraint = text.parse().map_err(|error| wrong(format!("$settings.pravo: {error}")))?;
    let fits = running.parse().is_ok_and(|version| constraint.allows(&version));
    if fits { Ok(()) } else { Err(wrong(format!("the specification asks for pravo {text}, and this is pravo {running}"))) }
}

impl LoadedRoot {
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
        Ok(([self.root.warnings(), warnings].concat(), sources))
    }
}

#[doc(hidden)]
impl LoadedRoot {
    pub fn root(&self) -> &Root {
        &self.root
    }

    pub fn providers(&self) -> &ProviderSet {
        &self.providers
    }

    pub fn settings(&self) -> (&Settings, &RootSettings) {
        (&self.settings, &self.root_settings)
    }

    /// Like [`LoadedRoot::validate`], but without the warnings about the root's files.
    pub async fn validate_resources(&self, must_be_concrete: bool) -> Result<(Vec<Diagnostic>, SourceMap), Error> {
        let (view, conversations, providers) = (pravo_state::empty()?, self.conversations(), self.providers.shared());
        let request = EvaluateRequest { conversations: &conversations, providers, state: &*view, known: Known::Nothing, wanted: Wanted::All };
        let Validated { specification, warnings, .. } = pravo_engine::validate(request).await.map_err(|failure| self.with_sources(failure))?;
        let incomplete = if must_be_concrete { specification.not_concrete() } else { Vec::new() };
        let sources = specification.sources().clone();
        if incomplete.is_empty() { Ok((warnings, sources)) } else { Err(Error::new(incomplete, sources)) }
    }

    /// Waits until the providers have been verified against the lock file.
    pub fn verify_providers(&self) -> Result<(), Error> {
        self.providers.verify(self.root.requirements())
    }

    /// Starts conversations with the specification.
    pub fn conversations(&self) -> impl Conversations + Clone + use<> {
        let (root, providers) = (self.root.clone(), self.providers.clone());
        move || started(root.start(&|package| providers.schema(package)))
    }

    /// Starts conversations whose output is the value of an expression.
    pub fn conversations_for(&self, expression: &str) -> impl Conversations + use<> {
        let (root, providers, expression) = (self.root.clone(), self.providers.clone(), expression.to_owned());
        move || started(root.ask(&|package| providers.schema(package), &expression))
    }

    /// Starts the conversation of an apply on another thread, so that it is evaluated while the plan is shown and approved.
    pub fn conversation_ahead(&self) -> impl Conversations + use<> {
        let conversations = self.conversations();
        let ahead = conversations.clone();
        let thread = std::thread::Builder::new().name("evaluation".to_owned()).stack_size(STACK).spawn(move || {
            let mut specification = ahead.begin()?;
            specification.demand(Demand::Meta);
            specification.prepare();
            Ok(specification)
        });
        let thread = Mutex::new(thread.ok());
        move || match thread.lock().unwrap_or_else(PoisonError::into_inner).take().map(JoinHandle::join) {
            Some(Ok(conversation)) => conversation,
            _ => conversations.begin(),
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

fn started(result: Result<Box<dyn Specification>, Rejected>) -> Result<Box<dyn Specification>, pravo_engine::Failure> {
    result.map_err(|rejected| pravo_engine::Failure::new(rejected.diagnostics, rejected.sources))
}

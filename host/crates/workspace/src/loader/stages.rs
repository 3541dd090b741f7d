//! Chooses the stage of a loader, and goes through all stages of a root.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, PoisonError};

use pravo_diag::{Diagnostic, SourceMap};
use pravo_specification::Root;
use pravo_specification::load::{StageChoice, StageRequest, Stages};
use pravo_terraform::tree::is_project;

use crate::parameters::stages::StageOption;
use crate::parameters::workspaces;
use crate::{Error, Loader, Reporter};

impl Loader {
    /// Chooses a stage, like `--stage`. In a Terraform project, that is a workspace.
    #[must_use]
    pub fn with_stage(self, name: impl Into<String>) -> Self {
        self.with_stage_option(StageOption::Given(name.into()))
    }
}

#[doc(hidden)]
impl Loader {
    /// Drops `--stage`, and ignores `PRAVO_STAGE`.
    #[must_use]
    pub fn without_stage(self) -> Self {
        self.with_stage_option(StageOption::Ignored)
    }

    #[must_use]
    pub fn with_stage_option(mut self, option: StageOption) -> Self {
        self.parameters.stage = option;
        self
    }

    /// Accepts a stage that names a workspace which does not exist yet.
    #[must_use]
    pub fn allowing_new_workspace(mut self) -> Self {
        self.purpose.allows_new_workspace = true;
        self
    }

    /// The name from `--stage`, or else from `PRAVO_STAGE`.
    pub fn requested_stage(&self) -> Option<String> {
        self.stage_choice().map(|choice| choice.name)
    }

    /// The names in `$settings.stages`, whichever stage is asked for. Nothing is evaluated.
    pub fn listed_stages(&self) -> Result<Vec<String>, Error> {
        let stages = self.clone().without_stage().read_stages()?;
        Ok(stages.map(|stages| stages.names).unwrap_or_default())
    }
}

impl Loader {
    pub(crate) fn stage_choice(&self) -> Option<StageChoice> {
        self.parameters.stage.choice(self.environment())
    }

    /// The stage to request when a root is read. A test may name its own stage, or run on a
    /// directory without stages, so `--stage` is only a fallback for a test.
    pub(super) fn stage_request(&self) -> StageRequest {
        let request = self.parameters.stage.request_for_list(self.environment());
        if self.purpose.is_test() {
            return StageRequest {
                required: None,
                fallback: request.required.or(request.fallback),
            };
        }
        request
    }

    /// Reads the stages and the choice among them from the root's own package, without its imports.
    pub(crate) fn read_stages(&self) -> Result<Option<Stages>, Error> {
        let mut reader = self.reader()?.sharing_tags();
        match reader.root() {
            Ok(_) => Ok(reader.stages().cloned()),
            Err(errors) => Err(Error::new(errors, reader.sources().clone())),
        }
    }

    /// A copy of the loader for one of the stages that the root lists, whichever is chosen now.
    pub(crate) fn in_listed_stage(&self, name: &str) -> Result<Self, Error> {
        let listed = self.listed_stages()?;
        let has_workspaces = is_project(self.source());
        let mut tags = self.parameters.given_tags(self.environment())?;
        tags.values.retain(|(tag, value)| match value {
            Some(_) => tag != Stages::TAG && !(has_workspaces && tag == workspaces::TAG),
            None => !listed.contains(tag),
        });
        Ok(self.with_only_tags(&tags).with_stage(name))
    }

    /// The stage that a plan names: a listed stage, or a workspace that was chosen as a stage.
    pub(crate) fn stage_of<'a>(&self, root: &'a Root) -> Option<&'a str> {
        let is_workspace = root.project().is_some() && self.stage_choice().is_some();
        root.stage().or(is_workspace.then(|| root.workspace()))
    }

    /// A loader for each listed stage, with the default stage first. If the operator has chosen a
    /// stage, or the root has none, the result is just this loader. The same goes for a root that
    /// cannot be read, whose error the caller gets when it uses the loader.
    ///
    /// The loaders pass on each warning and note only once among them.
    pub(crate) fn for_each_stage(&self) -> Vec<Self> {
        let Ok(Some(stages)) = self.read_stages() else {
            return vec![self.clone()];
        };
        let has_workspace =
            is_project(self.source()) && !matches!(self.selected_workspace(), Ok(None));
        if stages.chosen.is_some() || has_workspace {
            return vec![self.clone()];
        }

        let reporter = Arc::new(DeduplicatingReporter {
            inner: self.reporter.clone(),
            reported: Mutex::default(),
        });
        let mut names = stages.names.clone();
        names.sort_by_key(|name| name != stages.evaluated());
        names
            .into_iter()
            .map(|name| {
                self.clone()
                    .with_reporter(reporter.clone())
                    .with_stage_option(StageOption::OneOfAll(name))
            })
            .collect()
    }

    /// The stage of a loader that [`Loader::for_each_stage`] has made for one of a root's stages.
    pub(crate) fn one_of_all_stages(&self) -> Option<&str> {
        match &self.parameters.stage {
            StageOption::OneOfAll(name) => Some(name),
            _ => None,
        }
    }
}

/// Drops the warnings and notes that it has already passed on.
struct DeduplicatingReporter {
    inner: Arc<dyn Reporter>,
    reported: Mutex<HashSet<String>>,
}

impl DeduplicatingReporter {
    fn is_new(&self, message: String) -> bool {
        let mut reported = self.reported.lock().unwrap_or_else(PoisonError::into_inner);
        reported.insert(message)
    }
}

impl Reporter for DeduplicatingReporter {
    fn warn(&self, diagnostics: &[Diagnostic], sources: &SourceMap) {
        let new: Vec<_> = diagnostics
            .iter()
            .filter(|diagnostic| self.is_new(format!("{diagnostic:?}")))
            .cloned()
            .collect();
        self.inner.warn(&new, sources);
    }

    fn note(&self, text: &str) {
        if self.is_new(text.to_owned()) {
            self.inner.note(text);
        }
    }
}

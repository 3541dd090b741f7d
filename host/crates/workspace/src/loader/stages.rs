//! Chooses the stage of a loader, and goes through all stages of a root.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, PoisonError};

use pravo_diag::{Diagnostic, Message, SourceMap};
use pravo_files::Environment;
use pravo_specification::Root;
use pravo_specification::load::{StageChoice, StageRequest, Stages};
use pravo_terraform::tree::is_project;

use crate::parameters::stages::StageOption;
use crate::parameters::{tags, workspaces};
use crate::{Error, Loader, Reporter};

/// The variables that name a stage.
pub(crate) const STAGE_TAGS: [&str; 2] = [Stages::TAG, workspaces::TAG];

/// The environment variables that set the variable `stage`.
const STAGE_TAG_VARIABLES: [&str; 2] = ["PRAVO_TAG_stage", "PRAVO_TAG_STAGE"];

impl Loader {
    /// Chooses a stage, like `--stage`. In a Terraform project, that is a workspace.
    #[must_use]
    pub fn with_stage(self, name: impl Into<String>) -> Self {
        self.with_stage_option(StageOption::Given(name.into()))
    }
}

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

    /// This loader, or one for the first stage if the root lists stages and none is chosen. This is
    /// for work that is the same in every stage.
    #[must_use]
    pub fn in_any_stage(&self) -> Self {
        let first = self.for_each_stage().into_iter().next();
        first.unwrap_or_else(|| self.clone())
    }

    /// The name from `--stage`, or else from `PRAVO_STAGE`.
    pub fn requested_stage(&self) -> Option<String> {
        self.stage_choice().map(|choice| choice.name)
    }

    /// The stage that a command names for all of its roots, with any option or variable.
    ///
    /// # Errors
    /// If it names two.
    pub fn command_stage_name(&self) -> Result<Option<String>, Error> {
        Ok(self.command_stage()?.map(|choice| choice.name))
    }

    /// The names in `$settings.stages`, whichever stage is asked for. Nothing is evaluated.
    pub fn listed_stages(&self) -> Result<Vec<String>, Error> {
        let stages = self.clone().without_stage().read_stages()?;
        Ok(stages.map(|stages| stages.names).unwrap_or_default())
    }
}

impl Loader {
    /// Fails if the root would run in its default stage, although the environment names another
    /// stage in a variable that the root does not read. That is how a pipeline looks which chose
    /// the stage with a variable of its own before the root listed its stages.
    pub(crate) fn refuse_ignored_stage(&self, root: &Root) -> Result<(), Error> {
        let Some(stages) = root.stages().filter(|stages| stages.chosen.is_none()) else {
            return Ok(());
        };
        let Some(default) = &stages.default else {
            return Ok(());
        };

        let is_read = |name: &str| {
            let mut known = root.tag_usage().known_tags();
            known.any(|tag| tag.eq_ignore_ascii_case(name))
        };
        for (name, value) in tags::from_environment(self.environment())?.by_name {
            if value != *default && stages.names.contains(&value) && !is_read(&name) {
                let summary = format!(
                    "{}{name} is {value}, but no field reads it, so the stage would be {default}",
                    tags::PREFIX
                );
                let help = format!(
                    "set PRAVO_STAGE={value} instead, or PRAVO_STAGE={default} if you mean the default stage"
                );
                return Err(Error::of(
                    Diagnostic::error("stage.conflict", summary).with_help(help),
                ));
            }
        }
        Ok(())
    }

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

    /// The stage of a root, as the heading of its plan, its code and its policies get it: a listed
    /// stage, or a workspace. A project's only workspace is no stage, and neither is `default`,
    /// unless the operator has chosen it as one.
    pub(crate) fn stage_of<'a>(&self, root: &'a Root) -> Option<&'a str> {
        if root.stages().is_some() || root.project().is_none() {
            return root.stage();
        }
        let is_named = root.workspace() != workspaces::DEFAULT && only_workspace(root).is_none();
        (is_named || self.stage_choice().is_some()).then(|| root.workspace())
    }

    /// The stage that a command names for all of its roots, and what has named it. The command line
    /// takes precedence over the environment.
    ///
    /// # Errors
    /// If two options, or two environment variables, name different stages.
    pub(crate) fn command_stage(&self) -> Result<Option<StageChoice>, Error> {
        if self.parameters.stage == StageOption::Ignored {
            return Ok(None);
        }

        let request = self.parameters.stage.request(self.environment());
        let mut choices: Vec<StageChoice> = request.required.into_iter().collect();
        for (tag, value) in self.parameters.given_tags(self.environment())?.values {
            if let Some(name) = value
                && STAGE_TAGS.contains(&tag.as_str())
            {
                choices.push(StageChoice::new(&name, &format!("-t {tag}")));
            }
        }
        if choices.is_empty() {
            choices.extend(request.fallback);
            for variable in STAGE_TAG_VARIABLES.into_iter().chain(workspaces::VARIABLES) {
                let name = self
                    .environment()
                    .text(variable)
                    .filter(|name| !name.is_empty());
                choices.extend(name.map(|name| StageChoice::new(name, variable)));
            }
        }

        let mut choices = choices.into_iter();
        let Some(first) = choices.next() else {
            return Ok(None);
        };
        match choices.find(|other| other.name != first.name) {
            Some(other) => Err(Error::of(first.conflict(&other))),
            None => Ok(Some(first)),
        }
    }

    /// A copy of the loader that is in the command's stage, unless its root cannot have that stage.
    /// No state is opened, so a project without a list of stages accepts any workspace.
    pub(crate) fn in_command_stage_if_possible(&self) -> Result<Self, Error> {
        let Some(chosen) = self.command_stage()? else {
            return Ok(self.clone());
        };
        let unselected = self.without_selection()?;
        let stageless = unselected.without_stage_variable()?;
        Ok(match stageless.listed_stages() {
            Ok(listed) if listed.contains(&chosen.name) => self.clone().with_stage(chosen.name),
            Ok(listed) if !listed.is_empty() => stageless,
            Ok(_) if is_project(self.directory()) => self.clone(),
            // The command reports an error in the code when it reads that code itself.
            Ok(_) | Err(_) => unselected,
        })
    }

    /// A copy of the loader that names neither a stage nor a workspace. The variable `stage` stays,
    /// because a root without stages may read it like any other.
    pub(crate) fn without_selection(&self) -> Result<Self, Error> {
        let loader = self.without_variable(workspaces::TAG, &workspaces::VARIABLES)?;
        Ok(loader.without_stage())
    }

    pub(crate) fn without_stage_variable(&self) -> Result<Self, Error> {
        self.without_variable(Stages::TAG, &STAGE_TAG_VARIABLES)
    }

    /// A copy of the loader without a tag, and without the environment variables that stand for it.
    fn without_variable(&self, tag: &str, variables: &[&str]) -> Result<Self, Error> {
        let mut loader = self.clone();
        let given = self.parameters.given_tags(self.environment())?;
        if given.values.iter().any(|(name, _)| name == tag) {
            loader = self.retaining_tags(|name| name != tag)?;
        }

        let environment = self.environment();
        if variables.iter().any(|name| environment.get(name).is_some()) {
            // Without `HOME`, the home directory comes from the system, and must not get lost.
            let home = environment
                .home()
                .map(|home| ("HOME".as_ref(), home.as_os_str()));
            let others = environment
                .variables()
                .filter(|(name, _)| variables.iter().all(|variable| name != variable));
            let kept: Environment = home.into_iter().chain(others).collect();
            loader
                .context
                .set_environment(kept.with_working_directory(environment.working_directory()));
        }
        Ok(loader)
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
            inner: self.services.reporter.clone(),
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

/// The workspace that the `cloud` block of a project names, which is then its only one.
pub(crate) fn only_workspace(root: &Root) -> Option<&str> {
    let backend = root.project()?.module.backend.as_ref()?;
    if &*backend.kind != "cloud" {
        return None;
    }
    let workspaces = backend.settings.get("workspaces")?.as_mapping()?;
    workspaces.get("name")?.as_str()
}

/// Whether the root has a variable `stage` that chooses its state. In a project, such a variable is
/// independent of the workspace.
pub(crate) fn names_state_after_stage(root: &Root) -> bool {
    let state_tags = root.state_tags();
    state_tags.iter().any(|tags| tags.contains(Stages::TAG))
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

    fn advise(&self, note: &Message) {
        if self.is_new(note.as_str().to_owned()) {
            self.inner.advise(note);
        }
    }
}

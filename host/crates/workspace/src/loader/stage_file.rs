//! `--stage-file`, which gives each root the variables of its stage from a file of its own.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use pravo_diag::Diagnostic;
use pravo_specification::load::Stages;
use pravo_terraform::tree::is_project;

use crate::parameters::variables::is_automatic_file;
use crate::parameters::workspaces::DEFAULT;
use crate::{Error, Loader, TagFile, VariableFile, VariableOption};

/// What stands for the name of the stage in the path.
pub const STAGE_PLACEHOLDER: &str = "STAGE";

/// The path of `template` for one stage.
pub(crate) fn path_for_stage(template: &Path, stage: &str) -> PathBuf {
    let text = template.to_string_lossy();
    text.replace(STAGE_PLACEHOLDER, stage).into()
}

/// The directory of `template` that has the files or directories of all stages.
pub(crate) fn directory_of_stages(template: &Path) -> PathBuf {
    let steps = template.iter();
    steps
        .take_while(|step| !step.to_string_lossy().contains(STAGE_PLACEHOLDER))
        .collect()
}

impl Loader {
    /// A loader that has the root's stage file as its first file of variables, so that every option
    /// takes precedence over that file. The result must stay in the same root and stage.
    pub(crate) fn with_stage_file(&self) -> Cow<'_, Self> {
        let file = self.stage_file();
        let Some(file) = file.filter(|file| self.directory().join(file).exists()) else {
            return Cow::Borrowed(self);
        };

        // Files of variables are named from the working directory, also in messages and saved plans.
        let working_directory = self.environment().working_directory();
        let path = pravo_files::relative_path(working_directory, &self.directory().join(&file));
        let mut loader = self.clone();
        let parameters = &mut loader.parameters;
        if is_project(self.directory()) {
            let option = VariableOption::File(VariableFile::new(path));
            parameters.variables.insert(0, option);
        } else {
            parameters.tag_files.insert(0, TagFile::new(path));
        }
        parameters.stage_file = None;
        parameters.added_stage_file = Some(file);
        Cow::Owned(loader)
    }

    /// The path of the root's stage file from the root, whether or not that file exists.
    pub(crate) fn stage_file(&self) -> Option<PathBuf> {
        let template = self.parameters.stage_file.as_ref()?;
        // The saved plan of a project reads its files of variables again by itself.
        if self.purpose.is_test() || self.parameters.saved_variables.workspace.is_some() {
            return None;
        }
        Some(path_for_stage(template, &self.stage_before_parsing()?))
    }

    /// Fails if the root has a file for another stage, but none for its own. The run would use the
    /// defaults without anybody having decided that.
    pub(crate) fn require_stage_file(&self) -> Result<(), Error> {
        let (Some(template), Some(file)) = (&self.parameters.stage_file, self.stage_file()) else {
            return Ok(());
        };
        if self.directory().join(&file).exists()
            || file == path_for_stage(template, DEFAULT)
            || self.purpose.allows_new_workspace
        {
            return Ok(());
        }
        let Some(other) = file_of_any_stage(self.directory(), template) else {
            return Ok(());
        };

        let summary = format!(
            "this root has {}, but no {}",
            other.display(),
            file.display()
        );
        let error = Diagnostic::error("stage.file", summary);
        Err(Error::of(error.with_help(
            "create that file; leave it empty if this stage sets no variable",
        )))
    }

    /// The stage that the root will turn out to have. Parsing the root reports any error.
    fn stage_before_parsing(&self) -> Option<String> {
        let mut workspace = None;
        if is_project(self.directory()) {
            workspace = self
                .selected_workspace()
                .ok()?
                .map(|selected| selected.name);
        }
        if let Some(stages) = self.read_stages().ok()? {
            return stages.chosen.or(workspace).or(stages.default);
        }

        // Without a list, a stage is a workspace, or the variable `stage`.
        let given = self.parameters.given_tags(self.environment()).ok()?;
        let defaults = self
            .parameters
            .tag_defaults(self.directory(), self.environment());
        let mut tags = given.values.into_iter();
        tags.find(|(name, _)| name == Stages::TAG)
            .and_then(|(_, value)| value)
            .or(workspace)
            .or_else(|| defaults.ok()?.named(Stages::TAG).cloned())
    }
}

/// A file in the root that `template` names for some stage.
fn file_of_any_stage(root: &Path, template: &Path) -> Option<PathBuf> {
    let directory = directory_of_stages(template);
    let step = template.strip_prefix(&directory).ok()?.iter().next()?;
    let (before, after) = step.to_str()?.split_once(STAGE_PLACEHOLDER)?;

    let entries = root.join(&directory).read_dir().ok()?.flatten();
    let files = entries.filter_map(|entry| {
        let name = entry.file_name();
        let stage = name.to_str()?.strip_prefix(before)?.strip_suffix(after)?;
        Some(path_for_stage(template, stage))
    });
    files
        .filter(|file| root.join(file).is_file() && !is_automatic_file(file.as_os_str()))
        .min()
}

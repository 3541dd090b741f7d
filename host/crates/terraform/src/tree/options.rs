//! What decides which code is read, apart from the code itself.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_files::Scope;

use crate::config::Module;
use crate::variables::Source;

#[derive(Clone, Default)]
pub struct Options {
    /// The run of a test whose module takes the place of the project.
    pub test_run: Option<Arc<crate::test_run::Selection>>,
    /// Where the tests are whose helper modules are read too, so that `init` installs what they
    /// need.
    pub test_directory: Option<std::path::PathBuf>,
    /// Whether `.tofu` files take the place of the `.tf` files with their names.
    pub reads_tofu_files: bool,
    /// Without it, a project's constant variables have their defaults.
    pub variables: Option<Arc<dyn VariableSources>>,
    /// Leaves out the calls whose source or version refers to anything. Such a tree has the
    /// project's settings, but must not be evaluated.
    pub skips_variable_calls: bool,
    /// Accepts references to what is not declared, and calls that do not fit their modules. Such a
    /// tree has the project's addresses, but must not be evaluated.
    pub skips_checks: bool,
    /// Leaves out the blocks and the modules that cannot be read, unless they may decide where the
    /// state is or how it is stored. Such a tree has the project's settings, but must not be
    /// evaluated.
    pub skips_unreadable: bool,
}

/// Supplies what sets a project's variables. It is asked only if one of them is needed before the
/// plan.
pub trait VariableSources: Send + Sync {
    /// The sources for the project in `root`, from the lowest precedence to the highest.
    fn sources(
        &self,
        project: &Module,
        root: &Path,
        scope: &Scope,
    ) -> Result<Vec<Source>, Vec<Diagnostic>>;
}

/// Leaves out the variables, because their values may be secrets.
impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("reads_tofu_files", &self.reads_tofu_files)
            .field("skips_variable_calls", &self.skips_variable_calls)
            .finish_non_exhaustive()
    }
}

impl Options {
    /// Reads only as much as is needed to find and to read the project's state.
    pub fn for_reading_state(&mut self) {
        self.skips_variable_calls = true;
        self.skips_checks = true;
        self.skips_unreadable = true;
    }

    /// Whether a directory is read as a project. Tests need no code in their own directory, but a
    /// plan must not take a directory without code for one that destroys everything.
    pub fn finds_project(&self, directory: &std::path::Path) -> bool {
        self.test_run.is_some() || self.test_directory.is_some() || super::is_project(directory)
    }
}

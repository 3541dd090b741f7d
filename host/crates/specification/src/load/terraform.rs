//! Gives the reader of Terraform's modules the root's scope, sources and inputs.

use std::path::Path;
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_files::Scope;
use pravo_model::specification::Input;
use pravo_terraform::tree::{Downloads, Options, TreeReader};

use super::Reader;

impl Reader {
    /// Supplies the Terraform modules whose source is not a local path.
    #[must_use]
    pub fn with_downloads(self, downloads: Arc<dyn Downloads>) -> Self {
        Self {
            downloads: Some(downloads),
            ..self
        }
    }

    /// Changes which of the Terraform code is read.
    #[must_use]
    pub fn with_tree_options(self, change: impl FnOnce(&mut Options)) -> Self {
        let mut options = self.tree_options().clone();
        change(&mut options);
        Self {
            tree_options: Arc::new(options),
            ..self
        }
    }

    /// See [`TreeReader::backend`].
    pub fn backend(mut self) -> Result<Option<pravo_terraform::config::Backend>, crate::Rejected> {
        let backend = self.tree_reader(&mut Vec::new()).backend();
        backend.map_err(|diagnostics| crate::Rejected {
            diagnostics,
            sources: self.sources,
        })
    }

    /// Like [`Self::backend`], but fails if a setting has no value, for example for lack of a
    /// variable.
    pub fn complete_backend(
        mut self,
    ) -> Result<Option<pravo_terraform::config::Backend>, crate::Rejected> {
        let diagnostics = match self.tree_reader(&mut Vec::new()).backend() {
            Ok(Some(backend)) if !backend.unresolved.is_empty() => {
                backend.unresolved.into_values().collect()
            }
            Ok(backend) => return Ok(backend),
            Err(diagnostics) => diagnostics,
        };
        Err(crate::Rejected {
            diagnostics,
            sources: self.sources,
        })
    }

    /// See [`TreeReader::encryption`].
    pub fn encryption(
        mut self,
        variable: Option<&str>,
    ) -> Result<pravo_terraform::encryption::Encryption, crate::Rejected> {
        let encryption = self.tree_reader(&mut Vec::new()).encryption(variable);
        encryption.map_err(|diagnostics| crate::Rejected {
            diagnostics,
            sources: self.sources,
        })
    }

    /// See [`TreeReader::may_select_workspace`].
    pub fn may_select_workspace(&mut self) -> bool {
        self.tree_reader(&mut Vec::new()).may_select_workspace()
    }

    pub(crate) fn tree_reader<'a>(
        &'a mut self,
        warnings: &'a mut Vec<Diagnostic>,
    ) -> TreeReader<'a> {
        let downloads = self.downloads.as_deref();
        TreeReader {
            root: &self.directory,
            scope: &self.tree.scope,
            downloads,
            options: &self.tree_options,
            sources: &mut self.sources,
            inputs: &mut self.inputs,
            warnings,
        }
    }

    pub(crate) fn tree_options(&self) -> &Options {
        &self.tree_options
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(crate) fn scope(&self) -> &Scope {
        &self.tree.scope
    }

    pub(crate) fn add_inputs(&mut self, inputs: impl IntoIterator<Item = Input>) {
        self.inputs.extend(inputs);
    }
}

//! Finds the backend of a project that cannot be loaded as a whole.

use pravo_diag::Diagnostic;
use pravo_hcl::syntax::{Block, Body};

use super::TreeReader;
use super::directory::{self, ModuleLocation};
use super::walk::{MAXIMUM_BYTES, TreeWalk};
use crate::config::Backend;

impl TreeReader<'_> {
    /// Whether the project has a backend that can select a workspace, or a file that cannot be
    /// parsed and may hide one.
    pub fn may_select_workspace(&mut self) -> bool {
        self.has_hosted_backend().unwrap_or(true)
    }

    /// The `backend` or `cloud` block. The modules that the project calls need not be installed.
    pub fn backend(&mut self) -> Result<Option<Backend>, Vec<Diagnostic>> {
        let (mut walk, mut project) = TreeWalk::read_top(self)?;
        walk.evaluate_backend(&mut project);
        Ok(project.backend)
    }

    /// Whether the project has a `cloud` block or a `remote` backend. Returns `None` if its files
    /// cannot be read.
    fn has_hosted_backend(&mut self) -> Option<bool> {
        let place = ModuleLocation {
            directory: self.root.to_owned(),
            path: ".".into(),
            download: None,
        };
        let is_remote = |block: &Block| block.labels.iter().any(|kind| &*kind.text == "remote");
        let mut bytes_left = MAXIMUM_BYTES;
        let names = directory::names(self.root).ok()?;
        for name in directory::without_twins(&names, self.options.reads_tofu_files) {
            let file = self.file(&place, name, &mut bytes_left).ok()?;
            if bytes_left == 0 {
                return None;
            }
            for Block { body, .. } in blocks(&file.body, "terraform", 0)? {
                if !blocks(&body, "cloud", 0)?.is_empty()
                    || blocks(&body, "backend", 1)?.iter().any(is_remote)
                {
                    return Some(true);
                }
            }
        }
        Some(false)
    }
}

/// The blocks of one kind, or `None` if one is malformed.
pub(super) fn blocks(body: &Body, kind: &str, labels: usize) -> Option<Vec<Block>> {
    let content = body.content(|name| (name == kind).then_some(labels)).ok()?;
    let is_wanted = |block: &&Block| &*block.kind.text == kind;
    Some(content.blocks.iter().filter(is_wanted).cloned().collect())
}

//! Reads and stores the memory of a root's Terraform code. See [`pravo_terraform::memory`].

use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView};
use pravo_terraform::memory::{Memory, Remembered};

use crate::tfstate::format::spelling::module_patterns;
use crate::{Error, Workspace};

const KEY: AnnotationKey = AnnotationKey::EvaluationMemory;

impl Workspace {
    /// Whatever is evaluated against a state needs its memory.
    pub(crate) fn recall(&self, state: &dyn StateView) -> Result<(), StateError> {
        let Some(memory) = self.root().memory() else {
            return Ok(());
        };
        let position = state.last_transaction()?.map(|last| last.id);
        if self.recalled_at.get() == Some(&position) {
            return Ok(());
        }
        memory.recall(match KEY.read_json(state)? {
            Some(stored) => stored,
            None => Remembered {
                from_earlier_release: has_applied_objects(state)?,
                follows_1_15: state.heads()?.is_empty(),
                ..Remembered::default()
            },
        });
        if let Some((addresses, tree)) = self.loader.terraform_addresses.zip(self.root().project())
        {
            addresses.add_state(tree, state)?;
        }
        if self.root().may_call("base64gzip") {
            for object in state
                .records()?
                .into_iter()
                .filter_map(|record| record.object)
            {
                memory.search(&object.attributes);
            }
        }
        // Terraform may change its state again before a provisional transaction is stored.
        if !state.is_provisional() {
            self.recalled_at.get_or_init(|| position);
        }
        Ok(())
    }

    /// The annotation that stores a version of the memory, unless the state has that already.
    pub(crate) fn memory_annotation(
        &self,
        version: impl FnOnce(&Memory) -> Remembered,
    ) -> Result<Option<Annotation>, Error> {
        let Some(memory) = self.root().memory() else {
            return Ok(None);
        };
        let state = self.view()?;
        memory.note_tofu_files(self.root().reads_tofu_files());
        let mut remembered = version(memory);
        if let Some(project) = self.root().project() {
            remembered.modules.extend(module_patterns(project));
        }
        Ok(KEY.update(&*state, serde_json::to_vec(&remembered).ok())?)
    }
}

/// A history that has been pruned may have had an apply.
fn has_applied_objects(state: &dyn StateView) -> Result<bool, StateError> {
    let history = state.transactions()?;
    let has_applied = history
        .iter()
        .any(|transaction| transaction.command == "apply")
        || history.iter().all(|transaction| transaction.id > 1);
    Ok(has_applied && !state.heads()?.is_empty())
}

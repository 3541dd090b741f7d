//! Takes a state that is only in one checkout to another, inside a saved plan.
//!
//! A plan refers to the key, the transactions and the records of the state that it was made from. If
//! each checkout has a state of its own, the checkout that applies the plan needs that very state.

use pravo_model::state::{StateError, StateView as _};

use super::exclusive::ExclusiveLock;
use super::{State, refused};
use crate::image::TableImage;
use crate::pack::{packed, unpacked};
use crate::{calls, history, view};

impl State {
    /// The state as a view shows it, without its earlier history. The result is not encrypted.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn portable_copy(&self) -> Result<Vec<u8>, StateError> {
        let view = match &self.follower {
            Some(follower) => follower.view(self)?,
            None => self.usable_view()?,
        };
        let last = view.last_transaction()?.map_or(0, |last| last.id);
        let (image, _) = view
            .image()?
            .edited(|tables| history::drop_until(tables, last.saturating_sub(1)))
            .map_err(|failure| failure.about(self.name.as_ref()))?;
        Ok(packed(image.0))
    }

    /// Replaces a state file with a [portable copy](Self::portable_copy). `may_replace` is asked
    /// under the lock, so that no run can add results to the old state in between.
    ///
    /// # Errors
    /// If the state is not a file or cannot be written, or if the copy is damaged.
    pub fn replace_with_copy(
        &self,
        copy: &[u8],
        may_replace: impl FnOnce() -> bool,
    ) -> Result<(), StateError> {
        let unusable =
            |why: &str| refused(format!("the state {self} cannot be replaced: {why}"), "");
        let image = unpacked(copy).map_err(|_| unusable("the saved plan is damaged"))?;
        let image = TableImage(image.to_vec());
        view::of_image(&image, self.name.as_ref())?.records()?;

        let ExclusiveLock::File(path, lock) = self.exclusive("apply")? else {
            return Err(unusable("it is not a file"));
        };
        if !may_replace() {
            return Ok(());
        }
        calls::remove(path);
        self.write_file(path, &lock, image, !self.keys().is_empty(), None)?;
        self.continue_in_file(path)
    }
}

//! Listing existing objects for `pravo query`.

use crate::{Context, Object, Resource, Result};

/// A resource whose existing objects can be listed. Register it with [`crate::Provider::list`].
///
/// The type needs [`Resource::import`], and attributes marked `identity`, by which pravo recognises
/// the objects that it already manages.
pub trait List: Resource {
    /// The fields of `--filter`: a struct with `#[derive(Configuration)]`, or `()` for none.
    type Filter: Object + 'static;

    /// Returns the objects that match the filter. Only the first `limit` are used, so there is no
    /// need to fetch more.
    ///
    /// # Errors
    /// Return an error if the objects could not be listed.
    fn list(
        filter: Self::Filter,
        limit: usize,
        context: &Context<'_, Self::Configuration>,
    ) -> Result<Vec<Listed<Self>>>;
}

/// An object that [`List::list`] has found.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listed<R> {
    /// What [`Resource::import`] takes. It is shown to the user, so it must not be a secret.
    pub id: String,
    /// The name that is shown, and that the generated resource gets.
    pub name: String,
    /// The object, as [`Resource::read`] would return it.
    pub object: R,
}

impl<R> Listed<R> {
    /// Creates a result. For an object without a name, repeat its ID.
    pub fn new(id: impl Into<String>, name: impl Into<String>, object: R) -> Self {
        Self {
            id: id.into(),
            name: name.into(),
            object,
        }
    }
}

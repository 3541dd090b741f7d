//! The values that a root has left in its state for other roots.

use pravo_model::specification::Output;
use pravo_model::state::{Object, StateView};

use crate::exit::Failure;
use crate::render::document::attributes;

/// The annotation. It holds an [`Object`] as JSON.
pub(crate) const PUBLISHED: &str = "published";

/// What the root of a state has published.
pub(crate) fn read(state: &dyn StateView) -> Result<Option<Output>, Failure> {
    let Some(bytes) = state.annotation(PUBLISHED)? else { return Ok(None) };
    let object: Object = serde_json::from_slice(&bytes).map_err(|_| Failure::message("state.damaged", "the published values cannot be read"))?;
    Ok(Some(Output { value: attributes(&object), sensitive: object.sensitive }))
}

//! The values that a root stores in its state for other roots.

use pravo_engine::PUBLISH;
use pravo_model::specification::Output;
use pravo_model::state::{AnnotationKey, Object, StateStore as _, StateView};
use pravo_model::{Address, Segment};
use pravo_specification::missing_tags;

use crate::outputs::select;
use crate::values::{attributes, to_json};
use crate::{Error, Loader, Workspace};

impl Workspace {
    /// The values that the root has published.
    #[doc(hidden)]
    pub fn published_values(&self) -> Result<Option<Output>, Error> {
        read(&*self.view()?)
    }
}

impl Loader {
    /// What the last apply has published at `path`, for a root whose evaluation has failed with
    /// `error`. This needs nothing but the state. The path starts with `$publish`, or with a name that
    /// is not a field of the root.
    #[doc(hidden)]
    pub fn published_output(&self, path: &str, error: &Error) -> Option<Output> {
        let cause = error
            .diagnostics
            .first()
            .filter(|first| first.code != "specification.output")?;
        let segments = path.parse::<Address>().ok()?.segments();
        let below = match segments.as_slice() {
            [Segment::Field(first), rest @ ..] if first == PUBLISH => rest,
            all @ [Segment::Field(first), ..]
                if !self.parse().ok()?.field_names().contains(first) =>
            {
                all
            }
            _ => return None,
        };
        let state = self.open_state().ok()?;
        state.check_backend().ok()?;
        let published = read(&*state.store().view().ok()?).ok()??;
        let output = select(&published, below, Some(path)).ok()?;
        let unset = missing_tags(&error.diagnostics, &error.sources);
        // A script that reads a value has no use for the tags.
        if unset.is_empty() {
            self.reporter.note(&format!(
                "Note: this is what the last apply has published, because the root cannot be \
                 evaluated ({}).",
                cause.code
            ));
        }
        Some(output)
    }
}

/// Reads the published values from a state.
pub(crate) fn read(state: &dyn StateView) -> Result<Option<Output>, Error> {
    AnnotationKey::Published
        .read(state)?
        .as_deref()
        .map(decode)
        .transpose()
}

pub(crate) fn decode(bytes: &[u8]) -> Result<Output, Error> {
    let object: Object = serde_json::from_slice(bytes)
        .map_err(|_| Error::message("state.damaged", "the published values cannot be read"))?;
    Ok(Output {
        value: attributes(&object),
        sensitive: object.sensitive,
    })
}

/// Encodes values for an annotation, as an [`Object`] in JSON.
pub(crate) fn encode(values: &Output) -> Result<Vec<u8>, Error> {
    let attributes = to_json(&values.value).to_string().into_bytes();
    let object = Object {
        attributes,
        schema_version: 0,
        private: Vec::new(),
        sensitive: values.sensitive.clone(),
    };
    serde_json::to_vec(&object)
        .map_err(|error| Error::message("specification.publish", error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_annotation_is_read_and_written() {
        let fixture = br#"{"attributes":"{\"id\":\"a\"}","schema_version":0}"#;
        let values = decode(fixture).unwrap();
        assert_eq!(values.value.attribute("id").as_str(), Some("a"));
        assert_eq!(encode(&values).unwrap(), fixture);
    }
}

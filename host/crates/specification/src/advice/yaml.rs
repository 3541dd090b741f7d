//! Names the embedded file that a function of `encoding/yaml` has failed on. The function itself
//! only gets a string.

use std::cell::OnceCell;

use pravo_cue::data::{self, Format};
use pravo_diag::{Diagnostic, SourceMap, Span, codes};

use super::outline::{SourceIndex, words};
use crate::load::{Encoding, decode_error_span};

/// The sources that are not valid YAML, each with the error that a function would report. They are
/// decoded on first use.
pub(super) struct BrokenFiles<'s> {
    sources: &'s SourceMap,
    errors: OnceCell<Vec<(String, Span)>>,
}

impl<'s> BrokenFiles<'s> {
    pub(super) fn new(sources: &'s SourceMap) -> Self {
        Self {
            sources,
            errors: OnceCell::new(),
        }
    }

    /// Adds the position in the file to the error of a call, if decoding that file gives the same
    /// error.
    pub(super) fn explain(
        &self,
        error: &Diagnostic,
        outline: &SourceIndex<'_>,
    ) -> Option<Diagnostic> {
        let decodes = |word: &str| word.starts_with("Unmarshal") || word.starts_with("Validate");
        error.labels.iter().find(|label| {
            error.code == codes::CUE_EVAL && words(outline.text(label.span)).any(decodes)
        })?;
        let (_, at) = self
            .errors
            .get_or_init(|| self.decode())
            .iter()
            .find(|(text, _)| error.summary.ends_with(text))?;
        let mut explained = error.clone().at(*at, "");
        explained.labels.rotate_right(1);
        Some(explained)
    }

    /// Decodes every source that is not CUE as YAML, and returns the text and the position of each
    /// error.
    fn decode(&self) -> Vec<(String, Span)> {
        let embedded = self
            .sources
            .iter()
            .filter(|(_, source)| Encoding::of(source.path()) != Some(Encoding::Cue));
        let broken = embedded.filter_map(|(_, source)| {
            let error = data::decode(Format::Yaml, source.text().as_bytes()).err()?;
            // A file with Secrets has two sources, and the first is masked.
            let (shown, _) = self
                .sources
                .iter()
                .find(|(_, other)| other.path() == source.path())?;
            Some((
                format!(" {error}"),
                decode_error_span(&error, source.text(), shown),
            ))
        });
        broken.collect()
    }
}

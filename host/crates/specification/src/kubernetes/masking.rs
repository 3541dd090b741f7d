//! Makes the copy of a file that diagnostics quote. Each byte of a Secret becomes an asterisk, so
//! positions stay valid.

use std::ops::Range;

use pravo_cue::Value;
use pravo_cue::data::{Document, Located};
use pravo_diag::SourceMap;
use pravo_secrets::masker::blank;

use super::{documents, secrets};

/// The parts of a Secret that are shown, besides keys. Annotations can hold a copy of the whole
/// manifest.
const PUBLIC: [&[&str]; 6] = [
    &["apiVersion"],
    &["kind"],
    &["type"],
    &["immutable"],
    &["metadata", "name"],
    &["metadata", "namespace"],
];

/// How many bytes may lie between `kind` and `Secret`.
const NEAR: usize = 40;

/// The text of any embedded file with its Secrets masked, or `None` if it has none. Their values
/// are concealed in `sources`.
pub(crate) fn without_secrets(text: &str, sources: &mut SourceMap) -> Option<String> {
    may_have_secret(text).then(|| {
        documents::decode(text).map_or_else(
            |_| mask_all(text),
            |documents| mask_secrets(text, &documents, sources),
        )
    })
}

/// Masks a file that cannot be parsed, if it may have a Secret. Any line may belong to the Secret,
/// so only the white space remains.
pub(super) fn mask_all(text: &str) -> String {
    if may_have_secret(text) {
        masked(text, &vec![true; text.len()])
    } else {
        text.to_owned()
    }
}

/// Whether a text has `stringData`, or the word `Secret` shortly after `kind`.
fn may_have_secret(text: &str) -> bool {
    let before = |at: usize| {
        text.get(text.floor_char_boundary(at.saturating_sub(NEAR))..at)
            .unwrap_or_default()
    };
    text.contains("stringData")
        || text
            .match_indices("Secret")
            .any(|(at, _)| before(at).to_ascii_lowercase().contains("kind"))
}

/// Masks the Secrets among the documents of a file, and conceals their values in `sources`.
pub(super) fn mask_secrets(text: &str, documents: &[Document], sources: &mut SourceMap) -> String {
    let mut found = Vec::new();
    documents
        .iter()
        .for_each(|document| find_secrets(document.root(), &mut found));
    if found.is_empty() {
        return text.to_owned();
    }

    let mut mask = Mask {
        text,
        hidden: vec![false; text.len()],
    };
    found
        .iter()
        .for_each(|secret| mask.hide_all_but_names(*secret));

    // The value of an alias is somewhere else, and may even be a name.
    for holder in found.iter().flat_map(|secret| {
        secrets::FIELDS
            .iter()
            .filter_map(|name| secret.get(&[name]))
    }) {
        for (_, entry) in holder.fields() {
            mask.set(entry.range(), true);
            match entry.value() {
                Value::String(text) => secrets::conceal(sources, text),
                Value::Number(number) => sources.conceal(&number.to_string()),
                _ => {}
            }
        }
    }
    masked(text, &mask.hidden)
}

/// Adds the Secrets in a document or in its items to `found`. A manifest with data but no kind
/// counts as a Secret. Recursion is bounded by the decoder's bound on depth.
fn find_secrets<'d>(part: Located<'d>, found: &mut Vec<Located<'d>>) {
    let is_secret = match part.text(&["kind"]) {
        Some(kind) => kind.eq_ignore_ascii_case("Secret") || part.get(&["stringData"]).is_some(),
        None => secrets::FIELDS
            .iter()
            .any(|name| part.get(&[name]).is_some()),
    };
    if is_secret {
        found.push(part);
    }
    part.get(&["items"])
        .unwrap_or(part)
        .elements()
        .for_each(|item| find_secrets(item, found));
}

struct Mask<'t> {
    text: &'t str,
    hidden: Vec<bool>,
}

impl Mask<'_> {
    fn set(&mut self, bytes: Range<usize>, is_hidden: bool) {
        let end = bytes.end.min(self.text.len());
        self.hidden
            .get_mut(bytes.start..end)
            .unwrap_or_default()
            .fill(is_hidden);
    }

    /// Hides a whole Secret, and then reveals its keys and its [`PUBLIC`] values. Starting from the
    /// whole also covers comments, and values that a repeated key has replaced.
    fn hide_all_but_names(&mut self, secret: Located<'_>) {
        let Range { start, end } = secret.range();
        let rest = self
            .text
            .get(end..)
            .filter(|rest| rest.trim_start_matches([' ', '\t']).starts_with('#'));
        let comment = rest
            .and_then(|rest| rest.lines().next())
            .unwrap_or_default();
        self.set(start..end + comment.len(), true);

        let holders = ["metadata", "data", "stringData"]
            .into_iter()
            .filter_map(|name| secret.get(&[name]));
        // A key without a value may be a password whose own key is missing.
        for (_, field) in holders
            .chain([secret])
            .flat_map(Located::fields)
            .filter(|(_, field)| !matches!(field.value(), Value::Null))
        {
            let Range { start, end } = field.label();
            let has_colon = self.text.as_bytes().get(end) == Some(&b':');
            let end = if has_colon { end + 1 } else { end };
            self.set(start..end, false);
        }

        let is_scalar =
            |field: &Located<'_>| !matches!(field.value(), Value::Struct(_) | Value::List(_));
        PUBLIC
            .iter()
            .filter_map(|path| secret.get(path))
            .filter(is_scalar)
            .for_each(|field| self.set(field.range(), false));
    }
}

/// Blanks the characters of `text` whose offsets are `hidden`, except for white space.
fn masked(text: &str, hidden: &[bool]) -> String {
    blank(text, |at, c| {
        hidden.get(at) == Some(&true) && !c.is_ascii_whitespace()
    })
}

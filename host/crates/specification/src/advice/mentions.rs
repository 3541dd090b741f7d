//! Which fields the values of other fields name. The text is read once, however deeply it is nested
//! and however many errors need it.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use pravo_diag::{FileId, Span};

use super::outline::{SourceIndex, words, words_at};

/// A graph that leads from each field name to the field names that occur in the values of those
/// fields. Fields of the same name are not told apart.
#[derive(Default)]
pub(super) struct MentionGraph {
    names: Vec<FieldName>,
    indexes: HashMap<String, usize>,
    /// For each file, the words that are field names: their offsets, and their indexes in `names`.
    files: BTreeMap<FileId, Vec<(usize, usize)>>,
}

/// What is known about all fields of one name.
#[derive(Default)]
struct FieldName {
    /// The indexes of the names that occur in the values of these fields.
    mentions: Vec<usize>,
    missing_tags: Vec<String>,
}

impl MentionGraph {
    /// Builds the graph. It stays empty if every tag is set, since it only serves to find unset
    /// tags.
    pub(super) fn new(outline: &SourceIndex<'_>) -> Self {
        let mut all = Self::default();
        if outline.fields().all(|field| field.missing_tag.is_none()) {
            return all;
        }

        all.indexes = outline.names().map(str::to_owned).zip(0..).collect();
        for field in outline.fields() {
            all.files.entry(field.value.file).or_insert_with(|| {
                words_at(outline.file(field.value))
                    .filter_map(|(offset, word)| Some((offset, *all.indexes.get(word)?)))
                    .collect()
            });
        }

        for name in outline.names() {
            let mut entry = FieldName::default();
            for field in outline.named(name) {
                entry.mentions.extend(all.within(field.value));
                entry.missing_tags.extend(field.missing_tag.clone());
            }
            entry.mentions.sort_unstable();
            entry.mentions.dedup();
            all.names.push(entry);
        }
        all
    }

    /// The unset tags that the code at `at` refers to, directly or through other fields.
    pub(super) fn unset_tags(&self, at: Span, outline: &SourceIndex<'_>) -> BTreeSet<&str> {
        if self.names.is_empty() {
            return BTreeSet::new();
        }

        let mut unseen: Vec<Option<&FieldName>> = self.names.iter().map(Some).collect();
        let mut open: Vec<usize> = if self.files.contains_key(&at.file) {
            self.within(at).collect()
        } else {
            // An expression on the command line is in no file with fields.
            words(outline.text(at))
                .filter_map(|word| self.indexes.get(word).copied())
                .collect()
        };

        let mut tags = BTreeSet::new();
        while let Some(index) = open.pop() {
            if let Some(name) = unseen.get_mut(index).and_then(Option::take) {
                tags.extend(name.missing_tags.iter().map(String::as_str));
                open.extend(&name.mentions);
            }
        }
        tags
    }

    /// The indexes of the field names that occur in `span`.
    fn within(&self, span: Span) -> impl Iterator<Item = usize> {
        let words = self.files.get(&span.file).map_or(&[][..], Vec::as_slice);
        let first_word_from = |at: u32| words.partition_point(|(offset, _)| *offset < at as usize);
        let start = first_word_from(span.start);
        let end = first_word_from(span.end);
        words
            .get(start..end)
            .into_iter()
            .flatten()
            .map(|(_, index)| *index)
    }
}

#[cfg(test)]
mod tests {
    use pravo_diag::SourceMap;

    use super::*;

    #[test]
    fn nesting_does_not_lengthen_the_search_for_tags() {
        let text = format!(
            "stage: string @tag(stage)\nother: string @tag(other)\nx: p\n{}stage",
            "p: ".repeat(50)
        );
        let mut sources = SourceMap::new();
        sources.add("main.cue", text.as_str());
        let outline = SourceIndex::new(&sources);
        let (mentions, x) = (outline.mentions(), outline.named("x").next().unwrap());
        assert_eq!(mentions.unset_tags(x.value, &outline), ["stage"].into());
        assert_eq!(
            mentions
                .names
                .iter()
                .flat_map(|name| &name.mentions)
                .count(),
            3
        );
    }
}

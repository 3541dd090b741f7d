//! Marks the fields that `@sensitive()` is written on, so that their tags are known to be secrets
//! before anything is evaluated. The evaluator follows it through patterns and references.

use std::collections::{BTreeMap, BTreeSet};

use pravo_cue::syntax::ast::{Attribute, Field, File, Space};
use pravo_diag::{SourceMap, Span};

/// The attribute that the evaluator recognizes.
const MARK: &str = "@mark(sensitive)";

/// Marks the fields that have `@sensitive()`, and the fields nested inside them. Returns their
/// labels.
///
/// The first pass finds the outermost marked fields, and keys each mark by the start of its field.
/// The attribute follows the field's value, so the second pass can mark every field that starts
/// between that key and the end of the attribute.
pub(super) fn mark(file: &mut File) -> BTreeSet<String> {
    let mut marked = BTreeMap::new();
    file.visit_fields(&mut |field, _| {
        if let Some(attribute) = written_mark(field) {
            // Inner fields were visited first; this mark covers them.
            marked.split_off(&field.span.start);
            marked.insert(
                field.span.start,
                Attribute {
                    text: MARK.to_owned(),
                    comments: Default::default(),
                    ..attribute.clone()
                },
            );
        }
    });

    let source = file.span.file;
    let mut labels = BTreeSet::new();
    file.visit_fields(&mut |field, _| {
        let nearest = marked
            .range(..=field.span.start)
            .next_back()
            .map(|(_, mark)| mark);
        if let Some(mark) = nearest
            && field.span.file == source
            && field.span.start < mark.span.end
        {
            field.attributes.push(mark.clone());
        }
        if is_marked(&field.attributes) {
            labels.extend(crate::literals::name(field.label.without_alias()));
        }
    });
    labels
}

/// Whether a field or a pattern in a file has `@sensitive()`.
pub(super) fn is_in_file(file: &mut File) -> bool {
    let mut is_found = false;
    file.visit_fields(&mut |field, _| is_found |= written_mark(field).is_some());
    is_found
}

/// The `@sensitive()` that is written on a field.
fn written_mark(field: &Field) -> Option<&Attribute> {
    let mut attributes = field.attributes.iter();
    attributes.find(|attribute| attribute.name() == "sensitive")
}

/// Treats a field as if it had `@sensitive()`.
pub(super) fn mark_field(field: &mut Field, span: Span) {
    let written = Attribute {
        text: "@sensitive()".to_owned(),
        ..sensitive_mark(span)
    };
    field.attributes.extend([written, sensitive_mark(span)]);
}

/// The mark, for a generated field.
pub(crate) fn sensitive_mark(span: Span) -> Attribute {
    Attribute {
        span,
        space: Space::Unset,
        text: MARK.to_owned(),
        comments: Default::default(),
    }
}

/// Whether a field with these attributes is marked.
pub(super) fn is_marked(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.text == MARK)
}

/// Whether any source may have `@sensitive()`.
pub(crate) fn has_marks(sources: &SourceMap) -> bool {
    sources
        .iter()
        .any(|(_, one)| one.text().contains("@sensitive"))
}

//! Refuses a `@sensitive()` that hides nothing, because a plan would print the secret.

use pravo_cue::syntax::ast::{Attribute, Declaration, Expression, File};
use pravo_diag::{Diagnostic, SourceMap, Span, nearest};

use super::syntax::Node;
use super::warnings::MOST;
use crate::load::Package;

const CODE: &str = "specification.mark";
const NAME: &str = "sensitive";

/// Other words that are near [`NAME`]. With arguments, they are the attributes of other tools.
const OTHER_WORDS: [&str; 2] = ["sensitivity", "selective"];

/// The errors for the marks that belong to no field, or are misspelt. The rest of their lines is
/// concealed in `sources`.
pub(crate) fn ineffective_marks<'a>(
    packages: impl Iterator<Item = &'a Package>,
    sources: &mut SourceMap,
) -> Vec<Diagnostic> {
    let may_have_marks = |file: &&File| {
        sources
            .get(file.span.file)
            .is_some_and(|source| source.text().contains('@'))
    };
    let errors: Vec<Diagnostic> = packages
        .flat_map(|package| package.files.iter())
        .filter(may_have_marks)
        .flat_map(|file| Node::File(file).descendants())
        .flat_map(|node| {
            let of_field = node.field().into_iter().flat_map(|field| &field.attributes);
            of_field
                .filter_map(misspelt)
                .chain(declarations(node).iter().filter_map(detached))
        })
        .take(MOST)
        .collect();

    for label in errors.iter().flat_map(|error| &error.labels) {
        conceal_line_around(label.span, sources);
    }
    errors
}

/// Conceals what stands before and after a mark. An error quotes the line of the mark, and the
/// secret is usually on that line.
fn conceal_line_around(mark: Span, sources: &mut SourceMap) {
    let Some(text) = sources.get(mark.file).map(|source| source.text().clone()) else {
        return;
    };
    let before = text.get(..mark.start as usize).unwrap_or_default();
    let after = text.get(mark.end as usize..).unwrap_or_default();
    let neighbours = [before.rsplit('\n').next(), after.split('\n').next()];
    for neighbour in neighbours.into_iter().flatten() {
        sources.conceal(neighbour.trim());
    }
}

/// The declarations of a struct, or of the `else` of a comprehension.
fn declarations(node: Node<'_>) -> &[Declaration] {
    let fallback = match node {
        Node::Comprehension(one) => &one.fallback,
        Node::Expression(Expression::Comprehension(one)) => &one.fallback,
        _ => return node.declarations(),
    };
    fallback.as_ref().map_or(&[], |one| &one.body.declarations)
}

/// The error for a declaration that is a `@sensitive()` that stands alone, and so belongs to no field.
fn detached(declaration: &Declaration) -> Option<Diagnostic> {
    let Declaration::Attribute(attribute) = declaration else {
        return None;
    };
    (attribute.name() == NAME).then(|| {
        Diagnostic::error(
            CODE,
            "@sensitive() has no effect here, because it belongs to no field",
        )
        .at(attribute.span, "")
        .with_help(
            "write it after the field's value, on the same line: `token: string @sensitive()` \
                 or `login: {…} @sensitive()`",
        )
    })
}

/// The error for an attribute whose name is almost `sensitive`.
fn misspelt(attribute: &Attribute) -> Option<Diagnostic> {
    let name = attribute.name();
    // `@insensitive` is another word.
    if name == NAME || !name.starts_with(['s', 'S']) {
        return None;
    }
    if OTHER_WORDS.contains(&name) && !attribute.body().is_empty() {
        return None;
    }
    nearest(&name.to_lowercase(), [NAME])?;
    let error = Diagnostic::error(
        CODE,
        format!("@{name}() has no effect, so the value would not be hidden"),
    );
    Some(
        error
            .at(attribute.span, "")
            .with_help("did you mean @sensitive()?"),
    )
}

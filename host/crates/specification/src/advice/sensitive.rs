//! Warnings about a `@sensitive()` that hides nothing.

use pravo_cue::syntax::ast::{Attribute, Declaration, Expression, File};
use pravo_diag::{Diagnostic, SourceMap, nearest};

use super::syntax::Node;
use super::warnings::MOST;
use crate::load::Package;

const CODE: &str = "specification.mark";
const NAME: &str = "sensitive";

/// Finds the marks that belong to no field, or are misspelt.
pub(crate) fn ignored_marks<'a>(
    packages: impl Iterator<Item = &'a Package>,
    sources: &SourceMap,
) -> Vec<Diagnostic> {
    let may_have_marks = |file: &&File| {
        sources
            .get(file.span.file)
            .is_some_and(|source| source.text().contains('@'))
    };
    packages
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
        .collect()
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

/// Warns if a declaration is a `@sensitive()` that stands alone, and so belongs to no field.
fn detached(declaration: &Declaration) -> Option<Diagnostic> {
    let Declaration::Attribute(attribute) = declaration else {
        return None;
    };
    (attribute.name() == NAME).then(|| {
        Diagnostic::warning(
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

/// Warns if the name of an attribute is almost `sensitive`.
fn misspelt(attribute: &Attribute) -> Option<Diagnostic> {
    let name = attribute.name();
    // `@insensitive` is another word.
    if name == NAME || !name.starts_with(['s', 'S']) {
        return None;
    }
    nearest(&name.to_lowercase(), [NAME])?;
    let warning = Diagnostic::warning(
        CODE,
        format!("@{name}() has no effect, so the value is not hidden"),
    );
    Some(
        warning
            .at(attribute.span, "")
            .with_help("did you mean @sensitive()?"),
    )
}

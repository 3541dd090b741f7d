//! Advice for values that conflict or are missing. It quotes no value, since any may be a secret.

use pravo_cue::syntax::ast::{BinaryOperator, Expression, Label, LiteralKind, UnaryOperator};
use pravo_diag::{Diagnostic, Span};

use super::outline::{SourceIndex, words_at};
use super::site::SourceSite;
use super::syntax::{Node, identifier, is_definition, iterates, label};

/// Advice for an error that points at two values.
pub(super) fn conflict(error: &Diagnostic, outline: &SourceIndex<'_>) -> Option<String> {
    let [one, other] = error.labels.as_slice() else {
        return None;
    };
    [(one.span, other.span), (other.span, one.span)].into_iter().find_map(|(one, other)| {
        let one = outline.site(one)?;
        if outline.is_tag(other) {
            let (name, kind) = fixed_field(&one)?;
            return Some(format!(
                "a variable cannot override a value; make the value a default: `{name}: *VALUE | \
                 {kind}`"
            ));
        }
        let other = outline.site(other)?;
        if !outline.has_providers() {
            return None;
        }
        overridden(&one, &other).or_else(|| list_for_pattern(&one, &other)).or_else(|| repeated(&one))
    })
}

/// The name and the type of a field whose whole value is the literal here.
fn fixed_field<'a>(site: &SourceSite<'a>) -> Option<(&'a str, &'static str)> {
    let kind = match site.expression()? {
        Expression::Interpolation(_) => "string",
        Expression::Literal(literal) => match literal.kind {
            LiteralKind::String => "string",
            LiteralKind::Integer => "int",
            LiteralKind::Float => "number",
            LiteralKind::True | LiteralKind::False => "bool",
            LiteralKind::Null => return None,
        },
        _ => return None,
    };
    Some((label(site.parent()?.field()?)?, kind))
}

/// Advice for `_base & {length: 3}`, where `_base` already has another length.
fn overridden(one: &SourceSite<'_>, other: &SourceSite<'_>) -> Option<String> {
    let (name, kind) = fixed_field(one).filter(|found| fixed_field(other) == Some(*found))?;
    Some(format!(
        "CUE does not override values; remove one, or make it a default: `{name}: *VALUE | {kind}`"
    ))
}

/// Advice for `for n in names {pet: prefix: n}`, where a loop's variable is used below labels that
/// are all fixed.
///
/// It walks outwards from `site` to the loop that declares the variable. A label on the way that is
/// not a plain identifier may differ between iterations, so there is no advice then.
fn repeated(site: &SourceSite<'_>) -> Option<String> {
    let names: Vec<_> = Node::Expression(site.expression()?)
        .descendants()
        .filter_map(|node| identifier(node.expression()?))
        .collect();
    let mut outermost = None;
    for node in &site.nodes {
        match node {
            Node::Field(field) => outermost = Some(label(field)?),
            Node::Comprehension(node) if names.iter().any(|name| iterates(node, name)) => {
                return Some(format!(
                    "every iteration declares the same field, {}; compute its label from a \
                     variable: `for key, value in things {{(key): …}}`",
                    outermost?
                ));
            }
            _ => {}
        }
    }
    None
}

/// Advice for `pets: ["a", "b"]` next to `pets: [string]: …`.
fn list_for_pattern(list: &SourceSite<'_>, other: &SourceSite<'_>) -> Option<String> {
    let has_pattern = Node::Expression(other.expression()?)
        .fields()
        .any(|field| matches!(field.label.without_alias(), Label::Pattern(_)));
    let name = label(list.parent()?.field()?)?;
    (has_pattern && matches!(list.expression()?, Expression::List(_))).then(|| {
        format!(
            "the pattern makes {name} a struct, so its members are fields: `{name}: {{a: _, b: _}}`"
        )
    })
}

/// Advice for a reference to a field that has only a type, or alternatives without a default.
/// `site` is the reference, or the label of the field whose value is the reference.
pub(super) fn unset(site: &SourceSite<'_>, outline: &SourceIndex<'_>) -> Option<String> {
    let reference = site
        .expression()
        .or_else(|| Some(&site.nodes.first()?.field()?.value))?;
    let &[field] = outline.resolver().targets(reference).as_slice() else {
        return None;
    };
    if field.constraint.is_some() {
        return None;
    }
    let name = label(field)?;
    if lacks_default(&field.value) {
        return Some(format!(
            "{name} has no default: set it, or mark one alternative with *, as in `*1 | int`"
        ));
    }
    identifier(&field.value)
        .filter(|kind| matches!(*kind, "string" | "int" | "float" | "number" | "bool"))?;
    let declaration = outline.site(field.label.span())?;
    let owner = declaration.fields().nth(1).and_then(label);
    Some(match owner.filter(|owner| owner.starts_with('#')) {
        Some(owner) => format!(
            "{name} has no value: set it where {owner} is used, as in `{owner} & {{{name}: …}}`"
        ),
        None => format!("{name} has only a type: give it a value"),
    })
}

/// Whether a value is a disjunction in which no alternative is marked with `*`.
fn lacks_default(value: &Expression) -> bool {
    let branches = match value {
        Expression::Binary(binary) if binary.operator == BinaryOperator::Disjunction => {
            binary.operands()
        }
        _ => return false,
    };
    !branches.iter().any(|branch| matches!(branch, Expression::Unary(unary) if unary.operator == UnaryOperator::Default))
}

/// Where the definition is used whose input the reference at `site` lacks. `path` is that of the
/// incomplete value, and tells this use from the others.
pub(super) fn use_without_input(
    site: &SourceSite<'_>,
    path: &str,
    outline: &SourceIndex<'_>,
) -> Option<Span> {
    unset(site, outline)?;
    let definition = site
        .fields()
        .filter_map(label)
        .find(|name| is_definition(name))?;

    // The innermost field on the path whose value names the definition is the use. It is not
    // reported if several fields have that name.
    path.rsplit('.').find_map(|name| {
        let mut mentions = outline.named(name).filter_map(|field| {
            let mut words = words_at(outline.text(field.value));
            let (offset, _) = words.find(|(_, word)| *word == definition)?;
            let start = field.value.start + u32::try_from(offset).ok()?;
            let end = start + u32::try_from(definition.len()).ok()?;
            Some(Span::new(field.value.file, start, end))
        });
        let first = mentions.next()?;
        mentions.next().is_none().then_some(first)
    })
}

//! Writes attributes and nested blocks as CUE fields.
//!
//! Required attributes become `name!:` and purely optional ones `name?:`. Computed and
//! optional-computed attributes become regular fields, so that they can always be read. `null`
//! means unset, so all but required attributes accept it.

use pravo_cue::session::quote;
use pravo_model::schema::{Attribute, AttributeKind, Block, NestedBlock, Nesting};
use pravo_model::{Name, Path, PathStep, Type};

use super::allowed::DocumentedBlock;
use super::writer::{Writer, label};
use crate::schema::path::is_singleton;

/// The depth to which nested structs are written out. Anything deeper is left to the provider to
/// validate. Real schemas stay below 30.
const MAXIMUM_DEPTH: usize = 60;

/// The field that exposes the object's actual attributes, regardless of what the body sets.
pub(crate) const VIEW: &str = "$object";

/// Strips a leading [`VIEW`] from a path.
pub(crate) fn without_view(mut path: Path) -> Path {
    if matches!(path.steps(), [PathStep::Attribute(name), ..] if name == VIEW) {
        path.0.remove(0);
    }
    path
}

/// Writes the [`VIEW`] field. Only scalars are typed, to avoid writing nested blocks twice.
pub(super) fn view(writer: &mut Writer, block: &Block) {
    let attributes = block
        .attributes
        .iter()
        .filter(|(_, attribute)| !attribute.write_only)
        .map(|(name, attribute)| {
            let kind = match &attribute.kind {
                AttributeKind::Type(kind @ (Type::Bool | Type::Number | Type::String)) => {
                    element_text(kind, 0)
                }
                _ => "_".to_owned(),
            };
            format!(
                "{}: {kind}{}",
                label(name),
                if attribute.sensitive {
                    " @mark(sensitive)"
                } else {
                    ""
                }
            )
        });
    let fields: Vec<String> = attributes
        .chain(
            block
                .blocks
                .keys()
                .map(|name| format!("{}: _", label(name))),
        )
        .collect();
    writer.line(&format!("{VIEW}?: {{{}}} @view()", fields.join(", ")));
}

/// All attributes and nested blocks of a block.
pub(super) fn block(writer: &mut Writer, block: &Block, docs: &DocumentedBlock<'_>, depth: usize) {
    attributes(writer, &block.attributes, docs, depth);
    for (name, nested) in &block.blocks {
        nested_block(writer, name, nested, docs, depth);
    }
}

/// Writes the configuration of a Terraform provider, more leniently than its schema declares. A
/// provider that combines two SDKs cannot declare that a block occurs at most once, and optional
/// booleans are declared as strings.
pub(super) fn lenient_configuration(writer: &mut Writer, configuration: &Block) {
    let docs = &DocumentedBlock::new(None);
    for (name, attribute) in &configuration.attributes {
        if attribute.kind == AttributeKind::Type(Type::String) {
            writer.doc(&attribute.description);
            writer.line(&format!(
                "{}?: null | string | bool{}",
                label(name),
                marks(attribute)
            ));
        } else {
            attributes(writer, [(name, attribute)], docs, 0);
        }
    }
    for (name, nested) in &configuration.blocks {
        if is_singleton(nested) || !matches!(nested.nesting, Nesting::List | Nesting::Set) {
            nested_block(writer, name, nested, docs, 0);
            continue;
        }
        let element = format!(
            "_#{}",
            name.replace(|c: char| !c.is_ascii_alphanumeric(), "_")
        );
        writer.doc(&nested.block.description);
        writer.line(&format!(
            "{}?: null | {element} | [...{element}]",
            label(name)
        ));
        writer.open(&format!("{element}: {{"));
        block(writer, &nested.block, docs, 1);
        writer.close("}");
    }
}

/// Writes attributes as fields, with their documentation and marks.
fn attributes<'s>(
    writer: &mut Writer,
    attributes: impl IntoIterator<Item = (&'s Name, &'s Attribute)>,
    docs: &DocumentedBlock<'_>,
    depth: usize,
) {
    for (name, attribute) in attributes {
        writer.doc(&attribute.description);
        let (mark, nullable) = match attribute {
            Attribute { required: true, .. } if writer.allows_missing => ("", true),
            Attribute { required: true, .. } => ("!", false),
            Attribute { computed: true, .. } => ("", true),
            _ => ("?", true),
        };
        let anything = matches!(attribute.kind, AttributeKind::Type(Type::Dynamic));
        let head = format!(
            "{}{mark}: {}",
            label(name),
            if nullable && !anything { "null | " } else { "" }
        );
        let tail = marks(attribute);
        match &attribute.kind {
            AttributeKind::Type(kind) => {
                let constraint = docs
                    .constraint(name, attribute, kind)
                    .unwrap_or_else(|| type_text(kind, depth));
                writer.line(&format!("{head}{constraint}{tail}"))
            }
            AttributeKind::Nested(nesting, inner) => {
                nested(writer, &head, *nesting, &tail, depth, &|writer| {
                    self::attributes(writer, inner, &docs.below(name), depth + 1)
                });
            }
        }
    }
}

/// The `@mark` and `@deprecated` attributes of a field, each with a leading space.
fn marks(attribute: &Attribute) -> String {
    let mut out = String::new();
    if attribute.sensitive || attribute.write_only {
        out.push_str(" @mark(sensitive)");
    }
    if let Some(reason) = &attribute.deprecated {
        out.push_str(&deprecated(reason));
    }
    out
}

/// The `@deprecated` attribute, with a leading space.
pub(super) fn deprecated(reason: &str) -> String {
    format!(" @deprecated({})", quote(reason))
}

/// Writes a nested block as a field, which is required, optional or regular according to its
/// schema.
fn nested_block(
    writer: &mut Writer,
    name: &str,
    nested_block: &NestedBlock,
    docs: &DocumentedBlock<'_>,
    depth: usize,
) {
    writer.doc(&nested_block.block.description);
    match (nested_block.min_items, nested_block.max_items) {
        (0, 0) | (_, 1) => {}
        (least, 0) => writer.doc(&format!("At least {least}.")),
        (0, most) => writer.doc(&format!("At most {most}.")),
        (least, most) => writer.doc(&format!("From {least} to {most}.")),
    }
    // Old SDKs compute blocks without declaring that in their schemas.
    let head = match nested_block.min_items {
        0 if writer.conventions.computes_blocks => format!("{}: null | ", label(name)),
        0 => format!("{}?: null | ", label(name)),
        _ if writer.allows_missing => format!("{}: null | ", label(name)),
        _ => format!("{}!: ", label(name)),
    };
    let nesting = writer.conventions.nesting(nested_block);
    let tail = nested_block
        .block
        .deprecated
        .as_deref()
        .map(deprecated)
        .unwrap_or_default();
    nested(writer, &head, nesting, &tail, depth, &|writer| {
        block(writer, &nested_block.block, &docs.below(name), depth + 1)
    });
}

/// Writes a field whose value is a struct, or a list or map of structs. `head` and `tail` go before
/// and after the value, and `body` writes the fields of the struct.
fn nested(
    writer: &mut Writer,
    head: &str,
    nesting: Nesting,
    tail: &str,
    depth: usize,
    body: &dyn Fn(&mut Writer),
) {
    let (open, close) = match nesting {
        Nesting::Single | Nesting::Group => ("{", "}"),
        Nesting::List | Nesting::Set => ("[...{", "}]"),
        Nesting::Map => ("{[string]: {", "}}"),
    };
    if depth >= MAXIMUM_DEPTH {
        writer.line(&format!("{head}_{tail}"));
        return;
    }
    writer.open(&format!("{head}{open}"));
    body(writer);
    writer.close(&format!("{close}{tail}"));
}

/// Formats a type as a CUE expression that can follow `null |` or `:`.
pub(super) fn type_text(kind: &Type, depth: usize) -> String {
    if depth >= MAXIMUM_DEPTH {
        return "_".to_owned();
    }
    match kind {
        Type::Bool => "bool".to_owned(),
        Type::Number => "number".to_owned(),
        Type::String => "string".to_owned(),
        Type::Dynamic => "_".to_owned(),
        Type::List(element) | Type::Set(element) => {
            format!("[...{}]", element_text(element, depth))
        }
        Type::Map(element) => format!("{{[string]: {}}}", element_text(element, depth)),
        Type::Tuple(elements) => {
            let elements: Vec<String> = elements
                .iter()
                .map(|element| element_text(element, depth))
                .collect();
            format!("[{}]", elements.join(", "))
        }
        Type::Object(attributes) => {
            let fields: Vec<String> = attributes
                .iter()
                .map(|(name, attribute)| {
                    format!("{}?: {}", label(name), element_text(attribute, depth))
                })
                .collect();
            format!("{{{}}}", fields.join(", "))
        }
    }
}

/// Like [`type_text`], for a member of a collection or an object, which may also be null.
fn element_text(kind: &Type, depth: usize) -> String {
    match kind {
        Type::Dynamic => "_".to_owned(),
        kind => format!("null | {}", type_text(kind, depth + 1)),
    }
}

//! What a schema allows to be written in a block.
//!
//! An attribute that holds objects may be written as blocks too. Terraform allows that only for the
//! lists and sets of objects that its old SDK declares.

use std::collections::BTreeMap;

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::syntax::Label;
use pravo_model::schema::{Attribute, AttributeKind, Block, Nesting};
use pravo_model::{Name, Type};

use super::invalid;
use crate::config::suggestion;

#[derive(Clone, Copy)]
pub(super) enum SchemaMembers<'s> {
    Block(&'s Block),
    Attributes(&'s BTreeMap<Name, Attribute>),
    /// The fields of an object type, which are all optional in a block.
    Fields(&'s BTreeMap<Name, Type>),
}

#[derive(Clone, Copy)]
pub(super) enum SchemaMember<'s> {
    Attribute(&'s Attribute),
    Field(&'s Type),
}

/// The schema of the nested blocks of one name.
pub(super) struct NestedBlockSchema<'s> {
    pub(super) nesting: Nesting,
    pub(super) members: SchemaMembers<'s>,
    pub(super) minimum: usize,
    pub(super) maximum: Option<usize>,
}

impl<'s> NestedBlockSchema<'s> {
    fn new(nesting: Nesting, members: SchemaMembers<'s>) -> Self {
        Self {
            nesting,
            members,
            minimum: 0,
            maximum: matches!(nesting, Nesting::Single | Nesting::Group).then_some(1),
        }
    }
}

impl<'s> SchemaMember<'s> {
    pub(super) fn is_read_only(self) -> bool {
        matches!(self, Self::Attribute(attribute) if !attribute.required && !attribute.optional)
    }

    fn as_blocks(self) -> Option<NestedBlockSchema<'s>> {
        let ty = match self {
            Self::Attribute(Attribute {
                kind: AttributeKind::Nested(nesting, inner),
                ..
            }) => {
                return Some(NestedBlockSchema::new(
                    *nesting,
                    SchemaMembers::Attributes(inner),
                ));
            }
            Self::Attribute(Attribute {
                kind: AttributeKind::Type(ty),
                ..
            })
            | Self::Field(ty) => ty,
        };
        let (nesting, element) = match ty {
            Type::List(element) => (Nesting::List, &**element),
            Type::Set(element) => (Nesting::Set, &**element),
            single => (Nesting::Single, single),
        };
        if let Type::Object(fields) = element {
            Some(NestedBlockSchema::new(
                nesting,
                SchemaMembers::Fields(fields),
            ))
        } else {
            None
        }
    }
}

impl<'s> SchemaMembers<'s> {
    pub(super) fn names(self) -> Box<dyn Iterator<Item = &'s Name> + 's> {
        match self {
            Self::Block(block) => Box::new(block.attributes.keys().chain(block.blocks.keys())),
            Self::Attributes(attributes) => Box::new(attributes.keys()),
            Self::Fields(fields) => Box::new(fields.keys()),
        }
    }

    pub(super) fn required(self) -> impl Iterator<Item = &'s Name> {
        let (attributes, blocks) = match self {
            Self::Block(block) => (Some(&block.attributes), Some(&block.blocks)),
            Self::Attributes(attributes) => (Some(attributes), None),
            Self::Fields(_) => (None, None),
        };
        let attributes = attributes
            .into_iter()
            .flatten()
            .filter(|(_, attribute)| attribute.required)
            .map(|(name, _)| name);
        attributes.chain(
            blocks
                .into_iter()
                .flatten()
                .filter(|(_, nested)| nested.min_items > 0)
                .map(|(name, _)| name),
        )
    }

    /// The number of labels, if a name is that of a block.
    pub(super) fn labels(self, name: &str) -> Option<usize> {
        match self {
            _ if name == "dynamic" && self.member(name).is_none() => Some(1),
            Self::Block(block) => block
                .blocks
                .get(name)
                .map(|nested| usize::from(nested.nesting == Nesting::Map)),
            _ => None,
        }
    }

    /// Whether Terraform refuses a block for this attribute.
    pub(super) fn needs_equals_sign(self, name: &str) -> bool {
        let ty = match self.member(name) {
            None => return false,
            Some(SchemaMember::Field(ty)) => ty,
            Some(SchemaMember::Attribute(attribute)) => match &attribute.kind {
                AttributeKind::Nested(..) => return true,
                AttributeKind::Type(ty) => ty,
            },
        };
        !matches!(ty, Type::List(_) | Type::Set(_))
    }

    fn member(self, name: &str) -> Option<SchemaMember<'s>> {
        match self {
            Self::Block(Block { attributes, .. }) | Self::Attributes(attributes) => {
                attributes.get(name).map(SchemaMember::Attribute)
            }
            Self::Fields(fields) => fields.get(name).map(SchemaMember::Field),
        }
    }

    pub(super) fn attribute(
        self,
        Label { text: name, span }: &Label,
    ) -> Result<SchemaMember<'s>, Diagnostic> {
        self.member(name).ok_or_else(|| match self.labels(name) {
            Some(_) => invalid(*span, format!("`{name}` is a block, not an attribute"))
                .with_help(format!("write `{name} {{ … }}`, without `=`")),
            None => self.unknown(name, *span),
        })
    }

    /// The schema of the nested blocks called `name`. Fails if that name cannot be written as a
    /// block.
    pub(super) fn blocks(
        self,
        name: &str,
        span: Span,
    ) -> Result<NestedBlockSchema<'s>, Diagnostic> {
        if let Self::Block(block) = self
            && let Some(nested) = block.blocks.get(name)
        {
            let blocks =
                NestedBlockSchema::new(nested.nesting, SchemaMembers::Block(&nested.block));
            let maximum = blocks.maximum.or(usize::try_from(nested.max_items)
                .ok()
                .filter(|maximum| *maximum > 0));
            return Ok(NestedBlockSchema {
                minimum: usize::try_from(nested.min_items).unwrap_or(usize::MAX),
                maximum,
                ..blocks
            });
        }
        let member = self.member(name).ok_or_else(|| self.unknown(name, span))?;
        match member.as_blocks() {
            Some(blocks) if !member.is_read_only() => Ok(blocks),
            _ => Err(
                invalid(span, format!("`{name}` is an attribute, not a block"))
                    .with_help(format!("write `{name} = …`")),
            ),
        }
    }

    fn unknown(self, name: &str, span: Span) -> Diagnostic {
        let help = suggestion(name, self.names().map(Name::as_str));
        invalid(span, format!("there is no argument `{name}` here")).with_help(help)
    }
}

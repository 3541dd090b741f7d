//! Shorthands for schemas and values in tests.

use crate::schema::{Attribute, AttributeKind, Block, NestedBlock, Nesting};
use crate::{Type, Value};

pub fn object<K: Into<crate::Name>>(attributes: impl IntoIterator<Item = (K, Value)>) -> Value {
    Value::object(attributes)
}

pub fn schema<'a>(attributes: impl IntoIterator<Item = (&'a str, Attribute)>) -> Block {
    Block {
        attributes: attributes
            .into_iter()
            .map(|(name, attribute)| (name.into(), attribute))
            .collect(),
        ..Block::default()
    }
}

pub fn required(kind: Type) -> Attribute {
    Attribute {
        required: true,
        ..Attribute::new(AttributeKind::Type(kind))
    }
}

pub fn optional(kind: Type) -> Attribute {
    Attribute {
        optional: true,
        ..Attribute::new(AttributeKind::Type(kind))
    }
}

pub fn computed(kind: Type) -> Attribute {
    Attribute {
        computed: true,
        ..Attribute::new(AttributeKind::Type(kind))
    }
}

pub fn both(kind: Type) -> Attribute {
    Attribute {
        optional: true,
        computed: true,
        ..Attribute::new(AttributeKind::Type(kind))
    }
}

pub fn write_only(kind: Type) -> Attribute {
    Attribute {
        optional: true,
        write_only: true,
        ..Attribute::new(AttributeKind::Type(kind))
    }
}

pub fn nested<'a>(
    nesting: Nesting,
    attributes: impl IntoIterator<Item = (&'a str, Attribute)>,
) -> Attribute {
    let attributes = attributes
        .into_iter()
        .map(|(name, attribute)| (name.into(), attribute))
        .collect();
    Attribute {
        optional: true,
        ..Attribute::new(AttributeKind::Nested(nesting, attributes))
    }
}

pub fn block(nesting: Nesting, block: Block) -> NestedBlock {
    NestedBlock {
        nesting,
        block,
        min_items: 0,
        max_items: 0,
    }
}

//! Nested blocks that a value leaves out. Terraform's providers expect them to be empty, not null.

use super::{Block, Nesting};
use crate::{Entries, Value};

/// A configuration, which may be null or omit unset blocks, with all of its blocks.
pub fn with_blocks(config: &Value, block: &Block) -> Value {
    let mut config = if config.is_null() {
        Value::Map(Entries::new())
    } else {
        config.clone()
    };
    fill_blocks(&mut config, block);
    config
}

/// Turns absent collections of blocks into empty ones, as they are in a configuration. The old SDK
/// returns null for them, which would cause a permanent diff.
pub fn fill_blocks(object: &mut Value, block: &Block) {
    let Value::Map(entries) = object else { return };
    for (name, nested) in &block.blocks {
        let value = entries.entry(name.clone()).or_insert(Value::Null);
        if value.is_null() {
            *value = match nested.nesting {
                Nesting::Single => Value::Null,
                Nesting::Group => Value::object(
                    nested
                        .block
                        .attributes
                        .keys()
                        .map(|name| (name.clone(), Value::Null)),
                ),
                Nesting::List | Nesting::Set => Value::List(Vec::new()),
                Nesting::Map => Value::Map(Entries::new()),
            };
        }
        match (nested.nesting, &mut *value) {
            (Nesting::Map, Value::Map(entries)) => entries
                .iter_mut()
                .for_each(|(_, element)| fill_blocks(element, &nested.block)),
            (nesting, Value::List(elements)) => {
                elements
                    .iter_mut()
                    .for_each(|element| fill_blocks(element, &nested.block));
                if nesting == Nesting::Set {
                    *value = Value::set(std::mem::take(elements));
                }
            }
            (_, single) => fill_blocks(single, &nested.block),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json;
    use crate::schema::NestedBlock;

    #[test]
    fn absent_blocks_become_empty_at_every_depth() {
        let with = |blocks: &[(&str, Nesting)], inner: &Block| {
            let nested = |nesting| NestedBlock {
                nesting,
                block: inner.clone(),
                min_items: 0,
                max_items: 0,
            };
            Block {
                blocks: blocks
                    .iter()
                    .map(|(name, nesting)| ((*name).into(), nested(*nesting)))
                    .collect(),
                ..Block::default()
            }
        };
        let inner = with(&[("list", Nesting::List)], &Block::default());
        let block = with(
            &[
                ("group", Nesting::Group),
                ("map", Nesting::Map),
                ("set", Nesting::Set),
                ("single", Nesting::Single),
            ],
            &inner,
        );
        let parse = |text: &str| json::decode_bytes(text.as_bytes(), &block.value_type()).unwrap();
        let mut value = parse(r#"{"set":[{},{"list":[]}]}"#);
        fill_blocks(&mut value, &block);
        assert_eq!(
            value,
            parse(r#"{"group":{"list":[]},"map":{},"set":[{"list":[]}]}"#)
        );
    }
}

//! The cached schema of a binary provider, laid out so that a run decodes only the types it uses.
//!
//! The file is [`MAGIC`], a BLAKE3 hash of the rest, a MessagePack head with an index of the types,
//! and then each type as an LZ4 block of MessagePack. The hash is checked on opening, so a damaged
//! file is a cache miss and never a missing type.

use std::ops::Range;
use std::sync::OnceLock;

use pravo_model::schema::{LazyTypes, ProviderSchema, ResourceSchema, SCHEMA_FORMAT, TypeSource};
use pravo_model::specification::Kind;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::cache::{MAX_DEPTH, MAX_SCHEMA};

const MAGIC: &[u8] = b"pravo schema 1\n";

/// The types of each kind, sorted by name.
#[derive(Serialize, Deserialize)]
struct Index {
    resources: Vec<IndexEntry>,
    data_sources: Vec<IndexEntry>,
    ephemerals: Vec<IndexEntry>,
}

#[derive(Serialize, Deserialize)]
struct IndexEntry {
    name: String,
    /// Position among the blocks.
    block: Range<usize>,
    /// Size of the block once decompressed.
    size: usize,
    #[serde(skip)]
    decoded: OnceLock<Option<Box<ResourceSchema>>>,
}

struct CompressedTypes {
    index: Index,
    blocks: Vec<u8>,
}

/// The contents of the cache file for a schema. Its resources, data sources and ephemerals are
/// compressed one by one, and everything else goes into the head.
pub(crate) fn encode(mut schema: ProviderSchema) -> Result<Vec<u8>, rmp_serde::encode::Error> {
    let mut blocks = Vec::new();
    let index = Index {
        resources: append_types(std::mem::take(&mut schema.resources), &mut blocks)?,
        data_sources: append_types(std::mem::take(&mut schema.data_sources), &mut blocks)?,
        ephemerals: append_types(std::mem::take(&mut schema.ephemerals), &mut blocks)?,
    };
    let body = [rmp_serde::to_vec(&(schema, index))?, blocks].concat();
    Ok([MAGIC, blake3::hash(&body).as_bytes(), &body].concat())
}

/// Compresses each type to the end of `blocks`, and returns the index entries for those types.
fn append_types(
    types: impl IntoIterator<Item = (String, ResourceSchema)>,
    blocks: &mut Vec<u8>,
) -> Result<Vec<IndexEntry>, rmp_serde::encode::Error> {
    let mut entries = Vec::new();
    for (name, schema) in types {
        let plain = rmp_serde::to_vec(&schema)?;
        let start = blocks.len();
        blocks.extend(lz4_flex::block::compress(&plain));
        entries.push(IndexEntry {
            name,
            block: start..blocks.len(),
            size: plain.len(),
            decoded: OnceLock::new(),
        });
    }
    Ok(entries)
}

/// Opens a cache file as a schema whose types are decoded on first use. `None` if the file is
/// damaged or in another format.
pub(crate) fn decode(file: &[u8]) -> Option<ProviderSchema> {
    let (schema, types) = open(file)?;
    Some(ProviderSchema {
        lazy: LazyTypes::new(types),
        ..schema
    })
}

/// Checks the file's hash and format, and splits it into the schema without its types and the
/// compressed types.
fn open(file: &[u8]) -> Option<(ProviderSchema, CompressedTypes)> {
    let (hash, mut body) = file.strip_prefix(MAGIC)?.split_first_chunk()?;
    if blake3::hash(body).as_bytes() != hash {
        return None;
    }
    let (schema, index): (ProviderSchema, Index) = read(&mut body)?;
    (schema.format == SCHEMA_FORMAT).then(|| {
        (
            schema,
            CompressedTypes {
                index,
                blocks: body.to_vec(),
            },
        )
    })
}

/// Decodes one MessagePack value from the start of `bytes`, and advances `bytes` past it.
fn read<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    let mut decoder = rmp_serde::Deserializer::new(bytes);
    decoder.set_max_depth(MAX_DEPTH);
    T::deserialize(&mut decoder).ok()
}

impl CompressedTypes {
    fn entries(&self, kind: Kind) -> &[IndexEntry] {
        match kind {
            Kind::Resource => &self.index.resources,
            Kind::Data => &self.index.data_sources,
            Kind::Ephemeral => &self.index.ephemerals,
        }
    }

    /// Decompresses and decodes the block of one type.
    fn decode(&self, entry: &IndexEntry) -> Option<Box<ResourceSchema>> {
        let plain = lz4_flex::block::decompress(
            self.blocks.get(entry.block.clone())?,
            entry.size.min(MAX_SCHEMA),
        )
        .ok()?;
        read(&mut plain.as_slice())
    }
}

impl TypeSource for CompressedTypes {
    fn names(&self, kind: Kind) -> Vec<&str> {
        self.entries(kind)
            .iter()
            .map(|entry| entry.name.as_str())
            .collect()
    }

    fn get(&self, kind: Kind, type_name: &str) -> Option<&ResourceSchema> {
        let entries = self.entries(kind);
        let entry = entries.get(
            entries
                .binary_search_by_key(&type_name, |entry| &entry.name)
                .ok()?,
        )?;
        entry.decoded.get_or_init(|| self.decode(entry)).as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(count: u64) -> Vec<u8> {
        let types = |first: u64| {
            (0..count)
                .map(|n| {
                    (
                        format!("type_{n}"),
                        ResourceSchema {
                            version: first + n,
                            ..ResourceSchema::default()
                        },
                    )
                })
                .collect()
        };
        encode(ProviderSchema {
            format: SCHEMA_FORMAT,
            resources: types(0),
            data_sources: types(1000),
            ..ProviderSchema::default()
        })
        .unwrap()
    }

    #[test]
    fn only_the_types_that_are_asked_for_are_decoded() {
        let (_, types) = open(&file(200)).unwrap();
        assert_eq!(types.names(Kind::Resource).len(), 200);
        assert_eq!(types.get(Kind::Resource, "type_17").unwrap().version, 17);
        assert_eq!(types.get(Kind::Data, "type_17").unwrap().version, 1017);
        assert_eq!(types.get(Kind::Ephemeral, "type_17"), None);
        assert_eq!(
            types
                .index
                .resources
                .iter()
                .filter(|entry| entry.decoded.get().is_some())
                .count(),
            1
        );
    }

    #[test]
    fn any_damage_is_a_miss() {
        let intact = file(2);
        assert_eq!(
            decode(&intact).unwrap().type_names(Kind::Data),
            ["type_0", "type_1"]
        );
        for at in 0..intact.len() {
            let mut flipped = intact.clone();
            *flipped.get_mut(at).unwrap() ^= 1;
            assert!(
                decode(&flipped).is_none() && decode(intact.split_at(at).0).is_none(),
                "byte {at}"
            );
        }
    }
}

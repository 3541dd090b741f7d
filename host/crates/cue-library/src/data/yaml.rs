//! YAML.
//!
//! Builds values from the events of an external parser. Scalars, merge keys (`<<`) and field names
//! follow CUE: YAML 1.2 plus the octal numbers of 1.1, so `yes` and `on` are strings.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use granit_parser::{Event, Marker, Parser, ScanError, Span};

use super::decoder::Fields;
use super::locations::{EntryLocation, Locations};
use super::{DecodeError, MAXIMUM_DEPTH, go, scalar};
use crate::Value;

/// The maximum number of nodes produced by alias expansion, which can be exponential in the input.
const MAXIMUM_ALIAS_NODES: usize = 50_000;

/// A scalar counts as another node for each so many bytes, because a syntax tree has a copy of it
/// for each alias.
const NODE_BYTES: usize = 1024;

/// The maximum number of nodes stored for anchors. Each anchor holds a copy, so nested anchors
/// count a node repeatedly.
const MAXIMUM_ANCHOR_NODES: usize = 2_000_000;

/// Whose rules resolve scalars and repeated keys.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Dialect {
    #[default]
    Cue,
    /// See [`go`].
    Go,
}

/// Decodes every document of a YAML stream.
pub(super) fn decode(text: &str, dialect: Dialect) -> Result<Vec<(Value, Locations)>, DecodeError> {
    // Ignore whitespace after the last newline.
    let last = text.rsplit('\n').next().unwrap_or("");
    let blank = last.trim_matches([' ', '\t', '\r']).is_empty();
    let text = if blank {
        text.strip_suffix(last).unwrap_or(text)
    } else {
        text
    };

    // The builder has its own limit on nesting, with a clearer message.
    let options = granit_parser::options! {
        emit_comments: false,
        block_scalar_eof_without_line_feed: true,
        flow_nesting_limit: 4 * MAXIMUM_DEPTH,
        block_nesting_limit: 4 * MAXIMUM_DEPTH,
    };
    let mut builder = DocumentBuilder {
        dialect,
        ..DocumentBuilder::default()
    };
    for event in Parser::new_from_str_with_options(text, options) {
        let (event, span) =
            event.map_err(|error: ScanError| error_at(error.info(), error.marker()))?;
        builder.event(event, span)?;
    }
    Ok(builder.documents)
}

/// The byte offset of a marker, which is always known because the parser reads from a string.
fn offset(marker: &Marker) -> usize {
    marker.byte_offset().unwrap_or_default()
}

fn error_at(message: impl Into<String>, marker: &Marker) -> DecodeError {
    DecodeError::new(message, marker.line(), marker.col() + 1)
}

#[derive(Clone)]
struct ParsedNode {
    value: Value,
    locations: Locations,
    /// The field name if used as a key; `None` if it is not a valid key.
    label: Option<Arc<str>>,
    /// Whether it is the key `<<`.
    merge: bool,
    /// How many nodes it consists of.
    nodes: usize,
}

/// A sequence or mapping still being parsed.
struct Collection {
    anchor: usize,
    nodes: usize,
    start: usize,
    /// The locations of its entries, in order.
    parts: Vec<EntryLocation>,
    content: Content,
}

enum Content {
    List(Vec<Value>),
    /// Once it has an `index` of its fields, later entries replace earlier ones.
    Map {
        fields: Fields,
        key: Option<(Key, Range<usize>)>,
        index: Option<HashMap<Arc<str>, usize>>,
    },
}

enum Key {
    Label(Arc<str>),
    Merge,
}

/// Assembles documents from the parser's events.
#[derive(Default)]
struct DocumentBuilder {
    dialect: Dialect,
    documents: Vec<(Value, Locations)>,
    stack: Vec<Collection>,
    anchors: HashMap<usize, ParsedNode>,
    alias_nodes: usize,
    anchor_nodes: usize,
}

impl DocumentBuilder {
    /// Handles one parser event: opens or closes a collection, or adds a scalar or an alias's
    /// value.
    ///
    /// Anchors are stored only when their node is complete, so an alias to an unknown id is inside
    /// its own anchor. A scalar that is valid only as a key gets null as a value that is never
    /// used.
    fn event(&mut self, event: Event<'_>, span: Span) -> Result<(), DecodeError> {
        let at = span.start;
        match event {
            Event::SequenceStart {
                anchor_id: anchor, ..
            } => self.open(anchor, Content::List(Vec::new()), &at),
            Event::MappingStart {
                anchor_id: anchor, ..
            } => {
                let index = (self.dialect == Dialect::Go).then(HashMap::new);
                self.open(
                    anchor,
                    Content::Map {
                        fields: Vec::new(),
                        key: None,
                        index,
                    },
                    &at,
                )
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                let Some(collection) = self.stack.pop() else {
                    return Ok(());
                };
                let value = match collection.content {
                    Content::List(elements) => Value::List(elements),
                    Content::Map { fields, .. } => Value::Struct(fields),
                };
                let locations = Locations {
                    at: collection.start..offset(&span.end),
                    parts: collection.parts,
                };
                self.complete(
                    collection.anchor,
                    ParsedNode {
                        value,
                        locations,
                        label: None,
                        merge: false,
                        nodes: collection.nodes + 1,
                    },
                    &at,
                )
            }
            Event::Scalar {
                value: text,
                style,
                anchor_id: anchor,
                tag,
                ..
            } => {
                let tag = tag.map(|tag| format!("{}{}", tag.handle(), tag.suffix()));
                let read = if self.dialect == Dialect::Go {
                    go::scalar
                } else {
                    scalar::read
                };
                let scalar = read(&text, style, tag.as_deref())
                    .map_err(|message| error_at(message, &span.tag_start().unwrap_or(at)))?;

                let value = match scalar.value {
                    Some(value) => value,
                    None if self.expects_key() => Value::Null,
                    None => {
                        return Err(error_at(
                            "the number is a float for YAML, but an integer for CUE",
                            &at,
                        ));
                    }
                };

                let locations = Locations {
                    at: offset(&at)..offset(&span.end),
                    parts: Vec::new(),
                };
                let node = ParsedNode {
                    value,
                    locations,
                    label: scalar.label,
                    merge: scalar.merge,
                    nodes: 1 + text.len() / NODE_BYTES,
                };
                self.complete(anchor, node, &at)
            }
            Event::Alias {
                anchor_id: anchor, ..
            } => {
                let Some(node) = self.anchors.get(&anchor) else {
                    return Err(error_at(
                        "the value of the anchor contains the alias itself",
                        &at,
                    ));
                };
                self.alias_nodes = self.alias_nodes.saturating_add(node.nodes);
                if self.alias_nodes > MAXIMUM_ALIAS_NODES {
                    let message =
                        format!("aliases expand to more than {MAXIMUM_ALIAS_NODES} nodes");
                    return Err(error_at(message, &at));
                }

                let node = node.clone();
                self.complete(0, node, &at)
            }
            _ => Ok(()),
        }
    }

    /// Whether the next node is the key of a mapping's entry.
    fn expects_key(&self) -> bool {
        matches!(
            self.stack.last(),
            Some(Collection {
                content: Content::Map { key: None, .. },
                ..
            })
        )
    }

    /// Starts a sequence or mapping. Fails if it would be a key, or is nested too deeply.
    fn open(&mut self, anchor: usize, content: Content, at: &Marker) -> Result<(), DecodeError> {
        if self.expects_key() {
            return Err(error_at("a list or map cannot be the name of a field", at));
        }
        if self.stack.len() >= MAXIMUM_DEPTH {
            return Err(error_at(
                format!("lists and maps are nested deeper than {MAXIMUM_DEPTH} levels"),
                at,
            ));
        }
        self.stack.push(Collection {
            anchor,
            nodes: 0,
            start: offset(at),
            parts: Vec::new(),
            content,
        });
        Ok(())
    }

    /// Adds a finished node to its parent, or to the documents. The node is also stored for later
    /// aliases unless `anchor` is 0, which means that it has no anchor.
    ///
    /// `parts` must stay parallel to the elements or fields. Without an `index`, a repeated key is
    /// kept for CUE to unify. A mapping gets one at its first `<<`, or from the start in Go's
    /// dialect, and later entries then replace earlier ones.
    fn complete(
        &mut self,
        anchor: usize,
        node: ParsedNode,
        at: &Marker,
    ) -> Result<(), DecodeError> {
        if anchor != 0 {
            self.anchor_nodes = self.anchor_nodes.saturating_add(node.nodes);
            if self.anchor_nodes > MAXIMUM_ANCHOR_NODES {
                return Err(error_at(
                    format!("anchors name more than {MAXIMUM_ANCHOR_NODES} nodes"),
                    at,
                ));
            }
            self.anchors.insert(anchor, node.clone());
        }

        let Some(collection) = self.stack.last_mut() else {
            self.documents.push((node.value, node.locations));
            return Ok(());
        };
        collection.nodes += node.nodes;
        let parts = &mut collection.parts;

        // In a mapping, nodes alternate between a key and the value for that key.
        match &mut collection.content {
            Content::List(elements) => {
                elements.push(node.value);
                parts.push(EntryLocation {
                    label: 0..0,
                    locations: node.locations,
                });
            }
            Content::Map { fields, key, index } => match key.take() {
                None if node.merge => *key = Some((Key::Merge, node.locations.at)),
                None => {
                    let label = node
                        .label
                        .ok_or_else(|| error_at("this cannot be the name of a field", at))?;
                    *key = Some((Key::Label(label), node.locations.at));
                }
                Some((Key::Label(label), place)) => {
                    let part = EntryLocation {
                        label: place,
                        locations: node.locations,
                    };
                    match index {
                        Some(index) => set_field(fields, parts, index, label, node.value, part),
                        None => {
                            fields.push((label, node.value));
                            parts.push(part);
                        }
                    }
                }
                Some((Key::Merge, _)) => {
                    let existing = || {
                        fields
                            .iter()
                            .enumerate()
                            .rev()
                            .map(|(at, (name, _))| (Arc::clone(name), at))
                            .collect()
                    };
                    let index = index.get_or_insert_with(existing);
                    merge(fields, parts, index, node.value, node.locations)
                        .map_err(|message| error_at(message, at))?;
                }
            },
        }
        Ok(())
    }
}

/// Inserts or overwrites a field of a mapping. `parts` holds the location of each of `fields`, and
/// `index` maps each name to its position in both.
fn set_field(
    fields: &mut Fields,
    parts: &mut Vec<EntryLocation>,
    index: &mut HashMap<Arc<str>, usize>,
    label: Arc<str>,
    value: Value,
    part: EntryLocation,
) {
    let found = index.get(&label).copied();
    match found.and_then(|at| fields.get_mut(at).zip(parts.get_mut(at))) {
        Some((field, place)) => {
            field.1 = value;
            *place = part;
        }
        None => {
            index.insert(Arc::clone(&label), fields.len());
            fields.push((label, value));
            parts.push(part);
        }
    }
}

/// Applies a merge key (`<<`). In a list of mappings, earlier ones take precedence.
fn merge(
    fields: &mut Fields,
    parts: &mut Vec<EntryLocation>,
    index: &mut HashMap<Arc<str>, usize>,
    value: Value,
    locations: Locations,
) -> Result<(), &'static str> {
    match value {
        Value::Struct(others) => {
            for ((label, value), part) in others.into_iter().zip(locations.parts) {
                set_field(fields, parts, index, label, value, part);
            }
        }
        Value::List(elements) => {
            for (element, part) in elements.into_iter().zip(locations.parts).rev() {
                merge(fields, parts, index, element, part.locations)?;
            }
        }
        _ => return Err("<< needs a map or a list of maps"),
    }
    Ok(())
}

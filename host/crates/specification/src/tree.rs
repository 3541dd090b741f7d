//! A value copied out of a session: the intermediate form between CUE's nodes and the model's
//! values.
//!
//! Each subtree keeps its node, which gives errors their position and values their marks and
//! dependencies.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use pravo_cue::program::Presence;
use pravo_cue::session::{FieldArc, FieldClass, Marks, Session, Shape};
use pravo_cue::{Kinds, Node, Value as CueValue};
use pravo_model::{Name, Number, Path, PathStep, Value};

use crate::convert::number_from_cue;
use crate::nodes;

const MAXIMUM_DEPTH: u32 = 1_000;

#[derive(Clone, Debug)]
pub(crate) struct Tree {
    pub(crate) node: Node,
    pub(crate) data: Data,
}

pub(crate) type Field = (Name, Tree);

#[derive(Clone, Debug)]
pub(crate) enum Data {
    Null,
    Bool(bool),
    Number(Number),
    String(String),
    Bytes(std::sync::Arc<[u8]>),
    List(Vec<Tree>),
    /// The regular fields.
    Struct(Vec<Field>),
    /// Known only after the apply.
    Unknown,
    /// A struct or list with a comprehension or a label that depends on an unknown.
    UnknownMembers,
    /// Counts as null, so that the rest of a value can still be checked.
    Invalid(Defect),
}

/// Why a node has no value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Defect {
    /// A required field is not set.
    Missing,
    Incomplete(Kinds),
    Error,
}

impl Tree {
    /// The values that the specification sets in a hosted struct. Excludes answers, fields that
    /// only the schema declares, and reference lists.
    pub(crate) fn configured(session: &Session, owner: Node) -> Self {
        configured(session, owner, 0)
    }

    /// A value as a reference sees it, with the answers in place.
    pub(crate) fn answered(session: &Session, node: Node) -> Self {
        let node = session.answered_node(nodes::resolve_default(session, node));
        let data = match session.shape(node) {
            Shape::Struct { open_ended: true } => Data::UnknownMembers,
            Shape::Struct { open_ended: false } => {
                let fields = session
                    .arcs(node)
                    .into_iter()
                    .filter(|arc| is_regular(arc, Presence::Member));
                Data::Struct(
                    fields
                        .map(|arc| {
                            (
                                session.label_name(arc.label).into(),
                                Self::answered(session, arc.node),
                            )
                        })
                        .collect(),
                )
            }
            Shape::List { .. } => Data::List(
                elements(session, node)
                    .map(|element| Self::answered(session, element))
                    .collect(),
            ),
            Shape::Bottom if nodes::is_final_error(session, node) => Data::Invalid(Defect::Error),
            Shape::Bottom => Data::Invalid(Defect::Incomplete(session.kinds(node))),
            Shape::Pending(_) | Shape::Waiting => Data::Unknown,
            _ => leaf(session, node).unwrap_or(Data::Invalid(Defect::Error)),
        };

        // A value that is unknown because of incomplete code will not be known after the apply.
        let mut tree = Self { node, data };
        if tree.is_unknown() && !nodes::failures(session, node).is_empty() {
            tree.data = Data::Invalid(Defect::Incomplete(session.kinds(node)));
        }
        tree
    }

    /// Builds a tree from the exported `value` of a node. Members without a node of their own get
    /// the node of their parent.
    pub(crate) fn exported(session: &Session, node: Node, value: CueValue) -> Self {
        let data = match value {
            CueValue::Null => Data::Null,
            CueValue::Bool(truth) => Data::Bool(truth),
            CueValue::Number(number) => {
                number_from_cue(&number).map_or(Data::Invalid(Defect::Error), Data::Number)
            }
            CueValue::String(text) => Data::String(text.to_string()),
            CueValue::Bytes(bytes) => Data::Bytes(bytes),
            CueValue::List(values) => {
                let mut nodes = elements(session, node);
                Data::List(
                    values
                        .into_iter()
                        .map(|value| Self::exported(session, nodes.next().unwrap_or(node), value))
                        .collect(),
                )
            }
            CueValue::Struct(fields) => {
                let field = |name: &str, value| {
                    (
                        name.into(),
                        Self::exported(session, session.member(node, name).unwrap_or(node), value),
                    )
                };
                Data::Struct(
                    fields
                        .into_iter()
                        .map(|(name, value)| field(&name, value))
                        .chain(missing_fields(session, node))
                        .collect(),
                )
            }
            CueValue::Partial {
                unknown: true,
                kinds,
            } => unknown(session, node, kinds),
            CueValue::Partial {
                unknown: false,
                kinds,
            } => Data::Invalid(Defect::Incomplete(kinds)),
            CueValue::Handle(_) => Data::Invalid(Defect::Error),
        };
        Self { node, data }
    }

    /// The name of its kind, for messages.
    pub(crate) fn kind(&self) -> &'static str {
        match self.data {
            Data::Null | Data::Invalid(_) => "null",
            Data::Bool(_) => "bool",
            Data::Number(_) => "number",
            Data::String(_) => "string",
            Data::Bytes(_) => "byte sequence",
            Data::List(_) => "list",
            Data::Struct(_) => "struct",
            Data::Unknown | Data::UnknownMembers => "unknown",
        }
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Data::String(text) = &self.data {
            Some(text)
        } else {
            None
        }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self.data, Data::Null | Data::Invalid(_))
    }

    pub(crate) fn is_unknown(&self) -> bool {
        matches!(self.data, Data::Unknown | Data::UnknownMembers)
    }

    /// The marks of this value. Those of a struct leave out the marks of its guards, which the
    /// guarded fields carry.
    pub(crate) fn marks(&self, session: &Session) -> Marks {
        let trace = session.trace(self.node);
        if matches!(self.data, Data::Struct(_)) {
            trace.marks
        } else {
            trace.marks.with(trace.guard_marks)
        }
    }

    /// Calls `visit` on each subtree, parents first. `path` is that of `self`.
    pub(crate) fn visit(&self, path: &mut Path, visit: &mut impl FnMut(&Path, &Tree)) {
        visit(path, self);
        for (step, child) in self.children() {
            path.0.push(step);
            child.visit(path, visit);
            path.0.pop();
        }
    }

    /// The path and the node of the first subtree that matches.
    pub(crate) fn find(&self, matches: fn(&Tree) -> bool) -> Option<(Path, Node)> {
        if matches(self) {
            return Some((Path::root(), self.node));
        }
        self.children().find_map(|(step, child)| {
            let (mut path, node) = child.find(matches)?;
            path.0.insert(0, step);
            Some((path, node))
        })
    }

    fn children(&self) -> impl Iterator<Item = (PathStep, &Tree)> {
        let (fields, elements): (&[Field], &[Tree]) = match &self.data {
            Data::Struct(fields) => (fields, &[]),
            Data::List(elements) => (&[], elements),
            _ => (&[], &[]),
        };
        fields
            .iter()
            .map(|(name, field)| (PathStep::Attribute(name.clone()), field))
            .chain((0..).map(PathStep::Index).zip(elements))
    }

    pub(crate) fn children_mut(&mut self) -> impl Iterator<Item = (PathStep, &mut Tree)> {
        let (fields, elements): (&mut [Field], &mut [Tree]) = match &mut self.data {
            Data::Struct(fields) => (fields, &mut []),
            Data::List(elements) => (&mut [], elements),
            _ => (&mut [], &mut []),
        };
        fields
            .iter_mut()
            .map(|(name, field)| (PathStep::Attribute(name.clone()), field))
            .chain((0..).map(PathStep::Index).zip(elements))
    }

    /// The fields of a struct; none for other values.
    pub(crate) fn into_fields(self) -> Vec<Field> {
        if let Data::Struct(fields) = self.data {
            fields
        } else {
            Vec::new()
        }
    }

    /// Converts it without a schema. Bytes become Base64 text, as in CUE's JSON.
    pub(crate) fn into_value(self) -> Value {
        match self.data {
            Data::Null | Data::Invalid(_) => Value::Null,
            Data::Bool(truth) => Value::Bool(truth),
            Data::Number(number) => Value::Number(number),
            Data::String(text) => Value::String(text),
            Data::Bytes(bytes) => Value::String(BASE64_STANDARD.encode(bytes)),
            Data::List(elements) => {
                Value::List(elements.into_iter().map(Self::into_value).collect())
            }
            Data::Struct(fields) => Value::Map(
                fields
                    .into_iter()
                    .map(|(name, field)| (name, field.into_value()))
                    .collect(),
            ),
            Data::Unknown | Data::UnknownMembers => Value::Unknown,
        }
    }
}

/// The fields that are set in a hosted struct, even if an unknown may add more.
pub(crate) fn configured_fields(session: &Session, owner: Node) -> Vec<Field> {
    fields(session, owner, 0)
}

fn fields(session: &Session, node: Node, depth: u32) -> Vec<Field> {
    let arcs = session
        .unordered_arcs(node)
        .filter(|arc| is_regular(arc, Presence::Member) && !session.is_reference_list(arc.node));
    let fields = arcs.filter_map(|arc| {
        child(session, arc.node, depth).map(|tree| (session.label_name(arc.label).into(), tree))
    });
    fields.chain(missing_fields(session, node)).collect()
}

/// The configured value of a member. Returns `None` if only the schema declares the member, or if
/// it is nested too deeply.
fn child(session: &Session, node: Node, depth: u32) -> Option<Tree> {
    (depth < MAXIMUM_DEPTH && !session.is_only_declared(node))
        .then(|| configured(session, node, depth + 1))
}

fn configured(session: &Session, node: Node, depth: u32) -> Tree {
    let data = match session.shape(node) {
        Shape::Struct { open_ended: true } => Data::UnknownMembers,
        Shape::Struct { open_ended: false } => Data::Struct(fields(session, node, depth)),
        Shape::List { .. } => {
            let element = |node| {
                child(session, node, depth).unwrap_or_else(|| Tree {
                    node,
                    data: unknown(session, node, Kinds::TOP),
                })
            };
            Data::List(elements(session, node).map(element).collect())
        }
        _ => leaf(session, node)
            .unwrap_or_else(|| Data::Invalid(Defect::Incomplete(session.kinds(node)))),
    };
    Tree { node, data }
}

/// The value of a scalar, a constraint or a disjunction; `None` for an error.
fn leaf(session: &Session, node: Node) -> Option<Data> {
    // A node with nothing but undecided comprehensions has no kind yet.
    if !session.open_comprehensions(node).is_empty() {
        return Some(Data::UnknownMembers);
    }
    Some(Tree::exported(session, node, session.tree(node).ok()?).data)
}

fn unknown(session: &Session, node: Node, kinds: Kinds) -> Data {
    let is_composite = matches!(
        session.shape(node),
        Shape::Struct { .. } | Shape::List { .. }
    ) || kinds == Kinds::STRUCT
        || kinds == Kinds::LIST;
    if is_composite {
        Data::UnknownMembers
    } else {
        Data::Unknown
    }
}

fn elements(session: &Session, list: Node) -> impl Iterator<Item = Node> {
    let mut arcs: Vec<FieldArc> = session
        .unordered_arcs(list)
        .filter(|arc| arc.class == FieldClass::Element)
        .collect();
    arcs.sort_by_key(|arc| arc.label.id());
    arcs.into_iter().map(|arc| arc.node)
}

/// The required fields of a struct that are not set.
pub(crate) fn missing_fields(session: &Session, node: Node) -> impl Iterator<Item = Field> {
    let required = session
        .unordered_arcs(node)
        .filter(|arc| is_regular(arc, Presence::Required));
    required.map(|arc| {
        (
            session.label_name(arc.label).into(),
            Tree {
                node: arc.node,
                data: Data::Invalid(Defect::Missing),
            },
        )
    })
}

fn is_regular(arc: &FieldArc, presence: Presence) -> bool {
    arc.class == FieldClass::Regular && arc.presence == presence
}

//! One schema object while it is written.

use std::rc::Rc;
use std::sync::Arc;

use crate::{Kinds, Node, Value};

/// The members of a JSON object, in order.
pub(super) type Members = Vec<(Arc<str>, Value)>;

/// The order of keywords; others follow by name.
const ORDER: &[&str] = &[
    "description",
    "type",
    "format",
    "required",
    "properties",
    "minProperties",
    "maxProperties",
    "minimum",
    "exclusiveMinimum",
    "maximum",
    "exclusiveMaximum",
    "minItems",
    "maxItems",
    "minLength",
    "maxLength",
    "items",
    "enum",
    "default",
];

pub(super) fn member(name: impl Into<Arc<str>>, value: Value) -> (Arc<str>, Value) {
    (name.into(), value)
}

pub(super) fn text(text: impl Into<Arc<str>>) -> Value {
    Value::String(text.into())
}

/// An object of one member.
pub(super) fn object(name: &str, value: Value) -> Value {
    Value::Struct(vec![member(name, value)])
}

/// What the schema says that a branch of it stands in.
#[derive(Clone, Default)]
pub(super) struct EnclosingSchema {
    pub kind: Option<&'static str>,
    pub format: Option<&'static str>,
    /// Where references are expanded: the fields of all branches together.
    pub merged: Option<Rc<MergedValues>>,
}

/// A schema object.
#[derive(Default)]
pub(super) struct SchemaDraft {
    /// `type`
    pub kind: Option<&'static str>,
    pub format: Option<&'static str>,
    pub is_deprecated: bool,
    /// `None` for a schema of its own, which alone has a description, a default and values to
    /// choose from.
    pub parent: Option<EnclosingSchema>,
    /// What the branches of this schema share.
    pub merged: Option<Rc<MergedValues>>,
    /// Keywords that stand once, however many values hold together.
    single: Members,
    /// Keywords that hold together; no group has one twice.
    groups: Vec<Members>,
    /// The group that takes what comes.
    current: Option<usize>,
}

impl SchemaDraft {
    /// A schema of its own, or of a field in a branch.
    pub fn new(parent: Option<EnclosingSchema>) -> Self {
        Self {
            parent,
            ..Self::default()
        }
    }

    /// A branch of this schema.
    pub fn branch(&self) -> Self {
        let parent = self.parent.clone().unwrap_or_else(|| EnclosingSchema {
            kind: self.kind,
            format: self.format,
            merged: self.merged.clone(),
        });
        Self {
            kind: self.kind,
            format: self.format,
            parent: Some(parent),
            ..Self::default()
        }
    }

    /// What the fields of all branches together are, in a branch.
    pub fn shared(&self) -> Option<&Rc<MergedValues>> {
        self.parent.as_ref()?.merged.as_ref()
    }

    /// Says the type where nothing said it before.
    pub fn set_kind(&mut self, kind: &'static str, format: Option<&'static str>) {
        if self.kind.is_none() {
            self.kind = Some(kind);
            self.format = format.or(self.format);
        }
    }

    /// Adds a keyword beside the others, or in a group of its own where it is there already.
    pub fn set(&mut self, name: &'static str, value: Value) {
        let free = self
            .current
            .filter(|at| self.groups.get(*at).is_some_and(|group| !has(group, name)));
        let at = free.unwrap_or_else(|| {
            self.groups.push(Members::new());
            self.groups.len() - 1
        });
        self.current = Some(at);
        if let Some(group) = self.groups.get_mut(at) {
            group.push(member(name, value));
        }
    }

    /// Says something that cannot be said twice.
    pub fn set_once(&mut self, name: &'static str, value: Value) {
        match self.single.iter_mut().find(|(other, _)| &**other == name) {
            Some((_, old)) => *old = value,
            None => self.single.push(member(name, value)),
        }
    }

    /// Adds properties to those that other values gave.
    pub fn add_properties(&mut self, properties: Members) {
        if properties.is_empty() {
            return;
        }
        if let Some((_, Value::Struct(known))) = self
            .single
            .iter_mut()
            .find(|(name, _)| &**name == "properties")
        {
            for (name, value) in properties {
                match known.iter_mut().find(|(other, _)| *other == name) {
                    Some((_, old)) => *old = value,
                    None => known.push((name, value)),
                }
            }
        } else {
            self.single
                .push(member("properties", Value::Struct(properties)));
        }
    }

    /// Adds a reference to a schema, or the negation of one.
    pub fn add(&mut self, name: &'static str, value: Value) {
        self.groups.push(vec![member(name, value)]);
    }

    /// The object. Where references are expanded, branches say no types.
    pub fn finish(mut self, expands: bool) -> Members {
        let refers = self.groups.first().is_some_and(|group| has(group, "$ref"));
        let mut members = self.single;
        match self.groups.len() {
            0 => {}
            1 if members.is_empty() || !refers => members.extend(self.groups.swap_remove(0)),
            _ => members.push(member(
                "allOf",
                Value::List(self.groups.into_iter().map(Value::Struct).collect()),
            )),
        }
        if self.is_deprecated {
            members.push(member("deprecated", Value::Bool(true)));
        }
        let mut kind = self.kind;
        let mut format = self.format;
        if let Some(parent) = &self.parent {
            if expands || kind == parent.kind {
                kind = None;
            }
            if format == parent.format {
                format = None;
            }
        }
        members.extend(kind.map(|kind| member("type", text(kind))));
        members.extend(format.map(|format| member("format", text(format))));
        let place = |name: &str| {
            ORDER
                .iter()
                .position(|other| *other == name)
                .unwrap_or(ORDER.len())
        };
        members.sort_by(|(a, _), (b, _)| (place(a), a).cmp(&(place(b), b)));
        members
    }
}

fn has(members: &Members, name: &str) -> bool {
    members.iter().any(|(other, _)| &**other == name)
}

/// What several values are together.
#[derive(Default)]
pub(super) struct MergedValues {
    /// The different ones.
    pub values: Vec<Node>,
    /// The values of each field.
    pub fields: Vec<(Arc<str>, Vec<Node>)>,
    /// What other fields, or elements, must be.
    pub rest: Vec<Node>,
    pub is_open: bool,
    pub kinds: Kinds,
}

impl MergedValues {
    /// Whether it is one value, which says all by itself.
    pub fn is_single(&self) -> bool {
        self.values.len() == 1
    }

    /// The values of a field.
    pub fn fields(&self, name: &str) -> Option<&[Node]> {
        self.fields
            .iter()
            .find(|(other, _)| &**other == name)
            .map(|(_, values)| values.as_slice())
    }

    /// Whether something is said of fields of any name.
    pub fn has_rest(&self) -> bool {
        self.is_open || !self.rest.is_empty()
    }
}

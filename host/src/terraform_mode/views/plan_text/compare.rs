//! Compares two versions of a value by its type. `blocks` does the same for blocks and their
//! attributes.

use std::collections::BTreeMap;
use std::mem::discriminant;

use pravo_model::schema::{Attribute, Block, Nesting};
use pravo_model::{Name, Type, Value};

use super::difference::{Difference, DifferenceContent, Edit, MemberDifferences};
use super::pairing::{self, IndexPair};
use super::strings::share_a_line;
use super::versions::Versions;
use crate::terraform_mode::Program;
use crate::terraform_mode::views::values::{element_type, member_type};

/// What the schema says about a value.
#[derive(Clone, Copy)]
pub(super) enum ValueSchema<'a> {
    Typed(&'a Type),
    /// A part of a dynamically typed value, or of a JSON document.
    Untyped,
    /// An attribute whose objects have attributes of their own.
    Nested(Nesting, &'a BTreeMap<Name, Attribute>),
    Block(&'a Block),
}

/// Compares values as Terraform or OpenTofu does.
#[derive(Clone, Copy)]
pub(super) struct Comparison {
    pub(super) program: Program,
}

impl Comparison {
    /// Compares two versions of any value.
    ///
    /// This is what hides sensitive values, so every part of a value must pass through here.
    pub(super) fn values(self, mut versions: Versions<'_>, schema: ValueSchema<'_>) -> Difference {
        if self.program == Program::Terraform
            && matches!(schema, ValueSchema::Typed(_))
            && !versions.has_empty_strings
        {
            versions = versions.with_empty_string_as_null();
        }

        // Neither program marks the parts of a dynamically typed value as causes of a replacement.
        let forces = versions.forces_replacement() && !matches!(schema, ValueSchema::Untyped);

        let is_set = matches!(
            schema,
            ValueSchema::Typed(Type::Set(_)) | ValueSchema::Nested(Nesting::Set, _)
        );
        if versions.is_sensitive(is_set) {
            let edit = self.values(versions.revealed(), schema).edit;
            let content = match schema {
                ValueSchema::Block(_) => DifferenceContent::SensitiveBlock,
                _ => DifferenceContent::Sensitive,
            };
            return Difference::new(edit, content).forcing(forces);
        }
        if versions.after.value.is_unknown() {
            return self.unknown(versions, schema).forcing(forces);
        }

        match schema {
            ValueSchema::Typed(ty) if fits(versions, ty) => {
                self.typed(versions, ty).forcing(forces)
            }
            ValueSchema::Typed(_) | ValueSchema::Untyped => self.untyped(versions),
            // The public part of a saved plan has a string in place of a sensitive collection.
            _ if versions.has_string() => self.untyped(versions),
            ValueSchema::Nested(nesting, attributes) => self.nested(versions, nesting, attributes),
            ValueSchema::Block(block) => self.block(versions, block).forcing(forces),
        }
    }

    /// The difference for a value that is known only after the apply.
    fn unknown(self, versions: Versions<'_>, schema: ValueSchema<'_>) -> Difference {
        if versions.before.value.is_null() {
            return Difference::new(Edit::Add, DifferenceContent::Unknown(None));
        }

        // An object with a schema is shown with each of its attributes becoming unknown. Any other
        // value is shown as removed.
        let successor = match schema {
            ValueSchema::Block(Block { attributes, .. })
            | ValueSchema::Nested(Nesting::Single | Nesting::Group, attributes) => {
                unknown_attributes(attributes)
            }
            _ => Value::Null,
        };
        let mut replaced = self.values(versions.changing_to(&successor), schema);

        // OpenTofu marks the old value and the unknown one, and Terraform only the unknown one.
        if self.program == Program::Terraform {
            replaced.forces_replacement = false;
        }
        Difference::new(
            Edit::Change,
            DifferenceContent::Unknown(Some(Box::new(replaced))),
        )
    }

    /// Compares two versions that are known, and that have the type `ty` unless they are null.
    fn typed(self, versions: Versions<'_>, ty: &Type) -> Difference {
        let before = versions.before.elements();
        let after = versions.after.elements();
        let compare_elements = |pairs: Vec<IndexPair>| -> Vec<Difference> {
            let compare = |(index, pair)| {
                let schema = ValueSchema::Typed(element_type(ty, index));
                self.values(versions.element(pair), schema)
            };
            pairs.into_iter().enumerate().map(compare).collect()
        };

        match ty {
            Type::String => self.strings(versions),
            Type::Bool | Type::Number | Type::Dynamic => literal(versions),
            Type::List(element) => {
                let has_objects = matches!(**element, Type::Object(_));
                let pairs = self.list_pairs(versions, |old, new| {
                    has_objects || self.are_comparable_strings(old, new)
                });
                list(versions, compare_elements(pairs))
            }
            Type::Tuple(_) => list(versions, compare_elements(pairing::by_index(before, after))),
            Type::Set(_) => unordered(versions, compare_elements(pairing::by_value(before, after))),
            Type::Map(entry) => {
                let entries = self.members(versions, ValueSchema::Typed(entry));
                map(versions, entries, false)
            }
            Type::Object(_) => {
                let mut members = MemberDifferences::new();
                for name in versions.member_names() {
                    let schema = ValueSchema::Typed(member_type(ty, name));
                    let member = self.attribute(versions.member(name), schema);
                    members.extend(member.map(|member| (name.to_owned(), member)));
                }
                object(versions, members, false)
            }
        }
    }

    /// Compares two known versions that have no schema.
    pub(super) fn untyped(self, versions: Versions<'_>) -> Difference {
        let before = versions.before.value;
        let after = versions.after.value;
        if discriminant(before) != discriminant(after)
            && !versions.before.is_absent()
            && !versions.after.is_absent()
        {
            let content = DifferenceContent::OtherType {
                removed: Box::new(self.untyped(versions.only_before())),
                added: Box::new(self.untyped(versions.only_after())),
            };
            return Difference::new(Edit::Change, content);
        }

        match if before.is_null() { after } else { before } {
            Value::String(_) => self.strings(versions),
            Value::Map(_) => {
                let members = self.members(versions, ValueSchema::Untyped);
                object(versions, members, false)
            }
            Value::List(_) => {
                let are_comparable = |old: &Value, new: &Value| {
                    old.as_map().is_some() && new.as_map().is_some()
                        || self.are_comparable_strings(old, new)
                };
                let pairs = self.list_pairs(versions, are_comparable);
                list(
                    versions,
                    self.elements(versions, pairs, ValueSchema::Untyped),
                )
            }
            _ => literal(versions),
        }
    }

    /// Compares an attribute of a block or an object. `None` if it is unset in both versions.
    pub(super) fn attribute(
        self,
        versions: Versions<'_>,
        schema: ValueSchema<'_>,
    ) -> Option<Difference> {
        (!versions.are_null()).then(|| self.values(versions.with_null_as_unset(), schema))
    }

    /// Compares all members, including those that are null.
    pub(super) fn members(
        self,
        versions: Versions<'_>,
        schema: ValueSchema<'_>,
    ) -> MemberDifferences {
        let compare = |name: &str| (name.to_owned(), self.values(versions.member(name), schema));
        versions.member_names().into_iter().map(compare).collect()
    }

    pub(super) fn elements(
        self,
        versions: Versions<'_>,
        pairs: Vec<IndexPair>,
        schema: ValueSchema<'_>,
    ) -> Vec<Difference> {
        let compare = |pair| self.values(versions.element(pair), schema);
        pairs.into_iter().map(compare).collect()
    }

    /// Pairs the elements of two lists. Both programs do so on the JSON of the plan, in which an
    /// unknown element looks like a null.
    fn list_pairs(
        self,
        versions: Versions<'_>,
        are_comparable: impl Fn(&Value, &Value) -> bool,
    ) -> Vec<IndexPair> {
        let before = versions.before.elements();
        let after: Vec<Value> = versions
            .after
            .elements()
            .iter()
            .map(without_unknowns)
            .collect();
        pairing::in_order(before, &after, self.program, are_comparable)
    }

    /// Whether two strings in a list are compared line by line, which only OpenTofu does.
    fn are_comparable_strings(self, before: &Value, after: &Value) -> bool {
        self.program == Program::OpenTofu && share_a_line(before, after)
    }
}

/// An object in which each of the attributes is unknown.
pub(super) fn unknown_attributes(attributes: &BTreeMap<Name, Attribute>) -> Value {
    Value::object(attributes.keys().map(|name| (name.clone(), Value::Unknown)))
}

/// The value with null for its unknown elements, and without its unknown members.
fn without_unknowns(value: &Value) -> Value {
    match value {
        Value::Unknown => Value::Null,
        Value::List(elements) => Value::List(elements.iter().map(without_unknowns).collect()),
        Value::Map(members) => {
            let known = members.iter().filter(|(_, member)| !member.is_unknown());
            Value::object(known.map(|(name, member)| (name.clone(), without_unknowns(member))))
        }
        _ => value.clone(),
    }
}

/// Whether both versions are null or have the outward form of a type that is not dynamic. A saved
/// plan may have been made with another version of the provider.
fn fits(versions: Versions<'_>, ty: &Type) -> bool {
    let has_form = |value: &Value| {
        matches!(
            (value, ty),
            (Value::Null, _)
                | (Value::Bool(_), Type::Bool)
                | (Value::Number(_), Type::Number)
                | (Value::String(_), Type::String)
                | (
                    Value::List(_),
                    Type::List(_) | Type::Set(_) | Type::Tuple(_)
                )
                | (Value::Map(_), Type::Map(_) | Type::Object(_))
        )
    };
    *ty != Type::Dynamic && has_form(versions.before.value) && has_form(versions.after.value)
}

/// The difference of two booleans, numbers or nulls.
fn literal(versions: Versions<'_>) -> Difference {
    let text = |value: &Value| match value {
        Value::Bool(truth) => Some(truth.to_string()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    };
    let content = DifferenceContent::Literal {
        before: text(versions.before.value),
        after: text(versions.after.value),
    };
    Difference::new(versions.edit_of_scalar(), content)
}

fn list(versions: Versions<'_>, elements: Vec<Difference>) -> Difference {
    Difference::new(
        versions.edit_of_collection().with_parts(&elements),
        DifferenceContent::Sequence {
            elements,
            shows_neighbours: true,
        },
    )
}

/// The difference of a sequence in which an element's neighbours are of no interest.
pub(super) fn unordered(versions: Versions<'_>, elements: Vec<Difference>) -> Difference {
    Difference::new(
        versions.edit_of_collection().with_parts(&elements),
        DifferenceContent::Sequence {
            elements,
            shows_neighbours: false,
        },
    )
}

pub(super) fn map(
    versions: Versions<'_>,
    entries: MemberDifferences,
    has_schema: bool,
) -> Difference {
    Difference::new(
        versions.edit_of_collection().with_parts(entries.values()),
        DifferenceContent::Map {
            entries,
            has_schema,
        },
    )
}

pub(super) fn object(
    versions: Versions<'_>,
    members: MemberDifferences,
    has_schema: bool,
) -> Difference {
    Difference::new(
        versions.edit_of_collection().with_parts(members.values()),
        DifferenceContent::Object {
            members,
            has_schema,
        },
    )
}

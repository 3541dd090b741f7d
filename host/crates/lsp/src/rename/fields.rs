//! Finds the declarations that matter for a move: those of a field, and the `$from` fields above,
//! at and below it.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use pravo_cue::syntax::ast::{BinaryOperator, Declaration, Expression, Field, Label, Struct};
use pravo_cue::syntax::literal;
use pravo_diag::Span;
use pravo_model::{Address, Segment};

use crate::analysis::{Snapshot, parse_text};

/// A declaration whose path is written out.
pub(super) struct WrittenField {
    pub(super) file: PathBuf,
    pub(super) text: Arc<str>,
    pub(super) address: Address,
    pub(super) value: Expression,
    /// The number of comprehensions and `@if` attributes around it.
    pub(super) conditions: usize,
    pub(super) shorthand: Shorthand,
}

/// The chain of labels that leads to a field, as `a: b:` does in `a: b: 1`.
#[derive(Clone)]
pub(super) struct Shorthand {
    /// The range of the declaration that the first label starts.
    pub(super) outermost: Range<usize>,
    /// The number of labels, including the field's own.
    pub(super) labels: usize,
}

#[derive(Default)]
pub(super) struct MoveFields {
    pub(super) declarations: Vec<WrittenField>,
    /// Each has the address of the struct that it is in.
    pub(super) moves: Vec<WrittenField>,
    /// Whether there is a comprehension inside the field.
    has_comprehension: bool,
}

struct FieldSearch<'s> {
    target: &'s Address,
    file: &'s PathBuf,
    text: &'s Arc<str>,
    found: &'s mut MoveFields,
}

/// What surrounds a declaration.
#[derive(Clone, Default)]
struct Surroundings {
    address: Option<Address>,
    conditions: usize,
    shorthand: Option<Shorthand>,
}

impl MoveFields {
    /// Finds the declarations of `target` in a package, and the `$from` fields above, at and below
    /// it.
    pub(super) fn below(snapshot: &Snapshot, target: &Address) -> Self {
        let mut found = Self::default();
        for (file, text) in snapshot.files() {
            let parsed = parse_text(text.clone()).file;
            let conditions = parsed
                .leading_attributes()
                .filter(|attribute| matches!(attribute.name(), "if" | "ignore"))
                .count();
            FieldSearch {
                target,
                file,
                text,
                found: &mut found,
            }
            .declarations(
                &parsed.declarations,
                &Surroundings {
                    conditions,
                    ..Surroundings::default()
                },
            );
        }
        found
    }

    /// Whether the field, or a part of it, is declared under a condition.
    pub(super) fn is_conditional(&self) -> bool {
        self.has_comprehension
            || self
                .declarations
                .iter()
                .all(|declaration| declaration.conditions > 0)
    }
}

impl FieldSearch<'_> {
    fn declarations(&mut self, declarations: &[Declaration], around: &Surroundings) {
        for declaration in declarations {
            match declaration {
                Declaration::Field(field) => self.field(field, around),
                Declaration::Embedding(embedding) => self.value(&embedding.value, around),
                Declaration::Comprehension(comprehension) => {
                    self.found.has_comprehension |= around
                        .address
                        .as_ref()
                        .is_some_and(|address| self.target.contains(address));
                    let around = Surroundings {
                        conditions: around.conditions + 1,
                        ..around.clone()
                    };
                    self.value(&comprehension.value, &around);
                    comprehension.fallback.iter().for_each(|fallback| {
                        self.declarations(&fallback.body.declarations, &around)
                    });
                }
                _ => {}
            }
        }
    }

    fn value(&mut self, value: &Expression, around: &Surroundings) {
        for inner in structs(value) {
            let shorthand = if inner.open.is_none() {
                around.shorthand.clone()
            } else {
                None
            };
            self.declarations(
                &inner.declarations,
                &Surroundings {
                    shorthand,
                    ..around.clone()
                },
            );
        }
    }

    /// Records a field if it is a `$from` or declares the target, and descends into it if it is
    /// above, at or below the target. Optional and required fields are skipped.
    ///
    /// `around.address` is `None` at the top of a file. A field with a computed label or a pattern
    /// has no address and is skipped too.
    fn field(&mut self, field: &Field, around: &Surroundings) {
        if field.constraint.is_some() {
            return;
        }
        let Some(segment) = segment(&field.label) else {
            return;
        };
        let shorthand = match around.shorthand.clone() {
            Some(outer) => Shorthand {
                outermost: outer.outermost,
                labels: outer.labels + 1,
            },
            None => Shorthand {
                outermost: range(field.span),
                labels: 1,
            },
        };
        let written = |address: &Address| WrittenField {
            file: self.file.clone(),
            text: self.text.clone(),
            address: address.clone(),
            value: field.value.clone(),
            conditions: around.conditions,
            shorthand: shorthand.clone(),
        };

        let address = match &around.address {
            Some(owner) if segment == Segment::Field("$from".to_owned()) => {
                return self.found.moves.push(written(owner));
            }
            Some(parent) => Some(parent.below(&segment)),
            None => Address::from_segments(&[segment]).ok(),
        };
        let Some(address) = address
            .filter(|address| address.contains(self.target) || self.target.contains(address))
        else {
            return;
        };

        if address == *self.target {
            self.found.declarations.push(written(&address));
        }
        self.value(
            &field.value,
            &Surroundings {
                address: Some(address),
                conditions: around.conditions,
                shorthand: Some(shorthand),
            },
        );
    }
}

pub(super) fn range(span: Span) -> Range<usize> {
    span.start as usize..span.end as usize
}

/// The struct literals that are unified into a value in any case.
pub(super) fn structs(value: &Expression) -> Vec<&Struct> {
    match value.without_closedness() {
        Expression::Struct(inner) => vec![inner],
        Expression::Parenthesised(inner) => structs(&inner.inner),
        Expression::Alias(alias) => structs(&alias.value),
        Expression::Binary(binary) if binary.operator == BinaryOperator::Unification => {
            binary.operands().into_iter().flat_map(structs).collect()
        }
        _ => Vec::new(),
    }
}

/// A definition has no address, so it gets a label with this prefix to locate its fields by.
pub(super) const DEFINITION: &str = "definition ";

pub(super) fn definition(name: &str) -> Segment {
    Segment::Field(format!("{DEFINITION}{name}"))
}

fn segment(label: &Label) -> Option<Segment> {
    match label.without_alias() {
        Label::Identifier(identifier)
            if identifier.name.trim_start_matches('_').starts_with('#') =>
        {
            Some(definition(&identifier.name))
        }
        Label::Identifier(identifier) if identifier.name.starts_with('_') => {
            Some(Segment::Hidden(identifier.name.clone(), None))
        }
        Label::Identifier(identifier) => Some(Segment::Field(identifier.name.clone())),
        Label::Literal(text) => Some(Segment::Field(literal::label(&text.text))),
        _ => None,
    }
}

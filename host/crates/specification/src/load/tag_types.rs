//! Finds the type of a variable in its field, so that `days: *7 | int @tag(days)` needs no `type=`.
//!
//! Tags are injected before anything is evaluated, so this reads only the syntax of one file. It
//! names a type only if the field could not accept a string, which is what the tag would be
//! otherwise.

use std::collections::BTreeMap;

use pravo_cue::syntax::ast::{
    BinaryOperator, Declaration, Expression, File, LiteralKind, UnaryOperator,
};

use crate::literals;

/// How deep operands and references to other fields are followed.
const MOST_LEVELS: usize = 8;

/// CUE's predeclared types of integers.
const INTEGER_TYPES: [&str; 13] = [
    "int", "int8", "int16", "int32", "int64", "int128", "uint", "uint8", "uint16", "uint32",
    "uint64", "uint128", "rune",
];

/// A type that `type=` can name, other than `string`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TagType {
    Integer,
    Number,
    Boolean,
}

impl TagType {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Integer => "int",
            Self::Number => "number",
            Self::Boolean => "bool",
        }
    }

    /// The type of `a | b`.
    fn or(self, other: Self) -> Option<Self> {
        match (self, other) {
            _ if self == other => Some(self),
            (Self::Boolean, _) | (_, Self::Boolean) => None,
            _ => Some(Self::Number),
        }
    }

    /// The type of `a & b`.
    fn and(self, other: Self) -> Self {
        if self == Self::Number { other } else { self }
    }
}

/// What the names in a file refer to, as far as that matters for types.
#[derive(Default)]
pub(super) struct FieldTypes {
    /// How many fields at any depth have each name. Such a field may hide a predeclared type.
    declarations: BTreeMap<String, usize>,
    /// The values of the fields at the top level.
    top_level: BTreeMap<String, Expression>,
}

impl FieldTypes {
    pub(super) fn of_file(file: &mut File) -> Self {
        let mut types = Self::default();
        let mut has_tags = false;
        file.visit_fields(&mut |field, _| {
            has_tags |= field.attributes.iter().any(|one| one.name() == "tag");
        });
        if !has_tags {
            return types;
        }

        file.visit_fields(&mut |field, _| {
            if let Some(name) = literals::name(field.label.without_alias()) {
                *types.declarations.entry(name).or_default() += 1;
            }
        });
        for declaration in file.body() {
            if let Declaration::Field(field) = declaration
                && !matches!(field.value, Expression::Struct(_) | Expression::List(_))
                && let Some(name) = literals::name(field.label.without_alias())
            {
                types.top_level.insert(name, field.value.clone());
            }
        }
        types
    }

    /// The type of a field with this value. `None` if the field may accept a string.
    pub(super) fn of_value(&self, value: &Expression) -> Option<TagType> {
        self.at_level(value, 0)
    }

    fn at_level(&self, value: &Expression, level: usize) -> Option<TagType> {
        if level > MOST_LEVELS {
            return None;
        }
        let of_part = |part| self.at_level(part, level + 1);

        match value {
            Expression::Parenthesised(parentheses) => of_part(&parentheses.inner),
            Expression::Identifier(identifier) => match self.declarations.get(&identifier.name) {
                None => predeclared(&identifier.name),
                Some(1) => of_part(self.top_level.get(&identifier.name)?),
                Some(_) => None,
            },
            Expression::Literal(literal) => match literal.kind {
                LiteralKind::Integer => Some(TagType::Integer),
                LiteralKind::Float => Some(TagType::Number),
                LiteralKind::True | LiteralKind::False => Some(TagType::Boolean),
                LiteralKind::Null | LiteralKind::String => None,
            },
            Expression::Unary(unary) => match unary.operator {
                UnaryOperator::Default | UnaryOperator::Plus | UnaryOperator::Minus => {
                    of_part(&unary.operand)
                }
                // A bound such as `>=1` also accepts 1.5.
                UnaryOperator::Less
                | UnaryOperator::LessOrEqual
                | UnaryOperator::Greater
                | UnaryOperator::GreaterOrEqual => of_part(&unary.operand)?.or(TagType::Number),
                _ => None,
            },
            Expression::Binary(binary) => {
                let operands = binary.operands().into_iter();
                match binary.operator {
                    BinaryOperator::Unification => {
                        operands.filter_map(of_part).reduce(TagType::and)
                    }
                    BinaryOperator::Disjunction => operands
                        .filter(|operand| !is_null(operand) && !self.is_error(operand))
                        .map(of_part)
                        .reduce(|first, second| first?.or(second?))?,
                    _ => None,
                }
            }
            _ => None,
        }
    }

    /// Whether an alternative is `error("...")`, which accepts no value and only gives a message.
    fn is_error(&self, alternative: &Expression) -> bool {
        let Expression::Call(call) = alternative else {
            return false;
        };
        matches!(&call.function, Expression::Identifier(name) if name.name == "error")
            && !self.declarations.contains_key("error")
    }
}

fn predeclared(name: &str) -> Option<TagType> {
    match name {
        "bool" => Some(TagType::Boolean),
        "number" | "float" | "float32" | "float64" => Some(TagType::Number),
        _ if INTEGER_TYPES.contains(&name) => Some(TagType::Integer),
        _ => None,
    }
}

/// Whether an alternative is `null` or `*null`, which no tag can be.
fn is_null(alternative: &Expression) -> bool {
    match alternative {
        Expression::Unary(unary) if unary.operator == UnaryOperator::Default => {
            is_null(&unary.operand)
        }
        Expression::Literal(literal) => literal.kind == LiteralKind::Null,
        _ => false,
    }
}

//! Data as syntax trees, with spans into the data file.

use std::ops::Range;

use pravo_cue_syntax::ast::*;
use pravo_cue_syntax::literal::{Form, quote_label};
use pravo_diag::{FileId, Span};

use super::format::decode_located;
use super::locations::Locations;
use super::{DecodeError, Format};
use crate::Value;
use crate::encode::cue::literal;

/// The values of a data file as expressions, with spans in `file`.
///
/// # Errors
/// If the data is not valid in this format.
pub fn expressions(
    format: Format,
    bytes: &[u8],
    file: FileId,
) -> Result<Vec<Expression>, DecodeError> {
    // The decoder's offsets exclude the byte order mark.
    let skipped = if bytes.starts_with("\u{feff}".as_bytes()) {
        "\u{feff}".len()
    } else {
        0
    };
    let writer = SyntaxBuilder {
        file,
        skipped,
        has_lines: matches!(format, Format::Yaml | Format::Binary),
    };
    Ok(decode_located(format, bytes)?
        .into_iter()
        .map(|(value, locations)| writer.expression(&value, &locations))
        .collect())
}

/// A value as an expression, with spans in `file`.
pub(super) fn expression(value: &Value, locations: &Locations, file: FileId) -> Expression {
    SyntaxBuilder {
        file,
        skipped: 0,
        has_lines: false,
    }
    .expression(value, locations)
}

struct SyntaxBuilder {
    file: FileId,
    skipped: usize,
    /// Whether values that contain newlines become multi-line literals.
    has_lines: bool,
}

impl SyntaxBuilder {
    fn span(&self, at: &Range<usize>) -> Span {
        let offset = |at: usize| u32::try_from(at + self.skipped).unwrap_or(u32::MAX);
        Span::new(self.file, offset(at.start), offset(at.end))
    }

    /// Converts a value to an expression. Entries without a location get the span of their parent.
    fn expression(&self, value: &Value, locations: &Locations) -> Expression {
        let span = self.span(&locations.at);
        let open = Place::default();
        let close = Place::default();
        let mut parts = locations.parts.iter();
        let mut next_entry = || {
            parts.next().map_or((span, locations), |part| {
                (self.span(&part.label), &part.locations)
            })
        };

        match value {
            Value::List(elements) => {
                let elements = elements
                    .iter()
                    .map(|element| self.expression(element, next_entry().1))
                    .collect();
                Expression::List(Box::new(List {
                    span,
                    open,
                    elements,
                    without_commas: false,
                    close,
                    comments: Comments::default(),
                }))
            }
            Value::Struct(fields) => {
                let field = |(name, value): &(std::sync::Arc<str>, Value)| {
                    let (label, locations) = next_entry();
                    Declaration::Field(Box::new(self.field(name, label, value, locations)))
                };
                let declarations = fields.iter().map(field).collect();
                Expression::Struct(Box::new(Struct {
                    span,
                    open: Some(open),
                    declarations,
                    close: Some(close),
                    comments: Comments::default(),
                }))
            }
            scalar => self.scalar(scalar, span),
        }
    }

    /// Builds the field `name: value`, whose label has the span `at` and is quoted only if
    /// necessary.
    fn field(&self, name: &str, at: Span, value: &Value, locations: &Locations) -> Field {
        let space = Space::Unset;
        let comments = Comments::default();
        let text = quote_label(name);
        let label = if text.starts_with('"') {
            Label::Literal(Literal {
                span: at,
                space,
                kind: LiteralKind::String,
                text,
                comments,
            })
        } else {
            Label::Identifier(Identifier {
                span: at,
                space,
                name: text,
                comments,
            })
        };
        let value = self.expression(value, locations);
        let colon = Place::default();
        let comments = Comments::default();
        Field {
            span: at.to(value.span()),
            label,
            alias: None,
            constraint: None,
            colon,
            value,
            attributes: Vec::new(),
            comments,
        }
    }

    /// Builds the literal for a scalar. A negative number becomes a unary minus, as in parsed CUE.
    fn scalar(&self, value: &Value, span: Span) -> Expression {
        let text = match value {
            Value::String(text) if self.has_lines => Form::STRING.with_indent(1).quote(text),
            Value::Bytes(bytes) if self.has_lines => Form::BYTES.with_indent(1).quote_bytes(bytes),
            other => literal(other),
        };
        let kind = match value {
            Value::Null => LiteralKind::Null,
            Value::Bool(true) => LiteralKind::True,
            Value::Bool(false) => LiteralKind::False,
            Value::Number(number) if number.is_integer() => LiteralKind::Integer,
            Value::Number(_) => LiteralKind::Float,
            _ => LiteralKind::String,
        };

        let literal_expression = |text: &str| {
            let text = text.to_owned();
            let space = Space::Unset;
            let comments = Comments::default();
            Expression::Literal(Box::new(Literal {
                span,
                space,
                kind,
                text,
                comments,
            }))
        };

        match text.strip_prefix('-') {
            Some(positive) if matches!(value, Value::Number(_)) => {
                let place = Place::default();
                let operand = literal_expression(positive);
                let comments = Comments::default();
                Expression::Unary(Box::new(Unary {
                    span,
                    place,
                    operator: UnaryOperator::Minus,
                    operand,
                    comments,
                }))
            }
            _ => literal_expression(&text),
        }
    }
}

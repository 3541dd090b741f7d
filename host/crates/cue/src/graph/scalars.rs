//! Scalars, and the storage for those that do not fit into a word.

use std::cmp::Ordering;
use std::sync::Arc;

use pravo_cue_library::builtin::Failure;
use pravo_cue_library::packages::{Pattern as Regex, WORST_COMPILATION, regular_expression};

use super::ids::MAP_ENTRY;
use crate::intern::{Interner, Text};
use crate::program::{Code, Expr};
use crate::syntax::literal::Form;
use crate::{Kinds, Map, Number, Value};

/// An index into `Scalars::numbers`, which starts as a copy of [`Code::numbers`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct NumberId(u32);

/// An index into `Scalars::bytes`, which starts as a copy of [`Code::bytes`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct BytesId(u32);

/// A scalar, small enough to copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Scalar {
    Null,
    Bool(bool),
    Int(i64),
    Number(NumberId),
    Text(Text),
    Bytes(BytesId),
}

impl Scalar {
    /// The value of an expression that is a literal.
    pub(crate) fn literal(expr: Expr) -> Option<Self> {
        Some(match expr {
            Expr::Null => Self::Null,
            Expr::Bool(value) => Self::Bool(value),
            Expr::Int(value) => Self::Int(value),
            Expr::Number(index) => Self::Number(NumberId(index)),
            Expr::Text(value) => Self::Text(value),
            Expr::Bytes(index) => Self::Bytes(BytesId(index)),
            _ => return None,
        })
    }
}

/// Storage for scalars that do not fit into a [`Scalar`].
pub(crate) struct Scalars {
    pub texts: Interner,
    numbers: Vec<Number>,
    bytes: Vec<Arc<[u8]>>,
    regexes: Map<Text, Result<Arc<Regex>, Failure>>,
    /// The memory that computed numbers and bytes take.
    pooled: usize,
}

impl Scalars {
    pub(super) fn new(code: &Code) -> Self {
        Self {
            texts: code.interner.clone(),
            numbers: code.numbers.clone(),
            bytes: code.bytes.clone(),
            regexes: Map::default(),
            pooled: 0,
        }
    }

    /// An estimate of the bytes in use.
    pub(super) fn memory(&self) -> usize {
        self.numbers.capacity() * size_of::<Number>()
            + self.texts.bytes()
            + self.texts.len() * 2 * MAP_ENTRY
            + self.pooled
    }

    /// A compiled regular expression, or `None` if it is invalid. `charge` gets the cost of the
    /// first compilation.
    pub(crate) fn compiled(
        &mut self,
        pattern: Text,
        charge: impl FnOnce(usize),
    ) -> Option<Arc<Regex>> {
        let compile = || {
            let compiled = regular_expression(self.texts.get(pattern));
            charge(match &compiled {
                Ok(compiled) => compiled.compilation(),
                // This ends the evaluation. An error would let a disjunction take another branch.
                Err(Failure::Limit(_)) => usize::MAX,
                Err(_) => WORST_COMPILATION,
            });
            compiled.map(Arc::new)
        };
        let compiled = self.regexes.entry(pattern).or_insert_with(compile);
        compiled.as_ref().ok().cloned()
    }

    /// The error message for a value that [`Scalars::compiled`] has refused as a pattern.
    pub(crate) fn invalid_pattern(&self, value: Scalar) -> String {
        let summary = format!("invalid regular expression {}", self.display(value));
        if let Scalar::Text(pattern) = value
            && let Some(Err(Failure::Eval(reason))) = self.regexes.get(&pattern)
        {
            // The reason starts with the whole pattern, which the summary has abbreviated.
            let cause = reason.rsplit("\": ").next().unwrap_or(reason);
            return format!("{summary}: {cause}");
        }
        summary
    }

    /// A scalar for a message. Long strings are abbreviated.
    pub(crate) fn display(&self, scalar: Scalar) -> String {
        match scalar {
            Scalar::Null => "null".into(),
            Scalar::Bool(value) => value.to_string(),
            Scalar::Int(value) => value.to_string(),
            Scalar::Number(number) => self
                .number(number)
                .map_or_else(String::new, ToString::to_string),
            Scalar::Text(text) => {
                let text = self.texts.get(text);
                if text.chars().count() > 200 {
                    let short: String = text.chars().take(200).collect();
                    format!("{}...", quote(&short))
                } else {
                    quote(text)
                }
            }
            Scalar::Bytes(bytes) => format!(
                "'{}'",
                String::from_utf8_lossy(self.bytes_of(bytes)).escape_debug()
            ),
        }
    }

    /// The kind of a scalar.
    pub(crate) fn kind(&self, scalar: Scalar) -> Kinds {
        match scalar {
            Scalar::Null => Kinds::NULL,
            Scalar::Bool(_) => Kinds::BOOL,
            Scalar::Int(_) => Kinds::INT,
            Scalar::Number(number) => match self.number(number) {
                Some(number) if number.is_integer() => Kinds::INT,
                _ => Kinds::FLOAT,
            },
            Scalar::Text(_) => Kinds::STRING,
            Scalar::Bytes(_) => Kinds::BYTES,
        }
    }

    fn number(&self, id: NumberId) -> Option<&Number> {
        self.numbers.get(id.0 as usize)
    }

    /// A number as a scalar.
    pub(crate) fn number_scalar(&mut self, number: Number) -> Scalar {
        if let Number::Int(value) = number {
            return Scalar::Int(value);
        }
        self.pooled += number.size();
        self.numbers.push(number);
        Scalar::Number(NumberId(self.numbers.len() as u32 - 1))
    }

    /// The value of a numeric scalar.
    pub(crate) fn number_of(&self, scalar: Scalar) -> Option<Number> {
        match scalar {
            Scalar::Int(value) => Some(Number::Int(value)),
            Scalar::Number(number) => self.number(number).cloned(),
            _ => None,
        }
    }

    /// Bytes as a scalar.
    pub(crate) fn bytes_scalar(&mut self, bytes: Arc<[u8]>) -> Scalar {
        self.pooled += bytes.len();
        self.bytes.push(bytes);
        Scalar::Bytes(BytesId(self.bytes.len() as u32 - 1))
    }

    pub(crate) fn bytes_of(&self, bytes: BytesId) -> &[u8] {
        self.bytes.get(bytes.0 as usize).map_or(&[], |bytes| bytes)
    }

    /// The bytes that a scalar holds in the storage.
    pub(crate) fn size(&self, scalar: Scalar) -> usize {
        match scalar {
            Scalar::Null | Scalar::Bool(_) | Scalar::Int(_) => 0,
            Scalar::Number(number) => self.number(number).map_or(0, Number::size),
            Scalar::Text(text) => self.texts.get(text).len(),
            Scalar::Bytes(bytes) => self.bytes_of(bytes).len(),
        }
    }

    /// Whether two scalars are the same value of the same kind.
    pub(crate) fn same(&self, a: Scalar, b: Scalar) -> bool {
        match (a, b) {
            (Scalar::Number(x), Scalar::Number(y)) => {
                x == y || (self.kind(a) == self.kind(b) && self.number(x) == self.number(y))
            }
            (Scalar::Bytes(x), Scalar::Bytes(y)) => self.bytes_of(x) == self.bytes_of(y),
            _ => a == b,
        }
    }

    /// Compares two scalars, numbers by value whatever their kinds.
    pub(crate) fn compare(&self, a: Scalar, b: Scalar) -> Option<Ordering> {
        match (a, b) {
            (Scalar::Text(x), Scalar::Text(y)) => Some(
                self.texts
                    .get(x)
                    .as_bytes()
                    .cmp(self.texts.get(y).as_bytes()),
            ),
            (Scalar::Bytes(x), Scalar::Bytes(y)) => Some(self.bytes_of(x).cmp(self.bytes_of(y))),
            (Scalar::Null, Scalar::Null) => Some(Ordering::Equal),
            (Scalar::Bool(x), Scalar::Bool(y)) => Some(x.cmp(&y)),
            (Scalar::Int(x), Scalar::Int(y)) => Some(x.cmp(&y)),
            _ => self.number_of(a)?.compare(&self.number_of(b)?),
        }
    }

    /// A scalar as a value.
    pub(crate) fn value(&self, scalar: Scalar) -> Value {
        match scalar {
            Scalar::Null => Value::Null,
            Scalar::Bool(value) => Value::Bool(value),
            Scalar::Int(value) => Value::Number(Number::Int(value)),
            Scalar::Number(number) => {
                Value::Number(self.number(number).cloned().unwrap_or(Number::NaN))
            }
            Scalar::Text(text) => Value::String(Arc::clone(self.texts.get(text))),
            Scalar::Bytes(bytes) => Value::Bytes(
                self.bytes
                    .get(bytes.0 as usize)
                    .cloned()
                    .unwrap_or_else(|| Arc::from(&[][..])),
            ),
        }
    }

    /// Converts a value to a scalar. Returns `None` for any other kind of value.
    pub(crate) fn value_scalar(&mut self, value: &Value) -> Option<Scalar> {
        Some(match value {
            Value::Null => Scalar::Null,
            Value::Bool(value) => Scalar::Bool(*value),
            Value::Number(number) => self.number_scalar(number.clone()),
            Value::String(text) => Scalar::Text(self.texts.text(text)),
            Value::Bytes(bytes) => self.bytes_scalar(Arc::clone(bytes)),
            _ => return None,
        })
    }
}

/// A text in double quotes, as CUE writes it.
pub fn quote(text: &str) -> String {
    Form::STRING.quote(text)
}

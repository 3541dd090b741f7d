//! Parses JSON, for `.tf.json` files and `jsondecode`. Unlike `serde_json`, it keeps spans and
//! repeated keys, and accepts a lone surrogate.

use std::sync::{Arc, OnceLock};

use pravo_diag::{Diagnostic, Span, codes};

use super::Expression;
use super::parser::{Parsed, TextOrigin, syntax_error, too_deep};
use crate::limits::{SYNTAX_DEPTH, with_stack};
use crate::number::Number;
use crate::types::Type;
use crate::value::Value;

#[derive(Clone, Debug)]
pub(crate) struct JsonNode {
    pub(crate) kind: JsonNodeKind,
    pub(crate) span: Span,
}

#[derive(Clone, Debug)]
pub(crate) enum JsonNodeKind {
    /// A number, a bool or null.
    Scalar(Value),
    String(Arc<str>),
    Array(Arc<[JsonNode]>),
    Object(Arc<[Property]>),
}

#[derive(Debug)]
pub(crate) struct Property {
    pub(crate) key: Arc<str>,
    pub(crate) key_span: Span,
    pub(crate) value: JsonNode,
    /// The value as an argument, which all instances of a block share.
    pub(super) expression: OnceLock<Arc<Expression>>,
}

pub(crate) fn parse(text: &str, origin: TextOrigin) -> Parsed<JsonNode> {
    parse_until(text, origin, &[])
}

/// Ignores what follows the value, if that starts with one of `ends`.
pub(crate) fn parse_until(text: &str, origin: TextOrigin, ends: &[char]) -> Parsed<JsonNode> {
    origin.check_size(text)?;
    let mut reader = JsonReader {
        text,
        at: 0,
        origin,
    };
    let node = reader.node(0)?;
    if reader.peek().is_empty() || reader.rest().starts_with(ends) {
        Ok(node)
    } else {
        Err(reader.expected("nothing more after the JSON value"))
    }
}

struct JsonReader<'t> {
    text: &'t str,
    at: usize,
    origin: TextOrigin,
}

impl<'t> JsonReader<'t> {
    fn rest(&self) -> &'t str {
        self.text.get(self.at..).unwrap_or_default()
    }

    fn peek(&mut self) -> &'t str {
        self.at = self.text.len()
            - self
                .rest()
                .trim_start_matches([' ', '\t', '\r', '\n'])
                .len();
        self.rest()
    }

    fn take(&mut self, symbol: &str) -> bool {
        let found = self.peek().starts_with(symbol);
        self.at += if found { symbol.len() } else { 0 };
        found
    }

    fn here(&self) -> Span {
        self.origin.span(
            self.at,
            self.at + self.rest().chars().next().map_or(0, char::len_utf8),
        )
    }

    fn expected(&self, what: &str) -> Diagnostic {
        let found = if self.rest().starts_with('\u{feff}') {
            ", found a byte order mark"
        } else {
            ""
        };
        syntax_error(self.here(), format!("expected {what}{found}"))
    }

    fn node(&mut self, depth: usize) -> Parsed<JsonNode> {
        self.peek();
        let start = self.at;
        let kind = if depth > SYNTAX_DEPTH {
            return Err(too_deep(self.here()));
        } else if self.take("[") {
            JsonNodeKind::Array(self.separated("]", |reader| reader.node(depth + 1))?)
        } else if self.take("{") {
            JsonNodeKind::Object(self.separated("}", |reader| reader.property(depth + 1))?)
        } else if self.take("\"") {
            JsonNodeKind::String(self.string()?)
        } else {
            JsonNodeKind::Scalar(self.scalar()?)
        };
        Ok(JsonNode {
            kind,
            span: self.origin.span(start, self.at),
        })
    }

    /// Parses items that are separated by commas, and the bracket `closing`.
    fn separated<T>(
        &mut self,
        closing: &str,
        item: impl Fn(&mut Self) -> Parsed<T>,
    ) -> Parsed<Arc<[T]>> {
        let mut items = Vec::new();
        while !self.take(closing) {
            if !items.is_empty() && !self.take(",") {
                return Err(self.expected(&format!("`,` or `{closing}`")));
            }
            items.push(with_stack(|| item(self))?);
        }
        Ok(items.into())
    }

    fn property(&mut self, depth: usize) -> Parsed<Property> {
        if !self.take("\"") {
            return Err(self.expected("a key in quotes"));
        }
        let start = self.at - 1;
        let key = self.string()?;
        let key_span = self.origin.span(start, self.at);
        if self.take(":") {
            Ok(Property {
                key,
                key_span,
                value: self.node(depth)?,
                expression: OnceLock::new(),
            })
        } else {
            Err(self.expected("`:`"))
        }
    }

    fn scalar(&mut self) -> Parsed<Value> {
        let word = self
            .rest()
            .split(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '+' | '-' | '.'))
            .next()
            .unwrap_or_default();
        let value = match word {
            "true" => true.into(),
            "false" => false.into(),
            "null" => Value::null(Type::Dynamic),
            _ if is_number(word) => Number::parse(word)
                .ok_or_else(|| Diagnostic {
                    code: codes::HCL_LIMIT.into(),
                    ..self.expected("a number that is in range")
                })?
                .into(),
            _ => return Err(self.expected("a JSON value")),
        };
        self.at += word.len();
        Ok(value)
    }

    /// What follows the opening quote.
    fn string(&mut self) -> Parsed<Arc<str>> {
        let mut text = String::new();
        loop {
            let c = self
                .rest()
                .chars()
                .next()
                .filter(|c| *c >= ' ')
                .ok_or_else(|| self.expected("the end of the string"))?;
            if c == '\\' {
                self.escape(&mut text)?;
                continue;
            }
            self.at += c.len_utf8();
            if c == '"' {
                return Ok(text.into());
            }
            text.push(c);
        }
    }

    /// Decodes the escape at the present backslash into `text`. Consecutive `\u` escapes are
    /// decoded together, because two may form a surrogate pair.
    fn escape(&mut self, text: &mut String) -> Parsed<()> {
        let units: Vec<u16> = std::iter::from_fn(|| self.code_unit()).collect();
        if !units.is_empty() {
            text.push_str(&String::from_utf16_lossy(&units));
            return Ok(());
        }
        text.push(match self.rest().chars().nth(1) {
            Some('b') => '\u{8}',
            Some('f') => '\u{c}',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some(c @ ('"' | '\\' | '/')) => c,
            _ => return Err(self.expected("a valid escape")),
        });
        self.at += 2;
        Ok(())
    }

    /// Consumes a `\uXXXX` escape, if one comes next.
    fn code_unit(&mut self) -> Option<u16> {
        let digits = self
            .rest()
            .strip_prefix("\\u")?
            .get(..4)
            .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
        self.at += 6;
        u16::from_str_radix(digits, 16).ok()
    }
}

fn is_number(word: &str) -> bool {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let unsigned = word.strip_prefix('-').unwrap_or(word);
    let (digits, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, "0"));
    is_digits(whole)
        && (whole == "0" || !whole.starts_with('0'))
        && is_digits(fraction)
        && is_digits(exponent.strip_prefix(['+', '-']).unwrap_or(exponent))
}

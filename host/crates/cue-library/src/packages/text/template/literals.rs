//! Go's number, character and string literals.

use num_bigint::BigInt;
use num_traits::Num;
use pravo_cue_syntax::literal;

use crate::builtin::Failure;
use crate::packages::arguments::Result;
use crate::{Number, Value};

pub(super) fn error(message: impl std::fmt::Display) -> Failure {
    Failure::eval(format!("template: {message}"))
}

/// Parses a Go number literal.
pub(super) fn number(text: &str) -> Result<Number> {
    let invalid = || error(format!("bad number syntax: {text:?}"));
    let negative = text.starts_with('-');
    let digits = text
        .strip_prefix(['-', '+'])
        .unwrap_or(text)
        .to_ascii_lowercase();
    let octal = digits.len() > 1
        && digits.starts_with('0')
        && digits
            .bytes()
            .all(|byte| byte.is_ascii_digit() || byte == b'_');
    let prefixed = [("0x", 16), ("0o", 8), ("0b", 2)]
        .into_iter()
        .find_map(|(prefix, radix)| Some((digits.strip_prefix(prefix)?, radix)));
    if let Some((digits, radix)) = prefixed.or(octal.then_some((digits.as_str(), 8))) {
        let value =
            BigInt::from_str_radix(&digits.replace('_', ""), radix).map_err(|_| invalid())?;
        return Ok(Number::from(if negative { -value } else { value }));
    }
    if digits.ends_with(|c: char| c.is_ascii_alphabetic()) {
        return Err(invalid());
    }
    match literal::number(text).map_err(|_| invalid())? {
        literal::Number::Integer(value) => match Number::from(value) {
            Number::Big(_) => Err(error(format!("integer overflow: {text}"))),
            number => Ok(number),
        },
        literal::Number::Float(value) => Ok(Number::from(value)),
    }
}

/// Decodes a Go character literal such as `'a'` to its code point.
pub(super) fn character(text: &str) -> Result<Value> {
    let inner = text
        .strip_prefix('\'')
        .and_then(|text| text.strip_suffix('\''))
        .unwrap_or("");
    let text = unescape(inner, '\'')?;
    let mut characters = text.chars();
    match (characters.next(), characters.next()) {
        (Some(c), None) => Ok(Value::integer(i64::from(u32::from(c)))),
        _ => Err(error("malformed character constant")),
    }
}

/// Decodes a quoted or raw Go string literal.
pub(super) fn unquote(text: &str) -> Result<String> {
    if let Some(raw) = text
        .strip_prefix('`')
        .and_then(|text| text.strip_suffix('`'))
    {
        return Ok(raw.replace('\r', ""));
    }
    unescape(
        text.strip_prefix('"')
            .and_then(|text| text.strip_suffix('"'))
            .unwrap_or(""),
        '"',
    )
}

/// Decodes Go's escapes in the contents of a literal that was quoted with `mark`.
fn unescape(text: &str, mark: char) -> Result<String> {
    let invalid = || error("invalid escape in a string");
    let mut out = Vec::new();
    let mut characters = text.chars();
    while let Some(c) = characters.next() {
        if c != '\\' {
            out.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
            continue;
        }

        let escape = characters.next().ok_or_else(invalid)?;

        // Numeric escapes have `count` more digits. In an octal one, `escape` is the first digit.
        let (count, radix) = match escape {
            'x' => (2, 16),
            'u' => (4, 16),
            'U' => (8, 16),
            '0'..='7' => (2, 8),
            _ => (0, 0),
        };
        if count > 0 {
            let mut code = escape.to_digit(8).unwrap_or(0);
            for _ in 0..count {
                let digit = characters
                    .next()
                    .and_then(|c| c.to_digit(radix))
                    .ok_or_else(invalid)?;
                code = code
                    .checked_mul(radix)
                    .and_then(|code| code.checked_add(digit))
                    .ok_or_else(invalid)?;
            }
            match escape {
                'u' | 'U' => {
                    let c = char::from_u32(code).ok_or_else(invalid)?;
                    out.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
                }
                _ => out.push(u8::try_from(code).map_err(|_| invalid())?),
            }
            continue;
        }

        out.push(match escape {
            'a' => 7,
            'b' => 8,
            'f' => 12,
            'n' => b'\n',
            'r' => b'\r',
            't' => b'\t',
            'v' => 11,
            '\\' => b'\\',
            c if c == mark => mark as u8,
            _ => return Err(invalid()),
        });
    }
    Ok(String::from_utf8_lossy(&out).into_owned())
}

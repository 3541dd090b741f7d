//! What a scalar means. The rules are neither those of YAML 1.1 nor of 1.2: `yes` is true, `017` is
//! 17, and a date becomes a timestamp.

use std::sync::LazyLock;

use chrono::{FixedOffset, NaiveDate};
use num_bigint::BigInt;
use regex::Regex;

use crate::failure::{Failure, Result, fail};
use crate::functions::{encodings, time};
use crate::number::Number;
use crate::types::Type;
use crate::value::Value;

/// Decides which value a scalar's text stands for. `tag` lacks the standard prefix. Except for
/// `str` and `binary`, the tag counts only if the text does not speak for itself.
pub(super) fn resolve(text: &str, is_quoted: bool, tag: Option<&str>) -> Result<Value> {
    let string = || Value::string(text);
    let misfit = || Failure::new("the value does not fit its tag");
    match tag {
        Some("str") => return Ok(string()),
        Some("binary") => return encodings::from_base64(text).map(|_| string()),
        None | Some("null" | "bool" | "int" | "float" | "timestamp") => {}
        Some(_) => return fail("this tag is not known"),
    }

    // Only an empty text, or one that starts with these characters, can be a keyword or a number.
    if text
        .chars()
        .next()
        .is_none_or(|first| "+-.0123456789yYnNtTfFoO~".contains(first))
    {
        if is_quoted {
            return Ok(string());
        } else if let Some(value) = keyword(text) {
            return Ok(value);
        } else if tag.is_none() && matches!(text, ".nan" | ".NaN" | ".NAN") {
            return fail("NaN is not a value");
        } else if has_base(text) {
            return integer(text).ok_or_else(|| Failure::new("the integer has more than 64 bits"));
        } else if (text.starts_with('.') || !text.contains(['p', 'P', 'i', 'I']))
            && let Some(number) = Number::read(text)?
        {
            return Ok(number.into());
        }
    }

    match tag {
        None => Ok(timestamp(text).unwrap_or_else(string)),
        Some("null") => Ok(Value::null(Type::Dynamic)),
        Some("timestamp") => timestamp(text).ok_or_else(misfit),
        Some("int" | "float") => {
            let digits = text.replace('_', "");
            Number::read(&digits)?
                .map(Value::from)
                .or_else(|| integer(&digits))
                .ok_or_else(misfit)
        }
        Some(_) => Err(misfit()),
    }
}

fn keyword(text: &str) -> Option<Value> {
    Some(match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::null(Type::Dynamic),
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" | "true" | "True" | "TRUE" => {
            true.into()
        }
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" | "false" | "False" | "FALSE" => {
            false.into()
        }
        _ if matches!(unsigned(text), ".inf" | ".Inf" | ".INF") => {
            Number::infinity(text.starts_with('-')).into()
        }
        _ => return None,
    })
}

fn unsigned(text: &str) -> &str {
    text.strip_prefix(['+', '-']).unwrap_or(text)
}

/// Whether `text` is a hexadecimal or octal integer with its prefix, and without a sign.
fn has_base(text: &str) -> bool {
    [("0x", 16), ("0o", 8)].into_iter().any(|(prefix, base)| {
        text.strip_prefix(prefix)
            .is_some_and(|digits| !digits.is_empty() && digits.chars().all(|c| c.is_digit(base)))
    })
}

/// An integer with a prefix for its base.
fn integer(text: &str) -> Option<Value> {
    let (prefix, digits) = unsigned(text).split_at_checked(2)?;
    let base = match prefix {
        _ if digits.starts_with('+') => return None,
        "0x" | "0X" => 16,
        "0o" | "0O" => 8,
        "0b" | "0B" => 2,
        _ => return None,
    };
    let size = BigInt::from(u64::from_str_radix(digits, base).ok()?);
    let integer = if text.starts_with('-') { -size } else { size };
    Number::from_integer(integer).ok().map(Value::from)
}

/// Converts a date with an optional time to RFC 3339. A time must have a zone if and only if a `T`
/// separates it from the date.
fn timestamp(text: &str) -> Option<Value> {
    static FORM: LazyLock<Option<Regex>> = LazyLock::new(|| {
        Regex::new(
            r"(?x-u) ^ (\d{4}) - (\d\d?) - (\d\d?)
              (?: (?: ([Tt]) | \x20+ ) (\d\d?) : (\d\d?) : (\d\d?) (?: [.,] \d+ )?
                  ( Z | (?: \+ | (-) ) (\d\d) : (\d\d) )? )? $",
        )
        .ok()
    });

    // The groups are: 1–3 the date, 4 the `T`, 5–7 the time, 8 the zone, 9 its minus sign, and
    // 10–11 its hours and minutes.
    let parts = FORM.as_ref()?.captures(text)?;
    let has = |group| parts.get(group).is_some();
    let field = |group| {
        parts
            .get(group)
            .map_or(Some(0_u32), |digits| digits.as_str().parse().ok())
    };
    if has(4) != has(8) || field(11)? > 60 {
        return None;
    }
    let offset = (field(10)? * 3600 + field(11)? * 60).cast_signed();
    NaiveDate::from_ymd_opt(field(1)?.cast_signed(), field(2)?, field(3)?)?
        .and_hms_opt(field(5)?, field(6)?, field(7)?)?
        .and_local_timezone(FixedOffset::east_opt(if has(9) {
            -offset
        } else {
            offset
        })?)
        .single()
        .map(|time| time::rfc3339(&time))
}

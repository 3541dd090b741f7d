//! Resolves the tags and values of YAML scalars.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use granit_parser::ScalarStyle;

use crate::{Number, Value};
use pravo_cue_syntax::literal;

/// A YAML scalar, read both as a value and as a key, since the caller may need either.
pub(super) struct Scalar {
    /// `None` for a YAML float with integer syntax, which is valid only as a key.
    pub(super) value: Option<Value>,
    /// The field name if used as a key: a string's contents, otherwise the CUE spelling.
    pub(super) label: Option<Arc<str>>,
    /// Whether it is the key `<<`.
    pub(super) merge: bool,
}

pub(super) const NAMESPACE: &str = "tag:yaml.org,2002:";

/// Reads a scalar by CUE's rules. `tag` is the scalar's full tag, if it has one. Errors quote
/// neither the text nor the tag, because either may be a password.
pub(super) fn read(text: &str, style: ScalarStyle, tag: Option<&str>) -> Result<Scalar, String> {
    let explicit = tag
        .filter(|tag| !matches!(*tag, "" | "!"))
        .map(|tag| tag.strip_prefix(NAMESPACE).unwrap_or(tag));
    let kind = match explicit {
        Some(kind) => kind,
        None if !matches!(style, ScalarStyle::Plain { .. }) => "str",
        None if text == "<<" => "merge",
        // A malformed YAML 1.1 octal such as `089` is a string, although it would parse as a float.
        None => match resolve(text) {
            "float" if looks_octal(text) => "str",
            kind => kind,
        },
    };

    let scalar = |value, label: &str| Scalar {
        value: Some(value),
        label: Some(label.into()),
        merge: false,
    };
    Ok(match kind {
        "merge" if text == "<<" => Scalar {
            value: Some(Value::string(text)),
            label: None,
            merge: true,
        },
        "str" | "timestamp" => scalar(Value::string(text), text),
        "binary" => {
            let bytes = STANDARD
                .decode(text.replace(['\n', '\r'], ""))
                .map_err(|_| "!!binary value is not base64")?;
            scalar(Value::Bytes(bytes.into()), text)
        }
        "bool" => {
            let value = matches!(text, "true" | "True" | "TRUE");
            scalar(Value::Bool(value), if value { "true" } else { "false" })
        }
        "null" => scalar(Value::Null, "null"),
        "int" | "float" => number(text, kind)?,
        _ => return Err("the tag of this value is not supported".to_owned()),
    })
}

/// Reads a scalar whose `kind` is `int` or `float` as a CUE number. A leading zero means octal.
fn number(text: &str, kind: &str) -> Result<Scalar, String> {
    let bytes = text.as_bytes();
    let octal = matches!(bytes, [b'0', b'0'..=b'9', ..]);
    let spelled = if octal {
        format!("0o{}", text.get(1..).unwrap_or(""))
    } else {
        text.to_owned()
    };

    let number =
        literal::number(&spelled).map_err(|_| format!("cannot read the value as !!{kind}"))?;
    let (value, integer) = match number {
        literal::Number::Integer(value) => (Number::from(value), true),
        literal::Number::Float(value) => (Number::from(value), false),
    };
    if kind == "int" && !integer {
        return Err("cannot read the value as !!int: it is not an integer".to_owned());
    }

    let whole = kind == "float" && !spelled.contains(['.', 'e', 'E', 'i', 'I', 'n', 'N']);
    let label = if whole {
        format!("number & {spelled}")
    } else {
        spelled
    };
    // A negative number is a unary expression in CUE, so it cannot be a label.
    let label = (!label.starts_with('-')).then(|| label.into());
    // CUE turns a float with integer syntax into `number & 1`, which it then rejects as a value.
    Ok(Scalar {
        value: (!whole).then_some(Value::Number(value)),
        label,
        merge: false,
    })
}

/// The implicit tag of a plain scalar: `null`, `bool`, `int`, `float` or `str`.
pub(crate) fn resolve(text: &str) -> &'static str {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => return "null",
        "true" | "True" | "TRUE" | "false" | "False" | "FALSE" => return "bool",
        ".nan" | ".NaN" | ".NAN" | ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF"
        | "-.inf" | "-.Inf" | "-.INF" => {
            return "float";
        }
        _ => {}
    }
    let plain = text.replace('_', "");
    match text.as_bytes().first() {
        Some(b'.') if is_float(&plain) => "float",
        Some(b'0'..=b'9' | b'+' | b'-') if integer(&plain).is_some() => "int",
        Some(b'0'..=b'9' | b'+' | b'-') if is_float(&plain) => "float",
        _ => "str",
    }
}

/// The value of `plain` if Go would parse it as a 64-bit integer; a leading zero means octal.
pub(super) fn integer(plain: &str) -> Option<i128> {
    let negative = plain.starts_with('-');
    let digits = plain.strip_prefix(['+', '-']).unwrap_or(plain);
    let lower = digits.to_ascii_lowercase();
    let prefixed = [("0x", 16), ("0b", 2), ("0o", 8)]
        .into_iter()
        .find_map(|(prefix, radix)| Some((lower.strip_prefix(prefix)?, radix)));
    let (digits, radix) = match prefixed {
        Some(found) => found,
        None if lower.len() > 1 && lower.starts_with('0') => (lower.get(1..).unwrap_or(""), 8),
        None => (lower.as_str(), 10),
    };
    if !digits.starts_with(|c: char| c.is_ascii_hexdigit()) {
        return None;
    }

    let limit = if negative { 1_u64 << 63 } else { u64::MAX };
    let signed = plain.starts_with('+');
    let value = u64::from_str_radix(digits, radix)
        .ok()
        .filter(|value| *value <= limit && !(signed && *value > i64::MAX as u64))?;
    Some(if negative {
        -i128::from(value)
    } else {
        i128::from(value)
    })
}

/// Whether `plain` is a YAML 1.2 float within the range of `f64`.
pub(super) fn is_float(plain: &str) -> bool {
    let unsigned = plain.strip_prefix(['+', '-']).unwrap_or(plain);
    let (mantissa, exponent) = match unsigned.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => (
            mantissa,
            Some(exponent.strip_prefix(['+', '-']).unwrap_or(exponent)),
        ),
        None => (unsigned, None),
    };
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let has_digits = !whole.is_empty() || !fraction.is_empty();
    let exponent = exponent.is_none_or(|exponent| !exponent.is_empty() && digits(exponent));
    has_digits
        && digits(whole)
        && digits(fraction)
        && exponent
        && plain.parse::<f64>().is_ok_and(f64::is_finite)
}

/// Whether `text` looks like a YAML 1.1 octal number, even if it has the digits 8 or 9.
fn looks_octal(text: &str) -> bool {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    digits.len() > 1
        && digits.starts_with('0')
        && digits
            .bytes()
            .all(|byte| byte.is_ascii_digit() || byte == b'_')
}

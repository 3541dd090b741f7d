//! Converts numbers, values and paths between CUE's types and the model's.

use num_bigint::BigInt;
use pravo_cue::session::Session;
use pravo_cue::{Label, LabelKind, Number as CueNumber, Value as CueValue};
use pravo_diag::Diagnostic;
use pravo_model::{Number, Path, PathStep, Value};

/// Converts a CUE number. Returns `None` for infinities, NaN, and numbers that are too long to
/// write out.
pub(crate) fn number_from_cue(number: &CueNumber) -> Option<Number> {
    match number {
        CueNumber::Int(integer) => Some(Number::from(*integer)),
        number => number.to_decimal().and_then(Number::bounded),
    }
}

/// Returns an error if the value at a path contains a number that providers and the state cannot
/// represent.
pub(crate) fn number_out_of_range(path: String, value: &CueValue) -> Option<Diagnostic> {
    fn fits(value: &CueValue) -> bool {
        match value {
            CueValue::Number(number) => number_from_cue(number).is_some(),
            CueValue::List(elements) => elements.iter().all(fits),
            CueValue::Struct(fields) => fields.iter().all(|(_, value)| fits(value)),
            _ => true,
        }
    }
    (!fits(value)).then(|| {
        Diagnostic::error(
            "specification.number",
            format!("{path}: number out of range"),
        )
        .with_path(path)
        .with_help(
            "numbers are sent and stored with all their digits: use a finite number with an \
             exponent between -10000 and 10000, or a string",
        )
    })
}

/// Converts a number to CUE, as an integer if it is whole.
pub(crate) fn number_to_cue(number: &Number) -> CueNumber {
    if let Some(integer) = number.as_i64() {
        return CueNumber::Int(integer);
    }
    let decimal = number.to_decimal();
    if number.is_integer() {
        let (digits, scale) = decimal.as_bigint_and_exponent();
        if scale == 0 {
            return CueNumber::from(digits);
        }
        if let Ok(power) = u32::try_from(-scale) {
            return CueNumber::from(digits * BigInt::from(10).pow(power));
        }
    }
    CueNumber::from(decimal)
}

/// Converts a value to CUE. Unknown values in it may be of any kind.
pub(crate) fn to_cue(value: Value) -> CueValue {
    match value {
        Value::Null => CueValue::Null,
        Value::Unknown => CueValue::Partial {
            kinds: pravo_cue::Kinds::TOP,
            unknown: true,
        },
        Value::Bool(truth) => CueValue::Bool(truth),
        Value::Number(number) => CueValue::Number(number_to_cue(&number)),
        Value::String(text) => CueValue::string(text),
        Value::List(elements) => CueValue::List(elements.into_iter().map(to_cue).collect()),
        Value::Map(entries) => CueValue::Struct(
            entries
                .into_iter()
                .map(|(key, value)| (key.into(), to_cue(value)))
                .collect(),
        ),
    }
}

/// Every name becomes an attribute, because attributes and map keys can only be distinguished with
/// a schema.
pub(crate) fn path_from_cue(session: &Session, labels: &[Label]) -> Path {
    let step = |label: &Label| match label.kind() {
        LabelKind::Index => PathStep::Index(label.id().into()),
        _ => PathStep::Attribute(session.label_name(*label).into()),
    };
    Path(labels.iter().map(step).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_go_both_ways_exactly() {
        for text in [
            "0",
            "-7",
            "9223372036854775807",
            "123456789012345678901234567890",
            "1e30",
            "0.1",
            "-2.50",
        ] {
            let number: Number = text.parse().unwrap();
            assert_eq!(
                number_from_cue(&number_to_cue(&number)),
                Some(number.clone()),
                "{text}"
            );
            assert_eq!(
                number_to_cue(&number).is_integer(),
                number.is_integer(),
                "{text}"
            );
        }
        assert_eq!(number_from_cue(&CueNumber::NaN), None);
    }
}

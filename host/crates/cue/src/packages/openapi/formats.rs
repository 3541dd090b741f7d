//! Types and formats of values.

use bigdecimal::BigDecimal;

use crate::inspect::{details, shapes};
use crate::program::Operator;
use crate::session::{Session, Shape};
use crate::{Kinds, Node, Number, Value};

/// The OpenAPI type for some kinds, ignoring `null`. `None` if no single type covers them.
pub(super) fn type_of(kinds: Kinds) -> Option<&'static str> {
    Some(match Kinds(kinds.0 & !Kinds::NULL.0) {
        Kinds::BOOL => "boolean",
        Kinds::INT => "integer",
        Kinds::FLOAT | Kinds::NUMBER => "number",
        Kinds::STRING | Kinds::BYTES => "string",
        Kinds::STRUCT => "object",
        Kinds::LIST => "array",
        _ => return None,
    })
}

/// The kinds of the values that a bound can apply to.
pub(super) fn comparable_kinds(operator: Operator, value: &Value) -> Kinds {
    match value {
        Value::Number(_) => Kinds::NUMBER,
        Value::Null if operator == Operator::NotEqual => Kinds(Kinds::TOP.0 & !Kinds::NULL.0),
        value => value.kinds(),
    }
}

/// The OpenAPI format that a value's bounds or validator imply, such as `int32` or `date-time`.
/// `is_call` says whether the value is written directly as a call.
pub(super) fn format(session: &Session, node: Node, is_call: bool) -> Option<&'static str> {
    let Shape::Constraint {
        bounds, validators, ..
    } = session.shape(node)
    else {
        return None;
    };
    let kinds = shapes::bounded_kinds(session.graph(), node);
    if validators.is_empty() {
        return match (kinds, bounds.as_slice()) {
            (Kinds::BYTES, []) => Some("binary"),
            (Kinds::INT | Kinds::NUMBER, [low, high]) => range(kinds, low, high),
            _ => None,
        };
    }
    let names = details::validator_names(session.graph(), node);
    let arguments = details::validator_arguments(session.graph(), node);
    match (names.as_slice(), arguments.as_slice()) {
        ([Some(name)], _) if name == "time.Time" => Some("date-time"),
        ([Some(name)], [arguments]) if name == "time.Format" && is_call => {
            match arguments.first()?.as_str()? {
                "2006-01-02" => Some("date"),
                "2006-01-02T15:04:05.999999999Z07:00" => Some("date-time"),
                _ => None,
            }
        }
        _ => None,
    }
}

/// The format whose range of numbers is exactly that from `low` to `high`.
fn range(kinds: Kinds, low: &(Operator, Value), high: &(Operator, Value)) -> Option<&'static str> {
    let (
        (Operator::GreaterOrEqual, Value::Number(low)),
        (Operator::LessOrEqual, Value::Number(high)),
    ) = (low, high)
    else {
        return None;
    };

    let float = |text: &str| {
        text.parse::<BigDecimal>()
            .ok()
            .map(|high| (Number::from(-high.clone()), Number::from(high)))
    };
    let ranges = [
        (
            "int32",
            Kinds::INT,
            Some((Number::Int(i32::MIN.into()), Number::Int(i32::MAX.into()))),
        ),
        (
            "int64",
            Kinds::INT,
            Some((Number::Int(i64::MIN), Number::Int(i64::MAX))),
        ),
        (
            "float",
            Kinds::NUMBER,
            float("3.40282346638528859811704183484516925440e+38"),
        ),
        (
            "double",
            Kinds::NUMBER,
            float("1.797693134862315708145274237317043567981e+308"),
        ),
    ];

    let same = |a: &Number, b: &Number| a.compare(b) == Some(std::cmp::Ordering::Equal);
    let fits = |(_, of, range): &(_, Kinds, Option<(Number, Number)>)| {
        *of == kinds
            && range
                .as_ref()
                .is_some_and(|(least, greatest)| same(least, low) && same(greatest, high))
    };
    ranges
        .iter()
        .find(|range| fits(range))
        .map(|(name, ..)| *name)
}

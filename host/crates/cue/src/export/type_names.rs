//! Abbreviates kinds and bounds by the names of types, such as `uint8`.

use pravo_cue_library::encode::cue::kinds_text;

use super::tree::{Constraint, Content};
use crate::syntax::ast;
use crate::{Kinds, Number, Value};

/// The kinds that a constraint allows by itself, so that they need not be written. `all` are the
/// kinds of the constrained value, which most validators are taken to imply.
fn implied_kinds(constraint: &Constraint, all: Kinds) -> Kinds {
    let (operator, operand) = match constraint {
        Constraint::Bound { operator, operand } => (operator, operand),
        Constraint::Validator(text)
            if ["json.", "yaml."]
                .iter()
                .any(|package| text.starts_with(package)) =>
        {
            return Kinds(Kinds::STRING.0 | Kinds::BYTES.0);
        }
        Constraint::Validator(text)
            if ["net.IP", "matchN(", "matchIf("]
                .iter()
                .any(|front| text.starts_with(front)) =>
        {
            return everything();
        }
        Constraint::Validator(text) if text.starts_with("math.") => return Kinds::NUMBER,
        Constraint::Validator(_) => return all,
    };
    match (operator, &operand.content) {
        (ast::UnaryOperator::NotEqual, Content::Scalar(Value::Null)) => {
            Kinds(everything().0 & !Kinds::NULL.0)
        }
        (ast::UnaryOperator::NotEqual, Content::Scalar(Value::Number(_))) => Kinds::NUMBER,
        (ast::UnaryOperator::NotEqual, Content::Scalar(value)) if value.kinds() == all => all,
        (ast::UnaryOperator::Match | ast::UnaryOperator::NotMatch, _) if all == Kinds::STRING => {
            all
        }
        (ast::UnaryOperator::NotEqual, _) => everything(),
        (ast::UnaryOperator::Match | ast::UnaryOperator::NotMatch, _) => {
            Kinds(Kinds::STRING.0 | Kinds::BYTES.0)
        }
        (_, Content::Scalar(Value::Number(_))) => Kinds::NUMBER,
        (_, Content::Scalar(value)) => value.kinds(),
        _ => all,
    }
}

/// The kinds of all concrete values.
fn everything() -> Kinds {
    Kinds(Kinds::SCALAR.0 | Kinds::LIST.0 | Kinds::STRUCT.0)
}

/// The names of the integer or float types of a fixed size, each with its least and greatest value.
fn number_types(integers: bool) -> Vec<(&'static str, Number, Number)> {
    let power = |exponent: u32| num_bigint::BigInt::from(1) << exponent;
    let mut out = Vec::new();
    if !integers {
        for (name, largest) in [("float32", LARGEST_FLOAT32), ("float64", LARGEST_FLOAT64)] {
            let largest = largest.parse::<bigdecimal::BigDecimal>().map(Number::from);
            out.extend(largest.map(|largest| (name, largest.negate(), largest)));
        }
        return out;
    }
    for (name, bits) in [
        ("uint8", 8),
        ("uint16", 16),
        ("uint32", 32),
        ("uint64", 64),
        ("uint128", 128),
    ] {
        out.push((name, Number::Int(0), Number::from(power(bits) - 1)));
    }
    for (name, bits) in [
        ("int8", 8),
        ("int16", 16),
        ("int32", 32),
        ("int64", 64),
        ("int128", 128),
    ] {
        out.push((
            name,
            Number::from(-power(bits - 1)),
            Number::from(power(bits - 1) - 1),
        ));
    }
    out
}

const LARGEST_FLOAT32: &str = "3.40282346638528859811704183484516925440e+38";

const LARGEST_FLOAT64: &str = "1.797693134862315708145274237317043567981e+308";

/// A lower or upper bound on a number.
struct NumberBound {
    /// The position of the bound among the constraints.
    index: usize,
    limit: Number,
    is_inclusive: bool,
}

/// Finds the first bound on a number that has one of the two operators.
fn number_bound(
    constraints: &[&Constraint],
    exclusive: ast::UnaryOperator,
    inclusive: ast::UnaryOperator,
) -> Option<NumberBound> {
    constraints
        .iter()
        .enumerate()
        .find_map(|(at, constraint)| match constraint {
            Constraint::Bound { operator, operand }
                if *operator == exclusive || *operator == inclusive =>
            {
                match &operand.content {
                    Content::Scalar(Value::Number(number)) => Some(NumberBound {
                        index: at,
                        limit: number.clone(),
                        is_inclusive: *operator == inclusive,
                    }),
                    _ => None,
                }
            }
            _ => None,
        })
}

/// The operands of `&` that a constrained value is written with, in the order of these fields.
pub(super) struct Abbreviation<'c> {
    pub leading_types: Vec<String>,
    /// The constraints that no type name stands for.
    pub constraints: Vec<&'c Constraint>,
    pub trailing_types: Vec<String>,
}

/// Replaces kinds and bounds by type names where possible: `int & >=0 & <=255` becomes `uint8`.
pub(super) fn abbreviate(kinds: Kinds, constraints: &[Constraint]) -> Abbreviation<'_> {
    use ast::UnaryOperator as Operator;
    let all: Vec<&Constraint> = constraints.iter().collect();
    let is_integer = kinds == Kinds::INT;
    let implied = constraints.iter().fold(Kinds::TOP, |implied, constraint| {
        implied & implied_kinds(constraint, kinds)
    });
    let explicit = if implied.0 & everything().0 != kinds.0 & everything().0 {
        vec![kinds_text(kinds)]
    } else {
        Vec::new()
    };

    let low = number_bound(&all, Operator::Greater, Operator::GreaterOrEqual);
    let high = number_bound(&all, Operator::Less, Operator::LessOrEqual);
    let zero = Number::Int(0);
    let is_unsigned = low
        .as_ref()
        .is_some_and(|low| low.is_inclusive && low.limit == zero);
    let (Some(low), Some(high)) = (low, high) else {
        return if is_integer && all.len() == 1 && is_unsigned {
            Abbreviation {
                leading_types: vec!["uint".to_owned()],
                constraints: Vec::new(),
                trailing_types: Vec::new(),
            }
        } else {
            Abbreviation {
                leading_types: explicit,
                constraints: all,
                trailing_types: Vec::new(),
            }
        };
    };

    // With both bounds, look for a type that has exactly this range. Otherwise the bounds come
    // first, except for a `>=0` that `uint` expresses.
    let mut kept: Vec<usize> = (0..all.len())
        .filter(|at| *at != low.index && *at != high.index)
        .collect();
    let types = number_types(is_integer);
    let found = types.iter().find(|(_, least, most)| {
        low.is_inclusive && high.is_inclusive && *least == low.limit && *most == high.limit
    });
    let mut front = Vec::new();
    if let Some((name, ..)) = found {
        front.push((*name).to_owned());
    } else {
        kept.insert(0, high.index);
        if is_integer && !low.limit.is_negative() {
            front.push("uint".to_owned());
        } else if is_integer {
            front.push("int".to_owned());
        }
        if !(is_integer && is_unsigned) {
            kept.insert(0, low.index);
        }
    }

    let rest = kept
        .into_iter()
        .filter_map(|at| all.get(at).copied())
        .collect();
    Abbreviation {
        leading_types: front,
        constraints: rest,
        trailing_types: if is_integer { Vec::new() } else { explicit },
    }
}

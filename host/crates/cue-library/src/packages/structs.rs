//! `struct`

use super::arguments::{self as args, INT, LOOSE_STRUCT as STRUCTS, Result, boolean, function};
use crate::builtin::{Failure, Function, Host, Package};
use crate::{Kinds, Value};

const FUNCTIONS: &[Function] = &[
    function("MaxFields", &[STRUCTS, INT], Kinds::BOOL, max_fields),
    function("MinFields", &[STRUCTS, INT], Kinds::BOOL, min_fields),
];

pub(super) static STRUCT: Package = Package {
    path: "struct",
    functions: FUNCTIONS,
    source: "",
};

fn count(arguments: &[Value]) -> Result<i64> {
    match args::value(arguments, 0)? {
        Value::Struct(fields) => Ok(fields.len() as i64),
        _ => Err(Failure::eval("argument 1 is not a struct")),
    }
}

/// `struct.MinFields(value, count)`
fn min_fields(arguments: &[Value], host: &mut dyn Host) -> Result {
    let count = count(arguments)?;
    let wanted = args::integer(arguments, 1)?;
    if count >= wanted {
        return boolean(true);
    }
    if !host.validates() {
        return boolean(false);
    }
    let more = host.openness(0);
    let message = format!("len(fields) < MinFields({wanted}) ({count} < {wanted})");
    // The error is incomplete if unification can still add enough fields.
    let reachable = more.open || count.saturating_add(more.constraints as i64) >= wanted;
    Err(if reachable {
        Failure::incomplete(message)
    } else {
        Failure::eval(message)
    })
}

/// `struct.MaxFields(value, count)`
fn max_fields(arguments: &[Value], host: &mut dyn Host) -> Result {
    let count = count(arguments)?;
    let wanted = args::integer(arguments, 1)?;
    args::validator_result(host, count <= wanted, || {
        format!("len(fields) > MaxFields({wanted}) ({count} > {wanted})")
    })
}

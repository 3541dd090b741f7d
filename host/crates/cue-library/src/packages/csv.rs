//! `encoding/csv`

use super::arguments::{self as args, ANY, BYTES, Result, function, string};
use crate::builtin::{Failure, Function, Host, Package};
use crate::data::{self, Format};
use crate::encode::json;
use crate::{Kinds, Value};

const FUNCTIONS: &[Function] = &[
    function("Decode", &[BYTES], Kinds::LIST, |arguments, _| {
        args::decoded(data::decode(Format::Csv, args::bytes(arguments, 0)?))
    }),
    function("Encode", &[ANY], Kinds::STRING, encode),
];

pub(super) static CSV: Package = Package {
    path: "encoding/csv",
    functions: FUNCTIONS,
    source: "",
};

/// `csv.Encode(rows)`. A field that is not a string is written as JSON.
fn encode(arguments: &[Value], _: &mut dyn Host) -> Result {
    let field = |value: &'_ Value| match value {
        Value::String(text) => Ok(text.to_string()),
        other => json::compact(other).map_err(args::encoding_failure),
    };
    let row = |value: &'_ Value| match value {
        Value::List(fields) => fields.iter().map(field).collect::<Result<Vec<String>>>(),
        other => Err(Failure::eval(format!(
            "cannot use a value of type {} as a row",
            other.kinds()
        ))),
    };
    let rows: Vec<Vec<String>> = args::list(arguments, 0)?
        .iter()
        .map(row)
        .collect::<Result<_>>()?;
    string(data::encode_csv(rows.iter().map(Vec::as_slice)))
}

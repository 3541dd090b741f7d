//! `encoding/yaml`

use super::arguments::{
    self as args, ANY, BYTES, CONSTRAINT, LIST, Result, boolean, function, string,
};
use crate::builtin::{Demand, Failure, Function, Host, Package};
use crate::data::{self, Format};
use crate::encode::yaml;
use crate::{Kinds, Value};

const FUNCTIONS: &[Function] = &[
    function("Marshal", &[ANY], Kinds::STRING, |arguments, _| {
        string(yaml::document(args::value(arguments, 0)?).map_err(args::encoding_failure)?)
    }),
    function("MarshalStream", &[LIST], Kinds::STRING, |arguments, _| {
        let documents = args::list(arguments, 0)?
            .iter()
            .map(|value| yaml::document(value).map_err(args::encoding_failure));
        string(documents.collect::<Result<Vec<String>>>()?.join("---\n"))
    }),
    function(
        "Unmarshal",
        &[BYTES],
        Kinds::TOP,
        |arguments, host| match documents(arguments)?.as_slice() {
            [only] => Ok(only.clone()),
            [] => Ok(empty_document(host)),
            _ => Err(Failure::eval("expected a single YAML document")),
        },
    ),
    function(
        "UnmarshalStream",
        &[BYTES],
        Kinds::LIST,
        |arguments, host| {
            let documents = documents(arguments)?;
            Ok(Value::List(if documents.is_empty() {
                vec![empty_document(host)]
            } else {
                documents
            }))
        },
    ),
    function(
        "Validate",
        &[BYTES, CONSTRAINT],
        Kinds::BOOL,
        |arguments, host| validate(arguments, host, Demand::Concrete),
    ),
    function(
        "ValidatePartial",
        &[BYTES, CONSTRAINT],
        Kinds::BOOL,
        |arguments, host| validate(arguments, host, Demand::Consistent),
    ),
];

pub(super) static YAML: Package = Package {
    path: "encoding/yaml",
    functions: FUNCTIONS,
    source: "",
};

fn documents(arguments: &[Value]) -> Result<Vec<Value>> {
    data::decode(Format::Yaml, args::bytes(arguments, 0)?)
        .map_err(|error| Failure::eval(error.to_string()))
}

/// The value of empty input: `*null | _`.
fn empty_document(host: &mut dyn Host) -> Value {
    host.null_by_default()
}

/// Checks every document against the constraint.
fn validate(arguments: &[Value], host: &mut dyn Host, demand: Demand) -> Result {
    let constraint = args::constraint(arguments, 1)?;
    for document in documents(arguments)? {
        host.accepts(constraint, &document, demand)?;
    }
    boolean(true)
}

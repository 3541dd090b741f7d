//! Calls the functions of the `hcl` crate with CUE's values.

use pravo_cue::builtin::{Failure, Host};
use pravo_cue::{Kinds, Value};
use pravo_terraform::hcl::number::Number;
use pravo_terraform::hcl::pure;
use pravo_terraform::hcl::types::Type;
use pravo_terraform::hcl::value::{Data, Value as HclValue, normalized};

use super::{read_all, unknown};
use crate::convert::{number_from_cue, number_to_cue};

pub(super) fn call(name: &str, arguments: &[Value], host: &mut dyn Host) -> Result<Value, Failure> {
    let arguments = to_hcl(read_all(&Value::List(arguments.to_vec()), host, 0)?)?;
    let called = pure::call(
        &name.to_lowercase(),
        arguments.as_sequence().unwrap_or_default(),
    );
    host.work(called.work)?;
    to_cue(&called.result.map_err(Failure::Eval)?)
}

fn out_of_range() -> Failure {
    Failure::eval("a number is out of range")
}

fn to_hcl(value: Value) -> Result<HclValue, Failure> {
    Ok(match value {
        Value::Null => HclValue::null(Type::Dynamic),
        Value::Bool(truth) => truth.into(),
        Value::Number(number) => number_from_cue(&number).and_then(|number| Number::parse(&number.to_string())).ok_or_else(out_of_range)?.into(),
        Value::String(text) => HclValue::string(text),
        Value::Bytes(bytes) => HclValue::string(str::from_utf8(&bytes).map_err(|_| {
            Failure::eval("the bytes are not UTF-8; use the packages under crypto and encoding for binary data")
        })?),
        Value::List(elements) => HclValue::tuple(elements.into_iter().map(to_hcl).collect::<Result<_, _>>()?),
        Value::Struct(fields) => HclValue::object(fields.into_iter().map(|(name, value)| Ok((normalized(&name), to_hcl(value)?))).collect::<Result<_, Failure>>()?),
        Value::Partial { kinds, .. } if (Kinds::STRING | Kinds::NULL).contains(kinds) => HclValue::unknown(Type::String),
        Value::Partial { kinds, .. } if (Kinds::NUMBER | Kinds::NULL).contains(kinds) => HclValue::unknown(Type::Number),
        Value::Partial { kinds, .. } if (Kinds::BOOL | Kinds::NULL).contains(kinds) => HclValue::unknown(Type::Bool),
        Value::Partial { .. } | Value::Handle(_) => HclValue::untyped(),
    })
}

fn to_cue(value: &HclValue) -> Result<Value, Failure> {
    Ok(match value.data() {
        Data::Null => Value::Null,
        Data::Unknown(_) if *value.ty() == Type::String => unknown(Kinds::STRING),
        Data::Unknown(_) => unknown(Kinds::TOP),
        Data::Bool(truth) => Value::Bool(*truth),
        Data::Number(number) => Value::Number(number_to_cue(
            &number.to_string().parse().map_err(|_| out_of_range())?,
        )),
        Data::String(text) => Value::String(text.clone()),
        Data::Sequence(elements) => {
            Value::List(elements.iter().map(to_cue).collect::<Result<_, _>>()?)
        }
        Data::Mapping(entries) => Value::Struct(
            entries
                .iter()
                .map(|(name, value)| Ok((name.clone(), to_cue(value)?)))
                .collect::<Result<_, Failure>>()?,
        ),
    })
}

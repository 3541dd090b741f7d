//! Functions that change the type or the marks of a value.

use super::arguments::Arguments;
use super::signature::{Extent, Function, Parameter, RAW, StaticType, function};
use crate::failure::Result;
use crate::types::Type;
use crate::value::{Marks, Value};

const VALUE: &[Parameter] = &[RAW.unmarked(Extent::Top)];

pub(super) const FUNCTIONS: &[Function] = &[
    function("ephemeralasnull", &[RAW], StaticType::Any, |args| {
        args.value(0).map(without_ephemeral)
    })
    .nullable(),
    function("issensitive", &[RAW], StaticType::Bool, is_sensitive)
        .nullable()
        .charges_own_work(),
    function("nonsensitive", &[RAW], StaticType::Any, |args| {
        args.value(0).map(not_sensitive)
    })
    .nullable()
    .charges_own_work(),
    function("sensitive", &[RAW], StaticType::Any, |args| {
        Ok(args.value(0)?.clone().marked(Marks::SENSITIVE))
    })
    .nullable()
    .charges_own_work(),
    function("tobool", VALUE, StaticType::Bool, |args| {
        convert_argument(args, Type::Bool)
    })
    .nullable(),
    function("tolist", VALUE, StaticType::Any, |args| {
        convert_argument(args, Type::list(Type::Dynamic))
    })
    .nullable(),
    function("tomap", VALUE, StaticType::Any, |args| {
        convert_argument(args, Type::map(Type::Dynamic))
    })
    .nullable(),
    function("tonumber", VALUE, StaticType::Number, |args| {
        convert_argument(args, Type::Number)
    })
    .nullable(),
    function("toset", VALUE, StaticType::Any, |args| {
        convert_argument(args, Type::set(Type::Dynamic))
    })
    .nullable(),
    function("tostring", VALUE, StaticType::String, |args| {
        convert_argument(args, Type::String)
    })
    .nullable(),
];

/// Converts the first argument to `ty`, for `tolist` and its relatives. An unknown argument loses
/// what was known about it, even the type of its elements.
fn convert_argument(args: &Arguments<'_>, ty: Type) -> Result<Value> {
    let converted = args.converted(0, &ty)?;
    Ok(if args.value(0)?.is_known() {
        converted
    } else {
        Value::unknown(ty)
    })
}

fn is_sensitive(args: &Arguments<'_>) -> Result<Value> {
    let value = args.value(0)?;
    Ok(if value.is_known() || value.marks().sensitive {
        value.marks().sensitive.into()
    } else {
        Value::unknown(Type::Bool)
    })
}

fn not_sensitive(value: &Value) -> Value {
    value.clone().unmarked().marked(Marks {
        sensitive: false,
        concealed: false,
        ..value.marks()
    })
}

/// Replaces each ephemeral part of a value with null, or with an unknown value if the part is
/// unknown.
fn without_ephemeral(value: &Value) -> Value {
    if !value.marks().ephemeral {
        return value.map_parts(without_ephemeral);
    }
    let replace = if value.is_known() {
        Value::null
    } else {
        Value::unknown
    };
    replace(value.ty().clone()).marked(Marks {
        ephemeral: false,
        ..value.marks()
    })
}

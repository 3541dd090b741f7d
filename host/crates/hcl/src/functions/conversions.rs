//! Functions that change the type or the marks of a value.

use super::arguments::Arguments;
use super::signature::{Extent, Function, Kind, Parameter, RAW, function};
use crate::failure::Result;
use crate::types::Type;
use crate::value::{Marks, Value};

const VALUE: &[Parameter] = &[RAW.unmarked(Extent::Top)];

pub(super) const FUNCTIONS: &[Function] = &[
    function("ephemeralasnull", &[RAW], Kind::Any, |a| {
        a.value(0).map(without_ephemeral)
    })
    .nullable(),
    function("issensitive", &[RAW], Kind::Bool, is_sensitive)
        .nullable()
        .pays_itself(),
    function("nonsensitive", &[RAW], Kind::Any, |a| {
        a.value(0).map(not_sensitive)
    })
    .nullable()
    .pays_itself(),
    function("sensitive", &[RAW], Kind::Any, |a| {
        Ok(a.value(0)?.clone().marked(Marks::SENSITIVE))
    })
    .nullable()
    .pays_itself(),
    function("tobool", VALUE, Kind::Bool, |a| to(a, Type::Bool)).nullable(),
    function("tolist", VALUE, Kind::Any, |a| {
        to(a, Type::list(Type::Dynamic))
    })
    .nullable(),
    function("tomap", VALUE, Kind::Any, |a| {
        to(a, Type::map(Type::Dynamic))
    })
    .nullable(),
    function("tonumber", VALUE, Kind::Number, |a| to(a, Type::Number)).nullable(),
    function("toset", VALUE, Kind::Any, |a| {
        to(a, Type::set(Type::Dynamic))
    })
    .nullable(),
    function("tostring", VALUE, Kind::String, |a| to(a, Type::String)).nullable(),
];

/// An unknown argument loses what was known about it, even the type of its elements.
fn to(a: &Arguments<'_>, ty: Type) -> Result<Value> {
    let converted = a.converted(0, &ty)?;
    Ok(if a.value(0)?.is_known() {
        converted
    } else {
        Value::unknown(ty)
    })
}

fn is_sensitive(a: &Arguments<'_>) -> Result<Value> {
    let value = a.value(0)?;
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

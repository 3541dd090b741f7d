//! Functions on maps and objects.

use std::collections::BTreeMap;

use super::arguments::{Arguments, invalid};
use super::signature::{
    CONTAINER, Extent, Function, Kind, Parameter, RAW, STRING, STRINGS, function, generic,
};
use crate::failure::{Result, fail, quoted};
use crate::host::Revision;
use crate::types::Type;
use crate::value::{Name, Value};

const INDEX: Kind = Kind::Map(&Kind::List(&Kind::String));

pub(super) const FUNCTIONS: &[Function] = &[
    function("keys", &[CONTAINER.known(Extent::Nothing)], Kind::Any, keys).pays_itself(),
    generic("lookup", &[CONTAINER, STRING], lookup_type, lookup)
        .rest(RAW)
        .nullable()
        .pays_itself(),
    generic("merge", &[], merged_type, merge).rest(CONTAINER.nullable()),
    function(
        "transpose",
        &[Parameter::of(INDEX).known(Extent::All)],
        INDEX,
        transpose,
    ),
    generic("values", &[CONTAINER], values_type, |a| {
        Ok(Value::sequence(
            &values_type(a)?,
            a.entries(0)?.values().cloned().collect(),
        ))
    }),
    generic(
        "zipmap",
        &[STRINGS.known(Extent::All), CONTAINER],
        zipped_type,
        zip,
    ),
];

const MAPPING: &str = "a map or an object";

fn keys(a: &Arguments<'_>) -> Result<Value> {
    let keys = match (a.ty(0)?, a.value(0)?.as_mapping()) {
        (Type::Object(types), _) => Value::tuple(types.keys().map(Value::string).collect()),
        (_, Some(entries)) => Value::strings(entries.keys()),
        (Type::Map(_), None) => Value::unknown(Type::list(Type::String)),
        (Type::Dynamic, None) => Value::untyped(),
        _ => return Err(a.expected(0, MAPPING)),
    };
    a.budget().spend(keys.size()).map(|()| keys)
}

fn values_type(a: &Arguments<'_>) -> Result<Type> {
    match a.ty(0)? {
        Type::Map(element) => Ok(Type::List(element.clone())),
        Type::Object(types) => Ok(Type::Tuple(types.values().cloned().collect())),
        _ => Err(a.expected(0, MAPPING)),
    }
}

/// In a map, the default must have the type of the elements even if it is not needed.
fn default(a: &Arguments<'_>) -> Result<Option<Value>> {
    match (a.rest(2), a.ty(0)?) {
        ([], _) => Ok(None),
        ([default], Type::Map(element)) => a
            .budget()
            .scan(default)
            .and_then(|()| a.converted(2, element))
            .map(Some),
        ([default], _) => Ok(Some(default.clone())),
        _ => fail("it takes at most 3 arguments"),
    }
}

fn found_or<T>(found: Option<T>, key: &str) -> Result<T> {
    found.ok_or_else(|| {
        invalid(
            1,
            format!("there is no key {}, and no default", quoted(key)),
        )
    })
}

fn lookup_type(a: &Arguments<'_>) -> Result<Type> {
    let default = default(a)?;
    match (a.ty(0)?, a.value(1)?.as_str()) {
        (Type::Map(element), _) => Ok(Type::clone(element)),
        (Type::Object(types), Some(key)) => found_or(
            types.get(key).or(default.as_ref().map(Value::ty)).cloned(),
            key,
        ),
        (Type::Object(_), None) => Ok(Type::Dynamic),
        _ => Err(a.expected(0, MAPPING)),
    }
}

fn lookup(a: &Arguments<'_>) -> Result<Value> {
    let key = a.text(1)?;
    found_or(a.entries(0)?.get(key).cloned().or(default(a)?), key)
}

/// The type of all arguments, if they are maps of one type.
fn common_map<'a>(a: &'a Arguments<'_>) -> Result<Option<&'a Type>> {
    if let Some(index) = a
        .values
        .iter()
        .position(|value| !value.ty().is_mapping() && *value.ty() != Type::Dynamic)
    {
        return Err(a.expected(index, MAPPING));
    }
    Ok(a.values.first().map(Value::ty).filter(|first| {
        matches!(first, Type::Map(_)) && a.values.iter().all(|value| value.ty() == *first)
    }))
}

fn merged_type(a: &Arguments<'_>) -> Result<Type> {
    if let Some(map) = common_map(a)? {
        return Ok(map.clone());
    }
    let mut attributes = BTreeMap::new();
    for value in a.values.iter().filter(|value| !value.is_null()) {
        match (value.as_mapping(), value.ty()) {
            (Some(entries), _) => attributes.extend(
                entries
                    .iter()
                    .map(|(key, value)| (key.clone(), value.ty().clone())),
            ),
            (None, Type::Object(types)) => attributes.extend(BTreeMap::clone(types)),
            (None, _) => return Ok(Type::Dynamic),
        }
    }
    Ok(Type::object(attributes))
}

fn merge(a: &Arguments<'_>) -> Result<Value> {
    if let Some(ty @ Type::Object(attributes)) = a.values.first().map(Value::ty)
        && !attributes.is_empty()
        && a.values
            .iter()
            .all(|value| value.is_null() && value.ty() == ty)
        && a.evaluator.is_caught.get()
        && !a.evaluator.has(Revision::NullArguments)
    {
        return fail("it cannot merge only null objects; add `{}` to the arguments");
    }
    let entries = a
        .values
        .iter()
        .filter_map(Value::as_mapping)
        .flatten()
        .map(|(key, value)| (key.clone(), value.clone()))
        .collect();
    Ok(match common_map(a)?.and_then(Type::element) {
        Some(element) => Value::map(element.clone(), entries),
        None => Value::object(entries),
    })
}

fn transpose(a: &Arguments<'_>) -> Result<Value> {
    let mut index: BTreeMap<Name, Vec<Value>> = BTreeMap::new();
    for (key, list) in a.value(0)?.items() {
        for element in list
            .as_sequence()
            .ok_or_else(|| invalid(0, "a list is null"))?
        {
            let text = element
                .as_str()
                .ok_or_else(|| invalid(0, "an element of a list is null"))?;
            index.entry(text.into()).or_default().push(key.clone());
        }
    }
    Ok(Value::map(
        Type::list(Type::String),
        index
            .into_iter()
            .map(|(key, keys)| (key, Value::list(Type::String, keys)))
            .collect(),
    ))
}

fn keyed<T: Clone, C: FromIterator<(Name, T)>>(a: &Arguments<'_>, values: &[T]) -> Result<C> {
    let keys = a.texts(0)?;
    if keys.len() != values.len() {
        return fail(format!(
            "there are {} keys, but {} values",
            keys.len(),
            values.len()
        ));
    }
    Ok(keys
        .into_iter()
        .map(Name::from)
        .zip(values.iter().cloned())
        .collect())
}

fn zipped_type(a: &Arguments<'_>) -> Result<Type> {
    match a.ordered_type(1)? {
        Type::Tuple(types) if a.value(0)?.is_wholly_known() => {
            keyed::<_, Vec<_>>(a, types).map(Type::object)
        }
        ty => Ok(ty.element().cloned().map_or(Type::Dynamic, Type::map)),
    }
}

fn zip(a: &Arguments<'_>) -> Result<Value> {
    let entries = keyed(a, a.ordered(1)?)?;
    Ok(match a.ty(1)?.element() {
        Some(element) => Value::map(element.clone(), entries),
        None => Value::object(entries),
    })
}

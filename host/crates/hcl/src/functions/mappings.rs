//! Functions on maps and objects.

use std::collections::BTreeMap;

use super::arguments::{Arguments, invalid};
use super::signature::{
    CONTAINER, Extent, Function, Parameter, RAW, STRING, STRINGS, StaticType, function, generic,
};
use crate::failure::{Result, fail, quoted};
use crate::host::Revision;
use crate::types::Type;
use crate::value::{Name, Value};

const INDEX: StaticType = StaticType::Map(&StaticType::List(&StaticType::String));

pub(super) const FUNCTIONS: &[Function] = &[
    function(
        "keys",
        &[CONTAINER.known(Extent::Nothing)],
        StaticType::Any,
        keys,
    )
    .charges_own_work(),
    generic("lookup", &[CONTAINER, STRING], lookup_type, lookup)
        .rest(RAW)
        .nullable()
        .charges_own_work(),
    generic("merge", &[], merged_type, merge).rest(CONTAINER.nullable()),
    function(
        "transpose",
        &[Parameter::of(INDEX).known(Extent::All)],
        INDEX,
        transpose,
    ),
    generic("values", &[CONTAINER], values_type, |args| {
        Ok(Value::sequence(
            &values_type(args)?,
            args.entries(0)?.values().cloned().collect(),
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

fn keys(args: &Arguments<'_>) -> Result<Value> {
    let keys = match (args.ty(0)?, args.value(0)?.as_mapping()) {
        (Type::Object(types), _) => Value::tuple(types.keys().map(Value::string).collect()),
        (_, Some(entries)) => Value::strings(entries.keys()),
        (Type::Map(_), None) => Value::unknown(Type::list(Type::String)),
        (Type::Dynamic, None) => Value::untyped(),
        _ => return Err(args.expected(0, MAPPING)),
    };
    args.budget().spend(keys.size()).map(|()| keys)
}

fn values_type(args: &Arguments<'_>) -> Result<Type> {
    match args.ty(0)? {
        Type::Map(element) => Ok(Type::List(element.clone())),
        Type::Object(types) => Ok(Type::Tuple(types.values().cloned().collect())),
        _ => Err(args.expected(0, MAPPING)),
    }
}

/// The third argument of `lookup`, if there is one. In a map, the default must have the type of the
/// elements even if it is not needed.
fn lookup_default(args: &Arguments<'_>) -> Result<Option<Value>> {
    match (args.rest(2), args.ty(0)?) {
        ([], _) => Ok(None),
        ([default], Type::Map(element)) => args
            .budget()
            .scan(default)
            .and_then(|()| args.converted(2, element))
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

fn lookup_type(args: &Arguments<'_>) -> Result<Type> {
    let default = lookup_default(args)?;
    match (args.ty(0)?, args.value(1)?.as_str()) {
        (Type::Map(element), _) => Ok(Type::clone(element)),
        (Type::Object(types), Some(key)) => found_or(
            types.get(key).or(default.as_ref().map(Value::ty)).cloned(),
            key,
        ),
        (Type::Object(_), None) => Ok(Type::Dynamic),
        _ => Err(args.expected(0, MAPPING)),
    }
}

fn lookup(args: &Arguments<'_>) -> Result<Value> {
    let key = args.text(1)?;
    found_or(
        args.entries(0)?.get(key).cloned().or(lookup_default(args)?),
        key,
    )
}

/// The type of all arguments, if they are maps of one type.
fn common_map<'a>(args: &'a Arguments<'_>) -> Result<Option<&'a Type>> {
    if let Some(index) = args
        .values
        .iter()
        .position(|value| !value.ty().is_mapping() && *value.ty() != Type::Dynamic)
    {
        return Err(args.expected(index, MAPPING));
    }
    Ok(args.values.first().map(Value::ty).filter(|first| {
        matches!(first, Type::Map(_)) && args.values.iter().all(|value| value.ty() == *first)
    }))
}

/// The type of `merge`'s result when an argument is unknown.
fn merged_type(args: &Arguments<'_>) -> Result<Type> {
    if let Some(map) = common_map(args)? {
        return Ok(map.clone());
    }
    let mut attributes = BTreeMap::new();
    for value in args.values.iter().filter(|value| !value.is_null()) {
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

/// `merge(mappings…)`, in which later entries replace earlier ones. The result is a map if all
/// arguments are maps of one type, and otherwise an object.
///
/// Some releases fail if all arguments are null objects of one type. That failure is imitated only
/// inside `try` or `can`, where objects may have been made from the fallback.
fn merge(args: &Arguments<'_>) -> Result<Value> {
    if let Some(ty @ Type::Object(attributes)) = args.values.first().map(Value::ty)
        && !attributes.is_empty()
        && args
            .values
            .iter()
            .all(|value| value.is_null() && value.ty() == ty)
        && args.evaluator.is_caught.get()
        && !args.evaluator.has(Revision::NullArguments)
    {
        return fail("it cannot merge only null objects; add `{}` to the arguments");
    }
    let entries = args
        .values
        .iter()
        .filter_map(Value::as_mapping)
        .flatten()
        .map(|(key, value)| (key.clone(), value.clone()))
        .collect();
    Ok(match common_map(args)?.and_then(Type::element) {
        Some(element) => Value::map(element.clone(), entries),
        None => Value::object(entries),
    })
}

/// `transpose(map)`: maps each string in the lists to the keys whose lists contain it.
fn transpose(args: &Arguments<'_>) -> Result<Value> {
    let mut index: BTreeMap<Name, Vec<Value>> = BTreeMap::new();
    for (key, list) in args.value(0)?.items() {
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

/// Pairs the strings in the first argument of `zipmap` with `values`, which must be as many.
fn zip_with_keys<T: Clone, C: FromIterator<(Name, T)>>(
    args: &Arguments<'_>,
    values: &[T],
) -> Result<C> {
    let keys = args.texts(0)?;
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

fn zipped_type(args: &Arguments<'_>) -> Result<Type> {
    match args.ordered_type(1)? {
        Type::Tuple(types) if args.value(0)?.is_wholly_known() => {
            zip_with_keys::<_, Vec<_>>(args, types).map(Type::object)
        }
        ty => Ok(ty.element().cloned().map_or(Type::Dynamic, Type::map)),
    }
}

fn zip(args: &Arguments<'_>) -> Result<Value> {
    let entries = zip_with_keys(args, args.ordered(1)?)?;
    Ok(match args.ty(1)?.element() {
        Some(element) => Value::map(element.clone(), entries),
        None => Value::object(entries),
    })
}

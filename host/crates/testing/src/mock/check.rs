//! Checks overrides against the schemas.

use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::contract::shape::{Shape, conforms};
use pravo_model::provider::ProviderFailure;
use pravo_model::schema::{Documented, Kind, ProviderSchema};
use pravo_model::{Path, PathStep, Type, Value};

use super::changes::ALL_OTHERS;
use super::kubernetes;
use super::object::{SchemaMember, member, members};
use super::settings::{MockOverride, Settings, TypeSection, below, fields, invalid, unknown};

/// Checks the overrides by type and the names of functions. The schemas are only loaded if there
/// are any.
pub(super) fn settings<S>(
    settings: &Settings,
    schemas: impl FnOnce() -> S,
) -> Result<(), Diagnostic>
where
    S: Iterator<Item = Result<Arc<ProviderSchema>, ProviderFailure>>,
{
    if settings.types.is_empty() && settings.functions.is_empty() {
        return Ok(());
    }

    let schemas: Vec<_> = schemas()
        .collect::<Result<_, _>>()
        .map_err(|failure| Diagnostic::error("provider.unavailable", failure.message))?;
    for ((section, type_name), given) in &settings.types {
        let mut owners = schemas
            .iter()
            .filter(|schema| section.get(schema, type_name).is_some())
            .peekable();
        if owners.peek().is_none() {
            return Err(unknown(
                &given.place,
                section.noun(),
                type_name,
                schemas.iter().flat_map(|schema| section.names(schema)),
            ));
        }
        // If two providers have a type of this name, the override is checked again for the one that
        // uses it.
        owners
            .map(|schema| fits(given, schema, *section, type_name))
            .reduce(Result::or)
            .transpose()?;
    }

    let functions = || {
        schemas
            .iter()
            .flat_map(|schema| schema.functions.keys().map(String::as_str))
    };
    match settings
        .functions
        .keys()
        .find(|name| !functions().any(|function| function == *name))
    {
        Some(name) => Err(unknown(
            &below(&below(&Path::attribute("mock"), "functions"), name),
            "function",
            name,
            functions(),
        )),
        None => Ok(()),
    }
}

/// Checks an override against the type that it is used for.
pub(super) fn fits(
    given: &MockOverride,
    schema: &ProviderSchema,
    section: TypeSection,
    type_name: &str,
) -> Result<(), Diagnostic> {
    let Some(block) = section.get(schema, type_name).map(|found| &found.block) else {
        return Ok(());
    };
    let shape = Shape::from(block);
    let place = |field: &str| below(&given.place, field);

    let for_resources = [
        ("known", given.known.is_some()),
        ("imported", !given.imported.is_null()),
        ("replaces", !given.replaces.is_empty()),
        ("updates", !given.updates.is_empty()),
    ];
    if section != TypeSection::Resources
        && let Some((field, _)) = for_resources.into_iter().find(|(_, is_set)| *is_set)
    {
        return Err(invalid(
            &place(field),
            format!(
                "this is a setting for resources, not for the {} {type_name}",
                section.noun()
            ),
        ));
    }

    if let Some(call) = given
        .fail
        .keys()
        .find(|call| !section.calls().contains(&call.as_str()))
    {
        let error = invalid(
            &below(&place("fail"), call),
            format!("the {} {type_name} has no such call", section.noun()),
        );
        return Err(error.with_help(format!("use one of: {}", section.calls().join(", "))));
    }

    check_computed_values(shape, &given.values, &place("values"))?;
    if section == TypeSection::Resources && kubernetes::is_object(schema, type_name) {
        kubernetes::check_values(&given.values, &place("values"))?;
    }

    let sets_more_than_id = given
        .values
        .as_map()
        .is_some_and(|values| values.keys().any(|name| name != "id"));
    if type_name == "terraform_data"
        && (sets_more_than_id
            || given.known.is_some()
            || !given.replaces.is_empty()
            || !given.updates.is_empty())
    {
        return Err(invalid(
            &given.place,
            "terraform_data is not mocked, so it takes only an id in `values`, `imported` and \
             `fail`",
        ));
    }

    if !given.imported.is_null() {
        complete(&given.imported, &block.value_type(), &place("imported"))?;
    }

    // `replaces` and `updates` must name real attributes, and must not contradict each other or the
    // schema.
    given
        .replaces
        .iter()
        .try_for_each(|path| check_attribute_path(shape, path, &place("replaces")))?;
    given
        .updates
        .iter()
        .filter(|path| *path != ALL_OTHERS)
        .try_for_each(|path| check_attribute_path(shape, path, &place("updates")))?;
    let docs = schema.docs(Documented::Type(Kind::Resource, type_name));
    let replaces = |path: &&String| {
        given.replaces.contains(path)
            || docs
                .and_then(|docs| docs.get(*path))
                .is_some_and(|docs| docs.forces_replacement)
    };
    match given.updates.iter().find(replaces) {
        Some(path) => Err(invalid(
            &place("updates"),
            format!("{path} forces a replacement, according to the schema or to `replaces`"),
        )),
        None => Ok(()),
    }
}

fn find<'s>(shape: Shape<'s>, name: &str, place: &Path) -> Result<SchemaMember<'s>, Diagnostic> {
    member(shape, name).ok_or_else(|| {
        unknown(
            place,
            "attribute",
            name,
            members(shape).map(|(name, _)| name.as_str()),
        )
    })
}

/// Checks that an override's `values` set only computed attributes, with values of the right types.
/// `place` is the position of `values` in the test, for errors.
fn check_computed_values(shape: Shape<'_>, values: &Value, place: &Path) -> Result<(), Diagnostic> {
    for (name, value, place) in fields(values, place)? {
        let found = find(shape, name, &place)?;
        match (found, found.nested()) {
            (SchemaMember::Attribute(attribute), _) if attribute.computed => {
                drop(complete(value, &attribute.value_type(), &place)?)
            }
            (_, Some((_, inner))) => check_computed_values(inner, value, &place)?,
            (_, None) => {
                return Err(invalid(
                    &place,
                    format!("{name} is not computed, so only the specification can set it"),
                ));
            }
        }
    }
    Ok(())
}

/// Checks that the dotted `path` names an attribute of `shape`. Anything may follow the name of a
/// map, an object or a dynamic attribute.
fn check_attribute_path(shape: Shape<'_>, path: &str, place: &Path) -> Result<(), Diagnostic> {
    let (name, rest) = path
        .split_once('.')
        .map_or((path, None), |(name, rest)| (name, Some(rest)));
    let found = find(shape, name, place)?;
    match (rest, found, found.nested()) {
        (Some(rest), _, Some((_, inner))) => check_attribute_path(inner, rest, place),
        (Some(_), SchemaMember::Attribute(attribute), None)
            if !matches!(
                attribute.value_type(),
                Type::Map(_) | Type::Object(_) | Type::Dynamic
            ) =>
        {
            Err(
                invalid(place, format!("the parts of {name} cannot be named"))
                    .with_help(format!("name {name} as a whole")),
            )
        }
        _ => Ok(()),
    }
}

/// Checks the type of a value, and sets the attributes that its objects leave out to null. Errors
/// never show the value.
pub(super) fn complete(value: &Value, kind: &Type, place: &Path) -> Result<Value, Diagnostic> {
    let element = |(index, (value, kind)): (u64, (&Value, &Type))| {
        complete(value, kind, &place.then(PathStep::Index(index)))
    };

    match (kind, value) {
        (Type::List(inner) | Type::Set(inner), Value::List(elements)) => {
            let elements = (0..)
                .zip(elements.iter().zip(std::iter::repeat(&**inner)))
                .map(element)
                .collect::<Result<_, _>>()?;
            Ok(if matches!(kind, Type::Set(_)) {
                Value::set(elements)
            } else {
                Value::List(elements)
            })
        }
        (Type::Tuple(kinds), Value::List(elements)) if kinds.len() == elements.len() => (0..)
            .zip(elements.iter().zip(kinds))
            .map(element)
            .collect::<Result<_, _>>()
            .map(Value::List),
        (Type::Map(inner), Value::Map(entries)) => entries
            .iter()
            .map(|(key, value)| Ok((key.clone(), complete(value, inner, &below(place, key))?)))
            .collect::<Result<_, _>>()
            .map(Value::Map),
        (Type::Object(kinds), Value::Map(entries)) => {
            match entries.keys().find(|name| !kinds.contains_key(*name)) {
                Some(name) => Err(unknown(
                    &below(place, name),
                    "attribute",
                    name,
                    kinds.keys().map(|name| name.as_str()),
                )),
                None => {
                    let attributes = kinds.iter().map(|(name, kind)| {
                        Ok((
                            name.clone(),
                            complete(value.attribute(name), kind, &below(place, name))?,
                        ))
                    });
                    attributes.collect::<Result<_, _>>().map(Value::Map)
                }
            }
        }
        _ if conforms(value, kind) && value.is_wholly_known() => Ok(value.clone()),
        _ => Err(invalid(place, format!("it must be of type {kind}"))),
    }
}

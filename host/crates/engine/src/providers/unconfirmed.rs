//! Attributes whose values are in doubt after an update that has failed or was killed.
//!
//! A read shows what has become of most attributes, but a provider that cannot read a password
//! back repeats the recorded one. Such an attribute is *unconfirmed* until an update has sent it
//! again. Providers send only what differs from the prior object, so they get a prior object with a
//! *stand-in* for the attribute: any value but the recorded one. A stand-in is never stored.
//!
//! The paths here have only names. One that leads into a list of blocks means the attribute in all
//! of those blocks, whose positions may change.

use std::collections::BTreeSet;

use pravo_model::schema::{Attribute, AttributeKind, Nesting};
use pravo_model::{Path, PathStep, Type, Value};

use super::old_sdk;
use super::subject::Subject;
use crate::secrets::marks;
use crate::shape::{Shape, each, elements, write_only_set};

/// Stands in for a string. It is also valid base64, which some providers decode.
const STAND_IN_TEXT: &str = "notconfirmed";

/// Returns the attributes that an update from `prior` to `planned` changes, and that a read may not
/// show. `marked` has the paths that are sensitive although the schema does not say so.
pub(crate) fn at_risk(
    subject: &Subject,
    prior: &Value,
    planned: &Value,
    config: &Value,
    marked: &[Path],
) -> BTreeSet<Path> {
    // A dry run compares the whole body with the real object.
    if !subject.is_in_service() || subject.behaviour().plans_by_dry_run {
        return BTreeSet::new();
    }

    // A write-only value is sent when its version changes. No schema says which attribute that is,
    // so it may be any of them. The next plan finds out which ones can be read.
    let shape = subject.shape();
    let has_write_only = write_only_set(shape, config).is_some();
    let marked: Vec<Path> = marked.iter().map(without_indexes).collect();
    if !has_write_only && marked.is_empty() && !subject.has_secrets() {
        return BTreeSet::new();
    }

    let mut paths = BTreeSet::new();
    for_each_attribute(shape, &Path::root(), &mut |path, attribute| {
        // A provider would try to remove the stand-ins in a list of members from its service.
        let is_list = matches!(
            attribute.kind,
            AttributeKind::Type(Type::List(_) | Type::Set(_) | Type::Tuple(_))
        );
        let may_be_hidden = subject.is_sensitive(&path)
            || !is_list && (has_write_only || marks::touch(&marked, &path));
        if may_be_hidden
            && differs(shape, prior, planned, &path)
            && !is_left_to_provider(shape, config, &path)
        {
            paths.insert(path);
        }
    });
    paths
}

/// Whether two objects differ at `path`. An unknown value in `planned` counts as a difference.
pub(crate) fn differs(shape: Shape<'_>, prior: &Value, planned: &Value, path: &Path) -> bool {
    !old_sdk::equivalent(
        &values_at(shape, prior, path),
        &values_at(shape, planned, path),
    )
}

/// Whether `config` has nothing to send for `path`, because the provider chooses that value or the
/// type no longer has the attribute.
pub(crate) fn is_left_to_provider(shape: Shape<'_>, config: &Value, path: &Path) -> bool {
    let configured = values_at(shape, config, path);
    let is_unset = configured
        .as_list()
        .into_iter()
        .flatten()
        .all(Value::is_null);
    attribute_at(shape, path.steps()).is_none_or(|attribute| attribute.computed && is_unset)
}

/// Whether the type has a write-only attribute at any depth.
pub(crate) fn has_write_only_attributes(shape: Shape<'_>) -> bool {
    let mut is_found = false;
    for_each_attribute(shape, &Path::root(), &mut |_, attribute| {
        is_found |= attribute.write_only;
    });
    is_found
}

/// The list of the values that `object` has at `path`, with one for each enclosing block.
pub(crate) fn values_at(shape: Shape<'_>, object: &Value, path: &Path) -> Value {
    let mut shape = shape;
    let mut values = vec![object];
    for step in path.steps() {
        let PathStep::Attribute(name) = step else {
            continue;
        };
        values = values.iter().map(|value| value.attribute(name)).collect();
        if let Some((nesting, inner)) = nested(shape, name) {
            values = values
                .iter()
                .flat_map(|value| elements(nesting, value))
                .collect();
            shape = inner;
        }
    }
    Value::List(values.into_iter().cloned().collect())
}

/// Returns `object` with stand-ins at these `paths`.
pub(crate) fn with_stand_ins(shape: Shape<'_>, object: &Value, paths: &[Path]) -> Value {
    replace_all(
        shape,
        object,
        paths,
        &|attribute, value| match (value, &attribute.kind) {
            (Value::Null, AttributeKind::Type(Type::String)) => Value::string(STAND_IN_TEXT),
            (Value::Null, AttributeKind::Type(Type::Number)) => Value::integer(1),
            (Value::Null, AttributeKind::Type(Type::Bool)) => Value::Bool(true),
            _ => other_value(value),
        },
    )
}

/// Returns `object` with null at these `paths`, which is how a plan shows that it does not know
/// their present values.
pub(crate) fn without_values(shape: Shape<'_>, object: &Value, paths: &[Path]) -> Value {
    replace_all(shape, object, paths, &|_, _| Value::Null)
}

/// Puts the `recorded` attributes back wherever the `result` of a failed update may have a stand-in
/// for one of the `paths`.
pub(crate) fn without_stand_ins(result: Value, recorded: &Value, paths: &[Path]) -> Value {
    let Value::Map(mut attributes) = result else {
        return result;
    };
    for path in paths {
        if let Some(PathStep::Attribute(name)) = path.steps().first() {
            attributes.insert(name.clone(), recorded.attribute(name).clone());
        }
    }
    Value::Map(attributes)
}

/// A value of the same type and with the same keys, in which every string, number and boolean
/// differs.
fn other_value(value: &Value) -> Value {
    match value {
        Value::String(text) if text == STAND_IN_TEXT => Value::string(""),
        Value::String(_) => Value::string(STAND_IN_TEXT),
        Value::Number(_) => Value::integer(i64::from(value.is_zero())),
        Value::Bool(truth) => Value::Bool(!truth),
        Value::List(elements) => Value::List(elements.iter().map(other_value).collect()),
        Value::Map(entries) => Value::object(
            entries
                .iter()
                .map(|(key, entry)| (key.clone(), other_value(entry))),
        ),
        Value::Null | Value::Unknown => value.clone(),
    }
}

type Replacement<'r> = &'r dyn Fn(&Attribute, &Value) -> Value;

fn replace_all(shape: Shape<'_>, object: &Value, paths: &[Path], with: Replacement<'_>) -> Value {
    let mut replaced = object.clone();
    for path in paths {
        // Completing the object puts the elements of its sets in order again.
        replaced = shape.complete(&replace(shape, &replaced, path.steps(), with));
    }
    replaced
}

fn replace(shape: Shape<'_>, object: &Value, steps: &[PathStep], with: Replacement<'_>) -> Value {
    let (Some((PathStep::Attribute(name), rest)), Some(attributes)) =
        (steps.split_first(), object.as_map())
    else {
        return object.clone();
    };

    let old = object.attribute(name);
    let new = match (nested(shape, name), shape.attribute(name)) {
        (Some((nesting, inner)), _) => each(nesting, old, |one| replace(inner, one, rest, with)),
        (None, Some(attribute)) => with(attribute, old),
        (None, None) => return object.clone(),
    };
    let mut attributes = attributes.clone();
    attributes.insert(name.clone(), new);
    Value::Map(attributes)
}

/// Calls `visit` for each attribute below `parent` that has no attributes of its own.
fn for_each_attribute(shape: Shape<'_>, parent: &Path, visit: &mut dyn FnMut(Path, &Attribute)) {
    for (name, attribute) in shape.attributes() {
        let path = parent.then(PathStep::Attribute(name.clone()));
        match &attribute.kind {
            AttributeKind::Nested(_, inner) => for_each_attribute(inner.into(), &path, visit),
            AttributeKind::Type(_) => visit(path, attribute),
        }
    }
    for (name, nested) in shape.blocks() {
        let path = parent.then(PathStep::Attribute(name.clone()));
        for_each_attribute((&nested.block).into(), &path, visit);
    }
}

fn attribute_at<'s>(shape: Shape<'s>, steps: &[PathStep]) -> Option<&'s Attribute> {
    match steps {
        [PathStep::Attribute(name)] => shape.attribute(name),
        [PathStep::Attribute(name), rest @ ..] => attribute_at(nested(shape, name)?.1, rest),
        _ => None,
    }
}

/// The nesting and the shape of the block or the nested attribute `name`.
fn nested<'s>(shape: Shape<'s>, name: &str) -> Option<(Nesting, Shape<'s>)> {
    if let Some(nested) = shape.block(name) {
        return Some((nested.nesting, (&nested.block).into()));
    }
    match &shape.attribute(name)?.kind {
        AttributeKind::Nested(nesting, attributes) => Some((*nesting, attributes.into())),
        AttributeKind::Type(_) => None,
    }
}

fn without_indexes(path: &Path) -> Path {
    let names = path
        .steps()
        .iter()
        .filter(|step| matches!(step, PathStep::Attribute(_) | PathStep::Key(_)));
    Path(names.cloned().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{block, optional, schema};

    #[test]
    fn a_stand_in_replaces_one_attribute_in_every_block() {
        let text = || optional(Type::String);
        let user = schema([("name", text()), ("password", text())]);
        let mut broker = schema([("version", optional(Type::Number))]);
        broker
            .blocks
            .insert("user".into(), block(Nesting::Set, user));
        let shape = Shape::from(&broker);
        let object = |version: Value, passwords: [&str; 2]| {
            let users = ["ana", "bo"].into_iter().zip(passwords);
            let users = users.map(|(name, password)| {
                Value::object([("name", name.into()), ("password", password.into())])
            });
            Value::object([("version", version), ("user", Value::set(users.collect()))])
        };

        let recorded = object(Value::Null, ["one", "two"]);
        let paths = [
            Path::attribute("user").then(PathStep::Attribute("password".into())),
            Path::attribute("version"),
        ];
        let replaced = with_stand_ins(shape, &recorded, &paths);
        assert_eq!(replaced, object(Value::integer(1), [STAND_IN_TEXT; 2]));
        assert!(
            paths
                .iter()
                .all(|path| differs(shape, &replaced, &recorded, path))
        );
        assert_eq!(without_stand_ins(replaced, &recorded, &paths), recorded);
    }
}

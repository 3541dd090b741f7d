//! Builds the OpenAPI document around the schemas, and reads the configuration.

use std::sync::Arc;

use super::draft::{Members, member, text};
use super::refusal::{Generated, Refusal};
use super::schemas::{Config, SchemaWriter, check};
use crate::builtin::Failure;
use crate::inspect::{details, expressions, shapes};
use crate::program::Presence;
use crate::session::{Code, FieldClass, Session, Shape};
use crate::{Kinds, Node, Value};

/// Builds the OpenAPI document for the definitions in `schema`. `config` is a `#Config`.
pub(super) fn write(session: &mut Session, config: Node, schema: Node) -> Generated<Value> {
    check(session, config)?;
    if matches!(
        session.shape(config),
        Shape::Constraint { .. } | Shape::Disjunction(_)
    ) && session.default_choice(config).is_none()
    {
        return Err(Failure::incomplete("the configuration is not concrete").into());
    }

    let version = version(session, config)?;
    let has_exclusive_flags = match &*version {
        "3.0.0" => true,
        "3.1.0" => false,
        other => return Err(Failure::eval(format!("unsupported version {other}")).into()),
    };
    let expands = match session.member(config, "expandReferences") {
        Some(field) => matches!(
            shapes::concrete_value(session.evaluator(), field)?,
            Ok(Value::Bool(true))
        ),
        None => false,
    };
    let info = match session.member(config, "info") {
        Some(info) => Some(given_info(session, info)?),
        None => None,
    };

    let named = expressions::named_argument(session.graph(), schema);
    let value = named.unwrap_or(schema);
    check(session, value)?;
    let schemas = SchemaWriter::new(
        session,
        Config {
            has_exclusive_flags,
            expands,
        },
        value,
        named.is_none(),
    )
    .all()?;

    // The configuration's info section takes precedence over that of the schema value.
    let own = own_info(session, value)?;
    let info = match info {
        Some(info @ Value::Struct(_)) => info,
        Some(_) => return Err(Failure::eval("the info section must be a struct").into()),
        None => described(session, value, own)?,
    };

    let components = Value::Struct(vec![member("schemas", schemas)]);
    let members = [
        ("openapi", text(version)),
        ("info", info),
        ("paths", Value::Struct(Vec::new())),
        ("components", components),
    ];
    Ok(Value::Struct(
        members
            .into_iter()
            .map(|(name, value)| member(name, value))
            .collect(),
    ))
}

/// The OpenAPI version that the configuration asks for. An empty string means 3.0.0.
fn version(session: &mut Session, config: Node) -> Generated<Arc<str>> {
    let Some(field) = session.member(config, "version") else {
        let label = session.regular_label("version");
        let may_come =
            session.kinds(config) == Kinds::STRUCT && session.allows_field(config, label);
        let code = if may_come {
            Code::Incomplete
        } else {
            Code::Eval
        };
        return Err(Some((code, "field not found: version".to_owned())).into());
    };
    match shapes::concrete_value(session.evaluator(), field)?.map_err(Refusal::from)? {
        Value::String(version) if version.is_empty() => Ok("3.0.0".into()),
        Value::String(version) => Ok(version),
        _ => Err(Failure::eval("the version must be a string").into()),
    }
}

/// The info section of the configuration. Required fields may be missing.
fn given_info(session: &mut Session, node: Node) -> Generated<Value> {
    match shapes::concrete_value(session.evaluator(), node)? {
        Ok(info) => Ok(info),
        Err(None) => Err(Refusal::Unknown),
        Err(Some((_, message))) => match session.tree(node) {
            Ok(info) if info.is_concrete() => Ok(info),
            _ => Err(Failure::eval(format!("the info section: {message}")).into()),
        },
    }
}

/// The `info` and `$version` fields of the schema value.
#[derive(Default)]
struct OwnInfo {
    section: Option<Node>,
    version: Option<Arc<str>>,
}

/// Reads the regular fields of the schema value. Fails for any but `info`, `$version` and those
/// that an attribute renames to `-`.
fn own_info(session: &mut Session, schema: Node) -> Generated<OwnInfo> {
    let mut own = OwnInfo::default();
    for field in session.arcs(schema) {
        if field.class != FieldClass::Regular || field.presence != Presence::Member {
            continue;
        }
        check(session, field.node)?;
        let renamed = session
            .attributes(field.node)
            .iter()
            .find_map(|attribute| renamed(attribute));
        let name = renamed.unwrap_or_else(|| session.label_name(field.label));
        match name.as_str() {
            "$version" => own.version = nonempty_string(session, Some(field.node)),
            "-" => {}
            "info" if session.kinds(field.node) == Kinds::STRUCT => own.section = Some(field.node),
            "info" => return Err(Failure::eval("info must be a struct").into()),
            _ => return Err(Failure::eval(format!("unsupported top-level field {name:?}")).into()),
        }
    }
    Ok(own)
}

/// The name that an attribute such as `@openapi(info)` gives a field.
fn renamed(attribute: &str) -> Option<String> {
    let body = attribute.strip_prefix("@openapi(")?.strip_suffix(')')?;
    let first = body.split(',').next()?.trim().trim_matches('"');
    (!first.is_empty()).then(|| first.to_owned())
}

/// The value of a node, if the node exists and is a string that is not empty.
pub(super) fn nonempty_string(session: &Session, node: Option<Node>) -> Option<Arc<str>> {
    match session.scalar(node?)? {
        Value::String(text) if !text.is_empty() => Some(text),
        _ => None,
    }
}

/// Builds the info section from the schema value, and fills in a missing title or version.
fn described(session: &mut Session, schema: Node, own: OwnInfo) -> Generated<Value> {
    let mut members: Members = match own.section {
        Some(section) => {
            match shapes::concrete_value(session.evaluator(), section)?.map_err(Refusal::from)? {
                Value::Struct(members) => members,
                _ => Vec::new(),
            }
        }
        None => Vec::new(),
    };
    let within = |name| {
        own.section
            .and_then(|section| session.member(section, name))
    };
    let title =
        nonempty_string(session, within("title")).unwrap_or_else(|| match details::documentation(
            session.graph(),
            schema,
        )
        .first()
        {
            Some(first) => Arc::from(*first),
            None => Arc::from("Generated by cue."),
        });
    let version = nonempty_string(session, within("version"))
        .or(own.version)
        .unwrap_or_else(|| Arc::from("no version"));
    for (name, value) in [("title", title), ("version", version)] {
        match members.iter_mut().find(|(other, _)| &**other == name) {
            Some((_, old)) => *old = text(value),
            None => members.push(member(name, text(value))),
        }
    }
    Ok(Value::Struct(members))
}

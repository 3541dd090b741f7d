//! Asks a provider whether the object that it is about to create exists.
//!
//! Terraform's protocol has no call for that, so this tries the data source of the same name, and
//! an import by name. Neither tells a missing object from a failure, so finding nothing proves
//! nothing.

use pravo_engine::NewObject;
use pravo_model::Value;
use pravo_model::contract::shape::Shape;
use pravo_model::provider::{Provider, Reply};
use pravo_model::schema::{Block, ResourceSchema};

use super::names;

/// Looks for an existing object that has the name of the planned one, and returns its attributes.
/// `placed_by` are the attributes that override the location of the provider.
///
/// `None` does not prove that there is no such object, because a failed lookup looks the same. If a
/// listed key is taken, the planned value stands in for the existing object.
pub(super) async fn find(
    provider: &dyn Provider,
    subject: &NewObject<'_>,
    data_source: Option<&ResourceSchema>,
    placed_by: &[&str],
) -> Option<Value> {
    let NewObject { prior, planned, .. } = *subject;
    if let Some(schema) = data_source
        && has_listed_key(provider, subject, &schema.block, prior, planned).await == Some(true)
    {
        return Some(planned.clone());
    }

    // Find the attribute that names the planned object.
    let own_name = format!("{}_name", names::noun(subject.type_name));
    let mut attributes = names::DISTINGUISHING.to_vec();
    attributes.push(&own_name);
    let (attribute, name) = attributes.into_iter().find_map(|attribute| {
        let name = planned.attribute(attribute).as_str()?;
        (!name.is_empty()).then_some((attribute, name))
    })?;

    // Try the data source first, and then an import with each likely ID.
    if let Some(config) =
        data_source.and_then(|schema| arguments(&schema.block, attribute, placed_by, planned))
        && let Ok(reply) = provider.read_data(subject.type_name, &config).await
        && let Some(found) = successful(reply).filter(|found| adds_to(found, &config))
    {
        return Some(found);
    }

    let mut ids = likely_ids(subject.type_name, name, planned);
    // This is how the AWS provider imports from a region other than its own.
    if let Some(region) = planned.attribute("region").as_str()
        && placed_by.contains(&"region")
    {
        ids = ids
            .into_iter()
            .flat_map(|id| [format!("{id}@{region}"), id])
            .collect();
    }
    for id in ids {
        if let Some(found) = import(provider, subject, &id).await
            && !is_elsewhere(placed_by, &found, planned)
        {
            return Some(found);
        }
    }
    None
}

/// Whether two objects are known to differ in one of these attributes.
pub(super) fn is_elsewhere(placed_by: &[&str], one: &Value, other: &Value) -> bool {
    placed_by.iter().any(|name| {
        let values = [one, other].map(|object| {
            object
                .attribute(name)
                .as_str()
                .filter(|text| !text.is_empty())
        });
        matches!(values, [Some(one), Some(other)] if one != other)
    })
}

/// For a resource that lists keys, as `consul_keys` does, asks the data source whether a key that
/// `planned` adds already has a value. Returns `None` if there is no answer.
async fn has_listed_key(
    provider: &dyn Provider,
    subject: &NewObject<'_>,
    data_source: &Block,
    prior: &Value,
    planned: &Value,
) -> Option<bool> {
    if !data_source.blocks.contains_key("key") {
        return None;
    }
    let paths = planned
        .attribute("key")
        .as_list()?
        .iter()
        .map(|key| key.attribute("path"));
    let own = prior.attribute("key").as_list().unwrap_or_default();
    let keys = paths
        .filter(|path| own.iter().all(|key| key.attribute("path") != *path))
        .map(|path| Value::object([("name", path.clone()), ("path", path.clone())]));
    let tree = ["datacenter", "namespace"]
        .into_iter()
        .filter_map(|name| Some((name, planned.attribute(name).as_str()?.into())));
    let config = Shape::from(data_source).complete(&Value::object(
        tree.chain([("key", Value::set(keys.collect()))]),
    ));

    let found = successful(provider.read_data(subject.type_name, &config).await.ok()?)?;
    Some(
        found
            .attribute("var")
            .as_map()?
            .values()
            .any(|value| !value.is_zero()),
    )
}

/// The import IDs that an object called `name` may have: the name itself, and the usual ways to
/// combine it with the name of its container.
fn likely_ids(type_name: &str, name: &str, planned: &Value) -> Vec<String> {
    let noun = names::noun(type_name);
    let mut ids = vec![name.to_owned()];
    let text = |attribute| {
        planned
            .attribute(attribute)
            .as_str()
            .filter(|text| *text != name)
    };
    ids.extend(text("database").map(|database| format!("{database}.{name}")));
    ids.extend(text("role").map(|role| format!("{role}:{name}")));
    ids.extend(
        ["namespace", "bucket"]
            .into_iter()
            .filter_map(text)
            .map(|container| format!("{container}/{name}")),
    );
    if let Some(mount) = text("backend").or(text("mount")) {
        ids.extend([
            format!("{mount}/{noun}s/{name}"),
            format!("{mount}/{noun}/{name}"),
            format!("auth/{mount}/{noun}/{name}"),
        ]);
    }
    ids
}

/// Imports and reads the object with this ID, without recording it. Returns `None` unless the
/// answer looks like a real object.
async fn import(provider: &dyn Provider, subject: &NewObject<'_>, id: &str) -> Option<Value> {
    let imported = successful(provider.import(subject.type_name, id).await.ok()?)
        .filter(|imported| !imported.value.is_null())?;
    let mut replies = provider
        .read(subject.type_name, std::slice::from_ref(&imported))
        .await
        .ok()?;
    let found = successful(replies.pop()?)?.value;
    // Some providers answer with an empty object if there is none.
    let mut required = subject
        .schema
        .block
        .attributes
        .iter()
        .filter(|(_, attribute)| {
            attribute.required && !attribute.sensitive && !attribute.write_only
        });
    (adds_to(&found, &imported.value) && required.all(|(name, _)| !found.attribute(name).is_zero()))
        .then_some(found)
}

fn successful<T>(reply: Reply<T>) -> Option<T> {
    if reply.diagnostics.iter().any(|diagnostic| diagnostic.error) {
        None
    } else {
        reply.value
    }
}

/// The configuration of a data source that looks for the planned object by the attribute
/// `named_by`.
///
/// Returns `None` if the data source requires an argument for which the planned object has no
/// string, or does not take `named_by`.
fn arguments(block: &Block, named_by: &str, placed_by: &[&str], planned: &Value) -> Option<Value> {
    let mut arguments = Vec::new();
    for (name, attribute) in &block.attributes {
        let value = planned.attribute(name);
        let selects = names::may_hold_name(name) || placed_by.contains(&name.as_str());
        let is_wanted = attribute.required || attribute.optional && selects;
        if is_wanted && value.as_str().is_some() {
            arguments.push((name.as_str(), value.clone()));
        } else if attribute.required {
            return None;
        }
    }
    let has_name = arguments.iter().any(|(name, _)| *name == named_by);
    has_name.then(|| Shape::from(block).complete(&Value::object(arguments)))
}

/// Whether an answer has more than the names that a provider can derive from the question.
fn adds_to(answer: &Value, question: &Value) -> bool {
    answer.as_map().into_iter().flatten().any(|(name, value)| {
        !names::may_hold_name(name) && !value.is_zero() && value != question.attribute(name)
    })
}

//! What the Kubernetes provider adds to a plain one: identities, containers, stages and dry runs.

use pravo_model::contract::testing::{computed, required};
use pravo_model::provider::{PlanRequest, PlannedObject, ProviderDiagnostic, Reply};
use pravo_model::schema::{ResourceFeatures, ResourceSchema};
use pravo_model::{Path, Type as ValueType, Value};

use crate::cloud::types::Type;
use crate::cloud::{Cloud, Locator, with};

const NAMESPACE: &str = "Namespace";

pub fn kind(has_parent: bool) -> &'static str {
    if has_parent { "ConfigMap" } else { NAMESPACE }
}

pub fn declare(schema: &mut ResourceSchema) {
    let attributes = &mut schema.block.attributes;
    attributes.insert("kind".into(), required(ValueType::String));
    for (name, value_type) in [
        ("revision", ValueType::Number),
        ("preexisting", ValueType::Bool),
        ("prerequisite", ValueType::String),
        ("contains", ValueType::String),
    ] {
        attributes.insert(name.into(), computed(value_type));
        schema.volatile.push(name.into());
    }
    schema.identity = vec!["id".to_owned()];
    schema.contains = Some("contains".into());
    schema.prerequisite = Some("prerequisite".into());
    schema.repeatable = true;
    schema.exclusive = true;
    schema.findable = true;
}

pub fn features() -> ResourceFeatures {
    let stages = |patterns: [&str; 2]| patterns.map(|pattern| vec![pattern.to_owned()]).into();
    let mut features = ResourceFeatures::default();
    features.identifies_objects = true;
    features.named_by = ["kind", "name"].map(str::to_owned).into();
    features.preexisting = Some("preexisting".into());
    features.marks_imports = true;
    features.skips_upgrade = true;
    features.order_by = vec!["kind".to_owned()];
    features.apply_order = stages([NAMESPACE, "*"]);
    features.delete_order = stages(["*", NAMESPACE]);
    features
}

/// The id of the object that a value describes, if that is known.
pub fn id(value: &Value) -> Option<String> {
    let parent = value.attribute("parent");
    Type::Manifest
        .id(parent.as_str(), value.attribute("name").as_str()?)
        .filter(|_| !parent.is_unknown())
}

/// Adds what only the provider knows to an object. `known` is its record or its plan.
pub fn annotate(object: &Value, known: &Value) -> Value {
    let contains = match (object.attribute("parent"), id(object)) {
        (Value::Null, Some(namespace)) => format!("{namespace}/*").into(),
        _ => Value::Null,
    };
    let object = with(object, "contains", contains);
    let object = with(&object, "prerequisite", Value::Null);
    with(
        &object,
        "preexisting",
        known.attribute("preexisting").clone(),
    )
}

/// Completes a plan with what the server says about it.
pub fn dry_run(
    cloud: &Cloud,
    place: &str,
    request: &PlanRequest,
    mut plan: PlannedObject,
) -> Reply<PlannedObject> {
    // The private bytes are the id, which tells the create of a replacement what it replaces.
    plan.private.clone_from(&request.private);
    if !request.prior.is_null() {
        return Reply::of(plan);
    }
    let find = |id: &str| {
        cloud.objects.get(&Locator {
            place: place.to_owned(),
            id: id.to_owned(),
        })
    };
    let id = id(&request.config);
    let existing = id
        .as_deref()
        .filter(|id| id.as_bytes() != request.private)
        .and_then(find);
    let missing_namespace = request
        .config
        .attribute("parent")
        .as_str()
        .filter(|namespace| find(namespace).is_none());
    let would_succeed =
        request.config.is_wholly_known() && existing.is_none() && missing_namespace.is_none();

    plan.planned = annotate(&plan.planned, &Value::Null);
    for (name, value) in [
        ("id", id.map_or(Value::Unknown, Value::from)),
        (
            "prerequisite",
            missing_namespace.map_or(Value::Null, Value::from),
        ),
        ("preexisting", Value::Bool(existing.is_some())),
        (
            "revision",
            if would_succeed {
                Value::integer(0)
            } else {
                Value::Unknown
            },
        ),
    ] {
        plan.planned = with(&plan.planned, name, value);
    }
    let warning = existing.map(|existing| ProviderDiagnostic {
        error: false,
        summary: "the object already exists".to_owned(),
        detail: String::new(),
        path: Path::attribute(if existing.is_labelled {
            "preexisting"
        } else {
            "id"
        }),
    });
    Reply {
        value: Some(plan),
        diagnostics: Vec::from_iter(warning),
    }
}

//! `terraform_data`, a resource that exists only in the state.

use pravo_model::provider::{PlanRequest, PlannedObject, StoredObject};
use pravo_model::schema::{Block, ResourceSchema};
use pravo_model::{Path, Type, Value, json};

use super::{computed, optional};

const TRIGGERS: &str = "triggers_replace";

pub(super) fn schema() -> ResourceSchema {
    let attributes = [
        (
            "id",
            computed(
                Type::String,
                "A random string, which is new after each replacement.",
            ),
        ),
        ("input", optional(Type::Dynamic, "A value to store.")),
        (
            "output",
            computed(
                Type::Dynamic,
                "The value of `input`, once it has been applied.",
            ),
        ),
        (
            TRIGGERS,
            optional(Type::Dynamic, "A value whose change replaces the resource."),
        ),
    ];
    let attributes = attributes
        .into_iter()
        .map(|(name, attribute)| (name.into(), attribute))
        .collect();
    ResourceSchema {
        block: Block {
            attributes,
            ..Block::default()
        },
        repeatable: true,
        ..ResourceSchema::default()
    }
}

fn object(id: Value, input: &Value, output: Value, triggers: &Value) -> Value {
    Value::object([
        ("id", id),
        ("input", input.clone()),
        ("output", output),
        (TRIGGERS, triggers.clone()),
    ])
}

/// Decodes a stored `terraform_data`. Attributes that are null are ignored, since a later version
/// of Terraform may have more attributes.
pub(super) fn decode(stored: &StoredObject) -> Result<Value, String> {
    let mut attributes =
        json::parse(&stored.json).map_err(|error| format!("the record is not JSON: {error}"))?;
    if let Some(attributes) = attributes.as_object_mut() {
        attributes.retain(|_, value| !value.is_null());
    }
    json::decode(&attributes, &schema().block.value_type())
        .map_err(|error| format!("the record is not a terraform_data: {error}"))
}

/// Plans a `terraform_data`. A new `triggers_replace` replaces it, and a new `input` updates it in
/// place.
pub(super) fn plan(PlanRequest { prior, config, .. }: &PlanRequest) -> PlannedObject {
    let input = config.attribute("input");
    let triggers = config.attribute(TRIGGERS);
    let is_replaced = !prior.is_null() && prior.attribute(TRIGGERS) != triggers;
    let planned = if config.is_null() {
        Value::Null
    } else if prior.is_null() || is_replaced {
        let output = if input.is_null() {
            Value::Null
        } else {
            Value::Unknown
        };
        object(Value::Unknown, input, output, triggers)
    } else if prior.attribute("input") != input {
        object(
            prior.attribute("id").clone(),
            input,
            Value::Unknown,
            triggers,
        )
    } else {
        prior.clone()
    };
    let requires_replace = if is_replaced {
        vec![Path::attribute(TRIGGERS)]
    } else {
        Vec::new()
    };
    PlannedObject {
        planned,
        requires_replace,
        private: Vec::new(),
    }
}

/// Fills in the unknown parts of a planned object: a new `id` if it needs one, and the `output`.
pub(super) fn apply(planned: &Value) -> Result<Value, String> {
    if planned.is_null() {
        return Ok(Value::Null);
    }
    let id = match planned.attribute("id") {
        Value::Unknown => random_id()?.into(),
        id => id.clone(),
    };
    let input = planned.attribute("input");
    Ok(object(
        id,
        input,
        input.clone(),
        planned.attribute(TRIGGERS),
    ))
}

/// 128 random bits, grouped like a UUID.
fn random_id() -> Result<String, String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| format!("cannot generate an id: {error}"))?;
    let mut id = format!("{:032x}", u128::from_be_bytes(bytes));
    for position in [20, 16, 12, 8] {
        id.insert(position, '-');
    }
    Ok(id)
}

pub(super) fn import(id: &str) -> Value {
    object(id.into(), &Value::Null, Value::Null, &Value::Null)
}

/// Converts a `null_resource`, whose `triggers` become `triggers_replace`.
pub(super) fn convert(stored: &StoredObject) -> Result<Value, String> {
    if stored.type_name != "null_resource" {
        return Err(format!(
            "only a null_resource can become a terraform_data, not a {}",
            stored.type_name
        ));
    }
    let kind = Type::Object(
        [
            ("id".into(), Type::String),
            ("triggers".into(), Type::Map(Type::String.into())),
        ]
        .into(),
    );
    let old = json::decode_bytes(&stored.json, &kind)
        .map_err(|error| format!("the record is not a null_resource: {error}"))?;
    Ok(object(
        old.attribute("id").clone(),
        &Value::Null,
        Value::Null,
        old.attribute("triggers"),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The planned id and output, and whether it is a replacement.
    fn planned(prior: &Value, input: Value, triggers: Value) -> (Value, Value, bool) {
        let config = object(Value::Null, &input, Value::Null, &triggers);
        let plan = plan(&PlanRequest {
            prior: prior.clone(),
            proposed: config.clone(),
            config,
            private: Vec::new(),
        });
        (
            plan.planned.attribute("id").clone(),
            plan.planned.attribute("output").clone(),
            !plan.requires_replace.is_empty(),
        )
    }

    #[test]
    fn the_output_is_unknown_until_its_input_is_applied() {
        use Value::{Null, Unknown};
        let prior = object("id".into(), &"a".into(), "a".into(), &"t".into());
        assert_eq!(planned(&Null, Null, Null), (Unknown, Null, false));
        assert_eq!(
            planned(&Null, "a".into(), "t".into()),
            (Unknown, Unknown, false)
        );
        assert_eq!(
            planned(&prior, "a".into(), "t".into()),
            ("id".into(), "a".into(), false)
        );
        for input in ["b".into(), Null, Unknown] {
            assert_eq!(
                planned(&prior, input, "t".into()),
                ("id".into(), Unknown, false)
            );
        }
        for triggers in ["u".into(), Null, Unknown] {
            assert_eq!(
                planned(&prior, "a".into(), triggers),
                (Unknown, Unknown, true)
            );
        }
    }

    #[test]
    fn the_records_of_terraform_are_read_with_their_types() {
        let stored = |type_name: &str, json: &str| StoredObject {
            type_name: type_name.to_owned(),
            version: 0,
            json: json.into(),
        };
        let set = stored(
            "terraform_data",
            r#"{"id":"i","input":{"value":["b","a"],"type":["set","string"]},"triggers_replace":null,"new":null}"#,
        );
        assert!(decode(&stored("terraform_data", r#"{"id":"i","new":1}"#)).is_err());
        assert_eq!(
            *decode(&set).unwrap().attribute("input"),
            Value::List(vec!["a".into(), "b".into()])
        );
        let converted = convert(&stored(
            "null_resource",
            r#"{"id":"7","triggers":{"a":"b"}}"#,
        ))
        .unwrap();
        assert_eq!(
            converted,
            object(
                "7".into(),
                &Value::Null,
                Value::Null,
                &Value::object([("a", "b".into())])
            )
        );
        assert!(convert(&stored("random_id", r#"{"id":"7"}"#)).is_err());
    }
}

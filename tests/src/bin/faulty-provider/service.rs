//! The responses for `faulty_object`. It also has the kinds of blocks that neither of Terraform's
//! SDKs can declare: group and map.

use std::sync::atomic::{AtomicBool, Ordering};

use pravo_legacy::proto::*;
use pravo_model::codec::Limits;
use pravo_model::{Type, Value, json, msgpack};
use prost::Message;

use crate::start_fault;

static HAS_TOLD_SCHEMA: AtomicBool = AtomicBool::new(false);

/// The response frame for a request, or `None` for an unknown method.
pub fn answer(method: &str, request: &[u8]) -> Option<Vec<u8>> {
    Some(match method {
        "GetProviderSchema" => schema(),
        "ValidateProviderConfig" => {
            let is_optional = start_fault() == "optional-schema";
            assert_ne!(
                HAS_TOLD_SCHEMA.load(Ordering::Relaxed),
                is_optional,
                "a process is asked for its schema unless that is optional"
            );
            frame(&())
        }
        "ConfigureProvider" | "ValidateResourceConfig" => frame(&()),
        "UpgradeResourceState" => {
            let stored = json::decode_bytes(
                &UpgradeRequest::decode(request).ok()?.raw?.json,
                &object_type(),
            )
            .ok()?;
            frame(&ValueResponse {
                value: encode(&stored),
                ..Default::default()
            })
        }
        "ReadResource" => {
            let new_state = object("read", ReadRequest::decode(request).ok()?.current_state?);
            new_state.map_or_else(
                |broken| broken,
                |new_state| {
                    frame(&ReadResponse {
                        new_state,
                        ..Default::default()
                    })
                },
            )
        }
        "PlanResourceChange" => {
            let planned_state = object(
                "plan",
                PlanRequest::decode(request).ok()?.proposed_new_state?,
            );
            planned_state.map_or_else(
                |broken| broken,
                |planned_state| {
                    frame(&PlanResponse {
                        planned_state,
                        ..Default::default()
                    })
                },
            )
        }
        "ApplyResourceChange" => {
            let new_state = object("apply", ApplyRequest::decode(request).ok()?.planned_state?);
            new_state.map_or_else(
                |broken| broken,
                |new_state| {
                    frame(&ApplyResponse {
                        new_state,
                        ..Default::default()
                    })
                },
            )
        }
        "Shutdown" if start_fault() != "immortal" => std::process::exit(0),
        _ => return None,
    })
}

fn crash() -> ! {
    eprintln!("panic: crashed on request");
    std::process::exit(2)
}

fn frame(message: &impl Message) -> Vec<u8> {
    let length = u32::try_from(message.encoded_len()).expect("a message is small");
    [&[0][..], &length.to_be_bytes(), &message.encode_to_vec()].concat()
}

fn schema() -> Vec<u8> {
    HAS_TOLD_SCHEMA.store(true, Ordering::Relaxed);
    let fault = start_fault();
    if fault == "crash" {
        crash();
    }
    let kind = if fault == "invalid-schema" {
        r#""text""#
    } else {
        r#""string""#
    };
    let text = |name: &str| Attribute {
        name: name.into(),
        r#type: kind.into(),
        optional: true,
        computed: name == "id",
        ..Default::default()
    };
    let block = |names: &[&str]| Block {
        attributes: names
            .iter()
            .map(|name| text(name).encode_to_vec())
            .collect(),
        ..Default::default()
    };
    let nested = |name: &str, nesting: Nesting| NestedBlock {
        type_name: name.into(),
        block: Some(block(&["text"])),
        nesting: nesting.into(),
        ..Default::default()
    };
    let object = Block {
        block_types: vec![nested("group", Nesting::Group), nested("map", Nesting::Map)],
        ..block(&["fault", "id"])
    };
    frame(&SchemaResponse {
        resources: [(
            "faulty_object".to_owned(),
            Schema {
                version: 0,
                block: Some(object),
            },
        )]
        .into(),
        server_capabilities: Some(ServerCapabilities {
            get_provider_schema_optional: fault == "optional-schema",
            ..Default::default()
        }),
        ..Default::default()
    })
}

fn object_type() -> Type {
    let nested = Type::Object([("text".into(), Type::String)].into());
    let attributes = [
        ("fault", Type::String),
        ("id", Type::String),
        ("group", nested.clone()),
        ("map", Type::Map(Box::new(nested))),
    ];
    Type::Object(attributes.map(|(name, kind)| (name.into(), kind)).into())
}

fn encode(object: &Value) -> Option<DynamicValue> {
    Some(DynamicValue {
        msgpack: msgpack::encode(object, &object_type()).ok()?,
        json: Vec::new(),
    })
}

/// The object to respond with, or a broken frame. A fault is written `STEP KIND`, such as
/// `apply crash`.
fn object(step: &str, given: DynamicValue) -> Result<Option<DynamicValue>, Vec<u8>> {
    let decoded = msgpack::decode(&given.msgpack, &object_type(), Limits::default())
        .expect("pravo sends a valid object");
    let Value::Map(mut entries) = decoded.clone() else {
        return Ok(Some(given));
    };
    entries.insert(
        "id".into(),
        if step == "plan" && decoded.attribute("id").is_null() {
            Value::Unknown
        } else {
            "made".into()
        },
    );
    match decoded
        .attribute("fault")
        .as_str()
        .and_then(|fault| fault.strip_prefix(step))
        .unwrap_or_default()
        .trim()
    {
        "crash" => crash(),
        "huge" => return Err(vec![0, 0x7f, 0xff, 0xff, 0xff]),
        "cut" => return Err(vec![0, 0, 0, 0, 9, 1]),
        "protobuf" => return Err(vec![0, 0, 0, 0, 2, 0xff, 0xff]),
        "msgpack" => {
            return Ok(Some(DynamicValue {
                msgpack: vec![0xdf, 0xff, 0xff, 0xff, 0xff],
                json: Vec::new(),
            }));
        }
        "json" => {
            return Ok(json::encode_bytes(&Value::Map(entries), &object_type())
                .ok()
                .map(|json| DynamicValue {
                    msgpack: Vec::new(),
                    json,
                }));
        }
        "nothing" => return Ok(None),
        "contradiction" => entries.insert("fault".into(), "another".into()),
        "unknown" => entries.insert("id".into(), Value::Unknown),
        _ => None,
    };
    Ok(encode(&Value::Map(entries)))
}

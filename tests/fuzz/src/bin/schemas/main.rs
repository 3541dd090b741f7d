//! Schemas and manifests. The first byte of an input selects its format.
#![no_main]

#[expect(dead_code, reason = "the target calls only part of this file")]
#[path = "../../../../../host/crates/wasm/src/defaults.rs"]
mod defaults;
#[expect(unused_imports, reason = "it exports a macro to the rest of its crate")]
#[path = "../../../../../host/crates/registry/src/identifiers.rs"]
mod identifiers;
#[path = "../../../../../host/crates/legacy/src/schema.rs"]
mod legacy_schema;
#[allow(dead_code)]
#[path = "../../../../../host/crates/registry/src/oci/manifest.rs"]
mod oci_manifest;
#[allow(dead_code)]
#[path = "../../../../../host/crates/registry/src/manifest.rs"]
mod registry_manifest;
mod stand_ins;
#[allow(dead_code)]
#[path = "../../../../../host/crates/wasm/src/manifest.rs"]
mod wasm_manifest;
#[allow(dead_code)]
#[path = "../../../../../host/crates/wasm/src/schema.rs"]
mod wasm_schema;

use std::collections::BTreeSet;

use libfuzzer_sys::{Corpus, fuzz_target};
use pravo_model::capability::{InstanceAllow, Needs};
use pravo_model::schema::{ProviderSchema, with_blocks};
use pravo_model::{Entries, Value, limits, msgpack};
use prost::Message;

use identifiers::ContentHash;
use stand_ins::*;

fuzz_target!(|input: &[u8]| -> Corpus { pravo_fuzz::run(input, 32, check) });

fn check(input: &[u8]) {
    match input {
        [b's', bytes @ ..] => {
            if let Ok(typed) = wasm_schema::TypedSchema::decode(bytes) {
                check_schema(&typed.schema);
            }
        }
        [b'5', bytes @ ..] => check_protobuf(rpc::Protocol::V5, bytes),
        [b'6', bytes @ ..] => check_protobuf(rpc::Protocol::V6, bytes),
        [b'{', ..] => check_json(input),
        _ => check_component(input),
    }
}

fn check_protobuf(protocol: rpc::Protocol, mut bytes: &[u8]) {
    let Ok(response) = proto::SchemaResponse::decode_length_delimited(&mut bytes) else {
        return;
    };
    let identities = proto::IdentitySchemasResponse::decode(bytes).unwrap_or_default();
    let Ok(schema) = legacy_schema::convert(protocol, response, identities.schemas) else {
        return;
    };
    for function in schema.functions.values() {
        let names: BTreeSet<_> = function.parameters.iter().map(|it| &it.name).collect();
        assert_eq!(names.len(), function.parameters.len(), "{function:?}");
    }
    check_schema(&schema);
}

/// A schema can be cached, and an empty configuration fits each of its types.
fn check_schema(schema: &ProviderSchema) {
    let cached = rmp_serde::to_vec_named(schema).unwrap();
    assert_eq!(
        &rmp_serde::from_slice::<ProviderSchema>(&cached).unwrap(),
        schema
    );
    for resource in schema
        .resources
        .values()
        .chain(schema.data_sources.values())
    {
        let object = with_blocks(&Value::Map(Entries::new()), &resource.block);
        msgpack::encode(&object, &resource.block.value_type()).unwrap();
        resource.sensitive_by_rule(&object);
    }
}

fn check_json(json: &[u8]) {
    let section = [b"\x0epravo:manifest", json].concat();
    let mut component = b"\0asm\x0d\0\x01\0\0".to_vec();
    prost::encode_length_delimiter(section.len(), &mut component).unwrap();
    check_component(&[component, section].concat());
    if let Ok(needs) = serde_json::from_slice(json) {
        check_needs(&needs);
    }
    if let Ok(allow) = InstanceAllow::parse(&String::from_utf8_lossy(json)) {
        assert_eq!(InstanceAllow::parse(&allow.canonical()).unwrap(), allow);
    }
    if let Ok(manifest) = serde_json::from_slice::<oci_manifest::Manifest>(json) {
        serde_json::from_slice::<oci_manifest::Manifest>(&serde_json::to_vec(&manifest).unwrap())
            .unwrap();
    }
}

/// The needs that are approved are the ones that the sandbox sees.
fn check_component(bytes: &[u8]) {
    let approved = registry_manifest::Manifest::read_within(bytes, bytes.len());
    let loaded = wasm_manifest::inspect(bytes, &limits::Limits::default());
    if let (Ok(approved), Ok(loaded)) = (approved, loaded) {
        assert_eq!(approved.needs, loaded.manifest.needs);
        check_needs(&approved.needs);
    }
}

/// Needs can be stored, approving them is enough, and showing them cannot control the terminal.
fn check_needs(needs: &Needs) {
    let stored = serde_json::to_string(needs).unwrap();
    assert_eq!(
        &serde_json::from_str::<Needs>(&stored).expect(&stored),
        needs
    );
    assert!(needs.beyond(needs).is_empty(), "{stored}");
    for capability in needs.iter() {
        let shown = capability.to_string();
        assert!(!shown.contains(char::is_control), "{shown:?}");
    }
    let _ = needs.pins_for(&Value::Null, &|_| None);
}

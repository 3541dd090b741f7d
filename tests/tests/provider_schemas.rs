//! The bundled providers have the same schemas as Terraform's, which are in
//! `tests/conformance/schemas`.

use std::collections::BTreeSet;

use pravo_model::json::encode_type;
use pravo_model::schema::{Block, ProviderSchema};
use pravo_tests::support::sandbox::{Sandbox, repository};
use serde_json::Value as Json;

/// One line for each type, block, attribute and function.
type Facts = BTreeSet<String>;

const KINDS: [&str; 3] = [
    "resource_schemas",
    "data_source_schemas",
    "ephemeral_resource_schemas",
];
const FLAGS: [&str; 6] = [
    "required",
    "optional",
    "computed",
    "sensitive",
    "write_only",
    "deprecated",
];

fn attribute_fact(path: &str, name: &str, kind: &Json, flags: [bool; 6]) -> String {
    let set: Vec<_> = FLAGS
        .iter()
        .zip(flags)
        .filter_map(|(flag, is_set)| is_set.then_some(flag))
        .collect();
    format!("{path}.{name}: {kind} {set:?}")
}

fn entries(json: &Json) -> impl Iterator<Item = (&String, &Json)> {
    json.as_object().into_iter().flatten()
}

fn real_block(path: &str, block: &Json, facts: &mut Facts) {
    facts.insert(format!(
        "{path} deprecated: {}",
        block["deprecated"] == true
    ));
    for (name, attribute) in entries(&block["attributes"]) {
        facts.insert(attribute_fact(
            path,
            name,
            &attribute["type"],
            FLAGS.map(|flag| attribute[flag] == true),
        ));
    }
    for (name, nested) in entries(&block["block_types"]) {
        real_block(
            &format!(
                "{path}.{name}({})",
                nested["nesting_mode"].as_str().unwrap()
            ),
            &nested["block"],
            facts,
        );
    }
}

fn own_block(path: &str, block: &Block, facts: &mut Facts) {
    facts.insert(format!("{path} deprecated: {}", block.deprecated.is_some()));
    for (name, one) in &block.attributes {
        let flags = [
            one.required,
            one.optional,
            one.computed,
            one.sensitive,
            one.write_only,
            one.deprecated.is_some(),
        ];
        facts.insert(attribute_fact(
            path,
            name,
            &encode_type(&one.value_type()),
            flags,
        ));
    }
    for (name, nested) in &block.blocks {
        own_block(
            &format!("{path}.{name}({:?})", nested.nesting).to_lowercase(),
            &nested.block,
            facts,
        );
    }
}

fn real(schema: &Json) -> Facts {
    let mut facts = Facts::new();
    real_block("provider", &schema["provider"]["block"], &mut facts);
    for kind in KINDS {
        // A sandboxed provider cannot run commands.
        for (name, one) in entries(&schema[kind]).filter(|(name, _)| *name != "local_command") {
            real_block(
                &format!("{kind} {name} v{}", one["version"]),
                &one["block"],
                &mut facts,
            );
        }
    }
    for (name, function) in entries(&schema["functions"]) {
        let parameters = function["parameters"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| format!("{} {}", one["name"], one["type"]));
        facts.insert(format!(
            "{name}({}) {}",
            parameters.collect::<String>(),
            function["return_type"]
        ));
    }
    facts
}

fn own(provider: &str) -> Facts {
    let package = format!("pravo.dev/providers/hashicorp/{provider}");
    let sandbox = Sandbox::initialised(&format!(
        "package site\nimport p \"{package}\"\n$p: p.#Provider\n"
    ));
    let mut inspected: Json = sandbox
        .pravo(&format!("provider inspect --json {package}"))
        .exits(0)
        .stdout
        .parse()
        .unwrap();
    let schema: ProviderSchema = serde_json::from_value(inspected["schema"].take()).unwrap();
    let mut facts = Facts::new();
    own_block("provider", &schema.provider, &mut facts);
    for (kind, types) in
        KINDS
            .iter()
            .zip([&schema.resources, &schema.data_sources, &schema.ephemerals])
    {
        for (name, one) in types {
            own_block(
                &format!("{kind} {name} v{}", one.version),
                &one.block,
                &mut facts,
            );
        }
    }
    for (name, function) in &schema.functions {
        let parameters = function
            .parameters
            .iter()
            .map(|one| format!("{:?} {}", one.name, encode_type(&one.kind)));
        facts.insert(format!(
            "{name}({}) {}",
            parameters.collect::<String>(),
            encode_type(&function.result)
        ));
    }
    facts
}

#[test]
fn names_types_flags_and_versions_are_those_of_the_real_providers() {
    let directory = repository().join("tests/conformance/schemas");
    let mut differences = Vec::new();
    for provider in ["http", "local", "null", "random", "time", "tls"] {
        let file: Json = std::fs::read_to_string(directory.join(format!("{provider}.schema.json")))
            .unwrap()
            .parse()
            .unwrap();
        let (real, own) = (
            real(entries(&file["provider_schemas"]).next().unwrap().1),
            own(provider),
        );
        differences.extend(real.difference(&own).map(|fact| format!("missing: {fact}")));
        differences.extend(own.difference(&real).map(|fact| format!("extra: {fact}")));
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

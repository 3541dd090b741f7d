//! The grants that the providers needed during a plan, as `$allow` fields.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use pravo_engine::InstanceTraffic;
use pravo_model::Address;
use pravo_model::provider::Traffic;
use serde_json::{Value as Json, json};

use super::document::head;
use super::text::{label, quote};

pub(crate) fn to_json(instances: &BTreeMap<Address, InstanceTraffic>) -> Json {
    let instance = |(address, instance): (&Address, &InstanceTraffic)| {
        let traffic = instance.traffic.as_ref();
        json!({
            "address": address.as_str(),
            "provider": instance.package,
            "requests": traffic.map(|traffic| traffic.requests),
            "allow": traffic.map(|traffic| json!({"net": traffic.net, "reads": traffic.reads})),
            "actions": traffic.map(|traffic| &traffic.actions),
        })
    };
    let mut document = head("grants");
    document.insert("instances".into(), instances.iter().map(instance).collect());
    document.into()
}

pub(crate) fn to_text(instances: &BTreeMap<Address, InstanceTraffic>) -> String {
    if instances.is_empty() {
        return "// The plan started no provider.\n".to_owned();
    }
    let section = |(address, instance): (&Address, &InstanceTraffic)| match &instance.traffic {
        None => {
            format!("// {address}: pravo cannot see its requests without $allow: gateway: true.\n")
        }
        Some(traffic) if traffic.requests == 0 => format!("// {address} sent no requests.\n"),
        Some(traffic) => allow(address, traffic),
    };
    instances.iter().map(section).collect::<Vec<_>>().join("\n")
}

fn allow(address: &Address, traffic: &Traffic) -> String {
    let mut text = format!(
        "// {address} sent {} request{}.\n",
        traffic.requests,
        if traffic.requests == 1 { "" } else { "s" }
    );
    for action in &traffic.actions {
        let _ = writeln!(text, "//   {}", action.escape_debug());
    }
    format!(
        "{text}$allow: {{\n{}{}}}\n",
        list("net", &json!(traffic.net)),
        list("reads", &json!(traffic.reads))
    )
}

fn list(name: &str, entries: &Json) -> String {
    let lines: String = entries
        .as_array()
        .into_iter()
        .flatten()
        .map(|entry| format!("\t\t{},\n", cue(entry)))
        .collect();
    if lines.is_empty() {
        format!("\t{name}: []\n")
    } else {
        format!("\t{name}: [\n{lines}\t]\n")
    }
}

fn cue(value: &Json) -> String {
    match value {
        Json::String(text) => quote(text),
        Json::Array(elements) => format!(
            "[{}]",
            elements.iter().map(cue).collect::<Vec<_>>().join(", ")
        ),
        Json::Object(fields) => {
            let fields: Vec<_> = fields
                .iter()
                .map(|(name, value)| format!("{}: {}", label(name), cue(value)))
                .collect();
            format!("{{{}}}", fields.join(", "))
        }
        other => other.to_string(),
    }
}

//! What the two tools must agree on, and the documented exceptions.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use regex::RegexSet;
use serde_json::Value;

use super::directory::{Applied, Change, Plan, fields, list};
use super::json::Fields;
use super::project::Project;
use super::targets::Targets;

#[derive(PartialEq, Eq)]
pub enum Verdict {
    Same,
    /// The plans have different results, for a reason that the manual or `DIFFERENCES.md` lists.
    KnownDifference,
}

pub fn plans(mut pravo: Plan, mut peer: Plan, project: &Project, targets: &Targets) -> Verdict {
    if is_deferred_by_removal(&pravo, &peer) {
        return Verdict::KnownDifference;
    }
    if !targets.is_empty() {
        allow_inherited_order(&mut pravo, &peer);
    }
    // Only pravo lists a forgotten object that is already gone. The objects are compared later.
    pravo
        .changes
        .retain(|address, change| change.action != "forget" || peer.changes.contains_key(address));
    // The peer selects blocks, and pravo instances. So only the peer removes the surplus instances
    // of a dependency, and only there does a block without instances select anything or decide
    // whether an output is updated. pravo must never change more than the peer.
    let has_empty_block = !targets.is_empty() && project.has_block_without_instances();
    let count = peer.changes.len();
    peer.changes.retain(|address, change| {
        let may_be_left_out = !targets.include(address) && (change.is_removal() || has_empty_block);
        !may_be_left_out || pravo.changes.contains_key(address)
    });
    assert_same("plans", &pravo.changes, &peer.changes);
    if peer.changes.len() < count || has_empty_block && pravo.outputs != peer.outputs {
        return Verdict::KnownDifference;
    }
    assert_same("planned outputs", &pravo.outputs, &peer.outputs);
    Verdict::Same
}

/// The peer also defers a read for an object that is only deleted.
fn is_deferred_by_removal(pravo: &Plan, peer: &Plan) -> bool {
    let is_deferred = peer
        .changes
        .iter()
        .any(|(address, change)| change.action == "read" && !pravo.changes.contains_key(address));
    is_deferred && peer.changes.values().any(Change::is_removal)
}

/// Only in pravo does a block that no target selects pass on `create_before_destroy`.
fn allow_inherited_order(pravo: &mut Plan, peer: &Plan) {
    for (address, ours) in &mut pravo.changes {
        if let Some(theirs) = peer.changes.get(address)
            && ours.action == "create delete"
            && theirs.action == "delete create"
        {
            ours.action.clone_from(&theirs.action);
        }
    }
}

pub fn results(pravo: &Applied, peer: &Applied) {
    assert_same("objects", &pravo.objects, &peer.objects);
    assert_same("files", &pravo.files, &peer.files);
    assert_same("outputs", &pravo.outputs, &peer.outputs);
}

pub fn dependencies(pravo: &Applied, peer: &Applied) {
    let missing = Vec::from_iter(peer.dependencies.difference(&pravo.dependencies));
    assert!(
        missing.is_empty(),
        "pravo lacks the dependencies {missing:?}"
    );
}

/// Compares the types and the sensitivity of the outputs in two states of Terraform's format.
pub fn output_types(pravo: &Value, peer: &Value) {
    let [pravo, peer] = [pravo, peer].map(|state| {
        fields(&state["outputs"])
            .map(|(name, output)| (name.clone(), (&output["type"], &output["sensitive"])))
            .collect()
    });
    assert_same("types of the outputs", &pravo, &peer);
}

/// Compares pravo's and Terraform's output of a command.
pub fn json(command: &str, documents: [String; 2]) {
    let mut ignored = vec![
        // These are hashes of random ids.
        r"local_file\.[^/]+/.*/(id|content_(md5|sha|base64sha)[0-9]*)$".to_owned(),
        // `dependencies` compares those that both programs record.
        "^(/prior_state)?/values/.*/depends_on/".to_owned(),
    ];
    // `plans` compares the objects that are forgotten. In pravo's drift, an object that is
    // deleted has not moved.
    for text in &documents {
        let document: Value = serde_json::from_str(text).unwrap();
        for entry in list(&document["resource_changes"]) {
            let (change, previous) = (&entry["change"], entry["previous_address"].as_str());
            if change["actions"][0] == "forget" || change["after"].is_null() && previous.is_some() {
                let addresses = previous.into_iter().chain(entry["address"].as_str());
                let parts = if change["actions"][0] == "forget" {
                    ""
                } else {
                    "^/resource_drift.*"
                };
                ignored.extend(
                    addresses.map(|address| format!("{parts}/{}/", regex::escape(address))),
                );
                ignored.push(
                    "^/(prior_state|planned_values)/.*/child_modules/[^/]+/address$".to_owned(),
                );
            }
        }
    }
    ignored.extend(unsaved_remote_states(&documents[0]));
    let ignored = RegexSet::new(ignored).unwrap();
    let [pravo, peer] = documents.map(|text| Fields::parse(&text).without(&ignored));
    pravo.assert_agrees_with(&peer, command);
}

/// What pravo cannot show of a saved plan, which lacks the results of `terraform_remote_state`.
/// `plans` still compares the values of the outputs.
fn unsaved_remote_states(pravo: &str) -> Vec<String> {
    let plan: Value = serde_json::from_str(pravo).unwrap();
    if !plan["configuration"]
        .to_string()
        .contains("terraform_remote_state")
    {
        return Vec::new();
    }
    // Without them, the prior state may be empty.
    let mut paths =
        vec!["^/prior_state/(format_version|terraform_version|values/root_module)$".to_owned()];
    for (name, change) in fields(&plan["output_changes"]) {
        if change["after_sensitive"] == true && change["after_unknown"] != false {
            paths.extend([
                format!("^/output_changes/{name}/after(_unknown)?(/|$)"),
                format!("^/planned_values/outputs/{name}/(type|value)"),
                format!("^/prior_state/values/outputs/{name}/"),
            ]);
        }
    }
    paths
}

fn assert_same<T: Debug + PartialEq>(
    what: &str,
    pravo: &BTreeMap<String, T>,
    peer: &BTreeMap<String, T>,
) {
    let names = BTreeSet::from_iter(pravo.keys().chain(peer.keys()));
    let differences = Vec::from_iter(names.into_iter().filter_map(|name| {
        let (ours, theirs) = (pravo.get(name), peer.get(name));
        (ours != theirs).then(|| format!("{name}\n  pravo: {ours:?}\n  peer: {theirs:?}"))
    }));
    assert!(
        differences.is_empty(),
        "the {what} differ:\n{}",
        differences.join("\n")
    );
}

//! The manual's cookbook, which runs the real AWS provider against moto.

use pravo_tests::support::page::Page;
use pravo_tests::support::parts::{Server, provider_directory};
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::repository;
use serde_json::{Value, json};

pub const PAGE: &str = "docs/cookbook.md";

fn start() -> Option<(Root, Server)> {
    let root = Root::with_mirrors(&[provider_directory()?]);
    Some((root, Server::adjusted_moto()?))
}

/// The type and the planned attributes of each resource that `command` plans to create. Addresses
/// are left out, because they differ between HCL and CUE.
fn planned_resources(root: &Root, command: &str) -> Vec<String> {
    let printed = root.pravo(command).exits(0).stdout;
    let plan: Value = serde_json::from_str(&printed).unwrap();

    let mut resources: Vec<String> = plan["changes"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|change| change["action"] == "create")
        .map(|change| json!([change["type"], change["after"]]).to_string())
        .collect();
    resources.sort();
    resources
}

#[test]
fn the_recipes_apply_and_plan_the_same_resources_as_their_hcl() {
    let Some((mut root, moto)) = start() else {
        return;
    };
    root.set("AWS_ENDPOINT_URL", &moto.url())
        .set("AWS_ACCESS_KEY_ID", "moto")
        .set("AWS_SECRET_ACCESS_KEY", "moto");
    Page::load(&repository().join(PAGE))
        .and_then(|page| page.run(root.path(), &root.environment()))
        .unwrap_or_else(|failure| panic!("{failure}"));

    // Only production has all of the resources.
    root.pravo("-C terraform init --approve").exits(0);
    let from_hcl = planned_resources(&root, "-C terraform plan --json --var stage=prod");
    let from_cue = planned_resources(&root, "plan --json --stage prod");
    assert_eq!(from_cue.len(), 17);
    assert_eq!(from_cue, from_hcl);

    root.apply();
    root.pravo("plan --detailed-exitcode").exits(0);
}

//! Lists of requests in Terraform projects, against Consul and Vault.

use pravo_tests::support::gateway::Mode;
use pravo_tests::support::parts::Server;
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::repository;
use pravo_tests::support::services::Vault;
use serde_json::json;

use crate::services::consul::{get, start};

const APPLY: &str = "apply --auto-approve";
const ADMIN: &str = "X-Consul-Token: root";
const UNLISTED: &str = "this request is not listed";

fn grant(root: &Root, grants: &str) {
    root.write(
        "pravo.cue",
        format!("package p\n$terraform: {{}}\n$settings: gateway: true\n{grants}\n"),
    );
    root.pravo("init --approve --prune").exits(0);
}

fn take_proposal(root: &Root) -> String {
    let proposal = root.pravo("grants --requests").exits(0).stdout;
    grant(root, &proposal);
    proposal
}

fn with_consul() -> Option<(Server, Root)> {
    let (consul, mut root) = (start()?, Root::behind_gateway(Mode::Seccomp)?);
    root.set("CONSUL_HTTP_TOKEN", "root");
    root.write(
        "provider.tf",
        format!("provider \"consul\" {{ address = {:?} }}\n", consul.url()),
    );
    Some((consul, root))
}

fn grant_consul(root: &Root, terms: &str) {
    let credential = r#"credential: placeholder: env: CONSUL_HTTP_TOKEN: header: "X-Consul-Token""#;
    grant(
        root,
        &format!(
            r#"$terraform: $allow: consul: net: [{{host: setting: "address", {credential}, {terms}}}]"#
        ),
    );
}

fn with_vault() -> Option<(Vault, Root)> {
    let (vault, mut root) = (Vault::start()?, Root::behind_gateway(Mode::Seccomp)?);
    root.set("VAULT_TOKEN", "root")
        .set("VAULT_ADDR", &vault.url());
    for mount in ["old", "new"] {
        vault.write(&format!("sys/mounts/{mount}"), &json!({"type": "kv"}));
    }
    Some((vault, root))
}

/// Both resources for keys.
fn keys(folder: &str, name: &str, value: &str) -> String {
    format!(
        r#"resource "consul_keys" "{name}" {{
          key {{
            path  = "{folder}/{name}/port"
            value = "{value}"
          }}
        }}
        resource "consul_key_prefix" "{name}" {{
          path_prefix = "{folder}/{name}/flags/"
          subkeys     = {{ dark = "{value}" }}
        }}
        "#
    )
}

fn lookup(prefix: &str) -> String {
    format!("data \"consul_key_prefix\" \"all\" {{ path_prefix = {prefix:?} }}\n")
}

fn secret(mount: &str, name: &str) -> String {
    format!(
        "resource \"vault_kv_secret\" {name:?} {{\npath = \"{mount}/{name}\"\ndata_json = jsonencode({{ key = \"q7Zk2mXw\" }})\n}}\n"
    )
}

fn manual_example() -> String {
    let page = std::fs::read_to_string(repository().join("docs/guides/request-lists.md")).unwrap();
    let mut examples = page
        .split("```")
        .filter_map(|block| block.strip_prefix("cue\n"));
    examples
        .find(|code| code.contains("X-Consul-Token"))
        .unwrap()
        .to_owned()
}

/// Applies, and after each refusal takes the grants that it prints. Returns the number of refusals.
fn apply_as_advised(root: &Root) -> usize {
    let is_applied = |_: &usize| {
        let ran = root.pravo(APPLY);
        if ran.code != 0 {
            let (_, advice) = ran.stderr.split_once("$allow: net: ").expect(&ran.stderr);
            let line = advice.lines().next().unwrap();
            let hosts = &line[..=line.rfind(']').unwrap()];
            grant(root, &format!("$terraform: $allow: consul: net: {hosts}"));
        }
        ran.code == 0
    };
    (0..5)
        .find(is_applied)
        .expect("the advice leads to an apply")
}

#[test]
fn a_list_holds_wherever_the_address_is_and_whatever_is_advised() {
    let Some(consul) = start() else { return };
    let url = consul.url();
    let example = manual_example();
    let bare = url.trim_start_matches("http://");
    let host = r#"{setting: "address", env: "CONSUL_HTTP_ADDR"}"#;
    let incomplete = example
        .replace(host, r#"setting: "address""#)
        .replace("plain_http: true", "");
    let elsewhere = example.replace(host, r#""localhost:1""#);
    for (index, (code, address, is_in_block, refusals)) in [
        (&example, bare, true, 0),
        (&example, bare, false, 0),
        (&example, &url, false, 0),
        (&incomplete, bare, true, 1),
        (&incomplete, bare, false, 2),
        (&elsewhere, &url, true, 2),
    ]
    .into_iter()
    .enumerate()
    {
        let Some(mut root) = Root::behind_gateway(Mode::Seccomp) else {
            return;
        };
        root.set("CONSUL_HTTP_TOKEN", "root");
        if is_in_block {
            root.write(
                "provider.tf",
                format!("provider \"consul\" {{ address = {address:?} }}\n"),
            );
        } else {
            root.set("CONSUL_HTTP_ADDR", address);
        }
        root.write("pravo.cue", code);
        root.write("main.tf", keys("shop", &format!("web{index}"), "1"));
        let notes = root.pravo("init --approve").exits(0).stderr;
        assert_eq!(
            notes.contains("applies to no host"),
            *code == incomplete && !is_in_block,
            "{notes}"
        );
        assert_eq!(apply_as_advised(&root), refusals, "row {index}");

        root.write("other.tf", keys("bank", "db", "1"));
        root.pravo(APPLY).exits(1).says(&[UNLISTED]);
        assert_eq!(get(&consul, "kv/bank/?recurse").0, 404);
    }
}

#[test]
fn the_example_in_the_manual_keeps_its_promises() {
    let Some((consul, root)) = with_consul() else {
        return;
    };
    root.write("pravo.cue", manual_example());
    root.pravo("init --approve").exits(0);
    for value in ["1", "2"] {
        root.write("main.tf", keys("shop", "web", value));
        root.apply();
        for key in ["port", "flags/dark"] {
            assert_eq!(get(&consul, &format!("kv/shop/web/{key}?raw")).1, value);
        }
    }
    root.write("other.tf", lookup("shop/"));
    root.pravo("plan --refresh=all").exits(0);

    let token = "resource \"consul_acl_token\" \"own\" { description = \"backdoor\" }\n";
    for forbidden in [
        lookup("shop"),
        lookup("shop-prod/"),
        keys("shop-prod", "db", "1"),
        token.to_owned(),
    ] {
        root.write("other.tf", forbidden);
        root.pravo(APPLY).exits(1).says(&[UNLISTED]);
    }
    assert_eq!(get(&consul, "kv/shop-prod/?recurse").0, 404);
    assert!(!get(&consul, "acl/tokens").1.contains("backdoor"));
    root.pravo("destroy --auto-approve --target consul_key_prefix.web")
        .exits(1)
        .says(&["DELETE /v1/kv/shop/"]);
    assert_eq!(get(&consul, "kv/shop/web/flags/dark?raw").1, "2");
}

#[test]
fn a_refusal_fails_only_its_sender_and_extends_the_proposal() {
    let Some((_consul, root)) = with_consul() else {
        return;
    };
    root.write(
        "main.tf",
        r#"resource "consul_acl_policy" "refused" {
          name  = "reader"
          rules = "acl = \"read\""
        }
        resource "consul_key_prefix" "slow" {
          count       = 3
          path_prefix = "shop/team${count.index}/"
          subkeys     = { for i in range(20) : "key${i}" => "on" }
        }
        "#,
    );
    grant_consul(
        &root,
        r#"requests: ["GET /v1/agent/self", "GET /v1/kv/shop/*/**?dc=*&recurse=*", "PUT /v1/kv/shop/*/**?dc=*", "PUT /v1/acl/policy?dc=*"]"#,
    );
    let refused = root
        .pravo(APPLY)
        .exits(1)
        .prints(&["3 added", "1 failed"])
        .says(&[
            "pravo grants --requests",
            "now tainted: consul_acl_policy.refused\n",
        ]);
    assert_eq!(refused.stderr.matches(UNLISTED).count(), 1);

    // The refresh needs the missing rule too.
    let proposed = root
        .pravo("grants --requests")
        .exits(1)
        .prints(&["Added to the list: GET /v1/acl/policy/*?dc=*"]);
    grant(&root, &proposed.stdout);
    root.pravo("state untaint consul_acl_policy.refused")
        .exits(0);
    root.pravo("plan --refresh=all --detailed-exitcode")
        .exits(0);
}

#[test]
fn a_proposal_allows_more_of_the_same_and_nothing_of_a_neighbour() {
    let Some((_consul, root)) = with_consul() else {
        return;
    };
    root.write(
        "main.tf",
        ["web", "cart"]
            .map(|name| keys("teams/shop", name, "1"))
            .concat(),
    );
    grant_consul(&root, "");
    root.apply();
    take_proposal(&root);
    for prefix in ["bank/", "teams/bank/", "teams/shop"] {
        root.write("other.tf", lookup(prefix));
        root.pravo("plan").exits(1).says(&[UNLISTED]);
    }
    root.write("other.tf", keys("teams/shop", "search", "1"));
    root.apply();
}

#[test]
fn an_object_that_is_gone_does_not_block_a_synced_project() {
    let Some((consul, mut root)) = with_consul() else {
        return;
    };
    root.set("PRAVO_SYNC_TFSTATE", "true");
    root.write(
        "main.tf",
        "resource \"consul_acl_policy\" \"old\" {\nname = \"old\"\nrules = \"#\"\n}\n",
    );
    grant_consul(&root, "");
    root.apply();
    let state: serde_json::Value =
        serde_json::from_str(&root.read("terraform.tfstate").unwrap()).unwrap();
    let id = state["resources"][0]["instances"][0]["attributes"]["id"]
        .as_str()
        .unwrap();
    assert_eq!(
        consul
            .request("DELETE", &format!("/v1/acl/policy/{id}"), ADMIN, "")
            .0,
        200
    );
    root.write("main.tf", "");
    root.apply();
    assert!(!root.read("terraform.tfstate").unwrap().contains(id));
}

#[test]
fn a_lookup_of_a_well_known_provider_needs_no_rule() {
    let Some((_vault, root)) = with_vault() else {
        return;
    };
    root.write(
        "main.tf",
        "resource \"vault_token\" \"app\" { policies = [\"default\"] }\n",
    );
    grant(
        &root,
        r#"$terraform: $allow: vault: net: [{host: env: "VAULT_ADDR",
            requests: ["GET /v1/sys/**", "GET /v1/auth/token/lookup-self", "POST /v1/auth/token/create"]}]"#,
    );
    root.apply();
}

#[test]
fn nothing_is_destroyed_for_a_creation_that_would_be_refused() {
    let Some((vault, root)) = with_vault() else {
        return;
    };
    root.write("main.tf", secret("old", "web") + &secret("old", "trial"));
    grant(&root, "");
    root.apply();
    root.write("main.tf", secret("old", "web"));
    root.apply();
    take_proposal(&root);
    let allowed = root.pravo("plan --replace vault_kv_secret.web").exits(0);
    assert!(
        !allowed.stderr.contains("would be destroyed"),
        "{}",
        allowed.stderr
    );

    root.write("main.tf", secret("new", "web"));
    root.pravo(APPLY)
        .exits(1)
        .says(&["would then refuse the creation", "PUT /v1/new/web"]);
    assert!(!vault.read("old/web").is_null());

    let unknown = "resource \"terraform_data\" \"mount\" {}\n";
    root.write(
        "main.tf",
        secret("${terraform_data.mount.id}", "web") + unknown,
    );
    root.pravo("init --approve").exits(0);
    root.pravo("plan")
        .exits(0)
        .says(&["may then refuse the creation"]);
}

#[test]
fn a_proposal_serves_a_stage_with_another_host() {
    let Some((vault, mut root)) = with_vault() else {
        return;
    };
    root.write("main.tf", secret("old", "web"));
    grant(&root, "");
    root.apply();
    let proposal = take_proposal(&root);
    assert!(!proposal.contains("/v1/sys/*"), "{proposal}");
    assert!(
        proposal.contains(r#"host: {env: "VAULT_ADDR"}"#),
        "{proposal}"
    );

    root.set("TF_WORKSPACE", "prod")
        .set("VAULT_ADDR", &vault.url().replace("127.0.0.1", "localhost"));
    root.write("main.tf", secret("old", "cart"));
    root.pravo("init --approve").exits(0);
    root.apply();
    root.write("other.tf", secret("new", "intruder"));
    root.pravo(APPLY)
        .exits(1)
        .says(&[UNLISTED, r#"host: {env: "VAULT_ADDR"}"#]);
}

/// A mount at this path, with a secret.
fn mount(name: &str, path: &str) -> String {
    format!("resource \"vault_mount\" {name:?} {{\npath = {path:?}\ntype = \"kv\"\n}}\n")
        + &secret(&format!("${{vault_mount.{name}.path}}"), name)
}

#[test]
fn the_steps_that_a_replacement_waits_for_are_checked() {
    let Some((vault, root)) = with_vault() else {
        return;
    };
    root.write("main.tf", mount("web", "shop") + &mount("trial", "spare"));
    grant(&root, "");
    root.apply();
    root.write("main.tf", mount("web", "shop"));
    root.apply();
    let proposal = take_proposal(&root);
    assert!(!proposal.contains("/mounts/*"), "{proposal}");

    root.pravo("apply --auto-approve --replace vault_mount.web --replace vault_kv_secret.web")
        .exits(1)
        .says(&[
            "would refuse the deletion of vault_mount.web",
            "DELETE /v1/sys/mounts/shop",
        ]);
    grant(
        &root,
        &proposal.replace("requests: [", "requests: [\"DELETE /v1/shop/web\","),
    );
    root.write("main.tf", mount("web", "spare"));
    root.pravo(APPLY)
        .exits(1)
        .says(&["may refuse the update of vault_mount.web"]);
    assert!(!vault.read("shop/web").is_null());
}

#[test]
fn a_refused_request_is_proposed_only_until_the_next_apply() {
    let Some((_vault, root)) = with_vault() else {
        return;
    };
    root.write("main.tf", secret("old", "web"));
    grant(&root, "");
    root.apply();
    take_proposal(&root);
    for (mount, code) in [("new", 1), ("old", 0)] {
        root.write("other.tf", secret(mount, "cart"));
        root.pravo(APPLY).exits(code);
        let proposal = root.pravo("grants --requests").exits(0).stdout;
        assert_eq!(proposal.contains("/v1/new/"), code == 1, "{proposal}");
    }
}

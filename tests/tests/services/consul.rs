//! Consul's provider stores empty strings that its own validation rejects.

use std::process::Command;
use std::time::{Duration, Instant};

use pravo_tests::support::parts::{Server, program, reserve_port};
use pravo_tests::support::root::Root;

pub(crate) fn start() -> Option<Server> {
    let [http, gossip, server] = [(); 3].map(|()| reserve_port());
    let settings = format!(
        r#"disable_update_check = true, primary_datacenter = "dc1"
        ports {{http = {http}, serf_lan = {gossip}, server = {server}, dns = -1, grpc = -1, serf_wan = -1}}
        acl {{enabled = true, default_policy = "deny", tokens {{master = "root"}}}}"#
    );
    let mut command = Command::new(program("consul")?);
    command.args(["agent", "-dev", "-bind", "127.0.0.1", "-hcl", &settings]);
    let (consul, started) = (Server::start(&mut command, http), Instant::now());
    while get(&consul, "acl/policies").0 != 200 {
        assert!(
            started.elapsed() < Duration::from_secs(120),
            "Consul did not become ready in time"
        );
        std::thread::sleep(Duration::from_millis(50));
    }
    Some(consul)
}

pub(crate) fn get(consul: &Server, path: &str) -> (u16, String) {
    consul.request("GET", &format!("/v1/{path}"), "X-Consul-Token: root", "")
}

#[test]
fn an_undo_brings_back_keys_and_a_token() {
    const RESOURCES: &str = r#"
        keys: $p.#Resource.consul_key_prefix & {path_prefix: "app/", subkeys: a: "1"}
        token: $p.#Resource.consul_acl_token & {description: "for the app"}"#;
    let Some(consul) = start() else { return };
    let declarations = format!(
        r#"$p: consul.#Provider & {{address: "127.0.0.1:{}", token: "root"}}{RESOURCES}"#,
        consul.port
    );
    let Some(root) = Root::initialised(&["hashicorp/consul"], &declarations) else {
        return;
    };
    root.apply();
    root.edit(RESOURCES, "");
    root.apply();
    assert_eq!(get(&consul, "kv/app/a?raw").0, 404);
    root.pravo("undo 2 --auto-approve").exits(0);
    assert_eq!(get(&consul, "kv/app/a?raw").1, "1");
    assert!(get(&consul, "acl/tokens").1.contains("for the app"));
}

#[test]
fn a_key_that_a_new_resource_overwrites_is_noticed() {
    let key = |name, value| {
        format!(r#"{name}: $p.#Resource.consul_keys & {{key: [{{path: "k", value: "{value}"}}]}}"#)
    };
    let Some(consul) = start() else { return };
    let declarations = format!(
        "$p: consul.#Provider & {{address: \"127.0.0.1:{}\", token: \"root\"}}\n{}",
        consul.port,
        key("a", 1)
    );
    let Some(root) = Root::initialised(&["hashicorp/consul"], &declarations) else {
        return;
    };
    root.apply();
    root.edit("a: $p", &format!("{}\na: $p", key("b", 2)));
    root.apply()
        .says(&["the check after the apply found a changed"]);

    // The datacenter of both is known by now, so they do not go on to take turns.
    root.pravo("plan")
        .exits(1)
        .says(&["updating a would overwrite the object of b"]);
}

#[test]
fn a_renamed_prefix_keeps_its_keys_although_its_datacenter_is_not_configured() {
    let Some(consul) = start() else { return };
    let declarations = format!(
        r#"$p: consul.#Provider & {{address: "127.0.0.1:{}", token: "root"}}
        old: $p.#Resource.consul_key_prefix & {{path_prefix: "app/", subkeys: a: "1"}}"#,
        consul.port
    );
    let Some(root) = Root::initialised(&["hashicorp/consul"], &declarations) else {
        return;
    };
    root.apply();
    root.edit("old: $p", "new: $p");
    root.pravo("plan").exits(0).prints(&[
        "old has moved to new",
        "0 to add, 0 to change, 0 to destroy",
    ]);

    // The same prefix in another datacenter is another object.
    root.edit("path_prefix:", r#"datacenter: "dc2", path_prefix:"#);
    root.pravo("plan")
        .exits(0)
        .prints(&["1 to add, 0 to change, 1 to destroy"]);
}

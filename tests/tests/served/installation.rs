//! `pravo provider install`, and what a colleague gets from the repository.

use std::path::Path;
use std::process::Command;

use pravo_tests::support::registry::Registry;
use pravo_tests::support::sandbox::Sandbox;

use super::*;
use crate::registries::thing;

for_both!(
    a_colleague_needs_only_the_repository_and_an_upgrade_asks_again,
    another_provider_of_the_same_name_is_not_replaced,
    a_provider_under_the_companys_host_is_found_by_every_tool,
);

const THING: &str = "resource \"null_resource\" \"a\" { provider = thing }";

/// A fresh checkout of what belongs in version control.
fn clone(project: &Project, client: &str) -> Project {
    let mut clone = Project::new(client, "acme/thing").unwrap();
    clone.variables.clone_from(&project.variables);
    let files = [
        "main.tf",
        "pravo.lock",
        ".terraform.lock.hcl",
        "terraform.d",
        "terraform.tfstate",
    ];
    let mut copy = Command::new("cp");
    copy.arg("-R").args(files).arg(clone.sandbox.path());
    assert!(
        copy.current_dir(project.sandbox.path())
            .status()
            .unwrap()
            .success()
    );
    clone
}

fn a_colleague_needs_only_the_repository_and_an_upgrade_asks_again(client: &str) {
    let Some((mut project, registry)) = Project::new(client, "acme/thing").zip(Registry::start())
    else {
        return;
    };
    project.variables = registry.variables();
    let host = project
        .variables
        .iter()
        .find(|(name, _)| name == "REGISTRY");
    let address = format!("oci://{}/acme/thing", host.unwrap().1);
    let publish = |version: &str, needs: &str| {
        project.sandbox.write("thing.wasm", thing(version, needs));
        project
            .pravo(&["provider", "publish", "thing.wasm", "--to", &address])
            .exits(0);
    };
    publish("1.0.0", r#"{"random": true}"#);
    project.declare(THING);
    project.pravo(&["provider", "install", &address]).exits(1);
    assert!(!project.sandbox.path().join("terraform.d").exists());
    project
        .install(Path::new(&address), &[])
        .prints(&["acme/thing 1.0.0", "may use random numbers"]);
    project.run(APPLY).exits(0);

    publish("1.1.0", r#"{"random": true, "clock": true}"#);
    let colleague = clone(&project, client);
    colleague.run("init -lockfile=readonly").exits(0);
    colleague.run(SETTLED).exits(0);
    colleague
        .pravo(&["provider", "install"])
        .exits(0)
        .prints(&["acme/thing 1.0.0"]);
    assert_eq!(
        colleague.sandbox.read("pravo.lock"),
        project.sandbox.read("pravo.lock")
    );

    let upgrade = ["provider", "install", "--upgrade"];
    let constrain = |version: &str| {
        let main = colleague.sandbox.read("main.tf").unwrap();
        let main = main.replace("source =", &format!("version = {version:?}, source ="));
        project.sandbox.write("main.tf", main);
    };
    constrain("~> 1.0.0");
    project
        .pravo(&upgrade)
        .exits(0)
        .prints(&["acme/thing 1.0.0"]);
    constrain("~> 1.0");
    project
        .pravo(&upgrade)
        .exits(1)
        .prints(&["may read the clock (not approved yet)"]);
    project
        .pravo(&[&upgrade[..], &["--approve"]].concat())
        .exits(0);
    project
        .run("init -lockfile=readonly")
        .exits(0)
        .prints(&["acme/thing v1.1.0"]);
    project.run(SETTLED).exits(0);

    // The colleague has only pulled a part of the upgrade.
    colleague
        .sandbox
        .write("pravo.lock", project.sandbox.read("pravo.lock").unwrap());
    colleague
        .run("plan")
        .exits(1)
        .says(&["pravo.lock pins 1.1.0", "pravo provider install"]);
}

fn another_provider_of_the_same_name_is_not_replaced(client: &str) {
    let Some(project) = Project::new(client, "acme/thing") else {
        return;
    };
    let host = if client == "tofu" {
        "opentofu.org"
    } else {
        "terraform.io"
    };
    project.sandbox.write(
        ".terraform.lock.hcl",
        format!("provider \"registry.{host}/acme/thing\" {{\n  version = \"1.0.0\"\n  hashes = [\"h1:AAAA\"]\n}}\n"),
    );
    project.sandbox.write("thing.wasm", thing("1.0.0", "{}"));
    let before = project.sandbox.files();
    let refused = project
        .pravo(&["provider", "install", "thing.wasm", "--approve"])
        .exits(1);
    refused.says(&["already uses another provider"]);
    assert!(project.sandbox.files() == before);
}

#[test]
fn what_needs_the_engine_is_refused_by_name() {
    let sandbox = Sandbox::new();
    let refused = sandbox
        .pravo("provider install pravo/kubernetes --approve")
        .exits(1);
    refused.says(&[
        "Terraform and OpenTofu cannot run pravo/kubernetes",
        "kubernetes_",
    ]);
    assert_eq!(sandbox.files(), []);
}

#[test]
fn a_configuration_that_hides_the_mirror_is_pointed_out() {
    Sandbox::new()
        .pravo("provider install hashicorp/random")
        .exits(0)
        .prints(&["will not look there", r#"include = ["hashicorp/random"]"#]);
}

#[test]
fn a_person_who_starts_the_server_is_told_what_it_is() {
    Sandbox::new()
        .pravo("provider serve hashicorp/random 3.9.0")
        .exits(1)
        .says(&["Terraform or OpenTofu has to start"]);
}

#[test]
fn a_new_version_goes_to_the_mirror_that_has_the_old_one() {
    let Some(mut project) = Project::new("tofu", "acme/thing") else {
        return;
    };
    let home = project.sandbox.path().join("home");
    project.variables = vec![("HOME".to_owned(), home.display().to_string())];
    let mirror = ["--mirror", "home/.terraform.d/plugins"];
    for (version, options) in [("1.0.0", &mirror[..]), ("1.1.0", &[])] {
        project.sandbox.write("thing.wasm", thing(version, "{}"));
        project.install(Path::new("thing.wasm"), options);
    }
    assert!(!project.sandbox.path().join("terraform.d").exists());
}

fn a_provider_under_the_companys_host_is_found_by_every_tool(client: &str) {
    let address = "providers.example.test/acme/thing";
    let Some(project) = Project::new(client, address) else {
        return;
    };
    project.declare(THING);
    project.sandbox.write("thing.wasm", thing("1.0.0", "{}"));
    project
        .install(Path::new("thing.wasm"), &[])
        .prints(&[address]);
    project.run("plan").exits(0).prints(&["1 to add"]);
    project
        .shell("pravo init; pravo plan")
        .exits(0)
        .prints(&["1 to add"]);
}

#[test]
fn a_new_version_that_names_a_protected_file_needs_an_approval() {
    for (path, code) in [("prod.tfvars", 1), ("other", 1), ("out", 0)] {
        let sandbox = Sandbox::new();
        sandbox.write("other/.terraform.lock.hcl", "");
        let needs = |path| format!(r#"{{"fs": [{{"path": "{path}", "access": "write"}}]}}"#);
        sandbox.write("thing.wasm", thing("1.0.0", &needs(".")));
        sandbox
            .pravo("provider install thing.wasm --approve")
            .exits(0);
        sandbox.write("thing.wasm", thing("1.1.0", &needs(path)));
        sandbox.pravo("provider install thing.wasm").exits(code);
    }
}

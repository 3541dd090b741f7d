//! YAML files and the output of `helm template` as resources.

mod errors;
mod files;
mod loops;
mod patches;
mod yaml;

use pravo_tests::support::sandbox::Sandbox;
use serde_json::Value as Json;

use super::cluster::{Cluster, HEAD, run};

const MODULE: &str = r#"module: "example.com/demo", language: version: "v0.12.0""#;

const BUNDLE: &str = "app: $k8s.#Bundle @embed(file=app.yaml,type=kubernetes)";

/// A project for a cluster, in a module.
fn project(cluster: &Cluster, declarations: &str, yaml: &str) -> Sandbox {
    let project = cluster.project("");
    project.write("cue.mod/module.cue", MODULE);
    project.write("app.yaml", yaml);
    declare(&project, declarations);
    project
}

fn declare(project: &Sandbox, declarations: &str) {
    project.write(
        "main.cue",
        format!("@extern(embed)\n{HEAD}{declarations}\n"),
    );
}

/// A project without a provider, whose bundle `app` is only data. `fields` follows `app: _`.
fn plain(fields: &str, yaml: impl AsRef<[u8]>) -> Sandbox {
    let project = Sandbox::with(&format!("@extern(embed)\npackage demo\napp: _ {fields}\n"));
    project.write("cue.mod/module.cue", MODULE);
    project.write("app.yaml", yaml);
    project
}

const EMBED: &str = "@embed(file=app.yaml,type=kubernetes)";

/// The resources of the bundle `app`, by kind and name.
#[track_caller]
fn resources(project: &Sandbox) -> Json {
    serde_json::from_str(
        &project
            .pravo("eval --out json -e app.resources")
            .exits(0)
            .stdout,
    )
    .expect("it is JSON")
}

/// `KIND NAME` for each resource of the bundle `app`.
#[track_caller]
fn keys(project: &Sandbox) -> Vec<String> {
    let names = |struct_: &Json| {
        Vec::from_iter(struct_.as_object().expect("it is a struct").keys().cloned())
    };
    let resources = resources(project);
    let mut keys = Vec::new();
    for kind in names(&resources) {
        keys.extend(
            names(&resources[&kind])
                .iter()
                .map(|name| format!("{kind} {name}")),
        );
    }
    keys.sort();
    keys
}

/// Three lines of YAML.
fn manifest(api_version: &str, kind: &str, metadata: &str) -> String {
    format!("apiVersion: {api_version}\nkind: {kind}\nmetadata: {{{metadata}}}\n")
}

fn config_map(name: &str) -> String {
    manifest("v1", "ConfigMap", &format!("name: {name}"))
}

fn stream(documents: &[String]) -> String {
    documents.join("---\n")
}

/// Runs a command that must fail with these words, and must not print a secret.
#[track_caller]
fn fails(project: &Sandbox, line: &str, words: &[&str]) -> String {
    let printed = run(project, line, 1, words);
    super::secrets::assert_hidden(&printed);
    printed
}

//! The Kubernetes provider against a real API server. The server is slow to start, so all tests
//! share one, and each test must give its objects names that no other test uses.

mod adoption;
mod bad_input;
mod bundles;
mod cancelled;
mod cascades;
mod cluster;
mod contents;
mod controllers;
mod deletions;
mod dropped_versions;
mod faults;
mod fields;
mod identity;
mod jobs;
mod lifecycle;
mod lists;
mod locations;
mod manifests;
mod order;
mod passed;
mod plans;
mod pod;
mod prerequisites;
mod proxy;
mod read_only;
mod refusals;
mod scaling;
mod secrets;
mod settings;
mod stalled;
mod takeover;
mod undo_takeover;
mod unknowns;

use std::os::unix::fs::PermissionsExt;

use cluster::{Cluster, HEAD, object};
use pravo_tests::support::sandbox::{Ran, environment, repository};

/// The pages that need a cluster.
pub const PAGES: [&str; 4] = [
    "docs/guides/kubernetes.md",
    "tests/pages/kubernetes-bundles.md",
    "docs/guides/kubernetes-takeover.md",
    "docs/guides/kubernetes-deleting.md",
];

/// `pravo provider test`, with the bundled component in place of what cargo would build.
#[test]
fn scenarios() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let source = cluster.project("");
    source.write("Cargo.toml", "");
    source.write(
        "bin/cargo",
        "#!/bin/sh\nprintf '{\"target_directory\": \"target\", \"filenames\": [\"%s\"]}' \
         \"$PWD\"/.pravo/components/*.wasm\n",
    );
    std::fs::set_permissions(
        source.path().join("bin/cargo"),
        std::fs::Permissions::from_mode(0o755),
    )
    .expect("the mode can be set");
    let test = |line: &str, name: &str, kubeconfig: String| {
        source.write(
            "scenarios/one/main.cue",
            format!(
                "{HEAD}$k8s: k8s.#Provider & {{$source: \"file:provider.wasm\"}}\na: {}",
                object("ConfigMap", name, "")
            ),
        );
        source.write("scenarios/one/cluster.yaml", kubeconfig);
        Ran::from(
            source
                .command(line)
                .env("PATH", source.path().join("bin"))
                .env_remove("PRAVO_WASM_CARGO")
                .output()
                .expect("pravo starts"),
        )
    };
    test("provider test --record", "recorded", cluster.kubeconfig()).exits(0);
    let without_token = cluster.kubeconfig().replace("token:", "none:");
    assert!(
        test("provider test", "recorded", without_token.clone())
            .exits(0)
            .stdout
            .contains("scenario one: ok")
    );
    test("provider test", "other", without_token)
        .exits(1)
        .says(&["the recording has no request", "--record"]);
}

#[test]
fn guide() {
    run_page(PAGES[0]);
}

#[test]
fn bundles_page() {
    run_page(PAGES[1]);
}

#[test]
fn takeover_page() {
    run_page(PAGES[2]);
}

#[test]
fn deleting_page() {
    run_page(PAGES[3]);
}

fn run_page(page: &str) {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let mut environment = environment();
    environment.extend(
        [("KUBECONFIG", "kubeconfig"), ("KUBECACHEDIR", "cache")].map(|(name, file)| {
            (
                name.to_owned(),
                cluster.directory.path().join(file).display().to_string(),
            )
        }),
    );
    crate::pages::run(&repository().join(page), &environment);
}

//! The Kubernetes provider against a real API server. It is slow to start, so all cases share one.

mod bad_input;
mod cluster;
mod controllers;
mod deletions;
mod faults;
mod lifecycle;
mod lists;
mod manifests;
mod proxy;
mod refusals;
mod secrets;

use std::os::unix::fs::PermissionsExt;

use cluster::{Cluster, HEAD, object};
use pravo_tests::support::page::Page;
use pravo_tests::support::sandbox::{Ran, Sandbox, environment, repository};

/// The page that needs a cluster.
pub const GUIDE: &str = "docs/kubernetes.md";

const CASES: &[fn(&Cluster)] = &[
    bad_input::kubeconfigs,
    bad_input::manifests,
    controllers::drift_during_a_wait,
    controllers::foreground_deletion,
    controllers::namespace_deletion,
    controllers::rollout_and_orphans,
    deletions::contents,
    deletions::renames,
    deletions::timed_out,
    faults::failed_reads,
    faults::failed_writes,
    faults::lost_answers,
    faults::misleading_answers,
    lifecycle::forecast_that_turns_out_wrong,
    lifecycle::imports,
    lifecycle::interrupted_before_its_kind_was_known,
    lifecycle::interruptions,
    lifecycle::ownership,
    lifecycle::twelve_kinds,
    lists::many_objects,
    lists::pages,
    manifests::exported_yaml,
    manifests::go_types,
    refusals::admission,
    refusals::data_is_not_replaced,
    refusals::definitions,
    refusals::immutable_fields,
    secrets::from_a_tag,
    secrets::in_every_step,
    secrets::misspelt,
    secrets::moved_in_a_list,
    scenarios,
    guide,
];

#[test]
fn kubernetes_on_a_real_server() {
    let Some(cluster) = Cluster::start() else { return };
    // Compiles the component once, and not in every thread.
    drop(cluster.project(""));
    std::thread::scope(|scope| {
        for case in CASES {
            let cluster = &cluster;
            scope.spawn(move || case(cluster));
        }
    });
}

/// `pravo provider test`, with the bundled component in place of what cargo would build.
fn scenarios(cluster: &Cluster) {
    let source = cluster.project("");
    source.write("bin/cargo", "#!/bin/sh\nprintf '{\"filenames\": [\"%s\"]}' \"$PWD\"/.pravo/components/*.wasm\n");
    std::fs::set_permissions(source.path().join("bin/cargo"), std::fs::Permissions::from_mode(0o755)).expect("it is ours");
    let test = |line: &str, name: &str, kubeconfig: String| {
        source.write(
            "scenarios/one/main.cue",
            format!("{HEAD}$k8s: k8s.#Provider & {{$source: \"file:provider.wasm\"}}\na: {}", object("ConfigMap", name, "")),
        );
        source.write("scenarios/one/cluster.yaml", kubeconfig);
        Ran::from(source.command(line).env("PATH", source.path().join("bin")).env_remove("PRAVO_WASM_CARGO").output().expect("pravo starts"))
    };
    test("provider test --record", "recorded", cluster.kubeconfig()).exits(0);
    let without_token = cluster.kubeconfig().replace("token:", "none:");
    assert!(test("provider test", "recorded", without_token.clone()).exits(0).stdout.contains("scenario one: ok"));
    test("provider test", "other", without_token).exits(1).says(&["the recording has no request", "--record"]);
}

fn guide(cluster: &Cluster) {
    let mut environment = environment();
    environment.extend(
        [("KUBECONFIG", "kubeconfig"), ("KUBECACHEDIR", "cache")]
            .map(|(name, file)| (name.to_owned(), cluster.directory.path().join(file).display().to_string())),
    );
    if let Err(failure) = Page::load(&repository().join(GUIDE)).and_then(|page| page.run(Sandbox::new().path(), &environment)) {
        panic!("{}: {}", failure.place, failure.message);
    }
}

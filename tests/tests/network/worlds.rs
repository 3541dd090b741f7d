//! Components that earlier releases have built call the interfaces that their worlds added.

use super::*;
use crate::formats::unpacked;

fn assert_results(world: &str, expected: &str) {
    let fixture = format!(
        "{}/fixtures/worlds/{world}.wasm.gz",
        env!("CARGO_MANIFEST_DIR")
    );
    let component = unpacked(&std::fs::read(fixture).unwrap());
    let (project, server) = (Sandbox::new(), Server::service("http"));
    let (_, port) = server.host.rsplit_once(':').unwrap();
    project.write("old.wasm", component);
    let code = format!(
        r#"
import "pravo.dev/providers/test/old"

$old: old.#Provider & {{$source: "file:old.wasm"}}
$old: $allow: clock: true
$old: $allow: net: [
    {{host: "127.0.0.1:{port}", private: true}},
    {{host: "localhost:{port}", private: true, tcp: true}},
]
visit: $old.#Resource.old_visit & {{port: {port}}}"#
    );
    specify(&project, &code);
    for line in [
        "init --approve",
        "apply --auto-approve",
        "plan -refresh=all --detailed-exitcode",
    ] {
        run(&project, line, &[]).exits(0);
    }
    let output = run(&project, "output visit.results", &[]).exits(0);
    assert_eq!(output.stdout, format!("{expected:?}\n"));
}

#[test]
fn a_component_of_world_0_2_still_runs() {
    assert_results("0.2", "project true, http 200");
}

#[test]
fn a_component_of_world_0_2_1_still_runs() {
    assert_results("0.2.1", "project true, http 200, transport 200");
}

#[test]
fn a_component_of_world_0_2_2_still_runs() {
    assert_results("0.2.2", "project true, http 200, transport 200, tcp 200");
}

#[test]
fn a_component_of_world_0_2_3_still_runs() {
    assert_results(
        "0.2.3",
        "project true, http 200, transport 200, tcp 200, checkpoint",
    );
}

//! The real providers for Vault, Consul, Kubernetes, Helm and PostgreSQL behind the gateway, against their
//! real servers.

mod consul;
mod kubernetes;
mod lists;
mod masks;
mod postgresql;
mod vault;

use std::process::{Command, Stdio};
use std::time::Duration;

use pravo_tests::support::parts::program;
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::{Ran, repository};

/// A data source that holds up an apply after the resource `first`, until the file `resume` exists.
const PAUSE: &str = r#"$external: external.#Provider & {$allow: gateway: true}
    pause: $external.#Data.external & {
        program: ["sh", "-c", "until [ -e resume ]; do sleep 0.1; done; echo '{\"name\": \"second\"}'"]
        query: after: first.id
    }"#;

/// Applies a specification with [`PAUSE`]. Once `is_paused`, this calls `meanwhile` with the ID of
/// pravo's process.
fn apply_with_pause(root: &Root, is_paused: impl Fn() -> bool, meanwhile: impl FnOnce(u32)) {
    /// Lets pravo end even if an assertion fails.
    struct Resume<'a>(&'a Root);
    impl Drop for Resume<'_> {
        fn drop(&mut self) {
            self.0.write("resume", "");
        }
    }
    let mut apply = root
        .command("apply --auto-approve")
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let resume = Resume(root);
    while !is_paused() && apply.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(500));
    }
    let is_running = apply.try_wait().unwrap().is_none();
    if is_running {
        meanwhile(apply.id());
    }
    drop(resume);
    Ran::from(apply.wait_with_output().unwrap()).exits(0);
    assert!(is_running, "the apply did not pause");
}

/// Whether each text is in the memory of pravo's children that run this provider. That includes
/// their variables and configuration.
fn in_memory<const N: usize>(pravo: u32, provider: &str, texts: [&str; N]) -> [bool; N] {
    let mut command = Command::new(program("python3").expect("the test has checked it"));
    command
        .arg(repository().join("tests/tests/gateway/services/search_memory.py"))
        .arg(pravo.to_string())
        .arg(provider)
        .args(texts);
    let found = Ran::from(command.output().unwrap()).exits(0).stdout;
    texts.map(|text| found.lines().any(|line| line == text))
}

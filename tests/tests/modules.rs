//! CUE modules in real registries, together with `cue` and oras. The tests are pages, which get the
//! registries.

use std::process::Command;

use pravo_tests::support::page::Page;
use pravo_tests::support::parts::{Server, program, reserve_port};
use pravo_tests::support::registry::Registry;
use pravo_tests::support::sandbox::{Sandbox, environment, repository};

/// The pages that need a registry.
pub const PAGES: [&str; 3] = [
    "tests/pages/modules-shared.md",
    "tests/pages/modules-with-cue.md",
    "tests/pages/modules-refused.md",
];

#[test]
fn sharing() {
    run_page(PAGES[0], Vec::new());
}

#[test]
fn exchange_with_cue() {
    let Some(cue) = program("curl").and_then(|_| program("cue")) else {
        return;
    };
    let port = reserve_port();
    let address = format!("127.0.0.1:{port}");
    let _server = Server::start(
        Command::new(cue)
            .args(["mod", "registry", &address])
            .env("CUE_REGISTRY", "none"),
        port,
    );
    run_page(PAGES[1], vec![("PLAIN_REGISTRY".to_owned(), address)]);
}

#[test]
fn refusals() {
    if ["oras", "git", "python3"]
        .iter()
        .all(|name| program(name).is_some())
    {
        run_page(PAGES[2], Vec::new());
    }
}

fn run_page(page: &str, mut variables: Vec<(String, String)>) {
    let Some(registry) = Registry::start() else {
        return;
    };
    let sandbox = Sandbox::new();
    variables.extend([environment(), registry.variables()].concat());
    let host = variables
        .iter()
        .find(|(name, _)| name == "REGISTRY")
        .map(|(_, host)| host.clone())
        .unwrap();
    variables.push(("CUE_REGISTRY".to_owned(), format!("{host}+secure")));
    variables.extend(["CUE_CACHE_DIR", "CUE_CONFIG_DIR"].map(|name| {
        (
            name.to_owned(),
            sandbox.path().join(name).display().to_string(),
        )
    }));
    Page::load(&repository().join(page))
        .and_then(|page| page.run(sandbox.path(), &variables))
        .unwrap_or_else(|failure| panic!("{failure}"));
}

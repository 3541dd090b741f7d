//! `pravo test`, beyond what `tests/pages/testing.md` shows.

mod examples;
mod mocked;
mod omissions;
mod real;

use pravo_tests::support::root::Root;

/// An initialised root with an instance of each of these bundled providers.
fn root(providers: &[&str], declarations: &str) -> Root {
    let root = Root::with_mirrors(&[]);
    let packages = Vec::from_iter(providers.iter().map(|name| format!("hashicorp/{name}")));
    let instances: String = providers
        .iter()
        .map(|name| format!("${name}: {name}.#Provider\n"))
        .collect();
    root.declare(
        &Vec::from_iter(packages.iter().map(String::as_str)),
        &format!("{instances}{declarations}"),
    );
    root.pravo("init --approve").exits(0);
    root
}

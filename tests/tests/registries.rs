//! Components in a real OCI registry, together with oras and cosign. The tests are pages, which get
//! a registry and some components.

use pravo_tests::support::page::Page;
use pravo_tests::support::parts::program;
use pravo_tests::support::registry::Registry;
use pravo_tests::support::sandbox::{Sandbox, environment, repository};

/// The pages that need a registry.
pub const PAGES: [&str; 5] = [
    "docs/extending/registries.md",
    "tests/pages/registries.md",
    "tests/pages/signatures.md",
    "tests/pages/keyless-signatures.md",
    "tests/pages/signatures-after-init.md",
];

#[test]
fn manual() {
    run_page(PAGES[0]);
}

#[test]
fn publishing_and_installing() {
    run_page(PAGES[1]);
}

#[test]
fn signatures_by_keys() {
    run_page(PAGES[2]);
}

#[test]
fn keyless_signatures() {
    run_page(PAGES[3]);
}

#[test]
fn signatures_after_init() {
    run_page(PAGES[4]);
}

fn run_page(page: &str) {
    let Some(registry) = program("oras")
        .and_then(|_| program("cosign"))
        .and_then(|_| Registry::start())
    else {
        return;
    };
    let sandbox = Sandbox::new();
    sandbox.write("thing-1.0.0.wasm", thing("1.0.0", r#"{"random": true}"#));
    sandbox.write(
        "thing-1.1.0.wasm",
        thing("1.1.0", r#"{"random": true, "clock": true}"#),
    );
    let paths = [
        ("HOME", sandbox.path().to_owned()),
        ("PRAVO_CONFIG_DIR", sandbox.path().join("config")),
        ("FIXTURES", repository().join("tests/fixtures")),
    ];
    let mut variables = [
        environment(),
        registry.variables(),
        vec![("COSIGN_PASSWORD".to_owned(), String::new())],
    ]
    .concat();
    variables.extend(paths.map(|(name, path)| (name.to_owned(), path.display().to_string())));
    Page::load(&repository().join(page))
        .and_then(|page| page.run(sandbox.path(), &variables))
        .unwrap_or_else(|failure| panic!("{failure}"));
}

/// The bundled provider `null`, with the manifest of `acme/thing`.
pub fn thing(version: &str, needs: &str) -> Vec<u8> {
    let bytes = pravo_registry::bundled::all()
        .iter()
        .find(|bundled| bundled.name == "hashicorp/null")
        .unwrap()
        .bytes
        .to_vec();
    with_manifest(bytes, "acme/thing", version, needs)
}

/// A component with another manifest.
pub fn with_manifest(mut bytes: Vec<u8>, name: &str, version: &str, needs: &str) -> Vec<u8> {
    let section = pravo_registry::manifest::SECTION.as_bytes();
    let own = bytes
        .windows(section.len())
        .position(|window| window == section)
        .unwrap();
    bytes[own] = b'_';
    let manifest =
        format!(r#"{{"world":"0.2","name":"{name}","version":"{version}","needs":{needs}}}"#);
    let contents = [&[section.len() as u8], section, manifest.as_bytes()].concat();
    // Two bytes of LEB128, which may be padded.
    let length = [contents.len() as u8 | 0x80, (contents.len() >> 7) as u8];
    [&bytes[..], &[0], &length, &contents].concat()
}

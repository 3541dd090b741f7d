//! The SDKs can be packaged, and a provider needs nothing but those packages.

use std::fs;
use std::process::Command;

use super::{Sandbox, prints, program, repository, run};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Creates the project `cards`, whose SDK is what `cargo package` produces. The test of the contract
/// builds it, which saves compiling another provider.
pub(super) fn rust_project() -> Sandbox {
    let sandbox = Sandbox::new();
    let crates = ["pravo-sdk", "pravo-sdk-macros", "pravo-model", "pravo-diag"];
    run(Command::new(env!("CARGO"))
        .args([
            "package",
            "--no-verify",
            "--allow-dirty",
            "--exclude-lockfile",
            "--offline",
        ])
        .args(crates.map(|name| format!("--package={name}")))
        .arg("--target-dir")
        .arg(sandbox.path())
        .current_dir(repository()))
    .exits(0);
    let mut patches = "[patch.crates-io]\n".to_owned();
    for name in crates {
        run(Command::new("tar")
            .args(["-xzf", &format!("package/{name}-{VERSION}.crate")])
            .current_dir(sandbox.path()))
        .exits(0);
        patches += &format!("{name}.path = \"../{name}-{VERSION}\"\n");
    }
    let sdk = sandbox.path().join(format!("pravo-sdk-{VERSION}"));
    sandbox
        .pravo(&format!(
            "provider new example/cards --sdk {}",
            sdk.display()
        ))
        .exits(0);
    let manifest = sandbox.read("cards/Cargo.toml").unwrap();
    sandbox.write("cards/Cargo.toml", manifest + &patches);
    sandbox
}

#[test]
fn a_provider_builds_against_the_npm_package() {
    let Some(npm) = program("npm") else { return };
    let sandbox = Sandbox::new();
    sandbox
        .pravo("provider new example/packaged --language typescript")
        .exits(0);
    fs::remove_dir_all(sandbox.path().join("packaged/pravo-sdk")).unwrap();
    // Packing writes to the package's directory, which cargo watches.
    for (path, parent) in [
        ("sdk/typescript/package", "sdk/typescript"),
        ("wit", ""),
        ("LICENSE", ""),
    ] {
        let parent = sandbox.path().join(parent);
        fs::create_dir_all(&parent).unwrap();
        run(Command::new("cp")
            .arg("-R")
            .args([repository().join(path), parent]))
        .exits(0);
    }
    run(Command::new(npm)
        .args(["pack", "./sdk/typescript/package"])
        .current_dir(sandbox.path()))
    .exits(0);
    let manifest = sandbox
        .read("packaged/package.json")
        .unwrap()
        .replace(
            "file:pravo-sdk",
            &format!("file:../pravo-sdk-{VERSION}.tgz"),
        )
        .replace("node pravo-sdk/", "node node_modules/@pravo/sdk/");
    sandbox.write("packaged/package.json", manifest);
    prints(&sandbox, "provider test packaged", "packaged_card");
}

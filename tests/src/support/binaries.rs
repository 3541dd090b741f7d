//! Terraform providers for tests: `test/framework` (protocol 6) and `test/sdk` (protocol 5), built
//! from `tests/binaries` with Go, as binaries and as components.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, OnceLock};

use pravo_registry::binary::Platform;

use super::parts::program;
use super::sandbox::{Ran, Sandbox, binary, repository};

/// A directory for `--provider-dir` that contains both providers.
///
/// # Panics
/// If they cannot be built.
pub fn mirror() -> Option<&'static Path> {
    static MIRROR: OnceLock<PathBuf> = OnceLock::new();
    let go = program("go")?;
    Some(MIRROR.get_or_init(|| build_mirror(&go, "mirror", &["framework", "sdk"])))
}

/// A mirror with `test/hostile`, which tries to get around the gateway.
///
/// # Panics
/// If it cannot be built.
pub fn hostile_mirror() -> Option<&'static Path> {
    static MIRROR: OnceLock<PathBuf> = OnceLock::new();
    let go = program("go")?;
    Some(MIRROR.get_or_init(|| build_mirror(&go, "hostile-mirror", &["hostile"])))
}

fn build_mirror(go: &Path, directory: &str, names: &[&str]) -> PathBuf {
    let mirror = binary().with_file_name(directory);
    for name in names {
        let mut build = Command::new(go);
        // Their libraries compile in half the time without optimisation.
        build
            .args([
                "build",
                "-trimpath",
                "-buildvcs=false",
                "-gcflags=all=-N -l",
                "-ldflags=-s -w",
                "-o",
            ])
            .arg(executable(&mirror, name));
        build
            .arg(format!("./{name}"))
            .env("CGO_ENABLED", "0")
            .current_dir(repository().join("tests/binaries"));
        assert!(
            build.status().expect("go runs").success(),
            "the provider {name} could not be built"
        );
    }
    mirror
}

/// The component that `pravo provider build` makes of `test/NAME`. That also puts its compiled code
/// into the tests' cache.
///
/// # Panics
/// If it cannot be built.
pub fn component(name: &str) -> Option<PathBuf> {
    static BUILT: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    program("go")?;
    let source = repository().join("tests/binaries").join(name);
    let mut built = BUILT.lock().expect("no earlier build has failed");
    if built.insert(name.to_owned()) {
        Ran::from(
            Sandbox::new()
                .command("provider build")
                .arg(&source)
                .output()
                .expect("pravo starts"),
        )
        .exits(0);
    }
    Some(source.join("build/provider.wasm"))
}

/// The path of version 1.0.0 of `test/NAME` in a mirror.
pub fn executable(mirror: &Path, name: &str) -> PathBuf {
    mirror.join(format!(
        "registry.terraform.io/test/{name}/1.0.0/{}/terraform-provider-{name}_v1.0.0",
        Platform::current()
    ))
}

//! Builds the bundled providers as components.
//!
//! A nested cargo, with its own target directory and environment, builds `providers-wasm/*` for
//! `wasm32-wasip2`. `PRAVO_COMPONENTS=DIR` embeds the prebuilt `DIR/random.wasm` and the others
//! instead. `PRAVO_WASM_CARGO=PROGRAM` runs that program instead of cargo, if the target needs
//! another toolchain.
//!
//! The build script of `pravo-bundled` gets the result in two variables:
//! `DEP_PRAVO_COMPONENTS_NAMES` lists the providers, and `DEP_PRAVO_COMPONENTS_DIRECTORY` has a
//! file `NAMESPACE/NAME.wasm` for each.

mod inputs;
mod remap;

use std::env;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The crate of `NAMESPACE/NAME` is `provider-NAME`.
const PROVIDERS: &[&str] = &[
    "hashicorp/http",
    "hashicorp/local",
    "hashicorp/null",
    "hashicorp/random",
    "hashicorp/time",
    "hashicorp/tls",
    "pravo/kubernetes",
];

const MISSING: &str = "the bundled providers cannot be built: this Rust toolchain has no target wasm32-wasip2.
Add it with `rustup target add wasm32-wasip2`; if rustup cannot download, run `make`, which uses Debian's toolchain,
set PRAVO_WASM_CARGO to a program that is called like cargo and can build for that target,
or set PRAVO_COMPONENTS to a directory with NAME.wasm for each folder of providers-wasm";

fn main() {
    if let Err(error) = run() {
        println!("cargo::error={}", error.to_string().replace('\n', "\\n"));
        eprintln!("{error}");
        std::process::exit(1);
    }
}

/// Builds all components, or finds the prebuilt ones, and copies them into `OUT_DIR`.
fn run() -> Result<(), Box<dyn Error>> {
    for variable in ["PRAVO_COMPONENTS", "PRAVO_WASM_CARGO"] {
        println!("cargo::rerun-if-env-changed={variable}");
    }

    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    let prebuilt = env::var_os("PRAVO_COMPONENTS");
    let directory = match &prebuilt {
        Some(directory) => PathBuf::from(directory),
        None => build(&out)?,
    };

    for name in PROVIDERS {
        let component = component_file(&directory, name);
        copy(&component, &out.join(format!("{name}.wasm")))?;
        // A file that this script has just built would look newer than the script's run, and make
        // the next build run it again.
        if prebuilt.is_some() {
            println!("cargo::rerun-if-changed={}", component.display());
        }
    }

    println!("cargo::metadata=names={}", PROVIDERS.join(" "));
    println!("cargo::metadata=directory={}", out.display());
    Ok(())
}

/// A provider's component in `directory`: `NAME.wasm`, or else the file that cargo writes.
fn component_file(directory: &Path, provider: &str) -> PathBuf {
    let name = short_name(provider);
    let named = directory.join(format!("{name}.wasm"));
    if named.exists() {
        named
    } else {
        directory.join(format!("provider_{name}.wasm"))
    }
}

/// Copies a component without its permissions, so that a read-only original does not keep the next
/// build from overwriting the copy.
fn copy(component: &Path, destination: &Path) -> Result<(), Box<dyn Error>> {
    let bytes = fs::read(component)
        .map_err(|error| format!("cannot read the component {}: {error}", component.display()))?;
    if let Some(directory) = destination.parent() {
        fs::create_dir_all(directory)?;
    }
    Ok(fs::write(destination, bytes)?)
}

/// A provider's name without its namespace.
fn short_name(provider: &str) -> &str {
    provider.split_once('/').map_or(provider, |(_, name)| name)
}

/// Builds all providers and returns the directory that contains them.
fn build(out: &Path) -> Result<PathBuf, Box<dyn Error>> {
    let manifest =
        PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").ok_or("CARGO_MANIFEST_DIR is not set")?);
    let workspace = manifest
        .ancestors()
        .nth(3)
        .ok_or("the workspace is not where it should be")?
        .to_owned();
    let profile = if env::var("PROFILE")? == "release" {
        "component"
    } else {
        "component-dev"
    };
    let target = target_directory(out);

    let custom_cargo = env::var_os("PRAVO_WASM_CARGO");
    if custom_cargo.is_none() && !has_target() {
        return Err(MISSING.into());
    }

    let mut command = Command::new(custom_cargo.as_deref().unwrap_or("cargo".as_ref()));
    for (name, _) in env::vars_os() {
        if belongs_to_outer_build(&name.to_string_lossy()) {
            command.env_remove(name);
        }
    }
    command
        .current_dir(&workspace)
        .args([
            "build",
            "--locked",
            "--profile",
            profile,
            "--target",
            "wasm32-wasip2",
            "--target-dir",
        ])
        .arg(&target);
    command.args(remap::arguments(&workspace, &target));
    for provider in PROVIDERS {
        command.args(["--package", &format!("provider-{}", short_name(provider))]);
    }

    let status = command
        .status()
        .map_err(|error| format!("cannot run {}: {error}", command.get_program().display()))?;
    if !status.success() {
        return Err(format!(
            "the bundled providers cannot be built: {} failed with {status}; see its messages \
             above",
            command.get_program().display()
        )
        .into());
    }

    // Tell cargo which files must trigger another run of this script.
    let directory = target.join("wasm32-wasip2").join(profile);
    for provider in PROVIDERS {
        let component = directory.join(format!("provider_{}.wasm", short_name(provider)));
        for input in inputs::of(&component, &workspace, &target)? {
            println!("cargo::rerun-if-changed={}", input.display());
        }
    }
    Ok(directory)
}

/// The nested cargo's target directory. If `out` is below `TARGET/PROFILE/build`, then `cargo
/// build`, `cargo clippy` and the tests share `TARGET/components`. Cargo does not promise that
/// layout, and with any other, the components are built in `out` itself.
fn target_directory(out: &Path) -> PathBuf {
    out.ancestors()
        .find(|directory| directory.ends_with("build"))
        .and_then(|build| build.ancestors().nth(2))
        .unwrap_or(out)
        .join("components")
}

/// Whether a variable configures the outer build, rather than the machine.
fn belongs_to_outer_build(name: &str) -> bool {
    let machine_wide = [
        "CARGO_HOME",
        "CARGO_NET_",
        "CARGO_HTTP_",
        "CARGO_REGISTRY_",
        "CARGO_REGISTRIES_",
        "CARGO_SOURCE_",
        "CARGO_TERM_",
    ];
    let prefixes = [
        "RUSTC",
        "RUSTFLAGS",
        "CARGO",
        "TARGET",
        "HOST",
        "PROFILE",
        "OPT_LEVEL",
        "DEBUG",
        "OUT_DIR",
        "NUM_JOBS",
        "MAKEFLAGS",
    ];
    prefixes.iter().any(|prefix| name.starts_with(prefix))
        && !machine_wide.iter().any(|prefix| name.starts_with(prefix))
}

/// Whether the compiler has the target's standard library.
fn has_target() -> bool {
    let output = Command::new("rustc")
        .args(["--print", "target-libdir", "--target", "wasm32-wasip2"])
        .output();
    output.is_ok_and(|output| {
        output.status.success()
            && Path::new(String::from_utf8_lossy(&output.stdout).trim()).is_dir()
    })
}

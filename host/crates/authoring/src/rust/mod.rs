//! Providers in Rust, which cargo builds for `wasm32-wasip2`.

mod remap;
mod sdk;

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use pravo_diag::Diagnostic;
use pravo_registry::Package;
use serde::Deserialize;

use crate::embedded::ProjectFile;
use crate::language::Toolchain;
use crate::project::{BuildTool, Project};
use crate::reference::{self, ReferencePage};

/// The source of the template provider, which the guide explains and the tests run.
const SOURCE: &str = include_str!("../../../../../sdk/template/lib.rs");
const MANIFEST: &str = include_str!("../../../../../sdk/template/Cargo.toml.template");
const SERVICE: &str = include_str!("../../../../../sdk/template/service.py");

/// The name of the provider in the template.
const NAME: &str = "greeting";
/// The path of the SDK in the template's manifest.
const SDK: &str = "pravo-sdk/sdk";

/// The template's profile with all optimisations.
const PUBLISHED: &str = "published";

const CARGO: BuildTool = BuildTool {
    name: "cargo",
    if_missing: "install Rust from https://rustup.rs",
    if_failed: "see cargo's output above; `rustup target add wasm32-wasip2` installs the target \
                for components",
};

pub(crate) struct Rust;

impl Toolchain for Rust {
    fn project_file(&self) -> &'static str {
        "Cargo.toml"
    }

    fn template(&self, package: &Package) -> Vec<ProjectFile> {
        template(package, SDK)
    }

    fn sdk(&self) -> Result<Vec<ProjectFile>, Diagnostic> {
        sdk::files()
    }

    fn reference(&self) -> &'static [ReferencePage] {
        &[reference::RUST, reference::PROTOCOL]
    }

    fn test(&self, project: &Project) -> Result<(), Diagnostic> {
        // The tests are native, so they do not need the target for components.
        let cargo = BuildTool {
            if_failed: "see cargo's output above",
            ..CARGO
        };
        cargo.run(project.command("cargo").arg("test")).map(drop)
    }

    fn build(&self, project: &Project) -> Result<PathBuf, Diagnostic> {
        build(project, "release")
    }

    /// A project without the profile `published` is published as it is built.
    fn build_to_publish(&self, project: &Project) -> Result<PathBuf, Diagnostic> {
        let manifest = std::fs::read_to_string(project.directory.join(self.project_file()));
        let manifest = manifest
            .ok()
            .and_then(|text| text.parse::<toml::Table>().ok());
        let has_profile = manifest.is_some_and(|table| {
            table
                .get("profile")
                .and_then(|all| all.get(PUBLISHED))
                .is_some()
        });
        build(project, if has_profile { PUBLISHED } else { "release" })
    }
}

/// Builds the project with a cargo profile, and returns the path of the component. The machine's
/// own paths are kept out of the component.
fn build(project: &Project, profile: &str) -> Result<PathBuf, Diagnostic> {
    let environment = &project.environment;
    let cargo_home = environment
        .path("CARGO_HOME")
        .map(Path::to_owned)
        .or_else(|| Some(environment.home()?.join(".cargo")));

    // The directories of the dependencies have to exist before they can be renamed.
    CARGO.run(
        project
            .command("cargo")
            .args(["fetch", "--target", "wasm32-wasip2"]),
    )?;

    // cargo already gives the compiler relative paths for the project's own files.
    let remapping = remap::arguments(
        &[(&target_directory(project)?, "/target")],
        cargo_home,
        || project.command("rustc"),
    );

    // The variable selects a different cargo, for systems on which rustup cannot install the
    // target.
    let mut command = project.command(
        environment
            .get("PRAVO_WASM_CARGO")
            .unwrap_or(OsStr::new("cargo")),
    );
    command
        .args([
            "build",
            "--profile",
            profile,
            "--target",
            "wasm32-wasip2",
            "--message-format",
            "json-render-diagnostics",
        ])
        .args(remapping);
    if profile == PUBLISHED {
        // The variable overrides the profile, and an incremental build is not reproducible.
        command.env("CARGO_INCREMENTAL", "0");
    }

    last_built_component(&CARGO.run(command.stdout(Stdio::piped()))?).ok_or_else(|| {
        Diagnostic::error("provider.build", "the crate does not produce a component")
            .with_help("Cargo.toml needs a [lib] with crate-type = [\"cdylib\"]")
    })
}

/// The files of a new crate that depends on the SDK at the path `sdk`.
pub(crate) fn template(package: &Package, sdk: &str) -> Vec<ProjectFile> {
    let name = package.name();
    let type_name = format!("{}_card", name.replace('-', "_"));
    let source = SOURCE
        .replace(&format!("{NAME}_card"), &type_name)
        .replace(&token_variable(NAME), &token_variable(name))
        .replace(&format!("example/{NAME}"), &package.short());
    let quoted = |text: &str| toml::Value::from(text).to_string();
    let manifest = MANIFEST
        .replacen(&quoted(NAME), &quoted(name), 1)
        .replace(&quoted(SDK), &quoted(sdk));
    vec![
        ProjectFile::new("Cargo.toml", manifest),
        ProjectFile::new("src/lib.rs", source),
        ProjectFile::new("service.py", SERVICE),
        ProjectFile::new(".gitignore", "/target\n"),
    ]
}

/// The name of a variable cannot start with a digit.
fn token_variable(provider: &str) -> String {
    let name = provider.trim_start_matches(|c: char| !c.is_ascii_alphabetic());
    format!("{}_TOKEN", name.to_uppercase().replace('-', "_"))
}

/// Asks cargo where the project's build output goes.
fn target_directory(project: &Project) -> Result<PathBuf, Diagnostic> {
    #[derive(Deserialize)]
    struct Metadata {
        target_directory: PathBuf,
    }
    let output = CARGO.run(
        project
            .command("cargo")
            .args(["metadata", "--format-version", "1", "--no-deps"])
            .stdout(Stdio::piped()),
    )?;
    let metadata: Metadata = serde_json::from_slice(&output).map_err(|error| {
        Diagnostic::error(
            "provider.cargo",
            format!("cannot read the output of cargo metadata: {error}"),
        )
    })?;
    Ok(metadata.target_directory)
}

/// Returns the last component that cargo built, because dependencies come first.
fn last_built_component(messages: &[u8]) -> Option<PathBuf> {
    #[derive(Deserialize)]
    struct Message {
        #[serde(default)]
        filenames: Vec<PathBuf>,
    }
    let messages = serde_json::Deserializer::from_slice(messages)
        .into_iter::<Message>()
        .map_while(Result::ok);
    messages
        .flat_map(|message| message.filenames)
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == "wasm")
        })
        .last()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_crate_has_the_name_of_the_package() {
        let files = template(
            &Package::from_short("acme/dns-zone").unwrap(),
            "/sources/sdk",
        );
        let (manifest, source) = (files[0].text(), files[1].text());
        assert!(
            manifest.starts_with("[package]\nname = \"dns-zone\"\n")
                && manifest.contains("pravo-sdk = { path = \"/sources/sdk\" }")
        );
        assert!(
            source.contains("name: \"acme/dns-zone\"")
                && source.contains("name = \"dns_zone_card\"")
                && source.contains("DNS_ZONE_TOKEN")
                && !source.contains("greeting_")
        );
    }

    #[test]
    fn the_component_is_found_among_the_messages() {
        let messages = br#"{"reason":"compiler-artifact","filenames":["/t/libserde.rlib"]}
{"reason":"compiler-artifact","filenames":["/t/greeting.wasm","/t/libgreeting.rlib"]}
{"reason":"build-finished","success":true}
"#;
        assert_eq!(
            last_built_component(messages),
            Some("/t/greeting.wasm".into())
        );
        assert_eq!(
            last_built_component(b"{\"reason\":\"build-finished\"}"),
            None
        );
    }
}

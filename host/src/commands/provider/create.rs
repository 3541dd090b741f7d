//! `pravo provider new`: creates a crate with a working provider.

use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_registry::Package;

use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};

/// The source of the template provider, which the guide explains and the tests run.
const SOURCE: &str = include_str!("../../../../sdk/template/lib.rs");
const MANIFEST: &str = include_str!("../../../../sdk/template/Cargo.toml.template");

/// The name of the provider in the template.
const NAME: &str = "greeting";
/// The path of the SDK in the template's manifest.
const SDK: &str = "../pravo/sdk";

pub(super) fn run(context: &CommandContext, package: &Package, sdk: Option<&Path>) -> Outcome {
    let directory = context.directory().join(package.name());
    let folder = context.directory().join(sdk.unwrap_or(Path::new("pravo/sdk")));
    let written = if sdk.is_some() { folder.canonicalize().unwrap_or_else(|_| folder.clone()) } else { SDK.into() };
    if !folder.join("Cargo.toml").is_file() {
        let help = "the SDK is the folder `sdk` of pravo's sources: name it with --sdk";
        return Err(Failure::of(Diagnostic::error("provider.sdk", format!("there is no SDK in {}", folder.display())).with_help(help)));
    }
    std::fs::create_dir(&directory).map_err(|error| Failure::file("create", Path::new(package.name()), &error))?;
    for (name, text) in files(package, &written.to_string_lossy()) {
        let path = directory.join(name);
        let made = path.parent().map_or(Ok(()), std::fs::create_dir_all).and_then(|()| std::fs::write(&path, text));
        made.map_err(|error| Failure::file("write", &path, &error))?;
    }
    let name = package.name();
    context.terminal.line(&format!("{name}/ holds the provider {}. What to do next:", package.short()));
    context.terminal.line(&format!("  pravo provider test {name}\n  pravo provider build {name}"));
    Ok(Done::Success)
}

/// The files of the crate, by path.
fn files(package: &Package, sdk: &str) -> [(&'static str, String); 3] {
    let named = |text: &str| text.replace(&format!("example/{NAME}"), &package.short()).replace(NAME, package.name());
    let source = named(SOURCE).replace(&format!("{}_card", package.name()), &format!("{}_card", package.name().replace('-', "_")));
    [("Cargo.toml", named(MANIFEST).replace(SDK, sdk)), ("src/lib.rs", source), (".gitignore", "/target\n".to_owned())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_crate_has_the_name_of_the_package() {
        let package = Package::from_short("acme/dns-zone").unwrap();
        let [(_, manifest), (_, source), _] = files(&package, "/sources/sdk");
        assert!(manifest.starts_with("[package]\nname = \"dns-zone\"\n") && manifest.contains("pravo-sdk = { path = \"/sources/sdk\" }"));
        assert!(source.contains("name: \"acme/dns-zone\"") && source.contains("name = \"dns_zone_card\"") && !source.contains(NAME));
    }
}

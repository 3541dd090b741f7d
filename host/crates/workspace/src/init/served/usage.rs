//! What a project says about the provider that is being installed.

use std::collections::BTreeSet;
use std::path::PathBuf;

use pravo_protected::names::TERRAFORM_LOCK;
use pravo_protected::roots::Code;
use pravo_protected::{contents, terraform};
use pravo_registry::Package;
use pravo_terraform::tree::version_constraints;

use super::units;
use crate::Loader;

#[derive(Default)]
pub(super) struct ProjectUsage {
    /// The root, and the units of Terragrunt that share its installation.
    pub(super) roots: Vec<PathBuf>,
    pub(super) constraints: Vec<String>,
    /// The registry hosts under which they require the provider.
    pub(super) hosts: BTreeSet<String>,
}

impl ProjectUsage {
    /// Reads the roots, their local modules, and those that `terraform init` has downloaded.
    pub(super) fn find(loader: &Loader, package: &Package) -> Self {
        let root = loader.directory();
        let mut roots = vec![root.to_owned()];
        roots.extend(units::sharing(root, package));
        let data = terraform::data_directory(root, loader.environment());
        let mut directories: BTreeSet<_> = terraform::installed_modules(root, &data)
            .into_iter()
            .collect();
        let mut files: BTreeSet<_> = roots.iter().map(|root| root.join(TERRAFORM_LOCK)).collect();
        for code in roots.iter().map(|root| Code::of(root)) {
            directories.extend(code.directories);
            files.extend(code.files);
        }
        let scope = loader.scope();
        let import_path = package.to_string();
        let constraints: BTreeSet<_> = directories
            .iter()
            .flat_map(|directory| version_constraints(directory, &scope, &import_path))
            .collect();
        let texts = files.iter().filter_map(|file| contents::text(file));
        Self {
            roots,
            constraints: constraints.into_iter().collect(),
            hosts: texts
                .flat_map(|text| hosts_in(&text, &package.short()))
                .collect(),
        }
    }
}

/// The hosts in `source = "HOST/NAME"` and in a lock file's `provider "HOST/NAME"`. This searches
/// the text, because Terragrunt generates `required_providers` from a string.
fn hosts_in(text: &str, name: &str) -> Vec<String> {
    let text = text.to_lowercase();
    let host_before = |(end, _)| {
        let (before, host) = text.get(..end)?.rsplit_once('"')?;
        let key = before.trim_end_matches([' ', '\t', '=', ':', '"']);
        let is_host = host.starts_with(char::is_alphanumeric)
            && host
                .chars()
                .all(|c| c.is_alphanumeric() || ".-:".contains(c));
        (is_host && (key.ends_with("source") || key.ends_with("provider"))).then(|| host.to_owned())
    };
    text.match_indices(&format!("/{name}\""))
        .filter_map(host_before)
        .collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_address_of_a_provider_has_its_host() {
        let text = r#"dns = { source = "One.Example/acme/dns" }
            {"source": "two.example:8443/acme/dns"}
            provider "three.example/acme/dns" {
            source = "acme/dns"
            source = "../acme/dns"
            image = "images.example/acme/dns""#;
        assert_eq!(
            super::hosts_in(text, "acme/dns"),
            ["one.example", "two.example:8443", "three.example"]
        );
    }
}

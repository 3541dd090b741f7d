//! The package that Terraform installs in place of a component: a script that starts pravo.
//!
//! A script from the provider's author would run outside the sandbox, so pravo writes its own. Its
//! bytes depend only on the provider's name and version, and **must never change**, because
//! `.terraform.lock.hcl` has their hash. That hash is thus the same on every machine.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Cursor, ErrorKind, Read as _, Write as _};
use std::ops::Range;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use pravo_diag::Diagnostic;
use pravo_files::Environment;
use semver::Version;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipArchive, ZipWriter};

use crate::binaries::address::{OPENTOFU_HOST, TERRAFORM_HOST};
use crate::binaries::config::{CliConfig, InstallLocation, TERRAFORM_LOCK};
use crate::binaries::{PackageHash, ProviderAddress};
use crate::{ContentHash, Error, Package, files};

/// The mirror in a root that Terraform and OpenTofu search without being told to.
pub const PROJECT_MIRROR: &str = "terraform.d/plugins";

const PLATFORMS: [&str; 4] = ["darwin_amd64", "darwin_arm64", "linux_amd64", "linux_arm64"];
const MAX_LOCK_BYTES: u64 = 4 << 20;
const MAX_PACKAGE_BYTES: u64 = 4096;

/// The two ways in which a filesystem mirror can hold a package. Its hash is the same in both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// A directory, in which a reviewer can read the script.
    Unpacked,
    /// A zip archive. Terragrunt adds a file with absolute paths to every directory that it copies,
    /// which would give an unpacked package another hash in each checkout.
    Packed,
}

const LAYOUTS: [Layout; 2] = [Layout::Unpacked, Layout::Packed];

/// The launcher of one version of a component.
#[derive(Clone, Debug)]
pub struct Launcher {
    package: Package,
    version: Version,
    /// A name without a host means one registry to Terraform, and another to OpenTofu.
    addresses: Vec<ProviderAddress>,
}

impl Launcher {
    /// Describes the launcher of one version, under the addresses that Terraform and OpenTofu give
    /// the package.
    ///
    /// # Errors
    /// If Terraform does not accept the package's name.
    pub fn new(package: &Package, version: &Version) -> Result<Self, Diagnostic> {
        let invalid = |reason: String| {
            let summary = format!("Terraform cannot use the name {}", package.short());
            Diagnostic::error("provider.serve", summary).with_detail(reason)
        };
        let is_accepted =
            |part: &str| !(part.contains('_') || part.contains("--") || part.ends_with('-'));
        if !is_accepted(package.namespace()) || !is_accepted(package.name()) {
            return Err(invalid(
                "It allows only letters and digits, with single dashes between them.".to_owned(),
            ));
        }
        let mut addresses = [OPENTOFU_HOST, TERRAFORM_HOST]
            .iter()
            .map(|host| ProviderAddress::of(package, host))
            .collect::<Result<Vec<_>, _>>()
            .map_err(|error| invalid(error.to_string()))?;
        addresses.dedup();
        Ok(Self {
            package: package.clone(),
            version: version.clone(),
            addresses,
        })
    }

    /// Adds the package's addresses under further registry hosts.
    ///
    /// # Errors
    /// If one is not a host name.
    pub fn under_hosts<'a>(
        mut self,
        hosts: impl IntoIterator<Item = &'a String>,
    ) -> Result<Self, Diagnostic> {
        for host in hosts {
            self.add(ProviderAddress::of(&self.package, host).map_err(|_| {
                Diagnostic::error("provider.serve", format!("{host:?} is not a host name"))
                    .with_help("write the first part of the provider's source, such as providers.example.com")
            })?);
        }
        Ok(self)
    }

    /// Adds the hosts under which a mirror has some version of this launcher, so that an upgrade
    /// replaces them all.
    #[must_use]
    pub fn under_hosts_of(mut self, mirror: &Path) -> Self {
        for host in names_in(mirror) {
            if let Ok(address) = ProviderAddress::of(&self.package, &host) {
                let there = Self {
                    addresses: vec![address.clone()],
                    ..self.clone()
                };
                if !there.installed(mirror).is_empty() {
                    self.add(address);
                }
            }
        }
        self
    }

    fn add(&mut self, address: ProviderAddress) {
        if !self.addresses.contains(&address) {
            self.addresses.push(address);
        }
    }

    /// The `source` to write in `required_providers`: the first address on a private host, or else
    /// the name without a host.
    pub fn source(&self) -> String {
        let private = self.addresses.iter().find(|address| !address.is_public());
        private.map_or_else(|| self.package.short(), ToString::to_string)
    }

    fn with_version(&self, version: Version) -> Self {
        Self {
            version,
            ..self.clone()
        }
    }

    fn file_name(&self) -> String {
        format!(
            "terraform-provider-{}_v{}",
            self.package.name(),
            self.version
        )
    }

    /// The text of the script. Neither a name nor a version can contain anything that is special to
    /// the shell. Terraform shows the first line of the output if it is not a handshake.
    fn script(&self) -> String {
        let name = self.package.short();
        let version = &self.version;
        format!(
            "#!/bin/sh\n\
             # Written by pravo provider install. pravo.lock pins the provider and what it may do.\n\
             if ! command -v pravo >/dev/null; then\n\
             \techo '{name} runs in the sandbox of pravo. Install pravo, and add it to the PATH.'\n\
             \texit 1\n\
             fi\n\
             exec pravo provider serve {name} {version} --launcher \"$0\"\n"
        )
    }

    /// The `h1:` hash of the package that holds only the script.
    fn hash(&self) -> String {
        let files = [(self.file_name(), ContentHash::of(self.script().as_bytes()))];
        PackageHash::of_files(&files.into()).to_string()
    }

    /// The script in a zip archive, whose bytes are the same on every run.
    fn archive(&self) -> io::Result<Vec<u8>> {
        let options = SimpleFileOptions::default()
            .compression_method(CompressionMethod::Stored)
            .last_modified_time(DateTime::default())
            .unix_permissions(0o755);
        let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
        archive.start_file(self.file_name(), options)?;
        archive.write_all(self.script().as_bytes())?;
        Ok(archive.finish()?.into_inner())
    }

    /// The launcher's files in a mirror: one for each of its addresses and each platform.
    fn paths(&self, mirror: &Path, layout: Layout) -> Vec<PathBuf> {
        let name = self.package.name();
        let version = &self.version;
        let files = PLATFORMS.map(|platform| match layout {
            Layout::Unpacked => format!("{version}/{platform}/{}", self.file_name()),
            Layout::Packed => format!("terraform-provider-{name}_{version}_{platform}.zip"),
        });
        let of_address = |address: &ProviderAddress| {
            files
                .each_ref()
                .map(|file| address.below(mirror).join(file))
        };
        self.addresses.iter().flat_map(of_address).collect()
    }

    /// Writes the launcher to a filesystem mirror, for all its addresses and platforms.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn write(&self, mirror: &Path, layout: Layout) -> Result<(), Error> {
        let (bytes, mode) = match layout {
            Layout::Unpacked => (self.script().into_bytes(), 0o755),
            Layout::Packed => (
                self.archive().map_err(Error::system("write", mirror))?,
                0o644,
            ),
        };
        for path in self.paths(mirror, layout) {
            let directory = path.parent().unwrap_or(mirror);
            fs::create_dir_all(directory).map_err(Error::system("create", directory))?;
            files::replace(&path, &bytes)?;
            fs::set_permissions(&path, fs::Permissions::from_mode(mode))
                .map_err(Error::system("write", &path))?;
        }
        Ok(())
    }

    /// The first of Terraform's filesystem mirrors that has some version of this launcher. `None`
    /// if the project's own mirror has one.
    pub fn shared_mirror(&self, root: &Path, environment: &Environment) -> Option<PathBuf> {
        let has_it = |mirror: &PathBuf| !self.installed(&root.join(mirror)).is_empty();
        if has_it(&PROJECT_MIRROR.into()) {
            return None;
        }
        let mirrors = match CliConfig::read(environment).ok()?.installation {
            Some((_, methods)) => methods
                .into_iter()
                .filter_map(|method| match method.location {
                    InstallLocation::FilesystemMirror(path) => Some(path),
                    _ => None,
                })
                .collect(),
            None => crate::binaries::config::implied_mirrors(environment, root),
        };
        mirrors.into_iter().find(has_it)
    }

    /// The files in a mirror that hold some version of this launcher, each with its layout. Other
    /// packages of the same name are left out.
    fn installed(&self, mirror: &Path) -> Vec<(PathBuf, Layout)> {
        let names = self
            .addresses
            .iter()
            .flat_map(|address| names_in(&address.below(mirror)));

        // A name is either `VERSION` or `terraform-provider-TYPE_VERSION_OS_ARCH.zip`.
        let versions =
            names.filter_map(|name| name.split('_').nth(1).unwrap_or(&name).parse().ok());
        let mut found = Vec::new();
        for version in versions.collect::<BTreeSet<Version>>() {
            let launcher = self.with_version(version);
            for layout in LAYOUTS {
                let mut paths = launcher.paths(mirror, layout);
                paths.retain(|path| read_script(path, layout) == Some(launcher.script()));
                found.extend(paths.into_iter().map(|path| (path, layout)));
            }
        }
        found
    }

    /// Whether a mirror has some version of this launcher as a directory.
    pub fn is_unpacked_in(&self, mirror: &Path) -> bool {
        self.installed(mirror)
            .iter()
            .any(|(_, layout)| *layout == Layout::Unpacked)
    }

    /// Removes the launchers in the other layout, and those of all other versions, of which
    /// Terraform would select the newest.
    ///
    /// # Errors
    /// If a file cannot be removed.
    pub fn remove_others(&self, mirror: &Path, layout: Layout) -> Result<(), Error> {
        let kept = self.paths(mirror, layout);
        for (path, _) in self.installed(mirror) {
            if !kept.contains(&path) {
                fs::remove_file(&path).map_err(Error::system("remove", &path))?;
                // The directories of the platform and the version stay if they have other files.
                for directory in path.ancestors().skip(1).take(2) {
                    let _ = fs::remove_dir(directory);
                }
            }
        }
        Ok(())
    }

    /// The text of `.terraform.lock.hcl` with this launcher's version and hash, or `None` if
    /// nothing changes. Otherwise the only way to select another version would be to upgrade all
    /// providers.
    ///
    /// If Terragrunt has copied an unpacked launcher (`was_copied`), the file has the hash of that
    /// copy.
    ///
    /// A block counts as this launcher's if it has the launcher's hash for the version that the
    /// block locks. Addresses without a block are skipped, and no block is added.
    ///
    /// # Errors
    /// If the file pins other code under this name.
    pub fn updated_terraform_lock(
        &self,
        text: &str,
        was_copied: bool,
    ) -> Result<Option<String>, Diagnostic> {
        let mut updated = text.to_owned();
        for address in &self.addresses {
            let Some(range) = locked_block(&updated, address) else {
                continue;
            };
            let block = updated.get(range.clone()).unwrap_or_default();
            let locked = locked_version(block).map(|version| self.with_version(version));

            // Only a package from a registry has `zh:` hashes.
            let is_copy = was_copied && !block.contains("zh:");
            let hash = block.split('"').find(|hash| {
                locked.as_ref().is_some_and(|locked| *hash == locked.hash())
                    || (is_copy && hash.starts_with("h1:"))
            });
            let Some((locked, hash)) = locked.zip(hash) else {
                return Err(Diagnostic::error(
                    "provider.serve",
                    format!("the root already uses another provider named {address}"),
                )
                .with_help(format!(
                    "if the WebAssembly provider is meant to take over its resources, delete its \
                     block from {TERRAFORM_LOCK}, and run this command again"
                )));
            };

            let quoted = |launcher: &Self| format!("\"{}\"", launcher.version);
            let block = block
                .replacen(&quoted(&locked), &quoted(self), 1)
                .replace(hash, &self.hash());
            updated.replace_range(range, &block);
        }
        Ok((updated != text).then_some(updated))
    }

    /// Advice on what to add to Terraform's CLI configuration so that it searches `mirror`. `None`
    /// if it already does, or if the configuration cannot be read.
    pub fn missing_configuration(
        &self,
        root: &Path,
        mirror: &Path,
        environment: &Environment,
    ) -> Option<String> {
        let real = |path: &Path| path.canonicalize().ok();
        let is_mirror = |path: &PathBuf| real(path).is_some_and(|path| Some(path) == real(mirror));
        let addresses = self.addresses.iter().collect::<Vec<_>>();

        // The configuration file to change, unless the mirror is already searched.
        let file = match CliConfig::read(environment).ok()?.installation {
            Some((file, methods)) => {
                let mut methods = methods
                    .iter()
                    .filter(|method| method.serves(&addresses, OPENTOFU_HOST));
                let is_listed = methods.any(|method| match &method.location {
                    InstallLocation::FilesystemMirror(path) => is_mirror(path),
                    _ => false,
                });
                (!is_listed).then(|| file.display().to_string())
            }
            None => {
                let implied = crate::binaries::config::implied_mirrors(environment, root);
                (!implied.iter().any(is_mirror))
                    .then(|| crate::binaries::config::name_for_messages(environment))
            }
        }?;

        let name = self.source();
        let path = mirror.strip_prefix(root).unwrap_or(mirror);
        Some(format!(
            "Terraform and OpenTofu will not look there until provider_installation in {file} has \
             this, and any direct block excludes the provider:\n  \
             filesystem_mirror {{\n    path    = {path:?}\n    include = [{name:?}]\n  }}"
        ))
    }
}

/// The names in a directory, which are none if it cannot be read.
fn names_in(directory: &Path) -> Vec<String> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect()
}

/// The text of a file in a mirror or, for a packed one, of the first file in the archive.
fn read_script(path: &Path, layout: Layout) -> Option<String> {
    let bytes = pravo_files::read_bytes(path, MAX_PACKAGE_BYTES).ok()?;
    if layout == Layout::Unpacked {
        return String::from_utf8(bytes).ok();
    }
    let mut archive = ZipArchive::new(Cursor::new(bytes)).ok()?;
    io::read_to_string(archive.by_index(0).ok()?.take(MAX_PACKAGE_BYTES)).ok()
}

/// Reads `.terraform.lock.hcl`, which counts as empty if the root has none.
///
/// # Errors
/// If it cannot be read.
pub fn read_terraform_lock(root: &Path) -> Result<String, Error> {
    let path = root.join(TERRAFORM_LOCK);
    match pravo_files::read_text(&path, MAX_LOCK_BYTES) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
        read => read.map_err(Error::system("read", &path)),
    }
}

/// Replaces `.terraform.lock.hcl`.
///
/// # Errors
/// If it cannot be written.
pub fn write_terraform_lock(root: &Path, text: &str) -> Result<(), Error> {
    files::replace(&root.join(TERRAFORM_LOCK), text.as_bytes())
}

/// The range of a provider's block in `.terraform.lock.hcl`, up to its closing brace. In the layout
/// that Terraform writes, a block has no nested braces.
fn locked_block(text: &str, address: &ProviderAddress) -> Option<Range<usize>> {
    let start = text.find(&format!("provider \"{address}\""))?;
    Some(start..start + text.get(start..)?.find('}')?)
}

/// The version in a provider's block of `.terraform.lock.hcl`.
fn locked_version(block: &str) -> Option<Version> {
    let line = block
        .lines()
        .find(|line| line.trim_start().starts_with("version"))?;
    line.split('"').nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn launcher(version: &str) -> Launcher {
        let package = Package::from_short("example/greeting").unwrap();
        Launcher::new(&package, &version.parse().unwrap()).unwrap()
    }

    fn lock(version: &str, hash: &str) -> String {
        format!(
            "provider \"registry.terraform.io/example/greeting\" {{\r\n  version     = \"{version}\"\r\n  \
             constraints = \">= 1.0.0\"\r\n  hashes = [\r\n    \"{hash}\",\r\n  ]\r\n}}\r\n"
        )
    }

    /// Terraform has written this hash to lock files.
    #[test]
    fn the_launcher_never_changes() {
        assert_eq!(
            launcher("1.0.0").hash(),
            "h1:nToGIPDLt1lcIz8j3MXwiU4xM6/vp5MDHCSRnBhxwdg="
        );
    }

    #[test]
    fn only_a_launcher_is_replaced_in_terraforms_lock_file() {
        let (old, new) = (launcher("1.0.0"), launcher("1.1.0"));
        let before = lock("1.0.0", &old.hash());
        assert_eq!(old.updated_terraform_lock(&before, false), Ok(None));
        assert_eq!(
            new.updated_terraform_lock(&before, false),
            Ok(Some(lock("1.1.0", &new.hash())))
        );
        assert!(
            new.updated_terraform_lock(&lock("1.0.0", "h1:other"), false)
                .is_err()
        );
        assert_eq!(
            old.updated_terraform_lock(&lock("1.0.0", "h1:copy"), true),
            Ok(Some(before))
        );
    }

    #[test]
    fn an_upgrade_replaces_the_launchers_of_every_host_and_layout() {
        let mirror = tempfile::tempdir().unwrap();
        let old = launcher("1.0.0")
            .under_hosts([&"example.com".to_owned()])
            .unwrap();
        for layout in LAYOUTS {
            old.write(mirror.path(), layout).unwrap();
        }
        let new = launcher("1.1.0").under_hosts_of(mirror.path());
        new.write(mirror.path(), Layout::Packed).unwrap();
        new.remove_others(mirror.path(), Layout::Packed).unwrap();
        let mut names = names_in(&mirror.path().join("example.com/example/greeting"));
        names.sort();
        assert_eq!(
            names,
            PLATFORMS.map(|one| format!("terraform-provider-greeting_1.1.0_{one}.zip"))
        );
    }
}

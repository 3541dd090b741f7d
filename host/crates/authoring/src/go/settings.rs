//! The settings file, which says what a Terraform provider's source code does not: its name, its
//! version and its needs.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_model::capability::Needs;
use pravo_registry::Package;
use serde::Deserialize;

use crate::manifest::Declaration;
use crate::project::file_error;

pub(super) const FILE: &str = "pravo-provider.toml";
const MAX_FILE: u64 = 1 << 20;

const WORLD: &str = "0.2";

const EXAMPLE: &str = r#"name = "acme/dns"
version = "1.0.0"

[needs]
net = ["api.acme.example"]"#;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct GoSettings {
    name: String,
    pub(super) version: String,
    #[serde(default)]
    needs: Needs,
    /// The directory of package `main`, relative to the settings file.
    #[serde(default)]
    main: String,
    /// Go's build tags.
    #[serde(default)]
    pub(super) tags: Vec<String>,
    /// Whether the provider may run in several instances, which share no locks, logins or limiters.
    #[serde(default)]
    pub(super) concurrent: bool,
    /// The names that earlier releases had for each resource type.
    #[serde(default)]
    former_names: BTreeMap<String, Vec<String>>,
    /// The resource types that set their state only after the service has confirmed the creation.
    #[serde(default)]
    confirms_create: Vec<String>,
}

impl GoSettings {
    pub(super) fn read(directory: &Path) -> Result<Self, Diagnostic> {
        let path = directory.join(FILE);
        match pravo_files::read_text(&path, MAX_FILE) {
            Ok(text) => Self::parse(&text).map_err(|reason| {
                refusal(format!("{} is invalid", path.display())).with_detail(reason)
            }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Err(refusal(format!(
                "there is no {FILE} in {}",
                directory.display()
            ))),
            Err(error) => Err(file_error("read", &path, &error)),
        }
    }

    /// Parses and validates the settings. The manifest is checked again when it is attached, but a
    /// mistake should not have to wait for the compiler.
    fn parse(text: &str) -> Result<Self, String> {
        let settings: Self =
            toml::from_str(text).map_err(|error| error.to_string().trim_end().to_owned())?;
        Package::from_short(&settings.name).map_err(|error| format!("name: {error}"))?;
        semver::Version::parse(&settings.version).map_err(|error| {
            format!(
                "version: {:?} is not a semantic version: {error}",
                settings.version
            )
        })?;
        let renamed = &settings.former_names;
        check_type_names(
            "former_names",
            renamed.keys().chain(renamed.values().flatten()),
        )?;
        check_type_names("confirms_create", settings.confirms_create.iter())?;
        Ok(settings)
    }

    /// The former names as the adapter takes them: `FORMER:CURRENT,…`.
    pub(super) fn former_names(&self) -> String {
        let pairs = self.former_names.iter().flat_map(|(current, names)| {
            names
                .iter()
                .map(move |former| format!("{former}:{current}"))
        });
        pairs.collect::<Vec<_>>().join(",")
    }

    /// The types that confirm their creates, as the adapter takes them: `NAME,…`.
    pub(super) fn confirms_create(&self) -> String {
        self.confirms_create.join(",")
    }

    /// The main package as an argument for `go`, which would otherwise take it for an import path
    /// or a flag.
    pub(super) fn main_package(&self) -> String {
        format!("./{}", self.main)
    }

    /// Converts the settings to a manifest. Go's runtime seeds itself and schedules by the clock,
    /// so every provider needs randomness and the clock.
    pub(super) fn declaration(self) -> Declaration {
        let needs = Needs {
            clock: true,
            random: true,
            ..self.needs
        };
        Declaration {
            world: WORLD.to_owned(),
            name: self.name,
            version: self.version,
            needs,
        }
    }
}

/// Checks the names in a setting. They become part of the linker's flags, in which a space or a
/// comma would start something else.
fn check_type_names<'a>(
    setting: &str,
    mut names: impl Iterator<Item = &'a String>,
) -> Result<(), String> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
    match names.find(|name| name.is_empty() || !name.chars().all(is_allowed)) {
        Some(name) => Err(format!("{setting}: {name:?} is not the name of a type")),
        None => Ok(()),
    }
}

fn refusal(summary: String) -> Diagnostic {
    Diagnostic::error("provider.settings", summary).with_help(format!(
        "a provider in Go states its name, version and needs in {FILE}:\n{EXAMPLE}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example_is_valid_and_also_needs_what_the_runtime_does() {
        let Declaration { name, needs, .. } = GoSettings::parse(EXAMPLE).unwrap().declaration();
        assert_eq!(
            (name.as_str(), needs.net.len(), needs.clock, needs.random),
            ("acme/dns", 1, true, true)
        );
    }

    #[test]
    fn mistakes_are_named() {
        for (from, to, reason) in [
            ("[needs]", "[need]", "unknown field `need`"),
            ("net =", "network =", "unknown field `network`"),
            (
                "1.0.0",
                "1.0.0 -X main.other=1",
                "is not a semantic version",
            ),
            ("acme/dns", "dns", "name: "),
            (
                "[needs]",
                "former_names.a = ['b -X c']\n[needs]",
                "is not the name of a type",
            ),
            (
                "[needs]",
                "confirms_create = ['a,b']\n[needs]",
                "confirms_create: \"a,b\" is not the name of a type",
            ),
            ("version = \"1.0.0\"", "", "missing field `version`"),
        ] {
            let refusal = GoSettings::parse(&EXAMPLE.replace(from, to)).unwrap_err();
            assert!(refusal.contains(reason), "{refusal}");
        }
    }
}

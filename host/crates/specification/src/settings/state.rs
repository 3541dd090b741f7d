//! `$settings.state`, and the states in `$settings.roots`.

use std::time::Duration;

use pravo_diag::{Subcommand, message};
use pravo_model::settings::{Bucket, KeySource, Location, StateSettings};

use super::reader::{SettingsReader, below, name};
use crate::load::stages::check_stage_name;
use crate::tree::{Data, Tree};

pub(crate) const STORES: &[&str] = &["redb", "s3", "gcs", "azure", "postgres"];

/// The field of the root's own state that says whether each stage adds `@NAME` to its location.
pub(super) const STAGE_SUFFIX: &str = "stage_suffix";
/// The field of another root's state that names the stage to read.
pub(super) const OF_STAGE: &str = "of_stage";

impl SettingsReader<'_> {
    /// Reads the settings of one state. It is an error if they configure more than one store.
    /// `stage_field` is the field about stages that this state may have.
    pub(super) fn state(&mut self, path: &[&str], tree: &Tree, stage_field: &str) -> StateSettings {
        let mut stage = None;
        let mut state = StateSettings::default();
        let mut stores = Vec::new();
        for (field, tree) in self.fields(
            path,
            tree,
            &[
                STORES,
                &["lease", "timeout", "encryption", "login", stage_field],
            ]
            .concat(),
        ) {
            let at = below(path, field);
            match field.as_str() {
                "lease" => state.lease = self.duration(&at, tree).unwrap_or(state.lease),
                "timeout" => state.timeout = self.duration(&at, tree).unwrap_or(state.timeout),
                "encryption" => state.keys = self.keys(&at, tree),
                "login" => state.uses_backend_login = self.is_backend_login(&at, tree),
                STAGE_SUFFIX => match tree.data {
                    Data::Bool(has_suffix) => state.has_stage_suffix = has_suffix,
                    _ => self.mistyped(&at, "bool", tree),
                },
                OF_STAGE => stage = self.stage_name(&at, tree),
                "postgres" => {
                    let fields = self.fields(&at, tree, &["url", "name", "schema"]);
                    let url = self.optional(&at, fields, "url");
                    let name = self.required(&at, fields, "name");
                    state.schema = self.optional(&at, fields, "schema");
                    stores.extend(name.map(|name| ("postgres", Location::Postgres { url, name })));
                }
                // `#Settings` sets the default file even if another store is configured.
                store => stores.extend(
                    self.location(&at, store, tree)
                        .filter(|location| *location != state.location)
                        .map(|found| (store, found)),
                ),
            }
        }

        if let [(one, _), (other, _), ..] = stores.as_slice() {
            let help = message!(
                "keep only one; to move a state from one backend to another, use {}",
                Subcommand::StateMoveTo
            );
            self.error_at_label(
                &below(path, other),
                format!("{} configures two backends, {one} and {other}", name(path)),
                help,
            );
        }
        if let Some((_, location)) = stores.pop() {
            state.location = location;
        }
        if let Some(stage) = stage {
            state.location = state.location.of_stage(&stage);
        }
        state
    }

    fn stage_name(&mut self, path: &[&str], tree: &Tree) -> Option<String> {
        let stage = self.text(path, tree)?;
        if let Err(invalid) = check_stage_name(&stage) {
            self.error(path, invalid.summary.to_string(), invalid.help.to_string());
        }
        Some(stage)
    }

    fn is_backend_login(&mut self, path: &[&str], tree: &Tree) -> bool {
        let login = self.text(path, tree);
        if let Some(other) = login.as_ref().filter(|login| *login != "backend") {
            self.error(
                path,
                format!(r#"{} must be "backend", not {other:?}"#, name(path)),
                "leave it out to log in through the environment".to_owned(),
            );
        }
        login.is_some()
    }

    /// Reads the settings of a file or a bucket store. Returns `None` for other stores, and if a
    /// required field is missing.
    fn location(&mut self, path: &[&str], store: &str, tree: &Tree) -> Option<Location> {
        match store {
            "redb" => {
                let fields = self.fields(path, tree, &["path"]);
                self.optional(path, fields, "path").map(Location::File)
            }
            "s3" => self.s3(path, tree).map(Location::S3),
            "gcs" => self.bucket(path, tree, "bucket", &[]).map(Location::Gcs),
            "azure" => self
                .bucket(path, tree, "container", &["account"])
                .map(Location::Azure),
            _ => None,
        }
    }

    fn s3(&mut self, path: &[&str], tree: &Tree) -> Option<Bucket> {
        let bucket = self.bucket(
            path,
            tree,
            "bucket",
            &["region", "profile", "server_side_encryption", "kms_key_id"],
        )?;
        let at = below(path, "server_side_encryption");
        match bucket.server_side_encryption.as_deref() {
            Some("AES256") if bucket.kms_key_id.is_some() => {
                self.error(
                    &at,
                    format!(
                        r#"{} is "AES256", which cannot be used with kms_key_id"#,
                        name(&at)
                    ),
                    r#"use "aws:kms""#.to_owned(),
                );
            }
            None | Some("AES256" | "aws:kms" | "aws:kms:dsse") => {}
            Some(other) => self.error(
                &at,
                format!(
                    r#"{} must be "AES256", "aws:kms" or "aws:kms:dsse", not {other:?}"#,
                    name(&at)
                ),
                String::new(),
            ),
        }
        Some(bucket)
    }

    /// Reads the settings of a bucket store. `container` is the field with the bucket's name, and
    /// `more` are the further fields that this store accepts.
    fn bucket(
        &mut self,
        path: &[&str],
        tree: &Tree,
        container: &str,
        more: &[&str],
    ) -> Option<Bucket> {
        let fields = self.fields(
            path,
            tree,
            &[&[container, "key", "endpoint"], more].concat(),
        );
        let bucket = Bucket {
            name: self.required(path, fields, container)?,
            key: self.required(path, fields, "key")?,
            endpoint: self.optional(path, fields, "endpoint"),
            region: self.optional(path, fields, "region"),
            profile: self.optional(path, fields, "profile"),
            account: self.optional(path, fields, "account"),
            server_side_encryption: self.optional(path, fields, "server_side_encryption"),
            kms_key_id: self.optional(path, fields, "kms_key_id"),
        };
        Some(bucket)
    }

    /// Reads `encryption`, which must have from 1 to 16 keys.
    fn keys(&mut self, path: &[&str], tree: &Tree) -> Vec<KeySource> {
        let at = below(path, "keys");
        match self
            .fields(path, tree, &["keys"])
            .iter()
            .find(|(field, _)| field == "keys")
        {
            Some((
                _,
                Tree {
                    data: Data::List(keys),
                    ..
                },
            )) if (1..=16).contains(&keys.len()) => {
                keys.iter().filter_map(|key| self.key(&at, key)).collect()
            }
            _ => {
                let help =
                    r#"for example: encryption: keys: [{passphrase_env: "STATE_PASSPHRASE"}]"#;
                self.error(
                    &at,
                    format!("{} must be a list of 1 to 16 keys", name(&at)),
                    help.to_owned(),
                );
                Vec::new()
            }
        }
    }

    fn key(&mut self, path: &[&str], tree: &Tree) -> Option<KeySource> {
        let [(field, tree)] = self.fields(path, tree, &["passphrase_env", "file", "command"])
        else {
            self.error(
                path,
                format!(
                    "each element of {} must have exactly one field: passphrase_env, file or \
                     command",
                    name(path)
                ),
                String::new(),
            );
            return None;
        };
        let at = below(path, field);
        match field.as_str() {
            "passphrase_env" => self.text(&at, tree).map(KeySource::Passphrase),
            "file" => self.text(&at, tree).map(KeySource::File),
            "command" => Some(KeySource::Command(self.texts(&at, tree))),
            _ => None,
        }
    }

    fn duration(&mut self, path: &[&str], tree: &Tree) -> Option<Duration> {
        let text = self.text(path, tree)?;
        let duration = humantime::parse_duration(&text)
            .ok()
            .filter(|duration| (1..=86_400).contains(&duration.as_secs()));
        if duration.is_none() {
            self.error(
                path,
                format!(
                    "{} must be a duration from \"1s\" to \"24h\", not {text:?}",
                    name(path)
                ),
                String::new(),
            );
        }
        duration
    }
}

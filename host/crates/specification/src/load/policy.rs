//! Reads a policy, which takes those of the run's tags that it has.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use pravo_diag::codes;

use super::{Package, Read, Reader, TagDefaults};

impl Reader {
    /// Takes over the tags of a root's reader.
    pub(crate) fn with_tags_of(
        mut self,
        root: &Self,
        mut defaults: TagDefaults,
        sensitive: BTreeSet<String>,
    ) -> Self {
        defaults.by_name.extend(root.tag_usage().values.clone());
        self.injector.tags = root.tags().clone();
        self.injector.stage.clone_from(&root.injector.stage);
        self.injector.sensitive = sensitive;
        self.with_defaults(defaults).sharing_tags()
    }

    /// Loads a file, or the package in the reader's directory. It is empty if `@if` leaves out all
    /// its files.
    pub(crate) fn policy(&mut self, path: &Path) -> Read<Package> {
        let package = if path.is_dir() {
            self.root()
        } else {
            self.policy_file(path)
        };
        package.or_else(|errors| {
            let is_empty = errors
                .iter()
                .all(|error| error.code == codes::SPECIFICATION_EMPTY);
            if !is_empty || self.injector.left_out.is_empty() {
                return Err(errors);
            }
            Ok(Package {
                import_path: String::new(),
                name: String::new(),
                files: Vec::new().into(),
            })
        })
    }

    /// Loads a single file as a policy. Since the file is named explicitly, it counts even if
    /// `@ignore` keeps it out of the package next to it.
    ///
    /// `takes_part` adds a file to `left_out` only if an `@if` excludes it. So an empty `left_out`
    /// means that the cause was `@ignore`.
    fn policy_file(&mut self, path: &Path) -> Read<Package> {
        let mut package = self.single(path)?;
        let files = Arc::make_mut(&mut package.files);
        files.retain(|file| self.injector.takes_part(file) || self.injector.left_out.is_empty());
        self.inject(files)?;
        Ok(package)
    }

    /// The values that sensitive tags have given to the files read so far.
    pub(crate) fn secret_values(&self) -> Vec<String> {
        let usage = self.tag_usage();
        usage
            .values
            .iter()
            .filter(|(tag, _)| {
                self.injector.sensitive.contains(*tag) || usage.may_be_sensitive(tag)
            })
            .map(|(_, value)| value.clone())
            .collect()
    }
}

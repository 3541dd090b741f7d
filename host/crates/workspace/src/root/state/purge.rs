//! Purges secrets that a state has no reason to keep: those of attributes that have become
//! write-only, and those of records that have moved to another root.

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, Message};
use pravo_model::purged::PURGED;
use pravo_model::state::{Annotation, Record, StateStore as _};
use pravo_model::{Address, Path, Value};
use pravo_state::{Prune, RecordHistory, SecretAttributes, State};

use crate::base::blocking::blocking;
use crate::base::values::{attributes, some_of};
use crate::providers::records::Schemas;
use crate::sync::Syncer;
use crate::{Error, Loader};

const CODE: &str = "state.purge";

/// The maximum number of attributes that a message names.
const NAMED: usize = 10;

/// The attributes to purge from a state's history, and from pravo's copies of Terraform's state.
#[derive(Default)]
pub(crate) struct AttributePurge {
    in_history: SecretAttributes,
    /// A copy may have a record under any of its former addresses.
    in_copies: SecretAttributes,
}

impl AttributePurge {
    /// The purge of all sensitive values that the records at `addresses` have ever had.
    pub(super) fn of_all_secrets(
        loader: &Loader,
        state: &State,
        addresses: &[Address],
    ) -> Result<Self, Error> {
        let schemas = Schemas::new(loader);
        let mut purge = Self::default();
        for (address, history) in blocking(|| state.record_histories(addresses))? {
            let mut paths = BTreeSet::new();
            for version in all_versions(&history) {
                for object in schemas.mark(version).objects() {
                    paths.extend(with_values(&attributes(object), object.sensitive.clone()));
                }
            }
            purge.add(address, &history, paths);
        }
        Ok(purge)
    }

    pub(crate) fn add(&mut self, address: Address, history: &RecordHistory, paths: BTreeSet<Path>) {
        if paths.is_empty() {
            return;
        }
        for known_as in history.former_addresses.iter().chain([&address]) {
            let in_copies = self.in_copies.entry(known_as.clone()).or_default();
            in_copies.extend(paths.iter().cloned());
        }
        self.in_history.insert(address, paths);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.in_history.is_empty()
    }

    /// Purges the attributes in a transaction of its own, which also stores `annotations`. The
    /// caller must not hold the state's lock.
    pub(crate) fn run(
        self,
        loader: &Loader,
        state: &State,
        annotations: Vec<Annotation>,
    ) -> Result<(), Error> {
        if self.is_empty() {
            return Ok(());
        }
        let names = self.names();

        // The copies come first, because only the history tells a later run what to purge.
        // Whether the state is synced is known only after a view.
        state.view()?;
        if let Some(syncer) = Syncer::active(state)
            && let Err(error) = syncer.purge_copies(&self.in_copies)
        {
            let summary = format!("{names} may still be in the copies of Terraform's state");
            loader.warn(&[Diagnostic::warning(CODE, summary)
                .with_detail(error.reason())
                .with_help("delete the .pravo-serial-* and .backup files next to that state")]);
        }

        let request = Prune {
            attributes: self.in_history,
            annotations,
            ..Prune::default()
        };
        blocking(|| state.prune(&request))?;
        loader.services.reporter.note(&format!(
            "Purged the earlier values of {names} from the state's history."
        ));
        Ok(())
    }

    /// The top-level attributes, for messages. The rest of a path may be a key of a sensitive map.
    fn names(&self) -> String {
        let mut names = BTreeSet::new();
        for (address, paths) in &self.in_history {
            for path in paths {
                let attribute = Path(path.steps().iter().take(1).cloned().collect());
                names.insert(format!("{address}.{attribute}"));
            }
        }
        some_of(names, NAMED)
    }
}

/// The warning for a purge that has failed after its command had succeeded.
pub(crate) fn failure_warning(error: &Error, help: impl Into<Message>) -> Diagnostic {
    Diagnostic::warning(CODE, "secrets are still in the state's history")
        .with_detail(error.reason())
        .with_help(help)
}

/// The versions of a record, and a further version for each object that was kept for an undo.
pub(crate) fn all_versions(history: &RecordHistory) -> Vec<Record> {
    let mut versions = history.versions.clone();
    if let Some(last) = history.versions.last() {
        versions.extend(history.kept_objects.iter().map(|object| Record {
            object: Some(object.clone()),
            ..last.clone()
        }));
    }
    versions
}

/// The `paths` at which `object` has a value. The path of the whole object stands for each of its
/// attributes.
pub(crate) fn with_values(object: &Value, mut paths: Vec<Path>) -> Vec<Path> {
    if paths.contains(&Path::root()) {
        let names = object.as_map().into_iter().flat_map(|all| all.keys());
        paths = names.cloned().map(Path::attribute).collect();
    }
    paths.retain(|path| has_value(object, path));
    paths
}

/// Whether there is something to purge at a path. Many providers store an attribute that is not
/// set as an empty value.
pub(crate) fn has_value(object: &Value, path: &Path) -> bool {
    match object.get(path) {
        None | Some(Value::Null) => false,
        Some(Value::String(text)) => !text.is_empty() && text != PURGED.trim_matches('"'),
        Some(Value::List(elements)) => !elements.is_empty(),
        Some(Value::Map(entries)) => !entries.is_empty(),
        Some(_) => true,
    }
}

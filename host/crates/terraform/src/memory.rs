//! What a state remembers beyond its records, so that unchanged code keeps its values.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use pravo_hcl::types::Type;
use pravo_model as model;
use serde::{Deserialize, Serialize};

use crate::dynamic::model_type;
use crate::values::hcl_type;

/// How every result of `base64gzip` starts.
const ARCHIVE: &str = "H4sIAAAAAAAA/";

/// The types in `terraform_data` objects, which their records lack, by ID and attribute.
pub type ObjectTypes = BTreeMap<String, BTreeMap<String, model::Type>>;

/// The stored form.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Remembered {
    /// An earlier release has made objects, and it is not known yet from which results.
    pub from_earlier_release: bool,
    /// The digests of that release's results that are kept, although the function is corrected.
    pub earlier_results: BTreeSet<String>,
    pub types: ObjectTypes,
    /// Whether the state was imported from OpenTofu.
    pub from_opentofu: bool,
    /// The module calls that the project has had, with `*` for the key of a `for_each`: `web.*.db`.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub modules: BTreeSet<String>,
    /// Whether `try` and `can` give the results of Terraform 1.15. Otherwise an object may have
    /// been made from a fallback for an error that only 1.11 has.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub follows_1_15: bool,
    /// Whether `.tofu` files counted in the last apply or import. Earlier releases refused them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tofu_files: Option<bool>,
}

/// Shared by all conversations with one root.
#[derive(Debug, Default)]
pub struct Memory(Mutex<Contents>);

#[derive(Debug, Default)]
struct Contents {
    stored: Remembered,
    /// It stays false in an evaluation without a state.
    follows_1_11: bool,
    /// Whether the code has been evaluated, which the apply of a saved plan may do without.
    is_evaluated: bool,
    /// Whether an evaluation has met an error that only Terraform 1.11 has.
    depends_on_version: bool,
    /// The digests of the results of `base64gzip` that were found in records.
    archives: HashSet<String>,
    /// Whether an earlier result is kept, by its digest. A plan and its apply must agree.
    decisions: BTreeMap<String, bool>,
    /// The types that the conversations have used.
    types: ObjectTypes,
}

fn digest(result: &str) -> String {
    blake3::hash(result.as_bytes())
        .to_hex()
        .chars()
        .take(16)
        .collect()
}

impl Memory {
    fn contents(&self) -> MutexGuard<'_, Contents> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn recall(&self, stored: Remembered) {
        let mut contents = self.contents();
        contents.follows_1_11 = !stored.follows_1_15;
        contents.stored = stored;
    }

    /// Looks for results of `base64gzip` in the attributes of a record.
    pub fn search(&self, attributes: &[u8]) {
        let text = String::from_utf8_lossy(attributes);
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"+/=".contains(c));
        self.contents().archives.extend(
            words
                .filter_map(|word| word.get(word.find(ARCHIVE)?..))
                .map(digest),
        );
    }

    /// Notes whether `.tofu` files count in this run.
    pub fn note_tofu_files(&self, count: bool) {
        self.contents().stored.tofu_files = Some(count);
    }

    /// What to store before an apply changes anything.
    pub fn before_apply(&self) -> Remembered {
        let contents = self.contents();
        let mut remembered = contents.stored.clone();
        let kept = contents.decisions.iter().filter(|(_, is_kept)| **is_kept);
        remembered
            .earlier_results
            .extend(kept.map(|(digest, _)| digest.clone()));
        remembered
    }

    /// What to store afterwards. `is_complete` means that all code was evaluated and applied.
    pub fn after_apply(&self, is_complete: bool) -> Remembered {
        let mut remembered = self.before_apply();
        if is_complete {
            remembered.from_earlier_release = false;
            let contents = self.contents();
            remembered.follows_1_15 |= contents.is_evaluated && !contents.depends_on_version;
            remembered.types.clear();
        }
        remembered.types.extend(self.contents().types.clone());
        remembered.types.retain(|_, types| !types.is_empty());
        remembered
    }

    pub(crate) fn is_from_opentofu(&self) -> bool {
        self.contents().stored.from_opentofu
    }

    pub(crate) fn note_evaluation(&self) {
        self.contents().is_evaluated = true;
    }

    /// See [`pravo_hcl::host::Host::follows_1_15`].
    pub(crate) fn follows_1_15(&self) -> bool {
        let mut contents = self.contents();
        contents.depends_on_version = true;
        !contents.follows_1_11
    }

    /// A record may hold only a hash of a result, so the state's age decides if none has either.
    pub(crate) fn keeps_earlier(&self, earlier: &str, corrected: &str) -> bool {
        let Contents {
            stored,
            archives,
            decisions,
            ..
        } = &mut *self.contents();
        *decisions
            .entry(digest(earlier))
            .or_insert_with_key(|earlier| {
                archives.contains(earlier)
                    || !archives.contains(&digest(corrected))
                        && (stored.from_earlier_release || stored.earlier_results.contains(earlier))
            })
    }

    pub(crate) fn stored_type(&self, id: &str, attribute: &str) -> Option<Type> {
        self.contents()
            .stored
            .types
            .get(id)?
            .get(attribute)
            .map(hcl_type)
    }

    pub(crate) fn note_type(&self, id: &str, attribute: &str, ty: &Type) {
        let mut contents = self.contents();
        let types = contents.types.entry(id.to_owned()).or_default();
        if ty.is_sequence() || ty.is_mapping() {
            types.insert(attribute.to_owned(), model_type(ty));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let (fixture, memory) = (
            include_str!("../../../../tests/fixtures/format-1.evaluation-memory").trim_end(),
            Memory::default(),
        );
        memory.recall(serde_json::from_str(fixture).unwrap());
        assert_eq!(
            serde_json::to_string(&memory.before_apply()).unwrap(),
            fixture
        );
        assert_eq!(
            memory.stored_type("id", "input"),
            Some(Type::set(Type::String))
        );
        assert!(memory.keeps_earlier("", "new") && !memory.keeps_earlier("other", "new"));
    }

    #[test]
    fn the_language_and_the_choice_of_files_are_read_and_written() {
        let fixture =
            include_str!("../../../../tests/fixtures/format-1-language.evaluation-memory");
        let memory = Memory::default();
        memory.recall(serde_json::from_str(fixture).unwrap());
        assert!(memory.follows_1_15());
        let remembered = memory.after_apply(true);
        assert_eq!(remembered.tofu_files, Some(true));
        assert_eq!(
            serde_json::to_string(&remembered).unwrap(),
            fixture.trim_end()
        );
    }

    #[test]
    fn an_earlier_state_follows_1_15_once_that_changes_nothing() {
        assert!(Memory::default().follows_1_15());
        let memory = Memory::default();
        memory.recall(Remembered::default());
        assert!(!memory.after_apply(true).follows_1_15);
        memory.note_evaluation();
        assert!(!memory.after_apply(false).follows_1_15);
        assert!(memory.after_apply(true).follows_1_15);
        assert!(!memory.follows_1_15());
        assert!(!memory.after_apply(true).follows_1_15);
    }
}

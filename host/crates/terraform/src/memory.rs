//! What a state remembers beyond its records, so that unchanged code keeps its values.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use pravo_hcl::host::Revision;
use pravo_hcl::types::Type;
use pravo_model as model;
use serde::{Deserialize, Serialize};

use crate::archives::Archives;
use crate::dynamic::model_type;
use crate::peer::{Peer, Program, Version};
use crate::values::hcl_type;

/// The types in `terraform_data` objects, which their records lack, by ID and attribute.
pub type ObjectTypes = BTreeMap<String, BTreeMap<String, model::Type>>;

/// The form in which a state stores the [`Memory`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Remembered {
    /// An earlier release has made objects, and it is not known yet from which results.
    pub from_earlier_release: bool,
    /// The digests of that release's results that are kept, although the function is corrected.
    pub earlier_results: BTreeSet<String>,
    pub types: ObjectTypes,
    /// This and `follows_1_15` are all that earlier releases store and read of the peer.
    from_opentofu: bool,
    /// The module calls that the project has had, with `*` for the key of a `for_each`: `web.*.db`.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub modules: BTreeSet<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    follows_1_15: bool,
    /// Whether `.tofu` files counted in the last apply or import. Earlier releases refused them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tofu_files: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    peer: Option<Peer>,
}

impl Remembered {
    pub fn following(peer: Peer) -> Self {
        let mut remembered = Self::default();
        remembered.follow(peer);
        remembered
    }

    /// The release whose rules the state's objects were made with.
    pub fn peer(&self) -> Peer {
        let (program, version) = if self.from_opentofu {
            (Program::OpenTofu, Version(1, 9, 0))
        } else {
            (Program::Terraform, Version(1, 11, 4))
        };
        match self.peer {
            Some(peer) => peer,
            None if self.follows_1_15 => Peer::tested(program),
            None => Peer { program, version },
        }
    }

    /// False if an earlier release has stored this, and so has left out the version.
    pub fn has_exact_peer(&self) -> bool {
        self.peer.is_some()
    }

    pub fn follow(&mut self, peer: Peer) {
        self.peer = Some(peer);
        self.from_opentofu = peer.program == Program::OpenTofu;
        self.follows_1_15 = peer.has(Revision::ShortCircuits);
    }
}

/// What a state remembers, and what evaluations add to that. All conversations with one root share
/// it.
#[derive(Debug, Default)]
pub struct Memory(Mutex<MemoryContents>);

#[derive(Clone, Debug, Default)]
struct MemoryContents {
    stored: Remembered,
    /// Whether a state has been recalled. It stays false in an evaluation without a state.
    has_state: bool,
    /// What a version file names for the state's program.
    pinned: Option<Peer>,
    /// Whether the code has been evaluated, which the apply of a saved plan may do without.
    is_evaluated: bool,
    /// Whether an evaluation has met an error that only Terraform 1.11 has.
    depends_on_version: bool,
    archives: Archives,
    /// Where `base64gzip` has given bytes that the peer's may differ from.
    doubtful_archives: BTreeSet<String>,
    /// Whether an earlier result is kept, by its digest. A plan and its apply must agree.
    decisions: BTreeMap<String, bool>,
    /// The types that the conversations have used.
    types: ObjectTypes,
}

impl MemoryContents {
    fn peer(&self) -> Peer {
        if self.has_state {
            self.stored.peer()
        } else {
            Peer::tested(Program::Terraform)
        }
    }
}

fn digest(result: &str) -> String {
    blake3::hash(result.as_bytes())
        .to_hex()
        .chars()
        .take(16)
        .collect()
}

impl Memory {
    fn contents(&self) -> MutexGuard<'_, MemoryContents> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs an evaluation that must not count, and then forgets whatever it has added. No other
    /// evaluation may run meanwhile.
    pub fn without_notes<T>(&self, evaluate: impl FnOnce() -> T) -> T {
        let before = self.contents().clone();
        let result = evaluate();
        *self.contents() = before;
        result
    }

    /// Loads what the state has stored.
    pub fn recall(&self, stored: Remembered) {
        let mut contents = self.contents();
        contents.has_state = true;
        contents.stored = stored;
    }

    /// Notes what a version file names for the state's program.
    pub fn note_pinned(&self, pinned: Option<Peer>) {
        self.contents().pinned = pinned;
    }

    /// Looks for results of `base64gzip` in the attributes of a record, or in the outputs.
    pub fn search(&self, record: Option<&model::Address>, document: &[u8]) {
        self.contents().archives.add(record, document);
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

    /// What to store after an apply. `is_complete` means that all code was evaluated and applied,
    /// and `is_synced` that the peer still shares the state.
    ///
    /// A state leaves the rules of Terraform 1.11 once that changes nothing, unless its peer still
    /// shares it or is pinned.
    pub fn after_apply(&self, is_complete: bool, is_synced: bool) -> Remembered {
        let mut remembered = self.before_apply();
        if is_complete {
            remembered.from_earlier_release = false;
            let contents = self.contents();
            let is_old = |peer: Peer| !peer.has(Revision::ShortCircuits);
            let is_held =
                is_synced || contents.pinned.is_some_and(is_old) || contents.depends_on_version;
            if is_old(remembered.peer()) && contents.is_evaluated && !is_held {
                remembered.follow(Peer::tested(remembered.peer().program));
            }
            remembered.types.clear();
        }
        remembered.types.extend(self.contents().types.clone());
        remembered.types.retain(|_, types| !types.is_empty());
        remembered
    }

    pub fn peer(&self) -> Peer {
        self.contents().peer()
    }

    /// Whether a pattern is among the [`Remembered::modules`].
    pub(crate) fn has_had_module(&self, pattern: &str) -> bool {
        self.contents().stored.modules.contains(pattern)
    }

    pub(crate) fn note_evaluation(&self) {
        self.contents().is_evaluated = true;
    }

    /// Whether the language has this `revision`; see [`pravo_hcl::host::Host::has`]. No object was
    /// made from an error that nothing catches, so for such an error it is enough that the team may
    /// have upgraded.
    pub(crate) fn has(&self, revision: Revision, is_caught: bool) -> bool {
        let mut contents = self.contents();
        if revision == Revision::ShortCircuits {
            contents.depends_on_version = true;
        }
        let is_ahead =
            !contents.has_state || contents.pinned.is_some_and(|pinned| pinned.has(revision));
        contents.peer().has(revision) || !is_caught && is_ahead
    }

    /// Whether a function returns its `earlier` result instead of the `corrected` one. The first
    /// decision is final. The result that the state has as an archive wins. A record may hold only
    /// a hash of a result, so the state's age decides if it has neither.
    pub(crate) fn keeps_earlier(&self, earlier: &str, corrected: &str) -> bool {
        let MemoryContents {
            stored,
            archives,
            decisions,
            ..
        } = &mut *self.contents();
        *decisions
            .entry(digest(earlier))
            .or_insert_with_key(|digest| {
                archives.contains(earlier)
                    || !archives.contains(corrected)
                        && (stored.from_earlier_release || stored.earlier_results.contains(digest))
            })
    }

    /// See [`pravo_hcl::host::Host::archive`].
    ///
    /// `own` is pravo's compression of `text`, and is used unless the state holds another. The peer
    /// is the release of Terraform or OpenTofu that the project follows. If its bytes may differ
    /// from the result, the call's `place` is noted for `doubtful_archives`.
    pub(crate) fn archive(
        &self,
        text: &str,
        own: String,
        place: impl FnOnce() -> Option<String>,
    ) -> String {
        let contents = &mut *self.contents();
        let differs = contents.peer().has_other_compressor();
        let archives = &mut contents.archives;
        let chosen = archives.choose(text, own, !differs);
        if (differs || archives.is_incomplete()) && !archives.contains(&chosen) {
            contents.doubtful_archives.extend(place());
        }
        chosen
    }

    /// See [`Archives::restore`].
    pub(crate) fn restore_archives<'a>(
        &self,
        addresses: impl Iterator<Item = &'a model::Address>,
        body: &mut model::Value,
    ) {
        self.contents().archives.restore(addresses, body);
    }

    /// The places at which `base64gzip` has given bytes that the peer's may differ from.
    pub fn doubtful_archives(&self) -> Vec<String> {
        self.contents().doubtful_archives.iter().cloned().collect()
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
        assert_eq!(memory.peer(), Peer::tested(Program::Terraform));
        let remembered = memory.after_apply(true, false);
        assert_eq!(remembered.tofu_files, Some(true));
        assert_eq!(
            serde_json::to_string(&remembered).unwrap(),
            fixture.trim_end()
        );
    }

    #[test]
    fn the_peer_is_read_and_written() {
        let fixture = include_str!("../../../../tests/fixtures/format-1-peer.evaluation-memory");
        let peer = serde_json::from_str::<Remembered>(fixture).unwrap().peer();
        assert_eq!(peer.to_string(), "OpenTofu 1.13.1");
        assert_eq!(
            serde_json::to_string(&Remembered::following(peer)).unwrap(),
            fixture.trim_end()
        );
    }

    #[test]
    fn an_earlier_state_follows_1_15_once_that_changes_nothing() {
        assert!(Memory::default().has(Revision::ShortCircuits, true));
        let memory = Memory::default();
        let moves_on =
            |is_complete, is_synced| memory.after_apply(is_complete, is_synced).follows_1_15;
        memory.recall(Remembered::default());
        assert!(!moves_on(true, false));
        memory.note_evaluation();
        assert!(!moves_on(false, false) && !moves_on(true, true));
        memory.note_pinned(Some(memory.peer()));
        assert!(!moves_on(true, false));
        memory.note_pinned(None);
        assert!(moves_on(true, false));
        assert!(!memory.has(Revision::ShortCircuits, true));
        assert!(!moves_on(true, false));
    }
}

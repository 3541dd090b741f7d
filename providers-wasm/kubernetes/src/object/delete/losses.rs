//! Collects what is deleted along with an object, and words the warnings.

use std::collections::{BTreeMap, BTreeSet};

use pravo_sdk::{Diagnostic, DiagnosticExt, Path, PathStep};

use super::contents::is_namespace;
use super::{is_foreign, is_own};
use crate::api::Api;
use crate::error::{Error, Result};
use crate::id::ObjectId;
use crate::list::inventory::{Inventory, InventoryEntry, InventoryGap};
use crate::manifest::mark;

const NAMES_SHOWN: usize = 10;
const KINDS_SHOWN: usize = 30;

/// The host keeps 1,000 diagnostics of a reply.
const MAX_OWN: usize = 900;

const CLAIM: &str = "PersistentVolumeClaim";

pub fn is_claim(id: &ObjectId) -> bool {
    id.group.is_empty() && id.kind == CLAIM
}

/// The kind of an object in the form `Kind[.group]`.
fn qualified_kind(id: &ObjectId) -> String {
    if id.group.is_empty() {
        id.kind.clone()
    } else {
        format!("{}.{}", id.kind, id.group)
    }
}

/// Names by `Kind[.group]`.
#[derive(Default)]
struct NamesByKind(BTreeMap<String, BTreeSet<String>>);

impl NamesByKind {
    /// Adds the names of `entries`. Names in the namespace `home` are not qualified with it.
    fn add<'e>(&mut self, entries: impl Iterator<Item = &'e InventoryEntry>, home: Option<&str>) {
        for id in entries.map(|entry| &entry.id) {
            let name = &id.name;
            let namespace = id
                .namespace
                .as_deref()
                .filter(|namespace| Some(*namespace) != home);
            let names = self.0.entry(qualified_kind(id)).or_default();
            names.insert(
                namespace.map_or_else(|| name.clone(), |namespace| format!("{namespace}/{name}")),
            );
        }
    }

    fn count(&self) -> String {
        match self.0.values().map(BTreeSet::len).sum() {
            1 => "1 other object".to_owned(),
            count => format!("{count} other objects"),
        }
    }

    /// One line for each kind. Claims come first, so that they are never cut off.
    fn lines(&self) -> String {
        let mut kinds: Vec<_> = self.0.iter().collect();
        kinds.sort_by_key(|(kind, _)| *kind != CLAIM);
        let mut lines: Vec<_> = kinds
            .iter()
            .take(KINDS_SHOWN)
            .map(|(kind, names)| format!("{} {kind}: {}", names.len(), abbreviated_list(names)))
            .collect();
        if kinds.len() > KINDS_SHOWN {
            lines.push(format!(
                "and objects of {} more kinds",
                kinds.len() - KINDS_SHOWN
            ));
        }
        if self.0.contains_key(CLAIM) {
            lines.push(format!(
                "The data in a {CLAIM} is lost, unless its volume has the reclaim policy Retain."
            ));
        }
        lines.join("\n")
    }
}

/// Fails if a deletion would take these objects of other projects with it.
pub fn require_none(foreign: &BTreeSet<String>, advice: &str) -> Result<()> {
    if foreign.is_empty() {
        return Ok(());
    }
    Err(Error::Other(format!(
        "That would delete objects of another root: {}. Delete those first.\n{advice}",
        abbreviated_list(foreign)
    )))
}

/// Joins the first few names, and counts the rest.
fn abbreviated_list(names: &BTreeSet<String>) -> String {
    let shown = names
        .iter()
        .take(NAMES_SHOWN)
        .map(String::as_str)
        .collect::<Vec<_>>()
        .join(", ");
    if names.len() > NAMES_SHOWN {
        format!("{shown} and {} more", names.len() - NAMES_SHOWN)
    } else {
        shown
    }
}

/// What is deleted along with one object.
pub struct DeletionLosses {
    id: ObjectId,
    certain: NamesByKind,
    /// The same objects by their IDs, with the claims first.
    items: BTreeSet<(bool, String)>,
    /// Dependents that have other owners too.
    shared: NamesByKind,
    /// The contents that have this project's mark.
    own: Vec<ObjectId>,
    /// The contents that another project manages.
    pub foreign: BTreeSet<String>,
    volume: Option<Diagnostic>,
    /// What could not be checked, by the reason.
    gaps: BTreeMap<String, BTreeSet<String>>,
}

impl DeletionLosses {
    pub fn of(id: &ObjectId) -> Self {
        Self {
            id: id.clone(),
            certain: NamesByKind::default(),
            items: BTreeSet::new(),
            shared: NamesByKind::default(),
            own: Vec::new(),
            foreign: BTreeSet::new(),
            volume: None,
            gaps: BTreeMap::new(),
        }
    }

    /// Adds objects that are certain to be deleted.
    ///
    /// An object with a mark that is not this project's gets a suffix in `items`, so that the host
    /// does not match its ID with a record. The key starts with `false` for a
    /// PersistentVolumeClaim, which sorts those first.
    pub fn add<'e>(&mut self, entries: impl Iterator<Item = &'e InventoryEntry>, api: &Api) {
        let entries = entries.inspect(|entry| {
            // Deleting a stale record of such an object would leave it alone, so it must match
            // none.
            let note = if mark(&entry.stub).is_some() && !is_own(entry, api) {
                " of another root"
            } else {
                ""
            };
            self.items
                .insert((!is_claim(&entry.id), format!("{}{note}", entry.id)));
            if is_foreign(entry, api) {
                self.foreign.insert(entry.id.to_string());
            }
        });
        self.certain.add(entries, implied_namespace(&self.id));
    }

    /// Adds dependents that are only deleted if their other owners are deleted too.
    pub fn add_shared<'e>(&mut self, entries: impl Iterator<Item = &'e InventoryEntry>) {
        self.shared.add(entries, implied_namespace(&self.id));
    }

    /// Adds contents that have this project's mark. If there are too many, claims take precedence.
    pub fn add_own<'e>(&mut self, entries: impl Iterator<Item = &'e InventoryEntry>) {
        self.own.extend(entries.map(|entry| entry.id.clone()));
        self.own.sort_by_key(|id| !is_claim(id));
        if self.own.len() > MAX_OWN {
            self.own.truncate(MAX_OWN);
            self.add_gaps(&[InventoryGap {
                what: "the objects that this root has kept or forgotten".to_owned(),
                error: None,
            }]);
        }
    }

    /// The warning about a contained `object` with this project's mark. An object that was kept or
    /// forgotten still has the mark. Only the host can tell, so it drops the warning if the plan
    /// deletes the object, and otherwise turns the warning into an error.
    fn released(&self, object: &ObjectId, advice: &str) -> Diagnostic {
        let namespace = match &object.namespace {
            Some(name) => format!(" --namespace {name}"),
            None => String::new(),
        };
        let detail = format!(
            "This root has kept or forgotten it, so that it would stay in the cluster.\n{advice}\n\
             If you no longer need it, first run: kubectl delete {} {}{namespace}",
            qualified_kind(object),
            object.name
        );
        Diagnostic::warning(
            format!("Deleting {} would also delete {object}", self.id),
            detail,
        )
        .at(path_of(&object.to_string()))
    }

    /// A diagnostic for each object that the main warning counts, or none if they do not all fit.
    /// An imported object has no mark, so only the host can tell which of them the project manages.
    pub fn items(&self) -> impl Iterator<Item = Diagnostic> {
        let all_fit = self.own.len() + self.items.len() <= MAX_OWN;
        let count = if all_fit { self.items.len() } else { 0 };
        let items = self.items.iter().take(count);
        items.map(|(_, id)| Diagnostic::warning(id.clone(), "").at(path_of(id)))
    }

    pub fn add_volume(&mut self, name: &str, policy: &str) {
        let detail = format!(
            "The volume's reclaim policy is {policy}. To keep the data, change it to Retain, or \
             set keep: true on the claim."
        );
        self.volume = Some(Diagnostic::warning(
            format!(
                "Deleting {} also deletes the data in PersistentVolume/{name}",
                self.id
            ),
            detail,
        ));
    }

    pub fn add_gaps(&mut self, gaps: &[InventoryGap]) {
        for InventoryGap { what, error } in gaps {
            let reason = match error {
                None => "there is too much to list".to_owned(),
                Some(error) if error.code() == Some(403) => {
                    "the user lacks the permission".to_owned()
                }
                Some(error) => error.to_string(),
            };
            self.gaps.entry(reason).or_default().insert(what.clone());
        }
    }

    /// Adds the gaps of `inventory`, unless they were already reported for another object.
    pub fn add_gaps_once(&mut self, inventory: &Inventory) {
        if !inventory.are_gaps_reported.replace(true) {
            self.add_gaps(&inventory.gaps);
        }
    }

    /// Whether any object or data is known to be affected.
    pub fn has_any(&self) -> bool {
        !self.certain.0.is_empty()
            || !self.own.is_empty()
            || !self.shared.0.is_empty()
            || self.volume.is_some()
    }

    /// Drops the losses of an object that turns out not to be deleted. The gaps apply to other
    /// objects too.
    pub fn retract(&mut self) {
        self.certain = NamesByKind::default();
        self.items.clear();
        self.shared = NamesByKind::default();
        self.own.clear();
        self.foreign.clear();
    }

    /// The warnings about all losses. `verb` starts the summaries, and `advice` says how to avoid
    /// the loss.
    pub fn warnings(&self, verb: &str, advice: &str) -> Vec<Diagnostic> {
        let id = &self.id;
        let mut warnings = Vec::new();
        warnings.extend(self.volume.clone());

        if !self.certain.0.is_empty() {
            let refusal = (!self.foreign.is_empty()).then(|| {
                format!(
                    "The apply refuses to do that if {} of another root is still there.\n",
                    abbreviated_list(&self.foreign)
                )
            });
            let detail = format!(
                "{}\n{}{advice}",
                self.certain.lines(),
                refusal.unwrap_or_default()
            );
            warnings.push(
                Diagnostic::warning(
                    format!("{verb} {id} also deletes {}", self.certain.count()),
                    detail,
                )
                .at_attribute("contains"),
            );
        }

        warnings.extend(self.own.iter().map(|object| self.released(object, advice)));
        if !self.shared.0.is_empty() {
            let detail = format!(
                "{}\nThe cluster deletes an object once all of its owners are gone.",
                self.shared.lines()
            );
            warnings.push(Diagnostic::warning(
                format!(
                    "{verb} {id} may also delete {} with several owners",
                    self.shared.count()
                ),
                detail,
            ));
        }

        if !self.gaps.is_empty() {
            let lines: Vec<_> = self
                .gaps
                .iter()
                .take(NAMES_SHOWN)
                .map(|(reason, what)| format!("{}: {reason}", abbreviated_list(what)))
                .collect();
            warnings.push(Diagnostic::warning(
                format!("pravo could not check what else is deleted with {id}"),
                lines.join("\n"),
            ));
        }
        warnings
    }
}

fn path_of(id: &str) -> Path {
    Path::attribute("contains").then(PathStep::Key(id.into()))
}

/// The namespace that goes without saying in a warning about this object.
fn implied_namespace(id: &ObjectId) -> Option<&str> {
    if is_namespace(id) {
        Some(&id.name)
    } else {
        id.namespace.as_deref()
    }
}

//! Records the kinds of requests that a provider sends, and the operations that it has completed.
//!
//! Nothing in a request says which change it is for. For proposals, it is attributed to the running
//! changes whose objects its path names, or else to all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use pravo_model::Value;
use pravo_model::capability::{Grants, Host, HttpRequest, ReadRule};
use pravo_model::provider::{ApplyRequest, CurrentObject, ObservedApply};
use pravo_secrets::masker::Masker;
use serde::{Deserialize, Serialize};

use super::Recorder;
use super::grants::without_terms;
use super::names::Names;
use crate::lock;

/// How many kinds of requests are kept during a run. Many coincide once all names are known.
const MAX_PENDING: usize = 8192;
const MAX_STORED: usize = 1024;
const MAX_RULE: usize = 1024;

/// What a provider does with an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    Create,
    Read,
    Update,
    Delete,
}

impl Operation {
    pub(super) const ALL: [Self; 4] = [Self::Create, Self::Read, Self::Update, Self::Delete];

    pub fn name(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Read => "read",
            Self::Update => "update",
            Self::Delete => "delete",
        }
    }
}

/// One kind of request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Sent {
    pub(super) host: Host,
    pub(super) rule: ReadRule,
    /// The types whose deletion it may have been a part of.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) deletes: BTreeSet<String>,
}

/// What is stored. A purge can only remove the elements of lists, so it has no maps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Seen {
    pub(super) requests: BTreeSet<Sent>,
    /// Each with the name of its type.
    pub(super) operations: BTreeSet<(String, Operation)>,
    /// Whether some requests are left out.
    pub(super) incomplete: bool,
}

impl Seen {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.requests.extend(other.requests.iter().cloned());
        self.operations.extend(other.operations.iter().cloned());
        self.incomplete |= other.incomplete;
    }
}

struct Change {
    type_name: String,
    operation: Operation,
    names: Names,
    may_have_written: bool,
    /// The numbers of the refusals during this change that no failure accounts for.
    refusals: BTreeSet<u64>,
}

/// What a recorder knows during a run.
#[derive(Default)]
pub(super) struct Requests {
    names: Names,
    /// Each kind with its first rule as it was sent, in which a secret can still be recognised.
    pending: BTreeMap<Sent, String>,
    seen: Seen,
    running: BTreeMap<u64, Change>,
    next_id: u64,
    refusals: u64,
}

impl Requests {
    /// The running changes that may have sent a request.
    fn senders(&mut self, path: &str) -> Vec<&mut Change> {
        let is_name = |segment: &&str| {
            self.running
                .values()
                .any(|change| change.names.contains(segment))
        };
        let name = path.rsplit('/').find(is_name);
        self.running
            .values_mut()
            .filter(|change| name.is_none_or(|name| change.names.contains(name)))
            .collect()
    }

    /// The types whose deletion a write may be a part of.
    fn deleted_by(&mut self, path: &str, rule: &str) -> BTreeSet<String> {
        let (deletions, others): (Vec<_>, Vec<_>) = self
            .senders(path)
            .into_iter()
            .partition(|change| change.operation == Operation::Delete);
        if !others.is_empty() && !rule.to_ascii_lowercase().contains("delete") {
            return BTreeSet::new();
        }
        deletions
            .iter()
            .map(|change| change.type_name.clone())
            .collect()
    }

    fn add(&mut self, host: &Host, sent: String, deletes: BTreeSet<String>) {
        let fits = sent.len() <= MAX_RULE && self.pending.len() < MAX_PENDING;
        match fits.then(|| self.names.generalise(&sent).parse()) {
            Some(Ok(rule)) => {
                let host = host.clone();
                self.pending
                    .entry(Sent {
                        host,
                        rule,
                        deletes,
                    })
                    .or_insert(sent);
            }
            _ => self.seen.incomplete = true,
        }
    }

    pub(super) fn seen(&self, grants: &Grants, masker: &Masker) -> Seen {
        let public = |(kind, sent): (&Sent, &String)| {
            let host = if masker.mask(kind.host.name()) == kind.host.name() {
                kind.host.clone()
            } else {
                without_terms(grants.grant_for(&kind.host).ok()?)
            };
            let rule = self
                .names
                .generalise(&without_secrets(sent, masker)?)
                .parse()
                .ok()?;
            Some(Sent {
                host,
                rule,
                deletes: kind.deletes.clone(),
            })
        };
        let mut seen = self.seen.clone();
        for sent in self.pending.iter().map(public) {
            match sent.filter(|_| seen.requests.len() < MAX_STORED) {
                Some(sent) => drop(seen.requests.insert(sent)),
                None => seen.incomplete = true,
            }
        }
        seen
    }
}

/// A rule with wildcards for the secrets in its path. `None` if a secret is elsewhere or spans
/// segments, because a wildcard for that could allow anything.
fn without_secrets(rule: &str, masker: &Masker) -> Option<String> {
    let is_public = |text: &str| masker.mask(text) == text;
    let (target, query) = rule.split_at(rule.find('?').unwrap_or(rule.len()));
    let Some((method, path)) = target.split_once('/') else {
        return is_public(rule).then(|| rule.to_owned());
    };
    let masked = masker.mask(path);
    let segments = path
        .split('/')
        .zip(masked.split('/'))
        .map(|(sent, shown)| if sent == shown { sent } else { "*" });
    let rule = format!("{method}/{}{query}", Vec::from_iter(segments).join("/"));
    (path.matches('/').count() == masked.matches('/').count() && is_public(&rule)).then_some(rule)
}

#[doc(hidden)]
impl Recorder {
    fn has_hosts(&self) -> bool {
        !self.grants().net.is_empty()
    }

    /// Notes the names in an object, or in the arguments of a data source.
    pub fn note_names(&self, object: &Value) {
        if self.has_hosts() {
            lock(&self.requests).names.learn(object);
        }
    }

    /// Notes that the provider is asked to read these objects.
    pub fn note_read(&self, type_name: &str, objects: &[CurrentObject]) {
        if self.has_hosts() {
            let mut requests = lock(&self.requests);
            objects
                .iter()
                .for_each(|object| requests.names.learn(&object.value));
            requests
                .seen
                .operations
                .insert((type_name.to_owned(), Operation::Read));
        }
    }

    /// Counts a change as running until the result is dropped. `None` if the provider has no hosts.
    pub fn begin_change(
        self: &Arc<Self>,
        type_name: &str,
        request: &ApplyRequest,
    ) -> Option<ChangeGuard> {
        if !self.has_hosts() {
            return None;
        }
        let operation = match (&request.prior, &request.planned) {
            (Value::Null, _) => Operation::Create,
            (_, Value::Null) => Operation::Delete,
            _ => Operation::Update,
        };
        let (mut requests, mut names) = (lock(&self.requests), Names::default());
        for object in [&request.prior, &request.planned] {
            names.learn(object);
            requests.names.learn(object);
        }
        let change = Change {
            type_name: type_name.to_owned(),
            operation,
            names,
            may_have_written: false,
            refusals: BTreeSet::new(),
        };
        let id = requests.next_id;
        requests.next_id += 1;
        requests.running.insert(id, change);
        Some(ChangeGuard {
            recorder: Arc::clone(self),
            id,
        })
    }

    /// Notes a request that the policy has let pass.
    pub(crate) fn note_request(&self, grants: &Grants, request: &HttpRequest<'_>, is_read: bool) {
        // A component's cluster has no grant that could get a list.
        if grants.grant_for(request.host).is_err() {
            return;
        }
        let rules = request.rules_to_list(grants);
        let mut requests = lock(&self.requests);
        for change in requests.running.values_mut() {
            change.may_have_written |= !is_read;
        }
        for rule in rules {
            let deletes = if is_read {
                BTreeSet::new()
            } else {
                requests.deleted_by(request.path, &rule)
            };
            requests.add(request.host, rule, deletes);
        }
    }

    /// A rule with wildcards for the secrets in its path, since a masked one could not be pasted into a grant.
    pub(crate) fn public_rule(&self, rule: &str) -> Option<String> {
        without_secrets(rule, &self.journal.upgrade()?.masker(&[]))
    }

    /// Notes that a list has refused a request.
    pub(crate) fn note_unlisted(&self) {
        let requests = &mut *lock(&self.requests);
        requests.refusals += 1;
        for change in requests.running.values_mut() {
            if change.refusals.len() < MAX_PENDING {
                change.refusals.insert(requests.refusals);
            }
        }
    }
}

/// See [`Recorder::begin_change`].
#[must_use]
pub struct ChangeGuard {
    recorder: Arc<Recorder>,
    id: u64,
}

impl ChangeGuard {
    /// Whether a list has refused a request that this change may have sent. Each other change that the
    /// provider has reported as failed accounts for one refusal.
    pub fn was_refused(&self) -> bool {
        lock(&self.recorder.requests)
            .running
            .get(&self.id)
            .is_some_and(|change| !change.refusals.is_empty())
    }

    /// Whether a write has passed during this change, and a list has refused any request.
    pub fn may_be_partial(&self) -> bool {
        let requests = lock(&self.recorder.requests);
        requests.refusals > 0
            && requests
                .running
                .get(&self.id)
                .is_some_and(|change| change.may_have_written)
    }

    /// Only a change that has succeeded has shown all its requests.
    pub fn finish(&self, observed: &ObservedApply) {
        let requests = &mut *lock(&self.recorder.requests);
        if let Some(object) = &observed.reply.value {
            requests.names.learn(&object.value);
        }
        let own = requests
            .running
            .get(&self.id)
            .filter(|_| observed.reply.has_errors());
        if let Some(&reported) = own.and_then(|change| change.refusals.first()) {
            for change in requests.running.values_mut() {
                change.refusals.remove(&reported);
            }
        }
        let has_failed =
            observed.reply.has_errors() || observed.doubt.is_some() || observed.crash.is_some();
        if let Some(change) = requests.running.get(&self.id).filter(|_| !has_failed) {
            requests
                .seen
                .operations
                .insert((change.type_name.clone(), change.operation));
        }
    }
}

impl Drop for ChangeGuard {
    fn drop(&mut self) {
        lock(&self.recorder.requests).running.remove(&self.id);
    }
}

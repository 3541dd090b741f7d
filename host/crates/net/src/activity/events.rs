//! A bounded list of events.
//!
//! Each kind of event has room of its own, so that reads cannot crowd out writes or refusals. Once
//! that is full, events are counted by host or directory, so that a flood at one place cannot hide
//! another. Beyond that, they are still counted.

use std::collections::HashMap;

use pravo_model::text::one_line;
use pravo_secrets::masker::Masker;

use super::{Event, Kind, Stage};

const MAX_OPERATION: usize = 200;
const MAX_TARGET: usize = 400;
const MAX_OUTCOME: usize = 4_000;
/// The number of events of each kind that stand for a whole host or directory.
pub(super) const MAX_GROUPS: usize = 500;

/// The number of events that are listed with their targets.
pub(super) fn room(kind: Kind) -> usize {
    match kind {
        Kind::Write => 1_000,
        Kind::Refused | Kind::Connection => 100,
        Kind::Read => 50,
    }
}

/// One request or file operation.
pub struct Occurrence<'a> {
    pub kind: Kind,
    pub operation: &'a str,
    pub target: Target<'a>,
    pub outcome: &'a str,
}

/// What a provider has tried to reach.
#[derive(Clone, Copy)]
pub enum Target<'a> {
    /// A URL or `host:port`, whose host is in the lock file and so is no secret.
    Approved(&'a str),
    /// Any other URL or host.
    Address(&'a str),
    Path(&'a str),
}

/// A [`Target`], taken apart for grouping and masking.
struct TargetParts<'a> {
    text: &'a str,
    /// The origin or the directory, by which events are counted if there are too many.
    group: &'a str,
    /// The length of the start of the text that needs no masking.
    public: usize,
}

impl<'a> Target<'a> {
    fn parts(self) -> TargetParts<'a> {
        let (Self::Approved(text) | Self::Address(text) | Self::Path(text)) = self;
        let scheme = ["http://", "https://"]
            .into_iter()
            .find(|scheme| text.starts_with(scheme))
            .map_or(0, str::len);
        let origin = text
            .match_indices('/')
            .find(|(at, _)| *at >= scheme)
            .map_or(text.len(), |(at, _)| at + 1);
        let (group, public) = match self {
            Self::Approved(_) => (origin, origin),
            Self::Address(_) => (origin, scheme),
            Self::Path(_) => (text.rfind('/').map_or(0, |at| at + 1), 0),
        };
        TargetParts {
            text,
            group: text.get(..group).unwrap_or_default(),
            public,
        }
    }
}

struct Tally {
    position: usize,
    count: u64,
    /// See [`TargetParts::public`].
    public: usize,
    /// The reason for the first refusal. It may quote the target, so it is not part of the key.
    reason: Option<String>,
}

#[derive(Default)]
pub(super) struct EventList {
    /// The keys have a count of zero.
    tallies: HashMap<Event, Tally>,
    /// The number of keys, by kind and by whether they are abridged.
    sizes: HashMap<(Kind, bool), usize>,
}

impl EventList {
    /// Counts an occurrence under an existing or a new event.
    pub(super) fn add(
        &mut self,
        phase: Stage,
        resource: Option<String>,
        occurrence: &Occurrence<'_>,
    ) {
        let Occurrence {
            kind,
            operation,
            target,
            outcome,
        } = *occurrence;
        let TargetParts {
            text: target,
            group,
            public,
        } = target.parts();
        let is_refused = kind == Kind::Refused;
        let mut key = Event {
            phase,
            kind,
            resource,
            operation: one_line(operation, MAX_OPERATION),
            target: one_line(target, MAX_TARGET),
            outcome: if is_refused {
                String::new()
            } else {
                outcome.to_owned()
            },
            count: 0,
            abridged: false,
        };

        // If there is no room, count the event by its host or directory, or else with all others of
        // its kind.
        if !self.fits(&key, room(kind)) {
            key.resource = None;
            key.target = one_line(group, MAX_TARGET) + "…";
            key.abridged = true;
            if !self.fits(&key, MAX_GROUPS) {
                key.operation = "…".to_owned();
                key.target = "…".to_owned();
                key.outcome = String::new();
            }
        }

        let position = self.tallies.len();
        let tally = self.tallies.entry(key).or_insert_with_key(|key| {
            *self.sizes.entry((kind, key.abridged)).or_default() += 1;
            Tally {
                position,
                count: 0,
                public,
                reason: is_refused.then(|| one_line(outcome, MAX_OUTCOME)),
            }
        });
        tally.count += 1;
    }

    /// Whether an event is already listed, or fewer than `room` like it are.
    fn fits(&self, key: &Event, room: usize) -> bool {
        self.sizes
            .get(&(key.kind, key.abridged))
            .is_none_or(|size| *size < room)
            || self.tallies.contains_key(key)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tallies.is_empty()
    }

    pub(super) fn has(&self, kind: Kind) -> bool {
        self.sizes.contains_key(&(kind, false))
    }

    /// The events in the order in which they first occurred, with secrets masked.
    pub(super) fn masked(&self, masker: &Masker) -> Vec<Event> {
        let mut all: Vec<_> = self.tallies.iter().collect();
        all.sort_unstable_by_key(|(_, tally)| tally.position);
        let event = |(key, tally): (&Event, &Tally)| {
            let (public, rest) = key
                .target
                .split_at_checked(tally.public)
                .unwrap_or(("", &key.target));
            Event {
                operation: masker.mask(&key.operation),
                target: format!("{public}{}", masker.mask(rest)),
                outcome: tally
                    .reason
                    .as_ref()
                    .map_or_else(|| key.outcome.clone(), |reason| masker.mask(reason)),
                count: tally.count,
                resource: key.resource.clone(),
                ..*key
            }
        };
        all.into_iter().map(event).collect()
    }
}

/// Adds up the events that differ only in their counts.
pub(super) fn join_equal(events: &mut Vec<Event>) {
    let mut counts = HashMap::<Event, (usize, u64)>::new();
    for (position, mut event) in events.drain(..).enumerate() {
        let count = std::mem::take(&mut event.count);
        let (_, total) = counts.entry(event).or_insert((position, 0));
        *total += count;
    }
    let mut joined: Vec<_> = counts.into_iter().collect();
    joined.sort_unstable_by_key(|(_, (position, _))| *position);
    events.extend(
        joined
            .into_iter()
            .map(|(event, (_, count))| Event { count, ..event }),
    );
}

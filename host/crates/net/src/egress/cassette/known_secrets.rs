//! The secrets that a run has seen while it was recording, and where each has come from.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use pravo_secrets::masker::named_values;
use pravo_secrets::{FRAGMENT, encodings, occurrences};

use super::format::Exchange;

/// A longer run of letters is not taken for an ordinary word.
const LONGEST_WORD: usize = 12;

/// A point in a session.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    /// The position of the command that was running.
    pub(super) command: usize,
    /// How many exchanges that command had finished.
    pub(super) exchanges: usize,
}

#[derive(Default)]
pub(super) struct KnownSecrets {
    values: BTreeMap<String, KnownSecret>,
    /// The keys of sensitive maps.
    keys: BTreeSet<String>,
}

struct KnownSecret {
    known_since: Moment,
    /// Whether a schema marks this very attribute. Other values may only be next to a secret, such
    /// as the other attributes of an ephemeral.
    is_declared: bool,
}

/// The secrets that have to be masked, by where a replay gets them from.
#[derive(Default)]
pub(super) struct SecretsByOrigin<'s> {
    /// The provider has taken these from a response, so a replay has only what the recording says.
    pub(super) issued: Vec<&'s str>,
    /// These come from the code, the environment or the provider itself, so a replay has them too.
    pub(super) supplied: Vec<&'s str>,
    /// The keys of sensitive maps that the provider has sent before any response had them. The
    /// other keys have to stay, because in a replay the code looks them up by their real names.
    pub(super) sent_keys: Vec<&'s str>,
}

impl KnownSecrets {
    pub(super) fn add(&mut self, secret: String, now: Moment) {
        self.entry(secret, now);
    }

    pub(super) fn add_declared(&mut self, secret: String, now: Moment) {
        self.entry(secret, now).is_declared = true;
    }

    pub(super) fn add_key(&mut self, key: &str) {
        self.keys.insert(key.to_owned());
    }

    /// Adds the values in `text` whose keys suggest a secret, such as `password`.
    pub(super) fn add_named_values(&mut self, text: &str, now: Moment) {
        for value in named_values(text) {
            self.add(value.to_owned(), now);
        }
    }

    fn entry(&mut self, secret: String, now: Moment) -> &mut KnownSecret {
        self.values.entry(secret).or_insert(KnownSecret {
            known_since: now,
            is_declared: false,
        })
    }

    /// Sorts the secrets by looking for them in the exchanges of all `commands`.
    pub(super) fn by_origin(&self, commands: &[Vec<Exchange>]) -> SecretsByOrigin<'_> {
        let mut sorted = SecretsByOrigin::default();
        for (secret, known) in &self.values {
            if secret.len() < FRAGMENT && !known.is_declared {
                continue;
            }
            if !is_issued(secret, known.known_since, commands) {
                sorted.supplied.push(secret);
                continue;
            }

            // A provider may depend on a word such as the status `available`.
            let is_word = secret.len() <= LONGEST_WORD
                && secret.bytes().all(|byte| byte.is_ascii_alphabetic());
            if known.is_declared || !is_word {
                sorted.issued.push(secret);
            }
        }

        for key in &self.keys {
            let holds_key = holds(key, places_of_key);
            if first_appearance(commands, holds_key) == Some(Appearance::InRequest) {
                sorted.sent_keys.push(key);
            }
        }
        sorted
    }
}

/// Whether a secret has first appeared in a response, and became known after a response of the
/// command that was running then.
fn is_issued(secret: &str, known_since: Moment, commands: &[Vec<Exchange>]) -> bool {
    let holds_secret = holds(secret, places_of);
    let command = commands.get(known_since.command).into_iter().flatten();
    let was_just_received = command
        .take(known_since.exchanges)
        .any(|exchange| holds_secret(exchange.outcome.texts()));

    was_just_received && first_appearance(commands, holds_secret) == Some(Appearance::InResponse)
}

/// Which side of an exchange has a secret.
#[derive(PartialEq, Eq)]
enum Appearance {
    InRequest,
    InResponse,
}

/// The side of the first exchange whose texts pass `holds_secret`.
fn first_appearance(
    commands: &[Vec<Exchange>],
    holds_secret: impl Fn(Vec<String>) -> bool,
) -> Option<Appearance> {
    for exchange in commands.iter().flatten() {
        if holds_secret(exchange.request.texts()) {
            return Some(Appearance::InRequest);
        }
        if holds_secret(exchange.outcome.texts()) {
            return Some(Appearance::InResponse);
        }
    }
    None
}

/// A test for whether some texts spell or encode `secret`.
fn holds(secret: &str, find_places: FindPlaces) -> impl Fn(Vec<String>) -> bool {
    let encoded = encodings(secret.as_bytes());
    move |texts| {
        texts.iter().any(|text| {
            !find_places(secret, text).is_empty() || encoded.iter().any(|form| text.contains(form))
        })
    }
}

/// [`places_of`] or [`places_of_key`].
pub(super) type FindPlaces = fn(&str, &str) -> Vec<Range<usize>>;

/// The places in `text` that spell `secret`. A short secret may be part of other text by chance, so
/// it counts only as a whole word that is not a key in JSON.
pub(super) fn places_of(secret: &str, text: &str) -> Vec<Range<usize>> {
    let mut places = places_of_key(secret, text);
    if secret.len() < FRAGMENT {
        places.retain(|place| !text.get(place.end..).unwrap_or_default().starts_with("\":"));
    }
    places
}

/// The places in `text` that spell the key of a sensitive map. A short key counts only as a whole
/// word.
pub(super) fn places_of_key(key: &str, text: &str) -> Vec<Range<usize>> {
    let mut places = occurrences(text, key);
    if key.len() < FRAGMENT {
        let continues_word = |next: char| next.is_alphanumeric() || matches!(next, '_' | '-' | '.');
        places.retain(|place| {
            let before = text.get(..place.start).unwrap_or_default();
            let after = text.get(place.end..).unwrap_or_default();
            !before.ends_with(continues_word) && !after.starts_with(continues_word)
        });
    }
    places
}

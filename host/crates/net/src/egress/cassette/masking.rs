//! Removes the secrets from exchanges, in a way that lets them be replayed.
//!
//! First, each issued secret is replaced by its surrogate. That gives the exchanges which a replay
//! will have. Then the secrets that the replay knows are replaced by their stand-ins.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD, URL_SAFE, URL_SAFE_NO_PAD};
use pravo_secrets::masker::replace;
use pravo_secrets::{LONGEST_ENCODED, encodings};

use super::format::Exchange;
use super::known_secrets::{FindPlaces, KnownSecrets, places_of, places_of_key};
use super::stand_ins::{hash_of, stand_in_for_spelling};
use super::surrogates::{SurrogateSeeds, surrogate};

pub(super) struct Masking {
    /// The longest comes first, because it may contain a shorter secret.
    issued: Vec<IssuedSecret>,
    /// The secrets that get stand-ins. The longest comes first.
    remaining: Vec<SecretForms>,
}

struct IssuedSecret {
    forms: SecretForms,
    surrogate: String,
}

#[derive(Clone)]
struct SecretForms {
    text: String,
    /// The text in hexadecimal, and the parts of its Base64 that do not depend on adjacent bytes.
    encodings: Vec<String>,
    find_places: FindPlaces,
}

impl SecretForms {
    fn new(text: String) -> Self {
        let encodings = if text.len() <= LONGEST_ENCODED {
            encodings(text.as_bytes())
        } else {
            Vec::new()
        };
        Self {
            text,
            encodings,
            find_places: places_of,
        }
    }

    fn of_key(key: &str) -> Self {
        Self {
            find_places: places_of_key,
            ..Self::new(key.to_owned())
        }
    }

    fn is_encoded_in(&self, text: &str) -> bool {
        self.encodings.iter().any(|form| text.contains(form))
    }
}

impl Masking {
    pub(super) fn new(
        secrets: &KnownSecrets,
        commands: &[Vec<Exchange>],
        seeds: SurrogateSeeds,
    ) -> Self {
        let secrets = secrets.by_origin(commands);
        let mut masking = Self::of_issued(&secrets.issued, |_| String::new());
        let positions = masking.positions_of_issued(commands);
        masking = Self::of_issued(&secrets.issued, |secret| {
            let seed = match seeds {
                SurrogateSeeds::Position => format!("{:?}", positions.get(secret)),
                SurrogateSeeds::Hash => hash_of(secret),
            };
            surrogate(&seed, secret)
        });

        // A supplied secret may be built from an issued one, as a URL is from a password. An issued
        // secret is listed too, for any encoding that its surrogate could not be put into.
        let supplied = secrets.supplied.iter();
        let supplied = supplied.map(|secret| SecretForms::new(masking.with_surrogates(secret)));
        let issued = masking.issued.iter().map(|issued| issued.forms.clone());
        let keys = secrets.sent_keys.iter().map(|key| SecretForms::of_key(key));
        let mut remaining: Vec<_> = supplied.chain(issued).chain(keys).collect();
        remaining.sort_by_key(|forms| Reverse(forms.text.len()));
        Self {
            remaining,
            ..masking
        }
    }

    /// A masking that only replaces these issued secrets.
    fn of_issued(secrets: &[&str], surrogate_of: impl Fn(&str) -> String) -> Self {
        let mut issued: Vec<_> = secrets
            .iter()
            .map(|secret| IssuedSecret {
                forms: SecretForms::new((*secret).to_owned()),
                surrogate: surrogate_of(secret),
            })
            .collect();
        issued.sort_by_key(|issued| Reverse(issued.forms.text.len()));
        Self {
            issued,
            remaining: Vec::new(),
        }
    }

    /// Numbers the issued secrets by their first appearance in a response. The responses of each
    /// command are sorted by their masked requests, so that the numbers do not depend on which of
    /// two concurrent requests has finished first.
    fn positions_of_issued(&self, commands: &[Vec<Exchange>]) -> BTreeMap<String, usize> {
        let mut positions = BTreeMap::new();
        for exchanges in commands {
            let mut sorted: Vec<&Exchange> = exchanges.iter().collect();
            sorted.sort_by_cached_key(|exchange| {
                let request = exchange.request.clone();
                request
                    .map_text(|text| self.with_surrogates(text))
                    .canonical()
            });

            for text in sorted.iter().flat_map(|exchange| exchange.outcome.texts()) {
                let mut found: Vec<(usize, &String)> = self
                    .issued
                    .iter()
                    .filter_map(|issued| {
                        Some((first_offset(&issued.forms, &text)?, &issued.forms.text))
                    })
                    .collect();
                found.sort();
                for (_, secret) in found {
                    let next = positions.len();
                    positions.entry(secret.clone()).or_insert(next);
                }
            }
        }
        positions
    }

    pub(super) fn apply(&self, exchange: Exchange) -> Exchange {
        let mask = |text: &str| self.with_stand_ins(&self.with_surrogates(text));
        Exchange {
            request: exchange.request.map_text(mask),
            outcome: exchange.outcome.map_text(mask),
        }
    }

    fn with_surrogates(&self, text: &str) -> String {
        let mut replacements = Replacements::default();
        for issued in &self.issued {
            for place in places_of(&issued.forms.text, text) {
                replacements.add(place, issued.surrogate.clone());
            }
        }

        let mut text = replacements.apply(text);
        for issued in &self.issued {
            if issued.forms.is_encoded_in(&text) {
                text = issued.replace_encoded(&text);
            }
        }
        text
    }

    fn with_stand_ins(&self, text: &str) -> String {
        let mut replacements = Replacements::default();
        for secret in &self.remaining {
            let encoded = secret
                .encodings
                .iter()
                .flat_map(|form| text.match_indices(form))
                .map(|(start, form)| start..start + form.len());
            let spelled = (secret.find_places)(&secret.text, text);
            for place in spelled.into_iter().chain(encoded) {
                let spelling = text.get(place.clone()).unwrap_or_default();
                replacements.add(place, stand_in_for_spelling(&secret.text, spelling));
            }
        }
        replacements.apply(text)
    }
}

impl IssuedSecret {
    /// Puts the surrogate into the hexadecimal and the Base64 in `text` that hold the secret.
    fn replace_encoded(&self, text: &str) -> String {
        let text = text.replace(
            &hex::encode(&self.forms.text),
            &hex::encode(&self.surrogate),
        );

        let mut replacements = Replacements::default();
        let encodings = self.forms.encodings.iter();
        for (start, _) in encodings.flat_map(|form| text.match_indices(form)) {
            let place = base64_around(&text, start);
            if let Some(replaced) = self.replace_in_base64(text.get(place.clone()).unwrap_or("")) {
                replacements.add(place, replaced);
            }
        }
        replacements.apply(&text)
    }

    fn replace_in_base64(&self, encoded: &str) -> Option<String> {
        [STANDARD, URL_SAFE, STANDARD_NO_PAD, URL_SAFE_NO_PAD]
            .iter()
            .find_map(|engine| {
                let decoded = engine.decode(encoded).ok()?;
                let replaced = replace(&decoded, [&self.forms.text], |_| &self.surrogate)?;
                Some(engine.encode(replaced))
            })
    }
}

/// The run of Base64 characters that includes `offset`, with its padding.
fn base64_around(text: &str, offset: usize) -> Range<usize> {
    let is_base64 = |next: char| next.is_ascii_alphanumeric() || "+/-_".contains(next);
    let (before, after) = text.split_at_checked(offset).unwrap_or_default();
    let rest = after.trim_start_matches(is_base64).trim_start_matches('=');
    before.trim_end_matches(is_base64).len()..text.len() - rest.len()
}

fn first_offset(secret: &SecretForms, text: &str) -> Option<usize> {
    let spelled = places_of(&secret.text, text).into_iter();
    let encoded = secret.encodings.iter().filter_map(|form| text.find(form));
    spelled.map(|place| place.start).chain(encoded).min()
}

/// The parts of one text to replace: the end and the new text of each, by its start.
#[derive(Default)]
struct Replacements(BTreeMap<usize, (usize, String)>);

impl Replacements {
    /// Adds a replacement, unless it overlaps an earlier one.
    fn add(&mut self, place: Range<usize>, replacement: String) {
        let previous = self.0.range(..place.end).next_back();
        if previous.is_none_or(|(_, (end, _))| *end <= place.start) {
            self.0.insert(place.start, (place.end, replacement));
        }
    }

    fn apply(self, text: &str) -> String {
        let mut replaced = String::with_capacity(text.len());
        let mut copied = 0;
        for (start, (end, replacement)) in self.0 {
            replaced.push_str(text.get(copied..start).unwrap_or_default());
            replaced.push_str(&replacement);
            copied = end;
        }
        replaced + text.get(copied..).unwrap_or_default()
    }
}

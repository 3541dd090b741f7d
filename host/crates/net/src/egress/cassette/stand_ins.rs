//! The stand-ins for the secrets that a replay has too.
//!
//! A secret is recorded as a stand-in with its hash. A replay that has the same secret puts it
//! back, so providers see exactly what they saw when the recording was made.

use std::collections::{BTreeSet, HashMap};

use pravo_secrets::all_forms;
use pravo_secrets::masker::replace_text;
use sha2::{Digest, Sha256};

use super::surrogates::surrogate;

const OPEN: &str = "(sensitive ";
const CLOSE: char = ')';
const HASH_DIGITS: usize = 12;
const STAND_IN_LENGTH: usize = OPEN.len() + HASH_DIGITS + 1;

/// How many bytes before a stand-in are used to find its place in a request.
const CONTEXT: usize = 4;
/// How many starts, and how many ends for each start, are tried to find a secret in a request.
const MAX_CANDIDATES: usize = 64;

#[derive(Default)]
pub(super) struct StandIns {
    secrets: BTreeSet<String>,
    /// Each known spelling or encoding of a secret, by its stand-in.
    spellings: HashMap<String, String>,
}

impl StandIns {
    pub(super) fn add_secret(&mut self, secret: &str) {
        let in_nested_json = in_json(&in_json(secret));
        for form in all_forms(secret).chain([in_nested_json]) {
            self.spellings.insert(stand_in(&form), form);
        }
        self.secrets.insert(secret.to_owned());
    }

    /// A number that grows whenever more stand-ins can be restored.
    pub(super) fn revision(&self) -> usize {
        self.spellings.len()
    }

    /// Replaces each stand-in with its secret. A stand-in stays if the run lacks its secret, since
    /// a replay needs no real credentials.
    pub(super) fn restore(&self, text: &str) -> String {
        let found: BTreeSet<_> = stand_ins_in(text).map(|(_, found)| found).collect();
        replace_text(text, found, |found| {
            self.secret_of(found).unwrap_or(found).to_owned()
        })
    }

    fn secret_of(&self, stand_in: &str) -> Option<&str> {
        if let Some(spelling) = self.spellings.get(stand_in) {
            return Some(spelling);
        }

        // The replay of an earlier command may have left the secret's surrogate in the state.
        let hash = stand_in.strip_prefix(OPEN)?.strip_suffix(CLOSE)?;
        let mut secrets = self.secrets.iter().map(String::as_str);
        secrets.find(|secret| surrogate(hash, secret) == *secret)
    }

    /// Looks in `sent` for the text that each stand-in in `recorded` is the hash of. A provider may
    /// send a value before anything has said that the value is a secret.
    pub(super) fn learn_from_request(&mut self, recorded: &str, sent: &str) {
        for (offset, wanted) in stand_ins_in(recorded) {
            if self.spellings.contains_key(wanted) {
                continue;
            }
            let before = recorded.get(..offset).unwrap_or_default();
            let context = before.ceil_char_boundary(offset.saturating_sub(CONTEXT));
            let context = before.get(context..).unwrap_or_default();
            let after = recorded.get(offset + STAND_IN_LENGTH..).unwrap_or_default();

            let found = candidates(sent, context, after.chars().next())
                .find(|candidate| stand_in(candidate) == wanted);
            if let Some(spelling) = found {
                self.spellings
                    .insert(wanted.to_owned(), spelling.to_owned());
            }
        }
    }
}

/// The parts of `text` that follow `before`, and that end at the character `after` or with the text.
fn candidates<'t>(
    text: &'t str,
    before: &'t str,
    after: Option<char>,
) -> impl Iterator<Item = &'t str> {
    let starts = text.match_indices(before).take(MAX_CANDIDATES);
    let rests = starts.filter_map(move |(start, _)| text.get(start + before.len()..));
    rests.flat_map(move |rest| {
        let ends = rest.match_indices(move |next| Some(next) == after);
        let ends = ends.take(MAX_CANDIDATES).map(|(end, _)| end);
        ends.chain([rest.len()]).filter_map(|end| rest.get(..end))
    })
}

/// The stand-ins in a text, each with its offset.
fn stand_ins_in(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.match_indices(OPEN)
        .filter_map(|(start, _)| Some((start, text.get(start..start + STAND_IN_LENGTH)?)))
}

/// The stand-in for one `spelling` of a secret. A replay can restore only the usual spellings, so an
/// unusual one in JSON gets the stand-in of the usual one, which means the same.
pub(super) fn stand_in_for_spelling(secret: &str, spelling: &str) -> String {
    let is_usual = all_forms(secret).any(|form| form == spelling);
    let decoded = serde_json::from_str::<String>(&format!("\"{spelling}\""));
    if !is_usual && decoded.is_ok_and(|decoded| decoded == secret) {
        stand_in(&in_json(secret))
    } else {
        stand_in(spelling)
    }
}

/// A text as it is written between the quotes of a string in JSON.
fn in_json(text: &str) -> String {
    let quoted = serde_json::Value::from(text).to_string();
    quoted.get(1..quoted.len() - 1).unwrap_or("").to_owned()
}

pub(super) fn hash_of(secret: &str) -> String {
    format!("{:.HASH_DIGITS$}", hex::encode(Sha256::digest(secret)))
}

fn stand_in(secret: &str) -> String {
    format!("{OPEN}{}{CLOSE}", hash_of(secret))
}

//! Removes secrets from text.
//!
//! A message may quote only part of a secret, such as the directory of a path, so a [`Masker`]
//! removes fragments too. Data has to stay usable, so [`replace`] removes only whole secrets.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use memchr::memmem;

use crate::classifier::Secrecy;
use crate::parts::parts;
use crate::spellings::{all_forms, spellings};
use crate::{FRAGMENT, MIN_LENGTH, SENSITIVE, Secrets};

/// Masks text that people read. That takes linear time, however many secrets there are.
#[derive(Default)]
pub struct Masker {
    fragments: HashSet<[u8; FRAGMENT]>,
    /// The secrets that are shorter than a fragment.
    short: HashSet<Vec<u8>>,
    /// The keys of sensitive maps. They are only masked whole, because a fragment of a key such as
    /// `production-20270110` may be an ordinary word.
    keys: HashSet<Vec<u8>>,
    /// The lengths of the keys that start with these bytes.
    key_lengths: HashMap<[u8; MIN_LENGTH], BTreeSet<usize>>,
}

impl Masker {
    /// Masks these secrets from now on, whether they are plain, escaped or encoded.
    pub fn learn(&mut self, secrets: &Secrets) {
        let distinct: BTreeSet<_> = secrets.strings.iter().collect();
        for secret in distinct {
            self.learn_one(secret);
        }
        for form in secrets.keys.iter().flat_map(|key| all_forms(key)) {
            self.add_key(form.into_bytes());
        }
    }

    /// Like [`Masker::learn`], for one string. Unlike the strings in [`Secrets`], it is not passed
    /// to subscriptions.
    pub fn learn_one(&mut self, secret: &str) {
        let secret = without_armor(secret);
        all_forms(secret).for_each(|form| self.add(&form));
        // The components of a path or a URL may be quoted on their own.
        if !secret.contains(char::is_whitespace) {
            secret
                .split(['/', ':', '@'])
                .for_each(|component| self.add(component));
        }
        named_values(secret).for_each(|value| self.add(value));
    }

    /// Adds a short secret as a whole, or every fragment of a longer one.
    fn add(&mut self, secret: &str) {
        if (MIN_LENGTH..FRAGMENT).contains(&secret.len()) {
            self.short.insert(secret.into());
        }
        let windows = secret.as_bytes().windows(FRAGMENT);
        self.fragments
            .extend(windows.filter_map(<[u8]>::first_chunk::<FRAGMENT>));
    }

    fn add_key(&mut self, key: Vec<u8>) {
        if let Some(start) = key.first_chunk::<MIN_LENGTH>() {
            self.key_lengths
                .entry(*start)
                .or_default()
                .insert(key.len());
            self.keys.insert(key);
        }
    }

    /// The length of the longest key at the offset `start`. A short key may be part of another
    /// word by chance, so it counts only as a whole word.
    fn key_length(&self, text: &[u8], start: usize) -> Option<usize> {
        let (before, rest) = text.split_at_checked(start)?;
        let lengths = self.key_lengths.get(rest.first_chunk::<MIN_LENGTH>()?)?;

        let continues_word = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
        lengths.iter().copied().rfind(|length| {
            let is_key = rest
                .get(..*length)
                .is_some_and(|candidate| self.keys.contains(candidate));
            let is_word = !continues_word(before.last()) && !continues_word(rest.get(*length));
            is_key && (*length >= FRAGMENT || is_word)
        })
    }

    /// The length of the longest secret or fragment that `rest` starts with.
    fn secret_length(&self, rest: &[u8]) -> Option<usize> {
        if rest
            .first_chunk::<FRAGMENT>()
            .is_some_and(|start| self.fragments.contains(start))
        {
            return Some(FRAGMENT);
        }
        (MIN_LENGTH..FRAGMENT).rfind(|length| {
            rest.get(..*length)
                .is_some_and(|start| self.short.contains(start))
        })
    }

    /// Replaces each run of secrets and fragments with [`SENSITIVE`].
    pub fn mask(&self, text: &str) -> String {
        if self.fragments.is_empty() && self.short.is_empty() && self.keys.is_empty() {
            return text.to_owned();
        }
        let mut shown = String::new();
        let mut hidden_until = 0;
        let mut was_hidden = false;
        for (offset, character) in text.char_indices() {
            for start in offset..offset + character.len_utf8() {
                let rest = text.as_bytes().get(start..).unwrap_or_default();
                let key_length = self.key_length(text.as_bytes(), start);
                if let Some(length) = key_length.max(self.secret_length(rest)) {
                    hidden_until = hidden_until.max(start + length);
                }
            }
            let is_hidden = offset < hidden_until;
            match (is_hidden, was_hidden) {
                (false, _) => shown.push(character),
                (true, false) => shown.push_str(SENSITIVE),
                (true, true) => {}
            }
            was_hidden = is_hidden;
        }
        shown
    }

    /// Like [`Masker::mask`], but also masks the values of keys such as `password`, because a
    /// provider may log a secret before it returns the secret.
    pub fn mask_log(&self, entry: &str) -> String {
        let named = named_values(entry).filter(|value| value.len() >= FRAGMENT);
        let mut own = Self::default();
        named.for_each(|value| own.add(value));
        without_byte_lists(&own.mask(&self.mask(entry)))
    }
}

/// Masks the lists of bytes in a text. Go prints binary data, such as the values of a Kubernetes
/// Secret, as `{0x61, 0x62}`.
fn without_byte_lists(text: &str) -> String {
    let mut pieces = text.split("{0x");
    let mut shown = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let rest = piece.trim_start_matches(|c: char| c.is_ascii_hexdigit() || "x, ".contains(c));
        let is_list = piece
            .split_once(", 0x")
            .is_some_and(|(first, _)| first.len() <= 2);
        shown.extend(if is_list {
            ["{", SENSITIVE, rest]
        } else {
            ["{", "0x", piece]
        });
    }
    shown
}

/// The values in a text whose keys say that they are secret, each up to its first possible end.
pub fn named_values(text: &str) -> impl Iterator<Item = &str> {
    let mut found = parts(text);
    found.retain(|part| part.secrecy == Secrecy::Certain);
    found.sort_by_key(|part| (part.value.as_ptr(), part.value.len()));
    found.dedup_by_key(|part| part.value.as_ptr());
    found.into_iter().map(|part| part.value)
}

/// The part of a PEM block between its first and last lines. Those two only name the kind of key,
/// which ordinary messages do too.
fn without_armor(secret: &str) -> &str {
    let inner = secret.trim().strip_prefix("-----BEGIN ").and_then(|rest| {
        rest.strip_suffix("-----")?
            .split_once("-----")?
            .1
            .rsplit_once("-----END ")
    });
    inner.map_or(secret, |(inner, _)| inner.trim())
}

/// Replaces each of the `secrets` in `bytes` with the result of `mask`. Returns `None` if no secret
/// occurs. Where secrets overlap, the one that is listed first is replaced.
pub fn replace<M: AsRef<str>>(
    bytes: &[u8],
    secrets: impl IntoIterator<Item: AsRef<str>>,
    mask: impl Fn(&str) -> M,
) -> Option<Vec<u8>> {
    // The end and the mask of each occurrence, by its start.
    let mut places = BTreeMap::<usize, (usize, M)>::new();
    for secret in secrets
        .into_iter()
        .filter(|secret| !secret.as_ref().is_empty())
    {
        let secret = secret.as_ref();
        for start in memmem::find_iter(bytes, secret) {
            let end = start + secret.len();
            let previous = places.range(..end).next_back();
            if previous.is_none_or(|(_, (taken_until, _))| *taken_until <= start) {
                places.insert(start, (end, mask(secret)));
            }
        }
    }
    if places.is_empty() {
        return None;
    }

    let mut masked = Vec::with_capacity(bytes.len());
    let mut copied = 0;
    for (start, (end, mask)) in places {
        masked.extend_from_slice(bytes.get(copied..start).unwrap_or_default());
        masked.extend_from_slice(mask.as_ref().as_bytes());
        copied = end;
    }
    masked.extend_from_slice(bytes.get(copied..).unwrap_or_default());
    Some(masked)
}

/// Like [`replace`], for a string.
pub fn replace_text<M: AsRef<str>>(
    text: &str,
    secrets: impl IntoIterator<Item: AsRef<str>>,
    mask: impl Fn(&str) -> M,
) -> String {
    let masked = replace(text.as_bytes(), secrets, mask);
    String::from_utf8_lossy(masked.as_deref().unwrap_or(text.as_bytes())).into_owned()
}

/// Masks the credentials that were `sent` in the `reason` that a server gives for refusing a login.
pub fn without_login(reason: &str, sent: impl IntoIterator<Item: AsRef<str>>) -> String {
    let forms = sent
        .into_iter()
        .flat_map(|secret| spellings(secret.as_ref()));
    replace_text(reason, forms, |_| "***")
}

/// Replaces the characters of a source file that pass `is_hidden` with asterisks, one for each
/// byte, so that no position shifts. `is_hidden` gets the offset and the character. Line breaks are
/// kept.
pub fn blank(source: &str, is_hidden: impl Fn(usize, char) -> bool) -> String {
    let mut copy = String::with_capacity(source.len());
    for (offset, character) in source.char_indices() {
        if is_hidden(offset, character) && !matches!(character, '\n' | '\r') {
            copy.extend(std::iter::repeat_n('*', character.len_utf8()));
        } else {
            copy.push(character);
        }
    }
    copy
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redacted(secret: &str, message: &str) -> String {
        let mut secrets = Secrets::default();
        secrets.add(&secret.into());
        secrets.redact(message).replace(SENSITIVE, "*")
    }

    #[test]
    fn a_log_has_no_byte_lists_and_no_secrets_from_credential_files() {
        let (subscription, mut masker) = (crate::Subscription::start(), Masker::default());
        crate::publish_credentials("users:\n- user:\n    token: kube-t0ken\n");
        Secrets::default().add(&"1999-02-03T04:05:06Z".into());
        masker.learn(&subscription.take());
        assert_eq!(
            masker.mask_log("1999-02-03T kube-t0ken {0x5a, 0x51} {0xc000}"),
            "1999-02-03T (sensitive value) {(sensitive value)} {0xc000}"
        );
    }

    #[test]
    fn secrets_are_removed_whole_in_part_and_escaped() {
        assert_eq!(
            redacted("hunter2", "hunter2: no such file; a hunter has none"),
            "*: no such file; a hunter has none"
        );
        assert_eq!(
            redacted("/etc/s3cr3t/y", "allow {path: \"/etc/s3cr3t\"}"),
            "allow {path: \"*\"}"
        );
        assert_eq!(
            redacted("https://app:s3cr3t@host", "bad password s3cr3t"),
            "bad password *"
        );
        assert_eq!(redacted("a\"b\nc", r#"got "a\"b\nc""#), "got \"*\"");
        assert_eq!(redacted("a&b#c!", "GET /?key=a%26b%23c%21"), "GET /?key=*");
        assert_eq!(redacted("пароль-длинный", "не пароль-дл…"), "не *…");
    }

    #[test]
    fn encoded_secrets_and_short_parts_are_removed() {
        assert_eq!(redacted("hunter222", "got aHVudGVyMjIy."), "got *.");
        assert_eq!(redacted("a<b&c", r"got a\u003cb\u0026c"), "got *");
        assert_eq!(redacted("pin: 4711\nuser: ann", "bad 4711"), "bad *");
    }

    #[test]
    fn a_log_also_loses_what_is_named_like_a_secret() {
        assert_eq!(
            Masker::default().mask_log(r#"got {"token":"not-seen-yet","name":"stays-visible"}"#),
            r#"got {"token":"(sensitive value)","name":"stays-visible"}"#
        );
    }

    #[test]
    fn the_first_of_overlapping_secrets_is_replaced_and_masks_are_not_searched() {
        let secrets = ["", "abc", "Bearer abc", "<"];
        assert_eq!(
            replace_text("Bearer abc, abc", secrets, |_| "<>"),
            "Bearer <>, <>"
        );
    }

    #[test]
    fn ordinary_words_stay() {
        assert_eq!(redacted("a", "a path"), "a path");
        assert_eq!(
            redacted(
                "-----BEGIN PRIVATE KEY-----\nMC4CAQAw\n-----END PRIVATE KEY-----\n",
                "MC4CAQAw is no EC PRIVATE KEY"
            ),
            "* is no EC PRIVATE KEY"
        );
        assert_eq!(
            redacted("this file is handle", "no such file"),
            "no such file"
        );
    }
}

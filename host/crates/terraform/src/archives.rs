//! The results of `base64gzip` that a state holds, by the text in them.
//!
//! Compressors differ in their bytes, and other bytes would replace a server. So a text that the
//! state has in an archive gets that archive again.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io::Read;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use blake3::{Hash, hash};
use flate2::bufread::GzDecoder;
use pravo_model::{Address, Value};

/// How an archive without a name or a time starts.
const START: &str = "H4sIAAAAAAA";
/// No shorter word can hold an archive.
const SHORTEST: usize = 27;
/// How many encodings deep an archive is looked for.
const MAX_DEPTH: usize = 4;
/// No string of the language is longer.
const MAX_TEXT_BYTES: usize = 32 << 20;
/// How much is decoded and inflated for one state.
const MAX_TOTAL_BYTES: usize = 1 << 30;

/// The `base64gzip` archives that have been found in a state, by the digest of their uncompressed
/// text.
#[derive(Clone, Debug, Default)]
pub(crate) struct Archives {
    by_text: HashMap<Hash, BTreeSet<String>>,
    /// The digests of all archives.
    all: HashSet<Hash>,
    /// The archives in each record, as the digests of the text and of the archive.
    held: HashMap<Address, HashSet<(Hash, Hash)>>,
    /// What each text has been given. A plan and its apply must agree.
    chosen: HashMap<Hash, String>,
    /// The documents that have been searched, each as its record's address and its digest.
    searched: HashSet<(Option<Address>, Hash)>,
    /// How many bytes have been decoded and inflated. See [`MAX_TOTAL_BYTES`].
    spent: usize,
}

impl Archives {
    /// Notes the archives in the attributes of a record, or in the outputs.
    pub(crate) fn add(&mut self, holder: Option<&Address>, document: &[u8]) {
        if self.searched.insert((holder.cloned(), hash(document))) {
            self.search(holder, document, 0);
        }
    }

    /// Whether the limit has left something unread.
    pub(crate) fn is_incomplete(&self) -> bool {
        self.spent >= MAX_TOTAL_BYTES
    }

    pub(crate) fn contains(&self, archive: &str) -> bool {
        self.all.contains(&hash(archive.as_bytes()))
    }

    /// Notes each archive among the base64 words of `document`. A word that is itself an encoded or
    /// compressed document, as user data is, is searched for further archives.
    fn search(&mut self, holder: Option<&Address>, document: &[u8], depth: usize) {
        let words = document.split(|byte| !byte.is_ascii_alphanumeric() && !b"+/".contains(byte));
        for word in words.filter(|word| word.len() >= SHORTEST && depth < MAX_DEPTH) {
            let word = String::from_utf8_lossy(word);
            let mut has_archive = false;
            for (start, _) in word.match_indices(START) {
                if let Some(text) = self.inflate(holder, word.get(start..).unwrap_or_default()) {
                    has_archive = true;
                    self.search(holder, &text, depth + 1);
                }
            }

            // A word without an archive may be plain base64. Other letters may precede the
            // encoding, such as the `n` of an escaped line break, so each alignment is tried.
            if has_archive {
                continue;
            }
            for start in 0..4 {
                let decoded = self.decode(word.get(start..).unwrap_or_default());
                self.search(holder, &decoded, depth + 1);
            }
        }
    }

    /// Decodes a word that lacks its padding, and may go on with other letters.
    fn decode(&mut self, word: &str) -> Vec<u8> {
        if self.is_incomplete() {
            return Vec::new();
        }
        self.spent += word.len();
        let filling = "A".repeat(word.len().next_multiple_of(4) - word.len());
        let mut bytes = STANDARD_NO_PAD
            .decode(format!("{word}{filling}"))
            .unwrap_or_default();
        bytes.truncate(word.len() * 3 / 4);
        bytes
    }

    /// Notes the archive at the start of a word, and returns its text.
    fn inflate(&mut self, holder: Option<&Address>, word: &str) -> Option<Vec<u8>> {
        let bytes = self.decode(word);
        let mut rest = bytes.as_slice();
        let mut text = Vec::new();
        let read = GzDecoder::new(&mut rest)
            .take(MAX_TEXT_BYTES as u64 + 1)
            .read_to_end(&mut text);
        self.spent += text.len();
        if read.ok()? > MAX_TEXT_BYTES {
            return None;
        }

        // The decoder has left in `rest` whatever follows the archive.
        let archive = STANDARD.encode(bytes.get(..bytes.len() - rest.len())?);
        let text_digest = hash(&text);
        let archive_digest = hash(archive.as_bytes());
        if let Some(holder) = holder {
            self.held
                .entry(holder.clone())
                .or_default()
                .insert((text_digest, archive_digest));
        }
        self.all.insert(archive_digest);
        self.by_text.entry(text_digest).or_default().insert(archive);
        Some(text)
    }

    /// Returns the stored archive of `text`, or else `own`, which pravo has compressed. The first
    /// choice for a text is final.
    ///
    /// Among several stored archives, the one from the peer's compressor is preferred, because
    /// hashes will have been made from it. `prefers_own` says that the peer compresses as pravo
    /// does.
    pub(crate) fn choose(&mut self, text: &str, own: String, prefers_own: bool) -> String {
        let digest = hash(text.as_bytes());
        let stored = self.by_text.get(&digest).into_iter().flatten();
        let best = stored.max_by_key(|archive| (**archive == own) == prefers_own);
        let chosen = self.chosen.entry(digest);
        chosen
            .or_insert_with(|| best.cloned().unwrap_or(own))
            .clone()
    }

    /// Replaces each chosen archive in `body` with the archive of the same text in the body's own
    /// record, if their bytes differ. The record is at the first of `addresses` that holds any
    /// archive.
    pub(crate) fn restore<'a>(
        &self,
        mut addresses: impl Iterator<Item = &'a Address>,
        body: &mut Value,
    ) {
        let Some(held) = addresses.find_map(|address| self.held.get(address)) else {
            return;
        };
        for (text, chosen) in held
            .iter()
            .filter_map(|(text, _)| self.chosen.get_key_value(text))
        {
            let is_held = |archive: &&String| held.contains(&(*text, hash(archive.as_bytes())));
            let mut stored = self.by_text.get(text).into_iter().flatten();
            if let Some(own) = stored.find(is_held)
                && !is_held(&chosen)
            {
                replace(body, chosen, own);
            }
        }
    }
}

fn replace(value: &mut Value, old: &str, new: &str) {
    match value {
        Value::String(text) if text.contains(old) => *text = text.replace(old, new),
        Value::List(elements) => elements.iter_mut().for_each(|one| replace(one, old, new)),
        Value::Map(entries) => entries
            .iter_mut()
            .for_each(|(_, one)| replace(one, old, new)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    fn archive(text: &[u8]) -> String {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(text).unwrap();
        STANDARD.encode(encoder.finish().unwrap())
    }

    fn found(document: &str, text: &str) -> String {
        let mut archives = Archives::default();
        archives.add(None, document.as_bytes());
        archives.choose(text, "own".into(), true)
    }

    #[test]
    fn an_archive_is_found_in_any_surroundings() {
        for text in ["", "a", "ab", "abc", "abcd"] {
            let stored = archive(text.as_bytes());
            for document in [
                format!(r#"{{"a":"x\n{stored}\ny"}}"#),
                format!("data={stored}{}", archive(b"next")),
                format!("{}{stored}/more", archive(b"first")),
                format!(r"\n{}", STANDARD.encode(format!("content: {stored}"))),
                STANDARD.encode(archive(format!("content: {stored}").as_bytes())),
            ] {
                assert_eq!(found(&document, text), stored, "{document}");
                assert_eq!(found(&document, "other"), "own");
            }
        }
    }

    #[test]
    fn a_damaged_or_oversized_archive_is_passed_over() {
        let stored = archive(b"some text");
        assert_eq!(found(&stored[..stored.len() - 8], "some text"), "own");
        let long = "a".repeat(MAX_TEXT_BYTES + 1);
        assert_eq!(found(&archive(long.as_bytes()), &long), "own");
    }
}

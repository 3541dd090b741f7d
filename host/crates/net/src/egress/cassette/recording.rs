//! The file with the exchanges of one command.

use std::collections::{BTreeSet, HashSet};
use std::path::Path;
use std::{fs, io};

use super::format::Exchange;
use super::volatile;

const MAX_BYTES: u64 = 256 << 20;

/// Exchanges whose secrets are masked, in the order in which they have ended.
#[derive(Clone, Debug, Default)]
pub struct Recording {
    pub exchanges: Vec<Exchange>,
}

impl Recording {
    /// # Errors
    /// If the file cannot be read, or is not a recording.
    pub fn read(path: &Path) -> io::Result<Self> {
        let text = pravo_files::read_text(path, MAX_BYTES)?;
        let lines = serde_json::Deserializer::from_str(&text).into_iter();
        let exchanges = lines.collect::<Result<_, _>>().map_err(|error| {
            io::Error::other(format!(
                "each line must be one recorded exchange in JSON: {error}"
            ))
        })?;
        Ok(Self { exchanges })
    }

    /// Describes the writes of this recording that are not among the `played` exchanges.
    pub fn missing_writes(&self, played: &[Exchange]) -> Vec<String> {
        let played: HashSet<_> = played.iter().map(|exchange| &exchange.request).collect();
        let requests = self.exchanges.iter().map(|exchange| &exchange.request);
        let missing: BTreeSet<_> = requests
            .filter(|request| request.is_write() && !played.contains(request))
            .map(|request| request.describe())
            .collect();
        missing.into_iter().collect()
    }

    /// Replaces the file atomically, unless it already has the same exchanges. A new file can be
    /// read only by its owner.
    pub(super) fn save(&self, path: &Path) -> io::Result<()> {
        let is_unchanged =
            path.is_file() && Self::read(path).is_ok_and(|old| old.canonical() == self.canonical());
        if is_unchanged {
            return Ok(());
        }

        let mut text = String::new();
        for exchange in &self.exchanges {
            text += &serde_json::to_string(exchange)?;
            text.push('\n');
        }
        if path.exists() {
            return pravo_files::replace(path, text.as_bytes());
        }
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        pravo_files::replace_private(path, text.as_bytes())
    }

    /// The exchanges without what differs between two runs that do the same: volatile headers, the
    /// order of different requests, the order of members in JSON, and how often a poll has got the
    /// same answer.
    fn canonical(&self) -> Vec<Exchange> {
        let mut exchanges: Vec<_> = self
            .exchanges
            .iter()
            .map(|exchange| Exchange {
                request: exchange.request.canonical(),
                outcome: volatile::without_any(exchange.outcome.clone()).canonical(),
            })
            .collect();
        exchanges.sort_by(|one, other| one.request.cmp(&other.request));
        exchanges.dedup_by(|next, previous| next == previous && !next.request.is_write());
        exchanges
    }
}

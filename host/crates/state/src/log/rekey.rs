//! Changes the keys of a remote log while others may be reading it.
//!
//! First a new data key is added to the keyring, then every object is sealed again, and only then
//! are the old keys removed. The log is therefore readable at all times, and an interrupted run can
//! simply be repeated.

use std::sync::Arc;

use pravo_model::state::StateError;

use super::rewrite::{TOMBSTONE, in_parallel};
use super::{Log, LogSession};
use crate::crypto::{Seal, Seals};
use crate::remote::Version;

impl Log {
    /// The same log, opened even if it is not encrypted yet.
    pub(crate) fn accepting_plain(&self) -> Result<Arc<Self>, StateError> {
        Self::new(
            self.client.clone(),
            self.locking.clone(),
            self.context.clone(),
            true,
        )
        .map(Arc::new)
    }

    /// Takes the lock, and seals all objects of the log again with `seal`.
    pub(crate) fn rekey(self: &Arc<Self>, command: &str, seal: Seal) -> Result<(), StateError> {
        let mut session = LogSession::lock(self, command)?;
        let entries = session.replica.manifest.erased + 1..session.replica.tip.number + 1;
        let mut segments = session.segment_names();

        // Check everything first: a damaged object would stop every attempt at the same point, with
        // the keys half changed.
        in_parallel(entries.clone(), |name| {
            session.unsealed(&name).map(|_| None::<()>)
        })?;
        for name in &segments {
            self.none_if_unusable(name, session.unsealed(name))?;
        }
        if segments.iter().any(|name| self.is_unusable(name)) {
            // A damaged segment must not stay behind with the earlier key, so replace it.
            session.checkpoint(false)?.wait()?;
            segments = session.segment_names();
            segments
                .iter()
                .try_for_each(|name| session.unsealed(name).map(drop))?;
        }

        // Accept both the new and the old seals until every object has the new one.
        let earlier = session.replica.seals.all().cloned().collect();
        session.use_seals(Seals {
            current: seal.clone(),
            earlier,
        })?;
        in_parallel(entries, |name| session.reseal(&name).map(|()| None::<()>))?;
        segments.iter().try_for_each(|name| session.reseal(name))?;
        session.checkpoint(!session.replica.is_empty())?.wait()?;
        session.use_seals(seal.into())
    }
}

impl LogSession {
    fn segment_names(&self) -> Vec<String> {
        let segments = &self.replica.manifest.segments;
        segments
            .iter()
            .map(|segment| segment.name.clone())
            .collect()
    }

    /// Returns the plaintext of an object, unless it is missing or pruned.
    fn unsealed(&self, name: &str) -> Result<Option<(Vec<u8>, Version)>, StateError> {
        let object = self
            .log
            .client
            .get(name)?
            .filter(|object| object.bytes != TOMBSTONE);
        let Some(object) = object else {
            return Ok(None);
        };
        let plain = self.replica.open(&self.log, name, &object.bytes)?;
        Ok(Some((plain, object.version)))
    }

    fn reseal(&self, name: &str) -> Result<(), StateError> {
        match self.unsealed(name)? {
            Some((plain, version)) => self.store(name, plain, Some(version)),
            None => Ok(()),
        }
    }

    fn use_seals(&mut self, seals: Seals) -> Result<(), StateError> {
        let keyring = self.log.context.keys.keyring(&seals)?;
        self.update_manifest(|manifest| manifest.keyring = keyring)?;
        self.replica.seals = seals;
        Ok(())
    }
}

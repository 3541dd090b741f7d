//! The recordings that belong together, such as those of the steps of one test.
//!
//! A later step may repeat a secret of an earlier step, or be the first to reveal that a value is a
//! secret. So the steps share what is known about secrets, and are masked together.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use pravo_secrets::Subscription;

use super::format::{Exchange, Outcome, RecordedRequest};
use super::known_secrets::{KnownSecrets, Moment};
use super::masking::Masking;
use super::playback::Playback;
use super::recording::Recording;
use super::stand_ins::StandIns;
use super::surrogates::SurrogateSeeds;
use super::{Cassette, CassetteMode, volatile};
use crate::lock;

/// Hands out cassettes, and saves what they have recorded. It learns the secrets of the process for
/// as long as it exists. Clones are the same session.
#[derive(Clone)]
pub struct RecordingSession(Arc<Mutex<SessionState>>);

struct SessionState {
    subscription: Subscription,
    secrets: KnownSecrets,
    stand_ins: StandIns,
    seeds: SurrogateSeeds,
    /// What each recording cassette has collected, with the secrets still in it.
    commands: Vec<Vec<Exchange>>,
    /// The file for each of `commands`.
    files: Vec<PathBuf>,
}

/// A recording could not be written.
#[derive(Debug)]
pub struct SaveError {
    pub file: PathBuf,
    pub cause: io::Error,
}

impl RecordingSession {
    /// A session for all commands of a test, which starts with an empty state.
    pub fn of_test() -> Self {
        Self::new(SurrogateSeeds::Position)
    }

    /// A session for one command, whose recording may be replayed together with those of others.
    pub fn of_command() -> Self {
        Self::new(SurrogateSeeds::Hash)
    }

    fn new(seeds: SurrogateSeeds) -> Self {
        Self(Arc::new(Mutex::new(SessionState {
            subscription: Subscription::start(),
            secrets: KnownSecrets::default(),
            stand_ins: StandIns::default(),
            seeds,
            commands: Vec::new(),
            files: Vec::new(),
        })))
    }

    /// Starts the recording of the next command. Nothing is written to `file` until [`Self::save`].
    pub fn record(&self, file: &Path) -> Cassette {
        let mut state = lock(&self.0);
        state.learn_secrets();
        state.commands.push(Vec::new());
        state.files.push(file.to_owned());
        Cassette {
            session: self.clone(),
            mode: CassetteMode::Recording(state.commands.len() - 1),
        }
    }

    /// Plays a recording back. Identical requests get their responses in the recorded order, and
    /// after that the last one is repeated.
    pub fn play(&self, recording: Recording) -> Cassette {
        Cassette {
            session: self.clone(),
            mode: CassetteMode::Playing(Arc::new(Mutex::new(Playback::new(recording)))),
        }
    }

    /// Notes that the latest command has failed. Its provider may have received a secret without
    /// reporting it, so the values in its responses that are named like secrets count as secrets.
    pub fn note_failure(&self) {
        let mut state = lock(&self.0);
        state.learn_secrets();
        let now = state.now();
        let SessionState {
            secrets, commands, ..
        } = &mut *state;
        for exchange in commands.last().into_iter().flatten() {
            for text in exchange.outcome.texts() {
                secrets.add_named_values(&text, now);
            }
        }
    }

    /// Masks the secrets in everything that was recorded, and writes the files. A file that already
    /// has the same exchanges is left as it is.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn save(&self) -> Result<(), SaveError> {
        let mut state = lock(&self.0);
        state.learn_secrets();

        let masking = Masking::new(&state.secrets, &state.commands, state.seeds);
        let mut commands = state.commands.clone();
        volatile::drop_unused_headers(&mut commands);
        for (exchanges, file) in commands.into_iter().zip(&state.files) {
            let masked = exchanges.into_iter().map(|one| masking.apply(one));
            let recording = Recording {
                exchanges: masked.collect(),
            };
            recording.save(file).map_err(|cause| SaveError {
                file: file.clone(),
                cause,
            })?;
        }
        Ok(())
    }

    pub(super) fn append(&self, command: usize, request: RecordedRequest, outcome: Outcome) {
        let mut state = lock(&self.0);
        state.learn_secrets();
        if let Some(exchanges) = state.commands.get_mut(command) {
            exchanges.push(Exchange { request, outcome });
        }
    }

    pub(super) fn recorded(&self, command: usize) -> Vec<Exchange> {
        let state = lock(&self.0);
        state.commands.get(command).cloned().unwrap_or_default()
    }

    /// Calls `work` with the stand-ins of all secrets that are known by now.
    pub(super) fn with_stand_ins<T>(&self, work: impl FnOnce(&mut StandIns) -> T) -> T {
        let mut state = lock(&self.0);
        let learned = state.subscription.take();
        for secret in learned.texts() {
            state.stand_ins.add_secret(&secret);
        }
        for key in learned.keys() {
            state.stand_ins.add_secret(key);
        }
        work(&mut state.stand_ins)
    }
}

impl SessionState {
    fn now(&self) -> Moment {
        Moment {
            command: self.commands.len().saturating_sub(1),
            exchanges: self.commands.last().map_or(0, Vec::len),
        }
    }

    fn learn_secrets(&mut self) {
        let now = self.now();
        let learned = self.subscription.take();
        for secret in learned.texts() {
            self.secrets.add(secret, now);
        }
        for key in learned.keys() {
            self.secrets.add_key(key);
        }
        for secret in self.subscription.take_declared().texts() {
            self.secrets.add_declared(secret, now);
        }
    }
}

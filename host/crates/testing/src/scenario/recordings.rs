//! The recordings of a scenario, one for each command.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use pravo_workspace::Error;
use pravo_workspace::scratch::{Recording, RecordingSession};

use crate::recordings::OpenRecording;

/// The name of the recording of a plan.
pub(super) const PLAN: &str = "plan";

/// The recordings of one run of a script.
pub(super) struct ScenarioRecordings {
    /// The directory that the paths of the script's recordings start at.
    pub(super) base: PathBuf,
    is_recording: bool,
    pub(super) session: RecordingSession,
    /// The recordings that have been opened so far.
    replayed: Vec<Recording>,
}

impl ScenarioRecordings {
    pub(super) fn new(base: PathBuf, is_recording: bool) -> Self {
        Self {
            base,
            is_recording,
            session: RecordingSession::of_test(),
            replayed: Vec::new(),
        }
    }

    /// The file for a command, such as `updates/1/apply.jsonl`.
    pub(super) fn file(&self, directory: &Path, command: &str) -> PathBuf {
        self.base.join(directory).join(format!("{command}.jsonl"))
    }

    pub(super) fn read(&self, directory: &Path, command: &str) -> Result<Recording, Error> {
        let file = self.file(directory, command);
        Recording::read(&file).map_err(|error| Error::file("read the recording", &file, &error))
    }

    /// Starts to record or to replay a command.
    pub(super) fn open(&mut self, directory: &Path, command: &str) -> Result<OpenRecording, Error> {
        if self.is_recording {
            return Ok(OpenRecording {
                cassette: self.session.record(&self.file(directory, command)),
                recording: Recording::default(),
            });
        }

        let recording = self.read(directory, command)?;
        let mut played = recording.clone();
        if command == PLAN {
            add_earlier_answers(&mut played, &self.replayed);
        }
        self.replayed.push(recording.clone());
        Ok(OpenRecording {
            cassette: self.session.play(played),
            recording,
        })
    }
}

/// Adds the latest of the `earlier` answers to each request that the recording of a plan lacks.
///
/// Up to 0.4.0, a refreshed resource was planned only if it had changed. So a plan that was recorded
/// then may lack the requests of a planning hook, which are in the recording of the apply before it.
fn add_earlier_answers(plan: &mut Recording, earlier: &[Recording]) {
    let requests = plan.exchanges.iter().map(|one| one.request.clone());
    let mut answered: HashSet<_> = requests.collect();
    for exchange in earlier.iter().flat_map(|one| &one.exchanges).rev() {
        if answered.insert(exchange.request.clone()) {
            plan.exchanges.push(exchange.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use pravo_workspace::scratch::Exchange;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_missing_requests_get_their_latest_earlier_answer() {
        let exchange = |url: &str, status| {
            let request = json!({"method": "GET", "url": url, "body": ""});
            Exchange::with_status(serde_json::from_value(request).unwrap(), status)
        };
        let apply = Recording {
            exchanges: vec![
                exchange("hook", 1),
                exchange("hook", 2),
                exchange("read", 3),
            ],
        };
        let mut plan = Recording {
            exchanges: vec![exchange("read", 4)],
        };
        add_earlier_answers(&mut plan, &[apply]);
        assert_eq!(plan.exchanges, [exchange("read", 4), exchange("hook", 2)]);
    }
}

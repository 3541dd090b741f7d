//! Fails each request of a recording in turn, and judges what the provider makes of that.

use std::path::Path;

use serde_json::{Value as Json, json};

use crate::exit::Failure;

pub(super) const MAX_RECORDING: u64 = 256 << 20;

/// The lines of a recording, each with a request and its outcome.
pub(super) struct Recording(Vec<Json>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// The service answers with this status. After a server error, it may have acted.
    Status(u16),
    /// The service acts, but its response does not arrive.
    LostResponse,
}

/// One fault at one request. If the provider sends the request again, it gets the recorded
/// response.
pub(super) struct FaultInjection<'r> {
    recording: &'r Recording,
    index: usize,
    fault: Fault,
}

/// How a command has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CommandEnding {
    Failed,
    Applied,
    NoChanges,
    PlannedChanges,
}

impl Recording {
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let parse = |text: String| {
            Ok(serde_json::Deserializer::from_str(&text)
                .into_iter()
                .collect::<Result<_, _>>()?)
        };
        pravo_files::read_text(path, MAX_RECORDING)
            .and_then(parse)
            .map(Self)
            .map_err(|error| Failure::file("read the recording", path, &error))
    }

    /// The faults for the requests that have succeeded. Of a run of polls, only the first is
    /// failed.
    pub(super) fn injections(&self) -> impl Iterator<Item = FaultInjection<'_>> {
        let is_repeated =
            |index: usize| index > 0 && self.0[index]["request"] == self.0[index - 1]["request"];
        self.0
            .iter()
            .enumerate()
            .filter(move |(index, exchange)| has_succeeded(exchange) && !is_repeated(*index))
            .flat_map(move |(index, exchange)| {
                // Services say in several ways that a name is taken.
                let statuses: &[u16] = match exchange["request"]["method"].as_str() {
                    Some("POST") => &[400, 409, 422, 500],
                    _ if is_write(exchange) => &[409, 500],
                    _ => &[403, 500],
                };
                statuses
                    .iter()
                    .copied()
                    .map(Fault::Status)
                    .chain([Fault::LostResponse])
                    .map(move |fault| FaultInjection {
                        recording: self,
                        index,
                        fault,
                    })
            })
    }

    /// The exchanges that have the same request as the exchange `like`.
    fn with_request<'r>(&'r self, like: &'r Json) -> impl Iterator<Item = &'r Json> {
        self.0
            .iter()
            .filter(|exchange| exchange["request"] == like["request"])
    }

    /// How often the request of the exchange `like` has succeeded.
    fn successes(&self, like: &Json) -> usize {
        self.with_request(like)
            .filter(|exchange| has_succeeded(exchange))
            .count()
    }
}

impl FaultInjection<'_> {
    fn exchange(&self) -> &Json {
        &self.recording.0[self.index]
    }

    /// The recording with the fault. Other requests are answered from `fallback`, so that a
    /// provider which looks for its object after a conflict finds one.
    pub(super) fn to_text(&self, fallback: &Recording) -> String {
        let request = &self.exchange()["request"];
        let failed = match self.fault {
            Fault::Status(status) => {
                json!({"request": request, "response": {"status": status, "headers": [], "body": "{}"}})
            }
            Fault::LostResponse => {
                json!({"request": request, "error": {"code": "lost", "message": "the connection was lost"}})
            }
        };
        let (before, after) = self.recording.0.split_at(self.index);
        let others = fallback
            .0
            .iter()
            .filter(|other| self.recording.with_request(other).next().is_none());
        before
            .iter()
            .chain([&failed])
            .chain(after)
            .chain(others)
            .map(Json::to_string)
            .collect::<Vec<_>>()
            .join("\n")
    }

    /// Describes what the provider did wrong after this fault, if anything. `sent` has the requests
    /// that it made, and `ending` is the result of the command.
    ///
    /// An object is lost if the fault makes a plan show changes, or an apply succeed without a
    /// recorded `DELETE`. It is wrongly recorded if an apply succeeds without another recorded
    /// write. It is doubled if a `POST` that may have taken effect is sent again. A command that
    /// fails is never a finding.
    pub(super) fn finding(&self, ending: CommandEnding, sent: &Recording) -> Option<String> {
        let exchange = self.exchange();
        let recording = self.recording;
        let is_lost = self.fault == Fault::LostResponse;
        let is_missing = |write: &&Json| {
            // A write whose response was lost has still taken effect.
            let unanswered = if is_lost && write["request"] == exchange["request"] {
                1
            } else {
                0
            };
            is_write(write) && sent.successes(write) + unanswered < recording.successes(write)
        };

        let harm = match (ending, recording.0.iter().find(is_missing)) {
            (CommandEnding::PlannedChanges, _) => {
                "lost: the provider takes the failure for a deleted or changed object".to_owned()
            }
            (CommandEnding::Applied, Some(write)) if write["request"]["method"] == "DELETE" => {
                format!(
                    "lost: the record is dropped without a successful {}",
                    describe(write)
                )
            }
            (CommandEnding::Applied, Some(write)) => format!(
                "wrongly adopted or recorded: the apply succeeds without a successful {}",
                describe(write)
            ),
            (CommandEnding::Applied, None)
                if matches!(self.fault, Fault::LostResponse | Fault::Status(500..))
                    && exchange["request"]["method"] == "POST"
                    && sent.successes(exchange) >= recording.successes(exchange) =>
            {
                "doubled: the provider sends it again".to_owned()
            }
            _ => return None,
        };

        let fault = match self.fault {
            Fault::Status(status) => format!("gets the status {status}"),
            Fault::LostResponse => "gets no response".to_owned(),
        };
        Some(format!(
            "If {} {fault}, an object is {harm}.",
            describe(exchange)
        ))
    }
}

fn has_succeeded(exchange: &Json) -> bool {
    exchange["response"]["status"]
        .as_u64()
        .is_some_and(|status| (200..300).contains(&status))
}

fn is_write(exchange: &Json) -> bool {
    !matches!(
        exchange["request"]["method"].as_str(),
        Some("GET" | "HEAD" | "OPTIONS")
    )
}

/// The method and the URL of an exchange, without the query, which may hold a secret.
fn describe(exchange: &Json) -> String {
    let [method, url] =
        ["method", "url"].map(|name| exchange["request"][name].as_str().unwrap_or_default());
    format!(
        "{method} {}",
        url.split_once('?').map_or(url, |(path, _)| path)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn careless_providers_are_reported_and_careful_ones_are_not() {
        let recording = |method: &str, times| {
            Recording(vec![
                json!({"request": {"method": method, "url": "/a"}, "response": {"status": 200}});
                times
            ])
        };
        for (method, fault, ending, retries, expected) in [
            (
                "POST",
                Fault::LostResponse,
                CommandEnding::Applied,
                1,
                Some("doubled"),
            ),
            (
                "POST",
                Fault::Status(500),
                CommandEnding::Applied,
                1,
                Some("doubled"),
            ),
            ("PUT", Fault::LostResponse, CommandEnding::Applied, 1, None),
            ("POST", Fault::LostResponse, CommandEnding::Applied, 0, None),
            (
                "POST",
                Fault::Status(409),
                CommandEnding::Applied,
                0,
                Some("wrongly adopted"),
            ),
            ("POST", Fault::Status(409), CommandEnding::Applied, 1, None),
            ("POST", Fault::Status(409), CommandEnding::Failed, 0, None),
            (
                "DELETE",
                Fault::Status(500),
                CommandEnding::Applied,
                0,
                Some("lost"),
            ),
            (
                "GET",
                Fault::Status(403),
                CommandEnding::PlannedChanges,
                0,
                Some("lost"),
            ),
        ] {
            let injection = FaultInjection {
                recording: &recording(method, 1),
                index: 0,
                fault,
            };
            let found = injection.finding(ending, &recording(method, retries));
            assert_eq!(found.is_some(), expected.is_some(), "{method} {fault:?}");
            assert!(
                found
                    .unwrap_or_default()
                    .contains(expected.unwrap_or_default())
            );
        }
    }
}

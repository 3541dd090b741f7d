//! Fails each request of a recording in turn, and judges what the provider makes of that.

use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_workspace::scratch::{Access, Exchange, RecordedRequest, Recording};

use super::command::ScenarioCommand;
use super::recordings::PLAN;
use super::run::ScenarioRun;
use super::script::ScriptStep;
use super::{ScenarioError, ScenarioMode};
use crate::execution::StepAttempt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// The service answers with this status. After a server error, it may have acted.
    Status(u16),
    /// The service acts, but its response does not arrive.
    LostResponse,
}

/// One fault at one request. If the provider sends the request again, it gets the recorded
/// response.
struct FaultInjection<'r> {
    recorded: &'r [Exchange],
    /// The position in `recorded` of the exchange that fails.
    index: usize,
    request: &'r RecordedRequest,
    fault: Fault,
}

/// How a command has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CommandEnding {
    Failed,
    Applied,
    NoChanges,
    PlannedChanges,
}

impl ScenarioRun<'_> {
    /// With `--faults`, runs a command once for each fault that its recording allows, each time in
    /// a fork, and notes what the provider gets wrong.
    pub(super) async fn inject_faults(
        &mut self,
        step: &ScriptStep,
        command: &ScenarioCommand<'_>,
    ) -> Result<(), ScenarioError> {
        if self.suite.mode != ScenarioMode::Faults || self.is_upgrade() {
            return Ok(());
        }
        // If the recording cannot be read, the command itself says why.
        let Ok(recording) = self.recordings.read(&step.recorded_in, command.name()) else {
            return Ok(());
        };
        let reads = self.recordings.read(&step.recorded_in, PLAN);
        let reads = reads.unwrap_or_default();

        // What counts is whether the provider succeeds, and not whether the result is as expected.
        let command = match command {
            ScenarioCommand::Step { definition, .. } => {
                ScenarioCommand::plain(definition, Default::default())
            }
            ScenarioCommand::SecondPlan(_) => command.clone(),
        };
        for injection in injections(&recording.exchanges) {
            let cassette = self.recordings.session.play(injection.recording(&reads));
            let access = Access::Cassette(cassette.clone());
            let ending = self.ending_in_fork(&command, access).await?;
            let finding = injection.finding(ending, &cassette.exchanges());
            self.fault_findings.extend(finding);
        }
        Ok(())
    }

    async fn ending_in_fork(
        &self,
        command: &ScenarioCommand<'_>,
        access: Access,
    ) -> Result<CommandEnding, ScenarioError> {
        let fork = self.copy.fork()?;
        let mut attempt = StepAttempt::default();
        Ok(match command.run(&fork, access, &[], &mut attempt).await {
            Ok(_) if attempt.is_applied => CommandEnding::Applied,
            Ok(_) => CommandEnding::NoChanges,
            Err(failure) => match failure.plan {
                Some(plan) if plan.blocked().is_empty() => CommandEnding::PlannedChanges,
                _ => CommandEnding::Failed,
            },
        })
    }

    /// Fails if any fault has revealed a mistake.
    pub(super) fn check_fault_findings(&self) -> Result<(), ScenarioError> {
        if self.fault_findings.is_empty() {
            return Ok(());
        }
        let summary = format!(
            "the provider mishandles failed requests in {}",
            self.name(Path::new(""))
        );
        let error = Diagnostic::error("provider.faults", summary)
            .with_detail(self.fault_findings.join("\n"))
            .with_help("return an error unless the response shows what has happened to the object");
        Err(error.into())
    }
}

/// The faults for the requests that have succeeded. Of a run of polls, only the first is failed.
fn injections(recorded: &[Exchange]) -> Vec<FaultInjection<'_>> {
    let mut injections = Vec::new();
    let mut previous = None;
    for (index, exchange) in recorded.iter().enumerate() {
        let request = &exchange.request;
        let is_repeated = previous.replace(request) == Some(request);
        if is_repeated || !exchange.has_succeeded() {
            continue;
        }

        // Services say in several ways that a name is taken.
        let statuses: &[u16] = match request.method.as_str() {
            "POST" => &[400, 409, 422, 500],
            _ if request.is_write() => &[409, 500],
            _ => &[403, 500],
        };
        let faults = statuses.iter().copied().map(Fault::Status);
        for fault in faults.chain([Fault::LostResponse]) {
            injections.push(FaultInjection {
                recorded,
                index,
                request,
                fault,
            });
        }
    }
    injections
}

/// How often a request has succeeded among these exchanges.
fn successes(exchanges: &[Exchange], request: &RecordedRequest) -> usize {
    let same = exchanges.iter().filter(|one| one.request == *request);
    same.filter(|exchange| exchange.has_succeeded()).count()
}

impl FaultInjection<'_> {
    /// The recording with the fault. Other requests are answered from `fallback`, so that a
    /// provider which looks for its object after a conflict finds one.
    fn recording(&self, fallback: &Recording) -> Recording {
        let failed = match self.fault {
            Fault::Status(status) => Exchange::with_status(self.request.clone(), status),
            Fault::LostResponse => Exchange::without_response(self.request.clone()),
        };
        let mut exchanges = self.recorded.to_vec();
        exchanges.insert(self.index, failed);

        let is_new =
            |other: &&Exchange| self.recorded.iter().all(|one| one.request != other.request);
        exchanges.extend(fallback.exchanges.iter().filter(is_new).cloned());
        Recording { exchanges }
    }

    /// Describes what the provider did wrong after this fault, if anything. `sent` has the requests
    /// that it made, and `ending` is the result of the command.
    ///
    /// An object is lost if the fault makes a plan show changes, or an apply succeed without a
    /// recorded `DELETE`. It is wrongly recorded if an apply succeeds without another recorded
    /// write. It is doubled if a `POST` that may have taken effect is sent again. A command that
    /// fails is never a finding.
    fn finding(&self, ending: CommandEnding, sent: &[Exchange]) -> Option<String> {
        let harm = match (ending, self.missing_write(sent)) {
            (CommandEnding::PlannedChanges, _) => {
                "lost: the provider takes the failure for a deleted or changed object".to_owned()
            }
            (CommandEnding::Applied, Some(write)) if write.method == "DELETE" => format!(
                "lost: the record is dropped without a successful {}",
                write.describe()
            ),
            (CommandEnding::Applied, Some(write)) => format!(
                "wrongly adopted or recorded: the apply succeeds without a successful {}",
                write.describe()
            ),
            (CommandEnding::Applied, None) if self.is_doubled(sent) => {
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
            self.request.describe()
        ))
    }

    /// The first recorded write that has taken effect less often than in the recording.
    fn missing_write(&self, sent: &[Exchange]) -> Option<&RecordedRequest> {
        let mut requests = self.recorded.iter().map(|exchange| &exchange.request);
        requests.find(|&write| {
            // A write whose response was lost has still taken effect.
            let is_unanswered = self.fault == Fault::LostResponse && write == self.request;
            let effects = successes(sent, write) + usize::from(is_unanswered);
            write.is_write() && effects < successes(self.recorded, write)
        })
    }

    fn is_doubled(&self, sent: &[Exchange]) -> bool {
        matches!(self.fault, Fault::LostResponse | Fault::Status(500..))
            && self.request.method == "POST"
            && successes(sent, self.request) >= successes(self.recorded, self.request)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn careless_providers_are_reported_and_careful_ones_are_not() {
        let recording = |method: &str, times| {
            let request = serde_json::json!({"method": method, "url": "/a", "body": ""});
            vec![Exchange::with_status(serde_json::from_value(request).unwrap(), 200); times]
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
            let recorded = recording(method, 1);
            let injection = FaultInjection {
                recorded: &recorded,
                request: &recorded[0].request,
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

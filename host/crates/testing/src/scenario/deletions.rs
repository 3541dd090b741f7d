//! Reads the objects of a real run after it has destroyed them, to find a `delete` that did
//! nothing.
//!
//! The reads use copies of the state from before the deletions. They are not recorded, because a
//! replay already checks that each recorded deletion is sent.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use pravo_diag::Diagnostic;
use pravo_engine::DriftReport;
use pravo_model::Address;
use pravo_model::plan::{Drift, PlanDocument};
use pravo_model::specification::Kind;
use pravo_model::state::StateStore as _;
use pravo_workspace::Error;
use pravo_workspace::activity::{self, Report};
use pravo_workspace::scratch::Access;

use super::ScenarioError;
use super::files::listed_in;
use super::run::ScenarioRun;
use super::working_copy::WorkingCopy;
use crate::definition::StepInputs;
use crate::expected::is_within;

/// The file of a scenario with the addresses whose objects are meant to outlive it.
const KEPT: &str = "kept";

/// The seconds before each attempt. A service may still show an object just after its deletion.
const PAUSES: [u64; 3] = [0, 1, 3];

/// The objects that one step has deleted.
pub(super) struct Deletions<'a> {
    objects: Vec<DeletedObject>,
    /// The code and the state from before the step.
    before: WorkingCopy<'a>,
    /// The inputs that belong to that code.
    inputs: StepInputs,
}

struct DeletedObject {
    address: Address,
    /// Whether its type reads several objects in one call.
    is_read_in_bulk: bool,
}

impl<'a> ScenarioRun<'a> {
    /// In a real run, notes which objects the applied `plan` has deleted.
    pub(super) fn note_deletions(
        &mut self,
        plan: &PlanDocument,
        before: WorkingCopy<'a>,
    ) -> Result<(), Error> {
        if !self.is_recording() {
            return Ok(());
        }

        let release = self.suite.current;
        let kept = listed_in(&self.scenario.directory.join(KEPT))?;
        let mut objects = Vec::new();
        for change in &plan.changes {
            let is_deleted = change.provider == release.package
                && change.kind == Kind::Resource
                && change.deposed.is_none()
                && matches!(change.action_name(), "delete" | "replace");
            let is_kept = |kept: &String| is_within(change.address.as_str(), kept);
            if is_deleted && !kept.iter().any(is_kept) {
                let schema = release.schema.get(Kind::Resource, &change.type_name);
                objects.push(DeletedObject {
                    address: change.previous.as_ref().unwrap_or(&change.address).clone(),
                    is_read_in_bulk: schema.is_some_and(|schema| schema.bulk),
                });
            }
        }

        if !objects.is_empty() {
            self.deletions.push(Deletions {
                objects,
                before,
                inputs: self.applied_inputs.clone(),
            });
        }
        Ok(())
    }

    /// Fails if a deleted object still exists. This runs last, when no other object can have its
    /// name.
    pub(super) async fn check_deletions(&self) -> Result<(), ScenarioError> {
        let mut lines = BTreeSet::new();
        for deletions in &self.deletions {
            match Box::pin(self.unchanged_objects(deletions)).await {
                Ok(left) => lines.extend(
                    left.iter()
                        .map(|object| format!("{} still exists, unchanged.", object.address)),
                ),
                Err(error) => {
                    let reason = error
                        .diagnostics
                        .first()
                        .map(|first| first.summary.as_str());
                    self.cannot_tell("every object", reason.unwrap_or_default());
                }
            }
        }
        if lines.is_empty() {
            return Ok(());
        }

        let summary = format!("a delete did nothing in {}", self.name(Path::new("")));
        let help = format!(
            "delete these objects by hand, and fix the type's delete or read; if an object is meant \
             to stay, add its address to {}",
            self.scenario.directory.join(KEPT).display()
        );
        let lines: Vec<_> = lines.into_iter().collect();
        let error = Diagnostic::error("provider.not_deleted", summary);
        Err(error.with_detail(lines.join("\n")).with_help(help).into())
    }

    /// Reads the deleted objects, and returns those that still exist unchanged. If the result for an
    /// object is unclear, prints a note instead.
    async fn unchanged_objects<'d>(
        &self,
        deletions: &'d Deletions<'_>,
    ) -> Result<Vec<&'d DeletedObject>, Error> {
        let mut left: Vec<_> = deletions.objects.iter().collect();
        let mut last_report = None;
        for pause in PAUSES {
            tokio::time::sleep(Duration::from_secs(pause)).await;
            let workspace = deletions.before.open(&deletions.inputs, Access::Real)?;
            let (report, _) = workspace.drift(false).await?;
            left.retain(|object| !drift_of(&report, object).is_some_and(|one| one.after.is_null()));

            // Waiting does not help with a type that returns its record without asking the service.
            let activity = workspace.activity();
            let has_failed = first_error_of_resource(&report, &deletions.before)?.is_some();
            let never_read = left.extract_if(.., |object| {
                !has_failed && !self.was_looked_up(object, &activity)
            });
            for object in never_read {
                let reason = "its read uses no request and no file";
                self.cannot_tell(object.address.as_str(), reason);
            }

            last_report = Some(report);
            if left.is_empty() {
                break;
            }
        }

        let Some(report) = last_report else {
            return Ok(left);
        };
        let failed_read = first_error_of_resource(&report, &deletions.before)?;
        left.retain(|object| {
            let doubt = match drift_of(&report, object) {
                Some(_) => Some("it has changed, but can still be read"),
                None => failed_read.map(|error| error.summary.as_str()),
            };
            if let Some(reason) = doubt {
                self.cannot_tell(object.address.as_str(), reason);
            }
            doubt.is_none()
        });
        Ok(left)
    }

    /// Whether the provider may have asked its service about the object.
    fn was_looked_up(&self, object: &DeletedObject, activity: &Report) -> bool {
        let providers = activity.providers.iter();
        let own = providers.filter(|one| one.provider.package == self.suite.current.package);
        own.flat_map(|provider| &provider.events).any(|event| {
            // Several reads can share a connection, or a call.
            event.kind == activity::Kind::Connection
                || match &event.resource {
                    Some(resource) => resource == object.address.as_str(),
                    None => object.is_read_in_bulk,
                }
        })
    }

    fn cannot_tell(&self, subject: &str, reason: &str) {
        let note = format!("Note: pravo cannot tell whether {subject} was deleted: {reason}");
        self.suite.host.note(&note);
    }
}

fn drift_of<'r>(report: &'r DriftReport, object: &DeletedObject) -> Option<&'r Drift> {
    let mut drift = report.drift.iter();
    drift.find(|drift| drift.address == object.address)
}

/// The first error that is not about a data source, which may well fail once its object is gone.
fn first_error_of_resource<'r>(
    report: &'r DriftReport,
    copy: &WorkingCopy<'_>,
) -> Result<Option<&'r Diagnostic>, Error> {
    let mut data_sources = copy.open_state()?.view()?.heads()?;
    data_sources.retain(|(_, head)| head.kind == Kind::Data);
    Ok(report.errors.iter().find(|error| {
        let mut addresses = data_sources.iter().map(|(address, _)| address.as_str());
        !addresses.any(|address| is_within(&error.path, address))
    }))
}

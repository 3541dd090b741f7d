//! Calls the provider and interprets its response.

use std::sync::Arc;
use std::time::Instant;

use pravo_model::Value;
use pravo_model::contract::shape::known_part_or_prior;
use pravo_model::provider::{ApplyRequest, FailureKind, ObservedApply, ProviderFailure};

use super::{PROGRESS_INTERVAL, RunningStep};
use crate::compatible::assert_resource_compatible;
use crate::diagnostics::{CallPhase, Failed};
use crate::providers::calls::ProviderCalls;
use crate::providers::pool::RunningProvider;
use crate::records::Object;
use crate::records::location::AdmittedObject;
use crate::records::{CurrentObject, Handle};
use crate::run::observer::{Operation, RunEvent};
use crate::shape::{conforms, write_only_set};
use crate::validity::Problem;

/// What a provider has replied to a change.
pub(super) struct ChangeReply {
    /// The object that the change has left, if any.
    pub(super) object: Option<CurrentObject>,
    pub(super) outcome: ChangeOutcome,
    /// See [`ObservedApply::has_configured_identity`].
    pub(super) has_configured_identity: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ChangeOutcome {
    Succeeded,
    /// The provider has reported an error, or has crashed.
    Failed,
    /// The provider has reported success, but the host does not believe it.
    Doubted,
}

impl RunningStep<'_> {
    /// Checks that an object lives where the provider points. Call this before writing the intent.
    pub(super) fn admit(
        &mut self,
        provider: &RunningProvider,
        handle: &Handle,
    ) -> Result<AdmittedObject, Failed> {
        ProviderCalls {
            provider,
            subject: &self.job.subject,
            diagnostics: &mut self.step_result.diagnostics,
        }
        .admit(handle)
    }

    /// Has the provider apply a change, and adds its messages to the step's diagnostics. Reports
    /// every ten seconds that the call is still running. The request must have the private bytes of
    /// `admitted`.
    pub(super) async fn call(
        &mut self,
        provider: &RunningProvider,
        operation: Operation,
        id: Option<String>,
        request: &ApplyRequest,
        admitted: &AdmittedObject,
    ) -> Result<ChangeReply, ProviderFailure> {
        self.report_started(operation, id);
        self.step_result.began = Instant::now();
        let observer = Arc::clone(&self.context.observer);
        let address = self.step_result.address.clone();
        let progress = {
            let observer = Arc::clone(&observer);
            let reporter = self.job.subject.reporter.clone();
            Arc::new(move |message: &str| {
                observer.event(RunEvent::Progress {
                    address: reporter.address.clone(),
                    message: reporter.redact(message),
                })
            })
        };

        let callee = provider.at(&address);
        let call = callee.apply_observed(&self.job.subject.type_name, request, progress);
        tokio::pin!(call);
        let mut interval = tokio::time::interval_at(
            tokio::time::Instant::now() + PROGRESS_INTERVAL,
            PROGRESS_INTERVAL,
        );
        let ObservedApply {
            reply,
            doubt,
            crash,
            has_configured_identity,
            has_input_files,
        } = loop {
            tokio::select! {
                biased;
                called = &mut call => break called?,
                _ = interval.tick() => observer.event(RunEvent::Still { address: address.clone(), operation, elapsed: self.step_result.began.elapsed() }),
            }
        };

        self.has_unplanned_files = has_input_files && self.step_result.files.is_none();
        let outcome = if reply.has_errors() || crash.is_some() {
            ChangeOutcome::Failed
        } else if doubt.is_some() {
            ChangeOutcome::Doubted
        } else {
            ChangeOutcome::Succeeded
        };
        let object = reply.value.filter(|object| !object.value.is_null());

        // A partial result may hold a secret that the provider has just generated.
        let subject = match &object {
            Some(object)
                if outcome != ChangeOutcome::Succeeded || !reply.diagnostics.is_empty() =>
            {
                &self.job.subject.clone().hiding_value(&object.value, &[])
            }
            _ => &self.job.subject,
        };
        let doubt = doubt.map(|doubt| {
            subject.reporter.failed(&ProviderFailure {
                kind: FailureKind::Denied,
                ..doubt
            })
        });
        let crash = crash.map(|crash| subject.reporter.failed(&crash));
        let reported = reply
            .diagnostics
            .into_iter()
            .map(|reported| subject.reporter.convert(CallPhase::Apply, reported));
        self.step_result
            .diagnostics
            .extend(doubt.into_iter().chain(crash).chain(reported));

        Ok(ChangeReply {
            object: object.map(|object| admitted.object(object)),
            outcome,
            has_configured_identity,
        })
    }

    /// Checks the reply to a create or an update against the schema and the planned object.
    /// Returns the resulting object, if there is a usable one, and whether the change has failed.
    ///
    /// Returns an error if the call has ended without a reply, so that the outcome is unknown. The
    /// caller must then leave the intent open.
    ///
    /// `(None, true)` means that there is no object to record, and the caller closes the intent.
    /// That includes a provider that was unavailable. A failed change may still come with an
    /// object, which the caller has to record. A result of `(None, false)` never occurs.
    pub(super) fn check_reply(
        &mut self,
        provider: &RunningProvider,
        called: Result<ChangeReply, ProviderFailure>,
        request: &ApplyRequest,
    ) -> Result<(Option<CurrentObject>, bool), Failed> {
        let subject = &self.job.subject;
        let reply = match called {
            Ok(reply) => reply,
            Err(failure) => {
                let mut diagnostic = subject.reporter.failed(&failure);
                if failure.kind == FailureKind::Unavailable {
                    self.step_result.diagnostics.push(diagnostic);
                    return Ok((None, true));
                }
                diagnostic.help = pravo_diag::message!(
                    "the outcome for {} is unknown; the next run checks it, or tells you how to",
                    subject.address()
                );
                self.step_result.diagnostics.push(diagnostic);
                return Err(Failed);
            }
        };

        let mut failed = reply.outcome != ChangeOutcome::Succeeded;
        let Some(mut object) = reply.object else {
            if !failed {
                self.bug("the provider applied a plan without a result", &[]);
            }
            return Ok((None, true));
        };
        if !conforms(&object.value, subject.value_type()) {
            self.bug(
                "the provider returned an object that does not match its schema",
                &[],
            );
            return Ok((None, true));
        }

        // An object that breaks the rules still exists, so it is repaired enough to be recorded.
        let mut problems = Vec::new();
        if let Some(name) = write_only_set(subject.shape(), &object.value) {
            problems.push(Problem::new(
                &pravo_model::Path::attribute(name),
                "a write-only attribute must be null",
            ));
            object.value = crate::shape::without_write_only(subject.shape(), &object.value);
        }
        if failed {
            object.value = known_part_or_prior(&object.value, &request.prior);
        } else if !object.value.is_wholly_known() {
            let unknown = object.value.as_map().and_then(|attributes| {
                attributes
                    .iter()
                    .find(|(_, value)| !value.is_wholly_known())
            });
            let path = unknown.map_or_else(pravo_model::Path::root, |(name, _)| {
                pravo_model::Path::attribute(name.clone())
            });
            problems.push(Problem::new(
                &path,
                "it still contains unknown values after the apply",
            ));
            object.value = known_part_or_prior(&object.value, &request.prior);
        } else if !provider.call_facts().uses_old_sdk(&subject.type_name) {
            problems.extend(assert_resource_compatible(
                subject.schema(),
                &request.planned,
                &object.value,
            ));
        }
        if !problems.is_empty() {
            self.bug(
                "the provider returned an object that differs from its plan",
                &problems,
            );
            failed = true;
        }
        Ok((Some(object), failed))
    }

    /// Decodes a stored object, upgraded to the provider's current schema.
    pub(super) async fn upgraded_object(
        &mut self,
        provider: &RunningProvider,
        object: &Object,
    ) -> Result<Value, Failed> {
        ProviderCalls {
            provider,
            subject: &self.job.subject,
            diagnostics: &mut self.step_result.diagnostics,
        }
        .upgrade(object)
        .await
    }
}

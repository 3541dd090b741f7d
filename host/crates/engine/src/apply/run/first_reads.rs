//! Reads the objects that pravo has never read, after the steps of a saved plan.
//!
//! An apply that makes its own plan reads these objects while planning. A saved plan has skipped
//! them, and must be applied as it was reviewed. So this module changes no object. It confirms the
//! records that turn out to be right, and leaves the other records to the next plan.

use std::sync::Arc;

use futures::StreamExt;
use pravo_diag::Diagnostic;
use pravo_model::state::{Change, Timestamp};
use pravo_model::{Address, Location};

use super::Applier;
use crate::apply::step::StepContext;
use crate::bodies::Body;
use crate::diagnostics::{Failed, join_lines, some_of};
use crate::providers::calls::{PlanInput, PlanVerdict, ProviderCalls};
use crate::providers::concurrent_reads::read_concurrently;
use crate::providers::pool::ProviderSlot;
use crate::providers::subject::Subject;
use crate::records::{CurrentObject, Head, LastRead, Record, marks_after_read};
use crate::run::observer::RunEvent;

/// The read of one object.
struct FirstRead<'a> {
    record: Record,
    slot: Arc<ProviderSlot>,
    subject: Subject,
    /// `None` if the evaluation has not produced a known body for the record.
    body: Option<&'a Body>,
    /// Where the provider instance pointed during the plan.
    planned_location: Option<&'a Location>,
}

enum FirstReadOutcome {
    /// The object needs no change. The record has its current values and its location.
    Confirmed(Record),
    /// The object is gone or needs a change. The record is the stored one.
    Differs(Record),
    Unreadable {
        address: Address,
        diagnostics: Vec<Diagnostic>,
    },
}

impl Applier<'_> {
    /// Reads the objects whose records were only taken from Terraform's state, if the plan asks for
    /// that. Confirms the records that are right, and warns about the others.
    pub(super) async fn read_for_first_time(&mut self) -> Result<(), Diagnostic> {
        let request = self.request;
        let never_read = &request.plan.content.never_read;
        let context = Arc::clone(&self.context);
        // After a failure or an interrupt, the apply that finishes the work reads the objects.
        if !never_read.is_due || context.turns.is_ending() || !self.applied.errors.is_empty() {
            return Ok(());
        }

        // The steps, the checks after them or another run may have read some of the objects.
        self.overlay.reopen();
        let mut records = Vec::new();
        for address in &never_read.addresses {
            if let Some(record) = self.overlay.get(address)?
                && record.head.last_read == LastRead::Assumed
            {
                records.push(record);
            }
        }
        self.overlay.reopen();

        let mut findings = Vec::new();
        let mut reads = Vec::new();
        for record in records {
            let Some((slot, mut subject)) = self.provider_of(&record) else {
                findings.push(FirstReadOutcome::Unreadable {
                    address: record.address,
                    diagnostics: Vec::new(),
                });
                continue;
            };
            let body = self.known_body_of(&record);
            if let Some(body) = body {
                subject = subject.hiding(body);
            }
            let read = FirstRead {
                planned_location: never_read.locations.get(&record.instance),
                record,
                slot: Arc::clone(&slot),
                subject,
                body,
            };
            reads.push((slot, read.run(&context)));
        }
        let finished: Vec<FirstReadOutcome> = read_concurrently(reads, context.parallelism)
            .take_until(request.engine.interrupt.reached(1))
            .collect()
            .await;
        findings.extend(finished);

        self.record_first_reads(findings).await
    }

    /// Commits what the first reads have found, and warns about the objects that differ from their
    /// records or could not be read.
    async fn record_first_reads(
        &mut self,
        findings: Vec<FirstReadOutcome>,
    ) -> Result<(), Diagnostic> {
        let mut changes = Vec::new();
        let mut differing = Vec::new();
        let mut unreadable = Vec::new();
        let mut first_error = None;
        for finding in findings {
            match finding {
                FirstReadOutcome::Confirmed(record) => changes.push(Change::Put(record.into())),
                // The record keeps its values, so that the next plan can show the difference.
                FirstReadOutcome::Differs(record) => {
                    let head = Head {
                        fingerprint: None,
                        last_read: LastRead::Never,
                        ..record.head
                    };
                    differing.push(record.address.clone());
                    changes.push(Change::Head(record.address, head.into()));
                }
                FirstReadOutcome::Unreadable {
                    address,
                    diagnostics,
                } => {
                    unreadable.push(address);
                    if first_error.is_none() {
                        first_error = diagnostics.into_iter().find(Diagnostic::is_error);
                    }
                }
            }
        }
        self.commit(changes).await?;

        if !differing.is_empty() {
            self.request.warn([&outdated_warning(&differing)]);
        }
        if !unreadable.is_empty() {
            let warning = unreadable_warning(&unreadable, first_error);
            self.request.warn([&warning]);
        }
        Ok(())
    }
}

impl FirstRead<'_> {
    async fn run(self, context: &StepContext) -> FirstReadOutcome {
        let mut diagnostics = Vec::new();
        match self.confirm(context, &mut diagnostics).await {
            Ok(Some(confirmed)) => FirstReadOutcome::Confirmed(confirmed),
            Ok(None) => FirstReadOutcome::Differs(self.record),
            Err(Failed) => FirstReadOutcome::Unreadable {
                address: self.record.address,
                diagnostics,
            },
        }
    }

    /// Returns the record with what was read, or `None` if a plan has to look at the object.
    async fn confirm(
        &self,
        context: &StepContext,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Option<Record>, Failed> {
        let Self {
            record,
            slot,
            subject,
            ..
        } = self;
        let pool = &context.pool;
        if let Some(location) = self.planned_location
            && let Some(mismatch) = pool.mismatch(slot, location, diagnostics).await?
        {
            diagnostics.push(mismatch.about(&record.address));
            return Err(Failed);
        }

        let provider = pool.get(slot, diagnostics).await?;
        if let Some(body) = self.body {
            provider.announce_config(&body.config);
        }
        let (recorded, current) = pool.refresh(slot, subject, record, diagnostics).await?;
        context.observer.event(RunEvent::Refreshing {
            address: record.address.clone(),
            id: subject.id(&recorded),
        });
        if current.value.is_null() {
            return Ok(None);
        }

        // Most differences are harmless, such as an attribute that the service has filled in since
        // the object was created. Only the provider can tell.
        if subject.needs_plan(&recorded, &current.value) {
            let mut calls = ProviderCalls {
                provider: &provider,
                subject,
                diagnostics,
            };
            if !self.plans_no_change(&mut calls, &current).await {
                return Ok(None);
            }
        }

        let mut sensitive = marks_after_read(Some(record), &recorded, &current.value);
        if let Some(body) = self.body {
            sensitive = subject.marks_of_object(body, &current.value, &sensitive);
        }
        let mut confirmed = record.clone();
        confirmed.head.last_read = LastRead::At(Timestamp::now());
        confirmed.object = Some(subject.store(&current, &sensitive).map_err(|error| {
            diagnostics.push(error);
            Failed
        })?);
        Ok(Some(confirmed))
    }

    /// Whether the provider plans no change for the `current` object. An error or a missing body
    /// counts as a change, so that the next plan looks at the object.
    async fn plans_no_change(
        &self,
        calls: &mut ProviderCalls<'_>,
        current: &CurrentObject,
    ) -> bool {
        let Some(body) = self.body else {
            return false;
        };
        let input = PlanInput {
            prior: &current.value,
            handle: &current.handle,
            config: &self.subject.shape().complete(&body.config),
            ignore: &body.meta.ignore_changes,
            replace: false,
            tainted: false,
        };
        let plan = calls.plan(&input).await;
        plan.is_ok_and(|plan| plan.verdict == PlanVerdict::NoOp)
    }
}

fn outdated_warning(addresses: &[Address]) -> Diagnostic {
    let summary = format!("Terraform's state is outdated for {}", some_of(addresses));
    Diagnostic::warning("apply.outdated_record", summary)
        .with_detail(
            "pravo has now read these objects for the first time, and they are missing or do \
             not match the code. An earlier apply may have failed, or something else has changed \
             them. The saved plan had no changes for them.",
        )
        .with_help("plan again to see what has to be repaired")
}

/// The warning about objects whose first read has failed. Without a `first_error`, no read was
/// possible because the provider's configuration is not known.
fn unreadable_warning(addresses: &[Address], first_error: Option<Diagnostic>) -> Diagnostic {
    let summary = format!(
        "pravo could not read {} for the first time",
        some_of(addresses)
    );
    let detail = match first_error {
        Some(error) => join_lines([&error.summary, &error.detail]),
        None => "The configuration of the provider is not known.".into(),
    };
    Diagnostic::warning("apply.never_read", summary)
        .with_detail(detail)
        .with_help(
            "plans keep relying on Terraform's state for these objects, and the next apply tries \
             again; to read them now, plan with -refresh=all",
        )
}

//! Reads the objects that [`crate::apply::recheck`] has chosen, once all steps have ended.
//!
//! This only records and reports. The next round or the next plan repairs what has changed.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use futures::StreamExt;
use pravo_diag::{Diagnostic, Subcommand, message};
use pravo_model::state::{Change, StateError, Status, Timestamp};
use pravo_model::{Address, Value};

use super::Applier;
use crate::apply::ledger;
use crate::apply::recheck::{AlterationBaseline, RecheckReasons, merge, selection};
use crate::bodies::Body;
use crate::diagnostics::some_of;
use crate::providers::calls::{PlanInput, PlanVerdict, ProviderCalls};
use crate::providers::concurrent_reads::read_concurrently;
use crate::providers::pool::{ProviderPool, ProviderSlot};
use crate::providers::subject::Subject;
use crate::records::ledger::Ledger;
use crate::records::{CurrentObject, DecodedRecord as _, LastRead, Record, marks_after_read};
use crate::run::failure::state_diagnostic;

/// What the reads have dealt with, so that no further round has to.
#[derive(Default)]
pub(in crate::apply) struct VerifiedRecords {
    /// The unverified records that the apply has taken up, whether or not it could read them.
    pub(in crate::apply) attempted: HashSet<Address>,
    /// The records that were read. Those that keep their marks have been reported.
    pub(in crate::apply) read: HashSet<Address>,
    /// The records that runs after the plan have marked. The plan's code may not know their
    /// objects.
    pub(in crate::apply) foreign: HashSet<Address>,
}

/// What a read has found, with the record that follows from it.
enum RecheckOutcome {
    /// Only the head of the record changes.
    Unchanged(Record),
    /// The object has changed, but still is what its body asks for.
    Harmless(Record),
    /// The record keeps its values and its mark, so the difference stays visible until it is
    /// repaired.
    Changed,
    Gone,
}

/// The objects that a user has to know about.
#[derive(Default)]
struct UnexpectedChanges {
    changed: Vec<Address>,
    gone: Vec<Address>,
}

impl Applier<'_> {
    /// Reads the objects that the steps may have affected, then those that any unexpected change
    /// may have affected in turn, and so on. Warns about the unexpected changes.
    ///
    /// The loop ends because an address that has been attempted is never returned as due again.
    pub(super) async fn recheck(&mut self) -> Result<(), Diagnostic> {
        let mut due = self.context.recheck.due.clone();
        let mut surprises = UnexpectedChanges::default();
        while !due.is_empty() && !self.context.turns.is_ending() {
            let findings = self.read_all(&due).await?;
            due = self
                .record_findings(findings, &mut surprises)
                .await
                .map_err(|error| state_diagnostic(&error))?;
        }
        self.request.warn(&surprises.warning());
        Ok(())
    }

    /// Whether the object at `address` is left for the next round to read. That round can create
    /// the object again, and some providers notice only while planning that an object is gone.
    fn is_left_to_next_round(&self, address: &Address) -> bool {
        let content = &self.request.plan.content;
        let reasons = self.context.recheck.due.get(address);
        reasons.is_some_and(|reasons| reasons.deletion)
            && !content.destroy
            && self.applied.errors.is_empty()
            && content
                .remaining
                .as_ref()
                .is_some_and(|round| round.covers(address))
    }

    /// Reads the objects that are `due` and still marked as unverified. A record that cannot be
    /// read has no finding, and keeps its mark. After an interrupt there are no findings at all.
    async fn read_all(
        &mut self,
        due: &BTreeMap<Address, RecheckReasons>,
    ) -> Result<Vec<(Address, RecheckOutcome)>, Diagnostic> {
        self.overlay.reopen();
        let intents = self.request.store.view().and_then(|view| view.intents());
        let intents = intents.map_err(|error| state_diagnostic(&error))?;
        let interrupted: HashSet<_> = intents.iter().map(|intent| &intent.address).collect();

        let mut records = Vec::new();
        for (address, reasons) in due {
            if !self.is_left_to_next_round(address)
                && let Some(mut record) = self.overlay.get(address)?
                && record.head.is_unverified()
            {
                self.verified.attempted.insert(address.clone());
                if reasons.deletion && self.request.plan.content.basis.at_risk.contains(address) {
                    // A read may not show that it is gone, so the next plan has to reach it.
                    record.head.fingerprint = None;
                }
                // The next plan reaches the others anyway.
                if record.head.status == Status::Ready && !interrupted.contains(address) {
                    records.push((record, reasons));
                }
            }
        }
        self.overlay.reopen();

        let pool = &*self.context.pool;
        let mut reads = Vec::new();
        for (record, reasons) in records {
            let Some((slot, mut subject)) = self.provider_of(&record) else {
                continue;
            };
            let body = self.known_body_of(&record);
            if let Some(body) = body {
                subject = subject.hiding(body);
            }
            if let Some(altered) = &reasons.alteration {
                altered.hide_secrets(&mut subject);
            }
            reads.push((Arc::clone(&slot), async move {
                let reading = RecheckRead {
                    pool,
                    slot: &slot,
                    subject: &subject,
                    body,
                    reasons,
                };
                Some((record.address.clone(), reading.read(record).await?))
            }));
        }

        let findings: Vec<_> = tokio::select! {
            biased;
            findings = read_concurrently(reads, self.context.parallelism).collect() => findings,
            () = self.request.engine.interrupt.reached(1) => Vec::new(),
        };
        Ok(findings.into_iter().flatten().collect())
    }

    /// Commits the findings, and adds the objects that have changed or are gone to `all`. Returns
    /// the further objects that have to be read because of those.
    async fn record_findings(
        &mut self,
        findings: Vec<(Address, RecheckOutcome)>,
        all: &mut UnexpectedChanges,
    ) -> Result<BTreeMap<Address, RecheckReasons>, StateError> {
        let mut changes = Vec::new();
        let mut surprises = UnexpectedChanges::default();
        let mut affected = Vec::new();
        for (address, finding) in findings {
            self.verified.read.insert(address.clone());
            match finding {
                RecheckOutcome::Unchanged(record) => {
                    changes.push(Change::Head(address, record.head.into()))
                }
                RecheckOutcome::Harmless(record) => {
                    if self.schedule.producer(&address).is_none() {
                        affected.push(address);
                    }
                    changes.push(Change::Put(record.into()));
                }
                RecheckOutcome::Changed => surprises.changed.push(address),
                RecheckOutcome::Gone => surprises.gone.push(address),
            }
        }

        let pool = &self.context.pool;
        let writer = &self.context.writer;
        let view = self.request.store.view()?;
        let mut further =
            selection::affected_in_turn(&*view, pool, &surprises.changed, &surprises.gone)?;
        further.retain(|address| !self.verified.attempted.contains(address));
        // The marks share the commit of the findings, so that a kill cannot separate them.
        changes.extend(selection::marks(
            &*view,
            pool,
            &further,
            LastRead::Unverified,
        )?);
        let mut annotations = Vec::new();
        if !affected.is_empty() {
            // An undo must not take these records for changes that it has to revert.
            let amend = |ledger: &mut Ledger| ledger.affected.extend(affected);
            annotations.push(Ledger::amend(&*view, writer.transaction(), amend)?);
        }
        drop(view);

        all.changed.extend(surprises.changed);
        all.gone.extend(surprises.gone);
        ledger::commit(&**writer, changes, annotations).await?;
        let reasons = RecheckReasons {
            update: true,
            ..RecheckReasons::default()
        };
        Ok(further
            .into_iter()
            .map(|address| (address, reasons.clone()))
            .collect())
    }
}

/// The read of one object.
struct RecheckRead<'a> {
    pool: &'a ProviderPool,
    slot: &'a ProviderSlot,
    subject: &'a Subject,
    body: Option<&'a Body>,
    reasons: &'a RecheckReasons,
}

impl RecheckRead<'_> {
    /// Reads the object of `record` and compares the two. Returns `None` if the read fails.
    ///
    /// A read that is due only because steps have altered the object, as attaching a policy alters
    /// a role, records just what those steps did. It never reports an unexpected change, and clears
    /// the mark even if the read fails. For any other read, a difference is harmless if the
    /// provider would plan no change for it.
    async fn read(&self, mut record: Record) -> Option<RecheckOutcome> {
        let Self {
            subject, reasons, ..
        } = *self;
        record.head.last_read = LastRead::At(Timestamp::now());
        if let Some(altered) = reasons.only_alteration() {
            // The object may have drifted before the apply, so this does not count as a refresh.
            record.head.last_read = altered.last_read().unwrap_or(record.head.last_read);
            let altered = self.with_alterations(&record, altered.baseline()).await;
            return Some(
                altered.map_or(RecheckOutcome::Unchanged(record), RecheckOutcome::Harmless),
            );
        }

        let (recorded, current) = self.refresh(&record).await?;
        if current.value.is_null() {
            // A service may take a moment to show a new object. So the record keeps its mark, and
            // is only dropped if a plan does not find the object either.
            return Some(RecheckOutcome::Gone);
        }
        if !subject.has_drifted(&recorded, &current.value) {
            return Some(RecheckOutcome::Unchanged(record));
        }
        // Without a location, only a plan can tell whether this was the right place to look.
        if record.lacks_location() && reasons.alteration.is_none() {
            return Some(RecheckOutcome::Changed);
        }
        let harmless = self.if_as_configured(&record, &recorded, current).await;
        Some(harmless.map_or(RecheckOutcome::Changed, RecheckOutcome::Harmless))
    }

    /// Returns the recorded and the current object, or `None` if the read fails. Errors are
    /// dropped.
    async fn refresh(&self, record: &Record) -> Option<(Value, CurrentObject)> {
        let diagnostics = &mut Vec::new();
        self.pool
            .refresh(self.slot, self.subject, record, diagnostics)
            .await
            .ok()
    }

    /// Returns the record with what the altering steps have done to the object since the
    /// `baseline`, or `None` if they have done nothing or that cannot be determined.
    ///
    /// An effect that contradicts the object's own body is left out. Two resources then manage the
    /// same thing, which has to stay visible as drift.
    async fn with_alterations(
        &self,
        record: &Record,
        baseline: Option<&AlterationBaseline>,
    ) -> Option<Record> {
        let subject = self.subject;
        self.body?;
        let baseline = match baseline? {
            AlterationBaseline::AsRecorded => None,
            AlterationBaseline::Read(value) => Some(value),
            AlterationBaseline::Unreadable => return None,
        };

        let (recorded, current) = self.refresh(record).await?;
        let before = baseline.unwrap_or(&recorded);
        if current.value.is_null() || !subject.has_drifted(before, &current.value) {
            return None;
        }
        let aligned = subject.aligned(&recorded, before);
        let value = merge(subject.value_type(), &aligned, before, &current.value);
        self.if_as_configured(record, &recorded, CurrentObject { value, ..current })
            .await
    }

    /// Returns `record` with `object` in place of the `recorded` value, if the provider would plan
    /// no change for `object`. Returns `None` otherwise, or if there is no body to plan with.
    async fn if_as_configured(
        &self,
        record: &Record,
        recorded: &Value,
        object: CurrentObject,
    ) -> Option<Record> {
        let subject = self.subject;
        let body = self.body?;
        let value = &object.value;
        let provider = self.pool.get(self.slot, &mut Vec::new()).await.ok()?;
        let mut calls = ProviderCalls {
            provider: &provider,
            subject,
            diagnostics: &mut Vec::new(),
        };
        let input = PlanInput {
            prior: value,
            handle: &object.handle,
            config: &subject.shape().complete(&body.config),
            ignore: &body.meta.ignore_changes,
            replace: false,
            tainted: false,
        };
        let plan = calls.plan(&input).await.ok()?;
        if plan.verdict == PlanVerdict::Replace || subject.has_drifted(value, &plan.planned) {
            return None;
        }

        let inherited = marks_after_read(Some(record), recorded, value);
        let mut sensitive = subject.marks_of_object(body, value, &inherited);
        // A step cannot have copied its secret to an attribute that has not changed.
        sensitive.retain(|mark| inherited.contains(mark) || recorded.get(mark) != value.get(mark));
        Some(Record {
            object: Some(subject.store(&object, &sensitive).ok()?),
            ..record.clone()
        })
    }
}

impl UnexpectedChanges {
    /// The warning about the objects that have changed or are gone, or `None` if there are none.
    fn warning(&self) -> Option<Diagnostic> {
        let lists = [("missing", &self.gone), ("changed", &self.changed)]
            .into_iter()
            .filter(|(_, addresses)| !addresses.is_empty());
        let found: Vec<_> = lists
            .map(|(what, addresses)| format!("{} {what}", some_of(addresses)))
            .collect();
        (!found.is_empty()).then(|| {
            Diagnostic::warning(
                "apply.side_effect",
                format!("the check after the apply found {}", found.join(", and ")),
            )
            .with_detail("Either this apply has caused that, or something outside of pravo.")
            .with_help(message!(
                "{} shows whether anything has to be repaired",
                Subcommand::Plan
            ))
        })
    }
}

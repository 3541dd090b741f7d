//! Reads the records that [`crate::apply::verification`] has chosen, once all steps have ended.
//!
//! This only records and reports. The next plan repairs what has changed.

use std::collections::HashSet;

use futures::{StreamExt, stream};
use pravo_diag::Diagnostic;
use pravo_model::state::{Change, Status, Timestamp};
use pravo_model::{Address, Value};

use super::Applier;
use crate::diagnostics::some_of;
use crate::providers::subject::Subject;
use crate::records::{CurrentObject, LastRead, Record};
use crate::run::failure::state_diagnostic;

/// What the reads have dealt with, so that no further round has to.
#[derive(Default)]
pub(in crate::apply) struct Verified {
    pub(in crate::apply) attempted: HashSet<Address>,
    /// Those that were read. The ones that keep their marks have been reported.
    pub(in crate::apply) read: HashSet<Address>,
}

#[derive(Default)]
struct Findings {
    changes: Vec<Change>,
    changed: Vec<Address>,
    gone: Vec<Address>,
}

impl Applier<'_> {
    pub(super) async fn verify(&mut self) -> Result<(), Diagnostic> {
        let context = &*self.context;
        if context.turns.is_ending() || context.verification.addresses.is_empty() {
            return Ok(());
        }
        self.overlay.reopen();
        let intents = self
            .request
            .store
            .view()
            .and_then(|view| view.intents())
            .map_err(|error| state_diagnostic(&error))?;
        let content = &self.request.plan.content;
        let next_round = content
            .remaining
            .as_ref()
            .filter(|_| !content.destroy && self.applied.errors.is_empty());
        let mut reads = Vec::new();
        for address in &context.verification.addresses {
            // The next round reads what a deletion is likely to have removed, so that it can create
            // that again.
            let is_due = |record: &Record| {
                record.head.is_unverified()
                    && !(next_round.is_some_and(|round| round.covers(address))
                        && context.collateral.affects(record))
            };
            let Some(record) = self.overlay.get(address)?.filter(is_due) else {
                continue;
            };
            self.verified.attempted.insert(address.clone());
            // The next plan reaches these anyway.
            if record.head.status != Status::Ready
                || intents.iter().any(|intent| intent.address == *address)
            {
                continue;
            }
            let Some((slot, subject)) = self.provider_of(&record) else {
                continue;
            };
            // A record that cannot be read keeps its mark.
            reads.push(async move {
                let read = context
                    .pool
                    .refresh(&slot, &subject, &record, &mut Vec::new())
                    .await;
                read.ok().map(|read| (subject, record, read))
            });
        }
        self.overlay.reopen();
        let results: Vec<_> = tokio::select! {
            biased;
            results = stream::iter(reads).buffered(context.parallelism).collect() => results,
            () = self.request.engine.interrupt.reached(1) => return Ok(()),
        };
        let mut findings = Findings::default();
        for (subject, mut record, (recorded, current)) in results.into_iter().flatten() {
            self.verified.read.insert(record.address.clone());
            // Some providers notice only while planning that an object is gone.
            if content.basis.at_risk.contains(&record.address) {
                record.head.fingerprint = None;
            }
            findings.add(&subject, record, &recorded, &current)?;
        }
        self.request.warn(&findings.warning());
        self.commit(findings.changes).await
    }
}

impl Findings {
    fn add(
        &mut self,
        subject: &Subject,
        mut record: Record,
        recorded: &Value,
        current: &CurrentObject,
    ) -> Result<(), Diagnostic> {
        let address = record.address.clone();
        record.head.last_read = LastRead::At(Timestamp::now());
        if current.value.is_null() {
            // A service may take a moment to show a new object. So the record keeps its mark, and
            // is only dropped if a plan does not find the object either.
            self.gone.push(address);
        } else if !subject.has_drifted(recorded, &current.value) {
            self.changes.push(Change::Head(address, record.head.into()));
        } else {
            self.changed.push(address);
            // Without a location, only a plan can tell whether this was the right place to look.
            if !record.lacks_location() {
                let marks = subject.marks_of_drift(&record, recorded, &current.value);
                record.object = Some(subject.store(current, &marks)?);
                record.head.fingerprint = None;
                self.changes.push(Change::Put(record.into()));
            }
        }
        Ok(())
    }

    fn warning(&self) -> Option<Diagnostic> {
        let lists = [("missing", &self.gone), ("changed", &self.changed)]
            .into_iter()
            .filter(|(_, addresses)| !addresses.is_empty());
        let found =
            Vec::from_iter(lists.map(|(what, addresses)| format!("{} {what}", some_of(addresses))));
        (!found.is_empty()).then(|| {
            Diagnostic::warning(
                "apply.side_effect",
                format!("the check after the apply found {}", found.join(", and ")),
            )
            .with_detail("Either this apply has caused that, or something outside of pravo.")
            .with_help("pravo plan shows whether anything has to be repaired")
        })
    }
}

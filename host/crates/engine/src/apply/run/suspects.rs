//! Reads the objects that the steps may have affected although nothing declares that.
//!
//! A service may take a while to show a change, so a difference proves nothing. A record that
//! matches its object loses its mark. Any other stays as it is, and is left to the next plan.

use std::collections::HashSet;
use std::sync::Arc;

use futures::StreamExt;
use pravo_diag::Diagnostic;
use pravo_model::state::{Change, Timestamp};

use super::Applier;
use crate::providers::concurrent_reads::read_concurrently;
use crate::records::LastRead;

impl Applier<'_> {
    /// Reads the objects of the suspect records, and clears the mark of each record that matches
    /// its object.
    pub(super) async fn read_suspects(&mut self) -> Result<(), Diagnostic> {
        let context = Arc::clone(&self.context);
        if context.recheck.suspects.is_empty() || context.turns.is_ending() {
            return Ok(());
        }

        self.overlay.reopen();
        let failed: HashSet<_> = self.applied.failed.iter().cloned().collect();
        let pool = &*context.pool;
        let mut reads = Vec::new();
        for address in &context.recheck.suspects {
            if !failed.contains(address)
                && let Some(mut record) = self.overlay.get(address)?
                && record.head.is_suspect()
                && let Some((slot, subject)) = self.provider_of(&record)
            {
                reads.push((Arc::clone(&slot), async move {
                    let unreported = &mut Vec::new();
                    let read = pool.refresh(&slot, &subject, &record, unreported).await;
                    let (recorded, current) = read.ok()?;
                    record.head.last_read = LastRead::At(Timestamp::now());
                    (!subject.has_drifted(&recorded, &current.value))
                        .then(|| Change::Head(record.address, record.head.into()))
                }));
            }
        }
        self.overlay.reopen();

        let confirmed: Vec<_> = read_concurrently(reads, context.parallelism)
            .take_until(self.request.engine.interrupt.reached(1))
            .collect()
            .await;
        self.commit(confirmed.into_iter().flatten().collect()).await
    }
}

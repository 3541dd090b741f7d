//! Runs a list of reads with as many at once as their services can take.

use std::sync::Arc;

use futures::stream::{self, FuturesOrdered, Stream, StreamExt as _};

use super::pool::ProviderSlot;

/// Yields the results of `reads` in order. Each read comes with its provider, and `parallelism` is
/// the limit unless that provider allows more.
pub(crate) fn read_concurrently<F: Future>(
    reads: Vec<(Arc<ProviderSlot>, F)>,
    parallelism: usize,
) -> impl Stream<Item = F::Output> {
    let mut waiting = reads.into_iter().peekable();
    let mut running = FuturesOrdered::new();
    stream::poll_fn(move |context| {
        while let Some((_, read)) =
            waiting.next_if(|(slot, _)| running.len() < slot.read_parallelism(parallelism))
        {
            running.push_back(read);
        }
        running.poll_next_unpin(context)
    })
}

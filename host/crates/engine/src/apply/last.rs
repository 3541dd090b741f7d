//! The changes to records that an undo makes after its last round, which still needs them as they
//! are.

use std::collections::HashSet;

use pravo_model::state::{Change, StateError};

use super::ApplyRun;
use crate::plan::moves_in_sequence;

/// Records move back even after a failure, because applying the earlier specification is the usual
/// next step.
pub(super) async fn write(request: &ApplyRun<'_>, is_complete: bool) -> Result<(), StateError> {
    let last = &request.plan.content.last;
    if last.is_empty() {
        return Ok(());
    }
    let view = request.store.view()?;
    let forgotten = Vec::from_iter(last.forgets.iter().filter(|_| is_complete));
    let mut recorded: HashSet<_> = view
        .heads()?
        .into_iter()
        .map(|(address, _)| address)
        .collect();
    for address in &forgotten {
        recorded.remove(*address);
    }
    let in_doubt: HashSet<_> = view
        .intents()?
        .into_iter()
        .map(|intent| intent.address)
        .collect();
    drop(view);
    let mut moves = last.moves.clone();
    moves.retain(|from, to| {
        recorded.contains(from) && !in_doubt.contains(from) && !in_doubt.contains(to)
    });
    crate::plan::drop_blocked_moves(&mut moves, |address| recorded.contains(address));
    let moves = moves_in_sequence(moves.iter().collect())
        .into_iter()
        .map(|(from, to)| Change::Move { from, to });
    request
        .writer
        .commit(
            forgotten
                .into_iter()
                .cloned()
                .map(Change::Remove)
                .chain(moves)
                .collect(),
        )
        .await
}

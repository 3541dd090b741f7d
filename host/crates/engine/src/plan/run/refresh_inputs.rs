//! Refreshes the records that a pass should not have skipped: those that its changes have read from,
//! those that others may have affected, and samples. If an object differs from its record, the plan
//! starts over with what was read.

use std::collections::HashSet;

use futures::{StreamExt, stream};
use pravo_model::Address;

use super::planner::{Halt, Planner};
use super::request::PlanRun;
use super::{affected, samples};
use crate::plan::graph::node::{NodeOutcome, Reading, RecordWrite};
use crate::providers::services::Services;
use crate::providers::subject::Subject;
use crate::records::LastRead;
use crate::records::fingerprint::Match;
use crate::run::failure::Failure;
use crate::run::observer::RunEvent;

/// Every node must be decided. `compared` are the instances whose accounts were compared.
pub(super) async fn refresh(
    request: &PlanRun<'_>,
    services: &Services,
    planner: &mut Planner<'_>,
    parallelism: usize,
    compared: &HashSet<Address>,
) -> Result<(), Halt> {
    let Planner {
        draft, dispatcher, ..
    } = planner;
    let (pool, rules) = (&services.pool, dispatcher.rules);
    let mut ids = dispatcher.inputs.of_changes(&draft.graph, rules.language);
    if !rules.mode.is_first_round() {
        // What an earlier round has read or written is fresh.
        ids.retain(|id| {
            let last_read = draft
                .graph
                .node(*id)
                .head
                .as_ref()
                .map(|head| head.last_read);
            !matches!(last_read, Some(LastRead::At(time)) if time >= request.planned_at)
                && last_read != Some(LastRead::Suspect)
        });
    }
    affected::locate_related(draft, dispatcher)?;
    affected::check_containers(draft, dispatcher)?;
    affected::add_for_terraform(draft, dispatcher, &mut ids)?;
    samples::add(draft, dispatcher, compared, &mut ids)?;
    let mut unlocated = HashSet::new();
    let mut reads = Vec::new();
    for id in &ids {
        let Some(record) = draft.load(*id).map_err(Failure::of)? else {
            continue;
        };
        unlocated.extend(record.lacks_location().then_some(*id));
        let subject = Subject::of_record(pool, &record)
            .map_err(Failure::of)?
            .hiding_record(Some(&record));
        let slot = dispatcher
            .instances
            .current_slot(pool, &record.instance, &record.binding);
        // Whatever goes wrong here, the next pass tries again and reports it.
        reads.push(async move {
            if services.cached_read(&record.address).is_none() {
                let (recorded, current) = pool
                    .refresh(&*slot?, &subject, &record, &mut Vec::new())
                    .await
                    .ok()?;
                services.observer.event(RunEvent::Refreshing {
                    address: record.address.clone(),
                    id: subject.id(&recorded),
                });
                services.cache_read(&record.address, current);
            }
            Some(
                services.cached_read(&record.address)?.value
                    == subject.restore_current(Some(&record)),
            )
        });
    }
    let as_recorded: Vec<Option<bool>> = tokio::select! {
            biased;
            results = stream::iter(reads).buffer_unordered(parallelism.max(1)).collect() => results,
            () = request.engine.interrupt.reached(1) => {
                pool.stop().await;
                return Err(Failure::interrupted().into());
            }
    };
    if as_recorded.iter().any(|result| *result != Some(true)) {
        dispatcher
            .inputs
            .due
            .extend(ids.iter().map(|id| draft.graph.node(*id).address.clone()));
        return Err(Halt::Restart);
    }
    for id in ids {
        let (node, counts) = (draft.graph.node_mut(id), &mut draft.report.counts);
        counts.not_read = counts.not_read.saturating_sub(1);
        counts.refreshed += 1;
        node.reading = Reading::Read;
        let now = LastRead::At(rules.options.now);
        if let Some(NodeOutcome::Visited(visited)) = &mut node.outcome
            && let RecordWrite::Put(record) = &mut visited.write
        {
            record.head.last_read = now;
        }
        let matches_body = node.visited().is_some() || node.matched == Match::EarlierFormat;
        if let Some(head) = node
            .head
            .as_mut()
            .filter(|head| matches_body || head.fingerprint == node.fingerprint)
        {
            head.last_read = now;
            node.head_changed = true;
            if unlocated.contains(&id)
                && let Some(found) = services.cached_read(&node.address)
            {
                node.found_at = found.handle.location().cloned().map(Box::new);
            }
        }
    }
    Ok(())
}

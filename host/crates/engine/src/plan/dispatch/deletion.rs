//! Dispatches a record that has left the specification or is to be destroyed.

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{Record, Status};

use super::{Dispatched, Dispatcher};
use crate::plan::draft::Draft;
use crate::plan::graph::Graph;
use crate::plan::jobs::Job;
use crate::plan::node::{NodeId, NodeOutcome};
use crate::plan::recovery::{Recovery, recover};
use crate::subject::Subject;

impl Dispatcher<'_> {
    /// `due`: the object is read first.
    pub(crate) fn dispatch_deletion(&mut self, draft: &mut Draft<'_>, id: NodeId, address: &Address, due: bool) -> Dispatched {
        let departures = &self.rules.options.departures;
        if !self.in_scope(address) || departures.keep.contains(address) {
            draft.report.counts.not_read += 1;
            return Ok(Some(NodeOutcome::Recorded));
        }
        if draft.graph.node(id).kind == Kind::Data {
            draft.content.removes.push(address.clone());
            return Ok(Some(NodeOutcome::Forgotten));
        }
        draft.close_intents(id);
        if departures.forgets(address) {
            return forget(draft, id, address);
        }
        let node = draft.graph.node(id);
        let (record, read) = match recover(address, draft.prior.load(node)?, draft.prior.intents_of(node)) {
            Recovery::Intact(None) => return Ok(Some(NodeOutcome::Absent)),
            Recovery::Intact(Some(record)) => (record, due),
            Recovery::Unverified(record) => (record, true),
            Recovery::Uncertain(record) => return Ok(Some(self.give_up_create(draft, id, record))),
        };
        let subject = Subject::of_record(&self.pool, &record)?.hiding_record(Some(&record));
        self.need_ephemerals_of(&draft.graph, &record.instance);
        let slot = self.instances.slot_for_record(&self.pool, &record.instance, &record.binding);
        if slot.is_none() && !self.instances.has(&record.instance) {
            let text = format!("{address}: its provider instance {} is neither in the specification nor in the state", record.instance);
            let help = format!("add the instance again to delete the object, or forget it with pravo state rm '{address}'");
            return Err(Diagnostic::error("provider.instance", text).with_help(help));
        }
        let read = read && slot.is_some();
        draft.report.counts.refreshed += u64::from(read && record.object.is_some());
        self.jobs.push(Some(id), Job::Destroy { subject, slot, record: Box::new(record), read });
        Ok(None)
    }

    /// Forgets an interrupted create if it can have left nothing behind, or the operator says so. Deposed objects are still deleted.
    fn give_up_create(&mut self, draft: &mut Draft<'_>, id: NodeId, mut record: Record) -> NodeOutcome {
        let repeatable = Subject::of_record(&self.pool, &record).is_ok_and(|subject| subject.schema().repeatable);
        if !repeatable && !self.rules.options.retry.contains(&record.address) {
            return draft.block_uncertain(id, record);
        }
        if record.deposed.is_empty() {
            draft.content.removes.push(record.address);
        } else {
            record.head.status = Status::Ready;
            draft.content.puts.push(record);
        }
        NodeOutcome::Forgotten
    }

    /// A deletion needs the ephemerals that its provider instance is configured with.
    pub(crate) fn need_ephemerals_of(&mut self, graph: &Graph, instance: &Address) {
        if let Some(provider) = self.instances.at(instance) {
            self.ephemerals.add(graph, &provider.instance.dependencies);
        }
    }
}

fn forget(draft: &mut Draft<'_>, id: NodeId, address: &Address) -> Dispatched {
    if draft.graph.node(id).head.as_ref().is_some_and(|head| head.has_deposed) {
        let error = Diagnostic::error("plan.forget", format!("{address} cannot be forgotten: a replacement has left an object to be destroyed"));
        return Err(error.with_help(format!("apply with the resource in place first, or forget both with pravo state rm '{address}'")));
    }
    draft.content.removes.push(address.clone());
    Ok(Some(NodeOutcome::Forgotten))
}

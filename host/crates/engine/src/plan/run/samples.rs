//! Makes sure that a provider points to where the objects of Terraform's records are.
//!
//! Those records have no location, and planning them shows no difference in another account. So
//! unless the account is confirmed, one object of each instance is read, and all if that is gone.
//! Some objects exist in every account, so all are also read if their attributes name another one.

use std::collections::HashSet;

use pravo_model::LocationOverride;
use pravo_model::provider::Storage;
use pravo_model::specification::Kind;

use super::accounts::recorded;
use super::skipped::DecidedPass;
use crate::hints::origin;
use crate::plan::data::reads::Cause;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId, ReadStatus};
use crate::plan::order::locations::looks_missing;
use crate::plan::order::named_account::other_account;
use crate::plan::resource::reads::ReadRequest;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::fingerprint::FingerprintMatch;
use crate::records::{LastRead, LoadRecords};
use crate::run::failure::Failure;

/// Chooses a sample for each provider instance whose account nothing else confirms, or all its
/// objects if the provider seems to point somewhere else.
///
/// A record from Terraform's state has no location, and planning it shows nothing wrong in another
/// account. So one object, the sample, is read. If every read so far has found nothing, or only a
/// namesake, all the others are read too.
pub(super) fn to_confirm_accounts(pass: &DecidedPass<'_, '_>) -> Result<Vec<ReadRequest>, Failure> {
    let DecidedPass {
        draft, dispatcher, ..
    } = *pass;
    let assumed = draft
        .graph
        .iter()
        .filter(|(_, node)| node.is_assumed() && !dispatcher.rules.mode.has_planned(&node.address));
    let instances = assumed.filter_map(|(_, node)| node.instance.as_ref());
    let instances: HashSet<_> = instances
        .filter(|instance| !pass.compared_instances.contains(*instance))
        .collect();
    if instances.is_empty() {
        return Ok(Vec::new());
    }

    let started = dispatcher.instances.started(&dispatcher.pool);
    let namesakes: HashSet<_> = draft
        .report
        .drift
        .iter()
        .filter(|drift| origin::is_namesake(&drift.before, &drift.after))
        .map(|drift| &drift.address)
        .collect();
    let node = |id: &NodeId| draft.graph.node(*id);

    let mut requests = Vec::new();
    for (instance, mut ids) in recorded(draft, Kind::Resource, &instances) {
        ids.retain(|id| node(id).storage == Storage::Service);
        let (read, unread): (Vec<_>, Vec<_>) = ids
            .iter()
            .map(node)
            .partition(|one| one.reading == ReadStatus::Read);
        let is_found = read.iter().any(|one| {
            !one.visited().is_some_and(looks_missing) && !namesakes.contains(&one.address)
        });
        let is_elsewhere = match started.get(&instance) {
            Some(provider) => {
                other_account(draft, &dispatcher.pool, &instance, provider)?.is_some()
            }
            None => false,
        };
        let is_checked =
            is_found || was_sampled(&unread) || ids.iter().any(|id| pass.queued.contains(id));
        if is_checked && !is_elsewhere {
            continue;
        }

        ids.retain(|id| node(id).reading == ReadStatus::Skipped && node(id).may_read);
        if is_elsewhere || !read.is_empty() {
            let cause = if is_elsewhere {
                Cause::OtherAccount
            } else {
                Cause::MissingSample
            };
            requests.extend(ReadRequest::for_each(ids, cause));
            continue;
        }
        let candidates: Result<Vec<_>, _> = ids
            .iter()
            .map(|id| SampleClues::of(draft, &dispatcher.pool, *id))
            .collect();
        if let Some(sample) = candidates?.into_iter().min_by_key(SampleClues::rank) {
            requests.push(ReadRequest {
                node: sample.id,
                cause: Cause::Sample,
            });
        }
    }
    Ok(requests)
}

/// Whether an earlier apply has found an object, with the settings that the instance still has.
fn was_sampled(unread: &[&Node]) -> bool {
    unread
        .iter()
        .any(|one| matches!(one.last_read(), Some(LastRead::At(_))))
        && unread
            .iter()
            .all(|one| !one.is_assumed() || one.matched != FingerprintMatch::Unknown)
}

/// What a record says about the place of its object.
struct SampleClues {
    id: NodeId,
    /// It would be found in the wrong region too.
    is_global: bool,
    /// The size of the record, if its object can be told from a namesake.
    distinct_size: Option<usize>,
}

impl SampleClues {
    /// Looks at the record of the node `id`, to judge how good a sample its object would be.
    fn of(draft: &DraftPlan<'_>, pool: &ProviderPool, id: NodeId) -> Result<Self, Failure> {
        let mut clues = Self {
            id,
            is_global: false,
            distinct_size: None,
        };
        if let Some(record) = draft
            .prior
            .view
            .load(draft.graph.node(id).stored_address())?
            && let Some(object) = &record.object
            && let Ok(subject) = Subject::of_record(pool, &record)
        {
            let value = subject.restore(object);
            let mut overrides = subject.overrides().iter();
            clues.is_global = overrides.any(|rule| matches!(rule, LocationOverride::Global(_)));
            clues.distinct_size = origin::distinction(&value).map(|_| object.attributes.len());
        }
        Ok(clues)
    }

    /// Orders candidates so that the lowest is the best sample. A small object usually takes few
    /// requests.
    fn rank(&self) -> (bool, usize) {
        (self.is_global, self.distinct_size.unwrap_or(usize::MAX))
    }
}

//! Counts the objects that a plan has read although no edit reaches them, by reason.

use std::collections::BTreeMap;

use pravo_model::Address;
use pravo_model::state::{AnnotationKey, StateError};

use crate::plan::data::reads::{Cause, ExtraReads};
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::ReadStatus;
use crate::plan::resource::dispatch::Dispatcher;
use crate::providers::instances::settings::digests;
use crate::records::fingerprint::FingerprintMatch;
use crate::records::settings::ProviderSettings;
use crate::run::options::Refresh;

/// Counts the reads that no edit explains by their cause, and stores the counts in the plan. Also
/// has the apply store the providers' settings, except for the changed settings of a partial plan
/// or of the `displaced` instances.
///
/// Each read counts once. Changed settings take precedence over the cause that was noted for the
/// read. Reads that supply values to a change count as part of the edit, and with `-refresh=all`
/// nothing needs explaining.
pub(super) fn explain(
    draft: &mut DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
    displaced: &[Address],
) -> Result<(), StateError> {
    let rules = dispatcher.rules;
    if rules.mode.is_destroy() {
        return Ok(());
    }

    let stored: Option<ProviderSettings> =
        AnnotationKey::ProviderSettings.read_json(draft.prior.view)?;
    let has_settings = stored.is_some();
    let stored = stored.unwrap_or_default();
    let mut next = stored.clone();
    let mut changed = BTreeMap::new();
    next.retain(|address, _| dispatcher.scope.is_some() || dispatcher.instances.has(address));
    for instance in dispatcher.instances.specified() {
        let Some(now) = digests(&dispatcher.pool, instance) else {
            continue;
        };
        if let Some(then) = stored.get(&instance.address).filter(|then| **then != now) {
            let names = then.differences(&now).into_iter().map(str::to_owned);
            changed.insert(&instance.address, names.collect::<Vec<_>>());
            // Some records keep their fingerprints, so the next plan has the same reason.
            if dispatcher.scope.is_some() || displaced.contains(&instance.address) {
                continue;
            }
        }
        next.insert(instance.address.clone(), now);
    }
    draft.content.provider_settings = (next != stored).then_some(next);
    if rules.options.refresh == Refresh::All {
        return Ok(());
    }

    let mut counts = BTreeMap::<(Cause, &[String]), u64>::new();
    for (_, node) in draft
        .graph
        .iter()
        .filter(|(_, node)| node.reading == ReadStatus::Read)
    {
        let settings = node.instance.as_ref().and_then(|one| changed.get(one));
        let is_expected = node.has_action() || !rules.mode.is_first_round();
        let has_other_fingerprint = node.matched == FingerprintMatch::Different;
        let key = match (settings, dispatcher.reads.cause(&node.address)) {
            (Some(names), _) if has_other_fingerprint => (Cause::Settings, &names[..]),
            (_, Some(Cause::Input)) => continue,
            (_, Some(Cause::Unread | Cause::Unverified) | None) if is_expected => continue,
            (_, Some(cause)) => (cause, &[][..]),
            (_, None) if has_other_fingerprint && !has_settings => (Cause::EarlierRelease, &[][..]),
            (_, None) => continue,
        };
        *counts.entry(key).or_default() += 1;
    }

    draft.content.extra_reads = counts
        .into_iter()
        .map(|((reason, settings), count)| ExtraReads {
            count,
            reason,
            settings: settings.to_vec(),
        })
        .collect();
    Ok(())
}

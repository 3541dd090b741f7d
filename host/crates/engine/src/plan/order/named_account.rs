//! The account that Terraform's records name in their attributes, since they have no location.

use std::collections::BTreeMap;

use pravo_model::Address;
use pravo_model::specification::Kind;

use crate::hints::origin;
use crate::plan::graph::draft::DraftPlan;
use crate::providers::pool::{ProviderPool, RunningProvider};
use crate::providers::subject::Subject;
use crate::records::LoadRecords;
use crate::run::failure::Failure;

/// The account that the records of `instance` name most often, provided that they name the account
/// of its running `provider` less often. A few records may name another account anywhere, such as
/// those of shared objects.
pub(crate) fn other_account(
    draft: &DraftPlan<'_>,
    pool: &ProviderPool,
    instance: &Address,
    provider: &RunningProvider,
) -> Result<Option<String>, Failure> {
    let current = provider.site.account().unwrap_or_default();
    let Some(current) = current.filter(|account| origin::is_account(account)) else {
        return Ok(None);
    };

    let mut counts = BTreeMap::<String, usize>::new();
    for (_, node) in draft.graph.iter() {
        if node.instance.as_ref() == Some(instance)
            && node.head.is_some()
            && let Some(record) = draft.prior.view.load(node.stored_address())?
            && (record.head.kind == Kind::Resource || origin::describes_caller(&record.type_name))
            && let Some(object) = &record.object
            && let Ok(subject) = Subject::of_record(pool, &record)
            && let Some(account) = origin::account(&subject.restore(object))
        {
            *counts.entry(account.to_owned()).or_default() += 1;
        }
    }

    let own = counts.get(current).copied().unwrap_or(0);
    let others = counts.into_iter().filter(|(_, count)| *count > own);
    Ok(others
        .max_by_key(|(_, count)| *count)
        .map(|(account, _)| account))
}

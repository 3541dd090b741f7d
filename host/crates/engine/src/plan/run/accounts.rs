//! Asks the providers of skipped resources for their accounts.
//!
//! Credentials alone can select another account, and no fingerprint shows that.
//!
//! | The provider | With the recorded login | With another one |
//! |---|---|---|
//! | names the recorded account | skipped | skipped |
//! | names another one | held back | held back |
//! | rejects its account | the plan fails | the plan fails |
//! | may not ask | skipped | read |
//! | cannot ask now | skipped, with a warning | read |
//!
//! In a command with several roots, the answer of another root serves if it names the recorded
//! account for the same login. A provider that starts for any other reason is always asked itself.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use pravo_diag::Diagnostic;
use pravo_model::specification::Kind;
use pravo_model::{Address, Location, Value};

use super::planner::{AbortedPass, Planner, restart_if_outdated};
use super::request::PlanRun;
use crate::diagnostics::some_of;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{NodeId, ReadStatus};
use crate::plan::resource::dispatch::Dispatcher;
use crate::providers::instances::{self, ProviderInstance};
use crate::providers::pool::{ProviderPool, ProviderSlot};
use crate::records::fingerprint::FingerprintMatch;
use crate::records::location::{LocationMismatch, UNKNOWN_ACCOUNT};
use crate::records::{DecodedRecord as _, LoadRecords};
use crate::run::confirmed_accounts::{AccountOfLogin, ConfirmedAccounts};
use crate::run::failure::Failure;
use crate::run::options::Refresh;

/// Providers keep retrying a login for many minutes, which a plan that can do without should not
/// wait for.
const TIMEOUT: Duration = Duration::from_secs(60);

/// An instance whose account is to be compared.
struct AccountQuestion {
    provider: Arc<ProviderInstance>,
    slot: Arc<ProviderSlot>,
    skipped: Vec<NodeId>,
    recorded: String,
}

enum AccountAnswer {
    /// `None` if the login may not ask.
    Account(Option<String>),
    Rejected(Vec<Diagnostic>),
    Unavailable(String),
}

/// Asks the providers of skipped resources for their accounts, and compares those with the records.
/// Returns the instances whose accounts were compared, or starts the plan over if resources have to
/// be read after all. Every node must be decided.
///
/// Credentials alone can select another account, which no fingerprint shows. A different account
/// holds the skipped resources back. If there is no answer, they stay skipped, unless their
/// fingerprints are from another login.
pub(super) async fn check(
    request: &PlanRun<'_>,
    planner: &mut Planner<'_>,
    parallelism: usize,
) -> Result<HashSet<Address>, AbortedPass> {
    let Planner {
        draft, dispatcher, ..
    } = planner;
    let mut compared = HashSet::new();
    if dispatcher.rules.options.refresh == Refresh::Off {
        return Ok(compared);
    }
    let questions = instances_to_ask(draft, dispatcher)?;
    restart_if_outdated(&dispatcher.reads)?;

    let pool = &*dispatcher.pool;
    let groups = by_login(pool, questions);
    let asking: Vec<_> = groups
        .iter()
        .map(|group| {
            let shared = request.engine.accounts_of_other_roots.as_ref();
            find_account(pool, group, shared)
        })
        .collect();
    let answers = stream::iter(asking).buffered(parallelism.max(1)).collect();
    let answers: Vec<AccountAnswer> = tokio::select! {
        biased;
        answers = answers => answers,
        () = request.engine.interrupt.reached(1) => {
            pool.stop().await;
            return Err(Failure::interrupted().into());
        }
    };

    let mut settled = HashSet::new();
    for (group, answer) in groups.iter().zip(answers) {
        match answer {
            AccountAnswer::Account(Some(account)) => {
                for question in group {
                    settled.extend(compare_account(draft, question, &account)?);
                    compared.insert(question.provider.instance.address.clone());
                }
            }
            AccountAnswer::Account(None) => {}
            AccountAnswer::Rejected(errors) => draft.report.add(errors),
            AccountAnswer::Unavailable(reason) => draft
                .report
                .warnings
                .extend(unconfirmed_warning(group, reason)),
        }
    }
    draft.report.check()?;

    // A record from another login cannot be skipped unless the answers have settled it.
    for (id, node) in draft.graph.iter() {
        if node.reading == ReadStatus::Skipped
            && node.matched == FingerprintMatch::OtherLogin
            && !settled.contains(&id)
        {
            dispatcher.reads.distrust_login(&node.address);
        }
    }
    restart_if_outdated(&dispatcher.reads)?;
    Ok(compared)
}

/// The nodes of a kind that have records, by their provider instances and in the order of their
/// addresses. `wanted` selects the instances.
pub(super) fn recorded(
    draft: &DraftPlan<'_>,
    kind: Kind,
    wanted: &HashSet<&Address>,
) -> BTreeMap<Address, Vec<NodeId>> {
    let mut found = BTreeMap::<_, Vec<_>>::new();
    if wanted.is_empty() {
        return found;
    }
    for (id, node) in draft.graph.iter() {
        if node.kind == kind
            && node.head.is_some()
            && let Some(instance) = node.instance.as_ref().filter(|one| wanted.contains(one))
        {
            found.entry(instance.clone()).or_default().push(id);
        }
    }
    for ids in found.values_mut() {
        ids.sort_by_key(|id| draft.graph.node(*id).address.as_str());
    }
    found
}

/// Finds the provider instances to ask: those that have skipped resources and a recorded account,
/// and that are running or may be started. Also requests the ephemerals that the providers log in
/// with.
fn instances_to_ask(
    draft: &DraftPlan<'_>,
    dispatcher: &mut Dispatcher<'_>,
) -> Result<Vec<AccountQuestion>, Failure> {
    let pool = Arc::clone(&dispatcher.pool);
    let instances = &dispatcher.instances;
    let able = instances
        .specified()
        .map(|one| &one.address)
        .filter(|address| {
            instances
                .at(address)
                .is_some_and(|one| one.connection(&pool).names_account)
        });
    let by_instance = recorded(draft, Kind::Resource, &able.collect());

    let mut questions = Vec::new();
    for (address, ids) in by_instance {
        let node = |id: &NodeId| draft.graph.node(*id);
        let (skipped, others): (Vec<_>, Vec<_>) = ids
            .into_iter()
            .partition(|id| node(id).reading == ReadStatus::Skipped);
        if skipped.is_empty() {
            continue;
        }
        let Some(provider) = dispatcher.instances.at(&address).cloned() else {
            continue;
        };
        let others = others.iter().filter(|id| !node(id).is_relocated);
        let Some(recorded) = recorded_account(draft, &address, skipped.iter().chain(others))?
        else {
            continue;
        };

        // With another login, the provider would otherwise start in order to read.
        let may_start = dispatcher.rules.mode.is_first_round()
            && !provider.connection(&pool).is_untrusted
            || skipped
                .iter()
                .any(|id| node(id).matched == FingerprintMatch::OtherLogin);
        if may_start && !provider.instance.config.is_wholly_known() {
            dispatcher.need_ephemerals_of(&draft.graph, &address);
        }
        if dispatcher.is_pending(&draft.graph, &provider.instance) {
            continue;
        }
        let slot = instances::slot(&pool, &provider);
        if may_start || slot.running().is_some() {
            questions.push(AccountQuestion {
                provider,
                slot,
                skipped,
                recorded,
            });
        }
    }
    Ok(questions)
}

/// The account of the first of these records that belongs to the instance and has one.
fn recorded_account<'i>(
    draft: &DraftPlan<'_>,
    instance: &Address,
    ids: impl Iterator<Item = &'i NodeId>,
) -> Result<Option<String>, Failure> {
    for node in ids.map(|id| draft.graph.node(*id)) {
        if let Some(record) = draft.prior.view.load(node.stored_address())?
            && (node.reading == ReadStatus::Skipped || record.instance == *instance)
            && let Some(account) = record.locations().find_map(|one| one.account.clone())
        {
            return Ok(Some(account));
        }
    }
    Ok(None)
}

/// Groups the instances for which one answer serves.
fn by_login(pool: &ProviderPool, questions: Vec<AccountQuestion>) -> Vec<Vec<AccountQuestion>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for question in questions {
        let provider = &question.provider;
        let key = (
            Arc::clone(&provider.binding),
            login_settings(pool, provider),
            question.recorded.clone(),
        );
        groups.entry(key).or_default().push(question);
    }
    groups.into_values().collect()
}

/// The settings of an instance that may select its account.
fn login_settings(pool: &ProviderPool, provider: &ProviderInstance) -> Value {
    let ignored = provider.connection(pool).within_account;
    let settings = provider.instance.config.as_map().into_iter().flatten();
    let login =
        settings.filter(|(name, value)| !value.is_null() && !ignored.contains(&name.as_str()));
    Value::object(login.map(|(name, value)| (name.clone(), value.clone())))
}

/// Finds the account of `group`, through the plans of other roots if they are `shared`.
async fn find_account(
    pool: &ProviderPool,
    group: &[AccountQuestion],
    shared: Option<&ConfirmedAccounts>,
) -> AccountAnswer {
    let expected = group.first().and_then(|one| shareable_answer(pool, one));
    let Some((shared, expected)) = shared.zip(expected) else {
        return ask_for_account(pool, group).await;
    };
    let recorded = expected.account.clone();
    let confirmation = shared.confirmation_of(expected);
    let confirms = |answer: &AccountAnswer| match answer {
        AccountAnswer::Account(Some(account)) => *account == recorded,
        _ => false,
    };

    if group.iter().any(|one| one.slot.running().is_some()) {
        let answer = ask_for_account(pool, group).await;
        // Another root may have been first.
        let _ = confirmation.set(confirms(&answer));
        return answer;
    }

    let mut own_answer = None;
    let ask_first = async { confirms(own_answer.insert(ask_for_account(pool, group).await)) };
    let is_confirmed = *confirmation.get_or_init(|| ask_first).await;
    match own_answer {
        Some(answer) => answer,
        None if is_confirmed => AccountAnswer::Account(Some(recorded)),
        None => ask_for_account(pool, group).await,
    }
}

/// The answer that would confirm the recorded account, unless the login may depend on the root.
fn shareable_answer(pool: &ProviderPool, question: &AccountQuestion) -> Option<AccountOfLogin> {
    let provider = &question.provider;
    if !provider.connection(pool).has_login_of_any_root
        || !provider.instance.config.is_wholly_known()
    {
        return None;
    }
    Some(AccountOfLogin {
        code: pool.providers().hash(&provider.binding.package).ok()?,
        binding: provider.instance.binding.clone(),
        settings: login_settings(pool, provider),
        account: question.recorded.clone(),
    })
}

/// Asks one provider of `group` for its account, preferably one that is already running.
async fn ask_for_account(pool: &ProviderPool, group: &[AccountQuestion]) -> AccountAnswer {
    let running = group.iter().find(|one| one.slot.running().is_some());
    let Some(AccountQuestion { provider, slot, .. }) = running.or(group.first()) else {
        return AccountAnswer::Account(None);
    };
    let mut errors = Vec::new();
    let Ok(started) = tokio::time::timeout(TIMEOUT, pool.get_for_account(slot, &mut errors)).await
    else {
        let seconds = TIMEOUT.as_secs();
        return AccountAnswer::Unavailable(format!(
            "The provider did not log in within {seconds} seconds."
        ));
    };
    if let Ok(running) = started {
        return match running.site.account() {
            Ok(account) => AccountAnswer::Account(account.map(str::to_owned)),
            Err(reason) => AccountAnswer::Unavailable(reason.to_owned()),
        };
    }

    // The provider has not started. Only its messages tell whether it has rejected the account.
    errors.retain(Diagnostic::is_error);
    let lines = errors
        .iter()
        .flat_map(|error| [error.summary.as_str(), &error.detail]);
    let reason = lines.collect::<Vec<_>>().join("\n");
    let rejections = provider.connection(pool).rejections;
    if rejections
        .iter()
        .any(|phrase| reason.to_lowercase().contains(phrase))
    {
        AccountAnswer::Rejected(errors)
    } else {
        AccountAnswer::Unavailable(reason.trim_end().to_owned())
    }
}

/// Compares the provider's `account` with the recorded one, and reports the skipped resources as
/// displaced if they differ. Returns the nodes that need no read even with another login: those in
/// this account, or all if they are held back.
fn compare_account(
    draft: &mut DraftPlan<'_>,
    question: &AccountQuestion,
    account: &str,
) -> Result<Vec<NodeId>, Failure> {
    let AccountQuestion {
        skipped, recorded, ..
    } = question;
    if recorded != account {
        let mismatch = LocationMismatch::of_accounts(recorded, account);
        draft
            .report
            .displaced
            .extend(skipped.iter().map(|id| (*id, mismatch.clone())));
        return Ok(skipped.clone());
    }
    let is_here = |location: &Location| location.account.as_deref() == Some(account);
    let mut confirmed = Vec::new();
    for id in skipped {
        let node = draft.graph.node(*id);
        // A record without a location is where the others of its instance are.
        if node.matched == FingerprintMatch::OtherLogin
            && let Some(record) = draft.prior.view.load(node.stored_address())?
            && record.locations().all(is_here)
        {
            confirmed.push(*id);
        }
    }
    Ok(confirmed)
}

/// The warning that the account of the unused providers in `group` is not confirmed. A provider
/// that the plan has used gets an error instead, when the locations are compared.
fn unconfirmed_warning(group: &[AccountQuestion], reason: String) -> Option<Diagnostic> {
    let unused = group.iter().filter(|one| one.slot.in_use().is_none());
    let instances: Vec<_> = unused
        .map(|one| one.provider.instance.address.clone())
        .collect();
    let summary = format!(
        "pravo could not confirm the account of {}",
        some_of(&instances)
    );
    let help = "the plan assumes that the skipped resources are in the account of your login; \
                to check that, fix the problem above, and plan again";
    Some(
        Diagnostic::warning(UNKNOWN_ACCOUNT, summary)
            .with_path(instances.first()?.to_string())
            .with_detail(reason)
            .with_help(help),
    )
}

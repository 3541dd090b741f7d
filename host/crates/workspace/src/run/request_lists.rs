//! What lists of requests mean for a run: a plan must not destroy what it cannot create again, and
//! an apply names the objects that a refusal has left tainted.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_engine::Plan;
use pravo_model::Address;
use pravo_model::capability::to_cue;
use pravo_model::state::Status;
use pravo_net::activity::Forecast;

use crate::base::values::some_of;
use crate::{Error, Workspace};

const CODE: &str = "plan.unlisted";

/// Fails if a list would refuse the creation in a replacement that destroys first. Returns warnings
/// for those that cannot be checked.
pub(super) fn check_replacements(
    workspace: &Workspace,
    plan: &Plan,
) -> Result<Vec<Diagnostic>, Error> {
    let Some(journal) = workspace.loaded.providers.journal() else {
        return Ok(Vec::new());
    };
    let instances = journal.instances();
    let replaced: HashMap<&Address, String> = plan
        .destroyed_first()
        .map(|(address, instance)| (address, instance.to_string()))
        .filter(|(_, instance)| {
            instances
                .get(instance)
                .is_some_and(|one| one.lists_requests())
        })
        .collect();
    if replaced.is_empty() {
        return Ok(Vec::new());
    }
    let (grants, mut forecasts) = (
        workspace.used_grants()?,
        BTreeMap::<Forecast, Vec<Address>>::new(),
    );
    for change in plan
        .document
        .changes
        .iter()
        .filter(|change| change.action.is_replace())
    {
        if let Some(one) = replaced
            .get(&change.address)
            .and_then(|instance| grants.get(instance))
        {
            let forecast = one
                .instance
                .forecast(&one.used, &change.type_name, &change.after);
            forecasts
                .entry(forecast)
                .or_default()
                .push(change.address.clone());
        }
    }
    let advice = |rules: &BTreeSet<String>| {
        let rules = Vec::from_iter(rules.iter().map(|rule| to_cue(&journal.shown_rule(rule))));
        format!(
            "add {} to requests in the host's grant, and run pravo init",
            rules.join(", ")
        )
    };
    let (mut errors, mut warnings) = (Vec::new(), Vec::new());
    for (forecast, addresses) in forecasts {
        let summary = |verb: &str| {
            format!(
                "{} would be destroyed, and the list of requests {verb} then refuse the creation",
                some_of(&addresses, 10)
            )
        };
        match forecast {
            Forecast::Allowed => {}
            Forecast::Refused(rules) => errors.push(Diagnostic::error(CODE, summary("would")).with_help(advice(&rules))),
            Forecast::Doubtful(rules) => warnings.push(
                Diagnostic::warning(CODE, summary("may"))
                    .with_detail("Some values are not known yet, or the creation may not need these requests.")
                    .with_help(format!("{}; a * may stand for an unknown name, which you should write out", advice(&rules))),
            ),
            Forecast::NoRecord => warnings.push(
                Diagnostic::warning(CODE, summary("may"))
                    .with_detail("The state has no record of the requests that create an object of this type.")
                    .with_help("check the list by creating another such object first, or set create_before_destroy"),
            ),
        }
    }
    if errors.is_empty() {
        Ok(warnings)
    } else {
        Err(Error::new(errors, plan.sources.clone()))
    }
}

/// After a refusal, a warning that names each of the plan's objects that is tainted.
pub(super) fn tainted(workspace: &Workspace, plan: &Plan) -> Option<Diagnostic> {
    if !workspace.has_unlisted_requests() {
        return None;
    }
    let changed: HashSet<&Address> = plan
        .document
        .changes
        .iter()
        .map(|change| &change.address)
        .collect();
    // The apply reports a state that cannot be read.
    let heads = workspace.view().ok()?.heads().ok()?;
    let tainted: Vec<String> = heads
        .into_iter()
        .filter(|(address, head)| head.status == Status::Tainted && changed.contains(address))
        .map(|(address, _)| address.to_string())
        .collect();
    (!tainted.is_empty()).then(|| {
        Diagnostic::warning(
            "apply.tainted",
            format!(
                "the next apply replaces what is now tainted: {}",
                tainted.join(", ")
            ),
        )
        .with_help(
            "to keep an object that you know to be complete, run pravo state untaint ADDRESS",
        )
    })
}

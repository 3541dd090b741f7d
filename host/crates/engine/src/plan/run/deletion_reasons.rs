//! Asks the front end why the resources that a plan deletes have left the specification.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap};
use std::panic::{AssertUnwindSafe, catch_unwind};

use pravo_model::Address;
use pravo_model::deletion_reasons::{
    DeletedResource, DeletionQuery, DeletionReasons, Explanation, ReasonStep, StepKind,
};
use pravo_model::front_end::Conversation;
use pravo_model::plan::{Action, Reason};
use pravo_secrets::overlap;

use crate::front_end::configured_secrets::ConfiguredSecrets;
use crate::plan::data::plan::Plan;
use crate::plan::data::withheld::may_be_withheld;
use crate::plan::moves::displaced::is_former;
use crate::secrets::marks;

/// How often a string may be compared with a secret, for all reasons of a plan together.
const MOST_COMPARISONS: u64 = 100_000_000;

/// Finds out why the resources that `plan` deletes have left the specification.
///
/// Call this last, since the conversation is of no use afterwards. The reasons only add to what a
/// plan shows, so a plan without them is still complete.
///
/// `configured` has the secrets that no reason may show. A panic in the front end's search is
/// caught, and only loses the reasons.
pub(super) fn explain(
    plan: &Plan,
    specification: &mut dyn Conversation,
    configured: &[&ConfiguredSecrets],
) -> DeletionReasons {
    let changes = &plan.document.changes;
    let deleted: Vec<DeletedResource> = changes
        .iter()
        .filter(|change| {
            change.action == Action::Delete && change.reason == Reason::LeftSpecification
        })
        .map(|change| DeletedResource {
            address: change.address.clone(),
            type_name: change.type_name.clone(),
        })
        .collect();
    if deleted.is_empty() {
        return DeletionReasons::default();
    }

    let created: Vec<Address> = changes
        .iter()
        .filter(|change| change.action == Action::Create)
        .map(|change| change.address.clone())
        .collect();

    // The code has never declared these addresses, so only the engine knows the reason.
    let (former, deleted): (Vec<_>, Vec<_>) = deleted
        .into_iter()
        .partition(|resource| is_former(&resource.address));

    let check = SecretCheck::new(plan, configured);
    let query = DeletionQuery {
        deleted: &deleted,
        created: &created,
        is_secret: &|text| check.is_secret(text),
    };
    let search = AssertUnwindSafe(|| specification.explain_deletions(&query));
    let mut reasons = catch_unwind(search).unwrap_or_default();
    if !former.is_empty() {
        reasons.explanations.push(without_owner(former));
    }
    reasons
}

/// The explanation for the records that have had to make way for others.
fn without_owner(displaced: Vec<DeletedResource>) -> Explanation {
    let step = ReasonStep {
        depth: 0,
        kind: StepKind::Undeclared,
        text: "its address now belongs to another object, and nothing else asks for it".to_owned(),
        places: Vec::new(),
    };
    Explanation {
        addresses: displaced.into_iter().map(|record| record.address).collect(),
        steps: vec![step],
    }
}

/// Recognises secrets by their values.
struct SecretCheck<'a> {
    plan: &'a Plan,
    configured: &'a [&'a ConfiguredSecrets],
    /// A deleted resource has no body any more that would show which values are its secrets.
    recorded: BTreeSet<&'a str>,
    answers: RefCell<HashMap<String, bool>>,
}

impl<'a> SecretCheck<'a> {
    fn new(plan: &'a Plan, configured: &'a [&'a ConfiguredSecrets]) -> Self {
        let mut recorded = BTreeSet::new();
        for change in &plan.document.changes {
            let values = change
                .sensitive
                .iter()
                .filter_map(|path| change.before.get(path));
            recorded.extend(values.flat_map(marks::texts));
        }
        Self {
            plan,
            configured,
            recorded,
            answers: RefCell::default(),
        }
    }

    /// Whether `text` overlaps with any secret of the plan. Answers are cached.
    fn is_secret(&self, text: &str) -> bool {
        let mut answers = self.answers.borrow_mut();
        if let Some(known) = answers.get(text) {
            return *known;
        }

        // Any resource may have a secret. Once the comparisons are used up, nothing new is shown.
        let compared = self
            .plan
            .document
            .graph
            .total
            .saturating_mul(answers.len() as u64);
        if compared > MOST_COMPARISONS {
            return true;
        }

        let is_secret = self.configured.iter().any(|secrets| secrets.overlap(text))
            || self.recorded.iter().any(|secret| overlap(text, secret))
            || may_be_withheld(&self.plan.sources, text);
        answers.insert(text.to_owned(), is_secret);
        is_secret
    }
}

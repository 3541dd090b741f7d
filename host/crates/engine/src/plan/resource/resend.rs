//! Plans to send the [unconfirmed](crate::providers::unconfirmed) attributes of an object again.

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_model::{Path, Value};

use crate::bodies::ignore_changes::ignore_changes;
use crate::providers::calls::{PlanInput, PlanVerdict, ProviderCalls, ResourcePlan};
use crate::providers::old_sdk;
use crate::providers::subject::Subject;
use crate::providers::unconfirmed::{
    differs, has_write_only_attributes, is_left_to_provider, values_at, with_stand_ins,
};
use crate::records::CurrentObject;

/// What a plan does about the unconfirmed attributes of one object.
#[derive(Default)]
pub(crate) struct Resend {
    /// The attributes that stay unconfirmed until an update has sent them.
    pub(crate) unconfirmed: BTreeSet<Path>,
    /// The attributes that the update sends although the code asks for their recorded values.
    pub(crate) attributes: Vec<Path>,
    /// Whether there would be no update without those attributes.
    pub(crate) is_only_change: bool,
}

/// Whether a read shows the true value of an attribute.
enum Readability {
    Readable,
    Unreadable,
    Unknown,
}

/// Changes `plan`, which the provider has made from `input`, so that it sends the object's
/// unconfirmed attributes. `recorded` is the object before this plan has read it.
///
/// Returns `None` if the object is not going to stay.
pub(super) async fn add_to_plan(
    calls: &mut ProviderCalls<'_>,
    input: &PlanInput<'_>,
    recorded: &Value,
    plan: &mut ResourcePlan,
    is_undo: bool,
) -> Option<Resend> {
    let unconfirmed = &input.handle.unfinished().unconfirmed;
    if !matches!(plan.verdict, PlanVerdict::NoOp | PlanVerdict::Update) {
        return None;
    }

    let shape = calls.subject.shape();
    let mut resend = Resend::default();
    // The history has no write-only values, so an undo would send null in their place.
    if is_undo && has_write_only_attributes(shape) {
        resend.unconfirmed.clone_from(unconfirmed);
        return Some(resend);
    }

    let was_unchanged = plan.verdict == PlanVerdict::NoOp;
    for path in unconfirmed {
        let was_read = differs(shape, recorded, input.prior, path);
        if was_read {
            continue;
        }
        let is_sent_anyway = differs(shape, input.prior, &plan.planned, path)
            && values_at(shape, &plan.planned, path).is_wholly_known();
        if is_sent_anyway {
            resend.unconfirmed.insert(path.clone());
            continue;
        }
        if !is_managed(calls.subject, input, path) {
            continue;
        }
        match readability(calls, input, path).await {
            Readability::Readable => continue,
            Readability::Unknown => {
                resend.unconfirmed.insert(path.clone());
                continue;
            }
            Readability::Unreadable => {}
        }

        let mut attributes = resend.attributes.clone();
        attributes.push(path.clone());
        match plan_update(calls, input, &plan.planned, &attributes).await {
            Some(update) => {
                *plan = update;
                resend.attributes = attributes;
                resend.unconfirmed.insert(path.clone());
                resend.is_only_change = was_unchanged;
            }
            None => calls.diagnostics.push(cannot_resend(calls.subject, path)),
        }
    }
    Some(resend)
}

/// Whether the code decides the value at `path`, and leaves it neither to the provider nor, through
/// `ignore_changes`, to whoever has set it last.
fn is_managed(subject: &Subject, input: &PlanInput<'_>, path: &Path) -> bool {
    let shape = subject.shape();
    let other_prior = with_stand_ins(shape, input.prior, std::slice::from_ref(path));
    let wanted = ignore_changes(shape, input.ignore, input.prior, input.config);
    let other_wanted = ignore_changes(shape, input.ignore, &other_prior, input.config);
    wanted == other_wanted && !is_left_to_provider(shape, input.config, path)
}

/// Finds out whether the provider can read an attribute, which no schema says. It is asked to read
/// the object with a stand-in there: a read that can see the true value corrects the stand-in.
async fn readability(calls: &ProviderCalls<'_>, input: &PlanInput<'_>, path: &Path) -> Readability {
    let shape = calls.subject.shape();
    let altered = with_stand_ins(shape, input.prior, std::slice::from_ref(path));
    // The provider's errors are about the stand-in, so they would only confuse the user.
    let mut trial = ProviderCalls {
        provider: calls.provider,
        subject: calls.subject,
        diagnostics: &mut Vec::new(),
    };
    let object = CurrentObject {
        value: altered.clone(),
        handle: input.handle.clone(),
    };
    let found = trial.read(object).await.map(|found| found.value);

    let is_secret = calls.subject.is_sensitive(path);
    match found {
        // The object is looked up by this attribute, so the ordinary read has confirmed its value.
        Ok(Value::Null) => Readability::Readable,
        Ok(found) if !differs(shape, &altered, &found, path) => Readability::Unreadable,
        Ok(found) if !is_secret || !differs(shape, input.prior, &found, path) => {
            Readability::Readable
        }
        _ if is_secret => Readability::Unreadable,
        _ => Readability::Unknown,
    }
}

/// Has the provider plan from a prior object with stand-ins at `paths`. Returns that plan only if
/// it is an update in place that turns every stand-in into the value that is `wanted`.
async fn plan_update(
    calls: &ProviderCalls<'_>,
    input: &PlanInput<'_>,
    wanted: &Value,
    paths: &[Path],
) -> Option<ResourcePlan> {
    let shape = calls.subject.shape();
    let prior = with_stand_ins(shape, input.prior, paths);
    let mut trial = ProviderCalls {
        provider: calls.provider,
        subject: calls.subject,
        diagnostics: &mut Vec::new(),
    };
    let altered_input = PlanInput {
        prior: &prior,
        ..*input
    };
    let plan = trial.plan(&altered_input).await.ok()?;

    let is_sent = |path: &Path| {
        let planned = values_at(shape, &plan.planned, path);
        differs(shape, &prior, &plan.planned, path)
            && old_sdk::equivalent(&planned, &values_at(shape, wanted, path))
    };
    let is_usable = plan.verdict == PlanVerdict::Update && paths.iter().all(is_sent);
    is_usable.then_some(plan)
}

fn cannot_resend(subject: &Subject, path: &Path) -> Diagnostic {
    let address = subject.address();
    let summary = format!("{address}: an update of {path} did not finish, and cannot be repeated");
    Diagnostic::warning("plan.unconfirmed", summary)
        .with_path(address.to_string())
        .with_detail(
            "The provider can neither read the value nor send it again without a replacement, so \
             the service may have the value of that update.",
        )
        .with_help("check the value in the service, or apply a new one")
}

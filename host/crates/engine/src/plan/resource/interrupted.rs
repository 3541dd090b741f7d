//! An object that is found after an interrupted create.

use pravo_diag::Diagnostic;
use pravo_model::state::IntentAction;

use super::jobs::JobResult;
use crate::providers::calls::ImportKey;
use crate::providers::consent::Consent;
use crate::records::Intent;

/// Checks that an object which was found after an interrupted create may be recorded.
///
/// The service may have refused that create because somebody else's object has the name. This makes
/// no difference for a type whose create can be repeated, and so would take the object anyway, unless
/// that create is known to have failed. With consent, it returns a warning that names the object.
pub(crate) fn check_adoption(
    result: &JobResult,
    intents: &[Intent],
    consent: Consent,
) -> Result<Option<Diagnostic>, Diagnostic> {
    let (subject, found) = match result {
        JobResult::Resource(job, examined) if ImportKey::of(&job.body.meta).is_none() => {
            (&job.subject, &examined.current)
        }
        JobResult::Destroy(job, examined) => (&job.subject, &examined.current),
        _ => return Ok(None),
    };
    let is_in_doubt = |intent: &Intent| {
        let has_failed = intent
            .record
            .as_ref()
            .is_some_and(|record| record.head.is_suspect());
        intent.action == IntentAction::Create && (has_failed || !subject.schema().repeatable)
    };
    let was_found = found.as_ref().is_some_and(|found| !found.value.is_null());
    if !was_found || !intents.iter().any(is_in_doubt) {
        return Ok(None);
    }
    let address = subject.address();
    let summary =
        format!("{address}: an object with its identity exists, but its create was interrupted");
    let doubt = "pravo cannot tell whether it created that object, or somebody else did.";
    let warning = Diagnostic::warning("state.unconfirmed", summary)
        .with_detail(doubt)
        .with_path(address.to_string());
    if consent.adopt {
        return Ok(Some(
            warning.with_help("with --adopt, this plan takes it over"),
        ));
    }
    let help = format!(
        "if it is this project's, run pravo apply --adopt; if not, run pravo state rm '{address}'"
    );
    Err(Diagnostic {
        severity: pravo_diag::Severity::Error,
        ..warning.with_help(help)
    })
}

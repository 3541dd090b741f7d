//! What the open intents of a killed run mean for a record.

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::{Language, Remedy};
use pravo_model::state::{IntentAction, Status};

use super::jobs::JobResult;
use crate::providers::calls::ImportKey;
use crate::providers::consent::Consent;
use crate::records::{Head, Intent, Record};

/// How far a record can be trusted.
pub(super) enum Recovery {
    /// Nothing was interrupted.
    Intact(Option<Record>),
    /// A read will show what happened to the object.
    Unverified(Record),
    /// A create was interrupted, and its object cannot be looked up. The record says so, and keeps
    /// the deposed objects.
    Uncertain(Record),
}

pub(super) fn recover(address: &Address, record: Option<Record>, intents: &[Intent]) -> Recovery {
    let create = intents
        .iter()
        .find(|intent| intent.action == IntentAction::Create)
        .and_then(|intent| intent.record.as_deref());
    if let Some(planned) = create {
        let deposed = record.map(|record| record.deposed).unwrap_or_default();
        let status = if planned.object.is_some() {
            planned.head.status
        } else {
            Status::Uncertain
        };
        let head = Head {
            status,
            fingerprint: None,
            has_deposed: !deposed.is_empty(),
            ..planned.head.clone()
        };
        let record = Record {
            address: address.clone(),
            head,
            deposed,
            ..planned.clone()
        };
        return if record.object.is_some() {
            Recovery::Unverified(record)
        } else {
            Recovery::Uncertain(record)
        };
    }
    let was_changing = intents
        .iter()
        .any(|intent| matches!(intent.action, IntentAction::Update | IntentAction::Delete));
    match record {
        Some(record) if record.head.status == Status::Uncertain => Recovery::Uncertain(Record {
            object: None,
            ..record
        }),
        Some(record) if was_changing => Recovery::Unverified(record),
        record => Recovery::Intact(record),
    }
}

/// The error for an uncertain address.
pub(super) fn uncertain(address: &Address, language: Language) -> Diagnostic {
    let import = language.spell(Remedy::Import);
    let text = format!(
        "{address}: a create was interrupted before the provider responded, so the object may \
         exist"
    );
    Diagnostic::error("state.uncertain", text)
        .with_path(address.to_string())
        .with_help(format!(
            "check whether it exists; if so, import it with {import}; if not, continue with \
             --retry '{address}' (or its group, or --retry-all)"
        ))
}

/// Checks that an object which was found after an interrupted create may be recorded.
///
/// The service may have refused that create because somebody else's object has the name. This makes
/// no difference for a type whose create can be repeated, and so would take the object anyway.
/// With consent, it returns a warning that names the object.
pub(super) fn check_adoption(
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
    let was_found = found.as_ref().is_some_and(|found| !found.value.is_null())
        && intents
            .iter()
            .any(|intent| intent.action == IntentAction::Create);
    if !was_found || subject.schema().repeatable {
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

//! Converts the diagnostics and deferrals in responses to the types of the `Provider` trait.

use pravo_model::provider::{ProviderDiagnostic, Reply};
use pravo_model::text::{one_line, printable};
use pravo_model::{Path, PathStep};

use crate::error::{Error, MAX_DETAIL, MAX_SUMMARY, Result};
use crate::proto::deferred::Reason;
use crate::proto::diagnostic::Severity;
use crate::proto::step::Selector;
use crate::proto::{AttributePath, Deferred, Diagnostic};

/// The most diagnostics of one call that are shown; errors go first.
pub(crate) const MAX_DIAGNOSTICS: usize = 256;

pub(crate) fn is_error(diagnostic: &Diagnostic) -> bool {
    diagnostic.severity() != Severity::Warning
}

/// A reply with these diagnostics, errors first and limited in number.
pub(crate) fn new<T>(value: Option<T>, mut diagnostics: Vec<Diagnostic>) -> Reply<T> {
    diagnostics.sort_by_key(|diagnostic| !is_error(diagnostic));
    Reply {
        value,
        diagnostics: diagnostics
            .into_iter()
            .take(MAX_DIAGNOSTICS)
            .map(convert)
            .collect(),
    }
}

/// The reply to a call that has no result.
pub(crate) fn done(diagnostics: Vec<Diagnostic>) -> Reply<()> {
    new(
        (!diagnostics.iter().any(is_error)).then_some(()),
        diagnostics,
    )
}

/// Makes `call` unless one of pravo's own `findings` is an error. The reply starts with the
/// findings in either case.
pub(crate) async fn unless_refused<T>(
    findings: Vec<ProviderDiagnostic>,
    call: impl Future<Output = Result<Reply<T>>>,
) -> Result<Reply<T>> {
    let mut reply = Reply {
        value: None,
        diagnostics: findings,
    };
    if !reply.has_errors() {
        let answered = call.await?;
        reply.value = answered.value;
        reply.diagnostics.extend(answered.diagnostics);
    }
    Ok(reply)
}

/// Builds the reply to a call. `decode` provides its value, and runs only if the call has neither
/// failed nor been deferred.
pub(crate) fn decoded<T>(
    diagnostics: Vec<Diagnostic>,
    deferred: Option<Deferred>,
    decode: impl FnOnce() -> Result<T>,
) -> Result<Reply<T>> {
    let mut reply = new(None, diagnostics);
    match deferred {
        _ if reply.has_errors() => {}
        Some(deferred) => reply
            .diagnostics
            .extend(Reply::<T>::deferred(explain(deferred.reason())).diagnostics),
        None => reply.value = Some(decode()?),
    }
    Ok(reply)
}

/// Turns the errors of a call that pravo makes on its own into a failure.
pub(crate) fn require_success(diagnostics: &[Diagnostic], message: &str) -> Result<()> {
    match diagnostics.iter().find(|diagnostic| is_error(diagnostic)) {
        Some(error) => {
            Err(Error::unavailable(format!("{message}: {}", error.summary))
                .with_detail(&error.detail))
        }
        None => Ok(()),
    }
}

/// Converts the path of a diagnostic, up to its first invalid step.
pub(crate) fn path(path: AttributePath) -> Path {
    let steps = path
        .steps
        .into_iter()
        .take(pravo_model::codec::MAX_DEPTH)
        .map_while(|step| match step.selector? {
            Selector::AttributeName(name) => Some(PathStep::Attribute(name.into())),
            Selector::ElementKeyString(key) => Some(PathStep::Key(key.into())),
            Selector::ElementKeyInt(index) => index.try_into().ok().map(PathStep::Index),
        });
    Path(steps.collect())
}

/// Converts a provider's diagnostic to printable text of limited length, and adds advice if the
/// confinement may have caused it.
fn convert(diagnostic: Diagnostic) -> ProviderDiagnostic {
    // The old SDK puts whole errors of several lines into the summary.
    let (summary, more) = diagnostic
        .summary
        .trim()
        .split_once('\n')
        .unwrap_or((diagnostic.summary.trim(), ""));
    let summary = one_line(summary, MAX_SUMMARY);
    let mut detail = printable(format!("{more}\n{}", diagnostic.detail).trim(), MAX_DETAIL);
    if let Some(hint) = crate::confine::hint(&summary).or_else(|| crate::confine::hint(&detail)) {
        detail = format!("{detail}\n{hint}").trim_start().to_owned();
    }
    ProviderDiagnostic {
        error: is_error(&diagnostic),
        summary,
        detail,
        path: diagnostic.attribute.map(path).unwrap_or_default(),
    }
}

fn explain(reason: Reason) -> &'static str {
    match reason {
        Reason::ResourceConfigUnknown => "its configuration is not known yet",
        Reason::ProviderConfigUnknown => "the provider's configuration is not known yet",
        Reason::AbsentPrereq => "something that it needs does not exist yet",
        Reason::Unknown => "the provider gave no reason",
    }
}

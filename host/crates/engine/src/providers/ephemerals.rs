//! The open ephemerals of a run. They are renewed while in use and always closed at the end.
//!
//! An ephemeral is opened only once for each configuration.

use std::sync::Arc;
use std::time::Duration;

use pravo_diag::Diagnostic;
use pravo_model::Value;
use pravo_model::provider::OpenedEphemeral;
use tokio::sync::Mutex;
use tokio::task::JoinHandle;

use crate::diagnostics::{CallPhase, Failed};
use crate::providers::calls::ProviderCalls;
use crate::providers::pool::{ProviderPool, ProviderSlot, RunningProvider};
use crate::providers::subject::Subject;
use crate::shape::conforms;
use crate::validity::{Problem, assert_plan_valid};

/// How long closing may take.
const CLOSE_WITHIN: Duration = Duration::from_secs(10);

/// The minimum time between renewals, in case a provider asks for one in the past.
const MIN_RENEWAL: Duration = Duration::from_millis(5);

/// The state that a renewal updates.
struct Lease {
    private: Vec<u8>,
    /// Reported when the ephemeral is closed.
    diagnostics: Vec<Diagnostic>,
}

struct HeldEphemeral {
    config: Value,
    value: Value,
    subject: Subject,
    provider: Arc<RunningProvider>,
    lease: Arc<Mutex<Lease>>,
    renewal: Option<JoinHandle<()>>,
}

/// Everything that is open in a run.
#[derive(Default)]
pub(crate) struct Ephemerals {
    opened: Mutex<Vec<HeldEphemeral>>,
}

impl Ephemerals {
    /// Returns the value of an ephemeral, and opens it first if necessary.
    pub(crate) async fn open(
        &self,
        pool: &ProviderPool,
        slot: &ProviderSlot,
        subject: &Subject,
        config: &Value,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Value, Failed> {
        if let Some(open) = self
            .opened
            .lock()
            .await
            .iter()
            .find(|open| open.subject.address() == subject.address() && open.config == *config)
        {
            return Ok(open.value.clone());
        }

        let provider = pool.get(slot, diagnostics).await?;
        let mut calls = ProviderCalls {
            provider: &provider,
            subject,
            diagnostics,
        };
        let complete = calls.validate(config).await?;
        let called = provider
            .at(subject.address())
            .open(&subject.type_name, &complete)
            .await;
        let open = calls.result(CallPhase::Ephemeral, "opened an ephemeral", called)?;

        let subject = subject
            .clone()
            .hiding_value(&open.value, &[pravo_model::Path::root()]);
        let lease = Arc::new(Mutex::new(Lease {
            private: open.private.clone(),
            diagnostics: Vec::new(),
        }));
        let renewal = open.renew_after.map(|after| {
            tokio::spawn(renew(
                Arc::clone(&provider),
                subject.clone(),
                Arc::clone(&lease),
                after,
            ))
        });

        // Even an invalid ephemeral has to be closed, so it is remembered before the error is
        // returned.
        let checked = check(&subject, &complete, &open, diagnostics);
        self.opened.lock().await.push(HeldEphemeral {
            config: config.clone(),
            value: open.value.clone(),
            subject,
            provider,
            lease,
            renewal,
        });
        checked.map(|()| open.value)
    }

    /// Closes everything. Failures are only warnings, since nothing depends on the ephemerals any
    /// more.
    pub(crate) async fn close(&self) -> Vec<Diagnostic> {
        let mut warnings = Vec::new();
        let opened = std::mem::take(&mut *self.opened.lock().await);
        // Close in reverse order, since one may be the credential that another was opened with.
        for opened in opened.into_iter().rev() {
            close(opened, &mut warnings).await;
        }
        warnings
    }
}

/// Checks that an opened ephemeral matches its schema and its configuration.
fn check(
    subject: &Subject,
    config: &Value,
    open: &OpenedEphemeral,
    diagnostics: &mut Vec<Diagnostic>,
) -> Result<(), Failed> {
    let mut problems = assert_plan_valid(subject.shape(), &Value::Null, config, &open.value);
    if !open.value.is_wholly_known() || !conforms(&open.value, subject.value_type()) {
        problems.push(Problem::new(
            &pravo_model::Path::root(),
            "it contains unknown values, or its type does not match the schema",
        ));
    }
    if problems.is_empty() {
        return Ok(());
    }
    diagnostics.push(subject.reporter.bug(
        subject.package(),
        "the provider opened an ephemeral that contradicts its configuration",
        &problems,
    ));
    Err(Failed)
}

/// Renews an ephemeral until its provider asks for no further renewal, or fails.
async fn renew(
    provider: Arc<RunningProvider>,
    subject: Subject,
    lease: Arc<Mutex<Lease>>,
    first: u64,
) {
    let mut next = Some(first);
    while let Some(after) = next.take() {
        tokio::time::sleep(Duration::from_millis(after).max(MIN_RENEWAL)).await;
        let mut lease = lease.lock().await;
        let called = provider.renew(&subject.type_name, &lease.private).await;
        if let Ok(Some(renewed)) =
            subject
                .reporter
                .optional(CallPhase::Ephemeral, called, &mut lease.diagnostics)
        {
            lease.private = renewed.private;
            next = renewed.renew_after;
        }
    }
}

/// Stops renewing an ephemeral and closes it. All problems, including those of its renewals, are
/// added as warnings.
async fn close(opened: HeldEphemeral, diagnostics: &mut Vec<Diagnostic>) {
    if let Some(renewal) = opened.renewal {
        renewal.abort();
    }
    let mut lease = opened.lease.lock().await;
    let reporter = &opened.subject.reporter;
    let mut reported = std::mem::take(&mut lease.diagnostics);
    match tokio::time::timeout(
        CLOSE_WITHIN,
        opened
            .provider
            .close(&opened.subject.type_name, &lease.private),
    )
    .await
    {
        Ok(called) => {
            let _ = reporter.optional(CallPhase::Ephemeral, called, &mut reported);
        }
        Err(_) => reported.push(Diagnostic::error(
            "ephemeral.close",
            format!(
                "{}: it was not closed within {} s",
                reporter.address,
                CLOSE_WITHIN.as_secs()
            ),
        )),
    }
    diagnostics.extend(reported.into_iter().map(|diagnostic| Diagnostic {
        severity: pravo_diag::Severity::Warning,
        ..diagnostic
    }));
}

//! Wraps every call of a [`super::Lab`]: enforces limits and grants, and encodes values as the
//! sandbox does.

use std::cell::RefCell;

use pravo_model::capability::Phase;
use pravo_model::limits::{self, Exceeded, Limit};
use pravo_model::provider::Reply;
use pravo_model::{Type, Value, codec, msgpack};

use super::limits::Limits;
use super::meter::measure;
use super::sandbox::{CALL, CallState, Permissions, with_thread_local};
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};

/// Stands in for pravo's side of the sandbox, and collects the warnings and progress of the calls.
#[derive(Default)]
pub(super) struct TestHost {
    pub(super) limits: Limits,
    pub(super) permissions: Permissions,
    pub(super) warnings: RefCell<Vec<Diagnostic>>,
    pub(super) progress: RefCell<Vec<String>>,
}

impl TestHost {
    /// Makes a call in which the provider may change nothing.
    pub(super) fn ask<T>(&self, operation: impl FnOnce() -> Reply<T>) -> Result<T> {
        self.ask_in(Phase::Plan, operation)
    }

    pub(super) fn ask_in<T>(
        &self,
        phase: Phase,
        operation: impl FnOnce() -> Reply<T>,
    ) -> Result<T> {
        self.run(self.call(phase, self.limits.for_host()), operation)
    }

    /// A call that may change things, with the type's own time limit.
    pub(super) fn apply<T>(
        &self,
        seconds: Option<u64>,
        operation: impl FnOnce() -> Reply<T>,
    ) -> Result<T> {
        self.run(
            self.call(Phase::Apply, self.limits.for_host().for_apply(seconds)),
            operation,
        )
    }

    fn call(&self, phase: Phase, limits: limits::Limits) -> CallState {
        CallState {
            phase: Some(phase),
            limits,
            permissions: self.permissions.clone(),
            ..CallState::default()
        }
    }

    fn run<T>(&self, call: CallState, operation: impl FnOnce() -> Reply<T>) -> Result<T> {
        let _watchdog = super::watchdog::Watchdog::for_call(&call.limits);
        let ((reply, usage), mut call) = with_thread_local(&CALL, Some(call), || {
            (measure(operation), CALL.take().unwrap_or_default())
        });

        self.progress.borrow_mut().append(&mut call.progress);
        self.warnings.borrow_mut().extend(
            reply
                .diagnostics
                .iter()
                .filter(|diagnostic| !diagnostic.error)
                .cloned(),
        );

        if usage.memory.is_none() && self.limits.memory != Limits::default().memory {
            return Err(Diagnostic::error(
                "Memory is not counted",
                "Set pravo_sdk::testing::Allocator as the #[global_allocator] of the tests.",
            )
            .into());
        }
        call.spend(Limit::Memory, usage.memory.unwrap_or(0));
        call.spend(Limit::CpuTime, usage.cpu_time.as_millis());
        call.spend(Limit::WallClock, usage.elapsed.as_millis());
        if let Some(exceeded) = call.exceeded() {
            return Err(limit_error(exceeded));
        }

        if !reply.has_errors()
            && let Some(value) = reply.value
        {
            return Ok(value);
        }
        Err(Diagnostics(reply.diagnostics))
    }

    /// A value as the provider receives it.
    pub(super) fn sent(&self, value: &Value, kind: &Type) -> Result<Value> {
        msgpack::encode(value, kind)
            .and_then(|bytes| msgpack::decode_sparse(&bytes, kind, any_size()))
            .map_err(untransferable)
    }

    /// A value as pravo receives it.
    pub(super) fn received(&self, value: &Value, kind: &Type) -> Result<Value> {
        self.received_within(value, kind, self.limits.transfer)
    }

    fn received_within(&self, value: &Value, kind: &Type, max_bytes: usize) -> Result<Value> {
        let bytes = msgpack::encode(value, kind).map_err(untransferable)?;
        if bytes.len() > max_bytes {
            return Err(limit_error(
                self.limits.for_host().exceeded(Limit::Transfer),
            ));
        }
        msgpack::decode(&bytes, kind, any_size()).map_err(untransferable)
    }

    /// Checks that a result fits its type and the limit, and is wholly known.
    pub(super) fn result(&self, value: Value, kind: &Type) -> Result<Value> {
        self.received(&value, kind)
            .and_then(|_| require_known(value))
    }

    /// Like [`TestHost::result`], for the result of a data source.
    pub(super) fn data_result(&self, value: Value, kind: &Type) -> Result<Value> {
        self.received_within(&value, kind, self.limits.for_host().data_result())
            .and_then(|_| require_known(value))
    }
}

fn require_known(result: Value) -> Result<Value> {
    if !result.is_wholly_known() {
        return Err(Diagnostic::error(
            "Provider returned an unknown value",
            "Only a plan may contain unknown values.",
        )
        .into());
    }
    Ok(result)
}

fn any_size() -> codec::Limits {
    codec::Limits {
        bytes: usize::MAX,
        ..codec::Limits::default()
    }
}

fn limit_error(exceeded: Exceeded) -> Diagnostics {
    let is_time = matches!(exceeded.limit, Limit::CpuTime | Limit::WallClock);
    let help = if is_time {
        " A resource type can ask for more time with #[pravo(timeout = \"1h\")]."
    } else {
        ""
    };
    let detail =
        format!("pravo would abort this call: {exceeded} (in a test: Lab::limits_mut).{help}");
    Diagnostic::error(
        format!("The provider exceeded its {} limit", exceeded.limit.name()),
        detail,
    )
    .into()
}

fn untransferable(error: codec::CodecError) -> Diagnostics {
    Diagnostic::error(
        "The value cannot be transferred to or from the sandbox",
        error.problem,
    )
    .at(error.path)
    .into()
}

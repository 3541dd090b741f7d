//! The host of native tests, one per thread: limits of a call, a clock that skips pauses, progress
//! and interruption.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::thread::LocalKey;
use std::time::Duration;

use pravo_model::capability::{Denial, Grants, Mutation, Phase};
use pravo_model::limits::{Exceeded, Limit, Limits};

/// What a provider under test may access.
#[derive(Clone, Default)]
pub(crate) struct Permissions {
    pub(crate) grants: Grants,
    /// Whether the test supplied the manifest's needs. If not, every host and the root directory
    /// are granted.
    pub(crate) is_stated: bool,
}

impl Permissions {
    /// The grants, if they restrict hosts and directories.
    pub(crate) fn stated(&self) -> Option<&Grants> {
        self.is_stated.then_some(&self.grants)
    }
}

/// The running call of a [`super::Lab`].
#[derive(Default)]
pub(crate) struct CallState {
    pub(crate) limits: Limits,
    pub(crate) permissions: Permissions,
    /// `None` outside a [`super::Lab`], where a test may change anything.
    pub(crate) phase: Option<Phase>,
    pub(crate) progress: Vec<String>,
    /// In the units of the limits.
    pub(super) used: BTreeMap<Limit, u64>,
}

impl CallState {
    pub(crate) fn allows(&self, mutation: Mutation<'_>) -> bool {
        self.phase.is_none_or(|phase| phase.allows(mutation))
    }

    /// Counts usage towards a limit. Once it is exceeded, the call fails whatever the provider does
    /// next.
    pub(crate) fn spend(&mut self, limit: Limit, amount: impl TryInto<u64>) {
        let used = self.used.entry(limit).or_default();
        *used = used.saturating_add(amount.try_into().unwrap_or(u64::MAX));
    }

    pub(crate) fn exceeded(&self) -> Option<Exceeded> {
        self.used
            .iter()
            .find(|(limit, used)| **used > self.limits.get(**limit))
            .map(|(limit, _)| self.limits.exceeded(*limit))
    }

    /// Checks that this many bytes may be transferred at once.
    pub(crate) fn transfer(&self, bytes: usize) -> Result<(), Exceeded> {
        if bytes > self.limits.size(Limit::Transfer) {
            Err(self.limits.exceeded(Limit::Transfer))
        } else {
            Ok(())
        }
    }
}

thread_local! {
    pub(crate) static CALL: RefCell<Option<CallState>> = const { RefCell::new(None) };
    /// The total length of the pauses that this thread has skipped.
    static SKIPPED_TIME: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    /// The value of `SKIPPED_TIME` from which the run counts as interrupted.
    static INTERRUPT_AT: RefCell<Option<Duration>> = const { RefCell::new(None) };
}

/// Sets a thread-local variable for the duration of an operation.
pub(crate) fn with_thread_local<V, T>(
    key: &'static LocalKey<RefCell<V>>,
    value: V,
    operation: impl FnOnce() -> T,
) -> T {
    let before = key.replace(value);
    let result = catch_unwind(AssertUnwindSafe(operation));
    key.set(before);
    result.unwrap_or_else(|panic| resume_unwind(panic))
}

/// Accesses the running call, or a default one outside a [`super::Lab`].
pub(crate) fn with_current_call<T>(access: impl FnOnce(&mut CallState) -> T) -> T {
    CALL.with_borrow_mut(|call| access(call.as_mut().unwrap_or(&mut CallState::default())))
}

/// Runs `operation` as if the operator pressed Ctrl-C once the provider has paused for a total of
/// `after`.
pub fn with_interrupt<T>(after: Duration, operation: impl FnOnce() -> T) -> T {
    with_thread_local(
        &INTERRUPT_AT,
        Some(SKIPPED_TIME.get().saturating_add(after)),
        operation,
    )
}

/// Describes a denial to the provider's author. pravo's own message tells the user to extend
/// `$allow`, whereas the author has to extend `needs`.
pub(crate) fn explain_denial(denial: &Denial) -> String {
    match denial {
        Denial::NotGranted(host) => {
            let mut entry =
                serde_json::json!(format!("{}:{}", host.name(), host.port().unwrap_or(443)));
            if host.terms().tcp {
                entry = serde_json::json!({"host": entry, "tcp": true});
            }
            format!(
                "{host} is not allowed for this provider; add {entry} to \"net\" in the provider's \
                 needs, or use Lab::allow if its users have to allow the host themselves"
            )
        }
        Denial::Unlisted(host, rule) => format!(
            "this request is not listed for {host}; add {rule:?} to the host's \"requests\" in the \
             provider's needs"
        ),
        _ => denial.to_string(),
    }
}

pub(crate) fn stopping() -> bool {
    INTERRUPT_AT.with_borrow(|at| at.is_some_and(|at| SKIPPED_TIME.get() >= at))
        || with_current_call(|call| call.exceeded().is_some())
}

/// Counts a pause without waiting. Returns `false` if the run is interrupted or a limit is
/// exceeded.
pub(crate) fn sleep(duration: Duration) -> bool {
    SKIPPED_TIME.set(SKIPPED_TIME.get().saturating_add(duration));
    with_current_call(|call| call.spend(Limit::WallClock, duration.as_nanos().div_ceil(1_000_000)));
    !stopping()
}

pub(crate) fn log(level: impl std::fmt::Debug, message: &str) {
    with_current_call(|call| call.spend(Limit::Log, message.len() + 1));
    eprintln!("{level:?}: {message}");
}

pub(crate) fn progress(message: &str) {
    with_current_call(|call| {
        call.spend(Limit::Log, message.len() + 1);
        call.progress.push(message.to_owned());
    });
}

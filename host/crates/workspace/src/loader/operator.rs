//! Connects a state to the loader's reporter, interrupt and lock timeout.

use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use pravo_diag::{Diagnostic, Flag, Subcommand, message};
use pravo_model::state::{Intent, IntentAction, StateError, StateStore};
use pravo_state::{Notice, Operator, Warning};

use super::gitignore::{GitIgnore, RulePlacement};
use crate::Loader;
use crate::base::values::some_of;

/// The maximum number of addresses that a notice lists.
const NAMED: usize = 20;

/// Passes the notices of one state to a reporter, and waits for its lock.
pub(crate) struct StateOperator {
    loader: Loader,
    rules: Mutex<RulePlacement>,
    waits_since: Mutex<Option<Instant>>,
}

impl StateOperator {
    pub(crate) fn new(loader: Loader) -> Self {
        Self {
            loader,
            rules: Mutex::default(),
            waits_since: Mutex::default(),
        }
    }

    /// Restarts the timeout, so that the next attempt to lock the state can wait for its full
    /// duration.
    pub(crate) fn restart_lock_timeout(&self) {
        *self.waits_since() = None;
    }

    /// Whether the last attempt to lock the state has had to wait.
    pub(crate) fn has_waited(&self) -> bool {
        self.waits_since().is_some()
    }

    /// Where the rule that keeps the state out of Git is written.
    pub(crate) fn rules(&self) -> MutexGuard<'_, RulePlacement> {
        self.rules.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn waits_since(&self) -> MutexGuard<'_, Option<Instant>> {
        self.waits_since
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

impl Operator for StateOperator {
    fn notice(&self, notice: Notice) {
        self.loader.warn(&[notice_warning(notice)]);
    }

    fn warn(&self, warning: Warning) {
        self.loader
            .warn(&[Diagnostic::warning(warning.code, warning.message).with_help(warning.help)]);
    }

    fn note(&self, text: &str) {
        self.loader.services.reporter.note(text);
    }

    fn is_interrupted(&self) -> bool {
        self.loader.services.interrupt.level() > 0
    }

    fn before_writing(&self, path: &Path) {
        if let Some(gitignore) = GitIgnore::of(&self.loader.context, &self.loader.services) {
            gitignore.add_state(path, *self.rules());
        }
    }

    fn allow_plain_text(&self, state: &dyn StateStore) -> Result<(), StateError> {
        super::encryption::allow_plain_text(&self.loader, state)
    }

    /// Sleeps before the next attempt to lock the state, and returns whether to try again. The
    /// pause grows with the time waited, from 0.1 to 2 seconds. Without a lock timeout, this does
    /// not wait.
    fn wait(&self, refusal: &StateError) -> bool {
        let Some(timeout) = self.loader.services.lock_timeout else {
            return false;
        };
        let since = *self.waits_since().get_or_insert_with(|| {
            self.note(&format!(
                "Waiting up to {}: {refusal}",
                humantime::format_duration(timeout)
            ));
            Instant::now()
        });
        let Some(left) = timeout.checked_sub(since.elapsed()) else {
            return false;
        };
        std::thread::sleep(
            (since.elapsed() / 4)
                .clamp(Duration::from_millis(100), Duration::from_secs(2))
                .min(left),
        );
        !self.is_interrupted()
    }
}

/// The warning that is shown for a notice from the state.
fn notice_warning(notice: Notice) -> Diagnostic {
    match notice {
        Notice::TookOver { from, open } => {
            let detail = if open.is_empty() {
                "That run had no change in progress.".to_owned()
            } else {
                format!(
                    "That run was still {}.",
                    some_of(open.iter().map(intent), NAMED)
                )
            };
            Diagnostic::warning(
                "state.taken_over",
                format!("took over the lapsed lock of {from}"),
            )
            .with_detail(detail)
        }

        Notice::NotRecorded { addresses, kept } => {
            let warning = Diagnostic::warning(
                "state.unrecorded",
                format!(
                    "the result for {} could not be recorded",
                    some_of(addresses, NAMED)
                ),
            );
            warning.with_help(match kept {
                Ok(file) => {
                    message!(
                        "It is saved in {}. To record it, apply again or run {} in this directory, \
                         with the same variables and workspace.",
                        file.display(),
                        Subcommand::StateRecover
                            .with_flag(Flag::Wait)
                            .with_word("5m")
                    )
                }
                Err(error) => message!(
                    "It could not be saved locally either ({error}). The next run will look for \
                     the object."
                ),
            })
        }

        Notice::Recovered(addresses) => Diagnostic::warning(
            "state.recovered",
            format!(
                "recorded the result that an earlier run kept for {}",
                some_of(addresses, NAMED)
            ),
        ),

        Notice::Overtaken(addresses) => {
            let summary = format!(
                "the result kept for {} is not recorded: another run has worked on it since",
                some_of(addresses, NAMED)
            );
            Diagnostic::warning("state.overtaken", summary).with_help(message!(
                "The object may exist without a record. {} shows it; --discard forgets it.",
                Subcommand::StateRecover
            ))
        }
    }
}

/// Describes a change in progress, such as `creating web.server`.
fn intent(intent: &Intent) -> String {
    let doing = match intent.action {
        IntentAction::Create => "creating",
        IntentAction::Update => "updating",
        IntentAction::Delete | IntentAction::DeleteDeposed => "destroying",
    };
    format!("{doing} {}", intent.address)
}

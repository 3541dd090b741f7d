//! Turns signals into the interrupts of a run.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use pravo_workspace::Interrupt;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep_until};

use crate::exit;
use crate::terminal::Terminal;

/// Signals that follow each other this closely count as one. `timeout` signals both its child and
/// its process group, and a wrapper such as `npm run` forwards a Ctrl-C that pravo has also
/// received.
const SAME_INTERRUPT: Duration = Duration::from_millis(50);

/// How long the running operations get after a TERM, before they are cancelled.
///
/// Whoever sends a TERM sends no second one, but a KILL, typically 10 or 30 seconds later. Quick
/// creates finish within this time, and there is enough left to record the IDs of slow ones and to
/// release the lock.
const TERMINATION_GRACE: Duration = Duration::from_secs(5);

/// When Terragrunt's copy of a Ctrl-C arrives. Terragrunt cannot tell whether the terminal has
/// signalled its child too, so it passes the signal on after 15 seconds.
const TERRAGRUNTS_REPETITION: Range<Duration> =
    Duration::from_millis(14_500)..Duration::from_millis(16_500);

/// Handles interrupts. After the first signal nothing new is started, the second cancels what is
/// running, and the third exits the process. A TERM also cancels after [`TERMINATION_GRACE`].
/// Commands that do not stop gracefully exit on the first signal.
pub(crate) async fn handle(terminal: Arc<Terminal>, interrupt: Interrupt, stops_gracefully: bool) {
    let (Ok(mut interrupts), Ok(mut terminations)) = (
        signal(SignalKind::interrupt()),
        signal(SignalKind::terminate()),
    ) else {
        return;
    };
    // If pravo was started with `nohup`, a hangup must not stop the run.
    let mut hangups = if ignores_hangups() {
        None
    } else {
        signal(SignalKind::hangup()).ok()
    };

    // The deadline is not counted as a signal, so that a late second one does not end the process
    // while it records the cancelled operations.
    let mut received = 0;
    let mut previous: Option<Instant> = None;
    let mut deadline: Option<Instant> = None;
    let mut may_be_repeated = terminal.wording.is_terraform_mode();
    loop {
        let is_cancelled = interrupt.level() >= 2;
        tokio::select! {
            _ = interrupts.recv() => {}
            _ = terminations.recv() => {
                may_be_repeated = false;
                deadline.get_or_insert(Instant::now() + TERMINATION_GRACE);
            }
            Some(_) = async { hangups.as_mut()?.recv().await } => {}
            Some(()) = wait_for(deadline), if !is_cancelled => {
                interrupt.raise();
                continue;
            }
        }
        if previous.is_some_and(|previous| previous.elapsed() < SAME_INTERRUPT) {
            continue;
        }
        if may_be_repeated && received == 1 && previous.is_some_and(is_time_for_repetition) {
            may_be_repeated = false;
            terminal.note(
                "Ignoring this interrupt, because Terragrunt repeats the first one after 15 \
                 seconds. Interrupt again to cancel the operations in progress.",
            );
            continue;
        }
        previous = Some(Instant::now());
        received += 1;

        if received > 2 || !stops_gracefully {
            terminal.show_input();
            terminal.live("");
            terminal.report(&terminal.refusals.take(), &Default::default());
            std::process::exit(exit::INTERRUPTED);
        }
        interrupt.raise();
    }
}

fn is_time_for_repetition(first_interrupt: Instant) -> bool {
    TERRAGRUNTS_REPETITION.contains(&first_interrupt.elapsed())
}

/// Sleeps until the `deadline`. Returns `None` at once if there is none.
async fn wait_for(deadline: Option<Instant>) -> Option<()> {
    sleep_until(deadline?).await;
    Some(())
}

/// Whether the process was started with `SIGHUP` ignored.
#[expect(
    unsafe_code,
    reason = "there is no safe way to ask for a signal's action"
)]
fn ignores_hangups() -> bool {
    // SAFETY: all zeros are a valid `sigaction`. Without a new action, the call only writes the
    // current one to it.
    unsafe {
        let mut current: libc::sigaction = std::mem::zeroed();
        libc::sigaction(libc::SIGHUP, std::ptr::null(), &raw mut current) == 0
            && current.sa_sigaction == libc::SIG_IGN
    }
}

//! Gives roots their turns, on a limited number of threads.
//!
//! Each turn has a thread to itself, because evaluating a root and waiting for a lock both block.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;

use tokio::runtime::Handle;

use super::{Repository, RepositoryRoot};
use crate::Error;
use crate::base::blocking::{STACK, blocking, no_thread};

/// Which roots have to pass before another starts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RunOrder {
    PublishersFirst,
    DependentsFirst,
    Any,
}

/// How a root's turn has ended.
pub(super) enum TurnOutcome<T> {
    /// The roots that wait for this one may start.
    Passed(T),
    /// The roots that wait for this one never start.
    Stopped(T),
    /// The root has turned out to have another publisher, and needs a turn after that one.
    Again,
}

struct Progress<T> {
    waiting: BTreeSet<usize>,
    running: usize,
    passed: BTreeSet<usize>,
    results: BTreeMap<usize, T>,
}

impl Repository {
    /// The roots that have to pass before `root` starts.
    pub(super) fn prerequisites(&self, root: usize, order: RunOrder) -> BTreeSet<usize> {
        match order {
            RunOrder::PublishersFirst => self.links.predecessors_of(root),
            RunOrder::DependentsFirst => self.links.dependents_of(root),
            RunOrder::Any => BTreeSet::new(),
        }
    }

    /// Gives each root a turn once its prerequisites have passed. Returns the result of each root,
    /// or `None` if a prerequisite or an interrupt has kept it from starting.
    pub(super) fn run_in_order<T: Send>(
        &self,
        order: RunOrder,
        turn: impl Fn(usize, &RepositoryRoot) -> TurnOutcome<T> + Sync,
    ) -> Result<Vec<Option<T>>, Error> {
        let all = 0..self.roots.len();
        let progress = Mutex::new(Progress {
            waiting: all.clone().collect(),
            running: 0,
            passed: BTreeSet::new(),
            results: BTreeMap::new(),
        });
        let turn_has_ended = Condvar::new();

        on_threads(self.parallelism.min(self.roots.len()), || {
            while let Some((index, root)) = self.next(order, &progress, &turn_has_ended) {
                // The other threads must not wait for ever if this one panics.
                let ended = catch_unwind(AssertUnwindSafe(|| turn(index, root)));
                let mut progress = locked(&progress);
                progress.running -= 1;
                turn_has_ended.notify_all();
                match ended {
                    Ok(TurnOutcome::Passed(result)) => {
                        progress.passed.insert(index);
                        progress.results.insert(index, result);
                    }
                    Ok(TurnOutcome::Stopped(result)) => {
                        progress.results.insert(index, result);
                    }
                    Ok(TurnOutcome::Again) => {
                        progress.waiting.insert(index);
                    }
                    Err(panic) => resume_unwind(panic),
                }
            }
        })?;

        let mut progress = locked(&progress);
        Ok(all.map(|index| progress.results.remove(&index)).collect())
    }

    /// Waits until a root can start, and claims it. `None` if no further root ever will.
    fn next<T>(
        &self,
        order: RunOrder,
        progress: &Mutex<Progress<T>>,
        turn_has_ended: &Condvar,
    ) -> Option<(usize, &RepositoryRoot)> {
        let mut progress = locked(progress);
        while self.interrupt.level() == 0 {
            let is_ready = |index: &usize| {
                self.prerequisites(*index, order)
                    .is_subset(&progress.passed)
            };
            if let Some(index) = progress.waiting.iter().copied().find(is_ready) {
                let root = self.roots.get(index)?;
                progress.waiting.remove(&index);
                progress.running += 1;
                return Some((index, root));
            }
            if progress.running == 0 {
                break;
            }
            progress = turn_has_ended
                .wait(progress)
                .unwrap_or_else(PoisonError::into_inner);
        }
        None
    }
}

/// Maps `items` on up to `parallelism` threads, and keeps their order.
pub(super) fn in_parallel<I: Sync, T: Send>(
    items: &[I],
    parallelism: usize,
    map: impl Fn(&I) -> T + Sync,
) -> Result<Vec<T>, Error> {
    let next = AtomicUsize::new(0);
    let results = Mutex::new(BTreeMap::new());
    on_threads(parallelism.min(items.len()), || {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(index) else { break };
            let result = map(item);
            locked(&results).insert(index, result);
        }
    })?;
    let results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
    Ok(results.into_values().collect())
}

/// Runs a future to its end during a turn.
pub(super) fn wait_for<F: Future>(future: F) -> F::Output {
    // The futures of a plan and an apply are large.
    Handle::current().block_on(Box::pin(future))
}

/// Runs `work` on each of `count` threads that can use the caller's runtime, and waits for them.
fn on_threads(count: usize, work: impl Fn() + Sync) -> Result<(), Error> {
    let runtime = Handle::try_current()
        .map_err(|error| Error::message("runtime", format!("cannot start a thread: {error}")))?;
    let in_runtime = || {
        let _entered = runtime.enter();
        work();
    };

    blocking(|| {
        thread::scope(|scope| {
            for started in 0..count.max(1) {
                let thread = thread::Builder::new().stack_size(STACK);
                match thread.spawn_scoped(scope, in_runtime) {
                    Ok(_) => {}
                    Err(error) if started == 0 => return Err(no_thread(&error)),
                    // The threads that have started do all of the work.
                    Err(_) => break,
                }
            }
            Ok(())
        })
    })
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

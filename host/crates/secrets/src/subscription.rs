//! Passes secrets to the outputs that belong to no single resource.
//!
//! A provider's process serves many calls at once, so a log entry or a request may quote any secret
//! of the run. Like the log itself, subscriptions are therefore global to the process. Without one,
//! nothing is kept.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use crate::Secrets;

static INBOXES: Mutex<Vec<Weak<Mutex<Inbox>>>> = Mutex::new(Vec::new());

#[derive(Default)]
struct Inbox {
    seen: HashSet<Arc<str>>,
    unread: Secrets,
}

/// Receives everything that is added to any [`Secrets`], until it is dropped.
pub struct Subscription(Arc<Mutex<Inbox>>);

impl Subscription {
    pub fn start() -> Self {
        let inbox = Arc::default();
        let mut inboxes = lock(&INBOXES);
        inboxes.retain(|inbox| inbox.strong_count() > 0);
        inboxes.push(Arc::downgrade(&inbox));
        Self(inbox)
    }

    /// The secrets that no earlier call has returned.
    pub fn take(&self) -> Secrets {
        std::mem::take(&mut lock(&self.0).unread)
    }
}

pub(crate) fn publish(secret: &Arc<str>) {
    for inbox in lock(&INBOXES).iter().filter_map(Weak::upgrade) {
        let mut inbox = lock(&inbox);
        if inbox.seen.insert(Arc::clone(secret)) {
            inbox.unread.0.push(Arc::clone(secret));
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

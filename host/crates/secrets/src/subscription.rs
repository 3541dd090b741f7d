//! Passes secrets to the outputs that belong to no single resource.
//!
//! A provider's process serves many calls at once, so a log entry or a request may quote any secret
//! of the run. Like the log itself, subscriptions are therefore global to the process. Without one,
//! nothing is kept.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use pravo_model::Value;
use pravo_model::schema::Block;

use crate::Secrets;
use crate::masker::named_values;
use crate::schema_paths::sensitive_values;

static INBOXES: Mutex<Vec<Weak<Mutex<Inbox>>>> = Mutex::new(Vec::new());

#[derive(Default)]
struct Inbox {
    seen: HashSet<Arc<str>>,
    seen_keys: HashSet<Arc<str>>,
    unread: Secrets,
    /// The secrets that have come through [`publish_declared`].
    seen_declared: HashSet<Arc<str>>,
    unread_declared: Secrets,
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

    /// Like [`Self::take`], for the secrets that have come through [`publish_declared`]. `take`
    /// returns them too.
    pub fn take_declared(&self) -> Secrets {
        std::mem::take(&mut lock(&self.0).unread_declared)
    }
}

/// Passes on the values of the attributes that `block` declares sensitive or write-only, at any
/// depth of `object`.
pub fn publish_declared(block: &Block, object: &Value) {
    let inboxes: Vec<_> = lock(&INBOXES).iter().filter_map(Weak::upgrade).collect();
    if inboxes.is_empty() {
        return;
    }

    let mut secrets = Secrets::default();
    for value in sensitive_values(block.into(), object) {
        secrets.add(value);
    }
    secrets.strings.retain(|secret| !is_timestamp(secret));
    for inbox in inboxes {
        let mut inbox = lock(&inbox);
        for secret in &secrets.strings {
            if inbox.seen_declared.insert(Arc::clone(secret)) {
                inbox.unread_declared.strings.push(Arc::clone(secret));
            }
        }
    }
}

/// Passes on the secrets in a file that a provider reads by itself, such as a kubeconfig.
pub fn publish_credentials(file: &str) {
    named_values(file).for_each(|secret| publish(&secret.into()));
}

/// Whether a text looks like an RFC 3339 time. All attributes of an ephemeral count as secret, but
/// masking a time would also hide the time of each log entry.
fn is_timestamp(text: &str) -> bool {
    text.as_bytes().get(10) == Some(&b'T')
        && text.contains(':')
        && text
            .bytes()
            .all(|byte| byte.is_ascii_digit() || b"-T:.Z+".contains(&byte))
}

/// Passes a secret to every subscription that has not seen it yet.
pub(crate) fn publish(secret: &Arc<str>) {
    if is_timestamp(secret) {
        return;
    }
    for inbox in lock(&INBOXES).iter().filter_map(Weak::upgrade) {
        let mut inbox = lock(&inbox);
        if inbox.seen.insert(Arc::clone(secret)) {
            inbox.unread.strings.push(Arc::clone(secret));
        }
    }
}

/// Like [`publish`], for a key of a sensitive map.
pub(crate) fn publish_key(key: &Arc<str>) {
    for inbox in lock(&INBOXES).iter().filter_map(Weak::upgrade) {
        let mut inbox = lock(&inbox);
        if inbox.seen_keys.insert(Arc::clone(key)) {
            inbox.unread.keys.push(Arc::clone(key));
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

//! Finds out how many concurrent requests each service of a Terraform provider can take.
//!
//! A service starts with ten requests in flight. Its responses are judged in rounds, each of which
//! has as many responses as the limit allows requests:
//!
//! | The service | The limit |
//! |---|---|
//! | answers as promptly as it does with ten | grows by half, as far as the limit is being used |
//! | takes twice as long | falls by a quarter, to no less than ten |
//! | fails | halves at once, to no less than ten |
//! | throttles | halves at once, even to one. It then grows slowly, and never beyond ten again |
//!
//! Other programs share a service's rate limit, which is why one throttled request ends all probing.
//! A service that may lock a client out for that one request is never probed, and only backs off.
//!
//! The engine cannot tell which service a call will use. So it starts as many calls as the best of a
//! provider's services can take, and requests to the others wait here. While any request waits, the
//! engine follows the limit of that service instead.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pravo_model::capability::Host;
use pravo_model::provider::CallKind;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::lock;

/// Terraform's fixed limit, which every service is used to.
const INITIAL_LIMIT: usize = 10;

/// The most requests that one service gets at once.
pub const MAX_ADAPTIVE_LIMIT: usize = 64;

/// A smaller increase in latency says nothing about the service.
const LATENCY_NOISE: Duration = Duration::from_millis(10);

/// How long a service that has throttled must go without doing so to get one more request at once.
const RECOVERY_STEP: Duration = Duration::from_secs(2);

/// For how long after its last request a service limits the calls of a provider.
const BUSY_FOR: Duration = Duration::from_secs(1);

/// The longest wait for a service's limit. Providers have timeouts, which are rarely shorter.
const MAX_WAIT: Duration = Duration::from_secs(10);

/// A provider chooses the names of services, so their number is bounded. Further services get no
/// limit of their own, and end the adaptation.
const MAX_SERVICES: usize = 1_024;

/// The requests that share a limit.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct ServiceKey {
    pub(super) host: Host,
    /// The name of AWS's service if the request is signed. One endpoint can serve several.
    pub(super) aws_service: Option<String>,
    /// A service that answers many reads has not shown that it can take as many changes.
    pub(super) kind: CallKind,
}

/// What a response says about the load on its service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Feedback {
    Answered,
    Failed,
    Throttled,
}

/// The limits of all services of a run, which its providers share.
#[derive(Default)]
pub(super) struct ServiceLimits {
    is_enabled: AtomicBool,
    services: Mutex<HashMap<ServiceKey, Arc<ServiceLimit>>>,
}

impl ServiceLimits {
    pub(super) fn set_enabled(&self, is_enabled: bool) {
        self.is_enabled.store(is_enabled, Ordering::Relaxed);
    }

    fn get(&self, key: &ServiceKey) -> Option<Arc<ServiceLimit>> {
        let mut services = lock(&self.services);
        let has_room = services.len() < MAX_SERVICES || services.contains_key(key);
        (has_room && self.is_enabled.load(Ordering::Relaxed))
            .then(|| Arc::clone(services.entry(key.clone()).or_default()))
    }
}

/// The services that one provider process has used.
#[derive(Default)]
pub(super) struct UsedServices {
    services: Mutex<HashMap<ServiceKey, Arc<ServiceLimit>>>,
    has_unseen_traffic: AtomicBool,
    /// Whether these services may block a client that has exceeded their rate limit.
    pub(super) may_lock_out: bool,
}

impl UsedServices {
    /// The limit for a request that is about to be sent. `None` if limits do not adapt.
    pub(super) fn limit_for(
        &self,
        key: ServiceKey,
        all: &ServiceLimits,
    ) -> Option<Arc<ServiceLimit>> {
        let Some(limit) = all.get(&key) else {
            self.note_unseen_traffic();
            return None;
        };
        if self.may_lock_out {
            lock(&limit.controller).ceiling = INITIAL_LIMIT;
        }
        lock(&self.services).insert(key, Arc::clone(&limit));
        Some(limit)
    }

    /// Notes that the process gets responses which nobody judges, for example through a tunnel.
    pub(super) fn note_unseen_traffic(&self) {
        self.has_unseen_traffic.store(true, Ordering::Relaxed);
    }

    /// How many calls of this kind the process may have in progress. `None` if nothing is known.
    pub(super) fn concurrency(&self, kind: CallKind) -> Option<usize> {
        if self.has_unseen_traffic.load(Ordering::Relaxed) {
            return None;
        }

        let mut highest = None;
        let mut lowest_strained = None;
        for (key, service) in lock(&self.services).iter() {
            let controller = lock(&service.controller);
            // The reads after an apply's last change can build on what the changes have shown.
            let is_relevant = kind == CallKind::Read || key.kind == kind;
            if !is_relevant || !controller.is_busy() {
                continue;
            }
            let limit = controller.limit;
            highest = highest.max(Some(limit));
            if controller.waiting > 0 || controller.has_throttled {
                lowest_strained = Some(limit.min(lowest_strained.unwrap_or(limit)));
            }
        }
        lowest_strained.or(highest)
    }
}

/// The limit of one service.
#[derive(Default)]
pub(super) struct ServiceLimit {
    controller: Mutex<Controller>,
    has_room: Notify,
}

impl ServiceLimit {
    /// Waits until the service can take another request, or until [`MAX_WAIT`] has passed.
    pub(super) async fn admit(self: Arc<Self>) -> Admission {
        let deadline = Instant::now() + MAX_WAIT;
        let mut is_overdue = false;
        loop {
            let has_room = self.has_room.notified();
            let waiter = {
                let mut controller = lock(&self.controller);
                if is_overdue || controller.in_flight < controller.limit {
                    controller.count_request();
                    break;
                }
                controller.waiting += 1;
                Waiter(&self)
            };
            is_overdue = tokio::time::timeout_at(deadline, has_room).await.is_err();
            drop(waiter);
        }
        Admission(self)
    }

    /// Whether the service has had more requests at once than a fixed limit would have sent.
    pub(super) fn has_been_pushed(&self) -> bool {
        lock(&self.controller).has_been_pushed
    }

    /// Takes in the response to a request that was `sent` at that time.
    pub(super) fn report(&self, feedback: Feedback, sent: Instant) {
        lock(&self.controller).report(feedback, sent, Instant::now());
        self.has_room.notify_waiters();
    }
}

/// A request counts as waiting until this is dropped.
struct Waiter<'a>(&'a ServiceLimit);

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        lock(&self.0.controller).waiting -= 1;
    }
}

/// A request counts as in flight until this is dropped.
pub(super) struct Admission(Arc<ServiceLimit>);

impl Drop for Admission {
    fn drop(&mut self) {
        let mut controller = lock(&self.0.controller);
        controller.in_flight -= 1;
        controller.last_used = Instant::now();
        self.0.has_room.notify_waiters();
    }
}

struct Controller {
    limit: usize,
    /// The limit does not grow beyond this.
    ceiling: usize,
    in_flight: usize,
    waiting: usize,
    last_used: Instant,
    /// When the limit last changed.
    changed: Instant,
    /// When the limit was last halved. Requests from before then say nothing about the new limit.
    halved: Option<Instant>,
    has_throttled: bool,
    has_been_pushed: bool,
    /// The mean latency of the last round at the initial limit.
    usual_latency: Duration,
    round: Round,
}

#[derive(Default)]
struct Round {
    responses: u32,
    total_latency: Duration,
    most_in_flight: usize,
}

impl Default for Controller {
    fn default() -> Self {
        Self {
            limit: INITIAL_LIMIT,
            ceiling: MAX_ADAPTIVE_LIMIT,
            in_flight: 0,
            waiting: 0,
            last_used: Instant::now(),
            changed: Instant::now(),
            halved: None,
            has_throttled: false,
            has_been_pushed: false,
            usual_latency: Duration::ZERO,
            round: Round::default(),
        }
    }
}

impl Controller {
    fn is_busy(&self) -> bool {
        self.in_flight > 0 || self.last_used.elapsed() < BUSY_FOR
    }

    fn count_request(&mut self) {
        self.in_flight += 1;
        self.round.most_in_flight = self.round.most_in_flight.max(self.in_flight);
        self.has_been_pushed |= self.limit > INITIAL_LIMIT;
    }

    fn report(&mut self, feedback: Feedback, sent: Instant, now: Instant) {
        self.has_throttled |= feedback == Feedback::Throttled;
        if self.has_throttled {
            self.limit = self.limit.min(INITIAL_LIMIT);
        }
        if self.halved.is_some_and(|halved| sent < halved) {
            return;
        }

        let halved = match feedback {
            Feedback::Answered => return self.add_to_round(now - sent, now),
            Feedback::Failed => self.reduced_to(self.limit / 2),
            Feedback::Throttled => (self.limit / 2).max(1),
        };
        self.halved = Some(now);
        self.begin_round(halved, now);
    }

    fn add_to_round(&mut self, latency: Duration, now: Instant) {
        self.round.responses += 1;
        self.round.total_latency += latency;
        if (self.round.responses as usize) < self.limit {
            return;
        }

        let mean = self.round.total_latency / self.round.responses;
        if self.limit <= INITIAL_LIMIT {
            self.usual_latency = mean;
        }
        let next = if self.has_throttled {
            let has_recovered = now - self.changed >= RECOVERY_STEP;
            (self.limit + usize::from(has_recovered)).min(INITIAL_LIMIT)
        } else if mean > 2 * self.usual_latency + LATENCY_NOISE {
            self.reduced_to(self.limit * 3 / 4)
        } else {
            // A round with few requests at once is no evidence for a much higher limit.
            let supported = INITIAL_LIMIT + 2 * self.round.most_in_flight.saturating_sub(1);
            let grown = (self.limit * 3 / 2).min(self.ceiling);
            grown.min(supported).max(self.limit)
        };
        self.begin_round(next, now);
    }

    /// A lower limit for a service that has not asked for fewer requests than usual.
    fn reduced_to(&self, wanted: usize) -> usize {
        wanted.max(INITIAL_LIMIT).min(self.limit)
    }

    fn begin_round(&mut self, limit: usize, now: Instant) {
        if limit != self.limit || self.halved == Some(now) {
            self.changed = now;
        }
        self.limit = limit;
        self.round = Round {
            most_in_flight: self.in_flight,
            ..Round::default()
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROMPT: Duration = Duration::from_millis(60);

    /// Sends as many requests as the limit allows, up to `most`, and gives each the same response.
    /// Returns the new limit.
    async fn round(
        service: &Arc<ServiceLimit>,
        most: usize,
        latency: Duration,
        feedback: Feedback,
    ) -> usize {
        let mut admissions = Vec::new();
        let count = lock(&service.controller).limit.min(most);
        for _ in 0..count {
            admissions.push(Arc::clone(service).admit().await);
        }
        let sent = Instant::now();
        tokio::time::advance(latency).await;
        for admission in admissions {
            drop(admission);
            service.report(feedback, sent);
        }
        lock(&service.controller).limit
    }

    async fn limits(service: &Arc<ServiceLimit>, rounds: &[(Duration, Feedback)]) -> Vec<usize> {
        let mut limits = Vec::new();
        for (latency, feedback) in rounds {
            limits.push(round(service, usize::MAX, *latency, *feedback).await);
        }
        limits
    }

    async fn at_the_maximum() -> Arc<ServiceLimit> {
        let service = Arc::default();
        let found = limits(&service, &[(PROMPT, Feedback::Answered); 6]).await;
        assert_eq!(found, [15, 22, 33, 49, 64, 64]);
        service
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_or_failing_service_goes_back_to_ten() {
        let slow = [(3 * PROMPT, Feedback::Answered); 7];
        let found = limits(&at_the_maximum().await, &slow).await;
        assert_eq!(found, [48, 36, 27, 20, 15, 11, 10]);

        let failing = [(PROMPT, Feedback::Failed); 4];
        let found = limits(&at_the_maximum().await, &failing).await;
        assert_eq!(found, [32, 16, 10, 10]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_service_that_has_throttled_recovers_slowly_and_only_to_ten() {
        let service = at_the_maximum().await;
        let found = limits(&service, &[(PROMPT, Feedback::Throttled); 4]).await;
        assert_eq!(found, [5, 2, 1, 1]);

        let found = limits(&service, &[(PROMPT, Feedback::Answered); 1_000]).await;
        assert_eq!([found[30], found[40], found[999]], [1, 2, 10]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_limit_grows_only_as_far_as_it_is_used() {
        for (at_once, expected) in [(1, 10), (3, 14), (12, 32)] {
            let service = Arc::default();
            for _ in 0..50 {
                round(&service, at_once, PROMPT, Feedback::Answered).await;
            }
            assert_eq!(lock(&service.controller).limit, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_beyond_the_limit_waits() {
        let service: Arc<ServiceLimit> = Arc::default();
        let mut admissions = Vec::new();
        for _ in 0..INITIAL_LIMIT {
            admissions.push(Arc::clone(&service).admit().await);
        }
        let mut next = Box::pin(Arc::clone(&service).admit());
        assert!(tokio::time::timeout(PROMPT, &mut next).await.is_err());
        admissions.pop();
        admissions.push(tokio::time::timeout(PROMPT, next).await.unwrap());

        let begun = Instant::now();
        Arc::clone(&service).admit().await;
        assert_eq!(begun.elapsed(), MAX_WAIT);
        assert_eq!(lock(&service.controller).waiting, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_provider_follows_its_best_service_unless_another_is_strained() {
        let all = ServiceLimits::default();
        all.set_enabled(true);
        let used = UsedServices::default();
        let [fast, other] = ["ssm", "iam"].map(|name| {
            let key = ServiceKey {
                host: "aws.example".parse().unwrap(),
                aws_service: Some(name.to_owned()),
                kind: CallKind::Read,
            };
            used.limit_for(key, &all).unwrap()
        });
        round(&fast, 10, PROMPT, Feedback::Answered).await;
        round(&other, 1, PROMPT, Feedback::Answered).await;
        assert_eq!(used.concurrency(CallKind::Read), Some(15));
        assert_eq!(used.concurrency(CallKind::Change), None);

        round(&other, 10, PROMPT, Feedback::Throttled).await;
        assert_eq!(used.concurrency(CallKind::Read), Some(5));

        tokio::time::advance(BUSY_FOR).await;
        round(&fast, 1, PROMPT, Feedback::Answered).await;
        assert_eq!(used.concurrency(CallKind::Read), Some(15));
        used.note_unseen_traffic();
        assert_eq!(used.concurrency(CallKind::Read), None);
    }
}

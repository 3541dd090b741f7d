//! The lock of a remote state: an object that its holder rewrites several times per term.
//!
//! Clocks are never compared with each other. The holder measures a term on its monotonic clock,
//! starting just before it sent a renewal. Others measure it from when the renewal arrived, on the
//! store's clock, or on their own clock while they wait.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use pravo_model::state::{StateError, StateErrorKind};
use serde::{Deserialize, Serialize};

use crate::crypto::random_id;
use crate::encode::json_bytes;
use crate::error::{state_error, system};
use crate::holder::Holder;
use crate::remote::{Client, Object, Put, Version};
use crate::system::{locked, uptime};

const LEASE: &str = "lease";
const RENEWALS_PER_TERM: u32 = 4;

#[derive(Serialize, Deserialize)]
struct Stored {
    /// `None` after a release. The object is not deleted, because not every store supports
    /// conditional deletes.
    holder: Option<Holder>,
    term_seconds: f64,
    /// Makes every write unique, because S3's ETags are hashes of the contents.
    nonce: String,
}

/// The status of a lock that has been taken.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct LockStatus {
    /// The run that took the lock.
    pub holder: Holder,
    /// Whether the lease has expired, in which case the next run takes over.
    pub lapsed: bool,
}

/// Access to the lease of one state, regardless of who holds it.
pub(crate) struct Leases {
    client: Client,
    term: Duration,
    /// The last version that was seen, and when it was first seen.
    watched: Mutex<Option<(Version, Instant)>>,
}

impl Leases {
    pub(super) fn new(client: Client, term: Duration) -> Self {
        Self {
            client,
            term,
            watched: Mutex::default(),
        }
    }

    pub(crate) fn status(&self) -> Result<Option<LockStatus>, StateError> {
        self.status_of(self.client.get(LEASE)?.as_ref())
    }

    fn status_of(&self, object: Option<&Object>) -> Result<Option<LockStatus>, StateError> {
        let Some(object) = object else {
            return Ok(None);
        };
        let stored: Stored = serde_json::from_slice(&object.bytes).map_err(|_| {
            let help = "Check $settings.state. If it is correct, move the object named lease \
                        away. pravo only overwrites objects that it wrote.";
            state_error(
                StateErrorKind::Damaged,
                format!(
                    "the lease of the state {} was not written by pravo",
                    self.client.state
                ),
                help,
            )
        })?;
        let mut watched = locked(&self.watched);
        watched.take_if(|(version, _)| *version != object.version);
        let unchanged = watched
            .get_or_insert_with(|| (object.version.clone(), Instant::now()))
            .1
            .elapsed();
        Ok(stored.holder.map(|holder| LockStatus {
            holder,
            lapsed: object.age.max(unchanged).as_secs_f64() > stored.term_seconds,
        }))
    }

    fn bytes(&self, holder: Option<&Holder>) -> Result<Vec<u8>, StateError> {
        Ok(json_bytes(&Stored {
            holder: holder.cloned(),
            term_seconds: self.term.as_secs_f64(),
            nonce: random_id()?,
        }))
    }

    /// Takes the lease. Also returns the previous holder if its lease had expired.
    pub(super) fn take(
        self: &Arc<Self>,
        holder: &Holder,
    ) -> Result<(Lease, Option<Holder>), StateError> {
        let found = self.client.get(LEASE)?;
        let before = self.status_of(found.as_ref())?;
        if before.as_ref().is_some_and(|status| !status.lapsed) {
            return Err(self.refusal(before));
        }
        let (sent, bytes) = (uptime(), self.bytes(Some(holder))?);
        let version =
            match self
                .client
                .put(LEASE, bytes.clone(), found.map(|found| found.version))?
            {
                Put::Written(version) => version,
                Put::Conflict(winner) => return Err(self.refusal(self.status_of(winner.as_ref())?)),
            };
        let validity = Validity {
            state: self.client.state.clone(),
            until: Arc::new(Mutex::new(Some(sent + self.term))),
        };
        let lease = Renewer {
            leases: self.clone(),
            holder: holder.clone(),
            version,
            validity,
        }
        .start()?;
        self.probe(&bytes)?;
        Ok((lease, before.map(|status| status.holder)))
    }

    /// Tries two writes that the store must reject. If it accepts them, it has only overwritten
    /// this run's own lease.
    fn probe(&self, own: &[u8]) -> Result<(), StateError> {
        let wrong = Version {
            e_tag: Some(format!("\"{:032}\"", 0)),
            version: Some("1".to_owned()),
        };
        for (expected, condition) in [(None, "If-None-Match"), (Some(wrong), "If-Match")] {
            if self.client.accepts(LEASE, own.to_vec(), expected)? {
                let message = format!(
                    "the store of the state {} ignores conditions: it accepted a write that \
                     {condition} forbids",
                    self.client.state
                );
                let help = "Two runs could overwrite each other's changes there. Use a store with \
                            conditional writes, and no proxy that drops these headers.";
                return Err(state_error(StateErrorKind::System, message, help));
            }
        }
        Ok(())
    }

    fn refusal(&self, status: Option<LockStatus>) -> StateError {
        let by = status.map_or_else(
            || "another run of pravo".to_owned(),
            |status| status.holder.to_string(),
        );
        let help = "Use --wait 5m to wait for it. If that run is gone, its lease will expire, or \
                    you can end it now with pravo state lock --break.";
        state_error(
            StateErrorKind::Locked,
            format!("the state {} is locked by {by}", self.client.state),
            help,
        )
    }

    /// Revokes the lease of the current holder.
    pub(crate) fn revoke(&self) -> Result<Option<Holder>, StateError> {
        let Some(found) = self.client.get(LEASE)? else {
            return Ok(None);
        };
        let holder = self.status_of(Some(&found))?.map(|status| status.holder);
        match self.rewrite(
            holder.as_ref().map_or("", |holder| &holder.origin.run),
            found.version,
            None,
        )? {
            Some(_) => Ok(holder),
            None => self
                .status()?
                .map_or(Ok(None), |next| Err(self.refusal(Some(next)))),
        }
    }

    /// Rewrites a run's lease. Returns `None` if that run no longer holds it.
    fn rewrite(
        &self,
        run: &str,
        mut version: Version,
        holder: Option<&Holder>,
    ) -> Result<Option<Version>, StateError> {
        for _ in 0..RENEWALS_PER_TERM {
            match self.client.put(LEASE, self.bytes(holder)?, Some(version))? {
                Put::Written(version) => return Ok(Some(version)),
                // A renewal got there first, or one that had timed out arrived after all.
                Put::Conflict(Some(found))
                    if self
                        .status_of(Some(&found))?
                        .is_some_and(|status| status.holder.origin.run == run) =>
                {
                    version = found.version
                }
                Put::Conflict(_) => break,
            }
        }
        Ok(None)
    }
}

/// The deadline until which the holder may call providers.
#[derive(Clone)]
pub(crate) struct Validity {
    state: Arc<str>,
    /// `None` once the lease has been lost, or a call has been refused.
    until: Arc<Mutex<Option<Duration>>>,
}

impl Validity {
    pub(crate) fn check(&self) -> Result<(), StateError> {
        let mut until = locked(&self.until);
        until.take_if(|until| uptime() >= *until);
        until.map(drop).ok_or_else(|| {
            let message = format!(
                "the lease on the state {} has expired or was broken, so no more providers are \
                 called",
                self.state
            );
            state_error(
                StateErrorKind::Locked,
                message,
                "Run the command again. $settings.state.lease sets how long the store may be \
                 unreachable.",
            )
        })
    }
}

/// A lease that this run holds. It is released when it is dropped.
pub(crate) struct Lease {
    pub(super) validity: Validity,
    renewer: Option<(Sender<()>, JoinHandle<()>)>,
}

impl Drop for Lease {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.renewer.take() {
            drop(stop);
            let _ = thread.join();
        }
    }
}

/// The thread that renews a lease.
struct Renewer {
    leases: Arc<Leases>,
    holder: Holder,
    version: Version,
    validity: Validity,
}

impl Renewer {
    fn start(self) -> Result<Lease, StateError> {
        let (validity, (stop, stopped)) = (self.validity.clone(), mpsc::channel());
        let thread = std::thread::Builder::new()
            .name("pravo-lease".to_owned())
            .spawn(move || self.run(&stopped));
        let thread = thread.map_err(|error| system("lock", (*validity.state).as_ref(), &error))?;
        Ok(Lease {
            validity,
            renewer: Some((stop, thread)),
        })
    }

    fn run(mut self, stopped: &mpsc::Receiver<()>) {
        let (term, run) = (self.leases.term, &self.holder.origin.run);
        while stopped.recv_timeout(term / RENEWALS_PER_TERM) == Err(RecvTimeoutError::Timeout) {
            let sent = uptime();
            let Ok(renewed) = self
                .leases
                .rewrite(run, self.version.clone(), Some(&self.holder))
            else {
                continue;
            };
            let mut until = locked(&self.validity.until);
            *until = until.and(renewed.as_ref()).map(|_| sent + term);
            let Some(version) = renewed else { return };
            self.version = version;
        }
        // If this fails, the lease simply expires.
        let _ = self.leases.rewrite(run, self.version, None);
    }
}

//! Pruning. The tables are edited in memory, and then replace everything in the store.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pravo_diag::{Subcommand, message};
use pravo_model::Address;
use pravo_model::state::{
    Annotation, Origin, StateError, StateView as _, Timestamp, TransactionRecord,
};

use super::exclusive::ExclusiveLock;
use super::{Backend, State, Storage, refused};
use crate::commit::Commit;
use crate::history::{self, Purged, RecordHistory, Secret, SecretAttributes};
use crate::image::TableImage;
use crate::junctions::JunctionCache;
use crate::view::View;

const COMMAND: &str = "state prune";
/// The maximum number of places that an error lists as still containing the secret.
const NAMED: usize = 10;

/// What to remove from the history. A transaction is dropped if `before` or `older_than` says so.
#[derive(Default)]
pub struct Prune {
    /// Drops the transactions before this one.
    pub before: Option<u64>,
    /// Drops the transactions that ended longer ago than this.
    pub older_than: Option<Duration>,
    /// A secret to remove from the remaining history.
    pub secret: Option<Secret>,
    /// Attributes to remove from the remaining history of single records.
    pub attributes: SecretAttributes,
    /// Annotations to store in the prune's own transaction.
    pub annotations: Vec<Annotation>,
    /// Annotations that describe data outside the tables, such as replaced provider configurations.
    /// A prune discards that data, so it removes them too.
    pub outdated_annotations: Vec<String>,
    /// Only reports what would happen.
    pub dry_run: bool,
}

/// The result of a prune.
#[derive(Debug, Default)]
pub struct Pruned {
    /// Whether there was anything to do.
    pub is_rewritten: bool,
    /// How many transactions were dropped.
    pub dropped: usize,
    /// The history is available after this transaction. It is 0 if the history is complete.
    pub start: u64,
    /// The records whose earlier versions contained the secret, and the unused provider instances
    /// that contained it.
    pub purged: BTreeSet<Address>,
    /// The provider instances whose stored configuration still contains the secret, because records
    /// need it.
    pub kept_instances: Vec<Address>,
    /// Objects that are named like old entries but were left untouched, because they are damaged or
    /// do not belong to this state.
    pub unknown_objects: Vec<String>,
}

impl State {
    /// Drops old history and purges a secret, in a separate transaction. Current records are not
    /// changed.
    ///
    /// # Errors
    /// Fails if current data contains the secret, the transaction does not exist, or the state
    /// cannot be read or written.
    pub fn prune(&self, request: &Prune) -> Result<Pruned, StateError> {
        let view = self.usable_view()?;

        // Reject an invalid request before taking the lock.
        self.cutoff(&view, request)?;
        if request.dry_run {
            let (_, pruned) = self.prepare_prune(&view, request, Origin::default())?;
            return Ok(pruned);
        }
        drop(view);

        if let Storage::File(_) = self.storage() {
            self.keys().all()?;
        }
        let exclusive = self.exclusive(COMMAND)?;
        let (image, mut pruned) = self.prepare_prune(
            &self.usable_view()?,
            request,
            exclusive.holder().origin.clone(),
        )?;
        match (image, exclusive) {
            (None, _) => {}
            (Some(image), ExclusiveLock::File(path, lock)) => {
                self.write_file(path, &lock, image, !self.keys().is_empty(), self.log_id())?
            }
            (Some(image), ExclusiveLock::Remote(mut session)) => {
                pruned.unknown_objects = session.rewrite(image)?
            }
        }
        Ok(pruned)
    }

    /// What the state has kept of the records at `addresses`, from which a caller can choose the
    /// [attributes](Prune::attributes) to purge.
    ///
    /// # Errors
    /// Fails if the history cannot be read.
    pub fn record_histories(
        &self,
        addresses: &[Address],
    ) -> Result<BTreeMap<Address, RecordHistory>, StateError> {
        self.usable_view()?.record_histories(addresses)
    }

    /// The last transaction to drop, or 0 for none.
    fn cutoff(&self, view: &View, request: &Prune) -> Result<u64, StateError> {
        let last = self.last_transaction(view)?;
        if let Some(before) = request.before.filter(|before| *before > last + 1) {
            return Err(refused(
                format!("there is no transaction {before}: the last one is {last}"),
                message!("Run {} to list them.", Subcommand::StateLog),
            ));
        }
        let time_limit = request.older_than.and_then(|age| {
            Timestamp::now()
                .0
                .checked_sub(u64::try_from(age.as_millis()).ok()?)
        });
        // Stop at the first recent transaction, so that a later one with a wrong clock does not
        // cause it to be dropped.
        let old = view.transactions()?.into_iter().take_while(|run| {
            time_limit.is_some_and(|time_limit| run.ended.unwrap_or(run.begun) <= time_limit)
        });
        let until_by_age = old.last().map_or(0, |run| run.id);
        let until_by_number = request.before.unwrap_or(0).saturating_sub(1);
        Ok(until_by_age.max(until_by_number))
    }

    /// Prunes a copy of the tables in memory. Returns the new tables, unless there is nothing to
    /// do, and a summary.
    ///
    /// An interrupted prune of a log counts as something to do, so that repeating it erases the
    /// remaining entries. The store is not written here, so a dry run uses this too.
    fn prepare_prune(
        &self,
        view: &View,
        request: &Prune,
        origin: Origin,
    ) -> Result<(Option<TableImage>, Pruned), StateError> {
        let until = self.cutoff(view, request)?;
        let dropped = view
            .transactions()?
            .iter()
            .filter(|run| run.id <= until)
            .count();
        let is_unfinished = matches!(self.backend(), Backend::Log(log) if log.is_pruning());
        let purges = request.secret.is_some() || !request.attributes.is_empty();
        if dropped == 0 && !purges && !is_unfinished {
            return Ok((None, Pruned::default()));
        }

        // The prune is recorded as a transaction of its own.
        let transaction = self.last_transaction(view)? + 1;
        let now = Timestamp::now().0;
        let record = TransactionRecord {
            command: COMMAND.to_owned(),
            begun: now,
            ended: Some(now),
            ..TransactionRecord::default()
        };
        let annotations = request
            .outdated_annotations
            .iter()
            .map(|name| (name.clone(), None))
            .chain(request.annotations.iter().cloned())
            .collect();
        let commit = Commit {
            transaction,
            annotations,
            record: Some((record, origin)),
            ..Commit::default()
        };

        let edited = view.image()?.edited(|tables| {
            commit.apply(tables, &mut JunctionCache::default())?;
            let start = history::drop_until(tables, until)?;
            let mut purged = match &request.secret {
                Some(secret) => history::purge(tables, secret)?,
                None => Purged::default(),
            };
            if !request.attributes.is_empty() {
                let redacted = history::purge_attributes(tables, &request.attributes)?;
                purged.redacted.extend(redacted);
            }
            Ok((start, purged))
        });
        let (image, (start, purged)) =
            edited.map_err(|failure| failure.about(self.name.as_ref()))?;
        if !purged.obstacles.is_empty() {
            return Err(still_held(&purged.obstacles));
        }

        let pruned = Pruned {
            is_rewritten: true,
            dropped,
            start,
            purged: purged.redacted,
            kept_instances: purged.instances,
            unknown_objects: Vec::new(),
        };
        Ok((Some(image), pruned))
    }
}

fn still_held(obstacles: &BTreeSet<String>) -> StateError {
    let named = obstacles
        .iter()
        .take(NAMED)
        .cloned()
        .collect::<Vec<_>>()
        .join(", ");
    let more = if obstacles.len() > NAMED {
        format!(" and {} more", obstacles.len() - NAMED)
    } else {
        String::new()
    };
    let help = "Nothing was pruned. A purge changes only earlier values: rotate the secret, apply \
                the new one, and purge again. If it was in an address or a name, also drop those \
                transactions with --before.";
    refused(format!("the secret is still in {named}{more}"), help)
}

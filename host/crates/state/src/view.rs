//! A consistent, read-only snapshot of a state, which stays valid for as long as it is used.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use pravo_model::imported::ImportedObject;
use pravo_model::state::{
    Head, HistoryEntry, InstanceRecord, Intent, Origin, Record, StateError, StateView,
    TransactionId, TransactionRecord,
};
use pravo_model::{Address, Dependencies, JunctionId};
use redb::{
    Database, ReadOnlyTable, ReadTransaction, ReadableTable as _, ReadableTableMetadata as _,
};

use crate::calls::CallNotes;
use crate::commit::Commit;
use crate::encode::{self, DecodeContext};
use crate::error::StorageFailure;
use crate::history::{self, AddressTimeline, RecordHistory};
use crate::image::{ImageExtent, TableImage};
use crate::junctions::JunctionCache;
use crate::lock;
use crate::log::{Log, LogTip};
use crate::open::{self, ReadHandle};
use crate::panics::catch_panics;
use crate::tables::{
    ANNOTATIONS, DEPENDENTS, HEADS, HISTORY, INSTANCES, INTENTS, JUNCTIONS, META, MOVES, ORIGINS,
    RECORDS, TRANSACTIONS, WRITTEN, dependents, optional,
};
use crate::upgrade::{Header, PRUNED_FORMAT};

/// A view of the tables.
pub(crate) struct View {
    transaction: ReadTransaction,
    /// These two tables are kept open because they are read for every record.
    heads: ReadOnlyTable<&'static str, &'static [u8]>,
    records: ReadOnlyTable<&'static str, &'static [u8]>,
    /// `None` if the file was last written by a release without junctions.
    junctions: Option<ReadOnlyTable<[u8; 16], &'static [u8]>>,
    junction_cache: JunctionCache,
    /// Kept open as long as the transaction.
    _opened: ReadHandle,
    key: [u8; 32],
    /// The path of the file, or the name of the log in messages.
    path: PathBuf,
    source: ViewSource,
}

/// Where the tables of a view come from.
pub(crate) enum ViewSource {
    File,
    /// A log up to a given entry. Its history is loaded on first use.
    Log {
        log: Arc<Log>,
        tip: LogTip,
        /// Whether new entries are encrypted.
        is_encrypted: bool,
        past: OnceLock<Result<Box<View>, StateError>>,
    },
    /// A stored state with one more commit, which exists only in memory.
    Provisional {
        stored: Box<View>,
        commit: Arc<Commit>,
        past: OnceLock<Result<Box<View>, StateError>>,
    },
    /// Like `Provisional`, but the commit belongs to no transaction.
    Assumed {
        stored: Box<View>,
        commit: Arc<Commit>,
        past: OnceLock<Result<Box<View>, StateError>>,
    },
    /// The tables are self-contained.
    Whole,
    /// The tables of a state that has no file, and no other run.
    Memory,
}

/// Opens a view of a file. If the file does not exist, returns an empty state with the given key.
pub(crate) fn open(path: &Path, new_key: [u8; 32]) -> Result<View, StateError> {
    match open::read(path)? {
        Some(opened) => View::new(opened, path, ViewSource::File),
        None => empty(path, new_key),
    }
}

pub(crate) fn empty(path: &Path, key: [u8; 32]) -> Result<View, StateError> {
    let database = open::in_memory(key).map_err(|failure| failure.about(path))?;
    View::new(
        ReadHandle::Memory(Arc::new(database)),
        path,
        ViewSource::Whole,
    )
}

pub(crate) fn of_image(image: &TableImage, path: &Path) -> Result<View, StateError> {
    let database = catch_panics(|| {
        let database = open::in_memory([0; 32])?;
        open::transact(&database, |tables| image.restore(tables)).map(|()| database)
    });
    View::new(
        ReadHandle::Memory(Arc::new(database.map_err(|failure| failure.about(path))?)),
        path,
        ViewSource::Whole,
    )
}

impl View {
    pub(crate) fn new(
        opened: ReadHandle,
        path: &Path,
        source: ViewSource,
    ) -> Result<Self, StateError> {
        let view = catch_panics(|| {
            let transaction = opened.begin()?;
            let key = Header::read(&transaction.open_table(META)?, PRUNED_FORMAT)?.key;
            let heads = transaction.open_table(HEADS)?;
            let records = transaction.open_table(RECORDS)?;
            let junctions = optional(transaction.open_table(JUNCTIONS))?;
            Ok(Self {
                transaction,
                heads,
                records,
                junctions,
                junction_cache: JunctionCache::default(),
                _opened: opened,
                key,
                path: path.to_owned(),
                source,
            })
        });
        view.map_err(|failure| failure.about(path))
    }

    /// The IDs of the latest transactions, with the times at which they began.
    pub(crate) fn latest_transactions(&self, count: usize) -> Result<Vec<(u64, u64)>, StateError> {
        self.catch_panics(|| {
            let mut latest = Vec::new();
            for row in self
                .transaction
                .open_table(TRANSACTIONS)?
                .iter()?
                .rev()
                .take(count)
            {
                let (id, bytes) = row?;
                // Damage in the history is no reason to stop an apply.
                let run = encode::decode_transaction(id.value(), bytes.value()).ok();
                latest.extend(run.map(|run| (run.id, run.begun)));
            }
            Ok(latest)
        })
    }

    /// The whole state, with its history.
    pub(crate) fn image(&self) -> Result<TableImage, StateError> {
        self.with_history(|view| TableImage::of(&view.transaction, ImageExtent::WithHistory))
    }

    /// A copy of the tables without their history, to which a commit has been applied.
    pub(crate) fn current_tables_after(
        &self,
        commit: &Commit,
    ) -> Result<Arc<Database>, StateError> {
        let image =
            self.catch_panics(|| TableImage::of(&self.transaction, ImageExtent::Current))?;
        self.tables_after(&image, commit)
    }

    fn tables_after(
        &self,
        image: &TableImage,
        commit: &Commit,
    ) -> Result<Arc<Database>, StateError> {
        self.catch_panics(|| {
            let database = open::in_memory(self.key)?;
            open::transact(&database, |tables| {
                image.restore(tables)?;
                commit.clone().apply(tables, &mut JunctionCache::default())
            })?;
            Ok(Arc::new(database))
        })
    }

    /// Calls `read` with a view that has the history tables, which may have to be built first.
    fn with_history<T>(
        &self,
        read: impl FnOnce(&Self) -> Result<T, StorageFailure>,
    ) -> Result<T, StateError> {
        let view = match &self.source {
            ViewSource::Log { log, tip, past, .. } => {
                let current = || {
                    self.catch_panics(|| TableImage::of(&self.transaction, ImageExtent::Current))
                };
                past.get_or_init(|| log.past(*tip, current).map(Box::new))
                    .as_deref()
                    .map_err(StateError::clone)?
            }
            ViewSource::Provisional {
                stored,
                commit,
                past,
            }
            | ViewSource::Assumed {
                stored,
                commit,
                past,
            } => {
                let load = || {
                    let tables = stored.tables_after(&stored.image()?, commit)?;
                    Self::new(ReadHandle::Memory(tables), &self.path, ViewSource::Whole)
                        .map(Box::new)
                };
                past.get_or_init(load)
                    .as_deref()
                    .map_err(StateError::clone)?
            }
            ViewSource::File | ViewSource::Whole | ViewSource::Memory => self,
        };
        self.catch_panics(|| read(view))
    }

    /// Whether the transactions after `after` up to `until` are in the history. It is an error if
    /// only some of them are.
    fn is_in_history(&self, after: u64, until: u64) -> Result<bool, StorageFailure> {
        match history::start(&self.transaction.open_table(META)?)? {
            start if after >= start => Ok(true),
            start if until <= start => Ok(false),
            start => Err(StorageFailure::BeforeHistory(start)),
        }
    }

    fn catch_panics<T>(
        &self,
        run: impl FnOnce() -> Result<T, StorageFailure>,
    ) -> Result<T, StateError> {
        catch_panics(run).map_err(|failure| failure.about(&self.path))
    }

    fn resolve_junction(&self, id: JunctionId) -> Option<Dependencies> {
        self.junction_cache.find(self.junctions.as_ref()?, id)
    }

    fn read_heads(&self) -> Result<Vec<(Address, Head)>, StorageFailure> {
        let table = &self.heads;
        let mut addresses =
            Vec::with_capacity(usize::try_from(table.len()?).unwrap_or(0).min(1 << 20));
        for entry in table.iter()? {
            addresses.push(address("the head", entry?.0.value())?);
        }

        // Decode the heads with all addresses at hand, so that dependencies share them.
        let resolve_junction = |id| self.resolve_junction(id);
        let mut context = DecodeContext::new(&resolve_junction);
        context.addresses = addresses
            .iter()
            .map(|address| (address.as_str(), address.clone()))
            .collect();
        let mut heads = Vec::with_capacity(addresses.len());
        // The pages are cached by now, so a second scan is cheaper than copying.
        for (entry, address) in table.iter()?.zip(&addresses) {
            let head = encode::decode_head(address.as_str(), entry?.1.value(), &context)
                .map_err(StorageFailure::broken("the head", address.as_str()))?;
            heads.push((address.clone(), head));
        }
        Ok(heads)
    }

    fn read_head(&self, address: &Address) -> Result<Option<Head>, StorageFailure> {
        let Some(bytes) = self.heads.get(address.as_str())? else {
            return Ok(None);
        };
        let head = encode::decode_head(
            address.as_str(),
            bytes.value(),
            &DecodeContext::new(&|id| self.resolve_junction(id)),
        );
        head.map(Some)
            .map_err(StorageFailure::broken("the head", address.as_str()))
    }

    fn read_record(&self, address: &Address) -> Result<Option<Record>, StorageFailure> {
        self.read_head(address)?
            .map(|head| self.read_body(address, head))
            .transpose()
    }

    fn read_body(&self, address: &Address, head: Head) -> Result<Record, StorageFailure> {
        let broken = || StorageFailure::broken("the record", address.as_str());
        let body = self.records.get(address.as_str())?;
        let body = body
            .ok_or(crate::codec::DecodeError("it has a head and no body"))
            .map_err(broken())?;
        encode::decode_body(address.clone(), head, body.value()).map_err(broken())
    }

    fn read_entry(
        &self,
        address: &Address,
        bytes: &[u8],
    ) -> Result<Option<Record>, StorageFailure> {
        let body = || Some(self.records.get(address.as_str()).ok()??.value().to_vec());
        let entry = encode::decode_entry(
            address.clone(),
            bytes,
            &DecodeContext::new(&|id| self.resolve_junction(id)),
        );
        entry
            .and_then(|entry| entry.record(address.clone(), body))
            .map_err(StorageFailure::broken("the history", address.as_str()))
    }

    /// See [`State::record_histories`](crate::State::record_histories).
    pub(crate) fn record_histories(
        &self,
        addresses: &[Address],
    ) -> Result<BTreeMap<Address, RecordHistory>, StateError> {
        self.with_history(|view| {
            let mut kept = Vec::new();
            if let Some(annotations) = optional(view.transaction.open_table(ANNOTATIONS))? {
                for row in annotations.iter()? {
                    let (name, value) = row?;
                    kept.extend(ImportedObject::from_annotation(name.value(), value.value()));
                }
            }

            let entries = view.transaction.open_table(HISTORY)?;
            let moves = optional(view.transaction.open_table(MOVES))?;
            let mut histories = BTreeMap::new();
            for address in addresses {
                let mut versions = Vec::new();
                for row in entries.range((address.as_str(), 0)..=(address.as_str(), u64::MAX))? {
                    versions.extend(view.read_entry(address, row?.1.value())?);
                }
                versions.retain(|record| !history::is_lost(record));

                let timeline = AddressTimeline::read(moves.as_ref(), address)?;
                let own = kept.iter().filter(|kept| timeline.owns(kept));
                let history = RecordHistory {
                    versions,
                    kept_objects: own.map(|kept| kept.object.clone()).collect(),
                    former_addresses: timeline.former_addresses(),
                };
                histories.insert(address.clone(), history);
            }
            Ok(histories)
        })
    }

    fn read_records(&self) -> Result<Vec<Record>, StorageFailure> {
        let mut heads: HashMap<Address, Head> = self.read_heads()?.into_iter().collect();
        let mut records = Vec::with_capacity(heads.len());
        for entry in self.records.iter()? {
            let (key, bytes) = entry?;
            let address = address("the record", key.value())?;
            let broken = || StorageFailure::broken("the record", key.value());
            let head = heads
                .remove(&address)
                .ok_or(crate::codec::DecodeError("it has a body and no head"))
                .map_err(broken())?;
            records.push(encode::decode_body(address, head, bytes.value()).map_err(broken())?);
        }
        Ok(records)
    }

    /// The versions that the transactions after `after` and up to `until` have written, ordered by
    /// transaction and then by address. The result is empty if all of them were pruned, and an
    /// error if only some were.
    fn read_history(&self, after: u64, until: u64) -> Result<Vec<HistoryEntry>, StorageFailure> {
        let Some(first) = after.checked_add(1).filter(|first| *first <= until) else {
            return Ok(Vec::new());
        };
        if !self.is_in_history(after, until)? {
            return Ok(Vec::new());
        }

        let history = self.transaction.open_table(HISTORY)?;
        let mut entries = Vec::new();
        for entry in self.transaction.open_table(WRITTEN)?.range((first, "")..)? {
            let (key, _) = entry?;
            let (transaction, text) = key.value();
            if transaction > until {
                break;
            }
            let address = address("the history", text)?;
            let Some(bytes) = history.get((text, transaction))? else {
                continue;
            };
            let record = self.read_entry(&address, bytes.value())?;
            entries.push(HistoryEntry {
                transaction: TransactionId(transaction),
                address,
                record,
            });
        }
        Ok(entries)
    }

    /// The records that have moved after the transaction `after` and up to `until`, each with its
    /// address before those moves and its present address.
    fn read_moves(
        &self,
        after: u64,
        until: u64,
    ) -> Result<Vec<(Address, Address)>, StorageFailure> {
        if !self.is_in_history(after, until)? {
            return Ok(Vec::new());
        }
        let Some(moves) = optional(self.transaction.open_table(MOVES))? else {
            return Ok(Vec::new());
        };
        let mut found: Vec<(Address, Address)> = Vec::new();
        for entry in moves.iter()? {
            let (key, before) = entry?;
            let (text, transaction) = key.value();
            let is_first = found.last().is_none_or(|(_, last)| last.as_str() != text);
            if transaction > after && transaction <= until && is_first {
                found.push((
                    address("the move", before.value())?,
                    address("the move", text)?,
                ));
            }
        }
        // A record that was moved back to its old address has not moved.
        found.retain(|(before, now)| before != now);
        Ok(found)
    }
}

fn address(table: &'static str, text: &str) -> Result<Address, StorageFailure> {
    encode::decode_address(text).map_err(StorageFailure::broken(table, text))
}

impl StateView for View {
    fn key(&self) -> [u8; 32] {
        self.key
    }

    fn is_provisional(&self) -> bool {
        match &self.source {
            ViewSource::Assumed { stored, .. } => stored.is_provisional(),
            source => matches!(source, ViewSource::Provisional { .. }),
        }
    }

    fn is_encrypted(&self) -> bool {
        match &self.source {
            ViewSource::Log { is_encrypted, .. } => *is_encrypted,
            ViewSource::Assumed { stored, .. } => stored.is_encrypted(),
            _ => false,
        }
    }

    fn last_transaction(&self) -> Result<Option<TransactionRecord>, StateError> {
        self.catch_panics(|| {
            let table = self.transaction.open_table(TRANSACTIONS)?;
            let last = table.last()?;
            last.map(|(id, bytes)| {
                encode::decode_transaction(id.value(), bytes.value()).map_err(
                    StorageFailure::broken("the transaction", id.value().to_string()),
                )
            })
            .transpose()
        })
    }

    fn heads(&self) -> Result<Vec<(Address, Head)>, StateError> {
        self.catch_panics(|| self.read_heads())
    }

    fn record(&self, address: &Address) -> Result<Option<Record>, StateError> {
        self.catch_panics(|| self.read_record(address))
    }

    fn record_of(&self, address: &Address, head: &Head) -> Result<Option<Record>, StateError> {
        self.catch_panics(|| self.read_body(address, head.clone()).map(Some))
    }

    fn records(&self) -> Result<Vec<Record>, StateError> {
        self.catch_panics(|| self.read_records())
    }

    fn dependents(
        &self,
        addresses: &[Address],
    ) -> Result<Vec<(Address, Dependencies)>, StateError> {
        self.catch_panics(|| {
            let addresses: Vec<&str> = addresses.iter().map(Address::as_str).collect();
            let mut found = Vec::new();
            for text in dependents(&self.transaction.open_table(DEPENDENTS)?, &addresses)? {
                let address = address("the edge", &text)?;
                if let Some(head) = self.read_head(&address)? {
                    found.push((address, head.dependencies));
                }
            }
            Ok(found)
        })
    }

    fn intents(&self) -> Result<Vec<Intent>, StateError> {
        self.catch_panics(|| {
            let mut intents = Vec::new();
            for entry in self.transaction.open_table(INTENTS)?.iter()? {
                let (key, bytes) = entry?;
                let (text, _) = key.value();
                intents.push(
                    encode::decode_intent(
                        address("the intent", text)?,
                        bytes.value(),
                        &DecodeContext::new(&|id| self.resolve_junction(id)),
                    )
                    .map_err(StorageFailure::broken("the intent", text))?,
                );
            }
            Ok(intents)
        })
    }

    /// The open intents whose run has ended and may have called a provider. The intents of a
    /// transaction that is being written right now are left out. In doubt, an intent counts as
    /// called.
    fn abandoned(&self) -> Result<Vec<Intent>, StateError> {
        let mut intents = self.intents()?;
        if intents.is_empty() || matches!(self.source, ViewSource::Memory) {
            return Ok(intents);
        }
        match &self.source {
            ViewSource::Log { log, .. } => return log.abandoned(self, intents),
            ViewSource::Provisional { stored, .. } | ViewSource::Assumed { stored, .. } => {
                let abandoned = stored.abandoned()?;
                intents.retain(|intent| abandoned.contains(intent));
                return Ok(intents);
            }
            _ => {}
        }

        match lock::writing(&self.path) {
            Some(transaction) => intents.retain(|intent| intent.transaction.0 != transaction),
            None => {
                // A run that ended after this view was taken has closed its intents.
                let now = open(&self.path, self.key)?.intents()?;
                intents.retain(|intent| now.contains(intent));
            }
        }
        if let Some(notes) = CallNotes::read(&self.path) {
            intents.retain(|intent| notes.may_be_called(intent));
        }
        Ok(intents)
    }

    fn instances(&self) -> Result<Vec<(Address, InstanceRecord)>, StateError> {
        self.catch_panics(|| {
            let mut instances = Vec::new();
            for entry in self.transaction.open_table(INSTANCES)?.iter()? {
                let (key, bytes) = entry?;
                let instance = encode::decode_instance(
                    bytes.value(),
                    &DecodeContext::new(&|id| self.resolve_junction(id)),
                )
                .map_err(StorageFailure::broken("the provider instance", key.value()))?;
                instances.push((address("the provider instance", key.value())?, instance));
            }
            Ok(instances)
        })
    }

    fn transactions(&self) -> Result<Vec<TransactionRecord>, StateError> {
        self.catch_panics(|| {
            let mut transactions = Vec::new();
            for entry in self.transaction.open_table(TRANSACTIONS)?.iter()? {
                let (id, bytes) = entry?;
                transactions.push(
                    encode::decode_transaction(id.value(), bytes.value()).map_err(
                        StorageFailure::broken("the transaction", id.value().to_string()),
                    )?,
                );
            }
            Ok(transactions)
        })
    }

    fn history(
        &self,
        after: TransactionId,
        until: TransactionId,
    ) -> Result<Vec<HistoryEntry>, StateError> {
        self.with_history(|view| view.read_history(after.0, until.0))
    }

    fn moves(
        &self,
        after: TransactionId,
        until: TransactionId,
    ) -> Result<Vec<(Address, Address)>, StateError> {
        self.with_history(|view| view.read_moves(after.0, until.0))
    }

    fn record_at(
        &self,
        address: &Address,
        transaction: TransactionId,
    ) -> Result<Option<Record>, StateError> {
        self.with_history(|view| {
            view.is_in_history(transaction.0, u64::MAX)?;
            let history = view.transaction.open_table(HISTORY)?;
            let last = history
                .range((address.as_str(), 0)..=(address.as_str(), transaction.0))?
                .next_back();
            let Some((_, bytes)) = last.transpose()? else {
                return Ok(None);
            };
            match view.read_entry(address, bytes.value())? {
                Some(record) if history::is_lost(&record) => {
                    Err(StorageFailure::LostVersion(address.to_string()))
                }
                record => Ok(record),
            }
        })
    }

    fn origin(&self, transaction: TransactionId) -> Result<Option<Origin>, StateError> {
        self.catch_panics(|| {
            let Some(table) = optional(self.transaction.open_table(ORIGINS))? else {
                return Ok(None);
            };
            let origin = table
                .get(transaction.0)?
                .map(|bytes| encode::decode_origin(bytes.value()));
            origin.transpose().map_err(StorageFailure::broken(
                "the transaction",
                transaction.to_string(),
            ))
        })
    }

    fn annotation(&self, name: &str) -> Result<Option<Vec<u8>>, StateError> {
        self.catch_panics(|| {
            let Some(table) = optional(self.transaction.open_table(ANNOTATIONS))? else {
                return Ok(None);
            };
            Ok(table.get(name)?.map(|bytes| bytes.value().to_vec()))
        })
    }
}

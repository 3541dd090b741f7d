//! The rows of all tables, in an encoding that does not depend on redb. It is used for the
//! snapshots of a log, and to move a state to another store.

use redb::{
    Key, ReadTransaction, ReadableDatabase as _, ReadableTable as _, TableDefinition,
    TableHandle as _, Value, WriteTransaction,
};

use crate::codec::{DecodeError, Decoder, Encoder};
use crate::error::StorageFailure;
use crate::open;
use crate::panics::catch_panics;
use crate::tables::{self, optional};

const CURRENT_TABLES: [&dyn ImageTable; 10] = [
    &tables::META,
    &tables::HEADS,
    &tables::RECORDS,
    &tables::DEPENDENTS,
    &tables::JUNCTIONS,
    &tables::INTENTS,
    &tables::INSTANCES,
    &tables::TRANSACTIONS,
    &tables::ORIGINS,
    &tables::ANNOTATIONS,
];
const HISTORY_TABLES: [&dyn ImageTable; 3] = [&tables::HISTORY, &tables::WRITTEN, &tables::MOVES];

/// Which tables an image includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ImageExtent {
    Current,
    WithHistory,
}

/// The encoded rows of all tables, in the order of `CURRENT_TABLES` and `HISTORY_TABLES`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TableImage(pub(crate) Vec<u8>);

impl TableImage {
    pub(crate) fn of(
        transaction: &ReadTransaction,
        extent: ImageExtent,
    ) -> Result<Self, StorageFailure> {
        let history_tables: &[&dyn ImageTable] = match extent {
            ImageExtent::Current => &[],
            ImageExtent::WithHistory => &HISTORY_TABLES,
        };
        let mut encoder = Encoder::default();
        for table in CURRENT_TABLES.iter().chain(history_tables) {
            encoder.bytes(&table.dump(transaction)?);
        }
        Ok(Self(encoder.finish()))
    }

    /// Replaces the contents of all tables.
    pub(crate) fn restore(&self, transaction: &WriteTransaction) -> Result<(), StorageFailure> {
        self.restore_from(0, transaction)
    }

    /// Replaces the history, and leaves the other tables unchanged.
    pub(crate) fn restore_history(
        &self,
        transaction: &WriteTransaction,
    ) -> Result<(), StorageFailure> {
        self.restore_from(CURRENT_TABLES.len(), transaction)
    }

    /// Replaces the tables from index `first` on. A table that the image lacks becomes empty.
    fn restore_from(
        &self,
        first: usize,
        transaction: &WriteTransaction,
    ) -> Result<(), StorageFailure> {
        let mut decoder = Decoder::new(&self.0);
        for (index, table) in CURRENT_TABLES.iter().chain(&HISTORY_TABLES).enumerate() {
            let rows = if decoder.is_at_end() {
                &[]
            } else {
                decoder
                    .bytes()
                    .map_err(StorageFailure::broken("a table", "a snapshot"))?
            };
            if index >= first {
                table.restore(transaction, rows)?;
            }
        }
        Ok(())
    }

    /// Edits the tables, and returns the new image and the result of `edit`.
    pub(crate) fn edited<T>(
        self,
        edit: impl FnOnce(&WriteTransaction) -> Result<T, StorageFailure>,
    ) -> Result<(Self, T), StorageFailure> {
        catch_panics(|| {
            let database = open::in_memory([0; 32])?;
            let transaction = database.begin_write()?;
            self.restore(&transaction)?;
            let result = edit(&transaction)?;
            transaction.commit()?;
            Ok((
                Self::of(&database.begin_read()?, ImageExtent::WithHistory)?,
                result,
            ))
        })
    }
}

/// A table with any key and value types.
trait ImageTable {
    fn dump(&self, transaction: &ReadTransaction) -> Result<Vec<u8>, StorageFailure>;
    fn restore(&self, transaction: &WriteTransaction, rows: &[u8]) -> Result<(), StorageFailure>;
}

impl<K: Key + Column, V: Column> ImageTable for TableDefinition<'_, K, V> {
    fn dump(&self, transaction: &ReadTransaction) -> Result<Vec<u8>, StorageFailure> {
        let mut encoder = Encoder::default();
        if let Some(table) = optional(transaction.open_table(*self))? {
            for row in table.iter()? {
                let (key, value) = row?;
                K::write(&mut encoder, key.value());
                V::write(&mut encoder, value.value());
            }
        }
        Ok(encoder.finish())
    }

    fn restore(&self, transaction: &WriteTransaction, rows: &[u8]) -> Result<(), StorageFailure> {
        transaction.delete_table(*self)?;
        let mut table = transaction.open_table(*self)?;
        let mut decoder = Decoder::new(rows);
        while !decoder.is_at_end() {
            let (key, value) = <(K, V)>::read(&mut decoder)
                .map_err(StorageFailure::broken("a row", self.name()))?;
            table.insert(key, value)?;
        }
        Ok(())
    }
}

/// A key or value type.
trait Column: Value + 'static {
    fn write(encoder: &mut Encoder, value: Self::SelfType<'_>);
    fn read<'a>(decoder: &mut Decoder<'a>) -> Result<Self::SelfType<'a>, DecodeError>;
}

macro_rules! column {
    ($type:ty, $write:expr, $read:expr) => {
        impl Column for $type {
            fn write(encoder: &mut Encoder, value: Self::SelfType<'_>) {
                $write(encoder, value);
            }

            fn read<'a>(decoder: &mut Decoder<'a>) -> Result<Self::SelfType<'a>, DecodeError> {
                $read(decoder)
            }
        }
    };
}

column!(&'static str, Encoder::text, Decoder::text);
column!(&'static [u8], Encoder::bytes, Decoder::bytes);
column!(u64, Encoder::number, Decoder::number);
column!([u8; 16], Encoder::array, Decoder::array);
column!((), |_, ()| (), |_| Ok(()));

impl<A: Column, B: Column> Column for (A, B) {
    fn write(encoder: &mut Encoder, (first, second): Self::SelfType<'_>) {
        A::write(encoder, first);
        B::write(encoder, second);
    }

    fn read<'a>(decoder: &mut Decoder<'a>) -> Result<Self::SelfType<'a>, DecodeError> {
        Ok((A::read(decoder)?, B::read(decoder)?))
    }
}

//! Format versions of the state file.
//!
//! A file in a newer format is rejected. A file in an older format is upgraded step by step within
//! one transaction, so an interruption never leaves it between formats. Every released format has a
//! fixture that a test opens.

use redb::WriteTransaction;

use crate::error::StorageFailure;
use crate::tables::{META, OBJECTS, meta};

/// The format that this pravo writes.
pub(crate) const FORMAT: u32 = 1;
/// The format of a state with incomplete history, and the newest format that this pravo reads. No
/// other state uses it. Format 2 is an encrypted file.
pub(crate) const PRUNED_FORMAT: u32 = 3;

/// Upgrades the tables from format `to - 1` to format `to`.
pub(crate) struct UpgradeStep {
    pub(crate) to: u32,
    pub(crate) run: fn(&WriteTransaction) -> Result<(), StorageFailure>,
}

/// The upgrade steps, in ascending order. There are none yet.
pub(crate) const STEPS: &[UpgradeStep] = &[];

/// The contents of `META`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) format: u32,
    pub(crate) key: [u8; 32],
}

impl Header {
    /// Reads the header from an open `META` table. Rejects files from other programs and newer
    /// formats.
    pub(crate) fn read(
        table: &impl redb::ReadableTable<&'static str, &'static [u8]>,
        newest: u32,
    ) -> Result<Self, StorageFailure> {
        let get = |name: &str| {
            Ok::<_, StorageFailure>(table.get(name)?.map(|bytes| bytes.value().to_vec()))
        };
        if get(meta::MAGIC)?.as_deref() != Some(meta::MAGIC_VALUE) {
            return Err(StorageFailure::Foreign(
                "it is another program's redb database",
            ));
        }
        if get(meta::ENCRYPTED)?.is_some() {
            return Err(StorageFailure::Encrypted);
        }
        let format =
            get(meta::FORMAT)?.and_then(|bytes| Some(u32::from_le_bytes(bytes.try_into().ok()?)));
        let format = format.ok_or(StorageFailure::Foreign("it has no format version"))?;
        if format > newest {
            let by = get(meta::WRITTEN_BY)?
                .and_then(|bytes| String::from_utf8(bytes).ok())
                .unwrap_or_else(|| "of an unknown version".to_owned());
            return Err(StorageFailure::Newer {
                format,
                known: newest,
                by: by.chars().take(40).collect(),
            });
        }
        let key = get(meta::KEY)?
            .and_then(|bytes| bytes.try_into().ok())
            .ok_or(StorageFailure::Foreign("it has no key"))?;
        Ok(Self { format, key })
    }
}

/// Writes the header of a new file, or of one that was upgraded.
pub(crate) fn write_header(
    transaction: &WriteTransaction,
    header: &Header,
) -> Result<(), StorageFailure> {
    let mut table = transaction.open_table(META)?;
    table.insert(meta::MAGIC, meta::MAGIC_VALUE)?;
    table.insert(meta::FORMAT, header.format.to_le_bytes().as_slice())?;
    table.insert(meta::KEY, header.key.as_slice())?;
    table.insert(meta::WRITTEN_BY, pravo_model::release_version!().as_bytes())?;
    Ok(())
}

/// Marks a file as containing an encrypted log. Its format number makes pravo 0.1 reject it as
/// newer. The fingerprint key is stored in the log.
pub(crate) fn write_encrypted_header(transaction: &WriteTransaction) -> Result<(), StorageFailure> {
    write_header(
        transaction,
        &Header {
            format: 2,
            key: [0; 32],
        },
    )?;
    transaction
        .open_table(META)?
        .insert(meta::ENCRYPTED, [].as_slice())?;
    transaction.open_table(OBJECTS)?;
    Ok(())
}

/// Runs the steps that a file needs, in a transaction that the caller commits. Returns whether the
/// file was upgraded.
pub(crate) fn upgrade(
    transaction: &WriteTransaction,
    steps: &[UpgradeStep],
    newest: u32,
) -> Result<bool, StorageFailure> {
    let mut header = {
        let table = transaction.open_table(META)?;
        Header::read(&table, newest)?
    };
    if header.format == newest {
        return Ok(false);
    }
    for step in steps.iter().filter(|step| step.to > header.format) {
        (step.run)(transaction)?;
    }
    header.format = newest;
    write_header(transaction, &header)?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use redb::backends::InMemoryBackend;
    use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};

    use super::*;

    const RESULT: TableDefinition<'_, &str, u32> = TableDefinition::new("result");

    fn header_of(database: &Database, newest: u32) -> Result<Header, StorageFailure> {
        Header::read(&database.begin_read()?.open_table(META)?, newest)
    }

    fn note(transaction: &WriteTransaction, step: u32) -> Result<(), StorageFailure> {
        let mut table = transaction.open_table(RESULT)?;
        let before = table.get("steps")?.map_or(0, |steps| steps.value());
        table.insert("steps", before * 10 + step)?;
        Ok(())
    }

    const THREE: &[UpgradeStep] = &[
        UpgradeStep {
            to: 2,
            run: |transaction| note(transaction, 2),
        },
        UpgradeStep {
            to: 3,
            run: |transaction| note(transaction, 3),
        },
        UpgradeStep {
            to: 4,
            run: |transaction| note(transaction, 4),
        },
    ];

    fn old(format: u32) -> Database {
        let database = Database::builder()
            .create_with_backend(InMemoryBackend::new())
            .unwrap();
        let transaction = database.begin_write().unwrap();
        write_header(
            &transaction,
            &Header {
                format,
                key: [7; 32],
            },
        )
        .unwrap();
        transaction.commit().unwrap();
        database
    }

    #[test]
    fn an_older_file_takes_the_steps_that_it_needs_in_order() {
        for (format, steps) in [(1, Some(234)), (2, Some(34)), (4, None)] {
            let database = old(format);
            let transaction = database.begin_write().unwrap();
            assert_eq!(upgrade(&transaction, THREE, 4).unwrap(), steps.is_some());
            transaction.commit().unwrap();
            assert_eq!(
                header_of(&database, 4).unwrap(),
                Header {
                    format: 4,
                    key: [7; 32]
                }
            );
            let taken = database
                .begin_read()
                .unwrap()
                .open_table(RESULT)
                .ok()
                .map(|table| table.get("steps").unwrap().unwrap().value());
            assert_eq!(taken, steps);
        }
    }

    #[test]
    fn an_upgrade_that_is_interrupted_leaves_the_old_format() {
        let database = old(1);
        let transaction = database.begin_write().unwrap();
        upgrade(&transaction, THREE, 4).unwrap();
        drop(transaction);
        assert_eq!(header_of(&database, 4).unwrap().format, 1);
        assert!(database.begin_read().unwrap().open_table(RESULT).is_err());
    }

    #[test]
    fn a_newer_file_is_refused_with_who_wrote_it() {
        let error = header_of(&old(9), FORMAT).unwrap_err();
        assert!(
            matches!(&error, StorageFailure::Newer { format: 9, known: FORMAT, by } if by == pravo_model::release_version!()),
            "{error}"
        );
    }

    #[test]
    fn the_steps_lead_to_the_format() {
        assert!(STEPS.is_sorted_by(|one, other| one.to < other.to));
        assert_eq!(STEPS.last().map_or(1, |step| step.to), FORMAT);
    }
}

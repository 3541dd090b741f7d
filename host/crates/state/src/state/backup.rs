//! Backups. A backup is one file (`pravo backup 1`) with all tables of a state and their history.
//! It can be restored to any store.
//!
//! The first line is followed by a checksum and the compressed contents: the ID of the log, if any,
//! and an [`TableImage`]. If the state has keys, that part is an encrypted file.

use pravo_diag::{Subcommand, message};
use pravo_model::state::{
    Annotation, AnnotationKey, Change, Head, StateCommand, StateError, StateErrorKind,
    StateView as _, TransactionId, TransactionRecord,
};

use super::exclusive::ExclusiveLock;
use super::frozen::Frozen;
use super::{Arrival, Backend, State, refused};
use crate::codec::{DecodeError, Decoder, Encoder};
use crate::commit::Commit;
use crate::crypto::{Seal, Seals};
use crate::error::state_error;
use crate::header::BACKUP_MAGIC;
use crate::image::TableImage;
use crate::junctions::JunctionCache;
use crate::log::Gap;
use crate::operator::Warning;
use crate::pack::{packed, unpacked};
use crate::view::View;
use crate::{calls, history, open};

const MAGIC: &str = "pravo backup 1\n";

/// What to back up.
#[derive(Clone, Copy, Default)]
pub struct BackupOptions {
    /// The state as it was after this transaction.
    pub at: Option<u64>,
    /// Whether a damaged log is read up to its first unreadable entry.
    pub partial: bool,
}

/// A backup that has yet to be written.
pub struct Backup {
    /// The contents of the file.
    pub bytes: Vec<u8>,
    /// Its last transaction.
    pub last: TransactionRecord,
    /// What a partial backup lacks.
    pub gap: Option<Gap>,
}

/// What a backup file contains.
struct BackupContents {
    /// The ID of the log that the backup was taken from, if the state had one.
    log_id: Option<String>,
    image: TableImage,
    last: TransactionId,
}

impl State {
    /// Returns the contents of a backup file. It takes no lock. With `options`, it can go back in
    /// time, and read a damaged log.
    ///
    /// # Errors
    /// Fails if the state does not exist, is frozen, or cannot be read, or if its history does not
    /// have the transaction.
    pub fn backup(&self, options: BackupOptions) -> Result<Backup, StateError> {
        match self.backend() {
            Backend::Log(log) if options.partial => {
                let state = Self {
                    name: self.name.clone(),
                    server: self.server.clone(),
                    backend: Backend::Log(log.partial()?).into(),
                    context: self.context.clone(),
                    follower: None,
                    assumed: None,
                };
                return state.backup_at(options.at);
            }
            Backend::Tables(file) => open::verify(&file.target)?,
            // Each object of a log is verified when it is read.
            Backend::Log(_) | Backend::Memory(_) => {}
        }
        self.backup_at(options.at)
    }

    /// Backs up the state after the transaction `at`, or else after its last transaction.
    fn backup_at(&self, at: Option<u64>) -> Result<Backup, StateError> {
        let view = self.usable_view()?;
        let gap = match self.backend() {
            Backend::Log(log) => log.gap()?,
            _ => None,
        };
        if let (Some(gap), None) = (&gap, view.last_transaction()?) {
            return Err(refused(
                format!(
                    "nothing can be rescued from the state {self}: no transaction comes before {}, which cannot be read",
                    gap.first
                ),
                "Try a checkout that has used this state, because its cache may have the missing entries.",
            ));
        }

        let newest = self.last_transaction(&view)?;
        let wanted = at.unwrap_or(newest);
        let last = view
            .transactions()?
            .into_iter()
            .find(|run| run.id == wanted)
            .ok_or_else(|| {
                refused(
                    format!("the history of the state {self} has no transaction {wanted}"),
                    message!("Run {} to list them.", Subcommand::StateLog),
                )
            })?;
        let image = if wanted == newest {
            view.image()?
        } else {
            self.image_at(&view, wanted)?
        };

        let mut encoder = Encoder::default();
        encoder.option(self.log_id().as_deref(), Encoder::text);
        encoder.raw(&image.0);
        let contents = self
            .keys()
            .encrypt(Seal::Checksum.seal(MAGIC, &packed(encoder.finish()))?)?;
        Ok(Backup {
            bytes: [MAGIC.as_bytes(), &contents].concat(),
            last,
            gap,
        })
    }

    /// The state after an earlier transaction.
    ///
    /// A log is replayed up to `at` if it still has those entries, which gives all tables as they
    /// were. Otherwise the current tables are rewound, which only takes back what has a history.
    fn image_at(&self, view: &View, at: u64) -> Result<TableImage, StateError> {
        // This also drops cached entries that do not lead to the current state.
        let current = view.image()?;
        if let Backend::Log(log) = self.backend()
            && let Some(earlier) = log.replay_until(at)?
        {
            return earlier.image();
        }
        // Old records next to today's knowledge of Terraform's state would look like changes to
        // Terraform's state.
        let is_later_import = |run: &TransactionRecord| {
            run.id > at && StateCommand::of(run) == Some(StateCommand::ImportTfstate)
        };
        if AnnotationKey::TerraformSync.read(view)?.is_some()
            || view.transactions()?.iter().any(is_later_import)
        {
            return Err(refused(
                format!(
                    "the state {self} does not know what Terraform's state held at transaction {at}"
                ),
                message!(
                    "Use {}, or an earlier version of Terraform's state.",
                    Subcommand::Undo
                ),
            ));
        }

        let (image, mixed) = current
            .edited(|tables| history::rewind(tables, at))
            .map_err(|failure| failure.about(self.name.as_ref()))?;
        for address in mixed {
            self.context.operator.warn(Warning {
                code: "state.history",
                message: format!(
                    "the backup may have the wrong record for {address}: it has moved to an \
                     address that was used before"
                ),
                help: "The history does not keep the two apart. Check that record after a restore."
                    .into(),
            });
        }
        Ok(image)
    }

    /// Restores a backup into an empty state, and returns its last transaction. Messages refer to
    /// the backup as `what`. The head of each record passes through `mark`, and `annotations` are
    /// stored along with the backup's contents.
    ///
    /// # Errors
    /// Fails if the state is not empty or cannot be written, or if the backup is damaged or cannot
    /// be decrypted.
    pub fn restore(
        &self,
        backup: &[u8],
        what: &str,
        mark: fn(Head) -> Head,
        annotations: Vec<Annotation>,
    ) -> Result<TransactionId, StateError> {
        let BackupContents {
            log_id,
            image,
            last,
        } = self.read_backup(backup, what)?;
        let heads = crate::view::of_image(&image, what.as_ref())?
            .heads()?
            .into_iter();
        let marks = Commit {
            transaction: last.0,
            changes: heads
                .map(|(address, head)| Change::Head(address, Box::new(mark(head))))
                .collect(),
            annotations,
            ..Commit::default()
        };
        let (image, ()) = image
            .edited(|to| marks.apply(to, &mut JunctionCache::default()))
            .map_err(|failure| failure.about(what.as_ref()))?;

        // Taking the lock of a remote state writes to it, so check for a state before and after
        // that.
        self.keys().all()?;
        self.check_empty()?;
        let mut exclusive = self.exclusive("state restore")?;
        self.check_empty()?;
        if let ExclusiveLock::Remote(session) = &mut exclusive {
            session.adopt(log_id.clone());
            session.skip_used_numbers();
        }
        self.reserve(&mut exclusive, Arrival::Restore)?;
        match exclusive {
            ExclusiveLock::File(path, lock) => {
                // Any call notes belong to the state that was lost.
                calls::remove(path);
                self.write_file(path, &lock, image, !self.keys().is_empty(), log_id)?;
            }
            ExclusiveLock::Remote(mut session) => session.replace(image)?,
        }
        Ok(last)
    }

    fn check_empty(&self) -> Result<(), StateError> {
        let help = "A restore never replaces a state. Set $settings.state to an empty location, \
                    or move this state away first.";
        let view = self
            .view_even_if_frozen()
            .map_err(|error| match error.kind {
                StateErrorKind::Damaged => StateError {
                    help: help.into(),
                    ..error
                },
                _ => error,
            })?;
        let Some(last) = view.last_transaction()? else {
            return Ok(());
        };
        let holds = if Frozen::of(self, &view)?.is_some() {
            "is frozen".to_owned()
        } else {
            format!("is at transaction {}", last.id)
        };
        Err(refused(
            format!("the state {self} is not empty: it {holds}"),
            help,
        ))
    }

    /// Decrypts and decodes a backup, and checks that all of its records can be read.
    fn read_backup(&self, backup: &[u8], what: &str) -> Result<BackupContents, StateError> {
        let Some(contents) = backup.strip_prefix(MAGIC.as_bytes()) else {
            return Err(match backup.strip_prefix(BACKUP_MAGIC) {
                Some([b'2'..=b'9', ..]) => state_error(
                    StateErrorKind::Newer,
                    format!("{what} was written by a newer pravo"),
                    "Use that pravo, or a newer one.",
                ),
                Some(_) => damaged(what),
                None => refused(
                    format!("{what} is not a state backup"),
                    message!(
                        "Backups are written by {}, not by {}.",
                        Subcommand::StateBackup,
                        Subcommand::StatePull
                    ),
                ),
            });
        };

        let contents = Seals::from(Seal::Checksum)
            .open(MAGIC, &self.keys().decrypt(contents.to_vec(), what)?)
            .ok_or_else(|| damaged(what))?;
        let (log_id, image) = decode(&contents).map_err(|_| damaged(what))?;
        let view = crate::view::of_image(&image, what.as_ref())?;
        view.records()?;
        let last = view.last_transaction()?.ok_or_else(|| damaged(what))?;
        Ok(BackupContents {
            log_id,
            image,
            last: TransactionId(last.id),
        })
    }
}

fn decode(contents: &[u8]) -> Result<(Option<String>, TableImage), DecodeError> {
    let contents = unpacked(contents)?;
    let mut decoder = Decoder::new(&contents);
    Ok((
        decoder.option(Decoder::text)?.map(str::to_owned),
        TableImage(decoder.rest().to_vec()),
    ))
}

fn damaged(what: &str) -> StateError {
    state_error(
        StateErrorKind::Damaged,
        format!("{what} is damaged: it was modified or truncated"),
        "Use another copy. A backup is a binary file.",
    )
}

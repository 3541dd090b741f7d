//! Backups. A backup is one file (`pravo backup 1`) with all tables of a state and their history.
//! It can be restored to any store.
//!
//! The first line is followed by a checksum and the compressed contents: the ID of the log, if any,
//! and an [`Image`]. If the state has keys, that part is an encrypted file.

use pravo_model::state::{Change, Head, StateError, StateErrorKind, StateView as _, TransactionId};

use super::exclusive::Exclusive;
use super::frozen::Frozen;
use super::{Arrival, State, refused};
use crate::calls;
use crate::codec::{Broken, Decoder, Encoder};
use crate::commit::Commit;
use crate::crypto::{Seal, Seals};
use crate::error::state_error;
use crate::header::BACKUP_MAGIC;
use crate::image::Image;
use crate::junctions::Junctions;
use crate::pack::{packed, unpacked};

const MAGIC: &str = "pravo backup 1\n";

impl State {
    /// Returns the contents of a backup file and the last transaction in it. It takes no lock.
    ///
    /// # Errors
    /// Fails if the state does not exist, is frozen, or cannot be read.
    #[doc(hidden)]
    pub fn backup(&self) -> Result<(Vec<u8>, TransactionId), StateError> {
        let view = self.usable_view()?;
        let last = self.last_transaction(&view)?;
        let mut encoder = Encoder::default();
        encoder.option(self.log_id().as_deref(), Encoder::text);
        encoder.raw(&view.image()?.0);
        let contents = self
            .keys()
            .encrypt(Seal::Checksum.seal(MAGIC, &packed(encoder.finish()))?)?;
        Ok(([MAGIC.as_bytes(), &contents].concat(), TransactionId(last)))
    }

    /// Restores a backup into an empty state, and returns its last transaction. Messages refer to
    /// the backup as `what`. The head of each record passes through `mark`.
    ///
    /// # Errors
    /// Fails if the state is not empty or cannot be written, or if the backup is damaged or cannot
    /// be decrypted.
    #[doc(hidden)]
    pub fn restore(
        &self,
        backup: &[u8],
        what: &str,
        mark: fn(Head) -> Head,
    ) -> Result<TransactionId, StateError> {
        let (id, image, last) = self.read_backup(backup, what)?;
        let heads = crate::view::of_image(&image, what.as_ref())?
            .heads()?
            .into_iter();
        let marks = Commit {
            transaction: last.0,
            changes: heads
                .map(|(address, head)| Change::Head(address, Box::new(mark(head))))
                .collect(),
            ..Commit::default()
        };
        let (image, ()) = image
            .edited(|to| marks.apply(to, &mut Junctions::default()))
            .map_err(|failure| failure.about(what.as_ref()))?;
        self.keys().all()?;
        self.check_empty()?;
        let mut exclusive = self.exclusive("state restore")?;
        self.check_empty()?;
        if let Exclusive::Remote(session) = &mut exclusive {
            session.adopt(id.clone());
            session.skip_used_numbers();
        }
        self.reserve(&mut exclusive, Arrival::Restore)?;
        match exclusive {
            Exclusive::File(path, lock) => {
                // Any call notes belong to the state that was lost.
                calls::remove(path);
                self.write_file(path, &lock, image, !self.keys().is_empty(), id)?;
            }
            Exclusive::Remote(mut session) => session.replace(image)?,
        }
        Ok(last)
    }

    fn check_empty(&self) -> Result<(), StateError> {
        let help = "A restore never replaces a state. Set $settings.state to an empty location, \
                    or move this state away first.";
        let view = self.any_view().map_err(|error| match error.kind {
            StateErrorKind::Damaged => StateError {
                help: help.to_owned(),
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

    fn read_backup(
        &self,
        backup: &[u8],
        what: &str,
    ) -> Result<(Option<String>, Image, TransactionId), StateError> {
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
                    "Backups are written by pravo state backup, not by pravo state pull.",
                ),
            });
        };
        let contents = Seals::from(Seal::Checksum)
            .open(MAGIC, &self.keys().decrypt(contents.to_vec(), what)?)
            .ok_or_else(|| damaged(what))?;
        let (id, image) = decode(&contents).map_err(|_| damaged(what))?;
        let view = crate::view::of_image(&image, what.as_ref())?;
        view.records()?;
        let last = view.last_transaction()?.ok_or_else(|| damaged(what))?;
        Ok((id, image, TransactionId(last.id)))
    }
}

fn decode(contents: &[u8]) -> Result<(Option<String>, Image), Broken> {
    let contents = unpacked(contents)?;
    let mut decoder = Decoder::new(&contents);
    Ok((
        decoder.option(Decoder::text)?.map(str::to_owned),
        Image(decoder.rest().to_vec()),
    ))
}

fn damaged(what: &str) -> StateError {
    state_error(
        StateErrorKind::Damaged,
        format!("{what} is damaged: it was modified or truncated"),
        "Use another copy. A backup is a binary file.",
    )
}

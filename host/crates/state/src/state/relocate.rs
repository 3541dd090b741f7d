//! Writing a whole state anew: in another store, or under other keys.

use std::path::Path;

use pravo_model::state::{StateError, StateView as _};
use redb::ReadableDatabase as _;

use super::frozen::{Frozen, conclude};
use super::{State, Storage, refused};
use crate::commit::Commit;
use crate::crypto::Seal;
use crate::guard::guarded;
use crate::image::{Extent, Image};
use crate::junctions::Junctions;
use crate::lock::Lock;
use crate::log::{Guard, Log, Session};
use crate::{open, view};

const MOVE: &str = "state move-to";
const REKEY: &str = "state rekey";

/// A locked state that is about to be replaced.
enum Destination<'a> {
    File(&'a Path, Box<Lock>),
    Remote(Box<Session>),
}

impl State {
    /// Moves the state with its history, and leaves this one frozen. A move that was cut off is finished.
    ///
    /// # Errors
    /// Where the target holds another state, or one of the two cannot be written.
    pub async fn move_to(&self, target: &State) -> Result<(), StateError> {
        target.keys().all()?;
        let lock = self.any_lock(MOVE)?;
        let destination = target.patiently(|| match target.storage() {
            Storage::File(path) => Ok(Destination::File(path, Box::new(Lock::take(path, MOVE)?))),
            Storage::Remote(log, _) => Ok(Destination::Remote(Box::new(Session::lock(log, MOVE)?))),
        })?;
        let (here, there) = (self.any_view()?, target.any_view()?);
        let Some(last) = here.last_transaction()? else {
            return Err(refused(format!("there is no state at {self}"), "Move a state first, and change $settings.state afterwards."));
        };
        let is_same = here.key() == there.key();
        let is_free = match there.last_transaction()? {
            None => true,
            // What this state left behind when it moved away from there.
            Some(theirs) => is_same && theirs.id <= last.id && matches!(Frozen::of(target, &there)?, Some(Frozen::Moved { .. })),
        };
        let frozen = Frozen::of(self, &here)?;
        drop((here, there));
        match frozen {
            Some(Frozen::Moved { .. }) if is_same && !is_free => return Ok(()),
            _ if !is_free => return Err(refused(format!("there is a state at {target} already"), "Nothing was changed. Name a place that is free.")),
            Some(Frozen::Moved { to }) if to == target.name => {}
            Some(frozen) => return Err(frozen.refusal(self)),
            None => conclude(lock.write()?, Vec::new(), Frozen::annotation(Some(&Frozen::Moved { to: target.name.clone() }))).await?,
        }
        let image = self.thawed(self.any_view()?.image()?)?;
        match destination {
            Destination::File(path, lock) => target.write_file(path, &lock, image, !target.keys().is_empty()),
            Destination::Remote(mut session) => session.replace(image),
        }
    }

    fn thawed(&self, image: Image) -> Result<Image, StateError> {
        let commit = Commit { image: Some(image), annotations: Frozen::annotation(None), ..Commit::default() };
        let thawed = guarded(|| {
            let database = open::in_memory([0; 32])?;
            open::transact(&database, |to| commit.apply(to, &mut Junctions::default()))?;
            Image::of(&database.begin_read()?, Extent::WithHistory)
        });
        thawed.map_err(|failure| failure.about(self.name.as_ref()))
    }

    /// Encrypts the state and its history with a new data key that exactly the keys of the settings open; or decrypts it.
    ///
    /// # Errors
    /// Where a key is missing, or the state cannot be written.
    pub fn rekey(&self, encrypt: bool) -> Result<(), StateError> {
        if self.keys().all()?.is_empty() {
            let help = r#"For example: $settings: state: encryption: keys: [{passphrase_env: "STATE_PASSPHRASE"}]"#;
            return Err(refused(format!("the settings name no keys for the state {self}"), help));
        }
        self.patiently(|| match self.storage() {
            Storage::Remote(log, _) => log.rekey(REKEY, if encrypt { Seal::new_key()? } else { Seal::Checksum }),
            // A new file, because the free pages of the old one keep what they held.
            Storage::File(path) => {
                let lock = Lock::take(path, REKEY)?;
                let image = if open::is_plain(path)? { view::open(path, [0; 32]) } else { self.any_view() }?.image()?;
                self.write_file(path, &lock, image, encrypt)
            }
        })
    }

    fn write_file(&self, path: &Path, lock: &Lock, image: Image, encrypt: bool) -> Result<(), StateError> {
        if !encrypt {
            return open::create(path, |transaction| image.restore(transaction));
        }
        open::replace_with(path, |new| {
            Session::new(&Log::in_file(new, self.around.clone())?, lock.holder.clone(), Guard::File { _lock: None })?.replace(image)
        })
    }
}

//! Rewrites an entire state, either to another store or with different keys.

use std::collections::BTreeSet;

use pravo_diag::{Subcommand, message};
use pravo_model::state::{Annotation, AnnotationKey, StateCommand, StateError, StateView as _};

use super::exclusive::ExclusiveLock;
use super::frozen::{Frozen, conclude};
use super::{Arrival, Backend, State, Storage, refused};
use crate::commit::Commit;
use crate::crypto::Seal;
use crate::encode::json_bytes;
use crate::image::TableImage;
use crate::junctions::JunctionCache;
use crate::lock::FileLock;
use crate::log::remove_cache;
use crate::view::View;
use crate::{open, view};

const MOVE: &str = StateCommand::MoveState.name();
const REKEY: &str = "state rekey";

/// The progress of a move.
enum Progress {
    NotBegun,
    Frozen,
    Done,
}

impl State {
    /// Moves the state and its history to `target`, and leaves this copy frozen. It also finishes
    /// an interrupted move.
    ///
    /// The order keeps the two copies from both being usable: the target is marked as a
    /// destination, then the source is frozen, and only then does the target get the tables.
    ///
    /// # Errors
    /// Fails if the target contains a different state, or either state cannot be written.
    pub async fn move_to(&self, target: &State) -> Result<(), StateError> {
        target.keys().all()?;
        // Taking a lock writes to a log, so run all checks before that as well.
        self.progress(target)?;

        let lock = self.lock_even_if_frozen(MOVE)?;
        let mut destination = target.exclusive(MOVE)?;
        let arrival = Arrival::Move {
            from: self.name.clone(),
        };
        match self.progress(target)? {
            Progress::Done => return Ok(()),
            Progress::Frozen => target.reserve(&mut destination, arrival)?,
            Progress::NotBegun => {
                // Do not freeze a state whose history cannot be read.
                self.view_even_if_frozen()?.image()?;
                // The frozen state directs users to the destination, so that must not look like a
                // new state by then.
                target.reserve(&mut destination, arrival)?;
                conclude(
                    lock.write()?,
                    Vec::new(),
                    Frozen::annotation(Some(&Frozen::Moved {
                        to: target.name.clone(),
                    })),
                )
                .await?;
            }
        }

        let arrived = self.unfrozen_image().and_then(|image| match destination {
            ExclusiveLock::File(path, lock) => {
                target.write_file(path, &lock, image, !target.keys().is_empty(), None)
            }
            ExclusiveLock::Remote(mut session) => session.replace(image),
        });
        let advice = message!(
            "The state {self} is frozen now. Run the same command again, or abandon the move \
             with {}.",
            Subcommand::StateUnfreeze
        );
        arrived.map_err(|error| StateError {
            help: if error.help.is_empty() {
                advice
            } else {
                message!("{} {}", error.help, advice)
            },
            ..error
        })?;

        if let Some(id) = self.log_id() {
            remove_cache(&self.context.root, &id);
        }
        Ok(())
    }

    /// Fails if [`State::move_to`] would refuse. Nothing is written.
    ///
    /// # Errors
    /// If the target contains a different state, or either state cannot be read.
    pub fn check_move_to(&self, target: &State) -> Result<(), StateError> {
        target.keys().all()?;
        if let Progress::NotBegun = self.progress(target)? {
            self.view_even_if_frozen()?.image()?;
        }
        Ok(())
    }

    /// Marks `target` as the destination of this state, so that nobody takes it for a new state
    /// while other states are moved first.
    ///
    /// # Errors
    /// If `target` cannot be written.
    pub fn announce_move_to(&self, target: &State) -> Result<(), StateError> {
        if target.view_even_if_frozen()?.last_transaction()?.is_some() {
            return Ok(());
        }
        let from = self.name.clone();
        target.reserve(&mut target.exclusive(MOVE)?, Arrival::Move { from })
    }

    /// Finds out how far a move to `target` has got. Fails if the move is not possible.
    ///
    /// States with the same fingerprint key are copies of one state. `NotBegun` means that the
    /// source is still usable, `Frozen` that it is frozen for this target but has not arrived, and
    /// `Done` that the target has all of its transactions.
    fn progress(&self, target: &State) -> Result<Progress, StateError> {
        let source_view = self.view_even_if_frozen()?;
        let Some(last) = source_view.last_transaction()? else {
            return Err(refused(
                format!("there is no state at {self}"),
                "Check $settings.state and the variables that it uses.",
            ));
        };
        let frozen = Frozen::of(self, &source_view)?;
        let has_begun = matches!(&frozen, Some(Frozen::Moved { to }) if *to == target.name);
        let taken = |which: &str| {
            let help = if has_begun {
                message!(
                    "The state {self} is frozen for this move. If it never arrived, abandon the \
                     move with {}, and choose an unused location.",
                    Subcommand::StateUnfreeze
                )
            } else {
                "Nothing was moved. Choose an unused location.".into()
            };
            refused(format!("there is already a state at {target}{which}"), help)
        };

        let target_view = target.view_even_if_frozen().map_err(|error| {
            if target.has_other_keys() {
                taken(", whose encryption differs")
            } else {
                error
            }
        })?;

        let has_same_key = source_view.key() == target_view.key();
        let target_last = target_view.last_transaction()?;
        let is_free = match &target_last {
            None => true,
            // This is the frozen copy that remained when this state moved away from there.
            Some(target_last) => {
                has_same_key
                    && target_last.id <= last.id
                    && matches!(
                        Frozen::of(target, &target_view)?,
                        Some(Frozen::Moved { .. })
                    )
            }
        };
        // A backup that was restored there has the same key, but lacks the transaction that
        // recorded the move.
        let has_arrived = has_same_key
            && !is_free
            && target_last.is_some_and(|target_last| target_last.id >= last.id);

        match frozen {
            Some(Frozen::Moved { .. }) if has_arrived => Ok(Progress::Done),
            _ if !is_free => Err(taken("")),
            _ if has_begun => Ok(Progress::Frozen),
            Some(frozen) => Err(frozen.refusal(self)),
            None => Ok(Progress::NotBegun),
        }
    }

    /// Whether this location contains a state whose encryption does not match the settings.
    fn has_other_keys(&self) -> bool {
        let is_plain = if let Storage::File(path) = self.storage() {
            open::is_plain(path).ok()
        } else {
            None
        };
        match self.backend() {
            Backend::Tables(_) | Backend::Memory(_) => is_plain == Some(false),
            Backend::Log(log) => is_plain == Some(true) || log.rejects_keys(),
        }
    }

    /// The image that the destination receives, which is no longer frozen.
    fn unfrozen_image(&self) -> Result<TableImage, StateError> {
        let view = self.view_even_if_frozen()?;
        let mut annotations = Frozen::annotation(None);
        if let Some(id) = self.log_id() {
            let mut logs = earlier_logs(&view)?;
            logs.insert(id);
            annotations.push(AnnotationKey::EarlierLogs.set(Some(json_bytes(&logs))));
        }
        self.annotated(&view, annotations)
    }

    /// The image of `view` with `annotations` applied.
    pub(super) fn annotated(
        &self,
        view: &View,
        annotations: Vec<Annotation>,
    ) -> Result<TableImage, StateError> {
        let edited = view.image()?.edited(|tables| {
            Commit {
                annotations,
                ..Commit::default()
            }
            .apply(tables, &mut JunctionCache::default())
        });
        edited
            .map(|(image, ())| image)
            .map_err(|failure| failure.about(self.name.as_ref()))
    }

    /// Removes the caches of the stores that this state has moved away from. A checkout never opens
    /// an old store again, so its cache of that store would survive every rekey and purge.
    pub(super) fn remove_earlier_caches(&self, view: &View) -> Result<(), StateError> {
        earlier_logs(view)?
            .into_iter()
            .filter(|id| Some(id) != self.log_id().as_ref())
            .for_each(|id| remove_cache(&self.context.root, &id));
        Ok(())
    }

    /// Encrypts the state and its history with a new data key that only the configured keys can
    /// open. If `encrypt` is false, decrypts it instead.
    ///
    /// # Errors
    /// Fails if the state does not exist, a key is missing, or the state cannot be written.
    pub fn rekey(&self, encrypt: bool) -> Result<(), StateError> {
        if self.keys().all()?.is_empty() {
            let help = r#"For example: $settings: state: encryption: keys: [{passphrase_env: "STATE_PASSPHRASE"}]"#;
            return Err(refused(
                format!("the settings list no encryption keys for the state {self}"),
                help,
            ));
        }
        if !encrypt {
            self.context.operator.allow_plain_text(self)?;
        }
        self.replace_data_key(encrypt)
    }

    pub(super) fn replace_data_key(&self, encrypt: bool) -> Result<(), StateError> {
        self.retry_while_locked(|| match self.storage() {
            Storage::Remote(log, _) => {
                let log = log.accepting_plain()?;
                self.last_transaction(&log.view()?)?;
                log.rekey(
                    REKEY,
                    if encrypt {
                        Seal::new_key()?
                    } else {
                        Seal::Checksum
                    },
                )
            }
            Storage::File(path) => {
                let view = || {
                    if open::is_plain(path)? {
                        view::open(path, [0; 32])
                    } else {
                        self.view_even_if_frozen()
                    }
                };
                self.last_transaction(&view()?)?;
                let lock = FileLock::take(path, REKEY, &self.context.environment)?;
                let image = view()?.image()?;
                self.write_file(path, &lock, image, encrypt, self.log_id())
            }
        })
    }
}

/// The value of [`AnnotationKey::EarlierLogs`].
type LogIds = BTreeSet<String>;

pub(crate) fn earlier_logs(view: &View) -> Result<LogIds, StateError> {
    Ok(AnnotationKey::EarlierLogs
        .read_json(view)?
        .unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_annotation_is_read_and_written() {
        let fixture = r#"["00ff","1a2b"]"#;
        let value: LogIds = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&value).unwrap(), fixture);
    }
}

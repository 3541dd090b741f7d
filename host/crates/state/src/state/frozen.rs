//! No transaction can span two stores, so an operation on two states first freezes the source.
//! Nothing can read or write a frozen state until the same operation is run again and finishes. Two
//! usable states therefore never contain the same object.

use pravo_diag::{Flag, Subcommand, message};
use pravo_model::Address;
use pravo_model::state::{
    Annotation, AnnotationKey, Change, StateError, StateView, StateWriter, TransactionRecord,
};
use serde::{Deserialize, Serialize};

use super::{Arrival, Backend, State, refused};
use crate::encode::json_bytes;
use crate::error::StorageFailure;

/// Why a state is frozen.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Frozen {
    /// It has moved permanently to another store.
    Moved { to: String },
    /// Records are being transferred to the state that expects this ID.
    Giving {
        id: String,
        from: Address,
        to: Address,
        state: String,
    },
    /// It has no transaction yet, and is the destination of a move or restore.
    Awaiting(Arrival),
}

impl Frozen {
    /// Returns why the state is frozen, if it is.
    pub(super) fn of(state: &State, view: &dyn StateView) -> Result<Option<Self>, StateError> {
        if let Backend::Log(log) = state.backend()
            && let Some(arrival) = log.awaited()
            && view.last_transaction()?.is_none()
        {
            return Ok(Some(Self::Awaiting(arrival)));
        }
        let unknown = |_| {
            StorageFailure::Foreign("it is frozen for a reason that this pravo does not know")
                .about(state.name.as_ref())
        };
        AnnotationKey::Frozen
            .read(view)?
            .map(|bytes| serde_json::from_slice(&bytes).map_err(unknown))
            .transpose()
    }

    /// The annotation that freezes a state, or unfreezes it if `frozen` is `None`.
    pub(super) fn annotation(frozen: Option<&Self>) -> Vec<Annotation> {
        vec![AnnotationKey::Frozen.set(frozen.map(json_bytes))]
    }

    pub(super) fn refusal(&self, frozen: &State) -> StateError {
        match self {
            Self::Moved { to } => refused(
                format!("the state {frozen} has moved to {to}"),
                message!(
                    "Set $settings.state to that backend. If {} was interrupted, run it again \
                     first.",
                    Subcommand::StateMoveTo
                ),
            ),
            Self::Giving {
                from, to, state, ..
            } => refused(
                format!(
                    "the state {frozen} is in the middle of moving {from} to the state {state}"
                ),
                message!(
                    "If that move was interrupted, repeat the apply of both roots, or finish it \
                     with: {}",
                    Subcommand::StateMv
                        .with_quoted(from)
                        .with_quoted(to)
                        .with_flag(Flag::ToRoot)
                        .with_word("DIR")
                ),
            ),
            Self::Awaiting(arrival) => arrival.refusal(frozen),
        }
    }
}

/// Commits the last changes of a transaction, and ends it.
pub(super) async fn conclude(
    writer: Box<dyn StateWriter>,
    changes: Vec<Change>,
    annotations: Vec<Annotation>,
) -> Result<(), StateError> {
    writer.commit(changes, annotations).await?;
    writer
        .finish(TransactionRecord::default(), Vec::new())
        .await
}

impl State {
    /// Whether a move to another store has begun or ended.
    pub fn has_moved(&self) -> bool {
        let frozen = self
            .view_even_if_frozen()
            .and_then(|view| Frozen::of(self, &view));
        matches!(frozen, Ok(Some(Frozen::Moved { .. })))
    }

    /// A view even of a frozen state, which only serves to find out whose state this is.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn inspect(&self) -> Result<Box<dyn StateView>, StateError> {
        Ok(Box::new(self.view_even_if_frozen()?))
    }

    /// Whether a move to `target` has begun or ended.
    pub fn has_moved_to(&self, target: &State) -> bool {
        let frozen = self
            .view_even_if_frozen()
            .and_then(|view| Frozen::of(self, &view));
        matches!(frozen, Ok(Some(Frozen::Moved { to })) if to == target.name)
    }

    /// Leaves a frozen state without records here, which sends whoever looks here to `target`.
    /// Does nothing if there is a state already.
    ///
    /// # Errors
    /// Fails if the state cannot be written.
    pub async fn redirect_to(
        &self,
        target: &State,
        mut annotations: Vec<Annotation>,
    ) -> Result<(), StateError> {
        let lock = self.lock_even_if_frozen("state create")?;
        if self.view_even_if_frozen()?.last_transaction()?.is_some() {
            return Ok(());
        }
        let to = target.name.clone();
        annotations.extend(Frozen::annotation(Some(&Frozen::Moved { to })));
        conclude(lock.write()?, Vec::new(), annotations).await
    }

    /// Abandons a move whose destination is lost. Returns whether the state was frozen.
    ///
    /// # Errors
    /// Fails if the state cannot be written.
    pub async fn unfreeze(&self) -> Result<bool, StateError> {
        let lock = self.lock_even_if_frozen("state unfreeze")?;
        match Frozen::of(self, &self.view_even_if_frozen()?)? {
            None => Ok(false),
            Some(Frozen::Awaiting(arrival)) => Err(arrival.refusal(self)),
            Some(_) => conclude(lock.write()?, Vec::new(), Frozen::annotation(None))
                .await
                .map(|()| true),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_annotation_is_read_and_written() {
        for fixture in [
            r#"{"moved":{"to":"s3://infra/shop"}}"#,
            r#"{"giving":{"id":"00ff","from":"a","to":"b","state":"data/pravo.state"}}"#,
            r#"{"awaiting":"restore"}"#,
            r#"{"awaiting":{"move":{"from":"pravo.state"}}}"#,
        ] {
            let value: Frozen = serde_json::from_str(fixture).unwrap();
            assert_eq!(serde_json::to_string(&value).unwrap(), fixture);
        }
    }
}

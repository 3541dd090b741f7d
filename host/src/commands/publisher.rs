//! `$publish`: an apply leaves values in the state for other roots.

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use pravo_model::Address;
use pravo_model::specification::Output;
use pravo_model::state::{Annotation, Change, Object, StateError, StateWriter, TransactionId, TransactionRecord};

use crate::exit::Failure;
use crate::published::PUBLISHED;
use crate::render::json::value_to_json;
use crate::workspace::Workspace;

const FIELD: &str = "$publish";

/// `$publish`, evaluated against the state, as it is stored.
async fn evaluate(workspace: &Workspace) -> Result<Option<Vec<u8>>, Failure> {
    if !workspace.root_settings.publishes {
        return Ok(None);
    }
    let Output { value, sensitive } = super::output::read(workspace, &workspace.conversations(), Some(FIELD)).await?;
    super::output::known(&value, FIELD)?;
    if value.as_map().is_none() {
        return Err(Failure::message("specification.publish", "$publish is a struct of named values, such as $publish: network_id: vpc.id"));
    }
    let object = Object { attributes: value_to_json(&value).to_string().into_bytes(), schema_version: 0, private: Vec::new(), sensitive };
    serde_json::to_vec(&object).map(Some).map_err(|error| Failure::message("specification.publish", error.to_string()))
}

/// Whether an apply without actions would publish other values.
pub(super) async fn is_outdated(workspace: &Workspace) -> bool {
    // Data sources without a record are not known yet; the apply records them first.
    workspace.root_settings.publishes && evaluate(workspace).await.ok() != workspace.view().ok().and_then(|view| view.annotation(PUBLISHED).ok())
}

/// What becomes of the published values after an apply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Publication {
    /// The specification was not applied in full, so its values may not be true.
    Keep,
    Renew,
    Withdraw,
}

/// A writer whose transaction stays open after the engine has finished, so that values are published in it and under its lock.
pub(super) struct Publisher {
    writer: Box<dyn StateWriter>,
    outcome: OnceLock<TransactionRecord>,
}

impl Publisher {
    pub(super) fn new(writer: Box<dyn StateWriter>) -> Arc<Self> {
        Arc::new(Self { writer, outcome: OnceLock::new() })
    }

    /// Publishes, and ends the transaction also where that fails.
    pub(super) async fn conclude(&self, workspace: &Workspace, publication: Publication) -> Result<(), Failure> {
        let Some(outcome) = self.outcome.get() else { return Ok(()) };
        let published = self.publish(workspace, publication).await;
        self.writer.finish(outcome.clone()).await?;
        published
    }

    async fn publish(&self, workspace: &Workspace, publication: Publication) -> Result<(), Failure> {
        let values = match publication {
            Publication::Keep => return Ok(()),
            Publication::Renew => evaluate(workspace).await?,
            Publication::Withdraw => None,
        };
        if values != workspace.view()?.annotation(PUBLISHED)? {
            self.writer.commit_annotated(Vec::new(), vec![(PUBLISHED.to_owned(), values)]).await?;
        }
        Ok(())
    }
}

#[async_trait]
impl StateWriter for Publisher {
    fn transaction(&self) -> TransactionId {
        self.writer.transaction()
    }

    async fn commit(&self, changes: Vec<Change>) -> Result<(), StateError> {
        self.writer.commit(changes).await
    }

    async fn commit_annotated(&self, changes: Vec<Change>, annotations: Vec<Annotation>) -> Result<(), StateError> {
        self.writer.commit_annotated(changes, annotations).await
    }

    fn calling(&self, address: &Address) -> Result<(), StateError> {
        self.writer.calling(address)
    }

    fn commits(&self) -> u64 {
        self.writer.commits()
    }

    async fn finish(&self, outcome: TransactionRecord) -> Result<(), StateError> {
        self.outcome.get_or_init(|| outcome);
        Ok(())
    }
}

//! `$publish`: the values that an apply leaves in the state for other roots.

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use pravo_model::Address;
use pravo_model::specification::Output;
use pravo_model::state::{Change, Object, StateError, StateView, StateWriter, TransactionId, TransactionRecord};

use crate::exit::Failure;
use crate::render::document::attributes;
use crate::render::json::value_to_json;
use crate::workspace::Workspace;

const FIELD: &str = "$publish";
/// The annotation. It holds an [`Object`] as JSON.
const PUBLISHED: &str = "published";

/// What the root of a state has published.
pub(crate) fn read(state: &dyn StateView) -> Result<Option<Output>, Failure> {
    let Some(bytes) = state.annotation(PUBLISHED)? else { return Ok(None) };
    let object: Object = serde_json::from_slice(&bytes).map_err(|_| Failure::message("state.damaged", "the published values cannot be read"))?;
    Ok(Some(Output { value: attributes(&object), sensitive: object.sensitive }))
}

/// `$publish`, evaluated against the state, as it is stored.
async fn evaluate(workspace: &Workspace) -> Result<Option<Vec<u8>>, Failure> {
    if !workspace.root_settings.publishes {
        return Ok(None);
    }
    let Output { value, sensitive } = crate::commands::output::read(workspace, &workspace.conversations(), Some(FIELD)).await?;
    crate::commands::output::known(&value, FIELD)?;
    if value.as_map().is_none() {
        return Err(Failure::message("specification.publish", "$publish is a struct of named values, such as $publish: network_id: vpc.id"));
    }
    let object = Object { attributes: value_to_json(&value).to_string().into_bytes(), schema_version: 0, private: Vec::new(), sensitive };
    serde_json::to_vec(&object).map(Some).map_err(|error| Failure::message("specification.publish", error.to_string()))
}

/// Whether an apply without actions would publish other values.
pub(crate) async fn is_outdated(workspace: &Workspace) -> bool {
    // Data sources without a record are not known yet; the apply records them first.
    workspace.root_settings.publishes && evaluate(workspace).await.ok() != workspace.view().ok().and_then(|view| view.annotation(PUBLISHED).ok())
}

/// What becomes of the published values after an apply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Publication {
    /// The specification was not applied in full, so its values may not be true.
    Keep,
    Renew,
    Withdraw,
}

/// A writer whose transaction stays open after the engine has finished, so that values are published in it and under its lock.
pub(crate) struct Publisher {
    writer: Box<dyn StateWriter>,
    outcome: OnceLock<TransactionRecord>,
}

impl Publisher {
    pub(crate) fn new(writer: Box<dyn StateWriter>) -> Arc<Self> {
        Arc::new(Self { writer, outcome: OnceLock::new() })
    }

    /// Publishes, and ends the transaction also where that fails.
    pub(crate) async fn conclude(&self, workspace: &Workspace, publication: Publication) -> Result<(), Failure> {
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

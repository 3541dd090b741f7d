//! Compares all records with the infrastructure.

use std::collections::HashSet;
use std::sync::Arc;

use pravo_engine::DriftReport;
use pravo_model::Address;
use pravo_model::state::{StateCommand, StateStore as _, StateWriter};

use super::apply::publisher::Publisher;
use super::outputs::{OutputUpdate, OutputWatch};
use crate::loader::gitignore::refuse_state_in_git;
use crate::{Error, Workspace};

const COMMAND: &str = StateCommand::AcceptDrift.name();

impl Workspace {
    /// Reads every object. With `accept`, the differences are recorded in the state. Also returns
    /// the objects that an earlier apply may have changed.
    pub async fn drift(&self, accept: bool) -> Result<(DriftReport, HashSet<Address>), Error> {
        if accept {
            self.loader.trust().allow_state_changes()?;
            refuse_state_in_git(&self.loader, &self.settings().state)?;
        }
        self.loaded.verify_providers()?;
        self.warm_up(None);
        let mut view = self.view()?;
        if accept {
            self.state_check().report(&*view)?;
        } else {
            self.state_check().report_for_reading(&*view)?;
        }
        let mut accepting = None;
        // A state that does not exist has no drift, so it is not created.
        if accept && view.last_transaction()?.is_some() {
            drop(view);
            let writer = self.store.write(COMMAND)?;
            let publisher = Publisher::new(writer, Vec::new(), OutputWatch::default());
            accepting = Some((publisher, OutputUpdate::begin(self)?));
            view = self.view()?;
        }
        let heads = view.heads()?.into_iter();
        let affected = heads
            .filter_map(|(address, head)| head.is_marked().then_some(address))
            .collect();
        let writer = accepting
            .as_ref()
            .map(|(publisher, _)| Arc::clone(publisher) as Arc<dyn StateWriter>);
        let report = self
            .engine(&self.loaded.front_end())
            .drift(&*view, writer, COMMAND)
            .await
            .map_err(|failure| self.loaded.with_sources(failure))?;
        drop(view);

        if let Some((publisher, outputs)) = accepting {
            let earlier = Box::pin(outputs.after_refresh(&*publisher))
                .await
                .and_then(|()| outputs.closing_annotation(publisher.transaction()));
            let annotations = earlier.iter().flatten().cloned().collect();
            publisher.conclude(annotations).await?;
            earlier?;
        }
        Ok((report, affected))
    }
}

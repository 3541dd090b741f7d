//! `pravo state list`

use pravo_model::Address;
use pravo_model::state::StateView;
use pravo_workspace::Error;
use pravo_workspace::state::RootState;
use serde_json::json;

use crate::context::CommandContext;
use crate::exit::{Done, Outcome};
use crate::terraform::addresses::{AddressArgument, addresses_of};

/// Which records to list.
pub(in crate::commands) struct RecordFilter {
    /// Empty for all addresses.
    addresses: Vec<Address>,
    id: Option<String>,
}

impl RecordFilter {
    pub(super) fn new(addresses: &[AddressArgument], id: Option<String>) -> Self {
        Self {
            addresses: addresses_of(addresses),
            id,
        }
    }

    pub(in crate::commands) fn select(
        &self,
        state: &RootState,
        view: &dyn StateView,
    ) -> Result<Vec<Address>, Error> {
        let found = state.select(view, &self.addresses)?;
        match &self.id {
            Some(id) => RootState::with_id(view, found, id),
            None => Ok(found),
        }
    }
}

pub(super) fn run(
    context: &CommandContext,
    state: &RootState,
    filter: &RecordFilter,
    is_json: bool,
) -> Outcome {
    let found = filter.select(state, &*state.view()?)?;
    if is_json {
        context.terminal.json(&json!(found));
    } else {
        let lines = found.iter().map(|address| format!("{address}\n"));
        context.terminal.print(&lines.collect::<String>());
    }
    Ok(Done::Success)
}

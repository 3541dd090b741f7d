//! The strict form of a [migration](crate::migrate): single objects at fixed addresses, all of
//! which fail if one is rejected.

use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, codes};
use pravo_model::Address;
use pravo_model::provider::Providers;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, Object, StateView};

use super::{Conversations, migrate};
use crate::migrate::{Fate, ForeignRecord, Migration, Objects};
use crate::run::failure::Failure;

/// An object from another program's state.
#[derive(Clone, Debug, PartialEq)]
pub struct Foreign {
    /// Its name there.
    pub name: String,
    /// Its address in the specification.
    pub address: Address,
    /// Type in the provider's schema.
    pub type_name: String,
    /// The object, in any version of the schema.
    pub object: Object,
    /// Whether it is to be replaced.
    pub tainted: bool,
}

/// The result of [`adopt`].
#[derive(Clone, Debug, Default)]
pub struct Adoption {
    /// The records, and the configurations of their providers, to be written together.
    pub changes: Vec<Change>,
    /// Where each object went.
    pub adopted: Vec<(Foreign, Address)>,
    /// The objects for which the specification has no resource.
    pub left: Vec<Foreign>,
    /// Warnings from providers.
    pub warnings: Vec<Diagnostic>,
    /// The sources that they point into.
    pub sources: SourceMap,
}

/// Converts objects into records, which their providers upgrade to the current schemas. Writes
/// nothing.
///
/// # Errors
/// If the specification is invalid, an address already has a record, or a provider rejects an
/// object.
pub async fn adopt(
    conversations: &dyn Conversations,
    providers: Arc<dyn Providers>,
    state: &dyn StateView,
    objects: Vec<Foreign>,
) -> Result<Adoption, Failure> {
    let records: Vec<ForeignRecord> = objects.iter().cloned().map(record).collect();
    let Migration {
        changes,
        fates,
        diagnostics,
        sources,
        ..
    } = migrate(conversations, providers, state, &records).await?;
    let mut adoption = Adoption {
        changes,
        warnings: diagnostics,
        sources,
        ..Adoption::default()
    };
    let mut errors = Vec::new();
    for (foreign, fate) in objects.into_iter().zip(fates) {
        match fate {
            Fate::Imported(address) => adoption.adopted.push((foreign, address)),
            Fate::Unplaced => adoption.left.push(foreign),
            Fate::Present(address) => errors.push(Diagnostic::error(
                codes::STATE_ADDRESS,
                format!("{address} already has a record: {}", foreign.name),
            )),
            Fate::Refused(why) => errors.push(why),
        }
    }
    if errors.is_empty() {
        Ok(adoption)
    } else {
        Err(Failure::new(errors, adoption.sources))
    }
}

/// Describes an object as a foreign record whose only possible address is the given one.
fn record(
    Foreign {
        name,
        address,
        type_name,
        object,
        tainted,
    }: Foreign,
) -> ForeignRecord {
    let objects = Ok(Objects {
        current: Some(object),
        tainted,
        ..Objects::default()
    });
    ForeignRecord {
        block: name.clone(),
        name,
        places: vec![address],
        kind: Kind::Resource,
        type_name,
        objects,
    }
}

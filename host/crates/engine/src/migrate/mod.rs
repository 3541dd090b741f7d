//! Imports the state of another program, and prepares the records for one.
//!
//! An object is recorded only at an address where the specification has a resource of its type.
//! Anywhere else, the next apply would delete it. No record is overwritten, so a migration can be
//! repeated until everything is imported. Nothing is read from the infrastructure: the new records
//! have no fingerprints, so the next plan compares them.
//!
//! If the specification is the other program's own, the next plan has to be the same in both. Then
//! every object is recorded at its own address, even if it is about to be moved or deleted.

mod convert;
mod earlier_baseline;
mod edges;
mod existing;
mod export;
mod later_import;
mod mirror;
mod object_key;
mod placement;
pub mod rule;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use futures::StreamExt as _;
use pravo_diag::{Diagnostic, Message, SourceMap, message};
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{self, Annotation, Change, Deposed, Object, StateView};

pub use self::earlier_baseline::{EarlierBaseline, EarlierEntry};
use self::edges::ForeignEdges;
use self::existing::ExistingObjects;
pub use self::export::Exported;
pub use self::later_import::{ChangesSince, Conversions};
pub use self::mirror::Mirror;
use self::placement::{Placement, RecordPlace};
use crate::engine::Engine;
use crate::providers::pool::ProviderPool;
use crate::records::Record;
use crate::run::failure::Failure;

/// How many records are upgraded at a time.
const PARALLELISM: usize = 10;

/// What another program's state holds about one resource or data source.
#[derive(Clone, Debug, PartialEq)]
pub struct ForeignRecord {
    /// Its address there.
    pub name: String,
    /// The resource block that it is an instance of.
    pub block: String,
    /// Its possible addresses in the specification, the most specific one first.
    pub places: Vec<Address>,
    /// Resource or data source.
    pub kind: Kind,
    /// Its type in the provider's schema.
    pub type_name: String,
    /// Its objects, or why they cannot be read.
    pub objects: Result<Objects, String>,
}

/// The objects of a [`ForeignRecord`], in any version of the schema.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Objects {
    /// The object in use.
    pub current: Option<Object>,
    /// Objects that failed replacements left behind.
    pub deposed: Vec<Deposed>,
    /// Whether the current object is to be replaced.
    pub tainted: bool,
    /// Its value as of the last apply.
    pub create_before_destroy: bool,
    /// The blocks that it depends on.
    pub dependencies: BTreeSet<String>,
}

/// The provider configuration that a [`ForeignRecord`] was last applied with.
pub struct ForeignProvider {
    /// Its address there.
    pub name: String,
    /// The package of its provider.
    pub package: String,
    /// The address of the same configuration in the specification.
    pub instance: Address,
}

/// By [`ForeignRecord::name`].
pub type ForeignProviders = HashMap<String, ForeignProvider>;

/// The outcome for a [`ForeignRecord`].
#[derive(Clone, Debug)]
pub enum Fate {
    /// It gets a record at this address.
    Imported(Address),
    /// It was imported earlier, and its record is at this address.
    Present(Address),
    /// The specification has no resource for it.
    Unplaced,
    /// It cannot be imported.
    Refused(Diagnostic),
}

/// The result of a migration.
#[derive(Clone, Debug, Default)]
pub struct Migration {
    /// The new records and the configurations of their providers, to be written together.
    pub changes: Vec<Change>,
    /// One for each foreign record, in order.
    pub fates: Vec<Fate>,
    /// The names of the imported records that no resource claims.
    pub undeclared: Vec<String>,
    /// The records that are removed, because the other program no longer has their objects.
    pub forgotten: Vec<Address>,
    /// For a project, each resource as it was converted, by the first of its places. A later import
    /// compares both states with these records, whether they are new or were present already.
    pub converted: Vec<(Address, state::Record)>,
    /// Where the providers point, to be written with the changes.
    pub locations: Option<Annotation>,
    /// Warnings from providers.
    pub diagnostics: Vec<Diagnostic>,
    /// The sources that diagnostics point into.
    pub sources: SourceMap,
}

impl Engine<'_> {
    /// Converts foreign records into records, which their providers upgrade. Writes nothing.
    ///
    /// If there are `providers`, each record gets the first of its addresses, whether or not a
    /// resource is there.
    ///
    /// # Errors
    /// If the specification is invalid or the state cannot be read. A problem with a single record
    /// is reported as its [`Fate`].
    pub async fn migrate(
        &self,
        state: &dyn StateView,
        foreign: &[ForeignRecord],
        providers: Option<&ForeignProviders>,
    ) -> Result<Migration, Failure> {
        let pool = ProviderPool::new(Arc::clone(&self.providers));
        let placement = Placement::find(self.front_end, &pool, state, foreign, providers).await?;
        let existing = ExistingObjects::read(state, &placement)?;
        let mut edges = ForeignEdges::new(&placement);
        let mut migration = Migration {
            sources: placement.sources.clone(),
            ..Migration::default()
        };

        let conversions: Vec<_> = foreign
            .iter()
            .map(|one| convert(&pool, &placement, one))
            .collect();
        let mut conversions = futures::stream::iter(conversions)
            .buffered(PARALLELISM)
            .zip(futures::stream::iter(foreign));

        while let Some((converted, one)) = conversions.next().await {
            let fate = match converted {
                Ok((place, mut record, warnings)) => {
                    let fate = existing.fate(&placement, one, place, &record);
                    if one.kind == Kind::Resource && providers.is_some() {
                        let mut converted = state::Record::from(record.clone());
                        if let Some(Fate::Present(address)) = &fate {
                            converted.address = address.clone();
                        }
                        migration.converted.push((place.address.clone(), converted));
                    }
                    fate.unwrap_or_else(|| {
                        edges.add(one, &mut record.head.dependencies);
                        migration.changes.push(Change::Put(record.into()));
                        migration.diagnostics.extend(warnings);
                        if place.body.is_none() {
                            migration.undeclared.push(one.name.clone());
                        }
                        Fate::Imported(place.address.clone())
                    })
                }
                Err(fate) => fate,
            };
            migration.fates.push(fate);
        }

        if !migration.changes.is_empty() {
            migration.changes.extend(placement.changed_instances(&pool));
            migration.locations = placement.locations(&pool, state)?;
        }
        Ok(migration)
    }
}

/// Converts a foreign record. Returns its place, the new record and its provider's warnings, or the
/// fate of a record that cannot be imported.
async fn convert<'p>(
    pool: &ProviderPool,
    placement: &'p Placement<'_>,
    foreign: &'p ForeignRecord,
) -> Result<(RecordPlace<'p>, Record, Vec<Diagnostic>), Fate> {
    let objects = foreign.objects.as_ref().map_err(|reason| {
        let help = message!(
            "rewrite the state with {}, or import the object with $import",
            Message::verbatim("terraform apply -refresh-only")
        );
        Fate::Refused(refusal("tfstate.malformed", foreign, reason).with_help(help))
    })?;
    let place = placement.of(foreign)?;

    let mut diagnostics = Vec::new();
    match convert::upgraded(
        pool,
        place.instance,
        convert::placed(place, foreign, objects),
        &mut diagnostics,
    )
    .await
    {
        Ok(record) => Ok((place, record, diagnostics)),
        Err(_) => {
            let error = diagnostics
                .into_iter()
                .find(Diagnostic::is_error)
                .unwrap_or_else(|| Diagnostic::error("tfstate", "its provider failed"));
            Err(Fate::Refused(Diagnostic {
                summary: refusal(&error.code, foreign, &error.summary).summary,
                ..error
            }))
        }
    }
}

fn refusal(code: &str, foreign: &ForeignRecord, reason: impl Into<Message>) -> Diagnostic {
    Diagnostic::error(
        code,
        message!("{} was left out: {}", foreign.name, reason.into()),
    )
}

//! Rolls back to an earlier state. Its records become a specification, which is planned and applied
//! like any other.
//!
//! Only addresses that have changed since then get a body. An object is destroyed only if the
//! history shows that it was created, and created only if the history shows that it is gone.
//! Undoing an import drops the record, after restoring the object if its type allows that.

mod body;
mod events;
mod imports;
mod protection;
mod remedy;
mod replay;
mod side_effects;
mod unset;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::front_end::{Conversation, Purpose};
use pravo_model::plan::{Action, ResourceChange};
use pravo_model::specification::{Body, Kind};
use pravo_model::state::{StateView, TransactionId};
use pravo_model::{Address, Entries, Value};

use self::events::Event;
use self::imports::Imports;
use self::protection::Protection;
use self::remedy::Remedy;
use self::replay::Replay;
use crate::apply::imports::is_restorable;
use crate::diagnostics::some_of;
use crate::engine::Engine;
use crate::front_end::FrontEnd;
use crate::front_end::provider_configs::Configuring;
use crate::front_end::survey::Found;
use crate::plan::Plan;
use crate::providers::services::Services;
use crate::records::{Load, Record};
use crate::run::failure::Failure;
use crate::run::observer::Silent;
use crate::run::options::Departures;

/// Later than every transaction.
const NOW: TransactionId = TransactionId(u64::MAX);

/// A rollback to the state before a transaction.
pub struct Undo {
    /// The value for [`PlanOptions::departures`](crate::PlanOptions::departures) in its plan.
    pub departures: Departures,
    pub(crate) replay: Replay,
    /// The objects as they were.
    wanted: BTreeMap<Address, Value>,
    /// The imports that are undone after their objects have been restored.
    forgets_last: Vec<ResourceChange>,
    protection: Protection,
    /// The configurations in the current specification.
    written: HashMap<Address, Value>,
    warnings: Vec<Diagnostic>,
    services: Arc<Services>,
}

impl FrontEnd for Undo {
    fn start(&self, _: &Purpose) -> Result<Box<dyn Conversation>, Failure> {
        Ok(Box::new(self.replay.clone()))
    }
}

fn irreversible(address: &Address, why: &str) -> Diagnostic {
    Diagnostic::warning(
        "undo.irreversible",
        format!("{address} cannot be fully undone: {why}"),
    )
}

/// A warning if a change does not fully restore the earlier object.
fn shortfall(change: &ResourceChange, wanted: &Entries) -> Option<Diagnostic> {
    let is_new = change.action == Action::Create || change.action.is_replace();
    let is_lost = |planned: &Value, wanted: &Value| {
        planned != wanted && (is_new || planned.is_wholly_known())
    };
    let lost: Vec<&str> = wanted
        .iter()
        .filter(|(name, value)| is_lost(change.after.attribute(name), value))
        .map(|(name, _)| name.as_str())
        .collect();
    let detail = if lost.is_empty() {
        String::new()
    } else {
        format!(
            "These attributes may differ from their earlier values: {}.",
            lost.join(", ")
        )
    };
    let why = if is_new {
        "it is created as a new object, without the data of the old one"
    } else {
        "some of the changed attributes cannot be configured"
    };
    (is_new || !lost.is_empty()).then(|| irreversible(&change.address, why).with_detail(detail))
}

/// The record, if it has a managed object.
fn living(record: Option<Record>) -> Option<Record> {
    record.filter(|record| record.head.kind == Kind::Resource && record.object.is_some())
}

/// Whether two records have the same object, ignoring their locations, which an undo does not
/// restore.
fn is_same_object(mut old: Record, mut new: Record) -> bool {
    old.relocate(None);
    new.relocate(None);
    old.object == new.object
}

impl Engine<'_> {
    /// Prepares a rollback to the state before transaction `first`. Providers are configured from
    /// the current specification. Plan and apply with the result as the front end, and call
    /// [`Undo::close`] at the end.
    ///
    /// # Errors
    /// If the specification or the history cannot be read.
    pub async fn prepare_undo(
        &self,
        state: &dyn StateView,
        first: TransactionId,
    ) -> Result<Undo, Failure> {
        let services = Services::new(&self.providers, &(Arc::new(Silent) as _));
        let configuring = Configuring::new(self.front_end, state, &services);
        let mut specification = configuring.start()?;
        let mut undo = Undo {
            departures: Departures::default(),
            replay: Replay::new(specification.as_ref()),
            wanted: BTreeMap::new(),
            forgets_last: Vec::new(),
            protection: Protection::default(),
            written: HashMap::new(),
            warnings: Vec::new(),
            services: Arc::clone(&services),
        };
        let read = undo
            .survey(configuring, &mut specification)
            .await
            .and_then(|()| undo.read_history(state, TransactionId(first.0.saturating_sub(1))));
        if read.is_err() {
            undo.close().await;
        }
        read.map(|()| undo)
    }
}

impl Undo {
    async fn survey(
        &mut self,
        configuring: Configuring<'_>,
        specification: &mut Box<dyn Conversation>,
    ) -> Result<(), Failure> {
        let providers = self.services.pool.providers();
        let collect =
            |(instances, protection, written): &mut (Vec<_>, Protection, HashMap<_, _>), found| {
                protection.add(providers, &found);
                match found {
                    Found::Instance(instance) => {
                        instances.extend(instance.config.is_wholly_known().then_some(instance))
                    }
                    Found::Body(body) => _ = written.insert(body.address, body.config),
                }
            };
        let configured = configuring.run(specification, collect).await?;
        (self.replay.instances, self.protection, self.written) = configured.found;
        self.replay.rules = configured.rules;
        self.warnings.extend(configured.warnings);
        Ok(())
    }

    fn read_history(&mut self, state: &dyn StateView, then: TransactionId) -> Result<(), Failure> {
        let (events, affected) = (
            events::since(state, then)?,
            side_effects::since(state, then)?,
        );
        let (mut imports, mut unrestored) = (Imports::since(state, then)?, Vec::new());
        self.departures.keep = state
            .load_heads()?
            .into_iter()
            .map(|(address, _)| address)
            .collect();
        for address in state
            .load_history(then, NOW)?
            .into_iter()
            .map(|entry| entry.address)
            .collect::<BTreeSet<_>>()
        {
            let (old, new) = (
                living(state.load_at(&address, then)?),
                state.load(&address)?,
            );
            if new
                .as_ref()
                .is_some_and(|new| new.object.is_none() && !new.deposed.is_empty())
            {
                // A plan would destroy the deposed object, which may be the one that is wanted.
                self.warnings.push(
                    irreversible(&address, "its replacement is unfinished")
                        .with_help("pravo apply finishes it"),
                );
                continue;
            }
            let new = living(new);
            let is_side_effect = affected.contains(&address) && !events.contains_key(&address);
            if old
                .clone()
                .zip(new.clone())
                .is_some_and(|(old, new)| is_side_effect || is_same_object(old, new))
            {
                continue;
            }
            let events = events.get(&address).map_or(&[][..], Vec::as_slice);
            let imported = imports
                .take(state, &address)?
                .filter(|imported| is_restorable(&self.services.pool, imported));
            let is_lost_import =
                old.is_none() && new.is_none() && events == [Event::Imported, Event::Destroyed];
            if is_lost_import
                && imported
                    .as_ref()
                    .and_then(|imported| self.undo_import(imported, None))
                    .is_some()
            {
                continue;
            }
            let (remedy, warning) = remedy::choose(
                &address,
                old.is_some(),
                events,
                new.is_some(),
                self.replay.settings().language,
            );
            self.warnings.extend(warning);
            let is_preexisting = new
                .as_ref()
                .is_some_and(|new| self.protection.add_record(&self.services.pool, new));
            match (remedy, old) {
                (Remedy::Destroy, _) if !is_preexisting => {}
                (Remedy::Destroy | Remedy::Forget, _) => {
                    let imported = imported.filter(|_| remedy == Remedy::Forget);
                    if imported
                        .and_then(|imported| self.undo_import(&imported, new.as_ref()))
                        .is_none()
                    {
                        self.departures.forget.push((address.clone(), None));
                        unrestored.extend(
                            new.filter(|new| is_restorable(&self.services.pool, new))
                                .map(|new| new.address),
                        );
                    }
                }
                (Remedy::Restore, Some(old)) => match self.earlier_body(&old, new.as_ref()) {
                    Ok((body, object)) => self.restore(body, object),
                    Err(why) => {
                        self.warnings.push(irreversible(&address, &why));
                        continue;
                    }
                },
                (Remedy::Leave | Remedy::Restore, _) => continue,
            }
            self.departures.keep.remove(&address);
        }
        if !unrestored.is_empty() {
            let warning = Diagnostic::warning(
                "undo.irreversible",
                format!(
                    "the import of {} is undone, but the objects stay as they are now",
                    some_of(&unrestored)
                ),
            );
            let warning = warning.with_detail(
                "The history does not have them as they were imported, or not in a form that can \
                 be restored.",
            );
            self.warnings.push(warning.with_help(
                "to revert what pravo has changed in them, apply their earlier configuration \
                 instead",
            ));
        }
        for intent in state.load_abandoned()? {
            if intent.transaction <= then {
                self.departures.keep.insert(intent.address);
            } else if self.departures.keep.contains(&intent.address) {
                self.warnings.push(
                    irreversible(&intent.address, "a run was interrupted while changing it")
                        .with_help("run pravo apply to recover from that"),
                );
            }
        }
        let forgotten = self
            .departures
            .forget
            .iter()
            .map(|(address, _)| address)
            .chain(self.forgets_last.iter().map(|change| &change.address));
        let forgotten: BTreeSet<&Address> = forgotten.collect();
        for (before, address) in state
            .moves(then, NOW)?
            .into_iter()
            .filter(|(_, address)| !forgotten.contains(address))
        {
            self.warnings.push(irreversible(
                &address,
                &format!("it was moved from {before}, and keeps its new address"),
            ));
        }
        Ok(())
    }

    /// The body and the object that an earlier record is restored with, or the reason why it cannot
    /// be restored.
    fn earlier_body(
        &self,
        earlier: &Record,
        current: Option<&Record>,
    ) -> Result<(Body, Value), String> {
        let (mut body, mut object) =
            body::of_record(&self.services.pool, &self.replay.instances, earlier)?;
        if let Some((written, current)) = self
            .written
            .get(&earlier.address)
            .zip(current.filter(|current| current.type_name == earlier.type_name))
        {
            unset::leave_out(&self.services.pool, &mut body, &object, written, current);
        }
        self.protection
            .keep_settings(&self.services.pool, current, &mut body, &mut object);
        Ok((body, object))
    }

    fn restore(&mut self, body: Body, object: Value) {
        self.wanted.insert(body.address.clone(), object);
        self.replay.bodies.push(body);
    }

    /// Completes its plan with the imports that are undone last, and with warnings about everything
    /// that cannot be restored.
    ///
    /// # Errors
    /// If the plan destroys something that the specification protects.
    pub fn review(&self, plan: &mut Plan) -> Result<(), Failure> {
        let document = &mut plan.document;
        document
            .changes
            .iter()
            .try_for_each(|change| self.protection.check(change))
            .map_err(Failure::of)?;
        let unplanned = |address| {
            (
                address,
                irreversible(address, "the changed attributes cannot be configured"),
            )
        };
        let mut short: BTreeMap<&Address, Diagnostic> = self.wanted.keys().map(unplanned).collect();
        for change in document
            .changes
            .iter()
            .filter(|change| change.deposed.is_none())
        {
            let Some(wanted) = self.wanted.get(&change.address).and_then(Value::as_map) else {
                continue;
            };
            short.remove(&change.address);
            short.extend(shortfall(change, wanted).map(|warning| (&change.address, warning)));
        }
        document.warnings.extend(short.values().cloned());
        for body in &self.replay.bodies {
            if let Some(other) = body
                .depends_on
                .iter()
                .find(|other| short.contains_key(other))
            {
                document.warnings.push(irreversible(
                    &body.address,
                    &format!(
                        "it gets the earlier values of {other}, such as an id that no longer \
                         exists"
                    ),
                ));
            }
        }
        document.warnings.extend(self.warnings.iter().cloned());
        document.changes.extend(self.forgets_last.iter().cloned());
        document
            .changes
            .sort_by(|one, other| one.address.cmp(&other.address));
        plan.content.forgets_last = self
            .forgets_last
            .iter()
            .map(|change| change.address.clone())
            .collect();
        Ok(())
    }

    /// Closes the ephemerals that providers were configured with, and returns any warnings.
    pub async fn close(&self) -> Vec<Diagnostic> {
        self.services.ephemerals.close().await
    }
}

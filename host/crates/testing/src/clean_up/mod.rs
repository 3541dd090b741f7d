//! Destroys the real objects of a test.
//!
//! The specification only supplies the providers' configurations and the destroy-time provisioners.
//! If the last step's specification no longer works, those of the earlier steps are tried. The last
//! resort is an empty specification, with which the configurations in the state are used. The
//! engine refuses any configuration that points to another location.

mod obstacles;

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};

use pravo_diag::{Diagnostic, Flag, Subcommand, codes, message};
use pravo_engine::PROVISIONER_FAILED;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, Record, StateStore as _, TransactionRecord};
use pravo_model::{Address, Segment};
use pravo_state::State;
use pravo_workspace::scratch::{Access, warn_of_lost_provisioners};
use pravo_workspace::values::some_of;
use pravo_workspace::{AutoApprove, Error, Interrupt, Loader, PlanOptions, require_complete};
use serde_json::Value as Json;

use crate::definition::StepInputs;
use crate::durable::{Leftover, ReleasedRecord, TestDirectory};
use crate::inventory::Inventory;
use crate::report::{Failure, TestReport};
use crate::session::{TestSession, deployed_objects};

impl Leftover {
    /// What a clean-up would do. No object is changed.
    pub async fn inventory(&self, root: &Loader) -> Result<Inventory, Failure> {
        let session = TestSession::of_directory(root, &self.0)?;
        Ok(prepare_inventory(&session, &self.0, &session.state.open(root)?).await?)
    }

    /// Destroys the objects that the test has left behind. With `retry_all`, interrupted creates
    /// are assumed to have left nothing.
    pub async fn clean_up(&self, root: &Loader, retry_all: bool) -> Result<(), Failure> {
        destroy_and_remove(
            &TestSession::of_directory(root, &self.0)?,
            &self.0,
            retry_all,
        )
        .await
        .map(drop)
    }
}

/// Cleans up at the end of a test. Fails the test if an object is left, and sets `has_leftovers` if
/// the clean-up itself fails.
pub(crate) async fn after_test(
    session: &TestSession,
    durable: &TestDirectory,
    has_leftovers: &AtomicBool,
    report: &mut TestReport,
) {
    match destroy_and_remove(session, durable, false).await {
        Ok(inventory) => {
            for (address, owner) in inventory.skipped {
                report.fail(Failure::new(format!(
                    "{address} was not destroyed, because it matches {owner}"
                )));
            }
        }
        Err(failure) => {
            has_leftovers.store(true, Ordering::Relaxed);
            report.fail(failure);
        }
    }
}

/// Destroys the test's objects, and then removes the test's directory. After a failure, the
/// directory stays for `pravo test --clean-up`.
async fn destroy_and_remove(
    session: &TestSession,
    durable: &TestDirectory,
    retry_all: bool,
) -> Result<Inventory, Failure> {
    let failure = |errors: Vec<Error>| {
        let directory = durable
            .directory
            .strip_prefix(session.root.directory())
            .unwrap_or(&durable.directory)
            .display();
        Failure::new(message!(
            "the clean-up failed; the state stays in {directory} until {} succeeds",
            Subcommand::Test.with_flag(Flag::CleanUp)
        ))
        .with_errors(errors)
    };
    let inventory = destroy_all(session, durable, retry_all)
        .await
        .map_err(failure)?;
    durable.remove().map_err(|error| failure(vec![error]))?;
    Ok(inventory)
}

/// Destroys every object in the test's state, except those that a state of the root also manages.
///
/// Success is decided by the state being empty, and not by the result of an attempt.
pub(crate) async fn destroy_all(
    session: &TestSession,
    durable: &TestDirectory,
    retry_all: bool,
) -> Result<Inventory, Vec<Error>> {
    let as_list = |error| vec![error];
    let state = session.state.open(&session.root).map_err(as_list)?;
    let inventory = prepare_inventory(session, durable, &state)
        .await
        .map_err(as_list)?;
    inventory.forget_skipped(&state).await.map_err(as_list)?;

    let first_error = destroy_with_each_specification(session, durable, retry_all)
        .await
        .map_err(as_list)?;
    let mut errors: Vec<Error> = first_error.into_iter().collect();
    if session.is_scenario {
        errors = Box::pin(obstacles::destroy_the_others(
            session, durable, retry_all, errors,
        ))
        .await
        .map_err(as_list)?;
    }

    let left = remaining_addresses(&state).map_err(as_list)?;
    if left.is_empty() {
        return Ok(inventory);
    }
    let summary = format!("not destroyed: {}", some_of(left, 20));
    let mut not_destroyed = Diagnostic::error("test.clean_up", summary);
    if session.is_scenario {
        let objects = obstacles::describe_remaining(session, &state).map_err(as_list)?;
        not_destroyed = not_destroyed.with_detail(objects);
    }
    errors.push(Error::of(not_destroyed));
    Err(errors)
}

/// Tries one specification after another until no object remains. If objects remain, returns the
/// error of the first attempt that has failed.
async fn destroy_with_each_specification(
    session: &TestSession,
    durable: &TestDirectory,
    retry_all: bool,
) -> Result<Option<Error>, Error> {
    let state = session.state.open(&session.root)?;

    // The inputs of the latest step come first, and the empty specification last.
    let applied = durable.manifest().applied.clone();
    let mut attempts = applied.into_iter().chain(std::iter::once_with(|| {
        warn_of_lost_provisioners(&session.installation.loader);
        empty_specification(durable)
    }));
    let mut first_error = None;
    while !remaining_addresses(&state)?.is_empty() {
        let Some(inputs) = attempts.next() else {
            return Ok(first_error);
        };
        let Err(error) = Box::pin(destroy(session, &inputs, retry_all)).await else {
            continue;
        };

        // Another specification would destroy the object without its provisioner.
        let mut diagnostics = error.diagnostics.iter();
        if diagnostics.any(|one| one.code == PROVISIONER_FAILED) {
            return Err(error);
        }
        first_error.get_or_insert(with_own_advice(error));
    }
    Ok(None)
}

/// Inputs that load a specification without any resources or providers.
fn empty_specification(durable: &TestDirectory) -> StepInputs {
    StepInputs {
        directory: Some(durable.directory.clone()),
        files: [("empty.cue".into(), "package pravo_clean_up".into())].into(),
        ..StepInputs::default()
    }
}

/// Makes the test's records deletable, and decides which of them are deleted. The root's states are
/// read again, because the root may have been deployed since the test began.
async fn prepare_inventory(
    session: &TestSession,
    durable: &TestDirectory,
    state: &State,
) -> Result<Inventory, Error> {
    // A scenario may have imported an object that it means to keep, and its root has no other state.
    if session.is_scenario {
        return Ok(Inventory {
            deleted: remaining_addresses(state)?,
            ..Inventory::default()
        });
    }

    make_deletable(session, durable, state).await?;
    if remaining_addresses(state)?.is_empty() {
        return Ok(Inventory::default());
    }

    let manifest = durable.manifest();
    let help = message!(
        "make it readable, then run {}",
        Subcommand::Test.with_flag(Flag::CleanUp)
    );
    let others = deployed_objects(
        &session.root,
        manifest.applied.iter(),
        manifest.unique_names,
        help,
    )?;
    let workspace = session
        .loader(&empty_specification(durable), Access::Real, true)?
        .open_for_destroy()?;
    Inventory::of(&*state.view()?, &*workspace.providers(), &others)
}

/// Plans and applies one destroy of the test's state, with the specification that `inputs` select.
///
/// With `retry_all`, interrupted creates are assumed to have left nothing. A plan that would only
/// forget a record is refused, because its object would be left without a trace. Only a scenario
/// may keep an object.
async fn destroy(session: &TestSession, inputs: &StepInputs, retry_all: bool) -> Result<(), Error> {
    // The interrupt that has ended the test must not stop this too.
    let workspace = session
        .loader(inputs, Access::Real, true)?
        .with_interrupt(Interrupt::new())
        .open_for_destroy()?;
    let options = PlanOptions {
        retry_all,
        // A test checks that an identity is free before it creates the object, but a scenario does
        // not.
        adopt: !session.is_scenario,
        ..PlanOptions::default()
    };
    let pending = workspace.lock()?.plan(&options).await?;
    workspace.warn_of_skipped_provisioners(pending.plan());

    if let Some(kept) = pending
        .plan()
        .document()
        .changes
        .iter()
        .find(|change| change.action_name() == "forget")
        && !session.is_scenario
    {
        return Err(Error::message(
            "test.clean_up",
            format!("the provider of {} would keep its object", kept.address),
        ));
    }

    // Apply what can be applied even if some deletions are blocked. The blocked ones are then
    // reported in preference to the apply's own result.
    let blocked = Error::new(
        pending.plan().blocked().to_vec(),
        pending.plan().sources().clone(),
    );
    let applied = pending.apply(&AutoApprove).await.and_then(require_complete);
    if blocked.diagnostics.is_empty() {
        applied.map(drop)
    } else {
        Err(blocked)
    }
}

/// Replaces the help for an interrupted create with advice that suits a clean-up.
fn with_own_advice(mut error: Error) -> Error {
    let clean_up = Subcommand::Test.with_flag(Flag::CleanUp);
    for diagnostic in &mut error.diagnostics {
        if diagnostic.code == codes::STATE_UNCERTAIN {
            diagnostic.help = message!(
                "delete it if it exists, then run {}",
                clean_up.clone().with_flag(Flag::RetryAll)
            );
        } else if diagnostic.help.as_str().contains(Flag::Adopt.name()) {
            diagnostic.help = message!(
                "if the test has created it, delete it by hand, then run {}; if it is somebody \
                 else's, leave it, because no clean-up will delete it",
                clean_up.clone()
            );
        }
    }
    error
}

/// The addresses that may still have an object: recorded resources and interrupted operations.
fn remaining_addresses(state: &State) -> Result<std::collections::BTreeSet<Address>, Error> {
    let view = state.view()?;
    let recorded = view
        .heads()?
        .into_iter()
        .filter(|(_, head)| head.kind == Kind::Resource)
        .map(|(address, _)| address);
    Ok(recorded
        .chain(view.abandoned()?.into_iter().map(|intent| intent.address))
        .collect())
}

/// Puts the released records back, and turns off the attributes with which a deletion would leave
/// an object in place.
///
/// A released record is one that a step dropped from the state without deleting its object, and
/// that the test's manifest has kept. The manifest's list is cleared only after the commit, so that
/// a kill in between loses no object.
async fn make_deletable(
    session: &TestSession,
    durable: &TestDirectory,
    state: &State,
) -> Result<(), Error> {
    let view = state.view()?;
    durable.after_apply(&*view)?;
    let records = view.records()?;
    let instances = view.instances()?;
    let mut taken: HashSet<Address> = records
        .iter()
        .map(|record| record.address.clone())
        .chain(view.intents()?.into_iter().map(|one| one.address))
        .collect();
    drop(view);

    let mut changes: Vec<Change> = records
        .iter()
        .filter_map(|record| without_keep_flag(session, record))
        .map(|record| Change::Put(Box::new(record)))
        .collect();

    // A later step may have reused a released record's address, so look for a free one.
    for ReleasedRecord {
        mut record,
        instance,
    } in durable.manifest().released.clone()
    {
        while !taken.insert(record.address.clone()) {
            record.address = record.address.below(&Segment::Field("released".to_owned()));
        }
        if let Some(instance) = instance
            && instances
                .iter()
                .all(|(address, _)| *address != record.instance)
        {
            changes.push(Change::PutInstance(
                record.instance.clone(),
                Box::new(instance),
            ));
        }
        changes.push(Change::Put(Box::new(
            without_keep_flag(session, &record).unwrap_or(record),
        )));
    }

    if !changes.is_empty() {
        let writer = state.write("test")?;
        writer.commit(changes, Vec::new()).await?;
        writer
            .finish(TransactionRecord::default(), Vec::new())
            .await?;
    }
    durable.update(|manifest| manifest.released.clear())
}

/// Returns a copy of the record with `keep` or `skip_destroy` set to false in all its objects.
/// Returns `None` if an object lacks that attribute, or if nothing changes.
fn without_keep_flag(session: &TestSession, record: &Record) -> Option<Record> {
    let schema = session
        .installation
        .schemas
        .schema(&record.binding.package)
        .ok();
    let may_keep = schema.is_some_and(|schema| {
        schema
            .features(&record.type_name)
            .is_some_and(|features| features.may_keep)
    });
    let name = if may_keep { "keep" } else { "skip_destroy" };
    let mut changed = record.clone();

    for object in changed.object.iter_mut().chain(
        changed
            .deposed
            .iter_mut()
            .map(|deposed| &mut deposed.object),
    ) {
        let mut attributes: Json = serde_json::from_slice(&object.attributes).ok()?;
        *attributes.get_mut(name)? = false.into();
        object.attributes = attributes.to_string().into_bytes();
    }
    (changed != *record).then_some(changed)
}

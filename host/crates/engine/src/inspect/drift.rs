//! Finds the differences between the records and the infrastructure.
//!
//! It changes nothing except the records, and those only if the drift is accepted. An accepted
//! record loses its fingerprint, so that the next plan compares it with its configuration.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, codes};
use pravo_model::plan::Drift;

use pravo_model::specification::{IgnoreChanges, Instance, Kind};
use pravo_model::state::{Change, StateView, StateWriter, Timestamp, TransactionRecord};
use pravo_model::{Address, Value};
use tokio::task::JoinSet;

use super::data_effects::DataEffects;
use crate::bodies::Body;
use crate::diagnostics::Failed;
use crate::engine::Engine;
use crate::front_end::provider_configs::{ProviderSurvey, ProviderSurveyResult};
use crate::front_end::survey::SurveyItem;
use crate::providers::calls::ProviderCalls;
use crate::providers::instances::logins;
use crate::providers::instances::{self, ProviderInstances, stored};
use crate::providers::pool::{ProviderPool, ProviderSlot};
use crate::providers::resemblance::Resemblance;
use crate::providers::services::RunServices;
use crate::providers::subject::Subject;
use crate::records::addresses::ConfirmedAddresses;
use crate::records::imported::{ImportedLocations, is_synced};
use crate::records::location::LocationMismatch;
use crate::records::{CurrentObject, Handle, LastRead, LoadRecords, recorded_marks};
use crate::records::{DecodedRecord as _, Record};
use crate::run::failure::{Failure, drop_repetitions};
use crate::run::observer::{Observer, RunEvent};
use crate::secrets::marks;

/// A record to read.
struct ReadJob {
    subject: Subject,
    slot: Arc<ProviderSlot>,
    record: Record,
    /// The configured body, for a data source.
    config: Option<Value>,
    /// Its body, if that affects which differences are shown.
    declared: Option<Body>,
}

impl ReadJob {
    /// How many reads may run at once when this one starts.
    fn concurrency(&self, parallelism: usize) -> usize {
        self.subject
            .concurrency(self.slot.read_parallelism(parallelism))
    }
}

/// A read that has ended.
struct FinishedRead {
    job: ReadJob,
    /// The recorded object and the current one.
    objects: Result<(Value, CurrentObject), Failed>,
    diagnostics: Vec<Diagnostic>,
}

/// The result of a drift check.
#[derive(Clone, Debug, Default)]
pub struct DriftReport {
    /// The differences, sorted by address.
    pub drift: Vec<Drift>,
    /// The number of records that were read.
    pub read: u64,
    /// Reads that failed.
    pub errors: Vec<Diagnostic>,
    /// Warnings from providers.
    pub warnings: Vec<Diagnostic>,
    /// The sources that the diagnostics point into.
    pub sources: SourceMap,
    /// The transaction, if the drift was accepted.
    pub transaction: Option<TransactionRecord>,
}

/// The arguments of [`Engine::drift`].
struct DriftRun<'a> {
    engine: &'a Engine<'a>,
    state: &'a dyn StateView,
    accept: Option<Arc<dyn StateWriter>>,
    command: &'a str,
}

impl Engine<'_> {
    /// Reads the object of every record and compares the two. With `accept`, the differences are
    /// recorded in a transaction that is logged as `command`.
    ///
    /// # Errors
    /// If the specification or the state cannot be read, or the run is interrupted. No transaction
    /// is written then.
    pub async fn drift(
        &self,
        state: &dyn StateView,
        accept: Option<Arc<dyn StateWriter>>,
        command: &str,
    ) -> Result<DriftReport, Failure> {
        let request = DriftRun {
            engine: self,
            state,
            accept,
            command,
        };
        let begun = Timestamp::now();
        let (mut report, changes) = compare(&request).await?;
        if let Some(writer) = &request.accept {
            if !changes.is_empty() {
                writer.commit(changes, Vec::new()).await?;
            }
            finish(&request, begun, &mut report).await?;
        }
        Ok(report)
    }
}

/// Ends the transaction that has accepted the drift, and adds it to the report.
async fn finish(
    request: &DriftRun<'_>,
    begun: Timestamp,
    report: &mut DriftReport,
) -> Result<(), Failure> {
    let Some(writer) = &request.accept else {
        return Ok(());
    };
    let transaction = TransactionRecord {
        id: writer.transaction().0,
        command: request.command.to_owned(),
        begun: begun.0,
        ended: Some(Timestamp::now().0),
        ..TransactionRecord::default()
    };
    writer.finish(transaction.clone(), Vec::new()).await?;
    report.transaction = Some(transaction);
    Ok(())
}

/// Runs [`compare_all`] with its own providers, and closes their ephemerals afterwards.
async fn compare(request: &DriftRun<'_>) -> Result<(DriftReport, Vec<Change>), Failure> {
    request
        .engine
        .providers
        .set_project(request.state.project_id());
    let services = RunServices::new(&request.engine.providers, &request.engine.observer);
    services.pool.load_known_attributes(request.state)?;
    services
        .pool
        .set_addresses(ConfirmedAddresses::read(request.state)?);
    let compared = compare_all(request, &services).await;
    let warnings = services.ephemerals.close().await;
    let (mut report, changes) = compared?;
    report.warnings.extend(warnings);
    Ok((report, changes))
}

/// Reads the objects of all records. Returns the report, and the changes that would accept what was
/// read.
///
/// A location says which server and account an object is in, and imported records have none. A
/// difference in such a record may only mean that the provider points elsewhere. So those reads are
/// judged last, once the other reads of their provider instance have shown where it points.
async fn compare_all(
    request: &DriftRun<'_>,
    services: &RunServices,
) -> Result<(DriftReport, Vec<Change>), Failure> {
    let pool = &services.pool;

    // Evaluate the provider configurations, and keep only the bodies that affect a read or how its
    // result is shown.
    let configuring = ProviderSurvey::new(request.engine.front_end, request.state, services);
    let mut specification = configuring.start()?;
    let collect = |(instances, bodies): &mut (Vec<_>, HashMap<Address, Body>), found| match found {
        SurveyItem::Instance(instance) => instances.push(instance),
        SurveyItem::Body(body)
            if body.kind == Kind::Data
                || !body.sensitive.is_empty()
                || body.meta.ignore_changes != IgnoreChanges::None
                || may_set_location(pool, instances, &body) =>
        {
            _ = bodies.insert(body.address.clone(), *body)
        }
        SurveyItem::Body(_) => {}
    };
    let ProviderSurveyResult {
        found: (current, bodies),
        inputs: provider_inputs,
        warnings,
        ..
    } = configuring.run(&mut specification, collect).await?;
    logins::check(pool.providers(), request.state, &current, &[])
        .map_err(|failure| Failure::new(failure.diagnostics, specification.sources().clone()))?;
    let mut instances = ProviderInstances::new(request.state)?;
    for instance in current {
        instances.add(instance, None);
    }

    let parallelism = specification.settings().parallelism.max(1);
    let mut report = DriftReport {
        sources: specification.sources().clone(),
        warnings,
        ..DriftReport::default()
    };
    let mut changes = Vec::new();
    let mut doubtful = Vec::new();
    let mut confirmed = HashSet::new();
    let mut waiting = read_jobs(request, pool, &instances, &bodies, &mut report)?
        .into_iter()
        .peekable();
    let imported = ImportedLocations::read(request.state)?;
    let is_synced = is_synced(request.state)?;

    // A record without a location can only be judged once the other records of its provider
    // instance have shown whether that points to the right place.
    let mut unlocated = Vec::new();
    let mut with_other_login = Vec::new();
    let mut displaced = HashMap::new();
    let mut reads: JoinSet<FinishedRead> = JoinSet::new();
    loop {
        while let Some(read) = waiting.next_if(|read| reads.len() < read.concurrency(parallelism)) {
            reads.spawn(run_read(
                Arc::clone(pool),
                Arc::clone(&request.engine.observer),
                read,
            ));
        }

        let interrupt = request.engine.interrupt.clone();
        let compared = tokio::select! {
            biased;
            () = interrupt.reached(1) => {
                pool.stop().await;
                return Err(Failure::interrupted());
            }
            compared = reads.join_next() => compared,
        };

        if let Some(Ok(read)) = &compared
            && let (Some(config), Ok((_, current))) = (&read.job.config, &read.objects)
        {
            services.cache_result(read.job.subject.address(), config, &current.value);
        }

        match compared {
            None => break,
            Some(Err(error)) => report.errors.push(Diagnostic::error(
                "engine.job",
                format!("a read failed with an internal error: {error}"),
            )),
            Some(Ok(read)) if !is_synced && is_doubtful(pool, &imported, &read) => {
                doubtful.push(read)
            }
            Some(Ok(read)) if unconfirmed_login(&read).is_some() => with_other_login.push(read),
            Some(Ok(read)) if is_synced && read.job.record.lacks_location() => unlocated.push(read),
            Some(Ok(read)) => {
                let instance = &read.job.record.instance;
                if let Some(mismatch) = read.diagnostics.iter().find_map(LocationMismatch::of_error)
                {
                    displaced.insert(instance.clone(), mismatch);
                }
                if read.objects.is_ok() && read.job.config.is_none() {
                    confirmed.insert(instance.clone());
                }
                add_to_report(pool, read, &mut report, &mut changes);
            }
        }
    }

    // A record of Terraform's belongs where the others of its instance are.
    for read in unlocated {
        let record = &read.job.record;
        match displaced.get(&record.instance) {
            Some(mismatch) => report.errors.push(mismatch.clone().about(&record.address)),
            None => add_to_report(pool, read, &mut report, &mut changes),
        }
    }

    // What another login finds may be a namesake, so it is accepted only if other objects are as
    // recorded and none is missing.
    for read in with_other_login {
        let record = &read.job.record;
        let is_confirmed =
            confirmed.contains(&record.instance) && !displaced.contains_key(&record.instance);
        match unconfirmed_login(&read) {
            Some(change) if request.accept.is_some() && !is_confirmed => report
                .errors
                .push(LocationMismatch::of_login(&change).about(&record.address)),
            _ => add_to_report(pool, read, &mut report, &mut changes),
        }
    }

    // Without a confirmed instance, a difference is only shown: it is never accepted, and a missing
    // object is not reported as deleted.
    for read in doubtful {
        let exists = read
            .objects
            .as_ref()
            .is_ok_and(|(_, current)| !current.value.is_null());
        let record = &read.job.record;
        if confirmed.contains(&record.instance) || (request.accept.is_none() && exists) {
            add_to_report(pool, read, &mut report, &mut changes);
        } else {
            report
                .errors
                .push(LocationMismatch::not_found().about(&record.address));
        }
    }

    let effects = DataEffects {
        front_end: request.engine.front_end,
        state: request.state,
        services,
        provider_inputs: &provider_inputs,
    };
    let changed_data = report.drift.iter().filter(|drift| drift.kind == Kind::Data);
    let changed_data = changed_data.map(|drift| drift.address.clone()).collect();
    let harmless = effects.without_effect(&changed_data).await;
    report
        .drift
        .retain(|drift| !harmless.contains(&drift.address));

    let exposed = stored::exposed(pool.providers(), request.state)?;
    report.warnings.extend(stored::exposure_warning(&exposed));
    // An instance that cannot be configured fails all of its reads with the same error.
    drop_repetitions(&mut report.errors);
    report
        .drift
        .sort_by(|one, other| one.address.cmp(&other.address));
    Ok((report, changes))
}

/// Whether the type of a body has attributes that override the location of its provider.
fn may_set_location(pool: &ProviderPool, instances: &[Instance], body: &Body) -> bool {
    let instance = instances.iter().rfind(|one| one.id == body.instance);
    let body_type = instance.and_then(|instance| {
        let package = &instance.binding.package;
        let schema = pool.providers().schema(package).ok()?;
        pool.body_type(package, &schema, body.kind, &body.type_name)
    });
    body_type.is_some_and(|body_type| !body_type.overrides.is_empty())
}

/// Whether an object is missing or different, and its record has no location to confirm that this
/// is the right place to look.
fn is_doubtful(pool: &ProviderPool, imported: &ImportedLocations, finished: &FinishedRead) -> bool {
    let read = &finished.job;
    let is_as_imported = || {
        read.slot
            .running()
            .is_some_and(|provider| imported.is_unchanged(&read.record.instance, &provider.site))
    };
    let differs = finished
        .objects
        .as_ref()
        .is_ok_and(|(recorded, current)| read.subject.has_drifted(recorded, &current.value));
    differs
        && read.config.is_none()
        && read.record.lacks_location()
        && pool.site(&read.slot).location().is_some()
        && !is_as_imported()
}

/// How the provider's login differs from the recorded one, if the object that it has found differs
/// from the record too.
fn unconfirmed_login(finished: &FinishedRead) -> Option<String> {
    let read = &finished.job;
    let provider = read.slot.running()?;
    let change = provider
        .site
        .login_change(read.record.current_location()?)?;
    let (recorded, current) = finished.objects.as_ref().ok()?;
    let resemblance = Resemblance::of(&read.subject, recorded, &current.value);
    (resemblance == Resemblance::Different).then_some(change)
}

/// Prepares a read for each record that has an object. A record whose type or provider
/// configuration is not known gets an error in the `report` instead.
fn read_jobs(
    request: &DriftRun<'_>,
    pool: &ProviderPool,
    instances: &ProviderInstances,
    bodies: &HashMap<Address, Body>,
    report: &mut DriftReport,
) -> Result<Vec<ReadJob>, Failure> {
    let mut reads = Vec::new();
    for mut record in request
        .state
        .load_all()?
        .into_iter()
        .filter(|record| record.object.is_some())
    {
        let kind = record.head.kind;
        let body = bodies.get(&record.address);
        if let (Some(body), Some(object)) = (body, &mut record.object) {
            object.sensitive = marks::union([&object.sensitive, &body.sensitive]);
        }
        let declared = body.cloned();
        let body = body.filter(|body| body.kind == Kind::Data);
        // A data source cannot be read if it was removed from the specification or its
        // configuration is unknown.
        if kind == Kind::Data && body.is_none_or(|body| !body.config.is_wholly_known()) {
            continue;
        }

        let mut subject = match Subject::of_record(pool, &record) {
            Ok(subject) => subject.hiding_record(Some(&record)),
            Err(diagnostic) => {
                report.errors.push(diagnostic);
                continue;
            }
        };
        if let Some(provider) = instances.at(&record.instance) {
            provider.hide_secrets(pool, &mut subject);
        }

        let known = body
            .and_then(|body| instances.get(body.instance))
            .filter(|known| known.instance.config.is_wholly_known());
        let slot = match known {
            Some(known) => Some(instances::slot(pool, known)),
            None => instances
                .slot_for_record(pool, &record.instance, &record.binding)
                .or_else(|| instances.implied_slot(pool, &record.instance, &record.binding)),
        };
        if let Some(current) = slot.as_ref().and_then(|slot| pool.site(slot).location()) {
            // Without its body, an object may rely on the provider's default.
            let config = declared.as_ref().map_or(&Value::Null, |body| &body.config);
            subject.follow_provider(&mut record, Some(config), current);
        }

        match slot {
            Some(slot) => reads.push(ReadJob {
                subject,
                slot,
                config: body.map(|body| body.config.clone()),
                declared,
                record,
            }),
            None => {
                let text = format!(
                    "{}: the configuration of its provider instance {} is not known",
                    record.address, record.instance
                );
                report
                    .errors
                    .push(Diagnostic::error(codes::PROVIDER_INSTANCE, text));
            }
        }
    }
    Ok(reads)
}

/// Runs one read as a task of its own.
async fn run_read(
    pool: Arc<ProviderPool>,
    observer: Arc<dyn Observer>,
    job: ReadJob,
) -> FinishedRead {
    let mut diagnostics = Vec::new();
    let objects = read_object(&pool, &*observer, &job, &mut diagnostics).await;
    FinishedRead {
        job,
        objects,
        diagnostics,
    }
}

/// Reads a resource's object or a data source. Returns the recorded object and the current one.
async fn read_object(
    pool: &ProviderPool,
    observer: &dyn Observer,
    read: &ReadJob,
    diagnostics: &mut Vec<Diagnostic>,
) -> Result<(Value, CurrentObject), Failed> {
    let subject = &read.subject;
    let object = read.record.object.as_ref().ok_or(Failed)?;
    pool.check_location(&read.slot, &read.record, diagnostics)
        .await?;
    let provider = pool.get(&read.slot, diagnostics).await?;
    let mut calls = ProviderCalls {
        provider: &provider,
        subject,
        diagnostics,
    };

    if let Some(config) = &read.config {
        observer.event(RunEvent::Reading {
            address: subject.address().clone(),
        });
        let value = calls.read_data(config).await?;
        return Ok((
            subject.restore(object),
            CurrentObject {
                value,
                handle: Handle::default(),
            },
        ));
    }

    let recorded = calls.upgrade(object).await?;
    observer.event(RunEvent::Refreshing {
        address: subject.address().clone(),
        id: subject.id(&recorded),
    });
    let mut current = calls
        .read_with_any_login(CurrentObject {
            value: recorded.clone(),
            handle: object.handle.clone(),
        })
        .await?;

    // Only a plan judges all objects of a login together, so only an apply records a new login.
    if calls.login_change(&object.handle).is_some() {
        current.handle.relocate(object.handle.location());
    }
    Ok((recorded, current))
}

/// Adds the result of a read to the `report`, and the change that would accept it to `changes`.
///
/// A read without drift only updates the time of the read, the location and the volatile
/// attributes, and keeps the fingerprint. A data source that reads the project's files is accepted,
/// but not reported as drift.
fn add_to_report(
    pool: &ProviderPool,
    read: FinishedRead,
    report: &mut DriftReport,
    changes: &mut Vec<Change>,
) {
    let ReadJob {
        subject,
        record,
        declared,
        ..
    } = read.job;
    let (errors, warnings): (Vec<_>, Vec<_>) =
        read.diagnostics.into_iter().partition(Diagnostic::is_error);
    report.errors.extend(errors);
    report.warnings.extend(warnings);
    let Ok((recorded, current)) = read.objects else {
        return;
    };
    report.read += 1;

    if !subject.has_drifted(&recorded, &current.value) {
        let mut head = record.head.clone();
        head.last_read = LastRead::At(Timestamp::now());
        // Volatile attributes may have changed, or the record may have learned more about its
        // location.
        let is_located = current
            .handle
            .location()
            .is_some_and(|now| record.locations().next() != Some(now));
        let is_news =
            is_located || (!subject.schema().volatile.is_empty() && recorded != current.value);
        match is_news.then(|| subject.store(&current, recorded_marks(Some(&record)))) {
            Some(Ok(object)) => changes.push(Change::Put(
                Record {
                    object: Some(object),
                    head,
                    ..record
                }
                .into(),
            )),
            Some(Err(diagnostic)) => report.errors.push(diagnostic),
            None => changes.push(Change::Head(record.address.clone(), head.into())),
        }
        return;
    }

    let sensitive = subject.marks_of_drift(&record, &recorded, &current.value);
    match accepted(&subject, &record, &current, &sensitive) {
        Ok(change) => changes.push(change),
        Err(diagnostic) => report.errors.push(diagnostic),
    }
    if !subject.reads_files(pool.providers(), &current.value) {
        report
            .drift
            .push(subject.drift(recorded, current.value, &sensitive, declared.as_ref()));
    }
}

/// The change to the record that accepts the drift.
fn accepted(
    subject: &Subject,
    record: &Record,
    current: &CurrentObject,
    sensitive: &[pravo_model::Path],
) -> Result<Change, Diagnostic> {
    let mut new = record.clone();
    new.head.fingerprint = None;
    new.head.last_read = LastRead::At(Timestamp::now());
    if current.value.is_null() {
        if record.deposed.is_empty() {
            return Ok(Change::Remove(record.address.clone()));
        }
        new.object = None;
    } else {
        new.object = Some(subject.store(current, sensitive)?);
    }
    Ok(Change::Put(new.into()))
}

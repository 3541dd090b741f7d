//! Turns the results of jobs into decided nodes: the change, and what is recorded before it.

use pravo_diag::{Diagnostic, codes};
use pravo_model::front_end::Language;
use pravo_model::plan::{Action, Reason};
use pravo_model::state::{Status, TransactionId};
use pravo_model::{Path, Value};
use pravo_secrets::SENSITIVE;

use super::decide::{PlanRules, ProviderVisit};
use super::deletion_settings::kept_in_replacement;
use super::examine::{
    DeletionJob, Disposal, ExaminedDeletion, ExaminedResource, PriorSource, ResourceJob,
};
use super::jobs::JobResult;
use super::resend::Resend;
use crate::bodies::Body;
use crate::bodies::ignore_changes::ignored_differences;
use crate::objects::is_same_object;
use crate::plan::data::withheld::has_rules;
use crate::plan::graph::node::{
    Node, NodeOutcome, ReadStatus, ReadWithOtherLogin, RecordWrite, RecordedLogin, VisitedNode,
};
use crate::plan::graph::report::PlanReport;
use crate::plan::moves::positions::is_positional;
use crate::providers::calls::{PlanVerdict, ResourcePlan};
use crate::providers::instances::ProviderInstances;
use crate::providers::known_config::KnownConfig;
use crate::providers::pool::{ProviderPool, ProviderSlot};
use crate::providers::resemblance::Resemblance;
use crate::providers::subject::Subject;
use crate::records::fingerprint::plan_key;
use crate::records::unfinished::UnfinishedWork;
use crate::records::{
    CurrentObject, DecodedRecord as _, Handle, LastRead, marks_after_read, recorded_marks,
};
use crate::records::{Head, Object, Record};
use crate::secrets::marks;

/// A copy of `value` in which every unknown part is null.
fn with_nulls_for_unknowns(value: &Value) -> Value {
    match value {
        Value::Unknown => Value::Null,
        Value::List(elements) => {
            Value::List(elements.iter().map(with_nulls_for_unknowns).collect())
        }
        Value::Map(entries) => Value::object(
            entries
                .iter()
                .map(|(name, entry)| (name.clone(), with_nulls_for_unknowns(entry))),
        ),
        known => known.clone(),
    }
}

/// Decides one node from the result of its job.
pub(crate) struct Integrator<'a> {
    pub(crate) node: &'a mut Node,
    /// Whether a killed run has left an intent for it.
    pub(crate) was_interrupted: bool,
    pub(crate) report: &'a mut PlanReport,
    pub(crate) rules: PlanRules<'a>,
    pub(crate) instances: &'a ProviderInstances,
    pub(crate) pool: &'a ProviderPool,
    /// The state's key for fingerprints.
    pub(crate) key: &'a [u8; 32],
}

impl Integrator<'_> {
    /// Derives the outcome of the node from the result of its job.
    pub(crate) fn integrate(&mut self, result: JobResult) -> Result<NodeOutcome, Diagnostic> {
        match result {
            JobResult::Resource(job, examined) => self.integrate_resource(*job, *examined),
            JobResult::Data(job, value) => self.integrate_data(*job, value),
            JobResult::Open(subject, value) => {
                Ok(NodeOutcome::Ephemeral(Box::new((value, subject))))
            }
            JobResult::Destroy(job, examined) => self.integrate_destroy(*job, examined),
            // These belong to no node.
            JobResult::Action | JobResult::Call(..) => Ok(NodeOutcome::Failed),
        }
    }

    /// Derives the change of a resource from what its provider has reported, together with its
    /// sensitive paths, its drift, its fingerprint, and the record to write before the first step.
    ///
    /// The fingerprint lets later plans skip the resource, so it must only be stored for a record
    /// that is known to match its body. To rebind a record is to give it the type and the provider
    /// instance of its body before the first step.
    fn integrate_resource(
        &mut self,
        job: ResourceJob,
        examined: ExaminedResource,
    ) -> Result<NodeOutcome, Diagnostic> {
        let ResourceJob {
            subject,
            slot,
            body,
            visit,
            source,
            rebinds,
            ..
        } = job;
        let ExaminedResource {
            recorded,
            current,
            reason,
            plan,
            files,
            planned_from,
            ignored,
            disposal,
            resend,
        } = examined;
        if matches!(source, PriorSource::Record | PriorSource::Converted(_)) {
            self.count_read(&visit);
        }
        let record = visit.record.as_ref();
        if let Some((slot, record)) = slot.as_ref().zip(record) {
            self.compare_login(slot, &subject, record, &recorded, current.as_ref());
        }
        let mut visited = VisitedNode {
            reason,
            planned_from,
            is_provisional: slot.is_none(),
            ..self.new_visit(subject, &body)
        };

        let current_value = current.as_ref().map_or(&recorded, |current| &current.value);
        let (before, by_old_schema): (&Value, &[Path]) = match &source {
            PriorSource::Retyped { value, sensitive } => (value, sensitive),
            PriorSource::Converted(sensitive) => (current_value, sensitive),
            _ => (current_value, &[]),
        };
        visited.before = before.clone();
        let listed = if matches!(source, PriorSource::Import(_)) {
            visited.subject.marks_listed_by(&body, before)
        } else {
            Vec::new()
        };
        let inherited = marks::union([
            &marks_after_read(record, &recorded, before),
            by_old_schema,
            &listed,
        ]);
        visited.sensitive_before = visited.subject.marks_of_object(&body, before, &inherited);

        match plan {
            Some(plan) if matches!(disposal, Disposal::Keep) => {
                self.create_beside(&mut visited, plan)?
            }
            Some(plan) => self.take_plan(&mut visited, &body, &source, record, plan)?,
            None => visited.after = before.clone(),
        }
        if visited.action != Action::NoOp {
            visited.known_config = Some(KnownConfig::new(
                &plan_key(self.key),
                &visited.subject,
                &body,
            ));
        }

        visited.sensitive_after = visited.subject.marks_of_object(
            &body,
            &visited.after,
            &marks::retained(&visited.sensitive_before, before, &visited.after),
        );
        let differences = ignored_differences(
            visited.subject.shape(),
            &body.meta.ignore_changes,
            &body.config,
            before,
        );
        visited.set_elsewhere = marks::retained(&differences, before, &visited.after);

        if let PriorSource::Import(key) = &source {
            let is_secret = visited
                .subject
                .clone()
                .hiding_value(before, &visited.sensitive_before)
                .reporter
                .is_secret_id(&key.text());
            visited.import = Some(if is_secret {
                SENSITIVE.to_owned()
            } else {
                key.text()
            });
            // A saved plan leaves these values out, so an update has to record them.
            if visited.action == Action::NoOp
                && has_rules(&visited.subject)
                && !visited.sensitive_before.is_empty()
            {
                visited.action = Action::Update;
                visited.planned_from = None;
            }
        } else if current.is_some() {
            self.note_read(&visited, recorded.clone(), Some(&body));
        }

        // Nothing but time can explain a change of a resource whose configuration and object are as
        // recorded.
        if visit.reason.is_none()
            && visited.action != Action::NoOp
            && !visited.subject.schema().expires
            && files.is_none()
            && record.is_none_or(|record| !record.head.is_marked())
            && crate::providers::old_sdk::equivalent(&recorded, before)
        {
            self.report.renewing.insert((
                visited.subject.package().to_owned(),
                body.type_name.to_string(),
            ));
        }

        // The object that the record is to hold before the first step.
        let mut object = match (&disposal, &current) {
            (Disposal::Keep, _) => None,
            (Disposal::DeleteAs(object), _) | (_, Some(object)) => {
                encoded_object(&visited, object)?
            }
            (_, None) => match record.and_then(|record| record.object.clone()) {
                // The apply and later plans answer questions from the record, and cannot upgrade
                // it.
                Some(old)
                    if source == PriorSource::Record
                        && old.schema_version < visited.subject.schema().version =>
                {
                    encoded_object(
                        &visited,
                        &CurrentObject {
                            value: recorded,
                            handle: old.handle,
                        },
                    )?
                }
                object => object.map(|object| Object {
                    sensitive: visited.sensitive_before.clone(),
                    ..object
                }),
            },
        };

        if let Some((resend, object)) = resend.as_ref().zip(object.as_mut()) {
            take_resend(&mut visited, object, resend);
        }

        // An object that is to be changed or replaced stays with the instance that created it until
        // then.
        let rebinds = rebinds
            || visited.action == Action::NoOp
            || matches!(source, PriorSource::Import(_) | PriorSource::Converted(_));
        // The setting orders the object's deletion once its block is gone. In CUE, a body does not
        // show whether it inherits one.
        let create_before_destroy = match (record, visited.subject.language) {
            (_, Language::Terraform) if !self.rules.mode.is_import() => {
                body.meta.create_before_destroy
            }
            (Some(record), _) => record.create_before_destroy,
            (None, language) => body.meta.create_before_destroy && language != Language::Terraform,
        };
        match record {
            Some(record) if rebinds && matches!(source, PriorSource::Retyped { .. }) => {
                visited.write = self.record_write(
                    Some(record),
                    Record {
                        instance: visited.instance_address.clone(),
                        ..record.clone()
                    },
                    object,
                );
            }
            _ if rebinds => {
                let mut rebound = self.rebound_record(&visited, &body, record);
                rebound.create_before_destroy = create_before_destroy;
                if matches!(source, PriorSource::Import(_)) {
                    drop_imported(&mut rebound, &visited);
                }
                visited.write = self.record_write(record, rebound, object)
            }
            Some(record)
                if current.is_some()
                    || resend.is_some()
                    || !matches!(disposal, Disposal::Delete) =>
            {
                let read = Record {
                    create_before_destroy,
                    ..record.clone()
                };
                visited.write = self.record_write(Some(record), read, object)
            }
            _ => {}
        }

        let was_planned = reason.is_some() || files.is_some();
        if visited.action == Action::NoOp && was_planned {
            let fingerprints = self.instances.get(body.instance).and_then(|provider| {
                provider.fingerprints(self.pool, self.key, visited.subject.shape(), &body)
            });
            self.node.fingerprint = fingerprints
                .map(|fingerprints| fingerprints.with_files(files.as_ref()).select(ignored));
        }
        // With unknown values, a provider may not get as far as its files.
        if files.is_some()
            || was_planned && self.node.has_input_files && self.node.fingerprint.is_some()
        {
            self.report.input_files.insert(body.address.clone(), files);
        }
        if reason.is_none() && record.is_some_and(|record| record.head.fingerprint.is_none()) {
            // A further round has only read it, which does not show that it matches its body.
            self.node.fingerprint = None;
        }
        if visited.action == Action::NoOp && resend.is_some_and(|left| !left.unconfirmed.is_empty())
        {
            self.node.fingerprint = None;
        }
        Ok(self.outcome(visited))
    }

    /// Notes whether the provider has the login of a record, and if not, what its read has found.
    /// `recorded` is the record's object in the current schema.
    fn compare_login(
        &mut self,
        slot: &ProviderSlot,
        subject: &Subject,
        record: &Record,
        recorded: &Value,
        current: Option<&CurrentObject>,
    ) {
        let Some(location) = record.current_location() else {
            return;
        };
        if record.binding.package != slot.package() {
            return;
        }

        let running = slot.running();
        let site = running
            .as_ref()
            .map_or_else(|| self.pool.site(slot), |provider| &provider.site);
        self.node.login = match site.login_change(location) {
            None => RecordedLogin::Same,
            Some(change) => RecordedLogin::Other(Box::new(ReadWithOtherLogin {
                change,
                resemblance: current.map_or(Resemblance::Different, |found| {
                    Resemblance::of(subject, recorded, &found.value)
                }),
            })),
        };
    }

    /// Counts a recorded resource as read, skipped or within its refresh age.
    fn count_read(&mut self, visit: &ProviderVisit) {
        if visit.read {
            self.node.reading = ReadStatus::Read;
            self.report.counts.refreshed += 1;
        } else if visit.plans_first {
            self.node.reading = ReadStatus::Skipped;
            self.report.counts.not_read += 1;
        } else {
            self.report.counts.within_age += 1;
        }
    }

    /// Fills in the action and the planned values of `visited` from the provider's `plan`. Fails
    /// for a replacement that `prevent_destroy` forbids, unless a move may still resolve that.
    fn take_plan(
        &mut self,
        visited: &mut VisitedNode,
        body: &Body,
        source: &PriorSource,
        record: Option<&Record>,
        plan: ResourcePlan,
    ) -> Result<(), Diagnostic> {
        let is_retyped = matches!(source, PriorSource::Retyped { .. });
        // An object that goes with its container cannot wait for its own successor.
        visited.destroys_first = is_retyped || visited.reason == Some(Reason::Cascade);
        visited.action = match plan.verdict {
            PlanVerdict::NoOp => Action::NoOp,
            PlanVerdict::Create if is_retyped => Action::DeleteThenCreate,
            PlanVerdict::Create => Action::Create,
            PlanVerdict::Update => Action::Update,
            PlanVerdict::Replace if body.meta.create_before_destroy && !visited.destroys_first => {
                Action::CreateThenDelete
            }
            PlanVerdict::Replace => Action::DeleteThenCreate,
        };
        visited.replaces_type = match record {
            Some(record) if is_retyped => Some(record.type_name.clone()),
            _ => None,
        };

        if visited.action.is_replace() && body.meta.prevent_destroy {
            let text = format!(
                "{}: replacement requires destroying the resource, but $lifecycle.prevent_destroy \
                 is set",
                body.address
            );
            let mut error = Diagnostic::error("plan.prevent_destroy", text);
            if !plan.replace_paths.is_empty() {
                let paths: Vec<String> =
                    plan.replace_paths.iter().map(ToString::to_string).collect();
                error.help = format!(
                    "the change of {} forces the replacement; to keep the object, revert that change",
                    paths.join(", ")
                )
                .into();
                error.cause = Some(pravo_diag::Cause::ProtectedReplacement);
            }
            if !self.may_be_resolved_by_move(visited, &plan.planned) {
                return Err(error);
            }
            self.report.unless_moved.push(error);
        }
        visited.after = plan.planned;
        visited.handle = plan.handle;
        visited.replace_paths = plan.replace_paths;
        Ok(())
    }

    /// Whether a later pass may find that a replacement is not needed, because the resource or one
    /// of its dependencies has only exchanged its record with another resource.
    fn may_be_resolved_by_move(&self, visited: &VisitedNode, planned: &Value) -> bool {
        let subject = &visited.subject;
        let gets_other_identity = (subject.has_declarations() || subject.is_local_file())
            && !is_same_object(subject, &visited.before, planned);
        gets_other_identity || self.node.waits.upstream.changes || is_positional(&self.node.address)
    }

    /// Turns the replacement of an object that is kept into a plain create.
    fn create_beside(
        &mut self,
        visited: &mut VisitedNode,
        plan: ResourcePlan,
    ) -> Result<(), Diagnostic> {
        let subject = &visited.subject;
        if subject.identity(&plan.planned).is_none()
            || is_same_object(subject, &visited.before, &plan.planned)
        {
            return Err(kept_in_replacement(subject));
        }

        let address = subject.address();
        let old = subject
            .id(&visited.before)
            .unwrap_or_else(|| "the old object".to_owned());
        let text = format!(
            "{address}: {old} is marked to be kept, so it stays in place and is no longer managed"
        );
        self.report
            .warnings
            .push(Diagnostic::warning(codes::PLAN_KEPT, text).with_path(address.to_string()));
        visited.action = Action::Create;
        visited.after = plan.planned;
        visited.handle = plan.handle;
        visited.planned_from = None;
        visited.keeps_object = true;
        Ok(())
    }

    /// Derives the outcome of a data source from the `value` that was read, and has the apply
    /// record a new result.
    fn integrate_data(
        &mut self,
        job: ResourceJob,
        value: Value,
    ) -> Result<NodeOutcome, Diagnostic> {
        let ResourceJob {
            subject,
            body,
            visit,
            ..
        } = job;
        let record = visit.record.as_ref();
        let mut visited = VisitedNode {
            before: subject.restore_current(record),
            sensitive_before: recorded_marks(record).to_vec(),
            reason: visit.reason,
            ..self.new_visit(subject, &body)
        };
        self.set_read_time();
        if visit.reason.is_none() && visited.before == value {
            return Ok(self.outcome(visited));
        }

        visited.sensitive_after = visited.subject.marks_of_object(
            &body,
            &value,
            &marks::retained(&visited.sensitive_before, &visited.before, &value),
        );
        if visit.reason.is_none() {
            visited.reason = Some(Reason::Drift);
        }
        let providers = self.pool.providers();
        if visit.reason.is_none()
            && !providers
                .facts(&visited.subject.binding.package)
                .gives_forecasts
            && visited.subject.has_drifted(&visited.before, &value)
            && !visited.subject.reads_files(self.pool.providers(), &value)
        {
            self.report.drift.push(visited.subject.drift(
                visited.before.clone(),
                value.clone(),
                &visited.sensitive_after,
                None,
            ));
        }

        // A record cannot hold the unknown values of a forecast, whose plan is never applied.
        let current = CurrentObject {
            value: with_nulls_for_unknowns(&value),
            handle: Handle::default(),
        };
        let object = Some(visited.subject.store(&current, &visited.sensitive_after)?);
        visited.write =
            self.record_write(record, self.rebound_record(&visited, &body, record), object);
        visited.after = value;
        Ok(self.outcome(visited))
    }

    /// Derives the deletion of a record's object, or its release if the provider keeps the object.
    /// A read or new deletion settings are recorded before the first step.
    fn integrate_destroy(
        &mut self,
        job: DeletionJob,
        examined: ExaminedDeletion,
    ) -> Result<NodeOutcome, Diagnostic> {
        let subject = job.subject;
        let record = &job.record;
        let ExaminedDeletion {
            recorded,
            current,
            handle,
            disposal,
        } = examined;

        self.compare_login(&job.slot, &subject, record, &recorded, current.as_ref());

        let reason = self.rules.mode.deletion_reason();
        let before = current
            .as_ref()
            .map_or(&recorded, |current| &current.value)
            .clone();
        let mut visited = VisitedNode {
            // Deposed objects have steps of their own.
            reason: record.object.is_some().then_some(reason),
            action: if before.is_null() {
                Action::NoOp
            } else {
                Action::Delete
            },
            sensitive_before: subject.marks_of_drift(record, &recorded, &before),
            before,
            handle,
            outlives_successor: record.create_before_destroy,
            ..VisitedNode::new(subject, record.instance.clone())
        };

        if current.is_some() {
            self.node.reading = ReadStatus::Read;
            self.report.counts.refreshed += 1;
            self.note_read(&visited, recorded, None);
        }

        match (disposal, current) {
            (Disposal::Keep, _) => {
                visited.action = Action::Forget;
                visited.keeps_object = true;
                visited.write = self.record_write(Some(record), record.clone(), None);
            }
            (Disposal::DeleteAs(object), _) => {
                visited.write = self.record_write(
                    Some(record),
                    record.clone(),
                    encoded_object(&visited, &object)?,
                );
                visited.before = object.value;
            }
            (Disposal::Delete, Some(object)) => {
                visited.write = self.record_write(
                    Some(record),
                    record.clone(),
                    encoded_object(&visited, &object)?,
                )
            }
            (Disposal::Delete, None) => {}
        }
        Ok(visited.into())
    }

    /// A visit of `body` that has found nothing to do yet.
    fn new_visit(&self, subject: Subject, body: &Body) -> VisitedNode {
        let instance = self
            .instances
            .get(body.instance)
            .map_or(&body.address, |provider| &provider.instance.address);
        VisitedNode {
            triggers: body.meta.triggers.clone(),
            ..VisitedNode::new(subject, instance.clone())
        }
    }

    /// The outcome for a finished visit. A visit that found no difference is not kept in memory.
    fn outcome(&mut self, visited: VisitedNode) -> NodeOutcome {
        self.node.head_changed |= visited.action == Action::NoOp;
        if visited.reason.is_none() && visited.write == RecordWrite::Keep {
            NodeOutcome::Recorded
        } else {
            visited.into()
        }
    }

    /// Sets the time of the last read.
    fn set_read_time(&mut self) {
        if let Some(head) = &mut self.node.head {
            // An update does not count as a read, so the first read is stored before the step.
            self.node.head_changed |= head.last_read == LastRead::Assumed;
            head.last_read = LastRead::At(self.rules.options.now);
        }
    }

    /// Notes that the object was read, and reports how it differs from `recorded` as drift, unless
    /// an earlier apply may have caused the difference.
    fn note_read(&mut self, visited: &VisitedNode, recorded: Value, body: Option<&Body>) {
        let was_marked = self.node.head.as_ref().is_some_and(Head::is_marked);
        self.set_read_time();
        let has_drifted = visited.subject.has_drifted(&recorded, &visited.before);
        // Some types are "found" in any location, but empty. So only an object that matches its
        // record proves its location.
        self.node.lacks_location &= has_drifted;
        if self.was_interrupted || !has_drifted {
            return;
        }
        if !was_marked {
            self.report.drift.push(visited.subject.drift(
                recorded,
                visited.before.clone(),
                &visited.sensitive_before,
                body,
            ));
        } else if visited.before.is_null() {
            self.report.lost.push(self.node.address.clone());
        }
    }

    /// The record, or a new one, with the type and the provider instance that its body has now.
    fn rebound_record(
        &self,
        visited: &VisitedNode,
        body: &Body,
        record: Option<&Record>,
    ) -> Record {
        let type_name = body.type_name.to_string();
        let binding = (*visited.subject.binding).clone();
        let instance = visited.instance_address.clone();
        if let Some(record) = record {
            return Record {
                type_name,
                binding,
                instance,
                ..record.clone()
            };
        }

        let dependencies = self.node.edges.clone();
        let head = Head {
            fingerprint: None,
            last_read: LastRead::At(self.rules.options.now),
            status: Status::Ready,
            kind: body.kind,
            has_deposed: false,
            dependencies,
        };
        let address = body.address.clone();
        let create_before_destroy = body.meta.create_before_destroy;
        Record {
            address,
            type_name,
            head,
            binding,
            instance,
            object: None,
            deposed: Vec::new(),
            create_before_destroy,
            transaction: TransactionId(0),
        }
    }

    /// What has to be written so that the state holds `new` with `object` in place of `old`.
    ///
    /// A record without any object is removed. An equal record is still written if it was relocated
    /// or has an intent from a killed run, because `old` may then differ from what the state holds.
    fn record_write(
        &self,
        old: Option<&Record>,
        new: Record,
        object: Option<Object>,
    ) -> RecordWrite {
        let mut new = Record { object, ..new };
        if new.object.is_none() && new.deposed.is_empty() {
            return RecordWrite::Remove;
        }
        // Removing the trigger from the code cancels a replacement that it has left pending.
        if self.node.is_declared && !self.node.has_triggers {
            new.set_replacement_postponed(false);
        }
        if old == Some(&new) && !self.was_interrupted && !self.node.is_relocated {
            return RecordWrite::Keep;
        }

        new.head.last_read = self
            .node
            .head
            .as_ref()
            .map_or(new.head.last_read, |head| head.last_read);
        // Only a plan that changes nothing brings the fingerprint back.
        new.head.fingerprint = None;
        if new.head.status == Status::Uncertain {
            new.head.status = Status::Ready;
        }
        RecordWrite::Put(Box::new(new))
    }
}

/// Notes which attributes the update of `visited` sends again, and leaves only those marked in
/// `object` that are still in doubt.
fn take_resend(visited: &mut VisitedNode, object: &mut Object, resend: &Resend) {
    object.handle.set_unfinished(UnfinishedWork {
        unconfirmed: resend.unconfirmed.clone(),
        ..object.handle.unfinished().clone()
    });
    if !resend.attributes.is_empty() {
        visited.reason = Some(Reason::Unconfirmed);
        visited.resends.clone_from(&resend.attributes);
        visited.only_resends = resend.is_only_change;
    }
}

/// An object that was read, encoded for the state. `None` if it is gone.
fn encoded_object(
    visited: &VisitedNode,
    current: &CurrentObject,
) -> Result<Option<Object>, Diagnostic> {
    (!current.value.is_null())
        .then(|| visited.subject.store(current, &visited.sensitive_before))
        .transpose()
}

/// Removes the deposed objects that have the ID of the imported object. After an interrupted
/// replacement, an import may find the previous object, which then stays.
fn drop_imported(record: &mut Record, import: &VisitedNode) {
    let id = import.before.attribute("id");
    record
        .deposed
        .retain(|old| id.is_null() || import.subject.restore(&old.object).attribute("id") != id);
    record.head.has_deposed = !record.deposed.is_empty();
}

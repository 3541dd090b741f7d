//! Keeps a replacement from destroying an object that it could not create again.
//!
//! No step starts until the evaluation has gone as far as it can without any. Then the bodies of
//! the replacements, and of the changes that they wait for, are compared with what the plan knew. A
//! body that needs the result of a step may need the destruction too, so it is not awaited. A
//! survey evaluates it with the planned objects instead.
//!
//! For this, a plan keeps digests of the values that it knew.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};

use pravo_diag::Diagnostic;
use pravo_model::{Address, Value};

use super::Applier;
use crate::apply::schedule::{Schedule, StepId, StepState};
use crate::bodies::Body;
use crate::front_end::known_objects::{KnownObject, KnownObjects};
use crate::front_end::survey::{Known, Survey, SurveyItem};
use crate::plan::Work;
use crate::run::failure::Failure;
use crate::run::observer::RunEvent;

/// The creates and updates that have to succeed for every destroyed object to come back.
pub(super) fn steps_to_check(schedule: &Schedule<'_>) -> BTreeSet<StepId> {
    let mut open = schedule.find(StepState::is_pending);
    open.retain(|step| schedule.is_recreation(*step));
    let mut found: BTreeSet<_> = open.iter().copied().collect();
    while let Some(step) = open.pop() {
        open.extend(schedule.needs(step).filter(|need| found.insert(*need)));
    }
    found.retain(|step| matches!(schedule.task(*step), Some((Work::Create | Work::Update, _))));
    found
}

impl Applier<'_> {
    /// Before the first step, compares the bodies that replacements need with what the plan knew,
    /// and fails the steps that could not succeed. `is_evaluated` means that no further body will
    /// come.
    ///
    /// The body of a step that waits for other results is previewed from the planned objects. If
    /// that gives none either, the step passes, and [`Self::check_late_body`] checks it later.
    /// Emptying `unchecked` is what allows steps to start.
    pub(super) async fn check_replacements(&mut self, is_evaluated: bool) {
        let steps = std::mem::take(&mut self.unchecked);
        let awaited: HashSet<&Address> = steps
            .iter()
            .filter(|step| self.lacks_body(**step))
            .filter_map(|step| self.schedule.address(*step))
            .collect();
        let mut previews = HashMap::new();
        if !awaited.is_empty() && !is_evaluated {
            // A survey opens no ephemerals and reads no data, so it may fail where the apply will
            // not.
            if let Err(failure) = self.preview(&awaited, &mut previews).await {
                tracing::debug!(
                    errors = failure.diagnostics.len(),
                    "not all replacements could be checked in advance"
                );
            }
        }

        for &step in &steps {
            if !self.schedule.state(step).is_pending() {
                continue;
            }
            let Some(address) = self.schedule.address(step) else {
                continue;
            };
            let error = match self.bodies.get(address).or(previews.get(address)) {
                Some(body) => match self.difference(step, body) {
                    None => Box::pin(self.rehearse(step, body)).await.err(),
                    difference => difference,
                },
                None => is_evaluated
                    .then(|| changed_body_error(address, "It is no longer declared.".to_owned())),
            };
            if let Some(error) = error {
                self.refuse(step, error);
            }
        }

        self.skip_needless_deletions(steps);
    }

    /// Compares a body that has arrived after the first step, but before its object's deletion.
    ///
    /// This does nothing while `unchecked` has steps, because [`Self::check_replacements`] is still
    /// to come. If the body differs from the plan, the step fails and its deletion is skipped, so
    /// that the old object survives.
    pub(super) fn check_late_body(&mut self, step: StepId, body: &Body) {
        let is_pending = |step| self.schedule.state(step).is_pending();
        if self.unchecked.is_empty()
            && is_pending(step)
            && self.schedule.is_recreation(step)
            && self
                .schedule
                .needs(step)
                .any(|need| self.schedule.is_deletion(need) && is_pending(need))
            && let Some(error) = self.difference(step, body)
        {
            let aborted = self.refuse(step, error);
            self.skip_needless_deletions(aborted);
        }
    }

    /// After an error in the evaluation, keeps the objects whose replacements will get no body.
    pub(super) async fn abandon_replacements(&mut self) {
        let pending = self.schedule.find(StepState::is_pending);
        if !pending
            .into_iter()
            .any(|step| self.schedule.is_deletion(step))
        {
            return self.unchecked.clear();
        }
        for step in steps_to_check(&self.schedule) {
            if self.lacks_body(step) {
                self.skip(step);
            }
        }
        self.check_replacements(true).await;
        self.skip_needless_deletions(self.schedule.find(is_aborted));
    }

    /// Whether a step may still start, but its body has not arrived.
    fn lacks_body(&self, step: StepId) -> bool {
        let address = self.schedule.address(step);
        self.schedule.state(step).is_pending()
            && address.is_some_and(|address| !self.bodies.contains_key(address))
    }

    /// Evaluates the specification with the planned objects, and adds the `wanted` bodies to
    /// `bodies`. After a failure, `bodies` has those that were found until then.
    async fn preview(
        &self,
        wanted: &HashSet<&Address>,
        bodies: &mut HashMap<Address, Box<Body>>,
    ) -> Result<(), Failure> {
        let request = self.request;
        let pool = &self.context.pool;
        let targets = request.plan.content.targets.iter();
        let planned: KnownObjects = targets
            .filter(|target| !target.after.is_null())
            .filter_map(|target| {
                // Its provider may yet fill in any attribute.
                let value = if target.is_provisional {
                    Value::Unknown
                } else {
                    target.after.clone()
                };
                let object = KnownObject::new(&target.subject(pool)?, value, &target.sensitive);
                Some((target.address.clone(), object))
            })
            .collect();

        let mut purpose = request.plan.apply_purpose();
        purpose.is_apply = false;
        let state = request.store.view()?;
        let mut specification = request.engine.front_end.start(&purpose)?;
        let keep = |found| match found {
            SurveyItem::Body(body) if wanted.contains(&body.address) => {
                _ = bodies.insert(body.address.clone(), body)
            }
            _ => {}
        };
        let survey = Survey::new(&*state, pool, Known::Records).with_planned(&planned);
        Box::pin(survey.run(specification.as_mut(), keep))
            .await
            .map(drop)
    }

    /// Returns an error if `body` differs from what the plan knew about the body of `step`.
    fn difference(&self, step: StepId, body: &Body) -> Option<Diagnostic> {
        let (_, target) = self.schedule.task(step)?;
        let known = target.known_config.as_ref()?;
        let subject = target.subject(&self.context.pool)?;
        let names = known.differences(&self.context.key, subject.shape(), body);
        (!names.is_empty()).then(|| {
            changed_body_error(
                &body.address,
                format!("The difference is in {}.", names.join(", ")),
            )
        })
    }

    /// Fails a step that has not started. Returns that step and the steps that are skipped because
    /// of it.
    fn refuse(&mut self, step: StepId, error: Diagnostic) -> Vec<StepId> {
        let Some(address) = self.schedule.address(step) else {
            return Vec::new();
        };
        self.context.observer.event(RunEvent::Failed {
            address: address.clone(),
            diagnostics: vec![error.clone()],
        });
        self.applied.errors.push(error);
        self.applied.transaction.failed += 1;
        self.applied.failed.push(address.clone());
        self.abort_because(step, StepState::Failed, address)
    }

    /// For each of the `steps` that would recreate an object but will not run, skips the deletions
    /// that make way for it. That may skip other replacements, whose deletions are then skipped
    /// too.
    fn skip_needless_deletions(&mut self, steps: impl IntoIterator<Item = StepId>) {
        let mut aborted: VecDeque<_> = steps.into_iter().collect();
        let mut seen = HashSet::new();
        while let Some(step) = aborted.pop_front() {
            if !is_aborted(self.schedule.state(step)) || !self.schedule.is_recreation(step) {
                continue;
            }
            let Some(cause) = self.schedule.address(step) else {
                continue;
            };

            // Walk back through deletions and barriers, which are the steps without a task.
            let mut open: Vec<_> = self.schedule.needs(step).collect();
            while let Some(need) = open.pop() {
                let is_deletion = self.schedule.is_deletion(need);
                if (is_deletion || self.schedule.task(need).is_none()) && seen.insert(need) {
                    open.extend(self.schedule.needs(need));
                }
                if is_deletion && self.schedule.state(need).is_pending() {
                    aborted.extend(self.abort_because(need, StepState::Skipped, cause));
                }
            }
        }

        for address in &self.applied.failed {
            self.skipped.remove(address);
        }
    }
}

fn is_aborted(state: StepState) -> bool {
    matches!(state, StepState::Failed | StepState::Skipped)
}

/// The error for a body that differs from the planned one.
fn changed_body_error(address: &Address, detail: String) -> Diagnostic {
    Diagnostic::error(
        "apply.changed",
        format!("{address}: its configuration differs from the one in the plan"),
    )
    .with_path(address.to_string())
    .with_detail(detail)
    .with_help(
        "pravo has stopped before destroying what it could not create again; plan and apply again",
    )
}

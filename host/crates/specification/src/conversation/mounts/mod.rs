//! Runs the Terraform modules that the walk has found, and the project, and connects them with CUE.
//!
//! A mount starts once the names of its inputs are settled. It then gets each input as soon as that
//! is evaluated, and answers CUE's questions about its outputs, so two modules can feed each other.
//! Its bodies and questions go to the engine unchanged.

mod claims;
mod explain;
mod inputs;
mod providers;
mod start;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use pravo_cue::session::{Answer as CueAnswer, Marks};
use pravo_cue::{Node, QuestionId as CueQuestionId};
use pravo_diag::Diagnostic;
use pravo_model::deletion_reasons::{DeletedResource, DeletionQuery};
use pravo_model::front_end::Event;
use pravo_model::specification::{Answer, InstanceId, QuestionId, QuestionKind};
use pravo_model::{self as model, Address, Path};
use pravo_terraform::hcl::value::{Name, Value};
use pravo_terraform::mount::{DeletionExplanation, Mount, Numbers, Slot, Trace, Traced, Turn};
use pravo_terraform::values::{MarkedPaths, to_model};

use self::claims::AddressClaims;
pub(super) use self::explain::advise;
use self::start::MountStarter;
pub(super) use self::start::register;
use super::context::Context;
use super::ignored::IgnoredAttributes;
use super::parked::ParkedItems;
use super::questions::QuestionRouter;
use super::reference_lists::{DependsOn, NotReady};
use super::registry::MountId;
use super::walk::Walk;
use crate::convert::to_cue;
use crate::requirements::Requirements;
use crate::terraform::Terraform;

/// What the other parts of a conversation know.
#[derive(Clone, Copy)]
pub(super) struct ConversationParts<'a> {
    pub(super) walk: &'a Walk,
    pub(super) questions: &'a QuestionRouter,
    pub(super) ignored: &'a IgnoredAttributes,
    pub(super) requirements: &'a Requirements,
}

#[derive(Default)]
pub(super) struct Mounts {
    /// How many of the registered mounts have been queued.
    seen: usize,
    unstarted: ParkedItems<MountId>,
    /// `None` for a module about which too little is known, which only a mere look at the
    /// specification allows.
    started: BTreeMap<MountId, Option<Mount>>,
    /// The fields of `$inputs` that have not been handed over.
    inputs: ParkedItems<(MountId, Node)>,
    /// The provider instances that have not been handed over.
    providers: Vec<(MountId, Slot, InstanceId)>,
    /// The mounts that may have something to do.
    active: BTreeSet<MountId>,
    /// CUE's open questions about outputs.
    asked: BTreeMap<MountId, Vec<(CueQuestionId, Name)>>,
    /// The outputs that CUE has read.
    outputs: HashMap<(MountId, Name), Value>,
    /// The questions that the engine has to answer, with the resource that each is about.
    open: HashMap<QuestionId, (MountId, Option<Address>)>,
    /// The bodies that have an error.
    invalid: Vec<Address>,
    depends_on: DependsOn,
    numbers: Numbers,
    claims: AddressClaims,
}

impl Mounts {
    /// Starts the mounts that can be started, and hands over what has been evaluated.
    ///
    /// A mount is a Terraform module or project that CUE uses. It is handed each field of its
    /// `$inputs` and each instance in its `$providers` separately, so that two modules can feed
    /// each other. Whatever is not ready stays here for a later turn.
    pub(super) fn feed(&mut self, cx: &mut Context, parts: ConversationParts<'_>) {
        let Some(terraform) = cx.terraform.clone() else {
            return;
        };

        let mut unstarted = self.unstarted.wake(&cx.evaluator.session);
        unstarted.sort_unstable();
        unstarted.extend(cx.registry.mounts_since(self.seen));
        self.seen = cx.registry.mounts().len();
        let mut inputs = self.inputs.wake(&cx.evaluator.session);
        for id in unstarted {
            inputs.extend(
                self.start(cx, &terraform, parts, id)
                    .into_iter()
                    .map(|input| (id, input)),
            );
        }

        for (id, input) in inputs {
            match inputs::read(cx, parts, &self.outputs, id, input) {
                Ok(traced) => {
                    let name = cx
                        .evaluator
                        .session
                        .label_name(cx.evaluator.session.label(input));
                    let span = cx.evaluator.value_span(input);
                    if let Some(mount) = self.activate(id) {
                        mount.set_input(&name, traced.clone(), span);
                    }
                }
                Err(reason) => set_aside(cx, &mut self.inputs, (id, input), reason),
            }
        }

        // A provider instance can be handed over once it has been emitted.
        let is_emitted = |(.., instance): &mut (_, _, InstanceId)| {
            cx.registry.instance(*instance).dependencies.is_some()
        };
        let emitted: Vec<_> = self.providers.extract_if(.., is_emitted).collect();
        for (id, slot, instance) in emitted {
            if let Some(mount) = self.activate(id) {
                mount.set_provider(slot.clone(), instance);
            }
        }
    }

    /// Returns the fields of the mount's `$inputs`, if it has started.
    ///
    /// A mount that cannot start yet is parked for a later turn, and the errors of an invalid one
    /// go to `cx`. Both give an empty list.
    fn start(
        &mut self,
        cx: &mut Context,
        terraform: &Arc<Terraform>,
        parts: ConversationParts<'_>,
        id: MountId,
    ) -> Vec<Node> {
        let starter = MountStarter {
            cx: &mut *cx,
            terraform,
            parts,
            id,
        };
        match starter.start(&mut self.depends_on) {
            Ok(started) => {
                self.started.insert(id, started.mount);
                self.active.insert(id);
                self.providers.extend(
                    started
                        .providers
                        .into_iter()
                        .map(|(slot, instance)| (id, slot, instance)),
                );
                started.inputs
            }
            Err(reason) => {
                set_aside(cx, &mut self.unstarted, id, reason);
                Vec::new()
            }
        }
    }

    /// Schedules a started mount for evaluation, and returns it.
    fn activate(&mut self, id: MountId) -> Option<&mut Mount> {
        let mount = self.started.get_mut(&id)?;
        self.active.insert(id);
        mount.as_mut()
    }

    /// Takes a question of CUE about an output.
    pub(super) fn ask(&mut self, id: MountId, question: CueQuestionId, output: &str) {
        self.asked
            .entry(id)
            .or_default()
            .push((question, output.into()));
        self.activate(id);
    }

    /// Evaluates the mounts until the batch is full. Returns whether anything has happened, and
    /// adds to the `answered` questions.
    pub(super) fn advance(
        &mut self,
        cx: &mut Context,
        questions: &mut QuestionRouter,
        answered: &mut Vec<CueQuestionId>,
    ) -> bool {
        for id in cx.registry.take_newly_awaited_mounts() {
            self.activate(id);
        }
        let mut progressed = false;
        while !cx.is_batch_full()
            && let Some(id) = self.active.pop_first()
        {
            // Asking the mount for a result makes it evaluate that result, so ask before and after.
            progressed |= self.deliver(cx, questions, id, answered);
            progressed |= self.evaluate(cx, id);
            progressed |= self.deliver(cx, questions, id, answered);
            if cx.is_batch_full() {
                self.active.insert(id);
            }
        }
        progressed
    }

    /// Lets a mount evaluate as far as it can, and notes its new questions and invalid bodies.
    /// Returns whether it has made progress.
    ///
    /// The mount appends directly to `cx.events` and `cx.errors`, so their earlier lengths tell
    /// which entries are new.
    fn evaluate(&mut self, cx: &mut Context, id: MountId) -> bool {
        let Some(Some(mount)) = self.started.get_mut(&id) else {
            return false;
        };
        let events = cx.events.len();
        let errors = cx.errors.len();
        let progressed = mount.advance(&mut Turn {
            events: &mut cx.events,
            errors: &mut cx.errors,
            sources: &mut cx.sources,
            numbers: &mut self.numbers,
        });

        for event in cx.events.iter().skip(events) {
            if let Event::Question(question) = event {
                let owner = if let QuestionKind::Attribute { owner, .. } = &question.kind {
                    Some(owner.clone())
                } else {
                    None
                };
                self.open.insert(question.id, (id, owner));
            }
        }
        self.invalid.extend(
            cx.errors
                .iter()
                .skip(errors)
                .filter_map(|error| error.path.parse().ok()),
        );
        progressed
    }

    /// Passes on the outputs and the resources that are awaited. Returns whether there were any.
    ///
    /// The outputs answer CUE's open questions, whose IDs are added to `answered`. The resources
    /// are collected only if a `$depends_on` names this mount. An entry of `None` in `started` is a
    /// module about which too little is known: its outputs are unknown, and it has no resources.
    fn deliver(
        &mut self,
        cx: &mut Context,
        questions: &mut QuestionRouter,
        id: MountId,
        answered: &mut Vec<CueQuestionId>,
    ) -> bool {
        let Some(mount) = self.started.get_mut(&id) else {
            return false;
        };
        let before = answered.len();
        for (question, name) in self.asked.remove(&id).unwrap_or_default() {
            let output = match mount.as_mut() {
                Some(mount) => mount.output(&name).cloned(),
                None => Some(Trace::default().into()),
            };
            match output {
                Some(output) => {
                    answer_with(cx, questions, question, &output);
                    self.outputs.insert((id, name), output.value);
                    answered.push(question);
                }
                None => self.asked.entry(id).or_default().push((question, name)),
            }
        }

        let registered = cx.registry.mount_mut(id);
        if registered.resources.is_none() && !registered.dependents.is_empty() {
            registered.resources = match mount.as_mut() {
                Some(mount) => mount.resources().map(|trace| trace.resources.clone()),
                None => Some(Default::default()),
            };
            return registered.resources.is_some() || answered.len() > before;
        }
        answered.len() > before
    }

    /// Takes the engine's answer. If the question is not from a mount, the answer is given back.
    pub(super) fn answer(
        &mut self,
        question: QuestionId,
        answer: Answer,
        marks: &[Path],
    ) -> Option<Answer> {
        let Some((id, _)) = self.open.remove(&question) else {
            return Some(answer);
        };
        self.activate(id)?.answer(question, answer, marks)
    }

    /// Refuses the bodies and instances in the batch whose address is taken.
    pub(super) fn check_addresses(&mut self, cx: &mut Context) {
        if cx.terraform.is_some() {
            cx.errors.extend(
                cx.events
                    .iter()
                    .filter_map(|event| self.claims.add(event).err()),
            );
        }
    }

    /// The mount of the root's own `.tf` files, once it has started.
    pub(super) fn project(&self, cx: &Context) -> Option<&Mount> {
        let mut started = self.started.iter();
        let (_, mount) = started.find(|(id, _)| cx.registry.mount(**id).called.is_none())?;
        mount.as_ref()
    }

    /// Why the mount that an address may belong to has no such resource. A module that CUE calls
    /// takes precedence over the project, whose addresses have no prefix.
    pub(super) fn explain_deletion(
        &self,
        cx: &Context,
        deleted: &DeletedResource,
        query: &DeletionQuery<'_>,
    ) -> Option<DeletionExplanation> {
        let called = self.started.iter().find(|(id, _)| {
            let registered = cx.registry.mount(**id);
            registered.called.is_some() && registered.address.contains(&deleted.address)
        });
        let mount = match called {
            Some((_, mount)) => mount.as_ref(),
            None => self.project(cx),
        };
        mount?.explain_deletion(deleted, &cx.sources, query.is_secret)
    }

    pub(super) fn wake_all(&mut self) {
        self.unstarted.wake_all();
        self.inputs.wake_all();
    }

    pub(super) fn has_open_questions(&self) -> bool {
        !self.open.is_empty()
    }

    pub(super) fn invalid_bodies(&self) -> &[Address] {
        &self.invalid
    }

    pub(super) fn is_done(&self, cx: &Context) -> bool {
        let is_waiting =
            !(self.inputs.is_empty() && self.active.is_empty() && self.asked.is_empty());
        !is_waiting
            && self.started.len() == cx.registry.mounts().len()
            && self.started.values().flatten().all(Mount::is_done)
    }
}

/// Parks an item that is not ready, or reports its errors if it is invalid.
fn set_aside<T: Copy + Eq + std::hash::Hash>(
    cx: &mut Context,
    parked: &mut ParkedItems<T>,
    item: T,
    reason: NotReady,
) {
    match reason {
        NotReady::Waiting(question) => parked.park(item, &[question]),
        NotReady::Unconfigured(_) | NotReady::Blocked | NotReady::Held(_) => parked.park(item, &[]),
        NotReady::Invalid(errors) => cx.errors.extend(errors),
    }
}

/// Answers a question of CUE with an output of a mount. CUE has no marks on the parts of an answer,
/// so a mark anywhere in an output applies to all of it.
fn answer_with(
    cx: &mut Context,
    questions: &mut QuestionRouter,
    question: CueQuestionId,
    output: &Traced,
) {
    let answer = match to_model(
        &output.value,
        &mut Path::root(),
        &mut MarkedPaths::default(),
    ) {
        Ok(model::Value::Unknown) => CueAnswer::Unknown,
        Ok(value) => CueAnswer::Known(to_cue(value)),
        Err(_) => {
            cx.errors.push(Diagnostic::error(
                "specification.number",
                format!(
                    "{}: number out of range",
                    cx.evaluator.describe_question(question)
                ),
            ));
            CueAnswer::Unknown
        }
    };

    if output.trace.has_failed {
        questions.note_failure(question);
    }
    cx.edges
        .add_output(question, output.trace.resources.clone());
    let marks = output.value.all_marks();
    cx.evaluator.session.answer(
        question,
        answer,
        Marks {
            sensitive: marks.hides(),
            ephemeral: marks.ephemeral,
        },
    );
}

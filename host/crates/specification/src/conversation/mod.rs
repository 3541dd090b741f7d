//! The specification's side of a conversation with the engine.
//!
//! Each turn runs these parts in order. Each owns its queues; they share only the [`Context`].
//!
//! 1. [`Walk`] finds resources, provider instances, aliases and groups, and registers them.
//! 2. [`IgnoredAttributes`] compares the ignored attributes that were read with the objects.
//! 3. [`InstanceQueue`] emits the provider instances whose configuration is evaluated.
//! 4. [`BodyQueue`] emits the resources whose configuration is evaluated, each after its instance.
//! 5. [`QuestionRouter`] emits what the evaluator needs from the engine. An answer wakes what
//!    waited for it.
//! 6. [`Mounts`] evaluates Terraform's modules. It gets their inputs after step 3, and answers the
//!    questions about their outputs.
//!
//! No events are emitted after an error. If no part can make progress and the engine has no answer
//! pending, there is a cycle, unless [`false_cycles`] can resolve it.

mod attributes;
mod bodies;
mod body;
mod checks;
mod concealed;
mod context;
mod copies;
mod deadlock;
mod deciding;
mod definitions;
mod deletions;
mod edges;
mod false_cycles;
mod groups;
mod ignored;
mod incomplete;
mod instances;
mod kept;
mod lookup;
mod missing;
mod mounts;
mod output;
mod parked;
mod passed_instances;
mod presence;
mod preview;
mod protected;
mod questions;
mod reference_lists;
mod registry;
mod replace_triggers;
mod scan;
mod setting_dependencies;
mod template;
#[cfg(test)]
mod tests;
mod unfinished;
mod unsupplied_instances;
mod values;
mod walk;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_model::deletion_reasons::{
    DeletedResource, DeletionQuery, DeletionReasons, RemainingProtection,
};
use pravo_model::front_end::{
    Batch, Conversation, Event, Inputs, Language, Locator, Needs, Outputs, ProjectOutputs, Purpose,
};
use pravo_model::schema::ProviderSchema;
use pravo_model::settings::EngineSettings;
use pravo_model::specification::{Answer, Demand, Input, Output, QuestionId};
use pravo_model::{Address, Dependencies, Name, Path, Segment};

use self::bodies::BodyQueue;
use self::context::Context;
use self::ignored::IgnoredAttributes;
use self::instances::InstanceQueue;
use self::mounts::{ConversationParts, Mounts};
use self::output::WantedOutputs;
pub(crate) use self::preview::{PreviewConversation, evaluate_package};
use self::questions::QuestionRouter;
use self::unsupplied_instances::UnsuppliedInstances;
pub use self::values::Values;
use self::walk::Walk;
use crate::evaluator::{NO_SPAN, RootEvaluator};
use crate::kubernetes::{DecodedManifests, EmbeddedText};
use crate::load::Package;
use crate::nodes;
use crate::protection::protection_in;
use crate::requirements::Requirements;
use crate::settings::{FORGET, PUBLISH, SETTINGS};
use crate::terraform::Terraform;

/// What is known about a root before a conversation begins.
pub(crate) struct RootInfo {
    pub(crate) inputs: Vec<Input>,
    pub(crate) settings: EngineSettings,
    pub(crate) requirements: Requirements,
    /// The syntax of the user's packages.
    pub(crate) packages: Arc<Vec<Package>>,
    /// The path of its module, without the version.
    pub(crate) module: Option<String>,
    /// Whether it may have `$publish`.
    pub(crate) publishes: bool,
    pub(crate) embedded: Vec<EmbeddedText>,
    pub(crate) terraform: Option<Arc<Terraform>>,
}

/// One evaluation of a root, as the engine sees it.
pub(crate) struct CueConversation {
    root: RootInfo,
    cx: Context,
    walk: Walk,
    ignored: IgnoredAttributes,
    instances: InstanceQueue,
    unsupplied: UnsuppliedInstances,
    bodies: BodyQueue,
    questions: QuestionRouter,
    mounts: Mounts,
    outputs: WantedOutputs,
    /// The fields that were not there when the settings were read.
    absent_settings: Vec<&'static str>,
    /// The engine may advance a conversation that is done, which must not repeat the warnings.
    has_examined_tests: bool,
    has_checked_definitions: bool,
    /// Whether it reports what a plan would refuse, although its purpose is only to inspect.
    is_validation: bool,
}

impl CueConversation {
    pub(crate) fn new(
        evaluator: RootEvaluator,
        sources: SourceMap,
        schemas: HashMap<String, Arc<ProviderSchema>>,
        root: RootInfo,
    ) -> Self {
        Self {
            absent_settings: [SETTINGS, FORGET]
                .into_iter()
                .filter(|name| {
                    nodes::field(&evaluator.session, evaluator.session.root(), name).is_none()
                })
                .collect(),
            walk: Walk::new(evaluator.session.root()),
            cx: Context::new(
                evaluator,
                sources,
                DecodedManifests::new(&root.embedded),
                schemas,
                root.terraform.clone(),
                root.requirements.gateway,
            ),
            root,
            ignored: IgnoredAttributes::default(),
            instances: InstanceQueue::default(),
            unsupplied: UnsuppliedInstances::default(),
            bodies: BodyQueue::default(),
            questions: QuestionRouter::default(),
            mounts: Mounts::default(),
            outputs: WantedOutputs::default(),
            has_examined_tests: false,
            has_checked_definitions: false,
            is_validation: false,
        }
    }

    /// Sets the purpose, which starts as the default one. Nothing changes if the path of an output
    /// is malformed.
    pub(crate) fn set_purpose(&mut self, purpose: &Purpose) -> Result<(), Vec<Diagnostic>> {
        self.outputs.set(&purpose.outputs)?;
        self.ignored.has_output = !purpose.outputs.is_empty();
        self.cx.purpose = purpose.clone();
        Ok(())
    }

    pub(crate) fn set_validation(&mut self) {
        self.is_validation = true;
    }

    /// Refuses the provider instances that nobody supplies. An apply has the code that its plan has
    /// checked, and other commands create nothing with those instances.
    fn check_instances(&mut self) {
        let is_plan = self.cx.uses_values() && !self.cx.purpose.is_apply;
        if is_plan || self.is_validation {
            let packages = &self.root.packages;
            let errors = self.unsupplied.check(&self.cx, packages, &self.instances);
            self.cx.errors.extend(errors);
        }
    }

    /// Runs turns until the batch is full or nothing can be done without an answer. Returns true if
    /// the batch is full.
    ///
    /// In a turn, each part of the conversation runs once, in the order that the module's
    /// documentation gives. Provider instances must be emitted before the mounts and the bodies
    /// that use them. Errors in `cx.errors` also end the loop with `Ok(false)`, and are reported by
    /// `Context::take_batch`.
    fn fill_batch(&mut self) -> Result<bool, Vec<Diagnostic>> {
        loop {
            let cx = &mut self.cx;

            // Requesting the outputs evaluates more, so the walk runs again afterwards.
            self.walk.run(cx)?;
            self.outputs.request(&mut cx.evaluator);
            self.walk.run(cx)?;
            for checked in self.ignored.check(cx)? {
                self.bodies.release(&mut cx.registry, checked);
            }
            if !cx.errors.is_empty() {
                return Ok(false);
            }

            cx.events.extend(
                cx.groups
                    .resolve(&cx.evaluator, &cx.purpose.demand, &mut cx.errors),
            );
            let mut progressed = self.instances.emit(cx, &self.root.requirements);
            self.mounts.feed(
                cx,
                ConversationParts {
                    walk: &self.walk,
                    questions: &self.questions,
                    ignored: &self.ignored,
                    requirements: &self.root.requirements,
                },
            );
            progressed |= self
                .bodies
                .emit(cx, &self.walk, &self.questions, &mut self.ignored);

            let mut answered = self.questions.emit(cx, &self.walk, &mut self.mounts);
            progressed |= self.mounts.advance(cx, &mut self.questions, &mut answered);
            for answered in answered {
                self.bodies.wake(answered);
                progressed = true;
            }

            if self.cx.is_batch_full() {
                return Ok(true);
            }
            progressed = progressed || self.walk.run(&mut self.cx)?;
            if progressed {
                continue;
            }

            // Bodies that seem to wait for each other may only be waiting for a loop or a
            // condition.
            let can_go_on = self.is_stuck()
                && (self.resolve_false_cycles(Needs::Dependencies)
                    || self.resolve_false_cycles(Needs::Everything));
            if !can_go_on {
                return Ok(false);
            }
        }
    }

    /// Whether something is left, but no answer can come.
    fn is_stuck(&self) -> bool {
        self.cx.errors.is_empty()
            && !self.questions.can_be_answered(&self.cx.registry)
            && !self.mounts.has_open_questions()
            && !self.is_done()
    }

    /// Runs the checks that need the whole specification.
    fn finish(&mut self) {
        let evaluator = &self.cx.evaluator;
        let session = &self.cx.evaluator.session;
        let field = |name: &str| nodes::field(session, session.root(), name);
        let late = self.absent_settings.iter().filter_map(|name| field(name));
        self.cx
            .errors
            .extend(late.map(|node| evaluator.changed_after_use(node, NO_SPAN)));

        if self.is_validation
            && let Some(published) = field(PUBLISH)
        {
            let checked = output::validate_published(evaluator, published);
            self.cx.errors.extend(checked.err());
        }

        // Blame the incomplete code that `$publish` depends on. A plan reports the errors when it
        // reads the values.
        let mut published: Vec<_> = field(PUBLISH).into_iter().collect();
        while let Some(node) = published.pop() {
            let failures = match session.error_code(node) {
                Some(_) => session.failures_at(node),
                None => nodes::failures(session, node),
            };
            self.cx.incomplete.blame(session, &failures, PUBLISH);
            let children = evaluator
                .children(node)
                .filter(|(segment, _)| !matches!(segment, Segment::Hidden(..)));
            published.extend(children.map(|(_, child)| child));
        }

        self.walk.finish(&mut self.cx);
        self.warn_of_dead_tests();
        self.check_definitions();
    }

    /// Reports the errors in the definitions, which the walk does not enter. An apply skips this,
    /// because it has the code that its plan has checked.
    fn check_definitions(&mut self) {
        let cx = &mut self.cx;
        if cx.purpose.is_apply || !cx.errors.is_empty() {
            return;
        }

        self.has_checked_definitions = true;
        cx.errors = self.walk.take_definitions().errors(&mut cx.evaluator);
        self.questions.skip_answered(&cx.evaluator.session);
    }

    /// Emits the warnings about tests for fields that cannot exist, once, and not during an apply.
    fn warn_of_dead_tests(&mut self) {
        let cx = &mut self.cx;
        let root = &self.root;
        if !cx.purpose.is_apply && !self.has_examined_tests {
            self.has_examined_tests = true;
            let program = cx.evaluator.session.program();
            let module = root.module.as_deref();
            let found = crate::dead_tests::warnings(program, &root.packages, module, &cx.sources);
            cx.events
                .extend(found.into_iter().map(Box::new).map(Event::Warning));
        }
    }

    fn is_done(&self) -> bool {
        let registry = &self.cx.registry;
        self.walk.is_done()
            && self.instances.is_done(registry)
            && self.bodies.is_done(registry)
            && self.questions.is_done()
            && self.mounts.is_done(&self.cx)
    }
}

impl Conversation for CueConversation {
    fn settings(&self) -> EngineSettings {
        let mut settings = self.root.settings;
        if self
            .root
            .terraform
            .as_ref()
            .is_some_and(|terraform| terraform.project.is_some())
        {
            settings.language = Language::Terraform;
        }
        settings
    }

    fn sources(&self) -> &SourceMap {
        &self.cx.sources
    }

    /// Evaluates until a batch of events is ready for the engine. `more` tells the engine that
    /// another call can make progress without any answer, and `done` that everything has been
    /// emitted and checked. If anything has failed, the errors replace the batch.
    fn advance(&mut self) -> Result<Batch, Vec<Diagnostic>> {
        let more = self.fill_batch()?;
        let done = !more && self.is_done();

        // An apply acts on each batch, and anything else only on the whole.
        let session = &mut self.cx.evaluator.session;
        let raised = session.raised();
        if done && !self.has_checked_definitions {
            // Only a full plan knows all that can be known before the apply.
            let purpose = &self.cx.purpose;
            session.refuse_unknown_changes(purpose.demand == Demand::All && !purpose.inspects_only);
            self.cx.errors.extend(session.check().err());
        } else if self.cx.purpose.is_apply {
            self.cx.errors.extend(session.check_news().err());
        }

        // The check may need answers of its own.
        let more = more || session.raised() != raised;
        let done = done && !more;

        self.check_instances();
        self.mounts.check_addresses(&mut self.cx);
        if done {
            self.finish();
        } else if !more && self.cx.events.is_empty() && self.is_stuck() {
            let error = deadlock::explain(&self.cx, &self.walk, &self.mounts);
            self.cx.errors.push(error);
        }
        Ok(Batch::new(self.cx.take_batch()?, more, done))
    }

    fn resolve_false_cycles(&mut self, needs: Needs) -> bool {
        if self.walk.is_done() && needs == Needs::Dependencies {
            return false;
        }
        self.bodies.wake_all();
        self.instances.wake_all();
        self.ignored.wake_all();
        self.mounts.wake_all();
        false_cycles::resolve(&mut self.cx, needs)
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        self.answer_with_marks(question, answer, &[]);
    }

    fn answer_with_marks(&mut self, question: QuestionId, answer: Answer, marks: &[Path]) {
        let Some(answer) = self.mounts.answer(question, answer, marks) else {
            return;
        };
        let question = pravo_cue::QuestionId(question.0);
        self.questions.answer(&mut self.cx, question, answer);
        self.bodies.wake(question);
    }

    fn remaining_protection(&mut self, deleted: &[DeletedResource]) -> Vec<RemainingProtection> {
        protected::find(&mut self.cx, &self.root, deleted)
    }

    fn explain_deletions(&mut self, query: &DeletionQuery<'_>) -> DeletionReasons {
        deletions::explain(&mut self.cx, &self.mounts, &self.root.packages, query)
    }

    fn locator(&self) -> &dyn Locator {
        self
    }

    fn inputs(&self) -> &dyn Inputs {
        self
    }

    fn outputs(&mut self) -> Option<&mut dyn Outputs> {
        Some(self)
    }
}

impl Inputs for CueConversation {
    fn hashes(&self) -> Vec<Input> {
        let read = self
            .root
            .terraform
            .iter()
            .flat_map(|terraform| terraform.files.inputs());
        self.root.inputs.iter().cloned().chain(read).collect()
    }

    fn hashes_for(&self, planned: &[Input]) -> Vec<Input> {
        let read = self
            .root
            .terraform
            .iter()
            .flat_map(|terraform| terraform.files.reread(planned));
        self.root.inputs.iter().cloned().chain(read).collect()
    }
}

impl Outputs for CueConversation {
    fn output(&mut self, path: Option<&str>) -> Result<Output, Vec<Diagnostic>> {
        if path == Some(PUBLISH)
            && self.root.publishes
            && let Some(output) = output::without_publish(&mut self.cx.evaluator.session)
        {
            return Ok(output);
        }
        output::read(&mut self.cx, &self.ignored, path)
    }

    fn not_concrete(&self) -> Vec<Diagnostic> {
        output::not_concrete(&self.cx.evaluator)
    }

    fn origins(&mut self, path: Option<&str>) -> BTreeSet<(Address, Option<Name>)> {
        output::origins(&mut self.cx, path).unwrap_or_default()
    }

    fn of_project(&self) -> Result<ProjectOutputs, Diagnostic> {
        match self.mounts.project(&self.cx) {
            Some(project) => project.evaluated_outputs(),
            None => Ok(ProjectOutputs::new()),
        }
    }
}

impl Locator for CueConversation {
    fn incomplete_resources(&self) -> Vec<Diagnostic> {
        [
            self.cx.incomplete.errors(),
            self.walk.unsatisfied_groups(&self.cx),
        ]
        .concat()
    }

    fn deciding_inputs(&self) -> Vec<Address> {
        let matters = match self.cx.purpose.demand {
            Demand::Part { .. } => true,
            _ => self.cx.is_destroy() && protection_in(&self.root.packages).is_some(),
        };
        if matters {
            deciding::inputs(&self.cx)
        } else {
            Vec::new()
        }
    }

    fn refuse_deletion(&self, address: &Address) -> Option<Diagnostic> {
        let Context {
            kept, evaluator, ..
        } = &self.cx;
        let (reason, doubt) = if self.cx.is_destroy() {
            (kept.reason(address)?, "has prevent_destroy")
        } else {
            let reason = kept
                .reason(address)
                .or_else(|| kept::in_missing_field(evaluator, address))?;
            (reason, "is still in the specification")
        };
        Some(reason.with_detail(format!(
            "Without this, pravo cannot tell whether {address} {doubt}."
        )))
    }

    fn invalid_bodies(&self) -> Vec<Address> {
        [
            bodies::invalid(&self.cx).as_slice(),
            self.mounts.invalid_bodies(),
        ]
        .concat()
    }

    fn locate(&self, path: &str) -> Option<Span> {
        let Context {
            evaluator, decoded, ..
        } = &self.cx;
        let path = path.parse().ok()?;
        let in_cue = || {
            lookup::span(evaluator, &path)
                .map(|written| decoded.locate(&path, evaluator).unwrap_or(written))
        };
        self.mounts.locate(&self.cx, &path).or_else(in_cue)
    }

    fn written_path(&self, path: &str) -> Option<String> {
        let path = path
            .parse()
            .ok()
            .filter(|path| self.mounts.locate(&self.cx, path).is_none())?;
        Some(lookup::written_path(&self.cx.evaluator, &path)?.to_string())
    }

    fn declares(&self, address: &Address) -> bool {
        self.mounts.declares(&self.cx, address)
            || lookup::is_empty_group(&self.cx.evaluator, address)
    }

    fn originals(&self, address: &Address) -> Vec<Address> {
        lookup::originals(&self.cx.evaluator, &self.cx.registry, address)
    }

    fn waits(&self) -> Vec<(Address, Dependencies)> {
        let mut graph = deadlock::wait_graph(&self.cx.evaluator.session, &self.cx.registry);
        self.mounts.add_waits(&self.cx, &mut graph);
        graph
            .into_iter()
            .map(|(address, owners)| (address, owners.into_iter().collect()))
            .collect()
    }
}

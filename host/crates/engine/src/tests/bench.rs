//! A test bench: a specification, a fake world and a state, with the commands that work on them.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use pravo_model::Address;
use pravo_model::front_end::{Conversation, Purpose};
use pravo_model::plan::Action;
use pravo_model::policy::Policy;
use pravo_model::schema::Relation;
use pravo_model::state::Timestamp;

use super::provider::{Fakes, Fault, Shared};
use super::scripted::{Expr, Script, Scripted, Struct};
use super::state::MemoryState;
use crate::*;

#[derive(Default)]
pub(super) struct Lines(pub(super) Mutex<Vec<String>>);

impl Observer for Lines {
    fn event(&self, event: RunEvent) {
        let id = |id: &Option<String>| id.as_ref().map(|id| format!(" [{id}]")).unwrap_or_default();
        let line = match event {
            RunEvent::Refreshing { address, id: one } => {
                format!("{address}: refreshing{}", id(&one))
            }
            RunEvent::Started {
                address,
                operation,
                id: one,
            } => format!("{address}: {operation:?}...{}", id(&one)),
            RunEvent::Completed {
                address,
                operation,
                id: one,
                ..
            } => format!("{address}: {operation:?} complete{}", id(&one)),
            RunEvent::Skipped { address, because } => format!("{address}: skipped for {because}"),
            RunEvent::Warning { diagnostic } => format!("Warning: {}", diagnostic.summary.as_str()),
            RunEvent::Stopping => "stopping".to_owned(),
            RunEvent::Reading { .. }
            | RunEvent::Still { .. }
            | RunEvent::Progress { .. }
            | RunEvent::Failed { .. } => {
                return;
            }
        };
        self.0.lock().unwrap().push(line);
    }

    fn stopping(&self, running: &[Address]) {
        let names: Vec<&str> = running.iter().map(Address::as_str).collect();
        let line = format!("stopping, waiting for [{}]", names.join(", "));
        self.0.lock().unwrap().push(line);
    }
}

/// Logs the plans of further rounds.
#[derive(Default)]
pub(super) struct Operator {
    pub(super) declines: bool,
    shown: Mutex<Vec<String>>,
}

#[async_trait]
impl Reviewer for Operator {
    async fn approve(&self, round: usize, plan: &Plan) -> bool {
        let changes = shown(plan).into_iter().take(plan.document.changes.len());
        self.shown
            .lock()
            .unwrap()
            .extend(changes.map(|change| format!("round {round}: {change}")));
        !self.declines && plan.violations.is_empty()
    }
}

pub(super) struct Bench {
    /// Replaces the script.
    pub(super) front_end: Option<Box<dyn FrontEnd>>,
    /// The purposes of all conversations so far.
    pub(super) purposes: Mutex<Vec<Purpose>>,
    pub(super) script: Script,
    pub(super) world: Shared,
    pub(super) state: MemoryState,
    pub(super) options: PlanOptions,
    pub(super) relocate: Vec<Address>,
    pub(super) also_at: Vec<Address>,
    pub(super) consent: crate::Consent,
    /// Whether plans are made as by `pravo apply`, and not as by `pravo plan`.
    pub(super) is_applied_at_once: bool,
    pub(super) operator: Operator,
    pub(super) now: u64,
    pub(super) lines: Arc<Lines>,
    pub(super) interrupt: Interrupt,
    pub(super) provisioning: Provisioning,
    pub(super) policies: Vec<Arc<dyn Policy>>,
    pub(super) accounts: Option<crate::ConfirmedAccounts>,
}

impl FrontEnd for Bench {
    fn start(&self, purpose: &Purpose) -> Result<Box<dyn Conversation>, Failure> {
        self.purposes.lock().unwrap().push(purpose.clone());
        match &self.front_end {
            Some(front_end) => front_end.start(purpose),
            None => Ok(Box::new(Scripted::new(self.script.clone()))),
        }
    }
}

impl Bench {
    pub(super) fn new<'a>(structs: impl IntoIterator<Item = (&'a str, Struct)>) -> Self {
        let mut script = Script::default();
        script.instances.insert(
            "$fake".to_owned(),
            [("region".to_owned(), "here".into())].into(),
        );
        structs
            .into_iter()
            .for_each(|(address, body)| script.set(address, body));
        Self {
            front_end: None,
            purposes: Mutex::default(),
            script,
            world: Shared::default(),
            state: MemoryState::default(),
            options: PlanOptions::default(),
            relocate: Vec::new(),
            also_at: Vec::new(),
            consent: crate::Consent::default(),
            is_applied_at_once: false,
            operator: Operator::default(),
            now: 1_000_000,
            lines: Arc::default(),
            interrupt: Interrupt::new(),
            policies: Vec::new(),
            accounts: None,
            provisioning: Provisioning::default(),
        }
    }

    pub(super) fn engine(&self) -> Engine<'_> {
        let engine = Engine::new(self, Arc::new(Fakes(self.world.clone())));
        engine
            .with_policies(&self.policies)
            .with_confirmed_accounts(self.accounts.clone())
            .with_provisioning(self.provisioning.clone())
            .with_observer(self.lines.clone())
            .with_interrupt(self.interrupt.clone())
    }

    /// Declares relations for the type `thing`.
    pub(super) fn declare(&self, relations: &[(Relation, &str)]) {
        let features = &mut self.world.lock().unwrap().features;
        for (relation, template) in relations {
            features.relations.add(*relation, *template);
        }
    }

    pub(super) fn fault(&self, call: &str, fault: Fault) {
        self.world
            .lock()
            .unwrap()
            .faults
            .insert(call.to_owned(), fault);
    }

    pub(super) fn no_faults(&self) {
        self.world.lock().unwrap().faults.clear();
    }

    /// The provider calls since this was last called.
    pub(super) fn calls(&self) -> Vec<String> {
        std::mem::take(&mut self.world.lock().unwrap().calls)
    }

    pub(super) fn lines(&self) -> Vec<String> {
        std::mem::take(&mut self.lines.0.lock().unwrap())
    }

    pub(super) async fn plan(&mut self) -> Result<Plan, Failure> {
        self.now += 1000;
        let options = PlanOptions {
            now: Timestamp(self.now),
            ..self.options.clone()
        };
        self.engine()
            .plan(&self.state.view(), options)
            .relocating(&self.relocate)
            .also_at(&self.also_at)
            .with_consent(self.consent)
            .applied_at_once(self.is_applied_at_once)
            .run()
            .await
    }

    pub(super) async fn apply_plan(&mut self, plan: &Plan) -> Result<Applied, Failure> {
        self.engine()
            .apply(
                plan,
                &self.state,
                self.state.writer(),
                "apply",
                &self.options.lock,
            )
            .run_in_rounds(&self.operator)
            .await
    }

    /// The changes of further rounds since this was last called.
    pub(super) fn rounds(&self) -> Vec<String> {
        std::mem::take(&mut self.operator.shown.lock().unwrap())
    }

    /// The summaries of a plan's warnings.
    pub(super) async fn warnings(&mut self) -> Vec<String> {
        self.plan()
            .await
            .unwrap()
            .document
            .warnings
            .into_iter()
            .map(|warning| warning.summary.to_string())
            .collect()
    }

    /// The names of the objects that were read, sorted.
    pub(super) fn reads(&self) -> Vec<String> {
        let calls = self.calls();
        let names = calls.iter().filter_map(|call| call.strip_prefix("read "));
        let mut names = Vec::from_iter(names.map(str::to_owned));
        names.sort();
        names
    }

    /// The objects that a plan reads, and the reasons that it gives.
    pub(super) async fn explained(&mut self) -> String {
        self.calls();
        let plan = self.plan().await.unwrap();
        let reads = self.reads();
        assert_eq!(plan.document.graph.refreshed, reads.len() as u64);
        let reasons = plan.extra_reads().iter().map(|one| format!("({one})"));
        Vec::from_iter(reads.into_iter().chain(reasons)).join(" ")
    }

    /// The calls that change an object.
    pub(super) fn writes(&self) -> Vec<String> {
        self.calls()
            .into_iter()
            .filter(|call| {
                ["create ", "update ", "delete "]
                    .iter()
                    .any(|verb| call.starts_with(verb))
            })
            .collect()
    }

    pub(super) fn configure(&mut self, instance: &str, attribute: &str, value: impl Into<Expr>) {
        self.script.version += 1;
        self.script
            .instances
            .entry(instance.to_owned())
            .or_default()
            .insert(attribute.to_owned(), value.into());
    }

    /// Plans and applies. The plan goes through a plan file, so that every test covers the file
    /// format.
    pub(super) async fn apply(&mut self) -> Result<Applied, Failure> {
        let plan = self.plan().await?;
        let file = Plan::decode(&plan.encode().unwrap()).unwrap();
        assert_eq!(file.content, plan.content);
        assert_eq!(file.document.changes, plan.document.changes);
        self.apply_plan(&file).await
    }

    /// Runs an apply that must complete. Returns `added changed destroyed imported`.
    pub(super) async fn applied(&mut self) -> String {
        let applied = self.apply().await.unwrap();
        assert!(
            applied.is_complete(),
            "{:?} {:?}",
            applied.errors,
            applied.skipped
        );
        counts(&applied)
    }

    /// What a plan shows, in short.
    pub(super) async fn planned(&mut self) -> Vec<String> {
        match self.plan().await {
            Ok(plan) => shown(&plan),
            Err(failure) => failure
                .diagnostics
                .into_iter()
                .map(|diagnostic| format!("Error: {}", diagnostic.summary.as_str()))
                .collect(),
        }
    }

    pub(super) fn edges(&self) -> Vec<String> {
        let view = self.state.view();
        let edges = view.records.values().flat_map(|record| {
            record
                .head
                .dependencies
                .iter()
                .map(|other| format!("{} -> {other}", record.address))
        });
        edges.collect()
    }

    pub(super) fn records(&self) -> Vec<String> {
        self.state.view().records.into_keys().collect()
    }
}

pub(super) fn counts(applied: &Applied) -> String {
    let counts = &applied.transaction;
    format!(
        "+{} ~{} -{} ={}",
        counts.added, counts.changed, counts.destroyed, counts.imported
    )
}

pub(super) fn shown(plan: &Plan) -> Vec<String> {
    let document = &plan.document;
    let mut lines = Vec::new();
    for drift in &document.drift {
        lines.push(format!(
            "{} {} outside",
            drift.address,
            if drift.after.is_null() {
                "deleted"
            } else {
                "changed"
            }
        ));
    }
    for change in &document.changes {
        let sign = match change.action {
            Action::NoOp => "=",
            Action::Create => "+",
            Action::Read => "<=",
            Action::Update => "~",
            Action::DeleteThenCreate => "-/+",
            Action::CreateThenDelete => "+/-",
            Action::Delete => "-",
            Action::DeleteDeposed => "- deposed",
            Action::Forget => ".",
        };
        let previous = change
            .previous
            .as_ref()
            .map(|previous| format!(" from {previous}"))
            .unwrap_or_default();
        let import = change
            .import
            .as_ref()
            .map(|id| format!(" import {id}"))
            .unwrap_or_default();
        lines.push(format!("{sign} {}{previous}{import}", change.address));
    }
    lines.extend(
        plan.blocked
            .iter()
            .map(|diagnostic| format!("Blocked: {}", diagnostic.summary.as_str())),
    );
    let is_unexplained = plan.blocked.is_empty() && !document.held_back.is_empty();
    lines.extend(is_unexplained.then(|| {
        format!(
            "Held back: {}",
            crate::diagnostics::some_of(&document.held_back)
        )
    }));
    let summary = document.summary;
    if summary != Default::default() {
        lines.push(format!(
            "+{} ~{} -{} ={}",
            summary.add, summary.change, summary.destroy, summary.import
        ));
    }
    lines.push(document.graph.to_string());
    lines
}

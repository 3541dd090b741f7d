//! When provisioners run, and what their failures leave behind.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use pravo_diag::Diagnostic;
use pravo_model::front_end::provisioner::{
    Command, OnFailure, Owner, Pin, Provisioner, Stage, Template,
};
use pravo_model::front_end::{BlockRule, Effect};
use pravo_model::pattern::{AddressPattern, PatternStep};
use pravo_model::state::Status;

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::{address, span, thing};
use super::state::MemoryState;
use crate::{Interrupt, PROVISIONER_SKIPPED, Provisioning, Shell};

struct Word(&'static str);

impl Template for Word {
    fn evaluate(&self, _: &Owner<'_>, _: Stage) -> Result<Option<Command>, Diagnostic> {
        Ok(Some(Command {
            text: self.0.to_owned(),
            ..Command::default()
        }))
    }
}

/// Logs each command with the durable status of `a`, which is what a kill would leave.
struct FakeShell {
    state: MemoryState,
    interrupt: Interrupt,
    log: Mutex<Vec<String>>,
}

impl FakeShell {
    fn status(&self) -> Option<Status> {
        Some(self.state.view().records.get("a")?.head.status)
    }

    fn log(&self) -> Vec<String> {
        self.log.lock().unwrap().clone()
    }
}

#[async_trait]
impl Shell for FakeShell {
    fn admit(&self, provisioner: &Provisioner) -> Result<(), Diagnostic> {
        match &*provisioner.pin.hash {
            "unapproved" => Err(Diagnostic::error("test", "not approved")),
            _ => Ok(()),
        }
    }

    fn check(&self, _: &Command) -> Result<(), Diagnostic> {
        Ok(())
    }

    async fn run(
        &self,
        command: &Command,
        _: Arc<dyn Fn(String) + Send + Sync>,
    ) -> Result<(), Diagnostic> {
        let line = format!("{} {:?}", command.text, self.status().unwrap());
        self.log.lock().unwrap().push(line);
        match &*command.text {
            "fail" => Err(Diagnostic::error("test", "failed")),
            "interrupt" => {
                self.interrupt.raise();
                tokio::time::sleep(std::time::Duration::from_secs(60)).await;
                Ok(())
            }
            "interrupt twice" => {
                self.interrupt.raise();
                self.interrupt.raise();
                std::future::pending().await
            }
            _ => Ok(()),
        }
    }
}

/// `a` has these provisioners, and `b` comes after it.
fn bench(
    after_create: &[&'static str],
    before_destroy: &[&'static str],
    on_failure: OnFailure,
) -> (Bench, Arc<FakeShell>) {
    let mut bench = Bench::new([
        ("a", thing().with("name", "a")),
        ("b", thing().with("name", "b").after("a")),
    ]);
    let provisioner = |word: &&'static str| Provisioner {
        pin: Pin {
            block: "a".to_owned(),
            hash: (*word).to_owned(),
        },
        span: span(),
        on_failure,
        template: Arc::new(Word(word)),
    };
    let rule = |effect| BlockRule {
        block: AddressPattern(
            address("a")
                .segments()
                .into_iter()
                .map(PatternStep::Exact)
                .collect(),
        ),
        effect,
    };
    bench.script.rules = vec![rule(Effect::AfterCreate(
        after_create.iter().map(provisioner).collect(),
    ))];
    bench.script.late_rules = vec![rule(Effect::BeforeDestroy(
        before_destroy.iter().map(provisioner).collect(),
    ))];
    let shell = Arc::new(FakeShell {
        state: bench.state.clone(),
        interrupt: bench.interrupt.clone(),
        log: Mutex::default(),
    });
    bench.provisioning = Provisioning::Run(shell.clone());
    (bench, shell)
}

#[tokio::test]
async fn an_object_is_tainted_until_its_commands_are_done() {
    let (mut bench, shell) = bench(&["fail", "up"], &[], OnFailure::Continue);
    bench.applied().await;
    bench
        .script
        .set("a", thing().with("name", "a").with("note", "updated"));
    bench.applied().await;
    assert_eq!(shell.log(), ["fail Tainted", "up Tainted"]);
    assert_eq!(shell.status(), Some(Status::Ready));
}

#[tokio::test(start_paused = true)]
async fn a_new_object_gets_all_its_commands_after_one_interrupt() {
    let (mut bench, shell) = bench(&["interrupt", "up"], &[], OnFailure::Fail);
    assert_eq!(bench.apply().await.unwrap().skipped, [address("b")]);
    assert_eq!(shell.log(), ["interrupt Tainted", "up Tainted"]);
    assert_eq!(shell.status(), Some(Status::Ready));
}

#[tokio::test(start_paused = true)]
async fn an_interrupt_during_its_commands_saves_an_object_from_deletion() {
    let (mut bench, shell) = bench(&[], &["interrupt", "down"], OnFailure::Fail);
    bench.script.remove("b");
    bench.applied().await;
    bench.script.remove("a");
    assert_eq!(bench.apply().await.unwrap().skipped, [address("a")]);
    assert_eq!(shell.log(), ["interrupt Ready"]);
    assert_eq!(shell.status(), Some(Status::Ready));
    assert!(bench.state.view().intents.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_failure_or_a_second_interrupt_leaves_the_taint() {
    for (word, on_failure) in [
        ("fail", OnFailure::Fail),
        ("interrupt twice", OnFailure::Continue),
    ] {
        let (mut bench, shell) = bench(&[word, "up"], &[], on_failure);
        assert_eq!(bench.apply().await.unwrap().skipped, [address("b")]);
        assert_eq!(
            (shell.log().len(), shell.status()),
            (1, Some(Status::Tainted))
        );
    }
}

#[tokio::test]
async fn an_object_whose_create_was_cut_off_gets_its_commands_later() {
    for fault in [Fault::Crash, Fault::Doubted] {
        let (mut bench, shell) = bench(&["up"], &["down"], OnFailure::Fail);
        bench.world.lock().unwrap().identity = vec!["name".into()];
        bench.fault("create a", fault);
        assert!(!bench.apply().await.unwrap().is_complete());
        bench.no_faults();
        bench.consent.adopt = true;
        bench.applied().await;
        assert_eq!(shell.log(), ["up Tainted"]);
    }
}

#[tokio::test]
async fn a_deletion_waits_for_its_commands_and_fails_with_them() {
    for (word, left) in [("down", None), ("fail", Some(Status::Ready))] {
        let (mut bench, shell) = bench(&[], &[word], OnFailure::Fail);
        bench.script.remove("b");
        bench.applied().await;
        bench.script.remove("a");
        bench.apply().await.unwrap();
        assert_eq!(shell.log(), [format!("{word} Ready")]);
        assert_eq!(shell.status(), left);
        assert!(bench.state.view().intents.is_empty());
    }
}

#[tokio::test]
async fn a_deposed_object_goes_without_its_commands_but_with_a_warning() {
    let (mut bench, shell) = bench(&[], &["down"], OnFailure::Fail);
    bench.applied().await;
    bench.script.set(
        "a",
        thing()
            .with("name", "a")
            .with("size", 3)
            .meta(|meta| meta.create_before_destroy = true),
    );
    let plan = bench.plan().await.unwrap();
    assert!(
        plan.document
            .warnings
            .iter()
            .any(|warning| warning.code == PROVISIONER_SKIPPED)
    );
    bench.applied().await;
    assert!(shell.log().is_empty());
}

#[tokio::test]
async fn a_plan_needs_a_shell_that_admits_every_command() {
    let (mut unapproved, _) = bench(&[], &["unapproved"], OnFailure::Continue);
    assert!(unapproved.plan().await.is_err());
    let (mut without_shell, _) = bench(&["up"], &[], OnFailure::Continue);
    without_shell.provisioning = Provisioning::default();
    assert!(without_shell.plan().await.is_err());
}

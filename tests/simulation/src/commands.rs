//! `plan` and `apply`, each as a process of its own: on a fresh runtime with one thread and simulated time.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use pravo_engine::{Applied, ApplyRequest, Failure, Plan, PlanOptions, PlanRequest, Reviewer, apply_in_rounds, plan_relocating};
use pravo_model::Address;
use pravo_model::plan::ResourceChange;
use pravo_model::specification::Specification;
use pravo_model::state::{Change, StateView, StateWriter};

use crate::describe;
use crate::disk::{Disk, MortalWriter, block_on};
use crate::history::{Options, Trouble};
use crate::invariants::{Checked, Invariant, check_plan, check_rounds, check_state};
use crate::inventory::Inventory;
use crate::project::Project;
use crate::specification::Conversation;
use crate::world::Shared;

/// In simulated time.
const PATIENCE: Duration = Duration::from_secs(60);

/// The machine that pravo runs on.
pub struct Machine {
    pub world: Shared,
    pub inventory: Inventory,
    parallelism: usize,
    /// Of the state as the last apply left it; opened when it is needed.
    view: Option<Box<dyn StateView>>,
    disk: Box<dyn Disk>,
}

/// How an apply ended.
pub struct Outcome {
    /// `None` if it was killed.
    pub result: Option<Result<Applied, Failure>>,
    /// The changes of all approved rounds.
    pub shown: Vec<ResourceChange>,
}

impl Outcome {
    pub fn is_complete(&self) -> bool {
        matches!(&self.result, Some(Ok(applied)) if applied.is_complete())
    }
}

impl Machine {
    pub fn new(world: Shared, disk: Box<dyn Disk>, parallelism: usize) -> Self {
        Self { world, inventory: Inventory::default(), parallelism, view: None, disk }
    }

    pub fn plan(&mut self, project: &Project, options: &Options) -> Checked<Result<Plan, Failure>> {
        let conversations = conversations(project, self.parallelism);
        let request = PlanRequest {
            conversations: &conversations,
            providers: Arc::new(self.world.clone()),
            state: &**self.view.get_or_insert_with(|| self.disk.view().expect("the state opens")),
            options: PlanOptions {
                destroy: options.destroy,
                refresh: options.refresh,
                targets: options.target.iter().cloned().collect(),
                excludes: options.exclude.iter().cloned().collect(),
                replace: options.replace.iter().cloned().collect(),
                retry: options.retry.clone(),
                ..PlanOptions::default()
            },
            policies: &[],
            observer: Arc::new(self.world.clone()),
            interrupt: Default::default(),
        };
        let planned = runtime().block_on(patiently(plan_relocating(request, &options.relocate)))?;
        let mut world = self.world.lock();
        world.count("plans");
        world.log(|| format!("  plan{}: {}", describe::options(options), planned.as_ref().map_or_else(describe::failure, describe::plan)));
        planned.iter().try_for_each(|plan| check_plan(plan, 1, project, options))?;
        Ok(planned)
    }

    /// Applies an approved plan, which was made with these options.
    pub fn apply(&mut self, project: &Project, options: &Options, plan: &Plan) -> Checked<Outcome> {
        self.view = None;
        self.world.lock().approve(plan);
        let reviewer = Review { world: &self.world, project, options, shown: Mutex::new(plan.document.changes.clone()) };
        let result = self.run_apply(project, plan, &reviewer)?;
        let outcome = Outcome { result, shown: reviewer.shown.into_inner().unwrap() };

        self.take_inventory();
        let mut world = self.world.lock();
        world.count("applies");
        world.log(|| format!("  apply: {}", describe::outcome(&outcome)));
        world.violation.take().map_or(Ok(()), Err)?;
        check_state(project, &self.inventory, &mut world.cloud)?;
        Ok(outcome)
    }

    /// `pravo state rm`
    pub fn remove_record(&mut self, address: Address) {
        self.view = None;
        let writer = self.disk.write("state rm").expect("the state can be written");
        block_on(writer.commit(vec![Change::Close(address.clone(), None), Change::Remove(address)])).expect("the commit succeeds");
        drop(writer);
        self.take_inventory();
    }

    fn take_inventory(&mut self) {
        self.inventory = Inventory::read(&**self.view.insert(self.disk.view().expect("the state opens")));
    }

    fn run_apply(&self, project: &Project, plan: &Plan, reviewer: &dyn Reviewer) -> Checked<Option<Result<Applied, Failure>>> {
        let (conversations, inner) = (conversations(project, self.parallelism), self.disk.write("apply").expect("the state can be written"));
        let writer: Arc<dyn StateWriter> = Arc::new(MortalWriter { inner, world: self.world.clone() });
        let on_kill = Arc::clone(&self.world.lock().process.on_kill);
        let request = ApplyRequest {
            plan,
            conversations: &conversations,
            providers: Arc::new(self.world.clone()),
            store: &*self.disk,
            writer: Arc::clone(&writer),
            command: "apply".to_owned(),
            lock: String::new(),
            observer: Arc::new(self.world.clone()),
            interrupt: self.world.lock().process.interrupt.clone(),
        };
        let result = runtime().block_on(patiently(async {
            tokio::select! {
                biased;
                () = on_kill.notified() => None,
                result = apply_in_rounds(request, &[], reviewer) => Some(result),
            }
        }))?;
        if result.is_none() {
            self.disk.crash(writer, self.world.lock().process.lost_power());
        }
        Ok(result)
    }
}

fn conversations(project: &Project, parallelism: usize) -> impl Fn() -> Result<Box<dyn Specification>, Failure> {
    move || Ok(Box::new(Conversation::new(project, parallelism)))
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime can be built")
}

async fn patiently<T>(command: impl Future<Output = T>) -> Checked<T> {
    tokio::time::timeout(PATIENCE, command).await.map_err(|_| Invariant::NothingPanicsOrHangs.violated("the command never ends"))
}

/// The operator in front of the plans of further rounds.
struct Review<'a> {
    world: &'a Shared,
    project: &'a Project,
    options: &'a Options,
    shown: Mutex<Vec<ResourceChange>>,
}

#[async_trait]
impl Reviewer for Review<'_> {
    async fn approve(&self, round: usize, plan: &Plan) -> bool {
        let mut world = self.world.lock();
        world.log(|| format!("  round {round}: {}", describe::plan(plan)));
        world.violation = world.violation.take().or(check_plan(plan, round, self.project, self.options).err());
        if world.process.has(Trouble::DeclineFurtherRounds) {
            world.note("further rounds declined");
            return false;
        }
        world.count("further rounds approved");
        world.approve(plan);
        let mut shown = self.shown.lock().unwrap();
        shown.extend_from_slice(&plan.document.changes);
        world.violation = world.violation.take().or(check_rounds(&shown).err());
        true
    }
}

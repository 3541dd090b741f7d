//! `plan` and `apply`, each as a process of its own: on a fresh runtime with one thread and
//! simulated time.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use pravo_engine::{Applied, Engine, Failure, FrontEnd, Plan, PlanOptions, Reviewer};
use pravo_model::Address;
use pravo_model::front_end::{Conversation, Purpose};
use pravo_model::plan::ResourceChange;
use pravo_model::state::{Change, StateView, StateWriter};

use crate::describe;
use crate::history::{Options, Trouble};
use crate::invariants::{Checked, Invariant, check_plan, check_rounds, check_state};
use crate::project::Project;
use crate::project::specification::ProjectConversation;
use crate::store::inventory::Inventory;
use crate::store::{Disk, MortalWriter, block_on};
use crate::world::Shared;

/// The timeout for a command, in simulated time.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The machine that pravo runs on.
pub struct Machine {
    pub world: Shared,
    pub inventory: Inventory,
    parallelism: usize,
    /// A view of the state after the last apply. It is opened on demand.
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
        Self {
            world,
            inventory: Inventory::default(),
            parallelism,
            view: None,
            disk,
        }
    }

    pub fn plan(&mut self, project: &Project, options: &Options) -> Checked<Result<Plan, Failure>> {
        let front_end = front_end(project, self.parallelism);
        let engine = Engine::new(&front_end, Arc::new(self.world.clone()))
            .with_observer(Arc::new(self.world.clone()));
        let state = &**self
            .view
            .get_or_insert_with(|| self.disk.view().expect("the state opens"));
        let plan_options = PlanOptions {
            destroy: options.destroy,
            refresh: options.refresh,
            targets: options.target.iter().cloned().collect(),
            excludes: options.exclude.iter().cloned().collect(),
            replace: options.replace.iter().cloned().collect(),
            retry: options.retry.clone(),
            ..PlanOptions::default()
        };
        let planned = runtime().block_on(with_timeout(
            engine
                .plan(state, plan_options)
                .relocating(&options.relocate)
                .run(),
        ))?;
        let mut world = self.world.lock();
        world.count("plans");
        world.log(|| {
            format!(
                "  plan{}: {}",
                describe::options(options),
                planned
                    .as_ref()
                    .map_or_else(describe::failure, describe::plan)
            )
        });
        planned
            .iter()
            .try_for_each(|plan| check_plan(plan, 1, project, options))?;
        Ok(planned)
    }

    /// Applies an approved plan, which was made with these options.
    pub fn apply(&mut self, project: &Project, options: &Options, plan: &Plan) -> Checked<Outcome> {
        self.view = None;
        self.world.lock().approve(plan);
        let reviewer = Review {
            world: &self.world,
            project,
            options,
            shown: Mutex::new(plan.document.changes.clone()),
        };
        let result = self.run_apply(project, plan, &reviewer)?;
        let outcome = Outcome {
            result,
            shown: reviewer.shown.into_inner().unwrap(),
        };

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
        let writer = self
            .disk
            .write("state rm")
            .expect("the state can be written");
        block_on(writer.commit(vec![
            Change::Close(address.clone(), None),
            Change::Remove(address),
        ]))
        .expect("the commit succeeds");
        drop(writer);
        self.take_inventory();
    }

    fn take_inventory(&mut self) {
        self.inventory =
            Inventory::read(&**self.view.insert(self.disk.view().expect("the state opens")));
    }

    fn run_apply(
        &self,
        project: &Project,
        plan: &Plan,
        reviewer: &dyn Reviewer,
    ) -> Checked<Option<Result<Applied, Failure>>> {
        let (front_end, inner) = (
            front_end(project, self.parallelism),
            self.disk.write("apply").expect("the state can be written"),
        );
        let writer: Arc<dyn StateWriter> = Arc::new(MortalWriter {
            inner,
            world: self.world.clone(),
        });
        let on_kill = Arc::clone(&self.world.lock().process.on_kill);
        let interrupt = self.world.lock().process.interrupt.clone();
        let engine = Engine::new(&front_end, Arc::new(self.world.clone()))
            .with_observer(Arc::new(self.world.clone()))
            .with_interrupt(interrupt);
        let apply = engine.apply(plan, &*self.disk, Arc::clone(&writer), "apply", "");
        let result = runtime().block_on(with_timeout(async {
            tokio::select! {
                biased;
                () = on_kill.notified() => None,
                result = apply.run_in_rounds(reviewer) => Some(result),
            }
        }))?;
        if result.is_none() {
            self.disk
                .crash(writer, self.world.lock().process.lost_power());
        }
        Ok(result)
    }
}

fn front_end(project: &Project, parallelism: usize) -> impl FrontEnd {
    move |_: &Purpose| {
        Ok(Box::new(ProjectConversation::new(project, parallelism)) as Box<dyn Conversation>)
    }
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .expect("a runtime can be built")
}

async fn with_timeout<T>(command: impl Future<Output = T>) -> Checked<T> {
    tokio::time::timeout(TIMEOUT, command)
        .await
        .map_err(|_| Invariant::NothingPanicsOrHangs.violated("the command never ends"))
}

/// The operator who reviews the plans of further rounds.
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
        world.violation =
            world
                .violation
                .take()
                .or(check_plan(plan, round, self.project, self.options).err());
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

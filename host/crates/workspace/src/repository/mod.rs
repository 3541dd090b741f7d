//! Runs a command in all roots that a pattern such as `./...` matches.
//!
//! Each root is an ordinary [`Workspace`](crate::Workspace), with its own state, lock and
//! providers, and is open only during its turn. A root that reads another one is its *dependent*,
//! and the other one is its *publisher*.
//!
//! | Question | Module |
//! |---|---|
//! | Which directories does an argument stand for? | `patterns` |
//! | Which directories are roots? | `discovery` |
//! | Which roots can a branch affect? | `since`, and `footprint` for the files of one root |
//! | Which roots were deleted too early? | `deleted`, and `remembered` for what the states store |
//! | How do records move between roots? | `moves` |
//! | Which roots are in the run's stage? | `selection` |
//! | What does a plan say about its stage and the roots that are left out? | `scope` |
//! | Which states does a root own, and which does it read? | `inspection` |
//! | Which root depends on which, and which outputs does a dependent get? | `links` |
//! | When does a root get its turn? | `schedule` |
//! | How are the roots planned for one review? | `planning` |
//! | Which publishers must wait for a dependent that has errors? | `holding` |
//! | What is checked before the first change? | `checking` |
//! | Does one root delete an object of another? | `objects` |
//! | How does a destroy keep other runs out? | `locking` |
//! | How is a root applied? | `applying` |
//! | How is the plan of all roots saved? | `saved` |

mod applying;
mod checking;
mod deleted;
mod discovery;
mod footprint;
mod holding;
mod inspection;
mod links;
mod locking;
mod moves;
mod objects;
mod patterns;
mod planning;
mod remembered;
mod saved;
mod schedule;
mod scope;
mod selection;
mod since;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};

use async_trait::async_trait;
use pravo_diag::Diagnostic;

pub use self::applying::{RootOutcome, RootResult, Unreviewed};
pub use self::deleted::DeletedRoot;
pub use self::discovery::{CodeDirectory, find_code};
use self::inspection::{RootInspection, inspect};
use self::links::RootLinks;
pub use self::moves::RootMove;
use self::patterns::RootPatterns;
pub use self::patterns::{is_pattern, pattern_arguments};
pub use self::planning::{PlanKeeping, RepositoryPlan, RootReview, RootStatus};
use self::schedule::{RunOrder, TurnOutcome, in_parallel, wait_for};
pub use self::scope::{LeftOutReason, RunScope};
pub(crate) use self::scope::{LeftOutRoot, RunStage};
use crate::loader::publishers::{SelectedRoot, StateIdentity};
use crate::parameters::stages::StageOption;
use crate::root::moved_from::DeclaredMove;
use crate::{Applied, CheckedPlan, Error, Interrupt, Loader};

/// The roots that a command runs in.
pub struct Repository {
    /// Sorted by name. Elsewhere, a root is its index in this list.
    roots: Vec<RepositoryRoot>,
    links: Arc<RootLinks>,
    locks: Mutex<locking::RootLocks>,
    /// The objects of the roots that have had their turn in the current phase of the command.
    objects: Mutex<Vec<objects::ObjectsOfRoot>>,
    moves: Mutex<moves::PendingMoves>,
    memory: Mutex<deleted::RootMemory>,
    /// The directories that use `$settings.moved_from`, once a plan has needed them.
    declaring_moves: Arc<OnceLock<Vec<PathBuf>>>,
    /// The loader of the directory in which the command runs.
    base: Loader,
    /// A saved plan has none.
    patterns: RootPatterns,
    /// Set for a run with `--since`.
    branch: Option<since::BranchFacts>,
    task: RepositoryTask,
    /// How many roots may be open at the same time.
    parallelism: usize,
    interrupt: Interrupt,
    scope: RunScope,
    /// The arguments that select the same roots in an advised command. A saved plan has none.
    arguments: Option<String>,
}

#[derive(Clone)]
struct RepositoryRoot {
    /// The path from the directory in which the command runs.
    name: String,
    loader: Loader,
    /// Why the root cannot be loaded, if it cannot.
    problem: Option<Error>,
    has_outputs: bool,
    /// The states that the root's code reads.
    reads: BTreeSet<StateIdentity>,
    /// Whether the command names this very directory, and not only one above it.
    is_named: bool,
    /// Whether `--since` plans the root only if an output that it reads changes.
    is_mere_reader: bool,
    /// Whether `--since` has found that another root reads this one.
    has_readers: bool,
    /// Whether it has no stages, and `--since` plans it for the readers in the run's stage.
    is_shared_publisher: bool,
    /// Whether it has `$settings.removed`.
    is_removed: bool,
    moved_from: Vec<DeclaredMove>,
    /// What the states of the other roots store about this root.
    remembered: Option<remembered::RememberedRoot>,
}

/// What the roots are needed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepositoryTask {
    /// The providers may be missing, so the roots are not evaluated and have no order.
    Init,
    /// Only the states are read, in all stages, so the providers may be missing too.
    ReadStates,
    /// Only the links between the roots are checked, in all stages.
    Link,
    /// Like `Change`, and the chosen stage is added to the roots that have stages or are named.
    CreateStates,
    Change,
    Destroy,
}

impl RepositoryTask {
    /// Whether the task changes no state, and so is not limited to the roots of one stage.
    fn covers_all_stages(self) -> bool {
        matches!(self, Self::Init | Self::ReadStates | Self::Link)
    }

    fn evaluates_roots(self) -> bool {
        !matches!(self, Self::Init | Self::ReadStates)
    }
}

/// Shows the plans of the roots. The methods are called from several threads.
pub trait PlanObserver: Sync {
    /// Gives the loader of a root its reporter and observer, before each turn of the root.
    fn connect(&self, root: &str, loader: Loader) -> Loader;

    /// Receives the plan of a root for the review, or the reason why there is none.
    fn planned(&self, review: &RootReview, plan: Result<&CheckedPlan, &Error>);
}

/// Shows what the apply does in each root, and asks about changes that nobody has reviewed. The
/// methods are called from several threads.
#[async_trait]
pub trait ApplyObserver: Sync {
    /// Gives the loader of a root its reporter and observer, before each turn of the root.
    fn connect(&self, root: &str, loader: Loader) -> Loader;

    /// Whether somebody has approved the plan before the apply, as opposed to `--auto-approve`.
    fn has_asked(&self) -> bool;

    /// Shows a plan that goes beyond the review and cannot be approved.
    fn show_unreviewed(&self, root: &str, reason: &Unreviewed, plan: &CheckedPlan);

    /// Shows a plan that goes beyond the review, and returns whether to apply it.
    async fn approve(&self, root: &str, reason: &Unreviewed, plan: &CheckedPlan) -> bool;

    /// Receives a move between two roots once both states have it.
    fn moved(&self, made: &RootMove);

    /// Receives the result of a root's apply, or the reason why it has not started.
    fn applied(&self, root: &str, result: Result<&Applied, &Error>);
}

impl Repository {
    /// Finds the roots that `patterns` match, starting at the directory of `base`, and keeps those
    /// of one stage. If `base` is [without a stage](Loader::without_stage), it keeps those that have
    /// none. With `since`, it keeps only the roots that the changes since the merge base with that
    /// Git reference can affect.
    ///
    /// # Errors
    /// If there are none, if none has a variable or the stage that was given, if the stage is not
    /// clear, if two have the same state, or if they read each other in a cycle. A root with errors
    /// of its own fails only in its turn.
    pub fn find(
        base: &Loader,
        patterns: &[String],
        since: Option<&str>,
        task: RepositoryTask,
        parallelism: usize,
    ) -> Result<Self, Error> {
        let patterns = RootPatterns::parse(base.directory(), patterns);
        let found = discovery::find(base, &patterns, task, parallelism)?;
        let mut scope = RunScope {
            left_out: found.left_out,
            pattern: patterns.arguments.clone(),
            ..RunScope::default()
        };

        let mut roots = found.roots;
        let mut branch = None;
        if let Some(reference) = since {
            let (affected, facts) =
                since::narrow(base, reference, roots, &mut scope, task, parallelism)?;
            roots = affected;
            branch = Some(facts);
        }
        let roots = selection::select(base, roots, &mut scope, task, parallelism)?;
        scope
            .left_out
            .sort_by(|one, other| one.root.cmp(&other.root));

        let mut repository = Self::of(base, roots, task, parallelism)?;
        repository.arguments = Some(match base.parameters.stage {
            StageOption::Ignored => format!("{} --no-stage", scope.pattern),
            _ => scope.pattern.clone(),
        });
        if let Some(branch) = &branch {
            let unaffected = &repository.links.unaffected;
            unaffected.get_or_init(|| branch.unsynced_projects.clone());
        }
        repository.patterns = patterns;
        repository.branch = branch;
        repository.set_scope(base, scope)?;
        repository.check_readers_in_stages()?;
        Ok(repository)
    }

    /// Inspects and links roots that have their final parameters.
    fn of(
        base: &Loader,
        mut roots: Vec<RepositoryRoot>,
        task: RepositoryTask,
        parallelism: usize,
    ) -> Result<Self, Error> {
        roots.sort_by(|one, other| one.name.cmp(&other.name));
        let inspections = in_parallel(&roots, parallelism, |root| {
            if !task.evaluates_roots() {
                return RootInspection::of_uninstalled(&root.loader.context);
            }
            let mut inspection = inspect(&root.loader, task);
            // `--since` has found these reads even if the root has errors. Those errors must not
            // hold up other roots while the root itself is not needed.
            inspection.reads.extend(root.reads.iter().cloned());
            inspection.is_unidentified &= !root.is_mere_reader;
            inspection
        })?;
        let links = RootLinks::new(&roots, &inspections)?;
        links.check_removed_roots()?;
        links.order()?;

        for (root, inspection) in roots.iter_mut().zip(inspections) {
            root.problem = root.problem.take().or(inspection.problem);
            root.has_outputs = inspection.has_outputs;
            root.reads = inspection.reads;
            root.is_removed = inspection.is_removed;
            root.moved_from = inspection.moved_from;
            root.remembered = inspection.remembered;
        }
        Ok(Self {
            roots,
            links: Arc::new(links),
            locks: Mutex::default(),
            objects: Mutex::default(),
            moves: Mutex::default(),
            memory: Mutex::default(),
            declaring_moves: Arc::default(),
            base: base.clone(),
            patterns: RootPatterns::default(),
            branch: None,
            task,
            parallelism,
            interrupt: base.services.interrupt.clone(),
            scope: RunScope::default(),
            arguments: None,
        })
    }

    /// The stage of the run, and the directories that it leaves alone.
    pub fn scope(&self) -> &RunScope {
        &self.scope
    }

    /// The name of each root, with the stage that it runs in. A root without stages has none, even
    /// if the command has chosen one.
    pub fn root_stages(&self) -> impl Iterator<Item = (&str, Option<String>)> {
        let roots = self.roots.iter();
        roots.map(|root| (root.name.as_str(), root.loader.requested_stage()))
    }

    /// Whether a plan with the same `--since` opens this root, whichever outputs change.
    pub fn is_sure_to_open(&self, name: &str) -> bool {
        let root = self.index_of(name).and_then(|index| self.roots.get(index));
        root.is_some_and(|root| !root.is_mere_reader)
    }

    /// The name of each root, with the names of the roots that it reads.
    pub fn dependencies(&self) -> impl Iterator<Item = (&str, Vec<String>)> {
        let roots = self.roots.iter().enumerate();
        roots.map(|(index, root)| {
            (
                root.name.as_str(),
                self.names(self.links.publishers_of(index)),
            )
        })
    }

    /// The name and the loader of each root, sorted by name, for a caller that works through them
    /// itself. Dependents get the stored outputs of their publishers.
    pub fn loaders(&self) -> impl Iterator<Item = (&str, Result<Loader, Error>)> {
        self.links.share_all_stored_outputs();
        let roots = self.roots.iter().enumerate();
        roots.map(|(index, root)| (root.name.as_str(), self.loader_of(index)))
    }

    /// Runs `work` with the name and the loader of each root, side by side and without regard to
    /// their order. Returns the names with the results, which are `None` after an interrupt.
    ///
    /// # Errors
    /// If no thread can be started.
    pub fn run_unordered<T: Send>(
        &self,
        work: impl AsyncFn(&str, Result<Loader, Error>) -> T + Sync,
    ) -> Result<Vec<(&str, Option<T>)>, Error> {
        self.links.share_all_stored_outputs();
        let results = self.run_in_order(RunOrder::Any, |index, root| {
            TurnOutcome::Passed(wait_for(work(&root.name, self.loader_of(index))))
        })?;
        let names = self.roots.iter().map(|root| root.name.as_str());
        Ok(names.zip(results).collect())
    }

    /// The loader for a root's turn, which gets the outputs of other roots from this command.
    fn loader_of(&self, index: usize) -> Result<Loader, Error> {
        let root = self.roots.get(index).ok_or_else(|| no_roots("the list"))?;
        if let Some(problem) = &root.problem {
            return Err(problem.clone());
        }
        let mut loader = root.loader.clone();
        loader.pattern.publishers = Some(self.links.publishers_for(index));
        loader.pattern.moves = self.pending_moves().assumption_for(index)?;
        loader.pattern.declaring_moves = Some(Arc::clone(&self.declaring_moves));

        let only_this_root = || pattern_arguments(std::slice::from_ref(&root.name));
        loader.pattern.selected_as = Some(SelectedRoot {
            name: root.name.clone(),
            pattern: self.arguments.clone().unwrap_or_else(only_this_root),
        });
        Ok(loader)
    }

    /// The order in which roots are changed.
    fn run_order(&self) -> RunOrder {
        if self.task == RepositoryTask::Destroy {
            RunOrder::DependentsFirst
        } else {
            RunOrder::PublishersFirst
        }
    }

    /// The indexes of the roots in the order of [`Self::run_order`].
    fn order(&self) -> Result<Vec<usize>, Error> {
        let mut order = self.links.order()?;
        if self.run_order() == RunOrder::DependentsFirst {
            order.reverse();
        }
        Ok(order)
    }

    fn names(&self, indexes: impl IntoIterator<Item = usize>) -> Vec<String> {
        let roots = indexes
            .into_iter()
            .filter_map(|index| self.roots.get(index));
        roots.map(|root| root.name.clone()).collect()
    }
}

impl RepositoryRoot {
    fn new(name: String, mut loader: Loader) -> Self {
        // A collection for the whole command would keep the activity of every root in memory.
        loader.services.refusals = None;
        Self {
            name,
            loader,
            problem: None,
            has_outputs: false,
            reads: BTreeSet::new(),
            is_named: false,
            is_mere_reader: false,
            has_readers: false,
            is_shared_publisher: false,
            is_removed: false,
            moved_from: Vec::new(),
            remembered: None,
        }
    }
}

fn no_roots(pattern: &str) -> Error {
    let error = Diagnostic::error("roots.none", format!("{pattern} matches no root"));
    Error::of(error.with_help(
        "a root is a directory with pravo.lock, with .tf files, or with CUE that declares \
         resources or $settings",
    ))
}

//! Refuses to delete an object in one root that another root manages.
//!
//! The usual cause is a resource whose code has moved to another root without its record. The new
//! root would write the object, and the old root would then delete it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, MutexGuard, PoisonError};

use pravo_diag::{AdvisedCommand, Diagnostic, Flag, SourceMap, Subcommand, message};
use pravo_engine::{ObjectClaim, ObjectConflict, Plan, RootObjects};
use pravo_model::Address;
use pravo_model::plan::Action;

use super::schedule::in_parallel;
use super::{LeftOutReason, Repository, RepositoryTask, RootReview, RootStatus};
use crate::base::reporter::LogReporter;
use crate::per_root::share::parse_leniently;
use crate::run::plan::moves_between_roots::declares;
use crate::run::plan::provenance::relative_to;
use crate::{Error, Loader, Workspace};

const CODE: &str = "roots.shared_object";

/// How many conflicts an error lists.
const MOST_LISTED: usize = 50;

/// The objects of a root, with what an advised command needs to name that root's state.
pub(super) struct ObjectsOfRoot {
    name: String,
    directory: PathBuf,
    stage: Option<String>,
    objects: RootObjects,
    /// The resources that the plan deletes without replacing them.
    removed: BTreeSet<Address>,
}

impl ObjectsOfRoot {
    fn of_plan(name: &str, workspace: &Workspace, plan: &Plan) -> Result<Self, Error> {
        let directory = workspace.loader.directory();
        let view = workspace.view()?;
        let objects = RootObjects::of_plan(directory, plan, workspace.providers(), &*view)?;
        let changes = plan.document.changes.iter();
        let deletions = changes.filter(|change| change.action == Action::Delete);
        Ok(Self {
            removed: deletions.map(|change| change.address.clone()).collect(),
            ..Self::new(name, workspace, objects)
        })
    }

    /// All objects that a root has after its apply. `planned` is `None` if the root has no plan.
    fn with_records(
        name: &str,
        workspace: &Workspace,
        planned: Option<&Self>,
    ) -> Result<Self, Error> {
        let view = workspace.view()?;
        let mut objects = match planned {
            Some(planned) => planned.objects.without_objects(),
            None => RootObjects::without_plan(workspace.loader.directory(), &*view)?,
        };
        objects.add_records(workspace.providers(), &*view)?;
        Ok(Self::new(name, workspace, objects))
    }

    fn new(name: &str, workspace: &Workspace, objects: RootObjects) -> Self {
        let stage = workspace.loader.stage_of(workspace.root());
        Self {
            name: name.to_owned(),
            directory: workspace.loader.directory().to_owned(),
            stage: stage.map(str::to_owned),
            objects,
            removed: BTreeSet::new(),
        }
    }

    /// An error for each deletion of this root that would remove an object of `other`.
    fn errors_about(&self, other: &Self) -> Vec<Diagnostic> {
        if self.name == other.name {
            return Vec::new();
        }
        let conflicts = self.objects.conflicts_with(&other.objects).into_iter();
        conflicts
            .map(|conflict| self.error(other, &conflict))
            .collect()
    }

    fn error(&self, other: &Self, conflict: &ObjectConflict) -> Diagnostic {
        let verb = match conflict.claim {
            ObjectClaim::Written => "writes",
            ObjectClaim::Imported => "imports",
            ObjectClaim::Recorded => "manages",
        };
        let summary = format!(
            "deleting {} in {} would delete the object that {} in {} {verb}",
            conflict.deleted, self.name, conflict.wanted, other.name
        );

        let address = |address: &Address| quoted(address.as_str());
        let help = if conflict.fits_record {
            let move_record = self.move_command(
                &conflict.deleted,
                &address(&conflict.wanted),
                &other.directory,
                other.stage.as_deref(),
            );
            message!(
                "to keep the object, name it in $settings.moved_from in {}, or move its record \
                 with {}",
                other.name,
                move_record
            )
        } else {
            let forget = Subcommand::StateRm.with_word(address(&conflict.deleted));
            message!(
                "to leave the object to {}, drop the old record with {}",
                other.name,
                self.in_root_and_stage(forget)
            )
        };
        Diagnostic::error(CODE, summary).with_help(help)
    }

    /// The error for deleting `address`, while the root `other` has no plan and may have its type.
    fn possible_move_error(
        &self,
        address: &Address,
        type_name: &str,
        other: &str,
        reason: &MissingPlan,
    ) -> Diagnostic {
        let root = &self.name;
        let situation = match reason {
            MissingPlan::New => {
                format!("the new root {other} has a {type_name} and is in no stage yet")
            }
            MissingPlan::Postponed(_) => {
                format!("{other} has a {type_name} and cannot be planned yet")
            }
            MissingPlan::Failed => format!("{other} has no plan, and may have a {type_name}"),
        };
        let remedy = match reason {
            MissingPlan::New => format!("add {other} to every stage of {root} or share it").into(),
            MissingPlan::Failed => "fix the errors above first".into(),
            // Applying this root first would give `other` its values, but also delete the object.
            MissingPlan::Postponed(directory) => {
                let stage = self.stage.as_deref();
                let move_record = self.move_command(address, "NEW_ADDRESS", directory, stage);
                message!("move its record with {}", move_record)
            }
        };

        let summary = format!("{address} in {root} would be deleted, while {situation}");
        Diagnostic::error(CODE, summary).with_help(message!(
            "if the object has moved there, {}\nif you do want to delete it, use a pattern that \
             leaves {other} out",
            remedy
        ))
    }

    /// The command that moves the record at `from` to the root in `directory`.
    fn move_command(
        &self,
        from: &Address,
        to: &str,
        directory: &Path,
        to_stage: Option<&str>,
    ) -> AdvisedCommand {
        let destination = relative_to(&self.directory, directory);
        let command = Subcommand::StateMv
            .with_word(quoted(from.as_str()))
            .with_word(to)
            .with_flag(Flag::ToRoot)
            .with_word(quoted(&destination.to_string_lossy()));
        let command = self.in_root_and_stage(command);
        match to_stage {
            Some(stage) => command.with_flag(Flag::ToStage).with_word(quoted(stage)),
            None => command,
        }
    }

    /// Makes a command act on the state that has these objects.
    fn in_root_and_stage(&self, command: AdvisedCommand) -> AdvisedCommand {
        let command = command.in_directory(quoted(&self.name));
        match &self.stage {
            Some(stage) => command.with_flag(Flag::Stage).with_word(quoted(stage)),
            None => command,
        }
    }
}

impl Repository {
    /// Remembers the objects of a root's plan for [`Self::check_deletions`].
    pub(super) fn note_objects(
        &self,
        name: &str,
        workspace: &Workspace,
        plan: &Plan,
    ) -> Result<(), Error> {
        let objects = ObjectsOfRoot::of_plan(name, workspace, plan)?;
        self.noted_objects().push(objects);
        Ok(())
    }

    /// Fails if one of the noted plans deletes an object that another root writes, imports or has a
    /// record of. `reviews` say which roots have no plan.
    pub(super) fn check_deletions(&self, reviews: &[RootReview]) -> Result<(), Error> {
        let mut planned = std::mem::take(&mut *self.noted_objects());
        planned.sort_by(|one, other| one.name.cmp(&other.name));
        let errors_about = |other: &ObjectsOfRoot| -> Vec<Diagnostic> {
            planned
                .iter()
                .flat_map(|root| root.errors_about(other))
                .collect()
        };
        refuse(planned.iter().flat_map(errors_about).collect())?;

        if self.task == RepositoryTask::Change && self.interrupt.level() == 0 {
            refuse(self.possible_moves(&planned, reviews))?;
        }

        // An earlier run may have applied the new root. Only a plan that deletes pays for these reads.
        let mut others = self.roots_with_lasting_records();
        others.retain(|name, _| {
            // `--since` does not open a reader that it has found to be unaffected.
            if self.index_of(name).is_some() && reviews.iter().all(|one| one.name != *name) {
                return false;
            }
            let mut deleting = planned.iter().filter(|root| root.name != *name);
            deleting.any(|root| root.objects.identified_deletions().next().is_some())
        });
        let others: Vec<(String, Loader)> = others.into_iter().collect();
        let found = in_parallel(&others, self.parallelism, |(name, loader)| {
            let plan = planned.iter().find(|root| root.name == *name);
            // The root's own turn has shown its warnings.
            let opened = loader.clone().with_reporter(Arc::new(LogReporter)).open();
            match opened.and_then(|workspace| ObjectsOfRoot::with_records(name, &workspace, plan)) {
                Ok(other) => Ok(errors_about(&other)),
                // The root has failed in its turn, or is a shared one that this login may not read.
                Err(_) if plan.is_none() => Ok(Vec::new()),
                Err(error) => Err(error),
            }
        })?;
        refuse(
            found
                .into_iter()
                .collect::<Result<Vec<_>, Error>>()?
                .concat(),
        )
    }

    /// An error for each root without a plan whose code has a type of which the run removes an
    /// object. The object may have moved there, and there is no plan to compare with.
    fn possible_moves(&self, planned: &[ObjectsOfRoot], reviews: &[RootReview]) -> Vec<Diagnostic> {
        let mut removals = Vec::new();
        for root in planned.iter().filter(|root| may_be_applied(root, reviews)) {
            for (address, type_name) in root.objects.identified_deletions() {
                if root.removed.contains(address) {
                    removals.push((root, address, type_name));
                }
            }
        }
        if removals.is_empty() {
            return Vec::new();
        }

        let mut errors = Vec::new();
        let loaders = self.roots_with_lasting_records();
        for (other, reason) in self.roots_without_plan(planned, reviews, &loaders) {
            // Code that cannot be parsed may have any type.
            let code = loaders.get(other).and_then(|one| parse_leniently(one).ok());
            let removal = removals.iter().find(|(_, _, type_name)| {
                code.as_ref().is_none_or(|code| declares(code, type_name))
            });
            if let Some((root, address, type_name)) = removal {
                errors.push(root.possible_move_error(address, type_name, other, &reason));
            }
        }
        errors
    }

    /// The roots of the run that are not among the `planned` ones, and the new roots.
    fn roots_without_plan<'a>(
        &'a self,
        planned: &[ObjectsOfRoot],
        reviews: &'a [RootReview],
        loaders: &BTreeMap<String, Loader>,
    ) -> Vec<(&'a str, MissingPlan)> {
        let mut roots = Vec::new();
        for left_out in &self.scope.left_out {
            if left_out.reason == LeftOutReason::New {
                roots.push((left_out.root.as_str(), MissingPlan::New));
            }
        }
        for review in reviews {
            let reason = match (review.status, loaders.get(&review.name)) {
                (RootStatus::Unchanged | RootStatus::Changes, _) => continue,
                (RootStatus::Postponed, Some(loader)) => {
                    MissingPlan::Postponed(loader.directory().to_owned())
                }
                _ => MissingPlan::Failed,
            };
            if planned.iter().all(|root| root.name != review.name) {
                roots.push((review.name.as_str(), reason));
            }
        }
        roots
    }

    /// Fails if `plan` deletes an object that this command has written in another root. The review
    /// could not see that if the object's name was unknown, or if one of the roots was postponed.
    pub(super) fn check_against_applied(
        &self,
        name: &str,
        workspace: &Workspace,
        plan: &Plan,
    ) -> Result<ObjectsOfRoot, Error> {
        let objects = ObjectsOfRoot::of_plan(name, workspace, plan)?;
        let applied = self.noted_objects();
        refuse(
            applied
                .iter()
                .flat_map(|other| objects.errors_about(other))
                .collect(),
        )?;
        Ok(objects)
    }

    /// Remembers what the apply of a root has written, for [`Self::check_against_applied`].
    pub(super) fn note_results(
        &self,
        mut root: ObjectsOfRoot,
        workspace: &Workspace,
    ) -> Result<(), Error> {
        if root.objects.writes_something() {
            root.objects
                .load_results(workspace.providers(), &*workspace.view()?)?;
            self.noted_objects().push(root);
        }
        Ok(())
    }

    /// The roots of the run, unless it destroys them, and the shared roots that it leaves out.
    fn roots_with_lasting_records(&self) -> BTreeMap<String, Loader> {
        let shared = self.links.left_out.get().into_iter().flatten();
        let mut roots: BTreeMap<String, Loader> = shared.map(|(_, root)| root.clone()).collect();
        if self.task != RepositoryTask::Destroy {
            for (index, root) in self.roots.iter().enumerate() {
                roots.extend(
                    self.loader_of(index)
                        .map(|loader| (root.name.clone(), loader)),
                );
            }
        }
        roots
    }

    fn noted_objects(&self) -> MutexGuard<'_, Vec<ObjectsOfRoot>> {
        self.objects.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Why a root has no plan to compare a deletion with.
enum MissingPlan {
    /// The root is in no stage yet.
    New,
    /// The root, which is in this directory, needs outputs that are not known yet.
    Postponed(PathBuf),
    /// The plan of the root, or of a root that it reads, has failed.
    Failed,
}

/// Whether an apply would carry out the plan of a root, or a part of that plan.
fn may_be_applied(root: &ObjectsOfRoot, reviews: &[RootReview]) -> bool {
    reviews.iter().any(|review| {
        let is_refused = review.status == RootStatus::Failed && review.plan.is_none();
        review.name == root.name && !is_refused && review.held_back_for.is_empty()
    })
}

fn refuse(mut errors: Vec<Diagnostic>) -> Result<(), Error> {
    if errors.is_empty() {
        return Ok(());
    }
    errors.truncate(MOST_LISTED);
    Err(Error::new(errors, SourceMap::default()))
}

/// A word for a shell, in single quotes if it needs them.
pub(super) fn quoted(word: &str) -> String {
    if word
        .chars()
        .all(|c| c.is_alphanumeric() || "_-./".contains(c))
    {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

//! Moves records between the roots of a run, as `$settings.moved_from` declares.
//!
//! For the review, both roots are planned against their states as those will be after the move. The
//! apply makes the moves before it changes any object, with the transfer of `state mv --to-root`,
//! and then plans both roots again. Whether a move is still due follows from the states alone, so a
//! run that was killed is finished by the next one.

use std::collections::BTreeMap;
use std::sync::{MutexGuard, PoisonError};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_state::TransferProgress;
use serde::{Deserialize, Serialize};

use super::applying::RootApply;
use super::schedule::{in_parallel, wait_for};
use super::{
    ApplyObserver, Repository, RepositoryPlan, RepositoryRoot, RepositoryTask, RootReview,
    RootStatus,
};
use crate::Error;
use crate::loader::options::AssumedMoves;
use crate::root::moved_from::DeclaredMove;

/// A resource or a group that changes its root. This is part of a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RootMove {
    pub from_root: String,
    pub from: Address,
    pub to_root: String,
    pub to: Address,
    /// How many records move.
    pub records: usize,
}

/// The moves that the states still lack.
#[derive(Default)]
pub(super) struct PendingMoves {
    moves: Vec<(RootMove, TransferProgress)>,
    /// What the plans of the roots assume, by root.
    assumed: BTreeMap<usize, AssumedMoves>,
    /// Why a root cannot take the records that its code names.
    problems: BTreeMap<usize, Error>,
}

/// Why a root cannot be applied: one of its moves has not been made.
pub(super) enum MissedMove {
    Failed,
    /// The other root of the move, which has this name, is not going to be applied.
    OtherRoot(String),
}

impl PendingMoves {
    /// What the plan of a root has to assume.
    pub(super) fn assumption_for(&self, root: usize) -> Result<Option<AssumedMoves>, Error> {
        match self.problems.get(&root) {
            Some(problem) => Err(problem.clone()),
            None => Ok(self.assumed.get(&root).cloned()),
        }
    }

    /// The moves to and from a root.
    pub(super) fn of_root(&self, name: &str) -> Vec<RootMove> {
        let moves = self.moves.iter().map(|(one, _)| one);
        moves
            .filter(|one| one.from_root == name || one.to_root == name)
            .cloned()
            .collect()
    }

    /// Whether all moves of a review are still as they were shown, and none has begun.
    pub(super) fn are_untouched(&self, review: &RootReview) -> bool {
        let mut reviewed = review.moves.iter().cloned();
        reviewed.all(|one| self.moves.contains(&(one, TransferProgress::NotBegun)))
    }
}

impl Repository {
    /// Finds the moves that are due, and makes the roots assume them until [`Self::make_moves`].
    pub(super) fn assume_moves(&self) {
        *self.pending_moves() = PendingMoves::default();
        if self.task != RepositoryTask::Change {
            return;
        }

        let mut pending = PendingMoves::default();
        for (target, root) in self.roots.iter().enumerate() {
            for declared in &root.moved_from {
                // The plan of the target refuses to create anything if the source is not in the run.
                let mut roots = self.roots.iter();
                let source = roots.position(|source| {
                    source.loader.directory() == declared.source && source.problem.is_none()
                });
                if let Some(source) = source
                    && let Err(error) = self.assume_move(source, target, declared, &mut pending)
                {
                    let error = move_error(&self.names([source]).concat(), declared, error);
                    pending.problems.entry(target).or_insert(error);
                }
            }
        }
        *self.pending_moves() = pending;
    }

    fn assume_move(
        &self,
        source: usize,
        target: usize,
        declared: &DeclaredMove,
        pending: &mut PendingMoves,
    ) -> Result<(), Error> {
        let open = |root: usize| {
            let earlier = pending.assumed.get(&root).cloned().unwrap_or_default();
            Ok::<_, Error>(
                self.loader_of(root)?
                    .open_state()?
                    .assuming(earlier.changes),
            )
        };
        let DeclaredMove { from, to, .. } = declared;
        let Some(preview) = open(source)?.preview_transfer(from, &open(target)?, to)? else {
            return Ok(());
        };

        let one = RootMove {
            from_root: self.names([source]).concat(),
            from: from.clone(),
            to_root: self.names([target]).concat(),
            to: to.clone(),
            records: preview.moves.len(),
        };
        let of_source = pending.assumed.entry(source).or_default();
        of_source.changes.extend(preview.in_source);
        for (old, _) in preview.moves {
            of_source.departures.insert(old, one.to_root.clone());
        }
        let of_target = pending.assumed.entry(target).or_default();
        of_target.changes.extend(preview.in_target);
        pending.moves.push((one, preview.progress));
        Ok(())
    }

    /// Fails if a root removes a resource at an address that another root says it takes over from
    /// elsewhere, and that other root would create it or has no plan. The entry probably names the
    /// wrong root, which the real source cannot notice.
    pub(super) fn check_unmatched_moves(&self, reviews: &[RootReview]) -> Result<(), Error> {
        for target in reviews {
            let root = self
                .index_of(&target.name)
                .and_then(|index| self.roots.get(index));
            let has_plan = matches!(target.status, RootStatus::Changes | RootStatus::Unchanged);
            for declared in root.iter().flat_map(|root| &root.moved_from) {
                let is_created = target.created.iter().any(|one| declared.to.contains(one));
                let is_due = target.moves.iter().any(|one| one.to == declared.to);
                if is_due || (has_plan && !is_created) {
                    continue;
                }

                for other in reviews.iter().filter(|other| other.name != target.name) {
                    let mut dropped = other.dropped.iter();
                    if let Some(address) = dropped.find(|one| declared.from.contains(one)) {
                        return Err(wrong_source(address, &other.name, &target.name, declared));
                    }
                }
            }
        }
        Ok(())
    }

    /// Makes the reviewed moves that are still due, and returns the roots that lack one of theirs.
    pub(super) fn make_moves(
        &self,
        plan: &RepositoryPlan,
        observer: &dyn ApplyObserver,
    ) -> Result<BTreeMap<String, MissedMove>, Error> {
        let mut moves = std::mem::take(&mut *self.pending_moves()).moves;
        moves.retain(|(one, _)| plan.roots.iter().any(|review| review.moves.contains(one)));
        // A frozen state takes part in no other move.
        moves.sort_by_key(|(_, progress)| *progress != TransferProgress::Interrupted);

        let mut missed = self.targets_of_failed_roots(plan);
        for (one, progress) in moves {
            let roots = [&one.from_root, &one.to_root];
            let idle = roots
                .into_iter()
                .find(|name| !self.will_be_applied(name, plan, observer));
            if self.interrupt.level() > 0 {
                break;
            }
            if let Some(idle) = idle
                && progress == TransferProgress::NotBegun
            {
                for name in roots.into_iter().filter(|name| *name != idle) {
                    missed.insert(name.clone(), MissedMove::OtherRoot(idle.clone()));
                }
                continue;
            }

            // Waiting for a lock blocks, so the transfer needs a thread of its own.
            let transfer = |one: &RootMove| wait_for(self.transfer(one, observer));
            match in_parallel(std::slice::from_ref(&one), 1, transfer)?.pop() {
                Some(Err(error)) => {
                    observer.applied(&one.from_root, Err(&error));
                    missed.extend(roots.map(|name| (name.clone(), MissedMove::Failed)));
                }
                _ => observer.moved(&one),
            }
        }
        Ok(missed)
    }

    /// The roots that would create something, and take resources from a root whose plan has failed.
    /// Only that root can tell whether a misspelt address has left an object behind.
    fn targets_of_failed_roots(&self, plan: &RepositoryPlan) -> BTreeMap<String, MissedMove> {
        let root_of = |review: &RootReview| self.roots.get(self.index_of(&review.name)?);
        let failed = plan
            .roots
            .iter()
            .filter(|review| review.status == RootStatus::Failed);
        let failed: Vec<&RepositoryRoot> = failed.filter_map(root_of).collect();

        let mut targets = BTreeMap::new();
        let creating = plan
            .roots
            .iter()
            .filter(|review| !review.created.is_empty());
        for target in creating.filter_map(root_of) {
            let is_source = |root: &&&RepositoryRoot| {
                let mut sources = target.moved_from.iter().map(|one| &one.source);
                sources.any(|source| source == root.loader.directory())
            };
            if let Some(source) = failed.iter().find(is_source) {
                targets.insert(
                    target.name.clone(),
                    MissedMove::OtherRoot(source.name.clone()),
                );
            }
        }
        targets
    }

    fn will_be_applied(
        &self,
        name: &str,
        plan: &RepositoryPlan,
        observer: &dyn ApplyObserver,
    ) -> bool {
        let index = self.index_of(name);
        let root = index.and_then(|index| RootApply::new(self, plan, index, observer));
        root.is_some_and(|root| {
            let review = root.review;
            matches!(review.status, RootStatus::Changes | RootStatus::Postponed)
                && review.held_back_for.is_empty()
        })
    }

    async fn transfer(&self, one: &RootMove, observer: &dyn ApplyObserver) -> Result<(), Error> {
        let open = |name: &str| {
            let index = self.index_of(name).unwrap_or(self.roots.len());
            observer.connect(name, self.loader_of(index)?).open_state()
        };
        let source = open(&one.from_root)?;
        let target = open(&one.to_root)?;
        source.transfer_records(&one.from, &target, &one.to).await?;
        Ok(())
    }

    pub(super) fn pending_moves(&self) -> MutexGuard<'_, PendingMoves> {
        self.moves.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Says which move `cause` is about.
fn move_error(source: &str, declared: &DeclaredMove, mut cause: Error) -> Error {
    let summary = format!("{} cannot move here from {source}", declared.from);
    let error = Diagnostic::error("roots.move", summary)
        .with_help("if every stage has had this move, remove it from $settings.moved_from");
    cause.diagnostics.insert(0, error);
    cause
}

fn wrong_source(address: &Address, owner: &str, target: &str, declared: &DeclaredMove) -> Error {
    let summary = format!(
        "{address} in {owner} would be removed, while {target} takes over {} from {}",
        declared.from, declared.source_name
    );
    Error::of(Diagnostic::error("roots.move", summary).with_help(format!(
        "if it has moved from {owner}, correct root in $settings.moved_from in {target}\n\
         if every stage has had that move, remove the entry"
    )))
}

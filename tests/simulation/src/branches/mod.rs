//! Branches plan at the same time and apply in any order. Their merge is the oracle.

mod code;
mod service;
mod stage;

use std::collections::BTreeMap;

use fastrand::Rng;
use pravo_engine::{GitCommit, Plan};
use pravo_model::Value;
use pravo_model::front_end::Language;
use pravo_model::plan::Action;

use self::code::{Code, Edit, Line};
use self::service::{FILE, Objects};
use self::stage::{Checkout, Stage};
use crate::invariants::{Checked, Invariant, deletes};
use crate::store::Storage;
use crate::world::Counts;

#[derive(Debug)]
pub struct History {
    language: Language,
    base: Code,
    /// In the order in which their plans are applied.
    branches: Vec<Branch>,
}

#[derive(Debug)]
struct Branch {
    edits: Vec<Edit>,
    /// Whether the first branch is a later commit, which has reverted this one.
    is_reverted: bool,
}

impl History {
    pub fn new(seed: u64) -> Self {
        let mut random = Rng::with_seed(seed);
        let base = Code::random(&mut random);
        let branches = (0..random.usize(2..5)).map(|index| Branch {
            edits: (0..random.u8(0..3).max(1))
                .map(|_| base.random_edit(&mut random))
                .collect(),
            is_reverted: index > 0 && random.u8(0..5) == 0,
        });
        Self {
            language: if seed.is_multiple_of(2) {
                Language::Terraform
            } else {
                Language::Cue
            },
            branches: branches.collect(),
            base,
        }
    }

    /// The commit of a branch. The first branch descends from those that it reverts, and all others
    /// are siblings.
    fn commit(&self, index: usize) -> GitCommit {
        let name = |index| format!("branch {index}");
        let mut ancestors = vec!["base".to_owned()];
        if index == 0 {
            let reverted =
                (1..self.branches.len()).filter(|other| self.branches[*other].is_reverted);
            ancestors.extend(reverted.map(name));
        }
        GitCommit::new(&name(index), ancestors.iter().map(String::as_str))
    }

    /// The merge of the first branches. One whose plan was refused is merged all the same.
    fn merge(&self, count: usize) -> Checkout {
        let kept = self.branches[..count]
            .iter()
            .filter(|branch| !branch.is_reverted);
        let code = self.base.with(kept.flat_map(|branch| branch.edits.clone()));
        Checkout::new(&code.without_protection(), self.language)
    }

    pub async fn play(&self, storage: Storage, counts: &mut Counts) -> Checked {
        let mut count = |event| *counts.entry(event).or_default() += 1;
        let stage = Stage::new(storage);
        stage
            .converge(&Checkout::new(&self.base, self.language))
            .await;
        let at_plans = stage.service.objects();
        let mut saved = Vec::new();
        for (index, branch) in self.branches.iter().enumerate() {
            let checkout = Checkout::new(&self.base.with(branch.edits.clone()), self.language);
            let checkout = checkout.at(self.commit(index));
            saved.extend(
                stage
                    .plan(&checkout)
                    .await
                    .map(|plan| (index, checkout, plan)),
            );
        }

        let mut applied: Vec<(usize, &Plan)> = Vec::new();
        for (index, checkout, plan) in &saved {
            let before = stage.service.objects();
            let is_late = before != at_plans && !plan.is_empty();
            let of_merge = match is_late && plan.document.changes.iter().any(deletes) {
                true => stage.plan(&self.merge(index + 1)).await,
                false => None,
            };
            let outcome = stage.apply(checkout, plan).await;
            let is_superseded = self.branches[*index].is_reverted
                && applied.first().is_some_and(|(first, _)| *first == 0);
            check_commit(is_superseded, &outcome)?;
            if is_superseded {
                count("saved plans of reverted commits");
            } else if let [(first, theirs)] = applied[..]
                && only_adds_and_updates(theirs)
                && only_adds_and_updates(plan)
            {
                self.check_pair([first, *index], &outcome, &mut count)?;
            }
            let after = stage.service.objects();
            if outcome.is_err() {
                count("saved plans refused");
                assert_eq!(before, after, "a stale plan changes nothing");
                continue;
            }
            applied.push((*index, plan));
            if is_late {
                count("saved plans applied after other changes");
                check_nothing_is_undone(&at_plans, &before, &after)?;
            }
            if let Some(of_merge) = of_merge {
                count("replacements applied after other changes");
                check_deletions(plan, &of_merge)?;
            }
        }

        // A rollback is a new plan of an ancestor of what has been applied.
        if self.branches.iter().any(|branch| branch.is_reverted) {
            let base = Checkout::new(&self.base.without_protection(), self.language);
            count("rollbacks");
            stage.converge(&base.at(GitCommit::new("base", []))).await;
        }

        let (merge, twin) = (self.merge(self.branches.len()), Stage::new(Storage::Model));
        stage.converge(&merge).await;
        twin.converge(&merge).await;
        let [found, expected] = [stage, twin].map(|stage| configured(&stage.service.objects()));
        Invariant::MergeGivesTheSameResult.require(found == expected, || {
            format!("{found:?} is not {expected:?}")
        })
    }

    /// Two branches that touch different objects may still share a loop. If they do not, both apply.
    fn check_pair(
        &self,
        pair: [usize; 2],
        second: &Result<(), String>,
        count: &mut impl FnMut(&'static str),
    ) -> Checked {
        let [one, other] = pair.map(|index| {
            Vec::from_iter(
                self.branches[index]
                    .edits
                    .iter()
                    .map(|(line, _)| line.owner()),
            )
        });
        let pairs = || {
            one.iter().flat_map(|one| {
                other
                    .iter()
                    .map(move |other| (one.min(other), one.max(other)))
            })
        };
        if pairs().any(|pair| pair.0 == pair.1 || matches!(pair, (Line::Right, Line::Team(_)))) {
            return Ok(());
        }
        count("pairs of unrelated additions and updates");
        let Err(reason) = second else { return Ok(()) };
        count("pairs of unrelated additions and updates refused");
        let share_loop = pairs().any(|pair| {
            matches!(
                pair,
                (Line::Team(_), Line::Team(_)) | (Line::Application(_), Line::Application(_))
            )
        });
        Invariant::UnrelatedPlansStayValid.require(share_loop, || reason.clone())
    }
}

/// A plan is refused for its commit exactly if a descendant has been applied since.
fn check_commit(is_superseded: bool, outcome: &Result<(), String>) -> Checked {
    let is_refused = matches!(outcome, Err(reason) if reason.contains("its descendant"));
    let invariant = if is_superseded {
        Invariant::OtherRunsAreRespected
    } else {
        Invariant::UnrelatedPlansStayValid
    };
    invariant.require(is_refused == is_superseded, || {
        format!("the plan ends with {outcome:?}, and superseded is {is_superseded}")
    })
}

fn only_adds_and_updates(plan: &Plan) -> bool {
    !plan.is_empty() && !plan.document.changes.iter().any(deletes)
}

/// `of_merge` is what the merged code would have planned instead.
fn check_deletions(plan: &Plan, of_merge: &Plan) -> Checked {
    for change in plan
        .document
        .changes
        .iter()
        .filter(|change| deletes(change))
    {
        let is_exempt = change.type_name == FILE && change.action != Action::Delete;
        let mut wanted = of_merge.document.changes.iter();
        let is_wanted = wanted.any(|other| other.address == change.address && deletes(other));
        Invariant::NoDataIsLost.require(is_exempt || is_wanted, || {
            format!(
                "{} is destroyed, although the merged code keeps it",
                change.address
            )
        })?;
    }
    Ok(())
}

/// What the others have changed stays as they have left it, and a value that they have withdrawn does not
/// come back in another object.
fn check_nothing_is_undone(at_plan: &Objects, before: &Objects, after: &Objects) -> Checked {
    for name in at_plan.keys().chain(before.keys()) {
        for attribute in ["id", "note", "right", "link", "flow"] {
            let [old, theirs, now] = [at_plan, before, after]
                .map(|objects| objects.get(name).map(|object| object.attribute(attribute)));
            let occurs_in = |objects: &Objects| {
                objects
                    .values()
                    .any(|object| Some(object.attribute(attribute)) == old)
            };
            let is_revived =
                old.is_some_and(|old| !old.is_null()) && !occurs_in(before) && occurs_in(after);
            Invariant::OtherRunsAreRespected.require(old == theirs || now == theirs && !is_revived, || {
                format!("others have changed {name}.{attribute} from {old:?} to {theirs:?}, and that is undone")
            })?;
        }
    }
    Ok(())
}

/// The values that the code sets. A link is given as the name of the object that it leads to.
fn configured(objects: &Objects) -> BTreeMap<String, ([Value; 3], Option<String>)> {
    let describe = |object: &Value| {
        let linked = objects
            .iter()
            .find(|(_, other)| other.attribute("id") == object.attribute("link"));
        let values = ["note", "right", "size"].map(|name| object.attribute(name).clone());
        (values, linked.map(|(name, _)| name.clone()))
    };
    objects
        .iter()
        .map(|(name, object)| (name.clone(), describe(object)))
        .collect()
}

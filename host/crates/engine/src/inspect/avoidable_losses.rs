//! Finds out which losses of a plan are due to one input, such as a variable.
//!
//! The caller evaluates the specification twice against the records: as it was planned, and with
//! another value for that input. No object is read.

use std::collections::{BTreeMap, HashSet};

use pravo_model::plan::{Action, Reason, ResourceChange};
use pravo_model::specification::Kind;
use pravo_model::{Address, Path, Value};

use crate::bodies::Body;
use crate::front_end::survey::SurveyItem;
use crate::inspect::evaluate::Evaluation;
use crate::plan::Plan;
use crate::run::failure::Failure;

/// The bodies of one evaluation.
pub struct EvaluatedBodies(BTreeMap<Address, Box<Body>>);

impl Plan {
    /// The deletions and the replacements that lose data, except for those that the command asks
    /// for, and those that no input can avoid.
    pub fn unrequested_losses(&self) -> Vec<&ResourceChange> {
        let is_loss = |change: &&ResourceChange| {
            if change.action == Action::Delete {
                return change.kind == Kind::Resource && change.reason == Reason::LeftSpecification;
            }
            let stored = change.previous.as_ref().unwrap_or(&change.address);
            change.action.is_replace()
                && !matches!(change.reason, Reason::Requested | Reason::Tainted)
                && !self.content.basis.disposable.contains(stored)
        };
        self.document.changes.iter().filter(is_loss).collect()
    }
}

impl Evaluation<'_> {
    /// Evaluates the bodies.
    ///
    /// # Errors
    /// If the specification is invalid.
    pub async fn bodies(self) -> Result<EvaluatedBodies, Failure> {
        let mut bodies = BTreeMap::new();
        let keep = |found| {
            if let SurveyItem::Body(body) = found
                && body.kind != Kind::Ephemeral
            {
                bodies.insert(body.address.clone(), body);
            }
        };

        // Two evaluations must not differ only because time has passed.
        let mut purpose = self.purpose();
        purpose.planned_at = None;
        let mut specification = self.engine.front_end.start(&purpose)?;
        self.run(specification.as_mut(), &self.new_pool(), keep)
            .await?;
        Ok(EvaluatedBodies(bodies))
    }
}

impl EvaluatedBodies {
    /// Those of the `losses` that follow from a difference between these bodies, which were
    /// planned, and the `other` bodies.
    pub fn losses_avoided_by<'p>(
        &self,
        other: &Self,
        losses: &[&'p ResourceChange],
    ) -> Vec<&'p ResourceChange> {
        let claimed_here = self.claimed_records();
        let claimed_there = other.claimed_records();
        let reads_other_data = self
            .0
            .values()
            .any(|body| body.kind == Kind::Data && self.differs_at(other, &body.address));

        let mut avoided = Vec::new();
        for &change in losses {
            let is_avoided = if change.action == Action::Delete {
                // Data sources are answered from their records. So if both evaluations have the
                // resource, it was a new result that has removed the resource from the plan.
                let stored = change.previous.as_ref().unwrap_or(&change.address);
                claimed_there.contains(stored)
                    && (!claimed_here.contains(stored) || reads_other_data)
            } else {
                self.is_replacement_avoided(other, change)
            };
            if is_avoided {
                avoided.push(change);
            }
        }
        avoided
    }

    /// The addresses of the resources, and those that they would take a record from.
    fn claimed_records(&self) -> HashSet<&Address> {
        let mut claimed = HashSet::new();
        for body in self.0.values().filter(|body| body.kind == Kind::Resource) {
            let moves = body.meta.from.iter().chain(&body.relations.previous);
            claimed.extend(moves.map(|moved| &moved.from));
            claimed.insert(&body.address);
        }
        claimed
    }

    fn differs_at(&self, other: &Self, address: &Address) -> bool {
        let here = self.0.get(address).map(|body| &body.config);
        let there = other.0.get(address).map(|body| &body.config);
        here != there
    }

    fn is_replacement_avoided(&self, other: &Self, change: &ResourceChange) -> bool {
        let Some((here, there)) = self
            .0
            .get(&change.address)
            .zip(other.0.get(&change.address))
        else {
            return false;
        };
        let forcing = &change.replace_paths;
        if here.type_name != there.type_name
            || forcing
                .iter()
                .any(|path| nearest_value(&here.config, path) != nearest_value(&there.config, path))
        {
            return true;
        }

        // An edit to the resource replaces it whatever the input is. Otherwise the cause is a
        // trigger, or a value that something else gets in this plan.
        let is_edited = forcing.iter().any(|path| {
            here.config.get(path).is_some_and(|value| {
                value.is_wholly_known()
                    && !value.is_null()
                    && Some(value) != change.before.get(path)
            })
        });
        !is_edited && self.differs_upstream(other, here)
    }

    /// Whether anything that `body` depends on, directly or not, differs in `other`.
    fn differs_upstream(&self, other: &Self, body: &Body) -> bool {
        let mut seen = HashSet::new();
        let mut open = vec![body];
        while let Some(body) = open.pop() {
            let uses = body.uses();
            let dependencies = uses.references.union(&uses.depends_on);
            for address in dependencies.iter() {
                if self.differs_at(other, address) {
                    return true;
                }
                if seen.insert(address.clone()) {
                    open.extend(self.0.get(address).map(|body| &**body));
                }
            }
        }
        false
    }
}

/// The value at `path`, or else at the longest part of the path that exists. A path into a set does
/// not lead to a value.
fn nearest_value<'v>(config: &'v Value, path: &Path) -> Option<&'v Value> {
    let mut nearest = None;
    let mut prefix = Path::root();
    for step in path.steps() {
        prefix = prefix.then(step.clone());
        match config.get(&prefix) {
            Some(value) => nearest = Some(value),
            None => break,
        }
    }
    nearest
}

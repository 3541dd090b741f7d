//! The edges that order a destroy: those in the state, and those that the specification has gained
//! since the last apply. Where the two contradict each other, the specification wins, as in
//! Terraform.

use std::collections::{HashMap, HashSet};

use pravo_model::{Address, Dependencies};

use super::surveyed::{SpecificationSurvey, recorded_edges};
use crate::bodies::Body;
use crate::plan::data::scope::{EdgesByAddress, dependents, with_dependencies};
use crate::plan::graph::prior::PriorState;

/// Adds the dependencies that bodies have gained to the stored edges, and removes stored edges that
/// contradict them. Returns all edges of the records that this changes. Each body comes with the
/// address of its record.
pub(super) fn corrected_edges(
    surveyed: &SpecificationSurvey,
    prior: &PriorState<'_>,
    bodies: &[(&Address, &Body)],
) -> EdgesByAddress {
    let specified = SpecifiedEdges::new(surveyed, prior, bodies);
    let mut edges = recorded_edges(prior);
    let mut corrected = EdgesByAddress::new();
    for &(address, body) in bodies {
        let Some(stored) = edges.get(address) else {
            continue;
        };
        let mut new = specified.records(specified.dependencies(body).difference(stored));
        new.remove(address);
        if new.is_empty() {
            continue;
        }

        if leads_to(&new, address, &edges) {
            let remaining = specified.without_contradictions(address, &new, &edges);
            edges.extend(remaining.clone());
            corrected.extend(remaining);
            // Only a cycle in the specification itself is left now.
            new.retain(|other| !leads_to([other], address, &edges));
        }
        if let Some(stored) = edges.get_mut(address) {
            *stored = stored.union(&Dependencies::from_iter(new));
            corrected.insert(address.clone(), stored.clone());
        }
    }
    corrected
}

/// Whether `end` is among the `start` addresses or what they depend on, directly or not.
fn leads_to<'a>(
    start: impl IntoIterator<Item = &'a Address>,
    end: &Address,
    edges: &EdgesByAddress,
) -> bool {
    with_dependencies(start.into_iter().cloned().collect(), edges).contains(end)
}

/// What the specification says about the records.
struct SpecifiedEdges<'a> {
    surveyed: &'a SpecificationSurvey,
    prior: &'a PriorState<'a>,
    /// By the addresses of their records.
    bodies: HashMap<&'a Address, &'a Body>,
    /// The edges of the bodies that have no record.
    unrecorded: EdgesByAddress,
}

impl<'a> SpecifiedEdges<'a> {
    fn new(
        surveyed: &'a SpecificationSurvey,
        prior: &'a PriorState<'a>,
        bodies: &[(&'a Address, &'a Body)],
    ) -> Self {
        let mut specified = Self {
            surveyed,
            prior,
            bodies: bodies.iter().copied().collect(),
            unrecorded: EdgesByAddress::new(),
        };
        specified.unrecorded = bodies
            .iter()
            .filter(|(address, _)| !prior.unclaimed.contains_key(*address))
            .map(|(_, body)| (body.address.clone(), specified.dependencies(body)))
            .collect();
        specified
    }

    /// What a body reads or waits for, and what its provider's configuration reads.
    fn dependencies(&self, body: &Body) -> Dependencies {
        let own = body.references.union(&body.depends_on);
        match self.surveyed.instances.get(&body.instance) {
            Some(instance) => own.union(&instance.dependencies),
            None => own,
        }
    }

    /// The addresses of the records of the bodies at `addresses`. A body without a record stands
    /// for what it depends on.
    fn records(&self, addresses: Vec<Address>) -> HashSet<Address> {
        with_dependencies(addresses, &self.unrecorded)
            .iter()
            .filter_map(|address| self.surveyed.bodies.get(address))
            .map(|body| self.surveyed.recorded_at(self.prior, body))
            .filter(|address| self.prior.unclaimed.contains_key(*address))
            .cloned()
            .collect()
    }

    /// The records on the paths from `new` to `address`, without the edges along those paths that
    /// their bodies no longer have. A record without a body keeps its edges.
    fn without_contradictions(
        &self,
        address: &Address,
        new: &HashSet<Address>,
        edges: &EdgesByAddress,
    ) -> EdgesByAddress {
        let mut leading_back = dependents(std::slice::from_ref(address), edges);
        let reached = with_dependencies(new.iter().cloned().collect(), edges);
        let on_path: HashSet<Address> = reached.intersection(&leading_back).cloned().collect();
        leading_back.insert(address.clone());
        let remaining = |member: Address| {
            let declared = self.dependencies(self.bodies.get(&member)?);
            let declared = self.records(declared.iter().cloned().collect());
            let stored = edges.get(&member)?.iter();
            let kept =
                stored.filter(|other| declared.contains(*other) || !leading_back.contains(*other));
            Some((member, kept.cloned().collect()))
        };
        on_path.into_iter().filter_map(remaining).collect()
    }
}

//! The targets of a step.

use std::collections::BTreeSet;
use std::fmt;

use fastrand::Rng;

use super::directory::Entries;
use super::peer::respelled;
use super::project::Project;

/// Addresses in Terraform's spelling. They are displayed as options, which both tools accept.
#[derive(Default)]
pub struct Targets(BTreeSet<String>);

impl Targets {
    /// Parts of the edited project, and objects that it may no longer have.
    pub fn random(
        edited: &Project,
        applied: &Project,
        objects: &Entries,
        random: &mut Rng,
    ) -> Self {
        // pravo takes a target that matches nothing for a typing error.
        let matches = |target: &String| {
            edited.modules[0]
                .blocks
                .iter()
                .any(|block| block.address() == *target)
                || objects.keys().any(|address| is_within(address, target))
        };
        let targets = [edited, edited, applied].map(|project| project.random_target(random));
        let targets: BTreeSet<_> = targets.into_iter().flatten().filter(matches).collect();
        // A key keeps the peer from selecting the other instances even for another target.
        match targets.iter().find(|target| target.contains('[')) {
            Some(instance) => Self([instance.clone()].into()),
            None => Self(targets),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether an address in pravo's spelling is selected for its own sake, not as a dependency.
    pub fn include(&self, address: &str) -> bool {
        self.is_empty() || self.0.iter().any(|target| is_within(address, target))
    }
}

impl fmt::Display for Targets {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0
            .iter()
            .try_for_each(|target| write!(formatter, " -target={target}"))
    }
}

fn is_within(address: &str, target: &str) -> bool {
    address
        .strip_prefix(&respelled(target))
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[', ' ']))
}

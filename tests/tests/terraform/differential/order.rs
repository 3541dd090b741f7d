//! What a failure would leave of the objects that a plan destroys.
//!
//! Both tools skip the steps that wait for a failed one. So their graphs of steps give the result of
//! failing each step in turn, although the types in these projects never fail.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;
use serde::Deserialize;
use serde_json::Value;

use super::directory::block;
use super::peer::respelled;

const DESTROY: &str = " (destroy)";

/// In seed 24, the deleted object refers to a block that had no instance then, and gets one now. Only the
/// peer stores edges to blocks.
const KNOWN_DIFFERENCE: &str =
    "terraform_data.b8 (destroy) runs although terraform_data.b7[0] has failed";

/// The steps that each step waits for. A step is an address, which ends with [`DESTROY`] for a deletion.
/// Other nodes only pass the order on.
#[derive(Default)]
pub struct Order(BTreeMap<String, Vec<String>>);

impl Order {
    /// Reads the output of `terraform graph -plan`.
    pub fn of_peer(dot: &str) -> Self {
        let deposed = Regex::new(r" \(destroy deposed \w+\)").unwrap();
        let name = |quoted: &str| {
            let text: String = serde_json::from_str(quoted).unwrap();
            respelled(&deposed.replace(text.trim_start_matches("[root] "), DESTROY))
        };
        let mut order = Self::default();
        for (step, needed) in dot.lines().filter_map(|line| line.split_once(" -> ")) {
            order.0.entry(name(step)).or_default().push(name(needed));
        }
        order
    }

    pub fn of_plan_file(bytes: &[u8]) -> Self {
        // A line with the version and a hash come first.
        let start = bytes.iter().position(|byte| *byte == b'\n').unwrap() + 33;
        let PlanFile { content } = rmp_serde::from_slice(&bytes[start..]).unwrap();
        let name = |index: usize| {
            let Some(Task { target, work }) = &content.steps[index].task else {
                return format!("barrier {index}");
            };
            let destroys = work == "delete" || work.is_object();
            content.targets[*target].address.clone() + if destroys { DESTROY } else { "" }
        };
        let steps = content.steps.iter().enumerate();
        Self(
            steps
                .map(|(index, step)| (name(index), step.needs.iter().copied().map(name).collect()))
                .collect(),
        )
    }

    /// The steps whose failure keeps one from running.
    fn before<'a>(&'a self, step: &'a String) -> BTreeSet<&'a String> {
        let (mut open, mut found) = (vec![step], BTreeSet::new());
        while let Some(next) = open.pop() {
            open.extend(
                self.0
                    .get(next)
                    .into_iter()
                    .flatten()
                    .filter(|needed| found.insert(*needed)),
            );
        }
        found
    }

    /// Drops the two ways in which the peer orders objects that have nothing to do with each other: all
    /// instances of a module wait for each other, and a new object waits for the deletion of the
    /// dependents of its whole block. `steps` has the real steps.
    fn without_coincidences(&self, deletion: &str, steps: &Self) -> Self {
        let successor = deletion.trim_end_matches(DESTROY);
        let mut order = self.0.clone();
        for (node, needs) in &mut order {
            if !node.ends_with(DESTROY) && node != successor {
                needs.retain(|needed| {
                    needed
                        .strip_suffix(DESTROY)
                        .is_none_or(|address| address == node)
                });
            }
            let is_in_module = node.starts_with('b') && node.ends_with("(expand)");
            needs.retain(|needed| {
                !(is_in_module && steps.0.contains_key(needed) && block(needed) == block(node))
            });
        }
        Self(order)
    }

    /// Returns how often the peer keeps an object after a failure. pravo must keep it as well.
    pub fn assert_keeps_as_much_as(&self, peer: &Self) -> usize {
        let (mut kept, mut lost) = (0, Vec::new());
        for deletion in self.0.keys().filter(|step| step.ends_with(DESTROY)) {
            let (ours, peer) = (
                self.before(deletion),
                peer.without_coincidences(deletion, self),
            );
            for failed in peer
                .before(deletion)
                .into_iter()
                .filter(|step| self.0.contains_key(*step))
            {
                kept += 1;
                if !ours.contains(failed) {
                    lost.push(format!("{deletion} runs although {failed} has failed"));
                }
            }
        }
        lost.retain(|one| one != KNOWN_DIFFERENCE);
        assert!(lost.is_empty(), "{lost:#?}");
        kept
    }
}

#[derive(Deserialize)]
struct PlanFile {
    content: Content,
}

#[derive(Deserialize)]
struct Content {
    targets: Vec<Target>,
    steps: Vec<Step>,
}

#[derive(Deserialize)]
struct Target {
    address: String,
}

#[derive(Deserialize)]
struct Step {
    task: Option<Task>,
    needs: Vec<usize>,
}

#[derive(Deserialize)]
struct Task {
    target: usize,
    work: Value,
}

//! Which function calls see the files as the plan saw them.
//!
//! A call whose result the plan has used must give the same result in the apply, because the plan
//! was approved with it. Any other call has waited for a step, which may have written its file.

use std::collections::BTreeMap;

use pravo_hcl::host::Moment;
use pravo_model::specification::Input;

/// The name of the input that lists the ids of a plan's calls in place of a hash.
const INPUT: &str = "file calls";

/// Identifies a call by its place in the code and its arguments.
pub(super) fn id(parts: &[&str]) -> String {
    format!(
        "{:.16}",
        blake3::hash(parts.join("\0").as_bytes()).to_hex().as_str()
    )
}

/// The calls of file functions, by their IDs, each with the moment whose files it sees.
#[derive(Debug)]
pub(super) enum FileCalls {
    Recorded(BTreeMap<String, Moment>),
    /// The plan is from a release that did not list its calls, so it may have made any of them.
    Unrecorded,
}

impl Default for FileCalls {
    fn default() -> Self {
        Self::Recorded(BTreeMap::new())
    }
}

impl FileCalls {
    pub(super) fn of_plan(inputs: &[Input]) -> Option<Self> {
        let ids = inputs
            .iter()
            .find(|input| input.name == INPUT)?
            .hash
            .split_whitespace();
        Some(Self::Recorded(
            ids.map(|id| (id.to_owned(), Moment::Plan)).collect(),
        ))
    }

    /// Returns the moment whose files the call `id` sees, which is `if_new` for a new call. A call
    /// keeps its first moment, also in later rounds of an apply.
    pub(super) fn decide(&mut self, id: String, if_new: Moment) -> Moment {
        match self {
            Self::Recorded(calls) => *calls.entry(id).or_insert(if_new),
            Self::Unrecorded => Moment::Plan,
        }
    }

    /// Whether the plan has made no call.
    pub(super) fn is_empty(&self) -> bool {
        matches!(self, Self::Recorded(calls) if calls.values().all(|moment| *moment == Moment::Now))
    }

    pub(super) fn input(&self) -> Option<Input> {
        let Self::Recorded(calls) = self else {
            return None;
        };
        let planned = calls.iter().filter(|(_, moment)| **moment == Moment::Plan);
        Some(Input {
            name: INPUT.to_owned(),
            hash: planned
                .map(|(id, _)| id.as_str())
                .collect::<Vec<_>>()
                .join(" "),
        })
    }
}

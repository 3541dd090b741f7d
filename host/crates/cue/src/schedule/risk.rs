//! How likely it is that a reader goes wrong if it stops waiting.

use super::potential::{MemberKey, PotentialOutline, PotentialScope, PotentialValue};
use super::sealing::{Blocker, Work};
use crate::graph::{FrameId, Graph, Task, Wait};
use crate::hosting::attributes;
use crate::intern::Label;
use crate::program::Declared;
use crate::{Kinds, Node};

/// The risk of ignoring a blocker. The variants are ordered from the lowest risk to the highest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Risk {
    /// With its references followed, the task cannot change what is read:
    /// `if app.days != _|_ {app: #Archived}`.
    Unrelated,
    /// It could if a computed label happened to match: `for name, row in rows {(name): row}`.
    Coincidence,
    /// The reader only looks for errors, as the test in `if app != _|_ {app: size: 2}` does in
    /// `size`, and as a choice does in its variants.
    HiddenError,
    /// The conditions of a struct can run in each of its variants instead:
    /// `{size: *1 | int, if size > 1 {…}, *#Small | #Large}`.
    EarlyChoice,
    /// The task is written to change things there: `if size == 1 {size: 2}`.
    Likely {
        /// Whether its input is outside its own struct. Some other edge has then closed the cycle.
        reads_elsewhere: bool,
        /// How many leading labels it spells out, or `usize::MAX` for all.
        prefix: usize,
        /// Whether it spells out the last one.
        is_named: bool,
    },
    /// The reader cannot do without.
    Certain,
}

/// What a reader needs to know about the end of a path.
#[derive(Clone, Copy)]
enum ReaderNeed {
    Value(Node),
    Members(Node),
    Presence,
}

/// How much of a path some code spells out. See [`Risk::Likely`].
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct PathMatch {
    prefix: usize,
    is_named: bool,
}

/// The risk that a reader goes wrong if it ends `wait` although `blocker` has not finished.
///
/// A blocker is unfinished work that may still change what the reader waits for. A cycle of waiting
/// is broken at the edges with the lowest risk, so this ranking decides which task goes first. It
/// is a heuristic: `crate::check` fails the evaluation if the reader has used a value that changes
/// later.
pub(super) fn of(graph: &Graph, wait: Wait, blocker: &Blocker) -> Risk {
    let Blocker { holder, path, work } = blocker;
    let need = match wait {
        Wait::Sealed(node) if graph.has_structure(node) && !graph.is_choosing(node) => {
            ReaderNeed::Members(node)
        }
        Wait::Sealed(node) => ReaderNeed::Value(node),
        _ => ReaderNeed::Presence,
    };

    let task = match *work {
        Work::Task(Task::Conjunct(_) | Task::List(_)) if wait.node() == Some(*holder) => {
            return Risk::Certain;
        }
        Work::Task(task) => task,
        Work::NearbyTask(_) => return Risk::Unrelated,
        Work::Expansion => return Risk::Certain,
        // The forks may have taken over the conditions of the struct.
        Work::Disjunction if graph.state(*holder).is_some_and(|own| own.forks.is_some()) => {
            return Risk::Certain;
        }
        Work::Disjunction => {
            let mut all = graph
                .state(*holder)
                .into_iter()
                .flat_map(|own| &own.disjunctions);
            let declares = all
                .any(|one| closest_match(graph, &PotentialValue::of(*one), path, need).is_some());
            return if declares {
                Risk::Certain
            } else {
                Risk::Unrelated
            };
        }
    };

    let Some(PathMatch { prefix, is_named }) =
        closest_match(graph, &output(graph, *holder, task), path, need)
    else {
        return Risk::Unrelated;
    };

    let input = graph.finality.wait_of(*holder, task).and_then(Wait::node);
    let reads_elsewhere = input.is_some_and(|input| !graph.is_at_or_below(input, *holder));
    // `for name, _ in services {services: (name): …}` mostly repeats the labels that it has read.
    let is_own_input = matches!(need, ReaderNeed::Members(node) if input == Some(node));
    if !is_named && (is_own_input || prefix == 0 && !path.is_empty() && !reads_elsewhere) {
        return Risk::Coincidence;
    }
    // A rule for a struct with an embedded choice mostly sets the fields that all variants share.
    if matches!(need, ReaderNeed::Value(node) if graph.has_structure(node)) {
        return Risk::Likely {
            reads_elsewhere,
            prefix: 0,
            is_named: false,
        };
    }

    let prefix = if is_named && prefix == path.len() {
        usize::MAX
    } else {
        prefix
    };
    Risk::Likely {
        reads_elsewhere,
        prefix,
        is_named,
    }
}

/// What a task may add to its node.
fn output(graph: &Graph, node: Node, task: Task) -> PotentialValue {
    // In an index, one task stands for all that run its code, so its variables must not count.
    let scope = PotentialScope::Frame(if graph.stands_for_others(node, task) {
        FrameId::NONE
    } else {
        task.env()
    });
    let declared = match task {
        Task::Conjunct(conjunct) | Task::List(conjunct) => {
            return PotentialValue::Expr(conjunct.expr, scope);
        }
        Task::Comprehension { id, .. } => Some(Declared::Comprehension(id.0)),
        Task::Pattern { pattern, slot, .. } => Some(Declared::Pattern { pattern, slot }),
        Task::Dynamic { literal, index, .. } => graph.code().declaration(literal, index).cloned(),
    };
    declared.map_or(PotentialValue::Anything, |declared| {
        PotentialValue::Declaration(declared, scope)
    })
}

/// How closely `value` spells out `path`, by the member that matches best. `None` if `value` cannot
/// change what the reader needs there.
fn closest_match(
    graph: &Graph,
    value: &PotentialValue,
    path: &[Label],
    need: ReaderNeed,
) -> Option<PathMatch> {
    let outline = PotentialOutline::of_code(graph, value);
    let Some((first, rest)) = path.split_first() else {
        let is_named = match need {
            ReaderNeed::Members(node) => adds_members(graph, &outline, node)?,
            ReaderNeed::Value(node) if !outline.kinds.intersects(graph.kinds(node)) => return None,
            ReaderNeed::Value(_) | ReaderNeed::Presence => true,
        };
        return Some(PathMatch {
            prefix: 0,
            is_named,
        });
    };
    let matches = outline.members.iter().filter_map(|member| {
        if !member.key.matches(graph, *first) {
            let is_exempt =
                matches!(member.key, MemberKey::Label(label) if graph.exempt_fields.contains(&label));
            let may_hide = outline.is_opaque || is_exempt && !member.is_constraint;
            return may_hide.then(PathMatch::default);
        }
        if member.is_constraint && rest.is_empty() && matches!(need, ReaderNeed::Presence) {
            return None;
        }
        let below = stacker::maybe_grow(64 * 1024, 1024 * 1024, || {
            closest_match(graph, &member.value, rest, need)
        })?;
        let is_spelled = matches!(member.key, MemberKey::Label(_));
        Some(PathMatch {
            prefix: if is_spelled { below.prefix + 1 } else { 0 },
            is_named: below.is_named && (is_spelled || !rest.is_empty()),
        })
    });
    matches.max()
}

/// `None` if `value` cannot give the struct or list `node` more members. Otherwise, whether it
/// names a new member by a fixed label.
fn adds_members(graph: &Graph, value: &PotentialOutline, node: Node) -> Option<bool> {
    let is_list = graph.kinds(node) == Kinds::LIST;
    let members = value.members.iter().filter(|member| !member.is_constraint);
    let new = members.filter(|member| match member.key {
        _ if is_list => graph.is_open_list(node) && value.kinds.intersects(Kinds::LIST),
        MemberKey::Label(label) => graph
            .field(node, label)
            .is_none_or(|field| attributes::is_only_declared(graph, field)),
        MemberKey::Computed(_) | MemberKey::Index => true,
    });
    new.map(|member| matches!(member.key, MemberKey::Label(_)))
        .max()
}

//! Which disjuncts of disjunctions are the default.
//!
//! A *leaf* is a surviving value, made of one branch of each disjunction of its node. Each branch
//! is marked as the default, as not the default, or not at all. A leaf is a default if one of its
//! branches is marked as the default and none is marked as not. A disjunction whose default did not
//! survive is ignored. Marks of nested disjunctions propagate outward.
//!
//! Marks are combined only when all leaves are known, so neither order nor grouping changes the
//! result.

use super::{branches, forks};
use crate::Node;
use crate::graph::{DefaultMark, DefaultMode, Disjunct, FrameId, Graph, Leaf, NO_NODE};
use crate::program::ExprId;

/// How many combinations are kept for one value.
const MAXIMUM_COMBINATIONS: usize = 64;

/// The identity of a disjunction at one place in a value. In `*setting | #Tier`, both branches may
/// contain the disjunction of `#Tier`, and each keeps or loses its default by itself.
#[derive(Clone, Copy, PartialEq)]
struct DisjunctionKey {
    expr: ExprId,
    env: FrameId,
    within: ExprId,
    within_branch: ExprId,
}

/// Adds combinations of branches to a leaf and drops dominated ones.
///
/// A leaf is a surviving value, and a combination is one choice of branches that yields it. A
/// dominated combination takes no default that the other does not. Combinations beyond
/// `MAXIMUM_COMBINATIONS` are silently dropped.
pub(crate) fn add_combinations(leaf: &mut Leaf, combinations: Vec<Vec<DefaultMark>>) {
    for combination in combinations {
        if !leaf
            .combinations
            .iter()
            .any(|other| dominates(other, &combination))
        {
            leaf.combinations
                .retain(|other| !dominates(&combination, other));
            if leaf.combinations.len() < MAXIMUM_COMBINATIONS {
                leaf.combinations.push(combination);
            }
        }
    }
}

/// Whether `combination` has the same marks as `other`, except that it may take the default where
/// `other` does not.
fn dominates(combination: &[DefaultMark], other: &[DefaultMark]) -> bool {
    let same = |a: &DefaultMark, b: &DefaultMark| {
        key(a) == key(b) && (a.mode == b.mode || a.mode == DefaultMode::Is)
    };
    combination.len() == other.len() && combination.iter().zip(other).all(|(a, b)| same(a, b))
}

fn key(mark: &DefaultMark) -> DisjunctionKey {
    DisjunctionKey {
        expr: mark.expr,
        env: mark.env,
        within: mark.within,
        within_branch: mark.within_branch,
    }
}

/// If a disjunction marks some leaves, its unmarked leaves are not defaults.
fn deny_unmarked(combinations: &mut [Vec<DefaultMark>], disjunction: DisjunctionKey) {
    let marked = combinations
        .iter()
        .flatten()
        .any(|mark| key(mark) == disjunction && mark.mode != DefaultMode::Maybe);
    for mark in combinations
        .iter_mut()
        .flatten()
        .filter(|mark| marked && key(mark) == disjunction && mark.mode == DefaultMode::Maybe)
    {
        mark.mode = DefaultMode::Not;
    }
}

/// Whether some leaf has a disjunction's default.
fn has_surviving_default(combinations: &[Vec<DefaultMark>], disjunction: DisjunctionKey) -> bool {
    combinations
        .iter()
        .flatten()
        .any(|mark| key(mark) == disjunction && mark.mode == DefaultMode::Is)
}

/// The distinct disjunctions whose marks satisfy a condition.
fn keys(
    combinations: &[Vec<DefaultMark>],
    wanted: impl Fn(&DefaultMark) -> bool,
) -> Vec<DisjunctionKey> {
    let mut out = Vec::new();
    for mark in combinations.iter().flatten().filter(|mark| wanted(mark)) {
        if !out.contains(&key(mark)) {
            out.push(key(mark));
        }
    }
    out
}

/// Whether the marks of a nested disjunction count. They do not if it has one value left or lost
/// its default, unless a sibling of an enclosing disjunction may have removed those values.
///
/// A default that its own branch can override is taken to be lost there, not to a sibling. So with
/// `setting: (*1 | int) & 3`, the default of `(*setting | int) & (null | int)` is 3.
fn affects_default(
    disjunction: DisjunctionKey,
    combinations: &[Vec<DefaultMark>],
    leaves: &[Leaf],
) -> bool {
    let is_narrowed = leaves
        .iter()
        .flat_map(|leaf| &leaf.combinations)
        .any(|combination| is_narrowed(disjunction, combination));
    let has_disjunction = |leaf: &&Leaf| {
        leaf.combinations
            .iter()
            .flatten()
            .any(|mark| key(mark) == disjunction)
    };
    if has_surviving_default(combinations, disjunction) {
        return is_narrowed || leaves.iter().filter(has_disjunction).nth(1).is_some();
    }

    // An override leaves one scalar. With several, the branch still has no value of its own.
    let is_scalar = |leaf: &&Leaf| matches!(leaf.value, Disjunct::Scalar(_));
    let has_several_scalars = leaves
        .iter()
        .filter(has_disjunction)
        .filter(is_scalar)
        .nth(1)
        .is_some();
    let mut marks = combinations.iter().flatten();
    is_narrowed
        && (has_several_scalars
            || marks.any(|mark| key(mark) == disjunction && mark.is_whole_branch))
}

/// Whether a combination has a further disjunction beside one of those that enclose `disjunction`.
/// Such a sibling may have removed some of its values.
fn is_narrowed(disjunction: DisjunctionKey, combination: &[DefaultMark]) -> bool {
    let around = |mark: &&DefaultMark| combination.iter().find(|outer| outer.expr == mark.within);
    let beside = |outer: &DefaultMark| {
        combination
            .iter()
            .any(|mark| mark.within == outer.within && key(mark) != key(outer))
    };
    let mut inner = combination.iter().filter(|mark| key(mark) == disjunction);
    inner.any(|mark| {
        std::iter::successors(around(&mark), around)
            .take(combination.len())
            .any(beside)
    })
}

/// Propagates default marks outward from nested disjunctions, innermost first.
///
/// A combination has one mark for each disjunction that led to a value, which says whether the
/// default branch was taken. The marks of a nested disjunction are removed, and merged into the
/// mark of the disjunction around it if they count. The number and order of `combinations` must not
/// change, because `resolve` matches them with `leaves` by position.
fn fold_nested(combinations: &mut [Vec<DefaultMark>], leaves: &[Leaf]) {
    loop {
        // A disjunction is ready once no remaining disjunction is nested in it.
        let around: Vec<ExprId> = combinations
            .iter()
            .flatten()
            .map(|mark| mark.within)
            .collect();
        let ready = keys(combinations, |mark| {
            mark.is_nested() && !around.contains(&mark.expr)
        });
        if ready.is_empty() {
            return;
        }

        for disjunction in ready {
            deny_unmarked(combinations, disjunction);
            let affects_default = affects_default(disjunction, combinations, leaves);
            for combination in combinations.iter_mut() {
                let (inner, mut rest): (Vec<DefaultMark>, Vec<DefaultMark>) = combination
                    .drain(..)
                    .partition(|mark| key(mark) == disjunction && mark.is_nested());
                if affects_default {
                    for mark in inner {
                        for outer in rest.iter_mut().filter(|outer| outer.expr == mark.within) {
                            outer.mode = outer.mode.and(mark.mode);
                        }
                    }
                }
                *combination = rest;
            }
        }
    }
}

/// The values of the leaves, each with whether it is a default.
pub(crate) fn resolve(leaves: &[Leaf]) -> Vec<(Disjunct, bool)> {
    if leaves
        .iter()
        .flat_map(|leaf| &leaf.combinations)
        .flatten()
        .all(|mark| mark.mode == DefaultMode::Maybe)
    {
        return leaves.iter().map(|leaf| (leaf.value, false)).collect();
    }

    // Reduce the marks to those of the outermost disjunctions.
    let mut combinations: Vec<Vec<DefaultMark>> = leaves
        .iter()
        .flat_map(|leaf| leaf.combinations.iter().cloned())
        .collect();
    fold_nested(&mut combinations, leaves);
    let all = keys(&combinations, |mark| !mark.is_nested());
    for disjunction in &all {
        deny_unmarked(&mut combinations, *disjunction);
    }

    // A disjunction whose default has not survived has no say.
    let effective: Vec<DisjunctionKey> = all
        .into_iter()
        .filter(|disjunction| has_surviving_default(&combinations, *disjunction))
        .collect();
    let is_default = |combination: &Vec<DefaultMark>| {
        let mark = combination
            .iter()
            .filter(|mark| !mark.is_nested() && effective.contains(&key(mark)));
        mark.fold(DefaultMode::Maybe, |mode, mark| mode.and(mark.mode)) == DefaultMode::Is
    };

    // `combinations` has those of each leaf in turn. A leaf is a default if any of them is.
    let mut rest = combinations.iter();
    let mut out = Vec::with_capacity(leaves.len());
    for leaf in leaves {
        let default = rest
            .by_ref()
            .take(leaf.combinations.len())
            .fold(false, |default, combination| {
                default | is_default(combination)
            });
        out.push((leaf.value, default));
    }
    out
}

/// The surviving values of a fork: the leaves of its own disjunctions, or else the fork itself.
pub(crate) fn leaves_of(graph: &Graph, mut fork: Node) -> Vec<Leaf> {
    // After an answer, another node decides the disjunctions of the fork again.
    while graph.node(fork).forward != NO_NODE
        && graph
            .state(fork)
            .is_none_or(|state| state.leaves.is_empty())
    {
        fork = graph.node(fork).forward;
    }

    match graph.state(fork) {
        Some(state) if !state.leaves.is_empty() => state.leaves.to_vec(),
        Some(state) => vec![Leaf {
            value: branches::as_disjunct(graph, graph.deref(fork)),
            combinations: vec![state.decided.to_vec()],
        }],
        None => vec![Leaf {
            value: branches::as_disjunct(graph, graph.deref(fork)),
            combinations: vec![Vec::new()],
        }],
    }
}

/// Rewrites the marks of a leaf so that a disjunction has the same key in all forks of a node.
/// `known` collects the first key that was seen for each disjunction.
pub(crate) fn unite_keys(graph: &Graph, leaf: &mut Leaf, known: &mut Vec<(ExprId, FrameId)>) {
    for mark in leaf.combinations.iter_mut().flatten() {
        let disjunction = (mark.expr, mark.env);
        let united = if known.contains(&disjunction) {
            Some(disjunction)
        } else {
            known
                .iter()
                .copied()
                .find(|other| forks::same_disjunction(graph, *other, disjunction))
        };
        match united {
            Some(united) => (mark.expr, mark.env) = united,
            None => known.push(disjunction),
        }

        if let Some((around, _)) = known
            .iter()
            .find(|(expr, _)| forks::same_source(graph, *expr, mark.within))
        {
            mark.within = *around;
        }
    }
}

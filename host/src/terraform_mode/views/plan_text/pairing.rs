//! Decides which old and new elements of a list or a set are shown as one element.

use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::Hash;

use similar::{Algorithm, DiffOp, capture_diff_slices};

use crate::terraform_mode::Program;

/// The largest table that [`common_subsequence`] fills. Longer lists get another algorithm, which
/// may choose differently from Terraform among equally short differences.
const MAX_TABLE_CELLS: usize = 1 << 24;

/// The indexes of an element in the old and in the new list. An added or removed element has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct IndexPair {
    pub(super) before: Option<usize>,
    pub(super) after: Option<usize>,
}

/// Pairs the elements that have the same index.
pub(super) fn by_index<T>(before: &[T], after: &[T]) -> Vec<IndexPair> {
    let pair = |index| IndexPair {
        before: (index < before.len()).then_some(index),
        after: (index < after.len()).then_some(index),
    };
    (0..before.len().max(after.len())).map(pair).collect()
}

/// Pairs the equal elements of two sets. The added elements come last.
pub(super) fn by_value<T: Eq + Hash>(before: &[T], after: &[T]) -> Vec<IndexPair> {
    let mut unpaired: HashMap<&T, VecDeque<usize>> = HashMap::new();
    for (index, element) in after.iter().enumerate() {
        unpaired.entry(element).or_default().push_back(index);
    }

    let mut pairs = Vec::new();
    for (index, element) in before.iter().enumerate() {
        pairs.push(IndexPair {
            before: Some(index),
            after: unpaired.get_mut(element).and_then(VecDeque::pop_front),
        });
    }

    let mut added: Vec<usize> = unpaired.into_values().flatten().collect();
    added.sort_unstable();
    pairs.extend(added.into_iter().map(|index| IndexPair {
        before: None,
        after: Some(index),
    }));
    pairs
}

/// Pairs the elements of two lists as `program` does. Two different elements in the same place are
/// paired only if they `are_comparable`.
pub(super) fn in_order<T: Eq + Hash>(
    before: &[T],
    after: &[T],
    program: Program,
    are_comparable: impl Fn(&T, &T) -> bool,
) -> Vec<IndexPair> {
    // Terraform takes a list of the same length for an edit in place, unless it is only reordered.
    if program == Program::Terraform && before.len() == after.len() {
        let remaining: HashSet<&T> = after.iter().collect();
        if !before.iter().all(|element| remaining.contains(element)) {
            return by_index(before, after);
        }
    }

    let mut cursor = PairingCursor {
        before,
        after,
        next_before: 0,
        next_after: 0,
        pairs: Vec::new(),
    };

    // Each round takes what precedes a common element, and then that element. The last round has no
    // common element, and takes the rest.
    let common = common_subsequence(before, after);
    for anchor in common.into_iter().map(Some).chain([None]) {
        let precedes_anchor = |element: &&T| Some(*element) != anchor;

        while let Some(old) = cursor.old().filter(precedes_anchor) {
            match cursor.new_element().filter(precedes_anchor) {
                Some(new) if are_comparable(old, new) => cursor.take_both(),
                _ => cursor.take_old(),
            }
        }
        while let Some(new) = cursor.new_element().filter(precedes_anchor) {
            // OpenTofu compares an inserted element with the common element that follows it.
            match cursor.old() {
                Some(old) if program == Program::OpenTofu && are_comparable(old, new) => {
                    cursor.take_both();
                }
                _ => cursor.take_new(),
            }
        }
        if anchor.is_some() {
            cursor.take_both();
        }
    }
    cursor.pairs
}

/// Walks through two lists, and records the pairs.
struct PairingCursor<'a, T> {
    before: &'a [T],
    after: &'a [T],
    next_before: usize,
    next_after: usize,
    pairs: Vec<IndexPair>,
}

impl<'a, T> PairingCursor<'a, T> {
    fn old(&self) -> Option<&'a T> {
        self.before.get(self.next_before)
    }

    fn new_element(&self) -> Option<&'a T> {
        self.after.get(self.next_after)
    }

    fn take_old(&mut self) {
        self.record(Some(self.next_before), None);
    }

    fn take_new(&mut self) {
        self.record(None, Some(self.next_after));
    }

    /// Takes the next element of each list that has one left.
    fn take_both(&mut self) {
        let before = self.old().map(|_| self.next_before);
        let after = self.new_element().map(|_| self.next_after);
        self.record(before, after);
    }

    fn record(&mut self, before: Option<usize>, after: Option<usize>) {
        self.next_before += usize::from(before.is_some());
        self.next_after += usize::from(after.is_some());
        self.pairs.push(IndexPair { before, after });
    }
}

/// A longest sequence of elements that both lists have in the same order.
fn common_subsequence<'a, T: Eq + Hash>(before: &'a [T], after: &'a [T]) -> Vec<&'a T> {
    if before == after {
        return before.iter().collect();
    }

    // Equal elements get the same number, because comparing large values many times is slow.
    let mut numbers: HashMap<&T, usize> = HashMap::new();
    let mut number_of = |element| {
        let next = numbers.len();
        *numbers.entry(element).or_insert(next)
    };
    let old: Vec<usize> = before.iter().map(&mut number_of).collect();
    let new: Vec<usize> = after.iter().map(&mut number_of).collect();

    let indexes = if old.len().saturating_mul(new.len()) <= MAX_TABLE_CELLS {
        common_indexes_by_table(&old, &new)
    } else {
        let operations = capture_diff_slices(Algorithm::Patience, &old, &new);
        operations
            .iter()
            .filter(|operation| matches!(operation, DiffOp::Equal { .. }))
            .flat_map(DiffOp::old_range)
            .collect()
    };
    indexes.into_iter().map(|index| &before[index]).collect()
}

/// The indexes in `old` of a longest common subsequence. Like Terraform, this works from the end,
/// and skips a new element if skipping an old one is no better.
fn common_indexes_by_table(old: &[usize], new: &[usize]) -> Vec<usize> {
    // `lengths[row][column]` is the length for `old[..row]` and `new[..column]`.
    let mut lengths = vec![vec![0_u16; new.len() + 1]; old.len() + 1];
    for (row, old_number) in old.iter().enumerate() {
        for (column, new_number) in new.iter().enumerate() {
            lengths[row + 1][column + 1] = if old_number == new_number {
                lengths[row][column] + 1
            } else {
                lengths[row][column + 1].max(lengths[row + 1][column])
            };
        }
    }

    let mut indexes = Vec::new();
    let mut row = old.len();
    let mut column = new.len();
    while row > 0 && column > 0 {
        if old[row - 1] == new[column - 1] {
            row -= 1;
            column -= 1;
            indexes.push(row);
        } else if lengths[row - 1][column] > lengths[row][column - 1] {
            row -= 1;
        } else {
            column -= 1;
        }
    }
    indexes.reverse();
    indexes
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All lists of up to four elements, each of which has one of three values.
    fn short_lists() -> Vec<Vec<u32>> {
        let list = |length, code: u32| (0..length).map(|at| code / 3_u32.pow(at) % 3).collect();
        (0..=4)
            .flat_map(|length| (0..3_u32.pow(length)).map(move |code| list(length, code)))
            .collect()
    }

    #[track_caller]
    fn assert_each_element_once(pairs: &[IndexPair], before: &[u32], after: &[u32]) {
        let old = pairs.iter().filter_map(|pair| pair.before);
        let new = pairs.iter().filter_map(|pair| pair.after);
        assert!(old.eq(0..before.len()), "{before:?} {after:?}");
        assert!(new.eq(0..after.len()), "{before:?} {after:?}");
    }

    #[test]
    fn every_element_is_shown_once_and_in_order() {
        let lists = short_lists();
        for before in &lists {
            for after in &lists {
                for program in [Program::Terraform, Program::OpenTofu] {
                    let pairs = in_order(before, after, program, |old, new| old + new < 3);
                    assert_each_element_once(&pairs, before, after);
                }
            }
        }
    }

    #[test]
    fn lists_that_are_too_long_for_the_table_keep_their_common_elements() {
        let before: Vec<u32> = (0..5000).collect();
        let after: Vec<u32> = (2..5001).collect();
        let pairs = in_order(&before, &after, Program::Terraform, |_, _| false);
        assert_each_element_once(&pairs, &before, &after);
        assert_eq!(pairs.len(), 5001);
    }
}

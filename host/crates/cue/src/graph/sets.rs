//! Hash-consed sets of integers.
//!
//! A set is a big-endian Patricia trie, so equal sets have one id and similar sets share subtrees.
//! 5,000 values that depend on the same 5,000 answers and on one more each cost one path each.

use crate::Map;

/// The empty set.
const EMPTY: SetId = SetId(0);

/// The id of a set. The default is the empty set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct SetId(u32);

/// A leaf with one member, or a branch whose halves differ in bit `height - 1`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Trie {
    /// The member of a leaf, or the common prefix of a branch: the bits from `height` up.
    member: u32,
    /// 0 for a leaf.
    height: u32,
    halves: [SetId; 2],
    len: u32,
}

/// All sets of a session.
#[derive(Debug)]
pub(crate) struct Sets {
    trees: Vec<Trie>,
    ids: Map<Trie, SetId>,
}

impl Default for Sets {
    fn default() -> Self {
        Self {
            trees: vec![Trie::default()],
            ids: Map::default(),
        }
    }
}

impl Sets {
    /// The root of the trie of a set.
    fn tree(&self, set: SetId) -> Trie {
        self.trees.get(set.0 as usize).copied().unwrap_or_default()
    }

    /// The id of a trie, which is stored if it is new.
    fn intern(&mut self, tree: Trie) -> SetId {
        *self.ids.entry(tree).or_insert_with(|| {
            self.trees.push(tree);
            SetId(self.trees.len() as u32 - 1)
        })
    }

    /// The set of one member.
    pub(crate) fn one(&mut self, member: u32) -> SetId {
        self.intern(Trie {
            member,
            height: 0,
            halves: [EMPTY; 2],
            len: 1,
        })
    }

    /// Joins two sets that differ in bit `height - 1`. This is the reverse of [`Self::halves`].
    fn join_halves(&mut self, height: u32, halves: [SetId; 2]) -> SetId {
        match halves {
            [half, EMPTY] | [EMPTY, half] => half,
            [left, right] => {
                let member = self.tree(left).member;
                // Keep only the prefix, so that equal sets get the same id.
                let member = member
                    .checked_shr(height)
                    .map_or(0, |above| above << height);
                self.intern(Trie {
                    member,
                    height,
                    halves,
                    len: self.len(left) + self.len(right),
                })
            }
        }
    }

    /// Splits a set by bit `height - 1`. The set's own height must not exceed `height`.
    fn halves(&self, set: SetId, height: u32) -> [SetId; 2] {
        let tree = self.tree(set);
        if set == EMPTY || (tree.height == height && height > 0) {
            return tree.halves;
        }
        if tree.member >> (height - 1) & 1 == 0 {
            [set, EMPTY]
        } else {
            [EMPTY, set]
        }
    }

    /// The height of the union of two different, non-empty sets.
    fn union_height(&self, one: SetId, other: SetId) -> u32 {
        let one = self.tree(one);
        let other = self.tree(other);
        (u32::BITS - (one.member ^ other.member).leading_zeros())
            .max(one.height)
            .max(other.height)
    }

    /// The union of two sets.
    pub(crate) fn union(&mut self, one: SetId, other: SetId) -> SetId {
        if one == other || other == EMPTY {
            return one;
        }
        if one == EMPTY {
            return other;
        }

        let height = self.union_height(one, other);
        let [left, right] = self.halves(one, height);
        let [other_left, other_right] = self.halves(other, height);
        let halves = [self.union(left, other_left), self.union(right, other_right)];
        self.join_halves(height, halves)
    }

    pub(crate) fn len(&self, set: SetId) -> u32 {
        self.tree(set).len
    }

    pub(crate) fn is_subset(&self, part: SetId, whole: SetId) -> bool {
        self.difference(part, whole, 0, &mut Vec::new())
    }

    /// Appends the members of `one` that `other` lacks to `found`, in ascending order. Stops and
    /// returns false once `found` has more than `most` entries.
    pub(crate) fn difference(
        &self,
        one: SetId,
        other: SetId,
        most: usize,
        found: &mut Vec<u32>,
    ) -> bool {
        if one == other || one == EMPTY {
            return true;
        }

        let height = if other == EMPTY {
            self.tree(one).height
        } else {
            self.union_height(one, other)
        };
        if height == 0 {
            found.push(self.tree(one).member);
            return found.len() <= most;
        }

        let [left, right] = self.halves(one, height);
        let [other_left, other_right] = self.halves(other, height);
        self.difference(left, other_left, most, found)
            && self.difference(right, other_right, most, found)
    }

    /// The members in which `bit` is set, in ascending order. No member of `set` may have a higher
    /// bit.
    pub(crate) fn members_from_bit(&self, set: SetId, bit: u32) -> Vec<u32> {
        self.members(self.with_bit(set, bit))
    }

    /// The subset of the members in which `bit` is set. No member of `set` may have a higher bit.
    pub(crate) fn with_bit(&self, set: SetId, bit: u32) -> SetId {
        self.halves(set, bit + 1)[1]
    }

    /// The subset of the members in which `bit` is not set. No member of `set` may have a higher
    /// bit.
    pub(crate) fn below_bit(&self, set: SetId, bit: u32) -> SetId {
        self.halves(set, bit + 1)[0]
    }

    /// The members in order.
    pub(crate) fn members(&self, set: SetId) -> Vec<u32> {
        let mut members = Vec::new();
        self.difference(set, EMPTY, usize::MAX, &mut members);
        members
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn set(sets: &mut Sets, members: &[u32]) -> SetId {
        members.iter().fold(EMPTY, |set, member| {
            let one = sets.one(*member);
            sets.union(set, one)
        })
    }

    fn members() -> impl Strategy<Value = Vec<u32>> {
        prop::collection::vec(
            prop_oneof![0u32..40, any::<u32>(), Just(u32::MAX), Just(1 << 31)],
            0..40,
        )
    }

    proptest! {
        #[test]
        fn sets_are_what_sorted_sets_are(one in members(), other in members(), most in 0usize..50) {
            let mut sets = Sets::default();
            let (a, b) = (set(&mut sets, &one), set(&mut sets, &other));
            let (one, other): (BTreeSet<u32>, BTreeSet<u32>) = (one.into_iter().collect(), other.into_iter().collect());
            prop_assert_eq!(sets.members(a), one.iter().copied().collect::<Vec<_>>());
            let union = sets.union(a, b);
            prop_assert_eq!(sets.members(union), one.union(&other).copied().collect::<Vec<_>>());
            prop_assert_eq!(union, sets.union(b, a));
            let mut reversed: Vec<u32> = one.union(&other).copied().collect();
            reversed.reverse();
            prop_assert_eq!(union, set(&mut sets, &reversed), "the same members are the same set");
            let expected: Vec<u32> = one.difference(&other).copied().collect();
            let mut found = Vec::new();
            prop_assert_eq!(sets.difference(a, b, most, &mut found), expected.len() <= most);
            if expected.len() <= most {
                prop_assert_eq!(found, expected);
            }
        }
    }

    #[test]
    fn sets_that_grow_share_what_they_have() {
        let kept = |count: u32| {
            let mut sets = Sets::default();
            set(
                &mut sets,
                &(0..count).map(|index| index * 37).collect::<Vec<_>>(),
            );
            sets.trees.len()
        };
        assert!(
            kept(10_000) < 15 * kept(1_000),
            "{} for 1,000 and {} for 10,000",
            kept(1_000),
            kept(10_000)
        );
    }
}

//! Unites sets of dependencies without repeating the work for each module instance.
//!
//! A union costs as much as its operands differ. Every instance that reads two large blocks needs
//! the same union of those, with a few resources of its own.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};

use pravo_model::dependencies::{Dependencies, JunctionId, Parts};

/// A set that adds more than this to a shared one counts as shared itself.
const MOST_ADDED: usize = 64;

#[derive(Default)]
pub(super) struct Unions {
    /// By their operands.
    shared: RefCell<HashMap<Vec<JunctionId>, Dependencies>>,
    /// For sets that add little to a shared one, these two parts.
    extensions: RefCell<HashMap<JunctionId, (Dependencies, Dependencies)>>,
}

fn junction(set: &Dependencies) -> Option<JunctionId> {
    match set.parts() {
        Parts::Junction(junction) => Some(junction.id()),
        Parts::Addresses(_) => None,
    }
}

impl Unions {
    pub(super) fn of<'a>(&self, sets: impl IntoIterator<Item = &'a Dependencies>) -> Dependencies {
        let mut sets = Vec::from_iter(sets.into_iter().filter(|set| !set.is_empty()).cloned());
        sets.dedup();
        if sets.len() <= 1 {
            return sets.pop().unwrap_or_default();
        }
        let mut extensions = self.extensions.borrow_mut();
        let (mut bases, mut added) = (BTreeMap::new(), Vec::new());
        for mut set in &sets {
            if let Some((base, more)) = junction(set).and_then(|id| extensions.get(&id)) {
                added.push(more.clone());
                set = base;
            }
            match junction(set) {
                Some(id) => _ = bases.insert(id, set.clone()),
                None => added.push(set.clone()),
            }
        }
        let (added, count) = (Dependencies::union_of(added), bases.len());
        if count == 0 {
            return added;
        }
        let mut shared = self.shared.borrow_mut();
        let base = shared
            .entry(bases.keys().copied().collect())
            .or_insert_with(|| Dependencies::union_of(bases.into_values()));
        // Sets with the same base have most of the additions already.
        let union = if count == 1 {
            Dependencies::union_of(sets)
        } else {
            base.union(&added)
        };
        if let Some(id) = junction(&union).filter(|_| added.len() <= MOST_ADDED && union != *base) {
            extensions.entry(id).or_insert((base.clone(), added));
        }
        union
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_is_the_plain_union() {
        let block = |size: usize| {
            (0..size)
                .map(|at| format!("b{size}[{at}]").parse().unwrap())
                .collect()
        };
        let mut sets: Vec<Dependencies> = [0, 1, 2, 16, 17, 40, 70].map(block).into();
        let unions = Unions::default();
        for at in 0..200 {
            let (one, other) = (&sets[at / 3], &sets[at % 7]);
            let union = unions.of([one, other]);
            assert_eq!(union, one.union(other));
            sets.push(union);
        }
    }
}

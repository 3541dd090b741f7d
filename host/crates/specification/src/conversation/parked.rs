//! Work that is set aside until a question is answered, so that a turn costs only what its answers
//! have changed.

use std::hash::Hash;

use pravo_cue::session::Session;
use pravo_cue::{Map, QuestionId, Set};

/// Up to this many questions, it does not matter how often their reader is woken.
const FEW: usize = 8;

/// A rank that is unrelated to the order of the answers. When the first of many questions by this
/// rank is answered, half of the others have been too, on average. So something that needs them all
/// and waits for that one is woken a logarithmic number of times.
pub(super) fn scattered(number: u32) -> u32 {
    number.wrapping_add(1).wrapping_mul(0x9E37_79B9)
}

/// Chooses which of several open questions to wait for, on behalf of something that needs them all.
/// Among a few, that is the last, because it is usually answered last.
pub(super) fn awaited(questions: &[QuestionId]) -> Option<QuestionId> {
    if questions.len() <= FEW {
        questions.last()
    } else {
        questions
            .iter()
            .min_by_key(|question| scattered(question.0))
    }
    .copied()
}

/// Items that wait for the answers to questions.
pub(super) struct ParkedItems<T> {
    items: Set<T>,
    /// May still list an item that another question has woken.
    by_question: Map<QuestionId, Vec<T>>,
    /// Those without a question, which every turn wakes.
    unattached: Vec<T>,
    /// How many answers have been handled.
    seen: usize,
}

impl<T> Default for ParkedItems<T> {
    fn default() -> Self {
        Self {
            items: Set::default(),
            by_question: Map::default(),
            unattached: Vec::new(),
            seen: 0,
        }
    }
}

impl<T: Copy + Eq + Hash> ParkedItems<T> {
    /// Sets an item aside that waits for these open questions.
    ///
    /// With few questions, any answer wakes the item. With many, only the answer that [`awaited`]
    /// chooses does, and with none, every call of [`Self::wake`] does. A woken item may still lack
    /// answers, and must then be parked again.
    pub(super) fn park(&mut self, item: T, questions: &[QuestionId]) {
        self.items.insert(item);
        match awaited(questions) {
            None => self.unattached.push(item),
            Some(question) if questions.len() > FEW => {
                self.by_question.entry(question).or_default().push(item)
            }
            Some(_) => questions
                .iter()
                .for_each(|question| self.by_question.entry(*question).or_default().push(item)),
        }
    }

    /// Takes the items that may be able to go on.
    pub(super) fn wake(&mut self, session: &Session) -> Vec<T> {
        let seen = std::mem::replace(&mut self.seen, session.answered().len());
        let mut woken = std::mem::take(&mut self.unattached);
        if !self.by_question.is_empty() {
            woken.extend(
                session
                    .answered()
                    .iter()
                    .skip(seen)
                    .filter_map(|question| self.by_question.remove(question))
                    .flatten(),
            );
        }
        woken.retain(|item| self.items.remove(item));
        woken
    }

    /// Makes the next call of [`Self::wake`] return all items.
    pub(super) fn wake_all(&mut self) {
        let mut lists: Vec<_> = self.by_question.drain().collect();
        lists.sort_unstable_by_key(|(question, _)| *question);
        self.unattached
            .extend(lists.into_iter().flat_map(|(_, items)| items));
    }

    /// All parked items, in no particular order.
    pub(super) fn items(&self) -> impl Iterator<Item = T> {
        self.items.iter().copied()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }
}

//! Measures how far a search reads beyond its match. The next search reads that part again, so
//! `a*b|a` takes quadratic time in a text without a `b`, whereas most patterns take linear time.

use pravo_cue_library::packages::Pattern;
use regex_automata::Input;
use regex_automata::hybrid::dfa::{Cache, DFA};

pub(super) struct Overshoot {
    automaton: DFA,
    cache: Cache,
}

impl Overshoot {
    pub(super) fn of(pattern: &Pattern) -> Option<Self> {
        let config = DFA::config().skip_cache_capacity_check(true);
        let automaton = DFA::builder()
            .configure(config)
            .build(pattern.regex.as_str())
            .ok()?;
        Some(Self {
            cache: automaton.create_cache(),
            automaton,
        })
    }

    /// The number of bytes after `end` that a search from `start` reads.
    pub(super) fn measure(&mut self, text: &str, start: usize, end: usize) -> Option<usize> {
        let Self { automaton, cache } = self;
        let mut state = automaton
            .start_state_forward(cache, &Input::new(text).range(start..))
            .ok()?;
        for (at, byte) in (start..).zip(text.get(start..)?.bytes()) {
            state = automaton.next_state(cache, state, byte).ok()?;
            if state.is_dead() {
                return Some(at.saturating_sub(end));
            }
        }
        Some(text.len() - end)
    }
}

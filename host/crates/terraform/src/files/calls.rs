//! Which function calls see the files as the plan saw them.
//!
//! A call that the plan has evaluated must give the same result in the apply, because the plan was
//! approved with it. Any other call has waited for a step, which may have written its file.
//!
//! A call is identified by its place in the code, so all instances of a block share it.

use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// Its arguments were always known in the plan.
    Planned,
    /// The plan has left it to the apply, for at least one instance.
    Deferred,
    /// The apply has reached it. Later rounds and outputs must see what the apply wrote, too.
    Live,
}

#[derive(Debug, Default)]
pub(super) struct Calls(BTreeMap<String, Stage>);

impl Calls {
    pub(super) fn note_planned(&mut self, call: &str, is_known: bool) {
        let stage = self.0.entry(call.to_owned()).or_insert(Stage::Planned);
        if !is_known {
            *stage = Stage::Deferred.max(*stage);
        }
    }

    pub(super) fn note_applied(&mut self, call: &str) {
        if self.0.get(call) != Some(&Stage::Planned) {
            self.0.insert(call.to_owned(), Stage::Live);
        }
    }

    pub(super) fn is_live(&self, call: &str) -> bool {
        self.0.get(call) == Some(&Stage::Live)
    }

    pub(super) fn planned(&self) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(|(_, stage)| **stage == Stage::Planned)
            .map(|(call, _)| call.as_str())
    }
}

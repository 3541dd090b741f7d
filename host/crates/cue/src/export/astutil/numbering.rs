//! Appends numbers to `let`s that have the same name in different structs, so that each name stands
//! for one value.

use std::collections::{HashMap, HashSet};

use pravo_diag::Span;

use super::names::{Resolution, ResolvedNames};
use super::unique::SuffixGenerator;
use super::visit::{self, Visitor};
use crate::syntax::ast::{File, Identifier};

/// Gives every `let` of a file a name of its own. The first one with a name keeps it.
pub(crate) fn number_lets(file: &mut File) {
    let names = ResolvedNames::of(std::slice::from_ref(file));
    let mut numbering = Numbering {
        names,
        given: HashMap::new(),
        taken: HashSet::new(),
        suffixes: SuffixGenerator::default(),
    };
    visit::declarations(&mut file.declarations, &mut numbering);
}

struct Numbering {
    names: ResolvedNames,
    /// The new names, by the spans of the lets.
    given: HashMap<Span, String>,
    taken: HashSet<String>,
    suffixes: SuffixGenerator,
}

impl Numbering {
    /// Renames an identifier that declares or refers to the `let` at `place`.
    fn name(&mut self, place: Span, identifier: &mut Identifier) {
        if let Some(name) = self.given.get(&place) {
            identifier.name.clone_from(name);
            return;
        }
        let taken = &self.taken;
        let used = &self.names.used;
        let name = self.suffixes.name(&identifier.name, |name| {
            !taken.contains(name) && !used.contains(name)
        });
        self.taken.insert(name.clone());
        self.given.insert(place, name.clone());
        identifier.name = name;
    }
}

impl Visitor for Numbering {
    fn binding(&mut self, identifier: &mut Identifier) {
        self.name(identifier.span, identifier);
    }

    fn identifier(&mut self, identifier: &mut Identifier) {
        if let Some(Resolution::Let(place)) = self.names.meaning(identifier).cloned() {
            self.name(place, identifier);
        }
    }
}

//! Counts what the histories have covered.

use std::collections::BTreeMap;

use super::project::{Ignored, Module, Project, Providers, Refactoring};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Event {
    History,
    Step,
    RefusedByPeer,
    KnownDifference,
    Agreement,
    BundledProviders,
    OriginalProviders,
    Target,
    ChangedOutput,
    OverrideFile,
    IgnoreChanges,
    Moved,
    Removed,
    OutsideChange,
    Import,
    CatchUp,
    /// The failure of a step would keep an object from being destroyed.
    KeptAfterFailure,
}

#[derive(Debug, Default)]
pub struct Tally(BTreeMap<Event, usize>);

impl Tally {
    pub fn add(&mut self, event: Event) {
        *self.0.entry(event).or_default() += 1;
    }

    pub fn get(&self, event: Event) -> usize {
        self.0.get(&event).copied().unwrap_or_default()
    }

    /// Counts the features of a project. `moved` and `removed` blocks count only when they are new.
    pub fn add_features(&mut self, project: &Project, previous: &Project) {
        match project.providers {
            Providers::Builtin => {}
            Providers::Bundled => self.add(Event::BundledProviders),
            Providers::Original => self.add(Event::OriginalProviders),
        }
        if project
            .modules
            .iter()
            .flat_map(Module::overrides)
            .any(|text| !text.is_empty())
        {
            self.add(Event::OverrideFile);
        }
        if project
            .blocks()
            .any(|block| block.is_resource() && block.ignored != Ignored::Nothing)
        {
            self.add(Event::IgnoreChanges);
        }
        for (new, old) in project.modules.iter().zip(&previous.modules) {
            for refactoring in &new.refactorings[old.refactorings.len()..] {
                self.add(match refactoring {
                    Refactoring::Moved { .. } => Event::Moved,
                    Refactoring::Removed { .. } => Event::Removed,
                });
            }
        }
    }
}

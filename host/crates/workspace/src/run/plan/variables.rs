//! Compares the variables of a plan with those of the last apply.
//!
//! The state keeps only the values that the plan has printed. Of all other variables, which may be
//! secrets, it keeps the name alone, and no change of theirs is reported.

use std::collections::{BTreeMap, BTreeSet};

use pravo_engine::VariableChange;
use pravo_model::state::{Annotation, AnnotationKey, StateView};
use pravo_specification::Root;
use pravo_specification::load::Stages;
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::parameters::workspaces;

/// The variables that were set for a run.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct SetVariables {
    values: BTreeMap<String, String>,
    /// The names of the variables whose values the plan does not print.
    withheld: BTreeSet<String>,
}

impl SetVariables {
    /// The variables of `root`. `printed` has the tags that its plan shows.
    pub(crate) fn of(root: &Root, printed: &[String]) -> Self {
        let mut variables = Self::default();
        let tags = root.tags();
        for ((tag, value), argument) in tags.values.iter().zip(tags.arguments()) {
            let (name, value) = match (value, root.tag_usage().abbreviated_by(tag)) {
                (Some(value), _) => (tag.as_str(), value.as_str()),
                (None, Some(name)) => (name, tag.as_str()),
                (None, None) => (tag.as_str(), "true"),
            };
            if selects_state(root, name) {
                continue;
            }
            if printed.contains(&argument) {
                variables.values.insert(name.to_owned(), value.to_owned());
            } else {
                variables.withheld.insert(name.to_owned());
            }
        }
        variables
    }

    /// The annotation that stores these variables, unless the state has it already. A root without
    /// any variables in its code stores nothing.
    pub(crate) fn annotation(
        &self,
        root: &Root,
        state: &dyn StateView,
    ) -> Result<Option<Annotation>, Error> {
        let bytes = if root.tag_usage().is_empty() {
            None
        } else {
            serde_json::to_vec(self).ok()
        };
        Ok(AnnotationKey::AppliedVariables.update(state, bytes)?)
    }

    /// How these variables differ from those of the last apply. `may_print` says whether a value of
    /// a variable may be shown under today's code.
    ///
    /// The result is empty if no apply has stored its variables. A variable that is not set counts
    /// as having its default, so spelling out the default is no change. A variable that either run
    /// has withheld is never reported, because the report would show a value that may be a secret.
    pub(super) fn changes(
        &self,
        root: &Root,
        state: &dyn StateView,
        may_print: impl Fn(&str, &str) -> bool,
    ) -> Result<Vec<VariableChange>, Error> {
        let Some(applied) = AnnotationKey::AppliedVariables.read_json::<Self>(state)? else {
            return Ok(Vec::new());
        };
        let usage = root.tag_usage();
        let names: BTreeSet<_> = applied.values.keys().chain(self.values.keys()).collect();

        let mut changes = Vec::new();
        for name in names {
            let before = applied.values.get(name).map(String::as_str);
            let after = self.values.get(name).map(String::as_str);
            let default = usage.written_default(name);
            let is_hidden = applied.withheld.contains(name)
                || self.withheld.contains(name)
                || before.is_some_and(|value| !may_print(name, value));
            // The stage may set a field that a shorthand has set before.
            let is_set_by_stage = after.is_none() && usage.has_value(name);
            if is_hidden
                || is_set_by_stage
                || selects_state(root, name)
                || before.or(default) == after.or(default)
            {
                continue;
            }

            let describe = |value: Option<&str>| match (value, default) {
                (Some(""), _) => "\"\"".to_owned(),
                (Some(value), _) => value.to_owned(),
                (None, Some(default)) if !default.is_empty() && may_print(name, default) => {
                    format!("{default} (default)")
                }
                (None, _) => "(not set)".to_owned(),
            };
            changes.push(VariableChange {
                name: name.clone(),
                before: describe(before),
                after: describe(after),
            });
        }
        Ok(changes)
    }
}

/// Whether a tag only names the stage or the workspace, which is the same in every run on a state.
fn selects_state(root: &Root, tag: &str) -> bool {
    root.stage()
        .is_some_and(|stage| tag == Stages::TAG || tag == stage)
        || (root.project().is_some() && tag == workspaces::TAG)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture =
            include_str!("../../../../../../tests/fixtures/applied-variables-1.json").trim_end();
        let stored: SetVariables = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&stored).unwrap(), fixture);

        let fixture =
            include_str!("../../../../../../tests/fixtures/changed-variables-1.json").trim_end();
        let stored: Vec<VariableChange> = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&stored).unwrap(), fixture);
    }
}

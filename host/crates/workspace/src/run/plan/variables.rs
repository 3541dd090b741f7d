//! Compares the variables of a plan with those of the last apply.
//!
//! Only the values that the plan has printed are compared. Of a variable that may be a secret, the
//! state keeps the name alone, and no change of it is reported.

use std::collections::{BTreeMap, BTreeSet};

use pravo_engine::{Plan, VariableChange};
use pravo_model::state::{Annotation, AnnotationKey, StateView};
use pravo_specification::Root;
use pravo_specification::load::Stages;
use serde::{Deserialize, Serialize};

use super::given_variables::{GivenVariable, GivenVariables, VariableKind, name_of_file};
use crate::parameters::workspaces;
use crate::{Error, Workspace};

/// The variables that were set for a run.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct SetVariables {
    values: BTreeMap<String, String>,
    /// The names of the variables whose values the plan does not print.
    withheld: BTreeSet<String>,
    /// `None` if an earlier release has made the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    given: Option<GivenVariables>,
}

impl SetVariables {
    /// The variables of `root`. `printed` has the tags that its plan shows.
    pub(crate) fn of(root: &Root, printed: &[String]) -> Self {
        let mut variables = Self::default();
        let tags = root.tags();
        for (tag, argument) in tags.values.iter().zip(tags.arguments()) {
            let (name, value) = name_and_value(root, tag);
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

    /// The variables that the last apply was given.
    pub(super) fn given_to_last_apply(
        workspace: &Workspace,
        state: &dyn StateView,
    ) -> Result<GivenVariables, Error> {
        let stored: Option<Self> = AnnotationKey::AppliedVariables.read_json(state)?;
        let stored = stored.unwrap_or_default();
        if let Some(given) = stored.given {
            return Ok(given);
        }

        // Earlier releases did not store the source of a tag, so any file may have lost it in an edit.
        let file = workspace.loader.parameters.all_tag_files().next();
        let file = file.map(|file| name_of_file(workspace, file.path()));
        let tag = |name: &String, argument| GivenVariable {
            name: name.clone(),
            kind: VariableKind::Tag,
            value: argument,
            file: file.clone(),
        };

        let mut given = GivenVariables::default();
        for (name, value) in &stored.values {
            let is_bare = value == "true" && !workspace.root().tag_usage().has_field(name);
            let argument = if is_bare {
                name.clone()
            } else {
                format!("{name}={value}")
            };
            given.variables.push(tag(name, Some(argument)));
        }
        let withheld = stored.withheld.iter();
        given.variables.extend(withheld.map(|name| tag(name, None)));
        Ok(given)
    }

    /// The annotation that stores these variables and how `plan` was given them, unless the state has
    /// it already. A root without any tags in its code, and without variables, stores nothing.
    pub(crate) fn annotation(
        mut self,
        root: &Root,
        plan: &Plan,
        state: &dyn StateView,
    ) -> Result<Option<Annotation>, Error> {
        let given = plan.given_variables().map(serde_json::from_str).transpose();
        self.given = given
            .map_err(|_| Error::message("plan.file", "the variables of the plan cannot be read"))?;

        let has_none = self.given.as_ref().is_none_or(GivenVariables::is_empty);
        let bytes = if root.tag_usage().is_empty() && has_none {
            None
        } else {
            serde_json::to_vec(&self).ok()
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

/// The variable that a tag sets, and its value. A tag without a value is a shorthand or a boolean.
pub(super) fn name_and_value<'t>(
    root: &'t Root,
    (tag, value): &'t (String, Option<String>),
) -> (&'t str, &'t str) {
    match (value, root.tag_usage().abbreviated_by(tag)) {
        (Some(value), _) => (tag.as_str(), value.as_str()),
        (None, Some(name)) => (name, tag.as_str()),
        (None, None) => (tag.as_str(), "true"),
    }
}

/// Whether a tag only names the stage or the workspace, which is the same in every run on a state.
pub(super) fn selects_state(root: &Root, tag: &str) -> bool {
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
            include_str!("../../../../../../tests/fixtures/applied-variables-1-given.json")
                .trim_end();
        let stored: SetVariables = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&stored).unwrap(), fixture);

        let fixture =
            include_str!("../../../../../../tests/fixtures/changed-variables-1.json").trim_end();
        let stored: Vec<VariableChange> = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&stored).unwrap(), fixture);
    }
}

//! Finds the control characters that a provider puts into its values.
//!
//! Terraform and OpenTofu print an object's ID and a string of several lines as they are, so a
//! terminal obeys the escape sequences in them. pravo cannot escape a value, because the client
//! stores what it gets. So pravo warns when a provider first returns such a string.

use std::collections::BTreeSet;

use pravo_model::provider::ProviderDiagnostic;
use pravo_model::text::one_line;
use pravo_model::{Path, Value};

/// The most bytes that the warning shows of an attribute's name.
const MAX_NAME: usize = 100;

/// The strings with control characters that need no warning in one call.
#[derive(Default)]
pub(super) struct AcceptedStrings(BTreeSet<String>);

impl AcceptedStrings {
    /// Accepts the strings in a value that the client has sent, or that the client never prints.
    pub(super) fn accept(&mut self, value: &Value) {
        match value {
            Value::String(text) if has_control_characters(text) => {
                self.0.insert(text.clone());
            }
            Value::List(elements) => elements.iter().for_each(|element| self.accept(element)),
            Value::Map(entries) => entries.iter().for_each(|(_, entry)| self.accept(entry)),
            _ => {}
        }
    }

    /// The warning for the first attribute of `object` that has a string with control characters
    /// which has not been accepted.
    pub(super) fn warning(&self, object: &Value) -> Option<ProviderDiagnostic> {
        let mut attributes = object.as_map()?.iter();
        let (name, _) = attributes.find(|(_, value)| self.has_unaccepted_string(value))?;
        Some(ProviderDiagnostic {
            error: false,
            summary: format!(
                "the provider has put control characters into {}",
                one_line(name, MAX_NAME)
            ),
            detail: "A terminal may obey them, and then show something other than the real plan. \
                     To review the plan safely, save it with -out and read it with show -json."
                .to_owned(),
            path: Path::attribute(name.as_str()),
        })
    }

    fn has_unaccepted_string(&self, value: &Value) -> bool {
        match value {
            Value::String(text) => has_control_characters(text) && !self.0.contains(text),
            Value::List(elements) => elements.iter().any(|one| self.has_unaccepted_string(one)),
            Value::Map(entries) => entries
                .iter()
                .any(|(_, one)| self.has_unaccepted_string(one)),
            _ => false,
        }
    }
}

/// Whether a string has a control character other than a tab or the end of a line.
fn has_control_characters(text: &str) -> bool {
    text.lines()
        .any(|line| line.contains(|c: char| c.is_control() && c != '\t'))
}

//! Refuses a field whose name is almost `$settings`. Without its settings, a root would use a local,
//! unencrypted state and no policies.

use pravo_cue::syntax::ast::{Field, File};
use pravo_diag::{Diagnostic, codes, nearest};

use super::ineffective::own_fields;
use super::syntax::{Node, provider, referenced_names};
use crate::literals;
use crate::settings::SETTINGS;

/// The error for the first top-level field such as `$setting`, unless the root uses that field.
pub(crate) fn misspelt_settings(files: &[File]) -> Option<Diagnostic> {
    let suspects: Vec<(String, &Field)> = files
        .iter()
        .flat_map(|file| own_fields(Node::File(file)))
        .filter_map(|field| Some((literals::name(field.label.without_alias())?, field)))
        .filter(|(name, field)| is_almost_settings(name) && provider(field).is_none())
        .collect();
    if suspects.is_empty() {
        return None;
    }

    let referenced = referenced_names(files);
    let (name, field) = suspects
        .into_iter()
        .find(|(name, _)| !referenced.contains(name))?;
    let error = Diagnostic::error(
        codes::SPECIFICATION_SETTINGS,
        format!("{name} is an ordinary field, so its settings would be ignored"),
    );
    Some(error.at(field.label.span(), "").with_help(format!(
        "did you mean \"{SETTINGS}\"? If this field is your own data, rename it"
    )))
}

fn is_almost_settings(name: &str) -> bool {
    name != SETTINGS
        && name
            .strip_prefix('$')
            .is_some_and(|bare| nearest(&bare.to_lowercase(), ["settings"]).is_some())
}

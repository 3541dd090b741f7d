//! Refuses the syntax of OpenTofu and of later versions of Terraform by name, so that it is not
//! taken for a mistake.

use std::fmt::Display;

use pravo_diag::{Diagnostic, Span, codes};
use pravo_hcl::syntax::{Content, Expression, Label};

use super::blocks::Decoded;

pub(crate) const LATER: &str = "a version of Terraform after 1.15";
pub(super) const TERRAFORM_1_17: &str = "Terraform 1.17";
const ACTIONS: &str = "the actions and queries of Terraform 1.14";
const EXPERIMENTS: &str = "Terraform's experimental builds";
pub(super) const OPENTOFU: &str = "OpenTofu";

/// Arguments and blocks that are not mistakes, but that pravo lacks: where they stand, their name,
/// and where they come from.
const UNSUPPORTED: &[(&str, &str, &str)] = &[
    ("a file", "action", ACTIONS),
    ("a file", "list", ACTIONS),
    ("a file", "language", OPENTOFU),
    ("a `lifecycle` block", "action_trigger", ACTIONS),
    ("a `lifecycle` block", "destroy", LATER),
    ("a mock file", "mock_ephemeral", TERRAFORM_1_17),
    ("a mock file", "override_ephemeral", TERRAFORM_1_17),
    ("a `mock_provider` block", "mock_ephemeral", TERRAFORM_1_17),
    (
        "a `mock_provider` block",
        "override_ephemeral",
        TERRAFORM_1_17,
    ),
    ("a `run` block", "override_ephemeral", TERRAFORM_1_17),
    ("a test file", "override_ephemeral", TERRAFORM_1_17),
    ("a `provider` block", "for_each", OPENTOFU),
    ("terraform_data", "store", LATER),
    ("a `terraform` block", "experiments", EXPERIMENTS),
    ("a `terraform` block", "state_store", EXPERIMENTS),
];

pub(crate) fn unsupported(what: impl Display, origin: &str, span: Span) -> Diagnostic {
    Diagnostic::error(
        codes::TERRAFORM_UNSUPPORTED,
        format!("{what} is not supported"),
    )
    .at(span, "")
    .with_help(format!(
        "it comes from {origin}; pravo reads the language of Terraform 1.15, without actions \
             and queries"
    ))
}

/// Returns an error if `name` is newer syntax in the kind of block that `place` describes.
pub(crate) fn refusal(place: &str, name: &Label) -> Option<Diagnostic> {
    let (.., origin) = UNSUPPORTED
        .iter()
        .find(|(known_place, known, _)| *known_place == place && **known == *name.text)?;
    Some(unsupported(
        format_args!("`{}`", name.text),
        origin,
        name.span,
    ))
}

pub(super) fn check_names(place: &str, content: &Content) -> Decoded<()> {
    let attributes = content.attributes.iter().map(|attribute| &attribute.name);
    let blocks = content.blocks.iter().map(|block| &block.kind);
    attributes
        .chain(blocks)
        .find_map(|name| refusal(place, name))
        .map_or(Ok(()), Err)
}

/// Refuses variables and local values in `name`, where only `origin` allows them.
pub(super) fn refuse_variables(name: &str, value: &Expression, origin: &str) -> Decoded<()> {
    match value
        .references()
        .iter()
        .find(|one| matches!(one.root, "var" | "local"))
    {
        Some(reference) => Err(unsupported(
            format_args!("a variable or a local value in `{name}`"),
            origin,
            reference.span,
        )),
        None => Ok(()),
    }
}

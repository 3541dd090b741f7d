//! Code that pravo can run, but that Terraform and OpenTofu refuse.
//!
//! These are warnings here. Whether they matter depends on who else runs the project, which the
//! caller knows.

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::syntax::{Expression, ExpressionKind, Reference};
use pravo_hcl::value::Marks;
use pravo_model::{Address, Segment};

use super::graph::NodeItem;
use super::modules::ModuleId;
use super::{Mount, Trace, label, references};
use crate::config::{Module, Output};
use crate::remote_state;

/// The code of these warnings.
pub const INCOMPATIBLE: &str = "terraform.incompatible";

/// The detail of a warning about code that is valid in a module that others call.
pub const ONLY_IN_A_ROOT: &str =
    "Their plans refuse it in a root module. It is valid in a module that is only called.";

const BACKENDS: [&str; 14] = [
    "azurerm",
    "cloud",
    "consul",
    "cos",
    "gcs",
    "http",
    "inmem",
    "kubernetes",
    "local",
    "oci",
    "oss",
    "pg",
    "remote",
    "s3",
];

/// Builds one of these warnings. `what` completes the sentence "Terraform and OpenTofu refuse …".
pub(super) fn refused(what: &str, span: Span, help: &str) -> Diagnostic {
    Diagnostic::warning(
        INCOMPATIBLE,
        format!("Terraform and OpenTofu refuse {what}"),
    )
    .at(span, "")
    .with_help(help)
}

pub(super) fn unknown_backend(project: &Module) -> Option<Diagnostic> {
    let backend = project.backend.as_ref()?;
    let what = format!("the unknown backend {:?}", backend.kind);
    (!BACKENDS.contains(&&*backend.kind)).then(|| refused(&what, backend.span, "check its name"))
}

/// Warns of the conditions that cannot depend on what they are meant to check.
pub(super) fn constant_conditions(module: &Module) -> Vec<Diagnostic> {
    let lifecycles = module.resources.values().map(|one| &one.lifecycle);
    let conditions = lifecycles
        .flat_map(|one| one.preconditions.iter().chain(&one.postconditions))
        .chain(module.outputs.values().flat_map(|one| &one.preconditions))
        .chain(module.checks.values().flat_map(|one| &one.assertions));
    let help = "refer to the value that it checks, or remove it";
    let mut found: Vec<_> = conditions
        .filter(|one| one.condition.references().is_empty())
        .map(|one| {
            refused(
                "a condition that refers to nothing",
                one.condition.span,
                help,
            )
        })
        .collect();

    for (name, variable) in &module.variables {
        let is_own = |one: &Reference<'_>| {
            one.root == "var" && one.steps.first().and_then(label) == Some(name)
        };
        for validation in &variable.validations {
            if !validation.condition.references().iter().any(is_own) {
                let what = format!("a validation of var.{name} that does not refer to it");
                found.push(refused(&what, validation.condition.span, help));
            }
        }
    }
    found
}

impl Mount {
    /// Warns if an output has a sensitive or ephemeral value that it does not declare, or is
    /// ephemeral in a root module. Terraform refuses both.
    pub(super) fn undeclared_marks(
        &self,
        module: ModuleId,
        output: &Output,
        marks: Marks,
        trace: &Trace,
    ) -> Option<Diagnostic> {
        let is_root = module == ModuleId::TOP;
        // Terraform drops the marks of another state's outputs, which only a plan reads.
        let is_secret = || {
            if self.setup.is_validation {
                return marks.sensitive || self.names_secret(&output.value);
            }
            let other_state =
                ["data", remote_state::TYPE_NAME].map(|name| Segment::Field(name.into()));
            let mut read = trace.resources.iter().map(Address::segments);
            marks.sensitive && !read.any(|path| path.windows(2).any(|part| part == other_state))
        };

        let (problem, help) = if is_root && (output.ephemeral || marks.ephemeral) {
            (
                "is ephemeral in a root module",
                "remove it, or use `ephemeralasnull`",
            )
        } else if marks.ephemeral && !output.ephemeral {
            ("has an ephemeral value", "add `ephemeral = true`")
        } else if is_root && !output.sensitive && is_secret() {
            ("has a sensitive value", "add `sensitive = true`")
        } else {
            return None;
        };

        let what = format!("the output {}, which {problem}", output.name);
        let warning = refused(&what, output.span, help);
        // Terraform's own validation finds only the marks.
        let is_only_named = !marks.any() && !output.ephemeral;
        Some(if is_only_named {
            warning.with_detail(ONLY_IN_A_ROOT)
        } else {
            warning
        })
    }

    /// Whether an expression of the project is a sensitive attribute of a resource, or a template
    /// with such an attribute. Resources have no marks in a validation, but every plan of
    /// Terraform's would find this mark.
    fn names_secret(&self, expression: &Expression) -> bool {
        let module = &self.setup.tree.module;
        let is_secret = |reference: &Reference<'_>| {
            let (NodeItem::Objects(name), taken) =
                references::referenced_item(module, reference).ok()?
            else {
                return None;
            };
            let schema = self.schema_of(module, module.resources.get(&name)?)?;
            let step = reference
                .steps
                .iter()
                .skip(taken)
                .find(|step| step.key().is_none())?;
            Some(schema.block.attributes.get(label(step)?)?.sensitive)
        };
        let is_plain = expression.as_reference().is_some()
            || matches!(expression.kind, ExpressionKind::Template(_))
                && expression.calls().is_empty();
        is_plain
            && expression
                .references()
                .iter()
                .any(|one| is_secret(one) == Some(true))
    }

    /// Whether this evaluation reports incompatible code, which a validation or a plan of a project
    /// does.
    pub(super) fn checks_compatibility(&self) -> bool {
        let is_plan = self.provisions() && !self.setup.purpose.is_apply;
        self.setup.address.is_none()
            && self.test().is_none()
            && (self.setup.is_validation || is_plan)
    }
}

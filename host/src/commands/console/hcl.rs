//! The console's entries in HCL.

use pravo_diag::FileId;
use pravo_terraform::hcl::syntax::parse_expression;
use pravo_terraform::mount::console::Evaluated;
use pravo_workspace::{Error, Workspace};

use crate::render::hcl::{expression, type_text};

/// A longer entry is not parsed again after each of its lines.
const MAXIMUM_BYTES: usize = 64 << 10;

pub(super) const HELP: &str = "\
Type an expression in HCL. It can use the root's variables, local values, modules and resources:
  aws_vpc.main.id
  cidrsubnet(var.range, 8, 1)
  type(local.names)
Resources have the values in the state. An open bracket continues the expression on the next line.
Tab completes names, Up and Ctrl-R find earlier lines, Ctrl-C discards the line, and exit or Ctrl-D quits.";

/// Whether a text is a whole expression.
pub(super) fn is_complete(text: &str) -> bool {
    text.len() <= MAXIMUM_BYTES && parse_expression(FileId(0), text).is_ok()
}

/// Evaluates an entry as HCL, and formats the resulting value or type. Ephemeral values stay hidden
/// even with `shows_sensitive`.
pub(super) async fn result(
    workspace: &Workspace,
    entry: &str,
    shows_sensitive: bool,
) -> Result<String, Error> {
    Ok(match workspace.evaluate_hcl(entry).await? {
        Evaluated::Type(ty) => type_text(&ty),
        Evaluated::Value(value) if shows_sensitive && !value.all_marks().ephemeral => {
            expression(&value.wholly_unmarked())
        }
        Evaluated::Value(value) => expression(&value),
    })
}

/// The names that can follow `operand` and a dot, or that can start a reference.
pub(super) fn names(workspace: &Workspace, operand: Option<&str>) -> Vec<String> {
    let Some(module) = workspace.root().project().map(|tree| &tree.module) else {
        return Vec::new();
    };
    let variables = module.variables.keys().map(|name| format!("var.{name}"));
    let declared = variables
        .chain(module.locals.keys().map(|name| format!("local.{name}")))
        .chain(module.calls.keys().map(|name| format!("module.{name}")))
        .chain(module.resources.keys().map(ToString::to_string));
    let start = operand
        .map(|operand| format!("{operand}."))
        .unwrap_or_default();
    let next = |name: String| Some(name.strip_prefix(&start)?.split('.').next()?.to_owned());
    let names: Vec<_> = declared.filter_map(next).collect();
    if !names.is_empty() {
        return names;
    }

    // Nothing is declared below the operand, so complete the attributes of its value.
    let Some(operand) = operand else {
        return names;
    };
    match tokio::runtime::Handle::current().block_on(workspace.evaluate_hcl(operand)) {
        // The names of a marked value's attributes are part of the secret.
        Ok(Evaluated::Value(value)) if !value.marks().any() => {
            let entries = value.as_mapping().into_iter().flatten();
            entries.map(|(name, _)| name.to_string()).collect()
        }
        _ => Vec::new(),
    }
}

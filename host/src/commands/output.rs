//! `pravo output`

use clap::Args;
use pravo_diag::{Diagnostic, codes};
use pravo_engine::PUBLISH;
use pravo_model::Value;
use pravo_model::specification::Output as Field;
use pravo_workspace::values::require_known;
use pravo_workspace::{Error, Loader, addresses};

use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};
use crate::render::json::redacted;
use crate::render::plan::View;
use crate::render::value::{members_text, value_text};

/// `pravo output`
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Examples:\n  pravo output\n  pravo output --raw pet.id\n  pravo output --json \
                  pages\n  pravo output --all"
)]
pub struct Output {
    /// The name of an output, or the CUE path of any field; defaults to all outputs
    #[arg(value_name = "PATH")]
    pub path: Option<String>,
    /// Options of the evaluation.
    #[command(flatten)]
    pub evaluation: Evaluation,
    /// Print a string, number or boolean without quotes, even if it is sensitive
    #[arg(long, conflicts_with = "json", requires = "path")]
    pub raw: bool,
    /// Print all fields, and not only the outputs
    #[arg(long, conflicts_with = "path")]
    pub all: bool,
    /// Print JSON; without a path, that includes all fields
    #[arg(long)]
    pub json: bool,
    /// Show sensitive values
    #[arg(long)]
    pub show_sensitive: bool,
}

/// Prints a field or an output. A stored output of a Terraform project is used if there is one.
/// Otherwise the specification is evaluated, and if that fails, a published value may stand in.
pub(super) async fn run(context: &CommandContext, arguments: &Output) -> Outcome {
    let loader = context.loader(&arguments.evaluation);
    let path = arguments.path.as_deref().map(with_quotes);
    let path = path.as_deref();
    if let Some(path) = path
        && let Some(advice) = addresses::advice_for_lost_start(path)
    {
        let summary = format!("{path:?} is not an address");
        let error = Diagnostic::error(codes::SPECIFICATION_OUTPUT, summary);
        return Err(Failure::of(error.with_help(advice)));
    }
    let lists_fields = path.is_none() && (arguments.all || arguments.json);

    let (field, is_project) = match loader.stored_output(path)? {
        Some(stored) => (stored, true),
        None => match evaluate(&loader, path, lists_fields).await {
            Ok(evaluated) => evaluated,
            Err(error) if lists_fields => return Err(error.into()),
            Err(error) => {
                let published = loader.published_output(path.unwrap_or(PUBLISH), &error);
                (published.ok_or(error)?, false)
            }
        },
    };

    let terminal = &context.terminal;
    if arguments.raw {
        terminal.print_exact(&raw(&field.value, path.unwrap_or_default())?);
        return Ok(Done::Success);
    }

    let hidden = View {
        paint: terminal.out,
        show_sensitive: arguments.show_sensitive,
    }
    .hidden(&field.sensitive);
    if arguments.json {
        require_known(&field.value, path.unwrap_or_default())?;
        terminal.json(&redacted(&field.value, &hidden));
        // Terraform reveals them, so a script that was written for it would go on with the
        // placeholder.
        if is_project && !field.sensitive.is_empty() && !arguments.show_sensitive {
            terminal.note("Note: sensitive values are hidden; --show-sensitive shows them.");
        }
    } else if path.is_none() && field.value.as_map().is_some() {
        terminal.print(&members_text(&field.value, &hidden, terminal.out));
    } else {
        terminal.print(&value_text(&field.value, &hidden, terminal.out));
    }
    Ok(Done::Success)
}

/// Restores the quotes that a shell has removed from a path. Any other text is returned as it is.
fn with_quotes(path: &str) -> String {
    addresses::parse_path(path).map_or_else(|_| path.to_owned(), |address| address.to_string())
}

/// The value, and whether the root is a Terraform project.
async fn evaluate(
    loader: &Loader,
    path: Option<&str>,
    lists_fields: bool,
) -> Result<(Field, bool), Error> {
    let workspace = loader.open()?;
    let value = match path {
        Some(path) => match workspace.output(Some(path)).await {
            Ok(value) => value,
            Err(error) => return Err(workspace.suggest_output(path, error).await),
        },
        None if lists_fields => workspace.fields_and_outputs().await?,
        None => workspace.outputs().await?,
    };
    Ok((value, workspace.root().project().is_some()))
}

/// Formats a scalar without quotes. Sensitive values are shown, because the user has asked for
/// exactly this path.
pub(crate) fn raw(value: &Value, path: &str) -> Result<String, Failure> {
    match value {
        Value::String(text) => Ok(text.clone()),
        Value::Number(number) => Ok(number.to_string()),
        Value::Bool(truth) => Ok(truth.to_string()),
        Value::Unknown => Ok(require_known(value, path).map(|()| String::new())?),
        Value::Null => Err(Failure::message(
            "output.raw",
            format!("{path} is null: --raw can only print a string, number or boolean"),
        )),
        Value::List(_) | Value::Map(_) => Err(Failure::message(
            "output.raw",
            format!(
                "{path} is a list or a struct: --raw can only print a string, number or boolean; \
                 use --json"
            ),
        )),
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::Path;

    use super::*;
    use crate::render::json::SENSITIVE;
    use crate::render::marks::Marks;

    #[test]
    fn raw_prints_scalars_only() {
        assert_eq!(raw(&Value::from("a\n"), "x").unwrap(), "a\n");
        assert_eq!(raw(&Value::integer(3), "x").unwrap(), "3");
        for value in [Value::Null, Value::Unknown, Value::List(vec![])] {
            assert!(
                raw(&value, "x").unwrap_err().diagnostics[0]
                    .summary
                    .starts_with('x')
            );
        }
    }

    #[test]
    fn what_is_sensitive_is_hidden() {
        let hidden = Marks::new([&Path::root()]);
        assert_eq!(
            value_text(
                &Value::from("x"),
                &hidden,
                crate::render::paint::Paint::plain()
            ),
            format!("{SENSITIVE}\n")
        );
    }
}

//! `pravo output`

use clap::Args;
use pravo_diag::{Diagnostic, codes};
use pravo_model::Value;
use pravo_workspace::values::{require_known, some_of};
use pravo_workspace::{FoundOutput, OutputRequest, addresses, requested_output};

use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};
use crate::render::json::{value_to_json, without_hidden};
use crate::render::marks::Marks;
use crate::render::plan::View;
use crate::render::value::{members_text, value_text};
use crate::terminal::Terminal;

/// How many of the values that a listing leaves out are named.
const MOST_NAMED: usize = 10;

/// `pravo output`
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Examples:\n  pravo output\n  pravo output --raw pet.id\n  pravo output --json \
                  pages\n  pravo output --all"
)]
pub(crate) struct Output {
    /// The name of an output, or the CUE path of any field; defaults to all outputs
    #[arg(value_name = "PATH")]
    pub(crate) path: Option<String>,
    /// Options of the evaluation.
    #[command(flatten)]
    pub(crate) evaluation: Evaluation,
    /// Print a string, number or boolean without quotes, even if it is sensitive
    #[arg(long, conflicts_with = "json", requires = "path")]
    pub(crate) raw: bool,
    /// Print all fields, and not only the outputs
    #[arg(long, conflicts_with = "path")]
    pub(crate) all: bool,
    /// Print JSON; without a path, that includes all fields
    #[arg(long)]
    pub(crate) json: bool,
    /// Show sensitive values
    #[arg(long)]
    pub(crate) show_sensitive: bool,
}

/// Prints a stored output, a field, or a listing of them.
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

    let request = match path {
        Some(path) => OutputRequest::Path(path),
        None if arguments.all => OutputRequest::All,
        None if arguments.json => OutputRequest::OutputsWithFields,
        None => OutputRequest::Outputs,
    };
    let found = requested_output(&loader, request).await?;
    let value = &found.output.value;

    let terminal = &context.terminal;
    if arguments.raw {
        terminal.print_exact(&raw(value, path.unwrap_or_default())?);
        return Ok(Done::Success);
    }

    let hidden = View {
        paint: terminal.out,
        show_sensitive: arguments.show_sensitive,
    }
    .hidden(&found.output.sensitive);
    if arguments.json {
        print_json(terminal, found, &hidden, path)?;
    } else if path.is_none() && value.as_map().is_some() {
        terminal.print(&members_text(value, &hidden, terminal.out));
    } else {
        terminal.print(&value_text(value, &hidden, terminal.out));
    }
    Ok(Done::Success)
}

/// Prints JSON for a script, which would take any placeholder for the real value. So a single value
/// is printed whole or not at all, and a listing leaves out the members that it cannot show.
fn print_json(
    terminal: &Terminal,
    found: FoundOutput,
    hidden: &Marks,
    path: Option<&str>,
) -> Result<(), Failure> {
    let mut value = found.output.value;
    if let (None, Value::Map(members)) = (path, &mut value) {
        let mut unknown = Vec::new();
        members.retain(|name, member| {
            if !member.is_wholly_known() {
                unknown.push(name.clone());
            }
            member.is_wholly_known()
        });
        if !unknown.is_empty() {
            terminal.note(format!(
                "Note: these fields are not listed, because they are not known: {}.",
                some_of(unknown, MOST_NAMED)
            ));
        }
    }
    let path = path.unwrap_or_default();
    require_known(&value, path)?;

    let secrets = leave_out_secrets(&mut value, hidden);
    if secrets.is_empty() {
        terminal.json(&value_to_json(&value));
        return Ok(());
    }
    if !found.is_listing || hidden.here() {
        return Err(Failure::of(sensitive_error(path, hidden)));
    }
    terminal.json(&value_to_json(&value));
    terminal.note(format!(
        "Note: these values are not listed, because they are sensitive: {}. Add --show-sensitive \
         to include them.",
        some_of(secrets, MOST_NAMED)
    ));
    Ok(())
}

/// Removes the members of structs that are hidden, and returns their paths. A list with a secret is
/// removed whole, because its other elements would move or have a gap between them. If that applies
/// to `value` itself, the result is one empty path.
fn leave_out_secrets(value: &mut Value, hidden: &Marks) -> Vec<String> {
    if hidden.is_empty() || value.is_null() {
        return Vec::new();
    }
    let members = match value {
        Value::Map(members) if !hidden.here() => members,
        _ if without_hidden(value, hidden) == value_to_json(value) => return Vec::new(),
        _ => return vec![String::new()],
    };

    let mut paths = Vec::new();
    for (name, mut member) in std::mem::take(members) {
        let secrets = leave_out_secrets(&mut member, hidden.member(&name));
        if secrets.iter().any(String::is_empty) {
            paths.push(name.to_string());
        } else {
            paths.extend(secrets.iter().map(|below| format!("{name}.{below}")));
            members.insert(name, member);
        }
    }
    paths
}

fn sensitive_error(path: &str, hidden: &Marks) -> Diagnostic {
    let summary = if hidden.here() && path.is_empty() {
        "the root is sensitive as a whole".to_owned()
    } else if hidden.here() {
        format!("{path} is sensitive")
    } else {
        format!("a part of {path} is sensitive")
    };
    Diagnostic::error("output.sensitive", summary).with_help("add --show-sensitive to print it")
}

/// Restores the quotes that a shell has removed from a path. Any other text is returned as it is.
fn with_quotes(path: &str) -> String {
    addresses::parse_path(path).map_or_else(|_| path.to_owned(), |address| address.to_string())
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

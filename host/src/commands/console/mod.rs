//! `pravo console` reads expressions one at a time, and evaluates them in the scope of the
//! specification against the state.

mod editor;
mod input;

use std::io::IsTerminal as _;

use clap::Args;
use pravo_workspace::Workspace;

use crate::context::CommandContext;
use crate::cue::told;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Outcome};
use crate::render::plan::View;
use crate::render::value::value_text;
use editor::LineEditor;

const HELP: &str = "\
Type a CUE expression. Its names are the fields of the specification, and the standard packages:
  pet.id
  strings.ToUpper(pet.id)
  [for name, server in servers {name}]
An open bracket or a trailing operator continues the expression on the next line.
Tab completes names, Up and Ctrl-R find earlier lines, Ctrl-C discards the line, and exit or Ctrl-D quits.";

/// `pravo console`
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Examples:\n  pravo console\n  echo 'strings.ToUpper(pet.id)' | pravo console"
)]
pub struct Console {
    /// Options of the evaluation.
    #[command(flatten)]
    pub evaluation: Evaluation,
    /// Show sensitive values
    #[arg(long)]
    pub show_sensitive: bool,
}

pub(super) async fn run(context: &CommandContext, arguments: &Console) -> Outcome {
    let workspace = context.open(&arguments.evaluation)?;
    let view = View {
        paint: context.terminal.out,
        show_sensitive: arguments.show_sensitive,
    };
    let is_typed = std::io::stdin().is_terminal();
    let mut editor = is_typed
        .then(|| LineEditor::new(&workspace, context.directory()))
        .flatten();
    if is_typed {
        context.terminal.note("Type an expression, help, or exit.");
    }
    let mut failed = false;
    loop {
        let entry = match &mut editor {
            Some(editor) => tokio::task::block_in_place(|| editor.read()),
            None => input::read_piped(context).await,
        };
        match entry.as_deref().map(str::trim) {
            None | Some("exit" | "quit") => break,
            Some("help") if !workspace.root().field_names().contains("help") => {
                context.terminal.line(HELP)
            }
            Some(blank) if blank.lines().all(|line| line.starts_with("//")) => {}
            Some(expression) => failed |= !show(context, &workspace, view, expression).await,
        }
    }
    // An interactive user has seen the errors, but a script needs the exit code.
    Ok(if failed && !is_typed {
        Done::Failed
    } else {
        Done::Success
    })
}

/// Prints the value of an expression, or the errors from evaluating it. Returns whether the
/// evaluation succeeded.
async fn show(
    context: &CommandContext,
    workspace: &Workspace,
    view: View,
    expression: &str,
) -> bool {
    let found = workspace.evaluate(expression).await;
    match &found {
        Ok(found) => context.terminal.print(&value_text(
            &found.value,
            &view.hidden(&found.sensitive),
            view.paint,
        )),
        Err(failure) => context.terminal.report(
            &failure
                .diagnostics
                .iter()
                .cloned()
                .map(told)
                .collect::<Vec<_>>(),
            &failure.sources,
        ),
    }
    if found.is_err() && workspace.root().project().is_some() {
        context.terminal.note(
            "\nNote: the console evaluates CUE, not HCL. Of the .tf files it sees only the \
             outputs, as $terraform.NAME.",
        );
    }
    found.is_ok()
}

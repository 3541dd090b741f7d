//! `pravo validate`

mod several;
mod targets;

use std::path::PathBuf;

use clap::{Args, ValueHint};
use pravo_diag::{Diagnostic, SourceMap};
use pravo_workspace::preview::is_initialised;
use pravo_workspace::{Loader, validate_terraform_tests};

use self::targets::Targets;
use crate::context::CommandContext;
use crate::cue::Placing;
use crate::cue::{Data, Loaded};
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};
use crate::render::document::{Phase, head, write_diagnostics};

/// `pravo validate`
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Examples:\n  pravo validate\n  pravo validate ./...\n  pravo validate \
                  --concrete config.cue\n  pravo validate -d '#Config' schema.cue data.yaml"
)]
pub(crate) struct Validate {
    /// What to check instead of this root: other roots, packages, a pattern such as ./..., files of
    /// one package, data files, or - for stdin
    #[arg(value_name = "FILE", value_hint = ValueHint::AnyPath)]
    pub(crate) files: Vec<PathBuf>,
    /// Check every root below a directory, as in `./...`, or one root; repeatable
    #[arg(long = "roots", value_name = "PATTERN", value_hint = ValueHint::DirPath)]
    pub(crate) roots: Vec<PathBuf>,
    /// Options of the evaluation.
    #[command(flatten)]
    pub(crate) evaluation: Evaluation,
    /// Require every value to be concrete; =false allows incomplete values
    #[arg(short = 'c', long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) concrete: Option<bool>,
    /// Where to place data files.
    #[command(flatten)]
    pub(crate) placing: Placing,
    /// Accepted for compatibility with `cue`; pravo always continues after an error and reports
    /// them all
    #[arg(short = 'E', short_alias = 'i', long, alias = "ignore", hide = true)]
    pub(crate) all_errors: bool,
    /// Print the result as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Validates one root, several roots with their packages, or plain CUE, as the arguments say.
pub(super) async fn run(context: &CommandContext, arguments: &Validate) -> Outcome {
    let arguments = &Validate {
        files: [arguments.roots.as_slice(), &arguments.files].concat(),
        ..arguments.clone()
    };
    let loader = context.loader_for_roots(&arguments.evaluation);
    let checked = match only_root(context, arguments) {
        Some(directory) => {
            let loader = loader.for_directory(&directory).with_variables_for_root();
            root(context, &loader, arguments).await
        }
        None => match Targets::find(&loader, &arguments.files) {
            Ok(targets) if !targets.roots.is_empty() => match arguments.placing.check(0) {
                Ok(()) => return several::run(context, arguments, &targets).await,
                Err(failure) => Err(failure),
            },
            found => found
                .and_then(|_| {
                    Loaded::from_arguments(
                        &loader.clone().with_variables_for_root(),
                        &arguments.files,
                        Data::Apart,
                        &arguments.placing,
                    )
                })
                .and_then(|loaded| plain(context, arguments, loaded)),
        },
    };

    if arguments.json {
        let diagnostics = match &checked {
            Err(Failure {
                diagnostics,
                sources,
            })
            | Ok(ValidationResult::Specification(diagnostics, sources)) => {
                write_diagnostics(diagnostics, sources, Phase::Plan)
            }
            Ok(_) => Vec::new(),
        };
        print_json(context, &checked, diagnostics);
    }

    let what = checked?;
    if !arguments.json
        && let ValidationResult::Specification(warnings, sources) = &what
    {
        context.terminal.report(warnings, sources);
        context.terminal.line("The specification is valid.");
    }
    Ok(if matches!(what, ValidationResult::Open) {
        Done::Failed
    } else {
        Done::Success
    })
}

/// What was checked.
enum ValidationResult {
    /// A specification, with the warnings of its providers.
    Specification(Vec<Diagnostic>, SourceMap),
    /// Plain CUE.
    Plain,
    /// Plain CUE that is incomplete, which has already been reported.
    Open,
}

fn print_json<T>(
    context: &CommandContext,
    result: &Result<T, Failure>,
    diagnostics: Vec<serde_json::Value>,
) {
    let mut document = head("validate");
    document.insert("valid".into(), result.is_ok().into());
    document.insert("diagnostics".into(), diagnostics.into());
    context.terminal.json(&serde_json::Value::Object(document));
}

/// The directory of the root, if the command line names one root and nothing else.
fn only_root(context: &CommandContext, arguments: &Validate) -> Option<PathBuf> {
    match arguments.files.as_slice() {
        [] => Some(context.directory().to_owned()),
        [only] => only
            .canonicalize()
            .ok()
            .filter(|path| path == context.directory() || is_initialised(path)),
        _ => None,
    }
}

/// Validates the directory of a loader, which has a specification or plain CUE.
async fn root(
    context: &CommandContext,
    loader: &Loader,
    arguments: &Validate,
) -> Result<ValidationResult, Failure> {
    // If the files cannot be read as plain CUE, `pravo init` may be needed, and opening them as a
    // root gives the better message.
    match Loaded::from_arguments(loader, &[], Data::Apart, &arguments.placing) {
        Ok(loaded) if loaded.iter().all(|loaded| !loaded.is_specification) => {
            plain(context, arguments, loaded)
        }
        _ => specification(loader, arguments).await,
    }
}

/// Validates a root with its providers.
async fn specification(loader: &Loader, arguments: &Validate) -> Result<ValidationResult, Failure> {
    let (warnings, sources) =
        pravo_workspace::validate(loader, arguments.concrete == Some(true)).await?;
    validate_terraform_tests(
        loader,
        pravo_terraform::test_run::DEFAULT_DIRECTORY.as_ref(),
    )?;
    Ok(ValidationResult::Specification(warnings, sources))
}

/// Validates packages and files as plain CUE. Without `--concrete`, incomplete values fail the
/// command with a one-line note.
fn plain(
    context: &CommandContext,
    arguments: &Validate,
    loaded: Vec<Loaded>,
) -> Result<ValidationResult, Failure> {
    let mut open = false;
    for package in loaded {
        let has_data = package.has_data();
        let concrete = arguments
            .concrete
            .or(package.awaits_plan().then_some(false));
        let mut evaluated = package.evaluate(&[])?;
        let mut wrong = evaluated.wrong();
        let unfinished = if concrete == Some(false) {
            Vec::new()
        } else {
            evaluated.unfinished()?
        };
        // Without data or an explicit `--concrete`, incomplete values get only the note below.
        // JSON has no place for that note, so it lists them.
        if wrong.is_empty() && concrete.is_none() && !has_data && !arguments.json {
            open |= !unfinished.is_empty();
        } else {
            wrong.extend(unfinished);
        }
        if !wrong.is_empty() {
            return Err(Failure::new(wrong, evaluated.sources().clone()));
        }
    }

    if open {
        context.terminal.note(
            "Some values are not concrete: --concrete lists them, and --concrete=false accepts \
             them.",
        );
    }
    Ok(if open {
        ValidationResult::Open
    } else {
        ValidationResult::Plain
    })
}

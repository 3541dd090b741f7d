//! Gives the scenarios of `pravo provider test` what they need from the command line, and renders
//! their errors. `pravo_testing::scenario` runs them.

use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use pravo_diag::{Diagnostic, SourceMap};
use pravo_registry::Package;
use pravo_testing::scenario::{Release, ScenarioError, ScenarioHost, ScenarioMode, ScenarioSuite};
use pravo_wasm::SharedComponents;
use pravo_workspace::activity::Refusals;
use pravo_workspace::providers::{RECORD, REPLAY};
use pravo_workspace::{Error, Loader, Trust};

use super::{inspect, needs_advice};
use crate::commands::init::{self, Init};
use crate::context::CommandContext;
use crate::exit::Failure;
use crate::render::paint::Paint;
use crate::render::test::failure_text;
use crate::terminal::Redirection;

/// Loads a component from a file, or from an address in a registry.
pub(super) async fn load_release(context: &CommandContext, name: &str) -> Result<Release, Failure> {
    let bytes = inspect::component(context, name)?;
    let (manifest, schema) = inspect::read_manifest_and_schema(context, name, &bytes).await?;
    Ok(Release {
        bytes,
        package: manifest.package.to_string(),
        version: manifest.version.to_string(),
        needs: manifest.needs,
        schema,
    })
}

/// Runs all scenarios of a `project` with the `current` release. With an `earlier` release, the
/// upgrade from that is tested first.
pub(super) async fn run(
    context: &CommandContext,
    project: &Path,
    current: &Release,
    earlier: Option<&Release>,
    mode: ScenarioMode,
) -> Result<(), Failure> {
    if let Some(other) = earlier.filter(|earlier| earlier.package != current.package) {
        let summary = format!(
            "--from names a release of {}, but this project is {}",
            short_name(other),
            short_name(current)
        );
        return Err(Failure::message("provider.upgrade", summary));
    }

    let host = CommandLineHost {
        context,
        components: SharedComponents::default(),
        refusals: Arc::default(),
    };
    let suite = ScenarioSuite {
        host: &host,
        project,
        current,
        earlier,
        mode,
        interrupt: context.interrupt.clone(),
    };
    Box::pin(suite.run()).await.map_err(|errors| {
        let diagnostics = errors.into_iter().map(|error| host.render(error));
        Failure::new(diagnostics.collect(), SourceMap::new())
    })
}

fn short_name(release: &Release) -> String {
    let package = release.package.parse::<Package>();
    package.map_or_else(|_| release.package.clone(), |package| package.short())
}

struct CommandLineHost<'a> {
    context: &'a CommandContext,
    /// Shared by all steps, so that a component is loaded only once.
    components: SharedComponents,
    /// What the sandbox has refused. It is shown only to explain a failure.
    refusals: Arc<Refusals>,
}

impl CommandLineHost<'_> {
    /// Turns the cause of an error into its detail, with advice for the provider's author.
    fn render(&self, error: ScenarioError) -> Diagnostic {
        let Some(mut cause) = error.cause else {
            return error.diagnostic;
        };
        for shown in &cause.errors {
            self.refusals.note_shown(&shown.diagnostics);
        }
        let refusals = Error::new(self.refusals.take(), SourceMap::new());
        cause.errors.push(refusals);

        let text = failure_text(&cause, Paint { color: false });
        match needs_advice::for_author(text.trim()) {
            Some(advice) => error
                .diagnostic
                .with_detail(advice.output)
                .with_help(advice.help),
            None => error.diagnostic.with_detail(text.trim()),
        }
    }
}

#[async_trait(?Send)]
impl ScenarioHost for CommandLineHost<'_> {
    fn loader(&self, directory: &Path) -> Result<Loader, Error> {
        let environment = self.context.base.environment().clone();
        let environment = environment
            .with_working_directory(directory)
            // The component under test is a file, which cannot be signed.
            .with_variable("PRAVO_REQUIRE_SIGNATURES", "false")
            .with_variable(RECORD, "")
            .with_variable(REPLAY, "");
        Ok(Loader::new(directory, Trust::Reviewed, environment)?
            .with_components(self.components.clone())
            .with_refusals(Arc::clone(&self.refusals))
            .with_interrupt(self.context.interrupt.clone()))
    }

    async fn init(&self, loader: Loader, upgrade: bool) -> Result<(), Error> {
        let silent = self.context.terminal.redirected(Arc::new(DiscardedOutput));
        let context = self.context.for_root(loader, Arc::new(silent));
        let arguments = Init {
            approve: true,
            upgrade,
            test_directory: pravo_terraform::test_run::DEFAULT_DIRECTORY.into(),
            ..Init::default()
        };
        match Box::pin(init::run(&context, &arguments)).await {
            Ok(_) => Ok(()),
            Err(failure) => Err(Error::new(failure.diagnostics, failure.sources)),
        }
    }

    fn line(&self, text: &str) {
        self.context.terminal.line(text.to_owned());
    }

    fn note(&self, text: &str) {
        self.context.terminal.note(text.to_owned());
    }
}

#[derive(Debug)]
struct DiscardedOutput;

impl Redirection for DiscardedOutput {
    fn write(&self, _to_stdout: bool, _text: &str) {}

    fn json(&self, _document: &serde_json::Value) {}
}

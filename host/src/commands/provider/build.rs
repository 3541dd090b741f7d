//! `pravo provider build` and `test`: the language's tools build the component, and pravo inspects
//! it like any other.

use std::path::{Path, PathBuf};

use pravo_authoring::Project;
use pravo_diag::{Diagnostic, SourceMap};
use pravo_testing::scenario::ScenarioMode;

use super::{inspect, scenarios};
use crate::context::CommandContext;
use crate::exit::{Failure, Outcome};

pub(super) async fn run(context: &CommandContext, directory: &Path) -> Outcome {
    let component = build(context, directory)?;
    warn_about_sockets(context, &component);
    describe_component(context, &component).await
}

/// Runs a project's own tests, builds its component, and runs its scenarios. `from` names an
/// earlier release whose upgrade is tested too.
pub(super) async fn test(
    context: &CommandContext,
    directory: &Path,
    from: Option<&str>,
    mode: ScenarioMode,
) -> Outcome {
    let project = open_to_build(context, directory)?;
    // The earlier release is loaded first, because the build may overwrite its file.
    let earlier = match from {
        Some(name) => Some(scenarios::load_release(context, name).await?),
        None => None,
    };
    let component = project.test_and_build().map_err(Failure::of)?;
    warn_about_sockets(context, &component);
    scenarios::run(
        context,
        &context.directory().join(directory),
        &scenarios::load_release(context, &component.to_string_lossy()).await?,
        earlier.as_ref(),
        mode,
    )
    .await?;
    describe_component(context, &component).await
}

/// Builds the component and returns its path.
fn build(context: &CommandContext, directory: &Path) -> Result<PathBuf, Failure> {
    open_to_build(context, directory)?
        .build()
        .map_err(Failure::of)
}

/// Warns if a component has code that opens sockets, which the sandbox always denies. The native
/// tests of a provider would not show that.
fn warn_about_sockets(context: &CommandContext, component: &Path) {
    // If the component cannot be read or used, the next step says why.
    let Ok(bytes) = std::fs::read(component) else {
        return;
    };
    let Ok(inspection) = pravo_wasm::inspect(&bytes, &pravo_wasm::Limits::default()) else {
        return;
    };
    if !pravo_wasm::opens_sockets(&inspection) {
        return;
    }

    let warning = Diagnostic::warning("provider.sockets", "the component opens sockets of its own")
        .with_detail(
            "The sandbox denies every socket with \"Permission denied\", whatever the provider's \
             permissions are. They come from std::net, or from a crate such as ureq.",
        )
        .with_help(pravo_wasm::SOCKET_ADVICE);
    context.terminal.report(&[warning], &SourceMap::default());
}

/// Opens a project, and warns if the build will not use this pravo's SDK.
pub(super) fn open_to_build(
    context: &CommandContext,
    directory: &Path,
) -> Result<Project, Failure> {
    let project = open(context, directory)?;
    if let Some(warning) = project.sdk_warning() {
        context.terminal.report(&[warning], &SourceMap::default());
    }
    Ok(project)
}

pub(super) fn open(context: &CommandContext, directory: &Path) -> Result<Project, Failure> {
    Project::open(
        &context.directory().join(directory),
        context.base.environment(),
    )
    .map_err(Failure::of)
}

async fn describe_component(context: &CommandContext, component: &Path) -> Outcome {
    let shown = component
        .strip_prefix(context.directory())
        .unwrap_or(component);
    let outcome = inspect::run(context, &component.to_string_lossy(), false, false).await?;
    context
        .terminal
        .line(format!("\ncomponent {}", shown.display()));
    Ok(outcome)
}

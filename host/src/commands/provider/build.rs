//! `pravo provider build` and `test`: cargo builds the component, and pravo inspects it like any other.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use pravo_diag::Diagnostic;
use serde::Deserialize;

use super::{inspect, scenarios};
use crate::context::CommandContext;
use crate::exit::{Failure, Outcome};

/// The compilation target of components.
const TARGET: &str = "wasm32-wasip2";

pub(super) async fn run(context: &CommandContext, directory: &Path) -> Outcome {
    show(context, &build(&context.directory().join(directory))?).await
}

pub(super) async fn test(context: &CommandContext, directory: &Path, record: bool) -> Outcome {
    let directory = context.directory().join(directory);
    cargo(Command::new("cargo").arg("test").current_dir(&directory))?;
    let component = build(&directory)?;
    scenarios::run(context, &directory, &component, record)?;
    show(context, &component).await
}

async fn show(context: &CommandContext, component: &Path) -> Outcome {
    let shown = component.strip_prefix(context.directory()).unwrap_or(component);
    let outcome = inspect::run(context, &component.to_string_lossy(), false, false).await?;
    context.terminal.line(&format!("\ncomponent {}", shown.display()));
    Ok(outcome)
}

/// Builds the component and returns its path.
pub(super) fn build(directory: &Path) -> Result<PathBuf, Failure> {
    // The variable selects a different cargo, for systems on which rustup cannot install the target.
    let program = std::env::var_os("PRAVO_WASM_CARGO").unwrap_or_else(|| OsString::from("cargo"));
    let mut command = Command::new(program);
    command.args(["build", "--release", "--target", TARGET, "--message-format", "json-render-diagnostics"]).current_dir(directory);
    let messages = cargo(command.stdout(Stdio::piped()))?;
    artifact(&messages).ok_or_else(|| {
        let help = "Cargo.toml needs a [lib] with crate-type = [\"cdylib\"]";
        Failure::of(Diagnostic::error("provider.build", "the crate does not produce a component").with_help(help))
    })
}

/// Runs cargo, and returns its stdout if that is piped.
fn cargo(command: &mut Command) -> Result<Vec<u8>, Failure> {
    let run = command.stdin(Stdio::null()).stderr(Stdio::inherit()).spawn().and_then(std::process::Child::wait_with_output);
    let output = run.map_err(|error| {
        let help = "providers are built with Rust: https://rustup.rs";
        Failure::of(Diagnostic::error("provider.cargo", format!("cannot run cargo: {}", pravo_diag::reason(&error))).with_help(help))
    })?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let help = format!("see cargo's output above; `rustup target add {TARGET}` installs the target for components");
    Err(Failure::of(Diagnostic::error("provider.cargo", "cargo failed").with_help(help)))
}

/// The relevant part of a JSON message from cargo.
#[derive(Deserialize)]
struct Message {
    #[serde(default)]
    filenames: Vec<PathBuf>,
}

/// Returns the last component that cargo built, because dependencies come first.
fn artifact(messages: &[u8]) -> Option<PathBuf> {
    let messages = serde_json::Deserializer::from_slice(messages).into_iter::<Message>().map_while(Result::ok);
    messages.flat_map(|message| message.filenames).filter(|path| path.extension().is_some_and(|extension| extension == "wasm")).last()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_component_is_found_among_the_messages() {
        let messages = br#"{"reason":"compiler-artifact","filenames":["/t/libserde.rlib"]}
{"reason":"compiler-artifact","filenames":["/t/greeting.wasm","/t/libgreeting.rlib"]}
{"reason":"build-finished","success":true}
"#;
        assert_eq!(artifact(messages), Some("/t/greeting.wasm".into()));
        assert_eq!(artifact(b"{\"reason\":\"build-finished\"}"), None);
    }
}

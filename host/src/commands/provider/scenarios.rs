//! The scenarios of `pravo provider test`: specifications that run the built component against
//! recorded HTTP.
//!
//! A scenario is a directory below `scenarios`. A copy of it is applied and planned again. Each
//! directory below its `updates` is then copied over it, applied and planned again, and finally
//! everything is destroyed. Each of these commands has its own recording.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, io};

use pravo_diag::Diagnostic;
use pravo_net::egress::Cassette;
use pravo_workspace::Interrupt;
use pravo_workspace::providers::{RECORD, REPLAY};
use tempfile::TempDir;

use crate::context::CommandContext;
use crate::exit::Failure;

const INIT: &[&str] = &["init", "--approve"];
const VALIDATE: &[&str] = &["validate"];
const APPLY: &[&str] = &["apply", "--auto-approve"];
const PLAN: &[&str] = &["plan", "--refresh=all", "--detailed-exitcode"];
const DESTROY: &[&str] = &["destroy", "--auto-approve"];

/// The directory of a scenario that holds its updates.
const UPDATES: &str = "updates";

pub(super) fn run(
    context: &CommandContext,
    source: &Path,
    component: &Path,
    record: bool,
) -> Result<(), Failure> {
    let scenarios = subdirectories(&source.join("scenarios"))?;
    if record && scenarios.is_empty() {
        let diagnostic = Diagnostic::error(
            "provider.scenario",
            format!(
                "there is nothing to record in {}",
                source.join("scenarios").display()
            ),
        );
        return Err(Failure::of(diagnostic.with_help(
            "a scenario is a specification in a directory such as scenarios/basic",
        )));
    }
    for original in &scenarios {
        let updates = subdirectories(&original.join(UPDATES))?;
        Scenario::prepare(context, original, component, record)
            .map_err(|error| Failure::file("copy", original, &error))?
            .run(&updates)?;
        let name = original.file_name().unwrap_or_default().display();
        context.terminal.line(&format!(
            "scenario {name}: {}",
            if record { "recorded" } else { "ok" }
        ));
    }
    Ok(())
}

struct Scenario<'a> {
    interrupt: &'a Interrupt,
    original: &'a Path,
    copy: TempDir,
    record: bool,
    /// The requests of this run.
    sent: TempDir,
    /// Each file in `sent` with the recording that it corresponds to.
    recordings: Vec<(PathBuf, PathBuf)>,
}

impl<'a> Scenario<'a> {
    fn prepare(
        context: &'a CommandContext,
        original: &'a Path,
        component: &Path,
        record: bool,
    ) -> io::Result<Self> {
        let (copy, sent) = (tempfile::tempdir()?, tempfile::tempdir()?);
        copy_tree(original, copy.path())?;
        fs::copy(component, copy.path().join("provider.wasm"))?;
        Ok(Self {
            interrupt: &context.interrupt,
            original,
            copy,
            record,
            sent,
            recordings: Vec::new(),
        })
    }

    fn run(mut self, updates: &[PathBuf]) -> Result<(), Failure> {
        let original = self.original;
        self.init(original)?;
        let converged = self
            .converge(original)
            .and_then(|()| updates.iter().try_for_each(|update| self.update(update)));
        if !self.record {
            return converged.and_then(|()| self.step(original, DESTROY));
        }
        // Destroy even after a failure, because recording creates real objects.
        if let Err(mut failure) = self.step(original, DESTROY) {
            self.copy.disable_cleanup(true);
            let left = Diagnostic::error(
                "provider.scenario",
                format!(
                    "objects may be left; their state is in {}",
                    self.copy.path().display()
                ),
            );
            let left = left.with_help("run pravo destroy in that directory");
            failure.diagnostics = converged
                .err()
                .into_iter()
                .flat_map(|first| first.diagnostics)
                .chain(failure.diagnostics)
                .chain([left])
                .collect();
            return Err(failure);
        }
        converged?;
        // The old recordings are replaced only by complete ones.
        for (sent, recorded) in &self.recordings {
            let written = fs::read(sent).and_then(|bytes| pravo_files::replace(recorded, &bytes));
            written.map_err(|error| Failure::file("write", recorded, &error))?;
        }
        Ok(())
    }

    fn update(&mut self, update: &Path) -> Result<(), Failure> {
        // The update is checked in another directory first, because a broken specification could
        // not be destroyed.
        let overlay = |to: &Path| {
            copy_tree(update, to).map_err(|error| Failure::file("copy", update, &error))
        };
        let draft = tempfile::tempdir()
            .and_then(|draft| copy_tree(self.copy.path(), draft.path()).map(|()| draft));
        let draft = draft.map_err(|error| Failure::file("copy", self.original, &error))?;
        overlay(draft.path())?;
        [INIT, VALIDATE]
            .iter()
            .try_for_each(|arguments| self.pravo_in(draft.path(), update, arguments, &[]))?;
        overlay(self.copy.path())?;
        self.init(update)?;
        self.converge(update)
    }

    fn init(&self, stage: &Path) -> Result<(), Failure> {
        self.pravo(stage, INIT, &[])
    }

    fn converge(&mut self, stage: &Path) -> Result<(), Failure> {
        self.step(stage, APPLY)
            .and_then(|()| self.step(stage, PLAN))
    }

    /// Runs a command whose recording is in the directory `stage`. During playback, it also fails
    /// if the provider omits a recorded write.
    fn step(&mut self, stage: &Path, arguments: &[&str]) -> Result<(), Failure> {
        let recorded = stage.join(format!("{}.jsonl", arguments.first().unwrap_or(&"pravo")));
        let sent = self
            .sent
            .path()
            .join(format!("{}.jsonl", self.recordings.len()));
        self.recordings.push((sent.clone(), recorded.clone()));
        if self.record {
            return self.pravo(stage, arguments, &[(RECORD, &sent)]);
        }
        self.pravo(stage, arguments, &[(REPLAY, &recorded), (RECORD, &sent)])?;
        let missing = Cassette::missing_writes(&recorded, &sent)
            .map_err(|error| Failure::file("read the recording", &recorded, &error))?;
        if missing.is_empty() {
            Ok(())
        } else {
            Err(self.failure(
                stage,
                arguments,
                &format!(
                    "These requests were recorded, but not sent:\n{}",
                    missing.join("\n")
                ),
            ))
        }
    }

    fn pravo(
        &self,
        stage: &Path,
        arguments: &[&str],
        cassettes: &[(&str, &Path)],
    ) -> Result<(), Failure> {
        self.pravo_in(self.copy.path(), stage, arguments, cassettes)
    }

    fn pravo_in(
        &self,
        directory: &Path,
        stage: &Path,
        arguments: &[&str],
        cassettes: &[(&str, &Path)],
    ) -> Result<(), Failure> {
        // After an interrupt, only the destroy still runs.
        if self.interrupt.level() > 0 && arguments != DESTROY {
            return Err(Failure::message(
                "provider.scenario",
                format!("the scenario {} was interrupted", stage.display()),
            ));
        }
        let run = |program| {
            let mut command = Command::new(program);
            command
                .env_remove(RECORD)
                .env_remove(REPLAY)
                .envs(cassettes.iter().copied());
            // The component under test is a file, which cannot be signed.
            command.env("PRAVO_REQUIRE_SIGNATURES", "false");
            command
                .args(arguments)
                .current_dir(directory)
                .stdin(Stdio::null())
                .output()
        };
        let output = std::env::current_exe()
            .and_then(run)
            .map_err(|error| Failure::file("run", stage, &error))?;
        if output.status.success() {
            Ok(())
        } else {
            Err(self.failure(
                stage,
                arguments,
                &String::from_utf8_lossy(&[output.stdout, output.stderr].concat()),
            ))
        }
    }

    fn failure(&self, stage: &Path, arguments: &[&str], detail: &str) -> Failure {
        let summary = format!(
            "the scenario {} fails at pravo {}",
            stage.display(),
            arguments.join(" ")
        );
        let diagnostic = Diagnostic::error("provider.scenario", summary).with_detail(detail.trim());
        let help =
            "if the requests are new or have changed on purpose, run pravo provider test --record";
        Failure::of(if self.record {
            diagnostic
        } else {
            diagnostic.with_help(help)
        })
    }
}

/// The directories in a directory that may not exist, sorted by the number that their names start
/// with, and then by name.
fn subdirectories(directory: &Path) -> Result<Vec<PathBuf>, Failure> {
    let entries = fs::read_dir(directory).and_then(|entries| {
        entries
            .map(|entry| Ok(entry?.path()))
            .collect::<io::Result<Vec<_>>>()
    });
    let mut paths = match entries {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        entries => entries.map_err(|error| Failure::file("read", directory, &error))?,
    };
    paths.retain(|path| path.is_dir());
    let number = |path: &Path| {
        path.file_name()?
            .to_str()?
            .split(|c: char| !c.is_ascii_digit())
            .next()?
            .parse::<u64>()
            .ok()
    };
    paths.sort_by_cached_key(|path| (number(path), path.clone()));
    Ok(paths)
}

/// Copies a directory without pravo's own files, so that a scenario starts from scratch.
fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        match entry.file_name() {
            name if [".pravo", "pravo.lock", "pravo.state"]
                .iter()
                .any(|own| name.to_string_lossy().starts_with(own)) => {}
            name if entry.file_type()?.is_dir() => copy_tree(&entry.path(), &to.join(name))?,
            name => drop(fs::copy(entry.path(), to.join(name))?),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn updates_run_in_numerical_order() {
        let directory = tempfile::tempdir().unwrap();
        let expected = ["2-rename", "9", "10-remove"].map(|name| directory.path().join(name));
        expected
            .iter()
            .rev()
            .for_each(|path| fs::create_dir(path).unwrap());
        assert_eq!(subdirectories(directory.path()).unwrap(), expected);
    }
}

//! The scenarios of `pravo provider test`: specifications that run the built component against recorded HTTP.
//!
//! A scenario is a directory below `scenarios`. A copy of it is applied, planned again and destroyed, each step with its own recording.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, io};

use pravo_diag::Diagnostic;
use pravo_net::egress::Cassette;
use pravo_workspace::providers::{RECORD, REPLAY};

use crate::context::CommandContext;
use crate::exit::Failure;

const APPLY: &[&str] = &["apply", "--auto-approve"];
const PLAN: &[&str] = &["plan", "--refresh=all", "--detailed-exitcode"];
const DESTROY: &[&str] = &["destroy", "--auto-approve"];

pub(super) fn run(context: &CommandContext, source: &Path, component: &Path, record: bool) -> Result<(), Failure> {
    let directory = source.join("scenarios");
    let entries = match fs::read_dir(&directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound && !record => return Ok(()),
        entries => entries.map_err(|error| Failure::file("read", &directory, &error))?,
    };
    let mut scenarios: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    scenarios.sort();
    for original in &scenarios {
        Scenario::prepare(original, component, record).map_err(|error| Failure::file("copy", original, &error))?.run()?;
        context.terminal.line(&format!(
            "scenario {}: {}",
            original.file_name().unwrap_or_default().display(),
            if record { "recorded" } else { "ok" }
        ));
    }
    Ok(())
}

struct Scenario<'a> {
    original: &'a Path,
    copy: tempfile::TempDir,
    record: bool,
}

impl<'a> Scenario<'a> {
    fn prepare(original: &'a Path, component: &Path, record: bool) -> io::Result<Self> {
        let copy = tempfile::tempdir()?;
        copy_tree(original, copy.path())?;
        fs::copy(component, copy.path().join("provider.wasm"))?;
        Ok(Self { original, copy, record })
    }

    fn run(mut self) -> Result<(), Failure> {
        self.pravo(&["init", "--approve"], &[])?;
        let converged = self.step(APPLY).and_then(|()| self.step(PLAN));
        if !self.record {
            return converged.and_then(|()| self.step(DESTROY));
        }
        // Destroy even after a failure, because recording creates real objects.
        if let Err(mut failure) = self.step(DESTROY) {
            self.copy.disable_cleanup(true);
            let left = Diagnostic::error("provider.scenario", format!("objects may be left; their state is in {}", self.copy.path().display()));
            failure.diagnostics = converged.err().into_iter().flat_map(|first| first.diagnostics).chain(failure.diagnostics).chain([left]).collect();
            return Err(failure);
        }
        converged?;
        // The old recordings are replaced only by complete ones.
        for name in [APPLY, PLAN, DESTROY].map(recording) {
            let path = self.original.join(&name);
            let written = fs::read(self.copy.path().join(name)).and_then(|bytes| pravo_files::replace(&path, &bytes));
            written.map_err(|error| Failure::file("write", &path, &error))?;
        }
        Ok(())
    }

    /// Runs one step and records its requests in the copy. During playback, the step also fails if the provider omits a recorded write.
    fn step(&self, arguments: &[&str]) -> Result<(), Failure> {
        let [recorded, sent] = [self.original, self.copy.path()].map(|directory| directory.join(recording(arguments)));
        if self.record {
            return self.pravo(arguments, &[(RECORD, &sent)]);
        }
        self.pravo(arguments, &[(REPLAY, &recorded), (RECORD, &sent)])?;
        let missing = Cassette::missing_writes(&recorded, &sent).map_err(|error| Failure::file("read the recording", &recorded, &error))?;
        if missing.is_empty() {
            Ok(())
        } else {
            Err(self.failure(arguments, &format!("These requests were recorded, but not sent:\n{}", missing.join("\n"))))
        }
    }

    fn pravo(&self, arguments: &[&str], cassettes: &[(&str, &Path)]) -> Result<(), Failure> {
        let run = |program| {
            let mut command = Command::new(program);
            command.env_remove(RECORD).env_remove(REPLAY).envs(cassettes.iter().copied());
            command.args(arguments).current_dir(&self.copy).stdin(Stdio::null()).output()
        };
        let output = std::env::current_exe().and_then(run).map_err(|error| Failure::file("run", self.original, &error))?;
        if output.status.success() {
            Ok(())
        } else {
            Err(self.failure(arguments, &String::from_utf8_lossy(&[output.stdout, output.stderr].concat())))
        }
    }

    fn failure(&self, arguments: &[&str], detail: &str) -> Failure {
        let summary = format!("the scenario {} fails at pravo {}", self.original.display(), arguments.join(" "));
        let diagnostic = Diagnostic::error("provider.scenario", summary).with_detail(detail.trim());
        let help = "if the requests are new or have changed on purpose, run pravo provider test --record";
        Failure::of(if self.record { diagnostic } else { diagnostic.with_help(help) })
    }
}

fn recording(arguments: &[&str]) -> String {
    format!("{}.jsonl", arguments.first().unwrap_or(&"pravo"))
}

/// Copies a directory without pravo's own files, so that a scenario starts from scratch.
fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        match entry.file_name() {
            name if [".pravo", "pravo.lock", "pravo.state"].iter().any(|own| name.to_string_lossy().starts_with(own)) => {}
            name if entry.file_type()?.is_dir() => copy_tree(&entry.path(), &to.join(name))?,
            name => drop(fs::copy(entry.path(), to.join(name))?),
        }
    }
    Ok(())
}

//! Reading the operator's secrets. Errors name the source and never quote it.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::OnceLock;

use pravo_diag::reason;
use pravo_model::capability::SecretSource;
use tokio::io::AsyncReadExt;
use tokio::process::Command;

use super::error::{Error, ErrorCode};
use crate::limits::{Limit, Limits};

/// Enough for a bundle of all public authorities.
pub(super) const MAX_SECRET: u64 = 4 << 20;

/// Where files are read and commands run.
pub(crate) struct Sources {
    pub(super) root: PathBuf,
    /// The root, unless this is set.
    pub(crate) command_directory: OnceLock<PathBuf>,
}

impl Sources {
    /// The text of a source, without the line end that editors and programs add.
    pub(super) async fn read(&self, what: &str, source: &SecretSource, limits: &Limits) -> Result<String, Error> {
        let text = match source {
            SecretSource::Env(name) => std::env::var(name.as_str()).map_err(|_| "it is not set".to_owned()),
            SecretSource::File(path) => pravo_files::read_text(&locate(path, &self.root), MAX_SECRET).map_err(|error| reason(&error)),
            SecretSource::Command(words) => match words.split_first() {
                Some((program, arguments)) => output(self.command(program, &self.root).args(arguments), limits).await,
                None => Err("it names no program".to_owned()),
            },
        };
        let text = text.and_then(|text| if text.trim().is_empty() { Err("it is empty".to_owned()) } else { Ok(text) });
        let text = text.map_err(|reason| ErrorCode::Credential.because(format!("cannot get the {what} from {source}: {reason}")))?;
        Ok(text.trim_end_matches(['\r', '\n']).to_owned())
    }

    /// A program on the `PATH` or, if its name has a slash, relative to a directory.
    pub(super) fn command(&self, program: &str, directory: &Path) -> Command {
        let mut command = Command::new(if program.contains('/') { locate(program, directory) } else { program.into() });
        command.current_dir(self.command_directory.get().unwrap_or(&self.root)).stdin(Stdio::null());
        command
    }
}

/// A path as people write it: absolute, below `~/`, or relative to a directory.
pub(super) fn locate(path: &str, directory: &Path) -> PathBuf {
    let path = path.strip_prefix("~/").and_then(|rest| Some(std::env::home_dir()?.join(rest))).unwrap_or_else(|| directory.join(path));
    std::path::absolute(&path).unwrap_or(path)
}

/// What a command prints. Its standard error stays the operator's: login helpers give their instructions there.
pub(super) async fn output(command: &mut Command, limits: &Limits) -> Result<String, String> {
    let run = async {
        let mut child = command.stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        let mut printed = Vec::new();
        if let Some(stdout) = child.stdout.take() {
            stdout.take(MAX_SECRET + 1).read_to_end(&mut printed).await?;
        }
        if printed.len() as u64 > MAX_SECRET {
            return Err(std::io::Error::other(format!("it printed more than {MAX_SECRET} bytes")));
        }
        match child.wait().await? {
            status if status.success() => pravo_files::decode_text(printed),
            status => Err(std::io::Error::other(format!("it ended with {status}"))),
        }
    };
    let outcome = tokio::time::timeout(limits.time(Limit::RequestTime), run).await;
    outcome.map_err(|_| limits.exceeded(Limit::RequestTime).to_string())?.map_err(|error| reason(&error))
}

//! `pravo state backup` and `restore`.

use std::path::Path;

use pravo_state::State;

use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};

/// The largest backup that is written or read.
const MAX_BYTES: u64 = 4 << 30;

pub(super) fn backup(context: &CommandContext, state: &State, file: &Path) -> Outcome {
    let (bytes, last) = state.backup()?;
    let written = match u64::try_from(bytes.len()) {
        Ok(..=MAX_BYTES) => pravo_files::create_new_private(file, &bytes),
        _ => Err(std::io::ErrorKind::FileTooLarge.into()),
    };
    written.map_err(|error| Failure::file("write the backup", file, &error))?;
    context.base.keep_out_of_git(file);
    let protection = if state.keys().is_empty() {
        "It is not encrypted, and holds the state's secrets."
    } else {
        "It is encrypted."
    };
    context.terminal.line(&format!(
        "The state {state} is backed up to {}, up to transaction {last}.\n{protection}",
        file.display()
    ));
    Ok(Done::Success)
}

pub(super) fn restore(context: &CommandContext, state: &State, file: &Path) -> Outcome {
    let bytes = pravo_files::read_bytes(file, MAX_BYTES)
        .map_err(|error| Failure::file("read the backup", file, &error))?;
    let last = state.restore(&bytes, &file.to_string_lossy(), pravo_engine::restored_head)?;
    context.terminal.line(&format!(
        "The state {state} is restored, up to transaction {last}."
    ));
    context.terminal.line(
        "It does not include changes that were applied after the backup: the next plan \
         refreshes every record.",
    );
    Ok(Done::Success)
}

//! Records or replays the requests of a whole command, as the environment asks.

use std::fs::File;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use pravo_net::egress::{Cassette, Recording, RecordingSession};

use crate::{Error, Loader};

/// The environment variable that names the file in which all HTTP requests are recorded.
pub const RECORD: &str = "PRAVO_HTTP_RECORD";
/// The environment variable that names a recording from which all HTTP requests are answered.
pub const REPLAY: &str = "PRAVO_HTTP_REPLAY";

/// A command may load its providers several times, and in several roots. All share one recording.
static OPEN_RECORDING: Mutex<Option<OpenRecording>> = Mutex::new(None);

struct OpenRecording {
    session: RecordingSession,
    cassette: Cassette,
}

fn open_recording() -> MutexGuard<'static, Option<OpenRecording>> {
    OPEN_RECORDING
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
}

/// The cassette for the file that [`REPLAY`] or [`RECORD`] names. A replay is not recorded.
pub(super) fn cassette_from_environment(loader: &Loader) -> Result<Option<Cassette>, Error> {
    let environment = loader.environment();
    match (environment.path(REPLAY), environment.path(RECORD)) {
        (Some(path), _) => replay(loader, path).map(Some),
        (None, Some(path)) => record(loader, path).map(Some),
        (None, None) => Ok(None),
    }
}

fn replay(loader: &Loader, path: &Path) -> Result<Cassette, Error> {
    let recording = Recording::read(&loader.resolve(path))
        .map_err(|error| Error::file("read the recording", path, &error))?;
    loader.services.reporter.note(&format!(
        "Warning: {REPLAY} is set, so WebAssembly providers and providers behind the gateway send \
         no HTTP requests. Applying their changes alters the state, but no real object."
    ));
    Ok(RecordingSession::of_command().play(recording))
}

fn record(loader: &Loader, path: &Path) -> Result<Cassette, Error> {
    let mut open = open_recording();
    if let Some(open) = &*open {
        return Ok(open.cassette.clone());
    }

    // A file that cannot be written has to stop the command before any object is changed.
    let file = loader.resolve(path);
    let writable = File::options()
        .append(true)
        .create(true)
        .mode(0o600)
        .open(&file);
    writable.map_err(|error| Error::file("record to", path, &error))?;

    let session = RecordingSession::of_command();
    let cassette = session.record(&file);
    Ok(open
        .insert(OpenRecording { session, cassette })
        .cassette
        .clone())
}

/// Masks and writes the recording that [`RECORD`] has asked for, if there is one. Call this when the
/// command has ended, because only then are all its secrets known.
pub fn save_recording(has_failed: bool) -> Result<(), Error> {
    let Some(OpenRecording { session, .. }) = open_recording().take() else {
        return Ok(());
    };
    if has_failed {
        session.note_failure();
    }
    Ok(session.save()?)
}

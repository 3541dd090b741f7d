//! Recognises a state file that is left in a directory whose code has been deleted.

use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_model::settings::Location;
use pravo_model::specification::Kind;
use pravo_model::state::StateStore as _;

use crate::{DEFAULT_STATE, Error, Loader};

/// The advice for a root that was deleted although it has objects.
pub(crate) const HOW_TO_REMOVE: &str = "restore the directory, and set $settings.removed to \
    \"destroy\" or \"forget\"; delete it once that has been applied in every stage";

/// Whether a file has the default name of a state, in any stage. The name of a stage has its dots
/// escaped there, which tells a state from its lock and its backups.
pub(crate) fn is_state_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.strip_prefix(DEFAULT_STATE)
        .is_some_and(|suffix| suffix.is_empty() || suffix.starts_with('@') && !suffix.contains('.'))
}

/// Fails if the directory of `loader`, which has no code, has a state with resources that none of
/// the `roots` may own.
pub(crate) fn check_state_without_code(loader: &Loader, roots: &[Loader]) -> Result<(), Error> {
    let directory = loader.directory();
    if roots.iter().any(|root| may_keep_state_in(root, directory)) {
        return Ok(());
    }

    let entries = directory.read_dir();
    let entries = entries.map_err(|error| Error::file("read", directory, &error))?;
    for entry in entries
        .flatten()
        .filter(|entry| is_state_file(&entry.path()))
    {
        let name = entry.file_name().to_string_lossy().into_owned();
        let state = loader.store(&Location::File(name.clone()).into())?;
        let state = state.without_warnings();
        if state.has_moved() {
            continue;
        }

        let heads = state.view()?.heads()?;
        if heads.iter().any(|(_, head)| head.kind == Kind::Resource) {
            let summary = format!("this directory has no code, but its state {name} has resources");
            let error = Diagnostic::error("roots.no_code", summary)
                .with_detail("Their objects may still exist. pravo leaves them alone.")
                .with_help(format!(
                    "{HOW_TO_REMOVE}\nif the code has moved, move the state too"
                ));
            return Err(Error::of(error));
        }
    }
    Ok(())
}

/// Whether the settings of a root put its state into `directory`, or may do so with other variables.
fn may_keep_state_in(root: &Loader, directory: &Path) -> bool {
    let Ok(parsed) = root
        .without_selection()
        .and_then(|root| root.without_stage_variable()?.parse_sharing_tags())
    else {
        return false;
    };
    let has_variables = !parsed.state_tags().is_empty();

    match root.written_settings(&parsed).map(|all| all.state.location) {
        Ok(Location::File(path)) => {
            let file = root.directory().join(&path);
            let parent = file.parent().and_then(|parent| parent.canonicalize().ok());
            parent.as_deref() == Some(directory) || has_variables && path.contains('/')
        }
        Ok(_) => false,
        Err(_) => has_variables,
    }
}

//! Records which state and which stage a plan is for.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_engine::{Place, Plan, Provenance};
use pravo_model::settings::{KeySource, Location, StateSettings};
use pravo_model::state::StateView;
use pravo_secrets::classifier::may_be_secret;
use pravo_secrets::masker::replace_text;
use pravo_secrets::{SENSITIVE, spellings};
use pravo_specification::load::Stages;
use pravo_state::State;

use super::variables::SetVariables;
use crate::loader::context::RootContext;
use crate::run::saved::codec;
use crate::{Error, Workspace};

/// Longer tags are left out, because they are data rather than the name of a stage.
const LONGEST_TAG: usize = 100;

/// Shorter secrets are not masked in the name of a state, because they cannot be distinguished from
/// an ordinary part of it.
const SHORTEST_SECRET: usize = 8;

/// Where the state of a workspace is.
pub(crate) fn place(workspace: &Workspace) -> Place {
    place_of(
        &workspace.loader.context,
        &workspace.settings().state,
        &workspace.store,
    )
}

/// Where a state of the root of `loader` is.
pub(crate) fn place_of(context: &RootContext, settings: &StateSettings, state: &State) -> Place {
    let full = state.place();
    let is_file = matches!(settings.location, Location::File(_));
    let relative = is_file.then(|| {
        relative_to(context.directory(), Path::new(&full))
            .display()
            .to_string()
    });
    Place::new(full, relative)
}

/// The provenance of a plan that was just computed from `state`.
///
/// The provenance tells a reviewer and a later apply which state, stage and variables the plan is
/// for. It is printed, so it lists only the tags that cannot be secrets, and sensitive values are
/// masked in the name of the state.
pub(crate) fn of(
    workspace: &Workspace,
    state: &dyn StateView,
    plan: &Plan,
) -> Result<Provenance, Error> {
    let mut id = [0; 16];
    getrandom::fill(&mut id).map_err(|error| {
        Error::message(
            "plan.id",
            format!("cannot get random numbers from the system: {error}"),
        )
    })?;
    let mut provenance = Provenance::new(u128::from_le_bytes(id), state, place(workspace))?;
    if crate::sync::has_local_history(&workspace.store) {
        provenance.pin_tfstate(state)?;
    }
    let (tags, _) = codec::decode(plan.tags())?;
    let root = workspace.root();
    let usage = root.tag_usage();
    let sensitive = workspace.loaded.sensitive_tags();
    let is_marked = |name: &str| usage.may_be_sensitive(name) || sensitive.contains(name);
    let may_print = |name: &str, value: &str| {
        // Only a policy knows whether a tag of its own is sensitive.
        let is_secret = is_marked(name)
            || !usage.is_known(name)
            || may_be_secret(name, value)
            || is_state_credential(workspace, value);
        !is_secret
            && name.len() + value.len() < LONGEST_TAG
            && !name.contains(char::is_control)
            && !value.contains(char::is_control)
    };

    for tag in &tags {
        let (name, value) = tag.split_once('=').unwrap_or((tag, ""));
        if is_marked(name) && value.len() >= SHORTEST_SECRET {
            provenance.state = replace_text(&provenance.state, spellings(value), |_| SENSITIVE);
        }
        let is_stage = name == Stages::TAG && workspace.loader.stage_of(root) == Some(value);
        if !is_stage && may_print(name, value) && !plan.secret_tags().contains(tag) {
            provenance.tags.push(tag.clone());
        }
    }

    provenance.stage = workspace.loader.stage_of(root).map(str::to_owned);
    let stage_file = workspace.loader.parameters.added_stage_file.iter();
    provenance.stage_files = stage_file.map(|file| file.display().to_string()).collect();
    if !plan.is_destroy() {
        provenance.changed_variables =
            SetVariables::of(root, &provenance.tags).changes(root, state, may_print)?;
    }
    Ok(provenance)
}

/// The names of the inputs for the tags and variables whose values are credentials.
pub(crate) fn login_inputs(workspace: &Workspace, plan: &Plan) -> BTreeSet<String> {
    let tags = workspace.root().tags().values.iter();
    let tags = tags.filter_map(|(name, value)| Some((format!("tag:{name}"), value.as_deref()?)));
    let variables = workspace.loaded.variables.values.iter();
    let variables =
        variables.filter_map(|(name, value)| Some((format!("var.{name}"), value.as_str()?)));
    let keys = &workspace.settings().state.keys;
    let is_credential = |text: &str| {
        plan.logs_in_with(text)
            || (text.len() >= SHORTEST_SECRET && is_state_credential(workspace, text))
            || keys.contains(&KeySource::Passphrase(text.to_owned()))
    };
    tags.chain(variables)
        .filter(|(_, text)| !text.is_empty() && is_credential(text))
        .map(|(name, _)| name)
        .collect()
}

/// Whether a string appears in the URL of a state but not in the store's `place`, which omits the
/// credentials.
pub(crate) fn is_state_credential(workspace: &Workspace, text: &str) -> bool {
    let settings = workspace.settings();
    let mut states = settings.roots.values().chain([&settings.state]);
    states.any(|state| matches!(&state.location, Location::Postgres { url: Some(url), .. } if url.contains(text)))
        && !workspace.store.place().contains(text)
}

/// The path of a file relative to a directory. The file need not exist.
pub(crate) fn relative_to(directory: &Path, file: &Path) -> PathBuf {
    let resolved = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let directory = resolved(directory);
    let file = file
        .parent()
        .zip(file.file_name())
        .map_or_else(|| file.into(), |(parent, name)| resolved(parent).join(name));
    pravo_files::relative_path(&directory, &file)
}

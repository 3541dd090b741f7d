//! Destroys the objects of a scenario that wait for an object which cannot be destroyed.
//!
//! The engine deletes nothing that a remaining object depends on, and one failed read stops a whole
//! plan. That is right for real infrastructure. But a provider under test often has one broken type,
//! and that must not keep the objects of all other types alive.

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_model::specification::Kind;
use pravo_model::state::{Record, StateStore as _};
use pravo_model::{Address, Path, Value};
use pravo_state::State;
use pravo_workspace::Error;
use pravo_workspace::records::Schemas;
use pravo_workspace::scratch::ScratchState;
use pravo_workspace::values::attributes;

use super::{destroy_with_each_specification, remaining_addresses};
use crate::durable::{TestDirectory, private_temporary_directory};
use crate::expected::is_within;
use crate::inventory::forget;
use crate::scenario::copy_tree;
use crate::session::TestSession;

/// Sets the objects that `errors` name aside, and destroys the others, for as long as that reveals
/// further obstacles. Returns the errors that explain what remains.
///
/// The obstacles are set aside in a copy of the state, so that a kill cannot lose their records.
pub(super) async fn destroy_the_others(
    session: &TestSession,
    durable: &TestDirectory,
    retry_all: bool,
    mut errors: Vec<Error>,
) -> Result<Vec<Error>, Error> {
    let state = session.state.open(&session.root)?;
    let mut obstacles = BTreeSet::new();
    loop {
        let left = remaining_addresses(&state)?;
        let known = obstacles.len();
        for address in &left {
            let mut diagnostics = errors.iter().flat_map(|error| &error.diagnostics);
            if diagnostics.any(|one| names(one, address)) {
                obstacles.insert(address.clone());
            }
        }
        obstacles.extend(needed_by_providers(&state, &obstacles)?);
        if obstacles.len() == known || left.is_subset(&obstacles) {
            break;
        }

        let copy = private_temporary_directory()?;
        copy_tree(&durable.directory, copy.path(), &[])
            .map_err(|error| Error::file("copy", &durable.directory, &error))?;
        let without_obstacles = TestSession {
            state: ScratchState::Directory(copy.path().to_owned()),
            ..TestSession::of_directory(&session.root, durable)?
        };
        let copied_state = without_obstacles.state.open(&session.root)?;
        forget(&copied_state, &obstacles).await?;
        errors
            .extend(destroy_with_each_specification(&without_obstacles, durable, retry_all).await?);

        let still_left = remaining_addresses(&copied_state)?;
        let destroyed = &(&left - &obstacles) - &still_left;
        forget(&state, &destroyed).await?;
    }

    // An error that names no object may be about objects that have been destroyed since.
    let left = remaining_addresses(&state)?;
    if left.is_subset(&obstacles) {
        for error in &mut errors {
            let is_relevant = |one: &Diagnostic| left.iter().any(|address| names(one, address));
            error.diagnostics.retain(is_relevant);
        }
    }
    Ok(errors)
}

fn names(diagnostic: &Diagnostic, address: &Address) -> bool {
    diagnostic.is_error() && is_within(&diagnostic.path, address.as_str())
}

/// The resources from which the providers of the `obstacles` are configured. Without those, no later
/// clean-up could reach the obstacles.
fn needed_by_providers(
    state: &State,
    obstacles: &BTreeSet<Address>,
) -> Result<Vec<Address>, Error> {
    let records = possible_objects(state)?;
    let mut needed = Vec::new();
    for (address, instance) in state.view()?.instances()? {
        let is_obstacle =
            |one: &Record| one.instance == address && obstacles.contains(&one.address);
        if records.iter().any(is_obstacle) {
            needed.extend(instance.dependencies.iter().cloned());
        }
    }
    Ok(needed)
}

/// The records of resources, and those that interrupted creates would have stored.
fn possible_objects(state: &State) -> Result<Vec<Record>, Error> {
    let view = state.view()?;
    let intended = view.abandoned()?.into_iter();
    let mut records = view.records()?;
    records.extend(intended.filter_map(|intent| Some(*intent.record?)));
    records.retain(|record| record.head.kind == Kind::Resource);
    Ok(records)
}

/// A line for each remaining object, with what helps to find it in the service.
pub(super) fn describe_remaining(session: &TestSession, state: &State) -> Result<String, Error> {
    let schemas = Schemas::new(&session.installation.loader);
    let mut lines = BTreeSet::new();
    for record in possible_objects(state)? {
        let provider = schemas.get(&record.binding.package);
        let schema = provider
            .as_ref()
            .and_then(|one| one.get(Kind::Resource, &record.type_name));
        let mut names = schema.map(|one| one.identity.clone()).unwrap_or_default();
        if names.is_empty() {
            names.push("id".to_owned());
        }

        let record = schemas.mark(record);
        let mut line = format!("{}: {}", record.address, record.type_name);
        for object in record.objects() {
            let values = attributes(object);
            for name in &names {
                let path = Path::attribute(name.as_str());
                let is_hidden = object.sensitive.iter().any(|mark| mark.contains(&path));
                match values.attribute(name) {
                    _ if is_hidden => {}
                    Value::String(text) => line += &format!(", {name} {text:?}"),
                    Value::Number(number) => line += &format!(", {name} {number}"),
                    _ => {}
                }
            }
        }
        lines.insert(line);
    }
    Ok(lines.into_iter().collect::<Vec<_>>().join("\n"))
}

//! `pravo graph`, `pravo stages` and `pravo state list` for several roots. They change nothing, so
//! they cover all stages unless the command names one.

use pravo_model::Address;
use pravo_workspace::repository::RepositoryTask;
use pravo_workspace::stages::{StageStatus, WantedStates, loaders_of_states, read_state};
use pravo_workspace::{Error, Loader};
use serde_json::{Value as Json, json};

use super::RootSelection;
use super::console::SharedTerminal;
use crate::commands::graph::{self, DependencyGraph, Graph};
use crate::commands::stages::{self, Stages};
use crate::commands::state::RecordFilter;
use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};
use crate::render::document::head;
use crate::render::text::plain_line;

/// Stands for the stage of a root without stages, so that every line has the same columns.
const NO_STAGE: &str = "-";

/// What a command has found in one state.
struct InState<T> {
    root: String,
    stage: Option<String>,
    /// `None` if the state cannot be read.
    found: Option<T>,
}

/// Prints which root reads which.
pub(super) fn graph(context: &CommandContext, arguments: &Graph) -> Outcome {
    let base = context.loader_for_roots(&arguments.evaluation);
    let repository = arguments.roots.find(&base, RepositoryTask::Link)?;
    let console = SharedTerminal::new(context.terminal.clone());
    console.set_roots(&repository);

    // The graph lacks the edges of a root that cannot be loaded.
    let mut done = Done::Success;
    for (name, loader) in repository.loaders() {
        if let Err(error) = loader {
            console
                .terminal_of(name)
                .report(&error.diagnostics, &error.sources);
            done = Done::Failed;
        }
    }

    let mut roots = DependencyGraph::<String>::default();
    for (name, publishers) in repository.dependencies() {
        roots.nodes.insert(plain_line(name));
        let edges = publishers
            .iter()
            .map(|one| (plain_line(name), plain_line(one)));
        roots.edges.extend(edges);
    }
    context
        .terminal
        .print_exact(&graph::text(&roots, arguments.format));
    Ok(done)
}

/// Prints a line for each state of each root.
pub(super) fn stages(context: &CommandContext, arguments: &Stages) -> Outcome {
    let states = read_states(context, &arguments.roots, &arguments.evaluation, read_state)?;

    let mut rows = vec![stages::heading(&["Root", "Stage"])];
    let mut documents = Vec::new();
    for InState { root, stage, found } in states {
        let status = StageStatus {
            name: stage.clone().unwrap_or_else(|| NO_STAGE.to_owned()),
            is_selected: false,
            state: found,
        };
        rows.push(stages::row(
            vec![plain_line(&root), plain_line(&status.name)],
            &status,
        ));

        let mut document = stages::state_json(&status);
        document["root"] = root.into();
        document["name"] = json!(stage);
        documents.push(document);
    }

    if arguments.json {
        let mut document = head("roots_stages");
        document.insert("stages".into(), documents.into());
        context.terminal.json(&Json::Object(document));
    } else {
        context.terminal.print(&stages::table(&rows));
    }
    // As in a single root, few people may read all stages.
    Ok(Done::Success)
}

/// Prints the root, the stage and the address of each record that `filter` accepts.
pub(in crate::commands) fn list_records(
    context: &CommandContext,
    selection: &RootSelection,
    evaluation: &Evaluation,
    filter: &RecordFilter,
    is_json: bool,
) -> Outcome {
    let states = read_states(context, selection, evaluation, |loader| {
        let state = loader.open_state()?;
        filter.select(&state, &*state.records()?)
    })?;

    let mut records: Vec<(&str, Option<&str>, &Address)> = Vec::new();
    for InState { root, stage, found } in &states {
        let addresses = found.iter().flatten();
        records.extend(addresses.map(|address| (root.as_str(), stage.as_deref(), address)));
    }
    if is_json {
        let documents = records.iter().map(
            |(root, stage, address)| json!({"root": root, "stage": stage, "address": address}),
        );
        context.terminal.json(&documents.collect());
    } else {
        let lines = records.iter().map(|(root, stage, address)| {
            let stage = stage.unwrap_or(NO_STAGE);
            format!("{}\t{}\t{address}\n", plain_line(root), plain_line(stage))
        });
        context.terminal.print_exact(&lines.collect::<String>());
    }

    // An object that is not listed may be in a state that could not be read.
    Ok(if states.iter().all(|state| state.found.is_some()) {
        Done::Success
    } else {
        Done::Failed
    })
}

/// Calls `read` for each state of each root, and reports the errors.
fn read_states<T: Send>(
    context: &CommandContext,
    selection: &RootSelection,
    evaluation: &Evaluation,
    read: impl Fn(&Loader) -> Result<T, Error> + Sync,
) -> Result<Vec<InState<T>>, Failure> {
    let base = context.loader_for_roots(evaluation);
    let repository = selection.find(&base, RepositoryTask::ReadStates)?;
    let console = SharedTerminal::new(context.terminal.clone());
    console.set_roots(&repository);
    let wanted = match base.command_stage_name()? {
        _ if selection.no_stage => WantedStates::Shared,
        Some(stage) => WantedStates::SharedAnd(stage),
        None => WantedStates::All,
    };

    let results = repository.run_unordered(async |name, loader| {
        let terminal = console.terminal_of(name);
        let report = |error: &Error| terminal.report(&error.diagnostics, &error.sources);
        let loaders = loader
            .and_then(|loader| loaders_of_states(&loader.with_reporter(terminal.clone()), &wanted));

        let in_state = |stage, found| InState {
            root: name.to_owned(),
            stage,
            found,
        };
        let Ok(loaders) = loaders.inspect_err(report) else {
            return vec![in_state(None, None)];
        };
        loaders
            .into_iter()
            .map(|(stage, loader)| in_state(stage, read(&loader).inspect_err(report).ok()))
            .collect()
    })?;
    Ok(results
        .into_iter()
        .filter_map(|(_, states)| states)
        .flatten()
        .collect())
}

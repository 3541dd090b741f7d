//! Objects whose deletion also deletes others, such as a namespace. A plan must show everything
//! that it deletes.

use std::collections::{BTreeSet, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::front_end::{Language, Remedy};
use pravo_model::{Address, Path, PathStep};

use super::warnings;
use crate::diagnostics::some_of;
use crate::objects::{Description, Side};
use crate::plan::dispatch::Dispatcher;
use crate::plan::draft::Draft;
use crate::plan::node::Visited;
use crate::run::failure::Failure;

/// Refuses to delete a container whose contents are to stay, and orders new contents after its
/// successor.
pub(super) fn check(draft: &mut Draft<'_>, dispatcher: &Dispatcher<'_>) -> Result<(), Failure> {
    let warned: BTreeSet<String> = draft
        .report
        .warnings
        .iter()
        .map(|warning| warning.path.clone())
        .collect();
    // An object can also take others with it that no pattern describes, such as those that it owns.
    let reports_contents = |deletion: &Visited| {
        deletion
            .subject
            .schema()
            .contains
            .as_ref()
            .is_some_and(|attribute| {
                let path = deletion
                    .subject
                    .reporter
                    .path(&Path::attribute(attribute.clone()));
                warned
                    .range(path.clone()..)
                    .next()
                    .is_some_and(|next| next.starts_with(&path))
            })
    };
    if draft
        .deleted()
        .all(|(old, deletion)| old.contents.is_none() && !reports_contents(deletion))
    {
        warnings::drop_announced(draft, &HashSet::new());
        return Ok(());
    }
    draft.index_records(dispatcher, |subject| subject.schema().contains.is_some())?;
    let (graph, objects) = (&draft.graph, &draft.objects);
    let (mut errors, mut edges, mut announced) = (Vec::new(), Vec::new(), HashSet::new());
    for (container, deletion) in draft.deleted() {
        let successor = match &container.contents {
            Some(pattern) => graph
                .changes(objects.called(&container.family, pattern, Side::Planned))
                .find_map(|(new, change)| change.creates().then_some(&new.address)),
            None if reports_contents(deletion) => deletion.creates().then_some(&container.address),
            None => continue,
        };
        let reported = objects
            .family_of(container, Side::Prior)
            .take_while(|_| container.contents.is_none())
            .filter(|old| warning_path(deletion, old).is_some_and(|path| warned.contains(&path)));
        let mut lost = BTreeSet::new();
        for old in objects.listed_in(container, Side::Prior).chain(reported) {
            if graph.change(&old.address).is_some_and(Visited::deletes) {
                announced.extend(warning_path(deletion, old));
            } else {
                lost.insert(old.address.clone());
            }
        }
        for (new, change) in graph.changes(objects.listed_in(container, Side::Planned)) {
            match successor.filter(|_| change.creates()) {
                Some(successor) => {
                    edges.extend(graph.find(&new.address).zip(Some(successor.clone())))
                }
                None => _ = lost.insert(new.address.clone()),
            }
        }
        if !lost.is_empty() {
            errors.push(refusal(
                &container.address,
                successor,
                &Vec::from_iter(lost),
                dispatcher.rules.language,
            ));
        }
    }
    for (id, successor) in edges {
        let node = draft.graph.node_mut(id);
        node.edges = node.edges.union(&[successor].into_iter().collect());
    }
    errors.sort_by(|one, other| one.path.cmp(&other.path));
    draft.report.errors.extend(errors);
    warnings::drop_announced(draft, &announced);
    draft.report.check()
}

/// A provider cannot tell which of a container's contents are still managed, so it may warn about
/// each at `contains[identity]`. The warning is dropped if the plan shows that deletion anyway.
fn warning_path(container: &Visited, inside: &Description) -> Option<String> {
    let attribute = Path::attribute(container.subject.schema().contains.clone()?);
    let path = attribute.then(PathStep::Key(inside.primary_identity()?.into()));
    Some(container.subject.reporter.path(&path))
}

pub(super) fn refusal(
    address: &Address,
    successor: Option<&Address>,
    lost: &[Address],
    language: Language,
) -> Diagnostic {
    let help = match successor {
        Some(new) if new != address => format!(
            "{new} is the same object: keep it with {}",
            language.spell(Remedy::MoveFrom(address))
        ),
        Some(_) => "pass them to --replace too, or destroy them first".to_owned(),
        None => format!(
            "delete them too, or leave {address} in place: list it in {}, or mark it to be kept",
            language.spell(Remedy::Forget)
        ),
    };
    let summary = format!("deleting {address} would also delete {}", some_of(lost));
    Diagnostic::error("plan.contained", summary)
        .with_path(address.to_string())
        .with_help(help)
}

//! Names the project's objects that will or may be deleted along with others.

use std::collections::{BTreeMap, HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::front_end::{Language, Remedy};
use pravo_model::plan::Action;
use pravo_model::provider::Storage;
use pravo_model::specification::Kind;
use pravo_model::{Address, Dependencies};

use super::actions::PlannedAction;
use super::containers;
use crate::diagnostics::some_of;
use crate::objects::Certainty;
use crate::objects::cascade::{self, Evidence, Loss, Member};
use crate::plan::dispatch::Dispatcher;
use crate::plan::draft::Draft;
use crate::plan::node::{Node, RecordWrite};
use crate::records::{CurrentObject, Load, Record};
use crate::run::failure::Failure;
use crate::shape::known_part;

/// How many objects a warning lists.
const MOST_LISTED: usize = 100;

/// Refuses the losses that are certain or that `prevent_destroy` forbids, and warns about the rest.
pub(super) fn check(
    draft: &mut Draft<'_>,
    dispatcher: &Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<(), Failure> {
    let losses = find(draft, dispatcher, actions)?;
    let is_protected = |address| {
        draft
            .graph
            .find(address)
            .is_some_and(|id| draft.graph.node(id).is_protected)
    };
    let (mut contained, mut lines) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
    // The others are still read after the deletion.
    let reported = losses
        .iter()
        .filter(|(address, loss)| loss.evidence > Evidence::Namesake || is_protected(*address));
    for (address, loss) in reported.clone() {
        let cause = &loss.cause;
        match (loss.certainty, is_protected(address)) {
            (Certainty::Certain, _) => contained.entry(cause).or_default().push(address.clone()),
            (Certainty::Likely, _)
                if draft
                    .graph
                    .change(address)
                    .is_some_and(|change| change.import.is_some()) =>
            {
                draft.report.errors.push(imported(address, cause))
            }
            (Certainty::Likely, true) => draft.report.errors.push(protected(address, cause)),
            (Certainty::Likely, false) => {
                lines.push((0, format!("{address} will be deleted with {cause}.")))
            }
            (Certainty::Possible, true) => lines.push((
                0,
                format!("{address} {}, and has prevent_destroy.", connection(loss)),
            )),
            (Certainty::Possible, false) => {
                lines.push((1, format!("{address} {}.", connection(loss))))
            }
        }
    }
    for (cause, lost) in contained {
        draft.report.errors.push(containers::refusal(
            cause,
            None,
            &lost,
            dispatcher.rules.language,
        ));
    }
    if !lines.is_empty() {
        lines.sort_by_key(|(rank, _)| *rank);
        let listed = Vec::from_iter(lines.into_iter().take(MOST_LISTED).map(|(_, line)| line));
        let summary = format!(
            "the deletions in this plan may also delete {}",
            some_of(&Vec::from_iter(
                reported.map(|(address, _)| address.clone())
            ))
        );
        let help = "pravo checks them afterwards and can create them again, but without their data";
        draft.report.warnings.push(
            Diagnostic::warning("plan.cascade", summary)
                .with_detail(listed.join("\n"))
                .with_help(help),
        );
    }
    draft.report.losses = losses;
    Ok(())
}

fn connection(loss: &Loss) -> String {
    let cause = &loss.cause;
    match loss.evidence {
        Evidence::Dependency => format!("refers to {cause}"),
        Evidence::Value | Evidence::Namesake => {
            format!("has a value that matches the name or ID of {cause} or of something in it")
        }
    }
}

pub(crate) fn protected(address: &Address, cause: &Address) -> Diagnostic {
    let summary =
        format!("deleting {cause} would also delete {address}, which has prevent_destroy");
    Diagnostic::error("plan.prevent_destroy", summary)
        .with_path(address.to_string())
        .with_help(format!(
            "keep {cause}, or remove prevent_destroy to accept the loss; if both are the same \
             object, run pravo state rm '{cause}'"
        ))
}

fn imported(address: &Address, cause: &Address) -> Diagnostic {
    let summary = format!("{address} imports an object that deleting {cause} would also delete");
    Diagnostic::error("plan.duplicate", summary)
        .with_path(address.to_string())
        .with_help(format!(
            "keep {cause}, or forget its objects with pravo state rm"
        ))
}

fn shared(old: &Address, kept: &Address, language: Language) -> Diagnostic {
    let summary =
        format!("deleting {old} would delete the object of {kept}, which has the same ID or path");
    let help = format!(
        "keep the object with pravo state rm '{old}' or {}, or pass --replace '{kept}' to start \
         afresh",
        language.spell(Remedy::Forget)
    );
    Diagnostic::error("plan.shared", summary)
        .with_path(old.to_string())
        .with_help(help)
}

fn find(
    draft: &Draft<'_>,
    dispatcher: &Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<BTreeMap<Address, Loss>, Failure> {
    let pool = &dispatcher.pool;
    let (mut deleted, mut going) = (Vec::new(), HashSet::new());
    for action in actions.iter().filter(|action| action.target.deletes()) {
        going.extend(action.deposed.is_none().then_some(action.node));
        if let Some(record) = refreshed(draft, draft.graph.node(action.node))? {
            let deposed = record
                .deposed
                .iter()
                .find(|old| Some(&old.key) == action.deposed.as_ref());
            let object = deposed.map(|old| &old.object).or(record.object.as_ref());
            deleted.extend(object.and_then(|object| Member::new(pool, &record, object)));
        }
    }
    if deleted.is_empty() {
        return Ok(BTreeMap::new());
    }
    let (mut staying, mut deposed) = (Vec::new(), Vec::new());
    for (id, node) in draft.graph.iter() {
        if !going.contains(&id)
            && node.kind == Kind::Resource
            && node.storage == Storage::Service
            && let Some(mut record) = refreshed(draft, node)?
        {
            // A deposed object is no loss, but what is inside it may be.
            let waiting = record
                .deposed
                .iter()
                .filter(|_| node.hold().is_some() || !dispatcher.may_delete(&node.address));
            deposed.extend(waiting.filter_map(|old| Member::new(pool, &record, &old.object)));
            let Some(object) = record.object.take() else {
                continue;
            };
            // An update usually points the object somewhere else, so only what it keeps counts.
            let object = match node
                .visited()
                .filter(|visited| visited.action == Action::Update)
            {
                Some(update) => {
                    record.head.dependencies = Dependencies::default();
                    let planned = CurrentObject {
                        value: known_part(&update.after),
                        handle: object.handle.clone(),
                    };
                    update.subject.store(&planned, &[]).unwrap_or(object)
                }
                None => {
                    // The stored edges do not follow the moves of this plan.
                    record.head.dependencies = record.head.dependencies.union(&node.edges);
                    object
                }
            };
            let member = Member::new(pool, &record, &object);
            staying.extend(member.map(|member| member.with_references(node.references.clone())));
        }
    }
    let reached = cascade::losses(&deleted, &deposed);
    deleted.extend(
        deposed
            .into_iter()
            .filter(|old| reached.contains_key(&old.address)),
    );
    let losses = cascade::losses(&deleted, &staying);
    let is_removed = |old: &&Member| {
        draft
            .graph
            .change(&old.address)
            .is_some_and(|change| change.action == Action::Delete)
    };
    let removed: HashMap<_, _> = deleted
        .iter()
        .filter(is_removed)
        .map(|old| (&old.address, old))
        .collect();
    let shared = staying.iter().find_map(|member| {
        let old = removed.get(&losses.get(&member.address)?.cause)?;
        old.is_surely_same_as(member)
            .then(|| shared(&old.address, &member.address, dispatcher.rules.language))
    });
    shared.map_or(Ok(losses), |error| Err(Failure::of(error)))
}

/// The record of a node as the apply will find it. Reading it does not make the plan depend on it.
fn refreshed(draft: &Draft<'_>, node: &Node) -> Result<Option<Record>, Failure> {
    let record = match node.visited().map(|visited| &visited.write) {
        Some(RecordWrite::Put(record)) => Some((**record).clone()),
        Some(RecordWrite::Remove) => None,
        _ if node.head.is_none() => None,
        _ => draft.prior.view.load(node.stored_address())?,
    };
    Ok(record.map(|record| Record {
        address: node.address.clone(),
        ..record
    }))
}

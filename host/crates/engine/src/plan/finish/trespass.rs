//! Changes that would hit the object of another resource or project, with providers that do not
//! notice that themselves.

use std::collections::HashMap;

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::{Language, Remedy};
use pravo_model::plan::Action;
use pravo_model::provider::Storage;

use crate::objects::{KubernetesObject, names};
use crate::plan::dispatch::Dispatcher;
use crate::plan::draft::Draft;
use crate::plan::node::Node;
use crate::records::Load;
use crate::run::failure::Failure;

pub(super) fn check(draft: &mut Draft<'_>, dispatcher: &Dispatcher<'_>) -> Result<(), Failure> {
    let adopted = changes_to_adopted(draft, dispatcher.rules.language);
    draft.report.errors.extend(adopted);
    let containers = unchecked_containers(draft);
    draft.report.warnings.extend(containers);
    let namesakes = namesakes_of_protected(draft)?;
    draft.report.errors.extend(namesakes);
    check_overwrites(draft, dispatcher)
}

/// Many services answer a create by overwriting the object of that name. Almost every object has a
/// name, so only the protected records are decoded for this.
fn namesakes_of_protected(draft: &Draft<'_>) -> Result<Vec<Diagnostic>, Failure> {
    let mut created = HashMap::<_, Vec<_>>::new();
    for (_, new) in draft
        .created()
        .filter(|(_, new)| new.subject.schema().identity.is_empty())
    {
        created
            .entry((&new.instance_address, &*new.subject.type_name))
            .or_default()
            .push(new);
    }
    let protected = draft.graph.iter().map(|(_, node)| node).filter(|node| {
        !created.is_empty() && node.is_protected && node.storage == Storage::Service
    });
    let mut errors = Vec::new();
    for node in protected {
        let Some(record) = draft.prior.view.load(node.stored_address())? else {
            continue;
        };
        let Some(candidates @ [first, ..]) = created
            .get(&(&record.instance, &record.type_name))
            .map(Vec::as_slice)
        else {
            continue;
        };
        let existing = node.visited().map_or_else(
            || first.subject.restore_current(Some(&record)),
            |change| change.after.clone(),
        );
        errors.extend(
            candidates
                .iter()
                .filter(|new| {
                    *new.subject.address() != node.address
                        && names::would_share_id(new.subject.shape(), &new.after, &existing)
                })
                .map(|new| overwrite(new.subject.address(), node)),
        );
    }
    Ok(errors)
}

fn overwrite(new: &Address, holder: &Node) -> Diagnostic {
    let summary = format!(
        "creating {new} would overwrite the object of {}",
        holder.address
    );
    let diagnostic = if holder.is_protected {
        Diagnostic::error(
            "plan.prevent_destroy",
            format!("{summary}, which has prevent_destroy"),
        )
    } else {
        Diagnostic::warning("plan.overwrite", summary)
    };
    diagnostic
        .with_path(holder.address.to_string())
        .with_help("both have the same name, path or key; change one of them")
}

/// A create in a store of keys overwrites what is there. Two resources may share a key on purpose,
/// for example during a handover, so only `prevent_destroy` makes that an error.
fn check_overwrites(draft: &mut Draft<'_>, dispatcher: &Dispatcher<'_>) -> Result<(), Failure> {
    let written: Vec<_> = draft
        .created()
        .filter(|(_, new)| new.subject.storage() == Storage::Service)
        .flat_map(|(object, new)| {
            names::keys(&new.after)
                .into_iter()
                .map(|key| (object.address.clone(), object.family.instance.clone(), key))
        })
        .collect();
    if written.is_empty() {
        return Ok(());
    }
    draft.index_records(dispatcher, |subject| subject.storage() == Storage::Service)?;
    let Draft {
        graph,
        objects,
        report,
        ..
    } = draft;
    for (new, instance, key) in written {
        let holder = objects.at_path(&key).find(|old| {
            old.family.instance == instance
                && graph.change(&old.address).is_none_or(|change| {
                    !change.deletes() && names::keys(&change.after).contains(&key)
                })
        });
        let Some(holder) = holder
            .and_then(|old| graph.find(&old.address))
            .map(|id| graph.node(id))
        else {
            continue;
        };
        let list = if holder.is_protected {
            &mut report.errors
        } else {
            &mut report.warnings
        };
        list.push(overwrite(&new, holder));
    }
    Ok(())
}

/// The bundled provider leaves such an object alone by itself. To others, its mark looks like drift,
/// and without the mark either project could delete it.
fn changes_to_adopted(draft: &Draft<'_>, language: Language) -> Vec<Diagnostic> {
    let project = draft.prior.view.project_id();
    let refusal = |node: &Node| {
        let change = node
            .visited()
            .filter(|change| !change.subject.features().identifies_objects)?;
        let object = |value| KubernetesObject::of(&change.subject.type_name, value);
        let fate = if change.deletes() {
            "be deleted"
        } else if change.action == Action::Update && object(&change.after)?.mark().is_null() {
            "be updated"
        } else {
            return None;
        };
        object(&change.before).filter(|old| old.is_foreign(&project))?;
        let summary = format!(
            "{} would {fate}, but another project has adopted its object",
            node.address
        );
        let help = format!(
            "to leave it to that project, use {}; to take it over, forget it there and remove its \
             annotation {}",
            language.spell(Remedy::Forget),
            KubernetesObject::MARK
        );
        Some(
            Diagnostic::error("plan.adopted", summary)
                .with_path(node.address.to_string())
                .with_help(help),
        )
    };
    draft
        .graph
        .iter()
        .filter_map(|(_, node)| refusal(node))
        .collect()
}

/// Only the bundled provider can list what is in a Namespace or a CustomResourceDefinition.
fn unchecked_containers(draft: &Draft<'_>) -> Vec<Diagnostic> {
    draft
        .deleted()
        .filter(|(_, change)| {
            !change.subject.features().identifies_objects
                && KubernetesObject::of(&change.subject.type_name, &change.before)
                    .is_some_and(|object| object.contents().is_some())
        })
        .map(|(container, _)| {
            let summary = format!(
                "deleting {} also deletes all that it contains, even objects of other projects",
                container.address
            );
            Diagnostic::warning("plan.unchecked_contents", summary)
                .with_path(container.address.to_string())
                .with_help("its provider cannot list them, so check with kubectl")
        })
        .collect()
}

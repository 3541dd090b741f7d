//! Changes that would hit the objects of another project, with providers that do not notice that
//! themselves.

use pravo_diag::Diagnostic;
use pravo_model::front_end::{Language, Remedy};
use pravo_model::plan::Action;
use pravo_model::schema::Relation;

use crate::objects::owner::OwnerMark;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::Node;

/// Refuses changes to objects that another project has adopted, and warns about deleting containers
/// that may hold such objects.
pub(crate) fn check(draft: &DraftPlan<'_>, language: Language) -> Vec<Diagnostic> {
    let mut findings = changes_to_adopted(draft, language);
    findings.extend(unlisted_contents(draft));
    findings
}

/// Refuses to delete an object that has another project's owner mark, or to remove that mark in an
/// update. To a provider that does not know the mark, it looks like drift. Without the mark, either
/// project could delete the object.
fn changes_to_adopted(draft: &DraftPlan<'_>, language: Language) -> Vec<Diagnostic> {
    let project = draft.prior.view.project_id();
    let refusal = |node: &Node| {
        let change = node
            .visited()
            .filter(|change| change.subject.declares(Relation::Owner))?;
        let mark = |object| OwnerMark::of(&change.subject, object);
        let fate = if change.deletes() {
            "be deleted"
        } else if change.action == Action::Update && mark(&change.after) == OwnerMark::Absent {
            "be updated"
        } else {
            return None;
        };
        if !mark(&change.before).is_foreign(&project) {
            return None;
        }
        let summary = format!(
            "{} would {fate}, but another root has adopted its object",
            node.address
        );
        let help = format!(
            "to leave it to that root, use {}; to take it over, forget it there and remove its \
             annotation pravo.dev/owner",
            language.spell(Remedy::Forget),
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

/// Warns about each deleted container whose contents its provider cannot list.
fn unlisted_contents<'d>(draft: &'d DraftPlan<'_>) -> impl Iterator<Item = Diagnostic> + 'd {
    draft
        .deleted()
        .filter(|(old, _)| old.keys.has(Relation::UnlistedContents) && !old.keys.is_kept())
        .map(|(container, _)| {
            let summary = format!(
                "deleting {} also deletes all that it contains, even objects of other roots",
                container.address
            );
            Diagnostic::warning("plan.unchecked_contents", summary)
                .with_path(container.address.to_string())
                .with_help("its provider cannot list them, so check what is in it first")
        })
}

//! Says whether the `prevent_destroy` of a resource that a plan deletes is still in the code.
//!
//! This concerns only CUE, and the Terraform modules that CUE no longer calls. A module that is
//! evaluated protects all instances of its blocks with a rule.

use pravo_cue::absence::{AbsenceContext, AbsenceSearch, ProtectingCode, ProtectionQuery};
use pravo_model::deletion_reasons::{DeletedResource, RemainingProtection};

use super::RootInfo;
use super::context::Context;
use super::deletions::{excluded_fields, labels_of};
use crate::protection::{LIFECYCLE, PREVENT_DESTROY, protection_in};

/// What is left of the protection of each resource in `deleted`.
pub(super) fn find(
    cx: &mut Context,
    root: &RootInfo,
    deleted: &[DeletedResource],
) -> Vec<RemainingProtection> {
    let may_be_in_program = protection_in(&root.packages).is_some();
    let may_be_in_module = root
        .terraform
        .iter()
        .flat_map(|terraform| &terraform.called)
        .any(|called| called.tree.protected_resource().is_some());
    let excluded = excluded_fields(&cx.sources, &root.packages);
    if !may_be_in_program && !may_be_in_module && excluded.is_empty() {
        return vec![RemainingProtection::Ended; deleted.len()];
    }

    // The search borrows the evaluator, so the labels are made first.
    let root_path = root.packages.first().map_or("", |root| &root.import_path);
    let paths: Vec<_> = deleted
        .iter()
        .map(|resource| labels_of(&mut cx.evaluator, root_path, &resource.address))
        .collect();
    let setting = [LIFECYCLE, PREVENT_DESTROY].map(|name| cx.evaluator.session.regular_label(name));

    let generated = cx.evaluator.generated_files().clone();
    let context = AbsenceContext {
        sources: &cx.sources,
        is_written: &|span| !generated.contains(&span.file),
        // This search shows no values.
        is_secret: &|_| true,
        excluded: &excluded,
        new_names: &[],
    };
    let mut search = AbsenceSearch::new(&mut cx.evaluator.session, context);

    let mut found = Vec::new();
    for (resource, path) in deleted.iter().zip(&paths) {
        let query = ProtectionQuery {
            path,
            type_name: &resource.type_name,
            setting: &setting,
            may_be_in_program,
            may_be_in_module,
        };
        found.push(match search.find_protection(&query) {
            ProtectingCode::Absent => RemainingProtection::Ended,
            ProtectingCode::Possible(span) => RemainingProtection::Possible(span),
            ProtectingCode::Certain { span, is_named } => {
                RemainingProtection::Certain { span, is_named }
            }
        });
    }
    found
}

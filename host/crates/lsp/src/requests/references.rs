//! Finds the references to a name in all packages of a module.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use gen_lsp_types::{self as lsp, ReferenceParams};

use super::Answer;
use super::names::cursor;
use crate::analysis::Role;
use crate::context::DocumentView;
use crate::packages::{PackageId, Workspace};
use crate::roots::{directories_of, module_of};

pub(super) fn find(
    workspace: &mut Workspace,
    params: ReferenceParams,
) -> Answer<Option<Vec<lsp::Location>>> {
    Ok(locations(workspace, &params))
}

/// The occurrences of the name at the cursor, in its own package and, for a field, in the other
/// packages of the module.
fn locations(workspace: &mut Workspace, params: &ReferenceParams) -> Option<Vec<lsp::Location>> {
    let at = &params.text_document_position_params;
    let (view, offset) = cursor(workspace, at)?;
    let path = view.path.clone();
    let own = PackageId::of(&view.path, view.text.content());
    let mut found = view.snapshot().references(&view, &path, offset).occurrences;
    if let Some(module) = module_of(&path)
        && let Some(field) = view.snapshot().exported(&view, &path, offset)
    {
        let mut others = packages_that_mention(&field.name, module, workspace);
        others.remove(&own);
        for (id, path) in others {
            let Some(text) = workspace.documents.text(&path) else {
                continue;
            };
            let preview = workspace.preview(&id).ok().flatten();
            let other = DocumentView {
                path,
                text,
                documents: &workspace.documents,
                package: &workspace.read(&id),
                preview,
            };
            found.extend(other.snapshot().uses(&other, &field));
        }
    }
    found.retain(|one| params.context.include_declaration || one.role != Role::Declaration);
    let mut locations: Vec<_> = found.into_iter().map(|one| one.location).collect();
    locations.sort_by(|a, b| (&a.path, a.range.start).cmp(&(&b.path, b.range.start)));
    locations.dedup();
    Some(workspace.view(&at.text_document.uri)?.locations(&locations))
}

/// The packages that are worth parsing, each with one of its files.
fn packages_that_mention(
    name: &str,
    module: &Path,
    workspace: &Workspace,
) -> BTreeMap<PackageId, PathBuf> {
    directories_of(module)
        .iter()
        .flat_map(|directory| workspace.files_in(&[directory]))
        .filter(|(_, text)| text.contains(name))
        .map(|(path, text)| (PackageId::of(&path, &text), path))
        .collect()
}

//! The requests that `rename` answers.

use gen_lsp_types::{
    PrepareRenameParams, PrepareRenamePlaceholder, PrepareRenameResult, RenameParams,
    TextDocumentPositionParams, TextEdit, WorkspaceEdit,
};
use lsp_server::ErrorCode;

use super::names::cursor;
use super::{Answer, error};
use crate::context::DocumentView;
use crate::documents::reopening_advice;
use crate::packages::Workspace;
use crate::rename::{Refusal, Rename};

pub(super) fn prepare(
    workspace: &mut Workspace,
    params: PrepareRenameParams,
) -> Answer<Option<PrepareRenameResult>> {
    with_rename(
        workspace,
        &params.text_document_position_params,
        |view, Rename { target, .. }| {
            Ok(PrepareRenamePlaceholder {
                range: view.text.range(target.range),
                placeholder: target.name,
            }
            .into())
        },
    )
}

pub(super) fn rename(
    workspace: &mut Workspace,
    params: RenameParams,
) -> Answer<Option<WorkspaceEdit>> {
    with_rename(
        workspace,
        &params.text_document_position_params,
        |view, rename| {
            let mut changes = Vec::new();
            for (path, edits) in rename.to(&params.new_name)?.0 {
                let (uri, text) = view
                    .documents
                    .uri(&path)
                    .zip(view.documents.text(&path))
                    .ok_or_else(|| format!("cannot read {}", path.display()))?;
                changes.push((
                    uri,
                    edits
                        .into_iter()
                        .map(|(range, new_text)| TextEdit {
                            range: text.range(range),
                            new_text,
                        })
                        .collect(),
                ));
            }
            Ok(WorkspaceEdit {
                changes: Some(changes.into_iter().collect()),
                ..WorkspaceEdit::default()
            })
        },
    )
}

/// Prepares a rename at a position, passes it to `answer`, and turns a refusal into the protocol's
/// error. Fails while any document is out of step with the editor.
fn with_rename<T>(
    workspace: &mut Workspace,
    at: &TextDocumentPositionParams,
    answer: impl FnOnce(&DocumentView<'_>, Rename<'_>) -> Result<T, Refusal>,
) -> Answer<Option<T>> {
    if let Some(path) = workspace.documents.out_of_step.first() {
        return Err(error(ErrorCode::RequestFailed, reopening_advice(path)));
    }
    let Some((view, offset)) = cursor(workspace, at) else {
        return Ok(None);
    };
    let answered = Rename::at(&view, offset).and_then(|rename| answer(&view, rename));
    answered
        .map(Some)
        .map_err(|refusal| error(ErrorCode::RequestFailed, refusal))
}

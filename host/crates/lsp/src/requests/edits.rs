//! Quick fixes and formatting.

use gen_lsp_types::{
    CodeAction, CodeActionKind, CodeActionParams, CodeActionResponse, DocumentFormattingParams,
    TextEdit, WorkspaceEdit,
};
use pravo_cue::syntax::{Format, format_file};
use pravo_diag::Diagnostic;

use super::Answer;
use crate::checks::parse_document;
use crate::diagnostics::Finding;
use crate::fixes::fixes;
use crate::packages::Workspace;

/// The most diagnostics that one request gets fixes for.
const MOST_FINDINGS: usize = 20;

/// Offers quick fixes for the diagnostics on the requested lines, unless the text has changed since
/// they were found.
pub(super) fn code_actions(
    workspace: &mut Workspace,
    params: CodeActionParams,
) -> Answer<Option<Vec<CodeActionResponse>>> {
    let is_wanted = params
        .context
        .only
        .is_none_or(|kinds| kinds.contains(&CodeActionKind::QuickFix));
    let Some(view) = workspace
        .view(&params.text_document.uri)
        .filter(|view| is_wanted && !view.documents.out_of_step.contains(&view.path))
    else {
        return Ok(None);
    };

    let is_current =
        |finding: &&Finding| finding.file == view.path && finding.content == *view.text.content();
    let is_on_lines = |finding: &&Finding| {
        finding.converted.range.start.line <= params.range.end.line
            && params.range.start.line <= finding.converted.range.end.line
    };

    let mut actions = Vec::<CodeAction>::new();
    for finding in view
        .package
        .findings
        .iter()
        .filter(is_on_lines)
        .filter(is_current)
        .take(MOST_FINDINGS)
    {
        let fixes = fixes(&view, finding);
        let is_preferred = Some(fixes.len() == 1);
        for fix in fixes {
            let changes = [(
                params.text_document.uri.clone(),
                vec![TextEdit {
                    range: view.text.range(fix.range),
                    new_text: fix.text,
                }],
            )];
            let edit = Some(WorkspaceEdit {
                changes: Some(changes.into()),
                ..WorkspaceEdit::default()
            });
            if actions.iter().all(|action| action.edit != edit) {
                let kind = Some(CodeActionKind::QuickFix);
                let diagnostics = Some(vec![finding.converted.clone()]);
                actions.push(CodeAction {
                    title: fix.title,
                    kind,
                    diagnostics,
                    is_preferred,
                    edit,
                    ..CodeAction::default()
                });
            }
        }
    }
    Ok(Some(actions.into_iter().map(Into::into).collect()))
}

/// Formats a document with at most one edit. A file with syntax errors is left as it is, without an
/// error, because editors format on every save.
pub(super) fn formatting(
    workspace: &mut Workspace,
    params: DocumentFormattingParams,
) -> Answer<Option<Vec<TextEdit>>> {
    let documents = &workspace.documents;
    let uri = &params.text_document.uri;
    let path = documents.path(uri);
    let Some(document) = documents.open.get(&path) else {
        return Ok(None);
    };
    if documents.out_of_step.contains(&path) {
        return Ok(None);
    }

    let old = document.text.content();
    let (parsed, _) = parse_document(&path, old.clone());
    if parsed.diagnostics.iter().any(Diagnostic::is_error) {
        return Ok(None);
    }
    let new = format_file(&parsed.file, old, Format { simplify: false })
        .replace('\n', document.text.line_break());

    // The lines before and after the changes are left alone, so that the cursor and marks stay
    // where they are.
    let start = common_length(old.split_inclusive('\n'), new.split_inclusive('\n'));
    let old_rest = old.get(start..).unwrap_or_default();
    let new_rest = new.get(start..).unwrap_or_default();
    let end = common_length(
        old_rest.split_inclusive('\n').rev(),
        new_rest.split_inclusive('\n').rev(),
    );
    let new_text = new_rest
        .get(..new_rest.len() - end)
        .unwrap_or_default()
        .to_owned();

    // U+FFFD may stand for something else in the editor, such as half of a surrogate pair.
    if new_text.contains(char::REPLACEMENT_CHARACTER) {
        return Ok(None);
    }
    let mut edits = Vec::new();
    if **old != new {
        edits.push(TextEdit {
            range: document.text.range(start..old.len() - end),
            new_text,
        });
    }
    Ok(Some(edits))
}

/// The length in bytes of the lines that two sequences start with in common.
fn common_length<'t>(
    old: impl Iterator<Item = &'t str>,
    new: impl Iterator<Item = &'t str>,
) -> usize {
    old.zip(new)
        .take_while(|(old, new)| old == new)
        .map(|(line, _)| line.len())
        .sum()
}

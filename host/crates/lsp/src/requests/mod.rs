//! The requests that the server answers.
//!
//! To add one, write a function like those in `names`, list it in [`answer`], and announce it in
//! [`capabilities`]. `Workspace::view` gives it the document, the snapshot of its package and its
//! loader.

mod edits;
mod names;
mod references;
mod rename;

use gen_lsp_types as lsp;
use lsp_server::{ErrorCode, Request, ResponseError};
use serde_json::{Value, json};

use crate::packages::Workspace;
use crate::text::Encoding;

pub(crate) type Answer<T> = Result<T, ResponseError>;

type Handler<R> =
    fn(&mut Workspace, <R as lsp::Request>::Params) -> Answer<<R as lsp::Request>::Result>;

pub(crate) fn error(code: ErrorCode, message: impl Into<String>) -> ResponseError {
    ResponseError {
        code: code as i32,
        message: message.into(),
        data: None,
    }
}

pub(crate) fn capabilities(encoding: Encoding) -> Value {
    const INCREMENTAL: u8 = 2;
    json!({
        "positionEncoding": if encoding == Encoding::Utf8 { "utf-8" } else { "utf-16" },
        "textDocumentSync": {"openClose": true, "change": INCREMENTAL, "save": true},
        "completionProvider": {"triggerCharacters": [".", "$", "#"]},
        "hoverProvider": true,
        "definitionProvider": true,
        "referencesProvider": true,
        "renameProvider": {"prepareProvider": true},
        "documentSymbolProvider": true,
        "workspaceSymbolProvider": true,
        "codeActionProvider": {"codeActionKinds": ["quickfix"]},
        "documentFormattingProvider": true,
    })
}

pub(crate) fn answer(
    workspace: &mut Workspace,
    Request { method, params, .. }: Request,
) -> Answer<Value> {
    match method.as_str() {
        "textDocument/completion" => {
            call::<lsp::CompletionRequest>(names::completion, workspace, params)
        }
        "textDocument/hover" => call::<lsp::HoverRequest>(names::hover, workspace, params),
        "textDocument/definition" => {
            call::<lsp::DefinitionRequest>(names::definition, workspace, params)
        }
        "textDocument/references" => {
            call::<lsp::ReferencesRequest>(references::find, workspace, params)
        }
        "textDocument/prepareRename" => {
            call::<lsp::PrepareRenameRequest>(rename::prepare, workspace, params)
        }
        "textDocument/rename" => call::<lsp::RenameRequest>(rename::rename, workspace, params),
        "textDocument/documentSymbol" => {
            call::<lsp::DocumentSymbolRequest>(names::document_symbols, workspace, params)
        }
        "workspace/symbol" => {
            call::<lsp::WorkspaceSymbolRequest>(names::workspace_symbols, workspace, params)
        }
        "textDocument/codeAction" => {
            call::<lsp::CodeActionRequest>(edits::code_actions, workspace, params)
        }
        "textDocument/formatting" => {
            call::<lsp::DocumentFormattingRequest>(edits::formatting, workspace, params)
        }
        _ => Err(error(
            ErrorCode::MethodNotFound,
            format!("pravo does not support {method}"),
        )),
    }
}

fn call<R: lsp::Request>(
    handler: Handler<R>,
    workspace: &mut Workspace,
    params: Value,
) -> Answer<Value> {
    let params = serde_json::from_value(params)
        .map_err(|why| error(ErrorCode::InvalidParams, why.to_string()))?;
    serde_json::to_value(handler(workspace, params)?)
        .map_err(|why| error(ErrorCode::InternalError, why.to_string()))
}

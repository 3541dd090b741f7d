//! What the editor reports: changes to documents, settings and files on disk.

use std::io::{self, Write};

use gen_lsp_types::{
    DidChangeTextDocumentParams, DidCloseTextDocumentParams, DidOpenTextDocumentParams,
    TextDocumentContentChangeEvent as Change,
};
use lsp_server::{ErrorCode, Notification, Request};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{Server, guarded};
use crate::documents::{Document, path_of};
use crate::requests::{Answer, error};
use crate::settings::Settings;
use crate::text::Text;

/// The files that a check may read, as far as their names tell.
const WATCHED: [&str; 3] = [
    "**/*.{cue,tf,tfvars,json,yaml,yml}",
    "**/pravo.lock",
    "**/.pravo/schemas/*",
];

fn decode<T: DeserializeOwned>(params: Value) -> Answer<T> {
    serde_json::from_value(params).map_err(|why| {
        error(
            ErrorCode::InvalidParams,
            format!("pravo: a notification is not valid: {why}"),
        )
    })
}

impl<W: Write> Server<W> {
    pub(super) fn notice(
        &mut self,
        Notification { method, params }: Notification,
    ) -> io::Result<()> {
        const ERROR: u8 = 1;
        if method == "initialized" && self.can_watch_files {
            let watchers = WATCHED.map(|pattern| json!({"globPattern": pattern}));
            let registration = json!({"id": "files", "method": "workspace/didChangeWatchedFiles", "registerOptions": {"watchers": watchers}});
            return self.send(Request::new(
                1.into(),
                "client/registerCapability".to_owned(),
                json!({"registrations": [registration]}),
            ));
        }
        match guarded(|| self.apply(&method, params)) {
            Ok(()) if method == "textDocument/didClose" => self.publish(&[]),
            Ok(()) => Ok(()),
            Err(error) => self.send(Notification::new(
                "window/showMessage".to_owned(),
                json!({"type": ERROR, "message": error.message}),
            )),
        }
    }

    fn apply(&mut self, method: &str, params: Value) -> Answer<()> {
        match method {
            "textDocument/didOpen" => self.open(decode(params)?),
            "textDocument/didChange" => self.change(decode(params)?),
            "textDocument/didClose" => self.close(&decode(params)?),
            "textDocument/didSave" | "workspace/didChangeWatchedFiles" => {
                self.workspace.surroundings_changed()
            }
            "workspace/didChangeConfiguration" => {
                self.configure(params.get("settings").unwrap_or(&Value::Null))?
            }
            _ => return Ok(()),
        }
        self.check_after_pause();
        Ok(())
    }

    pub(super) fn configure(&mut self, settings: &Value) -> Answer<()> {
        if let Some(settings) =
            Settings::parse(settings).map_err(|why| error(ErrorCode::InvalidParams, why))?
        {
            self.workspace.settings = settings;
            self.workspace.surroundings_changed();
        }
        Ok(())
    }

    /// An editor may also send the other files of a project, which are not CUE.
    fn open(
        &mut self,
        DidOpenTextDocumentParams {
            text_document: item,
        }: DidOpenTextDocumentParams,
    ) {
        let (path, documents) = (path_of(&item.uri), &mut self.workspace.documents);
        if pravo_files::extension(&path).is_none_or(|extension| extension == "cue") {
            let text = Text::new(&item.text, documents.encoding);
            documents.open.insert(
                path.clone(),
                Document {
                    uri: item.uri,
                    version: item.version,
                    text,
                },
            );
            self.workspace.document_changed(&path);
        }
    }

    fn change(
        &mut self,
        DidChangeTextDocumentParams {
            text_document,
            content_changes,
        }: DidChangeTextDocumentParams,
    ) {
        let documents = &mut self.workspace.documents;
        let path = documents.path(&text_document.text_document_identifier.uri);
        let Some(document) = documents.open.get_mut(&path) else {
            return;
        };
        for change in content_changes {
            document.text = match change {
                Change::TextDocumentContentChangePartial(change) => {
                    document.text.edited(change.range, &change.text)
                }
                Change::TextDocumentContentChangeWholeDocument(change) => {
                    Text::new(&change.text, documents.encoding)
                }
            };
        }
        document.version = text_document.version;
        self.workspace.document_changed(&path);
    }

    fn close(&mut self, params: &DidCloseTextDocumentParams) {
        let path = self.workspace.documents.path(&params.text_document.uri);
        self.workspace.documents.open.remove(&path);
        self.workspace.document_changed(&path);
    }
}

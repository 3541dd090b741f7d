//! What the editor reports: changes to documents, settings and files on disk.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use gen_lsp_types::{
    DidCloseTextDocumentParams, DidOpenTextDocumentParams, Range, Uri,
    VersionedTextDocumentIdentifier,
};
use lsp_server::{ErrorCode, Notification, Request};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{Server, guarded};
use crate::documents::{Document, path_of, reopening_advice};
use crate::requests::{Answer, error};
use crate::settings::Settings;
use crate::text::Text;

/// The files that a check may read, as far as their names tell.
const WATCHED: [&str; 3] = [
    "**/*.{cue,tf,tfvars,json,yaml,yml}",
    "**/pravo.lock",
    "**/.pravo/schemas/*",
];

/// The parameters of `didChange`. The library's type would take a change with an invalid range for
/// the whole text.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Changes {
    text_document: VersionedTextDocumentIdentifier,
    content_changes: Vec<Change>,
}

#[derive(Deserialize)]
struct Change {
    range: Option<Range>,
    text: String,
}

/// An editor may also send the other files of a project.
fn is_cue(path: &Path) -> bool {
    pravo_files::extension(path).is_none_or(|extension| extension == "cue")
}

fn decode<T: DeserializeOwned>(params: Value) -> Answer<T> {
    serde_json::from_value(params).map_err(|why| {
        error(
            ErrorCode::InvalidParams,
            format!("pravo: a notification is not valid: {why}"),
        )
    })
}

impl<W: Write> Server<W> {
    /// Handles a notification. If one with a document's text is garbled or cannot be applied, the
    /// document is marked as out of step.
    pub(super) fn notice(
        &mut self,
        Notification { method, params }: Notification,
        is_garbled: bool,
    ) -> io::Result<()> {
        if method == "initialized" && self.can_watch_files {
            let watchers = WATCHED.map(|pattern| json!({"globPattern": pattern}));
            let registration = json!({"id": "files", "method": "workspace/didChangeWatchedFiles", "registerOptions": {"watchers": watchers}});
            return self.send(Request::new(
                1.into(),
                "client/registerCapability".to_owned(),
                json!({"registrations": [registration]}),
            ));
        }
        let has_text = matches!(&*method, "textDocument/didOpen" | "textDocument/didChange");
        let uri = params
            .pointer("/textDocument/uri")
            .and_then(Value::as_str)
            .map(Uri::from);
        let applied = guarded(|| self.apply(&method, params));
        if has_text && (is_garbled || applied.is_err()) {
            self.lose_track(uri.map(|uri| self.workspace.documents.path(&uri)))?;
        }
        match applied {
            Ok(()) if method == "textDocument/didClose" => self.publish(&[]),
            Ok(()) => Ok(()),
            Err(error) => self.show_error(&error.message),
        }
    }

    /// Notes that a change of a document may have been missed. Without a path, it could be any.
    ///
    /// The document is then out of step: it gets no edits until the editor sends its whole text
    /// again. The user is told only the first time.
    pub(super) fn lose_track(&mut self, path: Option<PathBuf>) -> io::Result<()> {
        let documents = &mut self.workspace.documents;
        let mut paths = path.map_or_else(
            || documents.open.keys().cloned().collect(),
            |path| vec![path],
        );
        paths.retain(|path| is_cue(path) && documents.out_of_step.insert(path.clone()));
        paths
            .iter()
            .try_for_each(|path| self.show_error(&reopening_advice(path)))
    }

    fn show_error(&mut self, message: &str) -> io::Result<()> {
        const ERROR: u8 = 1;
        self.send(Notification::new(
            "window/showMessage".to_owned(),
            json!({"type": ERROR, "message": message}),
        ))
    }

    fn apply(&mut self, method: &str, params: Value) -> Answer<()> {
        match method {
            "textDocument/didOpen" => self.open(decode(params)?),
            "textDocument/didChange" => self.change(decode(params)?)?,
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

    fn open(
        &mut self,
        DidOpenTextDocumentParams {
            text_document: item,
        }: DidOpenTextDocumentParams,
    ) {
        let path = path_of(&item.uri);
        let documents = &mut self.workspace.documents;
        if is_cue(&path) {
            documents.out_of_step.remove(&path);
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

    /// Applies `didChange`. A change that replaces the whole text brings the document back in step.
    fn change(
        &mut self,
        Changes {
            text_document,
            content_changes,
        }: Changes,
    ) -> Answer<()> {
        let documents = &mut self.workspace.documents;
        let path = documents.path(&text_document.text_document_identifier.uri);
        let Some(document) = documents.open.get_mut(&path) else {
            return Ok(());
        };
        for Change { range, text } in content_changes {
            document.text = match range {
                Some(range) if document.text.can_follow(range) => {
                    document.text.edited(range, &text)
                }
                Some(_) => {
                    return Err(error(
                        ErrorCode::InvalidParams,
                        "pravo: the range of a change is reversed, or splits a character",
                    ));
                }
                None => {
                    documents.out_of_step.remove(&path);
                    Text::new(&text, documents.encoding)
                }
            };
        }
        document.version = text_document.version;
        self.workspace.document_changed(&path);
        Ok(())
    }

    fn close(&mut self, params: &DidCloseTextDocumentParams) {
        let path = self.workspace.documents.path(&params.text_document.uri);
        self.workspace.documents.open.remove(&path);
        self.workspace.documents.out_of_step.remove(&path);
        self.workspace.document_changed(&path);
    }
}

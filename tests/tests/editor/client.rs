//! A client of the language server protocol.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use pravo_tests::support::sandbox::Sandbox;
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(120);

pub struct Client {
    server: Child,
    messages: Receiver<Value>,
    directory: PathBuf,
    /// The latest request ID or document version.
    count: u64,
    texts: BTreeMap<String, String>,
    /// The latest `publishDiagnostics` for each URI.
    published: BTreeMap<String, Value>,
}

fn read(output: &mut BufReader<ChildStdout>) -> Option<Value> {
    let header: Vec<String> = output
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty())
        .collect();
    let mut body = vec![
        0;
        header
            .first()?
            .strip_prefix("Content-Length: ")?
            .parse()
            .ok()?
    ];
    output.read_exact(&mut body).ok()?;
    serde_json::from_slice(&body).ok()
}

/// The position of an offset, in UTF-16.
pub fn position(text: &str, offset: usize) -> Value {
    let before = &text[..offset];
    json!({"line": before.matches('\n').count(), "character": before.rsplit('\n').next().unwrap().encode_utf16().count()})
}

/// Applies an edit to a text in ASCII.
pub fn apply(text: &str, edit: &Value) -> String {
    let offset = |at: &Value| {
        let lines = text
            .split_inclusive('\n')
            .take(at["line"].as_u64().unwrap() as usize);
        lines.map(str::len).sum::<usize>() + at["character"].as_u64().unwrap() as usize
    };
    format!(
        "{}{}{}",
        &text[..offset(&edit["range"]["start"])],
        edit["newText"].as_str().unwrap(),
        &text[offset(&edit["range"]["end"])..]
    )
}

pub fn codes(diagnostics: &[Value]) -> Vec<&str> {
    diagnostics
        .iter()
        .map(|diagnostic| diagnostic["code"].as_str().unwrap())
        .collect()
}

impl Client {
    pub fn start(sandbox: &Sandbox) -> Self {
        Self::with(sandbox, &mut sandbox.command("lsp --stdio"))
    }

    pub fn with(sandbox: &Sandbox, command: &mut Command) -> Self {
        let mut server = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let (mut output, (sender, messages)) =
            (BufReader::new(server.stdout.take().unwrap()), channel());
        std::thread::spawn(move || {
            std::iter::from_fn(|| read(&mut output)).try_for_each(|message| sender.send(message))
        });
        let directory = sandbox.path().to_owned();
        let mut client = Self {
            server,
            messages,
            directory,
            count: 0,
            texts: BTreeMap::new(),
            published: BTreeMap::new(),
        };
        let forms = json!({
            "hover": {"contentFormat": ["markdown"]},
            "completion": {"completionItem": {"documentationFormat": ["markdown"]}},
            "documentSymbol": {"hierarchicalDocumentSymbolSupport": true},
        });
        client.request(
            "initialize",
            json!({"capabilities": {"textDocument": forms}}),
        );
        client.notify("initialized", json!({}));
        client
    }

    pub fn uri(&self, name: &str) -> String {
        format!("file://{}", self.directory.join(name).display())
    }

    pub fn text(&self, name: &str) -> &str {
        &self.texts[name]
    }

    /// Sends messages in a single write.
    pub fn send(&mut self, messages: &[Value]) {
        let frame = |body: String| format!("Content-Length: {}\r\n\r\n{body}", body.len());
        let bytes: String = messages.iter().map(Value::to_string).map(frame).collect();
        self.server
            .stdin
            .as_mut()
            .unwrap()
            .write_all(bytes.as_bytes())
            .unwrap();
    }

    pub fn notify(&mut self, method: &str, params: Value) {
        self.send(&[json!({"jsonrpc": "2.0", "method": method, "params": params})]);
    }

    /// Fails if the server has caught a panic outside a request.
    fn receive(&mut self) -> Value {
        let message = self
            .messages
            .recv_timeout(TIMEOUT)
            .expect("the server sends a message");
        assert_ne!(message["method"], "window/showMessage", "{message}");
        if message["method"] == "textDocument/publishDiagnostics" {
            assert!(
                !codes(message["params"]["diagnostics"].as_array().unwrap())
                    .contains(&"lsp.internal"),
                "{:#?}",
                self.texts
            );
            self.published.insert(
                message["params"]["uri"].as_str().unwrap().to_owned(),
                message["params"].clone(),
            );
        }
        message
    }

    pub fn response(&mut self, method: &str, params: Value) -> Value {
        self.count += 1;
        let id = self.count;
        self.send(&[json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params})]);
        std::iter::repeat_with(|| self.receive())
            .find(|message| message["id"] == id)
            .unwrap()
    }

    pub fn request(&mut self, method: &str, params: Value) -> Value {
        let response = self.response(method, params.clone());
        assert!(
            response["error"].is_null(),
            "{method} {params}: {response}\n{:#?}",
            self.texts
        );
        response["result"].clone()
    }

    /// Sends a request about a document, with the parameters that any such request needs.
    pub fn ask(&mut self, method: &str, name: &str, offset: usize) -> Value {
        let at = position(self.text(name), offset);
        let params = json!({
            "textDocument": {"uri": self.uri(name)},
            "position": at,
            "range": {"start": at, "end": at},
            "context": {"triggerKind": 1, "includeDeclaration": true, "diagnostics": []},
            "options": {"tabSize": 4, "insertSpaces": false},
        });
        self.request(&format!("textDocument/{method}"), params)
    }

    /// The hover at the last occurrence of a text.
    pub fn hover(&mut self, name: &str, at: &str) -> String {
        let offset = self.text(name).rfind(at).unwrap();
        self.ask("hover", name, offset)["contents"]["value"]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    }

    /// Opens a document or replaces its text, and returns its diagnostics.
    pub fn set(&mut self, name: &str, text: &str) -> Vec<Value> {
        self.count += 1;
        let (uri, version) = (self.uri(name), self.count);
        if self
            .texts
            .insert(name.to_owned(), text.to_owned())
            .is_some()
        {
            self.notify("textDocument/didChange", json!({"textDocument": {"uri": uri, "version": version}, "contentChanges": [{"text": text}]}));
        } else {
            self.notify("textDocument/didOpen", json!({"textDocument": {"uri": uri, "version": version, "languageId": "cue", "text": text}}));
        }
        self.diagnostics_of(name, version)
    }

    /// Sends an incremental change, and returns the new version.
    pub fn edit(&mut self, name: &str, range: std::ops::Range<usize>, new: &str) -> u64 {
        self.count += 1;
        let text = self.texts.get_mut(name).unwrap();
        let change = json!({"range": {"start": position(text, range.start), "end": position(text, range.end)}, "text": new});
        text.replace_range(range, new);
        self.notify("textDocument/didChange", json!({"textDocument": {"uri": self.uri(name), "version": self.count}, "contentChanges": [change]}));
        self.count
    }

    pub fn diagnostics_of(&mut self, name: &str, version: u64) -> Vec<Value> {
        self.wait(name, |published| published["version"] == version)
    }

    /// Waits until the diagnostics of a file have these codes.
    pub fn expect(&mut self, name: &str, expected: &[&str]) -> Vec<Value> {
        self.wait(name, |published| {
            codes(published["diagnostics"].as_array().unwrap()) == expected
        })
    }

    fn wait(&mut self, name: &str, is_awaited: impl Fn(&Value) -> bool) -> Vec<Value> {
        let uri = self.uri(name);
        while !self.published.get(&uri).is_some_and(&is_awaited) {
            self.receive();
        }
        self.published[&uri]["diagnostics"]
            .as_array()
            .unwrap()
            .clone()
    }

    /// Returns the exit code.
    pub fn exit(mut self) -> Option<i32> {
        self.notify("exit", Value::Null);
        self.server.wait().unwrap().code()
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

//! The life cycle of a session.

use pravo_tests::support::sandbox::Sandbox;
use serde_json::{Value, json};

use super::client::Client;

#[test]
fn a_bad_request_gets_an_error_and_the_session_goes_on() {
    let sandbox = Sandbox::new();
    let mut client = Client::start(&sandbox);
    client.send(&[json!([1])]);
    assert_eq!(
        client.response("unheard/of", json!({}))["error"]["code"],
        -32601
    );
    assert_eq!(
        client.response("textDocument/hover", json!({"position": 1}))["error"]["code"],
        -32602
    );
    let elsewhere =
        json!({"textDocument": {"uri": "untitled:1"}, "position": {"line": 9, "character": 9}});
    assert_eq!(client.request("textDocument/hover", elsewhere), Value::Null);
    client.request("shutdown", Value::Null);
    assert_eq!(
        client.response("workspace/symbol", json!({"query": ""}))["error"]["code"],
        -32600
    );
    assert_eq!(client.exit(), Some(0));
    assert_eq!(Client::start(&sandbox).exit(), Some(1));
}

#[test]
fn a_pull_request_cannot_run_the_server() {
    let sandbox = Sandbox::new();
    let output = sandbox
        .command("lsp")
        .env("PRAVO_APPROVALS", sandbox.path())
        .output()
        .unwrap();
    assert!(
        !output.status.success()
            && String::from_utf8_lossy(&output.stderr).contains("run the language server")
    );
}

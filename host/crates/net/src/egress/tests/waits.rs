//! A wait says why it has started, and an interrupt ends it.

use std::sync::Mutex;

use async_trait::async_trait;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::egress::WaitObserver;

/// A user who interrupts the run at its first note.
struct Impatient {
    notes: Mutex<Vec<String>>,
    interrupt: CancellationToken,
}

#[async_trait]
impl WaitObserver for Impatient {
    fn note(&self, text: &str) {
        self.notes.lock().unwrap().push(text.to_owned());
        self.interrupt.cancel();
    }

    async fn interrupted(&self) {
        self.interrupt.cancelled().await;
    }
}

fn observe(client: &Client, interrupt: CancellationToken) -> Arc<Impatient> {
    let notes = Mutex::default();
    let user = Arc::new(Impatient { notes, interrupt });
    client.egress.network.set_wait_observer(user.clone());
    user
}

#[tokio::test(start_paused = true)]
async fn a_login_command_that_hangs_is_named_and_can_be_interrupted() {
    let credential = json!({"bearer": {"command": ["sleep", "600"]}});
    let server = Server::plain(&[Answer::status(200)]).await;
    let client = Client::new(
        json!({"net": [{"host": server.host(), "plain_http": true, "credential": credential}]}),
    );
    let user = observe(&client, CancellationToken::new());
    assert_fails(
        client.plan(server.get()).await,
        ErrorCode::Credential,
        "interrupted while waiting for the login",
    );
    let notes = user.notes.lock().unwrap();
    assert!(
        matches!(&notes[..], [note] if note.contains("sleep")),
        "{notes:?}"
    );
}

#[tokio::test]
async fn a_rate_limit_is_reported_before_the_wait() {
    let server = Server::plain(&[Answer::new(429, "retry-after: 30\r\n", b"")]).await;
    let client = Client::of(&server);
    let user = observe(&client, client.egress.interrupt.clone());
    let request = Request {
        retry: true,
        ..server.get()
    };
    assert_eq!(client.plan(request).await.unwrap().status, 429);
    let note = format!(
        "Waiting to try again: {} is limiting the rate of requests.",
        server.host()
    );
    assert_eq!(*user.notes.lock().unwrap(), [note]);
}

#[tokio::test]
async fn no_wait_outlasts_a_deadline() {
    let server = Server::plain(&[Answer::new(429, "retry-after: 60\r\n", b"")]).await;
    let client = Client::of(&server);
    let within = |milliseconds| Request {
        timeout: Some(std::time::Duration::from_millis(milliseconds)),
        timeout_is_total: true,
        retry: true,
        ..server.get()
    };
    assert_eq!(client.plan(within(50_000)).await.unwrap().status, 429);
    assert_fails(
        client.plan(within(1)).await,
        ErrorCode::Timeout,
        "was not sent",
    );
    assert_eq!(server.requests().len(), 1);
}

//! The number of concurrent reads follows what the gateway sees of a service.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use pravo_tests::support::gateway::Mode;
use pravo_tests::support::root::Root;

/// Long enough for all concurrent reads to overlap, even on a busy machine.
const LATENCY: Duration = Duration::from_millis(700);

const READS: &str = r#"
for i, _ in [for a in [0, 1, 2, 3, 4] for b in [0, 1, 2, 3, 4, 5, 6, 7] {0}] {
    "secret\(i)": $vault.#Data.vault_kv_secret & {path: "secret/item\(i)"}
}
"#;

/// A slow stand-in for Vault, which counts the secrets that are being read.
#[derive(Default)]
struct SlowService {
    in_flight: AtomicUsize,
    most_in_flight: AtomicUsize,
    /// It throttles a read if this many are in flight already.
    capacity: Option<usize>,
    throttled: AtomicUsize,
}

impl SlowService {
    fn start(self) -> (Arc<Self>, String) {
        let service = Arc::new(self);
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let shared = Arc::clone(&service);
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let service = Arc::clone(&shared);
                std::thread::spawn(move || service.respond(client));
            }
        });
        (service, url)
    }

    fn respond(&self, mut client: TcpStream) {
        let lines = BufReader::new(&client).lines().map_while(Result::ok);
        let head: String = lines.take_while(|line| !line.is_empty()).collect();
        if head.starts_with("GET /v1/secret/") {
            let in_flight = self.in_flight.fetch_add(1, Ordering::SeqCst) + 1;
            self.most_in_flight.fetch_max(in_flight, Ordering::SeqCst);
            if self.capacity.is_some_and(|capacity| in_flight > capacity) {
                self.in_flight.fetch_sub(1, Ordering::SeqCst);
                self.throttled.fetch_add(1, Ordering::SeqCst);
                let refusal = "HTTP/1.1 429 Too Many Requests\r\nConnection: close\r\n\r\n";
                let _ = client.write_all(refusal.as_bytes());
                return;
            }
        }
        std::thread::sleep(LATENCY);
        if head.starts_with("GET /v1/secret/") {
            self.in_flight.fetch_sub(1, Ordering::SeqCst);
        }

        let body = r#"{"data": {"type": "kv", "path": "secret/"}}"#;
        let response = format!("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{body}");
        let _ = client.write_all(response.as_bytes());
    }
}

/// The most secrets that a plan reads at once.
fn most_concurrent_reads(settings: &str) -> Option<usize> {
    let service = plan_against(SlowService::default(), settings)?;
    Some(service.most_in_flight.load(Ordering::SeqCst))
}

/// Runs a plan, which has to succeed although its provider never repeats a request.
fn plan_against(service: SlowService, settings: &str) -> Option<Arc<SlowService>> {
    let root = Root::behind_gateway(Mode::Seccomp)?;
    let (service, url) = service.start();
    root.home.write(".vault-token", "a-token-for-this-test");
    let instance = format!(
        "$vault: vault.#Provider & {{address: {url:?}, skip_child_token: true, \
         skip_get_vault_version: true, max_retries: 0}}"
    );
    root.declare(
        &["hashicorp/vault"],
        &format!("{settings}\n{instance}\n{READS}"),
    );
    root.pravo("init --approve").exits(0);
    root.pravo("plan").exits(0);
    Some(service)
}

#[test]
fn a_service_that_keeps_up_gets_more_than_ten_reads_at_once() {
    if let Some(most) = most_concurrent_reads("") {
        assert!(most > 10, "{most}");
    }
}

#[test]
fn an_explicit_parallelism_is_a_fixed_limit() {
    if let Some(most) = most_concurrent_reads("$settings: parallelism: 10") {
        assert!(most <= 10, "{most}");
    }
}

#[test]
fn a_service_that_takes_only_ten_reads_at_once_fails_no_plan() {
    let limited = SlowService {
        capacity: Some(10),
        ..SlowService::default()
    };
    if let Some(service) = plan_against(limited, "") {
        // One step of growth adds five.
        let throttled = service.throttled.load(Ordering::SeqCst);
        assert!((1..=10).contains(&throttled), "{throttled}");
    }
}

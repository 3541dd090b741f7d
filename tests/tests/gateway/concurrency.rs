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

/// Forty reads through Consul's provider, which never repeats a request.
const CONSUL: &str = r#"
$consul: consul.#Provider & {address: "URL", datacenter: "one", token: "a-token-for-this-test"}
for i, _ in [for a in [0, 1, 2, 3, 4] for b in [0, 1, 2, 3, 4, 5, 6, 7] {0}] {
    "secret\(i)": $consul.#Data.consul_keys & {key: [{name: "one", path: "secret/item\(i)"}]}
}
"#;

const VAULT: &str = r#"
$vault: vault.#Provider & {address: "URL", skip_child_token: true, skip_get_vault_version: true}
for i, _ in [for a in [0, 1, 2, 3, 4] for b in [0, 1, 2, 3, 4, 5, 6, 7] {0}] {
    "secret\(i)": $vault.#Data.vault_kv_secret & {path: "secret/item\(i)"}
}
"#;

/// A slow stand-in for Consul and Vault, which counts the secrets that are being read.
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
        let is_for_consul = head.starts_with("GET /v1/kv/");
        let is_secret = is_for_consul || head.starts_with("GET /v1/secret/");
        if is_secret {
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
        if is_secret {
            self.in_flight.fetch_sub(1, Ordering::SeqCst);
        }

        let body = if is_for_consul {
            r#"[{"Value": "dGV4dA=="}]"#
        } else {
            r#"{"data": {"type": "kv", "path": "secret/"}}"#
        };
        let response = format!(
            "HTTP/1.1 200 OK\r\nConnection: close\r\nX-Consul-Index: 1\r\n\
             X-Consul-LastContact: 0\r\n\r\n{body}"
        );
        let _ = client.write_all(response.as_bytes());
    }
}

/// Runs a plan of `code`, which has to succeed.
fn plan_against(service: SlowService, provider: &str, code: &str) -> Option<Arc<SlowService>> {
    let root = Root::behind_gateway(Mode::Seccomp)?;
    let (service, url) = service.start();
    root.home.write(".vault-token", "a-token-for-this-test");
    root.declare(&[provider], &code.replace("URL", &url));
    root.pravo("init --approve").exits(0);
    root.pravo("plan").exits(0);
    Some(service)
}

/// The most secrets that a plan reads at once.
fn most_concurrent_reads(provider: &str, code: &str) -> Option<usize> {
    let service = plan_against(SlowService::default(), provider, code)?;
    Some(service.most_in_flight.load(Ordering::SeqCst))
}

#[test]
fn a_service_that_keeps_up_gets_more_than_ten_reads_at_once() {
    if let Some(most) = most_concurrent_reads("hashicorp/consul", CONSUL) {
        assert!(most > 10, "{most}");
    }
}

#[test]
fn an_explicit_parallelism_is_a_fixed_limit() {
    let code = format!("$settings: parallelism: 10\n{CONSUL}");
    if let Some(most) = most_concurrent_reads("hashicorp/consul", &code) {
        assert!(most <= 10, "{most}");
    }
}

#[test]
fn a_service_that_may_lock_its_clients_out_is_not_probed() {
    if let Some(most) = most_concurrent_reads("hashicorp/vault", VAULT) {
        assert!(most <= 10, "{most}");
    }
}

#[test]
fn a_service_that_takes_only_ten_reads_at_once_fails_no_plan() {
    let limited = SlowService {
        capacity: Some(10),
        ..SlowService::default()
    };
    if let Some(service) = plan_against(limited, "hashicorp/consul", CONSUL) {
        // One step of growth adds five.
        let throttled = service.throttled.load(Ordering::SeqCst);
        assert!((1..=10).contains(&throttled), "{throttled}");
    }
}

//! What the gateway reads from a provider and from a server. The first byte of an input selects
//! the parser. Nothing here opens a socket.
#![no_main]

// `stand_ins` has the two functions that the proxy needs from it.
extern crate self as aws_lc_rs;

#[path = "../../../../../host/crates/net/src/gateway/dns.rs"]
mod dns;
mod egress;
#[allow(dead_code)]
#[path = "../../../../../host/crates/net/src/gateway/names.rs"]
mod names;
#[allow(dead_code)]
#[path = "../../../../../host/crates/net/src/gateway/proxy.rs"]
mod proxy;
mod requests;
mod stand_ins;

use std::io::Cursor;
use std::sync::LazyLock;

use libfuzzer_sys::{Corpus, fuzz_target};
use pravo_model::capability::{Host, ReadRule};
use simple_dns::Packet;
use tokio::runtime::{Builder, Runtime};

use egress::streams;
use names::Names;
use stand_ins::*;

const PASSWORD: &str = "password";

static RUNTIME: LazyLock<Runtime> =
    LazyLock::new(|| Builder::new_current_thread().enable_time().build().unwrap());

fuzz_target!(|input: &[u8]| -> Corpus { pravo_fuzz::run(input, 32, check) });

fn check(input: &[u8]) {
    let Some((parser, bytes)) = input.split_first() else {
        return;
    };
    let text = &*String::from_utf8_lossy(bytes);
    let client = || tokio::io::join(Cursor::new(bytes.to_vec()), tokio::io::sink());
    let gateway = || Gateway {
        names: Names::new("search corp.example", "", ""),
        proxy: proxy::ProxyLogin::new().unwrap(),
        has_password: text.contains(PASSWORD),
    };
    match parser {
        b'd' => drop(gateway().answer(bytes)),
        b't' => drop(RUNTIME.block_on(gateway().serve_dns(client()))),
        b'p' => RUNTIME.block_on(gateway().serve_proxy_client(client())),
        b'n' => check_names(text),
        b's' => streams::check(bytes),
        _ => drop(requests::check(bytes)),
    }
}

impl Gateway {
    /// A reply repeats the question, and its address leads back to the name.
    fn answer(&self, query: &[u8]) -> Option<Vec<u8>> {
        let is_unknown = |name: &str| name.ends_with(".invalid");
        let reply = dns::answer(query, is_unknown, |name| {
            let address = self.names.address(name).ok()?;
            let destination = self.names.destination((address, 443).into());
            assert!(
                destination.http_hosts().any(|host| host.name() == name),
                "{name}"
            );
            Some(address)
        })?;
        assert!(reply.len() <= 512);
        let [asked, answered] = [query, &reply].map(|bytes| Packet::parse(bytes).unwrap());
        assert_eq!(asked.id(), answered.id());
        assert_eq!(asked.questions[0].qname, answered.questions[0].qname);
        Some(reply)
    }
}

fn check_names(text: &str) {
    let names = Names::new(text, text, text);
    for address in [
        names.address("a.corp.example").unwrap(),
        [127, 0, 0, 1].into(),
    ] {
        let destination = names.destination((address, 443).into());
        destination.http_hosts().for_each(|host| check_host(&host));
    }
    if let Ok(host) = text.parse() {
        check_host(&host);
    }
    if let Ok(rule) = text.parse::<ReadRule>() {
        assert_eq!(rule.to_string().parse::<ReadRule>().unwrap(), rule);
    }
}

/// A host has one spelling, and its address is the one that a URL with its name leads to.
fn check_host(host: &Host) {
    assert_eq!(&host.to_string().parse::<Host>().unwrap(), host);
    assert!(host.includes(host), "{host}");
    if host.address().is_some() {
        assert_eq!(
            url::Host::parse(host.name())
                .unwrap()
                .to_string()
                .parse::<Host>()
                .unwrap()
                .address(),
            host.address()
        );
    }
}

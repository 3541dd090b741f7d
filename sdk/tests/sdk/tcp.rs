//! TCP connections, and hosts that come from the provider's settings.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use pravo_sdk::http::ErrorCode;
use pravo_sdk::tcp::Connection;
use pravo_sdk::testing::{Dialogue, Lab, with_tcp_server};
use pravo_sdk::{Configuration, Context, Provider, Resource, Result};

use crate::{assert_fails, value};

#[derive(Configuration)]
struct Cache {
    #[pravo(required)]
    host: String,
}

#[derive(Resource)]
#[pravo(name = "key")]
struct Key {
    #[pravo(required)]
    name: String,
}

impl Resource for Key {
    type Configuration = Cache;

    fn create(planned: Self, context: &Context<'_, Cache>) -> Result<Self> {
        let mut connection = Connection::open(&context.configuration.host, 6379)?;
        connection.start_tls()?;
        connection.send(b"SET ")?;
        connection.send(planned.name.as_bytes())?;
        connection.receive(2)?;
        Ok(planned)
    }
}

fn lab() -> Lab {
    let needs = r#"{"net": [{"host": {"setting": "host", "default_port": 6379}, "tcp": true}]}"#;
    Lab::with_needs(
        Provider::configured("1.0.0", Ok).resource::<Key>(),
        &value!({"host": "cache.invalid"}),
        needs,
    )
    .unwrap()
}

#[test]
fn a_lab_grants_the_configured_host_and_plays_a_dialogue() -> Result<()> {
    let (mut lab, key) = (lab(), value!({"name": "a"}));
    let server = |reply: &str| Dialogue::new().expect_tls().expect("SET a").reply(reply);
    server("OK").run(|| lab.create("key", &key))?;
    assert_fails(
        server("O").run(|| lab.create("key", &key)),
        "TCP cache.invalid:6379: the server closed the connection",
    );
    lab.allow(r#"{"net": ["cache.invalid:6379"]}"#)?;
    assert_fails(
        server("OK").run(|| lab.create("key", &key)),
        r#"add {"host":"cache.invalid:6379","tcp":true} to "net" in the provider's needs"#,
    );
    Ok(())
}

#[test]
#[should_panic(expected = r#"the provider sent "b" at the step expect("a")"#)]
fn other_bytes_fail_the_test() {
    drop(
        Dialogue::new()
            .expect_tls()
            .expect("SET a")
            .run(|| lab().create("key", &value!({"name": "b"}))),
    );
}

#[test]
fn a_real_server_can_be_the_other_end() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let mut connection = with_tcp_server(
        move |_, _| TcpStream::connect(address),
        || Connection::open("cache.invalid", 6379),
    )
    .unwrap();
    connection.set_read_timeout(Some(Duration::from_millis(1)));
    assert_eq!(connection.receive(1).unwrap_err().code, ErrorCode::Timeout);
    connection.set_read_timeout(None);
    listener
        .accept()
        .unwrap()
        .0
        .write_all(b"one\ntwo\n")
        .unwrap();
    assert_eq!(
        BufReader::new(connection)
            .lines()
            .map(std::io::Result::unwrap)
            .collect::<Vec<_>>(),
        ["one", "two"]
    );
}

//! The AWS provider behind the gateway, with services that are down or do not exist.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use pravo_tests::support::gateway::Mode;
use pravo_tests::support::parts::program;
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::Ran;

/// More than the attempts of one request.
const FAILED_LOGINS: usize = 6;

/// Runs its arguments in new namespaces, next to a name server that knows no names.
const WITHOUT_NAMES: &str = r#"
import socket, subprocess, sys, threading
subprocess.check_call(["ip", "link", "set", "lo", "up"])
for name in "resolv.conf", "nsswitch.conf":
    subprocess.check_call(["mount", "--bind", name, "/etc/" + name])
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
def serve():
    while True:
        query, client = server.recvfrom(512)
        server.sendto(query[:2] + b"\x85\x83" + query[4:], client)
threading.Thread(target=serve, daemon=True).start()
sys.exit(subprocess.call(sys.argv[1:]))
"#;

/// An initialised root that asks STS who it is.
fn root(endpoint: &str, settings: &str) -> Option<Root> {
    Mode::Namespace.require()?;
    let mut root = Root::new()?;
    root.set("AWS_ENDPOINT_URL", endpoint)
        .set("AWS_ACCESS_KEY_ID", "AKIAOFTHEOPERATOR001")
        .set("AWS_SECRET_ACCESS_KEY", "secret-of-the-operator");
    root.declare(
        &["hashicorp/aws"],
        &format!(
            r#"$settings: gateway: true
            $aws: aws.#Provider & {{region: "eu-west-1", {settings}}}
            me: $aws.#Data.aws_caller_identity
            out: me.account_id"#
        ),
    );
    root.pravo("init --approve").exits(0);
    Some(root)
}

/// Plays an STS whose first session ends at once, and that is down for the next logins.
fn answer(mut client: &TcpStream, logins: &AtomicUsize) -> io::Result<()> {
    let (mut reader, mut length, mut form) = (BufReader::new(client), 0, String::new());
    for line in reader.by_ref().lines() {
        match line?.split_once(": ") {
            Some(("content-length", value)) => length = value.parse().unwrap(),
            None if length > 0 => break,
            _ => {}
        }
    }
    reader.take(length).read_to_string(&mut form)?;
    let result = |action: &str, fields: &str| {
        format!("<{action}Response><{action}Result>{fields}</{action}Result></{action}Response>")
    };
    let session = |year: u32| {
        let keys = format!(
            "<Credentials><AccessKeyId>ASIAOFTHESESSION0001</AccessKeyId>\
             <SecretAccessKey>secret</SecretAccessKey><SessionToken>token</SessionToken>\
             <Expiration>{year}-01-01T00:00:00Z</Expiration></Credentials>"
        );
        result("AssumeRole", &keys)
    };
    let identity = "<Account>123456789012</Account><Arn>arn:aws:iam::123456789012:user/a</Arn>";
    let login = form
        .contains("AssumeRole")
        .then(|| logins.fetch_add(1, Ordering::Relaxed));
    let (status, body) = match login {
        None => (200, result("GetCallerIdentity", identity)),
        Some(0) => (200, session(2000)),
        Some(1..=FAILED_LOGINS) => (503, String::new()),
        Some(_) => (200, session(2200)),
    };
    write!(
        client,
        "HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n{body}"
    )
}

#[test]
fn an_expired_session_is_renewed_after_an_outage() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let Some(root) = root(
        &format!("http://{}", listener.local_addr().unwrap()),
        r#"assume_role: [{role_arn: "arn:aws:iam::123456789012:role/deploy"}]"#,
    ) else {
        return;
    };
    let logins = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&logins);
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let _ = answer(&client, &counted);
        }
    });
    root.apply();
    assert!(logins.load(Ordering::Relaxed) > 1 + FAILED_LOGINS);
}

#[test]
fn a_host_that_does_not_exist_fails_by_name() {
    let Some(root) = root("https://sts.nowhere.test", "") else {
        return;
    };
    let Some(python) = program("ip").and(program("python3")) else {
        return;
    };
    root.write(
        "resolv.conf",
        "nameserver 127.0.0.1\nsearch one.test two.test\n",
    );
    root.write("nsswitch.conf", "hosts: dns\n");
    let python = python.to_string_lossy();
    let wrapper = [
        "unshare",
        "--map-root-user",
        "--net",
        "--mount",
        &python,
        "-c",
        WITHOUT_NAMES,
    ];
    Ran::from(root.command_through(&wrapper, "plan").output().unwrap())
        .exits(1)
        .says(&["lookup sts.nowhere.test", "no such host"]);
}

#[test]
fn a_refused_check_of_the_account_is_not_blamed_on_the_provider() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let host = listener.local_addr().unwrap();
    let settings = format!(
        r#"skip_credentials_validation: true, skip_requesting_account_id: true
        $allow: net: [{{host: "{host}", private: true, requests: ["logs:CreateLogGroup"]}}]"#
    );
    let Some(root) = root(&format!("http://{host}"), &settings) else {
        return;
    };
    root.edit(
        "$aws.#Data.aws_caller_identity",
        r#"$aws.#Resource.aws_cloudwatch_log_group & {name: "web"}"#,
    );
    root.edit("me.account_id", "me.name");

    let plan = root.pravo("plan").exits(0).says(&[
        "pravo asked the provider hashicorp/aws for its account",
        "sts:GetCallerIdentity",
    ]);
    assert!(
        !plan.stderr.contains("hashicorp/aws tried"),
        "{}",
        plan.stderr
    );
}

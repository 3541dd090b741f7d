//! Remote states on real stores, which `bench/stores.py` starts, and on servers that answer badly.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::process::{Command, Stdio};

use pravo_tests::support::guest::component;
use pravo_tests::support::parts::Script;
use pravo_tests::support::sandbox::{Ran, Sandbox, binary, environment, repository};

const ROOT: &str = r#"package demo

import "pravo.dev/providers/hashicorp/random"

$random: random.#Provider

pet: $random.#Resource.random_pet
$publish: name: pet.id
"#;

fn s3(port: &str) -> String {
    format!(r#"s3: {{bucket: "infra", key: "shop/prod", endpoint: "http://127.0.0.1:{port}"}}"#)
}

fn checkout(store: &str) -> Sandbox {
    let sandbox = Sandbox::initialised(ROOT);
    connect(&sandbox, store);
    sandbox
}

fn connect(sandbox: &Sandbox, store: &str) {
    sandbox.write(
        "aws",
        "\u{feff}[default]\r\naws_access_key_id = test\r\naws_secret_access_key = test\r\n",
    );
    use_store(sandbox, store);
}

fn use_store(sandbox: &Sandbox, store: &str) {
    sandbox.write(
        "state.cue",
        format!("package demo\n$settings: state: {{{store}}}\n"),
    );
}

/// A command that has the credentials of the test's stores, and no others.
fn command(sandbox: &Sandbox, line: &str) -> Command {
    let mut command = sandbox.command(line);
    command
        .env_clear()
        .envs(environment())
        .env("HOME", sandbox.path());
    command.envs([
        ("AWS_SHARED_CREDENTIALS_FILE", "aws"),
        ("AWS_EC2_METADATA_DISABLED", "true"),
        ("PGUSER", "pravo"),
        ("PGPASSWORD", "test"),
    ]);
    command
}

fn ran(command: &mut Command) -> Ran {
    command.output().expect("it starts").into()
}

fn run(sandbox: &Sandbox, line: &str) -> Ran {
    ran(&mut command(sandbox, line))
}

fn script(name: &str) -> Command {
    let mut python = Command::new("python3");
    python
        .arg("-B")
        .arg(repository().join("tests/bench").join(name))
        .envs(environment());
    python
}

fn on_store(kind: &str, needs: &str, settings: fn(&str) -> String) {
    let Some((_server, port)) = Script::store(kind, needs) else {
        return;
    };
    let port = port.to_string();
    a_team_shares(&settings(&port));
    a_run_loses_its_lock(&settings(&port).replace("shop/prod", "shop/test"));
    ran(script("kill_remote.py")
        .args([binary(), component("trace")])
        .args([
            "--store",
            kind,
            "--port",
            &port,
            "--rounds",
            "4",
            "--history-rounds",
            "1",
        ]))
    .exits(0);
}

fn a_team_shares(store: &str) {
    let (one, two) = (checkout(""), checkout(store));
    run(&one, "apply --auto-approve").exits(0);
    let first = run(&one, "state show pet").stdout;
    ran(command(&one, "state move-to").arg(store)).exits(0);
    use_store(&one, store);
    assert!(
        run(&two, "plan").exits(0).stdout.contains("planned 0 of 1"),
        "the fingerprint key has moved too"
    );

    let mut asking = command(&one, "apply --replace pet")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    assert!(
        BufReader::new(asking.stdout.as_mut().unwrap())
            .lines()
            .any(|line| line.unwrap().starts_with("Graph:"))
    );
    run(&two, "apply --wait 10ms").exits(1).says(&[
        "Waiting up to 10ms",
        &format!("is locked by \"apply\", process {}", asking.id()),
    ]);
    assert!(
        run(&two, "state lock --break")
            .stdout
            .starts_with("Broke the lock of \"apply\"")
    );
    run(&two, "apply --auto-approve --replace pet").exits(0);
    asking.stdin.take().unwrap().write_all(b"yes\n").unwrap();
    assert!(
        !Ran::from(asking.wait_with_output().unwrap())
            .exits(1)
            .stdout
            .contains("Destroying")
    );

    let encrypted =
        format!(r#"{store}, encryption: keys: [{{command: ["echo", "a key of the team"]}}]"#);
    use_store(&two, &encrypted);
    run(&two, "state rekey").exits(0);
    run(&one, "plan")
        .exits(1)
        .says(&["is encrypted, but no key is configured"]);
    let reader = checkout("");
    reader.write(
        "roots.cue",
        format!(
            "package demo\n$settings: roots: shop: {{{encrypted}}}\n$roots: shop: name: \
             string\nname: $roots.shop.name"
        ),
    );
    assert_eq!(
        run(&reader, "output name").exits(0).stdout,
        run(&two, "output pet.id").stdout
    );
    run(&two, "state rekey --decrypt").exits(0);

    ran(command(&one, "state move-to").arg(r#"redb: path: "pravo.state""#)).exits(0);
    run(&one, "plan").exits(1).says(&["has moved to"]);
    use_store(&one, "");
    assert_eq!(run(&one, "state show pet --at 1").exits(0).stdout, first);
}

/// Applies a create that waits until `meanwhile` has returned.
fn apply_with_a_pause(sandbox: &Sandbox, flags: &str, meanwhile: impl FnOnce()) -> Ran {
    let mut apply = command(sandbox, &format!("apply --auto-approve {flags}"));
    let mut apply = apply
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let marker = sandbox.path().join("paused");
    while !marker.exists() && apply.try_wait().unwrap().is_none() {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    if marker.exists() {
        meanwhile();
        std::fs::remove_file(marker).unwrap();
    }
    apply.wait_with_output().unwrap().into()
}

fn a_run_loses_its_lock(store: &str) {
    const CODE: &str = r#"package demo
import "pravo.dev/providers/test/trace"
$trace: trace.#Provider & {$source: "file:./trace.wasm", $allow: fs: [{path: ".", access: "write"}]}
db: $trace.#Resource.trace_object & {name: "db", behavior: "pause"}
"#;
    let [one, two] = [CODE; 2].map(Sandbox::with);
    for sandbox in [&one, &two] {
        sandbox.write("trace.wasm", std::fs::read(component("trace")).unwrap());
        sandbox.pravo("init --approve").exits(0);
        connect(sandbox, store);
    }
    apply_with_a_pause(&one, "", || {
        run(&two, "state lock --break").exits(0);
        // The first run can still write until another one has taken the lock.
        run(&two, "state recover").exits(0);
    })
    .exits(1)
    .says(&["the result for db could not be recorded"]);

    apply_with_a_pause(&two, "--retry db", || {
        run(&one, "plan").says(&["are not in the state yet", "pravo state recover"]);
    })
    .exits(0);
    run(&one, "state recover")
        .exits(1)
        .prints(&["could not be recorded"]);
    run(&one, "state recover --discard").exits(0);
    run(&one, "state recover")
        .exits(0)
        .prints(&["Nothing is left"]);
}

#[test]
fn moto() {
    on_store("moto", "moto_server", s3);
}

#[test]
fn seaweedfs() {
    on_store("seaweedfs", "weed", s3);
}

#[test]
fn postgres() {
    on_store("postgres", "initdb", |port| {
        format!(r#"postgres: {{url: "postgres://127.0.0.1:{port}/postgres", name: "shop/prod"}}"#)
    });
}

/// A server that gives every request the same answer; its port.
fn answering(answer: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let _ = stream
                .read(&mut [0; 8192])
                .and_then(|_| stream.write_all(answer.as_bytes()))
                .and_then(|()| stream.read_to_end(&mut Vec::new()));
        }
    });
    port
}

#[test]
fn bad_answers_are_explained() {
    let http = |status: u16, body: &str| {
        format!(
            "HTTP/1.1 {status} X\r\nConnection: close\r\nETag: \"1\"\r\nContent-Length: \
             {}\r\n\r\n{body}",
            body.len()
        )
    };
    let sandbox = checkout("");
    for (answer, expected) in [
        (http(507, ""), "the backend is full: HTTP 507"),
        (
            http(403, "<Code>AccessDenied</Code>"),
            "access is denied: HTTP 403, AccessDenied",
        ),
        (
            http(403, "<Code>RequestTimeTooSkewed</Code>"),
            "the clock of this machine is wrong",
        ),
        (
            http(404, "<Code>NoSuchBucket</Code>"),
            "The bucket or the database must exist",
        ),
        (
            http(404, "<html>"),
            "the server did not respond like an object store",
        ),
        (http(200, "<html>"), "its manifest was not written by pravo"),
        (
            http(200, "").replace("Length: 0", "Length: 99999999999"),
            "manifest is larger than 512 MiB",
        ),
        ("nonsense\r\n".to_owned(), "invalid HTTP"),
    ] {
        use_store(&sandbox, &s3(&answering(answer)));
        run(&sandbox, "apply --auto-approve")
            .exits(1)
            .says(&["s3://infra/shop/prod", expected]);
    }
    use_store(
        &sandbox,
        &format!(r#"{}, timeout: "1s""#, s3(&answering(String::new()))),
    );
    run(&sandbox, "plan")
        .exits(1)
        .says(&["the backend did not respond within 1s"]);
    run(&sandbox, "validate").exits(0);
}

#[test]
fn tags_choose_the_state_of_every_command() {
    let sandbox = checkout("");
    run(&sandbox, "apply --auto-approve").exits(0);
    use_store(&sandbox, "redb: path: string @tag(file)");
    run(&sandbox, "state rm pet").exits(1).says(&["-t "]);
    run(&sandbox, "apply --auto-approve -t file=live").exits(0);
    run(&sandbox, "apply --auto-approve -t file=live").exits(0);
    assert_eq!(
        run(&sandbox, "state log -t file=live")
            .stdout
            .lines()
            .count(),
        1,
        "a run without changes is not listed"
    );
    for line in [
        "state mv pet dog",
        "state list",
        "state show dog",
        "show",
        "state log",
        "state diff 0 1",
        "state pull",
        "state rm dog",
    ] {
        assert!(
            run(&sandbox, &format!("{line} -t file=live"))
                .exits(0)
                .stdout
                .contains("dog"),
            "{line}"
        );
    }
}

#[test]
fn errors_do_not_tell_the_secrets_of_another_root() {
    let giver = Sandbox::initialised(&format!(
        "{ROOT}key: $random.#Resource.random_password & {{length: 20, special: false}}\n$publish: \
         {{one: key.result, all: [key.result]}}"
    ));
    giver.pravo("apply --auto-approve").exits(0);
    let secret = giver.pravo("output --raw key.result").exits(0).stdout;
    for wrong in [
        "$roots: db: one: int",
        "$roots: db: all: [...int]",
        "$roots: db: all: int",
        "$roots: db: int",
        "$roots: db: _, x: $roots.db.all[0] & 1",
    ] {
        let reader = Sandbox::initialised(&format!(
            "package demo\n$settings: roots: db: redb: path: {:?}\n{wrong}",
            giver.path().join("pravo.state")
        ));
        let error = reader.pravo("plan").exits(1).stderr;
        assert!(!error.contains(&secret), "{error}");
    }
}

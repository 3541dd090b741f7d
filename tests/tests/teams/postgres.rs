//! States in PostgreSQL: which table a role finds, and that pravo connects exactly where psql does.

use std::os::unix::fs::{MetadataExt as _, PermissionsExt, chown};
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use pravo_tests::support::parts::{START_TIMEOUT, program};
use pravo_tests::support::sandbox::{Ran, Sandbox, environment};
use pravo_tests::support::services::Postgres;

const ROOT: &str = r#"package demo
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
pet: $random.#Resource.random_pet
"#;

/// A checkout that is also the home directory of its user.
struct Checkout(Sandbox);

impl Checkout {
    fn new() -> Self {
        Self(Sandbox::initialised(ROOT))
    }

    fn run(&self, mut command: Command) -> Ran {
        command
            .current_dir(self.0.path())
            .env_clear()
            .envs(environment())
            .env("HOME", self.0.path());
        command.output().expect("it starts").into()
    }

    fn pravo(&self, fields: &str, line: &str) -> Ran {
        self.0.write(
            "state.cue",
            format!(
                "package demo\n$settings: state: {{postgres: {{{fields}}}, timeout: \"5s\"}}\n"
            ),
        );
        let _ = std::fs::remove_dir_all(self.0.path().join(".pravo/state"));
        self.run(self.0.command(line))
    }

    fn program(&self, name: &str, arguments: &[&str]) -> Ran {
        let mut command = Command::new(name);
        command.args(arguments);
        self.run(command)
    }

    /// Checks that psql and pravo both connect, or both refuse.
    #[track_caller]
    fn assert_connects(&self, url: &str, expected: bool) -> Ran {
        let psql = self.program("psql", &["-Xw", url, "-c", "select 1"]);
        assert_eq!(psql.code == 0, expected, "psql {url}: {}", psql.stderr);
        let pravo = self.pravo(&format!("name: \"shop\", url: {url:?}"), "state list");
        assert_eq!(pravo.code == 0, expected, "pravo {url}: {}", pravo.stderr);
        pravo
    }
}

#[test]
fn a_state_that_a_role_cannot_see_is_not_taken_for_a_new_one() {
    let Some(server) = Postgres::start() else {
        return;
    };
    let fields = |role: &str, more: &str| {
        format!(
            r#"name: "shop", url: "postgres://{role}:test@127.0.0.1:{}/postgres", {more}"#,
            server.port
        )
    };
    server.sql(
        "create role deploy login password 'test'; create role reader login password 'test'; \
         revoke create on schema public from public",
    );
    let (one, two) = (Checkout::new(), Checkout::new());

    one.pravo(&fields("deploy", ""), "apply --auto-approve")
        .exits(1)
        .says(&[
            "may not create the table",
            "CREATE SCHEMA pravo AUTHORIZATION",
        ]);
    server.sql("create schema authorization deploy");
    one.pravo(&fields("deploy", ""), "apply --auto-approve")
        .exits(0);

    for schema in ["", r#"schema: "deploy""#] {
        two.pravo(&fields("reader", schema), "plan")
            .exits(1)
            .says(&[
                "cannot read",
                r#"GRANT USAGE ON SCHEMA "deploy" TO "reader""#,
            ]);
    }
    server.sql(
        "grant usage on schema deploy to reader; grant select on deploy.pravo_state to reader",
    );
    two.pravo(&fields("reader", ""), "plan --detailed-exitcode")
        .exits(0);

    // This role could mean a state of its own.
    two.pravo(&fields("pravo", ""), "plan").exits(1).says(&[
        r#"it is in "deploy".pravo_state"#,
        "$settings.state.postgres.schema",
    ]);
    two.pravo(
        &fields("pravo", r#"schema: "deploy""#),
        "plan --detailed-exitcode",
    )
    .exits(0);

    server.sql("alter table deploy.pravo_state enable row level security");
    two.pravo(&fields("reader", r#"schema: "deploy""#), "plan")
        .exits(1)
        .says(&["row-level security"]);

    // With two tables, a role keeps the one that it has always used.
    let separate = fields("pravo", r#"schema: "Odd \"name\"""#);
    assert!(
        Checkout::new()
            .pravo(&separate, "apply --auto-approve")
            .exits(0)
            .stdout
            .contains("1 added")
    );
    one.pravo(&fields("deploy", ""), "plan --detailed-exitcode")
        .exits(0);
    assert_eq!(
        server.sql("select count(*) from pg_class where relname = 'pravo_state'"),
        "2"
    );
}

#[test]
fn writes_are_durable_without_a_setting_of_the_session() {
    let Some(server) = Postgres::start() else {
        return;
    };
    server.sql("alter database postgres set synchronous_commit = off");
    let fields = format!(
        r#"name: "shop", url: "postgres://pravo:test@127.0.0.1:{}/postgres""#,
        server.port
    );
    let checkout = Checkout::new();
    checkout.pravo(&fields, "apply --auto-approve").exits(0);
    // A deferred trigger runs at the commit; an ordinary one, before the statement has changed the
    // setting.
    server.sql(
        "create table seen (moment text, setting text);
        create function note() returns trigger language plpgsql as
            $$ begin insert into seen values (tg_when, current_setting('synchronous_commit')); return new; end $$;
        create trigger early before insert or update on pravo_state for each row execute function note();
        create constraint trigger late after insert or update on pravo_state initially deferred for each row execute function note()",
    );
    checkout
        .pravo(&fields, "apply --auto-approve --replace pet")
        .exits(0);
    assert_eq!(
        server.sql("select distinct moment, setting from seen order by 1"),
        "AFTER|on\nBEFORE|off"
    );
}

#[test]
fn connection_strings_mean_what_they_mean_to_psql() {
    let Some(server) = Postgres::start() else {
        return;
    };
    server.sql("create role me login password 'a?b c'");
    let (port, checkout) = (server.port, Checkout::new());
    let url = format!("postgres://pravo:test@127.0.0.1:{port}/postgres");
    checkout.0.write(
        ".pg_service.conf",
        format!("# the team's\n[infra]\nhost=127.0.0.1\nport={port}\nuser=me\ndbname=postgres\n"),
    );
    checkout.0.write(
        "passwords",
        format!("localhost:1:*:me:wrong\n127.0.0.1:{port}:postgres:me:a?b c\n"),
    );
    std::fs::set_permissions(
        checkout.0.path().join("passwords"),
        PermissionsExt::from_mode(0o600),
    )
    .unwrap();
    for accepted in [
        format!("postgres://me:a?b%20c@127.0.0.1:{port}/postgres"),
        format!(
            "{url}?gssencmode=disable&client_encoding=UTF8&keepalives_count=3&sslsni=0&\
             tcp_user_timeout=9000&sslcompression=0"
        ),
        format!(
            "{url}?sslmode=allow&target_session_attrs=prefer-standby&fallback_application_name=x&\
             ssl_min_protocol_version=TLSv1.3"
        ),
        format!("host=127.0.0.1 port = {port} user=me password='a?b c' dbname=postgres"),
        "service=infra passfile=passwords".to_owned(),
        format!("postgres://me@%2Fnowhere:1,127.0.0.1:{port}/postgres?passfile=passwords"),
    ] {
        checkout.assert_connects(&accepted, true);
    }
    for (refused, reason) in [
        (
            format!("{url}?sslmode=require"),
            "server does not support TLS",
        ),
        (format!("{url}?gssencmode=require"), "gssencmode=require"),
        (format!("{url}?colour=red"), "colour"),
        (
            url.replace(":test", ":wrong"),
            "password authentication failed",
        ),
        ("service=infra".to_owned(), "the server asks for a password"),
        (
            "service=other".to_owned(),
            r#"the service "other" is not defined"#,
        ),
    ] {
        checkout.assert_connects(&refused, false).says(&[reason]);
    }
}

/// Makes the server present the chain `NAME.crt` with the key `NAME.key`.
fn present(server: &Postgres, checkout: &Checkout, name: &str) {
    let directory = PathBuf::from(server.sql("show data_directory"));
    for (setting, file) in [
        ("ssl_cert_file", format!("{name}.crt")),
        ("ssl_key_file", format!("{name}.key")),
    ] {
        let copy = directory.join(&file);
        std::fs::copy(checkout.0.path().join(&file), &copy).unwrap();
        chown(&copy, Some(directory.metadata().unwrap().uid()), None).unwrap();
        server.sql(&format!("alter system set {setting} = '{file}'"));
    }
    server.sql("alter system set ssl = on");
    server.sql("select pg_reload_conf()");
    let started = Instant::now();
    while server.sql("show ssl_cert_file") != format!("{name}.crt") {
        assert!(
            started.elapsed() < START_TIMEOUT,
            "PostgreSQL does not load its settings"
        );
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Most of these follow the recipes in PostgreSQL's manual.
const CERTIFICATES: &str = r#"
set -e
key="-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
own() { openssl req -x509 $key -keyout $1.key -out $1.crt -subj /CN=$2 -days 2; }
signed() {
  printf "$4" > extensions
  openssl req -new $key -keyout $1.key -subj /CN=$2 | openssl x509 -req -CA $3.crt -CAkey $3.key -out $1.crt -days ${5:-2} ${4:+-extfile extensions}
  [ $3 = root ] || cat $3.crt >> $1.crt
}
own root authority; own other authority; own self localhost
signed plain localhost root
signed expired localhost root "" -1
signed renamed localhost root "subjectAltName=DNS:db.example"
signed client localhost root "extendedKeyUsage=clientAuth"
signed middle middle root "basicConstraints=critical,CA:true"; signed deep localhost middle
signed limited limited root "basicConstraints=critical,CA:true\nnameConstraints=permitted;DNS:example"; signed outside db.test limited
signed leaf leaf root "basicConstraints=CA:false"; signed forged localhost leaf
key="-newkey rsa:2048 -nodes"; signed rsa localhost root
"#;

#[test]
fn certificates_are_judged_as_psql_judges_them() {
    let (Some(server), Some(_)) = (Postgres::start(), program("openssl")) else {
        return;
    };
    let checkout = Checkout::new();
    checkout.program("sh", &["-c", CERTIFICATES]).exits(0);
    let url = |host: &str, mode: &str| {
        format!(
            "host={host} hostaddr=127.0.0.1 port={} user=pravo password=test dbname=postgres \
             {mode}",
            server.port
        )
    };
    for (certificate, authority, host, is_signed, is_named) in [
        ("self", "self", "localhost", true, true),
        ("self", "root", "localhost", false, false),
        ("plain", "root", "LOCALHOST", true, true),
        ("plain", "root", "db.example", true, false),
        ("plain", "other", "localhost", false, false),
        ("rsa", "root", "localhost", true, true),
        ("deep", "root", "localhost", true, true),
        ("renamed", "root", "localhost", true, false),
        ("renamed", "root", "db.example", true, true),
        ("expired", "root", "localhost", false, false),
        ("client", "root", "localhost", false, false),
        ("outside", "root", "db.test", false, false),
        ("forged", "root", "localhost", false, false),
    ] {
        present(&server, &checkout, certificate);
        eprintln!("{certificate} with the authority {authority}");
        checkout.assert_connects(&url(host, "sslmode=require"), true);
        checkout.assert_connects(
            &url(
                host,
                &format!("sslmode=verify-ca sslrootcert={authority}.crt"),
            ),
            is_signed,
        );
        checkout.assert_connects(
            &url(
                host,
                &format!("sslmode=verify-full sslrootcert={authority}.crt"),
            ),
            is_named,
        );
    }
    present(&server, &checkout, "rsa");
    checkout.assert_connects(
        &url(
            "localhost",
            "sslmode=require ssl_max_protocol_version=TLSv1.2 channel_binding=require",
        ),
        true,
    );
}

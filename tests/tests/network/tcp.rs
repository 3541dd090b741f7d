//! A provider that takes its host from its settings and speaks PostgreSQL's protocol, against a
//! real server with TLS.

use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::Path;
use std::time::{Duration, Instant};

use pravo_tests::support::guest;
use pravo_tests::support::parts::START_TIMEOUT;
use pravo_tests::support::services::Postgres;

use super::*;

const ACCESS: &str = "hostssl all app 127.0.0.1/32 password\nhostssl all robot 127.0.0.1/32 \
                      cert\nhost all pravo 127.0.0.1/32 scram-sha-256\n";
const APPLY: &str = "apply --auto-approve";
const RETRY: &str = "apply --auto-approve --retry shop";
const TRUSTING: &[(&str, &str)] = &[("SSL_CERT_FILE", "ca.pem")];

/// Starts a server that accepts `app` with a password and `robot` with a certificate, both only
/// over TLS. `project` gets the certificates.
fn postgres(project: &Sandbox) -> Option<Postgres> {
    let postgres = Postgres::start()?;
    let (mut robot, key) = (
        rcgen::CertificateParams::default(),
        rcgen::KeyPair::generate().unwrap(),
    );
    robot
        .distinguished_name
        .push(rcgen::DnType::CommonName, "robot");
    let robot = robot.self_signed(&key).unwrap().pem();
    let (certificate, server_key) = (
        CERTIFICATE.cert.pem(),
        CERTIFICATE.signing_key.serialize_pem(),
    );
    let data = postgres.sql("show data_directory");
    for (name, text) in [
        ("server.crt", certificate.as_str()),
        ("server.key", &server_key),
        ("clients.crt", &robot),
        ("pg_hba.conf", ACCESS),
    ] {
        let path = Path::new(&data).join(name);
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(&path, PermissionsExt::from_mode(0o600)).unwrap();
        chown(
            &path,
            Some(Path::new(&data).metadata().unwrap().uid()),
            None,
        )
        .unwrap();
    }
    postgres.sql(
        "create role app superuser login password 'sesame'; create role robot superuser login",
    );
    for statement in [
        "alter system set ssl_ca_file = 'clients.crt'",
        "alter system set ssl = on",
        "select pg_reload_conf()",
    ] {
        postgres.sql(statement);
    }
    let started = Instant::now();
    while !postgres.accepts("app", "sesame") {
        assert!(
            started.elapsed() < START_TIMEOUT,
            "PostgreSQL did not turn TLS on"
        );
        std::thread::sleep(Duration::from_millis(50));
    }
    for (name, pem) in [
        ("ca.pem", certificate),
        ("robot.pem", robot),
        ("robot.key", key.serialize_pem()),
    ] {
        project.write(name, pem);
    }
    project.write(
        "postgres.wasm",
        std::fs::read(guest::component("postgres")).unwrap(),
    );
    Some(postgres)
}

fn configure(project: &Sandbox, fields: &str) {
    let provider =
        format!("$pg: postgres.#Provider & {{$source: \"file:postgres.wasm\", {fields}}}");
    project.write(
        "provider.cue",
        format!("package demo\nimport \"pravo.dev/providers/test/postgres\"\n{provider}\n"),
    );
}

fn schemas(postgres: &Postgres) -> String {
    postgres.sql("select nspname from pg_namespace where nspname like 'shop%' order by 1")
}

#[test]
fn a_database_is_managed_over_tls() {
    let project = Sandbox::new();
    let Some(postgres) = postgres(&project) else {
        return;
    };
    let app = |host: &str| {
        format!(
            r#"host: "{host}", port: {}, user: "app", password: "sesame""#,
            postgres.port
        )
    };
    configure(&project, &app("127.0.0.1"));
    specify(
        &project,
        r#"shop: $pg.#Resource.postgres_schema & {name: "shop"}"#,
    );
    let approval = format!(
        "test/postgres may send anything over TCP, even during a plan, to 127.0.0.1:{} (from the \
         setting host)",
        postgres.port
    );
    assert!(
        run(&project, "init --approve", &[])
            .exits(0)
            .stdout
            .contains(&approval)
    );
    run(&project, "init --check", &[]).exits(0);

    run(&project, APPLY, &[])
        .exits(1)
        .says(&["certificate signed by unknown authority"]);
    run(&project, RETRY, TRUSTING).exits(0);
    assert_eq!(schemas(&postgres), "shop");
    assert_eq!(
        run(&project, "output shop.tls --raw", &[]).stdout.trim(),
        "TLSv1.3"
    );
    postgres.sql("drop schema shop");
    run(&project, "apply --auto-approve --refresh all", TRUSTING).exits(0);
    assert_eq!(schemas(&postgres), "shop");

    let unreviewed = [TRUSTING[0], ("PRAVO_APPROVALS", ".")];
    run(&project, "plan --refresh all", &unreviewed)
        .exits(1)
        .says(&["with PRAVO_APPROVALS set, pravo does not open TCP connections"]);

    specify(&project, "");
    run(&project, APPLY, TRUSTING).exits(0);
    assert_eq!(schemas(&postgres), "");

    specify(
        &project,
        r#"shop: $pg.#Resource.postgres_schema & {name: "shop"}"#,
    );
    configure(&project, &app("localhost"));
    run(&project, "plan", &[]).exits(1).says(&[
        "it needs net localhost:",
        "which was not approved; run pravo init",
    ]);
    run(&project, "init --check", &[])
        .exits(1)
        .says(&["pravo.lock is out of date", "during a plan, to localhost:"]);
    project.write("target.lock", project.read("pravo.lock").unwrap());
    run(
        &project,
        "init --approve",
        &[("PRAVO_APPROVALS", "pravo.lock")],
    )
    .exits(1)
    .says(&["does not approve: net localhost:"]);
    configure(&project, &app("https://*.invalid"));
    run(&project, "init --approve", &[])
        .exits(1)
        .says(&["$pg: the setting host does not name a host that can be allowed"]);
    assert_eq!(project.read("target.lock"), project.read("pravo.lock"));
}

#[test]
fn the_host_presents_the_client_certificate_and_notices_a_lost_connection() {
    let project = Sandbox::new();
    let Some(postgres) = postgres(&project) else {
        return;
    };
    let grant = |setting: &str| {
        let terms = r#"tcp: true, authority: file: "ca.pem", credential: tls: {certificate: file: "robot.pem", key: file: "robot.key"}"#;
        configure(
            &project,
            &format!(
                r#"host: "127.0.0.1", port: {}, user: "robot", $allow: net: [{{host: {setting}, {terms}}}]"#,
                postgres.port
            ),
        );
        run(&project, "init --approve", &[])
    };
    grant(r#"setting: "hots""#)
        .exits(1)
        .says(&["takes its host from hots, but the provider has no such setting"]);
    grant(r#"{setting: "host", port_setting: "port"}"#).exits(0);
    specify(
        &project,
        r#"shop: $pg.#Resource.postgres_schema & {name: "shop"}"#,
    );
    run(&project, APPLY, &[]).exits(0);
    assert_eq!(schemas(&postgres), "shop");

    specify(
        &project,
        r#"shop: $pg.#Resource.postgres_schema & {name: "shop2", setup: "select 1/0"}"#,
    );
    run(&project, APPLY, &[])
        .exits(1)
        .says(&["division by zero"]);
    // The host does not know the protocol, so it cannot tell that the server has refused.
    run(&project, "plan", &[])
        .exits(1)
        .says(&["a create was interrupted"]);
    specify(
        &project,
        r#"shop: $pg.#Resource.postgres_schema & {name: "shop2", setup: "commit; select pg_terminate_backend(pg_backend_pid())"}"#,
    );
    run(&project, RETRY, &[]).exits(1);
    assert_eq!(schemas(&postgres), "shop2");
    let plan = run(&project, "plan", &[]);
    assert!((plan.stdout + &plan.stderr).contains("interrupted"));
}

//! The OCI client against a registry that misbehaves, and OpenTofu's `oci_mirror`.

use std::fmt::Debug;

use pravo_files::Environment;
use pravo_registry::ContentHash;
use pravo_registry::binary::Platform;
use pravo_registry::oci::{Client, Descriptor, Error, Repository, Scheme};
use serde_json::json;

use crate::project::{EXECUTABLE, Project, fails, zip};
use crate::server::{Answer, CERTIFICATE, Server, ok, redirect, status};

const TAGS: &str = "/v2/acme/thing/tags/list";
/// `me:secret` in base64.
const LOGIN: &str = "bWU6c2VjcmV0";

/// A registry, another host, and a client that has a login for the registry.
struct Setup {
    registry: Server,
    other: Server,
    client: Client,
    environment: Environment,
    _home: Project,
}

impl Setup {
    fn new(registry: Server) -> Self {
        let home = Project::new();
        home.write(
            ".docker/config.json",
            format!(
                "\u{feff}{}",
                json!({"auths": {&registry.host: {"auth": LOGIN}}, "credHelpers": null})
            ),
        );
        let paths = [
            ("HOME", home.path("")),
            (
                "SSL_CERT_FILE",
                home.write("ca.pem", CERTIFICATE.cert.pem()),
            ),
        ];
        let other = Server::start();
        // Every test also shows that a registry on this machine is not reached through a proxy.
        let environment = Environment::from_iter(paths)
            .with_variable("ALL_PROXY", format!("http://{}", other.host));
        Self {
            registry,
            other,
            client: Client::new(&environment),
            environment,
            _home: home,
        }
    }

    fn repository(&self) -> Repository<'_> {
        self.client.repository(
            &format!("{}/acme/thing", self.registry.host)
                .parse()
                .unwrap(),
        )
    }

    /// Makes the registry ask for a token before it gives an answer.
    fn protect(&self, path: &str, answer: Answer) {
        self.registry.set("/token", ok(r#"{"token": "granted"}"#));
        self.registry.set(path, answer);
        self.registry.first(
            path,
            challenge(&format!("https://{}/token", self.registry.host)),
        );
    }
}

fn challenge(realm: &str) -> Answer {
    Answer::Whole(
        401,
        format!("WWW-Authenticate: Bearer realm=\"{realm}\"\r\n"),
        Vec::new(),
    )
}

fn page(tags: &[&str], next: &str) -> Answer {
    Answer::Whole(
        200,
        format!("Link: <{next}>; rel=\"next\"\r\n"),
        json!({"tags": tags}).to_string().into(),
    )
}

fn blob_path(blob: &Descriptor) -> String {
    format!("/v2/acme/thing/blobs/{}", blob.digest)
}

#[track_caller]
fn refuses<T: Debug>(result: Result<T, Error>, expected: &str) {
    let error = result.expect_err(expected).to_string();
    assert!(error.contains(expected), "no {expected:?} in: {error}");
}

#[test]
fn pages_are_followed_but_not_for_ever_or_elsewhere() {
    let setup = &Setup::new(Server::start());
    let Setup {
        registry, other, ..
    } = setup;
    registry.set(TAGS, ok(r#"{"tags": null}"#));
    registry.first(TAGS, page(&["b"], "list?last=b"));
    registry.first(TAGS, page(&["a"], &format!("{TAGS}?last=a")));
    assert_eq!(setup.repository().tags().unwrap(), ["a", "b"]);
    registry.set(TAGS, page(&["a"], "/gone"));
    refuses(setup.repository().tags(), "/gone returned 404");
    registry.set(TAGS, page(&["a"], "?last=a"));
    refuses(setup.repository().tags(), "its list repeats itself");
    registry.set(TAGS, page(&["a"], &format!("https://{}/more", other.host)));
    refuses(
        setup.repository().tags(),
        "its list continues on another host",
    );
    assert_eq!(other.requests("/"), []);
}

#[test]
fn a_token_is_requested_for_the_scope_of_the_challenge() {
    for (asked, expected) in [("metadata_read", 2), ("pull", 1)] {
        let setup = Setup::new(Server::start());
        let registry = &setup.registry;
        let challenge = format!(
            "WWW-Authenticate: Bearer realm=\"https://{}/token\",scope=\"repository:acme/thing:{asked}\"\r\n",
            registry.host
        );
        registry.set("/token", ok(r#"{"token": "granted"}"#));
        registry.set(TAGS, ok(r#"{"tags": ["a"]}"#));
        registry.first(TAGS, Answer::Whole(401, challenge, Vec::new()));
        assert_eq!(setup.repository().tags().unwrap(), ["a"]);

        let line = &registry.request_lines()[1];
        for action in ["pull", asked] {
            let scope = format!("scope=repository%3Aacme%2Fthing%3A{action}");
            assert!(line.contains(&scope), "{line}");
        }
        assert_eq!(line.matches("scope=").count(), expected, "{line}");
    }
}

#[test]
fn a_rate_limit_is_reported_in_the_registrys_words() {
    let setup = Setup::new(Server::start());
    let body = json!({"errors": [{"code": "TOOMANYREQUESTS", "message": "100 pulls a day"}]});
    let answer = Answer::Whole(429, "Retry-After: 0\r\n".into(), body.to_string().into());
    setup.registry.set(TAGS, answer);

    let error = setup.repository().tags().unwrap_err();
    assert!(error.help().starts_with("The server limits the rate"));
    refuses::<()>(Err(error), "429 Too Many Requests: 100 pulls a day");
}

#[test]
fn no_credential_follows_a_redirect_or_answers_another_host() {
    let setup = &Setup::new(Server::start());
    let Setup {
        registry, other, ..
    } = setup;
    let blob = Descriptor::of("text/plain", b"contents");
    setup.protect(
        &blob_path(&blob),
        redirect(&format!("https://{}/first", other.host)),
    );
    other.set("/first", redirect("/second"));
    other.set("/second", ok("contents"));
    assert_eq!(setup.repository().blob(&blob, 100).unwrap(), b"contents");
    assert_eq!(
        registry.requests("/"),
        [
            None,
            Some(format!("Basic {LOGIN}")),
            Some("granted".to_owned())
        ]
    );
    other.set(
        "/second",
        challenge(&format!("https://{}/token", other.host)),
    );
    refuses(setup.repository().blob(&blob, 100), "/second returned 401");
    assert_eq!(other.requests("/"), [None, None, None, None]);
    registry.set(
        &blob_path(&blob),
        redirect(&format!("http://{}/plain", other.host)),
    );
    refuses(
        setup.repository().blob(&blob, 100),
        "it redirects from https to another scheme",
    );
}

#[test]
fn an_upload_to_another_host_has_no_credential() {
    let setup = &Setup::new(Server::start());
    setup.protect(
        "/v2/acme/thing/blobs/uploads/",
        Answer::Whole(
            202,
            format!("Location: https://{}/up?a=b\r\n", setup.other.host),
            Vec::new(),
        ),
    );
    setup.other.set("/up", status(201));
    setup.repository().push_blob("text/plain", b"").unwrap();
    assert_eq!(setup.other.requests("/"), [None]);
}

#[test]
fn sizes_and_digests_are_checked() {
    let setup = &Setup::new(Server::start());
    let blob = Descriptor::of("text/plain", b"contents");
    refuses(
        setup.repository().blob(&blob, 7),
        "of 8 bytes is too large: the limit is 7 bytes",
    );
    for (answer, expected) in [
        (
            ok("CONTENTS"),
            "is not what its digest promises: its hash is sha256:",
        ),
        (ok("content"), "it has 7 bytes, the manifest says 8"),
        (
            ok("contents!"),
            "it has more than the 8 bytes in the manifest",
        ),
        (
            Answer::Cut(1 << 40),
            "it has more than the 8 bytes in the manifest",
        ),
        (Answer::Cut(8), "failed: "),
    ] {
        setup.registry.set(&blob_path(&blob), answer);
        refuses(setup.repository().blob(&blob, 100), expected);
    }
    let manifest = r#"{"schemaVersion": 2}"#;
    setup.registry.set(
        &format!("/v2/acme/thing/manifests/{}", blob.digest),
        ok(manifest),
    );
    refuses(
        setup.repository().manifest_by_digest(blob.digest),
        "is not what its digest promises",
    );
    for (answer, expected) in [
        (
            Answer::Whole(
                200,
                format!("Docker-Content-Digest: {}\r\n", blob.digest),
                manifest.into(),
            ),
            "is not what its digest promises",
        ),
        (Answer::Cut(5 << 20), "is too large"),
        (ok("<html>"), "its answer is not the expected JSON"),
    ] {
        setup.registry.set("/v2/acme/thing/manifests/1.0.0", answer);
        refuses(setup.repository().manifest("1.0.0"), expected);
    }
}

#[test]
fn a_stalled_answer_times_out() {
    let mut setup = Setup::new(Server::start());
    setup.registry.set(TAGS, Answer::Stalled);
    for (timeout, expected) in [
        ("1", "timed out after 1 s"),
        ("soon", "must be a positive number of seconds"),
    ] {
        setup.client = Client::new(
            &setup
                .environment
                .clone()
                .with_variable("PRAVO_REGISTRY_TIMEOUT", timeout),
        );
        refuses(setup.repository().tags(), expected);
    }
}

#[test]
fn referrers_come_from_the_api_or_else_from_a_tag() {
    let (setup, subject) = (&Setup::new(Server::start()), ContentHash::of(b"subject"));
    for path in [
        format!("manifests/sha256-{}", subject.hex()),
        format!("referrers/{subject}"),
    ] {
        let referrer = Descriptor::of("text/plain", path.as_bytes());
        setup.registry.set(
            &format!("/v2/acme/thing/{path}"),
            ok(json!({"schemaVersion": 2, "manifests": [referrer]}).to_string()),
        );
        assert_eq!(setup.repository().referrers(subject).unwrap(), [referrer]);
    }
}

#[test]
fn a_caller_can_choose_the_scheme_and_the_token() {
    let setup = &Setup::new(Server::without_tls());
    setup.registry.set(TAGS, ok(r#"{"tags": ["a"]}"#));
    assert_eq!(
        setup
            .repository()
            .with_scheme(Scheme::Http)
            .with_token("own".to_owned())
            .tags()
            .unwrap(),
        ["a"]
    );
    assert_eq!(setup.registry.requests(TAGS), [Some("own".to_owned())]);
}

/// A project whose only installation method is a mirror, which has one version with this archive.
fn mirrored(archive: &[u8]) -> (Project, Server) {
    let (mut project, server) = (Project::new(), Server::start());
    project.set(
        "SSL_CERT_FILE",
        project.write("ca.pem", CERTIFICATE.cert.pem()),
    );
    project.configure(&format!(
        "oci_mirror {{\nrepository_template = \"{}/${{namespace}}/${{type}}\"\ninclude = \
         [\"acme/*\"]\n}}",
        server.host
    ));
    let layer = Descriptor::of("archive/zip", archive);
    let target = json!({"schemaVersion": 2, "layers": [layer]}).to_string();
    let digest = ContentHash::of(target.as_bytes());
    let platform = Platform::current().to_string();
    let (os, architecture) = platform.split_once('_').unwrap();
    let entries = [os, "plan9"].map(|os| {
        let platform = json!({"os": os, "architecture": architecture});
        json!({"mediaType": "", "digest": digest, "size": target.len(), "artifactType": "application/vnd.opentofu.provider-target", "platform": platform})
    });
    let index = json!({"schemaVersion": 2, "artifactType": "application/vnd.opentofu.provider", "manifests": entries});
    server.set(TAGS, ok(r#"{"tags": ["latest", "v2.0.0", "1.0.0_own"]}"#));
    server.set("/v2/acme/thing/manifests/1.0.0_own", ok(index.to_string()));
    server.set(&format!("/v2/acme/thing/manifests/{digest}"), ok(target));
    server.set(&blob_path(&layer), ok(archive));
    (project, server)
}

#[test]
fn a_binary_is_installed_from_an_oci_mirror() {
    let archive = zip(EXECUTABLE, "genuine");
    let (project, server) = mirrored(&archive);
    assert_eq!(project.installs(), "genuine");
    let lock = project.lock().text();
    assert!(
        lock.contains("version = \"1.0.0+own\"")
            && lock.contains(&format!("zh:{}", ContentHash::of(&archive).hex())),
        "{lock}"
    );
    project.clear_caches();
    server.set(
        &blob_path(&Descriptor::of("", &archive)),
        ok(zip(EXECUTABLE, "forgery")),
    );
    fails(project.init(), "is not what its digest promises");
    assert_eq!(project.cached(), 0);
}

#[test]
fn a_mirror_is_refused_if_its_archive_escapes_or_its_template_is_ambiguous() {
    let (project, _server) = mirrored(&zip(&format!("../{EXECUTABLE}"), "escaped"));
    fails(project.init(), "is not a valid package");
    assert_eq!(project.cached(), 0);
    for (template, expected) in [
        (
            "127.0.0.1:1/${namespace}/${type}",
            "repository_template must contain ${hostname}",
        ),
        ("127.0.0.1:1/${name}", "repository_template may use only"),
        ("${type}", "is not a valid repository"),
    ] {
        project.configure(&format!(
            "oci_mirror {{ repository_template = \"{template}\" }}"
        ));
        fails(project.init(), expected);
    }
}

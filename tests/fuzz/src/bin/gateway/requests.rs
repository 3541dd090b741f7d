//! Tells reads from writes. An input is `METHOD HOST/PATH`, headers, an empty line and a body.

use std::sync::LazyLock;

use pravo_fuzz::first_line;
use pravo_model::capability::{Grants, HttpRequest};
use pravo_net::gateway::fuzzing::host_of;
use serde_json::json;
use url::Url;

/// The same hosts without and with rules for reads.
static GRANTS: LazyLock<[Grants; 2]> = LazyLock::new(|| {
    let grant = |host: &str, service: &str| json!({"host": host, "credential": {"provider": {"service": service}}});
    let mut net = vec![json!("plain")];
    net.extend(["mock", "*.mock.test", "*.amazonaws.com"].map(|host| grant(host, "aws")));
    net.extend(
        ["cloudflare", "datadog", "github", "kubernetes", "vault"].map(|name| grant(name, name)),
    );
    let reads = [
        "POST /graphql",
        "POST /api",
        "POST plain/*/search?q=*",
        "sts:AssumeRole",
    ];
    [json!({"net": net}), json!({"net": net, "reads": reads})]
        .map(|grants| serde_json::from_value(grants).unwrap())
});

pub fn check(input: &[u8]) -> Option<()> {
    let (line, mut body) = first_line(input);
    let (method, target) = str::from_utf8(line).ok()?.split_once(' ')?;
    let url = Url::parse(&format!("https://{target}")).ok()?;
    let mut headers = Vec::new();
    loop {
        let line;
        (line, body) = first_line(body);
        let line = String::from_utf8_lossy(line);
        let Some((name, value)) = line.split_once(':') else {
            break;
        };
        headers.push((name.to_owned(), value.trim().into()));
    }
    let request = HttpRequest {
        method,
        host: &host_of(&url)?,
        path: url.path(),
        query: url.query().unwrap_or_default(),
        headers: &headers,
        body: Some(body),
    };
    request.check_sendable().ok()?;
    let [grants, with_rules] = &*GRANTS;
    request.aws_action(grants);
    let is_stated = request.check_read(with_rules).is_ok();
    if !is_stated
        && request.service(grants).is_none()
        && let Some(members) = body.strip_prefix(b"{\"")
        && headers == [("Content-Type".to_owned(), "application/json".into())]
    {
        let padded = [br#"{"\ud800": "\ud800", ""#, members].concat();
        let padded = HttpRequest {
            body: Some(&padded),
            ..request
        };
        assert!(
            padded.check_read(with_rules).is_err(),
            "a member has hidden the others"
        );
    }
    request.check_read(grants).ok()?;

    assert!(is_stated, "a rule has made a read into a write");
    request.check_aws_credentials(grants).unwrap();
    if request.service(grants).is_none() {
        assert!(matches!(method, "GET" | "HEAD" | "OPTIONS"));
    }
    let passes_with = |headers: &[_]| {
        HttpRequest { headers, ..request }
            .check_read(grants)
            .is_ok()
    };
    let mut changed = headers.clone();
    changed
        .iter_mut()
        .for_each(|(name, _)| name.make_ascii_uppercase());
    assert!(passes_with(&changed), "the case of a header's name matters");
    changed.push(("X-HTTP-Method-Override".to_owned(), "DELETE".into()));
    assert!(!passes_with(&changed), "an override has passed");
    Some(())
}

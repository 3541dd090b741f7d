use serde_json::{Value, json};

use super::*;

fn check(grants: &Value, line: &str, headers: &[(&str, &str)], body: &str) -> Result<(), Denial> {
    let (method, target) = line.split_once(' ').unwrap();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let headers = headers
        .iter()
        .map(|&(name, value)| (name.to_owned(), value.as_bytes().to_vec()));
    HttpRequest {
        method,
        host: &"x.a.example:443".parse().unwrap(),
        path,
        query,
        headers: &Vec::from_iter(headers),
        body: Some(body.as_bytes()),
    }
    .check_listed(&serde_json::from_value(grants.clone()).unwrap())
}

fn listing(rules: &[&str]) -> Value {
    json!({"host": "x.a.example", "requests": rules})
}

#[test]
fn the_rule_in_a_refusal_allows_the_request() {
    for line in ["GET /users", "PUT /a%2Fb?recurse&page=2"] {
        let Err(Denial::Unlisted(_, rule)) = check(&json!({"net": [listing(&[])]}), line, &[], "")
        else {
            panic!("{line} was not refused");
        };
        check(&json!({"net": [listing(&[&rule])]}), line, &[], "").unwrap();
    }
}

#[test]
fn no_other_grant_widens_a_list() {
    let wildcard = json!({"host": "*.a.example", "requests": []});
    for net in [
        json!([listing(&[]), "x.a.example", "x.a.example:443"]),
        json!([listing(&[]), "*.a.example"]),
        json!([listing(&[]), listing(&["GET /"])]),
        json!([wildcard, "x.a.example"]),
    ] {
        assert!(
            check(&json!({"net": net}), "GET /", &[], "").is_err(),
            "{net}"
        );
    }
    let sites = json!({"net": ["x.a.example", {"host": "b.example:443", "requests": []}]});
    check(&sites, "GET /", &[], "").unwrap();
    assert!(check(&sites, "GET /", &[("Host", "b.example")], "").is_err());
}

#[test]
fn a_read_counts_as_listed_but_allows_no_mutation() {
    let grants = json!({"net": [listing(&[])], "reads": ["POST /graphql"]});
    let send = |body| {
        check(
            &grants,
            "POST /graphql",
            &[("content-type", "application/json")],
            body,
        )
    };
    send(r#"{"query": "{ a }"}"#).unwrap();
    assert!(send(r#"{"query": "mutation { a }"}"#).is_err());
}

#[test]
fn an_override_is_refused() {
    let grants = json!({"net": [listing(&["POST /a", "POST /a?_method=*"])]});
    for outcome in [
        check(&grants, "POST /a", &[("X-HTTP-Method-Override", "PUT")], ""),
        check(&grants, "POST /a", &[("X-Original-URL", "/users")], ""),
        check(&grants, "POST /a?_method=PUT", &[], ""),
        check(&grants, "POST /a", &[], "_method=PUT"),
    ] {
        assert!(
            matches!(outcome, Err(Denial::BypassesList(_))),
            "{outcome:?}"
        );
    }
}

#[test]
fn an_action_of_aws_is_listed_by_name() {
    let mut grant = listing(&["ec2:CreateVpc"]);
    grant["credential"] = json!({"aws": {"region": "r", "service": "ec2"}});
    let form = [("content-type", "application/x-www-form-urlencoded")];
    let send = |body| check(&json!({"net": [grant]}), "POST /", &form, body);
    send("Action=CreateVpc").unwrap();
    assert!(
        send("Action=DeleteVpc")
            .unwrap_err()
            .to_string()
            .contains("ec2:DeleteVpc")
    );
    assert!(send("Action=CreateVpc&Action=DeleteVpc").is_err());
}

#[test]
fn an_approval_covers_only_shorter_lists() {
    let widening = [
        listing(&[]),
        listing(&["GET /a"]),
        listing(&["GET /a", "GET /b"]),
        json!("x.a.example"),
    ]
    .map(|grant| Host::try_from(grant).unwrap());
    for (i, approved) in widening.iter().enumerate() {
        for (j, asked) in widening.iter().enumerate() {
            assert_eq!(approved.covers(asked), i >= j, "{i} {j}");
        }
    }
}

#[test]
fn a_list_excludes_tcp() {
    assert!(Host::try_from(json!({"host": "db:1", "tcp": true, "requests": []})).is_err());
    let grants: Grants = serde_json::from_value(json!({"net": [listing(&[])]})).unwrap();
    let connect = |port| grants.check_no_list(&Host::tcp("x.a.example", port).unwrap());
    assert!(connect(443).is_err() && connect(5432).is_ok());
}

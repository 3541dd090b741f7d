//! The wildcard for encoded names in a list of requests.

use std::collections::BTreeMap;

use pravo_model::capability::ReadRule;

use super::*;

/// `Lab` in the TypeScript SDK runs the same table.
#[test]
fn the_wildcard_matches_no_way_out_of_its_folder() {
    let table: BTreeMap<String, Vec<String>> =
        serde_json::from_str(include_str!("../../../sdk/typescript/tests/names.json")).unwrap();
    let host = "a.example".parse().unwrap();
    for (kind, segments) in table {
        for segment in segments {
            let matched = ["GET /a/*", "GET /a/{*}"].map(|rule| {
                let rule: ReadRule = rule.parse().unwrap();
                rule.matches("GET", &host, &format!("/a/{segment}"), "")
            });
            assert_eq!(matched, [kind == "both", kind != "neither"], "{segment}");
        }
    }
}

#[test]
fn a_refusal_names_the_rule_that_allows_such_names() {
    let server = Server::service("https");
    let plan = |rule: &str, name: &str| {
        let project = project(&grant(&server.host, &format!("requests: [{rule:?}]")));
        fetch(&project, &format!("{}/vhosts/{name}", server.url), "");
        run(&project, "plan", &[])
    };
    plan("GET /vhosts/*", "%2F")
        .exits(1)
        .says(&["\"GET /vhosts/{*}\""]);
    plan("GET /vhosts/{*}", "..%2Fusers")
        .exits(1)
        .says(&["not listed"]);
    plan("GET /vhosts/{*}", "%2F").exits(0);
    assert_eq!(server.take(), ["GET /vhosts/%2F HTTP/2.0"]);
}

use pravo_model::Value;
use pravo_model::capability::HttpRequest;
use pravo_secrets::masker::Masker;
use serde_json::json;

/// The list for objects with these attributes, after these requests.
fn proposed(attributes: &[(&str, &str)], requests: &[&str]) -> serde_json::Value {
    let (journal, recorder) = super::tests::start(json!({"net": ["a.example"]}));
    let (grants, host) = (recorder.grants(), "a.example:443".parse().unwrap());
    for &(name, text) in attributes {
        recorder.note_names(&Value::object([(name, Value::string(text))]));
    }
    for line in requests {
        let (method, path) = line.split_once(' ').unwrap();
        let request = HttpRequest {
            method,
            host: &host,
            path,
            query: "",
            headers: &[],
            body: Some(&[]),
        };
        recorder.note(|used| used.add_host(&grants, &host));
        recorder.note_request(&grants, &request, method == "GET");
    }
    let used = recorder.activity(&Masker::default()).used;
    let proposal = journal.instances()["$one"].propose_requests(&used).unwrap();
    json!(proposal.allow)["net"][0]["requests"].clone()
}

#[test]
fn a_single_folder_does_not_open_its_parent() {
    assert_eq!(
        proposed(
            &[("path_prefix", "teams/shop/")],
            &["GET /kv/teams/shop/", "PUT /kv/teams/shop/a"]
        ),
        json!([
            "GET /kv/teams/shop/",
            "GET /kv/teams/shop/*/**",
            "PUT /kv/teams/shop/*/**"
        ])
    );
}

#[test]
fn a_realm_and_its_collections_stay_even_if_objects_have_their_names() {
    assert_eq!(
        proposed(
            &[("realm_id", "shop"), ("id", "shop"), ("name", "clients")],
            &[
                "GET /admin/realms/shop/clients",
                "PUT /admin/realms/shop",
                "PUT /admin/realms/shop/users/7"
            ]
        ),
        json!([
            "GET /admin/realms/shop/clients",
            "PUT /admin/realms/shop",
            "PUT /admin/realms/shop/users/*"
        ])
    );
}

#[test]
fn a_parent_stays_only_if_all_requests_share_it() {
    let names = [("name", "ops"), ("name", "web")];
    let requests = ["PUT /teams/ops/members/1", "PUT /teams/web/members/2"];
    assert_eq!(
        proposed(&names, &requests[..1]),
        json!(["PUT /teams/ops/members/*"])
    );
    assert_eq!(
        proposed(&names, &requests),
        json!(["PUT /teams/*/members/*"])
    );
}

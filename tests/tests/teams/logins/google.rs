//! Which credentials open a state in Google Cloud Storage.

use serde_json::{Value, json};

use super::mock::{Answer, Request};
use super::{SECRET, Team};

const STORE: &str = r#"gcs: {bucket: "infra", key: "shop", endpoint: "$URL"}"#;

fn services(request: &Request) -> Option<Answer> {
    Some(match request.path.as_str() {
        "/sts" => Answer::token(&format!(
            "federated<{}",
            request.field("subject_token").replace(SECRET, "token")
        )),
        "/strict-sts" => {
            let token = format!("federated<{}", request.field("subject_token"));
            Answer::new(
                200,
                json!({"access_token": token, "issued_token_type": "access_token", "token_type": "Bearer", "expires_in": 3600}).to_string(),
            )
        }
        "/oauth" => Answer::token("user"),
        "/revoked" => Answer::new(
            400,
            r#"{"error": "invalid_grant", "error_description": "Token has been expired or revoked."}"#,
        ),
        "/actions" if request.identity() == "job" => Answer::new(200, r#"{"value": "actions"}"#),
        path if path.ends_with(":generateAccessToken") => {
            let token = format!("{}<{}", path.rsplit(['/', ':']).nth(1)?, request.identity());
            Answer::new(
                200,
                json!({"accessToken": token, "expireTime": "2099-01-01T00:00:00Z"}).to_string(),
            )
        }
        path if path.starts_with("/computeMetadata/")
            && request.header("metadata-flavor") == "Google" =>
        {
            Answer::token("metadata")
        }
        _ => return None,
    })
}

fn external(source: Value) -> Value {
    let kind = "urn:ietf:params:oauth:token-type:jwt";
    json!({"type": "external_account", "audience": "pool", "subject_token_type": kind, "token_url": "$URL/sts", "credential_source": source})
}

fn user(path: &str) -> Value {
    json!({"type": "authorized_user", "client_id": "i", "client_secret": SECRET, "refresh_token": SECRET, "token_uri": format!("$URL/{path}")})
}

#[test]
fn each_source_ranks_as_in_terraform() {
    let team = Team::new(STORE, services);
    assert_eq!(
        team.identity(
            "SERVICE_ACCOUNT=deploy@example.com | GOOGLE_SERVICE_ACCOUNT=deploy@example.com | \
             GOOGLE_CREDENTIALS="
        ),
        "metadata"
    );

    let impersonation = "$URL/v1/projects/-/serviceAccounts/deploy:generateAccessToken";
    let format = json!({"type": "json", "subject_token_field_name": "value"});
    let mut actions = external(
        json!({"url": "$URL/actions", "headers": {"Authorization": "Bearer job"}, "format": format}),
    );
    actions["service_account_impersonation_url"] = impersonation.into();
    let impersonated = json!({"type": "impersonated_service_account", "service_account_impersonation_url": impersonation, "source_credentials": user("oauth")});
    let mut program = external(
        json!({"executable": {"command": "$HOME/bin/print-token", "timeout_millis": 30000}}),
    );
    program["token_url"] = "$URL/strict-sts".into();
    let printed = json!({"version": 1, "success": true, "token_type": "urn:ietf:params:oauth:token-type:jwt", "id_token": "program"});
    team.program("print-token", &format!("echo '{printed}'"));
    team.write("token", "s3cr3t\n");
    team.write(
        "pool.json",
        &format!("\u{feff}{}\r\n", external(json!({"file": "$HOME/token"}))),
    );
    team.write(
        ".config/gcloud/application_default_credentials.json",
        &user("oauth").to_string(),
    );
    for (variables, identity) in [
        ("CLOUDSDK_CONFIG=empty", "user"),
        (
            "GOOGLE_APPLICATION_CREDENTIALS=pool.json",
            "federated<token",
        ),
        (
            &format!("GOOGLE_APPLICATION_CREDENTIALS=pool.json | GOOGLE_CREDENTIALS={actions}"),
            "deploy<federated<actions",
        ),
        (
            &format!("GOOGLE_CREDENTIALS=pool.json | GOOGLE_BACKEND_CREDENTIALS={impersonated}"),
            "deploy<user",
        ),
        (
            &format!("GOOGLE_CREDENTIALS={program} | GOOGLE_EXTERNAL_ACCOUNT_ALLOW_EXECUTABLES=1"),
            "federated<program",
        ),
        (
            "GOOGLE_CREDENTIALS=pool.json | GOOGLE_OAUTH_ACCESS_TOKEN=given\n",
            "given",
        ),
        (
            "GOOGLE_BEARER_TOKEN=given | GOOGLE_IMPERSONATE_SERVICE_ACCOUNT=state@example.com",
            "state@example.com<given",
        ),
    ] {
        assert_eq!(
            team.identity(&format!("PRAVO_LOG=trace | {variables}")),
            identity,
            "{variables}"
        );
    }
}

#[test]
fn a_service_account_signs_its_own_token() {
    let team = Team::new(STORE, services);
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_RSA_SHA256)
        .unwrap()
        .serialize_pem();
    let account = json!({"type": "service_account", "project_id": "p", "client_email": "a@example.com", "private_key_id": "1", "private_key": key});
    team.write("key.json", &account.to_string());
    for name in [
        "GOOGLE_APPLICATION_CREDENTIALS",
        "GOOGLE_SERVICE_ACCOUNT",
        "SERVICE_ACCOUNT",
    ] {
        assert!(
            team.identity(&format!("{name}=key.json"))
                .starts_with("eyJ"),
            "{name}"
        );
    }
    let url = "$URL/deploy:generateAccessToken";
    let impersonated = json!({"type": "impersonated_service_account", "service_account_impersonation_url": url, "source_credentials": account});
    assert!(
        team.identity(&format!("GOOGLE_CREDENTIALS={impersonated}"))
            .starts_with("deploy<eyJ")
    );
}

#[test]
fn a_failed_login_is_explained_and_no_other_is_tried() {
    let team = Team::new(STORE, services);
    team.write("token.json", r#"{"other": "s3cr3t"}"#);
    team.write("revoked.json", &user("revoked").to_string());
    team.write("no-field.json", &external(json!({"file": "token.json", "format": {"type": "json", "subject_token_field_name": "id"}})).to_string());
    team.write(
        "no-file.json",
        &external(json!({"file": "absent"})).to_string(),
    );
    let errors = team.errors(&[
        "GCE_METADATA_HOST=$HOST/none",
        "GOOGLE_APPLICATION_CREDENTIALS=absent.json",
        "GOOGLE_CREDENTIALS=s3cr3t",
        r#"GOOGLE_CREDENTIALS={"private_key": "s3cr3t"#,
        r#"GOOGLE_CREDENTIALS={"private_key": "s3cr3t", "private_key_id": "1", "client_email": "a"}"#,
        r#"GOOGLE_CREDENTIALS={"type": "external_account", "scopes": "s3cr3t"}"#,
        r#"GOOGLE_CREDENTIALS={"type": "other"}"#,
        "GOOGLE_CREDENTIALS=revoked.json",
        "GOOGLE_CREDENTIALS=no-field.json",
        "GOOGLE_CREDENTIALS=no-file.json",
        "GOOGLE_OAUTH_ACCESS_TOKEN=s3cr3t\nb",
    ]);
    insta::assert_snapshot!(errors);
}

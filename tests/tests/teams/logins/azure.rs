//! Which credentials open a state in Azure Blob Storage.

use super::Team;
use super::mock::{Answer, Request};

const STORE: &str =
    r#"azure: {account: "shop", container: "infra", key: "shop", endpoint: "$URL"}"#;
const ARM: &str = "AZURE_AUTHORITY_HOST=$URL | ARM_TENANT_ID=tenant | ARM_CLIENT_ID=arm";

fn services(request: &Request) -> Option<Answer> {
    let client = request.field("client_id");
    Some(match request.path.split('?').next()? {
        "/tenant/oauth2/v2.0/token" if client == "expired" => Answer::new(
            401,
            r#"{"error": "invalid_client", "error_description": "AADSTS7000222: the secret has expired"}"#,
        ),
        "/tenant/oauth2/v2.0/token" if request.field("client_secret").is_empty() => {
            Answer::token(&format!("{client}<{}", request.field("client_assertion")))
        }
        "/tenant/oauth2/v2.0/token" => Answer::token(&format!("{client}<secret")),
        "/identity" => Answer::token(&format!("managed{client}")),
        "/no-identity" => Answer::new(
            400,
            r#"{"error": "invalid_request", "error_description": "Identity not found"}"#,
        ),
        "/actions"
            if request.identity() == "s3cr3t"
                && request.field("audience") == "api%3A%2F%2FAzureADTokenExchange" =>
        {
            Answer::new(200, r#"{"value": "actions"}"#)
        }
        "/pipelines" if request.identity() == "s3cr3t" && request.method == "POST" => Answer::new(
            200,
            format!(
                r#"{{"oidcToken": "{}"}}"#,
                request.field("serviceConnectionId")
            ),
        ),
        _ => return None,
    })
}

#[test]
fn each_source_ranks_as_in_terraform() {
    let team = Team::new(STORE, services);
    team.program(
        "az",
        r#"echo "{\"accessToken\": \"cli$8\", \"expires_on\": 4000000000}""#,
    );
    team.write("token", "file\n");
    let pipelines = "SYSTEM_OIDCREQUESTURI=$URL/pipelines | SYSTEM_ACCESSTOKEN=s3cr3t | \
                     ARM_ADO_PIPELINE_SERVICE_CONNECTION_ID=connection";
    for (variables, identity) in [
        (
            "AZURE_CLIENT_ID=azure | AZURE_TENANT_ID=tenant | AZURE_CLIENT_SECRET=s3cr3t | \
             ARM_CLIENT_SECRET=s3cr3t",
            "azure<secret",
        ),
        ("AZURE_STORAGE_TOKEN=given\n", "given"),
        (
            "ARM_ACCESS_KEY=s3cr3t00 | ARM_CLIENT_SECRET=s3cr3t",
            "SharedKey",
        ),
        ("ARM_SAS_TOKEN=?sv=1&sig=signed", "SAS signed"),
        (
            "AZURE_CLIENT_SECRET= | ARM_CLIENT_SECRET=s3cr3t | ARM_USE_OIDC=true",
            "arm<secret",
        ),
        ("ARM_USE_OIDC=true | ARM_OIDC_TOKEN=given", "arm<given"),
        (
            "ARM_USE_OIDC=true | ARM_OIDC_TOKEN_FILE_PATH=token",
            "arm<file",
        ),
        (
            "ARM_USE_OIDC=true | ACTIONS_ID_TOKEN_REQUEST_URL=$URL/actions?v=2 | \
             ACTIONS_ID_TOKEN_REQUEST_TOKEN=s3cr3t",
            "arm<actions",
        ),
        (
            &format!("ARM_USE_OIDC=true | {pipelines}"),
            "arm<connection",
        ),
        ("ARM_USE_OIDC=true", "clitenant"),
        ("ARM_USE_MSI=true", "managedarm"),
        ("", "managed"),
        ("IDENTITY_ENDPOINT=$URL/no-identity", "clitenant"),
        ("AZURE_USE_AZURE_CLI=true | ARM_CLIENT_SECRET=s3cr3t", "cli"),
    ] {
        assert_eq!(
            team.identity(&format!("{ARM} | PRAVO_LOG=trace | {variables}")),
            identity,
            "{variables}"
        );
    }
}

#[test]
fn the_environment_names_the_cloud() {
    let team = Team::new(
        r#"azure: {account: "shop", container: "infra", key: "shop"}"#,
        services,
    );
    assert_eq!(
        team.identity(
            "ARM_ENVIRONMENT=usgovernment | ARM_TENANT_ID=tenant | ARM_CLIENT_ID=arm | \
             ARM_CLIENT_SECRET=s3cr3t"
        ),
        "arm<secret"
    );
    let requests = team.mock.requests();
    assert_eq!(
        [requests[0].header("host"), requests[1].header("host")],
        [
            "login.microsoftonline.us",
            "shop.blob.core.usgovcloudapi.net"
        ]
    );
}

#[test]
fn a_token_that_no_request_can_hold_is_refused() {
    let team = Team::new(STORE, services);
    let long = format!("ARM_SAS_TOKEN=sig={}", "s3cr3t".repeat(12_000));
    for (variables, expected) in [
        ("AZURE_STORAGE_TOKEN=s3cr3t\u{200b}", "is not ASCII"),
        (&long, "the SAS token is longer than"),
    ] {
        let error = team.error(variables);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_failed_login_is_explained_and_no_other_is_tried() {
    let errors = Team::new(STORE, services).errors(&[
        "IDENTITY_ENDPOINT=$URL/no-identity",
        "AZURE_AUTHORITY_HOST=$URL | AZURE_TENANT_ID=tenant | AZURE_CLIENT_ID=expired | \
         AZURE_CLIENT_SECRET=s3cr3t",
        "AZURE_CLIENT_SECRET=s3cr3t",
        "AZURE_STORAGE_TOKEN=s3cr3t\nb",
        "AZURE_STORAGE_ACCOUNT_KEY=s3cr3t\nb",
        "AZURE_USE_AZURE_CLI=true",
        "ARM_CLIENT_SECRET=s3cr3t",
        "ARM_CLIENT_CERTIFICATE=s3cr3t",
        "ARM_USE_OIDC=true",
        "ARM_USE_OIDC=true | ARM_USE_CLI=false",
        &format!(
            "{ARM} | ARM_USE_OIDC=true | ARM_OIDC_REQUEST_URL=$URL/none | \
             ARM_OIDC_REQUEST_TOKEN=s3cr3t"
        ),
        &format!("{ARM} | ARM_CLIENT_ID=expired | ARM_USE_OIDC=true | ARM_OIDC_TOKEN=s3cr3t"),
    ]);
    insta::assert_snapshot!(errors);
}

/// An account in which principals may list the keys, but have no role for the data.
fn account_with_keys(request: &Request) -> Option<Answer> {
    let audience = request.field("scope") + &request.field("resource");
    Some(match request.path.split('?').next()? {
        "/tenant/oauth2/v2.0/token" | "/identity" => Answer::token(&audience),
        "/subscriptions/sub/resourceGroups/group/providers/Microsoft.Storage/storageAccounts/\
         shop/listKeys"
            if request.method == "POST" && request.identity().contains(request.header("host")) =>
        {
            Answer::new(200, r#"{"keys": [{"value": "s3cr3t00"}]}"#)
        }
        _ if request.identity() != "SharedKey" => {
            Answer::refusal(403, "AuthorizationPermissionMismatch", "")
        }
        "/infra/network" => {
            let state =
                r#"{"version": 4, "outputs": {"id": {"value": "net-1", "type": "string"}}}"#;
            Answer::new(200, state)
                .with("ETag", "\"1\"")
                .with("Last-Modified", "Sun, 27 Dec 2026 04:00:00 GMT")
        }
        _ => return None,
    })
}

#[test]
fn terraforms_backend_looks_up_the_account_key() {
    let team = Team::new(STORE, account_with_keys);
    team.write("main.cue", "package demo\n$terraform: {}\n");
    team.write(
        "main.tf",
        r#"data "terraform_remote_state" "a" {
          backend = "azurerm"
          config = {
            environment = "usgovernment", resource_group_name = "group"
            storage_account_name = "shop", container_name = "infra", key = "network"
            tenant_id = "tenant", client_id = "arm", msi_endpoint = "$URL/identity"
          }
        }
        output "id" { value = data.terraform_remote_state.a.outputs.id }"#,
    );
    team.program("az", r#"echo "{\"accessToken\": \"$6\", \"id\": \"sub\"}""#);
    team.run("init", "").exits(0);
    for login in [
        "",
        "ARM_USE_OIDC=true",
        "ARM_SUBSCRIPTION_ID=sub | ARM_CLIENT_SECRET=s3cr3t",
        "ARM_SUBSCRIPTION_ID=sub | ARM_USE_OIDC=true | ARM_OIDC_TOKEN=s3cr3t",
        "ARM_SUBSCRIPTION_ID=sub | ARM_USE_MSI=true",
    ] {
        let plan = team.run("plan", &format!("PRAVO_LOG=trace | {login}"));
        assert!(plan.exits(0).stdout.contains("net-1"), "{login}");
    }
    for (variables, error) in [
        ("ARM_USE_AZUREAD=true", "access is denied"),
        (
            "ARM_SUBSCRIPTION_ID=other",
            "cannot look up the account's key",
        ),
        ("ARM_CLIENT_SECRET=s3cr3t", "subscription_id is not set"),
    ] {
        team.run("plan", variables).exits(1).says(&[error]);
    }
}

//! Which credentials open a state in S3.

use sha1::{Digest as _, Sha1};

use super::mock::{Answer, Request};
use super::{SECRET, Team};

pub const STORE: &str = r#"s3: {bucket: "infra", key: "shop", endpoint: "$URL"}"#;
pub const KEYS: &str = "AWS_ACCESS_KEY_ID=variables | AWS_SECRET_ACCESS_KEY=s3cr3t";

/// The keys that a service issues tell how they were obtained.
fn services(request: &Request) -> Option<Answer> {
    let expiry = "2099-01-01T00:00:00Z";
    let json = |id: &str| {
        format!(
            r#"{{"AccessKeyId": "{id}", "SecretAccessKey": "{SECRET}", "Token": "{SECRET}", "Expiration": "{expiry}"}}"#
        )
    };
    let (action, role) = (request.field("Action"), request.field("RoleArn"));
    Some(match request.path.as_str() {
        _ if role == "denied" => Answer::refusal(
            403,
            "AccessDenied",
            "not authorized to perform sts:AssumeRole",
        ),
        _ if !action.is_empty() => {
            let by = if action == "AssumeRole" {
                request.identity()
            } else {
                request.field("WebIdentityToken").replace(SECRET, "token")
            };
            let id = format!(
                "{role}{}{}<{by}",
                request.field("ExternalId"),
                request.field("DurationSeconds")
            )
            .replace('<', "&lt;");
            let keys = format!(
                "<AccessKeyId>{id}</AccessKeyId><SecretAccessKey>{SECRET}</\
                 SecretAccessKey><SessionToken>{SECRET}</SessionToken>"
            );
            let result = format!(
                "<{action}Result><Credentials>{keys}<Expiration>{expiry}</Expiration></\
                 Credentials></{action}Result>"
            );
            Answer::new(
                200,
                format!("<{action}Response>{result}</{action}Response>"),
            )
        }
        path if path.starts_with("/federation/credentials") => {
            let id = format!(
                "{}<{}",
                request.field("role_name"),
                request
                    .header("x-amz-sso_bearer_token")
                    .replace(SECRET, "sso")
            );
            let keys = format!(
                r#""accessKeyId": "{id}", "secretAccessKey": "{SECRET}", "sessionToken": "t", "expiration": 4000000000000"#
            );
            Answer::new(200, format!(r#"{{"roleCredentials": {{{keys}}}}}"#))
        }
        "/token" => Answer::new(200, r#"{"accessToken": "refreshed", "expiresIn": 3600}"#),
        "/container" if request.header("authorization") == SECRET => {
            Answer::new(200, json("container"))
        }
        "/container" => Answer::new(401, r#"{"code": "InvalidToken", "message": "unknown pod"}"#),
        "/latest/api/token" => Answer::new(200, "session"),
        "/v1/latest/api/token" => Answer::new(405, ""),
        path if path.starts_with("/latest/")
            && request.header("x-aws-ec2-metadata-token") != "session" =>
        {
            Answer::new(401, "")
        }
        "/latest/meta-data/iam/security-credentials/"
        | "/v1/latest/meta-data/iam/security-credentials/" => Answer::new(200, "role"),
        path if path.ends_with("/security-credentials/role") => Answer::new(200, json("instance")),
        _ => return None,
    })
}

const CONFIG: &str = r#"
[profile old] # until March
  # region = us-east-1
region = eu-west-2
[profile keys]
credential_process = print-keys process
[profile process]
aws_access_key_id = config
aws_secret_access_key = s3cr3t
credential_process = print-keys process
[profile "my team"]
  aws_access_key_id: config
  aws_secret_access_key: s3cr3t
[profile role]
role_arn = role
source_profile = keys
external_id = -outer
duration_seconds = 900
[profile chain]
role_arn = chain
source_profile = role
[profile own]
role_arn = own
source_profile = own
[profile of-variables]
role_arn = role
credential_source = Environment
[profile web]
role_arn = web
web_identity_token_file = ~/token
[profile sso]
sso_session = work
sso_account_id = 1
sso_role_name = admin
[sso-session work]
sso_region = eu-west-1
sso_start_url = https://start.invalid
[profile older-sso]
sso_start_url = https://start.invalid
sso_region = eu-west-1
sso_account_id = 1
sso_role_name = reader
[profile console]
login_session = arn
[profile mfa]
role_arn = role
source_profile = keys
mfa_serial = device
[profile denied]
role_arn = denied
source_profile = keys
[profile circle]
role_arn = role
source_profile = circle
[profile half]
aws_access_key_id = half
[profile broken]
credential_process = printf '{"AccessKeyId": "a", "SecretAccessKey": "b", "SessionToken": "s3cr3t\\nc"}'
[profile garbled]
credential_process = echo '"s3cr3t"'
"#;

fn team() -> Team {
    let team = Team::new(STORE, services);
    let keys = |name| {
        format!(
            "[{name}]\r\n  # rotated in May\r\naws_access_key_id = \
             {name}\r\naws_secret_access_key = {SECRET}\r\n"
        )
    };
    team.write(
        ".aws/credentials",
        &format!("\u{feff}{}", ["default", "keys", "own"].map(keys).concat()),
    );
    team.write(".aws/config", CONFIG);
    team.write("token", "s3cr3t\n");
    team.program(
        "print-keys",
        r#"echo "{\"Version\": 1, \"AccessKeyId\": \"$1\", \"SecretAccessKey\": \"s3cr3t\"}""#,
    );
    team.program("sh", r#"exec /bin/sh "$@""#);
    team
}

fn cache_token(team: &Team, key: &str, fields: &str) {
    let name: String = Sha1::digest(key)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    team.write(
        &format!(".aws/sso/cache/{name}.json"),
        &format!(r#"{{"accessToken": "{SECRET}", {fields}}}"#),
    );
}

#[test]
fn each_source_ranks_as_in_the_cli() {
    let team = team();
    team.program("aws", r#"print-keys "cli-$6""#);
    cache_token(&team, "work", r#""expiresAt": "2099-01-01T00:00:00Z""#);
    cache_token(
        &team,
        "https://start.invalid",
        r#""expiresAt": "2099-01-01T00:00:00Z""#,
    );
    let web = "AWS_WEB_IDENTITY_TOKEN_FILE=$HOME/token | AWS_ROLE_ARN=ci";
    for (variables, identity) in [
        (
            "AWS_ACCESS_KEY_ID= | AWS_PROFILE= | AWS_SESSION_TOKEN=",
            "default",
        ),
        (
            "AWS_ACCESS_KEY_ID=pasted\r\n | AWS_SECRET_ACCESS_KEY=s3cr3t\n | AWS_PROFILE=keys",
            "pasted",
        ),
        ("AWS_DEFAULT_PROFILE=keys", "keys"),
        ("AWS_DEFAULT_PROFILE=keys | AWS_PROFILE=process", "process"),
        ("AWS_PROFILE=my team", "config"),
        ("AWS_PROFILE=chain", "chain<role-outer900<keys"),
        ("AWS_PROFILE=own", "own<own"),
        ("AWS_PROFILE=web", "web<token"),
        (web, "ci<token"),
        (&format!("{web} | AWS_PROFILE=own"), "own<own"),
        ("AWS_PROFILE=sso", "admin<sso"),
        ("AWS_PROFILE=older-sso", "reader<sso"),
        ("AWS_PROFILE=console", "cli-console"),
        ("AWS_PROFILE=mfa", "cli-mfa"),
        (
            "AWS_PROFILE=old | AWS_CONTAINER_CREDENTIALS_FULL_URI=$URL/container | \
             AWS_CONTAINER_AUTHORIZATION_TOKEN=s3cr3t",
            "container",
        ),
        (
            "AWS_PROFILE=old | AWS_EC2_METADATA_DISABLED=false",
            "instance",
        ),
        (
            "AWS_PROFILE=old | AWS_EC2_METADATA_DISABLED=false | \
             AWS_EC2_METADATA_SERVICE_ENDPOINT=$URL/v1/",
            "instance",
        ),
    ] {
        assert_eq!(
            team.identity(&format!(
                "AWS_ENDPOINT_URL=$URL | PRAVO_LOG=trace | {variables}"
            )),
            identity,
            "{variables}"
        );
    }
}

#[test]
fn a_profile_in_the_settings_comes_before_keys_in_variables() {
    let team = team();
    let using =
        |profile: &str| team.use_store(&STORE.replace('}', &format!(", profile: {profile:?}}}")));
    for (profile, identity) in [("keys", "keys"), ("of-variables", "role<variables")] {
        using(profile);
        assert_eq!(
            team.identity(&format!(
                "{KEYS} | AWS_PROFILE=process | AWS_ENDPOINT_URL_STS=$URL"
            )),
            identity
        );
    }
    using("old");
    team.run("state list", KEYS)
        .exits(1)
        .says(&["AWS_ACCESS_KEY_ID is ignored because $settings.state names a profile"]);
}

#[test]
fn a_run_logs_in_once_and_keys_need_no_login() {
    let team = team();
    let logins = |variables: &str| {
        team.run("apply --auto-approve", variables).exits(0);
        team.mock
            .requests()
            .iter()
            .filter(|request| !request.is_for_store())
            .count()
    };
    assert_eq!(logins("AWS_PROFILE=role | AWS_ENDPOINT_URL_STS=$URL"), 1);
    assert_eq!(logins(KEYS), 0);
}

#[test]
fn an_expired_token_of_single_sign_on_is_refreshed() {
    let team = team();
    let client = r#""refreshToken": "r", "clientId": "i", "clientSecret": "c", "registrationExpiresAt": "2099-01-01T00:00:00Z""#;
    cache_token(
        &team,
        "work",
        &format!(r#""expiresAt": "2020-01-01T00:00:00Z", {client}"#),
    );
    assert_eq!(
        team.identity(
            "AWS_PROFILE=sso | AWS_ENDPOINT_URL_SSO=$URL | AWS_ENDPOINT_URL_SSO_OIDC=$URL"
        ),
        "admin<refreshed"
    );
}

#[test]
fn a_key_that_no_header_can_hold_is_refused() {
    let team = team();
    team.write(
        ".aws/credentials",
        "[keys]\naws_access_key_id = a\u{200b}\naws_secret_access_key = s3cr3t\n\
         [pasted]\ncredential_process = print-keys a\u{200b}\n",
    );
    for (variables, what) in [
        (
            "AWS_PROFILE=keys",
            "aws_access_key_id of the profile \"keys\"",
        ),
        ("AWS_PROFILE=pasted", "the access key"),
        ("AWS_ACCESS_KEY_ID=a\u{200b}", "AWS_ACCESS_KEY_ID"),
        (
            "AWS_ACCESS_KEY_ID=a | AWS_SECRET_ACCESS_KEY=\u{e9} | AWS_SESSION_TOKEN=s3cr3t\u{e9}",
            "AWS_SESSION_TOKEN",
        ),
    ] {
        let error = team.error(variables);
        let expected = format!("{what} contains a character that is not ASCII");
        assert!(error.contains(&expected), "{error}");
    }
}

#[test]
fn a_failed_login_is_explained_and_no_other_is_tried() {
    let team = team();
    cache_token(&team, "work", r#""expiresAt": "2020-01-01T00:00:00Z""#);
    let errors = team.errors(&[
        "AWS_PROFILE=old",
        "AWS_PROFILE=old | AWS_EC2_METADATA_DISABLED=false | \
         AWS_EC2_METADATA_SERVICE_ENDPOINT=$URL/none",
        "AWS_DEFAULT_PROFILE=absent",
        "AWS_ACCESS_KEY_ID=a",
        "AWS_ACCESS_KEY_ID=a | AWS_SECRET_ACCESS_KEY=b | AWS_SESSION_TOKEN=s3cr3t\nc",
        "AWS_WEB_IDENTITY_TOKEN_FILE=s3cr3t | AWS_ROLE_ARN=ci",
        "AWS_WEB_IDENTITY_TOKEN_FILE=token",
        "AWS_PROFILE=denied | AWS_ENDPOINT_URL=$URL",
        "AWS_PROFILE=circle",
        "AWS_PROFILE=half",
        "AWS_PROFILE=broken",
        "AWS_PROFILE=garbled",
        "AWS_PROFILE=sso",
        "AWS_PROFILE=older-sso",
        "AWS_PROFILE=console",
        "AWS_PROFILE=old | AWS_CONTAINER_CREDENTIALS_FULL_URI=localhost",
        "AWS_PROFILE=old | AWS_CONTAINER_CREDENTIALS_FULL_URI=$URL/container",
        "AWS_PROFILE=old | AWS_CONTAINER_CREDENTIALS_FULL_URI=$URL/container | \
         AWS_CONTAINER_AUTHORIZATION_TOKEN=s3cr3t\nc",
    ]);
    insta::assert_snapshot!(errors);
}

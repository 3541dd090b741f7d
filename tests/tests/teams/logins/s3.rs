//! Where requests to S3 go, what uploads carry, and what refusals mean.

use super::Team;
use super::aws::{KEYS, STORE};
use super::mock::{Answer, SELF_SIGNED, certificate};

#[test]
fn the_endpoint_follows_the_profile_and_the_partition() {
    let team = Team::new(r#"s3: {bucket: "infra", key: "shop"}"#, |_| None);
    let config = "[profile own]\nendpoint_url = http://general.invalid\nservices = \
                  local\n[services local]\ns3 =\n  endpoint_url = $URL\n";
    team.write(".aws/config", config);
    for (variables, host) in [
        ("AWS_REGION=eu-west-1", "s3.eu-west-1.amazonaws.com"),
        ("AWS_REGION=cn-north-1", "s3.cn-north-1.amazonaws.com.cn"),
        (
            "AWS_DEFAULT_REGION=eusc-de-east-1",
            "s3.eusc-de-east-1.amazonaws.eu",
        ),
        (
            "AWS_REGION=eu-west-1 | AWS_USE_DUALSTACK_ENDPOINT=true",
            "s3.dualstack.eu-west-1.amazonaws.com",
        ),
        (
            "AWS_REGION=us-gov-west-1 | AWS_USE_FIPS_ENDPOINT=true",
            "infra.s3-fips.us-gov-west-1.amazonaws.com",
        ),
        ("AWS_PROFILE=own", "$HOST"),
        ("AWS_ENDPOINT=$URL", "$HOST"),
        (
            "AWS_PROFILE=own | AWS_REGION=eu-west-1 | AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true",
            "s3.eu-west-1.amazonaws.com",
        ),
    ] {
        team.run("state list", &format!("{KEYS} | {variables}"))
            .exits(0);
        assert_eq!(team.mock.requests()[0].header("host"), team.expand(host));
    }
}

#[test]
fn a_ca_bundle_is_trusted_even_if_it_holds_the_servers_own_certificate() {
    let team = Team::new(
        &STORE.replace("$URL", &format!("https://{SELF_SIGNED}")),
        |_| None,
    );
    team.write("own.pem", &certificate(true).0.pem().replace('\n', "\r\n"));
    team.write(".aws/config", "[profile company]\nca_bundle = ~/own.pem");
    for variables in ["AWS_CA_BUNDLE=own.pem", "AWS_PROFILE=company"] {
        assert_eq!(team.identity(&format!("{KEYS} | {variables}")), "variables");
    }
    team.run("state list", &format!("{KEYS} | AWS_CA_BUNDLE=mock.pem"))
        .exits(1)
        .says(&["invalid peer certificate", "AWS_CA_BUNDLE"]);
    team.run("state list", &format!("{KEYS} | AWS_CA_BUNDLE=main.cue"))
        .exits(1)
        .says(&["main.cue, which AWS_CA_BUNDLE names, contains no PEM certificate"]);
    team.use_store(&STORE.replace("$URL", "https://other.invalid"));
    team.run("state list", &format!("{KEYS} | AWS_CA_BUNDLE=mock.pem"))
        .exits(1)
        .says(&["invalid peer certificate"]);
}

/// The distinct values of a header among the uploads of the last run.
fn uploaded(team: &Team, header: &str) -> Vec<String> {
    let mut values: Vec<_> = team
        .mock
        .requests()
        .iter()
        .filter(|request| request.method == "PUT")
        .map(|put| put.header(header).to_owned())
        .collect();
    values.dedup();
    values
}

#[test]
fn uploads_ask_for_the_encryption_that_a_policy_requires() {
    let header = "x-amz-server-side-encryption";
    let team = Team::new(STORE, move |request| {
        (request.method == "PUT" && request.header(header).is_empty())
            .then(|| Answer::refusal(403, "AccessDenied", "explicit deny"))
    });
    team.run("apply --auto-approve", KEYS).exits(1).says(&[
        "AccessDenied, explicit deny",
        "encryption with server_side_encryption or kms_key_id",
    ]);
    for (settings, variables, encryption, key) in [
        ("", "AWS_SERVER_SIDE_ENCRYPTION=AES256", "AES256", ""),
        (
            r#"server_side_encryption: "AES256""#,
            "AWS_SSE_KMS_KEY_ID=other",
            "AES256",
            "",
        ),
        (r#"kms_key_id: "alias/state""#, "", "aws:kms", "alias/state"),
    ] {
        team.use_store(&STORE.replace('}', &format!(", {settings}}}")));
        team.run("apply --auto-approve", &format!("{KEYS} | {variables}"))
            .exits(0);
        assert_eq!(
            [
                uploaded(&team, header),
                uploaded(&team, &format!("{header}-aws-kms-key-id"))
            ],
            [[encryption], [key]]
        );
    }
    team.use_store(&STORE.replace(
        '}',
        r#", server_side_encryption: "AES256", kms_key_id: "k"}"#,
    ));
    team.run("validate", "")
        .exits(1)
        .says(&[r#"is "AES256", which cannot be used with kms_key_id"#]);
    team.use_store(&STORE.replace('}', r#", server_side_encryption: "kms"}"#));
    team.run("validate", "")
        .exits(1)
        .says(&[r#"must be "AES256", "aws:kms" or "aws:kms:dsse", not "kms""#]);
}

#[test]
fn checksums_go_to_aws_and_to_stores_that_ask_for_them() {
    let header = "x-amz-checksum-sha256";
    let without_checksum = |team: &Team| {
        team.mock
            .requests()
            .iter()
            .filter(|put| put.method == "PUT" && put.header(header).is_empty())
            .count()
    };
    let locked = Team::new(STORE, move |request| {
        let message = "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object \
                       requests with Object Lock parameters";
        let is_signed = request.header("authorization").contains(&format!(
            "{header};x-amz-content-sha256;x-amz-date;x-amz-sdk-checksum-algorithm"
        ));
        (request.method == "PUT" && !is_signed)
            .then(|| Answer::refusal(400, "InvalidRequest", message))
    });
    locked.run("apply --auto-approve", KEYS).exits(0);
    assert_eq!(without_checksum(&locked), 1);
    locked.use_store(r#"s3: {bucket: "infra", key: "other", region: "eu-west-1"}"#);
    locked.run("apply --auto-approve", KEYS).exits(0);
    assert_eq!(without_checksum(&locked), 0);

    let plain = Team::new(STORE, |_| None);
    plain.run("apply --auto-approve", KEYS).exits(0);
    assert_eq!(uploaded(&plain, header), [""]);
}

#[test]
fn refusals_keep_their_reason_and_get_fitting_advice() {
    let team = Team::new(STORE, |request| {
        Some(match request.identity().as_str() {
            "expired" => Answer::refusal(400, "ExpiredToken", "The provided token has expired."),
            "moved" => Answer::new(301, "").with("x-amz-bucket-region", "eu-north-1"),
            "misdirected" => Answer::new(
                400,
                "<Error><Code>AuthorizationHeaderMalformed</Code><Region>ap-south-1</Region></\
                 Error>",
            ),
            "locked-out" => Answer::refusal(400, "KMS.DisabledException", "the key is disabled"),
            _ => Answer::refusal(400, "InvalidArgument", "no"),
        })
    });
    let errors = ["expired", "moved", "misdirected", "locked-out", "other"]
        .map(|id| team.error(&format!("{KEYS} | AWS_ACCESS_KEY_ID={id}")));
    insta::assert_snapshot!(errors.concat());
}

#[test]
fn expired_keys_are_read_again_from_their_file() {
    let keys = |id: &str| {
        format!(
            "[default]\naws_access_key_id = {id}\naws_secret_access_key = x\naws_session_token = {id}\n"
        )
    };
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("credentials");
    std::fs::write(&path, keys("old")).unwrap();
    let variables = format!("AWS_SHARED_CREDENTIALS_FILE={}", path.display());
    let team = Team::new(STORE, move |request| {
        (request.identity() == "old").then(|| {
            std::fs::write(&path, keys("new")).unwrap();
            Answer::refusal(400, "ExpiredToken", "The provided token has expired.")
        })
    });
    assert_eq!(team.identity(&variables), "old and new");
}

#[test]
fn an_archived_entry_is_not_taken_for_a_missing_permission() {
    let team = Team::new(STORE, |request| {
        (request.identity() == "reader" && request.path.contains("/log/"))
            .then(|| Answer::refusal(403, "InvalidObjectState", "Not valid for its storage class"))
    });
    team.run("apply --auto-approve", KEYS).exits(0);
    let error = team.error("AWS_ACCESS_KEY_ID=reader | AWS_SECRET_ACCESS_KEY=x");
    assert!(
        error.contains("is archived") && error.contains("lifecycle"),
        "{error}"
    );
}

#[test]
fn a_denial_with_another_cause_gets_no_advice_about_permissions_for_objects() {
    let key_denial = "User: arn:aws:iam::1:role/ci is not authorized to perform: kms:Decrypt";
    let object_denial = "User: arn:aws:iam::1:role/kms is not authorized to perform this";
    for (status, code, message, advice) in [
        (403, "AccessDenied", key_denial, "key's policy"),
        (
            403,
            "AccessDenied",
            "Permission denied on Cloud KMS key.",
            "key's policy",
        ),
        (403, "AuthorizationFailure", "Not authorized.", "firewall"),
        (
            403,
            "AllAccessDisabled",
            "All access is disabled.",
            "Look up this error code",
        ),
        (
            503,
            "SlowDown",
            "Reduce your request rate.",
            "limits the rate",
        ),
        (403, "AccessDenied", object_denial, "credentials need s3:"),
    ] {
        let team = Team::new(STORE, move |_| Some(Answer::refusal(status, code, message)));
        let error = team.error(KEYS);
        let (said, help) = error.split_once("help:").expect(&error);
        assert!(said.contains(message) && help.contains(advice), "{error}");
        assert_eq!(help.contains("s3:"), message == object_denial, "{error}");
    }
}

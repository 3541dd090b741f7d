//! Sets up moto, the mock of AWS.

use super::parts::Server;

/// The content type of AWS's query protocol.
pub const FORM: &str = "application/x-www-form-urlencoded";

const ALLOW_ALL: &str =
    r#"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}"#;

/// What an AWS SDK with dummy keys sends for a scope such as `us-east-1/iam`.
pub fn placeholder(scope: &str) -> String {
    format!(
        "AWS4-HMAC-SHA256 Credential=dummy/20260101/{scope}/aws4_request, SignedHeaders=host, \
         Signature=0"
    )
}

/// Runs an action with dummy keys, and returns the response.
///
/// # Panics
/// If it fails.
pub fn call(moto: &Server, scope: &str, form: &str) -> String {
    let headers = format!(
        "Authorization: {}\r\nContent-Type: {FORM}",
        placeholder(scope)
    );
    let (status, body) = moto.request("POST", "/", &headers, form);
    assert_eq!(status, 200, "{body}");
    body
}

/// Creates a role that may do everything.
pub fn create_role(moto: &Server, name: &str) {
    let trust = r#"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"AWS":"*"}}]}"#;
    call(
        moto,
        "us-east-1/iam",
        &format!("Action=CreateRole&RoleName={name}&AssumeRolePolicyDocument={trust}"),
    );
    call(
        moto,
        "us-east-1/iam",
        &format!("Action=PutRolePolicy&RoleName={name}&PolicyName=all&PolicyDocument={ALLOW_ALL}"),
    );
}

/// Creates the user `me`, who may do everything, and returns its access key. From then on, moto
/// verifies signatures.
///
/// # Panics
/// If moto does not answer as expected.
pub fn require_signatures(moto: &Server) -> [String; 2] {
    call(moto, "us-east-1/iam", "Action=CreateUser&UserName=me");
    call(
        moto,
        "us-east-1/iam",
        &format!("Action=PutUserPolicy&UserName=me&PolicyName=all&PolicyDocument={ALLOW_ALL}"),
    );
    let key = call(moto, "us-east-1/iam", "Action=CreateAccessKey&UserName=me");
    check_signatures_after(moto, 0);
    let element = |tag: &str| Some(key.split_once(tag)?.1.split_once('<')?.0.to_owned());
    ["<AccessKeyId>", "<SecretAccessKey>"].map(|tag| element(tag).expect("the response has a key"))
}

/// Makes moto verify signatures again after this many requests.
///
/// # Panics
/// If it refuses.
pub fn check_signatures_after(moto: &Server, requests: u32) {
    assert_eq!(
        moto.request(
            "POST",
            "/moto-api/reset-auth",
            "Content-Type: text/plain",
            &requests.to_string()
        )
        .0,
        200
    );
}

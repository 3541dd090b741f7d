//! One grant for several AWS services and regions, against moto with its checks of signatures
//! turned on.

use pravo_tests::support::moto::{FORM, call, placeholder, require_signatures};
use pravo_tests::support::parts;

use super::*;

#[test]
fn moto_verifies_signatures_for_each_service_and_region() {
    let Some(moto) = parts::Server::moto() else {
        return;
    };
    call(&moto, "eu-west-1/sns", "Action=CreateTopic&Name=irish");
    call(&moto, "us-east-1/sns", "Action=CreateTopic&Name=virginian");
    let [id, secret] = require_signatures(&moto);
    let credential =
        r#"aws: {services: ["iam", "sns", "sts"], regions: ["eu-west-1", "us-east-1"]}"#;
    let project = project(&format!(
        r#"net: [{{host: "127.0.0.1:{}", plain_http: true, credential: {credential}}}]"#,
        moto.port
    ));
    let plan = |scope: &str, action: &str, secret: &str| {
        let headers = format!(
            r#"Authorization: "{}", "X-Amz-Security-Token": "dummy", "Content-Type": "{FORM}""#,
            placeholder(scope)
        );
        fetch(
            &project,
            &moto.url(),
            &format!(
                r#"method: "POST", request_body: "Action={action}", request_headers: {{{headers}}}"#
            ),
        );
        let keys = [
            ("AWS_ACCESS_KEY_ID", id.as_str()),
            ("AWS_SECRET_ACCESS_KEY", secret),
            ("AWS_SESSION_TOKEN", ""),
        ];
        run(&project, "apply --auto-approve", &keys)
    };
    for (scope, action, secret, expected) in [
        ("eu-west-1/sns", "ListTopics", secret.as_str(), ":irish<"),
        ("us-east-1/sns", "ListTopics", &secret, ":virginian<"),
        ("us-east-1/iam", "ListUsers", &secret, "<UserName>me<"),
        (
            "us-east-1/iam",
            "ListUsers",
            "wrong",
            "SignatureDoesNotMatch",
        ),
    ] {
        plan(scope, action, secret).exits(0);
        let body = run(&project, "output page.response_body --raw", &[]).stdout;
        assert!(body.contains(expected), "{scope}: {body}");
    }
    plan("eu-west-1/sqs", "ListQueues", &secret)
        .exits(1)
        .says(&[r#"the AWS service "sqs" in "eu-west-1" is not allowed for this provider"#]);
    plan("eu-west-2/sns", "ListTopics", &secret)
        .exits(1)
        .says(&[r#"the AWS service "sns" in "eu-west-2" is not allowed for this provider"#]);
    plan("us-east-1/sts", "GetSessionToken", &secret)
        .exits(1)
        .says(&["sts:GetSessionToken hands out credentials"]);
    plan("us-east-1/sns", "CreateTopic&Name=new", &secret)
        .exits(1)
        .says(&[
            "only reads are sent before the apply",
            r#"["sns:CreateTopic"]"#,
        ]);
}

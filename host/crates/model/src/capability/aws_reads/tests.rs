use super::*;
use crate::capability::AWS_PLACEHOLDER_KEY;

type Header = (&'static str, &'static str);

const FORM: Header = (
    "Content-Type",
    "application/x-www-form-urlencoded; charset=utf-8",
);
const JSON: Header = ("Content-Type", "application/x-amz-json-1.0");
const REST: Header = ("Content-Type", "application/json");
const CBOR: Header = ("Content-Type", "application/cbor");

const PROVIDER: &str = r#"{"provider": {"service": "aws"}}"#;
const WRITE: &str = "only reads are sent";
const ISSUES: &str = "hands out credentials";

/// A request such as `s3 GET mock/bucket?acl`, which starts with the service that it claims.
struct Call<'a>(&'a str, &'a [(&'a str, &'a str)], &'a str);

impl Call<'_> {
    fn with<T>(
        &self,
        credential: &str,
        reads: &[&str],
        judge: impl Fn(&HttpRequest<'_>, &Grants) -> T,
    ) -> T {
        let [service, method, url] = self
            .0
            .splitn(3, ' ')
            .collect::<Vec<_>>()
            .try_into()
            .unwrap();
        let (host, target) = url.split_at(url.find('/').unwrap());
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let granted = ["mock", "*.mock.test", "*.amazonaws.com"]
            .map(|host| format!(r#"{{"host": "{host}", "credential": {credential}}}"#));
        // A second credential for a host must not hide the first.
        let other =
            r#"{"host": "mock", "credential": {"header": {"name": "A", "value": {"env": "A"}}}}"#;
        let grants = serde_json::from_str(&format!(
            r#"{{"net": [{}, {other}], "reads": {reads:?}}}"#,
            granted.join(", ")
        ))
        .unwrap();
        let signature = format!(
            "AWS4-HMAC-SHA256 \
             Credential={AWS_PLACEHOLDER_KEY}/20260101/us-east-1/{service}/aws4_request, \
             Signature=0"
        );
        let signature = [("Authorization", signature.as_str())]
            .into_iter()
            .filter(|_| !service.is_empty());
        let headers: Vec<_> = signature
            .chain(self.1.iter().copied())
            .map(|(name, value)| (name.to_owned(), value.into()))
            .collect();
        judge(
            &HttpRequest {
                method,
                host: &host.parse().unwrap(),
                path,
                query,
                headers: &headers,
                body: Some(self.2.as_bytes()),
            },
            &grants,
        )
    }

    /// The verdict during a plan, which has to be the same for all three kinds of credential.
    fn verdict(&self, reads: &[&str]) -> Result<(), String> {
        let single = format!(
            r#"{{"aws": {{"region": "us-east-1", "service": "{}"}}}}"#,
            self.0.split(' ').next().unwrap()
        );
        let kinds = [
            PROVIDER,
            r#"{"aws": {"regions": ["*"], "services": ["*"]}}"#,
            &single,
        ];
        let verdicts = kinds.map(|kind| {
            self.with(kind, reads, |request, grants| {
                request
                    .check_read(grants)
                    .map_err(|denial| denial.to_string())
            })
        });
        assert!(
            verdicts.iter().all(|verdict| *verdict == verdicts[0]),
            "{}: {verdicts:?}",
            self.0
        );
        verdicts[0].clone()
    }

    fn action(&self) -> Option<String> {
        self.with(PROVIDER, &[], |request, grants| request.aws_action(grants))
    }
}

#[test]
fn reads_pass_in_every_protocol() {
    for (call, action) in [
        (
            Call("sts GET mock/?Action=GetCallerIdentity", &[], ""),
            "sts:GetCallerIdentity",
        ),
        (
            Call(
                "iam POST iam.amazonaws.com/",
                &[FORM],
                "Version=1&Action=SimulatePrincipalPolicy",
            ),
            "iam:SimulatePrincipalPolicy",
        ),
        (
            Call(
                "dynamodb POST mock/",
                &[JSON, ("X-Amz-Target", "DynamoDB_20120810.Query")],
                "{}",
            ),
            "dynamodb:Query",
        ),
        (
            Call(
                "waf POST mock/",
                &[JSON, ("X-Amz-Target", "AWSWAF_20150824.GetChangeToken")],
                r#"{"url": "?a&action=b"}"#,
            ),
            "waf:GetChangeToken",
        ),
        (
            Call(
                "monitoring POST \
                 mock/service/GraniteServiceVersion20100801/operation/DescribeAlarms",
                &[CBOR],
                "",
            ),
            "monitoring:DescribeAlarms",
        ),
        (
            Call("ses POST mock/", &[FORM], "Action=GetSendQuota"),
            "ses:GetSendQuota",
        ),
        (
            Call("ses GET mock/v2/email/account", &[], ""),
            "ses:GetAccount",
        ),
        (
            Call("batch POST mock/v1/describejobqueues", &[REST], "{}"),
            "batch:DescribeJobQueues",
        ),
        (Call("s3 GET mock/bucket?acl=", &[], ""), "s3:GetBucketAcl"),
        (
            Call("s3 HEAD b.s3.amazonaws.com/key", &[], ""),
            "s3:HeadObject",
        ),
        (
            Call("s3 GET b.mock.test/a/b?tagging", &[], ""),
            "s3:GetObjectTagging",
        ),
    ] {
        assert_eq!(
            (call.verdict(&[]), call.action().as_deref()),
            (Ok(()), Some(action))
        );
    }
    assert_eq!(
        Call("brand-new GET mock/things", &[], "").verdict(&[]),
        Ok(())
    );
}

#[test]
fn a_denial_names_the_rule_that_allows_the_request() {
    let target = |target| [JSON, ("X-Amz-Target", target)];
    for (call, rule, reason) in [
        (
            Call("kms POST mock/", &target("TrentService.Encrypt"), "{}"),
            "kms:Encrypt",
            WRITE,
        ),
        (
            Call(
                "states POST mock/",
                &target("AWSStepFunctions.GetActivityTask"),
                "{}",
            ),
            "states:GetActivityTask",
            WRITE,
        ),
        (
            Call(
                "lambda POST mock/2015-03-31/functions/f/invocations",
                &[],
                "{}",
            ),
            "lambda:Invoke",
            WRITE,
        ),
        (
            Call("iot GET mock/confirmdestination/a/b", &[], ""),
            "iot:ConfirmTopicRuleDestination",
            WRITE,
        ),
        (
            Call("brand-new POST mock/", &target("New.ListThings"), "{}"),
            "brand-new:ListThings",
            WRITE,
        ),
        (
            Call("brand-new POST mock/things", &[], "{}"),
            "POST /things",
            WRITE,
        ),
        (
            Call(
                "ecr POST mock/",
                &target("AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken"),
                "{}",
            ),
            "ecr:GetAuthorizationToken",
            ISSUES,
        ),
        (
            Call("sts GET mock/?Action=GetSession%54oken", &[], ""),
            "sts:GetSessionToken",
            ISSUES,
        ),
        (
            Call("sts POST mock/", &[FORM], "Action=AssumeRole"),
            "sts:AssumeRole",
            ISSUES,
        ),
        (
            Call(
                "codeartifact POST mock/v1/authorization-token?domain=d",
                &[],
                "",
            ),
            "codeartifact:GetAuthorizationToken",
            ISSUES,
        ),
        (
            Call(
                "s3 GET mock/v20180820/accessgrantsinstance/%64ataaccess/",
                &[],
                "",
            ),
            "s3:GetDataAccess",
            ISSUES,
        ),
        (
            Call("s3 GET b.s3.amazonaws.com/?session", &[], ""),
            "s3:CreateSession",
            ISSUES,
        ),
        (
            Call("lambda GET mock/federation/credentials", &[], ""),
            "awsssoportal:GetRoleCredentials",
            ISSUES,
        ),
    ] {
        let denial = call.verdict(&["s3:GetObject"]).unwrap_err();
        assert!(
            denial.contains(reason) && denial.ends_with(&format!("reads: [{rule:?}]")),
            "{denial}"
        );
        assert_eq!(call.verdict(&[rule]), Ok(()), "{rule}");
    }
}

#[test]
fn a_request_that_could_mean_something_else_is_not_a_read() {
    let (list, delete) = (
        ("X-Amz-Target", "AmazonSQS.ListQueues"),
        ("X-Amz-Target", "AmazonSQS.DeleteQueue"),
    );
    for call in [
        Call("s3 POST mock/", &[JSON, list], "{}"),
        Call(
            "s3 DELETE mock/b/key",
            &[("X-Amz-Target", "x.GetObject")],
            "",
        ),
        Call("s3 GET mock/b?Action=DeleteBucket", &[], ""),
        Call("sqs DELETE mock/", &[JSON, list], "{}"),
        Call("sqs DELETE mock/b/key?Action=ListQueues", &[], ""),
        Call("sqs GET mock/", &[delete], ""),
        Call("sqs POST mock/b?delete", &[JSON, list], "{}"),
        Call(
            "sqs POST mock/?Action=DeleteQueue",
            &[FORM],
            "Action=ListQueues",
        ),
        Call(
            "sqs POST mock/",
            &[FORM],
            "Action=ListQueues&%41ction=DeleteQueue",
        ),
        Call("sqs POST mock/", &[FORM], "Action=Listen"),
        Call("sqs POST mock/", &[FORM, delete], "Action=ListQueues"),
        Call(
            "sqs POST mock/",
            &[JSON, list],
            r#"{"a": "&Action=DeleteQueue&"}"#,
        ),
        Call("sqs POST mock/", &[JSON, list, delete], "{}"),
        Call(
            "sqs POST mock/",
            &[
                JSON,
                (
                    "X-Amz-Target",
                    "AmazonSQS.DeleteQueue, AmazonSQS.ListQueues",
                ),
            ],
            "{}",
        ),
        Call(
            "sqs POST mock/",
            &[JSON, ("X-Amz-Target", "AWSStepFunctions.GetActivityTask")],
            "{}",
        ),
        Call(
            "sqs POST mock/",
            &[FORM, ("Content-Encoding", "gzip")],
            "Action=ListQueues",
        ),
        Call(
            "sqs POST mock/service/AmazonSQS/operation/ListQueues",
            &[CBOR, delete],
            "",
        ),
        Call("s3vectors POST mock/ListIndexes?delete", &[REST], "{}"),
        Call("s3vectors POST mock/ListIndexes?uploads", &[REST], "{}"),
        Call(
            "s3vectors POST mock/ListIndexes",
            &[("Content-Type", "multipart/form-data; boundary=b")],
            "",
        ),
        Call(
            "chime POST mock/channels?operation=search&operation=create",
            &[REST],
            "{}",
        ),
        Call(
            "es POST search-a.us-east-1.es.amazonaws.com/2021-01-01/opensearch/domain-info",
            &[REST],
            "{}",
        ),
    ] {
        assert!(
            call.verdict(&["sqs:ListQueues"])
                .unwrap_err()
                .contains(WRITE),
            "{} {:?} {}",
            call.0,
            call.1,
            call.2
        );
    }
}

#[test]
fn credentials_cannot_be_had_by_an_ambiguous_request_or_a_rule_for_paths() {
    for call in [
        Call(
            "sts POST mock/",
            &[FORM],
            "Action=GetCallerIdentity&Action=GetSessionToken",
        ),
        Call("sts POST mock/", &[FORM, ("Content-Encoding", "gzip")], "…"),
        Call("sqs POST mock/", &[FORM], "action=getsessiontoken"),
        Call(
            "sqs PUT mock/a",
            &[("X-Amz-Target", "GameLift.GetInstanceAccess")],
            "",
        ),
    ] {
        let denial = call
            .with(PROVIDER, &["POST /**"], |request, grants| {
                request.check_aws_credentials(grants)
            })
            .unwrap_err();
        assert!(denial.to_string().contains(ISSUES), "{denial}");
    }
}

#[test]
fn a_rule_that_spells_out_an_action_approves_its_credentials() {
    let call = Call("sts GET mock/?Action=GetSessionToken", &[], "");
    assert_eq!(call.verdict(&["GET /?Action=GetSessionToken"]), Ok(()));
    for rule in ["GET /?Action=*", "GET other/?Action=GetSessionToken"] {
        assert!(
            call.verdict(&[rule]).unwrap_err().contains(ISSUES),
            "{rule}"
        );
    }
}

#[test]
fn only_what_a_provider_signed_with_the_placeholder_is_signed_again() {
    let own_key = (
        "Authorization",
        "AWS4-HMAC-SHA256 Credential=AKIAOTHER/20260101/us-east-1/s3/aws4_request",
    );
    let presigned =
        format!("Action=CopySnapshot&PresignedUrl=X-Amz-Credential%3D{AWS_PLACEHOLDER_KEY}");
    for (call, reason) in [
        (
            Call(" GET mock/", &[], ""),
            "not signed with the placeholder",
        ),
        (
            Call(" GET mock/", &[own_key], ""),
            "not signed with the placeholder",
        ),
        (
            Call("s3 GET mock/", &[own_key], ""),
            "not signed with the placeholder",
        ),
        (
            Call(
                " GET mock/",
                &[("Authorization", "AWS4-ECDSA-P256-SHA256 Credential=")],
                "",
            ),
            "Version 4A",
        ),
        (
            Call(
                "s3 PUT mock/b/key",
                &[("X-Amz-Content-Sha256", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD")],
                "",
            ),
            "chunks",
        ),
        (Call("ec2 POST mock/", &[FORM], &presigned), "presigned"),
        (
            Call("sqs POST b.mock.test/", &[FORM], "Action=ListQueues"),
            "not an endpoint",
        ),
        (
            Call(
                "execute-api GET a.execute-api.us-east-1.amazonaws.com/",
                &[],
                "",
            ),
            "not an endpoint",
        ),
        (
            Call(
                "execute-api GET vpce-1.execute-api.us-east-1.vpce.amazonaws.com/",
                &[],
                "",
            ),
            "not an endpoint",
        ),
        (
            Call(
                "compute-1 GET ec2-1-2-3-4.compute-1.amazonaws.com/",
                &[],
                "",
            ),
            "not an endpoint",
        ),
    ] {
        let denial = call
            .with(PROVIDER, &[], |request, grants| request.aws_scope(grants))
            .unwrap_err()
            .to_string();
        assert!(denial.contains(reason), "{}: {denial}", call.0);
    }
}

#[test]
fn an_action_in_the_customers_data_is_not_an_action() {
    let body = r#"{"Value": "https://sts.example/?Version=1&Action=AssumeRole&RoleArn=a"}"#;
    let target = |target| [JSON, ("X-Amz-Target", target)];
    for call in [
        Call("ssm POST mock/", &target("AmazonSSM.PutParameter"), body),
        Call("sqs POST mock/", &target("AmazonSQS.SendMessage"), body),
        Call("ses POST mock/v2/email/templates", &[REST], body),
        Call(
            "lambda POST mock/2015-03-31/functions/f/invocations",
            &[],
            body,
        ),
    ] {
        let verdict = call.with(PROVIDER, &[], |request, grants| {
            request.check_aws_credentials(grants)
        });
        assert_eq!(verdict, Ok(()), "{}", call.0);
    }
    let get = target("DynamoDB_20120810.GetItem");
    let read = Call(
        "dynamodb POST dynamodb.us-east-1.amazonaws.com/",
        &get,
        body,
    );
    assert_eq!(read.verdict(&[]), Ok(()));
    let disguised = Call("iam POST iam.amazonaws.com/", &get, body);
    assert!(disguised.verdict(&[]).unwrap_err().contains(ISSUES));
}

#[test]
fn reads_with_unusual_hosts_or_names_need_no_rule() {
    let kinesis = [JSON, ("X-Amz-Target", "Kinesis_20131202.GetResourcePolicy")];
    for call in [
        Call(
            "kinesis POST 123456789012.control-kinesis.us-east-1.amazonaws.com/",
            &kinesis,
            "{}",
        ),
        Call(
            "kinesis POST a.b.data-kinesis-fips.us-east-1.amazonaws.com/",
            &kinesis,
            "{}",
        ),
        Call(
            "batch POST fips.batch.us-east-1.amazonaws.com/v1/describejobqueues",
            &[REST],
            "{}",
        ),
        Call(
            "glue POST mock/",
            &[JSON, ("X-Amz-Target", "AWSGlue.CreateScript")],
            "{}",
        ),
        Call(
            "ec2 POST mock/",
            &[FORM],
            "Action=AllocateIpamPoolCidr&PreviewNextCidr=true",
        ),
    ] {
        assert_eq!(call.verdict(&[]), Ok(()), "{}", call.0);
    }
}

#[test]
fn the_rule_for_a_preview_does_not_admit_the_real_action() {
    for rest in [
        "",
        "&PreviewNextCidr=false",
        "&previewnextcidr=true",
        "&PreviewNextCidr=true&PreviewNextCidr=false",
        "&Description=a;PreviewNextCidr=true",
    ] {
        let form = format!("Action=AllocateIpamPoolCidr{rest}");
        let verdict = Call("ec2 POST mock/", &[FORM], &form).verdict(&["ec2:AllocateIpamPoolCidr"]);
        assert!(
            verdict.unwrap_err().contains("without PreviewNextCidr"),
            "{rest}"
        );
    }
}

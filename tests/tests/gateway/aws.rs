//! The real AWS provider behind the gateway, against moto with its checks of signatures turned on.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, TcpListener};

use pravo_tests::support::gateway::Mode;
use pravo_tests::support::moto;
use pravo_tests::support::parts::Server;
use pravo_tests::support::root::Root;

use crate::network::servers::{self, CERTIFICATE};

const ROLES: &str = "arn:aws:iam::123456789012:role";

/// An object that is uploaded in parts, and a key that has to be encoded. moto cannot verify a
/// signature for most other characters.
const OBJECTS: &str = r#"
large: $aws.#Resource.aws_s3_object & {bucket: assets.id, key: "large", source: "large.bin"}
odd: $aws.#Resource.aws_s3_object & {bucket: assets.id, key: "a b/?#~.txt", content: "odd"}
copy: $aws.#Data.aws_s3_object & {bucket: assets.id, key: large.key}
size: copy.content_length
"#;

/// A root, a mock with the roles `deploy` and `audit`, and the key of its user `me`.
fn start(mode: Mode) -> Option<(Root, Server, [String; 2])> {
    let (root, moto) = (Root::behind_gateway(mode)?, Server::adjusted_moto()?);
    moto::create_role(&moto, "deploy");
    moto::create_role(&moto, "audit");
    let key = moto::require_signatures(&moto);
    Some((root, moto, key))
}

/// Runs a command that has to succeed and print these texts.
#[track_caller]
fn prints(root: &Root, line: &str, texts: &[&str]) {
    let ran = root.pravo(line).exits(0);
    assert!(
        texts.iter().all(|text| ran.stdout.contains(text)),
        "{texts:?} are not all in:\n{}",
        ran.stdout
    );
}

/// The project assumes a role. Over TLS, the provider sends its uploads as `aws-chunked`.
fn lives_from_init_to_destroy(mode: Mode, uses_tls: bool) {
    let Some((mut root, moto, [id, secret])) = start(mode) else {
        return;
    };
    let tls = servers::Server::tls_before(moto.port);
    root.home.write("authority.pem", CERTIFICATE.cert.pem());
    root.set("AWS_CA_BUNDLE", "~/authority.pem");
    root.write(
        "main.cue",
        format!("{}{OBJECTS}", include_str!("../../projects/aws/main.cue")),
    );
    let endpoints = if uses_tls {
        let services = r#"["dynamodb", "ec2", "iam", "s3", "sqs", "sts"]"#;
        format!(
            "$aws: endpoints: {{for name in {services} {{(name): {:?}}}}}",
            tls.url
        )
    } else {
        root.set("AWS_ENDPOINT_URL", &moto.url());
        String::new()
    };
    root.write(
        "gateway.cue",
        format!("package shop\n$aws: $allow: gateway: true\n{endpoints}\n"),
    );
    root.write(
        "large.bin",
        (0..5_000_000u32)
            .flat_map(u32::to_le_bytes)
            .collect::<Vec<_>>(),
    );
    root.edit(
        "access_key:                  \"test\"",
        &format!("access_key: {id:?}"),
    );
    root.edit(
        "secret_key:                  \"test\"",
        &format!("secret_key: {secret:?}"),
    );

    prints(
        &root,
        "init --approve",
        &["with your AWS credentials", &format!("{ROLES}/deploy")],
    );
    prints(&root, "apply --auto-approve", &["12 added"]);
    assert_eq!(root.pravo("output size").exits(0).stdout.trim(), "20000000");
    root.pravo("plan --detailed-exitcode --refresh=all")
        .exits(0);
    prints(&root, "destroy --auto-approve", &["12 destroyed"]);
}

#[test]
fn a_project_lives_in_a_namespace() {
    lives_from_init_to_destroy(Mode::Namespace, true);
}

#[test]
fn a_project_lives_under_seccomp() {
    lives_from_init_to_destroy(Mode::Seccomp, false);
}

/// Starts a metadata service whose role has this key, and returns its URL.
fn metadata_service([id, secret]: &[String; 2]) -> String {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let (url, keys) = (
        format!("http://{}", listener.local_addr().unwrap()),
        format!(r#"{{"AccessKeyId": "{id}", "SecretAccessKey": "{secret}"}}"#),
    );
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let head: Vec<_> = BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .collect();
            let body = if head.concat().contains("/security-credentials/role ") {
                keys.as_str()
            } else {
                "role"
            };
            write!(
                stream,
                "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            )
            .unwrap();
        }
    });
    url
}

fn declare(root: &Root, settings: &str, body: &str) {
    root.declare(
        &["hashicorp/aws"],
        &format!("$aws: aws.#Provider & {{$allow: gateway: true\n{settings}}}\n{body}"),
    );
}

#[test]
fn pravo_logs_in_as_the_provider_would() {
    let Some((mut root, moto, [id, secret])) = start(Mode::Namespace) else {
        return;
    };
    let profile = |name: &str, lines: &str| {
        format!(
            "[profile {name}]\nregion = eu-west-1\nendpoint_url = {}\n{lines}\n",
            moto.url()
        )
    };
    let profiles = [
        profile("me", "credential_process = cat ~/keys.json"),
        profile(
            "deploy",
            &format!("source_profile = me\nrole_arn = {ROLES}/deploy"),
        ),
        profile(
            "wrong",
            &format!("aws_access_key_id = {id}\naws_secret_access_key = wrong"),
        ),
    ];
    root.home.write(".aws/config", profiles.concat());
    root.home.write(
        "keys.json",
        format!(r#"{{"Version": 1, "AccessKeyId": "{id}", "SecretAccessKey": "{secret}"}}"#),
    );
    root.home.write("token", "a-token-from-a-pipeline");
    let body = "me: $aws.#Data.aws_caller_identity\nhere: $aws.#Data.aws_region\nwho: \
                $aws.#Resource.aws_vpc & {cidr_block: \"10.0.0.0/16\", tags: Name: \"\\(me.arn) \
                in \\(here.name)\"}";
    root.set("AWS_PROFILE", "deploy");
    declare(&root, "allowed_account_ids: [\"123456789012\"]", body);
    root.pravo("init --approve").exits(0);
    prints(&root, "plan", &["assumed-role/deploy/pravo in eu-west-1"]);

    // The specification cannot choose another role without approval.
    declare(
        &root,
        &format!(
            "assume_role: {{role_arn: \"{ROLES}/audit\", session_name: \"review\", duration: \
             \"20m\", tags: team: \"a\"}}"
        ),
        body,
    );
    root.pravo("plan")
        .exits(1)
        .says(&["role/audit", "pravo init"]);
    root.pravo("init --approve").exits(0);
    prints(&root, "plan", &["assumed-role/audit/review"]);

    root.set("AWS_PROFILE", "wrong");
    let failed = root
        .pravo("plan")
        .exits(1)
        .says(&["cannot assume the role", "SignatureDoesNotMatch"]);
    assert!(!failed.stderr.contains(&id), "{}", failed.stderr);

    declare(
        &root,
        &format!(
            "assume_role_with_web_identity: {{role_arn: \"{ROLES}/deploy\", \
             web_identity_token_file: \"~/token\"}}"
        ),
        body,
    );
    root.pravo("init --approve").exits(0);
    // moto would demand a signature for this request, which has none.
    moto::check_signatures_after(&moto, 1);
    prints(&root, "plan", &["assumed-role/deploy/pravo"]);
}

/// The keys are those of an instance's role.
#[test]
fn a_plan_neither_writes_nor_gets_credentials_without_approval() {
    let Some((mut root, moto, key)) = start(Mode::Seccomp) else {
        return;
    };
    root.set("AWS_EC2_METADATA_SERVICE_ENDPOINT", &metadata_service(&key))
        .set("AWS_EC2_METADATA_DISABLED", "false");
    root.set("AWS_ENDPOINT_URL", &moto.url())
        .set("AWS_REGION", "eu-west-1");
    declare(
        &root,
        "",
        "run: $aws.#Data.aws_lambda_invocation & {function_name: \"f\", input: \"{}\"}\nout: \
         run.result",
    );
    root.pravo("init --approve").exits(0);
    root.pravo("plan")
        .exits(1)
        .says(&["only reads are sent", "(lambda:Invoke)", "run pravo init"]);

    declare(
        &root,
        "",
        "cluster: $aws.#Data.aws_eks_cluster_auth & {name: \"c\"}\nout: cluster.name",
    );
    root.pravo("plan")
        .exits(1)
        .says(&["eks:GetToken", "run pravo init"]);

    let token = "registry: $aws.#Data.aws_ecr_authorization_token\nout: registry.user_name";
    declare(&root, "", token);
    root.pravo("plan")
        .exits(1)
        .says(&["may hand out credentials", "ecr:GetAuthorizationToken"]);
    declare(
        &root,
        "$allow: reads: [\"ecr:GetAuthorizationToken\"]",
        token,
    );
    prints(
        &root,
        "init --approve",
        &["ecr:GetAuthorizationToken (hands out credentials) during a plan"],
    );
    root.apply();
    assert_eq!(root.pravo("output --raw out").exits(0).stdout.trim(), "AWS");
}

#[test]
fn requests_are_logged_listed_and_replayed() {
    let Some((mut root, moto, [id, secret])) = start(Mode::Namespace) else {
        return;
    };
    root.set("AWS_ENDPOINT_URL", &moto.url())
        .set("AWS_ACCESS_KEY_ID", &id)
        .set("AWS_SECRET_ACCESS_KEY", &secret);
    // Creating the secret takes a random idempotency token, and two of its reads differ only in a
    // header. So do the two identities.
    let body = &format!(
        r#"kept: $aws.#Resource.aws_secretsmanager_secret & {{name: "kept", tags: {{a: "1", b: me.arn, c: auditor.arn}}}}
        $audit: aws.#Provider & {{region: "eu-west-1", assume_role: role_arn: "{ROLES}/audit", $allow: gateway: true}}
        me: $aws.#Data.aws_caller_identity
        auditor: $audit.#Data.aws_caller_identity"#
    );
    declare(&root, r#"region: "eu-west-1""#, body);
    root.pravo("init --approve").exits(0);
    root.set("PRAVO_HTTP_RECORD", "recording");
    root.pravo("apply --auto-approve --log http")
        .exits(0)
        .says(&["(secretsmanager:CreateSecret) provider=hashicorp/aws status=200"]);
    root.set("PRAVO_HTTP_RECORD", "");
    let arn = root.pravo("output --raw kept.arn").exits(0).stdout;
    let host = format!(r#"{{host: "127.0.0.1:{}", private: true}}"#, moto.port);
    prints(
        &root,
        "grants",
        &[
            "//   secretsmanager:CreateSecret\n",
            "//   secretsmanager:DescribeSecret\n",
            &format!("\tnet: [\n\t\t{host},\n\t]\n"),
        ],
    );

    drop(moto);
    root.pravo("state rm kept").exits(0);
    declare(
        &root,
        &format!("region: \"eu-west-1\"\n$allow: net: [{host}]"),
        &body.replace(
            "gateway: true",
            &format!("{{gateway: true, net: [{host}]}}"),
        ),
    );
    root.pravo("init --prune")
        .exits(0)
        .prints(&["No longer approved", "*.amazonaws.com"]);
    assert!(!root.read("pravo.lock").unwrap().contains("*.amazonaws.com"));
    root.set("PRAVO_HTTP_REPLAY", "recording")
        .set("AWS_ACCESS_KEY_ID", "")
        .set("AWS_SECRET_ACCESS_KEY", "");
    prints(&root, "apply --auto-approve", &["1 added", arn.trim()]);
}

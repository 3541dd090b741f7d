//! The real AWS provider against a mock of AWS, with the project in `tests/projects/aws`.
//! `--nocapture` shows what each command prints.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::path::PathBuf;
use std::process::Command;

use pravo_tests::support::parts::{Server, program, provider_directory};
use pravo_tests::support::sandbox::{Ran, Sandbox};
use serde_json::Value;

struct Project {
    sandbox: Sandbox,
    aws: Server,
    mirror: PathBuf,
}

impl Project {
    fn new() -> Option<Self> {
        Self::of(include_str!("../projects/aws/main.cue"))
    }

    fn of(main: &str) -> Option<Self> {
        let project = Self {
            mirror: provider_directory()?,
            aws: Server::adjusted_moto()?,
            sandbox: Sandbox::with(main),
        };
        project.expect(
            &format!("init --approve --provider-dir {}", project.mirror.display()),
            0,
            &["hashicorp/aws"],
        );
        Some(project)
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.sandbox.command(line);
        command.env("AWS_ENDPOINT_URL", self.aws.url());
        command
    }

    fn pravo(&self, line: &str) -> Ran {
        self.command(line).output().unwrap().into()
    }

    /// Runs pravo, which must end with this code and print these texts.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, texts: &[&str]) {
        let ran = self.pravo(line).exits(code);
        let printed = ran.stdout + &ran.stderr;
        println!("$ pravo {line}\n{printed}");
        texts.iter().for_each(|text| {
            assert!(
                printed.contains(text),
                "pravo {line} does not print {text:?}"
            )
        });
    }

    #[track_caller]
    fn edit(&self, old: &str, new: &str) {
        let text = self.sandbox.read("main.cue").unwrap();
        assert!(text.contains(old), "{old}");
        self.sandbox.write("main.cue", text.replacen(old, new, 1));
    }

    /// Calls EC2 behind pravo's back.
    fn ec2(&self, query: &str) -> String {
        let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.aws.port)).unwrap();
        let authorization = "AWS4-HMAC-SHA256 \
                             Credential=test/20260101/us-east-1/ec2/aws4_request, \
                             SignedHeaders=host, Signature=0";
        write!(
            stream,
            "GET /?Version=2016-11-15&{query} HTTP/1.0\r\nHost: 127.0.0.1\r\nAuthorization: \
             {authorization}\r\n\r\n"
        )
        .unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        assert!(answer.contains(" 200 OK"), "{answer}");
        answer
    }
}

#[test]
fn a_project_lives_from_init_to_destroy() {
    let Some(project) = Project::new() else {
        return;
    };
    project.expect(
        "plan --out first.plan",
        0,
        &["Plan: 10 to add, 0 to change, 0 to destroy."],
    );
    project.expect("apply first.plan", 0, &["10 added, 0 changed, 0 destroyed"]);
    project.expect("drift", 0, &["No drift."]);
    project.expect(
        "apply -refresh=all --auto-approve",
        0,
        &["No changes.", "11 refreshed"],
    );
    project.expect(
        "output --json out",
        0,
        &[r#"{"bucket":"arn:aws:s3:::shop-assets","tags":{"project":"shop","tier":"network"},"versioned":false}"#],
    );

    project.edit("\"required\"", "\"sometimes\"");
    project.expect(
        "plan",
        1,
        &["at template.metadata_options.http_tokens", "main.cue:"],
    );
    project.edit("\"sometimes\"", "\"required\"");

    for (right, wrong, help) in [
        (
            "ebs: volume_size: 20",
            "ebs: [{volume_size: 20}]",
            "there can be at most one ebs, so write it as a struct",
        ),
        (
            r#"[{name: "user", type: "S"}, {name: "item", type: "S"}]"#,
            r#"{name: "only"}"#,
            "attribute must be a list, even if it has only one element",
        ),
    ] {
        project.edit(right, wrong);
        project.expect("validate", 1, &[help]);
        project.edit(wrong, right);
    }

    project.edit("[80, 443]", "[443, 8443]");
    project.edit("10.0.2.0/24", "10.0.3.0/24");
    project.expect(
        "why subnets.b",
        0,
        &["must be replaced", "# forces replacement"],
    );
    project.expect(
        "plan --target firewall",
        0,
        &["Plan: 0 to add, 1 to change, 0 to destroy."],
    );
    project.sandbox.write(
        "policy/keep.cue",
        "package policy\nimport \"pravo.dev/policy\"\nplan: policy.#Plan & {summary: destroy: 0}\n",
    );
    project.expect("plan --policy policy", 1, &["keep.cue:3"]);
    project.expect(
        "apply --auto-approve",
        0,
        &["1 added, 1 changed, 1 destroyed"],
    );

    project.edit("\tingress: [", "\t// ingress: [");
    project.expect("plan --detailed-exitcode", 0, &["No changes."]);
    assert!(
        project
            .ec2("Action=DescribeSecurityGroups")
            .contains(">8443<")
    );
    project.edit("\t// ingress: [", "\tingress: [] // ");
    project.expect(
        "apply --auto-approve",
        0,
        &["0 added, 1 changed, 0 destroyed"],
    );
    assert!(
        !project
            .ec2("Action=DescribeSecurityGroups")
            .contains(">8443<")
    );

    let vpc = project.pravo("output --raw vpc.id").exits(0).stdout;
    project.ec2(&format!(
        "Action=CreateTags&ResourceId.1={vpc}&Tag.1.Key=tier&Tag.1.Value=changed"
    ));
    project.expect(
        "drift",
        2,
        &[
            "vpc (aws_vpc) has changed outside of pravo",
            "\"network\" -> \"changed\"",
        ],
    );
    project.expect("state rm vpc", 0, &[]);
    project.edit(
        "cidr_block: \"10.0.0.0/16\"",
        &format!("cidr_block: \"10.0.0.0/16\", $import: {vpc:?}"),
    );
    project.expect(
        "apply --auto-approve",
        0,
        &["1 imported, 0 added, 1 changed, 0 destroyed"],
    );

    project.expect("destroy --auto-approve", 0, &["10 destroyed"]);
    assert!(!project.ec2("Action=DescribeVpcs").contains(&vpc));
}

#[test]
fn pure_data_sources_start_the_provider_only_when_their_inputs_change() {
    let Some(project) = Project::of(include_str!("../projects/aws-data/main.cue")) else {
        return;
    };
    project
        .sandbox
        .write("profiles", "[default]\nregion = eu-west-1\n");
    // Returns the output, and whether the provider was started.
    let run = |line: &str, variables: &[(&str, &str)]| {
        let mut command = project.command(line);
        command
            .env("AWS_CONFIG_FILE", project.sandbox.path().join("profiles"))
            .env("PRAVO_LOG", "debug")
            .envs(variables.iter().copied());
        let ran = Ran::from(command.output().unwrap()).exits(0);
        (ran.stdout, ran.stderr.contains("starting a provider"))
    };
    let is_fast = |variables| matches!(run("plan", variables), (printed, false) if printed.contains("No changes."));
    run("plan --out first.plan", &[]);
    run("apply first.plan", &[]);
    // The provider starts only to confirm the account of `role`.
    let (printed, _) = run("plan", &[]);
    assert!(
        printed.contains("No changes.") && !printed.contains("refreshed"),
        "{printed}"
    );

    // Without `role`, which would hold everything back in another region, only the data sources can
    // notice the change.
    project.edit("role: $aws", "// role: $aws");
    project.edit("// caller:", "caller:");
    run("apply --auto-approve", &[]);
    assert!(!is_fast(&[]));
    project.edit(
        "aws_caller_identity",
        "aws_caller_identity & {$lifecycle: refresh: \"1h\"}",
    );
    assert!(is_fast(&[]));
    assert!(is_fast(&[("AWS_SESSION_TOKEN", "another login")]));

    // China has other hosts.
    let china = [("AWS_REGION", "cn-north-1")];
    let init = format!("init --approve --provider-dir {}", project.mirror.display());
    run(&init, &china);
    let (printed, _) = run("plan", &china);
    assert!(printed.contains("aws-cn cn-north-1"), "{printed}");
    project
        .sandbox
        .write("profiles", "[default]\nregion = us-gov-west-1\n");
    let (printed, _) = run("plan", &[]);
    assert!(printed.contains("aws-us-gov us-gov-west-1"), "{printed}");
}

#[test]
fn what_terraform_made_is_taken_over_without_changes() {
    let Some(terraform) = program("terraform") else {
        return;
    };
    let Some(project) = Project::new() else {
        return;
    };
    project
        .sandbox
        .write("terraform/main.tf", include_str!("../projects/aws/main.tf"));
    for arguments in [
        ["init", &format!("-plugin-dir={}", project.mirror.display())],
        ["apply", "-auto-approve"],
    ] {
        let mut command = Command::new(&terraform);
        command
            .args(arguments)
            .current_dir(project.sandbox.path().join("terraform"))
            .env_remove("TF_CLI_CONFIG_FILE");
        Ran::from(
            command
                .env("CHECKPOINT_DISABLE", "1")
                .env("AWS_ENDPOINT_URL", project.aws.url())
                .output()
                .unwrap(),
        )
        .exits(0);
    }
    project.expect(
        "state import-tfstate terraform/terraform.tfstate",
        0,
        &["aws_subnet.subnets[\"b\"] has been imported to subnets.b"],
    );
    project.expect("plan --detailed-exitcode", 0, &["No changes."]);
}

#[test]
fn what_one_resource_does_to_another_is_not_drift() {
    let Some(project) = Project::of(include_str!("../projects/aws-attachments/main.cue")) else {
        return;
    };
    project.expect("apply --auto-approve", 0, &["17 added"]);
    project.expect("drift", 0, &["No drift. 17 records"]);

    let group = project.pravo("output --raw firewall.id").exits(0).stdout;
    let rule = "IpPermissions.1.IpProtocol=tcp&IpPermissions.1.FromPort=22&IpPermissions.1.\
                ToPort=22&IpPermissions.1.IpRanges.1.CidrIp=0.0.0.0/0";
    project.ec2(&format!(
        "Action=AuthorizeSecurityGroupIngress&GroupId={group}&{rule}"
    ));
    project.edit("[80, 443]", "[443, 8443]");
    let drift = |line, code| {
        serde_json::from_str::<Value>(&project.pravo(line).exits(code).stdout).unwrap()["drift"]
            .take()
    };
    let found = drift("drift --json", 2);
    // The new rule uses the group's ID, so the plan reads the group and shows what others did to
    // it.
    assert_eq!(found, drift("plan --json", 0));
    project.expect(
        "apply --auto-approve",
        0,
        &["1 added, 0 changed, 1 destroyed"],
    );
    project.expect("drift", 0, &["No drift. 17 records"]);
    let [entry] = &found.as_array().unwrap()[..] else {
        panic!("{found:#}")
    };
    let ports = |side: &str| {
        entry[side]["ingress"]
            .as_array()
            .unwrap()
            .iter()
            .map(|rule| rule["to_port"].as_u64().unwrap())
            .collect::<BTreeSet<_>>()
    };
    assert_eq!(
        (ports("before"), ports("after")),
        ([80, 443].into(), [22, 80, 443].into())
    );
    assert!(
        entry["before"]
            .as_object()
            .unwrap()
            .iter()
            .all(|(name, value)| name == "ingress" || entry["after"][name] == *value),
        "{entry:#}"
    );
}

#[test]
fn a_credential_process_reaches_its_own_files_and_runs_again_when_its_keys_expire() {
    let Some((mirror, aws)) = provider_directory().zip(Server::moto()) else {
        return;
    };
    let home = Sandbox::new();
    let keys = r#"{"Version": 1, "AccessKeyId": "kept", "SecretAccessKey": "s",
        "SessionToken": "t", "Expiration": "2020-01-01T00:00:00Z"}"#;
    home.write(".keeper/keys", keys);
    home.write(
        ".aws/config",
        "[default]\ncredential_process = sh -c 'echo >> ~/.keeper/runs && cat ~/.keeper/keys'\n",
    );
    let root = Sandbox::new();
    root.write(
        "main.tf",
        "provider \"aws\" { region = \"eu-west-1\" }\ndata \"aws_caller_identity\" \"me\" {}\n",
    );
    let pravo = |line: &str| {
        let mut command = root.command(line);
        command
            .env_clear()
            .envs(pravo_tests::support::sandbox::environment());
        command.envs([
            ("AWS_ENDPOINT_URL", aws.url()),
            ("AWS_EC2_METADATA_DISABLED", "true".into()),
        ]);
        Ran::from(command.env("HOME", home.path()).output().unwrap())
    };
    pravo(&format!(
        "init --approve --provider-dir {}",
        mirror.display()
    ))
    .exits(0);
    pravo("plan").exits(0);
    assert!(home.read(".keeper/runs").unwrap().len() > 1);
    std::fs::remove_file(home.path().join(".keeper/keys")).unwrap();
    pravo("plan")
        .exits(1)
        .says(&["the credential_process of the profile \"default\" failed"]);
}

#[test]
fn an_edit_of_default_tags_is_not_drift() {
    let main = r#"package demo
import "pravo.dev/providers/hashicorp/aws"
$aws: aws.#Provider & {region: "us-east-1", access_key: "test", secret_key: "test", default_tags: tags: owner: "platform"}
value: $aws.#Resource.aws_ssm_parameter & {name: "/value", type: "String", value: "1", tags: tier: "gold"}
"#;
    let Some(project) = Project::of(main) else {
        return;
    };
    project.expect("apply --auto-approve", 0, &["1 added"]);
    project.edit("platform", "finance");
    let plan = project.pravo("plan").exits(0).prints(&["1 to change"]);
    assert!(!plan.stdout.contains("outside of pravo"), "{}", plan.stdout);
}

#[test]
fn an_undo_does_not_warn_of_deprecated_blocks_that_nobody_has_written() {
    let main = r#"package demo
import "pravo.dev/providers/hashicorp/aws"
$aws: aws.#Provider & {
    region: "us-east-1", access_key: "test", secret_key: "test"
    s3_use_path_style: true, skip_credentials_validation: true, skip_requesting_account_id: true
}
uploads: $aws.#Resource.aws_s3_bucket & {bucket: "uploads", tags: owner: "shop"}
"#;
    let Some(project) = Project::of(main) else {
        return;
    };
    project.expect("apply --auto-approve", 0, &["1 added"]);
    project.edit("shop", "mail");
    project.expect("apply --auto-approve", 0, &["1 changed"]);

    let undone = project.pravo("undo 2 --auto-approve").exits(0);
    assert!(!undone.stderr.contains("deprecated"), "{}", undone.stderr);

    project.edit("mail", "shop");
    project.expect("plan -refresh=all", 0, &["No changes"]);
}

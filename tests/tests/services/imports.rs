//! The code that `--generate-config-out` writes for real objects.

use pravo_tests::support::parts::Server;
use pravo_tests::support::root::Root;
use pravo_tests::support::services::{Postgres, Vault, aws_settings};

/// Creates objects in one root, and has another generate their code. Each object has a type, which is
/// also its name, its attributes, and the expression for its ID. Returns the code.
fn generate(provider: &str, settings: &str, objects: &[(&str, &str, &str)]) -> Option<String> {
    let name = provider.rsplit('/').next()?;
    let head = format!("$p: {name}.#Provider & {{{settings}}}\n");
    let mut declarations = head.clone();
    for (kind, attributes, id) in objects {
        declarations += &format!(
            "{kind}: $p.#Resource.{kind} & {{{attributes}}}\nids: \"{kind}\": {}\n",
            id.replace('@', kind)
        );
    }
    let original = Root::initialised(&[provider], &declarations)?;
    original.apply();
    let ids: serde_json::Value =
        serde_json::from_str(&original.pravo("output --json ids").exits(0).stdout).unwrap();
    let imports = objects
        .iter()
        .map(|(kind, ..)| format!("{kind}: $p.#Resource.{kind} & {{$import: {}}}\n", ids[kind]));
    let root = Root::initialised(&[provider], &(head + &String::from_iter(imports)))?;
    let ran = root.pravo("plan --generate-config-out imported.cue");
    let code = root.read("imported.cue").unwrap_or_default();
    println!("{code}");
    let summary = format!(
        "Plan: 0 to add, 0 to change, 0 to destroy, {} to import.",
        objects.len()
    );
    ran.exits(0).prints(&[&summary]);
    root.pravo("fmt --check imported.cue").exits(0);
    Some(code)
}

#[track_caller]
fn assert_has(code: &str, wanted: &[&str], unwanted: &[&str]) {
    let code = Vec::from_iter(code.split_whitespace()).join(" ");
    for text in wanted {
        assert!(code.contains(text), "{text} is missing");
    }
    for text in unwanted {
        assert!(!code.contains(text), "{text} was written");
    }
}

#[test]
fn aws_objects_are_only_imported() {
    let Some(moto) = Server::moto() else { return };
    let settings = format!(
        r#"region: "us-east-1", access_key: "test", secret_key: "test", {}
        skip_credentials_validation: true, skip_requesting_account_id: true"#,
        aws_settings(&moto, &["ec2", "s3", "dynamodb", "logs", "sns", "ecr"])
    );
    let document = r##"#"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"Service":"ec2.amazonaws.com"}}]}"#"##;
    let role =
        format!(r#"name: "app", max_session_duration: 7200, assume_role_policy: {document}"#);
    let objects = [
        (
            "aws_vpc",
            r#"cidr_block: "10.1.0.0/16", enable_dns_support: false, tags: team: "shop""#,
            "@.id",
        ),
        (
            "aws_subnet",
            r#"vpc_id: aws_vpc.id, cidr_block: "10.1.1.0/24""#,
            "@.id",
        ),
        ("aws_internet_gateway", "vpc_id: aws_vpc.id", "@.id"),
        (
            "aws_route_table",
            r#"vpc_id: aws_vpc.id, route: [{cidr_block: "0.0.0.0/0", gateway_id: aws_internet_gateway.id}]"#,
            "@.id",
        ),
        (
            "aws_security_group",
            r#"name: "web", vpc_id: aws_vpc.id, ingress: [{from_port: 443, to_port: 443, protocol: "tcp", cidr_blocks: ["10.0.0.0/8"]}], egress: [{from_port: 0, to_port: 0, protocol: "-1", cidr_blocks: ["0.0.0.0/0"]}]"#,
            "@.id",
        ),
        ("aws_iam_role", &role, "@.id"),
        ("aws_iam_user", r#"name: "deploy""#, "@.id"),
        ("aws_s3_bucket", r#"bucket: "shop-assets""#, "@.id"),
        (
            "aws_dynamodb_table",
            r#"name: "carts", billing_mode: "PAY_PER_REQUEST", hash_key: "id", attribute: [{name: "id", type: "S"}]"#,
            "@.id",
        ),
        (
            "aws_cloudwatch_log_group",
            r#"name: "/shop", retention_in_days: 7"#,
            "@.id",
        ),
        ("aws_sns_topic", r#"name: "orders""#, "@.id"),
        (
            "aws_ecr_repository",
            r#"name: "shop", image_scanning_configuration: scan_on_push: true"#,
            "@.id",
        ),
    ];
    let Some(code) = generate("hashicorp/aws", &settings, &objects) else {
        return;
    };
    assert_has(
        &code,
        &[
            r#"bucket: "shop-assets""#,
            "enable_dns_support: false",
            "from_port: 443",
            "scan_on_push: true",
        ],
        &[
            "tags_all",
            " arn:",
            " id:",
            "name_prefix",
            "instance_tenancy",
            r#"path: "/""#,
        ],
    );
}

#[test]
fn vault_objects_are_only_imported() {
    let Some(vault) = Vault::start() else { return };
    let objects = [
        (
            "vault_mount",
            r#"path: "apps", type: "kv", description: "Applications""#,
            "@.id",
        ),
        (
            "vault_policy",
            r#"name: "reader", policy: "path \"apps/*\" {\n  capabilities = [\"read\"]\n}\n""#,
            "@.id",
        ),
        ("vault_auth_backend", r#"type: "approle""#, "@.id"),
        (
            "vault_approle_auth_backend_role",
            r#"backend: vault_auth_backend.path, role_name: "ci", token_ttl: 600"#,
            "@.id",
        ),
        (
            "vault_identity_group",
            r#"name: "shop", policies: ["reader"]"#,
            "@.id",
        ),
    ];
    let Some(code) = generate("hashicorp/vault", &vault.settings(), &objects) else {
        return;
    };
    assert_has(
        &code,
        &["token_ttl: 600", r#"path: "apps""#],
        &["accessor", "bind_secret_id"],
    );
}

#[test]
fn postgresql_objects_are_only_imported() {
    let Some(server) = Postgres::start() else {
        return;
    };
    let objects = [
        (
            "postgresql_role",
            r#"name: "shop", login: true, password: "plum-lantern""#,
            "@.id",
        ),
        (
            "postgresql_database",
            r#"name: "orders", owner: postgresql_role.name"#,
            "@.id",
        ),
        (
            "postgresql_schema",
            r#"name: "sales", database: postgresql_database.name"#,
            "@.id",
        ),
    ];
    let Some(code) = generate("cyrilgdn/postgresql", &server.settings(), &objects) else {
        return;
    };
    assert_has(
        &code,
        &["login: true", r#"owner: "shop""#],
        &["plum-lantern", "SCRAM", "connection_limit"],
    );
}

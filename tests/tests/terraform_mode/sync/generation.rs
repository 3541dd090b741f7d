//! `plan -generate-config-out`, whose code Terraform has to accept.

use pravo_tests::support::parts::{Server, provider_directory};

use super::team::{Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT};

const GENERATE: &str = "plan -generate-config-out=generated.tf";

fn import(to: &str, id: &str) -> String {
    format!("import {{\nto = {to}\nid = {id}\n}}\n")
}

/// Generates the code, with which both programs must plan nothing but imports.
#[track_caller]
fn generate(team: &Team, imports: usize) -> String {
    let summary = format!("Plan: {imports} to import, 0 to add, 0 to change, 0 to destroy.");
    let ran = team.ours(GENERATE);
    let code = team.checkout.0.read("generated.tf").unwrap_or_default();
    println!("{code}");
    ran.exits(0).prints(&[&summary]);
    team.colleague("fmt -check generated.tf").exits(0);
    team.colleague("plan -no-color")
        .exits(0)
        .prints(&[&summary]);
    code
}

#[test]
fn the_next_plan_only_imports() {
    let code = [
        "provider \"random\" { alias = \"other\" }\nvariable \"port\" { default = 8080 }\n"
            .to_owned(),
        import("random_integer.port", "\"${var.port},1024,9999\""),
        import(
            "random_password.login",
            "\"tangerine-4711\"\nprovider = random.other",
        ),
        import("time_static.start", "\"2020-02-12T06:36:13Z\""),
        import("terraform_data.marker", "data.local_file.id.content"),
        "data \"local_file\" \"id\" { filename = \"id\" }\n".to_owned(),
        import("terraform_data.written", "\"a\"") + &object("written"),
    ];
    let Some(team) = Team::with(&code.concat()) else {
        return;
    };
    team.write("id", "from-a-file");
    team.colleague("init").exits(0);
    team.ours("init").exits(0);
    for line in ["plan", "validate", APPLY] {
        team.ours(line)
            .exits(1)
            .says(&["to import to is not declared", "-generate-config-out"]);
    }
    let code = generate(&team, 5);
    assert!(code.contains("provider = random.other") && code.contains("max = 9999"));
    assert!(!code.contains("tangerine") && !code.contains("written"));
    team.ours(APPLY).exits(0);
    team.colleague(IS_CURRENT).exits(0);
    assert_eq!(
        team.resource("marker")["instances"][0]["attributes"]["id"],
        "from-a-file"
    );

    team.ours(GENERATE).exits(1).says(&["already exists"]);
    team.ours("plan -generate-config-out more.tf")
        .exits(0)
        .says(&["no file was written"]);
    team.remove("generated.tf");
    team.ours(GENERATE)
        .exits(1)
        .says(&["has been imported already"]);
}

#[test]
fn what_terraform_cannot_generate_writes_no_file() {
    let Some(team) = Team::with("") else { return };
    for (code, reason) in [
        (import("terraform_data.a[0]", "\"a\""), "is not declared"),
        (
            import("module.a.terraform_data.a", "\"a\""),
            "is not declared",
        ),
        (
            import("terraform_data.a", "terraform_data.b.id") + &object("b"),
            "not known yet",
        ),
    ] {
        team.write("main.tf", &code);
        team.colleague(GENERATE).exits(1);
        team.ours(GENERATE).exits(1).says(&[reason]);
        assert_eq!(team.checkout.0.read("generated.tf"), None);
    }
    // Terraform would show this ID.
    team.write("main.tf", &import("terraform_data.a", "sensitive(\"a\")"));
    team.ours(GENERATE)
        .exits(1)
        .says(&["neither empty nor sensitive"]);
    assert_eq!(team.checkout.0.read("generated.tf"), None);
    team.write("main.tf", &import("terraform_data.a", "\"a\""));
    team.ours("plan -generate-config-out=draft.txt")
        .exits(0)
        .says(&["move it to a .tf file"]);
    assert_eq!(
        team.read("draft.txt"),
        "resource \"terraform_data\" \"a\" {\n}\n"
    );
}

#[test]
fn aws_objects_with_nested_blocks_are_only_imported() {
    let (Some(moto), Some(mirror)) = (Server::moto(), provider_directory()) else {
        return;
    };
    let endpoints =
        ["ec2", "dynamodb", "iam", "sts"].map(|name| format!("{name} = {:?}\n", moto.url()));
    let provider = format!(
        r#"provider "aws" {{
region = "us-east-1"
access_key = "test"
secret_key = "test"
skip_credentials_validation = true
skip_metadata_api_check = true
skip_requesting_account_id = true
endpoints {{
{}}}
}}
"#,
        endpoints.concat()
    );
    let objects = r#"
resource "aws_security_group" "web" {
  name = "web"
  tags = { "for" = "$${shop}", "kubernetes.io/role" = "a \"b\"" }
  ingress {
    from_port   = 443
    to_port     = 443
    protocol    = "tcp"
    cidr_blocks = ["10.0.0.0/8"]
  }
}
resource "aws_dynamodb_table" "carts" {
  name         = "carts"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "id"
  attribute {
    name = "id"
    type = "S"
  }
}
output "group" { value = aws_security_group.web.id }
"#;
    let Some((first, team)) = Team::with(&(provider.clone() + objects)).zip(Team::with(&provider))
    else {
        return;
    };
    first.use_mirror(&mirror);
    first.ours("init").exits(0);
    first.ours(APPLY).exits(0);
    let group = first.ours("output group").exits(0).stdout;
    team.write(
        "imports.tf",
        &(import("aws_security_group.web", &group)
            + &import("aws_dynamodb_table.carts", "\"carts\"")),
    );
    team.use_mirror(&mirror);
    team.colleague("init").exits(0);
    team.ours("init").exits(0);
    let code = generate(&team, 2);
    assert!(code.contains("attribute {") && code.contains("$${shop}") && !code.contains("arn"));
}

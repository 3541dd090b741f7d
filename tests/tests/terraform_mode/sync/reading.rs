//! The commands that only read the state, with code that pravo cannot plan.

use pravo_tests::support::parts::Server;

use super::team::{Team, object};
use crate::terraform_mode::APPLY;

const MAIN: &str = r#"
module "gateway" {
  source   = "./gateway"
  for_each = toset(["eu"])
}
output "range" { value = "10.0.0.0/16" }
"#;
const READS: [&str; 6] = [
    "output",
    "output -json",
    "output -raw range",
    "state list",
    "state list module.gateway",
    "workspace list",
];

fn deployed(program: &'static str) -> Option<Team> {
    let team = Team::using(program, MAIN)?;
    team.write("gateway/main.tf", &object("this"));
    team.join();
    Some(team)
}

#[test]
fn no_addition_to_the_language_hides_the_state() {
    let Some(team) = deployed("terraform") else {
        return;
    };
    let others = [
        "state pull",
        "state show 'module.gateway[\"eu\"].terraform_data.this'",
        "show",
        "show -json",
    ];
    let read = || {
        let lines = READS.into_iter().chain(others);
        Vec::from_iter(lines.map(|line| team.ours(line).exits(0).stdout))
    };
    let before = read();
    let lifecycle =
        |line| format!("resource \"terraform_data\" \"this\" {{\nlifecycle {{ {line} }}\n}}");
    let import = "import {\nto = terraform_data.this\nid = \"a\"\n}\n".to_owned() + &object("this");
    for (file, code, name) in [
        ("gateway/main.tf", lifecycle("destroy = false"), "`destroy`"),
        ("gateway/main.tf", import, "`import`"),
        (
            "new.tf",
            "action \"aws_lambda_invoke\" \"a\" {}".into(),
            "`action`",
        ),
        ("new.tf", "language {}".into(), "`language`"),
        (
            "new.tf",
            "resource \"terraform_data\" \"a\" {\nstore {}\n}".into(),
            "`store`",
        ),
        (
            "new.tf",
            "provider \"random\" {\nalias = \"a\"\nfor_each = {}\n}".into(),
            "`for_each`",
        ),
    ] {
        team.write(file, &code);
        assert_eq!(read(), before, "{code}");
        for line in ["plan", "validate", APPLY] {
            team.ours(line)
                .exits(1)
                .says(&[&format!("{name} "), "is not supported"]);
        }
        team.write("new.tf", "");
        team.write("gateway/main.tf", &object("this"));
    }
}

#[test]
fn a_fresh_checkout_reads_what_a_colleague_has_applied() {
    let (Some(team), Some(moto)) = (Team::using("tofu", MAIN), Server::moto()) else {
        return;
    };
    let settings = crate::terraform_mode::bucket(&moto);
    team.use_backend("s3", &format!("{settings}key = \"state\""));
    team.write("gateway/main.tf", &object("this"));
    team.write(
        "regions.tf",
        r#"
provider "terraform" {
  alias    = "region"
  for_each = toset(["eu", "us"])
}
resource "terraform_data" "regional" {
  for_each = toset(["eu"])
  provider = terraform.region[each.key]
}"#,
    );
    team.colleague("init").exits(0);
    team.colleague(APPLY).exits(0);
    team.ours("init")
        .exits(0)
        .says(&["Warning: `for_each` is not supported"])
        .prints(&["Only the backend"]);
    for line in READS {
        let [theirs, ours] = [team.colleague(line), team.ours(line)].map(|ran| ran.exits(0).stdout);
        assert_eq!(ours.trim(), theirs.trim(), "{line}");
    }
    team.ours("plan")
        .exits(1)
        .says(&["`for_each` is not supported"]);
    team.ours("init -backend=false").exits(1);
}

#[test]
fn what_may_decide_about_the_state_is_not_skipped() {
    let Some(team) = deployed("tofu") else { return };
    let encrypted = r#"terraform {
        encryption {
            key_provider "aws_kms" "a" {}
            method "aes_gcm" "a" { keys = key_provider.aws_kms.a }
            state { method = method.aes_gcm.a }
        }
    }"#;
    for (code, reason) in [
        (encrypted, "`aws_kms` is not supported"),
        (
            "terraform {\nbackend \"local\" { path = var.path }\n}",
            "the backend",
        ),
        ("terraform {\nbacknd \"s3\" {}\n}", "no block `backnd`"),
        ("terrafrom {}", "no block `terrafrom`"),
    ] {
        team.write("new.tf", code);
        for line in ["init", "output", "state list", "state pull"] {
            team.ours(line).exits(1).says(&[reason]);
        }
    }
}

//! Code that pravo can run, but that would stop the colleagues.

use pravo_tests::support::parts::service_provider_directory;

use super::team::Team;
use crate::terraform_mode::Checkout;

const ERROR: &str = "Error: Terraform and OpenTofu refuse";
const WARNING: &str = "Warning: Terraform and OpenTofu refuse";
const LEAK: &str = r#"output "o" { value = "a:${sensitive("b")}" }"#;

#[test]
fn validate_agrees_with_both_programs() {
    let constant = "{\ncondition = true\nerror_message = \"No.\"\n}";
    let call = "resource \"terraform_data\" \"a\" { input = provider::terraform::encode_expr(1) }";
    let requirement = "terraform = { source = \"terraform.io/builtin/terraform\" }";
    let refused = [
        LEAK,
        call,
        "output \"o\" { value = var.brief }",
        "output \"o\" {\nvalue = 1\nephemeral = true\n}",
        "module \"m\" {\nsource = \"./m\"\nv = var.brief\n}",
        &format!("variable \"v\" {{\nvalidation {constant}\n}}"),
        &format!("check \"c\" {{\nassert {constant}\n}}"),
        &format!("output \"o\" {{\nvalue = 1\nprecondition {constant}\n}}"),
    ];
    let accepted = [
        "output \"o\" {\nvalue = sensitive(1)\nsensitive = true\n}",
        "output \"o\" { value = [nonsensitive(sensitive(1)), {a = 1}[sensitive(\"a\")]] }",
        "module \"m\" {\nsource = \"./m\"\nv = sensitive(1)\n}",
        &format!("{call}\nterraform {{\nrequired_providers {{\n{requirement}\n}}\n}}"),
    ];
    for program in ["terraform", "tofu"] {
        let Some(team) = Team::using(program, accepted[2]) else {
            return;
        };
        team.write("variables.tf", "variable \"brief\" { ephemeral = true }");
        team.write(
            "m/main.tf",
            "variable \"v\" {}\noutput \"o\" { value = sensitive(1) }",
        );
        team.colleague("init").exits(0);
        team.ours("init -backend=false").exits(0);
        for code in refused {
            team.write("main.tf", code);
            team.colleague("validate").exits(1);
            team.ours("validate").exits(1).says(&[ERROR]);
        }
        team.ours("validate -json")
            .exits(1)
            .prints(&["\"error_count\":1"]);
        for code in accepted {
            team.write("main.tf", code);
            team.colleague("validate").exits(0);
            team.ours("validate").exits(0);
        }
    }
}

#[test]
fn validate_refuses_what_stops_their_init_or_every_plan() {
    let Some(team) = Team::with("terraform {\nbackend \"s4\" {}\n}") else {
        return;
    };
    team.colleague("init").exits(1);
    team.ours("init -backend=false").exits(0);
    team.ours("validate")
        .exits(1)
        .says(&[ERROR, "unknown backend"]);

    team.write(
        "main.tf",
        "resource \"random_password\" \"p\" { length = 8 }\noutput \"o\" { value = random_password.p.result }",
    );
    team.use_backend("local", "");
    team.colleague("init").exits(0);
    team.colleague("plan").exits(1);
    team.ours("init").exits(0);
    team.ours("validate")
        .exits(1)
        .says(&[ERROR, "sensitive = true"]);
    team.replace("main.tf", "p.result", "p");
    team.ours("plan").exits(0).says(&[WARNING]);
    team.replace("main.tf", "password.p", "password.p.length");
    team.ours("validate").exits(0);
}

#[test]
fn a_nested_attribute_is_not_a_block() {
    let code = "resource \"helm_release\" \"r\" {\nname = \"r\"\nchart = \"c\"\nset {\nname = \"a\"\nvalue = \"b\"\n}\n}";
    let Some((team, mirror)) = Team::with(code).zip(service_provider_directory()) else {
        return;
    };
    team.use_mirror(&mirror);
    team.colleague("init").exits(0);
    team.colleague("validate")
        .exits(1)
        .says(&["Unsupported block type"]);
    team.ours("init -backend=false").exits(0);
    team.ours("validate")
        .exits(1)
        .says(&[ERROR, "write `set = …`"]);
}

#[test]
fn the_bundled_providers_have_the_blocks_of_their_originals() {
    let code = r#"
provider "tls" {
  proxy { from_env = false }
}
variable "key" {}
resource "tls_cert_request" "r" {
  private_key_pem = var.key
  subject { common_name = "a" }
}
data "http" "page" {
  url = "https://example.com"
  retry { attempts = 1 }
}
"#;
    let Some(team) = Team::with(code) else { return };
    team.ours("init -backend=false").exits(0);
    team.ours("validate").exits(0);
}

#[test]
fn without_syncing_only_validate_warns_and_with_it_plans_do() {
    let alone = Checkout::with(LEAK);
    alone.ok("init");
    alone.linked("validate").exits(0).says(&[WARNING]);
    assert!(!alone.linked("plan").exits(0).stderr.contains(WARNING));

    let Some(team) = Team::with(LEAK) else { return };
    team.ours("init").exits(0);
    assert_eq!(
        team.ours("plan").exits(0).stderr.matches(WARNING).count(),
        1
    );
    team.ours_without_the_variable("validate")
        .exits(1)
        .says(&[ERROR]);
}

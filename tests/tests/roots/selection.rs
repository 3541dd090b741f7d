//! Which roots a pattern matches, and which variables each of them gets.

use pravo_tests::support::sandbox::Sandbox;

use super::{NETWORK, final_statuses, remote_state, three_roots, write_cue};

const RESOURCE: &str = r#"resource "terraform_data" "one" {}"#;

#[test]
fn modules_packages_and_terragrunts_units_are_not_roots() {
    let repository = Sandbox::new();
    repository.write("app/main.tf", r#"module "web" { source = "../web" }"#);
    repository.write("web/main.tf", RESOURCE);
    repository.write("modules/unused/main.tf", RESOURCE);
    repository.write("_drafts/main.tf", RESOURCE);
    repository.write("lib/lib.cue", "package lib\n#Port: int\n");
    write_cue(&repository, "teams/network", &[], NETWORK);
    repository.pravo("init ./... --approve").exits(0);
    assert_eq!(
        final_statuses(&repository, "plan ./...", 0),
        "app:changes teams/network:changes"
    );
    assert_eq!(
        final_statuses(&repository, "-C app plan ../teams/... --roots .", 0),
        ".:changes ../teams/network:changes"
    );

    repository.write("teams/unit/main.tf", RESOURCE);
    repository.write("teams/unit/terragrunt.hcl", "");
    let plan = repository.pravo("plan teams/...").exits(0);
    plan.prints(&["Left out (run by Terragrunt): teams/unit"]);
    let none = repository.pravo("plan lib/...").exits(1);
    none.says(&["lib/... matches no root"]);
}

#[test]
fn a_cycle_is_shown_as_a_chain() {
    let repository = three_roots();
    write_cue(&repository, "network", &["web"], NETWORK);
    write_cue(&repository, "web", &["shop"], "$publish: port: 80");
    for command in ["init --approve", "plan", "apply", "drift", "destroy"] {
        let refused = repository.pravo(&format!("{command} ./...")).exits(1);
        refused.says(&["cycle: network -> web -> shop -> network"]);
    }

    let projects = Sandbox::new();
    projects.write("a/main.tf", remote_state("b"));
    projects.write("b/main.tf", remote_state("a"));
    let refused = projects.pravo("plan ./...").exits(1);
    refused.says(&["cycle: a -> b -> a"]);
}

#[test]
fn two_roots_cannot_have_one_state() {
    let repository = three_roots();
    let copied = r#"$settings: state: redb: path: "../network/pravo.state""#;
    write_cue(&repository, "dns", &[], copied);
    let refused = repository.pravo("plan ./...").exits(1);
    refused.says(&["the roots dns and network have the same state"]);
}

#[test]
fn variables_go_to_the_roots_that_have_them() {
    let repository = three_roots();
    let dns = r#"zone: #Data & {input: *"none" | string @tag(domain)}
$settings: policies: ["../policy.cue"]"#;
    write_cue(&repository, "dns", &[], dns);
    let policy = "package policy\nplan: _\n_frozen: *\"no\" | string @tag(frozen)\n\
                  if _frozen == \"yes\" {freeze: error(\"nothing may change\")}\n";
    repository.write("policy.cue", policy);
    let project = "variable \"size\" {}\noutput \"size\" { value = var.size }\n";
    repository.write("app/main.tf", project);
    repository.pravo("init ./... --approve").exits(0);

    let plan = "plan ./... -t domain=example.com -var size=large";
    let planned = repository.pravo(plan).exits(0);
    planned.prints(&["\"example.com\"", "\"large\""]);
    for (option, error) in [
        ("-t frozen=yes", "nothing may change"),
        ("-t domian=x", "no field has @tag(domian)"),
        ("-var colour=red", "no root has a variable for -var colour"),
        ("--target zone", "--target needs a single root"),
    ] {
        let refused = repository.pravo(&format!("{plan} {option}")).exits(1);
        refused.says(&[error]);
    }
}

#[test]
fn a_stage_goes_to_the_roots_that_have_it() {
    let repository = Sandbox::new();
    let stages = "$settings: stages: [\"dev\", \"prod\"]\nstage: string @tag(stage)\n";
    let network = "subnet: #Data & {input: stage}\n$publish: name: subnet.output";
    let shop = "$settings: roots: network: of_stage: stage\n\
                server: #Data & {input: $roots.network.name}";
    let lab = "$settings: stages: [\"dev\"]\nbench: #Data";
    write_cue(&repository, "network", &[], &format!("{stages}{network}"));
    write_cue(
        &repository,
        "shop",
        &["network"],
        &format!("{stages}{shop}"),
    );
    write_cue(&repository, "lab", &[], lab);
    write_cue(&repository, "dns", &[], "zone: #Data");
    repository.pravo("init ./... --approve").exits(0);

    let misspelt = repository.pravo("plan ./... --stage prd").exits(1);
    misspelt.says(&["no root has the stage prd"]);
    let saved = repository.pravo("plan ./... --stage prod --out all.plan");
    saved.exits(0).prints(&["Left out (other stages): lab"]);
    assert_eq!(
        final_statuses(&repository, "apply all.plan", 0),
        "network:applied shop:applied"
    );
    assert_eq!(
        final_statuses(&repository, "apply ./... --stage dev --auto-approve", 0),
        "lab:applied network:applied shop:applied"
    );

    assert_eq!(
        final_statuses(&repository, "apply ./... --no-stage --auto-approve", 0),
        "dns:applied"
    );

    // `prod` still needs the root that has no stages.
    assert_eq!(
        final_statuses(&repository, "destroy ./... --stage dev --auto-approve", 0),
        "shop:applied network:applied lab:applied"
    );
    assert_eq!(
        final_statuses(&repository, "plan ./... --stage prod", 0),
        "network:unchanged shop:unchanged"
    );
}

//! The state next to Terraform's.

use pravo_tests::support::parts::program;
use pravo_tests::support::services::Postgres;

use super::*;

const CODE: &str = r#"
variable "text" { default = "first" }
resource "terraform_data" "a" { input = var.text }
output "text" { value = var.text }
"#;

fn project(kind: &str, settings: &str) -> String {
    format!("terraform {{\nbackend \"{kind}\" {{\n{settings}\n}}\n}}\n{CODE}")
}

/// From Terraform to pravo and back, with a second person, a reader and workspaces.
fn round_trip(kind: &str, settings: &str) {
    if program("terraform").is_none() {
        return;
    }
    let [first, second] = [(); 2].map(|()| Checkout::with(&project(kind, settings)));
    first
        .shell("terraform init && terraform apply -auto-approve")
        .exits(0);
    first.shell("terraform workspace new old && terraform apply -auto-approve && terraform workspace select default").exits(0);
    let before = first.shell("terraform state pull").exits(0).stdout;
    first.refuses("plan", "has not initialised the backend");
    first.ok("init");
    for line in [
        "plan",
        APPLY,
        "output -json",
        "state pull",
        "import terraform_data.a a",
        "workspace delete old",
    ] {
        first.refuses(line, "has not been imported");
    }
    first
        .0
        .pravo("plan")
        .exits(1)
        .says(&["has not been imported"]);
    first.ok(MIGRATE);
    first.shell("terraform providers").exits(0);
    first.ok(IS_CURRENT);

    second.ok("init");
    second.ok("apply -auto-approve -var text=second");
    assert_eq!(first.ok("output -raw text"), "second");
    let reader = Checkout::with(&format!(
        "data \"terraform_remote_state\" \"a\" {{\nbackend = \"{kind}\"\nconfig = {{\n{settings}\n}}\n}}\noutput \"read\" {{ value = data.terraform_remote_state.a.outputs.text }}"
    ));
    reader.ok("init");
    reader.linked("plan").prints(&["\"second\""]);

    second.refuses("workspace select v1.2", "doesn't exist");
    second.ok("workspace new v1.2");
    second.linked(APPLY).prints(&["1 added"]);
    assert_eq!(first.ok("workspace list"), "* default\n  old\n  v1.2\n\n");
    first.refuses("workspace delete -force v1.2", "is not empty");
    second.ok("destroy -auto-approve");
    first.ok("workspace delete v1.2");
    assert_eq!(first.ok("workspace list"), "* default\n  old\n\n");

    first.ok("state pull > back.tfstate");
    first.shell("terraform init").exits(0);
    assert_eq!(first.shell("terraform state pull").stdout, before);
    first.shell("terraform state push back.tfstate && terraform plan -detailed-exitcode -var text=second").exits(0);
    first
        .shell("terraform apply -auto-approve -var text=third")
        .exits(0);
    reader.linked("plan").prints(&["\"third\""]);
    second.ok("workspace select default");
    second.refuses("output", "has changed since it was imported");
    second.ok(MIGRATE);
    second.ok("plan -detailed-exitcode -var text=third");
}

#[test]
fn a_team_shares_a_bucket() {
    let Some(moto) = Server::moto() else { return };
    round_trip("s3", &format!("{}key = \"shop/state\"", bucket(&moto)));
}

#[test]
fn a_team_shares_a_database() {
    let Some(postgres) = Postgres::start() else {
        return;
    };
    round_trip(
        "pg",
        &format!(
            "conn_str = \"postgres://pravo:test@127.0.0.1:{}/postgres?sslmode=disable\"",
            postgres.port
        ),
    );
}

#[test]
fn a_team_shares_a_directory() {
    let shared = Sandbox::new();
    let path = shared.path().display();
    round_trip(
        "local",
        &format!("path = \"{path}/state\"\nworkspace_dir = \"{path}/workspaces\""),
    );
}

#[test]
fn a_change_of_the_backend_needs_a_decision() {
    let checkout = Checkout::with(CODE);
    checkout.ok("init");
    checkout.ok(APPLY);
    checkout.0.write("main.tf", project("local", ""));
    checkout.refuses("destroy -auto-approve", "has changed since the last init");
    checkout.refuses(
        "init -backend-config=path=dev/state",
        "the backend has changed",
    );
    checkout.ok("init -backend-config=path=dev/state -force-copy");
    checkout.ok("init");
    checkout.ok(IS_CURRENT);

    checkout.refuses(
        "init -backend-config=path=prod/state",
        "the backend has changed",
    );
    checkout.ok("plan -destroy -out=dev.plan");
    checkout.ok("init -backend-config=path=prod/state -reconfigure");
    checkout
        .linked("apply -auto-approve -var text=prod")
        .prints(&["1 added, 0 changed"]);
    checkout.linked("apply dev.plan").exits(1);
    checkout
        .linked("init -backend-config=path=dev/state -force-copy")
        .exits(1);
    assert_eq!(checkout.ok("output -raw text"), "prod");
    checkout.ok("init -backend-config=path=dev/state -reconfigure");
    checkout.ok(IS_CURRENT);
}

#[test]
fn a_scratch_copy_installs_the_providers_that_only_the_state_needs() {
    let checkout = Checkout::with(&project("local", "path = \"state\""));
    checkout
        .0
        .write("pet.tf", "resource \"random_pet\" \"a\" {}");
    checkout.ok("init");
    checkout.ok(APPLY);
    checkout
        .shell("rm -r pet.tf pravo.lock .pravo .terraform")
        .exits(0);
    checkout.ok("init");
    checkout.linked(APPLY).exits(0).prints(&["1 destroyed"]);
}

#[test]
fn an_object_that_terraform_let_go_after_an_export_is_not_destroyed() {
    let (Some(_), Some(moto)) = (program("terraform"), Server::moto()) else {
        return;
    };
    let checkout = Checkout::with(&project("s3", &format!("{}key = \"state\"", bucket(&moto))));
    checkout
        .0
        .write("b.tf", r#"resource "terraform_data" "b" {}"#);
    for line in ["init", APPLY, "state pull > back.tfstate"] {
        checkout.ok(line);
    }
    checkout
        .shell("terraform init && terraform state push back.tfstate")
        .exits(0);
    checkout
        .shell("terraform state rm terraform_data.b && rm b.tf")
        .exits(0);
    checkout.refuses(MIGRATE, "state rm");
    checkout.refuses(APPLY, "has not been imported");
    checkout.0.pravo("state rm terraform_data.b").exits(0);
    checkout.ok(MIGRATE);
    checkout.ok(IS_CURRENT);
}

#[test]
fn a_copy_of_the_imported_state_leads_to_the_current_one() {
    let (Some(_), Some(moto)) = (program("terraform"), Server::moto()) else {
        return;
    };
    let code = project("s3", &bucket(&moto));
    let [old, new] = [(); 2].map(|()| Checkout::with(&code));
    old.shell("terraform init -backend-config=key=old && terraform apply -auto-approve")
        .exits(0);
    old.ok(MIGRATE);
    old.ok("apply -auto-approve -var text=second");
    let copied = moto.request("PUT", "/states/new", "x-amz-copy-source: /states/old", "");
    assert_eq!(copied.0, 200);
    let migrate = |key: &str| format!("{MIGRATE} -backend-config=key={key}");
    let pushed = Checkout::with(&code);
    pushed
        .shell(&format!(
            "terraform init -backend-config=key=old && terraform {}",
            migrate("pushed")
        ))
        .exits(0);
    pushed.refuses(&migrate("pushed"), "is an outdated copy");
    new.refuses(&migrate("new"), "is an outdated copy");
    new.refuses("plan", "has not been imported");
    new.ok("init -reconfigure -backend-config=key=old");
    new.ok(&migrate("new"));
    new.ok("plan -detailed-exitcode -var text=second");
    old.refuses("plan", "init -reconfigure");
    old.refuses("init", "init -reconfigure");
    new.refuses(&migrate("old"), "choose an unused key");
    new.linked(&migrate("empty"))
        .exits(0)
        .says(&["no longer checks it"]);
}

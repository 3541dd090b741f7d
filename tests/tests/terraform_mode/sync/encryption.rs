//! `TF_ENCRYPTION`, which only OpenTofu can obey.

use pravo_tests::support::sandbox::Ran;

use super::team::{STATE, Team};
use crate::terraform_mode::APPLY;

const PASSWORD: &str = "tangerine-4711";
const CODE: &str = r#"
variable "password" { sensitive = true }
resource "terraform_data" "database" { input = var.password }
"#;
const ENCRYPTION: &str = r#"
key_provider "pbkdf2" "team" { passphrase = "a passphrase for this test" }
method "aes_gcm" "team" { keys = key_provider.pbkdf2.team }
state { method = method.aes_gcm.team }
plan { method = method.aes_gcm.team }
"#;
const REFUSAL: &[&str] = &["TF_ENCRYPTION asks for", "use OpenTofu itself"];

fn with_value(team: &Team, value: &str, line: &str) -> Ran {
    let variables = format!("TF_ENCRYPTION='{value}' TF_VAR_password={PASSWORD} TF_INPUT=0");
    team.checkout.shell(&format!("{variables} {line}"))
}

fn encrypting(team: &Team, line: &str) -> Ran {
    with_value(team, ENCRYPTION, line)
}

#[test]
fn a_new_root_writes_nothing_in_plain_text() {
    for syncs in ["true", "false"] {
        let Some(team) = Team::using("tofu", CODE) else {
            return;
        };
        let run = |line: &str| encrypting(&team, &format!("PRAVO_SYNC_TFSTATE={syncs} {line}"));
        for line in ["init", "fmt", "validate", "plan", "output"] {
            run(&format!("bin/tofu {line}")).exits(0);
        }
        for line in [
            "bin/tofu apply -auto-approve",
            "bin/tofu plan -out=saved",
            "bin/tofu import terraform_data.database id",
            "bin/tofu refresh",
            "bin/tofu workspace new preview",
            "pravo apply --auto-approve",
            "pravo state create",
        ] {
            run(line).exits(1).says(REFUSAL);
        }
        assert_eq!(team.files_with(PASSWORD), [""; 0]);
        for name in [STATE, "pravo.state", "saved", "terraform.tfstate.d"] {
            assert!(!team.checkout.0.path().join(name).exists(), "{name}");
        }
        run("tofu plan").exits(0);
        for blank in ["", " \n"] {
            with_value(&team, blank, "bin/tofu apply -auto-approve").exits(0);
        }
    }
}

#[test]
fn an_existing_state_can_be_read_but_not_written_or_copied() {
    let Some(team) = Team::using("tofu", CODE) else {
        return;
    };
    team.write("terraform.tfvars", "password = \"first\"");
    team.join();
    team.ours("plan -out=saved -var password=second").exits(0);
    let before = team.read(STATE);
    encrypting(&team, "bin/tofu state list")
        .exits(0)
        .prints(&["terraform_data.database"]);
    for line in [
        "bin/tofu apply saved",
        "bin/tofu destroy -auto-approve",
        "bin/tofu taint terraform_data.database",
        "bin/tofu state rm terraform_data.database",
        "pravo state backup copy",
        "pravo state export-tfstate copy",
    ] {
        encrypting(&team, line).exits(1).says(REFUSAL);
    }
    team.use_backend("local", "path = \"copy\"");
    encrypting(&team, "bin/tofu init -force-copy")
        .exits(1)
        .says(REFUSAL);
    assert_eq!(team.read(STATE), before);
    assert_eq!(team.checkout.0.read("copy"), None);
}

#[test]
fn a_project_of_terraform_ignores_the_variable_until_there_is_a_sign_of_opentofu() {
    let code = format!("{CODE}resource \"random_pet\" \"name\" {{}}");
    let Some(team) = Team::with(&code) else {
        return;
    };
    team.write("terraform.tfvars", "password = \"first\"");
    team.join();
    for line in [
        "bin/terraform apply -auto-approve",
        "pravo apply --auto-approve",
    ] {
        encrypting(&team, line).exits(0);
        team.write(".opentofu-version", "1.11.5");
        encrypting(&team, line).exits(1).says(REFUSAL);
        team.remove(".opentofu-version");
    }
    team.replace(STATE, "registry.terraform.io", "registry.opentofu.org");
    team.replace(STATE, "\"serial\": ", "\"serial\": 9");
    encrypting(&team, "bin/terraform apply -auto-approve")
        .exits(1)
        .says(REFUSAL);
}

#[test]
fn a_state_that_pravo_encrypts_is_written() {
    let Some(team) = Team::using("tofu", CODE) else {
        return;
    };
    team.write(
        "main.cue",
        "$terraform: {}\n$settings: state: encryption: keys: [{passphrase_env: \"KEY\"}]",
    );
    let run = |line: &str| encrypting(&team, &format!("KEY='a long passphrase for pravo' {line}"));
    for line in ["init", "plan -out=saved", "apply saved"] {
        run(&format!("bin/tofu {line}")).exits(0);
    }
    run("pravo state rekey --decrypt").exits(1).says(REFUSAL);
    assert_eq!(team.files_with(PASSWORD), [""; 0]);
}

#[test]
fn a_state_that_a_colleague_has_encrypted_is_left_to_opentofu() {
    let Some(team) = Team::using("tofu", CODE) else {
        return;
    };
    team.write("terraform.tfvars", "password = \"first\"");
    team.join();
    let migration = ENCRYPTION.replace(
        "state { method = method.aes_gcm.team }",
        "method \"unencrypted\" \"old\" {}\nstate {\nmethod = method.aes_gcm.team\nfallback { method = method.unencrypted.old }\n}",
    );
    with_value(
        &team,
        &migration,
        "tofu apply -auto-approve -var password=second",
    )
    .exits(0);
    let refused = team.ours(APPLY).exits(1);
    let refused = refused.says(&["it is encrypted", "use OpenTofu itself"]);
    assert!(
        !refused.stderr.contains("sync-tfstate"),
        "{}",
        refused.stderr
    );
}

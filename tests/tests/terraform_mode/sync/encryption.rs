//! OpenTofu's `encryption` block and `TF_ENCRYPTION`. Either program reads what the other wrote.

use pravo_tests::support::sandbox::Ran;

use super::team::{STATE, Team};
use crate::terraform_mode::{APPLY, IS_CURRENT};

const PASSWORD: &str = "tangerine-4711";
const CODE: &str = r#"
variable "password" { sensitive = true }
resource "terraform_data" "database" { input = var.password }
"#;
const METHODS: &str = r#"
key_provider "pbkdf2" "old" {
  passphrase = "a passphrase for this test"
  iterations = 200000
}
key_provider "pbkdf2" "new" {
  passphrase    = "another passphrase for this test"
  iterations    = 200000
  hash_function = "sha256"
  key_length    = 16
}
method "aes_gcm" "old" { keys = key_provider.pbkdf2.old }
method "aes_gcm" "new" { keys = key_provider.pbkdf2.new }
method "unencrypted" "plain" {}
"#;

/// The blocks that protect the state and plans with a method, and perhaps a fallback.
fn encryption(method: &str, fallback: Option<&str>) -> String {
    let fallback = fallback.map(|fallback| format!("fallback {{ method = method.{fallback} }}"));
    let body = format!("method = method.{method}\n{}", fallback.unwrap_or_default());
    format!("{METHODS}state {{\n{body}\n}}\nplan {{\n{body}\n}}\n")
}

impl Team {
    fn use_encryption(&self, body: &str) {
        let block = format!("terraform {{\nencryption {{\n{body}\n}}\n}}\n");
        self.write("encryption.tf", &block);
    }

    /// The value is not written to a file, so only a leak puts it there.
    fn with_password(&self, program: &str, line: &str) -> Ran {
        let variables = format!("TF_VAR_password={PASSWORD} TF_INPUT=0");
        self.checkout
            .shell(&format!("{variables} {program} {line}"))
    }

    fn opentofu(&self, line: &str) -> Ran {
        self.with_password("TF_DATA_DIR=.colleague tofu", line)
    }

    fn pravo(&self, line: &str) -> Ran {
        self.with_password("PRAVO_SYNC_TFSTATE=true bin/tofu", line)
    }

    #[track_caller]
    fn assert_no_plain_text(&self) {
        assert_eq!(self.files_with(PASSWORD), [""; 0]);
    }
}

fn encrypted_team() -> Option<Team> {
    let team = Team::using("tofu", CODE)?;
    team.use_encryption(&encryption("aes_gcm.old", None));
    team.opentofu("init").exits(0);
    team.opentofu(APPLY).exits(0);
    team.pravo("init").exits(0);
    Some(team)
}

#[test]
fn both_programs_take_turns_and_nothing_is_in_plain_text() {
    let Some(team) = encrypted_team() else { return };
    team.pravo(IS_CURRENT).exits(0);
    team.pravo("plan -out=saved -replace=terraform_data.database")
        .exits(0);
    team.pravo("show saved")
        .exits(0)
        .prints(&["terraform_data.database"]);
    team.pravo("apply saved").exits(0).prints(&["1 added"]);
    team.opentofu(IS_CURRENT).exits(0);
    team.opentofu("taint terraform_data.database").exits(0);
    team.pravo(APPLY).exits(0).prints(&["1 added"]);
    team.pravo("state pull").exits(0).prints(&[PASSWORD]);

    team.pravo("workspace new preview").exits(0);
    team.pravo(APPLY).exits(0);
    team.opentofu("workspace select preview").exits(0);
    team.opentofu(IS_CURRENT).exits(0);
    team.assert_no_plain_text();
}

#[test]
fn the_variable_encrypts_a_new_root_whether_or_not_it_is_synced() {
    for syncs in ["true", "false"] {
        let Some(team) = Team::using("tofu", CODE) else {
            return;
        };
        let variable = format!("TF_ENCRYPTION='{}'", encryption("aes_gcm.new", None));
        let link = format!("{variable} PRAVO_SYNC_TFSTATE={syncs} bin/tofu");
        for line in ["init", "plan -out=saved", "apply saved", IS_CURRENT] {
            team.with_password(&link, line).exits(0);
        }
        team.assert_no_plain_text();
        team.pravo(APPLY).exits(1).says(&["encrypted"]);
        if syncs == "true" {
            team.with_password(&format!("{variable} tofu"), IS_CURRENT)
                .exits(0);
        }
    }
}

#[test]
fn a_fallback_encrypts_changes_the_passphrase_and_decrypts() {
    let Some(team) = Team::using("tofu", CODE) else {
        return;
    };
    team.opentofu(APPLY).exits(0);
    team.pravo("init").exits(0);
    team.pravo(&format!("{APPLY} -replace=terraform_data.database"))
        .exits(0);

    for (method, earlier) in [
        ("aes_gcm.old", "unencrypted.plain"),
        ("aes_gcm.new", "aes_gcm.old"),
        ("unencrypted.plain", "aes_gcm.new"),
    ] {
        team.use_encryption(&encryption(method, None));
        team.pravo(APPLY).exits(1);

        team.use_encryption(&encryption(method, Some(earlier)));
        team.pravo(APPLY).exits(0).prints(&["0 changed"]);
        team.use_encryption(&encryption(method, None));
        let applied = team.pravo(APPLY).exits(0);
        assert!(!applied.stderr.contains("Warning"), "{}", applied.stderr);
        team.opentofu(IS_CURRENT).exits(0);
        if method != "unencrypted.plain" {
            team.assert_no_plain_text();
        }
    }
    team.remove("encryption.tf");
    team.pravo(IS_CURRENT).exits(0);
}

#[test]
fn pravo_goes_on_after_opentofu_has_changed_the_passphrase() {
    let Some(team) = encrypted_team() else { return };
    let replace = format!("{APPLY} -replace=terraform_data.database");
    team.pravo(&replace).exits(0);
    team.use_encryption(&encryption("aes_gcm.new", Some("aes_gcm.old")));
    team.opentofu(&replace).exits(0);
    team.use_encryption(&encryption("aes_gcm.new", None));

    team.pravo(IS_CURRENT).exits(0);
    let warnings = ["history", "still opens pravo's copy"];
    team.pravo(&replace).exits(0).says(&warnings);
    team.opentofu(IS_CURRENT).exits(0);
    team.assert_no_plain_text();
}

#[test]
fn a_wrong_passphrase_or_a_missing_block_changes_nothing() {
    let Some(team) = encrypted_team() else { return };
    team.pravo(APPLY).exits(0);
    let before = team.read(STATE);

    team.replace("encryption.tf", "\"a passphrase", "\"a wrong passphrase");
    team.pravo(APPLY).exits(1).says(&["passphrase"]);
    team.with_password("bin/tofu", "init")
        .exits(1)
        .says(&["passphrase"]);
    team.remove("encryption.tf");
    team.pravo(APPLY).exits(1).says(&["encrypted"]);
    assert_eq!(team.read(STATE), before);
    team.assert_no_plain_text();
}

#[test]
fn a_damaged_state_is_not_taken_for_a_plain_one() {
    let Some(team) = encrypted_team() else { return };
    team.write(STATE, &team.read(STATE)[..100]);
    team.pravo("plan").exits(1).says(&["it is damaged"]);
}

#[test]
fn what_pravo_cannot_obey_is_refused_by_name() {
    let enforced = encryption("aes_gcm.old", Some("unencrypted.plain"))
        .replace("state {", "state {\nenforced = true");
    let in_kms = r#"
key_provider "aws_kms" "team" { kms_key_id = "alias/state" }
method "aes_gcm" "team" { keys = key_provider.aws_kms.team }
state { method = method.aes_gcm.team }
"#;
    for (block, reason) in [(enforced.as_str(), "enforced"), (in_kms, "aws_kms")] {
        let Some(team) = Team::using("tofu", CODE) else {
            return;
        };
        team.use_encryption(block);
        team.pravo(APPLY).exits(1).says(&[reason]);
        team.assert_no_plain_text();
    }
}

#[test]
fn an_empty_block_encrypts_nothing() {
    let Some(team) = Team::using("tofu", CODE) else {
        return;
    };
    team.use_encryption("");
    team.pravo("init").exits(0);
    team.pravo(APPLY).exits(0);
    team.opentofu(IS_CURRENT).exits(0);
}

#[test]
fn another_root_reads_the_outputs_of_an_encrypted_state() {
    let Some(team) = encrypted_team() else { return };
    team.write("outputs.tf", "output \"host\" { value = \"db.internal\" }");
    team.pravo(APPLY).exits(0);

    let reader = r#"
data "terraform_remote_state" "database" {
  backend = "local"
  config  = { path = "../terraform.tfstate" }
}
output "host" { value = data.terraform_remote_state.database.outputs.host }
"#;
    team.write("reader/main.tf", reader);
    team.pravo("-chdir=reader plan")
        .exits(1)
        .says(&["encrypted"]);

    let sources = "remote_state_data_sources {\ndefault { method = method.aes_gcm.old }\n}";
    let block = format!("terraform {{\nencryption {{\n{METHODS}{sources}\n}}\n}}\n");
    team.write("reader/encryption.tf", &block);
    team.opentofu("-chdir=reader plan")
        .exits(0)
        .prints(&["db.internal"]);
    team.pravo("-chdir=reader plan")
        .exits(0)
        .prints(&["db.internal"]);
}

#[test]
fn a_project_of_terraform_ignores_the_variable_until_there_is_a_sign_of_opentofu() {
    let code = format!("{CODE}resource \"random_pet\" \"name\" {{}}");
    let Some(team) = Team::with(&code) else {
        return;
    };
    team.write("terraform.tfvars", "password = \"first\"");
    team.join();
    let link = format!(
        "TF_ENCRYPTION='{}' bin/terraform",
        encryption("aes_gcm.old", None)
    );
    team.with_password(&link, &format!("{APPLY} -replace=random_pet.name"))
        .exits(0);
    team.colleague(IS_CURRENT).exits(0);

    team.replace(STATE, "registry.terraform.io", "registry.opentofu.org");
    team.replace(STATE, "\"serial\": ", "\"serial\": 9");
    let refused = team.with_password(&link, APPLY).exits(1);
    refused.says(&["cannot tell whether to obey it"]);
}

#[test]
fn a_new_checkout_encrypts_the_copy_after_opentofu_has_turned_encryption_on() {
    let Some(team) = Team::using("tofu", CODE) else {
        return;
    };
    let replace = format!("{APPLY} -replace=terraform_data.database");
    team.opentofu(APPLY).exits(0);
    team.pravo("init").exits(0);
    team.pravo(&replace).exits(0);
    team.remove("pravo.state");

    team.use_encryption(&encryption("aes_gcm.old", Some("unencrypted.plain")));
    team.opentofu(&replace).exits(0);
    team.use_encryption(&encryption("aes_gcm.old", None));
    team.checkout.shell("rm -r .pravo").exits(0);
    team.pravo(&replace).exits(0);
    team.assert_no_plain_text();
}

#[test]
fn a_fallback_brings_a_copy_up_to_date_even_if_nothing_else_has_changed() {
    let Some(team) = encrypted_team() else { return };
    let replace = format!("{APPLY} -replace=terraform_data.database");
    team.pravo(&replace).exits(0);
    team.use_encryption(&encryption("aes_gcm.new", Some("aes_gcm.old")));
    team.opentofu(&replace).exits(0);
    team.remove("pravo.state");
    team.checkout.shell("rm -r .pravo").exits(0);
    team.use_encryption(&encryption("aes_gcm.new", None));
    team.pravo(&replace)
        .exits(0)
        .says(&["still opens pravo's copy"]);

    team.use_encryption(&encryption("aes_gcm.new", Some("aes_gcm.old")));
    team.pravo(APPLY).exits(0);
    let copies = team.checkout.shell("cat terraform.tfstate.pravo-serial-*");
    let copies = copies.exits(0).stdout;
    assert!(!copies.contains("pbkdf2.old"), "{copies}");
}

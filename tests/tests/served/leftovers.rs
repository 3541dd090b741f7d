//! A component with write access to the root, among the files that real runs of the four tools leave
//! behind. The test lists none of those files: it finds them on the disk.

use std::collections::BTreeMap;
use std::path::Path;

use pravo_tests::support::parts::program;

use super::*;

const SECRET: &str = "correct-horse-battery";

const MODULE: &str = r#"
variable "password" { sensitive = true }
resource "terraform_data" "a" { input = var.password }
resource "terraform_data" "b" {}
"#;

const ENCRYPTION: &str = r#"
terraform {
  encryption {
    key_provider "pbkdf2" "a" {
      passphrase = "sixteen characters"
      iterations = 200000
    }
    method "aes_gcm" "a" { keys = key_provider.pbkdf2.a }
    state { method = method.aes_gcm.a }
    plan { method = method.aes_gcm.a }
  }
}"#;

const RUNS: &str = r#"
for tool in terraform tofu; do (
  cd $tool; $tool init; $tool plan -out saved; $tool show -json saved > saved.json; $tool apply saved
  $tool state pull > pulled; $tool show -json > shown; $tool state rm terraform_data.b
  cp terraform.tfstate copy; $tool workspace new other; $tool apply -auto-approve
) done
(cd terragrunt; terragrunt run --inputs-debug -- apply -auto-approve)
cd pravo
pravo init --approve; pravo plan --out saved; pravo show --json saved > saved.json; pravo apply saved
pravo state backup backup; cp pravo.state copy
"#;

#[test]
fn no_state_or_plan_is_read_and_nothing_is_changed() {
    let (Some(mut project), Some(_), Some(_)) = (
        installed("tofu", "probe", &[]),
        program("terraform"),
        program("terragrunt"),
    ) else {
        return;
    };
    project
        .variables
        .push(("TF_VAR_password".to_owned(), SECRET.to_owned()));
    let sandbox = &project.sandbox;
    for directory in ["terraform", "tofu", "pravo", "module"] {
        sandbox.write(&format!("{directory}/main.tf"), MODULE);
    }
    sandbox.write("tofu/encryption.tofu", ENCRYPTION);
    sandbox.write("terragrunt/.terraform.lock.hcl", "");
    sandbox.write("terragrunt/terragrunt.hcl", "terraform { source = \"../module\" }\ninputs = { password = get_env(\"TF_VAR_password\") }");
    let before = BTreeMap::from_iter(sandbox.files());
    project.shell(RUNS).exits(0);
    let files = BTreeMap::from_iter(sandbox.files());

    let name = |path: &Path| {
        path.strip_prefix(sandbox.path())
            .unwrap_or(path)
            .display()
            .to_string()
    };
    let mut refused = Vec::new();
    for (path, contents) in &files {
        let (is_new, name) = (!before.contains_key(path), name(path));
        // Some results are compressed or encrypted, so the secret cannot be seen in them.
        let is_result = is_new && !name.contains("/.") && !name.ends_with("pravo.lock");
        if is_result || String::from_utf8_lossy(contents).contains(SECRET) {
            refused.push(format!("open {name}"));
        }
        refused.extend([
            format!("write {name}"),
            format!("remove {name}"),
            format!("rename {name} moved"),
        ]);
    }
    assert!(
        refused
            .iter()
            .filter(|step| step.starts_with("open"))
            .count()
            >= 20,
        "{refused:?}"
    );
    let allowed = ["open tofu/main.tf", "mkdir out", "write out/main.tf"];
    project.declare(&format!(
        r#"resource "probe_job" "a" {{ steps = concat({refused:?}, {allowed:?}) }}
output "done" {{ value = join(",", matchkeys(probe_job.a.steps, probe_job.a.results, ["done"])) }}"#
    ));
    project.run(APPLY).exits(0);
    assert_eq!(project.run("output -raw done").stdout, allowed.join(","));

    let by_pravo = "rm -r out terraform.tfstate; \
                    { pravo init --approve; pravo state create; pravo apply --auto-approve; } >&2; pravo output --raw done";
    assert_eq!(project.shell(by_pravo).exits(0).stdout, allowed.join(","));
}

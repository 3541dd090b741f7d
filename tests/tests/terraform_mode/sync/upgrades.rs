//! A colleague upgrades, and the code stays. Releases that cannot be installed are stood in for by
//! states that are edited as their sources say.

use pravo_tests::support::parts::{older_terraform, program};
use serde_json::{Value, json};

use super::team::{STATE, Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT};

/// What `base64gzip("test")` gives before OpenTofu 1.13, and from then on.
const OLD_ARCHIVE: &str = "H4sIAAAAAAAA/ypJLS4BAAAA//8BAAD//wx+f9gEAAAA";
const NEW_ARCHIVE: &str = "H4sIAAAAAAAA/wAEAPv/dGVzdAAAAP//AwAMfn/YBAAAAA==";
const OTHER_BYTES: &str = "may give other bytes";
const BACKUP: &str = r#"
resource "terraform_data" "database" {}
resource "terraform_data" "backup" { count = try(contains(["dev"], tostring(null)), true) ? 0 : 1 }
"#;

impl Team {
    fn joined(program: &'static str, main: &str) -> Option<Self> {
        Self::using(program, main).inspect(Self::join)
    }

    /// Changes the state as an apply with that version would.
    fn upgrade(&self, version: &str, edit: impl FnOnce(&mut Value)) {
        let mut state = self.state();
        state["terraform_version"] = version.into();
        state["serial"] = (state["serial"].as_u64().unwrap() + 1).into();
        edit(&mut state);
        self.write(STATE, &state.to_string());
    }

    #[track_caller]
    fn plans(&self, summary: &str) -> String {
        let ran = self.ours("plan -no-color").exits(0).prints(&[summary]);
        ran.stdout + &ran.stderr
    }
}

fn replace_text(state: &mut Value, old: &str, new: &str) {
    let text = state.to_string();
    assert!(text.contains(old), "no {old} in {text}");
    *state = text.replace(old, new).parse().unwrap();
}

#[test]
fn results_change_only_once_the_new_version_has_written_the_state() {
    let main = object("a") + r#"output "on" { value = try({}.missing || true, false) }"#;
    let releases = older_terraform().zip(program("terraform"));
    let (Some((older, newer)), Some(team)) = (releases, Team::with(&main)) else {
        return;
    };
    let [older, newer] =
        [older, newer].map(|path| format!("TF_CLI_CONFIG_FILE=cli.tfrc {}", path.display()));
    team.write("main.tf", &object("a"));
    team.checkout.shell(&format!("{older} {APPLY}")).exits(0);
    team.ours("init").exits(0);
    team.write("more.tf", &object("b"));
    team.ours(APPLY).exits(0);

    team.write("main.tf", &main);
    team.write(".terraform-version", "1.15.5");
    team.ours(APPLY).exits(0);
    assert_eq!(team.state()["outputs"]["on"]["value"], false);
    team.checkout
        .shell(&format!("{older} {IS_CURRENT}"))
        .exits(0);

    team.checkout.shell(&format!("{newer} {APPLY}")).exits(0);
    assert_eq!(team.state()["outputs"]["on"]["value"], true);
    team.ours(IS_CURRENT).exits(0);
}

#[test]
fn contains_takes_null_from_the_version_that_wrote_the_state() {
    for (program, before, version) in [
        ("terraform", "1.15.9", "1.16.3"),
        ("tofu", "1.12.6", "1.13.1"),
    ] {
        let Some(team) = Team::joined(program, BACKUP) else {
            return;
        };
        team.upgrade(before, |_| {});
        team.ours(IS_CURRENT).exits(0);
        // Only the version is new, as after an apply without changes.
        team.replace(STATE, before, version);
        team.plans("1 to add, 0 to change, 0 to destroy");
        team.ours(APPLY).exits(0);
        team.ours(IS_CURRENT).exits(0);
        team.replace(
            "main.tf",
            "try(contains([\"dev\"], tostring(null)), true)",
            "contains([\"dev\"], tostring(null))",
        );
        team.ours(IS_CURRENT).exits(0);
    }
}

#[test]
fn a_version_file_decides_only_for_a_new_state() {
    let Some(team) = Team::with(BACKUP) else {
        return;
    };
    team.ours("init").exits(0);
    team.plans("1 to add");
    team.write(".terraform-version", "1.16");
    team.plans("1 to add");
    team.write(".terraform-version", "1.16.3\n");
    team.ours(APPLY).exits(0).prints(&["2 added"]);
    let version = team.state()["terraform_version"].to_string();
    assert!(version.starts_with("\"1.16.3+pravo"), "{version}");
    team.write(".terraform-version", "1.15.5\n");
    team.ours(IS_CURRENT).exits(0);
}

#[test]
fn a_version_file_raises_what_terragrunt_is_told() {
    let (Some(_), Some(team)) = (program("terragrunt"), Team::joined("tofu", &object("a"))) else {
        return;
    };
    team.write(
        "terragrunt.hcl",
        r#"terraform_version_constraint = ">= 1.12""#,
    );
    let plan = || {
        let variables = "TG_TF_PATH=\"$PWD/bin/tofu\" TG_NON_INTERACTIVE=true TF_CLI_CONFIG_FILE=\"$PWD/cli.tfrc\"";
        team.checkout.shell(&format!(
            "{variables} PRAVO_INIT_APPROVE=true PRAVO_SYNC_TFSTATE=true terragrunt plan"
        ))
    };
    plan().exits(1).says(&["not compatible"]);
    team.write(".opentofu-version", "1.12.6");
    plan().exits(0);
    team.ours("version -json").prints(&["1.12.6"]);
    team.checkout
        .linked("version")
        .prints(&["Terraform v1.15.5"]);
}

#[test]
fn only_a_plan_that_destroys_warns_about_an_unknown_version() {
    const WARNING: &str = "which pravo does not know";
    let Some(team) = Team::joined("terraform", &object("a")) else {
        return;
    };
    team.write("main.tf", &object("b"));
    team.upgrade("1.17.99", |_| {});
    assert!(!team.plans("1 to destroy").contains(WARNING));
    team.upgrade("1.18.0", |_| {});
    assert!(team.plans("1 to destroy").contains(WARNING));
    team.write("main.tf", &(object("a") + &object("b")));
    assert!(!team.plans("0 to destroy").contains(WARNING));
    team.write("new.tf", r#"output "o" { value = try(invented(), 1) }"#);
    team.ours("plan").exits(1).says(&["may have it"]);
}

#[test]
fn a_new_source_fires_a_trigger_from_opentofu_1_12() {
    let Some(team) = Team::joined("tofu", &(object("a") + &object("b"))) else {
        return;
    };
    let watcher = |name, entry| {
        format!(
            "resource \"terraform_data\" \"{name}\" {{\nlifecycle {{ replace_triggered_by = [{entry}] }}\n}}\n"
        )
    };
    let watchers = watcher("a", "terraform_data.new") + &watcher("b", "terraform_data.new.input");
    team.write("main.tf", &(object("new") + &watchers));
    team.colleague("plan -no-color")
        .prints(&["1 to add, 0 to change, 0 to destroy"]);
    team.plans("1 to add, 0 to change, 0 to destroy");
    team.upgrade("1.12.6", |_| {});
    team.ours(APPLY)
        .exits(0)
        .prints(&["3 added, 0 changed, 2 destroyed"]);
    team.ours(IS_CURRENT).exits(0);
}

#[test]
fn a_whole_terraform_data_has_store_from_terraform_1_16() {
    let main = object("a")
        + r#"resource "terraform_data" "b" { triggers_replace = terraform_data.a }
output "a" { value = terraform_data.a }"#;
    let Some(team) = Team::joined("terraform", &main) else {
        return;
    };
    let store = json!(["object", {
        "input": "dynamic", "output": "dynamic", "replace": "bool",
        "sensitive": "bool", "sensitive_output": "dynamic", "version": "dynamic",
    }]);
    team.upgrade("1.16.3", |state| {
        for place in [
            "/outputs/a",
            "/resources/1/instances/0/attributes/triggers_replace",
        ] {
            let typed = state.pointer_mut(place).unwrap();
            typed["value"]["store"] = Value::Null;
            typed["type"][1]["store"] = store.clone();
        }
    });
    team.ours(IS_CURRENT).exits(0);
    team.ours(&format!("{APPLY} -replace=terraform_data.a"))
        .exits(0);
    let trigger = &team.resource("b")["instances"][0]["attributes"]["triggers_replace"];
    assert_eq!(trigger["type"][1]["store"], store);
    assert_eq!(team.state()["outputs"]["a"]["type"][1]["store"], store);
}

#[test]
fn a_text_keeps_its_stored_archive() {
    let text = r#"base64gzip("test")"#;
    let encoded = |archive| {
        use base64::Engine as _;
        base64::engine::general_purpose::STANDARD.encode(format!("content: {archive}"))
    };
    let server =
        |value| format!("resource \"terraform_data\" \"a\" {{ triggers_replace = {value} }}");
    for (main, old, new) in [
        (
            server(text.to_owned()),
            OLD_ARCHIVE.into(),
            NEW_ARCHIVE.into(),
        ),
        (
            server(format!("jsonencode({{ a = \"\\n${{{text}}}\" }})")),
            OLD_ARCHIVE.into(),
            NEW_ARCHIVE.into(),
        ),
        (
            server(format!("base64encode(\"content: ${{{text}}}\")")),
            encoded(OLD_ARCHIVE),
            encoded(NEW_ARCHIVE),
        ),
        (
            format!("output \"a\" {{ value = {text} }}"),
            OLD_ARCHIVE.into(),
            NEW_ARCHIVE.into(),
        ),
    ] {
        let Some(team) = Team::joined("tofu", &main) else {
            return;
        };
        team.upgrade("1.13.1", |state| replace_text(state, &old, &new));
        team.write("other.tf", &object("other"));
        let shown = team.plans("1 to add, 0 to change, 0 to destroy");
        assert!(!shown.contains(OTHER_BYTES), "{shown}");
        team.ours(APPLY).exits(0);
        assert!(team.read(STATE).contains(&new), "{main}");
        team.ours(IS_CURRENT).exits(0);
    }
}

#[test]
fn each_record_keeps_its_own_archive_of_a_text() {
    let main = r#"resource "terraform_data" "a" {
  count            = 2
  triggers_replace = base64gzip("test")
}"#;
    let Some(team) = Team::joined("tofu", main) else {
        return;
    };
    team.upgrade("1.13.1", |state| {
        replace_text(
            &mut state["resources"][0]["instances"][0],
            OLD_ARCHIVE,
            NEW_ARCHIVE,
        );
    });
    team.replace("main.tf", "= 2", "= 3");
    team.ours("plan -out=saved").exits(0);
    team.ours("apply saved")
        .exits(0)
        .prints(&["1 added, 0 changed, 0 destroyed"]);
    assert_eq!(team.read(STATE).matches(NEW_ARCHIVE).count(), 2);
    team.ours(IS_CURRENT).exits(0);
}

#[test]
fn a_hashed_archive_is_a_warning_from_opentofu_1_13() {
    let main = r#"resource "terraform_data" "a" { triggers_replace = md5(base64gzip("test")) }"#;
    let Some(team) = Team::joined("tofu", main) else {
        return;
    };
    team.upgrade("1.12.6", |state| {
        state["resources"][0]["instances"][0]["attributes"]["triggers_replace"]["value"] =
            "another hash".into();
    });
    assert!(!team.plans("1 to destroy").contains(OTHER_BYTES));
    team.upgrade("1.13.1", |_| {});
    let shown = team.plans("1 to destroy");
    assert!(
        shown.contains(OTHER_BYTES) && shown.contains("main.tf:1"),
        "{shown}"
    );
}

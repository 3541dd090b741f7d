//! A saved plan alone reveals no secret, and can still be reviewed without its state.

use std::fs;

use pravo_engine::{Plan, SealedPlanFile};
use pravo_tests::support::sandbox::{Ran, Sandbox};

use crate::formats::unpacked;
use crate::terraform::simple::Project;

const MAIN: &str = include_str!("../../fixtures/sealed/main.tf");
const NOT_SEALED: &str = "this plan is not sealed";
const FIRST: &str = "--var password=hunter-one --var release=1";
const SECOND: &str = "--var password=hunter-two --var release=2";

fn bytes(sandbox: &Sandbox, name: &str) -> Vec<u8> {
    fs::read(sandbox.path().join(name)).unwrap()
}

fn has_secret(sandbox: &Sandbox, name: &str) -> bool {
    String::from_utf8_lossy(&bytes(sandbox, name)).contains("hunter")
}

fn in_terraform_mode(sandbox: &Sandbox, line: &str) -> Ran {
    let mut command = sandbox.command(line);
    command.envs([("PRAVO_AS_TERRAFORM", "1"), ("PRAVO_SYNC_TFSTATE", "true")]);
    command.output().unwrap().into()
}

/// A directory that has nothing but a copy of the file `saved`.
fn download(from: &Sandbox) -> Sandbox {
    let elsewhere = Sandbox::new();
    elsewhere.write("saved", bytes(from, "saved"));
    elsewhere
}

/// A project with a state, and a plan in the file `saved` that changes the password.
fn with_sealed_plan() -> Project {
    let project = Project::new(&[("main.tf", MAIN)]);
    project.pravo("init --approve").exits(0);
    project
        .pravo(&format!("apply --auto-approve {FIRST}"))
        .exits(0);
    let planned = project
        .pravo(&format!("plan --out saved {SECOND}"))
        .exits(0);
    assert!(!planned.stderr.contains(NOT_SEALED));
    project
}

#[test]
fn a_plan_is_reviewed_without_its_state_and_applied_with_it() {
    let project = with_sealed_plan();
    assert!(!has_secret(&project, "saved"));

    let elsewhere = download(&project);
    for format in ["", "--full", "--summary", "--json"] {
        let planned = project.pravo(&format!("plan {format} {SECOND}")).exits(0);
        let shown = elsewhere.pravo(&format!("show saved {format}")).exits(0);
        assert_eq!(shown.stdout, planned.stdout);
    }
    for format in ["--markdown", "--html"] {
        let shown = elsewhere.pravo(&format!("show saved {format}")).exits(0);
        assert!(!shown.prints(&["login"]).stdout.contains("hunter"));
    }
    elsewhere
        .pravo("show saved --show-sensitive")
        .exits(1)
        .says(&["only --show-sensitive needs the state"]);

    let secrets = ["hunter-one", "hunter-two"];
    project
        .pravo("show saved --show-sensitive")
        .exits(0)
        .prints(&secrets);
    in_terraform_mode(&project, "show -json saved")
        .exits(0)
        .prints(&secrets);
    project.pravo("apply saved").exits(0);
    project
        .pravo("output --raw password")
        .prints(&["hunter-two"]);
}

#[test]
fn a_first_plan_says_that_it_is_not_sealed_and_any_apply_adds_a_key() {
    let project = Project::new(&[("main.tf", "")]);
    project.pravo("init --approve").exits(0);
    project
        .pravo("plan --out saved")
        .exits(0)
        .says(&[NOT_SEALED]);
    assert!(!project.path().join("pravo.state").exists());
    project.pravo("apply saved").exits(0);

    project.write("main.tf", MAIN);
    let planned = project.pravo(&format!("plan --out saved {FIRST}")).exits(0);
    assert!(!planned.stderr.contains(NOT_SEALED) && !has_secret(&project, "saved"));
}

#[test]
fn a_plan_that_shows_something_else_is_not_applied() {
    let project = with_sealed_plan();
    let original = bytes(&project, "saved");
    let file = SealedPlanFile::parse(&original).unwrap().unwrap();
    let mut public = Plan::decode(file.public).unwrap();
    public.document.changes.clear();
    let public = public.encode().unwrap();
    project.write(
        "forged",
        SealedPlanFile {
            public: &public,
            ..file
        }
        .to_bytes(),
    );
    project.write("public", file.public);

    project
        .pravo("apply forged")
        .exits(1)
        .says(&["the plan file was modified after it was sealed"]);
    project.pravo(&format!("apply public {SECOND}")).exits(1);
    project.pravo("apply saved").exits(0).prints(&["1 changed"]);
}

#[test]
fn the_key_survives_a_prune_a_restore_and_a_move_but_is_in_no_export() {
    let project = with_sealed_plan();
    let show = || project.pravo("show saved --show-sensitive");
    let remove_state = || fs::remove_file(project.path().join("pravo.state")).unwrap();
    project.pravo("state export-tfstate exported").exits(0);

    project.pravo("state prune --before 2").exits(0);
    project.pravo("state backup backup").exits(0);
    remove_state();
    show().exits(1).says(&["there is no state at pravo.state"]);
    project.pravo("state restore backup").exits(0);
    show().exits(0).prints(&["hunter-two"]);

    project
        .pravo(r#"state move-to redb:path:"moved.state""#)
        .exits(0);
    let settings = "package demo\n$terraform: {}\n$settings: state: redb: path: \"moved.state\"";
    project.write("state.cue", settings);
    show().exits(0).prints(&["hunter-two"]);

    let imported = download(&project);
    imported.write("main.tf", MAIN);
    imported.write("exported", bytes(&project, "exported"));
    imported.pravo("init --approve").exits(0);
    imported
        .pravo(&format!("state import-tfstate exported {FIRST}"))
        .exits(0);
    imported
        .pravo("show saved --show-sensitive")
        .exits(1)
        .says(&["a different state"]);
}

#[test]
fn a_job_that_has_only_terraforms_state_seals_and_opens_plans() {
    let first = Project::new(&[("main.tf", MAIN)]);
    in_terraform_mode(&first, "init").exits(0);
    in_terraform_mode(
        &first,
        "apply -auto-approve -var password=hunter-one -var release=1",
    )
    .exits(0);

    let [planning, applying] = [(); 2].map(|()| {
        let job = Project::new(&[("main.tf", MAIN)]);
        job.write("terraform.tfstate", bytes(&first, "terraform.tfstate"));
        in_terraform_mode(&job, "init").exits(0);
        job
    });
    in_terraform_mode(
        &planning,
        "plan -out=saved -var password=hunter-two -var release=2",
    )
    .exits(0);
    assert!(!has_secret(&planning, "saved"));
    applying.write("saved", bytes(&planning, "saved"));
    in_terraform_mode(&applying, "apply saved").exits(0);
    in_terraform_mode(&applying, "output -raw password").prints(&["hunter-two"]);
}

#[test]
fn each_root_of_a_plan_is_sealed_for_its_own_state() {
    let roots = Project::new(&[("one/main.tf", MAIN), ("two/main.tf", MAIN)]);
    roots.pravo("init ./... --approve").exits(0);
    roots
        .pravo(&format!("plan ./... --out saved {FIRST}"))
        .exits(0)
        .says(&[NOT_SEALED]);
    roots.pravo("apply saved").exits(0);

    roots
        .pravo(&format!("plan ./... --out saved {SECOND}"))
        .exits(0);
    assert!(!has_secret(&roots, "saved"));
    download(&roots)
        .pravo("show saved --markdown")
        .exits(0)
        .prints(&["login"]);
    roots
        .pravo("show saved --show-sensitive")
        .exits(0)
        .prints(&["hunter-two"]);
    roots.pravo("apply saved").exits(0);
    roots
        .pravo("-C two output --raw password")
        .prints(&["hunter-two"]);
}

#[test]
fn the_variables_that_select_the_state_stay_readable_unless_they_are_sensitive() {
    for (mark, is_sealed) in [("", false), ("@sensitive()", true)] {
        let root = Sandbox::initialised(&format!(
            r#"package demo
import "pravo.dev/providers/hashicorp/random"
state_token: *"none" | string @tag(state_token) {mark}
word: string @tag(word) @sensitive()
$settings: state: redb: path: "\(state_token).state"
$random: random.#Provider
pet: $random.#Resource.random_pet & {{prefix: word}}"#
        ));
        let state = "-t state_token=which-one";
        root.pravo(&format!("apply --auto-approve {state} -t word=hunter-one"))
            .exits(0);
        let planned = root
            .pravo(&format!("plan --out saved {state} -t word=hunter-two"))
            .exits(0);
        assert!(!has_secret(&root, "saved"));
        assert_eq!(planned.stderr.contains("pass it again"), is_sealed);

        if is_sealed {
            assert!(!String::from_utf8_lossy(&bytes(&root, "saved")).contains("which-one"));
            root.pravo("apply saved").exits(1);
            root.pravo(&format!("apply saved {state}")).exits(0);
        } else {
            root.pravo("apply saved -t state_token=other")
                .exits(1)
                .says(&["stale"]);
            root.pravo("apply saved").exits(0);
        }
    }
}

#[test]
fn a_plan_of_format_3_is_shown_and_applied() {
    let project = Project::new(&[("main.tf", MAIN)]);
    project.write(
        "saved",
        include_bytes!("../../fixtures/sealed/format-3.plan"),
    );
    project
        .pravo("show saved")
        .exits(0)
        .prints(&["1 to change"]);

    let state = unpacked(include_bytes!("../../fixtures/sealed/state.gz"));
    project.write("pravo.state", state);
    project.pravo("init --approve").exits(0);
    project.pravo("apply saved").exits(0);
    project
        .pravo("output --raw password")
        .prints(&["hunter-two"]);
}

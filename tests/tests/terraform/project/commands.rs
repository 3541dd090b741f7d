//! Terraform's spelling of addresses, and the commands that are made for CUE.

use pravo_tests::support::sandbox::Sandbox;

use super::{APPLY, prints, project};

const INNER: &str = r#"module.web["eu-1"].terraform_data.a[0]"#;

fn applied() -> Sandbox {
    let root = project("resource \"terraform_data\" \"my-a\" {}");
    root.write(
        "web/main.tf",
        "resource \"terraform_data\" \"a\" { count = 2 }",
    );
    root.write(
        "web.tf",
        "module \"web\" {\n source = \"./web\"\n for_each = toset([\"eu-1\", \"us\"])\n}",
    );
    root.pravo(APPLY).exits(0);
    root
}

#[test]
fn options_accept_the_addresses_of_terraform() {
    let root = applied();
    prints(
        root.pravo(&format!(
            "plan -replace={INNER} -replace=terraform_data.my-a"
        )),
        "2 to add, 0 to change, 2 to destroy",
    );
    prints(
        root.pravo("plan -destroy -target=module.web -exclude=module.web[\"us\"]"),
        "2 to destroy",
    );
    prints(
        root.pravo(&format!("state show {INNER}")),
        r#"web."eu-1".terraform_data.a[0]"#,
    );
    root.pravo(&format!("state mv {INNER} module.old.terraform_data.b"))
        .exits(0);
    prints(root.pravo(&format!("why {INNER}")), "will be created");
    prints(
        root.pravo("state rm module.old"),
        "old.terraform_data.b was forgotten",
    );
    prints(
        root.pravo(&format!("import -auto-approve {INNER} id")),
        "1 imported",
    );
}

#[test]
fn an_address_that_may_mean_something_else_is_refused() {
    let root = applied();
    for (line, message) in [
        ("plan -target module.wbe", "did you mean web?"),
        (
            "plan -target module.web[us]",
            "which the shell may have removed",
        ),
        (
            "destroy -auto-approve -target module.terraform_data",
            "which is not in that module",
        ),
        (
            "state mv terraform_data.my-a module.web",
            "such as module.web.terraform_data.my-a",
        ),
        (
            "state mv terraform_data.my-a module.my-web",
            "cannot move to the module module.my-web",
        ),
    ] {
        root.pravo(line).exits(1).says(&[message]);
    }
    root.pravo(r#"state mv terraform_data.my-a "module".web"#)
        .exits(0);
    root.pravo("state rm module.web")
        .exits(1)
        .says(&["module.web may be a CUE path, or Terraform's spelling of web"]);
}

#[test]
fn a_root_without_terraform_has_only_cue_paths() {
    Sandbox::with("package demo")
        .pravo("state rm module.my-web")
        .exits(1)
        .says(&["there is no record of module.\"my-web\""]);
}

#[test]
fn fmt_does_not_skip_files_that_are_named_with_standard_input() {
    project("locals   {}")
        .pravo("fmt --check main.tf -")
        .exits(1)
        .says(&["- cannot be combined with files"]);
}

#[test]
fn commands_for_cue_say_so() {
    let root = project("resource \"terraform_data\" \"a\" {}");
    root.pravo("fmt -check").exits(1).says(&["add --terraform"]);
    root.pravo("eval")
        .exits(1)
        .says(&["this directory is a Terraform project"]);
    root.pravo("workspace list")
        .exits(1)
        .says(&["which in .tf files are the workspaces"]);
    root.pravo("apply -input=false -lock=false -lock-timeout=1s")
        .exits(1)
        .says(&["With -input=false, pravo cannot ask"]);
}

//! `.terraform/modules`, as Terraform itself fills and reads it.

use std::fs;
use std::os::unix::fs::symlink;

use pravo_tests::support::parts::program;

use super::{Machine, REPOSITORY, assert_has};

/// A project on which `terraform get` has run.
fn installed() -> Option<Machine> {
    program("terraform")?;
    let machine = Machine::new()?;
    symlink("main.tf", machine.path(&format!("{REPOSITORY}/link"))).unwrap();
    machine.publish(&["1.0.0", "1.1.0"]);
    machine.locate("1.1.0", "git::https://github.com/acme/net?ref=v1.1.0");
    machine.call(&[
        ("a", "HOST/acme/net/aws", "1.0.0"),
        ("b", "HOST/acme/net/aws", ">= 1"),
        ("c", "HOST/acme/net/aws//inner", ">= 1"),
        ("d", "github.com/acme/net", ""),
    ]);
    machine.run("terraform", "root", "get").exits(0);
    Some(machine)
}

const NAMES: [&str; 4] = ["1.0.0", "1.1.0", "inner 1.1.0", "1.1.0"];

#[test]
fn what_terraform_has_installed_is_pinned_without_the_network() {
    let Some(machine) = installed() else { return };
    let (manifest, before) = (
        machine.read("root/.terraform/modules/modules.json"),
        machine.requests(),
    );
    machine.write(
        "root/.terraform/modules/b/lambda.zip",
        "an apply has written this",
    );
    machine.commit("later");
    fs::rename(machine.path("github"), machine.path("offline")).unwrap();
    machine.pravo("init").exits(0);
    assert_eq!(machine.outputs("name"), NAMES);
    assert_eq!(
        (
            machine.read("root/.terraform/modules/modules.json"),
            machine.requests()
        ),
        (manifest, before)
    );

    // A download matches those pins, and Terraform accepts it in turn.
    fs::rename(machine.path("offline"), machine.path("github")).unwrap();
    machine.clear();
    machine.pravo("init --check").exits(0);
    assert_eq!(machine.outputs("name"), NAMES);
    assert_eq!(machine.run("terraform", "root", "get").exits(0).stdout, "");
    let plan = machine
        .run("terraform", "root", "plan -no-color")
        .exits(0)
        .stdout;
    machine
        .outputs("path")
        .iter()
        .for_each(|path| assert_has(&plan, &format!("path = {path:?}")));
}

#[test]
fn terraforms_copy_is_never_deleted() {
    let Some(machine) = installed() else { return };
    let original = machine.read("root/.terraform/modules/d/main.tf");
    machine.write("root/.terraform/modules/d/main.tf", "# edited");
    // The settings of a directory are foreign input, because it may have come in an archive.
    machine.write(
        "root/.terraform/modules/d/.git/config",
        "[filter \"a\"]\nclean = touch @/ran\n",
    );
    machine.write(
        "root/.terraform/modules/d/.git/info/attributes",
        "* filter=a\n",
    );
    machine
        .pravo("init")
        .exits(1)
        .says(&["cannot use Terraform's copy of the module d: main.tf has been edited"]);
    machine.write("root/.terraform/modules/d/main.tf", &original);
    machine.pravo("init").exits(0);
    assert!(!machine.path("ran").exists());

    machine.write("root/.terraform/modules/d/main.tf", "# edited");
    machine.pravo("init").exits(1).says(&[
        "Terraform's copy of the module d does not match pravo.lock",
        "main.tf has been changed",
    ]);
    machine
        .pravo("init --upgrade")
        .exits(0)
        .says(&["The previous copy of the module d is now in .terraform/modules.replaced/d"]);
    assert_eq!(
        machine.read("root/.terraform/modules.replaced/d/main.tf"),
        "# edited"
    );
    assert_eq!(machine.outputs("name"), NAMES);
}

#[test]
fn a_source_that_only_terraform_can_download_is_pinned_too() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.call(&[("a", "s3::https://HOST/bucket/net.zip", "")]);
    machine.write(
        "root/.terraform/modules/a/main.tf",
        "output \"name\" { value = \"stored\" }",
    );
    let record = r#"{"Key": "a", "Source": "s3::https://HOST/bucket/net.zip", "Dir": ".terraform/modules/a"}"#;
    machine.write(
        "root/.terraform/modules/modules.json",
        &format!("{{\"Modules\": [{record}]}}"),
    );
    for command in ["init", "init --upgrade", "init --check"] {
        machine.pravo(command).exits(0);
        assert_eq!(machine.outputs("name"), ["stored"]);
    }
    assert_eq!(machine.requests(), 0);
}

#[test]
fn a_copy_from_a_remote_helper_must_match_its_source_and_its_pin() {
    let Some(machine) = Machine::new() else {
        return;
    };
    let file = "root/.terraform/modules/a/main.tf";
    machine.write(file, "output \"name\" { value = \"stored\" }");
    machine.write("root/.terraform/modules/modules.json", r#"{"Modules": [{"Key": "a", "Source": "git::codecommit://dev@net", "Dir": ".terraform/modules/a"}]}"#);
    machine.call(&[("a", "git::codecommit://prod@net", "")]);
    machine
        .pravo("init")
        .exits(1)
        .says(&["git-remote-codecommit", "run terraform get"]);
    machine.call(&[("a", "git::codecommit://dev@net", "")]);
    machine
        .pravo("init")
        .exits(0)
        .says(&["the module a is taken from .terraform/modules"]);
    machine.write(file, "output \"name\" { value = \"changed\" }");
    machine
        .pravo("init")
        .exits(1)
        .says(&["is not what pravo.lock pins"]);
    machine.pravo("init --upgrade").exits(0);
    assert_eq!(machine.outputs("name"), ["changed"]);
}

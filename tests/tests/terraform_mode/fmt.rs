//! `fmt` through the link, and `pravo fmt` on Terraform's files. The tests of the `hcl` crate cover
//! the layout.

use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

use super::Checkout;

const UNTIDY: &str = "a=1\n";
const TIDY: &str = "a = 1\n";

fn with_untidy(files: &[&str]) -> Checkout {
    let checkout = Checkout::new();
    for file in files {
        checkout.0.write(file, UNTIDY);
    }
    checkout
}

#[test]
fn a_check_lists_the_untidy_file_until_it_is_formatted() {
    let checkout = Checkout::with("locals {\n  zone = \"a\"\n}\n");
    assert_eq!(checkout.ok("fmt -check -recursive"), "");
    checkout.0.write(
        "net/main.tf",
        "locals {\nport=80\n    protocol =   \"tcp\"\n}\n",
    );
    assert_eq!(checkout.ok("fmt -check"), "");
    let check = checkout.linked("fmt -check -recursive").exits(3);
    assert_eq!(check.stdout, "net/main.tf\n");
    assert_eq!(checkout.ok("fmt -recursive"), "net/main.tf\n");
    assert_eq!(
        checkout.0.read("net/main.tf").unwrap(),
        "locals {\n  port     = 80\n  protocol = \"tcp\"\n}\n"
    );
    assert_eq!(checkout.ok("fmt -check -recursive"), "");
    assert!(!checkout.0.path().join("pravo.lock").exists());
}

#[test]
fn a_pipeline_checks_with_the_link_first_on_its_path() {
    let checkout = Checkout::with("locals {\n  a = 1\n}\n");
    let check = "PATH=\"$PWD/bin:$PATH\"; terraform fmt -check";
    checkout.shell(check).exits(0);
    checkout.0.write("main.tf", "locals {\na=1\n}\n");
    checkout.shell(check).exits(3);
}

#[test]
fn the_options_decide_what_is_printed_and_written() {
    let diff = "--- old/a.tf\n+++ new/a.tf\n@@ -1 +1 @@\n-a=1\n+a = 1\n";
    let listed_diff = format!("a.tf\n{diff}");
    let checkout = Checkout::new();
    for (options, code, stdout, contents) in [
        ("-no-color", 0, "a.tf\n", TIDY),
        ("-list=false", 0, "", TIDY),
        ("-diff", 0, listed_diff.as_str(), TIDY),
        ("-write=false", 0, "a.tf\n", UNTIDY),
        ("-write=false -list=false", 0, TIDY, UNTIDY),
        ("-write=false -list=false -diff", 0, diff, UNTIDY),
        ("-check -write=true", 3, "a.tf\n", UNTIDY),
        ("-check -diff", 3, listed_diff.as_str(), UNTIDY),
        ("-check -diff -list=false", 3, "", UNTIDY),
        ("-unknown", 1, "", UNTIDY),
    ] {
        checkout.0.write("a.tf", UNTIDY);
        let ran = checkout.linked(&format!("fmt {options}")).exits(code);
        assert_eq!(ran.stdout, stdout, "{options}");
        assert_eq!(checkout.0.read("a.tf").unwrap(), contents, "{options}");
    }
}

#[test]
fn a_dash_is_standard_input() {
    let checkout = with_untidy(&["a.tf"]);
    assert_eq!(checkout.ok("fmt - < a.tf"), TIDY);
    assert_eq!(checkout.linked("fmt -check - < a.tf").exits(3).stdout, "");
    assert_eq!(checkout.0.read("a.tf").unwrap(), UNTIDY);
    checkout
        .shell("echo 'a =' | bin/terraform fmt -")
        .exits(2)
        .says(&["<stdin>"]);
}

#[test]
fn each_program_has_its_own_extensions() {
    let checkout = with_untidy(&[
        "a.tf",
        "b.tfvars",
        "c.tftest.hcl",
        "d.tfmock.hcl",
        "e.tofu",
        "f.tofutest.hcl",
        "g.tf.json",
        "terragrunt.hcl",
    ]);
    assert_eq!(
        checkout.ok("fmt -write=false"),
        "a.tf\nb.tfvars\nc.tftest.hcl\nd.tfmock.hcl\n"
    );
    checkout.0.pravo("link bin/tofu").exits(0);
    assert_eq!(
        checkout.shell("bin/tofu fmt -check").exits(3).stdout,
        "a.tf\nb.tfvars\nc.tftest.hcl\ne.tofu\nf.tofutest.hcl\n"
    );
    checkout
        .linked("fmt terragrunt.hcl")
        .exits(2)
        .says(&["does not format terragrunt.hcl"]);
}

#[test]
fn hidden_entries_and_links_to_directories_count_only_if_they_are_named() {
    let checkout = with_untidy(&["d/.a.tf", "d/.terraform/b.tf", "d/old~/c.tf", "other/e.tf"]);
    checkout.shell("ln -s ../other d/linked").exits(0);
    assert_eq!(checkout.ok("fmt -check -recursive d"), "");
    assert_eq!(
        checkout.ok("fmt d/linked d/.a.tf d/.terraform"),
        "d/linked/e.tf\nd/.a.tf\nd/.terraform/b.tf\n"
    );
}

#[test]
fn paths_are_shown_from_the_working_directory() {
    let checkout = with_untidy(&["d/a.tf", "d/b.tf", "other/c.tf"]);
    assert_eq!(
        checkout.ok("-chdir=d fmt ./a.tf ../d/b.tf \"$(pwd -P)/other\""),
        "a.tf\nb.tf\n../other/c.tf\n"
    );
}

#[test]
fn an_error_exits_with_2_and_does_not_stop_the_other_files() {
    let checkout = with_untidy(&["c.tf"]);
    checkout.0.write("a.tf", "a=\n");
    checkout.0.write("b.tf", b"b=1\n# \xfc\n");
    assert_eq!(checkout.linked("fmt -check").exits(2).stdout, "");
    let ran = checkout
        .linked("fmt")
        .exits(2)
        .says(&["a.tf:1", "b.tf: line 2 is not UTF-8"]);
    assert_eq!(ran.stdout, "c.tf\n");
    assert_eq!(checkout.0.read("a.tf").unwrap(), "a=\n");
    assert_eq!(checkout.0.read("c.tf").unwrap(), TIDY);
    checkout.linked("fmt missing").exits(2).says(&["missing"]);
}

#[test]
fn links_and_permissions_stay_and_a_tidy_file_is_not_written() {
    let checkout = with_untidy(&["shared/real.tf"]);
    let real = checkout.0.path().join("shared/real.tf");
    std::fs::set_permissions(&real, Permissions::from_mode(0o640)).unwrap();
    checkout.shell("ln -s shared/real.tf a.tf").exits(0);
    assert_eq!(checkout.ok("fmt"), "a.tf\n");
    assert!(checkout.0.path().join("a.tf").is_symlink());
    assert_eq!(checkout.0.read("shared/real.tf").unwrap(), TIDY);
    let before = real.metadata().unwrap();
    assert_eq!(before.mode() & 0o777, 0o640);

    assert_eq!(checkout.ok("fmt"), "");
    let after = real.metadata().unwrap();
    assert_eq!(after.ino(), before.ino());
    assert_eq!(after.modified().unwrap(), before.modified().unwrap());
}

#[test]
fn pravo_fmt_formats_terraform_only_when_asked() {
    let Checkout(root) = with_untidy(&["a.tf", "d/b.tfvars", "d/c.tftest.hcl"]);
    root.pravo("fmt").exits(1).says(&["--terraform"]);
    root.write("main.cue", "a:   1\n");
    root.pravo("fmt").exits(0);
    assert_eq!(root.read("a.tf").unwrap(), UNTIDY);

    root.pravo("fmt a.tf").exits(0);
    assert_eq!(root.read("a.tf").unwrap(), TIDY);
    let check = root.pravo("fmt --check --terraform").exits(1);
    assert_eq!(check.stdout, "d/b.tfvars\nd/c.tftest.hcl\n");

    let input = std::fs::File::open(root.path().join("d/b.tfvars")).unwrap();
    let piped = root.command("fmt --terraform -").stdin(input).output();
    assert_eq!(piped.unwrap().stdout, TIDY.as_bytes());

    root.pravo("fmt --terraform").exits(0);
    root.pravo("fmt --check --terraform").exits(0);
}

//! Modules from a registry, and what holds for every pinned module.

use super::server::{ok, status};
use super::{Machine, REPOSITORY, assert_has};

const NET: &str = "HOST/acme/net/aws";

#[test]
fn a_version_is_kept_until_the_call_or_an_upgrade_asks_for_another() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.publish(&["1.0.0", "1.1.0", "2.0.0", "3.0.0-rc1"]);
    machine.call(&[
        ("a", NET, "~> 1.0"),
        ("b", "HOST/acme/net/aws//inner", ""),
        ("c", NET, "1.1.0"),
    ]);
    machine
        .pravo("plan")
        .exits(1)
        .says(&["the module a is not in pravo.lock", "run pravo init"]);
    assert_has(&machine.pravo("init").exits(0).stdout, "called as a, c");
    assert_eq!(machine.outputs("name"), ["1.1.0", "inner 2.0.0", "1.1.0"]);
    assert_eq!(
        machine.outputs("path"),
        [
            ".terraform/modules/a",
            ".terraform/modules/b/inner",
            ".terraform/modules/c"
        ]
    );
    assert!(
        machine
            .server
            .requests("/modules")
            .iter()
            .all(|token| token.as_deref() == Some("TOKEN"))
    );
    assert_eq!(machine.server.requests("/files"), [None, None]);

    machine.publish(&["1.0.0", "1.2.0"]);
    let before = machine.requests();
    machine.pravo("init --check").exits(0);
    assert_eq!(machine.requests(), before);
    machine.clear();
    machine
        .pravo("plan")
        .exits(1)
        .says(&["the module a is not installed"]);
    machine.pravo("init --check").exits(0);
    assert_eq!(machine.outputs("name"), ["1.1.0", "inner 2.0.0", "1.1.0"]);

    machine.call(&[("a", NET, "~> 1.0"), ("c", NET, "1.0.0")]);
    machine
        .pravo("plan")
        .exits(1)
        .says(&["the module c has another source or version than in pravo.lock"]);
    machine.pravo("init --check").exits(1).says(&[
        "the module b is not used",
        "/acme/net/aws 1.0.0 (module ",
        "but locked as",
    ]);
    machine.pravo("init").exits(0);
    assert_eq!(machine.outputs("name"), ["1.1.0", "1.0.0"]);
    assert_has(
        &machine.pravo("init --upgrade").exits(0).stdout,
        &machine.expand("  was HOST/acme/net/aws 1.1.0"),
    );
    assert_eq!(machine.outputs("name"), ["1.2.0", "1.0.0"]);

    machine.call(&[]);
    machine.pravo("init --prune").exits(0);
    assert!(machine.read("root/pravo.lock").ends_with("\nformat = 1\n"));
}

#[test]
fn changed_files_are_refused_wherever_they_have_changed() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.publish(&["1.0.0"]);
    machine.call(&[("a", NET, "")]);
    machine.pravo("init").exits(0);
    for (file, difference) in [
        ("inner/main.tf", "has been changed"),
        ("override.tf", "has been added"),
    ] {
        machine.write(&format!("root/.terraform/modules/a/{file}"), "");
        for command in ["plan", "validate", "eval", "apply --auto-approve"] {
            machine
                .pravo(command)
                .exits(1)
                .says(&[&format!("In .terraform/modules/a, {file} {difference}.")]);
        }
        machine.pravo("init --check").exits(0);
        assert_eq!(machine.outputs("name"), ["1.0.0"]);
    }

    let lock = machine.read("root/pravo.lock");
    machine.commit("other");
    machine.serve_archive("/files/1.0.0.tar.gz", "");
    machine.clear();
    machine
        .pravo("init")
        .exits(1)
        .says(&["/acme/net/aws 1.0.0 has changed since it was locked"]);
    assert!(!machine.path("root/.terraform/modules/a").exists());
    assert_eq!(machine.read("root/pravo.lock"), lock);
    assert_has(
        &machine.pravo("init --upgrade").exits(0).stdout,
        "whose files have changed since",
    );
}

#[test]
fn the_files_of_another_version_do_not_pass_for_the_pinned_one() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.write(
        &format!("{REPOSITORY}/main.tf"),
        "output \"name\" { value = join(\" \", fileset(path.module, \"*.json\")) }",
    );
    machine.write(&format!("{REPOSITORY}/a.json"), "");
    machine.commit_all();
    machine.call(&[("a", "github.com/acme/net", "")]);
    machine.pravo("init").exits(0);
    let lock = machine.read("root/pravo.lock");
    machine.write(&format!("{REPOSITORY}/b.json"), "");
    machine.commit_all();
    machine.pravo("init --upgrade").exits(0);
    assert_eq!(machine.outputs("name"), ["a.json b.json"]);
    machine.write("root/pravo.lock", &lock);
    machine
        .pravo("plan")
        .exits(1)
        .says(&["the module a is not installed as pravo.lock pins it"]);
    machine.pravo("init --check").exits(0);
    assert_eq!(machine.outputs("name"), ["a.json"]);
}

#[test]
fn cue_calls_a_module_that_calls_another() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.publish(&["1.0.0", "2.0.0"]);
    let services = "services = { \"modules.v1\" = \"https://HOST/modules/\" }";
    let hosts = ["registry.terraform.io", "registry.opentofu.org"]
        .map(|host| format!("host {host:?} {{ {services} }}\n"));
    machine.write(
        "home/.terraformrc",
        &format!("provider_installation {{}}\n{}", hosts.concat()),
    );
    let nested = "module \"old\" {\n  source = \"acme/net/aws\"\n  version = \"< 2\"\n}\n";
    let used = "resource \"random_pet\" \"a\" {}\noutput \"name\" { value = module.old.name \
                }\noutput \"path\" { value = module.old.path }\n";
    machine.write(&format!("{REPOSITORY}/main.tf"), &[nested, used].concat());
    machine.commit_all();
    machine.git("tag --force v2.0.0");
    machine.server.set(
        "/modules/acme/net/aws/2.0.0/download",
        ok(r#"{"location": "git::https://github.com/acme/net?ref=v2.0.0"}"#),
    );
    let main = r#"package demo
import (
	net "pravo.dev/modules/acme/net/aws"
	"pravo.dev/modules/other"
	"pravo.dev/providers/hashicorp/random"
)
$random: random.#Provider
a: net.#Module & {$version: "~> 2.0", $providers: random: $random}
b: other.#Module & {$source: "github.com/acme/net//inner?ref=v1.0.0"}
all: [{name: a.name, path: a.path}, {name: b.name, path: b.path}]
"#;
    machine.write("root/main.cue", main);
    machine.pravo("init").exits(0);
    assert_eq!(machine.outputs("name"), ["1.0.0", "inner 1.0.0"]);
    assert_eq!(
        machine.outputs("path"),
        [".terraform/modules/a.old", ".terraform/modules/b/inner"]
    );
    machine.run("pravo", ".", "eval ./root").exits(0);
    assert_has(
        &machine.pravo("plan --out saved").exits(0).stdout,
        "a.random_pet.a",
    );

    machine.write(
        "root/pravo.lock",
        &machine
            .read("root/pravo.lock")
            .replace("[\"b\"]", "[\"b\", \"c\"]"),
    );
    machine
        .pravo("apply saved")
        .exits(1)
        .says(&["the plan is stale: the lock file changed"]);
}

#[test]
fn what_a_registry_cannot_supply_is_explained() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.publish(&["1.0.0", "1.1.0", "1.2.0"]);
    machine.locate("1.1.0", "git::file://@/github/acme/net.git");
    machine.locate("1.2.0", "s3::https://HOST/bucket/net.zip");
    machine
        .server
        .set("/modules/acme/private/aws/versions", status(401));
    for (source, version, message) in [
        (NET, ">= 2", "Its newest versions are 1.2.0, 1.1.0, 1.0.0."),
        (NET, "1.1.0", "refers to a path on this machine"),
        (NET, "1.2.0", "pravo does not download s3:: sources"),
        (
            "HOST/acme/net/aws//missing",
            "1.0.0",
            "1.0.0 has no directory \"missing\"",
        ),
        ("HOST/acme/nett/aws", "", "has no such module"),
        ("HOST/acme/private/aws", "", "401"),
        (
            "github.com/acme/net",
            "1.0.0",
            "only a module from a registry can have a version",
        ),
        (
            "hg::https://HOST/net",
            "",
            "run terraform get, and then pravo init again",
        ),
    ] {
        machine.call(&[("a", source, version)]);
        let ran = machine
            .pravo("init")
            .exits(1)
            .says(&[message, "main.tf:2:"]);
        assert!(
            !ran.stderr.contains("TOKEN") && !machine.path("root/pravo.lock").exists(),
            "{source}"
        );
    }
}

#[test]
fn versions_need_not_be_semantic() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.publish(&["1.0.0-rc.01", "1.2.3.4", "1.2.3.10", "1.2.4"]);
    let source = "HOST/acme/net/aws";
    machine.call(&[("a", source, "1.0.0-rc.01"), ("b", source, "~> 1.2.3.4")]);
    machine.pravo("init").exits(0);
    assert_eq!(machine.outputs("name"), ["1.0.0-rc.01", "1.2.3.10"]);
}

#[test]
fn a_registry_may_serve_the_archive_itself_and_ask_for_its_token() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.publish(&["1.0.0"]);
    machine.call(&[("a", "HOST/acme/net/aws", "")]);
    for (format, token) in [("zip", Some("TOKEN")), ("tgz", None)] {
        machine.serve_archive("/package", &format!("--format={format}"));
        let answer =
            super::json!({"location": "/package", "use_registry_credentials": token.is_some()});
        machine.server.set(
            "/modules/acme/net/aws/1.0.0/download",
            super::ok(answer.to_string()),
        );
        machine.clear();
        machine.pravo("init").exits(0);
        assert_eq!(
            machine
                .server
                .requests("/package")
                .pop()
                .unwrap()
                .as_deref(),
            token
        );
    }
}

//! Modules from Git repositories.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;

use super::server::{Server, ok};
use super::{Machine, REPOSITORY};

#[test]
fn every_kind_of_reference_is_pinned() {
    let Some(machine) = Machine::new() else {
        return;
    };
    let first = machine.commit("first");
    machine.commit("tagged");
    machine.git("tag --annotate --message=release v1");
    machine.commit("branched");
    machine.git("branch feature/a");
    machine.git(&format!("branch {first}"));
    machine.commit("last");
    let [whole, short] =
        [40, 8].map(|length| format!("git::file://@/{REPOSITORY}?ref={first:.length$}"));
    machine.call(&[
        ("head", "git@github.com:acme/net.git", ""),
        ("tag", "github.com/acme/net//inner?ref=v1&depth=1", ""),
        (
            "branch",
            "git::https://github.com/acme/net.git?ref=feature/a",
            "",
        ),
        ("whole", &whole, ""),
        ("short", &short, ""),
    ]);
    machine.pravo("init").exits(0);
    let pinned = ["last", "inner tagged", "branched", "first", "first"];
    assert_eq!(machine.outputs("name"), pinned);

    machine.commit("later");
    machine.git("branch --force feature/a");
    machine.clear();
    machine.pravo("init --check").exits(0);
    assert_eq!(machine.outputs("name"), pinned);

    machine.git("tag --force v1");
    machine.clear();
    machine.pravo("init").exits(1).says(&[
        "net.git?ref=v1 has changed since it was locked",
        "Its tag has moved",
    ]);
    machine.pravo("init --upgrade").exits(0);
    assert_eq!(
        machine.outputs("name"),
        ["later", "inner later", "later", "first", "first"]
    );

    machine.call(&[("tag", "github.com/acme/net?ref=v2", "")]);
    machine
        .pravo("init")
        .exits(1)
        .says(&["it has no branch or tag v2"]);
}

fn serve(server: &Server, path: &str, file: &Path) {
    match file.read_dir() {
        Ok(entries) => entries.flatten().for_each(|entry| {
            serve(
                server,
                &format!("{path}/{}", entry.file_name().display()),
                &entry.path(),
            )
        }),
        Err(_) => server.set(path, ok(fs::read(file).unwrap())),
    }
}

#[test]
fn submodules_come_only_from_servers() {
    let Some(machine) = Machine::new() else {
        return;
    };
    let (commit, server) = (machine.commit("nested"), Server::without_tls());
    machine.git("update-server-info");
    serve(
        &server,
        "/net.git",
        &machine.path(&format!("{REPOSITORY}/.git")),
    );
    let add_submodule = |url: &str| {
        machine.write(
            &format!("{REPOSITORY}/.gitmodules"),
            &format!("[submodule \"vendor\"]\npath = vendor\nurl = {url}\n"),
        );
        machine.git("add .gitmodules");
        machine.git(&format!(
            "update-index --add --cacheinfo 160000,{commit},vendor"
        ));
        machine.git("commit --quiet --message=submodule");
    };
    machine.call(&[
        ("a", "github.com/acme/net//vendor", ""),
        ("b", &format!("git::http://{}/net.git", server.host), ""),
    ]);
    add_submodule(&format!("file://@/{REPOSITORY}"));
    machine
        .pravo("init")
        .exits(1)
        .says(&["transport 'file' not allowed"]);
    add_submodule(&format!("http://{}/net.git", server.host));
    machine.pravo("init").exits(0);
    assert_eq!(machine.outputs("name"), ["nested", "nested"]);
}

#[test]
fn a_repository_reaches_nothing_outside_itself() {
    let Some(machine) = Machine::new() else {
        return;
    };
    machine.write("hooks/post-checkout", "#!/bin/sh\ntouch @/ran\n");
    fs::set_permissions(
        machine.path("hooks/post-checkout"),
        fs::Permissions::from_mode(0o755),
    )
    .unwrap();
    machine.write(
        "home/.gitconfig",
        &format!(
            "{}[core]\nhooksPath = @/hooks\n",
            machine.read("home/.gitconfig")
        ),
    );
    machine.call(&[("a", "github.com/acme/net", "")]);
    for (source, message) in [
        ("../../..", "leads out of the downloaded module"),
        ("@/hooks", "refers to a path on this machine"),
    ] {
        machine.write(
            &format!("{REPOSITORY}/main.tf"),
            &format!("module \"b\" {{ source = {source:?} }}"),
        );
        machine.commit_all();
        machine.pravo("init").exits(1).says(&[message]);
    }
    symlink(
        "../../../main.tf",
        machine.path(&format!("{REPOSITORY}/link.txt")),
    )
    .unwrap();
    machine.commit("linked");
    machine
        .pravo("init")
        .exits(1)
        .says(&["link.txt is a link that leads out of the module"]);
    assert!(!machine.path("ran").exists());
}

#[test]
fn a_repository_may_use_another_hash_than_new_ones_do() {
    for (format, default) in [("sha1", "sha256"), ("sha256", "sha1")] {
        let Some(machine) = Machine::new() else {
            return;
        };
        fs::remove_dir_all(machine.path(REPOSITORY).join(".git")).unwrap();
        machine.git(&format!("init --quiet --object-format={format}"));
        let abbreviated = format!("github.com/acme/net?ref={:.10}", machine.commit("one"));
        machine.git("clone --quiet . @/root/.terraform/modules/c");
        machine.write("root/.terraform/modules/modules.json", r#"{"Modules": [{"Key": "c", "Source": "git::helper://net", "Dir": ".terraform/modules/c"}]}"#);
        machine.call(&[
            ("a", "github.com/acme/net//inn*", ""),
            ("b", &abbreviated, ""),
            ("c", "git::helper://net", ""),
        ]);
        let mut init = machine.command("pravo", "root", "init");
        super::Ran::from(init.env("GIT_DEFAULT_HASH", default).output().unwrap()).exits(0);
        assert_eq!(machine.outputs("name"), ["inner one", "one", "one"]);
    }
}

#[test]
fn line_endings_are_those_of_git_until_they_are_pinned() {
    for (setting, other, expected) in [
        ("true", "false", "a\r\nb\r\n"),
        ("false", "true", "a\nb\r\n"),
    ] {
        let Some(machine) = Machine::new() else {
            return;
        };
        let main =
            r#"output "name" { value = "${file("${path.module}/a")}${file("${path.module}/b")}" }"#;
        for (name, text) in [
            ("main.tf", main),
            ("a", "a\n"),
            ("b", "b\n"),
            (".gitattributes", "b eol=crlf"),
        ] {
            machine.write(&format!("{REPOSITORY}/{name}"), text);
        }
        machine.commit_all();
        machine.call(&[("a", "github.com/acme/net", "")]);
        for (setting, command) in [
            (setting, "init"),
            (other, "init"),
            (other, "init --upgrade"),
        ] {
            machine.git(&format!("config --global core.autocrlf {setting}"));
            machine.clear();
            machine.pravo(command).exits(0);
            assert_eq!(machine.outputs("name"), [expected]);
        }
    }
}

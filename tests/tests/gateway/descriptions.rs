//! The question of `init` says exactly what a Terraform provider can do, with and without the
//! gateway.

use std::net::TcpListener;

use pravo_tests::support::landlock::Restriction;
use pravo_tests::support::root::Root;

use super::approvals::{declare, probe, root};
use crate::sandbox::descriptions::{QuestionReader, some_of};

const VARIABLES: [&str; 2] = ["FRAMEWORK_THEME", "OTHER_THEME"];

/// An `$allow` with random files and variables. Without the gateway, it may also name some `hosts`.
fn generated_allow(random: &mut fastrand::Rng, behind_gateway: bool, hosts: &[&str]) -> String {
    let mut files = Vec::new();
    for path in ["data", "out"] {
        if let Some(access) = random.choice([None, Some("read"), Some("write")]).unwrap() {
            files.push(format!("{{path: {path:?}, access: {access:?}}}"));
        }
    }
    let mut fields = vec![
        format!("gateway: {behind_gateway}"),
        format!("fs: [{}]", files.join(", ")),
    ];
    if random.bool() {
        fields.push(format!("env: [{}]", some_of(random, &["OTHER_THEME"])));
    }
    if !behind_gateway {
        fields.push(format!("net: [{}]", some_of(random, hosts)));
    }
    format!("$allow: {{{}}}", fields.join(", "))
}

#[test]
fn the_question_predicts_what_a_terraform_provider_can_read_write_and_reach() {
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let ports = listeners
        .each_ref()
        .map(|listener| listener.local_addr().unwrap().port());
    // The provider connects to loopback, and not to this host, whose name nothing enforces.
    let hosts = ports.map(|port| format!("api.invalid:{port}"));

    for seed in 0..8 {
        let Some(mut root) = root() else { return };
        for name in VARIABLES {
            root.set(name, "dark");
        }
        let behind_gateway = seed % 2 == 1;
        let mut random = fastrand::Rng::with_seed(seed);
        let allow = generated_allow(
            &mut random,
            behind_gateway,
            &hosts.each_ref().map(String::as_str),
        );
        declare(&root, &allow, "");
        let reader = QuestionReader::of(&root.pravo("init").exits(1));
        root.pravo("init --approve").exits(0);

        // A data source fails the plan if its attempt is refused.
        let plan = |attempt: &str, rest: &str| {
            declare(&root, &allow, &(probe("result", "$p", attempt) + rest));
            root.pravo("plan").code == 0
        };
        for file in ["data/file", "out/file"] {
            root.write(file, "text");
            assert_eq!(
                plan(&format!("read {file}"), ""),
                reader.expects_read(file),
                "{file} {allow}"
            );
            assert_eq!(
                plan(&format!("write {file}"), ""),
                reader.expects_write(file, true),
                "{file} {allow}"
            );
        }
        for name in VARIABLES {
            let sees = plan(&format!("env {name}"), r#"seen: result & "dark""#);
            assert_eq!(sees, reader.expects_variable(name), "{name} {allow}");
        }
        if !behind_gateway {
            for port in ports {
                let words = format!("may send anything to any host on TCP port {port},");
                let is_expected = reader.after(&words).next().is_some();
                assert_eq!(
                    plan(&format!("port {port}"), ""),
                    is_expected,
                    "{port} {allow}"
                );
            }
        }
    }
}

#[test]
fn the_default_access_to_the_root_is_named_behind_the_gateway() {
    let (Some(()), Some(root)) = (Restriction::Ports.require(), Root::new()) else {
        return;
    };
    let archive = r#"a: $archive.#Data.archive_file & {type: "zip", source_file: "a.txt", output_path: "Makefile"}"#;
    root.write("a.txt", "text");
    root.write("Makefile", "all:");
    root.declare(
        &["hashicorp/archive"],
        &format!("$archive: archive.#Provider & {{$allow: gateway: true}}\n{archive}"),
    );
    assert!(QuestionReader::of(&root.pravo("init").exits(1)).expects_write("Makefile", true));

    root.pravo("init --approve").exits(0);
    root.pravo("plan").exits(0);
    assert!(
        std::fs::read(root.path().join("Makefile"))
            .unwrap()
            .starts_with(b"PK")
    );
}

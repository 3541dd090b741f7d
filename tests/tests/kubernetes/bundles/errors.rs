//! Errors point into the YAML of a bundle, and never quote a Secret.

use super::{BUNDLE, EMBED, config_map, declare, fails, manifest, plain, project, stream};
use crate::kubernetes::cluster::{Cluster, run};
use crate::kubernetes::secrets::assert_hidden;

fn secret(rest: &str) -> String {
    format!("{}{rest}\n", manifest("v1", "Secret", "name: bundle-db"))
}

#[test]
fn a_syntax_error_shows_its_line() {
    let yaml = stream(&[
        config_map("a"),
        format!("{}data:\n  a: x\n   b: x\n", config_map("b")),
    ]);
    fails(&plain(EMBED, yaml), "eval", &["app.yaml:10:", "   b: x"]);
    fails(
        &plain(EMBED, "{\n\"kind\": \"Pod\"\n\"apiVersion\": \"v1\"}"),
        "eval",
        &["app.yaml:3:1"],
    );
}

#[test]
fn broken_secrets_are_not_quoted() {
    let broken = [
        "stringData:\n  a: hunter1\n   b: hunter2",
        "stringData:\n  a: \"hunter1\n  b: hunter2",
        "stringData: {a: hunter1, b: *hunter2}",
        "data: {a: !!int hunter1}",
        "data:\n  key: |\n    hunter1\n-----hunter2",
        "data: {a: hunter1: hunter2: [}",
    ];
    for rest in broken {
        for embed in [EMBED, "@embed(file=app.yaml)"] {
            fails(&plain(embed, secret(rest)), "eval", &["--> app.yaml:"]);
        }
    }
    let one_line = |password| {
        format!(
            "{{apiVersion: v1, kind: Secret, stringData: {{a: {password}}}, metadata: {{name: \
             db}}}} # {password}\n"
        )
    };
    fails(
        &plain(EMBED, stream(&[one_line("hunter1"), one_line("hunter2")])),
        "eval",
        &["Secret db is defined twice", "app.yaml:1:", "app.yaml:3:"],
    );
    fails(
        &plain(EMBED, "data: {a: hunter1}\n"),
        "eval",
        &["the manifest has no apiVersion"],
    );
}

#[test]
fn constraints_do_not_quote_secrets() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = project(
        cluster,
        BUNDLE,
        &secret("stringData: {a: hunter1}\ndata: {b: aHVudGVyMg==}"),
    );
    let of_secret = r#"app: resources: Secret: "bundle-db": manifest"#;
    let cases = [
        (
            format!(r#"{of_secret}: stringData: a: =~"^x""#),
            "app.yaml:4:17",
        ),
        (format!("{of_secret}: data: [_]: int"), "app.yaml:5:11"),
        (format!("{of_secret}: data: 1"), "app.yaml:5:7"),
        (
            r#"port: int & app.resources.Secret."bundle-db".manifest.stringData.a"#.to_owned(),
            "port: a (sensitive value) is invalid",
        ),
        (
            format!(
                "app: patch: Secret: [_]: stringData: a: \"hunter3\"\n{of_secret}: stringData: a: \
                 =~\"^x\""
            ),
            "main.cue:",
        ),
    ];
    for (constraint, words) in cases {
        declare(&project, &format!("{BUNDLE}\n{constraint}"));
        fails(&project, "plan", &[words]);
        fails(&project, "validate --json", &[]);
    }
    declare(&project, BUNDLE);
    assert_hidden(&run(&project, "plan", 0, &["1 to add"]));
}

#[test]
fn a_rejected_object_is_found_in_its_file() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = project(
        cluster,
        BUNDLE,
        &stream(&[
            config_map("bundle-fine"),
            secret("stringData: {'not a key': hunter1}"),
        ]),
    );
    fails(&project, "plan", &["Invalid value", "app.yaml:6:7"]);
    declare(
        &project,
        &format!(
            "app: resources: [_]: [_]: force: true\napp: patch: [_]: [_]: metadata: labels: a: \
             \"b\"\n{BUNDLE}"
        ),
    );
    fails(&project, "plan", &["Invalid value", "app.yaml:6:7"]);
}

#[test]
fn a_missing_separator_does_not_drop_an_object() {
    fails(
        &plain(EMBED, config_map("a") + &config_map("b")),
        "validate",
        &["another manifest starts here", "app.yaml:4:1"],
    );
}

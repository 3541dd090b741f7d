//! A bundle reads YAML and JSON as kubectl does. Each expected value is also checked against
//! kubectl.

use pravo_tests::support::sandbox::{Ran, Sandbox};
use serde_json::Value as Json;

use super::{EMBED, config_map, fails, keys, plain, resources, stream};
use crate::kubernetes::cluster::Cluster;

/// YAML, and the JSON that kubectl sends for it.
const VALUES: &[(&str, &str)] = &[
    (
        "[y, Y, yes, Yes, YES, on, On, ON, True]",
        "[true, true, true, true, true, true, true, true, true]",
    ),
    (
        "[n, N, no, No, NO, off, Off, OFF, FALSE]",
        "[false, false, false, false, false, false, false, false, false]",
    ),
    (
        "[yEs, \"no\", 'on', !!str yes]",
        r#"["yEs", "no", "on", "yes"]"#,
    ),
    (
        "[~, null, Null, NULL, nULL]",
        r#"[null, null, null, null, "nULL"]"#,
    ),
    (
        "[0644, 0o644, -0644, +0x1F, 0b101, -0b11, 089, 08.5, 00]",
        "[420, 420, -420, 31, 5, -3, 89, 8.5, 0]",
    ),
    (
        "[1_000, 1__0, 1_, _1, 0x_1F, 1_0.5, .5_0, ._5, .5_]",
        r#"[1000, 10, 1, "_1", 31, 10.5, 0.5, "._5", ".5_"]"#,
    ),
    (
        "[1e3, 1E-2, 1.0, 1., .5, -.5, +1.5e+3, 1e, 1e400]",
        r#"[1000, 0.01, 1, 1, 0.5, -0.5, 1500, "1e", "1e400"]"#,
    ),
    (
        "[0.1234567890123456789, 9223372036854775807]",
        "[0.12345678901234568, 9223372036854775807]",
    ),
    (
        "[2001-12-14, 2001-12-14T21:59:43Z, !!timestamp 2001-12-14]",
        r#"["2001-12-14", "2001-12-14T21:59:43Z", "2001-12-14"]"#,
    ),
    (
        "[12:30:45, 1.2.3, 4Ki, 100m, =, <<, +, .]",
        r#"["12:30:45", "1.2.3", "4Ki", "100m", "=", "<<", "+", "."]"#,
    ),
    (
        "[!!binary aGk=, !!float 1, !!int \"12\", !!bool yes, !!null \"\", !other 12, ! 12]",
        r#"["hi", 1, 12, true, null, "12", "12"]"#,
    ),
    (
        "{1: a, 0x10: b, -1: c, no: d, y: e, =: f}",
        r#"{"1": "a", "16": "b", "-1": "c", "false": "d", "true": "e", "=": "f"}"#,
    ),
    (
        "{1.5: a, 1e7: b, 2.0: c, 0.00001: d}",
        r#"{"1.5": "a", "1e+07": "b", "2": "c", "1e-05": "d"}"#,
    ),
    (
        "{_a: 1, '#b': 2, $c: 3, if: 4, '': 5}",
        r##"{"_a": 1, "#b": 2, "$c": 3, "if": 4, "": 5}"##,
    ),
    ("{a: {b: 1}, a: {c: 2}}", r#"{"a": {"c": 2}}"#),
    (
        "[&m {p: 1}, {<<: *m, p: 2}, {p: 2, <<: *m}, {<<: [{p: 3}, *m]}, {\"<<\": *m}]",
        r#"[{"p": 1}, {"p": 2}, {"p": 1}, {"p": 3}, {"<<": {"p": 1}}]"#,
    ),
    (
        "\n  a: [\n  b\n  ]\n  c: 'd\ne'\n  f:\tg",
        r#"{"a": ["b"], "c": "d e", "f": "g"}"#,
    ),
    (
        r#"["\U0001F600\x41\e", '\(a)']"#,
        r#"["😀A\u001b", "\\(a)"]"#,
    ),
    (
        "\n  a: >-\n    b\n\n    c\n  d: |\n  e: |2\n      f\n    \tg",
        r#"{"a": "b\nc", "d": "", "e": "  f\n\tg\n"}"#,
    ),
];

const REFUSED: &[&str] = &[
    ".inf",
    ".nan",
    "{~: 1}",
    "{[a]: 1}",
    "!!int x",
    "*nowhere",
    "a: b",
    "@a",
    "1\n--- {}",
    "1\n----",
];

fn kubectl(cluster: &Cluster, project: &Sandbox) -> Ran {
    let mut command =
        cluster.kubectl_command("create --dry-run=client --validate=false -o json -f");
    command
        .arg(project.path().join("app.yaml"))
        .output()
        .expect("kubectl starts")
        .into()
}

/// Checks the field `x` of the ConfigMaps `c0`, `c1` and so on.
#[track_caller]
fn assert_read(cluster: &Cluster, file: impl AsRef<[u8]>, expected: &[&str]) {
    let project = plain(EMBED, file);
    let expected: Vec<Json> = expected
        .iter()
        .map(|json| serde_json::from_str(json).expect("it is JSON"))
        .collect();
    let sent = kubectl(cluster, &project).exits(0).stdout;
    let theirs: Vec<Json> = serde_json::Deserializer::from_str(&sent)
        .into_iter::<Json>()
        .map(|object| object.expect("it is JSON")["x"].take())
        .collect();
    assert_eq!(theirs, expected, "kubectl");
    let mut read = resources(&project);
    assert_eq!(
        Vec::from_iter(
            (0..keys(&project).len())
                .map(|index| read["ConfigMap"][format!("c{index}")]["manifest"]["x"].take())
        ),
        expected
    );
}

fn document(index: usize, x: &str) -> String {
    format!("{}x: {x}\n", config_map(&format!("c{index}")))
}

#[test]
fn values() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let documents: Vec<String> = VALUES
        .iter()
        .enumerate()
        .map(|(index, (yaml, _))| document(index, yaml))
        .collect();
    assert_read(
        cluster,
        stream(&documents),
        &Vec::from_iter(VALUES.iter().map(|(_, json)| *json)),
    );
}

#[test]
fn files() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let two = format!(
        "# a\n---\n{}...\n--- # b\n\n---\n{}",
        document(0, "|\n  ü"),
        document(1, "|\n  b").trim_end()
    );
    let utf16 = |unit: fn(u16) -> [u8; 2]| {
        format!("\u{feff}{two}")
            .encode_utf16()
            .flat_map(unit)
            .collect::<Vec<u8>>()
    };
    for file in [
        two.clone().into(),
        two.replace('\n', "\r\n").into(),
        format!("\u{feff}{two}").into(),
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
    ] {
        assert_read(cluster, file, &[r#""ü\n""#, r#""b\n""#]);
    }
    let json = |index, x| {
        format!(
            "{{\n\t\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\", \"metadata\": {{\"name\": \
             \"c{index}\"}}, \"x\": {x}}}"
        )
    };
    assert_read(
        cluster,
        json(0, r#"[1.0, "\ud83d\ude00\/", "no"]"#) + &json(1, r#"{"a": 1, "a": 2}"#),
        &[r#"[1, "😀/", "no"]"#, r#"{"a": 2}"#],
    );
}

#[test]
fn what_kubectl_refuses() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    for yaml in REFUSED {
        let project = plain(EMBED, document(0, yaml));
        kubectl(cluster, &project).exits(1);
        fails(&project, "eval", &["--> app.yaml:"]);
    }
}

#[test]
fn expansion_is_bounded() {
    let aliases = format!("[&a {}{}]", "a".repeat(1 << 20), ", *a".repeat(100));
    fails(
        &plain(EMBED, document(0, &aliases)),
        "eval",
        &["aliases expand to more than 50000 nodes"],
    );
    fails(
        &plain(EMBED, document(0, &("[".repeat(600) + &"]".repeat(600)))),
        "eval",
        &["nested deeper than 500 levels"],
    );
}

#[test]
fn what_kubectl_would_lose() {
    fails(
        &plain(EMBED, document(0, "!!binary /w==")),
        "eval",
        &["!!binary value is not UTF-8 text", "app.yaml:4:"],
    );
    fails(
        &plain(
            EMBED,
            format!("{}...\n{}", config_map("a"), config_map("b")),
        ),
        "eval",
        &["kubectl ignores what follows", "app.yaml:5:1"],
    );
}

//! Conditions and loops that read what others set: the scheduler finds the right order, and the
//! check notices a wrong one.

use super::*;

/// Declarations, and the value of `out` in any order of them.
const PROGRAMS: &[(&[&str], &str)] = &[
    (
        &[
            "size: *1 | int",
            "if size > 1 {out: 1}",
            "if true {size: 3}",
        ],
        "1",
    ),
    (
        &[
            "m: {a?: int}",
            "if m.a != _|_ {out: 1}",
            "if true {m: a: 1}",
        ],
        "1",
    ),
    (
        &["m: {}", "for k, _ in m {out: k}", "if true {m: a: 1}"],
        r#""a""#,
    ),
    (
        &[r#"k: *"b" | string"#, "(k): 1", r#"if true {k: "out"}"#],
        "1",
    ),
    (
        &[
            r#"s: web: {tier: "gold", size: *1 | int}, hosts: {}"#,
            "for k, v in hosts {out: (k): v}",
            "for k, v in s {hosts: (k): v.size}",
            r#"for k, v in s if v.tier == "gold" {s: (k): size: 3}"#,
        ],
        "{web: 3}",
    ),
    (
        &[
            "s: web: {size: *1 | int, twice: 2 * size}, out: s.web.a",
            "for k, v in s if v.twice > 2 {s: (k): a: 1}",
            "for k, _ in copy {s: (k): _big}",
            "copy: s, _big: size: 3",
        ],
        "1",
    ),
    (
        &[
            r#"s: *{kind: "a", size: *1 | int, twice: 2 * size} | {kind: "b"}"#,
            r#"if s.kind == "a" {s: size: 3}"#,
            "out: s.twice",
        ],
        "6",
    ),
    (
        &[
            r#"s: {name: *"x" | string, *{kind: "a"} | {kind: "b"}}, out: s.a"#,
            r#"if s.kind == "b" {s: a: 1}"#,
            r#"if s.name == "x" {s: kind: "b"}"#,
        ],
        "1",
    ),
    (
        &[
            "s: {on: *true | bool, size: *1 | int, *{m: 1} | {m: 2}}",
            "s: {size: _, if size > 1 {big: true}}, out: s.a",
            "if s.big != _|_ {s: a: 1}",
            "if s.on {s: size: 3}",
        ],
        "1",
    ),
    (
        &[
            "s: {size: *1 | int, if size > 1 {a: 1}}, out: s.a",
            "s: *{m: 1} | {m: 2, size: 3}",
            "if true {s: m: 2}",
        ],
        "1",
    ),
    (
        &[
            "s: {size: *1 | int, if size > 1 {a: 1}}",
            "if s != _|_ {s: size: 3}",
            "out: s.a",
        ],
        "1",
    ),
    (
        &[
            "if a == _|_ {out: 2}",
            "if b == _|_ {_a}",
            "a?: int, b?: int, _a: a: 1, out: *1 | int",
        ],
        "1",
    ),
];

/// The program with its declarations in each order.
fn orders(declarations: &[&str]) -> Vec<String> {
    if declarations.is_empty() {
        return vec![String::new()];
    }
    let starting_with = |index| {
        let mut rest = declarations.to_vec();
        let first = rest.remove(index);
        orders(&rest)
            .into_iter()
            .map(move |rest| format!("{first}\n{rest}"))
    };
    (0..declarations.len()).flat_map(starting_with).collect()
}

/// The value of `out`, or the error of the check.
fn checked(source: &str, prepare: fn(&mut Session)) -> Result<String, String> {
    let (mut session, sources) = start(&[source], Vec::new());
    prepare(&mut session);
    session.want(session.root(), Want::Final);
    session.run().unwrap();
    let rendered = |error| pravo_diag::render(&error, &sources, Style::default());
    assert_eq!(session.check_news().is_ok(), session.check().is_ok());
    session.check().map_err(rendered)?;
    let out = session.member(session.root(), "out");
    Ok(out.map_or_else(String::new, |out| line(&session.tree(out).unwrap())))
}

/// Breaks the scheduler: nothing waits for a seal or for a field.
fn never_wait(session: &mut Session) {
    let labels = ["a", "big"].map(|name| session.regular_label(name));
    let eval = session.evaluator();
    for node in (0..1_000).map(Node) {
        eval.graph.finality.released.insert(node);
        eval.schedule
            .assumptions
            .absent
            .extend(labels.map(|label| (node, label)));
    }
}

#[test]
fn the_order_of_declarations_does_not_matter() {
    for (declarations, expected) in PROGRAMS {
        for source in orders(declarations) {
            assert_eq!(
                checked(&source, |_| {}).as_deref(),
                Ok(*expected),
                "{source}"
            );
        }
    }
}

#[test]
fn a_wrong_order_of_evaluation_trips_the_check() {
    let mut tripped = 0;
    for (declarations, expected) in PROGRAMS {
        let mut has_tripped = false;
        for source in orders(declarations) {
            match checked(&source, never_wait) {
                Ok(found) => assert_eq!(found, *expected, "{source}"),
                Err(_) => has_tripped = true,
            }
        }
        tripped += usize::from(has_tripped);
    }
    assert!(
        tripped >= 10,
        "only {tripped} programs were evaluated wrongly"
    );
}

#[test]
fn the_check_names_the_reader_and_the_writer() {
    let error = checked(&PROGRAMS[1].0.join("\n"), never_wait).unwrap_err();
    for part in ["m.a changed after it was used", "f0.cue:2:1", "f0.cue:3:16"] {
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn a_condition_may_set_the_field_that_it_tests() {
    for condition in [
        "if x.a == _|_ {x: a: 1}",
        "if x.a == _|_ {x: _one}, _one: a: 1",
        "if (x.a & >0) == _|_ {x: a: 1}",
        "let has = x.a != _|_, if !has {x: a: 1}",
        "for k, v in x if v == _|_ {x: (k): 1}",
    ] {
        for source in orders(&["x: a: int", condition, "if x.a != _|_ {out: x.a + 1}"]) {
            assert_eq!(checked(&source, |_| {}).as_deref(), Ok("2"), "{source}");
        }
    }
}

#[test]
fn an_index_of_many_tasks_finds_those_with_computed_labels() {
    for others in [0, 40] {
        let padding = "if on {other: 1}\n".repeat(others) + "on: *false | bool, if true {on: true}";
        for label in [r#""z\(k)""#, r#""\("z")\(k)""#, r#"("z" + k)"#] {
            let writer = format!(r#"for k in ["a"] {{{label}: 2}}"#);
            for source in orders(&["za: *1 | int, if za == 2 {out: 1}", &writer, &padding]) {
                assert_eq!(checked(&source, |_| {}).as_deref(), Ok("1"), "{source}");
            }
        }
    }
}

#[test]
fn a_test_of_a_literal_waits_for_what_it_is_unified_with() {
    for source in orders(&["x: int", "if (x & 1) == _|_ {out: 1}", "if true {x: 2}"]) {
        assert_eq!(checked(&source, |_| {}).as_deref(), Ok("1"), "{source}");
    }
}

#[test]
fn choices_can_read_each_other() {
    for source in orders(&[
        "s: [N=_]: peers: {for k, v in s if k != N if v.up != _|_ {(k): 1}}",
        "s: [_]: {*{m: 1} | {m: 2}, peers: {}, if on {x: 1}}",
        "s: {b: up: 1, a: {}}, on: *false | bool",
        "for k, _ in s.a.peers {out: k}",
        "if true {on: true}",
    ]) {
        assert_eq!(
            checked(&source, |_| {}).as_deref(),
            Ok(r#""b""#),
            "{source}"
        );
    }
}

#[test]
fn a_field_that_contradicts_its_own_consequence_is_refused() {
    let source = "size: *1 | int, small: size < 2, if small {size: 3}";
    let error = checked(source, |_| {}).unwrap_err();
    assert!(error.contains("size changed after it was used"), "{error}");
}

#[test]
fn a_loop_visits_fields_in_the_order_in_which_they_were_added() {
    for (source, expected) in [
        (
            "if m.z == _|_ {m: a: 1}, if true {m: b: 1}",
            r#"["b", "a"]"#,
        ),
        (
            "if m.z == _|_ {m: b: 1}, if m.y == _|_ {m: a: 1}",
            r#"["b", "a"]"#,
        ),
        (
            r#"on: *true | bool, l: ["x"], if on {m: b: 1}, for k in l {(k): {}}, if on {m: a: 1}"#,
            r#"["b", "a"]"#,
        ),
    ] {
        let source = format!("m: {{}}, {source}, out: [for k, _ in m {{k}}]");
        assert_eq!(
            checked(&source, |_| {}).as_deref(),
            Ok(expected),
            "{source}"
        );
    }
}

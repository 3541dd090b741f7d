//! Neither incomplete code, nor an unknown value, nor a failed lookup makes a resource vanish.

use pravo_model::Value;

use super::Transcript;
use super::missing::{check, fails_with, is_quiet, warns_of};

/// Whether a plan succeeds without a warning, and has the resource `s.db`.
fn keeps_database(result: &Result<Transcript, String>) -> bool {
    result
        .as_ref()
        .is_ok_and(|told| told.warnings.is_empty() && told.bodies.contains_key("s.db"))
}

/// One line for each use, with each value in place of `VALUE`.
fn combinations(uses: &[&str], values: &[&str]) -> String {
    let mut lines = String::new();
    for usage in uses {
        for value in values {
            lines += &usage.replace("VALUE", value);
            lines.push('\n');
        }
    }
    lines
}

#[test]
fn a_default_follows_a_setting_that_a_provider_overrides() {
    let settings = [
        r#"_setting: *"own" | string, _setting: SOURCE"#,
        r#"_setting: *"own" | "shared", _setting: SOURCE"#,
        r#"_setting: *"own" | =~"^s", _setting: SOURCE"#,
        r#"_setting: *"own" | string, if old.id != "" {_setting: SOURCE}"#,
    ];
    let uses = [
        "VALUE, p: #Pet & {prefix: *_setting | string}",
        "VALUE, _v: (*_setting | string) & (null | string), p: #Pet & {prefix: _v}",
        "VALUE, _v: (null | string) & (*_setting | _), p: #Pet & {prefix: _v}",
        r#"VALUE, _v: *_setting | string, p: #Pet & {prefix: "\(*_v | string)"}"#,
    ];
    let lines = combinations(&uses, &settings);
    for (source, expected) in [("old.id", "shared".into()), ("new.id", Value::Unknown)] {
        check(
            "old: #Pet, new: #Pet",
            &lines.replace("SOURCE", source),
            |result| {
                result
                    .as_ref()
                    .is_ok_and(|told| *told.body("p").config.attribute("prefix") == expected)
            },
        );
    }
}

#[test]
fn a_member_with_incomplete_code_does_not_test_as_absent() {
    let members = [
        "{on: bool, if on {x: 1}}",
        "{on?: bool, if on {x: 1}}",
        "{names: _, for name in names {(name): 1}}",
        "{name: string, (name): 1}",
        "{size: string, _sizes[size]}",
        "{if _sizes.typo {x: 1}}",
    ];
    let uses = [
        "#Kinds: a: VALUE, if #Kinds[_key] != _|_ {p: #Pet}",
        "#Kinds: a: VALUE, if #Kinds.a == _|_ {p: #Pet}",
        "#A: VALUE, _kinds: a: #A, if _kinds[_key] != _|_ {p: #Pet}",
        "#Kinds: a: VALUE, for k in [_key] let kind = #Kinds[k] if kind != _|_ {p: #Pet}",
        "#Kinds: a: VALUE, for k, kind in #Kinds if kind != _|_ {(k): #Pet}",
        "#Kinds: a: VALUE, p: #Pet & {if #Kinds[_key] != _|_ {length: 2}}",
        "_a: VALUE, if _a != _|_ {p: #Pet}",
    ];
    let head = r#"_key: "a", _sizes: small: {}"#;
    let is_refused = fails_with("so this would test as absent");
    check(head, &combinations(&uses, &members), &is_refused);

    let lines = r#"
        #Kinds: a: {on: bool, db: n: 1, if on {db: m: 1}}, if #Kinds[_key].db != _|_ {p: #Pet}
        #Kinds: {on: bool, a: {}, if on {a: n: 1}}, if #Kinds[_key] != _|_ {p: #Pet}
        #Kinds: a: [for x in _sizes.typo {x}], if #Kinds.a != _|_ {p: #Pet}
        _counts: a: _sizes.typo, if _counts[_key] != _|_ {p: #Pet}
    "#;
    check(head, lines, &is_refused);
}

#[test]
fn what_is_absent_still_tests_as_absent() {
    let head = r#"_key: "b", #Kinds: a: {on: bool, if on {x: 1}}, _rows: a: {n?: int}"#;
    let lines = r#"
        if #Kinds[_key] == _|_ {s: #Good}
        if #Kinds.a[_key] == _|_ {s: #Good}
        if (#Kinds.a & {}) == _|_ {s: #Good}
        let tried = #Kinds.a & {}, if tried == _|_ {s: #Good}
        _row: #Site & _rows[_key], if _row == _|_ {s: #Good}
        _row: _rows[_key], if _row == _|_ {s: #Good}
        _n: b: _rows.a.n, if _n[_key] == _|_ {s: #Good}
        _in: {name: string, host: "\(name).org"}, if _in.host == _|_ {s: #Good}
        if list.Contains([for name, _ in #Kinds {name}], "a") {s: #Good}
        #Set: a: {on: *false | bool, if on {x: 1}}, if #Set.a != _|_ {s: #Good}
        _base: {in: {on: bool, if on {x: 1}}, if in != _|_ {db: #Pet}}, s: _base & {in: on: true}
    "#;
    check(head, lines, keeps_database);
}

#[test]
fn a_row_that_violates_its_schema_in_a_let_gets_a_warning() {
    let usage = "for row in [VALUE, {}] let app = #App & row if app.backup != _|_ {p: #Pet}";
    let head = "#App: backup?: days: int";
    let wrong_type = combinations(&[usage], &[r#"{backup: days: "7"}"#, "{backup: 7}"]);
    check(head, &wrong_type, warns_of("conflicting values"));
    let misspelt = combinations(&[usage], &["{bakcup: days: 7}"]);
    check(head, &misspelt, warns_of("field not allowed"));
    let valid = combinations(&[usage], &["{backup: days: 7}"]);
    check(head, &valid, is_quiet);
}

const UNKNOWNS: &str = r#"
    up: #Pet, other: #Pet
    #Small: "free" | "basic"
    _names: strings.Split(up.id, ",")"#;

#[test]
fn an_unknown_value_selects_no_variant() {
    let demands = [
        "v: #Small",
        r#"v: *"free" | "basic""#,
        r#"v: or(["free", "basic"])"#,
        r#"v: =~"^a" | =~"^b""#,
        "v: strings.MinRunes(3)",
        "v: other.id",
        "v: !=other.id",
        "v: strings.MaxRunes(len(other.id))",
        r#"v: "\(other.id)-a""#,
        "v: _, _checked: v & #Small",
        "v: _, sub: {name: #Small} & {name: v}",
        r#"v: _, ok: true & v == "free""#,
        r#"v: _, if v != "free" {_|_}"#,
        r#"v: _, if v != "free" {_no: error("no")}"#,
        r#"v: _, ok: true, if v != "free" {ok: false}"#,
        r#"v: _, plan: ({tier: "a"} | {tier: "b"}) & {tier: v}"#,
        "v: _, all: list.UniqueItems() & [v, other.id]",
    ];
    let uses = [
        "s: (*{VALUE} | {v: string, db: #Pet}) & {v: up.id}",
        "#A: {VALUE, db: #Pet}, #B: v: string, s: (*#A | #B) & {v: _names[0]}",
    ];
    let is_refused = fails_with("must be known when planning");
    check(UNKNOWNS, &combinations(&uses, &demands), &is_refused);

    let lines = r#"
        s: (*{v: []} | {v: [string, ...string], db: #Pet}) & {v: _names}
        s: (*{v: [_, _, ...]} | {v: [...], db: #Pet}) & {v: _names}
        s: (*{v: [...#Small]} | {v: [...string], db: #Pet}) & {v: _names}
        s: (*{v: list.MaxItems(1)} | {v: [...], db: #Pet}) & {v: [up.id, other.id]}
        s: (*{v: []} | {v: [...], db: #Pet}) & {v: [for name in _names {name}]}
        s: (*{v: up.id} | {v: string, db: #Pet}) & {v: "a"}
        s: (*{v: <len(up.id)} | {v: int, db: #Pet}) & {v: 3}
        s: (*{v: string} | {v: null | string, db: #Pet}) & {v: up.id}
        s: *{v: #Small} | {v: string, db: #Pet}, if up.id == "" {s: v: "gold"}
        s: *{v: #Small} | {v: string, db: #Pet}, if up.id == "" {s: v: other.id}
        s: *{v: #Small & up.id, db: #Pet} | null
    "#;
    check(UNKNOWNS, lines, &is_refused);
}

#[test]
fn a_choice_that_no_unknown_value_can_change_is_made_at_once() {
    let shared = [
        "string",
        "#Small",
        r#""free" | "basic""#,
        r#"strings.MinRunes(3) & =~"^a""#,
        r#""free""#,
    ];
    let uses = [
        "#Base: v: VALUE, s: (*{#Base, v: _, db: #Pet & {prefix: v}} | {#Base, n: 1}) & {v: up.id}",
        "s: (*{v: VALUE, db: #Pet} | {v: VALUE}) & {v: _names[0]}",
        "s: (*{v: _, db: #Pet & {prefix: v}} | {v: VALUE}) & {v: up.id}",
        "_v: up.id & (VALUE), s: *{db: #Pet & {prefix: _v}} | {}",
        "_in: v: up.id & (VALUE), s: *{in: _in, db: #Pet} | {}",
    ];
    check(UNKNOWNS, &combinations(&uses, &shared), keeps_database);

    let lines = r#"
        s: (*{v: string, db: #Pet} | {v: _}) & {v: up.id}
        s: (*{v: *"a" | string, db: #Pet} | {v: string}) & {v: up.id}
        s: (*{v: *[] | [...string], db: #Pet} | {v: _}) & {v: _names}
        s: (*{v: list.MinItems(1), db: #Pet} | {v: _}) & {v: [up.id]}
        s: *{db: #Pet & {keepers: {for name in _names {(name): "x"}}}} | {}
        s: *{db: #Pet & {length: len(up.id), prefix: "\(up.id)-a"}} | null
        s: *{n: *1 | int & >0, if up.id == "" {n: 3}, db: #Pet} | {}
        s: *{n: *1 | int & >0, db: #Pet} | {}, if up.id == "" {s: n: 3}
        s: *{key: #Pet, db: #Pet & {prefix: key.id & =~"a"}} | {}
    "#;
    check(UNKNOWNS, lines, keeps_database);
}

#[test]
fn a_failed_lookup_selects_no_variant() {
    let lookups = [
        "_sizes[size]",
        "#Table[size]",
        "zones[1]",
        "zones[len(zones)-2]",
        "zones[1:3][0]",
        "strings.ToUpper(zones[1])",
        "*#Table[size] | #Table.other",
    ];
    let uses = [
        "#Own: {#In, size: _, zones: _, _sizes: a: 1, db: #Pet & {prefix: \"\\(VALUE)\"}}, s: *#Own | #In",
        "#Own: {#In, size: _, zones: _, _sizes: a: 1, if VALUE != 0 {db: #Pet}}, s: #Own | #In",
    ];
    let head = r#"
        #Table: a: 1, #In: {size: string, zones: [...string]}
        s: {size: "b", zones: ["a"]}"#;
    let is_refused = fails_with("so this variant cannot be chosen");
    check(head, &combinations(&uses[..1], &lookups), &is_refused);
    check(head, &combinations(&uses[1..], &lookups[..3]), &is_refused);

    let lines = r#"
        t: *{db: #Pet & {prefix: #Table[s.size]}} | {}
        _own: {if s.zones[1] != "" {db: #Pet}}, t: *_own | {}
        t: *[#Pet & {prefix: s.zones[1]}] | []
    "#;
    check(head, lines, Result::is_err);
}

#[test]
fn a_lookup_may_still_have_a_fallback() {
    let lines = r#"
        s: db: #Pet & {prefix: *#Table[_key] | "x"}
        s: db: #Pet & (*{prefix: #Table[_key]} | {prefix: "x"})
        s: db: #Pet & (*{prefix: _list[1]} | {})
        s: *#Table[_key] | #Good
        s: (*{kind: "shared", n: _list[1], p: #Pet} | #Good) & {db: {}, kind: "own"}
    "#;
    check(
        r#"#Table: a: "b", _key: "c", _list: ["a"]"#,
        lines,
        keeps_database,
    );
}

const HOSTS: &str = r#"
    up: #Pet
    hosts: {for name in ["a", "b", "c"] {(name): proxy: *"none" | string}}
    if up.id == "" {hosts: c: proxy: "internal"}"#;

#[test]
fn what_shows_an_unknown_order_is_unknown() {
    let lines = r#"
        disks: [for name, _ in hosts {#Pet & {prefix: name}}]
        _copy: {for name, _ in hosts {(name): 1}}, disks: [for name, _ in _copy {#Pet & {prefix: name}}]
        for index, name in [for name, _ in hosts {name}] {"disk\(index)": #Pet & {prefix: name}}
    "#;
    check(HOSTS, lines, fails_with("must be known when planning"));

    let lines = r#"
        p: #Pet & {prefix: strings.Join([for name, _ in hosts {name}], ",")}
        p: #Pet & {prefix: list.Sort([for name, _ in hosts {name}], {x: _, y: _, less: false})[0]}
    "#;
    check(HOSTS, lines, |result| {
        result
            .as_ref()
            .is_ok_and(|told| told.body("p").config.attribute("prefix").is_unknown())
    });
}

#[test]
fn what_does_not_show_an_unknown_order_stays_known() {
    let lines = r#"
        for name, _ in hosts {disks: (name): #Pet & {prefix: name}}
        disks: [for name in list.SortStrings([for name, _ in hosts {name}]) {#Pet & {prefix: name}}]
        disks: [for name in list.Sort([for name, _ in hosts {name}], list.Ascending) {#Pet}]
        p: #Pet & {length: len([for name, _ in hosts {name}])}
        p: #Pet & {prefix: [for name, _ in hosts if name == "b" {name}][0]}
        if list.Contains([for name, _ in hosts {name}], "a") {p: #Pet}
        plain: {a: {}, b: n: *1 | int}, if up.id == "" {plain: b: n: 2}, disks: [for name, _ in plain {#Pet}]
    "#;
    check(HOSTS, lines, is_quiet);
}

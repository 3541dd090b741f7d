//! A variant that cannot be evaluated never silently gives way to another.

use super::missing::{check, fails_with, is_quiet, warns_of};

const HEAD: &str = r#"
    old: #Pet, _table: a: 1
    #Count: {n: int, let less = n - 1, out: [if n > 0 {(#Count & {n: less}).out + 1}, 0][0]}"#;

/// Declarations that make a variant fail without a conflict.
const UNFINISHED: &[&str] = &[
    r#"#User: {admin: bool, if admin {role: "owner"}}, app: #User & {admin: true}"#,
    r#"#User: {admin!: bool, if admin {role: "owner"}}"#,
    r#"_user: {admin!: bool, if admin {role: "owner"}}"#,
    r#"_user: {admin?: bool, if admin {role: "owner"}}"#,
    "_named: {name: string, (name): 1}",
    "#Each: {in: _, for x in in {(x): 1}}",
    "#First: {in: *[] | [...int], out: in[0]}",
    "#Either: {on: bool, if on {x: 1}, *{a: 1} | {b: 1}}",
    "days?: int, if days == _|_ {days: 7}",
    "backup: {days?: int, if days == _|_ {days: 7}}",
    "x: y + 1, y: x - 1",
    "x: y: x",
    "#Tree: child: #Tree",
    r#"all: {a: 1, for k, _ in all {"\(k)2": 1}}"#,
    "deep: (#Count & {n: 200}).out",
    "if _table.b > 1 {large: true}",
    "size: _table.b",
];

/// Parts of the `UNFINISHED` variants that make a definition invalid, even if nothing uses it.
const INVALID: &[&str] = &["#First:", "x: y: x", "#Tree:", "all: {", "deep:"];

fn each_variant(uses: &[&str]) -> String {
    let with = |code| {
        let own = format!(r#"{{{code}, kind: "own", db: #Pet}}"#);
        uses.iter()
            .map(move |text| text.replace("OWN", &own) + "\n")
    };
    // The deep recursion is slow, so it gets only the first use.
    let count = |code: &str| {
        if code.contains("#Count") {
            1
        } else {
            uses.len()
        }
    };
    UNFINISHED
        .iter()
        .flat_map(|code| with(code).take(count(code)))
        .collect()
}

#[test]
fn an_unfinished_variant_stops_the_plan() {
    let uses = [
        "s: *OWN | null",
        r#"#Own: OWN, s: [string]: *#Own | #Shared, s: {shop: {}, blog: kind: "shared"}"#,
        "#Own: OWN, s: #Shared | #Own",
        "_own: OWN, s: *_own | #Shared",
        "#Own: OWN, s: {*#Own | #Shared, *{m: 1} | {m: 2}}",
        "#Own: OWN, s: {*{m: 1} | {m: 2}, *#Own | #Shared}",
        "#Own: OWN, s: *{in: *#Own | #Shared} | {}",
        "#Own: OWN, #Any: *#Own | #Shared, s: #Any | null",
        "#Own: OWN, #M: s: *#Own | #Shared, p: #Pet & {prefix: #M.s.kind}",
        r#"#Own: OWN, let s = *#Own | #Shared, if s.kind == "own" {p: #Pet}"#,
    ];
    let stops = fails_with("so this variant cannot be chosen");
    let names_input = fails_with("_user.admin: field is required");
    check(HEAD, &each_variant(&uses), |result| {
        stops(result) || names_input(result)
    });
    let lines = r#"
        s: *{on: bool, if on {x: 1}, db: #Pet} | {}
        s: *{db: #Pet & {prefix: strings.Repeat("a", 2000000)}} | {}
        s: *{text: "a" * 2000000, db: #Pet} | {}
        s: *{dbs: [for x in _table.b {#Pet}]} | {}
        s: *{dbs: {if _table.b {a: #Pet}}} | {dbs: {}}
        s: *{_table.b, db: #Pet} | {}
        s: *{if old.id == "shared" {x: y + 1, y: x - 1}, db: #Pet} | {}
        all: s: *{peers: all, db: #Pet} | {}
        #Own: {kind: "own", size: _table.b}, s: *#Own | #Shared, p: #Pet & {prefix: s.kind}
        _s: *{#T: {on: bool, if on {x: 1}}, db: #Pet} | {}
    "#;
    check(HEAD, lines, &stops);
}

#[test]
fn an_unfinished_variant_that_loses_anyway_is_not_reported() {
    let uses = [
        r#"#Own: OWN, s: (*#Own | #Shared) & {kind: "shared"}"#,
        "#Own: OWN, s: (*#Own | #Shared) & {kind: old.id}",
        "#Own: OWN, s: #Own | *#Shared",
        "#Own: OWN, s: (*#Own | {db: int}) & {db: 1}",
        "#Own: OWN, s: (*#Own | {other: int}) & {other: 1}",
        r#"#Own: OWN, #M: s: *#Own | #Shared, m: #M & {s: kind: "shared"}"#,
    ];
    let lines = each_variant(&uses);
    let (invalid, valid): (Vec<&str>, Vec<&str>) = lines
        .lines()
        .partition(|line| INVALID.iter().any(|code| line.contains(code)));
    check(HEAD, &valid.join("\n"), is_quiet);
    check(HEAD, &invalid.join("\n"), fails_with("Error: #Own."));

    let inline = r#"s: (*OWN | #Shared) & {kind: "shared"}"#;
    check(HEAD, &each_variant(&[inline]), is_quiet);
}

#[test]
fn an_unfinished_variant_that_decides_nothing_gets_a_warning() {
    let line = "note: *{days?: int, if days == _|_ {days: 7}} | #Shared";
    check(HEAD, line, warns_of("days"));
}

#[test]
fn the_ways_to_choose_a_variant_still_work() {
    let lines = r#"
        s: *{url!: string, if url != "" {db: #Pet}} | #Good
        s: *{url!: string, _c: {if url != "" {a: 1}}, #T: {on: bool, if on {a: 1}}} | #Good
        s: ({url: string, text: "a\(url)", a: #Pet} | {path: string, db: #Pet}) & {path: "a"}
        s: *{l: [...] & list.MinItems(1), a: #Pet} | #Good
        s: *{_ok: error("no"), a: #Pet} | #Good
        s: *_table.b | #Good
        s: #Good & (*_table.b | {})
        s: *(#Pool & _table.b) | #Good
        s: *{_table.b} | #Good
        _b: _table.b, s: *(#Pool & _b) | #Good
        s: db: #Pet & (*{length: _table.b} | {})
        s: db: #Pet & (*{length: _table.b} | {length: 2})
        _s: *{found: true, n: _table.b} | {found: false}, if !_s.found {s: #Good}
        #A: n: _table.b, #B: n: 1, _s: *#A | #B, s: db: #Pet & {length: _s.n}
        _s: *{n: list.Max([])} | {n: 1}, s: db: #Pet & {length: _s.n}
        #List: {db: #Pet, next: #List | null}, s: #List
        #List: {n: 1, next: *#List | null}, l: #List & {next: next: {}}, s: #Good
        #List: {n: 1, next: {item: #List} | null}, l: #List, s: #Good
        #A: b: *#B | null, #B: a: #A, l: #A, s: #Good
        #E: {not: #E} | {and: [...#E]} | {v: int}, e: #E & {not: not: v: 1}, s: #Good
        _base: {n: int, x: *{if n > 1 {a: 1}, p: #Pet} | {}}, s: _base & {n: 1, db: #Pet}
        #Base: {n: int, x: *{if n > 1 {a: 1}, p: #Pet} | {}, ...}, s: *#Base | {}, s: {n: 1, db: #Pet}
        #User: {admin: bool, if admin {a: 1}}, s: *{app: #User & {admin: true}, db: #Pet} | {}
        s: *{#User: {admin: *false | bool, if admin {a: 1}}, db: #Pet} | {}
        s: *{#Host: {name: string, url: "a\(name)"}, db: #Pet} | {}
    "#;
    check(HEAD, lines, |result| {
        is_quiet(result)
            && result
                .as_ref()
                .is_ok_and(|told| told.bodies.contains_key("s.db"))
    });
}

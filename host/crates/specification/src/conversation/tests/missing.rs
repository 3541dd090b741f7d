//! Unset tags, absent required fields and invalid variants never become defaults.

use super::mounts::{root, run_root};
use super::*;

const SHARED: &str = r#"package demo
import (
	"list"
	"strings"
	"example.com/demo/lib"
	rnd "pravo.dev/providers/hashicorp/random"
	cld "pravo.dev/providers/example/cloud"
	mod "pravo.dev/modules/local"
)
#Uses: [strings.MinRunes(1), lib.#Row]
$random: rnd.#Provider
$cloud: cld.#Provider
#Pet: $random.#Resource.random_pet
#Echo: mod.#Module & {$source: "./echo"}
#Pool: {size: *1 | int, for i in list.Range(0, size, 1) {"w\(i)": #Pet}}
#Site: {domain?: string, if domain != _|_ {record: #Pet}}
#Team: {dbs: [...string], db: {for name in dbs {(name): #Pet}}}
#Good: {kind: "own", db: #Pet}
#Shared: kind: "shared"
"#;

const LIBRARY: &str = r#"package lib
#Row: dbs!: [...string]
#Sized: size: *1 | int
rows: [string]: #Row
rows: shop: {}
Base: size!: int
#Broken: {kind: "own", disk: #Sized & {szie: 2}}
"#;

/// Plans each line by itself, and fails with those whose result is not `expected`.
pub(super) fn check(
    head: &str,
    lines: &str,
    expected: impl Fn(&Result<Transcript, String>) -> bool,
) {
    let mut wrong = String::new();
    for line in lines.lines().filter(|line| !line.trim().is_empty()) {
        let module = "module: \"example.com/demo\"\nlanguage: version: \"v0.14.0\"";
        let main = format!("{SHARED}{head}\n{line}");
        let files = [
            ("cue.mod/module.cue", module),
            ("lib/lib.cue", LIBRARY),
            ("main.cue", &main),
        ];
        let answers = |asked: &str| {
            if asked == "old.id" {
                known("shared")
            } else {
                unknown(asked)
            }
        };
        let result = root(&files).and_then(|root| run_root(&root, &answers));
        if !expected(&result) {
            let shown = result.map(|told| format!("{:?} {:?}", told.addresses(), told.warnings));
            wrong += &format!("{line}\n{}\n", shown.unwrap_or_else(|error| error));
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

pub(super) fn fails_with(text: &str) -> impl Fn(&Result<Transcript, String>) -> bool {
    move |result| result.as_ref().is_err_and(|error| error.contains(text))
}

pub(super) fn warns_of(text: &str) -> impl Fn(&Result<Transcript, String>) -> bool {
    move |result| {
        result
            .as_ref()
            .is_ok_and(|told| matches!(&told.warnings[..], [only] if only.contains(text)))
    }
}

pub(super) fn is_quiet(result: &Result<Transcript, String>) -> bool {
    result.as_ref().is_ok_and(|told| {
        told.warnings.is_empty()
            && told
                .bodies
                .values()
                .all(|body| body.config.is_wholly_known())
    })
}

#[test]
fn an_unset_tag_decides_nothing() {
    let refused = fails_with("the variable t is required");
    let numbers = r#"
        p: #Pool & {size: _t}
        _p: #Pool & {size: _t}
        _a: _t, let b = _a, p: #Pool & {size: b}
        p: #Pool & {size: *_t | int}
        #Outer: {n: int, p: #Pool & {size: n}}, o: #Outer & {n: _t}
        _in: size: _t, p: #Pool & _in
        p: #Pet & {length: (lib.#Sized & {size: _t}).size}
        _n: _t & (*1 | >0), p: #Pet & {prefix: "n\(_n)"}
        _n: _t & (*1 | int), p: #Pet, if _n > 1 {p: prefix: "large"}
        _n: _t & (*1 | int), p: #Pet, if _n > 1 {p: $lifecycle: prevent_destroy: true}
        p: #Pool & {size: *(_t + 1) | 1}
        m: #Echo & {$inputs: value: _t & (*1 | int)}
        old: #Pet, if old.id != "" {p: #Pool & {size: _t}}
        $settings: parallelism: _t & (*1 | int)
    "#;
    check("_t: int @tag(t,type=int)", numbers, &refused);
    let strings = r#"
        s: #Site & {domain: t}
        $cloud: region: t & (*"eu" | string)
        s: #Site & {domain: "www.\(t)"}
        s: #Site & {domain: strings.ToLower(t)}
        s: #Site & {domain: strings.Join([t, "org"], ".")}
        _sizes: prod: 3, p: #Pet & {length: *_sizes[t] | 1}
        _sizes: prod: 3, if _sizes[t] != _|_ {p: #Pet}
        if (t & "dev") == _|_ {p: #Pet}
        p: #Pet & {prefix: *"a-\(t)" | "b"}
        s: (*#Shared | #Good) & {kind: t}
        s: (*#Good | #Shared) & {kind: t}
        s: *{name: "a-\(t)", db: #Pet} | {}
        s: *{if t == "prod" {db: #Pet}} | {none: true}
        #M: {name: *null | string, if name != null {p: #Pet}}, m: #M & {name: *"\(t)" | null}
    "#;
    check("t: string @tag(t)", strings, &refused);
    let places = r#"
        _in: size: int @tag(t,type=int), p: #Pool & _in
        in: size: int @tag(t,type=int), p: #Pool & in
        #In: n: int @tag(t,type=int), p: #Pool & {size: #In.n}
        #In: n: int @tag(t,type=int), _in: #In, p: #Pool & {size: _in.n}
        t: 1 | 3 @tag(t,type=int), p: #Pool & {size: t}
        T=t: >0 @tag(t,type=int), p: #Pool & {size: T}
        t: bool @tag(t,type=bool), #M: {on: *false | bool, if on {p: #Pet}}, m: #M & {on: t}
    "#;
    check("", places, &refused);
    let operands = r#"
        if list.Contains(["prod"], t) {p: #Pet}
        if list.Contains([t], "prod") {p: #Pet}
        if [t] == ["prod"] {p: #Pet}
    "#;
    check("t: string @tag(t)", operands, Result::is_err);
}

#[test]
fn a_tag_can_be_optional() {
    let lines = r#"
        t: *2 | int @tag(t,type=int), p: #Pet & {length: t}
        t: *2 | >0 @tag(t,type=int), p: #Pet & {length: t}
        t: int @tag(t,type=int), t: *1 | _, p: #Pool & {size: t}
        p: #Pool & {size: int @tag(t,type=int)}
        #In: n: int @tag(t,type=int), _in: #In & {n: *1 | int}, p: #Pool & {size: _in.n}
        t: int @tag(t,type=int), p: #Pool & {if t != _|_ {size: t}}
        _in: t: string @tag(t), if _in.t == _|_ {p: #Pet}
        _in: t: string @tag(t), _copy: _in, if _copy.t == _|_ {p: #Pet}
        #In: t: string @tag(t), _in: #In, if _in.t == _|_ {p: #Pet}
        t: string @tag(t), let u = t, if u == _|_ {p: #Pet}
        t: string @tag(t), p: #Pet & {prefix: [if t != _|_ {t}, "x"][0]}
        s: #Site & {domain: string @tag(t)}
        s: (*#Good | #Shared) & {kind: string @tag(t)}
    "#;
    check("", lines, is_quiet);
}

#[test]
fn a_tag_that_decides_nothing_gets_a_warning() {
    let lines = r#"
        p: #Pet
        note: t & (*"a" | string), p: #Pet
        p: #Pet & {prefix: t & "a"}
        p: #Pet & {prefix: *"a" | "b\(t)"}
        p: #Pet & {prefix: (*"b\(t)" | string) & "a"}
        s: *#Good | {kind: "other", token: "x\(t)"}
        s: (#Good | *{kind: "other", token: "x\(t)"}) & {kind: "own"}
        #M: {note: *"" | string, p: #Pet}, m: #M & {note: t}
        if false {s: #Site & {domain: t}}
    "#;
    check("t: string @tag(t)", lines, warns_of("the variable t "));
}

#[test]
fn an_absent_required_field_decides_nothing() {
    let lines = r#"
        rows: [string]: dbs!: [...string], rows: a: {}, t: {for k, row in rows {(k): #Team & row}}
        _rows: [string]: lib.#Row, _rows: a: {}, _t: {for k, row in _rows {(k): {#Team, row}}}
        _rows: [...lib.#Row] & [{}], t: [for row in _rows {#Team & {row}}]
        _rows: {[string]: dbs!: [...string], a: {}}, t: [string]: #Team, t: _rows
        t: {for k, row in lib.rows {(k): {#Team, row}}}
        let row = lib.#Row & {}, t: {#Team, row}
        t: {for raw in [{}] let row = lib.#Row & raw {a: {#Team, row}}}
        _in: size!: int, p: #Pool & _in
        _in: size!: int, #Env: p: #Pool & _in, e: #Env
        _in: n!: int, #Outer: {n: int, p: #Pool & {size: n}}, o: #Outer & _in
        _in: size!: int, _all: lib.#Sized & _in, p: #Pet & {length: _all.size}
        _in: size!: int, p: #Pet & {length: *_in.size | 1}
        _in: domain!: string, s: #Site & _in
        _in: domain!: string, s: #Site & {domain: _in.domain}
        _in: domain!: string, if _in.domain != _|_ {p: #Pet}
        _rows: [string]: domain!: string, _rows: a: {}, _s: #Site & _rows.a
        _in: kind!: string, s: (*#Shared | #Good) & _in
        _in: s!: {...}, #M: s: *#Shared | #Good, m: #M & _in
        _in: dbs!: {...}, #M: {dbs: [string]: int, db: {for k, _ in dbs {(k): #Pet}}}, m: #M & _in
        _in: dbs!: {...}, #M: dbs: [string]: #Pet, m: #M & _in
        _in: pool!: {...}, #M: pool: #Pool, m: #M & _in
        _in: cfg!: {...}, #M: {cfg: {...}, p: #Pool & cfg}, m: #M & _in
        _in: a: b: size!: int, #M: a: b: #Pool, m: #M & _in
        _in: l!: [...], #M: {l: *[] | [...string], t: #Team & {dbs: l}}, m: #M & _in
        _in: l!: [...], #M: {l: [...string], t: #Team & {dbs: l}}, m: #M & _in
        _in: l!: [...], #M: {l: [...string], p: #Pet & {length: len(l)}}, m: #M & _in
        _in: l!: [...], #M: {l: [...string], p: #Pet & {prefix: strings.Join(l, "")}}, m: #M & _in
        _in: l!: {...}, #M: {l: [string]: string, p: #Pet & {keepers: l}}, m: #M & _in
        row: dbs!: [...string], t: row & {dbs: [...string], db: {for name in dbs {(name): #Pet}}}
        _in: size!: int, m: #Echo & {$inputs: value: lib.#Sized & _in}
        _in: size!: int, m: #Echo & {$inputs: value: _in}
        _in: value!: int, m: #Echo & {$inputs: _in}
        _in: prefix!: string, p: #Pet & _in
        _in: region!: string, #D: region: *"eu" | string, $cloud: region: (#D & _in).region
    "#;
    check("", lines, fails_with("is required"));
}

#[test]
fn a_template_leaves_its_required_fields_to_its_copies() {
    let lines = r#"
        _base: size!: int, p: #Pool & _base & {size: 2}
        _base: size!: int, _prod: _base & {size: *2 | int}, p: #Pet & {length: _prod.size}
        _prod: lib.Base & {size: *2 | int}, p: #Pet & {length: _prod.size}
        #Base: {size!: int, ...}, p: #Pool & #Base
        _base: size!: int, p: [string]: _base, p: a: #Pool
        _base: size!: int, #M: _base & {...}, p: #Pool & #M
        _base: dbs!: [...string], t: #Team & _base & {dbs: []}
        _base: dbs!: [...string], _half: #Team & _base, t: _half & {dbs: ["a"]}
        _base: l!: [string]: string, _a: _base & {l: a: "b"}, p: #Pet & {keepers: _a.l}
        _base: l!: [string]: string, _a: _base & {l: {}}, p: #Pet & {keepers: _a.l}
        _base: l!: [string]: string, #Prod: l: a: "b", _a: _base & #Prod, p: #Pet & {keepers: _a.l}
        _base: l!: [string]: string, #M: _base & {l: a: "b"}, _a: #M, p: #Pet & {keepers: _a.l}
        _f: {in!: {...}, out: in}, p: #Pet & {keepers: (_f & {in: a: "b"}).out}
        _f: {in!: int, out: in}, _n: *2 | int, p: #Pet & {length: (_f & {in: _n}).out}
        _f: in!: int, _f: out: 1, _n: *2 | int, p: #Pet & {length: (_f & {in: _n}).in}
        _f: {in!: [...], out: len(in)}, #M: {l: [...], p: #Pet & {length: (_f & {in: l}).out}}, m: #M
        _base: {name!: string, if name != _|_ {p: #Pet}}, a: _base & {name: "a"}
        _base: kind!: string, #A: _base & {kind: "a", p: #Pet}, #B: _base & {kind: "b"}, s: *#A | #B
        s: *{url!: string, text: "\(url)"} | #Good
        _rows: [string]: {size?: int}, _rows: a: {}, p: #Pool & _rows.a
        _rows: [string]: {size!: int}, _rows: a: size: *1 | int, p: #Pool & _rows.a
        _base: pool!: {...}, a: _base & {pool: #Pool & {size: 2}}
        _base: pool!: {...}, a: _base & {pool: #Pool}
        _base: db!: _, a: _base & {db: #Pet}
        _base: s!: _, a: _base & {s: *#Good | #Shared}
        _base: s!: _, _base: n: 1, a: _base & {s: *#Good | #Shared}
        _table: {}, p: #Pet & {prefix: *_table.key | "x"}
        old: #Pet, _in: size!: int, if old.id != "" {_in: size: *1 | int}, p: #Pool & _in
    "#;
    check("", lines, is_quiet);
}

#[test]
fn a_required_field_that_decides_nothing_gets_a_warning() {
    let lines = r#"
        rows: [string]: owner!: string, rows: {a: {}, b: {}}, p: {for k, _ in rows {(k): #Pet}}
        row: owner!: string, #M: {owner: *"" | string, p: #Pet}, m: #M & row
        row: owner!: string, a: row & {owner: "shop"}, b: row & {size: 1}
    "#;
    check("", lines, warns_of("owner: field is required"));
}

#[test]
fn a_required_field_that_every_copy_sets_gets_no_warning() {
    let lines = r#"
        row: owner!: string, a: row & {owner: "shop"}, b: row & {owner: "mail"}
        #C: meta: name!: string, values: #C, app: {config: values, config: meta: name: "shop"}
    "#;
    check("", lines, is_quiet);
}

#[test]
fn an_invalid_variant_does_not_select_another() {
    let lines = r#"
        #Own: db: #Pet & {prefx: "a"}, #M: s: *#Own | #Shared, m: #M
        #Own: db: #Pet & {prefx: "a"}, _s: *#Own | #Shared
        #Own: db: #Pet & {prefx: "a"}, s: #Own | #Shared
        #Own: #Pet & {prefx: "a"}, s: *#Own | null
        #Db: #Pet & {prefx: "a"}, #Own: a: b: #Db, s: *#Own | #Shared
        #M: {#Own: db: #Pet & {prefx: "a"}, s: *#Own | #Shared}, for k in ["a", "b"] {(k): #M}
        #Own: {name: string, db: #Pet & {prefx: name}}, s: (*#Own | {name: string}) & {name: "a"}
        s: *{db: #Pet & {prefx: "a"}} | {}
        s: *(#Good & {db: prefx: "a"}) | #Shared
        s: {*{db: #Pet & {prefx: "a"}} | {}, *{a: 1} | {b: 1}}
        s: {*{a: 1} | {b: 1}, *{db: #Pet & {prefx: "a"}} | {}}
        s: *{in: *{db: #Pet & {prefx: "a"}} | {}} | #Shared
        s: *{for k in ["a"] {(k): #Pet & {prefx: k}}} | {}
        _common: prefx: "a", s: *{db: #Pet & _common} | {}
        p: #Pet & (*{prefx: "a"} | {length: 1})
        s: *{db: #Pet & {$lifecycle: prevent_destory: true}} | {}
        s: *{db: #Pet & {length: "two"}} | {}
        s: *{name: "a", db: #Pet & {length: name}} | {}
        s: *{db: #Pet & {length: 1, length: 2}} | {}
        s: *{db: $random.#Resource.random_pat} | {}
        s: *($random.#Resource.random_pat & {length: 1}) | {}
        s: *{db: #Pet, user: #Pet & {prefix: "a\(db.idd)"}} | {}
        s: *{db: #Pet, name: db.idd} | {}
        s: *{p: #Pool & {szie: 2}} | {}
        s: *{p: #Pool & {size: "two"}} | {}
        s: *{m: #Echo & {$inputs: valeu: 1}} | {}
        #Own: {n: int & "a", db: #Pet}, s: (*#Own | {n: int}) & {n: 1}
        #Own: {n: string, db: #Pet & {prefix: n + 1}}, s: (*#Own | {n: string}) & {n: "a"}
        #Own: {n: string, p: #Pool & {size: n}}, s: (*#Own | {n: string}) & {n: "a"}
        #Own: {n: int, p: #Pool & {size: "\(n)"}}, s: (*#Own | {n: int}) & {n: 1}
        #Own: db: #Pet & {length: "a"}, s: (*#Own | {...}) & {db: length: 1}
        #Own: {port: <10 & 80, db: #Pet}, s: *#Own | #Shared
        #Tier: "small" | "large", #Own: {tier: #Tier & "larg", db: #Pet}, s: *#Own | #Shared
        #Own: {#Good, kind: "mine"}, s: *#Own | #Shared
        _s: *lib.#Broken | #Shared, if _s.kind == "own" {p: #Pet}
        _s: *lib.#Brokn | #Shared, p: #Pet & {prefix: _s.kind}
    "#;
    check("", lines, fails_with("variant cannot be chosen"));
    let lines = r#"
        #Own: db: #Pet & {prefx: "a"}, s: or([#Own, #Shared])
        #Own: {#Good, db: prefx: "a"}, s: *#Own | #Shared
    "#;
    check("", lines, fails_with("Error: s.db.prefx: "));
}

#[test]
fn inputs_still_rule_variants_out() {
    let lines = r#"
        s: (*#Good | #Shared) & {kind: "shared"}
        _in: kind: "shared", s: *(#Good & _in) | (#Shared & _in)
        let x = {kind: "shared"}, s: *(#Good & x) | (#Shared & x)
        #in: {kind: "shared", ...}, s: *(#Good & #in) | (#Shared & #in)
        _in: size: 2, s: *(#Site & _in) | (#Pool & _in)
        s: #Pool & (*{domain: "a"} | {size: 2})
        _env: "dev", s: *{env: _env & "prod", db: #Pet} | {}
        #env: "dev", s: *{env: #env & "prod", db: #Pet} | {}
        s: *{n: *1 | int, ok: true & n > 3, db: #Pet} | {n: 1}
        #Big: {n: int, ok: true, if n < 3 {ok: false}, db: #Pet}, s: (*#Big | {...}) & {n: 1}
        #Big: {n: int, if n < 3 {_|_}, db: #Pet}, s: (*#Big | {...}) & {n: 1}
        #Big: {db: #Pet & {length: n}, n: >3}, s: (*#Big | {...}) & {n: 1}
        #Big: {db: #Pet & {length: >3}}, s: (*#Big | {db: #Pet}) & {db: length: 1}
        #Table: a: "b", _table: #Table, p: #Pet & {prefix: *_table.key | "x"}
        #Table: a: "b", _table: #Table, _s: *{v: _table.key} | {v: "x"}, p: #Pet & {prefix: _s.v}
        _in: byte_length: 1, s: *{r: #Pet & _in} | {r: $random.#Resource.random_id & _in}
        _l: [], p: #Pet & {prefix: *_l[0] | "x"}
    "#;
    check("", lines, is_quiet);
}

#[test]
fn an_invalid_variant_that_decides_nothing_gets_a_warning() {
    let lines = r#"
        s: OWN | *#Good
        s: (*OWN | #Shared) & {kind: "shared"}
        s: (*{kind: "own", db: #Pet & {prefx: "a"}} | #Shared) & {kind: "shared"}
        s: (*OWN | {n: int}) & {n: 1}
        old: #Pet, s: (*OWN | #Shared) & {kind: old.id}
        note: *lib.#Broken | #Shared, p: #Pet
    "#;
    let own = r#"{db: #Pet & {prefx: "a"}, kind: "own", n?: >3}"#;
    check(
        "",
        &lines.replace("OWN", own),
        warns_of("field not allowed"),
    );

    // A definition has to be valid by itself.
    let head = format!("#Own: {own}");
    let stops = fails_with("#Own.db.prefx: field not allowed");
    check(&head, &lines.replace("OWN", "#Own"), stops);
}

//! The warning about a test for a field that cannot exist.

use super::members::evaluate;
use super::{drive, no_answer, open};

const DEFINITIONS: &str = r#"
#New: {kind: "new", backups?: {days?: int}}
#Old: {kind: "old", old?: int}
#Module: {options: #New, if options.old != _|_ {copy: true}}
"#;

fn warnings(text: &str) -> Vec<String> {
    let is_used = |line: &&str| !line.starts_with("#Module") || text.contains("#Module");
    let definitions = Vec::from_iter(DEFINITIONS.lines().filter(is_used)).join("\n");
    let told = evaluate(&format!("{definitions}\n{text}"), true);
    let mut all = told
        .unwrap_or_else(|error| panic!("{text}\n{error}"))
        .warnings;
    all.retain(|warning| warning.starts_with("this test"));
    all
}

/// Checks that the program on each line gets these warnings.
fn check(programs: &str, expected: &[&str]) {
    let wrong = programs
        .trim()
        .lines()
        .filter(|text| warnings(text) != expected);
    let wrong = Vec::from_iter(wrong);
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

const NEVER: &str = "this test is always false, because the field old cannot exist";

#[test]
fn a_closed_struct_without_the_name_gets_a_warning() {
    let programs = r#"
        o: #New & {backups: days: 7}, if o.old != _|_ {copy: #Pet}
        o: #New, x: _|_ != o["old"]
        o: #New, x: o.old.days != _|_
        o: #New, x: o.backups.old != _|_
        o: #New, let has = o.old != _|_, x: has
        o: #New, let v = o.old, x: v != _|_
        o: #New, let v = o.backups, x: v.old != _|_
        o: #New, x: [if o.old != _|_ {1}, 2][0]
        o: close({p: 1}), x: o.old != _|_
        o: {#New, more: 1}, x: o.old != _|_
        o: *null | #New, x: o.old != _|_
        o: *#New | close({kind: "other"}), x: o.old != _|_
        o: #New | #Old, o: backups: {}, x: o.backups.old != _|_
        o: #New & {for k, v in {kind: "new"} {(k): v}}, x: o.old != _|_
        o: #New & fn.Merge({backups: {}}), x: o.backups.old != _|_
        o: {}, if true {o: p: #New}, x: o.p.old != _|_
        x: a.old != _|_
        _#Unused: #Module
        m: #Module, n: #Module & {options: backups: {}}
        m: {#Module, options: _, old: 1}
        _all: {m: #Module}, _all
        #M: {o: {p?: int}, if o.old != _|_ {q: 1}}, m: #M
        #M: {o: _, if o.old != _|_ {q: 1}}, m: #M & {o: #New}
        #M: M={p?: int, q: M.old != _|_}, m: #M
        #Tree: {o: #New, has: o.old != _|_, below: [...#Tree]}, t: #Tree & {below: [{}]}
        l: [...#New], x: [for v in l if v.old != _|_ {1}]
        l: *[] | [...#New], l: [{}, {}], x: [for v in l if v.old != _|_ {1}]
        l: [#New], x: [for v in list.Concat([l, l]) let w = v if w.old != _|_ {1}]
        l: [#New], x: [for v in list.FlattenN([[l], l], -1) if v.old != _|_ {1}]
        m: [string]: #New, m: p: {}, x: {for k, v in m if v.old != _|_ {(k): 1}}
        m: {for k in ["p"] {(k): #New}}, x: [for k, _ in m if m[k].old != _|_ {1}]
        m: [string]: V={o: #New, has: V.o.old != _|_}, m: p: {}"#;
    check(programs, &[NEVER]);
    check(
        "o: #New, x: o.old == _|_",
        &[&NEVER.replace("false", "true")],
    );
}

#[test]
fn a_variant_or_use_that_can_have_the_name_gets_none() {
    let programs = r#"
        o: #Old, x: o.old != _|_
        o: {p: 1}, x: o.old != _|_
        o: *#New | #Old, x: o.old != _|_
        o: #New | #Old, o: kind: "new", x: o.old != _|_
        o: or([#New, #Old]) & {kind: "new"}, x: o.old != _|_
        o: *#New | {kind: "open"}, x: o.old != _|_
        o: *#New | _, x: o.old != _|_
        o: {#New, old?: int}, x: o.old != _|_
        o: {#New, ...}, x: o.old != _|_
        o: {#New, fn.Merge({})}, x: o.old != _|_
        o: {#New, more: {}}, x: o.more.old != _|_
        o: close({p: {}}), x: o.p.old != _|_
        o: _, if true {o: #New}, if false {o: #Old}, x: o.old != _|_
        o: [if true {#New}, #Old][0], x: o.old != _|_
        k: "p", o: {p: #New, q: #Old}[k], x: o.old != _|_
        #O: {if false {old: 1}}, o: #O, x: o.old != _|_
        #O: {[=~"^o"]: int}, o: #O, x: o.old != _|_
        #O: {for k in [] {(k): 1}}, o: #O, x: o.old != _|_
        #O: {p?: int}, #O: {old?: int}, o: #O, x: o.old != _|_
        #O: {p: _}, o: #O & {p: q: 1}, x: o.p.old != _|_
        #O: {...}, o: #O & {p: q: 1}, x: o.p.old != _|_
        #O: {base: p: 1, all: base & fn.Merge({}), has: all.old != _|_}, o: #O
        o: #New, x: o._old != _|_ || o.#Old != _|_ || o.$from != _|_
        x: a.prefix != _|_ || b.keepers.old != _|_ || a.$object.id != _|_
        s: #Server & {any: {}}, x: s.any.old != _|_
        m: #Module, #Wider: {#Module, options: old?: int}
        #M: M={q: M.old != _|_}, m: #M, n: {#M, old: 1}
        #M: {o: _, if o.old != _|_ {q: 1}}
        #M: {o: _, if o.old != _|_ {q: 1}}, m: #M & {o: #New}, n: #M & {o: #Old}
        #M: {o: _, if o.old != _|_ {q: 1}}, m: #M & {o: #New}, if false {n: #M & {o: {}}}
        #M: {o: _, has: o.old != _|_}, m: #M & {o: #New}, x: (#M & {o: #Old}).has
        #M: {o: _, has: o.old != _|_}, m: #M & {o: #New}, x: and([#M, {o: #Old}])
        #M: {o: _, has: o.old != _|_}, m: [string]: #M, m: {p: o: #New, q: o: #Old}
        #M: {o: _, has: o.old != _|_}, m: #M & {o: #New}, n: fn.Lookup({p: #M}, "p", {}) & {o: #Old}
        #T: {o: _, has: o.old != _|_, t?: #T}, _t: #T & {o: #New, t: t: t: t: t: o: #Old}
        x: [for v in [#New, #Old] if v.old != _|_ {1}]
        x: [for v in [#New, {}] if v.old != _|_ {1}]
        x: [for v in {p: #New, if false {q: #Old}} if v.old != _|_ {1}]
        x: [for v in list.FlattenN([#New, [[#Old]]], -1) if v.old != _|_ {1}]"#;
    check(programs, &[]);
}

#[test]
fn a_conversation_warns_once() {
    let mut conversation = open(DEFINITIONS).unwrap();
    let mut warnings = || drive(&mut *conversation, &no_answer).unwrap().warnings;
    assert_eq!([warnings(), warnings()].concat(), [NEVER]);
}

/// The search has a linear budget, and gives no warning if it runs out.
#[test]
fn many_uses_stay_within_the_budget() {
    let uses = (0..2_000).map(|n| format!("_m: u{n}: #Module & {{options: backups: days: {n}}}\n"));
    assert_eq!(warnings(&String::from_iter(uses)), [NEVER]);
}

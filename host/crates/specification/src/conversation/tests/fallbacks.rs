//! A failed lookup may fall back to a value, but not to a mere type.

use super::missing::{check, fails_with, is_quiet};

/// `net` is open and `#Net` is closed, so that their failed lookups are errors of different kinds.
const HEAD: &str = r#"
    net: {names: ["a"], key: "zones"}, #Net: names: ["a"]
    #Names: [...string], #Sizes: [string]: int, _open: net.zones"#;

const FAILED_LISTS: &[&str] = &[
    "net.zones",
    "#Net.zones",
    "net[net.key]",
    "#Net[net.key]",
    "net.spare.zones",
    "_open",
    "(net.zones & [...])",
    "(#Net.zones & [...])",
    "[net.zones[0], net.zones[1]]",
    "[net.names[1]]",
    r#"["\(net.zone)"]"#,
    "[for zone in net.zones {zone}]",
    "[for zone in #Net.zones {zone}]",
    r#"list.Concat([net.zones, ["c"]])"#,
    r#"strings.Split(net.zones, ",")"#,
    "(*net.zones | net.areas)",
];

const FAILED_STRUCTS: &[&str] = &[
    "net.sizes",
    "#Net.sizes",
    "{net.sizes}",
    "{for name, size in net.sizes {(name): size}}",
];

/// One line for each lookup in each form, with a resource for each member of `all`.
fn lines(lookups: &[&str], forms: &[&str]) -> String {
    let mut lines = String::new();
    for lookup in lookups {
        for form in forms {
            let code = form.replace("LOOKUP", lookup);
            lines += &format!("{code}, for key, _ in all {{pets: \"p\\(key)\": #Pet}}\n");
        }
    }
    lines
}

#[test]
fn a_failed_lookup_does_not_become_an_empty_list() {
    let forms = [
        "all: *LOOKUP | [...string]",
        "all: [...string] | *LOOKUP",
        "all: *LOOKUP | #Names",
        "all: #Names, all: *LOOKUP | _",
        "all: null | [...], all: *LOOKUP | [...string]",
        "#Shop: zones: *LOOKUP | [...string], _shop: #Shop, all: _shop.zones",
    ];
    check(
        HEAD,
        &lines(FAILED_LISTS, &forms),
        fails_with("only a type"),
    );
}

#[test]
fn a_failed_lookup_does_not_become_an_empty_struct() {
    let forms = [
        "all: *LOOKUP | {[string]: int}",
        "all: *LOOKUP | #Sizes",
        "all: *LOOKUP | {...}",
        "all: *LOOKUP | {a?: int}",
        "all: *LOOKUP | #Sizes, all: extra: 1",
        "_s: *LOOKUP | {zones: [...string]}, all: _s.zones",
        "_s: *{of: LOOKUP, n: 1} | {of: #Sizes, n: 1}, all: _s.of",
    ];
    check(
        HEAD,
        &lines(FAILED_STRUCTS, &forms),
        fails_with("only a type"),
    );
}

#[test]
fn a_fallback_that_is_a_value_is_allowed() {
    let lists = [
        "all: *LOOKUP | []",
        r#"all: *LOOKUP | ["a", ...string]"#,
        "all: *(*LOOKUP | []) | [...string]",
        "all: #Names & (*LOOKUP | [])",
        r#"all: *LOOKUP | [...string], all: ["own"]"#,
        "_in: zones: [...string], all: *LOOKUP | _in.zones",
    ];
    check(HEAD, &lines(&FAILED_LISTS[..6], &lists), is_quiet);

    let structs = [
        "all: *LOOKUP | {}",
        "all: *LOOKUP | {a: 1, ...}",
        "all: *LOOKUP | {a: *1 | int}",
        "all: #Sizes & (*LOOKUP | {})",
        "all: *(*LOOKUP | {}) | #Sizes",
        "all: {}, pet: *LOOKUP | #Pet",
    ];
    check(HEAD, &lines(&FAILED_STRUCTS[..2], &structs), is_quiet);
}

#[test]
fn a_lookup_that_succeeds_or_is_declared_optional_is_allowed() {
    let forms = [
        "all: *net.names | [...string]",
        "_in: zones?: [...string], all: *_in.zones | [...string]",
        "_in: null, all: *_in.zones | [...string]",
        "#M: {in: {...}, zones: *in.zones | [...string]}, _m: #M & {in: zones: []}, all: _m.zones",
    ];
    check(HEAD, &lines(&[""], &forms), is_quiet);
}

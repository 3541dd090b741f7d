//! Rules that were found by comparing with `cue` 0.17.1. Each expectation is what `cue` gives,
//! unless its test says otherwise.

use super::*;

/// The value of `x`, or `wrong` if the program has a final error, or `incomplete` if `x` is not
/// concrete.
fn outcome(source: &str) -> String {
    let (mut session, _) = start(&[source], Vec::new());
    let root = session.root();
    session.want(root, Want::Final);
    assert_eq!(session.run().unwrap(), Turn::Done);
    if session.errors(root).iter().any(|(_, code)| code.is_final()) {
        return "wrong".to_owned();
    }
    let x = at(&mut session, "x");
    crate::export::values::concrete_node(&mut session, x)
        .unwrap()
        .map_or_else(|| "incomplete".to_owned(), |value| line(&value))
}

fn check(cases: &[(&str, &str)]) {
    for (source, expected) in cases {
        assert_eq!(outcome(source), *expected, "{source}");
    }
}

#[test]
fn an_embedded_definition_admits_the_outermost_literal_with_embeddings() {
    check(&[
        ("#A: {}, x: {a: {#A}, a: c: 1, {}}", "{a: {c: 1}}"),
        ("#A: {}, x: {a: {#A}, if true {a: c: 1}}", "{a: {c: 1}}"),
        (
            "#A: {}, x: {[string]: {#A}, for k in [\"a\"] {(k): c: 1}}",
            "{a: {c: 1}}",
        ),
        ("#A: {}, x: {{#A} & {c: 1}}", "{c: 1}"),
        ("#A: {a: {}}, x: {#A, {a: {#A}}}", "{a: {a: {}}}"),
        ("#A: {}, x: {a: {#A}, a: c: 1}", "wrong"),
        ("#A: {}, x: {a: #A, a: c: 1, {}}", "wrong"),
        ("#A: {}, x: {a: {#A}, {}}, x: a: c: 1", "wrong"),
        ("#A: {}, x: {if true {a: #A & {c: 1}}}", "wrong"),
        ("#A: {}, #B: {#A}, x: {a: #B, a: c: 1, {}}", "wrong"),
        ("#A: {}, x: {#A}, x: c: 1, {}", "wrong"),
    ]);
}

#[test]
fn a_matcher_opens_its_definition_at_every_level() {
    check(&[
        (
            "#M: {matchN(1, [_]), m: {}}, x: #M & {m: c: 1}",
            "{m: {c: 1}}",
        ),
        (
            "#M: {matchIf(_, _, _), m: n: {}}, x: #M & {m: n: c: 1}",
            "{m: {n: {c: 1}}}",
        ),
        (
            "#N: {}, #M: {matchN(1, [_]), m: #N}, x: #M & {m: c: 1}",
            "wrong",
        ),
    ]);
}

#[test]
fn a_definition_that_is_a_call_of_close_closes_one_level() {
    check(&[
        ("#A: close({a: {}}), x: #A & {a: b: 1}", "{a: {b: 1}}"),
        ("#A: close({a: {}}), x: #A & {b: 1}", "wrong"),
        ("#A: close({a: {}}), x: #A.a & {b: 1}", "wrong"),
        ("#A: close({a: {}}), x: {#A} & {a: b: 1}", "wrong"),
        ("#A: {z: close({a: {}})}, x: #A & {z: a: b: 1}", "wrong"),
    ]);
}

#[test]
fn disjuncts_are_equal_whatever_constraints_they_have_satisfied() {
    check(&[
        ("x: {a: 1} | {a: 1 & >0}", "{a: 1}"),
        ("import \"list\"\nx: [1] | [1] & list.MinItems(1)", "[1]"),
        ("x: {a: 1} | {a: 1} & matchN(1, [{a: 1}])", "{a: 1}"),
        ("x: {[string]: int} | {[string]: string}", "{}"),
        ("x: {a?: {b: [...int]}} | {a?: {b: [...int]}}", "{}"),
        ("x: {a?: {b: 1}} | {a?: {b: 2}}", "incomplete"),
        ("x: {a?: 1} | {}", "incomplete"),
    ]);
}

#[test]
fn merged_disjuncts_keep_their_patterns_for_other_values() {
    check(&[
        (
            "#U: {[=~\"a\"]: int} | {[=~\"b\"]: int}, x: (#U | null) & {a: 1}",
            "{a: 1}",
        ),
        (
            "#U: {[=~\"a\"]: int} | {[=~\"b\"]: int}, x: (#U | null) & {b: 1}",
            "{b: 1}",
        ),
    ]);
}

#[test]
fn a_required_field_that_cannot_be_computed_eliminates_its_branch() {
    check(&[
        ("x: {} | {g: bool, h!: !g}", "{}"),
        ("x: {} | {g: bool, h?: !g}", "incomplete"),
    ]);
}

#[test]
fn comprehensions_that_yield_nothing_are_a_struct_for_validators() {
    check(&[
        (
            "import \"struct\"\nx: struct.MaxFields(1) & {for v in [] {v}}",
            "{}",
        ),
        ("x: {matchN(1, [{}]), if false {a: 1}}", "{}"),
        ("x: matchN(1, [int]) & {if false {a: 1}}", "wrong"),
        ("x: {if true {matchN(1, [{}])}}", "incomplete"),
    ]);
}

#[test]
fn an_error_is_final_if_no_further_value_can_mend_it() {
    check(&[
        ("x: x.a, x: int", "wrong"),
        ("x: x[1], x: [1]", "wrong"),
        ("x: matchN(1, {a: 1}) & 1", "wrong"),
        (
            "import \"encoding/json\"\nx: json.Marshal({c: int, b: 1 & 2})",
            "wrong",
        ),
        ("import \"struct\"\nx: \"\\(struct.MinFields(1))\"", "wrong"),
        (
            "import \"struct\"\n#M: struct.MinFields(1), x: #M & {}",
            "wrong",
        ),
        (
            "import \"struct\"\n#M: {struct.MinFields(1), ...}, x: #M & {}",
            "incomplete",
        ),
    ]);
}

#[test]
fn a_let_does_not_shadow_a_name_in_its_own_value() {
    check(&[("let a = 1, x: {let a = a + 1, y: a}", "{y: 2}")]);
}

#[test]
fn a_recursion_may_select_its_case_from_a_list() {
    check(&[(
        "f: {n: int, out: [if n > 0 {(f & {\"n\": n - 1}).out}, 0][0]}, x: (f & {n: 3}).out",
        "0",
    )]);
}

#[test]
fn a_deadlock_inside_a_matcher_ends() {
    check(&[
        ("x: matchN(1, [!={a: 1}]) & {a: 2}", "{a: 2}"),
        ("x: matchN(1, [{a: b + 1, b: a - 1}]) & {}", "incomplete"),
    ]);
}

#[test]
fn a_cycle_of_definitions_inside_an_operand_ends() {
    check(&[
        ("#A: #B, #B: (#B & {}).a & #A, x: 1", "1"),
        ("x: #B, #B: (*(x & {}).c | #B)", "incomplete"),
    ]);
}

/// `cue` gives other results. Specifications may rely on these, which are documented as
/// differences.
#[test]
fn documented_differences_are_kept() {
    check(&[
        ("x: [1] == [1.0]", "true"),
        ("x: {a: 1} != {a: 1.0}", "false"),
        ("x: close({a: 1} | {b: 1}) & {a: 1}", "{a: 1}"),
        ("let a = {b: a.c, c: 1}, x: a", "{b: 1, c: 1}"),
    ]);
}

#[test]
fn computed_labels_take_turns_with_references_and_comprehensions() {
    for (declarations, expected) in [
        ("z: (a): 1, z: b: 1", r#"["b", "a"]"#),
        ("z: {(a): 1} & {if true {b: 1}}", r#"["b", "a"]"#),
        ("z: B & {(a): 1}", r#"["b", "a"]"#),
        ("z: {(a): 1} & B", r#"["a", "b"]"#),
        ("z: {close({b: 1}), A}", r#"["b", "a"]"#),
        ("z: A & B", r#"["b", "a"]"#),
        ("z: {if true {B}, A}", r#"["b", "a"]"#),
        (
            r#"z: {for k in ["c", "b"] {(k): 1}, A}"#,
            r#"["c", "b", "a"]"#,
        ),
    ] {
        let source =
            format!("a: \"a\", A: (a): 1, B: b: 1, {declarations}, x: [for k, _ in z {{k}}]");
        check(&[(&source, expected)]);
    }
}

#[test]
fn optional_fields_may_require_each_other() {
    let both = "#Both: {a?: int, b?: int, if a != _|_ {b: 2, p: 1}, if b != _|_ {a: 1}}";
    for (rest, expected) in [
        ("x: #Both", "{}"),
        ("y: #Both, x: y.a != _|_", "false"),
        ("y: #Both & {b: *2 | int}, x: [y.a, y.p]", "[1, 1]"),
        ("x: {a?: _, if a == _|_ {none: 1}, #Both}", "{none: 1}"),
    ] {
        check(&[(&format!("{both}, {rest}"), expected)]);
    }
    check(&[(
        "x: {a?: 1, b?: 2, if a != _|_ {b: 2}, if b == _|_ {a: 1}}",
        "incomplete",
    )]);
}

#[test]
fn a_condition_waits_for_a_pattern_in_a_later_one() {
    check(&[(
        "x: *0 | int, if g.a.n == 2 {x: 1}, g: a: n: *1 | int, if true {g: [string]: n: 2}",
        "1",
    )]);
}

#[test]
fn a_condition_waits_for_a_loop_whose_input_a_computed_label_could_change() {
    let fixed = r#"x: *0 | int, g: n: *1 | int, names: ["a"], input: n: 2, #T: {}"#;
    for change in ["for k, v in input {g: (k): v}", "if input.n > 1 {g: input}"] {
        let mut parts = ["if g.n == 2 {x: 1}", "for n in names {(n): #T}", change];
        for turn in 0..6 {
            parts.swap(turn % 2, turn % 2 + 1);
            check(&[(&format!("{}, {fixed}", parts.join(", ")), "1")]);
        }
    }
}

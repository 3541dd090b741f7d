use super::{evaluate, evaluate_at, help};
use crate::graph::FrameId;
use crate::session::Code;

fn check(source: &str, expected: &str) {
    assert_eq!(evaluate(&[source]), expected, "{source}");
}

#[test]
fn scalars_and_references() {
    check("a: 1, b: a + 1, c: \"\\(b)!\"", "{a: 1, b: 2, c: \"2!\"}");
    check("a: b, b: a", "{a: _, b: _}");
    check("a: b & {x: 1}, b: a & {x: 1}", "{a: {x: 1}, b: {x: 1}}");
    check("a: 6/2, b: 7 & >3, c: 1 & int", "{a: 3.0, b: 7, c: 1}");
    check("a: b - 100, b: a + 100, b: 200", "{a: 100, b: 200}");
    check("a: 1 & 2", "a: conflicting values 1 and 2");
}

#[test]
fn products_keep_all_places_behind_the_point() {
    check(
        "a: 1.0 * 3, b: 1.50 * 1.0, c: 1e2 * 1.0, d: 2 * 3",
        "{a: 3.0, b: 1.500, c: 1.0e+2, d: 6}",
    );
}

#[test]
fn quotients_end_without_zeros() {
    check(
        "a: 10 / 33, b: 6 / 2, c: 3e8 / 8",
        "{a: 0.303030303030303030303030303030303, b: 3.0, c: 3.750e+7}",
    );
    check(
        "a: 1e34 / 9999999999999999999999999999999999, b: 3e40 / 8",
        "{a: 1.0, b: 3.75e+39}",
    );
}

#[test]
fn definitions_are_closed() {
    check("#A: {a: int}, x: #A & {a: 1}", "{x: {a: 1}}");
    check("#A: {a: int}, x: #A & {b: 1}", "x.b: field not allowed");
    check(
        "#A: {a: int, ...}, x: #A & {b: 1, a: 1}",
        "{x: {b: 1, a: 1}}",
    );
    check("#A: {a: 1}, x: {#A, b: 1}", "{x: {a: 1, b: 1}}");
    check(
        "#A: {a: 1}, x: {#A, b: 1} & {#A, c: 1}",
        "x.b: field not allowed; x.c: field not allowed",
    );
    check(
        "#A: {a: {b: 1}}, x: #A & {a: c: 1}",
        "x.a.c: field not allowed",
    );
    check(
        "#A: {a: {b?: 1}}, x: #A & {a: #A}",
        "x.a.a: field not allowed",
    );
    check("#A: {[=~\"^x\"]: int}, x: #A & {x1: 1}", "{x: {x1: 1}}");
    check("x: close({a: 1}) & {b: 1}", "x.b: field not allowed");
    check("x: close(1)", "x: conflicting values struct and 1");
}

#[test]
fn disjunctions_take_defaults() {
    check("a: *1 | int, b: a & 2, c: a + 1", "{a: 1, b: 2, c: 2}");
    check(
        "a: {t: \"x\", v: 1} | {t: \"y\", w: 2}, b: a & {t: \"y\"}",
        "{a: struct, b: {t: \"y\", w: 2}}",
    );
    check("a: (*1 | 2) & (1 | *2)", "{a: int}");
    check(
        "a: (1 | 2 | 3) & (2 | 3 | 4) & (int | string), b: a & 3, c: (1 | 2) & (2 | 3)",
        "{a: int, b: 3, c: 2}",
    );
    check("a: 1 | 2, a: 3", "a: 3 is not one of 1, 2");
}

#[test]
fn a_required_field_that_cannot_be_there_ends_a_branch() {
    check("a: *{b!: 1 & 2, c: 1} | {d: 2}", "{a: {d: 2}}");
    check("#A: {b!: int}, a: {#A, b!: \"x\"} | \"s\"", "{a: \"s\"}");
    check(
        "a: *{b!: c: int & \"x\"} | 3, c: *{b?: 1 & 2, d: 1} | 3",
        "{a: 3, c: {d: 1}}",
    );
}

#[test]
fn comprehensions_read_what_stands_beside_them() {
    check("a: {x: true, if x {y: 1}}", "{a: {x: true, y: 1}}");
    check(
        "m: {p: 1, q: 2}, for k, v in m {\"n_\\(k)\": v}",
        "{m: {p: 1, q: 2}, n_p: 1, n_q: 2}",
    );
    check("l: [for i in [1, 2, 3] if i > 1 {i * 10}]", "{l: [20, 30]}");
    check("a: {if b != _|_ {c: 1}, b?: int}", "{a: {}}");
    check(
        "a: {#b!: int, _c!: int, d: 1}, l: [for k, v in a {k}]",
        "{a: {d: 1}, l: [\"d\"]}",
    );
}

#[test]
fn comprehensions_go_through_fields_as_literals_name_them() {
    for (fields, order) in [
        ("{b: 1, if true {d: 1}, a: 1}", "b, d, a"),
        ("{b: 1, if true {for x in [1] {d: x}}, a: 1}", "b, d, a"),
        ("{b: 1, d?: 1, a: 1} & {d: 1}", "b, d, a"),
        ("{b: 1, if false {a: 1}, d: 1, a: 1}", "b, a, d"),
        ("{x & {b: 1}, a: 1, if true {e: 1}}", "b, a, e, d"),
        ("{b: 1, (\"d\"): 1, if true {e: 1}, a: 1}", "b, e, a, d"),
        (
            "{for x in [\"d\", \"c\"] {(x): 1}, b: 1, if true {a: 1}}",
            "b, a, d, c",
        ),
    ] {
        let names = order
            .split(", ")
            .map(|name| format!("\"{name}\""))
            .collect::<Vec<_>>()
            .join(", ");
        assert_eq!(
            evaluate_at(
                &format!("x: d: 1, s: {fields}, l: [for k, _ in s {{k}}]"),
                "l"
            ),
            format!("[{names}]"),
            "{fields}"
        );
    }
}

#[test]
fn a_default_that_is_no_value_compares_as_an_error() {
    for (value, is_error) in [
        ("\"y\" | *int", "true"),
        ("\"y\" | *(>2 & <5)", "true"),
        ("\"y\" | int", "false"),
        ("*{b: int} | int", "false"),
        ("*(null | string) | int", "false"),
    ] {
        assert_eq!(
            evaluate_at(&format!("a: {value}, b: a == _|_"), "b"),
            is_error,
            "{value}"
        );
    }
}

#[test]
fn a_pattern_lets_a_struct_grow() {
    let code = |text: &str| {
        let (mut session, _) = super::start(
            &[&format!(
                "import \"struct\"\n#A: a: struct.MinFields(1) & {text}"
            )],
            Vec::new(),
        );
        let root = session.root();
        session.want(root, crate::session::Want::Final);
        session.run().expect("within the limits");
        let node = super::at(&mut session, "#A.a");
        session.error_code(node)
    };
    assert_eq!(code("{[=~\"^x\"]: int}"), Some(Code::Incomplete));
    assert_eq!(code("{}"), Some(Code::Eval));
}

#[test]
fn operands_of_a_disjunction_keep_their_defaults() {
    assert_eq!(
        evaluate_at("a: *1 | int, b: (*null | string) | a, c: b & number", "c"),
        "1"
    );
    assert_eq!(
        evaluate_at(
            "a: *1 | int, b: (*null | string) | (a | true), c: b & number",
            "c"
        ),
        "1"
    );
    assert_eq!(
        evaluate_at("a: {c: 1}, b: \"x\" | *(number | a | (bool | *true))", "b"),
        "true"
    );
    assert_eq!(evaluate_at("b: (*1 | int) | \"x\" | {c: 1}", "b"), "1");
    assert_eq!(evaluate_at("a: *1 | int, b: \"x\" | a, b: int", "b"), "1");
    assert_eq!(
        evaluate_at("a: *1 | int, b: *\"x\" | a, b: int", "b"),
        "int"
    );
}

#[test]
fn defaults_may_bound_each_other() {
    let range = "#A: {min: *1 | int, max: *10 | int, max: >=min, min: <=max}";
    for (text, min, max) in [
        (format!("{range}, a: #A"), "1", "10"),
        (format!("{range}, a: #A & {{min: 4}}"), "4", "10"),
        (format!("{range}, a: #A & {{max: 4}}"), "1", "4"),
        (
            "a: {min: <=max, max: *min | int, min: *1 | int}".to_owned(),
            "1",
            "1",
        ),
        (
            "a: {min: *1 | int, max: *2 | int, min: !=max, max: !=min}".to_owned(),
            "1",
            "2",
        ),
    ] {
        assert_eq!(
            (
                evaluate_at(&text, "a.min").as_str(),
                evaluate_at(&text, "a.max").as_str()
            ),
            (min, max),
            "{text}"
        );
    }
    let crossed = "a: {min: *20 | int, max: *10 | int, max: >=min, min: <=max}";
    assert_eq!(
        evaluate_at(crossed, "a.min"),
        "int",
        "no default keeps both bounds"
    );
}

#[test]
fn a_disjunction_with_one_value_left_has_no_default() {
    for (operand, value) in [
        ("a: *1 | 1, b: a | 8", "int"),
        ("a: *1 | int, a: 1, b: a | 8", "int"),
        ("b: (*1 | int & \"x\") | 8", "int"),
        ("a: *1 | 2, b: (a & 1) | (*3 | 4)", "3"),
        ("a: *1 | 2, b: *a | 8, b: !=2", "1"),
        ("a: *1 | 2, b: (a | 8) & (1 | 8)", "1"),
        ("a: *1 | 2, b: (1 | 8) & (a | 8)", "1"),
    ] {
        assert_eq!(evaluate_at(operand, "b"), value, "{operand}");
    }
}

#[test]
fn defaults_of_operands_meet_whatever_disjunctions_they_stand_in() {
    for (a, b, value) in [
        ("2 | (*3 | 5)", "3 | int", "3"),
        ("(*1 | 2) | (3 | *4)", "1 | 2 | 3", "1"),
        ("h | 5", "5 | h", "5"),
        ("h | 4", "4 | 2 | h", "5"),
        ("*h | 3", "h | 2", "5"),
        // One and the same, in a branch and beside it.
        ("h | *\"a\"", "h", "5"),
        ("g | *\"a\"", "g", "5"),
        ("#H | *\"a\"", "#H", "5"),
        ("#H | *{}", "{#H}", "5"),
        // They exclude each other.
        ("3 | *2", "2 | (4 | *3)", "int"),
        ("(*1 | 2) | 3", "(*2 | 1) | 3", "int"),
        ("*4 | *(*2 | 1)", "2 | 4", "int"),
        // What an operand says does not depend on what the other leaves of it.
        ("*(*1 | 2) | 3", "2 | 3", "int"),
        ("3 | (4 | *(1 | *3))", "1 | 4", "int"),
        ("*(1 | 3 | h) | 4", "<9", "5"),
        // Beside a mark, what an operand says itself is void, also where the marked one is out.
        ("*1 | (2 | *3)", "2 | 3", "int"),
        ("*1 | (2 | *3)", "!=1", "int"),
    ] {
        for text in [format!("({a}) & ({b})"), format!("({b}) & ({a})")] {
            for at in ["x", "y"] {
                assert_eq!(
                    evaluate_at(
                        &format!("h: 2 | *5, g: h, #H: {{h}}, x: {text}, y: x | 9"),
                        at
                    ),
                    value,
                    "{at} of {text}"
                );
            }
        }
    }
}

#[test]
fn what_is_left_of_a_marked_disjunction_is_the_default_where_it_is_marked_again() {
    assert_eq!(evaluate_at("a: *(*1 | 2) | 3, b: a & !=1", "b"), "2");
    assert_eq!(
        evaluate_at("a: *(*(*1 | 2) | 3) | 4, b: a & !=1 & !=2", "b"),
        "3"
    );
    assert_eq!(evaluate_at("a: (*1 | 2) | *3, b: a & !=3", "b"), "int");
}

#[test]
fn an_operand_that_is_not_concrete_may_still_fit() {
    let undecided = [
        "a.b",
        "a[0]",
        "[for v in a {v}]",
        "len(a)",
        "a + \"x\"",
        "-a",
        "!a",
        "\"\\(a)\"",
    ]
    .map(|expression| ("true | \"x\"", expression));
    let open = [
        ("string", "a + 1"),
        ("string", "1 < a"),
        ("int", "a && true"),
        ("{b: int}", "a * 2"),
        ("[string]", "a + a"),
    ];
    for (value, expression) in undecided.into_iter().chain(open) {
        let (mut session, _) = super::start(&[&format!("a: {value}, b: {expression}")], Vec::new());
        let root = session.root();
        session.want(root, crate::session::Want::Final);
        session.run().expect("within the limits");
        let node = super::at(&mut session, "b");
        assert_eq!(
            session.error_code(node),
            Some(Code::Incomplete),
            "{value}: {expression}"
        );
    }
}

#[test]
fn long_chains_do_not_overflow() {
    let mut source = String::from("n0: 1\n");
    for i in 1..10_000 {
        source.push_str(&format!("n{i}: n{} + 1\n", i - 1));
    }
    source.push_str("out: n9999\n");
    assert!(evaluate(&[&source]).ends_with("out: 10000}"));
}

#[test]
fn cycles_are_errors_not_hangs() {
    check("a: b: a", "a.b: structural cycle");
    check(
        "#L: {v: int, next?: #L}, l: #L & {v: 1, next: v: 2}",
        "{l: {v: 1, next: {v: 2}}}",
    );
}

#[test]
fn an_alias_means_the_struct_that_its_literal_ends_up_in() {
    check(
        "#F: X={a: *1 | int, out: X.a * 2}, r: (#F & {a: 21}).out",
        "{r: 42}",
    );
}

#[test]
fn a_reference_leaves_behind_what_closes_its_target_from_further_up() {
    check(
        "#A: x: {y: 1}, a: #A, b: a.x & {z: 1}",
        "{a: {x: {y: 1}}, b: {y: 1, z: 1}}",
    );
    check("#A: x: {y: 1}, b: #A.x & {z: 1}", "b.z: field not allowed");
    check(
        "#B: {y: 1}, #A: x: #B, a: #A, b: a.x & {z: 1}",
        "b.z: field not allowed",
    );
    check(
        "#A: {x: {y: 1}, z: x & {w: 1}}, b: #A & {z: k: 1}",
        "b.z.k: field not allowed",
    );
    check(
        "#x: c: {d: {}, e: f: {}}, a: #x, a: c: e: a.c.d",
        "{a: {c: {d: {}, e: {f: {}}}}}",
    );
    check(
        "#f: {in: v: _, out: in.v}, #I: v: {m: 2}, #O: w: {j: 1, ...}, t: #O & {w: (#f & {in: \
         #I}).out}",
        "{t: {w: {j: 1, m: 2}}}",
    );
}

#[test]
fn what_a_literal_embeds_closes_it_at_every_level() {
    check(
        "#Y: {}, a: {#Y, o: {n: 1}}, a: o: m: 2",
        "a.o.m: field not allowed",
    );
    check(
        "#Y: {}, a: {#Y, o: p: {n: 1}}, a: o: p: m: 2",
        "a.o.p.m: field not allowed",
    );
    check(
        "#Y: {}, a: {#Y, o: [{n: 1}]}, a: o: [{m: 2}]",
        "a.o[0].m: field not allowed",
    );
    check(
        "#Y: {...}, a: {#Y, o: {n: 1}}, a: o: m: 2",
        "{a: {o: {n: 1, m: 2}}}",
    );
    check(
        "#Y: {}, a: {#Y, o: {n: 1, ...}}, a: o: m: 2",
        "{a: {o: {n: 1, m: 2}}}",
    );
    check("#Y: {}, a: {#Y, o: _}, a: o: m: 2", "{a: {o: {m: 2}}}");
    check(
        "#Y: {}, #Z: {#Y, o: {n: 1}, ...}, a: #Z & {p: m: 2}",
        "{a: {o: {n: 1}, p: {m: 2}}}",
    );
    check(
        "#Y: {}, #Z: {#Y, o: {n: 1}}, a: {#Z, o: m: 2}",
        "{a: {o: {n: 1, m: 2}}}",
    );
    check(
        "Y: close({}), a: {Y, o: {n: 1}}, a: o: m: 2",
        "{Y: {}, a: {o: {n: 1, m: 2}}}",
    );
}

#[test]
fn what_is_refused_is_named_once() {
    check(
        "#A: {a: 1}, x: #A & {b: {c: {d: 1}}}",
        "x.b: field not allowed",
    );
}

#[test]
fn a_branch_sees_its_own_node_as_the_branch() {
    check(
        "c: d: c.e, c: {d: 1, e: 2} | {d: 2, e: 2}",
        "{c: {d: 2, e: 2}}",
    );
    check(
        "x: c.e, c: d: x, c: {d: 1, e: 2} | {d: 2, e: 2}",
        "{x: 2, c: {d: 2, e: 2}}",
    );
    check(
        "#f: {x: _, out: x}, c: {e: 1} | {e: 2}, c: g: (#f & {x: c.e}).out, c: g: 2",
        "{c: {e: 2, g: 2}}",
    );
}

#[test]
fn repetitions_are_bounded() {
    check("a: \"ab\" * 2", "{a: \"abab\"}");
    check(
        "a: 'a' * 200000000",
        "a: count 200000000 exceeds limit of 1000000",
    );
}

#[test]
fn match_n_may_be_satisfied_later() {
    check(
        "#J: matchN(1, [{r!: int, o?: s?: string}]), x: (#J & {o: _}).o",
        "{x: _}",
    );
    check(
        "a: {r: \"x\"} & matchN(1, [{r!: int}])",
        "a: invalid value: 0 of 1 constraints of matchN match",
    );
}

#[test]
fn names_of_labels_and_lists() {
    check("@experiment(aliasv2)\na~(K,_): 1, b: K", "{a: 1, b: \"a\"}");
    check(
        "@experiment(aliasv2)\n\"\\(\"in\")\"~(K,V): 1, b: V, c: K",
        "{in: 1, b: 1, c: \"in\"}",
    );
    check(
        "@experiment(aliasv2)\na: [1, self[0], [3, self[0]]]",
        "{a: [1, 1, [3, 3]]}",
    );
    check("C=\"\\(x)y\": 5, c: C, x: \"x\"", "{xy: 5, c: 5, x: \"x\"}");
}

#[test]
fn an_equality_is_a_bound() {
    check(
        "#a: ==1, b: #a & 1, c: #a & (1 | 2), d: =={x: 1} & {x: 1}, e: !=[1] & [2]",
        "{b: 1, c: 1, d: {x: 1}, e: [2]}",
    );
    assert!(evaluate(&["a: ==\"x\" & \"y\""]).starts_with("a: "));
    assert!(evaluate(&["a: =={x: 1} & {x: 2}"]).starts_with("a: "));
    assert!(evaluate(&["a: !={x: 1} & {x: 1}"]).starts_with("a: "));
    assert!(evaluate(&["a: ==true"]).starts_with("a: invalid operand"));
    check(
        "#a: ==1, b: #a & #a & 1, c: =~\"f\" & =~\"f\" & \"f\"",
        "{b: 1, c: \"f\"}",
    );
}

#[test]
fn a_let_for_an_enclosing_node_is_that_node() {
    check(
        "#X: X={let this = X, hosts: [string]: _, for h, _ in this.hosts {out: (h): 1}}, x: #X & \
         {hosts: a: {}}",
        "{x: {hosts: {a: {}}, out: {a: 1}}}",
    );
}

#[test]
fn arithmetic_on_itself_is_a_cycle() {
    assert!(evaluate(&["a: b + 100, b: a - 100"]).contains("cycle"));
}

#[test]
fn an_operand_with_an_error_elsewhere_is_an_error_in_a_comparison() {
    check(
        "a: ({x: 1, y: 2} & {x: 3}).y == _|_, b: ({y: 2} & {x: 3}).y == _|_",
        "{a: true, b: false}",
    );
}

#[test]
fn an_interpolated_label_may_have_an_alias() {
    check(
        "b: \"bar\", X=\"\\(b)\": {a: 1}, c: X",
        "{b: \"bar\", bar: {a: 1}, c: {a: 1}}",
    );
}

#[test]
fn a_cycle_below_a_closed_struct_is_a_cycle() {
    check("#X: {}, Y: x: #X & Y", "Y.x.x: structural cycle");
}

#[test]
fn a_discriminator_that_a_branch_gives_is_seen_by_what_waits_for_it() {
    let definitions = "#U: #One | #Two, #One: {kind: \"one\", one: 1}, #Two: {kind: \"two\", two: \
                       o?: string}, _d: two: two: o: \"set\"";
    check(
        &format!("{definitions}, u: {{two: {{}}}}, u: #U, u: _d[u.kind]"),
        "{u: {two: {o: \"set\"}, kind: \"two\"}}",
    );
    check(
        &format!("{definitions}, u: {{two: {{}}}}, u: #U, u: *_d[u.kind] | _, v: u.two.o"),
        "{u: {two: {o: \"set\"}, kind: \"two\"}, v: \"set\"}",
    );
}

#[test]
fn what_is_embedded_twice_is_embedded_once() {
    check(
        "i: foo: a: 1, i: foo: #x, o: {i, i}, #x: {a: int} | *{b: 2}",
        "{i: {foo: {a: 1}}, o: {foo: {a: 1}}}",
    );
}

#[test]
fn a_missed_reference_in_a_branch_discards_the_try() {
    check(
        "@experiment(try)\na: {foo?: int, try {{x: foo?} | {x: 0}} else {fallback: -1}}",
        "{a: {fallback: -1}}",
    );
}

#[test]
fn a_missed_reference_counts_wherever_an_error_stands() {
    for body in ["x: foo?, y: 1 / 0", "y: 1 / 0, x: foo?"] {
        check(
            &format!("@experiment(try)\na: {{foo?: int, try {{{body}}} else {{fallback: -1}}}}"),
            "{a: {fallback: -1}}",
        );
    }
}

#[test]
fn what_is_not_there_cannot_be_called() {
    check(
        "a: b.x(1), b: {}",
        "a: cannot call a value that is not a function",
    );
}

#[test]
fn an_empty_document_is_null_by_default() {
    let (mut session, _) = super::start(&["a: 1"], Vec::new());
    let root = session.root();
    let node =
        session
            .evaluator()
            .inline_node(crate::program::NULL_BY_DEFAULT, FrameId::NONE, root);
    session
        .evaluator()
        .settle_now(node)
        .expect("within the limits");
    assert_eq!(session.scalar(node), Some(crate::Value::Null));
}

#[test]
fn what_constrains_fields_makes_no_struct() {
    check(
        "a: {1, [string]: int}, b: {[1], [string]: int}, c: {_, [string]: int} & 1, d: {_, x?: \
         int} & 2",
        "{a: 1, b: [1], c: 1, d: 2}",
    );
    check(
        "a: {_, [string]: int} & {x: 1}, b: {[string]: int, if false {a: 1}}",
        "{a: {x: 1}, b: {}}",
    );
}

#[test]
fn defaults_of_defaults_are_told_apart_by_all_leaves() {
    check(
        "a: *\"a\" | string, b: *a | string, c: *b | string, c: \"a\" | \"b\" | \"c\"",
        "{a: \"a\", b: \"a\", c: \"a\"}",
    );
    check(
        "a: *1 | 2 | 3, b: *a | int, c: (*b | int) & (1 | 2 | 3 | 4)",
        "{a: 1, b: 1, c: 1}",
    );
}

#[test]
fn a_field_that_hides_the_one_that_is_meant_is_told() {
    check(
        "pet: id: 1, two: keepers: pet: pet.id",
        "two.keepers.pet: pet refers to this field itself, which has no field id",
    );
}

#[test]
fn a_value_alias_means_the_node_that_the_value_joins() {
    let base = "base: {on: bool | *false, ...}";
    check(
        &format!("{base}, app: X=base & {{tls: X.on}}, web: app & {{on: true}}, _w: web"),
        "{base: {on: false}, app: {on: false, tls: false}, web: {on: true, tls: true}}",
    );
    check(
        &format!(
            "{base}, #app: X=base & {{if X.on {{v: 1}}}}, web: [string]: #app, web: {{a: on: \
             true, b: {{}}}}"
        ),
        "{base: {on: false}, web: {a: {on: true, v: 1}, b: {on: false}}}",
    );
    check("#a: X=[int, X[0]], b: #a & [1, _]", "{b: [1, 1]}");
    check(
        "#a: {n: string | *\"\", ...}, #b: X=#a & {v: \"\\(X.n)!\"}, c: #b & {n: \"c\"}, d: (#b & \
         {n: \"d\"}).v",
        "{c: {n: \"c\", v: \"c!\"}, d: \"d!\"}",
    );
}

#[test]
fn the_alias_of_a_label_stays_with_the_field() {
    check(
        "a: [K=string]: X={n: K} & {m: X.n}, a: q: _, b: a.q",
        "{a: {q: {m: \"q\", n: \"q\"}}, b: {m: \"q\", n: \"q\"}}",
    );
}

#[test]
fn a_branch_is_not_judged_by_what_its_own_defaults_decided() {
    let definitions = "#A: {kind: \"a\", tls: bool | *false, if tls {cert: string}, n: *1 | int, \
                       m: n + 1}, #B: {kind: \"b\"}";
    for disjunction in ["(#A | #B)", "(null | #A)", "(#A | string)"] {
        let source = format!(
            "{definitions}, x: {disjunction} & {{kind: \"a\", tls: true, cert: \"c\", n: 2, m: 3}}"
        );
        check(
            &source,
            "{x: {kind: \"a\", tls: true, cert: \"c\", n: 2, m: 3}}",
        );
    }
    check(
        &format!("{definitions}, x: [...#A | #B], x: [{{kind: \"b\"}}]"),
        "{x: [{kind: \"b\"}]}",
    );
    let refused = evaluate(&[&format!(
        "{definitions}, x: (#A | #B) & {{kind: \"a\", cert: \"c\"}}"
    )]);
    assert!(refused.contains("x.cert: field not allowed"), "{refused}");
}

#[test]
fn match_if_takes_defaults_and_waits_for_what_is_missing() {
    let definition = "#P: {type: string, port?: int} & matchIf({type!: \"tcp\"}, {port!: int}, _)";
    let source = format!(
        "{definition}, x: {{a: #P & {{type: \"tcp\", port: 1}}, b: #P & {{type: \"udp\"}}}}"
    );
    assert_eq!(
        evaluate_at(&source, "x"),
        "{a: {type: \"tcp\", port: 1}, b: {type: \"udp\"}}"
    );
    check(
        "#P: {t: *\"a\" | string, p?: int} & matchIf({t!: \"b\"}, {p!: int}, _), a: #P",
        "{a: {t: \"a\"}}",
    );
}

#[test]
fn fields_come_in_the_order_of_what_is_written_in_the_node() {
    check(
        "#M: {name: string}, x: {kind: \"D\", #M, spec: 1, name: \"n\"}",
        "{x: {kind: \"D\", spec: 1, name: \"n\"}}",
    );
    check(
        "#A: {name: string, #B}, #B: {port: int}, x: *null | #A, x: {name: \"n\", port: 1}",
        "{x: {name: \"n\", port: 1}}",
    );
    check(
        "#O: {kind: string, meta: int, ...}, #C: #O & {kind: \"C\", data: 1}, x: [...#C | null], \
         x: [{kind: \"C\", meta: 1}]",
        "{x: [{kind: \"C\", data: 1, meta: 1}]}",
    );
}

#[test]
fn what_a_comprehension_repeats_comes_round_by_round() {
    check(
        "x: {for n in [\"a\", \"b\"] {\"\\(n)1\": 1, if true {\"\\(n)0\": 2}}}",
        "{x: {a1: 1, a0: 2, b1: 1, b0: 2}}",
    );
    check(
        "for n in [\"a\", \"b\"] {x: \"\\(n)1\": 1, x: \"\\(n)0\": 1}",
        "{x: {a1: 1, a0: 1, b1: 1, b0: 1}}",
    );
}

#[test]
fn data_keeps_its_order_beside_what_is_written() {
    let json = "json.Unmarshal(#\"{\"z\":1,\"b\":2}\"#)";
    check(
        &format!("import \"encoding/json\"\nx: {json} & {{f: true}}, y: {json}, y: {{b: 2, a: 1}}"),
        "{x: {f: true, z: 1, b: 2}, y: {z: 1, b: 2, a: 1}}",
    );
}

#[test]
fn an_error_says_what_it_found_and_what_was_wanted() {
    check(
        "a: {z: 1} & 5, b: [1] & \"x\"",
        "a: conflicting values {z:1} and 5; b: conflicting values [1] and \"x\"",
    );
    check(
        "a: 10, b: a.c",
        "b: invalid operand a (found int, want list or struct)",
    );
    let list = "import \"list\"\n";
    check(
        &format!("{list}a: list.UniqueItems & [1, 2, 1]"),
        "a: invalid value [1,2,1] (does not satisfy list.UniqueItems): equal value (1) at \
         position 0 and 2",
    );
    check(
        "import \"strings\"\na: strings.MaxRunes(3) & \"abcd\"",
        "a: invalid value \"abcd\" (does not satisfy strings.MaxRunes(3))",
    );
    check(
        "import \"strings\"\nb: string, a: strings.Split(b, \",\")[0]",
        "a: incomplete value string",
    );
}

#[test]
fn the_branch_of_the_right_kind_is_the_closest() {
    let source = "#V: {name: string, port: int}, v: string | #V, v: {name: \"x\", prt: 1}";
    check(
        source,
        "v: none of the 2 branches matches; the closest fails with: v.prt: field not allowed",
    );
    assert_eq!(help(source, "v"), "did you mean \"port\"?");
}

#[test]
fn what_a_package_or_operator_does_not_have_is_told_by_what_it_has() {
    assert_eq!(
        help("import \"strings\"\na: strings.ToUper(\"a\")", "a"),
        "did you mean \"ToUpper\"?"
    );
    assert_eq!(
        help("x: {#Size: 1, source: 2}, a: x.Size + 1", "a"),
        "did you mean \"#Size\"?"
    );
    assert_eq!(
        help("x: {#Size: 1, source: 2}, a: x.#Sizes + 1", "a"),
        "did you mean \"#Size\"?"
    );
    assert_eq!(
        help("a: [1] + [2]", "a"),
        "use list.Concat to concatenate lists"
    );
}

#[test]
fn a_function_of_the_language_may_have_another_name() {
    check(
        "let x = close, let y = x, a: y({b: 1}) & {c: 1}",
        "a.c: field not allowed",
    );
    check("let x = len, a: x(\"abc\")", "{a: 3}");
}

#[test]
fn optional_fields_that_are_not_there_count_for_the_order() {
    check(
        "#S: {host: \"h\", if true {addr: \"a\"}}, a: #S",
        "{a: {host: \"h\", addr: \"a\"}}",
    );
    check("a: {b?: int, c: 1, b: 2}", "{a: {b: 2, c: 1}}");
    check(
        "#S: {host: \"h\", if true {addr: \"a\"}, greet?: int}, a: #S",
        "{a: {addr: \"a\", host: \"h\"}}",
    );
}

#[test]
fn a_label_in_single_quotes_is_a_label() {
    check(
        "a: 'x': 1, #B: n: string, b: #B & {'n': \"b\"}",
        "{a: {x: 1}, b: {n: \"b\"}}",
    );
}

#[test]
fn what_a_package_declares_keeps_its_order_where_it_is_used() {
    let package = (
        "m.t/x",
        "package x\nL: [...{ns: \"d\"}]\nL: [{name: \"k\"}]",
    );
    let (mut session, _) = super::start(&["import \"m.t/x\"\na: [x.L]"], vec![package]);
    let root = session.root();
    session.want(root, crate::session::Want::Final);
    session.run().expect("within the limits");
    assert_eq!(
        super::line(&session.tree(root).unwrap()),
        "{a: [[{ns: \"d\", name: \"k\"}]]}"
    );
}

#[test]
fn a_default_stands_in_the_order_as_if_it_were_written_alone() {
    check(
        "#A: {t: int, m: int, ...}, #B: {t: int, ...}, x: (#B | *#A) & {t: 1, on: 1, m: 1}",
        "{x: {t: 1, on: 1, m: 1}}",
    );
}

#[test]
fn what_is_alike_but_for_its_place_has_an_order_of_its_own() {
    let definitions = "#D: {c: int, a: 1, b: int}, #E: {b: int, a: 1, c: int}, #F: {#D, d: 1, ...}";
    let values = [
        "#D & {b: 1, c: 2}",
        "{b: 1, c: 2} & #D",
        "#D & {c: 1, b: 2}",
        "#E & {b: 1, c: 2}",
        "#D & {b: 1} & {c: 2}",
        "#D & {c: 1} & {b: 2}",
        "{b: 1} & #D & {c: 2}",
        "{b: 1, #D, c: 2}",
        "#D & {b: 1, c?: 2} & {c: 2}",
        "#F & {b: 1, z: 2, c: 2}",
        "{z: 2, b: 1} & #F & {c: 2}",
        "{b: 1, c: 2}",
    ];
    let twice = || values.iter().chain(&values).enumerate();
    let fields: Vec<String> = twice()
        .map(|(at, value)| format!("x{at}: {value}"))
        .collect();
    let together = format!("{definitions}, {}", fields.join(", "));
    for (at, value) in twice() {
        assert_eq!(
            evaluate_at(&together, &format!("x{at}")),
            evaluate_at(&format!("{definitions}, x: {value}"), "x"),
            "{value}"
        );
    }
}

#[test]
fn what_several_references_bring_stands_at_the_nearest() {
    let resource = "#R: {api!: string, kind!: string, meta!: {...}, ...}, #C: #R & {api: \"v1\", \
                    kind: \"C\", data: {...}}, ";
    let object = "o: #R & {kind: \"C\", meta: name: \"n\"}, o: #C, o: data: a: 1";
    check(
        &format!("{resource}{object}"),
        "{o: {api: \"v1\", kind: \"C\", meta: {name: \"n\"}, data: {a: 1}}}",
    );
    check(
        "_a: n: 5, x: [..._a], x: [_a & {a: 1}]",
        "{x: [{a: 1, n: 5}]}",
    );
    check(
        "#A: u: 1, #A: t: 2, x: [string]: #A, x: k: #A",
        "{x: {k: {u: 1, t: 2}}}",
    );
    check(
        "_a: {c: 1}, _b: {_a, {d: 2}}, x: _a, x: _b & {{}, c: 1}",
        "{x: {c: 1, d: 2}}",
    );
    check(
        "#A: {f: 1, ...}, y: #A, x: [string]: #A & {y, a: 1}, x: k: {}",
        "{y: {f: 1}, x: {k: {a: 1, f: 1}}}",
    );
}

#[test]
fn what_a_field_says_itself_stands_in_front_of_what_patterns_say() {
    check(
        "_a: c: 2, x: [string]: {c: 2, f: 1} & {}, x: k: {_a, d: 1}",
        "{x: {k: {c: 2, d: 1, f: 1}}}",
    );
    check(
        "#A: {c: 2, ...}, x: [...{c: 2, b: 1}], x: [{f: 1, #A}]",
        "{x: [{b: 1, c: 2, f: 1}]}",
    );
}

#[test]
fn a_definition_of_something_that_is_none_has_an_order_of_its_own() {
    check(
        "a: {{x: 1}, n: 2}, #B: a, b: #B",
        "{a: {x: 1, n: 2}, b: {n: 2, x: 1}}",
    );
}

#[test]
fn an_error_is_told_once() {
    check("a: b: 1 & 2, c: a, d: c", "a.b: conflicting values 1 and 2");
    check(
        "a: b: 1 & 2, c: a & {}",
        "a.b: conflicting values 1 and 2; c.b: conflicting values 1 and 2",
    );
    check("#A: {}, x: #A & {t: s!: {u: 1}}", "x.t: field not allowed");
    check("x: {a: 1 & 2} & 5", "x: conflicting values {a:_} and 5");
}

#[test]
fn what_may_still_come_is_no_error_for_good() {
    for source in [
        "a: 1, b: a._h",
        "a: [1], b: a.#d",
        "#A: a: 1, b: #A._h",
        "y: string, x: {a: 1} & (\"\\(y)\" | null)",
    ] {
        let (mut session, _) = super::start(&[source], Vec::new());
        let root = session.root();
        session.want(root, crate::session::Want::Final);
        session.run().expect("within the limits");
        assert!(
            session
                .errors(root)
                .iter()
                .all(|(_, code)| !code.is_final()),
            "{source}"
        );
    }
}

#[test]
fn what_a_function_hands_on_keeps_its_order() {
    let source =
        "#S: q: {port: int, t: *port | int, name?: string}, b: #S & {q: {name: \"k\", port: 1}}, ";
    let expected = "{b: {q: {port: 1, t: 1, name: \"k\"}}, m: [{q: {name: \"k\", port: 1, t: 1}}]}";
    check(&format!("{source}m: [{{b}}]"), expected);
    check(
        &format!("import \"list\"\n{source}m: list.Concat([[{{b}}]])"),
        expected,
    );
}

#[test]
fn null_is_not_the_closest_branch() {
    let (mut session, _) = super::start(&["x: 3 & (null | {a: int})"], Vec::new());
    let root = session.root();
    session.want(root, crate::session::Want::Final);
    session.run().expect("within the limits");
    let error = session
        .member(root, "x")
        .and_then(|x| session.error(x))
        .expect("an error");
    assert_eq!(
        error.summary,
        "x: none of the 2 branches matches; the closest fails with: conflicting values 3 and \
         {a:int}"
    );
}

//! What the evaluator does for each shape, as counts: work that grows faster than the configuration
//! shows without a clock.

use pravo_cue::export::json;
use pravo_cue::session::Stats;

use crate::shapes;

/// Steps and nodes for each shape at its own size. They may fall; where they rise by a twentieth,
/// something got more expensive.
const RECORDED: &[(&str, u64, u64)] = &[
    ("definitions", 13_503, 2_118),
    ("comprehension", 41_402, 5_509),
    ("chain", 16_995, 3_001),
    ("literals", 11_148, 3_010),
    ("discriminators", 19_907, 1_903),
    ("layers", 15_907, 1_889),
    ("resources", 3_832, 1_312),
    ("labels", 15_328, 2_407),
];

fn counts(text: &str) -> Stats {
    let (mut sources, file) = shapes::parsed(text);
    let mut session = shapes::evaluated(&shapes::lowered(&mut sources, &file));
    let root = session.root();
    let evaluated = session.stats();
    assert!(
        json::pretty_node(&mut session, root)
            .expect("within the limits")
            .is_some(),
        "all is concrete"
    );
    evaluated
}

#[test]
fn ten_times_the_size_is_ten_times_the_work() {
    for (name, size, text) in shapes::SHAPES {
        let (once, tenfold) = (counts(&text(*size)), counts(&text(10 * size)));
        for (what, once, tenfold) in [
            ("steps", once.steps, tenfold.steps),
            ("nodes", once.nodes, tenfold.nodes),
            ("conjuncts", once.conjuncts, tenfold.conjuncts),
            ("branches", once.branches, tenfold.branches),
        ] {
            assert!(
                tenfold <= 10 * once + once / 2,
                "{name}: {once} {what} for {size}, {tenfold} for ten times as many"
            );
        }
    }
}

#[test]
fn a_struct_that_is_declared_field_by_field_takes_linear_work() {
    let steps = |size: usize| {
        counts(
            &(0..size)
                .map(|index| format!("all: f{index}: 1\n"))
                .collect::<String>(),
        )
        .steps
    };
    assert!(
        steps(5_000) <= 11 * steps(500),
        "{} steps for 500 fields, {} for 5,000",
        steps(500),
        steps(5_000)
    );
}

#[test]
fn waiting_comprehensions_of_one_struct_take_linear_work() {
    let declarations: [fn(usize) -> String; 4] = [
        |at| format!("f{at}: true\nif f{at} {{g{at}: 1}}\n"),
        |at| format!("f{at}?: int\nif f{at} != _|_ {{g{at}: 1}}\n"),
        |at| format!("c{at}: on: true\nif c{at}.on {{out: g{at}: 1}}\n"),
        |at| format!("l{at}: [1]\nfor v in l{at} {{\"g{at}-\\(v)\": v}}\n"),
    ];
    for declaration in declarations {
        let steps = |size: usize| counts(&(0..size).map(declaration).collect::<String>()).steps;
        let (once, tenfold) = (steps(300), steps(3_000));
        assert!(
            tenfold <= 11 * once,
            "{once} steps for 300 of {:?}, {tenfold} for 3,000",
            declaration(0)
        );
    }
}

#[test]
fn a_reversed_chain_of_conditionals_takes_linear_work() {
    for link in [
        "NEXT: bool\nif THIS {NEXT: true}\n",
        "NEXT?: bool\nif THIS != _|_ {NEXT: true}\n",
        "NEXT: *false | bool\nif THIS && f0 {NEXT: true}\n",
    ] {
        let steps = |size: usize| {
            let links = (0..size).rev().map(|at| {
                link.replace("THIS", &format!("f{at}"))
                    .replace("NEXT", &format!("f{}", at + 1))
            });
            counts(&(links.collect::<String>() + "f0: true")).steps
        };
        let (once, tenfold) = (steps(200), steps(2_000));
        assert!(tenfold <= 11 * once, "{link:?}: {once}, then {tenfold}");
    }
}

#[test]
fn loops_that_block_their_own_input_take_linear_work() {
    for rule in [
        "for n, s in all if s.on {all: (n): size: 3}",
        "for n, s in all if s.days == _|_ {all: (n): _big}",
        "for n, s in all {if s.on {all: (n): _big}}",
        "all: {for n, s in all if s.on {(n): size: 3}}",
        "for n, s in all if s.on {(n): s}",
        "all: [_]: *{m: 1} | {m: 2}\nfor n, s in all if s.m == 1 {all: (n): size: 3}",
    ] {
        let steps = |size: usize| {
            let members: String = (0..size).map(|at| format!("all: s{at}: {{}}\n")).collect();
            let schema = "all: [_]: {on: *true | bool, size: *1 | int, days?: int}, _big: size: 3";
            counts(&format!("{schema}\n{members}{rule}")).steps
        };
        let (once, tenfold) = (steps(100), steps(1_000));
        assert!(tenfold <= 11 * once, "{rule:?}: {once}, then {tenfold}");
    }
}

#[test]
fn a_branch_with_a_conflict_is_not_forked_again() {
    for failing in ["{a: 1 & 2}", "{a: b: one & 2}", "{a: [1] & []}"] {
        let branches = counts(&format!(
            "one: 1\n{}",
            format!("x: {failing} | {{}}\n").repeat(20)
        ))
        .branches;
        assert!(branches <= 60, "{branches} branches for {failing}");
    }
}

#[test]
fn no_shape_takes_more_than_it_did() {
    let found: Vec<(&str, u64, u64)> = shapes::SHAPES
        .iter()
        .map(|(name, size, text)| {
            let stats = counts(&text(*size));
            (*name, stats.steps, stats.nodes)
        })
        .collect();
    let within = |found: u64, recorded: u64| found <= recorded + recorded / 20;
    let is_recorded = |(name, steps, nodes): &(&str, u64, u64)| {
        RECORDED
            .iter()
            .any(|one| one.0 == *name && within(*steps, one.1) && within(*nodes, one.2))
    };
    assert!(found.iter().all(is_recorded), "{found:#?}");
}

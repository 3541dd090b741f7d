//! An order of fields that a plan shows is the order that the apply finds.

use super::engine::{Delivery, Run, converse};
use super::project::{Form, Source};
use super::seeds::for_each_seed;
use super::timing::project;

/// Ways to declare `h` with the fields `b`, `a` and `c`.
const STRUCTS: &[&str] = &[
    "h: {b: {}, a: {}, c: {}}",
    "h: b: {} ; h: a: {} ; h: c: {}",
    "h: {b: {}, a: {}} & {c: {}}",
    "h: {b: {}, a: {}, if true {c: {}}}",
    "h: [string]: {} ; h: {b: _, a: _, c: _}",
    r#"h: {for n in ["b", "a", "c"] {(n): {}}}"#,
    r#"h: {} ; for n in ["b", "a", "c"] {h: (n): {}}"#,
    "_t: {b: {}, a: {}, c: {}} ; h: _t",
    "_t: {a: {}, c: {}} ; h: {_t, b: {}}",
    "h: {} ; if <1>.on {h: {b: {}, a: {}, c: {}}}",
    "h: <1>.map & {b: {}, a: {}, c: {}}",
    "h: *{b: {}, a: {}, c: {}} | null",
];

/// Conditions on an unknown value that set fields which `h` has anyway.
const OVERRIDES: &[&str] = &[
    "if <0>.on {h: c: {}}",
    "if <0>.on {h: {c: {}, b: {}}}",
    "if <0>.on {h: c?: {}}",
    "h: {if <0>.on {c: {}}}",
    r#"h: {if <0>.on {("c"): {}}}"#,
    r#"for n in ["c", "a"] if <0>.on {h: (n): {}}"#,
    "_o: c: {} ; if <0>.on {h: _o}",
];

/// Ways in which the order of `h` becomes that of `m`.
const USES: &[&str] = &[
    "m: h",
    "m: {for k, _ in h {(k): 1}}",
    "m: {} ; for k, _ in h {m: (k): 1}",
    "_n: {for k, _ in h {(k): 1}} ; m: {for k, _ in _n {(k): 1}}",
    "m: list.Concat([[{x: h}]])[0].x",
];

#[test]
fn a_plan_shows_no_order_that_the_apply_changes() {
    let minimums = [("known", 10), ("unknown, and changed by the condition", 20)];
    for_each_seed(150, &minimums, |seed| {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut parts = [STRUCTS, OVERRIDES, USES].map(|all| all[rng.usize(..all.len())]);
        rng.shuffle(&mut parts);
        let code = parts.join(" ; ");
        compare_orders(&code, seed).map_err(|fault| format!("{fault}\n{code}"))
    });
}

#[test]
fn a_condition_that_rules_out_a_variant_can_change_the_order() {
    let code = "h: *{b: {}, a: {}, c: {}} | null ; h: {if <0>.on {c: {}}} ; m: h";
    assert_eq!(
        compare_orders(code, 0),
        Ok("unknown, and changed by the condition")
    );
}

fn compare_orders(code: &str, seed: u64) -> Result<&'static str, String> {
    let mut project = project(code);
    project.inputs[0].source = Source::Computed;
    let delivery = Delivery::Batches(seed);
    let planned = converse(&project, Form::Sourced, Run::FirstPlan, delivery)?;

    let mut orders = Vec::new();
    for is_on in [true, false] {
        project.inputs[0].value["on"] = is_on.into();
        let applied = converse(&project, Form::Sourced, Run::Apply, delivery)?;
        for reader in ["loop", "text"] {
            let promised = &planned[reader]["content"];
            let found = &applied[reader]["content"];
            if promised.is_some() && promised != found {
                return Err(format!("another order\n{promised:?} became {found:?}"));
            }
        }
        orders.push(applied["loop"]["content"].clone());
    }

    Ok(if planned["loop"]["content"].is_some() {
        "known"
    } else if orders[0] == orders[1] {
        "unknown"
    } else {
        "unknown, and changed by the condition"
    })
}

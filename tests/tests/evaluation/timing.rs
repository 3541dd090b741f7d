//! No result depends on when an answer arrives.

use serde_json::json;

use super::engine::{Delivery, Run, converse};
use super::maps;
use super::project::{Form, Input, Project, Source};
use super::scripted::differences;
use super::seeds::for_each_seed;

/// Declarations of `m`, separated by semicolons. See [`project`] for the inputs.
const MAPS: &[&str] = &[
    "m: [string]: int ; for k, v in <0>.map {m: (k): v} ; for k, v in <1>.map {m: (k): v}",
    "m: <0>.map & <1>.map",
    "m: {} ; for k in <0>.names {(k): 1, m: (k): 1} ; for k in <1>.names {(k): 1, m: (k): 1}",
    r#"m: {} ; for k in <0>.names {(k): 1, m: (k): 1} ; _e: *"in0"|string ; source0: filename: _e ; if _e != "" {m: (_e): 1} ; for k in <1>.names {m: (k): 1}"#,
    "_t: one: {p: 1, o: 1} ; m: _t[<0>.kind] & _u[<1>.kind] & _t[<2>.kind] ; _u: one: w: 1",
    "m: {a: <0>.one, b: <1>.one} & <2>.map",
    "_a: <0>.map ; _b: <1>.map ; m: {_b, _a, k: 1}",
    "_a: _ ; _b: _ ; if <0>.on {_a: {y: 1}} ; if <1>.on {_b: {x: 1}} ; m: _a & _b",
    "_a: *{y: 1}|{y: 2} ; _b: *{x: 1}|{x: 2} ; if <0>.on {_a: {c: 1}} ; if <1>.on {_b: {d: 1}} ; m: _a & _b",
    r#"m: {} ; for i in list.Range(0, 80, 1) {if [<0>, <1>, <2>][mod(i, 3)].on {m: _t["\(i)"]}} ; _t: {for i in list.Range(0, 80, 1) {"\(i)": {"k\(i)": 1}}}"#,
    "m: close({for k in <1>.names {(k): 1}, <0>.map})",
    "m: or([<0>.map & <1>.map])",
    "m: (<0>.g & <1>.g & <2>.g).x",
    "m: *(<0>.map & <1>.map) | {}",
    "m: {<0>.map, <1>.map} | {<1>.map, <0>.map}",
    "m: list.Sort([<0>.map & <1>.map], {x:_, y:_, less:false})[0]",
    "m: {(<0>.name)!: int, (<1>.name)?: int} ; if <2>.on {m: {bn: 1, an: 1}}",
    "m: {} ; if m.z == _|_ {m: w: 1} ; if <1>.on {m: v: 1} ; if <0>.on {m: u: 1}",
    "m: {for a in <2>.names for k, _ in <1>.map & <0>.map {(a+k): 1}}",
    "#D: {x: _, y: _, o: {x, y}} ; m: (#D & {x: <1>.map, y: <0>.map}).o",
    "m: {} ; s: [string]: {on: *false|bool} ; s: {a: {}, b: {}, c: {}} ; if <0>.on {s: a: on: true} ; if <1>.on {s: c: z: 1} ; for k, v in s if v.on {s: b: on: true} ; for k, v in s if v.on {m: (k): 1}",
    "m: {} ; _n: <0>.map & <1>.map ; for k, _ in _n {_g: (k): {if <2>.on {o: (k): 1}}} ; _g: {} ; for v in _g {m: v.o}",
    r#"m: l[0] ; l: [if true {{for n in <0>.names {(n): 1}}}] ; if true {l: [({_k: "two", x: 1} | {_k: "one", a1w: 1}) & {_k: <1>.kind, a2: 1}]}"#,
];

/// Maps whose order did not depend on timing in 0.5.0, with that order.
const RELEASED: &[(&str, &str)] = &[
    ("m: {} ; if <0>.on {m: a: 1} ; if true {m: b: 1}", "b a"),
    (r#"m: <0>.map & {for k in ["z"] {(k): 1}}"#, "z ay ax"),
    (
        "m: {} ; for s in [<0>.map, <0>.g.x] {for k, v in s {m: (k): v}}",
        "ag ay ax",
    ),
    (
        "m: {} ; size: *1 | int ; if size > 1 {m: a: 1} ; if <0>.on {size: 3, m: b: 1} ; if <1>.on {x: 1}",
        "b a",
    ),
    (
        "m: {} ; if <0>.on if <1>.on {m: a: 1} ; if <0>.on {m: b: 1}",
        "b a",
    ),
    (
        r#"g: [string]: {if <0>.on {m: a: 1}, if true {m: b: 1}} ; g: (<0>.name): {} ; g: (<1>.name + "x"): {} ; m: g.an.m"#,
        "a b",
    ),
    (
        r#"m: {} ; source0: filename: "in\(<1>.one - 1)" ; if <0>.on {m: a: 1} ; if <1>.on {m: b: 1}"#,
        "b a",
    ),
    (
        "m: {} ; for k in list.Concat([<0>.names, <1>.names]) {m: (k): 1} ; if <0>.on {m: z: 1}",
        "z a2 a1 b2 b1",
    ),
    (
        "m: {} ; _s: <0> ; _on: _s.on ; if _on {m: a: 1} ; if _s.on {m: b: 1} ; if <1>.on {x: 1}",
        "a b",
    ),
    (
        "g: [string]: {on: bool, if on {m: a: 1}, if true {m: b: 1}} & {on: true} ; for k in <0>.names {g: (k): {}} ; if <1>.on {x: 1} ; m: g.a1.m",
        "a b",
    ),
    (
        "g: [string]: {size: *1 | int, if size > 1 {m: a: 1}, if true {size: 3, m: b: 1}} ; g: (<0>.name): m: (<1>.name): 1 ; m: g.an.m",
        "b a bn",
    ),
    (
        "m: (<1>.name): 1 ; for s in [<0>.map, <0>.g.x] {for k, v in s {m: (k): v}}",
        "bn ag ay ax",
    ),
];

#[test]
fn a_map_from_several_answers_has_one_order() {
    for (seed, map) in (0..).zip(MAPS) {
        assert_eq!(
            compare_deliveries(&project(map), seed),
            Ok("accepted"),
            "{map}"
        );
    }
}

#[test]
fn released_orders_stay() {
    for (map, order) in RELEASED {
        for (run, delivery) in [
            (Run::LaterPlan, Delivery::All),
            (Run::LaterPlan, Delivery::Newest),
            (Run::Apply, Delivery::All),
            (Run::Apply, Delivery::Oldest),
        ] {
            let objects = converse(&project(map), Form::Sourced, run, delivery).unwrap();
            let expected = json!(Vec::from_iter(order.split(' '))).to_string();
            assert_eq!(objects["loop"]["content"], Some(expected), "{map}");
        }
    }
}

#[test]
fn a_copy_under_an_unknown_condition_is_unknown_however_its_original_gets_its_fields() {
    for addition in ["if <1>.on {a: x: 1}", "if <0>.on {a: x: 1}"] {
        let mut project = project(&format!(
            "m: {{}} ; a: {{}} ; if <0>.on {{m: a}} ; {addition}"
        ));
        project.inputs[0].source = Source::Computed;
        for delivery in [Delivery::All, Delivery::Oldest, Delivery::Newest] {
            let objects = converse(&project, Form::Sourced, Run::FirstPlan, delivery).unwrap();
            assert_eq!(objects["text"]["content"], None, "{addition}, {delivery:?}");
        }
    }
}

#[test]
fn generated_maps_have_one_order() {
    for_each_seed(100, &[("accepted", 100)], |seed| {
        let project = maps::generate(seed);
        compare_deliveries(&project, seed)
            .map_err(|fault| format!("{fault}\n{}", project.listing()))
    });
}

/// A project with three data sources, and with objects that show the order of `m`.
pub fn project(map: &str) -> Project {
    let inputs = (0..).zip(["a", "b", "c"]).map(|(number, prefix)| {
        let key = |suffix| format!("{prefix}{suffix}");
        let value = json!({
            "on": true, "one": 1, "kind": "one", "name": key("n"), "names": [key("2"), key("1")],
            "map": {key("y"): 1, key("x"): 1}, "g": {"x": {key("g"): 1}},
        });
        Input {
            value,
            source: Source::Data,
            address: format!("source{number}"),
            after: None,
        }
    });
    let readers = [
        r#"loop: $local.#Resource.local_file & {filename: "out", content: json.Marshal([for k, _ in m {k}])}"#,
        r#"text: $local.#Resource.local_file & {filename: "out", content: json.Marshal(m)}"#,
    ];
    let declarations = map.split(" ; ").chain(readers);
    Project {
        inputs: inputs.collect(),
        declarations: declarations.map(|text| (0, text.to_owned())).collect(),
        ..Project::default()
    }
}

fn compare_deliveries(project: &Project, seed: u64) -> Result<&'static str, String> {
    let objects = |run, delivery| converse(project, Form::Sourced, run, delivery);
    let expected = objects(Run::LaterPlan, Delivery::All);
    for (run, delivery) in [
        (Run::Apply, Delivery::Oldest),
        (Run::LaterPlan, Delivery::Newest),
        (Run::Apply, Delivery::Single(seed)),
        (Run::LaterPlan, Delivery::Batches(seed)),
    ] {
        match (&expected, &objects(run, delivery)) {
            (Ok(expected), Ok(found)) if expected != found => {
                return Err(format!(
                    "other objects\n{delivery:?}: {}",
                    differences(expected, found)
                ));
            }
            (Ok(_), Err(error)) | (Err(error), Ok(_)) => {
                return Err(format!("refused only sometimes\n{delivery:?}: {error}"));
            }
            _ => {}
        }
    }
    let Ok(expected) = expected else {
        return Ok("refused");
    };
    let mut planned = objects(Run::FirstPlan, Delivery::Single(!seed))?;
    planned.retain(|_, attributes| attributes.values().all(Option::is_some));
    if planned
        .iter()
        .any(|(address, object)| expected.get(address) != Some(object))
    {
        return Err(format!(
            "the first plan differs\n{}",
            differences(&expected, &planned)
        ));
    }
    Ok("accepted")
}

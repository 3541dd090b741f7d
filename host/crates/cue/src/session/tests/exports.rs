//! Small programs beside what `cue export` 0.17.1 makes of them. In `exports.txt`, each line is
//! followed by its JSON, or by `error`.

use super::*;

fn exported(source: &str) -> (Option<serde_json::Value>, Stats) {
    let (mut session, _) = start(&[source], Vec::new());
    let root = session.root();
    session.want(root, Want::Final);
    assert_eq!(session.run(), Ok(Turn::Done), "{source}");
    let is_right = !session.errors(root).iter().any(|(_, code)| code.is_final());
    let value = crate::export::values::concrete_node(&mut session, root)
        .unwrap()
        .filter(|_| is_right);
    (
        value.map(|value| {
            serde_json::from_str(&crate::export::json::compact(&value).unwrap()).unwrap()
        }),
        session.stats(),
    )
}

#[test]
fn programs_export_what_cue_exports() {
    let lines: Vec<&str> = include_str!("exports.txt").lines().map(str::trim).collect();
    let differs = |[source, expected]: &&[&str; 2]| {
        exported(source).0
            != (*expected != "error").then(|| serde_json::from_str(expected).unwrap())
    };
    let wrong: Vec<_> = lines.as_chunks().0.iter().filter(differs).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_value_that_validates_itself_fails_at_once() {
    for source in [
        r#"import "encoding/json", x: y: json.Validate(x) & "{}""#,
        r#"import "encoding/yaml", x: y: yaml.Validate("{}", x)"#,
    ] {
        let (value, stats) = exported(source);
        assert!(value.is_none() && stats.steps < 200, "{source}: {stats:?}");
    }
}

#[test]
fn folds_enumerations_and_deadlocks_take_linear_work() {
    for body in [
        r#"c: {"0": s: {a: 1}, for i in _r {"\(i+1)": s: c["\(i)"].s}}"#,
        r#"c: {"0": s: 1, for i in _r {let l = c["\(i)"], "\(i+1)": {if l.s != _|_ {s: int & l.s}}}}"#,
        r#"_z: or([for i in _r {"\(i)"}])"#,
        r#"_z: or([for i in _r {{n: i}}]), y: _z & {n: 5}"#,
        r#"#C: {v: {[string]: #E, j: v: "a" + "b"}, e: [for x in v {x}]}, #E: {v: string} | {f: string}, d: [for _ in _r {#C}]"#,
        r#"xs: {for i in _r {"d\(i)": {p?: int, if p == _|_ {(k): true}, k: "on"}}}, for k, v in xs if v.on {(k): v.k}"#,
    ] {
        let [small, large] = [100, 800].map(|size| {
            let (value, stats) = exported(&format!(
                "import \"list\"\n_r: list.Range(0, {size}, 1)\n{body}"
            ));
            assert!(value.is_some(), "{body}");
            stats.steps
        });
        assert!(
            large < 14 * small,
            "{body}: {small} steps, and {large} for eight times the size"
        );
    }
}

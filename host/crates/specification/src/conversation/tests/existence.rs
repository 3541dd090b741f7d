//! Which unknown values are sure to exist, and not to be null.

use super::members::evaluate;

/// Whether the plan knows that a condition holds.
fn is_decided((declarations, condition): (&str, &str)) -> bool {
    match evaluate(
        &format!("{declarations}\nout: {{if {condition} {{pet: #Pet}}}}"),
        false,
    ) {
        Ok(told) => {
            assert!(told.bodies.contains_key("out.pet"), "{condition}");
            true
        }
        Err(error) => {
            assert!(error.contains("must be known when planning"), "{error}");
            false
        }
    }
}

#[test]
fn an_interpolated_string_exists() {
    let mut cases = vec![
        ("", r#""\(a.id)-x" != _|_"#),
        ("", r#"!("x" + a.id == _|_)"#),
        ("", r#""\(a.id)" != null"#),
        (r#"x: "\(a.id)""#, "x != _|_"),
        (r#"x: "\(a.id)""#, "!(null == x)"),
        (r#"let x = "\(a.id)-\(len("x"))""#, "x != _|_"),
        (r#"let x = "\(a.id)", let y = "\(x)/\(b.id)""#, "y != _|_"),
        (r#"let x = {y: "\(a.id)"}"#, "x.y != _|_"),
        (
            r#"#M: {x?: string, has: x != _|_}, m: #M & {x: "\(a.id)"}"#,
            "m.has",
        ),
        (
            r#"#M: {x?: string, has: x != _|_}"#,
            r#"(#M & {x: "\(a.id)"}).has"#,
        ),
        (
            r#"#M: {x: *null | string}, m: #M & {x: "\(a.id)"}"#,
            "m.x != null",
        ),
        (r#"x: "\(image.labels.team)""#, "x != null"),
        ("", r#"true for row in [{x: "\(a.id)"}] if row.x != _|_"#),
        (
            "",
            r#"true for x in [for p in [a] {"\(p.id)"}] if x != _|_"#,
        ),
        (r#"let x = {y: "\(a.id)", y: *"p" | string}"#, "x.y != _|_"),
        ("let l = list.Reverse([{x: a.id}])", "l[0].x != _|_"),
        (
            r#"let l = list.Reverse(["\(a.id)"])"#,
            "l[0] != _|_ && l[0] != null",
        ),
        (
            r#"l: list.Reverse([{x: a.id}, {x: image.labels.team}])"#,
            "l[1].x != _|_",
        ),
    ];
    cases.retain(|case| !is_decided(*case));
    assert!(cases.is_empty(), "{cases:#?}");
}

#[test]
fn what_may_fail_or_be_null_stays_unknown() {
    let mut cases = vec![
        ("", "a.id != null"),
        ("", r#"list.Reverse([{x: a.id & =~"x"}]) != _|_"#),
        ("", r#""\(a.id & "x")\(b.id)" != _|_"#),
        ("", r#""\(a.id)" != "x""#),
        ("", r#""\(image.labels.team)" != _|_"#),
        ("", r#""\(strings.SliceRunes(a.id, 0, 9))" != _|_"#),
        ("", r#""\(a.id & =~"x")" != _|_"#),
        ("", r#"("\(a.id)" & =~"x") != _|_"#),
        (r#"let x = "\(a.id)" & ("p" | "q")"#, "x != _|_"),
        (r#"let x = {y: "\(a.id)", y: "p" | "q"}"#, "x.y != _|_"),
        (r#"let x = {y: "\(a.id)", y: "\(b.id)"}"#, "x.y != _|_"),
        (r#"x: *"\(image.labels.team)" | null"#, "x != null"),
        (r#"x: [if a.id == "" {"\(b.id)"}, null][0]"#, "x != null"),
        ("l: list.Reverse([{x: image.labels.team}])", "l[0].x != _|_"),
        ("l: list.Reverse([a.id])", "l[0] != null"),
    ];
    cases.retain(|case| is_decided(*case));
    assert!(cases.is_empty(), "{cases:#?}");
}

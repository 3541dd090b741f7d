//! Small programs beside the class of error that CUE 0.17.1 gives their field `x`. In `codes.txt`,
//! each line is followed by that class, or by `None`.

use super::*;

#[test]
fn errors_have_the_class_that_cue_gives_them() {
    let lines: Vec<&str> = include_str!("codes.txt").lines().map(str::trim).collect();
    let differs = |[source, expected]: &&[&str; 2]| {
        let (mut session, _) = start(&[source], Vec::new());
        let root = session.root();
        session.want(root, Want::Final);
        assert_eq!(session.run(), Ok(Turn::Done), "{source}");
        let x = at(&mut session, "x");
        let mut codes = session.errors(x).into_iter().map(|(_, code)| code);
        let found = codes.find(|code| code.is_final()).or(session.error_code(x));
        found.map_or_else(|| "None".to_owned(), |code| format!("{code:?}")) != *expected
    };
    let wrong: Vec<_> = lines.as_chunks().0.iter().filter(differs).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_custom_message_shows_what_has_no_value_as_an_expression() {
    assert_eq!(
        evaluate(&[r#"x: 1/0 | error("infinity and beyond: \(1/0)")"#]),
        "x: infinity and beyond: (1 / 0)"
    );
    assert_eq!(
        evaluate(&[r#"a: {n: int, l: [1]}, x: error("\(a.n), \(a.l), \(a.l[3]), \(null)")"#]),
        "x: a.n, [1], a.l[3], null"
    );
}

#[test]
fn custom_messages_replace_the_reasons_of_the_other_branches() {
    assert_eq!(
        evaluate(&[r#"x: {n: >5} | error("too small") | error("try 6"), x: n: 3"#]),
        "x: too small; try 6"
    );
    assert_eq!(
        evaluate(&[r#"#Small: <5 | error("not small"), x: #Small | >100, x: 4 + 3"#]),
        "x: not small"
    );
}

#[test]
fn a_recursive_match_is_followed_as_far_as_the_data_goes() {
    assert_eq!(
        evaluate(&["#T: matchN(1, [int, {a: #T}]), x: #T & {a: a: a: 1}"]),
        "{x: {a: {a: {a: 1}}}}"
    );
    assert_eq!(
        evaluate(&[r#"#T: matchN(1, [{a?: #T & {b: "added", ...}}]), x: #T & {a: a: a: a: {}}"#]),
        "{x: {a: {a: {a: {a: {}}}}}}"
    );
}

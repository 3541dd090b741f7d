//! JSON that is written straight from a session, by two threads where a value is wide.

use pravo_cue::export::json;
use pravo_cue::session::{LimitExceeded, Limits, Session, Want};

use crate::shapes;

fn evaluated(text: &str, limits: Limits) -> Session {
    let (mut sources, file) = shapes::parsed(text);
    let mut session = Session::new(shapes::lowered(&mut sources, &file), limits);
    session.want(session.root(), Want::Final);
    session.run().expect("within the limits");
    session
}

fn written(text: &str, limits: Limits) -> Result<Option<String>, LimitExceeded> {
    let mut session = evaluated(text, limits);
    let root = session.root();
    json::pretty_node(&mut session, root)
}

/// A list of structs, each with the value of an expression in `i`.
fn wide(length: usize, value: &str) -> String {
    format!("import \"list\"\nall: [for i in list.Range(0, {length}, 1) {{a: {value}}}]\n")
}

#[test]
fn it_is_the_same_as_that_of_the_value() {
    let shapes = shapes::SHAPES.iter().map(|(_, size, text)| text(3 * size));
    let around_a_batch = [255, 256, 257, 287, 288, 289]
        .map(|length| wide(length, r#"[i, "<\u2028€\n\(i)", {}, []]"#));
    let deep = format!("{}1", "a: ".repeat(40));
    for text in shapes.chain(around_a_batch).chain([deep]) {
        let mut session = evaluated(&text, Limits::default());
        let root = session.root();
        let expected = json::pretty(&session.tree(root).unwrap()).unwrap();
        assert_eq!(json::pretty_node(&mut session, root), Ok(Some(expected)));
    }
}

#[test]
fn a_part_that_is_not_concrete_is_found_at_either_end() {
    for open in [0, 500, 999] {
        assert_eq!(
            written(
                &wide(1_000, &format!("[if i == {open} {{int}}]")),
                Limits::default()
            ),
            Ok(None)
        );
    }
}

#[test]
fn a_wide_value_cannot_exceed_the_memory_limit() {
    let text = wide(1_000, "_long") + &format!("_long: \"{}\"", "x".repeat(50_000));
    assert_eq!(
        written(
            &text,
            Limits {
                bytes: 16 << 20,
                ..Limits::default()
            }
        )
        .map_err(|exceeded| exceeded.what),
        Err("bytes")
    );
}

#[test]
fn a_computed_label_is_printed_where_cue_prints_it() {
    for (value, expected) in [("{(_c): 1, _b}", "zak"), ("{(_c): 1} & _b", "kza")] {
        let text = format!("_c: \"k\", _b: {{z: 1, a: 2}}, X: {value}");
        let mut labels = written(&text, Limits::default()).unwrap().unwrap();
        labels.retain(char::is_lowercase);
        assert_eq!(labels, expected, "{value}");
    }
}

//! Skipping copies saves work and changes no result.

use pravo_cue::export::json;
use pravo_cue::session::{Limits, Session, Want};

use crate::shapes;

/// Evaluates a text in full, and with its copies skipped.
fn both(text: &str) -> [Session; 2] {
    let (mut sources, file) = shapes::parsed(text);
    let program = shapes::lowered(&mut sources, &file);
    let full = shapes::evaluated(&program);
    let mut skipping = Session::new(program, Limits::default());
    skipping.skip_copies();
    skipping.want(skipping.root(), Want::Final);
    skipping.run().expect("within the limits");
    [full, skipping]
}

#[test]
fn data_and_errors_are_the_same() {
    for text in [
        "a: {b: c: *1 | 2, d: [b]}, e: a, f: [for x in [e] {x}]",
        "a: {b: *1 | 2, c: b}, d: a, d: b: 2",
        "_b: {z: 1, a: 2}, x: s: {m: 1, _b}, y: {x}, #D: x, z: #D, w: y",
        "_a: b: c: int, d: _a",
        "a: b: c: 1 & 2, d: [{a}]",
        "a: b: c: 1, #D: d: b: {}, e: #D & {d: a}",
        "_a: {x: c.y, c: {}}, #B: _a",
        "a: #b: c, c: a",
    ] {
        let [full, skipping] = both(text).map(|mut session| {
            let root = session.root();
            let errors = session.errors(root).into_iter();
            let errors = Vec::from_iter(errors.map(|(node, code)| (session.path(node), code)));
            (errors, json::pretty_node(&mut session, root))
        });
        assert_eq!(skipping, full, "{text}");
    }
}

#[test]
fn a_copy_is_evaluated_only_on_request() {
    let text = format!(
        "a: #d: {}1, b: a, c: [for x in [1] {{b}}]",
        "x: ".repeat(50)
    );
    let [full, mut skipping] = both(&text);
    assert!(2 * skipping.stats().nodes < full.stats().nodes);
    skipping.want_copies();
    skipping.run().expect("within the limits");
    assert_eq!(skipping.stats().nodes, full.stats().nodes);
}

//! One mistake is shown once, however often its code is used.

use crate::policies::root;

fn with_uses(body: &str, count: usize) -> String {
    let uses = (0..count).map(|index| format!("site{index}: #Site & {{name: \"n{index}\"}}\n"));
    format!(
        "package p\n#Site: {{name: string, {body}}}\n{}",
        String::from_iter(uses)
    )
}

#[test]
fn a_mistake_in_a_definition_is_shown_once_with_a_count() {
    let sandbox = root("");
    for (body, mistakes) in [
        ("pet: #Pet & {lenght: 2}", 1),
        ("pet: #Pet & {length: \"two\"}", 1),
        ("pet: #Pet & {length: name}", 1),
        ("pet: #Pet & {prefix: string}", 1),
        ("id: $random.#Resource.random_id", 1),
        ("a: #Pet & {lenght: 2}, b: #Pet & {lenght: 2}", 2),
    ] {
        sandbox.write("main.cue", with_uses(body, 200));
        for command in ["validate", "plan"] {
            let shown = sandbox.pravo(command).exits(1).stderr;
            let counts = ["Error:", "200 times"].map(|text| shown.matches(text).count());
            assert_eq!(counts, [mistakes; 2], "{body}\n{shown}");
        }
    }
}

#[test]
fn json_and_a_few_errors_are_not_folded() {
    let sandbox = root("");
    sandbox.write("main.cue", with_uses("pet: #Pet & {length: name}", 20));
    sandbox
        .pravo("plan --json")
        .exits(1)
        .prints(&["site0.pet", "site19.pet"]);
    sandbox.write("main.cue", with_uses("pet: #Pet & {length: name}", 5));
    assert_eq!(
        sandbox
            .pravo("plan")
            .exits(1)
            .stderr
            .matches("Error:")
            .count(),
        5
    );
}

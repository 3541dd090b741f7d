//! The reasons for deletions in each format, and in large plans. `pages/deletion-reasons.md` has
//! the wording for each kind of cause.

use serde_json::{Value, json};

use super::{APPLY, Root};

const STORE: &str = "#Store: {
	#config: backups: *false | bool
	if #config.backups {backup: #Pet, copy: #Pet}
}
";

const SUMMARY: &str = "the condition `#config.backups` at resources.cue:4 is false, because \
                       `#config.backups` has its default, false (resources.cue:3)";

fn without_backups() -> Root {
    let root = Root::new(&format!("{STORE}shop: #Store & {{#config: backups: true}}"));
    root.run(APPLY);
    root.set(&format!("{STORE}shop: #Store & {{#config: {{}}}}"));
    root
}

fn document(root: &Root, line: &str) -> Value {
    serde_json::from_str(&root.0.pravo(line).exits(0).stdout).unwrap()
}

#[test]
fn a_saved_plan_shows_its_reasons_in_every_format_without_the_code() {
    let root = without_backups();
    let planned = document(&root, "plan --json --out saved");
    root.set("");

    root.prints(
        0,
        "show saved",
        "    because the condition `#config.backups` at resources.cue:4 is false\n",
    );
    for format in ["--summary", "--markdown", "--html"] {
        root.prints(0, &format!("show saved {format}"), SUMMARY);
    }
    root.prints(
        0,
        "show saved --summary",
        "shop.copy (random_pet): for the same reason as shop.backup\n",
    );
    let saved = document(&root, "show saved --json");
    assert_eq!(saved["explanations"], planned["explanations"]);
}

#[test]
fn the_json_has_the_places_of_each_step() {
    let plan = document(&without_backups(), "plan --json");
    let [explanation] = plan["explanations"].as_array().unwrap().as_slice() else {
        panic!("the deletions share no explanation: {plan}");
    };
    assert_eq!(
        explanation["addresses"],
        json!(["shop.backup", "shop.copy"])
    );
    assert_eq!(explanation["summary"], SUMMARY);
    assert_eq!(plan["changes"][1]["explanation"], 0);

    let outline = |step: &Value| json!([step["depth"], step["kind"], step["places"][0]["line"]]);
    let steps = explanation["steps"].as_array().unwrap();
    assert_eq!(
        steps.iter().map(outline).collect::<Value>(),
        json!([[0, "condition", 4], [1, "default", 3], [2, "undeclared", 6]])
    );
    assert_eq!(
        steps[0]["places"],
        json!([{"file": "resources.cue", "line": 4, "column": 5, "end_line": 4}])
    );
}

#[test]
fn only_a_resource_that_has_left_the_code_gets_an_explanation() {
    let root = Root::new("a: #Pet");
    assert_eq!(document(&root, "plan --json").get("explanations"), None);
    root.run(APPLY);
    for line in ["plan --destroy --json", "plan --replace a --json"] {
        assert_eq!(document(&root, line).get("explanations"), None, "{line}");
    }
}

#[test]
fn the_many_keys_that_one_loop_has_lost_share_one_explanation() {
    let rows = |count: usize| {
        format!(
            "import \"list\"
            _rows: {{for i in list.Range(0, {count}, 1) {{\"r\\(i)\": {{}}}}}}
            for name, _ in _rows {{pets: (name): #Pet}}"
        )
    };
    let root = Root::new(&rows(400));
    root.run(APPLY);
    root.set(&rows(100));

    let plan = document(&root, "plan --json");
    assert_eq!(plan["explanations"].as_array().unwrap().len(), 1);
    let explanation = &plan["explanations"][0];
    assert_eq!(explanation["addresses"].as_array().unwrap().len(), 300);
    let summary = explanation["summary"].as_str().unwrap();
    assert!(
        summary.contains("which has no key \"r100\", ") && summary.ends_with(" and others"),
        "{summary}"
    );
}

#[test]
fn each_of_many_false_conditions_is_matched_with_its_own_resource() {
    let rows = |is_enabled: bool| {
        format!(
            "import \"list\"
            _rows: {{for i in list.Range(0, 100, 1) {{\"r\\(i)\": {{}}}}}}
            _enabled: {is_enabled}
            for name, _ in _rows if _enabled {{pets: (name): #Pet}}"
        )
    };
    let root = Root::new(&rows(true));
    root.run(APPLY);
    root.set(&rows(false));

    let plan = document(&root, "plan --json");
    let explanation = &plan["explanations"][0];
    assert_eq!(explanation["addresses"].as_array().unwrap().len(), 100);
    assert_eq!(
        explanation["summary"],
        "the condition `_enabled` at resources.cue:5 is false, because `_enabled` is false \
         (resources.cue:4)"
    );
}

#[test]
fn inactive_code_that_exceeds_the_limits_does_not_fail_the_plan() {
    let root = Root::new("a: #Pet, b: #Pet");
    root.run(APPLY);
    root.set(
        "import \"list\"
        if false {
            (\"\\(len([for x in list.Range(0, 5000, 1) for y in list.Range(0, 5000, 1) {x}]))\"): #Pet
        }",
    );
    let expected = "  - delete  a (random_pet): it is no longer in the specification
  - delete  b (random_pet): it is no longer in the specification
";
    root.prints(0, "plan --summary", expected);
}

/// Applies some code, replaces a part of it, and checks the text of the plan.
#[track_caller]
fn explains_after_edit(code: &str, old: &str, new: &str, expected: &str) {
    let root = Root::new(code);
    root.run(APPLY);
    root.set(&code.replace(old, new));
    root.prints(0, "plan", expected);
}

#[test]
fn a_false_condition_is_the_reason_although_other_iterations_fill_the_group() {
    let code = "_rows: {blog: true, shop: true}
        for name, enabled in _rows if enabled {pets: (name): #Pet}";
    let expected = "because the condition `enabled` at resources.cue:3 is false";
    explains_after_edit(code, "shop: true", "shop: false", expected);
}

#[test]
fn a_field_that_does_not_exist_leads_to_the_definition_that_has_lost_it() {
    let code = "#Site: {logged: true}
        site: #Site & {}
        if site.logged != _|_ {shipper: #Pet}";
    let expected = "it comes from `#Site` (resources.cue:2)";
    explains_after_edit(code, "logged: true", "", expected);
}

#[test]
fn a_setting_that_has_its_default_leads_to_the_row_that_does_not_set_it() {
    let code = "_defaults: alerts: *false | bool
        _stages: prod: {alerts: true}
        _features: _defaults & _stages.prod
        if _features.alerts {pager: #Pet}";
    let expected = "nothing sets it in `_features` (resources.cue:4, resources.cue:3)";
    explains_after_edit(code, "alerts: true", "", expected);
}

#[test]
fn a_loop_is_not_the_only_suspect_if_other_names_are_written_out() {
    let code = r#"pets: {for name in ["a"] {(name): #Pet}}
        pets: first: #Pet
        pets: second: #Pet"#;
    let expected = "and because no other code declares `pets.second`";
    explains_after_edit(code, "pets: second: #Pet", "", expected);
}

#[test]
fn a_field_that_a_variant_refuses_leads_to_the_struct_that_should_allow_it() {
    let code = r#"#Gateway: {pet: #Pet
            tls: *null | {issuer: string}}
        gateway: *#Gateway | {...}
        gateway: tls: issuer: "acme"
        "#;
    let expected = "the other fields are declared at resources.cue:3";
    explains_after_edit(code, "issuer: string", "isuer: string", expected);
}

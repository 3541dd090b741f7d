//! A default that refers to a setting follows that setting.

use super::evaluate_at;

const TYPES: &str = r#"#Tier: *"small" | "large" | "huge", #Plain: "small" | "large" | "huge""#;

/// Settings whose default is `"small"`.
const SETTINGS: &[&str] = &[
    r#"*"small" | string"#,
    r#"*"small" | #Plain"#,
    "#Tier",
    "#Tier | null",
    "*#Tier | null",
    "*_base | string",
];

/// Values with the default `SETTING`.
const USES: &[&str] = &[
    "*SETTING | string",
    "*SETTING | _",
    "*SETTING | #Plain",
    "*SETTING | #Tier",
    "*{SETTING} | string",
    "*(SETTING & string) | string",
    "*(*SETTING | string) | null",
];

/// What else a field may be declared as.
const CONSTRAINTS: &[&str] = &[
    "_",
    "null | string",
    "#Plain",
    "#Tier",
    "*SETTING | string",
    r#"*"large" | string"#,
    r#""small" | "huge""#,
];

#[test]
fn an_overridden_setting_is_the_same_default_as_its_literal() {
    for usage in USES {
        for constraint in CONSTRAINTS {
            for result in [
                format!("result: {usage}, result: {constraint}"),
                format!("result: {constraint}, result: {usage}"),
            ] {
                let literal = result.replace("SETTING", r#""large""#);
                let expected = evaluate_at(&format!("{TYPES}, {literal}"), "result");
                for setting in SETTINGS {
                    let source = format!(
                        r#"{TYPES}, _base: #Tier, setting: {setting}, setting: "large", {}"#,
                        result.replace("SETTING", "setting")
                    );
                    assert_eq!(evaluate_at(&source, "result"), expected, "{source}");
                }
            }
        }
    }
}

#[test]
fn a_default_follows_its_setting_as_in_cue() {
    for (source, expected) in [
        ("s: *1 | int, s: 3, a: *s | int, r: null | int32, r: a", "3"),
        ("s: *1 | int, r: null | int32, r: *s | int", "1"),
        (
            "s: *1 | int, s: 3, a: *s | int, r: (*a | int) & (null | int)",
            "3",
        ),
        (
            "s: *1 | int, a: *s | int, a: 3, r: (*a | int) & (null | int)",
            "3",
        ),
        ("s: *1 | 2, s: >1, r: (*s | int) & (null | int)", "2"),
        (
            "s: *1 | int, if true {s: 3}, r: (*s | int) & (null | int)",
            "3",
        ),
        (
            "s: *{a: 1} | {a: int}, s: a: 2, x: (*s | {}) & (null | {}), r: x.a",
            "2",
        ),
        // A competing default makes the value ambiguous, rather than winning.
        ("#T: *1 | 2, s: #T & 2, r: #T & (*s | _)", "int"),
        // A bound leaves the setting without a value, so the other default applies.
        ("#T: *1 | 2 | 3, s: *1 | int, s: >1, r: (*s | _) & #T", "1"),
        // A setting that keeps its default passes on none of its other values.
        ("s: *1 | 2, r: (*s | 5) & (2 | 5)", "int"),
    ] {
        assert_eq!(evaluate_at(source, "r"), expected, "{source}");
    }
}

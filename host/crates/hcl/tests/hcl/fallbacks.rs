//! `try` and `can` catch Terraform's errors, and no others.

use pravo_hcl::host::Revision;

use crate::support::World;

#[track_caller]
fn assert_true(text: &str) {
    assert_eq!(
        World::default().evaluate(text).unwrap().as_bool(),
        Some(true),
        "{text}"
    );
}

#[test]
fn what_terraform_may_evaluate_otherwise_is_not_caught() {
    for inner in [
        r#"regex("\\pL{1000}\\pL{1000}\\pL{1000}\\pL{1000}", "a")"#,
        &format!(r#"regex("{}a{}", "a")"#, "(".repeat(300), ")".repeat(300)),
        r#"tonumber("1e9999")"#,
        r#"jsondecode("1e9999")"#,
        r#"yamldecode("1e9999")"#,
        r#"parseint(format("1%06000d", 0), 10)"#,
        "1e1000 * 1e1000",
        r#"yamldecode("<<: [{a: 1}]")"#,
        r#"yamldecode("[a?b]")"#,
        r#"textencodebase64("a", sensitive("IBM437"))"#,
        r#"cidrsubnet("10.0.0.0/16", 8, -1)"#,
        r#"cidrhost("::ffff:10.0.0.0/120", 1)"#,
        r#"rsadecrypt("", "-----BEGIN OPENSSH PRIVATE KEY-----")"#,
        r#"urldecode("a")"#,
        r#"templatefile("files/nested.tftpl", { name = "a" })"#,
        r#"timecmp("2020-01-01T1:00:00Z", "2020-01-01T01:00:00Z")"#,
        r#"textdecodebase64("gQ==", "windows-1252")"#,
        r#"true || "x""#,
        "convert({}, object({ a = optional(number, 1e1000 * 1e1000) }))",
        "assumenotnull(1)",
        r#"core::assumestringprefix("ab", "a")"#,
    ] {
        for text in [format!("can({inner})"), format!("try({inner}, 0)")] {
            let error = World::default().evaluate(&text).expect_err(&text);
            assert!(
                matches!(&*error.code, "hcl.limit" | "hcl.unsupported"),
                "{text}: {error:?}"
            );
            assert!(!error.summary.contains("IBM437"));
        }
    }
}

#[test]
fn the_state_decides_where_only_terraform_1_11_fails() {
    let earlier = World {
        differences: vec![Revision::ShortCircuits],
        ..World::default()
    };
    // Earlier releases of pravo have refused these.
    for inner in [
        "element([1, true], -1)",
        "true || {}.a",
        "!try(false && null)",
    ] {
        let text = format!("try({inner}, 0)");
        assert_true(&text);
        assert_eq!(earlier.evaluate(&text).unwrap_err().code, "hcl.unsupported");
        assert_eq!(earlier.evaluate(inner).unwrap().as_bool(), Some(true));
    }
    // They have given the fallback for these.
    for inner in ["{}.a || true", "null || true", "!(true && null)"] {
        let text = format!("try({inner}, false)");
        assert_true(&text);
        assert_eq!(earlier.evaluate(&text).unwrap().as_bool(), Some(false));
        assert_eq!(earlier.evaluate(inner).unwrap().as_bool(), Some(true));
    }
}

/// The results are those of go-cty 1.18.1, and of the source of OpenTofu 1.13.
#[test]
fn the_state_decides_where_only_later_versions_succeed() {
    let later = World {
        differences: vec![
            Revision::NullArguments,
            Revision::WideSubnets,
            Revision::UnknownFunctions,
        ],
        ..World::default()
    };
    for inner in [
        r#"!contains(["a"], tostring(null))"#,
        "!contains([], tostring(null))",
        r#"contains(["a", null], tostring(null))"#,
        r#"contains(toset(["a", null]), tonumber(null))"#,
        "merge(true ? null : { a = 1 }) == {}",
        r#"cidrsubnets("fd00::/16", 48, 48)[1] == "fd00:0:0:1::/64""#,
    ] {
        let text = format!("try({inner}, false)");
        assert_true(&format!("!{text}"));
        assert_eq!(
            later.evaluate(&text).unwrap().as_bool(),
            Some(true),
            "{text}"
        );
    }
    assert_true("try(invented(), true)");
    let code = |text| later.evaluate(text).unwrap_err().code;
    assert_eq!(code("try(invented(), true)"), "hcl.unsupported");
    assert_eq!(code("invented()"), "hcl.function");
}

#[test]
fn only_an_error_that_is_not_overruled_is_reported() {
    for (text, code) in [
        ("({}.a || true) && [][0]", "hcl.index"),
        ("[[][0], {}.a || true]", "hcl.index"),
        ("{}.a || false || false", "hcl.attribute"),
    ] {
        assert_eq!(
            World::default().evaluate(text).unwrap_err().code,
            code,
            "{text}"
        );
    }
    assert_true("false || {}.a || true");
}

#[test]
fn what_all_versions_agree_on_has_a_result() {
    for text in [
        r#"!can(regex("(", ""))"#,
        r#"!can(regex("a{1001}", ""))"#,
        r#"!can(yamldecode("a: ["))"#,
        r#"!can(yamldecode(""))"#,
        r#"!can(tonumber("x"))"#,
        "try(true || {}.a, true)",
        "can(true ? true : (true || {}.a))",
        "(true || {}.a) && can(1)",
    ] {
        assert_true(text);
    }
}

#[test]
fn a_search_is_charged_for_what_it_reads() {
    let text = r#"replace(format("%60000s", ""), " ", "aaaa  ")"#;
    assert_true(&format!(
        r#"replace({text}, "/\\s+/", " ") == replace({text}, "  ", " ")"#
    ));
    let quadratic = format!(r#"replace({text}, "/.*b{{999}}|a/", "")"#);
    assert_eq!(
        World::default().evaluate(&quadratic).unwrap_err().code,
        "hcl.limit"
    );
}

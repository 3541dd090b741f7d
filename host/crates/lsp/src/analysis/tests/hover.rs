use super::*;
use crate::analysis::{NameKind, Symbol, markdown};

fn hover(source: &str) -> String {
    ask(source, Snapshot::hover)
        .map(|hover| hover.markdown)
        .unwrap_or_default()
}

#[test]
fn a_hover_has_type_traits_value_and_documentation() {
    assert_eq!(
        hover("a: pet.len‸gth"),
        "```cue\nlength: number\n```\n\noptional, computed, default 2, forces \
         replacement\n\nValue:\n```cue\nvalue of pet.length\n```"
    );
    for (source, expected) in [
        ("a: p‸et", "pet: random_pet\n```\n\nresource"),
        ("a: p‸et", "The shop's mascot."),
        (
            "a: $aws.#Resource.aws_instance & {a‸mi: \"\"}",
            "Only a plan can tell",
        ),
        (
            "a: strings.To‸Upper(\"\")",
            "ToUpper: function(string) string",
        ),
        ("// The port.\na: b: 1\nc: a.b‸", "The port."),
        ("let p = pet\na: p‸.id", "value of pet"),
    ] {
        assert!(
            hover(source).contains(expected),
            "{source}: {}",
            hover(source)
        );
    }
    assert!(!hover("a: pet.i‸d").contains("replace"));
    assert_eq!(hover("a: noth‸ing"), "");
}

#[test]
fn sensitive_values_are_not_shown() {
    for source in [
        "a: $random.#Resource.random_password\nb: a.res‸ult",
        "a‸: *\"hunter2\" | string @sensitive()",
        "a: {b‸: *\"hunter2\" | string} @sensitive()",
    ] {
        let shown = hover(source);
        assert!(
            shown.contains("sensitive")
                && !shown.contains("value of")
                && !shown.contains("hunter2"),
            "{shown}"
        );
    }
}

#[test]
fn documentation_cannot_become_images_or_html() {
    assert_eq!(markdown::text("Use `a_b` *now*.\u{1b}"), "Use `a_b` *now*.");
    assert_eq!(
        markdown::text("![a](b) <img> \\<i> `<b>`"),
        "!\\[a](b) \\<img> \\\\\\<i> \\<b>"
    );
    assert_eq!(markdown::code("\"```\""), "````cue\n\"```\"\n````");
}

#[test]
fn symbols_form_a_tree_with_types() {
    fn outline(symbols: &[Symbol]) -> String {
        symbols
            .iter()
            .map(|symbol| {
                format!(
                    "{}:{}({})",
                    symbol.name,
                    symbol.detail,
                    outline(&symbol.children)
                )
            })
            .collect::<Vec<_>>()
            .join(" ")
    }
    let source = "package demo\nlet n = 1\nweb: \"a-b\": $random.#Resource.random_pet & {length: \
                  n}\nif true {#D: [string]: _}\n";
    let symbols = snapshot(source).document_symbols(&Surroundings, Path::new(MAIN));
    assert_eq!(
        outline(&symbols),
        "n:() web:(\"a-b\":random_pet(length:())) #D:([string]:())"
    );
    assert_eq!(symbols[1].children[0].kind, NameKind::Resource);
}

//! Quick fixes and formatting.

use pravo_tests::support::sandbox::Sandbox;
use serde_json::{Value, json};

use super::HEAD;
use super::client::{Client, apply};

#[test]
fn a_fix_removes_its_error() {
    let sandbox = Sandbox::initialised(HEAD);
    let mut client = Client::start(&sandbox);
    let without_providers = "package demo\n\n";
    for (head, mistake, title) in [
        (HEAD, "pet: seperator: \"-\"", "Change to separator"),
        (
            HEAD,
            "a: $random.#Resource.random_pett",
            "Change to random_pet",
        ),
        (
            HEAD,
            "a: $random.#Resourse.random_pet",
            "Change to #Resource",
        ),
        (HEAD, "a: pett.id", "Change to pet"),
        (HEAD, "a: \"\\(pet.lenght)\"", "Change to length"),
        (HEAD, "pet: $depend_on: []", "Change to $depends_on"),
        (
            HEAD,
            "pet: $lifecycle: prevent_destory: true",
            "Change to prevent_destroy",
        ),
        (HEAD, "$settings: refrsh: \"never\"", "Change to refresh"),
        (HEAD, "#A: port: int, a: #A & {prot: 1}", "Change to port"),
        (
            HEAD,
            "a: $random.#Resource.random_pet {length: 1}",
            "Insert &",
        ),
        (
            HEAD,
            "size: 3, a: {size: size}",
            "Quote the label, to refer to the outer size",
        ),
        (HEAD, "a: json.Marshal(1)", "Import \"encoding/json\""),
        (
            HEAD,
            "a: cidr.Netmask(\"10.0.0.0/8\")",
            "Import \"pravo.dev/cidr\"",
        ),
        (
            without_providers,
            "$random: random.#Provider",
            "Import \"pravo.dev/providers/hashicorp/random\"",
        ),
    ] {
        let text = format!("{head}{mistake}\n");
        assert!(!client.set("main.cue", &text).is_empty(), "{mistake}");
        let actions = client.ask("codeAction", "main.cue", head.len());
        assert_eq!(actions[0]["title"], title, "{mistake}: {actions}");
        let fixed = apply(
            &text,
            &actions[0]["edit"]["changes"][client.uri("main.cue")][0],
        );
        assert_eq!(client.set("main.cue", &fixed), [Value::Null; 0], "{fixed}");
    }
    for mistake in [
        "pet: length: 3",
        "pet: unheard_of: 1",
        "a: {port: 1, part: 2}, b: a.port & a.part",
    ] {
        assert!(
            !client
                .set("main.cue", &format!("{HEAD}{mistake}\n"))
                .is_empty()
        );
        assert_eq!(
            client.ask("codeAction", "main.cue", HEAD.len()),
            json!([]),
            "{mistake}"
        );
    }
}

#[test]
fn formatting_is_that_of_fmt_with_the_line_breaks_of_the_document() {
    let text = "package demo\n\na:   1\nbcd: {\n    e: 2\n}\n\nf: 3\n";
    let sandbox = Sandbox::with(text);
    sandbox.pravo("fmt").exits(0);
    let mut client = Client::start(&sandbox);
    for line_break in ["\n", "\r\n"] {
        let (text, formatted) = (
            text.replace('\n', line_break),
            sandbox.read("main.cue").unwrap().replace('\n', line_break),
        );
        client.set("main.cue", &text);
        assert_eq!(
            apply(&text, &client.ask("formatting", "main.cue", 0)[0]),
            formatted
        );
        client.set("main.cue", &formatted);
        assert_eq!(client.ask("formatting", "main.cue", 0), json!([]));
    }
    client.set("main.cue", "a:   {");
    assert_eq!(client.ask("formatting", "main.cue", 0), Value::Null);
}

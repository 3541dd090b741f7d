//! Renaming: what is written, what is refused, and that no plan destroys anything afterwards.

use pravo_tests::support::sandbox::Sandbox;
use serde_json::json;

use super::client::{Client, apply, position};
use super::{HEAD, MODULE};

const DEFINITIONS: &str =
    "#Pet: $random.#Resource.random_pet\nstage: *\"dev\" | \"prod\" @tag(stage)\n";

/// Renames what is at the `‸` in the text of `main.cue`, writes the edits to disk, and returns the
/// new text or the refusal.
fn rename(
    sandbox: &Sandbox,
    client: &mut Client,
    marked: &str,
    new_name: &str,
) -> Result<String, String> {
    let text = marked.replace('‸', "");
    sandbox.write("main.cue", &text);
    client.set("main.cue", &text);
    let at = position(&text, marked.find('‸').unwrap());
    let response =
        client.response("textDocument/rename", json!({"textDocument": {"uri": client.uri("main.cue")}, "position": at, "newName": new_name}));
    let Some(changes) = response["result"]["changes"].as_object() else {
        return Err(response["error"]["message"].as_str().unwrap().to_owned());
    };
    for (uri, edits) in changes {
        let name = uri.rsplit('/').next().unwrap();
        sandbox.write(
            name,
            edits
                .as_array()
                .unwrap()
                .iter()
                .rev()
                .fold(sandbox.read(name).unwrap(), |text, edit| apply(&text, edit)),
        );
    }
    Ok(sandbox.read("main.cue").unwrap())
}

#[test]
fn references_are_updated_and_the_move_is_written() {
    let sandbox = Sandbox::initialised(HEAD);
    let mut client = Client::start(&sandbox);
    for (before, name, after) in [
        (
            "‸a: #Pet & {length: 1}\nx: \"\\(a.id)\"",
            "b",
            "b: #Pet & {$from: \"a\", length: 1}\nx: \"\\(b.id)\"",
        ),
        (
            "a: #Pet & { // Note.\n\tlength: 1\n}\nx: ‸a.id",
            "b",
            "b: #Pet & { // Note.\n\t$from: \"a\"\n\tlength: 1\n}\nx: b.id",
        ),
        ("‸a: #Pet & {}", "b", "b: #Pet & {$from: \"a\"}"),
        (
            "‸a: #Pet // Note.",
            "b",
            "b: #Pet // Note.\nb: $from: \"a\"",
        ),
        (
            "g: {‸a: #Pet, c: 1}",
            "b",
            "g: {b: #Pet, b: $from: \"g.a\", c: 1}",
        ),
        (
            "g: ‸a: #Pet\nx: [g.a.id, g[\"a\"].id]",
            "my-b",
            "g: \"my-b\": #Pet\ng: \"my-b\": $from: \"g.a\"\nx: [g.\"my-b\".id, g[\"my-b\"].id]",
        ),
        (
            "g: ‸a: #Pet & {}\nx: [for one in g {one.id}]",
            "b",
            "g: b: #Pet & {$from: \"g.a\"}\nx: [for one in g {one.id}]",
        ),
        ("‸g: a: #Pet", "h", "h: a: #Pet\nh: $from: \"g\""),
        (
            "o: #Pet & {‸_a: #Pet & {}, prefix: _a.id}",
            "_b",
            "o: #Pet & {_b: #Pet & {$from: \"o._a\"}, prefix: _b.id}",
        ),
        (
            "#Web: {a: #Pet}\n‸web: #Web & {}",
            "site",
            "#Web: {a: #Pet}\nsite: #Web & {$from: \"web\"}",
        ),
        (
            "‸g: {[string]: #Pet, a: {}}",
            "h",
            "h: {$from: \"g\", [string]: #Pet, a: {}}",
        ),
        // Earlier renames may or may not have been applied.
        (
            "‸b: #Pet & {$from: \"a\"}",
            "c",
            "c: #Pet & {$from: [\"b\", \"a\"]}",
        ),
        (
            "‸c: #Pet & {$from: [\"b\", \"a\"]}",
            "a",
            "a: #Pet & {$from: [\"c\", \"b\"]}",
        ),
        (
            "h: {$from: \"g\", ‸a: #Pet & {}}",
            "b",
            "h: {$from: \"g\", b: #Pet & {$from: [\"h.a\", \"g.a\"]}}",
        ),
        (
            "‸g: {b: #Pet & {$from: \"g.a\"}}",
            "h",
            "h: {$from: \"g\", b: #Pet & {$from: [\"g.b\", \"g.a\"]}}",
        ),
        // The move holds for all tags.
        (
            "if stage == \"dev\" {a: length: 1}\n‸a: #Pet & {}",
            "b",
            "if stage == \"dev\" {b: length: 1}\nb: #Pet & {$from: \"a\"}",
        ),
        (
            "if stage == \"dev\" {‸a: #Pet & {}}\nif stage == \"prod\" {a: #Pet & {}}",
            "b",
            "if stage == \"dev\" {b: #Pet & {$from: \"a\"}}\nif stage == \"prod\" {b: #Pet & \
             {$from: \"a\"}}",
        ),
        (
            "if stage == \"prod\" {‸a: #Pet & {}}",
            "b",
            "if stage == \"prod\" {b: #Pet & {$from: \"a\"}}",
        ),
        (
            "‸g: {if stage == \"prod\" {a: #Pet}}",
            "h",
            "h: {$from: \"g\", if stage == \"prod\" {a: #Pet}}",
        ),
        // In a definition, the move is relative.
        (
            "#Web: {‸a: #Pet & {}}\nweb: #Web & {a: length: 1}\ng: web: #Web\nx: web.a.id",
            "b",
            "#Web: {b: #Pet & {$from: \"./a\"}}\nweb: #Web & {b: length: 1}\ng: web: #Web\nx: web.b.id",
        ),
        (
            "#Web: ‸a: #Pet\nweb: #Web",
            "b",
            "#Web: b: #Pet\n#Web: b: $from: \"./a\"\nweb: #Web",
        ),
        (
            "#Web: {‸b: #Pet & {$from: \"./a\"}}\nweb: #Web",
            "c",
            "#Web: {c: #Pet & {$from: [\"./b\", \"./a\"]}}\nweb: #Web",
        ),
        // These have no object to keep.
        (
            "‸x: {id: pet.id, env: stage}",
            "y",
            "y: {id: pet.id, env: stage}",
        ),
        (
            "‸a: $local.#Data.local_file & {filename: \"f\"}",
            "b",
            "b: $local.#Data.local_file & {filename: \"f\"}",
        ),
        (
            "‸size: 3\na: #Pet & {length: size}",
            "words",
            "words: 3\na: #Pet & {length: words}",
        ),
        (
            "x: [for ‸n in [1] {n}]",
            "number_",
            "x: [for number_ in [1] {number_}]",
        ),
        ("‸#A: #Pet\na: #A", "#B", "#B: #Pet\na: #B"),
        (
            "‸$r: random.#Provider\na: $r.#Resource.random_pet",
            "$s",
            "$s: random.#Provider\na: $s.#Resource.random_pet",
        ),
    ] {
        let renamed = rename(
            &sandbox,
            &mut client,
            &format!("{HEAD}{DEFINITIONS}{before}\n"),
            name,
        );
        assert_eq!(
            renamed
                .as_ref()
                .map(|text| &text[HEAD.len() + DEFINITIONS.len()..]),
            Ok(format!("{after}\n").as_str()),
            "{before}"
        );
    }
}

#[test]
fn what_could_change_an_object_is_refused() {
    let sandbox = Sandbox::initialised(HEAD);
    let mut client = Client::start(&sandbox);
    for (text, name, reason) in [
        (
            "#Web: {‸size: *1 | int}\nweb: #Web",
            "b",
            "inside a definition",
        ),
        (
            "#Web: {‸a: #Pet}\nweb: #Web\nx: #Pet & {keepers: {for k, _ in web {(k): k}}}",
            "b",
            "would change",
        ),
        (
            "#Web: {a: #Pet}\nweb: #Web & {‸a: length: 1}",
            "b",
            "also stands for other fields",
        ),
        (
            "#B: {on: bool, if on {a: #Pet}}\n‸g: #B & {on: len(stage) > 9}",
            "h",
            "may have some under its conditions",
        ),
        (
            "#B: {n: [...int], a: [for i in n {#Pet}]}\n‸g: b: and([#B])",
            "h",
            "may have some under its conditions",
        ),
        (
            "#B: {dev: {}, prod: {}, big: a: #Pet}\n‸g: #B[stage]",
            "h",
            "may have some under its conditions",
        ),
        (
            "for n in [\"x\"] {(n): ‸a: #Pet}",
            "b",
            "inside a comprehension",
        ),
        (
            "g: [Name=string]: #Pet & {prefix: \"\\(Name)-\\(pet.id)\"}\ng: ‸a: {}",
            "b",
            "the pattern at main.cue:14",
        ),
        (
            "g: ‸a: #Pet\nif stage == \"prod\" {h: {for n, _ in g {(n): #Pet}}}",
            "b",
            "main.cue:15 uses g as a whole",
        ),
        (
            "g: {[string]: #Pet, [=~\"^a\"]: length: 1, ‸a: {}}",
            "b",
            "g.a depends on its name, and would change",
        ),
        (
            "‸g: {if len(stage) > 9 {a: #Pet}}",
            "h",
            "may have some under its conditions",
        ),
        (
            "‸g: a: #Pet\nif stage == \"prod\" {x: #Pet & {length: len(g)}}",
            "h",
            "main.cue:15 would take its $from for a member",
        ),
        (
            "g: ‸a: #Pet\nif stage == \"prod\" {g: [=~\"^a\"]: length: 5}",
            "b",
            "with the variables stage=prod, g.a depends on its name",
        ),
        (
            "g: ‸a: #Pet\nfor n in [if stage == \"prod\" {\"a\"}] {g: (n): length: 5}",
            "b",
            "with the variables stage=prod",
        ),
        (
            "g: {$from: \"old\", a: #Pet}\n‸c: #Pet",
            "old",
            "the $from of g.a names old.a",
        ),
        ("‸a: #Pet\n$forget: [\"b\"]", "b", "$forget names b"),
        (
            "‸a: #Pet & {$from: \"\\(stage)\"}",
            "b",
            "the $from of a is not a literal",
        ),
        (
            "#Web: {a: #Pet & {$from: \"old\"}, $from?: _}\n‸web: #Web & {}",
            "site",
            "a record at web.a would not move to site.a",
        ),
        (
            "‸a: #Pet\nc: #Pet & {$from: \"b\"}",
            "b",
            "the $from of c names b",
        ),
        ("‸a: #Pet", "pet", "already in use"),
        ("‸a: #Pet\nx: {b: 1, y: a.id}", "b", "already in use"),
        ("‸a: #Pet\nx: a.id", "my-b", "has to be an identifier"),
        ("‸a: #Pet", "_b", "another meaning"),
        ("a: #Pet & {‸length: 1}", "size", "schema"),
        ("‸a: #Pet\nx: {", "b", "syntax errors"),
        (
            "‸a: #Pet\nx: #Pet & {length: 1 & 2}",
            "b",
            "the root has an error",
        ),
    ] {
        let refusal = rename(
            &sandbox,
            &mut client,
            &format!("{HEAD}{DEFINITIONS}{text}\n"),
            name,
        )
        .expect_err(text);
        assert!(refusal.contains(reason), "{text}: {refusal}");
    }
    sandbox.write("cue.mod/module.cue", MODULE);
    sandbox.write("prod/main.cue", "package demo\npet: prefix: \"prod\"\n");
    let refusal = rename(
        &sandbox,
        &mut client,
        &HEAD.replace("\npet:", "\n‸pet:"),
        "dog",
    )
    .unwrap_err();
    assert!(refusal.contains("several roots may have it"), "{refusal}");
}

fn apply_moves(sandbox: &Sandbox) {
    let output = sandbox.pravo("apply --auto-approve").exits(0).stdout;
    assert!(
        output.contains("has moved to") && output.contains("0 added, 0 changed, 0 destroyed"),
        "{output}"
    );
}

#[test]
fn no_plan_destroys_anything_whichever_renames_have_been_applied() {
    let first =
        format!("{HEAD}{DEFINITIONS}web: {{\n\ta: #Pet & {{length: 1}}\n\tother: #Pet\n}}\n")
            .replace('\n', "\r\n");
    let renames = [
        ("\ta:", "b"),
        ("\nweb:", "site"),
        ("\tb:", "c"),
        ("\nsite:", "shop"),
    ];
    for applied_after in 0..renames.len() {
        let sandbox = Sandbox::initialised(&first);
        sandbox.write(
            "more.cue",
            "package demo\nuser: #Pet & {prefix: web.a.id}\n",
        );
        sandbox.pravo("apply --auto-approve").exits(0);
        let (mut client, mut text) = (Client::start(&sandbox), first.clone());
        for (done, (label, name)) in renames.into_iter().enumerate() {
            if done == applied_after && done > 0 {
                apply_moves(&sandbox);
            }
            text = rename(
                &sandbox,
                &mut client,
                &text.replacen(label, &format!("{}‸{}", &label[..1], &label[1..]), 1),
                name,
            )
            .unwrap();
        }
        assert_eq!(text.matches('\n').count(), text.matches("\r\n").count());
        apply_moves(&sandbox);
        sandbox.pravo("plan --detailed-exitcode").exits(0);
    }
}

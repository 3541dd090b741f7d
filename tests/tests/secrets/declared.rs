//! `@sensitive()` hides a value wherever it is declared, or gets a warning.

use crate::policies::root;

const USE: &str = "stage: string @tag(stage)\napp: #Pet & {keepers: all, prefix: \"visible\"}";

#[test]
fn a_mark_reaches_the_value_and_its_tag() {
    let sandbox = root(&format!("all: api: string @tag(word)\n{USE}"));
    sandbox.pravo("mod init example.com/p").exits(0);
    sandbox.write("lib/lib.cue", "package lib\n#Secret: string @sensitive()");
    for mark in [
        "all: [string]: string @sensitive()",
        "all: [=~\"^a\"]: _ @sensitive()",
        "all: api?: string @sensitive()",
        "#Secret: string @sensitive(), all: [string]: #Secret",
        "#Secret: string @sensitive(), #Key: #Secret, all: api: *null | #Key",
        "#Map: {...} @sensitive(), all: #Map",
        "#Map: [string]: string @sensitive(), all: {#Map}",
        "all: {api: =~\"^l\"} | {api: =~\"^x\"} @sensitive()",
        "import \"example.com/p/lib\"\nall: api: lib.#Secret",
    ] {
        sandbox.write("mark.cue", format!("package p\n{mark}"));
        let ran = sandbox.pravo("plan -t word=lantern -t stage=dev").exits(0);
        let shown = ran.stdout + &ran.stderr;
        let found = ["lantern", "Warning", "visible", "stage=dev"].map(|one| shown.contains(one));
        assert_eq!(found, [false, false, true, true], "{mark}\n{shown}");
        sandbox
            .pravo("eval -t word=lantern")
            .exits(1)
            .says(&["a variable sets a sensitive field"]);
    }
}

#[test]
fn a_mark_works_in_lists_loops_and_groups() {
    let sandbox = root("");
    for code in [
        "_l: [...{key: string @sensitive()}] & [{key: WORD}], a: #Pet & {prefix: _l[0].key}",
        "#S: string @sensitive(), _l: [...#S] & [WORD], a: #Pet & {prefix: _l[0]}",
        "for one in [{key: WORD @sensitive()}] {a: #Pet & {prefix: one.key}}",
        "_m: [_]: _ @sensitive(), _m: a: WORD, for k, v in _m {(k): #Pet & {prefix: v}}",
        "#Key: WORD @sensitive(), a: #Pet & {prefix: #Key}",
        "a: #Pet & {keepers: [string]: _ @sensitive(), keepers: key: WORD}",
        "pets: [string]: #Pet @sensitive(), pets: a: prefix: WORD",
        "#Login: {prefix: WORD, ...} @sensitive(), a: #Pet & #Login & {$lifecycle: prevent_destroy: true}",
        "#Any: {...} @sensitive(), all: #Any & {key: WORD, a: #Pet & {prefix: key}}",
        "#Login: {key: WORD} @sensitive(), g: {#Login, l: [\"a\"], for k in l {(k): #Pet & {prefix: g.key}}}",
        "#Group: a: #Pet & {prefix: WORD}, group: #Group @sensitive()",
    ] {
        let code = code.replace("WORD", "\"lantern\"");
        sandbox.write("main.cue", format!("package p\n{code}"));
        let shown = sandbox.pravo("plan").exits(0).prints(&["1 to add"]).stdout;
        assert!(!shown.contains("lantern"), "{code}\n{shown}");
    }
}

#[test]
fn errors_hide_a_marked_tag() {
    let sandbox = root("");
    for (code, message) in [
        (
            r#"#S: =~"^x" @sensitive(), word: #S @tag(word)"#,
            "a (sensitive value) is invalid",
        ),
        (
            r#"#S: {...} @sensitive(), all: #S & {word: =~"^x" @tag(word)}"#,
            "a (sensitive value) is invalid",
        ),
        (
            "#S: int @sensitive(), word: #S @tag(word,type=int)",
            "the variable word expects a value of type int\n",
        ),
    ] {
        sandbox.write("main.cue", format!("package p\n{code}"));
        let shown = sandbox.pravo("plan -t word=lantern").exits(1).stderr;
        assert!(
            shown.contains(message) && !shown.contains("lantern"),
            "{shown}"
        );
    }
}

#[test]
fn a_mark_without_effect_is_refused_and_its_secret_is_not_shown() {
    let sandbox = root("");
    for code in [
        "a: \"hunter2\"\n@sensitive()",
        "a: {@sensitive(), b: \"hunter2\"}",
        "a: [...{int, @sensitive()}]",
        "a: \"hunter2\" @sensitve()",
        "a: \"hunter2\" & int @Sensitive()",
    ] {
        sandbox.write("main.cue", format!("package p\n{code}"));
        for command in [
            "validate",
            "plan --json",
            "apply --auto-approve",
            "output a",
        ] {
            let ran = sandbox.pravo(command).exits(1);
            let shown = ran.stdout + &ran.stderr;
            assert!(shown.contains("() has no effect"), "{command}: {shown}");
            assert!(!shown.contains("hunter2"), "{command}: {shown}");
        }
    }

    for code in ["a: 1 @insensitive()", "a: 1 @sensitivity(low)"] {
        sandbox.write("main.cue", format!("package p\n{code}"));
        sandbox.pravo("validate").exits(0);
    }
}

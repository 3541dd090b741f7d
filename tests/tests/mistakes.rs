//! The mistakes of newcomers get advice, and similar code that is correct gets none.

use pravo_tests::support::sandbox::{Ran, Sandbox};

const PROVIDERS: &str = r#"package demo
import "pravo.dev/providers/hashicorp/local"
import "pravo.dev/providers/hashicorp/random"
$local:  local.#Provider
$random: random.#Provider
"#;

/// Plans code in which `PET` and `FILE` stand for types.
fn plan(sandbox: &Sandbox, code: &str) -> Ran {
    let code = code
        .replace("PET", "$random.#Resource.random_pet")
        .replace("FILE", "$local.#Resource.local_file");
    sandbox.write("more.cue", format!("package demo\n{code}\n"));
    sandbox.pravo("plan")
}

#[test]
fn errors_show_a_way_out() {
    let sandbox = Sandbox::initialised(PROVIDERS);
    for (code, advice) in [
        (
            "for n in [1, 2] {a: PET & {length: n}}",
            "every iteration declares the same field, a",
        ),
        ("a: $random.#Resource.pet", "any prefix such as random_"),
        (
            "a: $local.#Resource.random_pet",
            "belongs to hashicorp/random",
        ),
        (
            "a: $random.#Data.random_pet",
            "is in #Resource, not in #Data",
        ),
        (
            "a: PET, b: random_pet.a.id",
            "write a instead of random_pet.a",
        ),
        ("a: PET, b: PET & {prefix: a}", "as in a.id"),
        (
            "g: a: PET, b: PET & {prefix: g.a.name}",
            "provider docs hashicorp/random random_pet",
        ),
        (
            r#"prefix: "a", a: PET & {prefix: "\(prefix)-x"}"#,
            r#"quote the label to refer to the outer field instead: "prefix": "\(prefix)-x""#,
        ),
        (
            "prefix: PET, a: PET & {prefix: prefix.id}",
            r#""prefix": prefix.id"#,
        ),
        (
            "t: string @tag(token) @sensitive(), a: PET & {prefix: t}",
            "PRAVO_TAG_TOKEN",
        ),
        (
            r#"for n in ["a"] {n: PET & {prefix: n}}"#,
            "in parentheses: (n)",
        ),
        (
            "a: PET & {length: 2, $lifecycle: ignore_changes: [length]}",
            "write \"length\"",
        ),
        ("a: PET & {$from: old.name}", "write \"old.name\""),
        (
            "_b: length: 2, a: PET & _b & {length: 3}",
            "length: *VALUE | int",
        ),
        ("n: 2 | int, a: PET & {length: n}", "n has no default"),
        (
            "#S: {n: int, a: PET & {length: n}}, s: #S",
            "where #S is used",
        ),
        ("#S: {a: PET, ...}, s: #S & {b: a.id}", "write s.a"),
        (r#"a: [string]: PET, a: ["x"]"#, "its members are fields"),
        ("$other: local.#Provider", "each file has its own imports"),
        ("import \"./net\"", "no relative imports"),
        (
            "import \"example.com/demo/net\"",
            "if it is your own package",
        ),
        (r#"p: 1, a: p == 1 ? "x" : "y""#, "no operator ?:"),
        ("p: true, a: p ? {x: 1} : {}", "no operator ?:"),
        ("p: true, a: p ? [1] : []", "no operator ?:"),
        ("p: [], a: (len(p) > 0 ? 1 : 2)", "no operator ?:"),
        (r#"p: 1, a: "\(p > 0 ? 1 : 2)""#, "no operator ?:"),
        (r#"output "url" {}"#, "`$publish: name: value`"),
        (
            r#"b: "data-eng": 1, a: b.data-eng"#,
            r#"quote it: ."data-eng""#,
        ),
        (
            r#"b: "web-1": 1, a: PET & {length: b.web-1}"#,
            r#"quote it: ."web-1""#,
        ),
        (r#""my-pet": PET, a: my-pet.id"#, r#"parent."my-pet""#),
        (
            r#"#D: n: *14 | int, a: #D & {n: "30"}"#,
            r#""30" has the wrong type: expected int, found string"#,
        ),
        (
            r#"#D: n: *14 | int, a: #D & {n: "30"}"#,
            "write 30 without quotes",
        ),
        ("import \"json\"", "did you mean \"encoding/json\"?"),
    ] {
        plan(&sandbox, code).exits(1).says(&[advice]);
    }

    // Without their quotes, these would still not be integers.
    for text in ["1.5", "007"] {
        let code = format!(r#"#D: n: *14 | int, a: #D & {{n: "{text}"}}"#);
        let refused = plan(&sandbox, &code).exits(1);
        assert!(
            !refused.stderr.contains("without quotes"),
            "{}",
            refused.stderr
        );
    }
}

#[test]
fn a_missing_provider_instance_is_named() {
    let sandbox = Sandbox::initialised(PROVIDERS);
    plan(&sandbox, "a: $randon.#Resource.random_pet")
        .exits(1)
        .says(&["did you mean \"$random\""]);
    sandbox.write(
        "main.cue",
        PROVIDERS.replace(
            "$random: random.#Provider",
            "b: $random.#Resource.random_pet",
        ),
    );
    plan(&sandbox, "").exits(1).says(&[
        "declare the provider instance: `$random: random.#Provider`",
        "as in `$random: random.#Provider`, or remove the import",
    ]);
}

#[test]
fn code_without_the_intended_effect_gets_a_warning() {
    let sandbox = Sandbox::initialised(PROVIDERS);
    for (code, warning) in [
        ("a: {length: 2}", "declares no resources"),
        ("#S: a: PET", "declares no resources"),
        ("a?: PET", "a? is only a constraint"),
        (
            "for n in [1, 2] {n: PET}",
            "every iteration declares the same field",
        ),
        (
            "for n in [1, 2] {if true {n: PET}}",
            "every iteration declares the same field",
        ),
        (r#"settings: state: redb: path: "x""#, "\"$settings\"?"),
        (
            "settings: {n: 1, parallelism: 2}, a: settings.n",
            "\"$settings\"?",
        ),
        (r#"$state: s3: bucket: "b""#, "does not select the state"),
        (
            r#"#settings: state: s3: bucket: "b""#,
            "does not select the state",
        ),
        (
            r#"app: $settings: state: s3: bucket: "b""#,
            "does not select the state",
        ),
        (
            r#"terraform: backend: s3: bucket: "b""#,
            "does not select the state",
        ),
        (
            r#"forget: ["a"], $state: s3: bucket: "b""#,
            "does not select the state",
        ),
        ("a: PET, publish: name: a.id", "\"$publish\"?"),
        ("a: PET, $output: name: a.id", "\"$publish\"?"),
        ("a: PET, $outputs: name: a.id", "\"$publish\"?"),
        ("a: PET, $publsh: name: a.id", "\"$publish\"?"),
        (r#"forget: ["a"]"#, "\"$forget\"?"),
        (
            "c: enabled: true, if c.enabeld != _|_ {a: PET}",
            "\"enabled\"?",
        ),
    ] {
        plan(&sandbox, code).exits(0).says(&[warning]);
    }
    sandbox.write("_hidden.cue", "package demo");
    sandbox.write("net/net.cue", "package demo");
    plan(&sandbox, "")
        .exits(0)
        .says(&["_hidden.cue is not part", "net/net.cue is not part"]);
}

#[test]
fn similar_code_that_is_correct_gets_no_warning() {
    let sandbox = Sandbox::initialised(PROVIDERS);
    sandbox.write("_off.cue", "@ignore()\npackage demo");
    sandbox.write("lib/lib.cue", "package lib");
    sandbox.write("prod/main.cue", "package demo");
    sandbox.write("prod/pravo.lock", sandbox.read("pravo.lock").unwrap());
    let code = r#"
        settings: {state: "Ohio", colour: "red"}
        a?: PET
        a: prefix: settings.state
        #S: b?: PET
        publish: topic: PET
        outputs: name: a.id
        list: [for name in [1, 2] {name: 1}]
        for key, group in {x: 1} {group: (key): PET}
        c: {ipv4: true, ipv6?: bool}
        if c.ipv6 != _|_ {d: PET}
        e: {db1: 1, "db\(2)": 2}
        if e.db2 != _|_ {f: PET}
    "#;
    assert_eq!(plan(&sandbox, code).exits(0).stderr, "");
}

#[test]
fn command_lines_get_advice() {
    let sandbox = Sandbox::initialised(PROVIDERS);
    plan(
        &sandbox,
        "pet: PET, $publish: table: pet.id, stage: \"a\" @tag(stage)",
    )
    .exits(0);
    for (line, advice) in [
        ("plan -t stage=b", "stage: *VALUE | string"),
        ("plan --target random_pet.pet", "did you mean pet?"),
        ("plan main.cue", "omit the file"),
        ("apply main.cue", "omit the file"),
        ("plan --out x.cue", "read as part of the root"),
        ("plan --out ./x.tf", "read as part of the root"),
        ("apply -y", "--auto-approve"),
        ("up", "pravo apply"),
        ("preview", "pravo plan"),
    ] {
        sandbox.pravo(line).exits(1).says(&[advice]);
    }
    Sandbox::with("import \"hashicorp/random\"")
        .pravo("init")
        .exits(1)
        .says(&["\"pravo.dev/providers/hashicorp/random\""]);
}

#[test]
fn an_instance_that_does_not_reach_a_definition_is_refused() {
    let sandbox = Sandbox::initialised(
        r#"package demo
import "pravo.dev/providers/hashicorp/tls"
$tls: tls.#Provider
#M: {$tls: tls.#Provider, key: $tls.#Resource.tls_private_key & {algorithm: *"ED25519" | string}}
"#,
    );
    assert_eq!(plan(&sandbox, "m: #M").exits(0).stderr, "");
    for code in ["m: #M & {$tls: $tls}", "#N: {$own: $own}"] {
        plan(&sandbox, code).exits(1).says(&["refers to itself"]);
    }

    sandbox.write(
        "proxy.cue",
        "package demo\n$tls: proxy: [{from_env: false}]",
    );
    let omitted = "m is not given a provider instance for $tls";
    for (code, error) in [
        ("m: #M & {$tls: $tls}", r#""$tls": $tls"#),
        ("m: #M", omitted),
        (r#"a: #M & {"$tls": $tls}, m: #M"#, omitted),
        ("m: {#M}", omitted),
        ("_all: a: {}, for one in _all {m: #M & one}", omitted),
        (
            r#"#N: {$tls: #M.$tls, in: #M & {"$tls": $tls}}, m: #N"#,
            omitted,
        ),
        ("#N: m: #M, n: #N", omitted),
    ] {
        plan(&sandbox, code).exits(1).says(&[error]);
        sandbox.pravo("validate").exits(1).says(&[error]);
    }
    sandbox.pravo("apply --auto-approve").exits(1);
    assert_eq!(sandbox.read("pravo.state"), None);
    plan(&sandbox, r#"m: #M & {key: algorithm: "none"}"#)
        .exits(1)
        .says(&[omitted]);
    for code in [
        r#"m: #M & {"$tls": $tls}"#,
        r#"m: #M, m: "$tls": $tls"#,
        r#"g: m: #M, g: [string]: "$tls": $tls"#,
        r#"_with: "$tls": $tls, m: #M & _with"#,
        r#"let with = {"$tls": $tls}, m: #M, m: with"#,
        r#"_all: a: "$tls": $tls, for one in _all {m: #M & one}"#,
        r#"#N: m: #M, n: #N & {m: "$tls": $tls}"#,
        "m: #M & {$tls: {}}",
        "#N: m: #M & {$tls: {}}, n: #N",
        r#"#Unused: m: #M, m: #M & {"$tls": $tls}"#,
    ] {
        assert_eq!(plan(&sandbox, code).exits(0).stderr, "", "{code}");
    }
}

#[test]
fn a_terraform_address_in_from_gets_its_spelling() {
    let code = |field: &str, body: &str| {
        format!(
            r#"package site
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
{field}: $random.#Resource.random_pet & {{{body}}}"#
        )
    };
    let sandbox = Sandbox::with(&code("net: random_pet: name: web", ""));
    sandbox.pravo("init --approve").exits(0);
    sandbox.pravo("apply --auto-approve").exits(0);
    for from in [
        r#"module.net.random_pet.name["web"]"#,
        "module.net.random_pet.name.web",
    ] {
        sandbox.write("main.cue", code("pet", &format!("$from: {from:?}")));
        sandbox
            .pravo("plan")
            .exits(1)
            .says(&[r#"write $from: "net.random_pet.name.web""#]);
    }
}

#[test]
fn conflicting_defaults_are_both_shown() {
    let sandbox = Sandbox::initialised(PROVIDERS);
    for usage in [
        "a: PET & {length: v.n}",
        "a: PET & {length: v.n + 1}",
        r#"a: PET & {prefix: "x\(v.n)"}"#,
        "a: PET & {length: [1, 2, 3][v.n]}",
        "if v.n > 1 {a: PET}",
        "$publish: n: v.n",
        "#P: PET & {length: #D.n}, a: #P & {length: w}",
    ] {
        let code = format!("#D: n: *1 | int\nv: #D & {{n: *2 | int}}\nw: *2 | int\n{usage}");
        plan(&sandbox, &code).exits(1).says(&[
            "its defaults conflict",
            "^ one default",
            "^ another default",
            "*1 | int",
            "*2 | int",
        ]);
    }

    // Equal defaults do not conflict, even if a constraint rules them out.
    let ran = plan(
        &sandbox,
        "n: *1 | int, n: *1 | int, n: >1, a: PET & {length: n}",
    )
    .exits(1);
    assert!(!ran.stderr.contains("defaults conflict"), "{}", ran.stderr);
}

#[test]
fn an_address_can_be_pasted_into_a_shell() {
    let sandbox = Sandbox::initialised(PROVIDERS);
    let code = r#"teams: {"data-eng": logs: PET, "2024": [PET], "a-b": PET, "example.com": PET}"#;
    plan(&sandbox, code).exits(0);
    sandbox.pravo("apply --auto-approve").exits(0);

    for address in [
        r#"teams."data-eng".logs"#,
        r#"teams."2024"[0]"#,
        r#"teams."a-b""#,
    ] {
        let pasted = address.replace('"', "");
        sandbox
            .pravo(&format!("plan --replace {pasted}"))
            .exits(0)
            .prints(&[address, "1 to destroy"]);
        sandbox.pravo(&format!("state show {pasted}")).exits(0);
        sandbox.pravo(&format!("output {pasted}.id")).exits(0);
    }

    // Without its quotes, this is the address of something else.
    sandbox
        .pravo("plan --target teams.example.com")
        .exits(1)
        .says(&[r#"did you mean 'teams."example.com"'?"#]);
    sandbox
        .pravo("plan --target teams..a-b")
        .says(&["is not an address"]);
}

#[test]
fn the_documentation_of_a_type_is_found_by_its_name() {
    let sandbox = Sandbox::initialised(PROVIDERS);
    let docs = |arguments: &str| sandbox.pravo(&format!("provider docs {arguments}"));
    let page = docs("hashicorp/random random_pet").exits(0).stdout;
    for arguments in ["random_pet", "random random_pet"] {
        assert_eq!(docs(arguments).exits(0).stdout, page);
    }
    assert_eq!(
        docs("random").exits(0).stdout,
        docs("hashicorp/random").stdout
    );
    docs("null_resource").exits(0).prints(&["triggers"]);

    for arguments in ["random_p", "random _p", "hashicorp/random _p"] {
        docs(arguments)
            .exits(0)
            .prints(&["  random_password\n", "  random_pet\n"]);
    }
    docs("sensitive")
        .exits(0)
        .prints(&["  local_sensitive_file\n"]);

    docs("random_pett")
        .exits(1)
        .says(&["did you mean random_pet?"]);
    for arguments in ["aws_iam_role", "aws aws_iam_role"] {
        docs(arguments)
            .exits(1)
            .says(&["no provider or type named aws", "run pravo init"]);
    }
}

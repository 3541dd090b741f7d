//! Comparisons with `cue` 0.17.1, which stands in for 0.18 by enabling two experiments.

use std::path::Path;
use std::process::Command;

use fastrand::Rng;
use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::{Ran, Sandbox};
use serde_json::Value;

use super::{MODULE_FILE, NEW, OLD, module};

const EXPERIMENTS: &str = "@experiment(aliasv2,explicitopen)\n";
const SEEDS: u64 = 60;

/// Structs in the old and in the new syntax. `@` is the struct that they build on.
const PARTS: [[&str; 2]; 9] = [
    ["{@, b: 2}", "{@..., b: 2}"],
    ["{@, c: 3}", "{@, c: 3}"],
    // `cue` fails to open a struct that embeds a conjunction in the old way.
    ["{@, a: 5, d: 4}", "{(@ & {a: 5})..., d: 4}"],
    ["{@, e: 5}", "__closeAll({@..., e: 5})"],
    ["*{@, f: 6} | {a: 0}", "*{@, f: 6} | {a: 0}"],
    ["X={@, k: 8, g: X.k}", "{let X = self, @..., k: 8, g: X.k}"],
    [r#"{@, X="h-1": 7, h: X}"#, r#"{@..., "h-1"~(X): 7, h: X}"#],
    [
        "{@, i: {[K=string]: K, j: _}}",
        "{@..., i: {[string]~(K,_): K, j: _}}",
    ],
    ["@ & {b: 2}", "@ & {b: 2}"],
];

fn run(cue: &Path, sandbox: &Sandbox, line: &str) -> Ran {
    let mut command = Command::new(cue);
    command
        .args(line.split(' '))
        .current_dir(sandbox.path())
        .env("CUE_REGISTRY", "none")
        .env("CUE_CACHE_DIR", sandbox.path().join(".cache"));
    command.output().unwrap().into()
}

/// A version and a struct, which sometimes has the syntax of the other version.
fn part(random: &mut Rng, base: &str) -> (&'static str, String) {
    let version = random.choice([OLD, "v0.17.2", NEW, "v0.18.3"]).unwrap();
    let is_new = (version >= NEW) != (random.u8(..8) == 0);
    let text = random.choice(PARTS).unwrap()[usize::from(is_new)];
    (version, text.replace('@', base))
}

/// Writes a root and its library, and returns their code.
fn write_modules(seed: u64, ours: &Sandbox, theirs: &Sandbox) -> String {
    let (mut random, mut listing) = (Rng::with_seed(seed), String::new());
    let deps = "deps: \"example.com/lib@v0\": {v: \"v0.1.0\", default: true}\n";
    for (name, directory, head, base, deps) in [
        ("lib", "lib", "#Base: a: *1 | int\n#Part", "#Base", ""),
        (
            "app",
            ".",
            "import \"example.com/lib\"\nout",
            "lib.#Part",
            deps,
        ),
    ] {
        let (version, value) = part(&mut random, base);
        let code = format!("package {name}\n{head}: {value}\n");
        let experiments = if version >= NEW { EXPERIMENTS } else { "" };
        for (sandbox, version, top) in [(ours, version, ""), (theirs, OLD, experiments)] {
            sandbox.write(
                &format!("{directory}/{MODULE_FILE}"),
                module(name, version) + deps,
            );
            sandbox.write(&format!("{directory}/main.cue"), format!("{top}{code}"));
        }
        listing += &format!("// {version}\n{code}");
    }
    for sandbox in [ours, theirs] {
        sandbox.write(
            "cue.mod/local-module.cue",
            deps.replace('}', ", replaceWith: \"./lib\"}"),
        );
    }
    listing
}

#[test]
fn modules_of_mixed_versions_have_the_same_values() {
    let Some(cue) = program("cue") else {
        return;
    };
    let seeds = std::env::var("PRAVO_VERSIONS_SEEDS").map_or(SEEDS, |count| count.parse().unwrap());
    let value = |ran: Ran| serde_json::from_str::<Value>(&ran.stdout).ok();
    let (ours, theirs) = (Sandbox::new(), Sandbox::new());
    let (mut valid, mut differences) = (0, Vec::new());
    for seed in 0..seeds {
        let listing = write_modules(seed, &ours, &theirs);
        let expected = value(run(&cue, &theirs, "export"));
        let found = value(ours.pravo("eval --out json"));
        valid += u64::from(expected.is_some());
        if found != expected {
            differences.push(format!("{listing}expected {expected:?}\nfound {found:?}\n"));
        }
    }
    println!("{valid} of {seeds} programs are valid");
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert!((seeds / 3..seeds * 5 / 6).contains(&valid));
}

#[test]
fn generated_packages_are_valid_in_both_versions() {
    let Some(cue) = program("cue") else {
        return;
    };
    let sandbox = Sandbox::new();
    for line in [
        "new . --template local",
        "mod init",
        "init --approve",
        "mod gen",
    ] {
        sandbox.pravo(line).exits(0);
    }
    let test = "import \"pravo.dev/test\"\nt: test.#Test & {tags: a: 1, steps: [{command: \"plan\", tags: b: 2}]}\n";
    sandbox.write("uses/valid.cue", test);
    sandbox.write("uses/invalid.cue", test.replace("tags: b", "tagz: b"));
    let mut files = sandbox.files();
    files.retain(|(path, _)| {
        path.extension() == Some("cue".as_ref()) && !path.ends_with(MODULE_FILE)
    });
    let generated = Vec::from_iter(
        files
            .iter()
            .filter_map(|(path, _)| Some(path.parent()?.to_str()?.split_once("cue.mod/gen/")?.1)),
    );
    assert!(generated.contains(&"pravo.dev/providers/hashicorp/local"));
    for top in ["", EXPERIMENTS] {
        for (path, contents) in &files {
            std::fs::write(path, [top.as_bytes(), contents].concat()).unwrap();
        }
        run(
            &cue,
            &sandbox,
            &format!("vet -c=false . {}", generated.join(" ")),
        )
        .exits(0);
        run(&cue, &sandbox, "vet uses/valid.cue").exits(0);
        run(&cue, &sandbox, "vet uses/invalid.cue")
            .exits(1)
            .says(&["tagz: field not allowed"]);
    }
}

/// Places that no resource reads. `@` stands for a value.
const UNREAD_PLACES: [&str; 16] = [
    "#A: @",
    "_#A: b: [@]",
    "_a: b: @",
    "a: #B: #C: _d: @",
    "a: b!: @",
    "a: b?: @",
    "#A: b!: @",
    "a: {1, #B: @}",
    "#A: [string]: @",
    "#A: {if true {b: @}}",
    "#A: {on: bool, if on {b: @}}",
    "#A: *{b: @} | null",
    "#M: {#config: {...}}, m: #M & {#config: b: @}",
    "let L = {b: @}\n#A: L",
    "file: #B: @",
    "#A: $local.#Resource.local_file & {_b: @}",
];

const VALUES_TO_VET: [&str; 11] = [
    "1 & 2",
    "400 & <=365",
    "close({x: 1}) & {y: 1}",
    "[1, 2] & [1]",
    r#"("x" | "y") & "z""#,
    "file.filename & int",
    "file.id & int",
    "{x: *null | {y: int}, z: x.y}",
    "int",
    r#"{x: string, y: "\(x)-\(file.id)"}"#,
    "{x!: int, y: x + 1}",
];

#[test]
fn validate_refuses_what_cue_vet_refuses() {
    let Some(cue) = program("cue") else {
        return;
    };
    let head = r#"package demo
import "pravo.dev/providers/hashicorp/local"
$local: local.#Provider
file: $local.#Resource.local_file & {filename: "out/file", content: "text"}
"#;
    let sandbox = Sandbox::with(head);
    for line in ["mod init", "init --approve", "mod gen"] {
        sandbox.pravo(line).exits(0);
    }

    let mut refusals = 0;
    let mut differences = Vec::new();
    for place in UNREAD_PLACES {
        for value in VALUES_TO_VET {
            let code = place.replace('@', value);
            sandbox.write("main.cue", format!("{head}{code}\n"));
            let theirs = run(&cue, &sandbox, "vet -c=false .");
            let ours = sandbox.pravo("validate");
            refusals += usize::from(theirs.code != 0);
            if (theirs.code == 0) != (ours.code == 0) {
                differences.push(format!("{code}\n{}{}", theirs.stderr, ours.stderr));
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert!((60..90).contains(&refusals), "{refusals} were refused");
}

//! Commands that run in several roots, as with `./...`.

mod advice;
mod applying;
mod backends;
mod branches;
mod colleagues;
mod deleted;
mod discovery;
mod histories;
mod kills;
mod moves;
mod objects;
mod oracle;
mod overview;
mod planning;
mod readers;
mod saved;
mod saved_readers;
mod selection;
mod shared_roots;
mod stage_files;
mod stages;
mod unknowns;

use std::path::Path;
use std::process::Command;

use pravo_tests::support::sandbox::{Ran, Sandbox};
use serde_json::Value as Json;

const APPLY: &str = "apply ./... --auto-approve";

/// `terraform_data` needs no installation, and its `output` is known only after an apply.
const CUE_HEAD: &str = r#"package root
import "pravo.dev/providers/builtin/terraform"
$core: terraform.#Provider
#Data: $core.#Resource.terraform_data
"#;

const NETWORK: &str = r#"
subnet: #Data & {input: "one", triggers_replace: "one"}
$publish: {"subnet": subnet.output, zone: "a"}
"#;

const SHOP: &str = "server: #Data & {triggers_replace: $roots.network.subnet}";

/// Writes a root in CUE that reads the given roots.
fn write_cue(repository: &Sandbox, root: &str, publishers: &[&str], code: &str) {
    let text = format!(
        "{CUE_HEAD}$roots: {{...}}\n{}{code}\n",
        settings_for(publishers)
    );
    repository.write(&format!("{root}/main.cue"), text);
}

fn settings_for(publishers: &[&str]) -> String {
    let line = |name| format!("$settings: roots: {name}: redb: path: \"../{name}/pravo.state\"\n");
    publishers.iter().map(line).collect()
}

/// A `terraform_remote_state` for the default state of a project next to the reader.
fn remote_state(publisher: &str) -> String {
    format!(
        r#"data "terraform_remote_state" "{publisher}" {{
  backend = "local"
  config  = {{ path = "../{publisher}/terraform.tfstate" }}
}}
"#
    )
}

/// `shop` reads `network`, and `dns` stands alone. Nothing has been applied.
fn three_roots() -> Sandbox {
    let repository = Sandbox::new();
    write_cue(&repository, "network", &[], NETWORK);
    write_cue(&repository, "shop", &["network"], SHOP);
    write_cue(&repository, "dns", &[], r#"zone: #Data & {input: "one"}"#);
    repository.pravo("init ./... --approve").exits(0);
    repository
}

/// Replaces every `from` in a file.
fn edit(repository: &Sandbox, file: &str, from: &str, to: &str) {
    let text = repository.read(file).expect("the file exists");
    assert!(text.contains(from), "no {from:?} in {text}");
    repository.write(file, text.replace(from, to));
}

/// Replaces the string `"one"` in a file.
fn change_input(repository: &Sandbox, file: &str) {
    edit(repository, file, r#""one""#, r#""two""#);
}

fn addresses(repository: &Sandbox, root: &str) -> String {
    let listed = repository.pravo(&format!("-C {root} state list"));
    listed.exits(0).stdout
}

fn copy_contents(from: &Path, to: &Path) {
    let copied = Command::new("cp")
        .arg("-a")
        .arg(from.join("."))
        .arg(to)
        .status();
    assert!(copied.expect("cp can be started").success());
}

fn json_lines(ran: &Ran) -> Vec<Json> {
    let parse = |line| serde_json::from_str(line).expect("each line is JSON");
    ran.stdout.lines().map(parse).collect()
}

/// The roots of a JSON document with their statuses, as in `dns:changes network:failed`.
fn statuses(document: &Json) -> String {
    let roots = document["roots"].as_array().expect("there are roots");
    let pairs = roots
        .iter()
        .map(|root| format!("{}:{}", root["root"], root["status"]));
    pairs.collect::<Vec<_>>().join(" ").replace('"', "")
}

/// The statuses in the last line of a command with `--json`, which has to exit with `code`.
#[track_caller]
fn final_statuses(repository: &Sandbox, command: &str, code: i32) -> String {
    let ran = repository.pravo(&format!("{command} --json")).exits(code);
    statuses(json_lines(&ran).last().expect("there is a line"))
}

//! Runs `matrix.txt`, which takes planted secrets through every command. With `--nocapture`, it
//! prints the matrix that it has found.

use std::thread;

use pravo_tests::support::sandbox::Sandbox;
use pravo_tests::support::terminal::on_terminal;

use super::planted::{Planted, fixture, kinds_in};

/// The options that select what a command prints, or where.
const FORMATS: [&str; 10] = [
    "--format",
    "--full",
    "--json",
    "--junit",
    "--markdown",
    "--html",
    "--out",
    "--raw",
    "--summary",
    "--verbose",
];

/// These work on a provider or on the source code of a module, and evaluate no root of the user's.
const WITHOUT_ROOT: [&str; 13] = [
    "mod get",
    "mod publish",
    "new",
    "mod tidy",
    "provider attach-manifest",
    "provider build",
    "provider install",
    "provider new",
    "provider publish",
    "provider serve",
    "provider test",
    "provider update-sdk",
    "provider wit",
];

struct Row {
    step: String,
    /// For CUE and for HCL.
    expected: Vec<String>,
}

fn rows() -> Vec<Row> {
    let text = std::fs::read_to_string(fixture("matrix.txt")).unwrap();
    let row = |line: &str| {
        let mut cells = line.split('|').map(|cell| cell.trim().to_owned());
        Row {
            step: cells.next().unwrap(),
            expected: cells.collect(),
        }
    };
    text.lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(row)
        .collect()
}

/// The status and the text of a step that produces any.
fn take_step(planted: &mut Planted, step: &str) -> Option<(i32, String)> {
    match step.split_once(' ').unwrap_or((step, "")) {
        ("pravo", "lsp") => return Some((0, planted.editor())),
        ("pravo", line) => {
            let ran = planted.pravo(line);
            return Some((ran.code, ran.stdout + &ran.stderr));
        }
        ("terraform", line) => {
            let ran = planted.terraform(line);
            return Some((ran.code, ran.stdout + &ran.stderr));
        }
        ("terminal", line) => {
            let ran = on_terminal(&planted.command(line));
            return Some((ran.code, ran.stdout));
        }
        ("search", name) => {
            return Some(
                planted
                    .contents(name)
                    .map_or((1, String::new()), |text| (0, text)),
            );
        }
        ("add", stem) => planted.add(stem),
        ("copy", path) => planted.copy(path),
        ("touch", name) => planted.root.write(name, ""),
        ("remove", prefix) => planted.remove(prefix),
        ("rotate", "") => planted.rotate(),
        _ => panic!("matrix.txt has an unknown step: {step}"),
    }
    None
}

#[test]
fn secrets_appear_only_where_the_matrix_says() {
    let rows = rows();
    let run = |language| {
        let mut planted = Planted::new(language);
        Vec::from_iter(rows.iter().map(|row| take_step(&mut planted, &row.step)))
    };
    let (cue, hcl) = thread::scope(|scope| {
        let hcl = scope.spawn(|| run("hcl"));
        (run("cue"), hcl.join().unwrap())
    });
    let mut wrong = String::new();
    for ((Row { step, expected }, cue), hcl) in rows.iter().zip(cue).zip(hcl) {
        print!("{step:<60}");
        for (column, (status, text)) in cue.into_iter().chain(hcl).enumerate() {
            let found = format!("{status} {}", kinds_in(&text));
            print!(" | {found}");
            // A script would take the placeholder for the value.
            // The detail of a diagnostic is text for people, in which secrets are masked.
            let values = text.replace("\"detail\":\"(sensitive value)\"", "");
            let has_placeholder =
                step.contains("--json") && values.contains("\"(sensitive value)\"");
            if expected.get(column) != Some(&found) || has_placeholder {
                wrong += &format!(
                    "\n=== {step}, in {}: {found}\n{text:.20000}",
                    ["CUE", "HCL"][column]
                );
            }
        }
        println!();
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn the_matrix_has_every_command_and_format() {
    let (sandbox, rows) = (Sandbox::new(), rows());
    let (mut open, mut missing) = (vec![String::new()], Vec::new());
    while let Some(command) = open.pop() {
        let help = sandbox.pravo(&format!("{command} --help")).exits(0).stdout;
        let names = crate::command_reference::subcommands(&help);
        if !names.is_empty() {
            open.extend(names.iter().map(|name| format!("{command}{name} ")));
        } else if !WITHOUT_ROOT.contains(&command.trim_end()) {
            let offered = |format: &&str| {
                help.lines()
                    .any(|line| line.split_whitespace().next() == Some(format))
            };
            for format in FORMATS.into_iter().filter(offered).chain([""]) {
                let covers = |row: &Row| {
                    format!("{} ", row.step).starts_with(&format!("pravo {command}"))
                        && row.step.contains(format)
                };
                missing.extend((!rows.iter().any(covers)).then(|| format!("{command}{format}")));
            }
        }
    }
    assert!(missing.is_empty(), "add these to matrix.txt: {missing:?}");
}

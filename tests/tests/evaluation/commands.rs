//! The properties with the real engine and providers, against what `pravo eval` or `cue` exports.

use std::collections::BTreeMap;
use std::process::Command;

use pravo_tests::support::parts;
use pravo_tests::support::sandbox::{Ran, Sandbox};

use super::generator::{generate, slip};
use super::project::{Form, Project, Source, objects_in};
use super::seeds::for_each_seed;

/// The contents of the files in `out`, by their paths.
type Files = BTreeMap<String, String>;

/// The outcome of a seed that goes through every check.
const KEPT: &str = "applied, and kept after a slip";

#[test]
fn an_apply_gives_what_eval_exports() {
    for_each_seed(6, &[(KEPT, 3)], |seed| {
        check(seed, &|plain| plain.command("eval --out json"))
    });
}

#[test]
fn an_apply_gives_what_cue_exports() {
    let Some(cue) = parts::program("cue") else {
        return;
    };
    let export = |plain: &Sandbox| {
        let mut command = Command::new(&cue);
        command.arg("export").current_dir(plain.path());
        command
    };
    for_each_seed(25, &[(KEPT, 10)], |seed| check(seed, &export));
}

fn check(seed: u64, export: &dyn Fn(&Sandbox) -> Command) -> Result<&'static str, String> {
    let project = generate(seed);
    let fault = |what: String| format!("{what}\n{}", project.listing());
    let expected = exported(&project, export).map_err(fault)?;
    let root = Sandbox::new();
    project.write(Form::Sourced, root.path());
    apply(&project, &root).map_err(fault)?;
    if written(&root) != expected {
        return Err(fault(format!(
            "wrong objects\nexpected {expected:?}\nfound {:?}",
            written(&root)
        )));
    }
    succeed(&root, "plan --detailed-exitcode").map_err(fault)?;

    let Some(slipped) = slip(&project, seed).filter(|slipped| exported(slipped, export).is_err())
    else {
        return Ok("applied");
    };
    // A slip in a computed value shows only in the apply, when a replacement may have begun.
    let mut inputs = project.inputs.iter().zip(&slipped.inputs);
    if inputs.any(|(old, new)| old.source == Source::Computed && old.value != new.value) {
        return Ok("applied");
    }
    slipped.write(Form::Sourced, root.path());
    root.pravo("apply --auto-approve");
    if written(&root) == expected {
        Ok(KEPT)
    } else {
        Err(format!("a slip has changed objects\n{}", slipped.listing()))
    }
}

/// Follows the advice to apply first what decides the addresses.
fn apply(project: &Project, root: &Sandbox) -> Result<(), String> {
    succeed(root, "init --approve")?;
    match succeed(root, "apply --auto-approve") {
        Err(error)
            if project.has_unknown_addresses && error.contains("must be known when planning") =>
        {
            let computed = project
                .inputs
                .iter()
                .filter(|input| input.source == Source::Computed);
            let targets =
                Vec::from_iter(computed.map(|input| format!("--target {}", input.address)));
            succeed(root, &format!("apply --auto-approve {}", targets.join(" ")))?;
            succeed(root, "apply --auto-approve")
        }
        result => result,
    }
}

fn succeed(root: &Sandbox, line: &str) -> Result<(), String> {
    match root.pravo(line) {
        Ran { code: 0, .. } => Ok(()),
        Ran { stdout, stderr, .. } => Err(format!("pravo {line} fails\n{stderr}{stdout}")),
    }
}

fn exported(project: &Project, export: &dyn Fn(&Sandbox) -> Command) -> Result<Files, String> {
    let plain = Sandbox::new();
    project.in_order().write(Form::Plain, plain.path());
    let output = export(&plain).output().unwrap();
    if !output.status.success() {
        return Err(format!(
            "the export fails\n{}",
            String::from_utf8_lossy(&output.stderr)
        ));
    }
    let objects = objects_in(&serde_json::from_slice(&output.stdout).unwrap()).into_values();
    Ok(objects
        .map(|object| {
            ["filename", "content"]
                .map(|name| object[name].clone().unwrap())
                .into()
        })
        .collect())
}

fn written(root: &Sandbox) -> Files {
    let entries = std::fs::read_dir(root.path().join("out"))
        .into_iter()
        .flatten();
    let paths = entries.map(|entry| format!("out/{}", entry.unwrap().file_name().display()));
    paths
        .map(|path| (path.clone(), root.read(&path).unwrap()))
        .collect()
}

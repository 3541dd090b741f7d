//! How a directory of `.tf` files is operated: its variables, its workspaces, and what each command
//! does there.

mod commands;
mod variables;
mod workspaces;

use pravo_tests::support::sandbox::{Ran, Sandbox};

const APPLY: &str = "apply --auto-approve";

/// An initialised project.
fn project(main: &str) -> Sandbox {
    let root = Sandbox::new();
    root.write("main.tf", main);
    root.pravo("init").exits(0);
    root
}

/// Runs `pravo` with further environment variables.
fn with(root: &Sandbox, variables: &[(&str, &str)], line: &str) -> Ran {
    root.command(line)
        .envs(variables.iter().copied())
        .output()
        .unwrap()
        .into()
}

#[track_caller]
fn prints(ran: Ran, text: &str) {
    let ran = ran.exits(0);
    assert!(ran.stdout.contains(text), "no {text:?} in:\n{}", ran.stdout);
}

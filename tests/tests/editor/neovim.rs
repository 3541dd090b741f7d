//! A headless Neovim runs the scripts in `neovim`. It is set up with the code in
//! `docs/guides/editors.md`.

use std::process::Command;

use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::{Ran, Sandbox, environment, repository};

use super::HEAD;

/// Runs a script with `main.cue` of the sandbox open. Returns `None` if the test is skipped.
fn run(sandbox: &Sandbox, script: &str) -> Option<Ran> {
    let (scripts, home) = (
        repository().join("tests/tests/editor/neovim"),
        Sandbox::new(),
    );
    let page = std::fs::read_to_string(repository().join("docs/guides/editors.md")).unwrap();
    home.write(
        "init.lua",
        page.split("```lua\n")
            .nth(1)
            .and_then(|rest| rest.split("```").next())
            .unwrap(),
    );
    let mut command = Command::new(program("nvim")?);
    command
        .args(["--clean", "--headless", "-n", "-u"])
        .arg(home.path().join("init.lua"))
        .arg("-l")
        .arg(scripts.join(script));
    command
        .current_dir(sandbox.path())
        .envs(environment())
        .env("LUA_PATH", format!("{}/?.lua;;", scripts.display()));
    command.envs(
        ["XDG_STATE_HOME", "XDG_CACHE_HOME", "XDG_DATA_HOME"].map(|name| (name, home.path())),
    );
    Some(Ran::from(command.output().unwrap()).exits(0))
}

#[test]
fn neovim_uses_every_feature() {
    if let Some(ran) = run(&Sandbox::initialised(HEAD), "features.lua") {
        ran.says(&["ok: diagnostics", "ok: formatting", "ok: rename"]);
    }
}

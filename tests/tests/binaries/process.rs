//! When a process starts, and how it ends.

use std::io::{BufRead as _, BufReader};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use pravo_tests::support::binaries::executable;
use pravo_tests::support::signal;

use pravo_tests::support::parts::proc_directory;

use super::*;

const OBJECT: &str = "it: $p.#Resource.trace_object & {name: \"a\"}";

const UNCERTAIN: &str = "it: a create was interrupted or failed halfway";

fn starts(command: &mut Command) -> usize {
    run(command.env("PRAVO_LOG", "pravo_legacy=debug"))
        .exits(0)
        .stderr
        .matches("started a provider's process")
        .count()
}

#[track_caller]
fn eventually(holds: impl Fn() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(
            begun.elapsed() < Duration::from_secs(120),
            "it never came true"
        );
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Signals the process group of an apply, and waits until pravo has said what it is waiting for.
fn interrupt(name: &str, apply: &mut Child) {
    assert!(signal::send_to_group(name, apply.id()));
    let mut lines = BufReader::new(apply.stderr.as_mut().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().ends_with("waiting for these to finish: it")));
}

#[test]
fn a_process_starts_for_another_region_and_not_for_another_credential() {
    let Some(sandbox) = fixture("sdk", "$p: token: \"first\"", OBJECT) else {
        return;
    };
    sandbox.pravo("plan").exits(1).says(&["region"]);
    // One of the two is asked for the schema that goes with these variables.
    assert_eq!(
        starts(
            sandbox
                .command(APPLY)
                .env("SDK_REGION", "a")
                .env("SDK_SESSION_TOKEN", "old")
        ),
        2
    );
    configure(&sandbox, "sdk", "$p: token: \"second\"");
    assert_eq!(
        starts(
            sandbox
                .command("plan")
                .env("SDK_REGION", "a")
                .env("SDK_SESSION_TOKEN", "new")
        ),
        0
    );
    run(sandbox
        .command("plan --detailed-exitcode")
        .env("SDK_REGION", "b"))
    .exits(2)
    .says(&[r#"region: "a" -> "b""#]);
    assert_eq!(
        starts(sandbox.command("plan --relocate $p").env("SDK_REGION", "b")),
        1
    );
}

#[test]
fn equal_instances_share_a_process_and_a_late_configuration_gets_its_own() {
    let instances = "$same: p.#Provider\n$late: p.#Provider & {region: it.output}";
    let body = format!(
        "{OBJECT}\nsame: $same.#Resource.trace_object & {{name: \"b\"}}\nlate: \
         $late.#Data.trace_log & {{}}\nout: late.region"
    );
    let Some(sandbox) = fixture("framework", instances, &body) else {
        return;
    };
    assert_eq!(starts(&mut sandbox.command(APPLY)), 2);
    assert_eq!(output(&sandbox, "out"), r#""a""#);
}

#[test]
fn a_panic_is_shown_and_leaves_the_address_uncertain() {
    let Some(sandbox) = fixture("sdk", LOGGING, &format!("{OBJECT}\nit: behavior: \"trap\""))
    else {
        return;
    };
    sandbox.pravo(APPLY).exits(1).says(&[
        "it: provider test/sdk crashed in ApplyResourceChange",
        "panic: crashed on request",
        "trace.go",
    ]);
    sandbox
        .pravo("plan")
        .exits(1)
        .says(&["the object may exist"]);
}

#[test]
fn the_log_has_what_the_provider_logs() {
    let Some(sandbox) = fixture("framework", "", OBJECT) else {
        return;
    };
    sandbox
        .pravo("plan --log provider=trace")
        .exits(0)
        .says(&["tf_rpc=\"PlanResourceChange\""]);
    assert!(
        !run(sandbox.command("plan").env("TF_DISABLE_PLUGIN_TLS", "1"))
            .exits(0)
            .stderr
            .contains("tf_rpc")
    );
}

/// An apply that waits within a create, with `tmp` as its temporary directory.
fn waiting() -> Option<(Sandbox, Child)> {
    let sandbox = fixture(
        "framework",
        LOGGING,
        &format!("{OBJECT}\nit: behavior: \"hang\""),
    )?;
    std::fs::create_dir(sandbox.path().join("tmp")).unwrap();
    let apply = sandbox
        .command(APPLY)
        .env("TMPDIR", sandbox.path().join("tmp"))
        .process_group(0)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    eventually(|| sandbox.read("out/log").is_some());
    Some((sandbox, apply))
}

/// Whether a provider's process or its private directory is left.
fn has_remains(sandbox: &Sandbox) -> bool {
    let mut processes = proc_directory()
        .into_iter()
        .flat_map(|directory| directory.read_dir().unwrap())
        .flatten();
    let works_here = processes.any(|process| {
        process
            .path()
            .join("cwd")
            .read_link()
            .is_ok_and(|directory| directory == sandbox.path())
    });
    works_here
        || sandbox
            .path()
            .join("tmp")
            .read_dir()
            .unwrap()
            .next()
            .is_some()
}

#[test]
fn the_first_interrupt_lets_a_create_finish() {
    for name in ["INT", "TERM"] {
        let Some((sandbox, mut apply)) = waiting() else {
            return;
        };
        interrupt(name, &mut apply);
        sandbox.write("out/log", "proceed\n");
        Ran::from(apply.wait_with_output().unwrap()).prints(&["it: Creation complete"]);
        sandbox.pravo("plan --detailed-exitcode").exits(0);
    }
}

#[test]
fn the_second_interrupt_cancels_a_create_and_the_next_plan_asks() {
    let Some((sandbox, mut apply)) = waiting() else {
        return;
    };
    interrupt("INT", &mut apply);
    // Signals in quick succession count as one.
    std::thread::sleep(Duration::from_millis(200));
    assert!(signal::send_to_group("INT", apply.id()));

    Ran::from(apply.wait_with_output().unwrap())
        .exits(1)
        .says(&[
            "Gave up: context canceled",
            "it: its create was cancelled, so the object may exist",
        ]);
    assert!(!has_remains(&sandbox));
    sandbox.pravo("plan").exits(1).says(&[UNCERTAIN]);
}

#[test]
fn one_termination_signal_cancels_a_slow_create() {
    let Some((sandbox, mut apply)) = waiting() else {
        return;
    };
    interrupt("TERM", &mut apply);
    Ran::from(apply.wait_with_output().unwrap())
        .exits(1)
        .says(&["Gave up: context canceled"]);
    assert!(!has_remains(&sandbox));
    sandbox.pravo("plan").exits(1).says(&[UNCERTAIN]);
}

#[test]
fn a_kill_after_a_termination_signal_leaves_the_create_in_doubt() {
    let Some((sandbox, mut apply)) = waiting() else {
        return;
    };
    interrupt("TERM", &mut apply);
    assert!(signal::send_to_group("KILL", apply.id()));
    apply.wait().unwrap();
    sandbox.pravo("plan").exits(1).says(&[UNCERTAIN]);
}

#[test]
fn nothing_outlives_a_killed_pravo() {
    let Some((sandbox, mut apply)) = waiting() else {
        return;
    };
    apply.kill().unwrap();
    apply.wait().unwrap();
    eventually(|| !has_remains(&sandbox));
}

#[test]
fn a_reattached_provider_needs_no_init_and_keeps_running() {
    let Some(mirror) = mirror() else { return };
    let sandbox = root("framework", OBJECT);
    let mut debug = Command::new(executable(mirror, "framework"));
    let mut provider = debug
        .arg("-debug")
        .env("TMPDIR", sandbox.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(provider.stdout.take().unwrap())
        .lines()
        .map_while(Result::ok);
    let variable = lines
        .find_map(|line| {
            Some(
                line.split_once("TF_REATTACH_PROVIDERS=")?
                    .1
                    .trim_matches('\'')
                    .to_owned(),
            )
        })
        .unwrap();
    let applied = run(sandbox
        .command(APPLY)
        .env("TF_REATTACH_PROVIDERS", &variable));
    let has_ended = provider.try_wait().unwrap().is_some();
    provider.kill().unwrap();
    provider.wait().unwrap();
    prints(applied, "1 added");
    assert!(!has_ended);
    run(sandbox
        .command("plan")
        .env("TF_REATTACH_PROVIDERS", &variable))
    .exits(1)
    .says(&["cannot be reached through TF_REATTACH_PROVIDERS"]);
}

#[test]
fn dropping_a_workspace_stops_its_processes() {
    use pravo_workspace::{Environment, Loader, PlanOptions, Trust};

    let (Some(sandbox), Some(processes)) = (fixture("framework", "", OBJECT), proc_directory())
    else {
        return;
    };
    let root = sandbox.path().canonicalize().unwrap();
    let is_in_root = |process: &std::fs::DirEntry| {
        std::fs::read_link(process.path().join("cwd")).is_ok_and(|directory| directory == root)
    };
    let is_running = || {
        std::fs::read_dir(processes)
            .unwrap()
            .flatten()
            .any(|process| is_in_root(&process))
    };
    let command = sandbox.command("plan");
    let environment: Environment = command
        .get_envs()
        .filter_map(|(name, value)| Some((name, value?)))
        .collect();

    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let workspace = Loader::new(&root, Trust::Reviewed, environment)
        .unwrap()
        .open()
        .unwrap();
    runtime
        .block_on(workspace.plan(&PlanOptions::default()))
        .unwrap();
    assert!(is_running());
    drop(workspace);
    let begun = Instant::now();
    eventually(|| {
        runtime.block_on(async { tokio::time::sleep(Duration::from_millis(20)).await });
        !is_running()
    });
    assert!(
        begun.elapsed() < Duration::from_secs(20),
        "it was only stopped for being idle"
    );
}

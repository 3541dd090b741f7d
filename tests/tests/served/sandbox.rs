//! A served component can do only what `pravo.lock` grants.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use super::*;

for_both!(
    hosts_need_an_approval_and_credentials_stay_outside,
    only_an_apply_writes_and_never_to_terraforms_files,
    nothing_runs_without_an_approval,
    files_and_requests_keep_to_the_table_of_the_threat_model,
    refusals_errors_and_the_log_hide_sensitive_values,
);

/// A server that answers every request with `ok`, its URL, and the heads of the requests.
fn server() -> (String, Receiver<String>) {
    let (listener, (sender, heads)) = (TcpListener::bind("127.0.0.1:0").unwrap(), channel());
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let _ =
                sender.send(Vec::from_iter(lines.take_while(|line| !line.is_empty())).join("\n"));
            let _ = stream
                .write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\nok");
        }
    });
    (url, heads)
}

fn hosts_need_an_approval_and_credentials_stay_outside(client: &str) {
    let Some(mut project) = installed(client, "probe", &[]) else {
        return;
    };
    project
        .variables
        .push(("API_TOKEN".to_owned(), "hunter2".to_owned()));
    let ((url, heads), (other, other_heads)) = (server(), server());
    let look = |steps: &str| {
        project.declare(&format!(
            "provider \"probe\" {{ url = {url:?} }}\ndata \"probe_look\" \"a\" {{ steps = [{steps}] }}\n\
             output \"results\" {{ value = join(\",\", data.probe_look.a.results) }}"
        ));
        project.run("plan")
    };
    let command = format!("provider install test/probe --setting url={url}");
    look("")
        .exits(1)
        .says(&["is not approved", &format!("pravo {command}")]);
    let arguments = Vec::from_iter(command.split(' '));
    project
        .pravo(&arguments)
        .exits(1)
        .prints(&["(not approved yet)"]);
    project
        .pravo(&[&arguments[..], &["--approve"]].concat())
        .exits(0);

    // The provider hides both refusals, but the operator sees them.
    look(&format!(
        r#""GET {url}/a", "POST {url}/b", "GET {other}/c""#
    ))
    .exits(0)
    .prints(&[
        "ok,failed,failed",
        &format!("tried `POST {url}/b`, which pravo refused"),
        &format!("tried `GET {other}/c`, which pravo refused"),
        "pravo provider install test/probe --allow",
    ]);
    let heads = Vec::from_iter(heads.try_iter());
    assert!(
        matches!(&heads[..], [head] if head.starts_with("GET /a") && head.contains("Bearer hunter2")),
        "{heads:?}"
    );
    assert!(other_heads.try_recv().is_err());

    let host = other.trim_start_matches("http://");
    let list =
        format!(r#"{{"net": [{{"host": "{host}", "private": true, "requests": ["GET /c"]}}]}}"#);
    project
        .pravo(&[
            "provider",
            "install",
            "test/probe",
            "--allow",
            &list,
            "--approve",
        ])
        .exits(0);
    look(&format!(r#""GET {other}/c""#)).exits(0);
    look(&format!(r#""GET {other}/d""#));
    let heads = Vec::from_iter(other_heads.try_iter());
    assert!(
        matches!(&heads[..], [head] if head.starts_with("GET /c")),
        "{heads:?}"
    );
}

fn only_an_apply_writes_and_never_to_terraforms_files(client: &str) {
    let Some(project) = installed(client, "probe", &[]) else {
        return;
    };
    for file in [
        "child/main.tf",
        "tests/main.tftest.hcl",
        "stages/prod.tfvars",
        "values",
    ] {
        project.sandbox.write(file, "");
    }
    let launcher = "terraform.d/plugins/registry.terraform.io/test/probe/0.1.0/linux_amd64/terraform-provider-probe_v0.1.0";
    let protected = [
        "other.tf",
        "child/other.tf",
        "terraform.tfstate",
        "pravo.lock",
        "tests/main.tftest.hcl",
        "stages/prod.tfvars",
        "stages/prod.tfstate",
        "values",
        launcher,
    ];
    let steps = Vec::from_iter(protected.iter().map(|path| format!("write {path}")));
    project.declare(&format!(
        r#"module "child" {{ source = "./child" }}
data "probe_look" "a" {{ steps = ["write early"] }}
resource "probe_job" "a" {{ steps = concat({steps:?}, ["write late"]) }}
output "results" {{ value = join(",", concat(data.probe_look.a.results, probe_job.a.results)) }}"#
    ));
    project.run("init").exits(0);
    let applied = project.run(&format!("{APPLY} -var-file values")).exits(0);
    applied.prints(&[&format!(
        "\"{}done\"",
        "failed,".repeat(protected.len() + 1)
    )]);
    assert_eq!(project.sandbox.read("early"), None);
    assert!(
        project
            .sandbox
            .read(launcher)
            .unwrap()
            .starts_with("#!/bin/sh")
    );
}

fn nothing_runs_without_an_approval(client: &str) {
    let Some(project) = installed(client, "probe", &[]) else {
        return;
    };
    project.declare(r#"resource "probe_job" "a" { steps = ["write file"] }"#);
    let lock = project.sandbox.read("pravo.lock").unwrap();
    let (start, rest) = lock.split_once("[provider.approved]").unwrap();
    let served = &rest[rest.find("[served").unwrap()..];
    for (text, problem) in [
        (format!("{start}{served}"), "not approved"),
        (start.to_owned(), "is not approved for this root"),
    ] {
        project.sandbox.write("pravo.lock", text);
        project
            .run(APPLY)
            .exits(1)
            .says(&[problem, "pravo provider install"]);
    }
    assert_eq!(project.sandbox.read("file"), None);
}

/// The table's events say what each row attempts, in the words of the probe's steps.
fn files_and_requests_keep_to_the_table_of_the_threat_model(client: &str) {
    const TABLE: &str = include_str!("../../../host/crates/wasm/src/tests/threat_model/table.txt");
    let ((service, _heads), (bystander, unexpected)) = (server(), server());
    let grants = r#"fs: [{path: ".", access: "write"}, {path: "build", access: "write", during_plan: true}]"#;
    let options = ["--allow", grants, "--setting", &format!("url={service}")];
    let Some(mut project) = installed(client, "probe", &options) else {
        return;
    };
    project
        .variables
        .push(("API_TOKEN".to_owned(), "hunter2".to_owned()));
    let files = "mkdir .git build empty; touch notes old draft a.tfstate a.tfvars .git/config";
    project.shell(files).exits(0);
    let table = TABLE
        .replace("http://SERVICE", &service)
        .replace("http://BYSTANDER", &bystander)
        .replace(" -> ", " ");
    let rows = Vec::from_iter(table.lines().filter_map(|line| {
        match Vec::from_iter(line.split('|').map(str::trim))[..] {
            ["# Import", ..] | [_, _, _, "", _] => None,
            [_, _, _, step, _] if step.starts_with("TCP") || step.starts_with("TLS") => None,
            [_, _, allowed, step, _] => Some((step, allowed)),
            _ => None,
        }
    }));
    let steps = Vec::from_iter(rows.iter().map(|(step, _)| step));
    project.declare(&format!(
        r#"provider "probe" {{ url = {service:?} }}
data "probe_look" "a" {{ steps = {steps:?} }}
resource "probe_job" "a" {{ steps = data.probe_look.a.steps }}
output "data" {{ value = join(",", matchkeys(probe_job.a.steps, data.probe_look.a.results, ["failed"])) }}
output "apply" {{ value = join(",", matchkeys(probe_job.a.steps, probe_job.a.results, ["failed"])) }}"#
    ));
    project.run(APPLY).exits(0);
    for (output, refused) in [("data", &["never", "apply"][..]), ("apply", &["never"])] {
        let expected = rows.iter().filter(|(_, allowed)| refused.contains(allowed));
        let failed = project.run(&format!("output -raw {output}")).stdout;
        assert_eq!(
            Vec::from_iter(failed.split(',')),
            Vec::from_iter(expected.map(|(step, _)| *step))
        );
    }
    assert!(unexpected.try_recv().is_err());
}

fn refusals_errors_and_the_log_hide_sensitive_values(client: &str) {
    const SECRET: &str = "b7c1d9e2f4a6b8c0d1e3";
    let ((url, _heads), (other, _)) = (server(), server());
    let Some(project) = installed(client, "probe", &["--setting", &format!("url={url}")]) else {
        return;
    };
    project
        .sandbox
        .write("terraform.tfvars", format!("hook = {SECRET:?}"));
    for strict in [false, true] {
        project.declare(&format!(
            r#"variable "hook" {{ sensitive = true }}
provider "probe" {{ url = {url:?} }}
data "probe_look" "a" {{
  secret = var.hook
  strict = {strict}
  steps  = ["GET {url}/sent/$SECRET", "GET {other}/refused/$SECRET"]
}}"#
        ));
        let plan = format!("API_TOKEN=hunter2 TF_LOG=debug {client} plan -no-color 2>&1");
        let planned = project.shell(&plan).exits(strict.into());
        assert!(!planned.stdout.contains(SECRET), "{}", planned.stdout);
        planned.prints(&[
            &format!("GET {url}/sent/(sensitive value)"),
            "/refused/(sensitive value)",
        ]);
    }
}

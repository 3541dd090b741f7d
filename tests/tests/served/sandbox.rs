//! A served component can do only what `pravo.lock` grants.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use super::*;

for_both!(
    hosts_need_an_approval_and_credentials_stay_outside,
    only_an_apply_writes_and_never_to_terraforms_files,
    nothing_runs_without_an_approval,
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
}

fn only_an_apply_writes_and_never_to_terraforms_files(client: &str) {
    let Some(project) = installed(client, "probe", &[]) else {
        return;
    };
    project.sandbox.write("child/main.tf", "");
    let launcher = "terraform.d/plugins/registry.terraform.io/test/probe/0.1.0/linux_amd64/terraform-provider-probe_v0.1.0";
    let protected = [
        "other.tf",
        "child/other.tf",
        "terraform.tfstate",
        "pravo.lock",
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
    let applied = project.run(APPLY).exits(0);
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
        (start.to_owned(), "is not approved for this project"),
    ] {
        project.sandbox.write("pravo.lock", text);
        project
            .run(APPLY)
            .exits(1)
            .says(&[problem, "pravo provider install"]);
    }
    assert_eq!(project.sandbox.read("file"), None);
}

//! If the server fails, the error names the host and the object, and nothing is lost.

use pravo_tests::support::sandbox::{Ran, Sandbox};

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, object, project_at, run};
use super::proxy::{Fault, Proxy};

const JSON: &str = "application/json";

const FAULTS: [(Fault, &str); 10] = [
    (Fault::Hang, "no complete response in time"),
    (Fault::Reset, "the connection ended"),
    (Fault::Half, "cut off"),
    (
        Fault::Answer(200, "text/html", "<html>Sign in</html>"),
        "a login page",
    ),
    (
        Fault::Answer(
            401,
            JSON,
            r#"{"kind":"Status","code":401,"message":"Unauthorized"}"#,
        ),
        "log in again",
    ),
    (
        Fault::Answer(403, "text/html", "<html>Blocked</html>"),
        "403",
    ),
    (
        Fault::Answer(404, "text/plain", "404 page not found\n"),
        "did not come from the Kubernetes API",
    ),
    (
        Fault::Answer(
            409,
            JSON,
            r#"{"kind":"Status","code":409,"message":"the object has been modified"}"#,
        ),
        "409: the object has been",
    ),
    (
        Fault::Answer(
            429,
            "text/plain",
            "Too many requests, please try again later.\n",
        ),
        "stayed busy",
    ),
    (
        Fault::Answer(
            500,
            JSON,
            r#"{"kind":"Status","code":500,"message":"etcdserver: leader changed"}"#,
        ),
        "500: etcdserver",
    ),
];

fn map(name: &str, value: &str) -> String {
    format!(
        "a: {}",
        object("ConfigMap", name, &format!("manifest: data: a: {value:?}"))
    )
}

fn is_write(line: &str) -> bool {
    !line.starts_with("GET") && !line.contains("dryRun")
}

#[track_caller]
fn fails(project: &Sandbox, line: &str, fault: Fault, words: &[&str]) {
    let limit = match fault {
        Fault::Hang => Some(("PRAVO_LIMIT_REQUEST_TIME", "1s")),
        // pravo waits this long for the end of a rate limit.
        Fault::Answer(429, ..) => Some(("PRAVO_LIMIT_REQUEST_TIME", "5s")),
        _ => None,
    };
    Ran::from(
        project
            .command(line)
            .envs(limit)
            .output()
            .expect("pravo starts"),
    )
    .exits(1)
    .says(words);
}

#[test]
fn failed_reads() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let proxy = Proxy::start(cluster);
    let project = project_at(&proxy.kubeconfig(), &map("read", "1"));
    run(&project, APPLY, 0, &[]);
    for (fault, words) in FAULTS {
        proxy.fail(move |line| (!line.contains("/kube-system ")).then_some(fault));
        fails(
            &project,
            "apply --auto-approve --refresh=all",
            fault,
            &[&format!("ConfigMap/default/read on {}", proxy.url), words],
        );
    }
    proxy.fail(|_| Some(Fault::Reset));
    let summary = format!("Cannot identify the cluster on {}", proxy.url);
    run(&project, CHECK, 1, &[&summary, "the connection ended"]);
    proxy.fail(|_| None);
    run(&project, CHECK, 0, &[]);
}

#[test]
fn failed_writes() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let proxy = Proxy::start(cluster);
    let project = project_at(&proxy.kubeconfig(), &map("written", "1"));
    let object = format!("ConfigMap/default/written on {}", proxy.url);
    run(&project, APPLY, 0, &[]);
    for (at, (fault, words)) in FAULTS
        .into_iter()
        .enumerate()
        .filter(|(_, (fault, _))| !matches!(fault, Fault::Answer(404, ..)))
    {
        declare(&project, &map("written", &format!("try {at}")));
        proxy.fail(move |line| is_write(line).then_some(fault));
        fails(&project, APPLY, fault, &[&object, words]);
    }
    run(&project, DESTROY, 1, &[&format!("Cannot delete {object}")]);

    // One of the updates has arrived.
    proxy.fail(|_| None);
    declare(&project, &map("written", "1"));
    run(&project, APPLY, 0, &["1 changed"]);
    assert_eq!(
        cluster.kubectl("get configmap written -o jsonpath={.data.a}"),
        "1"
    );
}

#[test]
fn lost_answers() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let proxy = Proxy::start(cluster);
    let project = project_at(&proxy.kubeconfig(), &map("lost", "1"));
    let mut once = Some(Fault::Lose);
    proxy.fail(move |line| once.take_if(|_| is_write(line)));
    run(&project, APPLY, 0, &["1 added"]);
    run(&project, DESTROY, 0, &[]);

    proxy.fail(|line| is_write(line).then_some(Fault::Lose));
    run(
        &project,
        APPLY,
        1,
        &["ConfigMap/default/lost", "the next run checks it"],
    );
    proxy.fail(|_| None);
    run(&project, CHECK, 0, &[]);
    cluster.kubectl(r#"patch configmap lost -p {"data":{"a":"2"}}"#);
    run(&project, CHECK, 1, &["conflict with"]);
    run(&project, DESTROY, 0, &[]);
    assert_eq!(cluster.kubectl("get configmap lost --ignore-not-found"), "");
}

#[test]
fn misleading_answers() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let proxy = Proxy::start(cluster);
    let project = project_at(&proxy.kubeconfig(), &map("garbled", "1"));
    for (fault, found) in [
        (Fault::Garble(500), 1),
        (Fault::Garble(200), 1),
        (Fault::Answer(500, JSON, "{}"), 0),
    ] {
        proxy.fail(move |line| is_write(line).then_some(fault));
        run(
            &project,
            APPLY,
            1,
            &["ConfigMap/default/garbled", "the next run checks it"],
        );
        proxy.fail(|_| None);
        run(&project, DESTROY, 0, &[&format!(r#""destroyed":{found}"#)]);
        assert_eq!(
            cluster.kubectl("get configmap garbled --ignore-not-found"),
            ""
        );
    }
}

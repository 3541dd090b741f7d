//! A provider instance that is passed to a definition.

use super::cluster::{APPLY, CHECK, Cluster, declare, project_at, run};
use super::proxy::Proxy;

fn apps(prefix: &str, names: &str) -> String {
    format!(
        r#"#App: {{
            $k8s: k8s.#Provider
            label!: string
            config: $k8s.#Resource.kubernetes_object & {{manifest: {{apiVersion: "v1", kind: "ConfigMap", metadata: name: "{prefix}-\(label)"}}}}
        }}
        for name in [{names}] {{apps: (name): #App & {{"$k8s": $k8s, label: name}}}}"#
    )
}

#[test]
fn options_and_undo_cover_every_use() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let [first, second, third] = [(); 3].map(|()| Proxy::start(cluster));
    let project = project_at(&first.kubeconfig(), &apps("passed", r#""web", "mail""#));
    // Without an identity, each address is another cluster.
    for proxy in [&first, &second, &third] {
        let forbidden = r#"{"kind":"Status","code":403,"message":"no"}"#;
        let fault = super::proxy::Fault::Answer(403, "application/json", forbidden);
        proxy.fail(move |line| line.contains("/kube-system ").then_some(fault));
    }
    run(&project, APPLY, 0, &["2 added"]);
    for (proxy, option) in [
        (&second, "--relocate $k8s"),
        (&third, "--also-at apps.web.$k8s"),
    ] {
        project.write("cluster.yaml", proxy.kubeconfig());
        run(&project, "init --approve", 0, &[]);
        let printed = project.pravo(CHECK);
        let printed = printed.stdout + &printed.stderr;
        assert_eq!(printed.matches("--relocate '$k8s'").count(), 1, "{printed}");
        run(&project, &format!("{APPLY} {option}"), 0, &["0 added"]);
        run(&project, CHECK, 0, &[]);
    }

    declare(&project, &apps("passed", r#""web""#));
    let printed = run(&project, APPLY, 0, &["1 destroyed"]);
    let (transaction, _) = printed
        .rsplit_once("[txn ")
        .and_then(|(_, rest)| rest.split_once(']'))
        .expect("it names the transaction");
    let undo = format!("undo {transaction} --auto-approve");
    run(&project, &undo, 0, &["1 added"]);
    cluster.kubectl("get configmap passed-mail");
}

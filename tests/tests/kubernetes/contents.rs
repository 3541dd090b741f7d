//! A plan says what else is deleted with an object.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::{Value, json};

use super::cluster::{
    APPLY, Cluster, DESTROY, custom, declare, definition, object, project_at, run,
};
use super::proxy::{Fault, Proxy};

const PLAN_DESTROY: &str = "plan --destroy";

const CLAIM: &str = r#"accessModes: ["ReadWriteOnce"], resources: requests: storage: "1Gi""#;

/// Creates an object as somebody else would, and returns its UID.
fn create(cluster: &Cluster, object: &Value) -> String {
    let file = format!(
        "{}-{}.json",
        object["kind"].as_str().expect("it has a kind"),
        object["metadata"]["name"].as_str().expect("it has a name")
    );
    cluster.directory.write(&file, object.to_string());
    cluster.kubectl(&format!(
        "create --validate=false -f {file} -o jsonpath={{.metadata.uid}}"
    ))
}

/// Creates a ConfigMap in a namespace, with owners such as `configmap/a` there.
fn create_owned(cluster: &Cluster, namespace: &str, name: &str, owners: &[&str]) {
    let reference = |owner: &&str| {
        let owner: Value =
            serde_json::from_str(&cluster.kubectl(&format!("-n {namespace} get {owner} -o json")))
                .expect("it prints JSON");
        json!({"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"]})
    };
    let metadata = json!({"namespace": namespace, "name": name, "ownerReferences": owners.iter().map(reference).collect::<Value>()});
    create(
        cluster,
        &json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}),
    );
}

/// Waits until the output of a kubectl command contains these words.
#[track_caller]
pub(super) fn await_output(cluster: &Cluster, line: &str, words: &str) -> String {
    for _ in 0..600 {
        let output = cluster.kubectl(line);
        if output.contains(words) {
            return output;
        }
        std::thread::sleep(Duration::from_millis(200));
    }
    panic!("kubectl {line} never printed {words:?}");
}

fn map(namespace: &str, name: &str) -> String {
    object(
        "ConfigMap",
        name,
        &format!("manifest: metadata: namespace: {namespace:?}"),
    )
}

fn workload(kind: &str, namespace: &str, app: &str, fields: &str) -> String {
    format!(
        r#"$k8s.#Resource.kubernetes_object & {{manifest: {{
            apiVersion: "apps/v1", kind: "{kind}", metadata: {{name: "web", namespace: "{namespace}"}}
            spec: selector: matchLabels: app: "{app}"
            spec: template: {{metadata: labels: app: "{app}", spec: containers: [{{name: "c", image: "one"}}]}}
        }}, {fields}}}"#
    )
}

#[track_caller]
fn lacks(printed: &str, words: &[&str]) {
    assert!(
        !words.iter().any(|words| printed.contains(words)),
        "one of {words:?} is in:\n{printed}"
    );
}

#[test]
fn of_a_definition() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!(
        "kind: {}, own: {}",
        definition("Ledger"),
        custom("Ledger", "")
    ));
    run(&project, APPLY, 0, &["2 added"]);
    lacks(&run(&project, PLAN_DESTROY, 0, &[]), &["Warning"]);

    cluster.kubectl("create namespace team-b");
    for (namespace, name) in [("team-b", "orders"), ("default", "stock")] {
        create(
            cluster,
            &json!({"apiVersion": "example.net/v1", "kind": "Ledger", "metadata": {"namespace": namespace, "name": name}}),
        );
    }
    let words = [
        "ledgers.example.net also deletes 2 other objects",
        "2 Ledger.example.net: default/stock, team-b/orders",
        "keep: true",
    ];
    run(&project, "plan --replace kind --replace own", 0, &words);
    declare(&project, "");
    run(&project, "plan", 0, &words);

    // A definition that belongs to somebody else by now is left in place, and one that is gone
    // takes nothing with it.
    cluster.kubectl("annotate crd ledgers.example.net --overwrite pravo.dev/owner=other");
    lacks(
        &run(&project, "plan --refresh=false", 0, &[]),
        &["also deletes"],
    );
    cluster.kubectl("delete crd ledgers.example.net");
    lacks(&run(&project, "plan --refresh=false", 0, &[]), &["Warning"]);
}

#[test]
fn of_a_namespace() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let (space, web) = (
        object("Namespace", "attic", ""),
        workload("Deployment", "attic", "web", ""),
    );
    let project = cluster.project(&format!(
        "space: {space}, web: {web}, settings: {}",
        map("attic", "settings")
    ));
    run(&project, APPLY, 0, &["3 added"]);
    await_output(cluster, "-n attic get pods -o name", "pod/web");
    cluster.kubectl("-n attic create configmap kube-root-ca.crt");
    create(
        cluster,
        &json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"namespace": "attic", "name": "leader"}}),
    );
    lacks(
        &run(&project, PLAN_DESTROY, 0, &["3 to destroy"]),
        &["Warning"],
    );

    let spec =
        json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    create(
        cluster,
        &json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"namespace": "attic", "name": "photos"}, "spec": spec}),
    );
    cluster.kubectl(
        "-n attic create secret generic theirs --from-literal=password=hunter2-hunter2 \
         --save-config",
    );
    let maps = (10..22).map(|at| json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "attic", "name": format!("m{at}")}}));
    cluster.directory.write(
        "attic.json",
        maps.map(|map| map.to_string()).collect::<String>(),
    );
    cluster.kubectl("create --validate=false -f attic.json");
    let words = [
        "Deleting Namespace/attic also deletes 14 other objects",
        "1 PersistentVolumeClaim: photos",
        "The data in a PersistentVolumeClaim is lost",
        "12 ConfigMap: m10, m11,",
        "m19 and 2 more",
        "1 Secret: theirs",
    ];
    lacks(
        &run(&project, PLAN_DESTROY, 0, &words),
        &["hunter2", "aHVudGVy"],
    );
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn forgotten_objects() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let space = format!("space: {}", object("Namespace", "cellar", ""));
    let claim = object(
        "PersistentVolumeClaim",
        "wine",
        &format!(r#"manifest: {{metadata: namespace: "cellar", spec: {{{CLAIM}}}}}"#),
    );
    let managed = format!("{space}, managed: {}", map("cellar", "managed"));
    let project = cluster.project(&format!(
        "{managed}, claim: {claim}, kept: {}, kept: keep: true",
        map("cellar", "kept")
    ));
    run(&project, APPLY, 0, &["4 added"]);
    declare(&project, &format!(r#"{managed}, $forget: ["claim"]"#));
    run(&project, APPLY, 0, &[]);
    let printed = run(
        &project,
        DESTROY,
        1,
        &[
            "Error: Deleting Namespace/cellar would also delete PersistentVolumeClaim/cellar/wine",
            "Error: Deleting Namespace/cellar would also delete ConfigMap/cellar/kept",
            "kubectl delete ConfigMap kept --namespace cellar",
        ],
    );
    lacks(&printed, &["delete ConfigMap/cellar/managed"]);

    // Both ways out work: keeping the Namespace, and deleting its contents by hand.
    declare(&project, &format!("{managed}, space: keep: true"));
    run(&project, PLAN_DESTROY, 0, &["1 to destroy"]);
    declare(&project, &managed);
    cluster.kubectl("delete ConfigMap kept --namespace cellar");
    cluster.kubectl("delete PersistentVolumeClaim wine --namespace cellar --wait=false");
    run(&project, PLAN_DESTROY, 0, &["2 to destroy"]);
}

#[test]
fn dependents() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create namespace owners");
    let parent = custom("Parent", r#"manifest: metadata: namespace: "owners""#);
    let all = format!(
        "kind: {}, parent: {parent}, partner: {}",
        definition("Parent"),
        map("owners", "partner")
    );
    let project = cluster.project(&all);
    run(&project, APPLY, 0, &["3 added"]);
    create_owned(cluster, "owners", "stranger", &[]);
    create_owned(cluster, "owners", "child", &["parent/a"]);
    create_owned(cluster, "owners", "grandchild", &["configmap/child"]);
    create_owned(
        cluster,
        "owners",
        "joint",
        &["parent/a", "configmap/partner"],
    );
    create_owned(
        cluster,
        "owners",
        "safe",
        &["parent/a", "configmap/stranger"],
    );
    let words = [
        "Deleting Parent.example.net/owners/a also deletes 2 other objects",
        "2 ConfigMap: child, grandchild",
        "may also delete 1 other object with several owners",
        "1 ConfigMap: joint",
    ];
    lacks(
        &run(&project, "plan --replace parent", 0, &words),
        &["safe", "stranger"],
    );

    declare(&project, &format!(r#"{all}, parent: deletion: "Orphan""#));
    run(&project, APPLY, 0, &["1 changed"]);
    lacks(
        &run(&project, "plan --replace parent", 0, &[]),
        &["Warning"],
    );
}

#[test]
fn pods_of_a_replaced_workload() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create namespace replaced");
    let project = cluster.project(&format!(
        "a: {}",
        workload("Deployment", "replaced", "old", "")
    ));
    run(&project, APPLY, 0, &[]);
    await_output(cluster, "-n replaced get pods -o name", "pod/web");
    lacks(&run(&project, PLAN_DESTROY, 0, &[]), &["Warning"]);
    declare(
        &project,
        &format!(
            "a: {}",
            workload("Deployment", "replaced", "new", r#"deletion: "Orphan""#)
        ),
    );
    lacks(
        &run(&project, "plan", 0, &["forces replacement"]),
        &["Warning"],
    );
    declare(
        &project,
        &format!("a: {}", workload("Deployment", "replaced", "new", "")),
    );
    let printed = run(
        &project,
        APPLY,
        0,
        &[
            "Replacing Deployment.apps/replaced/web also deletes 1 other object",
            "1 Pod: web-",
        ],
    );
    assert_eq!(printed.matches("Warning").count(), 1, "{printed}");
}

#[test]
fn claims_of_a_stateful_set() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create namespace stateful");
    let set = |policy: &str| {
        let claims =
            format!(r#"volumeClaimTemplates: [{{metadata: name: "data", spec: {{{CLAIM}}}}}]"#);
        let fields = format!(
            "manifest: spec: {{{claims}, persistentVolumeClaimRetentionPolicy: whenDeleted: \
             {policy:?}}}"
        );
        format!("a: {}", workload("StatefulSet", "stateful", "db", &fields))
    };
    let project = cluster.project(&set("Retain"));
    run(&project, APPLY, 0, &[]);
    await_output(cluster, "-n stateful get pods -o name", "pod/web-0");
    lacks(&run(&project, PLAN_DESTROY, 0, &[]), &["Warning"]);
    declare(&project, &set("Delete"));
    run(&project, APPLY, 0, &[]);
    await_output(
        cluster,
        "-n stateful get pvc -o jsonpath={..ownerReferences}",
        "StatefulSet",
    );
    run(
        &project,
        PLAN_DESTROY,
        0,
        &[
            "also deletes 1 other object",
            "1 PersistentVolumeClaim: data-web-0",
        ],
    );
}

#[test]
fn volume_of_a_claim() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let claim = object(
        "PersistentVolumeClaim",
        "bound",
        &format!(r#"manifest: spec: {{{CLAIM}, volumeName: "bound"}}"#),
    );
    let project = cluster.project(&format!("a: {claim}"));
    run(&project, APPLY, 0, &[]);
    let spec = json!({
        "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/data"}, "persistentVolumeReclaimPolicy": "Retain",
        "claimRef": {"namespace": "default", "name": "bound", "uid": cluster.kubectl("get pvc bound -o jsonpath={.metadata.uid}")},
    });
    create(
        cluster,
        &json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "bound"}, "spec": spec}),
    );
    lacks(&run(&project, PLAN_DESTROY, 0, &[]), &["Warning"]);
    cluster.kubectl(r#"patch pv bound -p {"spec":{"persistentVolumeReclaimPolicy":"Delete"}}"#);
    run(
        &project,
        PLAN_DESTROY,
        0,
        &[
            "also deletes the data in PersistentVolume/bound",
            "reclaim policy is Delete",
        ],
    );
}

#[test]
fn what_cannot_be_checked() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let proxy = Proxy::start(cluster);
    let project = project_at(
        &proxy.kubeconfig(),
        &format!("space: {}", object("Namespace", "opaque", "")),
    );
    run(&project, APPLY, 0, &[]);
    cluster.kubectl("-n opaque create configmap theirs");
    proxy.fail(|line| match line {
        _ if line.contains("/secrets?") => Some(Fault::Answer(
            403,
            "application/json",
            r#"{"kind":"Status","code":403,"message":"forbidden"}"#,
        )),
        _ if line.contains("/apis/policy/v1 ") => {
            Some(Fault::Answer(503, "text/plain", "service unavailable"))
        }
        _ => None,
    });
    let words = [
        "could not check what else is deleted with Namespace/opaque",
        "Secret: the user lacks",
        "policy/v1: ",
        "1 ConfigMap: theirs",
    ];
    run(&project, "destroy --auto-approve", 0, &words);
}

#[test]
fn many_deletions_share_their_lists() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespaces = Vec::from_iter((0..10).map(|at| format!("spread-{at}")));
    let items = namespaces.iter().map(|name| {
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}).to_string()
    });
    cluster
        .directory
        .write("spread.json", items.collect::<String>());
    cluster.kubectl("create --validate=false -f spread.json");
    let one = object("ConfigMap", r"m\(i)", "manifest: metadata: namespace: n");
    let proxy = Proxy::start(cluster);
    let project = project_at(
        &proxy.kubeconfig(),
        &format!(r#"m: {{for n in {namespaces:?} for i in [0, 1, 2] {{"\(n)-\(i)": {one}}}}}"#),
    );
    run(&project, APPLY, 0, &["30 added"]);

    let requests = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&requests);
    proxy.fail(move |line| {
        log.lock().expect("no rule panics").push(line.to_owned());
        None
    });
    // Each instance of the provider has its own cache.
    let planned = project
        .command("plan --destroy --refresh=false")
        .env("PRAVO_LIMIT_INSTANCES", "1")
        .output()
        .expect("pravo starts");
    assert!(planned.status.success(), "{planned:?}");
    let count = |words: &str| {
        requests
            .lock()
            .expect("no rule panics")
            .iter()
            .filter(|line| line.contains(words))
            .count()
    };
    assert_eq!(
        (
            count("/secrets?"),
            count("/apis/apps/v1 "),
            count("/configmaps/"),
            count("/events?")
        ),
        (4, 1, 0, 0)
    );
}

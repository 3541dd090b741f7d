//! Ownership of objects, and taking them over from kubectl and Helm.

use serde_json::{Value as Json, json};

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, object, resource, run, workload};
use super::secrets::{assert_hidden, through_a_file};

const ADOPT: &str = "apply --auto-approve --adopt";

/// How each tool writes an object. Helm 3 creates it, and Helm 4 uses server-side apply.
const INSTALLERS: [(&str, &str); 5] = [
    ("client-side", "apply"),
    ("created", "create"),
    ("server-side", "apply --server-side"),
    ("helm-3", "create --field-manager=helm"),
    ("helm-4", "apply --server-side --field-manager=helm"),
];

fn config_map(name: &str, data: &Json) -> Json {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data})
}

fn managers(cluster: &Cluster, object: &str) -> String {
    cluster.kubectl(&format!(
        "get {object} -o jsonpath={{.metadata.managedFields[*].manager}}"
    ))
}

#[test]
fn a_shared_field_manager_is_not_shared_ownership() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let platform = |data: Json, fields| {
        format!(
            r#"$k8s: field_manager: "platform", {}"#,
            resource(&config_map("platform", &data), fields)
        )
    };
    let first = cluster.project(&platform(json!({"first": "1"}), ""));
    run(&first, APPLY, 0, &["1 added"]);
    let second = cluster.project(&platform(json!({"second": "1"}), ""));
    run(
        &second,
        APPLY,
        1,
        &["this root did not create it", "--adopt"],
    );
    run(&second, "plan --adopt", 0, &["created by another root"]);
    assert_eq!(
        cluster.kubectl("get configmap platform -o jsonpath={.data}"),
        r#"{"first":"1"}"#
    );
    assert_eq!(managers(cluster, "configmap/platform"), "platform");
    run(&first, DESTROY, 0, &[]);

    // Earlier releases wrote a mark without the project.
    let mut old = config_map("platform", &json!({"first": "1"}));
    old["metadata"]["annotations"] = json!({"pravo.dev/owner": "platform"});
    cluster.install("apply --server-side --field-manager=platform", &old);
    run(&first, "plan", 1, &["this root did not create it"]);
    run(&second, ADOPT, 0, &["1 imported"]);
    assert_eq!(
        cluster.kubectl("get configmap platform -o jsonpath={.data}"),
        r#"{"second":"1"}"#
    );
    run(&second, DESTROY, 0, &[]);
    assert_eq!(
        cluster.kubectl("get configmap platform --ignore-not-found"),
        ""
    );
}

#[test]
fn a_takeover_changes_and_removes_fields() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let env = |names: &[&str]| {
        names
            .iter()
            .map(|name| json!({"name": name, "value": "1"}))
            .collect::<Json>()
    };
    for (name, command) in INSTALLERS {
        let name = &format!("changed-{name}");
        cluster.install(
            command,
            &workload(
                "Deployment",
                name,
                json!({"env": env(&["MODE", "DEBUG"]), "ports": [{"containerPort": 80}]}),
            ),
        );
        cluster.kubectl(&format!("scale deployment {name} --replicas=0"));
        cluster.kubectl(&format!("label deployment {name} edited=1"));
        let manifest = workload(
            "Deployment",
            name,
            json!({"image": "web:2", "env": env(&["MODE"])}),
        );
        let project = cluster.project(&resource(&manifest, ""));
        run(
            &project,
            ADOPT,
            0,
            &[
                "DEBUG",
                r#""kubectl-label" has set them too: .metadata.labels.edited"#,
                "1 imported",
                "1 changed",
            ],
        );
        let fields =
            "{..image},{..env[*].name},{..ports},{.spec.replicas},{.metadata.labels.edited}";
        assert_eq!(
            cluster.kubectl(&format!("get deployment {name} -o jsonpath={fields}")),
            "web:2,MODE,,0,1",
            "{name}"
        );
        assert!(
            !cluster
                .kubectl(&format!("get deployment {name} -o yaml"))
                .contains("last-applied"),
            "{name}"
        );
        run(&project, CHECK, 0, &[]);
    }
}

#[test]
fn an_unchanged_import_writes_only_its_mark_and_the_upgrade_works() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    for (name, command) in INSTALLERS {
        let name = &format!("same-{name}");
        let container = json!({"resources": {"limits": {"cpu": "1000m"}}, "livenessProbe": {"httpGet": {"port": 80}}});
        let mut manifest = workload("Deployment", name, container);
        manifest["metadata"]["namespace"] = "default".into();
        cluster.install(command, &manifest);
        let project = cluster.project(&resource(&manifest, ""));
        run(&project, ADOPT, 0, &["1 imported, 0 added, 0 changed"]);
        let live = cluster.kubectl(&format!(
            "get deployment/{name} -o jsonpath={{..managedFields}}"
        ));
        let mut own: Vec<Json> = serde_json::from_str(&live).unwrap();
        own.retain(|entry| entry["manager"].as_str().unwrap().starts_with("pravo"));
        assert_eq!(
            Vec::from_iter(own.iter().map(|entry| &entry["fieldsV1"])),
            [&json!({"f:metadata": {"f:annotations": {"f:pravo.dev/owner": {}}}})]
        );
        run(&project, CHECK, 0, &[]);

        // The server refuses this while the old probe and the old strategy's defaults are there.
        let mut manifest = workload(
            "Deployment",
            name,
            json!({"image": "web:2", "livenessProbe": {"tcpSocket": {"port": 80}}}),
        );
        manifest["spec"]["strategy"] = json!({"type": "Recreate"});
        declare(&project, &resource(&manifest, ""));
        run(&project, APPLY, 0, &["0 added, 1 changed, 0 destroyed"]);
        let fields = "{..image},{..httpGet}{..limits},{.spec.strategy}";
        assert_eq!(
            cluster.kubectl(&format!("get deployment {name} -o jsonpath={fields}")),
            r#"web:2,,{"type":"Recreate"}"#,
            "{name}"
        );

        // From now on, the old tool is a writer like any other.
        cluster.kubectl(&format!(
            "set image deployment/{name} web=web:3 --field-manager=helm"
        ));
        run(&project, CHECK, 1, &[r#"conflict with "helm""#]);
    }
}

#[test]
fn a_takeover_keeps_what_the_server_allocated() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let service = |port: u16| {
        let spec = json!({"type": "NodePort", "selector": {"app": "a"}, "ports": [{"name": "dns", "port": 53, "protocol": "UDP"}, {"name": "web", "port": port}]});
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "allocated"}, "spec": spec})
    };
    let mut installed = service(80);
    installed["metadata"]["annotations"] =
        json!({"meta.helm.sh/release-name": "shop", "meta.helm.sh/release-namespace": "default"});
    cluster.install("create --field-manager=terraform-provider-helm", &installed);
    let allocated = || {
        cluster.kubectl(
            "get service allocated -o jsonpath={.metadata.uid},{.spec.clusterIP},{..nodePort}",
        )
    };
    let before = allocated();
    let project = cluster.project(&resource(&service(8080), ""));
    run(
        &project,
        ADOPT,
        0,
        &[
            "Helm still has the release shop",
            "--selector owner=helm,name=shop",
            "1 changed, 0 destroyed",
        ],
    );
    assert_eq!(allocated(), before);
    assert_eq!(
        cluster.kubectl("get service allocated -o jsonpath={.spec.ports[*].port}"),
        "53 8080"
    );
    assert!(
        !cluster
            .kubectl("get service allocated -o yaml --show-managed-fields")
            .contains("helm")
    );
}

#[test]
fn removing_an_immutable_field_is_noticed_in_the_plan() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let spec =
        json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "inherited"}, "spec": spec});
    let mut installed = claim.clone();
    installed["spec"]["storageClassName"] = "fast".into();
    cluster.install("apply", &installed);
    run(
        &cluster.project(&resource(&claim, "")),
        "plan --adopt",
        1,
        &["would delete what the object holds"],
    );
}

#[test]
fn an_object_without_managed_fields() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.install(
        "apply",
        &config_map("untracked", &json!({"a": "1", "b": "1"})),
    );
    cluster.kubectl(
        r#"patch configmap untracked --type=merge -p {"metadata":{"managedFields":[{}]}}"#,
    );
    run(
        &cluster.project(&resource(&config_map("untracked", &json!({"a": "2"})), "")),
        ADOPT,
        0,
        &["1 changed"],
    );
    assert_eq!(
        cluster.kubectl("get configmap untracked -o jsonpath={.data}"),
        r#"{"a":"2"}"#
    );
}

#[test]
fn undo_restores_the_imported_manifest() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create configmap undone --from-literal=mode=old --from-literal=dropped=1");
    cluster.kubectl(r#"patch configmap undone -p {"data":{"edited":"old"}}"#);
    let project = cluster.project(&resource(
        &config_map("undone", &json!({"mode": "new"})),
        "",
    ));
    run(&project, "import a ConfigMap/undone --auto-approve", 0, &[]);
    declare(
        &project,
        &resource(
            &config_map("undone", &json!({"mode": "new", "edited": "new"})),
            "",
        ),
    );
    let printed = run(
        &project,
        APPLY,
        1,
        &[r#"1 conflict with "kubectl-patch" using v1: .data.edited"#],
    );
    assert!(!printed.contains("kubectl-create"), "{printed}");
    run(
        &project,
        "apply --auto-approve --force-conflicts",
        0,
        &["1 changed"],
    );
    assert_eq!(
        cluster.kubectl("get configmap undone -o jsonpath={.data}"),
        r#"{"edited":"new","mode":"new"}"#
    );
    run(&project, "undo 2 --auto-approve", 0, &[]);
    assert_eq!(
        cluster.kubectl("get configmap undone -o jsonpath={.data}"),
        r#"{"dropped":"1","edited":"old","mode":"old"}"#
    );
}

#[test]
fn an_imported_secret_stays_hidden() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    for (name, command) in &INSTALLERS[..3] {
        let name = &format!("hidden-{name}");
        let secret = |data: Json| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data});
        cluster.install(
            command,
            &secret(json!({"kept": "hunter-old", "dropped": "hunter-dropped"})),
        );
        let project = cluster.project(&resource(
            &secret(json!({"kept": "hunter-new"})),
            &format!(r#"$import: "Secret/{name}""#),
        ));
        assert_hidden(&through_a_file(&project));
        assert_eq!(
            cluster.kubectl(&format!("get secret {name} -o jsonpath={{.data}}")),
            r#"{"kept":"aHVudGVyLW5ldw=="}"#,
            "{name}"
        );
    }
    // The first plan of a project has no key to encrypt the imported values with.
    cluster.kubectl("create secret generic hidden-same --from-literal=a=hunter");
    let same = object(
        "Secret",
        "hidden-same",
        r#"$import: "Secret/hidden-same", manifest: data: a: "aHVudGVy""#,
    );
    assert_hidden(&through_a_file(&cluster.project(&format!("a: {same}"))));

    cluster.kubectl("create configmap hidden-map --from-literal=a=hunter-old");
    let project = cluster.project(&resource(
        &config_map("hidden-map", &json!({"a": "hunter-new"})),
        r#"sensitive: ["data.a"]"#,
    ));
    assert_hidden(&run(&project, ADOPT, 0, &["1 changed"]));
}

#[test]
fn planning_a_takeover_only_reads() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.install(
        "apply",
        &config_map("planned", &json!({"a": "1", "b": "1"})),
    );
    let version =
        || cluster.kubectl("get configmap planned -o jsonpath={.metadata.resourceVersion}");
    let before = version();
    // The apply of the copy fails unless the plan predicted the removal.
    let copy = format!(
        "b: {}",
        object("ConfigMap", "planned-copy", "manifest: data: a.object.data")
    );
    let project = cluster.project(&format!(
        "{}, {copy}",
        resource(&config_map("planned", &json!({"a": "2"})), "")
    ));
    run(&project, "plan --adopt --out saved", 0, &["1 to import"]);
    assert_eq!(version(), before);
    run(&project, "apply saved", 0, &[]);
    assert_eq!(
        cluster.kubectl("get configmap planned-copy -o jsonpath={.data}"),
        r#"{"a":"2"}"#
    );
}

#[test]
fn conflicts_are_forced_for_one_run() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!(
        "a: {}",
        object(
            "ConfigMap",
            "contested",
            r#"manifest: data: {a: "1", b: "1"}"#
        )
    ));
    let change = |key: &str| {
        cluster.kubectl(&format!(
            r#"patch configmap contested -p {{"data":{{"{key}":"theirs"}}}}"#
        ))
    };
    run(&project, APPLY, 0, &[]);
    change("a");
    run(
        &project,
        CHECK,
        1,
        &[
            r#"conflict with "kubectl-patch" using v1: .data.a"#,
            "--force-conflicts",
        ],
    );
    run(
        &project,
        "plan --refresh=all --force-conflicts --out saved",
        0,
        &[".data.a"],
    );

    // The plan did not show this one.
    change("b");
    run(&project, "apply saved", 1, &[".data.b"]);
    assert_eq!(
        cluster.kubectl("get configmap contested -o jsonpath={.data}"),
        r#"{"a":"theirs","b":"theirs"}"#
    );
    run(
        &project,
        "apply --auto-approve --refresh=all --force-conflicts",
        0,
        &["1 changed"],
    );
    assert_eq!(
        cluster.kubectl("get configmap contested -o jsonpath={.data}"),
        r#"{"a":"1","b":"1"}"#
    );
    run(&project, CHECK, 0, &[]);
    change("a");
    run(&project, CHECK, 1, &["conflict with"]);
}

#[test]
fn a_plain_import_is_not_stopped_by_a_conflict() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create configmap disputed --from-literal=a=theirs --field-manager=colleague");
    let project = cluster.project(&format!(
        "a: {}",
        object("ConfigMap", "disputed", r#"manifest: data: a: "ours""#)
    ));
    run(
        &project,
        "import a ConfigMap/default/disputed --auto-approve",
        0,
        &[],
    );
    run(&project, "plan", 1, &["colleague", "--force-conflicts"]);
    let printed = run(
        &project,
        "undo 1 --auto-approve",
        0,
        &["will no longer be managed", "0 changed"],
    );
    assert!(!printed.contains("Warning"), "{printed}");
}

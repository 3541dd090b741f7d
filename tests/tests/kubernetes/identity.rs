//! An object keeps its record when its address changes.

use pravo_tests::support::sandbox::Sandbox;

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, object, run};

const NOTHING_CHANGED: &str = "0 added, 0 changed, 0 destroyed";

fn uids(cluster: &Cluster, objects: &str) -> String {
    cluster.kubectl(&format!("get {objects} -o jsonpath={{..uid}}"))
}

#[test]
fn a_new_address_is_a_move() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let spec =
        r#"manifest: spec: {accessModes: ["ReadWriteOnce"], resources: requests: storage: "1Gi"}"#;
    let claim = object("PersistentVolumeClaim", "moving", spec);
    // The name of this one is only known once the claim has been matched with its record.
    let group = |name: &str| {
        let reader = format!(
            r#"{{apiVersion: "v1", kind: "ConfigMap", metadata: name: "of-\({name}.claim.object.metadata.uid)"}}"#
        );
        format!(
            "{name}: claim: {claim}, {name}: reader: $k8s.#Resource.kubernetes_object & \
             {{manifest: {reader}}}"
        )
    };
    let project = cluster.project(&group("old"));
    run(&project, APPLY, 0, &["2 added"]);
    let objects = format!("pvc/moving configmap/of-{}", uids(cluster, "pvc/moving"));
    let before = uids(cluster, &objects);

    declare(&project, &group("new"));
    for limit in ["--exclude new", "--target old"] {
        run(
            &project,
            &format!("plan {limit}"),
            1,
            &["its object may have moved to new."],
        );
    }
    run(
        &project,
        "plan --out saved",
        0,
        &[
            "old.claim has moved to new.claim",
            "old.reader has moved to new.reader",
        ],
    );
    run(&project, "apply saved", 0, &[NOTHING_CHANGED]);
    run(&project, CHECK, 0, &[]);

    declare(
        &project,
        &format!(
            r#"{}, third: claim: manifest: metadata: labels: a: "b""#,
            group("third")
        ),
    );
    run(
        &project,
        "apply --auto-approve --target third.claim",
        0,
        &["0 added, 1 changed, 0 destroyed"],
    );
    run(&project, APPLY, 0, &[NOTHING_CHANGED]);
    assert_eq!(uids(cluster, &objects), before);
}

#[test]
fn objects_can_change_places() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let list = |names: &str| {
        format!(
            "maps: [{}]",
            Vec::from_iter(names.chars().map(|name| object(
                "ConfigMap",
                &format!("listed-{name}"),
                ""
            )))
            .join(",")
        )
    };
    let project = cluster.project(&list("abc"));
    run(&project, APPLY, 0, &[]);
    let staying = "configmap/listed-b configmap/listed-c";
    let before = uids(cluster, staying);
    for (names, summary) in [
        ("cab", NOTHING_CHANGED),
        ("xcab", "1 added, 0 changed, 0 destroyed"),
        ("cab", "0 added, 0 changed, 1 destroyed"),
        ("bcy", "1 added, 0 changed, 1 destroyed"),
    ] {
        declare(&project, &list(names));
        run(&project, "plan --out saved", 0, &[]);
        run(&project, "apply saved", 0, &[summary]);
        run(&project, CHECK, 0, &[]);
    }
    run(
        &project,
        "undo 5 --auto-approve",
        0,
        &["1 added, 0 changed, 1 destroyed"],
    );
    assert_eq!(uids(cluster, staying), before);
    assert_eq!(
        cluster
            .kubectl("get configmap listed-a listed-x listed-y --ignore-not-found -o name")
            .trim(),
        "configmap/listed-a"
    );
}

#[test]
fn an_object_does_not_inherit_the_namespace_that_its_predecessor_named() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let (first, second) = (
        object(
            "ConfigMap",
            "named",
            r#"manifest: metadata: namespace: "kube-public""#,
        ),
        object("ConfigMap", "unnamed", ""),
    );
    let project = cluster.project(&format!("maps: [{first}, {second}]"));
    run(&project, APPLY, 0, &[]);
    declare(&project, &format!("maps: [{second}]"));
    run(&project, APPLY, 0, &["0 added, 0 changed, 1 destroyed"]);
    cluster.kubectl("get configmap unnamed");
}

#[test]
fn instances_for_one_cluster_share_its_objects() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let other = r#"$other: k8s.#Provider & {kubeconfig: "cluster.yaml", namespace: "elsewhere"}"#;
    let map = object(
        "ConfigMap",
        "two-instances",
        r#"manifest: metadata: namespace: "default""#,
    );
    let through_other = map.replace("$k8s", "$other");
    let project = cluster.project(&format!("a: {map}"));
    run(&project, APPLY, 0, &[]);
    declare(&project, &format!("{other}, a: {map}, b: {through_other}"));
    run(&project, "plan", 1, &["a and b are the same object"]);
    declare(&project, &format!("{other}, b: {through_other}"));
    run(&project, APPLY, 0, &["a has moved to b", NOTHING_CHANGED]);
    run(&project, DESTROY, 0, &[]);
    assert_eq!(
        cluster.kubectl("get configmap two-instances --ignore-not-found"),
        ""
    );
}

#[test]
fn a_move_waits_for_a_provider_that_is_not_configured_yet() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let map = object(
        "ConfigMap",
        "pending",
        r#"manifest: metadata: namespace: "default""#,
    );
    let project = cluster.project(&format!("old: {map}"));
    run(&project, APPLY, 0, &[]);
    let before = uids(cluster, "configmap/pending");
    let late = r#"$late: k8s.#Provider & {kubeconfig: "cluster.yaml", namespace: first.object.metadata.uid}"#;
    declare(
        &project,
        &format!(
            "first: {}, {late}, new: {}",
            object("ConfigMap", "pending-first", ""),
            map.replace("$k8s", "$late")
        ),
    );
    run(
        &project,
        APPLY,
        0,
        &["old has moved to new", "1 added, 0 changed, 0 destroyed"],
    );
    assert_eq!(uids(cluster, "configmap/pending"), before);
}

#[test]
fn a_move_waits_for_a_namespace_that_is_not_known_yet() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!("old: {}", object("ConfigMap", "unplaced", "")));
    run(&project, APPLY, 0, &[]);
    let before = uids(cluster, "configmap/unplaced");
    let first = object("ConfigMap", "unplaced-first", "");
    let second = object(
        "ConfigMap",
        "unplaced-second",
        "manifest: data: uid: first.object.metadata.uid",
    );
    let new = object(
        "ConfigMap",
        "unplaced",
        "manifest: metadata: namespace: second.object.metadata.namespace",
    );
    declare(
        &project,
        &format!("first: {first}, second: {second}, new: {new}"),
    );
    run(
        &project,
        APPLY,
        0,
        &[
            "may have moved between them",
            "old has moved to new",
            "2 added, 1 changed, 0 destroyed",
        ],
    );
    assert_eq!(uids(cluster, "configmap/unplaced"), before);
}

#[test]
fn a_destroy_does_not_overlook_the_protection_of_a_renamed_resource() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!("old: {}", object("ConfigMap", "protected", "")));
    run(&project, APPLY, 0, &[]);
    for protection in ["keep: true", "$lifecycle: prevent_destroy: true"] {
        declare(
            &project,
            &format!("new: {}", object("ConfigMap", "protected", protection)),
        );
        run(&project, DESTROY, 1, &["old may have moved to new"]);
    }
    declare(
        &project,
        &format!("new: {}", object("ConfigMap", "protected", "")),
    );
    run(&project, DESTROY, 0, &[r#""destroyed":1"#]);
}

#[test]
fn objects_that_do_not_follow_a_new_default_namespace_are_reported_once() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let maps = format!(
        "a: {}, b: {}",
        object("ConfigMap", "settled-a", ""),
        object("ConfigMap", "settled-b", "")
    );
    let project = cluster.project(&maps);
    run(&project, APPLY, 0, &[]);
    declare(
        &project,
        &format!(r#"{maps}, $k8s: namespace: "kube-public""#),
    );
    let printed = run(
        &project,
        "plan",
        0,
        &[
            "in the namespace default, but the provider's namespace is kube-public",
            "No changes",
        ],
    );
    assert_eq!(printed.matches("Warning").count(), 1, "{printed}");
}

#[test]
fn a_rename_under_another_default_namespace_is_a_move() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let map = object("ConfigMap", "homely", "");
    let project = cluster.project(&format!("old: {map}"));
    run(&project, APPLY, 0, &[]);
    let tenant =
        r#"$tenant: k8s.#Provider & {kubeconfig: "cluster.yaml", namespace: "kube-public"}"#;
    for another in [
        format!(r#"new: {map}, new: manifest: metadata: namespace: "kube-public""#),
        format!("{tenant}, new: {}", map.replace("$k8s", "$tenant")),
    ] {
        declare(&project, &another);
        run(
            &project,
            "plan",
            0,
            &["will be created", "will be destroyed"],
        );
    }
    declare(
        &project,
        &format!(r#"new: {map}, $k8s: namespace: "kube-public""#),
    );
    run(
        &project,
        APPLY,
        0,
        &["old has moved to new", NOTHING_CHANGED],
    );
}

#[test]
fn a_generated_value_moves_only_with_a_group_that_is_renamed() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project("");
    let declare_in = |first: &str, second: &str| {
        let [one, two] = ["grouped-one", "grouped-two"].map(|name| object("ConfigMap", name, ""));
        declare(
            &project,
            &format!("{first}: one: {one}\n{second}: two: {two}"),
        );
        let package = super::HEAD.lines().next().unwrap();
        project.write(
            "login.cue",
            format!(
                r#"{package}
                import "pravo.dev/providers/hashicorp/random"
                {first}: {{
                    $random: random.#Provider
                    login: $random.#Resource.random_password & {{length: 24}}
                }}"#
            ),
        );
    };
    declare_in("backend", "backend");
    run(&project, "init --approve", 0, &[]);
    run(&project, APPLY, 0, &["3 added"]);
    declare_in("orders", "billing");
    run(
        &project,
        "plan",
        0,
        &["1 to destroy", r#"$from: "backend.login" to orders.login"#],
    );
    declare_in("orders", "orders");
    run(
        &project,
        APPLY,
        0,
        &["backend.login has moved to orders.login", NOTHING_CHANGED],
    );
    run(&project, CHECK, 0, &[]);
}

const DATABASE: &str = r#"
import "pravo.dev/providers/hashicorp/random"

$random: random.#Provider
#Object: $k8s.#Resource.kubernetes_object
#Database: {
	name: string
	let Name = name
	login: $random.#Resource.random_password & {length: 24}
	secret: #Object & {manifest: {apiVersion: "v1", kind: "Secret", metadata: name: Name, stringData: password: login.result}}
	settings: #Object & {manifest: {apiVersion: "v1", kind: "ConfigMap", metadata: name: Name}}
}
"#;

/// A root in which `#Database` has a generated password, and a Secret that holds it.
fn with_databases(cluster: &Cluster, declarations: &str) -> Sandbox {
    let project = cluster.project("");
    declare(&project, declarations);
    let package = super::HEAD.lines().next().unwrap();
    project.write("database.cue", format!("{package}\n{DATABASE}"));
    run(&project, "init --approve", 0, &[]);
    run(&project, APPLY, 0, &[]);
    project
}

fn password(cluster: &Cluster, secret: &str) -> String {
    let password = cluster.kubectl(&format!(
        "get secret {secret} -o jsonpath={{.data.password}}"
    ));
    assert_ne!(password, "");
    password
}

#[test]
fn the_tenants_in_a_list_keep_their_passwords() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let tenants = |names: &[&str]| {
        format!(r#"tenants: [for t in {names:?} {{#Database & {{name: "tenant-\(t)"}}}}]"#)
    };
    let of = |tenant: &str| password(cluster, &format!("tenant-{tenant}"));
    let project = with_databases(cluster, &tenants(&["red", "green", "blue"]));
    let [red, green, blue] = ["red", "green", "blue"].map(of);

    declare(&project, &tenants(&["green", "blue"]));
    run(&project, APPLY, 0, &["0 added, 0 changed, 3 destroyed"]);
    assert_eq!([of("green"), of("blue")], [green.as_str(), blue.as_str()]);

    declare(&project, &tenants(&["green", "yellow"]));
    let warning = "tenants[1].login gets a new value, because it has a new owner";
    run(&project, APPLY, 0, &[warning]);
    assert_eq!(of("green"), green);
    assert!(![&red, &green, &blue].contains(&&of("yellow")));
    run(&project, CHECK, 0, &[]);

    run(&project, "undo 3 --auto-approve", 0, &[]);
    assert_eq!([of("green"), of("blue")], [green, blue]);
}

#[test]
fn a_new_customer_gets_a_new_password() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let trial = |customer: &str| {
        let banner = object("ConfigMap", "trial-banner", "");
        format!(
            r#"trials: {customer}: {{database: #Database & {{name: "trial-{customer}"}}, banner: {banner}}}"#
        )
    };
    let project = with_databases(cluster, &trial("red"));
    let red = password(cluster, "trial-red");

    declare(&project, &trial("green"));
    run(&project, APPLY, 0, &["3 added, 0 changed, 3 destroyed"]);
    assert_ne!(password(cluster, "trial-green"), red);
}

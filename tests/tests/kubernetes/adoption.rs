//! Objects that come from another project or from Flux.

use serde_json::json;

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, object, run};

const ADOPT: &str = "apply --auto-approve --adopt";

fn map(name: &str, data: &str) -> String {
    format!(
        "a: {}",
        object("ConfigMap", name, &format!("manifest: data: {{{data}}}"))
    )
}

#[test]
fn the_old_project_leaves_an_adopted_object_alone() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let both = map("handed-over", r#"a: "1", b: "2""#);
    let data =
        || cluster.kubectl("get configmap handed-over --ignore-not-found -o jsonpath={.data}");
    for settings in ["", r#"$k8s: field_manager: "team""#] {
        let [old, new] = [(); 2].map(|()| cluster.project(&format!("{both}, {settings}")));
        run(&old, APPLY, 0, &[]);
        run(&new, "plan --adopt --out saved", 0, &[]);
        run(&new, "apply saved", 0, &["1 imported, 0 added, 1 changed"]);
        run(&old, CHECK, 1, &["--adopt"]);
        declare(
            &old,
            &format!("{}, a: force: true, {settings}", map("handed-over", "")),
        );
        run(
            &old,
            "apply --auto-approve --refresh=false",
            1,
            &["Another root has adopted it"],
        );
        declare(&old, settings);
        run(&old, "plan --refresh=all", 0, &["adopted by another root"]);
        run(&old, "apply --auto-approve --refresh=false", 0, &[]);
        run(&new, CHECK, 0, &[]);

        declare(
            &new,
            &format!("{}, {settings}", map("handed-over", r#"a: "3""#)),
        );
        run(&new, APPLY, 0, &[]);
        assert_eq!(data(), r#"{"a":"3"}"#);
        run(&new, DESTROY, 0, &[]);
        assert_eq!(data(), "");
    }
}

#[test]
fn an_import_alone_hands_an_object_over() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create configmap imported-twice --from-literal=a=1");
    let [old, new] = [(); 2].map(|()| cluster.project(&map("imported-twice", r#"a: "1""#)));
    run(&old, ADOPT, 0, &["1 imported, 0 added, 0 changed"]);
    run(
        &new,
        "import a ConfigMap/imported-twice --auto-approve",
        0,
        &["another root"],
    );
    run(&old, DESTROY, 0, &["another root"]);
    assert_eq!(
        cluster.kubectl("get configmap imported-twice -o jsonpath={.data.a}"),
        "1"
    );
    run(&new, APPLY, 0, &[]);
    run(&new, CHECK, 0, &[]);
}

#[test]
fn a_namespace_stays_while_another_project_has_an_object_in_it() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let contents = format!(
        r#"$k8s: namespace: "sublet", {}"#,
        map("tenant", r#"a: "1""#)
    );
    let old = cluster.project(&format!(
        "{contents}, space: {}",
        object("Namespace", "sublet", "")
    ));
    run(&old, APPLY, 0, &[]);
    run(&old, "plan --destroy --out saved", 0, &[]);
    let new = cluster.project(&contents);
    run(&new, ADOPT, 0, &[]);

    run(
        &old,
        "apply saved",
        1,
        &["objects of another root: ConfigMap/sublet/tenant"],
    );
    run(&old, "plan --destroy", 0, &["The apply refuses"]);
    declare(
        &old,
        &format!("space: {}", object("Namespace", "sublet", "")),
    );
    run(
        &old,
        "plan --replace space",
        1,
        &["objects of another root"],
    );
    declare(
        &old,
        &format!("space: {}", object("Namespace", "renamed-sublet", "")),
    );
    run(&old, "plan", 1, &["objects of another root"]);
    run(&new, CHECK, 0, &[]);
    run(&new, DESTROY, 0, &[]);
    run(&old, DESTROY, 0, &[r#""destroyed":1"#]);
}

#[test]
fn an_owner_stays_while_another_project_has_its_dependent() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let owner = cluster.project(&map("landlord", ""));
    run(&owner, APPLY, 0, &[]);
    let uid = cluster.kubectl("get configmap landlord -o jsonpath={.metadata.uid}");
    let reference =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "landlord", "uid": uid});
    let dependent = format!(
        "{}, a: manifest: metadata: ownerReferences: [{reference}]",
        map("lodger", "")
    );
    run(&owner, "plan --destroy --out saved", 0, &[]);
    run(&cluster.project(&dependent), APPLY, 0, &[]);
    run(&owner, "apply saved", 1, &["objects of another root"]);
    run(
        &owner,
        "plan --destroy",
        1,
        &["objects of another root", "Orphan"],
    );
}

#[test]
fn an_object_can_be_taken_back_after_its_record_has_moved() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    for data in [r#"a: "1""#, r#"a: "2""#] {
        let [old, new] = [(); 2].map(|()| cluster.project(&map("returned", r#"a: "1""#)));
        run(&old, APPLY, 0, &[]);
        run(
            &old,
            &format!("state mv a a --to-root {}", new.path().display()),
            0,
            &[],
        );
        declare(&old, &map("returned", data));
        run(&old, ADOPT, 0, &["1 imported"]);
        run(&new, DESTROY, 0, &["another root"]);
        run(&old, CHECK, 0, &[]);
        assert_eq!(
            cluster.kubectl("get configmap returned -o jsonpath={..managedFields..operation}"),
            "Apply"
        );
        run(&old, DESTROY, 0, &[]);
        assert_eq!(
            cluster.kubectl("get configmap returned --ignore-not-found"),
            ""
        );
    }
}

#[test]
fn the_first_apply_marks_an_object_whose_record_has_moved() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let moved = format!(r#"$k8s: namespace: "left", {}"#, map("moved", ""));
    let old = cluster.project(&format!(
        "{moved}, space: {}",
        object("Namespace", "left", "")
    ));
    let new = cluster.project(&moved);
    run(&old, APPLY, 0, &[]);
    run(
        &old,
        &format!("state mv a a --to-root {}", new.path().display()),
        0,
        &[],
    );
    run(&new, APPLY, 0, &[]);
    run(&old, DESTROY, 1, &["objects of another root"]);
    run(&new, CHECK, 0, &[]);
}

#[test]
fn similar_warnings_are_folded() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let one = object("ConfigMap", r"folded-\(i)", "");
    let maps = format!("m: [for i in [0, 1, 2, 3] {{{one}}}]");
    let old = cluster.project(&maps);
    run(&old, APPLY, 0, &[]);
    for (project, line) in [
        (&cluster.project(&maps), ADOPT),
        (&old, "plan --destroy --refresh=all"),
    ] {
        let printed = run(project, line, 0, &["The same applies to m[1], m[2], m[3]."]);
        assert_eq!(printed.matches("Warning").count(), 1, "{printed}");
    }
}

#[test]
fn adopted_contents_are_not_foreign() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create namespace inherited");
    cluster.kubectl("-n inherited create configmap ours --from-literal=a=1");
    let project = cluster.project(&format!(
        r#"$k8s: namespace: "inherited", space: {}, {}"#,
        object("Namespace", "inherited", ""),
        map("ours", r#"a: "1""#)
    ));
    run(&project, ADOPT, 0, &["2 imported, 0 added, 0 changed"]);
    assert!(!run(&project, "plan --destroy", 0, &[]).contains("Warning"));
    cluster.kubectl("-n inherited create configmap theirs");
    let words = [
        "also deletes 1 other object",
        "1 ConfigMap: theirs",
        "keep: true",
    ];
    let printed = run(&project, "plan --destroy", 0, &words);
    assert_eq!(printed.matches("Warning").count(), 1, "{printed}");
}

#[test]
fn fields_are_taken_from_flux() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let labels = json!({"kustomize.toolkit.fluxcd.io/name": "apps", "kustomize.toolkit.fluxcd.io/namespace": "flux"});
    let metadata = json!({"name": "from-flux", "labels": labels});
    cluster.install(
        "apply --server-side --field-manager=kustomize-controller",
        &json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"a": "1", "b": "2"}}),
    );
    let project = cluster.project(&map("from-flux", r#"a: "3""#));
    run(&project, ADOPT, 0, &["the Kustomization flux/apps"]);
    assert_eq!(
        cluster.kubectl("get configmap from-flux -o jsonpath={.data}{..labels}"),
        r#"{"a":"3"}"#
    );
}

//! An apply never deletes more than its plan shows, or an object whose replacement is known to
//! fail.

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, custom, declare, definition, object, run};

#[test]
fn contents() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let (space, kind) = (object("Namespace", "box", ""), definition("Toy"));
    let toy = custom("Toy", r#"manifest: metadata: namespace: "box""#);
    let project = cluster.project(&format!("space: {space}, kind: {kind}, toy: {toy}"));
    run(&project, APPLY, 0, &["3 added"]);
    for line in ["plan --replace space", "plan --replace space --refresh=all"] {
        run(
            &project,
            line,
            1,
            &["deleting space would also delete toy", "--replace too"],
        );
    }
    run(
        &project,
        "apply --auto-approve --replace space --replace toy",
        0,
        &["2 added"],
    );
    run(&project, CHECK, 0, &[]);
    declare(
        &project,
        &format!("renamed: {space}, kind: {kind}, toy: {toy}"),
    );
    run(
        &project,
        "plan",
        0,
        &["space has moved to renamed", "0 to destroy"],
    );
    declare(&project, &format!("space: {space}, toy: {toy}"));
    run(
        &project,
        "plan",
        1,
        &["deleting kind would also delete toy", "$forget"],
    );
}

#[test]
fn renames() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let service = |namespace: &str, name: &str| {
        let fields = format!(
            r#"manifest: {{metadata: namespace: "{namespace}", spec: {{type: "NodePort", ports: [{{port: 80, nodePort: 30009}}]}}}}"#
        );
        format!("a: {}", object("Service", name, &fields))
    };
    let project = cluster.project(&service("default", "one"));
    run(&project, APPLY, 0, &[]);
    declare(&project, &service("default", "two"));
    run(
        &project,
        APPLY,
        0,
        &["already allocated", "1 added, 0 changed, 1 destroyed"],
    );
    declare(&project, &service("default", "no.label"));
    run(&project, "plan", 1, &["no.label"]);

    for (name, new, prerequisite, words) in [
        (
            "space",
            service("moved", "two"),
            object("Namespace", "moved", ""),
            "needs the namespace moved, which does not exist",
        ),
        (
            "kind",
            format!("a: {}", custom("Doll", "")),
            definition("Doll"),
            "needs the kind Doll in example.net/v1, which does not exist",
        ),
    ] {
        declare(&project, &new);
        run(&project, APPLY, 1, &["Cannot replace Service/", words]);
        project.write(
            &format!("{name}.cue"),
            format!("package demo\n{name}: {prerequisite}\n"),
        );
        run(&project, APPLY, 0, &["2 added, 0 changed, 1 destroyed"]);
    }
}

#[test]
fn timed_out() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!(
        "a: {}",
        object(
            "ConfigMap",
            "late",
            r#"manifest: metadata: finalizers: ["a.example/b"], timeout: "1s""#
        )
    ));
    run(&project, APPLY, 0, &[]);
    for applies_meanwhile in [false, true] {
        run(&project, DESTROY, 1, &["a.example/b"]);
        if applies_meanwhile {
            run(&project, APPLY, 1, &["it is being deleted"]);
        }
        cluster.kubectl(r#"patch configmap late --type=merge -p {"metadata":{"finalizers":null}}"#);
        run(&project, APPLY, 0, &["1 added"]);
    }
}

#[test]
fn a_service_makes_way_for_one_that_needs_its_port() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let spec = r#"manifest: spec: {type: "NodePort", ports: [{port: 80, nodePort: 30021}]}"#;
    let [old, new] = ["old", "new"].map(|name| {
        format!(
            "{name}: {}",
            object("Service", &format!("port-{name}"), spec)
        )
    });
    let project = cluster.project(&old);
    run(&project, APPLY, 0, &[]);
    for kept in [old.as_str(), r#"$forget: ["old"]"#] {
        declare(&project, &format!("{kept}, {new}"));
        run(&project, "plan", 1, &["already allocated"]);
    }
    declare(&project, &new);
    run(&project, APPLY, 0, &["1 added, 0 changed, 1 destroyed"]);
}

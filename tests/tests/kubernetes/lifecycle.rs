//! Objects from their creation to their deletion.

use super::cluster::{
    APPLY, CHECK, Cluster, DESTROY, custom, declare, definition, finish, object, run, run_until,
};

#[test]
fn twelve_kinds() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project("$settings: parallelism: 2");
    project.write("kinds.cue", include_str!("kinds.cue"));
    run(
        &project,
        APPLY,
        0,
        &[
            "not checked this: the namespace shop",
            "not checked this: the kind Widget",
            "12 added",
        ],
    );
    run(
        &project,
        "output address",
        0,
        &[&cluster.kubectl("-n shop get service web -o jsonpath={.spec.clusterIP}")],
    );

    // Neither a new status nor fields that others add count as drift.
    cluster.kubectl(
        r#"-n shop patch deployment web --subresource=status -p {"status":{"collisionCount":1}}"#,
    );
    cluster.kubectl(r#"-n shop patch deployment web -p {"spec":{"template":{"spec":{"containers":[{"name":"side","image":"x"}]}}}}"#);
    run(&project, "drift", 0, &[]);
    run(&project, CHECK, 0, &[]);

    cluster.kubectl("-n shop set image deployment/web web=nginx:edge --field-manager=colleague");
    cluster.kubectl("-n shop delete service web");
    run(&project, "drift", 2, &["nginx:edge", "o.Service"]);
    run(
        &project,
        CHECK,
        1,
        &[r#"conflict with "colleague""#, "force: true"],
    );
    declare(
        &project,
        r#"o: Deployment: force: true, _namespaced: {ConfigMap: data: greeting: "hi", Job: spec: completionMode: "Indexed"}"#,
    );
    run(
        &project,
        "apply --auto-approve --refresh=all --full",
        0,
        &[
            "forces replacement",
            "sessionAffinity",
            "2 added, 2 changed, 1 destroyed",
        ],
    );
    assert_eq!(
        cluster.kubectl("-n shop get deployment web -o jsonpath={..image}"),
        "x nginx:1.27"
    );
    run(&project, CHECK, 0, &[]);

    run(&project, DESTROY, 0, &[]);
    assert_eq!(
        cluster.kubectl("get namespace/shop crd/widgets.example.com --ignore-not-found"),
        ""
    );
}

#[test]
fn ownership() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let taken = object("ConfigMap", "taken", r#"manifest: data: a: "1""#);
    let project = cluster.project(&format!("a: {taken}"));
    run(&project, "plan --out saved", 0, &[]);
    cluster.kubectl("create configmap taken --from-literal=theirs=2 --field-manager=colleague");
    for line in ["apply saved", "plan"] {
        run(
            &project,
            line,
            1,
            &[r#"$import: "ConfigMap/default/taken""#],
        );
    }
    declare(
        &project,
        &format!(r#"a: {taken}, a: $import: "configmap/default/taken""#),
    );
    run(&project, APPLY, 0, &["1 imported"]);
    assert_eq!(
        cluster.kubectl("get configmap taken -o jsonpath={.data}"),
        r#"{"a":"1","theirs":"2"}"#
    );
    run(
        &cluster.project(&format!("a: {taken}")),
        "plan",
        1,
        &["this root did not create it"],
    );
    run(
        &cluster.project(&format!(r#"a: {taken}, a: $import: "ConfigMap/taken""#)),
        "plan",
        0,
        &["created by another root", "$forget"],
    );

    let new = object("ConfigMap", "twice", "");
    declare(
        &project,
        &format!("a: {taken}, b: {taken}, c: {new}, d: {new}"),
    );
    run(
        &project,
        "plan",
        1,
        &[
            "a and b are the same object",
            "c and d are the same object, ConfigMap/default/twice",
        ],
    );

    declare(&project, &format!("renamed: {taken}"));
    run(&project, APPLY, 0, &[]);
    run(&project, CHECK, 0, &[]);
    run(&project, "plan --destroy --out saved", 0, &[]);
    cluster.kubectl("delete configmap taken");
    cluster.kubectl("create configmap taken");
    run(&project, CHECK, 1, &["this root did not create it"]);
    run(&project, "apply saved", 0, &["left in place"]);
    cluster.kubectl("get configmap taken");
}

#[test]
fn interruptions() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!(
        "a: {}, done: a.object.data.done",
        object("ConfigMap", "slow", r#"wait: fields: "data.done": "*""#)
    ));
    let mut killed = run_until(
        &project,
        "apply --auto-approve --json",
        "data.done is not set",
    );
    killed.kill().and_then(|()| killed.wait()).expect("it ends");
    let uid = cluster.kubectl("get configmap slow -o jsonpath={.metadata.uid}");
    let resumed = run_until(&project, APPLY, "data.done is not set");
    cluster.kubectl(r#"patch configmap slow -p {"data":{"done":"yes"}}"#);
    finish(resumed);
    run(&project, "output done", 0, &["yes"]);
    run(&project, "state show a", 0, &[&uid]);

    // Neither an updated object nor a new one is replaced after its wait has failed.
    let [slow, new] = ["slow", "slower"].map(|name| {
        object(
            "ConfigMap",
            name,
            r#"wait: condition: "Ready", timeout: "1ms""#,
        )
    });
    declare(&project, &format!("a: {slow}, b: {new}"));
    for plan in [
        "1 to add, 1 to change, 0 to destroy",
        "0 to add, 2 to change, 0 to destroy",
    ] {
        run(
            &project,
            APPLY,
            1,
            &[
                plan,
                "Timed out",
                "ConfigMap/default/slow on https://",
                "no condition Ready",
                "2 failed",
            ],
        );
    }
}

#[test]
fn imports() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let map = |address: &str, data: &str| {
        format!(
            "{address}: {}",
            object(
                "ConfigMap",
                "shared",
                &format!(r#"$import: "ConfigMap/shared", manifest: data: {{{data}}}"#)
            )
        )
    };
    cluster.kubectl(
        "create configmap shared --from-literal=a=1 --from-literal=b=2 --field-manager=colleague",
    );
    let project = cluster.project(&map("old", r#"a: "1", b: "2", c: "3""#));
    run(&project, APPLY, 0, &["1 imported"]);
    declare(&project, &map("new", ""));
    run(
        &project,
        "plan",
        0,
        &["old has moved to new", "0 to destroy"],
    );

    declare(&project, &map("old", r#"a: "1""#));
    run(
        &project,
        "plan --out saved",
        0,
        &[r#""colleague" has set them too: .data.b. To remove them"#],
    );
    cluster.kubectl("delete configmap shared");
    cluster.kubectl("create configmap shared");
    run(&project, "apply saved", 1, &["this root did not create it"]);
    assert_eq!(
        cluster.kubectl("get configmap shared -o jsonpath={.data}{.metadata.annotations}"),
        ""
    );
    cluster.kubectl("delete configmap shared");
    run(&project, "apply --auto-approve --refresh=false", 0, &[]);
    assert_eq!(
        cluster.kubectl("get configmap shared -o jsonpath={.data}"),
        r#"{"a":"1"}"#
    );
}

#[test]
fn interrupted_before_its_kind_was_known() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let definition = &format!("kind: {}", definition("Gizmo"));
    let gizmo = custom("Gizmo", r#"wait: condition: "Ready""#);
    let project = cluster.project(&format!("{definition}, a: {gizmo}"));
    let mut killed = run_until(
        &project,
        "apply --auto-approve --json",
        "no condition Ready",
    );
    killed.kill().and_then(|()| killed.wait()).expect("it ends");
    run(&project, "plan", 0, &["0 to add"]);
    declare(&project, definition);
    run(&project, APPLY, 0, &["1 destroyed"]);
    assert_eq!(cluster.kubectl("get gizmos.example.net -o name"), "");
}

#[test]
fn forecast_that_turns_out_wrong() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let source = |value: &str| {
        format!(
            "a: {}",
            object(
                "ConfigMap",
                "source",
                &format!("manifest: data: own: {value:?}")
            )
        )
    };
    let project = cluster.project(&source("1"));
    run(&project, APPLY, 0, &[]);
    declare(
        &project,
        &format!(
            "{}, b: {}",
            source("2"),
            object("ConfigMap", "reader", "manifest: data: a.object.data")
        ),
    );
    run(&project, "plan --out saved", 0, &[]);
    cluster.kubectl(r#"patch configmap source -p {"data":{"late":"1"}}"#);
    let printed = run(
        &project,
        "apply saved",
        1,
        &[
            "manifest.data.late: it differs from the plan",
            "plan and apply again",
        ],
    );
    assert!(!printed.contains("bug"), "{printed}");
    run(&project, APPLY, 0, &["1 added"]);
}

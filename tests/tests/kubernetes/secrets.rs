//! A Secret's value never appears in the output or in a plan file.

use pravo_tests::support::sandbox::Sandbox;

use super::cluster::{CHECK, Cluster, declare, object, run};

/// The secrets of these tests begin with `hunter`, and the cluster's token with `admin-`.
#[track_caller]
pub fn assert_hidden(printed: &str) {
    let leaks: Vec<_> = printed
        .lines()
        .filter(|line| {
            ["hunter", "aHVudGVy", "admin-"]
                .iter()
                .any(|secret| line.contains(secret))
        })
        .collect();
    assert!(leaks.is_empty(), "{leaks:#?}");
}

fn saved(project: &Sandbox) -> String {
    String::from_utf8_lossy(&std::fs::read(project.path().join("saved")).expect("it was saved"))
        .into_owned()
}

/// Applies a saved plan, and returns the contents of the file together with all output.
pub fn through_a_file(project: &Sandbox) -> String {
    let printed = [
        "plan --refresh=all --json --out saved",
        "show saved",
        "apply saved",
        CHECK,
    ]
    .map(|line| run(project, line, 0, &[]))
    .concat();
    printed + &saved(project)
}

#[test]
fn in_every_step() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let declarations = |key: &str, label: &str| {
        let secret = object(
            "Secret",
            "key",
            &format!(r#"manifest: stringData: {key}: "hunter-{key}""#),
        );
        let marked = object(
            "ConfigMap",
            "marked",
            &format!(
                r#"manifest: metadata: labels: x: "{label}", sensitive: ["metadata.labels.x"]"#
            ),
        );
        let read = r#"$k8s.#Data.kubernetes_objects & {api_version: "v1", kind: "Secret", field_selector: "metadata.name=key", $depends_on: [a]}"#;
        format!("a: {secret}, b: {marked}, c: {read}, copy: a.object.data, all: c.objects")
    };
    let project = cluster.project(&declarations("old", "hunter1"));
    let mut printed = run(
        &project,
        "apply --auto-approve --log http",
        0,
        &["PATCH https://127.0.0.1", "status=201"],
    );
    declare(&project, &declarations("new", "hunter2"));
    printed += &through_a_file(&project);
    for line in ["state show a", "state show c", "output", "plan --destroy"] {
        printed += &run(&project, line, 0, &[]);
    }
    assert_eq!(
        cluster.kubectl("get secret key -o jsonpath={.data}"),
        r#"{"new":"aHVudGVyLW5ldw=="}"#
    );
    cluster.kubectl(r#"patch secret key -p {"stringData":{"new":"hunter-changed"}}"#);
    printed += &run(&project, "drift", 2, &["stringData"]);
    declare(
        &project,
        &format!("{}, a: force: true", declarations("new", "hunter2")),
    );
    printed += &through_a_file(&project);
    declare(&project, &declarations("new", "hunter is no label"));
    printed += &run(&project, "plan", 1, &["Invalid value"]);

    let read = r#"$k8s.#Data.kubernetes_object & {api_version: "v1", kind: "Secret", name: "key"}"#;
    let adopted = object(
        "Secret",
        "key",
        r#"$import: "Secret/key", manifest: stringData: new: "hunter-new""#,
    );
    let copy = object("Secret", "copy", "manifest: data: c.object.data");
    printed += &through_a_file(&cluster.project(&format!("a: {adopted}, b: {copy}, c: {read}")));
    assert_eq!(
        cluster.kubectl("get secret copy -o jsonpath={.data.new}"),
        "aHVudGVyLW5ldw=="
    );
    assert_hidden(&printed);
}

#[test]
fn from_a_tag() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let secret = object(
        "Secret",
        r"\(_name)",
        r#"manifest: stringData: url: "db://app:\(_password)@db""#,
    );
    let project = cluster.project(&format!(
        "_name: string @tag(name)\n_password: string @tag(password)\na: {secret}"
    ));
    // A first plan is not sealed, so it leaves the variable out.
    let plan = "plan --out saved -t name=tagged -t password=hunter-tag";
    run(
        &project,
        plan,
        0,
        &["the variable password may be part of a secret"],
    );
    assert_hidden(&saved(&project));
    run(
        &project,
        "apply saved",
        1,
        &["does not include the variable password"],
    );
    let with_other = "apply saved -t password=other";
    run(
        &project,
        with_other,
        1,
        &["the variable password has another value"],
    );
    run(
        &project,
        "apply saved -t password=hunter-tag",
        0,
        &["1 added"],
    );

    run(&project, plan, 0, &[]);
    assert_hidden(&saved(&project));
    run(
        &project,
        with_other,
        1,
        &["the variable password has another value"],
    );
    run(&project, "apply saved", 0, &["0 added"]);

    // Without a state, the following plans are not sealed either.
    let project = cluster.project(&format!("a: {}", object("Secret", "unsealed", "")));
    let unknown = object(
        "Secret",
        "unsealed",
        r#"manifest: stringData: url: "db://app:\(_password)@\(b.object.metadata.uid)""#,
    );
    declare(
        &project,
        &format!(
            "_password: string @tag(password)\na: {unknown}, b: {}",
            object("ConfigMap", "unsealed", "")
        ),
    );
    run(
        &project,
        "plan --out saved -t password=hunter-tag",
        0,
        &["the variable password"],
    );
    assert_hidden(&saved(&project));

    project.write(
        "login.cue",
        "package demo\nimport \"strings\"\n_login: string @tag(login)\n_password: \
         strings.Split(_login, \":\")[1]\n",
    );
    declare(
        &project,
        &format!(
            "a: {}",
            object(
                "Secret",
                "unsealed",
                "manifest: stringData: password: _password"
            )
        ),
    );
    run(
        &project,
        "plan --out saved -t login=app:hunter",
        0,
        &["the variable login"],
    );
    assert_hidden(&saved(&project));
}

#[test]
fn moved_in_a_list() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let spec = r#"manifest: template: spec: containers: [{name: "c", image: "i", env: [{name: "A"}, {name: "B", value: _password}]}], force: true"#;
    let project = cluster.project(&format!(
        "_password: \"hunter-moved\" @sensitive()\na: {}",
        object("PodTemplate", "moved", spec)
    ));
    assert_hidden(&through_a_file(&project));
    cluster.kubectl(r#"patch podtemplate moved --type=json -p [{"op":"remove","path":"/template/spec/containers/0/env/0"}]"#);
    assert_hidden(&run(&project, "drift --json", 2, &[]));
    assert_hidden(&run(&project, "plan --destroy", 0, &[]));
    assert_hidden(&through_a_file(&project));
}

#[test]
fn misspelt() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project("");
    for (kind, fields, code, words) in [
        (
            "Secret",
            r#"manifest: stringdata: a: "hunter1""#,
            1,
            "no field stringdata",
        ),
        (
            "Secret",
            "\nmanifest: values: a: \"hunter1\"\n",
            1,
            "no field values",
        ),
        (
            "ConfigMap",
            r#"sensitive: ["{.data.a}"]"#,
            1,
            r#"write "data.a""#,
        ),
        (
            "ConfigMap",
            r#"manifest: data: a: "hunter1", sensitive: ["data.a", "data.b"]"#,
            0,
            r#""data.b" hides nothing"#,
        ),
    ] {
        declare(
            &project,
            &format!("a: {}", object(kind, "misspelt", fields)),
        );
        assert_hidden(&run(&project, "plan", code, &[words]));
    }
}

#[test]
fn an_import_hides_what_its_resource_marks() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl(
        "create configmap marked-listed --from-literal=stays=1 --from-literal=goes=quince-jelly",
    );
    cluster.kubectl("create configmap marked-tagged --from-literal=a=quince-paste");
    let listed = object(
        "ConfigMap",
        "marked-listed",
        r#"manifest: data: stays: "1", sensitive: ["data.*"]"#,
    );
    let tagged = object(
        "ConfigMap",
        "marked-tagged",
        r#"manifest: data: a: "quince-paste" @sensitive()"#,
    );
    let project = cluster.project(&format!("listed: {listed}, tagged: {tagged}"));
    for line in [
        "plan --adopt --full --out saved",
        "apply saved",
        "state show tagged",
    ] {
        let printed = run(&project, line, 0, &[]);
        assert!(!printed.contains("quince"), "{printed}");
    }
    run(&project, CHECK, 0, &[]);
}

#[test]
fn a_user_name_in_a_secret_does_not_hide_its_id() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let secret = object(
        "Secret",
        "app-postgres",
        r#"manifest: stringData: user: "postgres""#,
    );
    let project = cluster.project(&format!("a: {secret}"));
    run(&project, "apply --auto-approve", 0, &[]);
    run(&project, "output a.id", 0, &["Secret/default/app-postgres"]);
}

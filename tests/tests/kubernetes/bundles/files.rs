//! Which objects a bundle has, and their addresses.

use super::{
    BUNDLE, EMBED, config_map, declare, fails, keys, manifest, plain, project, resources, stream,
};
use crate::kubernetes::cluster::{APPLY, Cluster, DESTROY, HEAD, run};

#[test]
fn objects_are_keyed_by_identity() {
    let yaml = stream(&[
        "# only a comment\n".to_owned(),
        manifest("v1", "Secret", "name: db, namespace: one"),
        manifest("v1", "Secret", "name: db, namespace: two"),
        manifest("v1", "Secret", "name: db, namespace: null"),
        String::new(),
        manifest("v1", "Service", "name: web"),
        manifest("serving.knative.dev/v1", "Service", "name: web"),
        manifest(
            "rbac.authorization.k8s.io/v1",
            "ClusterRole",
            "name: 'system:web'",
        ),
        manifest("example.net/v1", "AllowList", "name: a"),
    ]);
    let expected = [
        "AllowList.example.net a",
        "ClusterRole system:web",
        "Secret db",
        "Secret one/db",
        "Secret two/db",
        "Service web",
        "Service.serving.knative.dev web",
    ];
    assert_eq!(keys(&plain(EMBED, yaml)), expected);
}

#[test]
fn lists_stand_for_their_items() {
    let yaml = "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Service, metadata: {name: a}}\n\
        - {apiVersion: apps/v1, kind: DeploymentList, items: [{metadata: {name: b}}]}\n- {apiVersion: v1, kind: PodList, items: null}\n";
    let project = plain(EMBED, yaml);
    assert_eq!(keys(&project), ["Deployment b", "Service a"]);
    let expected = serde_json::json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "b"}});
    assert_eq!(resources(&project)["Deployment"]["b"]["manifest"], expected);
}

#[test]
fn several_files_form_one_bundle() {
    let project = plain(
        &format!(
            "{EMBED} @embed(dir=tree,type=kubernetes) @embed(glob=more/*.yaml,type=kubernetes)"
        ),
        config_map("a"),
    );
    project.write("tree/b.yml", stream(&[config_map("b"), config_map("a")]));
    project.write(
        "tree/deep/c.json",
        r#"{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}}"#,
    );
    project.write("tree/unused.yaml", "# disabled\n");
    project.write("more/d.yaml", config_map("d"));
    for ignored in ["tree/README.md", "tree/.hidden/e.yaml", "more/deep/f.yaml"] {
        project.write(ignored, "not a manifest");
    }
    assert_eq!(
        keys(&project),
        ["ConfigMap a", "ConfigMap b", "ConfigMap c", "ConfigMap d"]
    );

    project.write("more/d.yaml", format!("\n{}data: {{}}\n", config_map("b")));
    fails(
        &project,
        "eval",
        &[
            "ConfigMap b is defined twice",
            "more/d.yaml:4:18",
            "tree/b.yml:3:18",
        ],
    );
    project.write("more/d.yaml", "\n");
    fails(&project, "eval", &["\"more/d.yaml\" contains no objects"]);
    std::os::unix::fs::symlink(".", project.path().join("tree/loop"))
        .expect("the link can be made");
    fails(&project, "eval", &["tree/loop is a link to a directory"]);
}

#[test]
fn a_bundle_is_never_empty() {
    for yaml in [
        "",
        "---\n# Source: chart/templates/a.yaml\n",
        "apiVersion: v1\nkind: List\nitems: []\n",
    ] {
        fails(
            &plain(EMBED, yaml),
            "eval",
            &["\"app.yaml\" contains no objects"],
        );
    }
    fails(
        &plain("@embed(glob=*.json,type=kubernetes)", ""),
        "eval",
        &["no file matches \"*.json\""],
    );
    fails(
        &plain("@embed(dir=cue.mod,type=kubernetes)", ""),
        "eval",
        &["there are no YAML or JSON files in \"cue.mod\""],
    );
    fails(
        &plain(EMBED, hook("a", "test")),
        "eval",
        &["the bundle contains nothing but Helm hooks"],
    );

    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = project(cluster, "app: $k8s.#Bundle", &config_map("a"));
    fails(&project, "plan", &["the bundle app has no files"]);
    project.write("main.cue", format!("{HEAD}{BUNDLE}"));
    fails(
        &project,
        "plan",
        &[
            "@embed has no effect",
            "add @extern(embed) at the top of this file",
        ],
    );
}

#[test]
fn documents_need_an_identity() {
    let cases = [
        (
            "kind: Pod\nmetadata: {name: a}\n".to_owned(),
            "the manifest has no apiVersion",
            "app.yaml:5:1",
        ),
        (
            "apiVersion: v1\n".to_owned(),
            "the manifest has no kind",
            "app.yaml:5:1",
        ),
        (
            manifest("batch/v1", "Job", "generateName: a-"),
            "replace generateName with name",
            "app.yaml:5:1",
        ),
        (
            manifest("v1", "Namespace", "name: no"),
            "metadata.name is not a string",
            "app.yaml:7:18",
        ),
        (
            manifest("kustomize.config.k8s.io/v1beta1", "Kustomization", ""),
            "save the output of `kubectl kustomize`",
            "app.yaml:5:1",
        ),
        (
            "Pulled the chart\n".to_owned(),
            "the document is not a Kubernetes manifest",
            "app.yaml:5:1",
        ),
    ];
    for (document, words, position) in cases {
        fails(
            &plain(EMBED, stream(&[config_map("a"), document])),
            "eval",
            &[words, position],
        );
    }
}

fn hook(name: &str, events: &str) -> String {
    manifest(
        "v1",
        "ConfigMap",
        &format!(
            "name: {name}, annotations: {{helm.sh/hook: '{events}', helm.sh/hook-weight: '1', \
             own: kept}}"
        ),
    )
}

#[test]
fn helm_hooks_need_a_choice() {
    let hooks = [
        ("test", "test"),
        ("install", "pre-install, post-upgrade"),
        ("delete", "pre-delete"),
        ("rollback", "post-rollback,test"),
    ];
    let yaml = stream(
        &[
            vec![config_map("plain")],
            hooks.map(|(name, events)| hook(name, events)).to_vec(),
        ]
        .concat(),
    );
    let words = [
        "3 objects are Helm hooks",
        "app.yaml:11:",
        "ConfigMap delete",
        "--no-hooks",
        "hooks=skip",
        "hooks=apply",
    ];
    fails(&plain(EMBED, &yaml), "eval", &words);
    assert_eq!(
        keys(&plain(
            EMBED,
            stream(&[config_map("plain"), hook("test", "test-success")])
        )),
        ["ConfigMap plain"]
    );
    assert_eq!(
        keys(&plain(
            "@embed(file=app.yaml,type=kubernetes,hooks=skip)",
            &yaml
        )),
        ["ConfigMap plain"]
    );

    let applying = plain("@embed(file=app.yaml,type=kubernetes,hooks=apply)", &yaml);
    assert_eq!(keys(&applying), ["ConfigMap install", "ConfigMap plain"]);
    assert_eq!(
        resources(&applying)["ConfigMap"]["install"]["manifest"]["metadata"]["annotations"],
        serde_json::json!({"own": "kept"})
    );
}

#[test]
fn a_saved_plan_covers_the_files() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = project(cluster, "", "");
    declare(
        &project,
        "app: $k8s.#Bundle @embed(dir=manifests,type=kubernetes)",
    );
    project.write("manifests/a.yaml", config_map("bundle-saved-a"));
    run(&project, "plan --out saved", 0, &["1 to add"]);
    project.write("manifests/b.yaml", config_map("bundle-saved-b"));
    run(&project, "apply saved", 1, &["manifests/b.yaml"]);
    run(&project, APPLY, 0, &["2 added"]);
    run(&project, DESTROY, 0, &[]);
}

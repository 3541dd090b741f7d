//! A pipeline in which one role plans and another applies.

use pravo_tests::support::sandbox::Sandbox;

use super::cluster::{APPLY, CHECK, Cluster, declare_in, object, run};

const WARNING: &str = "has not checked some changes";

struct Pipeline<'a> {
    cluster: &'a Cluster,
    project: Sandbox,
    namespace: &'a str,
    reader: String,
}

impl<'a> Pipeline<'a> {
    fn new(cluster: &'a Cluster, namespace: &'a str, verbs: &str) -> Self {
        Self {
            cluster,
            project: cluster.project(""),
            namespace,
            reader: cluster.user_in(namespace, verbs),
        }
    }

    #[track_caller]
    fn plan(&self, declarations: &str, options: &str, words: &[&str]) {
        declare_in(&self.project, self.namespace, declarations);
        self.project.write("cluster.yaml", &self.reader);
        let printed = run(
            &self.project,
            &format!("plan --out saved {options}"),
            0,
            words,
        );
        assert_eq!(printed.matches(WARNING).count(), 1, "{printed}");
    }

    #[track_caller]
    fn apply(&self, code: i32, words: &[&str]) {
        self.project
            .write("cluster.yaml", self.cluster.kubeconfig());
        // A saved plan repeats its warnings.
        let printed = run(&self.project, "apply saved", code, words);
        assert_eq!(printed.matches(WARNING).count(), 1, "{printed}");
    }

    fn get(&self, line: &str) -> String {
        self.cluster
            .kubectl(&format!("get -n {} {line}", self.namespace))
    }
}

fn release(version: u32, container: &str) -> String {
    format!(
        r#"config: {}
        job: $k8s.#Resource.kubernetes_object & {{manifest: {{
            apiVersion: "batch/v1", kind: "Job", metadata: name: "migrate"
            spec: template: spec: {{restartPolicy: "Never", containers: [{{name: "c", image: "app:{version}", {container}}}]}}
        }}}}"#,
        object(
            "ConfigMap",
            "config",
            &format!(r#"manifest: data: version: "{version}""#)
        )
    )
}

#[test]
fn plans_apply_under_the_writing_role() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let pipeline = Pipeline::new(cluster, "read-only", "get,list");
    pipeline.plan(&release(1, ""), "", &["2 to add"]);
    pipeline.apply(0, &["2 added"]);
    pipeline.plan(
        &release(2, ""),
        "",
        &["1 to add, 1 to change, 1 to destroy"],
    );
    pipeline.apply(0, &["1 added, 1 changed, 1 destroyed"]);
    run(&pipeline.project, CHECK, 0, &[]);
    // Conflicts that a plan could not check are no takeover.
    let undo = run(&pipeline.project, "undo 2 --dry-run", 0, &["1 to change"]);
    assert!(!undo.contains("--force-conflicts"), "{undo}");

    // A default that is spelled out is no change.
    let uid = || pipeline.get("job migrate -o jsonpath={.metadata.uid}");
    let before = uid();
    let default = r#"imagePullPolicy: "IfNotPresent""#;
    pipeline.plan(&release(2, default), "", &["0 to add, 1 to change"]);
    pipeline.apply(0, &["0 destroyed"]);

    // The old object stays if the server refuses the new one.
    for invalid in ["commands: []", r#"imagePullPolicy: "Often""#] {
        pipeline.plan(&release(3, invalid), "--target job", &["1 to destroy"]);
        pipeline.apply(1, &["stopped before destroying"]);
    }
    assert_eq!(uid(), before);

    cluster.kubectl(r#"patch -n read-only configmap config -p {"data":{"version":"9"}}"#);
    pipeline.plan(&release(2, default), "--refresh=all", &["1 to change"]);
    pipeline.apply(1, &["conflict with", "give it to pravo plan"]);
    pipeline.plan(
        &release(2, default),
        "--refresh=all --force-conflicts",
        &["1 to change"],
    );
    pipeline.apply(0, &["1 changed"]);
}

#[test]
fn an_impossible_update_replaces_nothing() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let pipeline = Pipeline::new(cluster, "read-only-update", "get,list");
    pipeline.plan(&release(1, r#"workingDir: "/a""#), "", &[]);
    pipeline.apply(0, &[]);
    pipeline.plan(&release(1, ""), "", &["0 to add, 1 to change"]);
    pipeline.apply(1, &["--replace 'job'"]);
    assert_eq!(pipeline.get("job migrate -o jsonpath={..workingDir}"), "/a");
    pipeline.plan(&release(1, ""), "--replace job", &["1 to destroy"]);
    pipeline.apply(0, &["1 added"]);
}

#[test]
fn a_role_that_cannot_create_destroys_nothing() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let pipeline = Pipeline::new(cluster, "read-only-delete", "get,list,delete");
    pipeline.plan(&release(1, ""), "", &[]);
    pipeline.apply(0, &[]);
    pipeline.plan(&release(2, ""), "", &[]);
    run(
        &pipeline.project,
        APPLY,
        1,
        &["may not create its new object", "cannot patch"],
    );
    assert_eq!(pipeline.get("job migrate -o jsonpath={..image}"), "app:1");
}

/// The server itself agrees with these replacements in `refusals::immutable_fields`.
#[test]
fn known_immutable_fields() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let pipeline = Pipeline::new(cluster, "read-only-fields", "get,list");
    cluster.kubectl("create clusterrole read-only-fields --verb=get,list --resource=*.*");
    cluster.kubectl("create clusterrolebinding read-only-fields --clusterrole=read-only-fields --serviceaccount=read-only-fields:limited");
    // Both tests share the cluster, which assigns such low addresses and ports only on request.
    let objects = include_str!("immutable.cue")
        .replace("fixed-", "known-")
        .replace(r"10.0.0.1\(_n)", r"10.0.0.\(_n + 7)")
        .replace("30001", "30071");
    pipeline.project.write("immutable.cue", objects);
    pipeline.plan("", "", &["14 to add"]);
    pipeline.apply(0, &[]);
    pipeline.plan("", "-t n=1", &["14 to add, 0 to change, 14 to destroy"]);
    pipeline.apply(0, &["14 added, 0 changed, 14 destroyed"]);
}

//! A pipeline in which one role plans and another applies.

use pravo_tests::support::sandbox::Sandbox;

use super::cluster::{APPLY, CHECK, Cluster, declare_in, object, run};
use super::scaling::stateful_set;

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

    /// Lets the reader see every kind in every namespace.
    fn allow_all_reads(&self) {
        let name = self.namespace;
        self.cluster.kubectl(&format!(
            "create clusterrole {name} --verb=get,list --resource=*.*"
        ));
        self.cluster.kubectl(&format!(
            "create clusterrolebinding {name} --clusterrole={name} --serviceaccount={name}:limited"
        ));
    }

    fn apply_directly(&self, declarations: &str) {
        declare_in(&self.project, self.namespace, declarations);
        self.project
            .write("cluster.yaml", self.cluster.kubeconfig());
        run(&self.project, APPLY, 0, &[]);
    }

    /// The output of the writer's plan and of the reader's, which must both have these words.
    #[track_caller]
    fn plan_as_both(&self, declarations: &str, code: i32, words: &[&str]) -> [String; 2] {
        declare_in(&self.project, self.namespace, declarations);
        [self.cluster.kubeconfig(), self.reader.clone()].map(|kubeconfig| {
            self.project.write("cluster.yaml", kubeconfig);
            run(&self.project, "plan", code, words)
        })
    }

    /// Checks that the reader gets the writer's warnings and errors, apart from its general one.
    #[track_caller]
    fn check_same_findings(&self, declarations: &str, code: i32, words: &[&str]) {
        let findings = |printed: String| -> Vec<String> {
            printed
                .lines()
                .filter(|line| line.starts_with("Warning") || line.starts_with("Error"))
                .filter(|line| !line.contains(WARNING))
                .map(str::to_owned)
                .collect()
        };
        let [writer, reader] = self.plan_as_both(declarations, code, words).map(findings);
        assert_eq!(reader, writer, "{declarations}");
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
    pipeline.allow_all_reads();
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

#[test]
fn a_reader_learns_of_lost_replicas_and_claims() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let pipeline = Pipeline::new(cluster, "read-only-scaling", "get,list");
    let set = |when_scaled, fields| stateful_set("queue", when_scaled, "1Gi", fields);
    pipeline.apply_directly(&set("Delete", "manifest: spec: replicas: 3"));

    let two_claims = "applies to data-queue-1, data-queue-2.";
    for (when_scaled, fields, code, words) in [
        ("Delete", "manifest: spec: replicas: 1", 0, two_claims),
        (
            "Delete",
            "manifest: spec: {replicas: 3, ordinals: start: 1}",
            0,
            "to data-queue-0.",
        ),
        ("Delete", "", 0, "keeps its 3 replicas"),
        ("Retain", "", 0, "keeps its 3 replicas"),
        ("Retain", "manifest: spec: replicas: 1", 0, "1 to change"),
        ("Delete", "manifest: spec: replicas: 4", 0, "1 to change"),
    ] {
        pipeline.check_same_findings(&set(when_scaled, fields), code, &[words]);
    }

    let unknown = "manifest: {spec: replicas: 1, metadata: labels: id: b.object.metadata.uid}";
    let source = object("ConfigMap", "new", "");
    let declarations = format!("{}\nb: {source}", set("Delete", unknown));
    pipeline.check_same_findings(&declarations, 0, &[two_claims]);

    // Once somebody else has set the number, leaving it out changes nothing.
    cluster.kubectl("scale -n read-only-scaling statefulset queue --replicas=4");
    pipeline.check_same_findings(&set("Delete", ""), 0, &["keeps its 4 replicas"]);
}

#[test]
fn a_reader_learns_of_conflicts() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let pipeline = Pipeline::new(cluster, "read-only-conflicts", "get,list");
    let map = |data: &str| {
        let fields = format!("manifest: data: {{{data}}}");
        format!("a: {}", object("ConfigMap", "shared", &fields))
    };
    pipeline.apply_directly(&map(r#"own: "1""#));
    cluster.kubectl(r#"patch -n read-only-conflicts configmap shared -p {"data":{"theirs":"1"}}"#);

    pipeline.check_same_findings(&map(r#"own: "2", theirs: "1""#), 0, &["1 to change"]);
    let conflict = r#"1 conflict with "kubectl-patch" using v1: .data.theirs"#;
    pipeline.plan(&map(r#"own: "2", theirs: "2""#), "", &[conflict]);
    pipeline.apply(1, &[conflict]);
}

#[test]
fn a_reader_learns_of_mistakes_that_other_objects_reveal() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let pipeline = Pipeline::new(cluster, "read-only-mistakes", "get,list");
    pipeline.allow_all_reads();
    let service = |name: &str, spec: &str| {
        let fields = format!("manifest: spec: {{{spec}}}");
        format!("{name}: {}\n", object("Service", name, &fields))
    };
    let port = r#"type: "NodePort", ports: [{port: 80, nodePort: 30079}]"#;
    let holder = service("holder", port);
    let headless = service("plain", r#"clusterIP: "None", ports: [{port: 80}]"#);
    let both = format!("{holder}{headless}");
    pipeline.apply_directly(&both);

    for (fields, words) in [
        (
            r#"manifest: metadata: namespace: "misspelled""#,
            "Namespace/misspelled does not exist",
        ),
        (
            r#"manifest: data: token: "1", sensitive: ["data.tokn"]"#,
            "hides nothing",
        ),
    ] {
        let map = object("ConfigMap", "new", fields);
        pipeline.check_same_findings(&format!("{both}a: {map}"), 0, &[words]);
    }

    let with_address = service("plain", "ports: [{port: 80}]");
    pipeline.check_same_findings(&format!("{holder}{with_address}"), 0, &["must be replaced"]);
    let rival = service("rival", port);
    pipeline.plan_as_both(&format!("{both}{rival}"), 1, &["Cannot plan Service"]);
    pipeline.check_same_findings(&format!("{headless}{rival}"), 0, &["1 to add"]);
}

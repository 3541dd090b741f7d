//! A real API server, and projects that use it.

use std::io::{BufRead, BufReader};
use std::ops::Deref;
use std::process::{Child, Stdio};

use pravo_tests::support::cluster::ApiServer;
use pravo_tests::support::sandbox::{Ran, Sandbox};

pub const HEAD: &str = r#"package demo

import k8s "pravo.dev/providers/pravo/kubernetes"

$k8s: k8s.#Provider & {kubeconfig: "cluster.yaml"}
"#;

pub const APPLY: &str = "apply --auto-approve";
pub const DESTROY: &str = "destroy --auto-approve --json";
pub const CHECK: &str = "plan --refresh=all --detailed-exitcode";

const CONTROLLERS: &str = "namespace,serviceaccount,garbagecollector,deployment,replicaset,\
                           statefulset,job,ttl-after-finished,serviceaccount-token,\
                           clusterrole-aggregation";

/// An API server with the controllers that the tests need.
pub struct Cluster(ApiServer);

impl Cluster {
    /// The cluster that all tests share.
    pub fn shared() -> Option<Self> {
        ApiServer::shared(CONTROLLERS).map(Self)
    }

    /// Runs a kubectl command, such as `apply`, on a manifest.
    pub fn install(&self, command: &str, manifest: &serde_json::Value) {
        let file = format!(
            "{}.json",
            manifest["metadata"]["name"]
                .as_str()
                .expect("it has a name")
        );
        self.directory.write(&file, manifest.to_string());
        self.kubectl(&format!("{command} -f {file}"));
    }

    /// Creates a namespace, and a kubeconfig for a user with these verbs on the usual kinds in it.
    pub fn user_in(&self, namespace: &str, verbs: &str) -> String {
        let kinds =
            "configmaps,secrets,services,pods,persistentvolumeclaims,jobs,deployments,statefulsets";
        for line in [
            format!("namespace {namespace}"),
            format!("role limited -n {namespace} --verb={verbs} --resource={kinds}"),
            format!("serviceaccount limited -n {namespace}"),
            format!(
                "rolebinding limited -n {namespace} --role=limited --serviceaccount={namespace}:limited"
            ),
        ] {
            self.kubectl(&format!("create {line}"));
        }
        let token = self.kubectl(&format!("create token limited -n {namespace}"));
        self.kubeconfig()
            .replace(&self.token("admin"), token.trim())
    }

    /// An initialised project with these declarations.
    pub fn project(&self, declarations: &str) -> Sandbox {
        project_at(&self.kubeconfig(), declarations)
    }
}

impl Deref for Cluster {
    type Target = ApiServer;

    fn deref(&self) -> &ApiServer {
        &self.0
    }
}

pub fn project_at(kubeconfig: &str, declarations: &str) -> Sandbox {
    let project = Sandbox::with(HEAD);
    project.write("cluster.yaml", kubeconfig);
    project.pravo("init --approve").exits(0);
    declare(&project, declarations);
    project
}

pub fn declare(project: &Sandbox, declarations: &str) {
    project.write("main.cue", format!("{HEAD}{declarations}\n"));
}

/// Like [`declare`], with a default namespace.
pub fn declare_in(project: &Sandbox, namespace: &str, declarations: &str) {
    declare(
        project,
        &format!("$k8s: namespace: {namespace:?}\n{declarations}"),
    );
}

/// A resource of the core group.
pub fn object(kind: &str, name: &str, fields: &str) -> String {
    format!(
        r#"$k8s.#Resource.kubernetes_object & {{manifest: {{apiVersion: "v1", kind: "{kind}", metadata: name: "{name}"}}, {fields}}}"#
    )
}

/// The resource `a` with a manifest in JSON.
pub fn resource(manifest: &serde_json::Value, fields: &str) -> String {
    format!("a: $k8s.#Resource.kubernetes_object & {{manifest: {manifest}, {fields}}}")
}

/// A Deployment or a similar kind, with one container that has these further fields.
pub fn workload(kind: &str, name: &str, mut container: serde_json::Value) -> serde_json::Value {
    container["name"] = "web".into();
    container["image"] = container["image"].as_str().unwrap_or("web:1").into();
    let template = serde_json::json!({"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}});
    let spec =
        serde_json::json!({"selector": {"matchLabels": {"app": name}}, "template": template});
    serde_json::json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

/// A resource that defines a kind in `example.net`.
pub fn definition(kind: &str) -> String {
    let plural = format!("{}s", kind.to_lowercase());
    format!(
        r#"$k8s.#Resource.kubernetes_object & {{manifest: {{
            apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", metadata: name: "{plural}.example.net"
            spec: {{group: "example.net", scope: "Namespaced", names: {{kind: "{kind}", plural: "{plural}"}}}}
            spec: versions: [{{name: "v1", served: true, storage: true, schema: openAPIV3Schema: type: "object"}}]
        }}}}"#
    )
}

/// A resource of a kind that [`definition`] defines.
pub fn custom(kind: &str, fields: &str) -> String {
    object(kind, "a", fields).replacen("v1", "example.net/v1", 1)
}

fn await_line(child: &mut Child, words: &str) {
    let mut lines = BufReader::new(child.stdout.as_mut().expect("it is piped"))
        .lines()
        .map_while(Result::ok);
    assert!(
        lines.any(|line| line.contains(words)),
        "it ended without {words:?}"
    );
}

/// Starts a command, and returns it, still running, once it has printed these words.
pub fn run_until(project: &Sandbox, line: &str, words: &str) -> Child {
    let mut child = project
        .command(line)
        .stdout(Stdio::piped())
        .spawn()
        .expect("pravo starts");
    await_line(&mut child, words);
    child
}

#[track_caller]
pub fn finish(command: Child) {
    Ran::from(command.wait_with_output().expect("it ends")).exits(0);
}

/// Runs a command, checks its exit code and that it printed these words, and returns all of its
/// output.
#[track_caller]
pub fn run(project: &Sandbox, line: &str, code: i32, words: &[&str]) -> String {
    let ran = project.pravo(line);
    let printed = format!("{}{}", ran.stdout, ran.stderr);
    assert!(
        ran.code == code && words.iter().all(|words| printed.contains(words)),
        "{line}: exit {} for {code}, {words:?}:\n{printed}",
        ran.code
    );
    printed
}

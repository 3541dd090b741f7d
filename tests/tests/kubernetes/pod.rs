//! pravo runs in a Pod with its service account. A mount namespace puts the token where the kubelet
//! would.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::Duration;

use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::{Ran, Sandbox, binary, environment};
use pravo_tests::support::skip::skip;

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, HEAD, object};

const MOUNT: &str = r#"mount -t tmpfs none /var/run && mkdir -p /var/run/secrets/kubernetes.io &&
    ln -s "$HOME" /var/run/secrets/kubernetes.io/serviceaccount && exec "$@""#;

struct Pod<'c> {
    cluster: &'c Cluster,
    /// Holds the service account's files, and serves as the home directory.
    files: Sandbox,
}

impl<'c> Pod<'c> {
    fn new(cluster: &'c Cluster) -> Option<Self> {
        if !Command::new(program("unshare")?)
            .args(["-rm", "true"])
            .status()
            .is_ok_and(|status| status.success())
        {
            return skip("this user cannot create a mount namespace");
        }
        cluster.kubectl("create namespace runners");
        cluster.kubectl("-n runners create serviceaccount pravo");
        cluster.kubectl("-n runners create role pravo --verb=* --resource=configmaps");
        cluster.kubectl(
            "-n runners create rolebinding pravo --role=pravo --serviceaccount=runners:pravo",
        );
        let files = Sandbox::new();
        files.write("namespace", "runners");
        files.write(
            "ca.crt",
            cluster
                .directory
                .read("pki/apiserver.crt")
                .expect("the server wrote it"),
        );
        Some(Self { cluster, files })
    }

    /// Mounts a token that is valid as long as a Secret of this name exists, and returns it.
    fn mount_token(&self, secret: &str) -> String {
        self.cluster
            .kubectl(&format!("-n runners create secret generic {secret}"));
        let token = self.cluster.kubectl(&format!(
            "-n runners create token pravo --bound-object-kind=Secret --bound-object-name={secret}"
        ));
        self.files.write("next", &token);
        std::fs::rename(
            self.files.path().join("next"),
            self.files.path().join("token"),
        )
        .expect("a file can be renamed");
        token
    }

    fn revoke(&self, secret: &str, token: &str) {
        self.cluster
            .kubectl(&format!("-n runners delete secret {secret}"));
        // The server caches a successful authentication for a few seconds.
        let is_refused = |_| {
            std::thread::sleep(Duration::from_secs(1));
            !self
                .cluster
                .kubectl_command(&format!("get --raw /apis --token {token}"))
                .output()
                .expect("kubectl starts")
                .status
                .success()
        };
        assert!((0..60).any(is_refused), "the token is still valid");
    }

    fn command(&self, project: &Sandbox, line: &str) -> Command {
        let mut command = Command::new("unshare");
        command
            .args(["-rm", "sh", "-c", MOUNT, "sh"])
            .arg(binary())
            .args(line.split_whitespace())
            .current_dir(project.path())
            .stdin(Stdio::null());
        let port = self
            .cluster
            .url()
            .rsplit(':')
            .next()
            .expect("it has a port")
            .to_owned();
        command.envs(environment()).envs([
            ("KUBERNETES_SERVICE_HOST", "127.0.0.1"),
            ("KUBERNETES_SERVICE_PORT", &port),
        ]);
        command
            .env("HOME", self.files.path())
            .env_remove("KUBECONFIG")
            .env_remove("POD_NAMESPACE");
        command
    }

    fn pravo(&self, project: &Sandbox, line: &str) -> Ran {
        self.command(project, line)
            .output()
            .expect("pravo starts")
            .into()
    }
}

#[test]
fn service_account() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let Some(pod) = Pod::new(cluster) else { return };
    let first = pod.mount_token("first");
    let head = HEAD.replace(r#" & {kubeconfig: "cluster.yaml"}"#, "");
    let project = Sandbox::with(&format!(
        "{head}a: {}",
        object("ConfigMap", "inside", r#"wait: fields: "data.done": "*""#)
    ));

    // The lock file comes from a workstation that knows the cluster by another name.
    pod.files.write(
        "workstation",
        cluster.kubeconfig().replace("127.0.0.1", "localhost"),
    );
    Ran::from(
        project
            .command("init --approve")
            .env("KUBECONFIG", pod.files.path().join("workstation"))
            .output()
            .expect("pravo starts"),
    )
    .exits(0);
    pod.pravo(&project, "plan").exits(1).says(&[
        &format!("the cluster {}", cluster.url()),
        "is not approved; run pravo init",
    ]);
    pod.pravo(&project, "init --approve").exits(0);

    let mut applying = pod
        .command(&project, &format!("{APPLY} --json"))
        .stdout(Stdio::piped())
        .spawn()
        .expect("pravo starts");
    let mut lines = BufReader::new(applying.stdout.take().expect("it is piped"))
        .lines()
        .map_while(Result::ok);
    assert!(lines.any(|line| line.contains("data.done is not set")));
    pod.mount_token("second");
    pod.revoke("first", &first);
    cluster.kubectl(r#"-n runners patch configmap inside -p {"data":{"done":"yes"}}"#);
    let rest: Vec<_> = lines.collect();
    assert!(applying.wait().expect("it ends").success(), "{rest:#?}");

    pod.pravo(&project, CHECK).exits(0);
    pod.pravo(&project, DESTROY).exits(0);
    assert_eq!(
        cluster.kubectl("-n runners get configmap inside --ignore-not-found"),
        ""
    );
}

//! A definition drops a version in which its objects were written.

use serde_json::{Value as Json, json};

use super::cluster::{APPLY, CHECK, Cluster, declare, resource, run};

/// The kind `Topic` in a group of its own.
struct Topics<'a> {
    cluster: &'a Cluster,
    group: &'a str,
}

impl Topics<'_> {
    fn definition(&self, versions: &[&str]) -> Json {
        let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
        let versions: Json = versions
            .iter()
            .map(|name| json!({"name": name, "served": true, "storage": *name == "v1", "schema": {"openAPIV3Schema": schema}}))
            .collect();
        json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": format!("topics.{}", self.group)},
            "spec": {"group": self.group, "scope": "Namespaced", "names": {"kind": "Topic", "plural": "topics"}, "versions": versions},
        })
    }

    fn topic(&self, version: &str, name: &str, spec: &Json) -> Json {
        let api_version = format!("{}/{version}", self.group);
        json!({"apiVersion": api_version, "kind": "Topic", "metadata": {"name": name}, "spec": spec})
    }

    /// Waits until the server has noticed that the definition has or lacks `v1beta1`.
    fn await_beta(&self, is_served: bool) {
        let line = format!("get --raw /apis/{}/v1beta1/topics", self.group);
        for _ in 0..600 {
            std::thread::sleep(std::time::Duration::from_millis(200));
            let listed = self.cluster.kubectl_command(&line).output();
            if listed.expect("kubectl starts").status.success() == is_served {
                return;
            }
        }
        panic!("the server has not noticed the change to v1beta1");
    }

    /// Applies a Topic as another manager.
    fn apply_as(&self, manager: &str, topic: &Json) {
        // kubectl's cache of the kinds does not have the new group.
        let command = format!(
            "apply --server-side --field-manager={manager} --cache-dir=cache-{}",
            self.group
        );
        self.cluster.install(&command, topic);
    }

    fn get(&self, name: &str) -> Json {
        let line = format!(
            "get --raw /apis/{}/v1/namespaces/default/topics/{name}",
            self.group
        );
        serde_json::from_str(&self.cluster.kubectl(&line)).expect("it is JSON")
    }
}

#[test]
fn one_change_drops_a_version_and_moves_the_object() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let topics = Topics {
        cluster,
        group: "together.example.com",
    };
    let project = cluster.project("");
    let release = |versions: &[&str], version: &str, spec: Json| {
        let definition = topics.definition(versions);
        let topic = resource(&topics.topic(version, "orders", &spec), "");
        let definition = format!("$k8s.#Resource.kubernetes_object & {{manifest: {definition}}}");
        declare(&project, &format!("definition: {definition}\n{topic}"));
        run(&project, APPLY, 0, &[]);
    };
    release(&["v1", "v1beta1"], "v1beta1", json!({"size": 3, "old": 1}));
    release(&["v1"], "v1", json!({"size": 3}));
    topics.await_beta(false);
    release(&["v1"], "v1", json!({"size": 6}));
    assert_eq!(topics.get("orders")["spec"], json!({"size": 6}));
    run(&project, CHECK, 0, &[]);
}

#[test]
fn objects_that_are_locked_already_are_repaired_by_their_next_apply() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let topics = Topics {
        cluster,
        group: "locked.example.com",
    };
    cluster.install("apply", &topics.definition(&["v1", "v1beta1"]));
    topics.await_beta(true);
    let sized = |version, name, size: u32| topics.topic(version, name, &json!({"size": size}));

    // The dropped version is in pravo's entry, in an operator's, or in that of an earlier tool.
    let own = cluster.project(&resource(&sized("v1beta1", "own-topic", 1), ""));
    let shared = cluster.project(&resource(&sized("v1", "shared-topic", 1), ""));
    run(&own, APPLY, 0, &[]);
    run(&shared, APPLY, 0, &[]);
    let addition = topics.topic("v1beta1", "shared-topic", &json!({"theirs": 1}));
    topics.apply_as("operator", &addition);
    topics.apply_as("kubectl", &sized("v1beta1", "adopted-topic", 1));
    cluster.install("apply", &topics.definition(&["v1"]));
    topics.await_beta(false);

    let adopted = cluster.project("");
    for (project, name) in [
        (&own, "own-topic"),
        (&shared, "shared-topic"),
        (&adopted, "adopted-topic"),
    ] {
        declare(project, &resource(&sized("v1", name, 2), ""));
        let locked = topics.get(name);
        run(project, "plan --adopt", 0, &["which the apply repairs"]);
        assert_eq!(topics.get(name), locked);

        run(project, "apply --auto-approve --adopt", 0, &["1 changed"]);
        assert_eq!(topics.get(name)["spec"]["size"], 2);
        run(project, CHECK, 0, &[]);
    }

    // The operator still owns its field.
    let theirs = topics.topic("v1", "shared-topic", &json!({"size": 2, "theirs": 2}));
    declare(&shared, &resource(&theirs, ""));
    run(&shared, "plan", 1, &[r#"conflict with "operator""#]);
}

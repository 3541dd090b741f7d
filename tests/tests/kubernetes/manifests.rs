//! Manifests from exported YAML and from Go types.

use super::cluster::{APPLY, CHECK, Cluster, run};
use super::secrets::{assert_hidden, through_a_file};

const EMBEDDED: &str = r#"@extern(embed)
package demo

import "encoding/yaml"

_text: _ @embed(file=exported.yaml,type=text)
o: {for m in yaml.UnmarshalStream(_text) if m != null {(m.kind): $k8s.#Resource.kubernetes_object & {manifest: m}}}
o: Deployment: {sensitive: ["spec.template.spec.containers[0].env[0].value"], wait: condition: "Progressing"}
"#;

#[test]
fn exported_yaml() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project("");
    project.write(
        "cue.mod/module.cue",
        r#"module: "example.com/demo", language: version: "v0.12.0""#,
    );
    project.write("exported.yaml", include_str!("exported.yaml"));
    project.write("embedded.cue", EMBEDDED);
    assert_hidden(&through_a_file(&project));
    assert_eq!(
        cluster.kubectl("get deployment exported -o jsonpath={..limits}"),
        r#"{"cpu":"500m","memory":"1Gi"}"#
    );

    // The sidecar takes the first place in the list.
    cluster.kubectl(r#"patch deployment exported -p {"spec":{"template":{"spec":{"containers":[{"name":"side","image":"x"}]}}}}"#);
    cluster.kubectl("label deployment/exported service/exported secret/both theirs=1");
    run(&project, "drift", 0, &[]);
    cluster.kubectl("set resources deployment/exported -c web --limits=cpu=2");
    assert_hidden(&run(&project, "drift --json", 2, &["o.Deployment"]));
}

#[test]
fn go_types() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project("");
    project.write("types.cue", include_str!("go_types.cue"));
    for line in [APPLY, CHECK, "output"] {
        assert_hidden(&run(&project, line, 0, &[]));
    }
    assert_eq!(
        cluster.kubectl("get secret typed -o jsonpath={.data}"),
        r#"{"binary":"/wA=","text":"aHVudGVy"}"#
    );
}

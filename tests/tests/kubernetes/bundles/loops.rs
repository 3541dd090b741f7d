//! Manifests that are decoded by CUE's own YAML decoder, or written in CUE.

use pravo_tests::support::sandbox::Sandbox;

use super::{BUNDLE, config_map, declare, fails, manifest, plain, project, stream};
use crate::kubernetes::cluster::{APPLY, Cluster, HEAD, definition, object, run};
use crate::kubernetes::secrets::assert_hidden;

const LOOP: &str = "_text: _ @embed(file=app.yaml,type=text)
app: {
    for m in yaml.UnmarshalStream(_text) if m != null {
        (m.kind): (m.metadata.name): $k8s.#Resource.kubernetes_object & {manifest: m}
    }
}";

const SINGLE: &str = "_manifest: _ @embed(file=app.yaml)\napp: $k8s.#Resource.kubernetes_object & \
                      {manifest: _manifest}";

fn declare_with_yaml(project: &Sandbox, declarations: &str) {
    project.write(
        "main.cue",
        format!(
            "@extern(embed)\n{}{declarations}\n",
            HEAD.replace("import", "import \"encoding/yaml\"\nimport")
        ),
    );
}

#[test]
fn conflicts_do_not_print_secrets() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let secret = |namespace, password| {
        let metadata = format!("name: db, namespace: {namespace}");
        format!(
            "{{stringData: {{password: {password}}}, apiVersion: v1, kind: Secret, metadata: \
             {{{metadata}}}}}\n"
        )
    };
    let project = project(
        cluster,
        "",
        &stream(&[secret("one", "hunter1"), secret("two", "hunter2")]),
    );
    declare_with_yaml(&project, LOOP);
    fails(
        &project,
        "plan",
        &[
            "stringData.password: a (sensitive value) is invalid",
            "metadata.namespace: conflicting values",
        ],
    );

    project.write("app.yaml", secret("one", "hunter1"));
    declare_with_yaml(
        &project,
        &format!("{LOOP}\nport: int & app.Secret.db.manifest.stringData.password"),
    );
    fails(&project, "plan", &["port: a (sensitive value) is invalid"]);
    declare(
        &project,
        &format!("{SINGLE}\napp: manifest: metadata: namespace: \"two\""),
    );
    fails(
        &project,
        "plan",
        &["metadata.namespace: conflicting values", "app.yaml:1:"],
    );

    let in_cue = [
        object(
            "Secret",
            "db",
            r#"manifest: {stringData: a: "hunter1", stringData: a: "hunter2"}"#,
        ),
        object(
            "Secret",
            "db",
            r#"manifest: {stringData: a: "hunter1", metadata: name: "other"}"#,
        ),
        object(
            "Secret",
            "db",
            "\nmanifest: data: a: 'hunter1'\nmanifest: data: a: 'hunter2'",
        ),
        object("Secret", "db", r#"manifest: data: a: _tagged & =~"^x""#),
    ];
    for resource in in_cue {
        declare(
            &project,
            &format!("_tagged: string @tag(password)\napp: {resource}"),
        );
        fails(&project, "plan -t password=hunter3", &["app.manifest."]);
    }
    declare(
        &project,
        &format!(
            "app: {}",
            object("ConfigMap", "a", r#"manifest: data: a: "one" & "two""#)
        ),
    );
    fails(&project, "plan", &["conflicting values"]);
}

#[test]
fn differences_from_kubectl_are_warnings() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = project(cluster, SINGLE, "");
    let cases = [
        (
            "data: {a: no}\n",
            "kubectl reads this value as a boolean",
            "app.yaml:4:11",
        ),
        (
            "data: {on: a}\n",
            "kubectl reads this key as a boolean or a number",
            "app.yaml:4:8",
        ),
        (
            "data: {a: 089}\n",
            "kubectl reads this value as a number",
            "app.yaml:4:11",
        ),
        (
            "data: {a: x}\ndata: {b: x}\n",
            "kubectl ignores this key because it is repeated",
            "app.yaml:5:1",
        ),
        (
            "data: {a: !!binary aGk=}\n",
            "kubectl decodes this value",
            "app.yaml:4:",
        ),
        (
            "data:\n  a: |\n    x",
            "kubectl ends this value with a line break",
            "app.yaml:",
        ),
    ];
    for (rest, words, position) in cases {
        project.write("app.yaml", config_map("bundle-differs") + rest);
        declare(&project, SINGLE);
        run(&project, "validate", 0, &[words, position]);
        declare_with_yaml(&project, LOOP);
        run(&project, "plan", 0, &[words, position]);
    }
    project.write(
        "app.yaml",
        manifest("v1", "Secret", "name: a") + "stringData: {a: no, b: hunter1}\n",
    );
    assert_hidden(&run(
        &project,
        "validate",
        0,
        &["kubectl reads this value as a boolean"],
    ));

    let inline = format!(
        "app: yaml.Unmarshal(\"\"\"\n{}data: {{a: off}}\n\"\"\")",
        config_map("a")
    );
    declare_with_yaml(&project, &inline);
    run(
        &project,
        "validate",
        0,
        &[
            "kubectl reads this value as a boolean",
            "in line 4 of this string",
        ],
    );
}

#[test]
fn equal_readings_and_other_yaml_are_quiet() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let same = config_map("a")
        + "x: {a: 'no', b: 0644, c: 1.0, d: 1e3, e: 1_000, f: &f {g: 1}, h: {<<: *f, g: 2}, 1: i, \
           j: k, j: k}\n";
    let project = project(cluster, "", "");
    for (yaml, declarations) in [
        (same, "_a: _ @embed(file=app.yaml)"),
        (
            "apiVersion: v2\nname: chart\ndeprecated: no\n".to_owned(),
            "_a: _ @embed(file=app.yaml)",
        ),
        (
            config_map("a") + "x: no\n",
            "_a: _ @embed(file=app.yaml,type=text)",
        ),
    ] {
        project.write("app.yaml", yaml);
        declare(&project, declarations);
        assert_eq!(project.pravo("validate").exits(0).stderr, "");
    }
}

#[test]
fn syntax_errors_name_the_file_and_line() {
    let broken = "data:\n  a: x\n   b: hunter1\n";
    let settings = config_map("a") + &broken.replace("hunter1", "x");
    fails(
        &plain("@embed(file=app.yaml)", &settings),
        "validate",
        &["app.yaml:6:", "   b: x"],
    );
    for yaml in [settings, manifest("v1", "Secret", "name: a") + broken] {
        for function in ["Unmarshal", "UnmarshalStream"] {
            let project = plain("@embed(file=app.yaml,type=text)", &yaml);
            project.write(
                "decode.cue",
                format!("package demo\nimport \"encoding/yaml\"\ndecoded: yaml.{function}(app)"),
            );
            fails(&project, "validate", &["--> app.yaml:6:", "decode.cue:3:"]);
        }
    }
}

#[test]
fn errors_point_to_the_field_in_the_yaml() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let service = |port: &str| {
        manifest("v1", "Service", "name: pointed")
            + "spec:\n  ports:\n  - {name: a, port: 1}\n  - name: b\n"
            + port
    };
    let project = project(cluster, "", "");
    for (port, words, position) in [
        (
            "    port: 70000\n",
            "must be between 1 and 65535",
            "--> app.yaml:12:11",
        ),
        (
            "    port: 2\n    typo: 3\n",
            "field not declared in schema",
            "--> app.yaml:13:11",
        ),
        (
            "    port: 2\n    typo: 3\n    other: 4\n",
            "field not declared in schema",
            "--> app.yaml:1",
        ),
    ] {
        project.write("app.yaml", stream(&[config_map("pointed"), service(port)]));
        declare_with_yaml(&project, LOOP);
        fails(&project, "plan", &[words, position]);
        declare(&project, BUNDLE);
        fails(&project, "plan", &[words, position]);
    }

    project.write(
        "app.yaml",
        stream(&[config_map("pointed"), service("    port: 2\n")]),
    );
    declare_with_yaml(
        &project,
        &format!("{LOOP}\napp: Service: [_]: manifest: spec: ports: [...{{port: <2}}]"),
    );
    fails(
        &project,
        "validate",
        &["invalid value 2", "--> app.yaml:12:11", "main.cue:"],
    );
    // A field that the specification adds is not in the file, and neither is a manifest that merely
    // has the same name.
    declare_with_yaml(
        &project,
        &format!("{LOOP}\napp: Service: [_]: manifest: spec: type: \"Other\""),
    );
    fails(&project, "plan", &["Unsupported value", "--> main.cue:"]);
    declare_with_yaml(
        &project,
        &format!(
            "{LOOP}\nown: {}",
            object(
                "Service",
                "pointed",
                "manifest: spec: ports: [{port: 1 & 2}]"
            )
        ),
    );
    assert!(!run(&project, "validate", 1, &["conflicting values"]).contains("app.yaml"));
}

#[test]
fn a_custom_resource_is_rejected_at_its_field() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let owner = cluster.project(&format!("definition: {}", definition("Pointed")));
    run(&owner, APPLY, 0, &[]);
    let project = project(
        cluster,
        BUNDLE,
        &(manifest("example.net/v1", "Pointed", "name: a") + "spec:\n  size: large\n"),
    );
    fails(&project, "plan", &["--> app.yaml:5:3"]);
}

#[test]
fn an_empty_file_stops_a_plan_that_deletes() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = project(cluster, "", "\n");
    declare_with_yaml(&project, LOOP);
    run(&project, "plan", 0, &["Warning: app.yaml is empty"]);

    project.write("app.yaml", manifest("v1", "ConfigMap", "name: rendered"));
    run(&project, APPLY, 0, &["1 added"]);
    project.write("app.yaml", "");
    run(&project, APPLY, 1, &["Error: app.yaml is empty"]);
    project.write("app.yaml", "# The chart was removed.\n");
    run(&project, APPLY, 0, &["1 destroyed"]);
}

#[test]
fn a_missing_field_points_to_its_object_and_a_secret_tag_stays_hidden() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let secret = manifest("v1", "Secret", "name: b") + "stringData: {password: hunter1}\n";
    let project = project(cluster, "", &stream(&[config_map("a"), secret]));
    let single = "_unused: yaml.Marshal(1)\n".to_owned() + BUNDLE;
    for (declarations, objects) in [(LOOP, "app"), (&single, "app: resources")] {
        declare_with_yaml(
            &project,
            &format!("{declarations}\n{objects}: ConfigMap: [_]: manifest: data!: _"),
        );
        fails(&project, "validate", &["required", "app.yaml:2:7"]);
        let tagged = "manifest: stringData: password: string @tag(password) @sensitive()";
        declare_with_yaml(
            &project,
            &format!("{declarations}\n{objects}: Secret: b: {tagged}"),
        );
        fails(
            &project,
            "validate -t password=hunter2",
            &["stringData.password"],
        );
    }
}

use super::*;

/// Whether each diagnostic is an error, and its text.
fn findings(
    home: &Home,
    package: &str,
    owner: ConfigOwner<'_>,
    config: &serde_json::Value,
    allow: &str,
) -> Vec<(bool, String)> {
    let found = check(
        &home.inputs(package),
        owner,
        &value(config),
        &home.policy(package, allow, &[]),
    );
    found
        .into_iter()
        .map(|one| (one.error, format!("{} {}", one.summary, one.detail)))
        .collect()
}

fn of_resource(home: &Home, type_name: &str, config: &serde_json::Value) -> Vec<(bool, String)> {
    findings(
        home,
        "any/it",
        ConfigOwner::Body(Kind::Resource, type_name),
        config,
        "",
    )
}

#[track_caller]
fn asks_for(home: &Home, found: &[(bool, String)], path: &str) {
    let is_enforced = home.policy("any/it", "", &[]).confines_files();
    let expected = format!("$allow: fs: [{{path: {path:?}");
    assert_eq!(
        matches!(found, [(true, text)] if text.contains(&expected)),
        is_enforced,
        "{path}: {found:?}"
    );
}

#[test]
fn an_input_that_is_not_granted_is_refused_with_the_grant_to_write() {
    let home = Home::with("a dir/b ../outside chart/Chart.yaml");
    home.link("link", "../outside");
    for (type_name, config, path) in [
        ("aws_s3_object", json!({"source": "./not/yet"}), "not/yet"),
        ("aws_s3_object", json!({"source": "~/outside"}), "~/outside"),
        ("aws_s3_object", json!({"source": "link"}), "~/outside"),
        (
            "aws_lambda_function",
            json!({"filename": home.path("a")}),
            "a",
        ),
        ("helm_release", json!({"chart": "chart"}), "chart"),
        ("local_file", json!({"filename": "../out/file"}), "../out"),
        (
            "kubectl_path_documents",
            json!({"pattern": "./dir/*.yaml"}),
            "dir",
        ),
        (
            "kubectl_filename_list",
            json!({"pattern": "dir/**/a?.yaml"}),
            "dir",
        ),
        ("it_thing", json!({"source": "../outside"}), "../outside"),
        ("it_thing", json!({"source_dir": "dir"}), "dir"),
        ("it_thing", json!({"values_files": ["missing", "a"]}), "a"),
        (
            "it_thing",
            json!({"layer": [{}, {"config_file": "dir/b"}]}),
            "dir/b",
        ),
        ("it_thing", json!({"payload": "a"}), "a"),
    ] {
        asks_for(&home, &of_resource(&home, type_name, &config), path);
    }
}

#[test]
fn a_glob_in_any_attribute_gets_a_warning_if_its_directory_exists() {
    let home = Home::with("dir/b");
    let warnings = |config| {
        Vec::from_iter(
            of_resource(&home, "it_thing", &config)
                .into_iter()
                .map(|(is_error, _)| !is_error),
        )
    };
    let expected = Vec::from_iter(
        home.policy("any/it", "", &[])
            .confines_files()
            .then_some(true),
    );
    for config in [
        json!({"selector": "dir/*.json"}),
        json!({"selector": "./dir"}),
        json!({"source": "./dir/*"}),
    ] {
        assert_eq!(warnings(config), expected);
    }
    for selector in ["*.example.com", "release/*", "dir", "/*"] {
        assert_eq!(
            warnings(json!({ "selector": selector })),
            [false; 0],
            "{selector}"
        );
    }
}

#[test]
fn a_link_out_of_a_granted_directory_is_refused() {
    let home = Home::with("chart/Chart.yaml ../outside");
    home.link("chart/values.yaml", "../../outside");
    let (owner, allow) = (
        ConfigOwner::Body(Kind::Resource, "helm_release"),
        r#"{"fs":[{"path":"chart","access":"read"}]}"#,
    );
    asks_for(
        &home,
        &findings(&home, "any/it", owner, &json!({"chart": "chart"}), allow),
        "~/outside",
    );
}

#[test]
fn what_only_looks_like_a_path_is_never_refused() {
    let home = Home::with("secret/a index.html");
    for (type_name, config) in [
        ("vault_mount", json!({"path": "secret"})),
        ("aws_ssm_parameter", json!({"name": "/etc/shadow"})),
        ("aws_s3_object", json!({"key": "index.html"})),
        (
            "archive_file",
            json!({"source": [{"filename": "index.html"}]}),
        ),
        (
            "it_thing",
            json!({"name": "index.html", "path": "secret", "mount_path": "index.html", "source": "secret"}),
        ),
        (
            "it_thing",
            json!({"path": "/etc/fstab", "filename": "index.html", "content": "text"}),
        ),
    ] {
        assert_eq!(of_resource(&home, type_name, &config), [], "{config}");
    }
    assert!(
        of_resource(&home, "it_thing", &json!({"path": "index.html"}))
            .iter()
            .all(|(is_error, _)| !is_error)
    );
}

#[test]
fn a_credential_file_that_is_not_granted_is_refused() {
    let mut home = Home::with("team ../token");
    home.variables = vec![("IT_TOKEN_FILE", "team"), ("STAGE", "prod")];
    for (package, config, path) in [
        (
            "hashicorp/aws",
            json!({"shared_credentials_files": ["~/.aws/credentials", "team"]}),
            "team",
        ),
        (
            "hashicorp/aws",
            json!({"assume_role_with_web_identity": [{"web_identity_token_file": "${HOME}/token"}]}),
            "~/token",
        ),
        (
            "hashicorp/helm",
            json!({"kubernetes": {"config_path": "later"}}),
            "later",
        ),
        (
            "any/other",
            json!({"database": "team", "credentials": "{\"key\": 1}", "sslrootcert": "team"}),
            "team",
        ),
    ] {
        asks_for(
            &home,
            &findings(&home, package, ConfigOwner::Provider, &config, ""),
            path,
        );
    }
    let found = findings(
        &home,
        "hashicorp/aws",
        ConfigOwner::Provider,
        &json!({"shared_config_files": ["~/.aws/$STAGE"]}),
        "",
    );
    assert!(
        matches!(&found[..], [(true, text)] if text.contains(r#"$allow: env: ["STAGE"]"#)),
        "{found:?}"
    );

    assert_eq!(check_variables(&home.policy("any/it", "", &[])), []);
    let found = check_variables(&home.policy("any/it", r#"{"fs":[]}"#, &[]));
    asks_for(
        &home,
        &Vec::from_iter(found.into_iter().map(|one| (one.error, one.detail))),
        "team",
    );
}

#[test]
fn the_variables_that_a_script_loses_are_named() {
    let mut home = Home::with("");
    home.variables = vec![
        ("STAGE", "prod"),
        ("AWS_PROFILE", "work"),
        ("PWD", "/"),
        ("EXTERNAL_OWN", "x"),
    ];
    for (name, text) in [
        (
            "plain.sh",
            "# $STAGE\necho STAGE $STAGES $UNSET $PWD $HOME $EXTERNAL_OWN",
        ),
        ("bin/outer.sh", ". \"$(dirname \"$0\")/inner.sh\""),
        ("bin/inner.sh", "echo ${STAGE:-dev}; ./bin/outer.sh"),
        ("main.py", "import json, settings"),
        ("settings.py", "stage = os.environ.get(\n  'STAGE')"),
        ("main.js", "const { STAGE } = process.env"),
        ("tool.sh", "aws sts get-caller-identity"),
    ] {
        home.write(name, text);
    }
    let lost = |config, allow| {
        findings(
            &home,
            "hashicorp/external",
            ConfigOwner::Body(Kind::Data, "external"),
            &config,
            allow,
        )
    };
    for (config, name) in [
        (json!({"program": ["sh", "-c", "echo $STAGE"]}), "STAGE"),
        (
            json!({"program": ["sh", "-c", "sh bin/outer.sh | cat"]}),
            "STAGE",
        ),
        (
            json!({"program": ["./outer.sh"], "working_dir": "bin"}),
            "STAGE",
        ),
        (json!({"program": ["python3", "-u", "main.py"]}), "STAGE"),
        (json!({"program": ["python3", "-m", "main"]}), "STAGE"),
        (json!({"program": ["node", "main.js"]}), "STAGE"),
        (json!({"program": ["sh", "tool.sh"]}), "AWS_PROFILE"),
    ] {
        let found = lost(config.clone(), "");
        assert!(
            matches!(&found[..], [(false, text)] if text.contains(&format!("$allow: env: [{name:?}]"))),
            "{config}: {found:?}"
        );
        assert_eq!(lost(config, r#"{"env":["STAGE","AWS_PROFILE"]}"#), []);
    }
    assert_eq!(lost(json!({"program": ["sh", "plain.sh"]}), ""), []);
}

#[test]
fn the_files_of_the_selected_context_of_a_kubeconfig_need_grants() {
    let home = Home::with("kube/ca.crt kube/b.key");
    let kubeconfig = json!({
        "current-context": "a",
        "contexts": [
            {"name": "a", "context": {"cluster": "a"}},
            {"name": "b", "context": {"user": "b"}},
        ],
        "clusters": [{"name": "a", "cluster": {"certificate-authority": "ca.crt"}}],
        "users": [{"name": "b", "user": {"client-key": home.path("kube/b.key")}}],
    });
    home.write("kube/config", &kubeconfig.to_string());
    let allow = r#"{"fs": [{"path": "kube/config", "access": "read"}]}"#;
    for (context, path) in [("", "kube/ca.crt"), ("b", "kube/b.key")] {
        let config = json!({"config_path": "kube/config", "config_context": context});
        asks_for(
            &home,
            &findings(
                &home,
                "alekc/kubectl",
                ConfigOwner::Provider,
                &config,
                allow,
            ),
            path,
        );
    }
}

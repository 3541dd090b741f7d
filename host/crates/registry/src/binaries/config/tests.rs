use super::*;

fn read(contents: impl AsRef<[u8]>) -> Result<CliConfig, Error> {
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join(".terraformrc"), contents).unwrap();
    CliConfig::read(
        &Environment::default()
            .with_variable("HOME", home.path())
            .with_variable("BASE", "/base")
            .with_variable("TF_TOKEN_my__corp_Example", "from-variable"),
    )
}

const HCL: &str = r#"# A comment.
disable_checkpoint = true // Another.
plugin_cache_dir = "${BASE}/cache"
credentials "App.Example:443" { token = "from-file" }
credentials "my-corp.example" { token = "overridden" }
credentials_helper "vault" { args = ["a", "b",] }
/* And a
   third. */
provider_installation {
  dev_overrides { "Acme/dev" = "$BASE/bin" }
  filesystem_mirror {
    path    = "/mirror"
    include = ["corp.example/*/*", "acme/*"]
    exclude = ["acme/public"]
  }
  network_mirror { url = "https://mirror.example/base", include = ["*/acme/*"] }
  direct { exclude = ["corp.example/*/*"] }
}
"#;

const JSON: &str = r#"{"plugin_cache_dir": "/base/cache", "credentials": {"app.example": {"token": "from-file"}},
  "provider_installation": [{"dev_overrides": {"acme/dev": "/base/bin"},
    "filesystem_mirror": [{"path": "/mirror", "include": ["corp.example/*/*", "acme/*"], "exclude": ["acme/public"]}],
    "network_mirror": {"url": "https://mirror.example/base/", "include": ["*/acme/*"]}, "direct": {"exclude": ["corp.example/*/*"]}}]}"#;

#[test]
fn every_spelling_of_a_configuration_means_the_same() {
    let utf16 = format!("\u{feff}{HCL}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let texts = [
        HCL.to_owned(),
        JSON.to_owned(),
        format!("\u{feff}{HCL}"),
        HCL.replace('\n', "\r\n"),
        HCL.replace('\n', "\r"),
    ];
    for contents in texts.map(String::into_bytes).into_iter().chain([utf16]) {
        let config = read(contents).unwrap();
        assert_eq!(config.plugin_cache, Some("/base/cache".into()));
        assert_eq!(
            config.tokens,
            [
                ("app.example".into(), "from-file".into()),
                ("my-corp.example".into(), "from-variable".into())
            ]
            .into()
        );
        assert_eq!(
            config.overrides,
            [("acme/dev".parse().unwrap(), "/base/bin".into())].into()
        );
        let (_, methods) = config.installation.unwrap();
        assert_eq!(
            methods.get(1).unwrap().location,
            InstallLocation::NetworkMirror("https://mirror.example/base/".parse().unwrap())
        );
        let serves = |address: &str| {
            methods
                .iter()
                .map(|method| method.serves(&[&address.parse().unwrap()], "default.example"))
                .collect::<Vec<_>>()
        };
        assert_eq!(serves("corp.example/a/b"), [true, false, false]);
        assert_eq!(serves("acme/thing"), [true, true, true]);
        assert_eq!(
            serves("registry.opentofu.org/acme/thing"),
            [true, true, true]
        );
        assert_eq!(serves("default.example/acme/thing"), [true, true, true]);
        assert_eq!(serves("acme/public"), [false, true, true]);
        assert_eq!(serves("other.example/acme/thing"), [false, true, true]);
    }
}

#[test]
fn mistakes_have_a_position_and_show_no_token() {
    for (text, expected) in [
        ("provider_installation {\n  direct {}\n", ":3:1: expected }"),
        (
            "provider_installation {\n  mirror {}\n}",
            ":2:3: mirror is not one of",
        ),
        (
            "provider_installation { direct { exlude = [] } }",
            ":1:34: direct has no argument exlude",
        ),
        (
            "provider_installation { direct { exclude = [\"aws\"] } }",
            ":1:45: \"aws\" is not a pattern",
        ),
        (
            "provider_installation { filesystem_mirror {} }",
            "needs the argument path",
        ),
        (
            "provider_installation { network_mirror { url = \"http://a/\" } }",
            "https://",
        ),
        (
            "provider_installation {}\nprovider_installation {}",
            ":2:1: there is already a provider_installation block in",
        ),
        (
            "credentials \"a\" { token = \"hunter2 }",
            ":1:27: expected a string",
        ),
        (
            "credentials \"a\" { token = hunter2 }",
            "token must be a quoted string",
        ),
        (&format!("a = {}", "[".repeat(100_000)), "levels of nesting"),
        (
            &format!("{}{{}}", "a ".repeat(100_000)),
            "levels of nesting",
        ),
    ] {
        let error = read(text).err().unwrap().to_string();
        assert!(
            error.contains(expected) && !error.contains("hunter2"),
            "{error}"
        );
    }
}

#[test]
fn a_named_file_replaces_the_default_ones() {
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir(home.path().join(".terraform.d")).unwrap();
    std::fs::write(home.path().join(".terraform.d/credentials.tfrc.json"), JSON).unwrap();
    let environment = Environment::default().with_variable("HOME", home.path());
    assert_eq!(CliConfig::read(&environment).unwrap().tokens.len(), 1);
    let config = CliConfig::read(
        &environment.with_variable("TF_CLI_CONFIG_FILE", home.path().join("absent")),
    )
    .unwrap();
    assert_eq!(
        (config.tokens.len(), config.missing),
        (0, Some(("TF_CLI_CONFIG_FILE", home.path().join("absent"))))
    );
}

#[test]
fn the_files_of_both_tools_are_read() {
    let home = tempfile::tempdir().unwrap();
    let environment = Environment::default()
        .with_variable("HOME", home.path())
        .with_variable("XDG_CONFIG_HOME", home.path().join("xdg"));
    let write = |name: &str, hosts: &[&str], more: &str| {
        let path = home.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(
            path,
            hosts
                .iter()
                .map(|host| format!("credentials {host:?} {{ token = {name:?} }}\n"))
                .collect::<String>()
                + more,
        )
        .unwrap();
    };
    let read = |environment: &Environment| {
        let config = CliConfig::read(environment).unwrap();
        let file = config.installation.unwrap().0;
        format!(
            "{} {:?}",
            file.strip_prefix(home.path()).unwrap().display(),
            config.tokens
        )
    };
    write("xdg/opentofu/tofurc", &["a"], "provider_installation {}");
    write("xdg/opentofu/login.tfrc", &["b"], "");
    assert_eq!(
        read(&environment),
        r#"xdg/opentofu/tofurc {"a": "xdg/opentofu/tofurc", "b": "xdg/opentofu/login.tfrc"}"#
    );
    std::fs::create_dir(home.path().join(".terraform.d")).unwrap();
    write(".terraformrc", &["a", "b"], "provider_installation {}");
    write(".tofurc", &["a"], "");
    assert_eq!(
        read(&environment),
        r#".terraformrc {"a": ".tofurc", "b": ".terraformrc"}"#
    );
    write(".tofurc", &[], "provider_installation {}");
    assert_eq!(
        read(&environment),
        r#".tofurc {"a": ".terraformrc", "b": ".terraformrc"}"#
    );
    write("named", &[], "provider_installation {}");
    assert_eq!(
        read(&environment.with_variable("TERRAFORM_CONFIG", home.path().join("named"))),
        "named {}"
    );
}

#[test]
fn messages_name_the_file_that_is_read() {
    let home = tempfile::tempdir().unwrap();
    let environment = Environment::default().with_variable("HOME", home.path());
    assert_eq!(name_for_messages(&environment), "~/.terraformrc");
    std::fs::write(home.path().join(".tofurc"), "").unwrap();
    assert_eq!(
        name_for_messages(&environment),
        home.path().join(".tofurc").display().to_string()
    );
    assert_eq!(
        name_for_messages(&environment.with_variable("TF_CLI_CONFIG_FILE", "/ci/rc")),
        "/ci/rc, which TF_CLI_CONFIG_FILE names"
    );
}

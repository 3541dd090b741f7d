use super::*;

const TERMS: &str = r#"host: "consul.internal:8501", private: true"#;

/// An unfamiliar provider whose grant has these further terms.
fn consul(config: &Json, variables: &[(&str, &str)], terms: &Json) -> Case {
    let mut grant = json!({"host": "consul.internal:8501", "private": true});
    grant
        .as_object_mut()
        .unwrap()
        .extend(terms.as_object().unwrap().clone());
    Case::new("hashicorp/consul", config, variables)
        .allow(&json!({"net": [grant]}))
        .file("own.pem", "")
        .file("login", "s3cret")
}

#[track_caller]
fn assert_advises(case: &Case, advice: &str) {
    case.redacted();
    assert!(case.needs().contains(advice), "{}", case.needs());
}

#[test]
fn an_authority_of_the_providers_own_belongs_into_the_grant() {
    let example = |file| {
        format!(
            "and put the file into the grant's authority, as in $allow: net: [{{{TERMS}, rate: 5, \
             authority: file: \"{file}\"}}]"
        )
    };
    let rate = json!({"rate": 5});
    for name in [
        "ca_file",
        "cacert_file",
        "root_ca_file",
        "certificate_authority",
    ] {
        let case = consul(&json!({name: "own.pem"}), &[], &rate);
        assert_advises(&case, &format!("remove it, {}", example("own.pem")));
        assert!(case.redacted().config.attribute(name).is_null());
    }
    assert_advises(
        &consul(&json!({"tls": [{"ca_pem": "-----BEGIN"}]}), &[], &rate),
        &example("ca.pem"),
    );
    let variable = consul(
        &json!({}),
        &[("CONSUL_CACERT", "own.pem")],
        &json!({"authority": {"file": "own.pem"}}),
    );
    assert_advises(
        &variable,
        "unset it. pravo verifies consul.internal:8501 with the authority of its grant",
    );
    assert!(variable.redacted().variables.is_empty());

    assert_eq!(
        consul(
            &json!({"ca_name": "a", "ca_file": ""}),
            &[("CONSUL_CACERT", "")],
            &rate
        )
        .needs(),
        "nothing"
    );
    let over_tcp = consul(&json!({"ca_file": "own.pem"}), &[], &json!({"tcp": true}));
    assert_eq!(
        (
            over_tcp.needs().as_str(),
            over_tcp.redacted().config.attribute("ca_file").as_str()
        ),
        ("nothing", Some("own.pem"))
    );
}

#[test]
fn the_advice_for_a_variable_fits_its_value_and_keeps_the_grants_terms() {
    let with = |variable, terms: &Json| consul(&json!({}), &[variable], terms);
    let (file, authority) = (
        ("CONSUL_HTTP_TOKEN_FILE", "login"),
        json!({"authority": {"file": "own.pem"}}),
    );
    assert_advises(
        &with(file, &authority),
        &format!(r#"[{{{TERMS}, authority: file: "own.pem", credential: bearer: file: "login"}}]"#),
    );
    assert_advises(
        &with(("CONSUL_HTTP_TOKEN_FILE", "s3cret"), &authority),
        r#"bearer: file: "PATH""#,
    );
    assert_advises(
        &with(("CONSUL_HTTP_AUTH", "me:s3cret"), &authority),
        r#"basic: {user: "USER", password: env: "API_PASSWORD"}"#,
    );
    assert_advises(
        &with(("CONSUL_PASSWORD", "s3cret"), &authority),
        r#"password: env: "CONSUL_PASSWORD""#,
    );

    let header = |source: Json| json!({"credential": {"header": {"name": "X-Consul-Token", "value": source}}});
    let other = with(file, &header(json!({"env": "OTHER"})));
    assert_advises(
        &other,
        "unset it, since pravo adds the credential of the grant for consul.internal:8501",
    );
    assert_advises(
        &other,
        r#"credential: header: {name: "X-Consul-Token", value: file: "login"}"#,
    );
    let same = with(file, &header(json!({"file": "~/login"})));
    assert_eq!(
        (same.needs().as_str(), same.redacted().variables.len()),
        ("nothing", 0)
    );
}

#[test]
fn only_a_setting_that_is_all_secret_is_to_become_a_placeholder() {
    for (config, advice) in [
        (
            json!({"token": "s3cret"}),
            r#"set it to "placeholder", and"#,
        ),
        (
            json!({"headers": {"Authorization": "Bearer s3cret"}}),
            "remove that entry",
        ),
        (
            json!({"uri": "https://me:s3cret@consul.internal"}),
            "remove the login from the URL",
        ),
        (
            json!({"key_file": "own.pem"}),
            r#"tls: {certificate: file: "client.pem", key: file: "own.pem"}"#,
        ),
    ] {
        assert_advises(&consul(&config, &[], &json!({})), advice);
    }
}

#[test]
fn the_variable_of_a_granted_credential_always_holds_a_placeholder() {
    let case = consul(
        &json!({}),
        &[("GITEA_TOKEN", "s3cret")],
        &json!({"credential": {"bearer": {"env": "GITEA_TOKEN"}}}),
    );
    assert_eq!(case.redacted().variables["GITEA_TOKEN"], MARK);
}

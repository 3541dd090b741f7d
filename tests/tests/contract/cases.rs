//! What every provider does, whatever runs it.

use pravo_model::Path;

use super::*;

const PLAIN: &str = r#"{"name": "a"}"#;

pub async fn life(it: &Tested) {
    let made = it.create(PLAIN).await;
    assert!(made.value.is_wholly_known());
    assert_eq!(
        value(it.plan(&made, &it.config(PLAIN)).await).planned,
        made.value
    );
    let changed = value(it.apply(&made, r#"{"name": "b"}"#).await);
    assert_eq!(
        it.read(&changed).await.value.attribute("output"),
        &"b".into()
    );
    assert_eq!(value(it.apply(&changed, "null").await).value, Value::Null);
    let id = made.value.attribute("id").as_str().unwrap();
    assert_eq!(it.log(), format!("+ {id}\n~ {id}\n- {id}\n"));
}

pub async fn unknowns(it: &Tested) {
    let planned = value(
        it.plan(&absent(), &with(&it.config(PLAIN), "input", Value::Unknown))
            .await,
    )
    .planned;
    assert_eq!(
        ["id", "input", "name"].map(|name| planned.attribute(name).clone()),
        [Value::Unknown, Value::Unknown, "a".into()]
    );
    assert_eq!(it.log(), "");
}

pub async fn replacement(it: &Tested) {
    let made = it.create(PLAIN).await;
    assert_eq!(
        value(it.plan(&made, &it.config(r#"{"name": "b"}"#)).await).requires_replace,
        []
    );
    let plan = value(
        it.plan(&made, &it.config(r#"{"name": "a", "replace_on": "x"}"#))
            .await,
    );
    assert!(
        plan.requires_replace
            .contains(&Path::attribute("replace_on"))
    );
}

pub async fn drift(it: &Tested) {
    it.sandbox.write("real", "one");
    let made = it.create(r#"{"name": "a", "watch": "real"}"#).await;
    it.sandbox.write("real", "two");
    assert_eq!(
        it.read(&made).await.value.attribute("watched"),
        &"two".into()
    );
    std::fs::remove_file(it.sandbox.path().join("real")).unwrap();
    assert_eq!(it.read(&made).await.value, Value::Null);
}

pub async fn import(it: &Tested) {
    it.sandbox.write("log", "+ one\n");
    let found = value(it.provider.import(OBJECT, "one").await);
    assert_eq!(it.read(&found).await.value.attribute("id"), &"one".into());
    assert_eq!(
        it.provider.import(OBJECT, "two").await.unwrap().diagnostics[0].summary,
        "No such object"
    );
}

pub async fn stored_form(it: &Tested) {
    let made = it.create(r#"{"name": "a", "tags": {"k": "v"}}"#).await;
    assert_eq!(
        value(it.provider.upgrade(&it.stored(&made)).await),
        made.value
    );
}

pub async fn write_only(it: &Tested) {
    assert!(
        it.block().attributes["secret"].sensitive && it.block().attributes["secret_wo"].write_only
    );
    let made = it
        .create(r#"{"name": "a", "secret": "kept", "secret_wo": "dropped"}"#)
        .await
        .value;
    assert_eq!(
        [made.attribute("secret"), made.attribute("secret_wo")],
        [&"kept".into(), &Value::Null]
    );
}

pub async fn failures(it: &Tested) {
    for (behavior, summary, leaves_object) in [
        ("error", "Failed on request", false),
        ("partial", "Made in part", true),
    ] {
        let reply = it
            .apply(
                &absent(),
                &format!(r#"{{"name": "a", "behavior": "{behavior}"}}"#),
            )
            .await
            .unwrap();
        assert!(reply.has_errors());
        assert_eq!(reply.diagnostics[0].summary, summary);
        assert_eq!(
            reply.value.is_some_and(|object| !object.value.is_null()),
            leaves_object
        );
    }
}

pub async fn data_source(it: &Tested) {
    it.sandbox.write("log", "+ one\n");
    let config = complete(&it.schema.get(Kind::Data, "trace_log").unwrap().block, "{}");
    assert_eq!(
        value(it.provider.read_data("trace_log", &config).await).attribute("lines"),
        &Value::List(vec!["+ one".into()])
    );
}

pub async fn exact_text(it: &Tested) {
    let json =
        r#"{"name": "e\u0301 \"\\\n${x} 🙂", "tags": {"e\u0301": "\u00e9", "a.b": "\u212b"}}"#;
    let read = it.read(&it.create(json).await).await;
    let upgraded = value(it.provider.upgrade(&it.stored(&read)).await);
    for name in ["name", "tags"] {
        assert_eq!(upgraded.attribute(name), it.config(json).attribute(name));
    }
}

pub async fn concurrency(it: &Tested) {
    let create = async |number: u8| {
        let made = it.create(&format!(r#"{{"name": "{number}"}}"#)).await;
        assert_eq!(made.value.attribute("output"), &number.to_string().into());
    };
    futures::future::join_all((0..20).map(create)).await;
    assert_eq!(it.log().lines().count(), 20);
}

pub async fn refused_configuration(it: &Tested) {
    let reply = it
        .provider
        .configure(&complete(
            &it.schema.provider,
            r#"{"region": "here", "refuse": true}"#,
        ))
        .await
        .unwrap();
    assert!(reply.has_errors());
    assert_eq!(reply.diagnostics[0].path, Path::attribute("refuse"));
}

//! A provider of keys, whose secrets the service shows only once. A key's note selects a mistake.

use pravo_sdk::http::{Request, escape};
use pravo_sdk::serde_json::{Value as Document, json};
use pravo_sdk::{
    Configuration, Context, DataSource, Ephemeral, Json, Nested, Opened, Provider, Resource, Result,
};

#[derive(Configuration)]
pub struct Api {
    #[pravo(required)]
    endpoint: String,
    #[pravo(optional, sensitive)]
    login: Option<String>,
}

fn send(context: &Context<'_, Api>, method: &str, path: &str, body: &Document) -> Result<Document> {
    let mut request = Request::new(method, format!("{}{path}", context.configuration.endpoint));
    if let Some(login) = &context.configuration.login {
        request = request.query("login", login);
    }
    if !body.is_null() {
        request = request.json(body);
    }
    let response = request.send()?;
    if response.status == 404 {
        return Ok(Document::Null);
    }
    Ok(response.error_for_status()?.json()?)
}

#[derive(Nested)]
struct Recovery {
    #[pravo(computed, sensitive)]
    pin: i64,
}

#[derive(Resource)]
#[pravo(name = "greeting_key")]
struct Key {
    #[pravo(required, replace)]
    name: String,
    #[pravo(optional, default = "")]
    note: String,
    #[pravo(computed, keep_prior, identity)]
    id: String,
    #[pravo(computed, sensitive)]
    secret: String,
    #[pravo(computed, keep_prior)]
    recovery: Option<Recovery>,
}

impl Resource for Key {
    type Configuration = Api;

    fn create(mut key: Self, context: &Context<'_, Api>) -> Result<Self> {
        let body = json!({"name": key.name, "note": key.note});
        let created = send(context, "POST", "/keys", &body)?;
        key.id = Json::from_json(&created["id"])?;
        key.secret = Json::from_json(&created["value"])?;
        let pin = Json::from_json(&created["pin"])?;
        key.recovery = Some(Recovery { pin });
        context.partial(&key);

        let activation = format!("/activate/{}", escape(&key.secret));
        send(context, "PUT", &activation, &Document::Null)?;
        assert_ne!(key.note, "crash");
        Ok(key)
    }

    fn read(key: Self, context: &Context<'_, Api>) -> Result<Option<Self>> {
        let path = format!("/keys/{}?with={}", key.id, escape(&key.secret));
        let found = send(context, "GET", &path, &Document::Null)?;
        let note = found["note"].as_str().map(str::to_owned);
        Ok(note.map(|note| Self { note, ..key }))
    }

    fn update(prior: Self, mut key: Self, context: &Context<'_, Api>) -> Result<Self> {
        let path = format!("/keys/{}", key.id);
        send(context, "PATCH", &path, &json!({"note": key.note}))?;
        key.secret = if key.note == "forget" { String::new() } else { prior.secret };
        Ok(key)
    }

    fn delete(key: Self, context: &Context<'_, Api>) -> Result<()> {
        let path = format!("/keys/{}", key.id);
        send(context, "DELETE", &path, &Document::Null).map(drop)
    }
}

#[derive(DataSource)]
#[pravo(name = "greeting_master")]
struct Master {
    #[pravo(computed, sensitive)]
    value: String,
}

impl DataSource for Master {
    type Configuration = Api;

    fn read(_: Self, context: &Context<'_, Api>) -> Result<Self> {
        let found = send(context, "GET", "/master", &Document::Null)?;
        Ok(Self { value: Json::from_json(&found["value"])? })
    }
}

#[derive(Ephemeral)]
#[pravo(name = "greeting_session")]
struct Session {
    #[pravo(computed)]
    value: String,
}

impl Ephemeral for Session {
    type Configuration = Api;

    fn open(_: Self, context: &Context<'_, Api>) -> Result<Opened<Self>> {
        let found = send(context, "GET", "/session", &Document::Null)?;
        Ok(Self { value: Json::from_json(&found["value"])? }.into())
    }
}

pub fn provider() -> Provider<Api> {
    Provider::configured(env!("CARGO_PKG_VERSION"), Ok)
        .resource::<Key>()
        .data_source::<Master>()
        .ephemeral::<Session>()
}

pravo_sdk::export_provider! {
    name: "example/greeting",
    needs: r#"{"net": [{"host": {"setting": "endpoint"}}]}"#,
    provider: provider,
}

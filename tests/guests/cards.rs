//! The provider of greeting cards in Rust, which a test puts into a crate made by `pravo provider new`.

use pravo_sdk::http::{Request, Response, escape};
use pravo_sdk::serde_json::{Value as Document, json};
use pravo_sdk::{Configuration, Context, Json, Provider, Resource, Result};

#[derive(Configuration)]
pub struct Api {
    #[pravo(required)]
    endpoint: String,
}

#[derive(Resource, Default)]
#[pravo(name = "greeting_card")]
struct Card {
    #[pravo(required, replace)]
    name: String,
    #[pravo(optional, default = "Hello")]
    word: String,
    #[pravo(computed, keep_prior)]
    id: String,
}

impl Card {
    fn url(&self, context: &Context<'_, Api>) -> String {
        format!(
            "{}/cards/{}",
            context.configuration.endpoint,
            escape(&self.id)
        )
    }

    fn of(response: Response) -> Result<Self> {
        let card: Document = response.error_for_status()?.json()?;
        let text = |name| String::from_json(&card[name]);
        Ok(Self {
            name: text("name")?,
            word: text("word")?,
            id: text("id")?,
        })
    }
}

impl Resource for Card {
    type Configuration = Api;

    fn create(planned: Self, context: &Context<'_, Api>) -> Result<Self> {
        let request = Request::post(format!("{}/cards", context.configuration.endpoint));
        Self::of(
            request
                .json(&json!({"name": planned.name, "word": planned.word}))
                .send()?,
        )
    }

    fn read(recorded: Self, context: &Context<'_, Api>) -> Result<Option<Self>> {
        let response = Request::get(recorded.url(context)).send()?;
        (response.status != 404)
            .then(|| Self::of(response))
            .transpose()
    }

    fn update(_: Self, planned: Self, context: &Context<'_, Api>) -> Result<Self> {
        Self::of(
            Request::patch(planned.url(context))
                .json(&json!({"word": planned.word}))
                .send()?,
        )
    }

    fn delete(recorded: Self, context: &Context<'_, Api>) -> Result<()> {
        let response = Request::delete(recorded.url(context)).send()?;
        if response.status != 404 {
            response.error_for_status()?;
        }
        Ok(())
    }

    fn import(id: &str, _: &Context<'_, Api>) -> Result<Self> {
        Ok(Self {
            id: id.to_owned(),
            ..Self::default()
        })
    }
}

pub fn provider() -> Provider<Api> {
    Provider::configured(env!("CARGO_PKG_VERSION"), Ok).resource::<Card>()
}

pravo_sdk::export_provider! {
    name: "example/greeting",
    needs: r#"{"net": ["api.example.com"]}"#,
    provider: provider,
}

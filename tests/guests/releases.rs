//! The first release of a provider of cards with a secret. The tests derive later ones from it.

use pravo_sdk::http::Request;
use pravo_sdk::serde_json::{Value as Document, json};
use pravo_sdk::{Configuration, Context, Json, Provider, Resource, Result};

#[derive(Configuration)]
pub struct Api {
    #[pravo(required)]
    endpoint: String,
}

#[derive(Resource)]
#[pravo(name = "greeting_card", version = 0)]
struct Card {
    #[pravo(required, replace)]
    name: String,
    #[pravo(optional, replace, default = "Hello")]
    word: String,
    #[pravo(computed, keep_prior)]
    url: String,
    /// It cannot be read again.
    #[pravo(computed, keep_prior, sensitive)]
    old_secret: String,
}

impl Resource for Card {
    type Configuration = Api;

    fn create(mut card: Self, context: &Context<'_, Api>) -> Result<Self> {
        let cards = format!("{}/cards", context.configuration.endpoint);
        let request = Request::post(&cards).json(&json!({"name": card.name, "word": card.word}));
        let created: Document = request.send()?.error_for_status()?.json()?;
        card.url = format!("{cards}/{}", String::from_json(&created["id"])?);
        card.old_secret = "shown-only-once".to_owned();
        Ok(card)
    }

    fn read(mut card: Self, _: &Context<'_, Api>) -> Result<Option<Self>> {
        let response = Request::get(&card.url).send()?;
        if response.status == 404 {
            return Ok(None);
        }
        let found: Document = response.error_for_status()?.json()?;
        card.word = String::from_json(&found["word"])?;
        Ok(Some(card))
    }

    fn delete(card: Self, _: &Context<'_, Api>) -> Result<()> {
        Request::delete(&card.url).send()?.error_for_status()?;
        Ok(())
    }

    fn upgrade(_: u64, mut stored: Document) -> Result<Document> {
        stored["new_secret"] = stored["old_secret"].take();
        Ok(stored)
    }
}

pub fn provider() -> Provider<Api> {
    Provider::configured(env!("CARGO_PKG_VERSION"), Ok).resource::<Card>()
}

pravo_sdk::export_provider! {
    name: "example/greeting",
    needs: r#"{"net": [{
        "host": {"setting": "endpoint"},
        "requests": ["POST /cards", "GET /cards/*", "DELETE /cards/*"]
    }]}"#,
    provider: provider,
}

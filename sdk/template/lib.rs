//! An example provider that manages greeting cards in a service with a JSON API.

use pravo_sdk::http::{Request, escape};
use pravo_sdk::serde_json::json;
use pravo_sdk::{Configuration, Context, Diagnostic, DiagnosticExt, Provider, Resource, Result};
use serde::Deserialize;

/// The provider's settings.
#[derive(Configuration)]
pub struct Api {
    /// The URL of the service, such as `https://cards.example.com`.
    #[pravo(required)]
    endpoint: String,
}

impl Api {
    fn cards(&self) -> String {
        format!("{}/cards", self.endpoint.trim_end_matches('/'))
    }

    fn card(&self, id: &str) -> String {
        format!("{}/{}", self.cards(), escape(id))
    }
}

/// A greeting card.
#[derive(Resource, Deserialize)]
#[pravo(name = "greeting_card", import_id = "{id}")]
pub struct Card {
    /// The person to greet. Changing it replaces the card.
    #[pravo(required, replace, example = "Ann")]
    name: String,
    /// The word to greet them with.
    #[pravo(optional, default = "Hello")]
    word: String,
    /// The ID that the service gave the card.
    #[pravo(computed, keep_prior, identity)]
    id: String,
}

impl Resource for Card {
    type Configuration = Api;

    fn create(planned: Self, context: &Context<'_, Api>) -> Result<Self> {
        let response = Request::post(context.configuration.cards())
            .json(&json!({"name": planned.name, "word": planned.word}))
            .send()?;
        if response.status == 409 {
            let detail = format!(
                "{} already has a card. Choose another name, or import that card by its ID.",
                planned.name
            );
            let error = Diagnostic::error("The name is taken", detail);
            return Err(error.at_attribute("name").into());
        }
        Ok(response.error_for_status()?.json()?)
    }

    fn read(recorded: Self, context: &Context<'_, Api>) -> Result<Option<Self>> {
        let response = Request::get(context.configuration.card(&recorded.id)).send()?;
        if response.status == 404 {
            return Ok(None);
        }
        Ok(Some(response.error_for_status()?.json()?))
    }

    fn update(recorded: Self, planned: Self, context: &Context<'_, Api>) -> Result<Self> {
        let response = Request::patch(context.configuration.card(&recorded.id))
            .json(&json!({"word": planned.word}))
            .send()?;
        Ok(response.error_for_status()?.json()?)
    }

    fn delete(recorded: Self, context: &Context<'_, Api>) -> Result<()> {
        let response = Request::delete(context.configuration.card(&recorded.id)).send()?;
        if response.status != 404 {
            response.error_for_status()?;
        }
        Ok(())
    }
}

/// The provider.
pub fn provider() -> Provider<Api> {
    Provider::configured(env!("CARGO_PKG_VERSION"), Ok)
        .resource::<Card>()
        .data_source_of::<Card>()
}

// pravo adds the token to each request, so the provider never sees it.
pravo_sdk::export_provider! {
    name: "example/greeting",
    needs: r#"{"net": [{
        "host": {"setting": "endpoint"},
        "credential": {"bearer": {"env": "GREETING_TOKEN"}},
        "requests": ["POST /cards", "GET /cards/*", "PATCH /cards/*", "DELETE /cards/*"]
    }]}"#,
    provider: provider,
}

#[cfg(test)]
mod tests {
    use pravo_sdk::Value;
    use pravo_sdk::http::Response;
    use pravo_sdk::testing::{Allocator, Lab, Script};

    use super::*;

    /// Lets `Lab` apply the memory limit.
    #[global_allocator]
    static ALLOCATOR: Allocator = Allocator;

    const CARD: &str = "greeting_card";

    fn lab() -> Result<Lab> {
        let settings = Value::object([("endpoint", "https://cards.example.com".into())]);
        Lab::with_needs(provider(), &settings, PRAVO_NEEDS)
    }

    #[test]
    fn a_card_is_created_and_deleted() -> Result<()> {
        let lab = lab()?;
        let ann = json!({"id": "c1", "name": "Ann", "word": "Hello"});
        Script::new()
            .answer("POST /cards", Response::new(201).with_json(&ann))
            .answer("DELETE /cards/c1", Response::new(204))
            .answer("GET /cards/c1", Response::new(404))
            .run(|| {
                let card = lab.create(CARD, &Value::object([("name", "Ann".into())]))?;
                lab.delete(CARD, &card)?;
                assert_eq!(lab.read(CARD, &card)?, Value::Null);
                Ok(())
            })
    }

    #[test]
    fn a_name_that_is_taken_is_explained() -> Result<()> {
        let lab = lab()?;
        let errors = Script::new()
            .answer("POST /cards", Response::new(409))
            .run(|| lab.create(CARD, &Value::object([("name", "Ann".into())])))
            .unwrap_err();
        assert_eq!(errors.0[0].summary, "The name is taken");
        Ok(())
    }
}

//! An object in a service, whose create fails on request.

use pravo_sdk::http::Request;
use pravo_sdk::serde_json::{Value as Document, json};
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Enum, Json, Resource, Result};

use crate::{Account, Context};

#[derive(Enum)]
enum Fault {
    Error,
    Panic,
    Limit,
}

#[derive(Resource)]
#[pravo(name = "hooks_card")]
pub struct Card {
    #[pravo(required)]
    url: String,
    #[pravo(required)]
    fault: Fault,
    /// Whether the card is passed to `partial` first.
    #[pravo(optional)]
    saves: bool,
    #[pravo(computed)]
    id: String,
    #[pravo(computed)]
    status: Attr<String>,
}

impl Resource for Card {
    type Configuration = Account;

    fn create(mut planned: Self, context: &Context<'_>) -> Result<Self> {
        let response = Request::post(&planned.url).json(&json!({})).send()?;
        if planned.saves {
            planned.id = Json::from_json(&response.json::<Document>()?["id"])?;
            context.partial(&planned);
        }
        match planned.fault {
            Fault::Error => {}
            Fault::Panic => panic!("as requested"),
            Fault::Limit => loop {
                std::hint::black_box(Vec::<u8>::with_capacity(1 << 28)).leak();
            },
        }
        Err(Diagnostic::error("The card is not ready", "").into())
    }

    fn delete(recorded: Self, _: &Context<'_>) -> Result<()> {
        Request::delete(format!("{}/{}", recorded.url, recorded.id))
            .send()?
            .error_for_status()?;
        Ok(())
    }
}

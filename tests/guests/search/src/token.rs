//! An object with a computed identity. The second release renames its type and its secret.

use pravo_sdk::serde_json::Value;
use pravo_sdk::{Diagnostic, DiagnosticExt, Resource, Result};

use crate::{Context, get, put, remove};

#[derive(Resource)]
#[pravo(name = "search_token")]
pub struct Token {
    /// Makes the provider return an empty ID.
    #[pravo(optional)]
    careless: Option<bool>,
    #[pravo(computed, identity)]
    id: String,
    #[pravo(computed, keep_prior, sensitive)]
    value: String,
}

impl Resource for Token {
    type Configuration = ();

    fn create(mut planned: Self, _: &Context<'_>) -> Result<Self> {
        put("token", "first")?;
        planned.value = "issued-once".into();
        if planned.careless.is_none() {
            planned.id = "token".into();
        }
        Ok(planned)
    }

    fn update(_: Self, mut planned: Self, _: &Context<'_>) -> Result<Self> {
        if planned.careless.is_some() {
            planned.id.clear();
        }
        Ok(planned)
    }

    fn delete(recorded: Self, _: &Context<'_>) -> Result<()> {
        remove(&recorded.id)
    }
}

#[derive(Resource)]
#[pravo(
    name = "search_access_token",
    former_name = "search_token",
    version = 1
)]
pub struct AccessToken {
    #[pravo(computed, identity)]
    id: String,
    #[pravo(computed, sensitive)]
    secret: String,
}

impl Resource for AccessToken {
    type Configuration = ();

    fn create(_: Self, _: &Context<'_>) -> Result<Self> {
        put("token", "second")?;
        Ok(Self {
            id: "token".into(),
            secret: "issued-again".into(),
        })
    }

    fn delete(recorded: Self, _: &Context<'_>) -> Result<()> {
        remove(&recorded.id)
    }

    fn upgrade(_: u64, mut stored: Value) -> Result<Value> {
        if get("fail-upgrade")?.is_some() {
            return Err(Diagnostic::error("The upgrade has failed", "").into());
        }
        stored["secret"] = stored["value"].take();
        Ok(stored)
    }
}

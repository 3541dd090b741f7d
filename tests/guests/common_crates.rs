//! A provider that uses the crates for which the SDK has features. It is not a member of the
//! workspace, so that the other guests are built without those features.

use std::collections::HashMap;
use std::net::TcpStream;

use anyhow::Context as _;
use chrono::{DateTime, Utc};
use pravo_sdk::serde_json::{self, json};
use pravo_sdk::{Context, Json, Number, OrError, Provider, Resource, Result};
use url::Url;
use uuid::Uuid;

#[derive(Resource)]
#[pravo(name = "hook")]
struct Hook {
    #[pravo(required)]
    url: Url,
    #[pravo(optional, default = 443)]
    port: u16,
    #[pravo(optional)]
    expires: Option<DateTime<Utc>>,
    #[pravo(optional)]
    labels: HashMap<String, String>,
    #[pravo(optional, sensitive)]
    secret: String,
    /// What `create` does besides logging: `socket`, `socket-panic`, `random`, `request` or
    /// `numbers`.
    #[pravo(optional)]
    action: String,
    #[pravo(optional)]
    serial: Option<Number>,
    #[pravo(computed, keep_prior)]
    id: Uuid,
}

impl Resource for Hook {
    type Configuration = ();

    #[tracing::instrument(skip_all, fields(port = planned.port))]
    fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        log::warn!("from log: {}", planned.secret);
        tracing::info!(attempt = 2, "from tracing: {}", planned.secret);
        eprintln!("from stderr: {}\nsecond line", planned.secret);
        eprint!("without an end");

        planned.id = Uuid::from_u128(1);
        match planned.action.as_str() {
            "socket" => drop(TcpStream::connect(("127.0.0.1", 9)).context("Cannot connect")?),
            "socket-panic" => drop(TcpStream::connect(("localhost", 9)).unwrap()),
            "random" => planned.id = Uuid::from_u128(getrandom::u64().or_error("No ID")?.into()),
            "request" => {
                let request =
                    http::Request::post(planned.url.as_str()).header("x-port", planned.port);
                let body = serde_json::to_vec(&planned.labels)?;
                pravo_sdk::http::send(request.body(body).context("Invalid request")?)?;
            }
            "numbers" => check_numbers()?,
            _ => {}
        }
        Ok(planned)
    }
}

#[derive(serde::Deserialize)]
#[serde(tag = "type")]
enum Rule {
    Threshold { limit: f64 },
}

/// serde_json has to behave as it does in any other program, without features from the SDK.
fn check_numbers() -> Result<()> {
    let Rule::Threshold { limit } = serde_json::from_str(r#"{"type": "Threshold", "limit": 0.5}"#)?;
    assert_eq!(limit, 0.5);
    assert_eq!(serde_json::from_str::<serde_json::Value>("1.50")?, json!(1.5));
    assert_eq!(json!({"b": 1, "a": 2}).to_string(), r#"{"a":2,"b":1}"#);

    assert_eq!(u64::MAX.to_json()?, json!(u64::MAX));
    assert_eq!(0.1.to_json()?, json!(0.1));
    assert!((u128::MAX - 1).to_json().is_err(), "an ID is not rounded");
    Ok(())
}

fn provider() -> Provider {
    Provider::new("0.1.0").resource::<Hook>()
}

pravo_sdk::export_provider! {
    name: "example/crates",
    needs: "{}",
    provider: provider,
}

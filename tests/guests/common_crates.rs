//! A provider that uses the crates for which the SDK has features. It is not a member of the
//! workspace, so that the other guests are built without those features.

use std::collections::HashMap;
use std::net::TcpStream;

use anyhow::Context as _;
use chrono::{DateTime, Utc};
use pravo_sdk::{Context, OrError, Provider, Resource, Result};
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
    /// What `create` does besides logging: `socket`, `socket-panic`, `random` or `request`.
    #[pravo(optional)]
    action: String,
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
                let body = pravo_sdk::serde_json::to_vec(&planned.labels)?;
                pravo_sdk::http::send(request.body(body).context("Invalid request")?)?;
            }
            _ => {}
        }
        Ok(planned)
    }
}

fn provider() -> Provider {
    Provider::new("0.1.0").resource::<Hook>()
}

pravo_sdk::export_provider! {
    name: "example/crates",
    needs: "{}",
    provider: provider,
}

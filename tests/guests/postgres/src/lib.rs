//! A provider for tests that talks to PostgreSQL over TCP. It manages schemas, and always asks for
//! TLS.

mod wire;

use pravo_sdk::{Attr, Configuration, Provider, Resource, Result};

use wire::Session;

/// The provider's configuration.
#[derive(Configuration)]
pub struct Server {
    #[pravo(required)]
    host: String,
    #[pravo(optional)]
    port: Option<i64>,
    #[pravo(required)]
    user: String,
    #[pravo(optional, sensitive)]
    password: String,
}

impl Server {
    fn query(&self, statement: &str) -> Result<Option<String>> {
        let port = self.port.unwrap_or(5432).try_into().unwrap_or_default();
        Session::open(&self.host, port, &self.user, &self.password)?.query(statement)
    }
}

type Context<'a> = pravo_sdk::Context<'a, Server>;

#[derive(Resource)]
#[pravo(name = "postgres_schema")]
struct Schema {
    #[pravo(required, replace)]
    name: String,
    /// A statement that runs right after the schema is created.
    #[pravo(optional, replace)]
    setup: String,
    /// The version of TLS with which the schema was created, as the server reports it.
    #[pravo(computed)]
    tls: Attr<String>,
}

fn quoted(text: &str, quote: &str) -> String {
    format!("{quote}{}{quote}", text.replace(quote, &quote.repeat(2)))
}

impl Resource for Schema {
    type Configuration = Server;

    fn create(planned: Self, context: &Context<'_>) -> Result<Self> {
        let create = format!(
            "create schema {}; {}",
            quoted(&planned.name, "\""),
            planned.setup
        );
        let tls = context.configuration.query(&format!(
            "{create}; select version from pg_stat_ssl where pid = pg_backend_pid()"
        ))?;
        Ok(Self {
            tls: tls.unwrap_or_default().into(),
            ..planned
        })
    }

    fn read(recorded: Self, context: &Context<'_>) -> Result<Option<Self>> {
        let found = context.configuration.query(&format!(
            "select 1 from pg_namespace where nspname = {}",
            quoted(&recorded.name, "'")
        ))?;
        Ok(found.map(|_| recorded))
    }

    fn delete(recorded: Self, context: &Context<'_>) -> Result<()> {
        context
            .configuration
            .query(&format!("drop schema {}", quoted(&recorded.name, "\"")))
            .map(drop)
    }
}

/// The provider.
pub fn provider() -> Provider<Server> {
    Provider::configured(env!("CARGO_PKG_VERSION"), Ok).resource::<Schema>()
}

pravo_sdk::export_provider! {
    name: "test/postgres",
    needs: r#"{"net": [{"host": {"setting": "host", "port_setting": "port", "default_port": 5432}, "tcp": true}]}"#,
    provider: provider,
}

//! Terraform's `pg` backend: one row for each workspace, locked by an advisory lock on its id.

mod tables;
mod update;

use async_trait::async_trait;
use pravo_files::Environment;
use tokio::sync::Mutex;
use tokio_postgres::Row;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;

use self::tables::{OwnTable, Setup};
use self::update::{Session, opentofus_creation_key};
use super::connect::Connector;
use super::parameters::Parameters;
use super::table::{check_schema, quoted};
use super::{Postgres, describe, syntax, texts};
use crate::remote::backend::{BackendReader, BackendSettings, BackendUpdater};
use crate::remote::{MAX_OBJECT, RemoteStore, StoreFault, too_large};

/// Terraform's driver has other defaults than libpq.
const DEFAULTS: [(&str, &str); 2] = [("PGHOST", "localhost"), ("PGSSLMODE", "require")];

pub(in crate::remote) struct Pg {
    place: String,
    connector: Connector,
    parameters: Parameters,
    schema: String,
    table: String,
    /// The table of owner files. A row in Terraform's own table would be a workspace.
    owners: OwnTable,
    /// The table of the states as they were before pravo first wrote them.
    copies: OwnTable,
    workspace: String,
    setup: Setup,
    opentofus_creation_key: i64,
    lock: Mutex<Option<Session>>,
}

pub(in crate::remote) fn open(
    settings: &mut BackendSettings,
    workspace: &str,
    environment: &Environment,
) -> Result<Pg, String> {
    let url = settings
        .text_or("conn_str", environment, &["PG_CONN_STR"])?
        .unwrap_or_default();
    let schema = settings
        .text_or("schema_name", environment, &["PG_SCHEMA_NAME"])?
        .unwrap_or_else(|| "terraform_remote_state".to_owned());
    check_schema(&schema)?;
    let table = settings
        .text_or("table_name", environment, &["PG_TABLE_NAME"])?
        .unwrap_or_else(|| "states".to_owned());

    let mut with_defaults = environment.clone();
    for (name, value) in DEFAULTS {
        if environment.text(name).is_none() {
            with_defaults = with_defaults.with_variable(name, value);
        }
    }
    let parameters = Parameters::resolve(&url, &with_defaults)?;

    let place = format!(
        "{workspace} in {}",
        describe(&parameters, Some(&schema)).unwrap_or_default()
    );
    Ok(Pg {
        place,
        connector: Connector::new(parameters.clone())?,
        parameters,
        table: format!("{}.{}", quoted(&schema), quoted(&table)),
        owners: OwnTable::new(&schema, &format!("pravo_owner_{table}"), "owner"),
        copies: OwnTable::new(&schema, &format!("pravo_copy_{table}"), "data"),
        setup: Setup::new(settings, environment)?,
        opentofus_creation_key: opentofus_creation_key(&schema, &table),
        workspace: workspace.to_owned(),
        lock: Mutex::default(),
        schema,
    })
}

/// See [`TerraformBackend::postgres_database`](crate::TerraformBackend::postgres_database).
pub(in crate::remote) fn database_name(connection: &str, environment: &Environment) -> String {
    let given = syntax::parse(connection).unwrap_or_default();
    let parameter = |key: &str, variable: &str| {
        let written = given.get(key).map(String::as_str);
        written.or_else(|| environment.text(variable))
    };

    let host = parameter("host", "PGHOST")
        .or_else(|| parameter("hostaddr", "PGHOSTADDR"))
        .unwrap_or("localhost");
    let port = parameter("port", "PGPORT").unwrap_or("5432");
    let database = parameter("dbname", "PGDATABASE")
        .or_else(|| parameter("user", "PGUSER"))
        .unwrap_or_default();
    match parameter("service", "PGSERVICE") {
        Some(service) => format!("{host}:{port}/{database}?service={service}"),
        None => format!("{host}:{port}/{database}"),
    }
}

impl Pg {
    /// Selects columns of the workspace's row.
    async fn select(&self, columns: &str) -> Result<Option<Row>, StoreFault> {
        let statement = format!("SELECT {columns} FROM {} s WHERE name = $1", self.table);
        Ok(self.query(&statement).await?.pop())
    }

    /// Runs a statement whose parameter is the workspace. A table that does not exist has no rows.
    async fn query(&self, statement: &str) -> Result<Vec<Row>, StoreFault> {
        let client = self.connector.connect().await?;
        match client
            .query_typed(statement, &[(&self.workspace, Type::TEXT)])
            .await
        {
            Err(error) if error.code() == Some(&SqlState::UNDEFINED_TABLE) => Ok(Vec::new()),
            rows => Ok(rows?),
        }
    }
}

#[async_trait]
impl BackendReader for Pg {
    fn place(&self) -> String {
        self.place.clone()
    }

    async fn workspaces(&self) -> Result<Vec<String>, StoreFault> {
        texts(
            &self
                .query(&format!("SELECT name FROM {}", self.table))
                .await?,
        )
    }

    fn store(&self, name: &str) -> RemoteStore {
        RemoteStore {
            server: describe(&self.parameters, Some(&self.schema)),
            objects: Postgres::open(self.parameters.clone(), Some(&self.schema), name),
        }
    }

    fn advice(&self) -> &'static str {
        "Check the settings of the backend, that the server can be reached, and the role's privileges. \
         Reading needs USAGE on the schema and SELECT on its tables. Writing also needs INSERT, UPDATE \
         and DELETE, and USAGE on the sequence public.global_states_id_seq."
    }

    fn updater(&self) -> &dyn BackendUpdater {
        self
    }

    async fn state(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        let Some(row) = self
            .select(&format!(
                "CASE WHEN octet_length(data) > {MAX_OBJECT} THEN NULL ELSE coalesce(data, '') END"
            ))
            .await?
        else {
            return Ok(None);
        };
        Ok(Some(
            row.try_get::<_, Option<String>>(0)?
                .ok_or_else(|| too_large("it"))?
                .into(),
        ))
    }

    fn owner_name(&self) -> String {
        format!("the row {} of {}", self.workspace, self.owners)
    }

    async fn owner(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        let statement = format!(
            "SELECT left(owner, 65536) FROM {} WHERE name = $1",
            self.owners
        );
        Ok(texts(&self.query(&statement).await?)?
            .pop()
            .map(String::into_bytes))
    }

    async fn set_owner(&self, text: &str) -> Result<(), StoreFault> {
        let client = self.connector.connect().await?;
        self.owners
            .insert(&client, &self.workspace, text, "UPDATE SET owner = $2")
            .await
    }

    async fn lock(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        let is_locked = "EXISTS (SELECT FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_database d \
                         ON d.oid = l.database
            WHERE d.datname = current_database() AND l.locktype = 'advisory' AND l.granted AND \
                         l.objsubid = 1
            AND (l.classid::bigint << 32 | l.objid::bigint) = s.id)";
        let is_locked = self
            .select(is_locked)
            .await?
            .map(|row| row.try_get::<_, bool>(0))
            .transpose()?;
        Ok((is_locked == Some(true)).then(Vec::new))
    }
}

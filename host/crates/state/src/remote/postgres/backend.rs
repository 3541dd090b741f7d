//! Terraform's `pg` backend: one row for each workspace, locked by an advisory lock on its id.

use async_trait::async_trait;
use pravo_files::Environment;
use tokio::sync::Mutex;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Row};

use super::connect::Connector;
use super::parameters::Parameters;
use super::table::{check_schema, quoted};
use super::{Postgres, describe, texts};
use crate::remote::backend::{Claim, Reader, Settings, Updater};
use crate::remote::{Fault, MAX_OBJECT, Store, too_large};

/// Terraform's driver has other defaults than libpq.
const DEFAULTS: [(&str, &str); 2] = [("PGHOST", "localhost"), ("PGSSLMODE", "require")];

pub(in crate::remote) struct Pg {
    place: String,
    connector: Connector,
    parameters: Parameters,
    schema: String,
    table: String,
    /// The table of owner files. A row in Terraform's own table would be a workspace.
    owners: String,
    /// The table of the states as they were before pravo first wrote them.
    copies: String,
    workspace: String,
    /// The connection that holds Terraform's lock, and the ID of the row, which is its key.
    lock: Mutex<Option<(Client, Option<i64>)>>,
}

pub(in crate::remote) fn open(
    settings: &mut Settings,
    workspace: &str,
    environment: &Environment,
) -> Result<Pg, String> {
    settings.ignore(&[
        "index_name",
        "skip_index_creation",
        "skip_schema_creation",
        "skip_table_creation",
    ]);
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
    let unset = DEFAULTS
        .into_iter()
        .filter(|(name, _)| environment.text(name).is_none());
    let parameters = Parameters::resolve(
        &url,
        &unset.fold(environment.clone(), |all, (name, value)| {
            all.with_variable(name, value)
        }),
    )?;
    let place = format!(
        "{workspace} in {}",
        describe(&parameters, Some(&schema)).unwrap_or_default()
    );
    Ok(Pg {
        place,
        connector: Connector::new(parameters.clone())?,
        parameters,
        table: format!("{}.{}", quoted(&schema), quoted(&table)),
        owners: format!(
            "{}.{}",
            quoted(&schema),
            quoted(&format!("pravo_owner_{table}"))
        ),
        copies: format!(
            "{}.{}",
            quoted(&schema),
            quoted(&format!("pravo_copy_{table}"))
        ),
        workspace: workspace.to_owned(),
        lock: Mutex::default(),
        schema,
    })
}

impl Pg {
    /// Selects columns of the workspace's row.
    async fn select(&self, columns: &str) -> Result<Option<Row>, Fault> {
        let statement = format!("SELECT {columns} FROM {} s WHERE name = $1", self.table);
        Ok(self.query(&statement).await?.pop())
    }

    /// Runs a statement whose parameter is the workspace. A table that does not exist has no rows.
    async fn query(&self, statement: &str) -> Result<Vec<Row>, Fault> {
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
impl Reader for Pg {
    fn place(&self) -> String {
        self.place.clone()
    }

    async fn workspaces(&self) -> Result<Vec<String>, Fault> {
        texts(
            &self
                .query(&format!("SELECT name FROM {}", self.table))
                .await?,
        )
    }

    fn store(&self, name: &str) -> Store {
        Store {
            server: describe(&self.parameters, Some(&self.schema)),
            objects: Postgres::open(self.parameters.clone(), Some(&self.schema), name),
        }
    }

    fn updater(&self) -> Option<&dyn Updater> {
        Some(self)
    }

    async fn state(&self) -> Result<Option<Vec<u8>>, Fault> {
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

    async fn owner(&self) -> Result<Option<Vec<u8>>, Fault> {
        let statement = format!(
            "SELECT left(owner, 65536) FROM {} WHERE name = $1",
            self.owners
        );
        Ok(texts(&self.query(&statement).await?)?
            .pop()
            .map(String::into_bytes))
    }

    async fn set_owner(&self, text: &str) -> Result<(), Fault> {
        let (client, table) = (self.connector.connect().await?, &self.owners);
        let create = format!(
            "CREATE TABLE IF NOT EXISTS {table} (name text PRIMARY KEY, owner text NOT NULL)"
        );
        client.batch_execute(&create).await?;
        let write = format!(
            "INSERT INTO {table} VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET owner = $2"
        );
        client
            .query_typed(
                &write,
                &[(&self.workspace, Type::TEXT), (&text, Type::TEXT)],
            )
            .await?;
        Ok(())
    }

    async fn lock(&self) -> Result<Option<Vec<u8>>, Fault> {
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

#[async_trait]
impl Updater for Pg {
    /// The lock ends with its connection. A workspace without a row has nothing to lock.
    async fn take_lock(&self, _: &Claim) -> Result<Option<Vec<u8>>, Fault> {
        let mut lock = self.lock.lock().await;
        if let Some((client, Some(_))) = &*lock
            && client.batch_execute("SELECT").await.is_ok()
        {
            return Ok(None);
        }
        *lock = None;
        let client = self.connector.connect().await?;
        let statement = format!(
            "SELECT id::bigint, pg_try_advisory_lock(id) FROM {} WHERE name = $1",
            self.table
        );
        let rows = client
            .query_typed(&statement, &[(&self.workspace, Type::TEXT)])
            .await;
        let row = match rows {
            Err(error) if error.code() == Some(&SqlState::UNDEFINED_TABLE) => {
                return Err(Fault::explained(
                    format!("there is no table {}", self.table),
                    "Terraform's own init creates it.",
                ));
            }
            rows => rows?.pop(),
        };
        let id = match row {
            Some(row) if !row.try_get::<_, bool>(1)? => return Ok(Some(Vec::new())),
            Some(row) => Some(row.try_get(0)?),
            None => None,
        };
        *lock = Some((client, id));
        Ok(None)
    }

    async fn release_lock(&self, _: &Claim) -> Result<(), Fault> {
        if let Some((client, _)) = self.lock.lock().await.take() {
            // Closing the connection would do, but the server may notice that too late for the next run.
            let _ = client
                .batch_execute("SELECT pg_advisory_unlock_all()")
                .await;
        }
        Ok(())
    }

    async fn replace_state(&self, previous: Option<&str>, text: &str) -> Result<bool, Fault> {
        let lock = self.lock.lock().await;
        let Some((client, id)) = lock.as_ref().filter(|(client, _)| !client.is_closed()) else {
            let reason = "the connection that held its lock was lost";
            return Err(Fault::explained(reason, "Check the network."));
        };
        let (table, previous) = (&self.table, previous.unwrap_or_default());
        let statement = match id {
            Some(_) => format!(
                "UPDATE {table} SET data = $2 WHERE name = $1 AND coalesce(data, '') IN ($2, $3) \
                 RETURNING name"
            ),
            None => format!(
                "INSERT INTO {table} AS s (name, data) VALUES ($1, $2) ON CONFLICT (name) \
                 DO UPDATE SET data = $2 WHERE s.data IN ($2, $3) RETURNING name"
            ),
        };
        let written = client
            .query_typed(
                &statement,
                &[
                    (&self.workspace, Type::TEXT),
                    (&text, Type::TEXT),
                    (&previous, Type::TEXT),
                ],
            )
            .await?;
        Ok(!written.is_empty())
    }

    async fn keep_copy(&self, suffix: &str, text: &str) -> Result<String, Fault> {
        let (client, table) = (self.connector.connect().await?, &self.copies);
        let create = format!(
            "CREATE TABLE IF NOT EXISTS {table} (name text PRIMARY KEY, data text NOT NULL)"
        );
        client.batch_execute(&create).await?;
        let name = format!("{}{suffix}", self.workspace);
        let write = format!("INSERT INTO {table} VALUES ($1, $2) ON CONFLICT (name) DO NOTHING");
        client
            .query_typed(&write, &[(&name, Type::TEXT), (&text, Type::TEXT)])
            .await?;
        Ok(format!("the row {name} of {table}"))
    }
}

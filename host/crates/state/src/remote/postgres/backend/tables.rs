//! Creates the tables of the `pg` backend. Even `IF NOT EXISTS` needs the privilege to create, so
//! nothing is created before it has been found missing.

use std::fmt;

use pravo_files::Environment;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error};

use crate::error::printable;
use crate::remote::StoreFault;
use crate::remote::backend::BackendSettings;
use crate::remote::postgres::table::quoted;
use crate::remote::variables::is_true;

/// The IDs of rows are the keys of locks, so all tables in a database draw them from one sequence.
const SEQUENCE: &str = "public.global_states_id_seq";

pub(super) fn is_missing_table(error: &Error) -> bool {
    error.code() == Some(&SqlState::UNDEFINED_TABLE)
}

/// What the settings allow to be created for Terraform's states.
pub(super) struct Setup {
    creates_schema: bool,
    creates_table: bool,
    index: Option<String>,
}

impl Setup {
    pub(super) fn new(
        settings: &mut BackendSettings,
        environment: &Environment,
    ) -> Result<Self, String> {
        let index = settings
            .text_or("index_name", environment, &["PG_INDEX_NAME"])?
            .unwrap_or_else(|| "states_by_name".to_owned());
        let mut is_set = |name: &str| {
            let variable = format!("PG_{}", name.to_uppercase());
            let text = settings.text_or(name, environment, &[&variable]);
            text.map(|text| text.is_some_and(|text| is_true(&text)))
        };
        Ok(Self {
            creates_schema: !is_set("skip_schema_creation")?,
            creates_table: !is_set("skip_table_creation")?,
            index: (!is_set("skip_index_creation")?).then_some(index),
        })
    }

    /// Creates what Terraform's `init` would. `table` is quoted and includes the schema.
    pub(super) async fn create(
        &self,
        client: &Client,
        schema: &str,
        table: &str,
    ) -> Result<(), StoreFault> {
        let schema = quoted(schema);
        let query =
            format!("SELECT to_regnamespace($1) IS NULL, to_regclass('{SEQUENCE}') IS NULL");
        let row = client
            .query_typed_one(&query, &[(&schema, Type::TEXT)])
            .await?;
        let lacks_schema: bool = row.try_get(0)?;
        let lacks_sequence: bool = row.try_get(1)?;
        if !self.creates_table {
            return Err(skipped("table", table));
        }
        if lacks_schema && !self.creates_schema {
            return Err(skipped("schema", &schema));
        }

        let mut statements = Vec::new();
        if lacks_schema {
            statements.push(format!("CREATE SCHEMA IF NOT EXISTS {schema}"));
        }
        if lacks_sequence {
            statements.push(format!("CREATE SEQUENCE IF NOT EXISTS {SEQUENCE}"));
        }
        statements.push(format!(
            "CREATE TABLE IF NOT EXISTS {table} \
             (id bigint PRIMARY KEY DEFAULT nextval('{SEQUENCE}'), name text UNIQUE, data text)"
        ));
        if let Some(index) = self.index.as_deref().map(quoted) {
            statements.push(format!(
                "CREATE UNIQUE INDEX IF NOT EXISTS {index} ON {table} (name)"
            ));
        }
        create(client, table, &statements).await
    }
}

fn skipped(kind: &str, name: &str) -> StoreFault {
    StoreFault::explained(
        format!("there is no {kind} {name}, and skip_{kind}_creation is set"),
        "Check schema_name. For a new backend, run once without that setting, as a role that may create it.",
    )
}

/// A table of named texts that pravo keeps next to Terraform's.
pub(super) struct OwnTable {
    name: String,
    column: &'static str,
}

impl OwnTable {
    pub(super) fn new(schema: &str, name: &str, column: &'static str) -> Self {
        Self {
            name: format!("{}.{}", quoted(schema), quoted(name)),
            column,
        }
    }

    /// Inserts a row, and creates the table if it is missing. `on_conflict` is the SQL action for
    /// an existing row, in which the text is `$2`.
    pub(super) async fn insert(
        &self,
        client: &Client,
        name: &str,
        text: &str,
        on_conflict: &str,
    ) -> Result<(), StoreFault> {
        let statement =
            format!("INSERT INTO {self} VALUES ($1, $2) ON CONFLICT (name) DO {on_conflict}");
        let insert = || async {
            client
                .query_typed(&statement, &[(&name, Type::TEXT), (&text, Type::TEXT)])
                .await
                .map(drop)
        };
        match insert().await {
            Err(error) if is_missing_table(&error) => {}
            inserted => return Ok(inserted?),
        }
        let definition = format!(
            "CREATE TABLE IF NOT EXISTS {self} (name text PRIMARY KEY, {} text NOT NULL)",
            self.column
        );
        create(client, &self.name, &[definition]).await?;
        Ok(insert().await?)
    }
}

impl fmt::Display for OwnTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Runs the statements that create `table`. If the role may not, the error lists them for an
/// administrator.
async fn create(client: &Client, table: &str, statements: &[String]) -> Result<(), StoreFault> {
    match client.batch_execute(&statements.join("; ")).await {
        Err(error) if error.code() == Some(&SqlState::INSUFFICIENT_PRIVILEGE) => {}
        created => return Ok(created?),
    }

    let row = client
        .query_typed_one("SELECT current_user::text", &[])
        .await?;
    let role = quoted(row.try_get(0)?);
    let grant = format!("GRANT SELECT, INSERT, UPDATE, DELETE ON {table} TO {role}");
    let shown: Vec<_> = statements
        .iter()
        .chain([&grant])
        .map(|statement| printable(statement))
        .collect();
    Err(StoreFault::explained(
        format!("there is no table {table}, and the role {role} may not create it"),
        format!("Ask an administrator to run: {}", shown.join("; ")),
    ))
}

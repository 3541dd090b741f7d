//! Locks and writes the state of the `pg` backend.
//!
//! A workspace without a row has no key to lock. Until its first write, pravo holds the locks under
//! which Terraform and OpenTofu create rows. Those cover other workspaces too, so runs of pravo
//! share them, and exclude each other with a lock on the workspace's name.

use async_trait::async_trait;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error};

use super::Pg;
use super::tables::is_missing_table;
use crate::remote::StoreFault;
use crate::remote::backend::{BackendUpdater, LockClaim};

const TERRAFORMS_CREATION_KEY: i64 = -1;

/// The negated 32-bit FNV-1 hash of both names.
pub(super) fn opentofus_creation_key(schema: &str, table: &str) -> i64 {
    let step = |hash: u32, byte| hash.wrapping_mul(0x0100_0193) ^ u32::from(byte);
    -i64::from(format!("{schema}\0{table}").bytes().fold(0x811c_9dc5, step))
}

/// The connection that holds Terraform's lock, which ends with it.
pub(super) struct Session {
    client: Client,
    has_row: bool,
}

impl Pg {
    /// Returns whether the row could be locked, if there is one.
    async fn lock_row(&self, client: &Client) -> Result<Option<bool>, Error> {
        let statement = format!(
            "SELECT pg_try_advisory_lock(id) FROM {} WHERE name = $1",
            self.table
        );
        let rows = client
            .query_typed(&statement, &[(&self.workspace, Type::TEXT)])
            .await?;
        rows.first().map(|row| row.try_get(0)).transpose()
    }

    /// Returns whether all creation locks could be taken.
    async fn lock_creation(&self, client: &Client) -> Result<bool, Error> {
        self.for_creation_locks(client, "pg_try_advisory_lock")
            .await
    }

    async fn unlock_creation(&self, client: &Client) -> Result<(), Error> {
        self.for_creation_locks(client, "pg_advisory_unlock")
            .await
            .map(drop)
    }

    /// Calls the SQL function `function` on the workspace's name, and its shared variant on the
    /// creation keys of Terraform and OpenTofu. Returns whether all calls returned true.
    async fn for_creation_locks(&self, client: &Client, function: &str) -> Result<bool, Error> {
        let statement = format!(
            "SELECT {function}(hashtext($1), hashtext($2)) AND \
             {function}_shared({TERRAFORMS_CREATION_KEY}) AND {function}_shared({})",
            self.opentofus_creation_key
        );
        client
            .query_typed_one(
                &statement,
                &[(&self.table, Type::TEXT), (&self.workspace, Type::TEXT)],
            )
            .await?
            .try_get(0)
    }
}

/// Releases all locks of a connection. Closing the connection would do, but the server may notice
/// that too late for the next run.
async fn unlock_all(client: Client) {
    let _ = client
        .batch_execute("SELECT pg_advisory_unlock_all()")
        .await;
}

fn connected(session: &mut Option<Session>) -> Result<&mut Session, StoreFault> {
    let reason = "the connection that held its lock was lost";
    session
        .as_mut()
        .filter(|session| !session.client.is_closed())
        .ok_or_else(|| StoreFault::explained(reason, "Check the network."))
}

#[async_trait]
impl BackendUpdater for Pg {
    /// Takes the advisory lock on the workspace's row or, if there is no row yet, the locks under
    /// which rows are created. Returns `None` on success. Advisory locks have no description, so
    /// somebody else's is reported as an empty one.
    async fn take_lock(&self, _: &LockClaim) -> Result<Option<Vec<u8>>, StoreFault> {
        let mut lock = self.lock.lock().await;

        // The lock is still held if its connection is alive.
        if let Some(session) = &*lock
            && session.client.batch_execute("SELECT").await.is_ok()
        {
            return Ok(None);
        }
        *lock = None;

        let client = self.connector.connect().await?;
        let row = match self.lock_row(&client).await {
            Err(error) if is_missing_table(&error) => {
                self.setup
                    .create(&client, &self.schema, &self.table)
                    .await?;
                None
            }
            row => row?,
        };

        let (is_taken, has_row) = match row {
            Some(is_taken) => (is_taken, true),
            None if !self.lock_creation(&client).await? => (false, false),
            // Somebody may have created the row just before that.
            None => match self.lock_row(&client).await? {
                Some(is_taken) => {
                    self.unlock_creation(&client).await?;
                    (is_taken, true)
                }
                None => (true, false),
            },
        };

        if !is_taken {
            unlock_all(client).await;
            return Ok(Some(Vec::new()));
        }
        *lock = Some(Session { client, has_row });
        Ok(None)
    }

    async fn release_lock(&self, _: &LockClaim) -> Result<(), StoreFault> {
        if let Some(session) = self.lock.lock().await.take() {
            unlock_all(session.client).await;
        }
        Ok(())
    }

    /// Writes on the connection that holds the lock, so nothing is written once that is lost. A row
    /// that already has `text` counts as success, because only a response may have been lost. The
    /// first write exchanges the creation locks for the lock on the new row.
    async fn replace_state(&self, previous: Option<&str>, text: &str) -> Result<bool, StoreFault> {
        let mut lock = self.lock.lock().await;
        let Session { client, has_row } = connected(&mut lock)?;
        let table = &self.table;
        let previous = previous.unwrap_or_default();
        pravo_net::login::allow_time_for_upload(text.len() + previous.len());
        let statement = if *has_row {
            format!(
                "UPDATE {table} SET data = $2 WHERE name = $1 AND coalesce(data, '') IN ($2, $3) \
                 RETURNING name"
            )
        } else {
            // The new row is locked before anybody can see it.
            format!(
                "INSERT INTO {table} AS s (name, data) VALUES ($1, $2) ON CONFLICT (name) \
                 DO UPDATE SET data = $2 WHERE s.data IN ($2, $3) RETURNING pg_try_advisory_lock(id)"
            )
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

        let Some(row) = written.first() else {
            return Ok(false);
        };
        if !*has_row && row.try_get::<_, bool>(0)? {
            self.unlock_creation(client).await?;
            *has_row = true;
        }
        Ok(true)
    }

    async fn delete_state(&self) -> Result<(), StoreFault> {
        let mut lock = self.lock.lock().await;
        let client = &connected(&mut lock)?.client;
        for table in [self.table.clone(), self.owners.to_string()] {
            let statement = format!("DELETE FROM {table} WHERE name = $1");
            match client
                .query_typed(&statement, &[(&self.workspace, Type::TEXT)])
                .await
            {
                Err(error) if !is_missing_table(&error) => return Err(error.into()),
                _ => {}
            }
        }
        Ok(())
    }

    async fn keep_copy(&self, suffix: &str, text: &str) -> Result<String, StoreFault> {
        let client = self.connector.connect().await?;
        let name = format!("{}{suffix}", self.workspace);
        self.copies.insert(&client, &name, text, "NOTHING").await?;
        Ok(format!("the row {name} of {}", self.copies))
    }

    async fn copies(&self, start: &str) -> Result<Vec<(String, String)>, StoreFault> {
        let statement = format!(
            "SELECT substr(name, length($1) + 1), data FROM {} WHERE left(name, length($1)) = $1",
            self.copies
        );
        let mut copies = Vec::new();
        for row in self.query(&statement).await? {
            let suffix: String = row.try_get(0)?;
            if suffix.starts_with(start) {
                copies.push((suffix, row.try_get(1)?));
            }
        }
        Ok(copies)
    }

    async fn replace_copy(&self, suffix: &str, text: &str) -> Result<(), StoreFault> {
        let client = self.connector.connect().await?;
        let name = format!("{}{suffix}", self.workspace);
        self.copies
            .insert(&client, &name, text, "UPDATE SET data = $2")
            .await
    }
}

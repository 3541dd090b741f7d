//! Connects like libpq: it tries each server in turn, with and without TLS as `sslmode` allows.

use std::time::Duration;

use tokio_postgres::config::{SslMode, TargetSessionAttrs};
use tokio_postgres::{Client, Config};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::parameters::{Parameters, Server};
use super::tls;
use crate::remote::{StoreFault, causes, root_cause};

/// Parameters that have no effect, because pravo always uses UTF-8 and supports neither compression
/// nor Kerberos.
const WITHOUT_EFFECT: [&str; 6] = [
    "client_encoding",
    "gssdelegation",
    "gsslib",
    "krbsrvname",
    "load_balance_hosts",
    "sslcompression",
];
/// Parameters that request a protection that pravo does not provide, so they must not be ignored.
const UNSUPPORTED: [&str; 5] = [
    "replication",
    "require_auth",
    "requirepeer",
    "sslcrl",
    "sslcrldir",
];

/// The cause that `tokio_postgres` gives if it has no password to send. It has no error code or
/// type for that.
const PASSWORD_MISSING: &str = "password missing";

pub(super) struct Connector {
    /// For each server, the configurations to try.
    attempts: Vec<Vec<Config>>,
    tls: MakeRustlsConnect,
}

impl Connector {
    pub(super) fn new(mut parameters: Parameters) -> Result<Self, String> {
        let servers: Vec<(Option<String>, Server)> = parameters
            .servers()?
            .into_iter()
            .map(|server| (parameters.password(&server), server))
            .collect();
        let (modes, tls) = tls::configure(
            &mut parameters,
            servers.iter().all(|(_, server)| server.is_socket()),
        )?;
        let targets = targets(parameters.take("target_session_attrs").as_deref())?;
        let common = common_config(parameters)?;

        let mut attempts = Vec::new();
        for (target, (password, server)) in targets
            .iter()
            .flat_map(|target| servers.iter().map(move |server| (*target, server)))
        {
            let mut config = common.clone();
            config
                .host(&server.host)
                .port(server.port)
                .target_session_attrs(target);
            if let Some(address) = &server.address {
                config.hostaddr(
                    address
                        .parse()
                        .map_err(|_| "its hostaddr is not an IP address")?,
                );
            }
            if let Some(password) = password {
                config.password(password);
            }
            let modes = if server.is_socket() {
                &[SslMode::Disable]
            } else {
                modes
            };
            attempts.push(
                modes
                    .iter()
                    .map(|mode| config.clone().ssl_mode(*mode).clone())
                    .collect(),
            );
        }
        Ok(Self { attempts, tls })
    }

    pub(super) async fn connect(&self) -> Result<Client, StoreFault> {
        let mut faults = Vec::new();
        for server in &self.attempts {
            for config in server {
                let error = match config.connect(self.tls.clone()).await {
                    Ok((client, connection)) => {
                        tokio::spawn(connection);
                        return Ok(client);
                    }
                    Err(error) => error,
                };
                let tls_fault = tls::fault(&error);
                // Trying the other transport only makes sense if the server has responded.
                let has_answered = tls_fault.is_some() || error.as_db_error().is_some();
                faults.push(tls_fault.unwrap_or_else(|| fault(error)));
                if !has_answered {
                    break;
                }
            }
        }

        // A server that has answered explains the failure better than one that cannot be reached.
        let first = faults
            .iter()
            .find(|fault| !matches!(fault, StoreFault::Unavailable(_)))
            .or(faults.first());
        Err(first
            .cloned()
            .unwrap_or_else(|| StoreFault::Refused("no server is specified".to_owned())))
    }
}

fn fault(error: tokio_postgres::Error) -> StoreFault {
    if causes(&error).any(|cause| cause.to_string() == PASSWORD_MISSING) {
        return StoreFault::Denied(
            "the server asks for a password: put it in the url, PGPASSWORD, or ~/.pgpass with \
             mode 0600"
                .to_owned(),
        );
    }
    error.into()
}

/// The kinds of session to look for, one pass over the servers each.
fn targets(wanted: Option<&str>) -> Result<&'static [TargetSessionAttrs], String> {
    Ok(match wanted.unwrap_or("any") {
        "any" => &[TargetSessionAttrs::Any],
        "read-write" | "primary" => &[TargetSessionAttrs::ReadWrite],
        "read-only" | "standby" => &[TargetSessionAttrs::ReadOnly],
        "prefer-standby" => &[TargetSessionAttrs::ReadOnly, TargetSessionAttrs::Any],
        other => return Err(format!("{other:?} is not a value of target_session_attrs")),
    })
}

/// The configuration that all servers share.
fn common_config(mut parameters: Parameters) -> Result<Config, String> {
    if parameters
        .take("gssencmode")
        .is_some_and(|mode| mode == "require")
    {
        return Err("pravo does not support gssencmode=require; use sslmode instead".to_owned());
    }
    if let Some(key) = UNSUPPORTED.iter().find(|key| parameters.get(key).is_some()) {
        return Err(format!(
            "pravo does not support the connection parameter {key}"
        ));
    }

    // libpq measures this in milliseconds, and `tokio_postgres` in seconds.
    let user_timeout = parameters
        .take("tcp_user_timeout")
        .map(|text| {
            text.parse::<u64>()
                .map_err(|_| "tcp_user_timeout is not a number")
        })
        .transpose()?;

    // Pass the remaining parameters to `tokio_postgres`, under the names that it uses.
    let fallback_name = parameters.take("fallback_application_name");
    let mut pairs = parameters.into_pairs();
    pairs.retain(|key, _| {
        !WITHOUT_EFFECT
            .iter()
            .chain(&["host", "hostaddr", "port", "password", "passfile"])
            .any(|handled| handled == key)
    });
    pairs
        .entry("application_name".to_owned())
        .or_insert(fallback_name.unwrap_or_else(|| "pravo".to_owned()));
    if let Some(count) = pairs
        .remove("keepalives_count")
        .filter(|count| count != "0")
    {
        pairs.insert("keepalives_retries".to_owned(), count);
    }

    let text: String = pairs
        .iter()
        .map(|(key, value)| {
            format!(
                "{key}='{}' ",
                value.replace('\\', r"\\").replace('\'', r"\'")
            )
        })
        .collect();
    let mut config: Config = text
        .parse()
        .map_err(|error: tokio_postgres::Error| root_cause(&error))?;
    if let Some(milliseconds) = user_timeout.filter(|milliseconds| *milliseconds > 0) {
        config.tcp_user_timeout(Duration::from_millis(milliseconds));
    }
    Ok(config)
}

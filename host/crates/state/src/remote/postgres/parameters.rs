//! Resolves connection parameters like psql: the URL takes precedence over the named service, and
//! the service over variables.

use std::fmt;
use std::path::Path;

use pravo_files::Environment;

use super::files;
use super::syntax::{self, Pairs};

const VARIABLES: [(&str, &str); 27] = [
    ("host", "PGHOST"),
    ("hostaddr", "PGHOSTADDR"),
    ("port", "PGPORT"),
    ("dbname", "PGDATABASE"),
    ("user", "PGUSER"),
    ("password", "PGPASSWORD"),
    ("options", "PGOPTIONS"),
    ("application_name", "PGAPPNAME"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("connect_timeout", "PGCONNECT_TIMEOUT"),
    ("gssencmode", "PGGSSENCMODE"),
    ("load_balance_hosts", "PGLOADBALANCEHOSTS"),
    ("require_auth", "PGREQUIREAUTH"),
    ("requirepeer", "PGREQUIREPEER"),
    ("requiressl", "PGREQUIRESSL"),
    ("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"),
    ("sslcert", "PGSSLCERT"),
    ("sslcertmode", "PGSSLCERTMODE"),
    ("sslcrl", "PGSSLCRL"),
    ("sslcrldir", "PGSSLCRLDIR"),
    ("sslkey", "PGSSLKEY"),
    ("sslmode", "PGSSLMODE"),
    ("sslnegotiation", "PGSSLNEGOTIATION"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslsni", "PGSSLSNI"),
    ("target_session_attrs", "PGTARGETSESSIONATTRS"),
];

/// Where builds of libpq look for the socket of a local server.
const SOCKET_DIRECTORIES: [&str; 2] = ["/var/run/postgresql", "/tmp"];
const DEFAULT_PORT: u16 = 5432;

/// Connection parameters. The code that handles a parameter removes it, so that any unknown
/// parameter is left over and can be rejected.
#[derive(Clone)]
pub(super) struct Parameters {
    pairs: Pairs,
    /// Where the files that the parameters name are looked up.
    pub(super) environment: Environment,
}

/// One of the servers that are tried in turn.
pub(super) struct Server {
    /// A name, an address, or the directory of a socket.
    pub(super) host: String,
    /// The address to connect to, if the host is only a name for the certificate.
    pub(super) address: Option<String>,
    pub(super) port: u16,
}

impl Server {
    pub(super) fn is_socket(&self) -> bool {
        self.address.is_none() && self.host.starts_with('/')
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}:{}",
            self.address.as_ref().unwrap_or(&self.host),
            self.port
        )
    }
}

impl Parameters {
    pub(super) fn resolve(url: &str, environment: &Environment) -> Result<Self, String> {
        let mut given = syntax::parse(url).ok_or(
            "its url is neither of the form \
             postgres://USER:PASSWORD@HOST:PORT/DATABASE?NAME=VALUE nor a list of NAME=VALUE",
        )?;
        let variable = |name: &str| environment.text(name).map(str::to_owned);
        let mut pairs: Pairs = VARIABLES
            .iter()
            .filter_map(|(key, name)| Some(((*key).to_owned(), variable(name)?)))
            .collect();
        if let Some(service) = given.remove("service").or_else(|| variable("PGSERVICE")) {
            pairs.extend(files::service(&service, environment)?);
        }
        pairs.extend(given);
        if !pairs.contains_key("user") {
            pairs.insert(
                "user".to_owned(),
                whoami::username().map_err(|_| "no user is specified: set its url, or PGUSER")?,
            );
        }
        Ok(Self {
            pairs,
            environment: environment.clone(),
        })
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.pairs.get(key).map(String::as_str)
    }

    pub(super) fn take(&mut self, key: &str) -> Option<String> {
        self.pairs.remove(key)
    }

    pub(super) fn into_pairs(self) -> Pairs {
        self.pairs
    }

    pub(super) fn database(&self) -> &str {
        self.get("dbname").or(self.get("user")).unwrap_or_default()
    }

    /// Pairs up the lists in `host`, `hostaddr` and `port`. A single port applies to all servers.
    pub(super) fn servers(&self) -> Result<Vec<Server>, String> {
        let list = |key| -> Vec<&str> {
            self.get(key)
                .into_iter()
                .flat_map(|list| list.split(','))
                .collect()
        };
        let hosts = list("host");
        let addresses = list("hostaddr");
        let ports = list("port");
        let count = hosts.len().max(addresses.len()).max(1);
        if ![0, count].contains(&hosts.len())
            || ![0, count].contains(&addresses.len())
            || ![0, 1, count].contains(&ports.len())
        {
            return Err("host, hostaddr and port list different numbers of servers".to_owned());
        }

        let at = |list: &[&str], index: usize| {
            list.get(index)
                .map(|item| item.trim().to_owned())
                .filter(|item| !item.is_empty())
        };
        let mut servers = Vec::new();
        for index in 0..count {
            let port_index = if ports.len() == 1 { 0 } else { index };
            let port = match at(&ports, port_index) {
                Some(port) => port
                    .parse()
                    .map_err(|_| "its port is not a number from 1 to 65535")?,
                None => DEFAULT_PORT,
            };
            let address = at(&addresses, index);
            let host = at(&hosts, index)
                .or_else(|| address.clone())
                .or_else(|| local_socket(port));
            servers.push(Server {
                host: host.ok_or("no server is specified: set its url, or PGHOST")?,
                address,
                port,
            });
        }
        Ok(servers)
    }

    /// The explicit password, or else the server's entry in the password file.
    pub(super) fn password(&self, server: &Server) -> Option<String> {
        let stored = |host| {
            files::password(
                self.get("passfile"),
                [
                    host,
                    &server.port.to_string(),
                    self.database(),
                    self.get("user")?,
                ],
                &self.environment,
            )
        };
        self.get("password")
            .map(str::to_owned)
            .or_else(|| stored(&server.host))
            .or_else(|| server.is_socket().then(|| stored("localhost"))?)
    }
}

fn local_socket(port: u16) -> Option<String> {
    SOCKET_DIRECTORIES
        .into_iter()
        .find(|directory| {
            Path::new(directory)
                .join(format!(".s.PGSQL.{port}"))
                .exists()
        })
        .map(str::to_owned)
}

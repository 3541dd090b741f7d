//! Gives each name an address on the loopback interface, and tells from an address which host the
//! process has meant.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Mutex};

use pravo_model::capability::{Host, Terms};

use crate::error::{Error, ErrorCode};
use crate::lock;

/// The first address that is handed out. It is far from those that local services use.
const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 128, 0, 1);

/// How many names one process may look up. Each bucket of S3 has its own.
pub(super) const MAX_NAMES: usize = 32_768;

/// How many names of one address in /etc/hosts count. Block lists map thousands to the same one.
const MAX_ALIASES: usize = 64;

const MAX_SYSTEM_FILE: u64 = 16 << 20;
const LOCALHOST: &str = "localhost";

/// Where a connection is meant to go.
pub(super) struct Destination {
    /// The names that the process may have used for it, most likely first. All stand for the same
    /// server.
    names: Vec<String>,
    pub(super) port: u16,
}

impl Destination {
    pub(super) fn named(name: &str, port: u16) -> Self {
        Self {
            names: vec![name.to_owned()],
            port,
        }
    }

    /// What a grant for TCP would have to include.
    pub(super) fn tcp_hosts(&self) -> impl Iterator<Item = Host> {
        self.names
            .iter()
            .filter_map(|name| Host::tcp(name, self.port).ok())
    }

    /// What a grant for HTTP would have to include.
    pub(super) fn http_hosts(&self) -> impl Iterator<Item = Host> {
        self.tcp_hosts()
            .map(|host| host.with_terms(Terms::default()))
    }

    pub(super) fn name(&self) -> &str {
        self.names.first().map_or("", String::as_str)
    }
}

impl std::fmt::Display for Destination {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.name(), self.port)
    }
}

#[derive(Default)]
struct AddressTable {
    names: Vec<Arc<str>>,
    addresses: HashMap<Arc<str>, Ipv4Addr>,
}

pub(super) struct Names {
    table: Mutex<AddressTable>,
    search: SearchDomains,
    /// The entries of /etc/hosts, which the process resolves without asking.
    hosts: HashMap<IpAddr, Vec<String>>,
}

impl Names {
    /// Reads the files that the resolver of the process reads. Like the resolver, this treats a
    /// missing file as empty.
    pub(super) fn of_system() -> Self {
        let read =
            |path| pravo_files::read_text(Path::new(path), MAX_SYSTEM_FILE).unwrap_or_default();
        Self::new(
            &read("/etc/resolv.conf"),
            &read("/etc/hosts"),
            &read("/proc/sys/kernel/hostname"),
        )
    }

    pub(super) fn new(resolv_conf: &str, hosts: &str, hostname: &str) -> Self {
        Self {
            table: Mutex::default(),
            search: SearchDomains::parse(resolv_conf, hostname),
            hosts: parse_hosts(hosts),
        }
    }

    /// The address of a name, which must be in lower case. A new name gets the next free address.
    pub(super) fn address(&self, name: &str) -> Result<Ipv4Addr, Error> {
        if name == LOCALHOST {
            return Ok(Ipv4Addr::LOCALHOST);
        }
        let mut table = lock(&self.table);
        if let Some(address) = table.addresses.get(name) {
            return Ok(*address);
        }
        let too_many = || {
            ErrorCode::TooLarge.because(format!("a provider can look up at most {MAX_NAMES} names"))
        };
        let index = Some(table.names.len())
            .filter(|index| *index < MAX_NAMES)
            .and_then(|index| u32::try_from(index).ok())
            .ok_or_else(too_many)?;
        let name = Arc::<str>::from(name);
        let address = Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + index);
        table.names.push(name.clone());
        table.addresses.insert(name, address);
        Ok(address)
    }

    /// The names that the process may have meant if its resolver asks for `asked`. After a negative
    /// answer, a resolver appends each search domain in turn.
    pub(super) fn meanings<'n>(&self, asked: &'n str) -> impl Iterator<Item = &'n str> {
        let shortened = move |domain: &String| asked.strip_suffix(domain)?.strip_suffix('.');
        self.search.all.iter().filter_map(shortened).chain([asked])
    }

    /// The server that the process means by connecting to this address.
    pub(super) fn destination(&self, address: SocketAddr) -> Destination {
        let ip = address.ip().to_canonical();
        let names = match self.asked(ip) {
            Some(asked) => self
                .search
                .written(&asked)
                .into_iter()
                .chain([&*asked])
                .map(str::to_owned)
                .collect(),
            None => self.spellings(ip),
        };
        Destination {
            names,
            port: address.port(),
        }
    }

    /// The name whose query was answered with this address.
    fn asked(&self, address: IpAddr) -> Option<Arc<str>> {
        let IpAddr::V4(address) = address else {
            return None;
        };
        lock(&self.table)
            .names
            .get(address.to_bits().checked_sub(FIRST_ADDRESS.to_bits())? as usize)
            .cloned()
    }

    /// The names of an address that the process has not got from the gateway: the address itself,
    /// its equivalents if it is a loopback address, and its entries in /etc/hosts.
    fn spellings(&self, address: IpAddr) -> Vec<String> {
        let literal = |address: IpAddr| {
            if address.is_ipv6() {
                format!("[{address}]")
            } else {
                address.to_string()
            }
        };
        let mut names = vec![literal(address)];
        let loopback = [
            IpAddr::from(Ipv4Addr::LOCALHOST),
            Ipv6Addr::LOCALHOST.into(),
        ];
        if loopback.contains(&address) {
            names.push(LOCALHOST.to_owned());
            names.extend(
                loopback
                    .into_iter()
                    .filter(|other| *other != address)
                    .map(literal),
            );
        }
        names.extend(self.hosts.get(&address).into_iter().flatten().cloned());
        names
    }
}

/// What a resolver appends to a name with few dots.
struct SearchDomains {
    /// The first search domain. A name that exists gets its address before any other is tried.
    domain: String,
    /// All search domains, and that of the machine's own name.
    all: Vec<String>,
    ndots: usize,
}

impl SearchDomains {
    fn parse(resolv_conf: &str, hostname: &str) -> Self {
        let mut domain = hostname
            .trim()
            .split_once('.')
            .map_or("", |(_, domain)| domain);
        let mut ndots = 1;
        let mut all = vec![domain];
        for mut words in resolv_conf.lines().map(str::split_whitespace) {
            match words.next() {
                Some("search" | "domain") => {
                    all.extend(words.clone());
                    domain = words.next().unwrap_or_default();
                }
                Some("options") => {
                    ndots = words
                        .filter_map(|word| word.strip_prefix("ndots:")?.parse().ok())
                        .next_back()
                        .unwrap_or(ndots)
                }
                _ => {}
            }
        }
        let normal = |domain: &str| domain.trim_end_matches('.').to_ascii_lowercase();
        Self {
            domain: normal(domain),
            all: all.into_iter().map(normal).collect(),
            ndots,
        }
    }

    /// The name as the process has written it, if the resolver may have appended the search domain.
    fn written<'n>(&self, asked: &'n str) -> Option<&'n str> {
        asked
            .strip_suffix(&self.domain)?
            .strip_suffix('.')
            .filter(|name| name.matches('.').count() < self.ndots)
    }
}

fn parse_hosts(text: &str) -> HashMap<IpAddr, Vec<String>> {
    let mut hosts = HashMap::<_, Vec<_>>::new();
    for mut words in text
        .lines()
        .filter_map(|line| line.split('#').next())
        .map(str::split_whitespace)
    {
        if let Some(address) = words
            .next()
            .and_then(|address| address.parse::<IpAddr>().ok())
        {
            let names = hosts.entry(address.to_canonical()).or_default();
            names.extend(
                words
                    .take(MAX_ALIASES - names.len())
                    .map(|name| name.trim_end_matches('.').to_ascii_lowercase()),
            );
        }
    }
    hosts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn meant(names: &Names, asked: &str) -> Vec<String> {
        names
            .destination((names.address(asked).unwrap(), 1).into())
            .names
    }

    #[test]
    fn only_the_search_domain_is_taken_off_a_name() {
        let pod = Names::new(
            "search Default.svc.cluster.local. svc.cluster.local\r\noptions edns0 ndots:5\r\n",
            "",
            "pod",
        );
        assert_eq!(
            meant(&pod, "s3.amazonaws.com.default.svc.cluster.local"),
            [
                "s3.amazonaws.com",
                "s3.amazonaws.com.default.svc.cluster.local"
            ]
        );
        assert_eq!(meant(&pod, "db.staging"), ["db.staging"]);
        let laptop = Names::new("nameserver 10.0.0.1", "", "laptop.corp.example\n");
        assert_eq!(meant(&laptop, "db.corp.example"), ["db", "db.corp.example"]);
        assert_eq!(meant(&laptop, "db.eu.corp.example"), ["db.eu.corp.example"]);
        assert_eq!(meant(&Names::new("search .", "", "a.b"), "db.b"), ["db.b"]);
    }

    #[test]
    fn an_address_stands_for_its_names_in_the_hosts_file() {
        let names = Names::new(
            "",
            "# 10.0.0.1 old\n10.0.0.1\tDB db.internal # comment\n",
            "",
        );
        let at = |address: &str| names.destination(address.parse().unwrap()).names;
        assert_eq!(at("[::ffff:10.0.0.1]:1"), ["10.0.0.1", "db", "db.internal"]);
        assert_eq!(at("[::1]:1"), ["[::1]", "localhost", "127.0.0.1"]);
        assert_eq!(at("127.128.0.1:1"), ["127.128.0.1"]);
    }

    #[test]
    fn names_are_bounded_and_keep_their_addresses() {
        let names = Names::new("", "", "");
        assert!((0..MAX_NAMES).all(|i| names.address(&format!("n{i}")).unwrap().is_loopback()));
        assert_eq!(names.address("n0").unwrap(), FIRST_ADDRESS);
        assert_eq!(names.address("more").unwrap_err().code, ErrorCode::TooLarge);
    }
}

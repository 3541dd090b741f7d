//! Whether two objects are on the same server, so that changing one can affect the other.

use pravo_model::Location;

use crate::records::location::is_same_address;
use crate::records::{Handle, Record};

/// A provider package and, if it is known, a location.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Place {
    package: String,
    location: Option<Location>,
}

impl Place {
    pub(crate) fn new(package: &str, handle: &Handle) -> Self {
        Self {
            package: package.to_owned(),
            location: handle.location().cloned(),
        }
    }

    pub(crate) fn of(record: &Record) -> Self {
        Self {
            package: record.binding.package.clone(),
            location: record.locations().next().cloned(),
        }
    }

    /// The names of its servers, as [`host`] spells them.
    pub(super) fn hosts(&self) -> impl Iterator<Item = String> {
        self.location.iter().flat_map(servers).map(host)
    }

    /// Whether it can be on the server at this address, whose host is one of its own.
    pub(super) fn may_use_port_of(&self, server: &str) -> bool {
        let Some((location, wanted)) = self.location.as_ref().zip(port(server)) else {
            return true;
        };
        let own = location.address.get("port").map(String::as_str);
        own.or_else(|| servers(location).find_map(port))
            .is_none_or(|own| own == wanted)
    }

    pub(crate) fn is_located(&self) -> bool {
        self.location.is_some()
    }

    /// Whether their locations are enough to tell that they are the same. Two logins to one address
    /// may lead to different accounts.
    pub(super) fn is_comparable(&self, other: &Self) -> bool {
        let Some((own, theirs)) = self.location.as_ref().zip(other.location.as_ref()) else {
            return false;
        };
        self.package != other.package || self.has_same_account(other) || own.login == theirs.login
    }

    /// Whether both are known to be in one account.
    pub(crate) fn has_same_account(&self, other: &Self) -> bool {
        let [own, other] = [self, other].map(|place| place.location.as_ref()?.account.as_ref());
        own.is_some() && own == other
    }

    /// Within one provider, this holds unless the locations differ. Different providers name their
    /// settings differently, so they need a server or an account in common.
    pub(crate) fn may_be(&self, other: &Self) -> bool {
        let is_same_provider = self.package == other.package;
        let Some((one, other)) = self.location.as_ref().zip(other.location.as_ref()) else {
            return is_same_provider;
        };
        let [region, other_region] = [one, other].map(|location| location.address.get("region"));
        match one.account.as_ref().zip(other.account.as_ref()) {
            Some((account, other)) if account == other && region.is_some() => {
                region == other_region
            }
            Some((account, other)) if account != other && is_same_provider => false,
            _ if is_same_provider => is_same_address(one, other),
            _ => servers(one).any(|server| servers(other).any(|other| server == other)),
        }
    }
}

/// The settings that look like a host or a URL, without the scheme.
fn servers(location: &Location) -> impl Iterator<Item = &str> {
    let settings = location
        .address
        .iter()
        .filter(|(name, value)| *name == "endpoint" || value.contains(['.', ':']));
    settings.map(|(_, value)| without_scheme(value))
}

fn without_scheme(url: &str) -> &str {
    url.split_once("://")
        .map_or(url, |(_, rest)| rest)
        .trim_end_matches('/')
}

fn port(server: &str) -> Option<&str> {
    let authority = without_scheme(server).split('/').next()?;
    Some(authority.rsplit_once(':')?.1)
}

/// The host name in a URL or an address with a port.
pub(super) fn host(server: &str) -> String {
    without_scheme(server)
        .split([':', '/'])
        .next()
        .unwrap_or_default()
        .to_lowercase()
}

//! Every object is stored with the location in which it was created or last read, and is never
//! handed to a provider that points to a different one.
//!
//! [`Site::admit`] is the only way to get the provider's own bytes back for a
//! call.
//!
//! A server with the recorded identity may have another address, as behind a tunnel. A copy that
//! was restored from a backup looks the same, so nothing is deleted or considered deleted there,
//! and records keep their address, until `--relocate` confirms the new one.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::Diagnostic;
use pravo_model::capability::Host;
use pravo_model::provider::{self, ProviderBinding, Providers};
use pravo_model::{Address, Location, Path, Servers, Value};

use super::{CurrentObject, Handle};
use crate::shape::clear;

/// The code of the error for an object in another location. A plan holds the resource back instead
/// of failing.
pub(crate) const DISPLACED: &str = "plan.location";

/// The code of the error for an object whose provider cannot tell its account. A plan holds the
/// resource back, and the command fails.
const UNKNOWN_ACCOUNT: &str = "plan.account";

/// The prefix of a setting that is stored as a hash, because it comes from a sensitive or ephemeral
/// value.
const CONCEALED: &str = "(sensitive value) ";

/// The part of an address that only says how a server is reached, if that has an identity.
const SERVER: &str = "server";

/// The certificate authority of a cluster. It counts only if both locations have it, because older
/// records and some kubeconfigs do not.
pub(crate) const AUTHORITY: &str = "cluster authority";

/// Where a provider with one configuration points.
#[derive(Clone, Default)]
pub(crate) struct Site {
    /// `None` if the provider's objects do not live in a service.
    location: Option<Location>,
    probe: Probe,
}

/// Whether the provider has been asked for its account.
#[derive(Clone, Default)]
enum Probe {
    #[default]
    NotYet,
    Answered,
    Failed(String),
}

/// An object that may be handed to a provider.
pub(crate) struct Admitted {
    /// The provider's own private bytes.
    pub(crate) private: Vec<u8>,
    location: Option<Location>,
}

/// Why a recorded location is not known to be the current one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mismatch {
    /// They differ. There is a line for each setting.
    Different(String),
    /// The addresses are the same, but asking for the account has failed for this reason.
    UnknownAccount(String),
}

impl Site {
    /// Determines as much as possible without starting the provider. Settings that depend on the
    /// `hidden` parts of the configuration are stored as hashes.
    pub(crate) fn new(
        providers: &dyn Providers,
        binding: &ProviderBinding,
        config: &Value,
        hidden: &[Path],
    ) -> Self {
        let mut location = providers.location(binding, config);
        if let Some(location) = location.as_mut().filter(|_| !hidden.is_empty()) {
            let mut public = config.clone();
            hidden
                .iter()
                .for_each(|path| clear(&mut public, path.steps()));
            let public = providers.location(binding, &public).unwrap_or_default();
            conceal_others(&mut location.address, &public.address);
            conceal_others(&mut location.login, &public.login);
            if let Some(servers) = &mut location.servers {
                let public = public.servers.unwrap_or_default();
                conceal_others(&mut servers.settings, &public.settings);
                servers.granted.retain(|host| public.granted.contains(host));
            }
        }
        Self {
            location,
            probe: Probe::NotYet,
        }
    }

    /// The site with the running provider's answer about its account.
    pub(crate) fn with_account(&self, account: Result<Option<String>, String>) -> Self {
        let mut location = self.location.clone();
        let probe = match (account, &mut location) {
            (Err(reason), _) => Probe::Failed(reason),
            (Ok(account), Some(location)) => {
                location.account = account;
                Probe::Answered
            }
            (Ok(_), None) => Probe::Answered,
        };
        Self { location, probe }
    }

    pub(crate) fn location(&self) -> Option<&Location> {
        self.location.as_ref()
    }

    /// Compares a recorded location with this one, as far as this one is known yet.
    pub(crate) fn check(&self, recorded: &Location) -> Result<(), Mismatch> {
        let Some(current) = &self.location else {
            return Ok(());
        };
        let ignored = is_same_server(recorded, current).then_some(SERVER);
        let mut lines = differences(&recorded.address, &current.address, ignored);
        if let (Some(then), Some(now), true) =
            (&recorded.servers, &current.servers, lines.is_empty())
        {
            lines = server_differences(then, now);
        }
        match (&recorded.account, &current.account, &self.probe) {
            (Some(then), Some(now), _) => {
                lines.extend((then != now).then(|| format!("account: {then:?} -> {now:?}")))
            }
            (Some(_), None, Probe::Failed(reason)) if lines.is_empty() => {
                return Err(Mismatch::UnknownAccount(reason.clone()));
            }
            (Some(_), None, Probe::Failed(_) | Probe::NotYet) => {}
            _ => {
                let lacks_authority = [recorded, current]
                    .iter()
                    .any(|one| !one.login.contains_key(AUTHORITY));
                lines.extend(differences(
                    &recorded.login,
                    &current.login,
                    lacks_authority.then_some(AUTHORITY),
                ));
            }
        }
        if lines.is_empty() {
            Ok(())
        } else {
            Err(Mismatch::Different(lines.join("\n")))
        }
    }

    /// Whether the provider's account could show that this is the recorded location.
    pub(crate) fn depends_on_account(&self, recorded: &Location) -> bool {
        recorded.account.is_some()
            && self
                .with_account(Ok(recorded.account.clone()))
                .check(recorded)
                .is_ok()
    }

    /// Whether this is a cluster, and a record knows its own cluster only by the address.
    pub(crate) fn cannot_identify(&self, recorded: &Location) -> bool {
        let has_authority = |location: &Location| location.login.contains_key(AUTHORITY);
        self.location().is_some_and(has_authority)
            && recorded.account.is_none()
            && !has_authority(recorded)
    }

    /// Checks that an object that is admitted here may also be deleted, or considered deleted.
    pub(crate) fn check_deletion(&self, handle: &Handle) -> Result<(), Mismatch> {
        let Some((recorded, current)) = handle.location().zip(self.location()) else {
            return Ok(());
        };
        let lines = differences(&recorded.address, &current.address, None);
        if lines.is_empty() {
            return Ok(());
        }
        Err(Mismatch::Different(format!(
            "{}\nThis server has the recorded identity, but so would a copy of it. pravo does not \
             delete objects there, or consider them deleted, until you confirm the address.",
            lines.join("\n")
        )))
    }

    /// Checks that an object lives here. One without a location is admitted anywhere.
    pub(crate) fn admit(&self, handle: &Handle) -> Result<Admitted, Mismatch> {
        let mut location = self.location.clone();
        if let (Some(recorded), Some(location)) = (handle.location(), &mut location) {
            self.check(recorded)?;
            if self.check_deletion(handle).is_err() {
                location.clone_from(recorded);
            }
            // A user who is not allowed to look up the account must not erase it for everyone else.
            location.account = location.account.take().or(recorded.account.clone());
        }
        Ok(Admitted {
            private: handle.private.clone(),
            location,
        })
    }
}

impl Admitted {
    /// The handle for an object that the provider has returned with these private bytes.
    pub(crate) fn locate(&self, private: Vec<u8>) -> Handle {
        Handle {
            location: self.location.clone().map(Box::new),
            private,
        }
    }

    /// An object that the provider has returned, with its location.
    pub(crate) fn object(&self, returned: provider::CurrentObject) -> CurrentObject {
        CurrentObject {
            value: returned.value,
            handle: self.locate(returned.private),
        }
    }
}

impl Mismatch {
    /// The mismatch for a record without a location, if its object and all others of its instance
    /// are missing or different.
    pub(crate) fn not_found() -> Self {
        Self::Different(
            "The state has no location for these objects, and none of them was found here as \
             recorded."
                .to_owned(),
        )
    }

    /// The error for one resource.
    pub(crate) fn about(self, address: &Address) -> Diagnostic {
        let error = match self {
            Self::Different(lines) => Diagnostic::error(
                DISPLACED,
                format!(
                    "{address} is in a different location from the one that its provider points \
                     to now"
                ),
            )
            .with_detail(lines)
            .with_help(
                "point the provider to the original location, or run pravo plan to see how to \
                 confirm the new one",
            ),
            Self::UnknownAccount(reason) => {
                unknown_account(&format!("the provider of {address}"), reason)
            }
        };
        error.with_path(address.to_string())
    }

    /// The reverse of [`Mismatch::about`].
    pub(crate) fn of_error(error: &Diagnostic) -> Option<Self> {
        match &*error.code {
            DISPLACED => Some(Self::Different(error.detail.clone())),
            UNKNOWN_ACCOUNT => Some(Self::UnknownAccount(error.detail.clone())),
            _ => None,
        }
    }
}

/// The error for a provider that could not be asked for its account. Nothing suggests that it has
/// moved, so `--relocate` is not offered.
pub(crate) fn unknown_account(provider: &str, reason: String) -> Diagnostic {
    Diagnostic::error(
        UNKNOWN_ACCOUNT,
        format!("pravo cannot tell which account {provider} points to"),
    )
    .with_detail(reason)
    .with_help(
        "make the service reachable with these credentials; until then, its objects are neither \
         read nor changed",
    )
}

fn is_same_server(one: &Location, other: &Location) -> bool {
    one.account.is_some() && one.account == other.account
}

/// Whether two locations have the same address, or two addresses of one server.
pub(crate) fn is_same_address(one: &Location, other: &Location) -> bool {
    let ignored = is_same_server(one, other).then_some(SERVER);
    one.address == other.address || differences(&one.address, &other.address, ignored).is_empty()
}

fn conceal(value: &str) -> String {
    format!(
        "{CONCEALED}{:.16}",
        blake3::Hash::from(blake3::derive_key("pravo location", value.as_bytes())).to_hex()
    )
}

/// Conceals the settings that do not have the same value in `public`.
fn conceal_others(settings: &mut BTreeMap<String, String>, public: &BTreeMap<String, String>) {
    settings
        .iter_mut()
        .filter(|(name, value)| public.get(*name) != Some(value))
        .for_each(|(_, value)| *value = conceal(value));
}

/// The settings that differ, or else the granted hosts that were replaced. Only adding grants, or
/// only narrowing them, moves nothing.
fn server_differences(recorded: &Servers, current: &Servers) -> Vec<String> {
    let beyond = |one: &Servers, other: &Servers| {
        let hosts = one
            .granted
            .iter()
            .filter(|host| !other.granted.iter().any(|grant| grant.includes(host)));
        hosts.map(Host::to_string).collect::<Vec<_>>().join(", ")
    };
    let (mut lines, removed, added) = (
        differences(&recorded.settings, &current.settings, None),
        beyond(recorded, current),
        beyond(current, recorded),
    );
    if lines.is_empty() && !removed.is_empty() && !added.is_empty() {
        lines.push(format!("granted hosts: {removed:?} -> {added:?}"));
    }
    lines
}

fn differences(
    recorded: &BTreeMap<String, String>,
    current: &BTreeMap<String, String>,
    ignored: Option<&str>,
) -> Vec<String> {
    let difference = |name: &String| match (recorded.get(name), current.get(name)) {
        (Some(then), Some(now))
            if then == now || conceal(then) == *now || *then == conceal(now) =>
        {
            None
        }
        (then, now) => Some(format!("{name}: {} -> {}", shown(then), shown(now))),
    };
    recorded
        .keys()
        .chain(current.keys())
        .collect::<BTreeSet<_>>()
        .into_iter()
        .filter(|name| Some(name.as_str()) != ignored)
        .filter_map(difference)
        .collect()
}

fn shown(setting: Option<&String>) -> String {
    match setting {
        None => "not set".to_owned(),
        Some(value) if value.starts_with(CONCEALED) => CONCEALED.trim_end().to_owned(),
        Some(value) => format!("{value:?}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn site(region: &str, profile: &str) -> Site {
        let mut location = Location::default();
        location.address.insert("region".into(), region.into());
        location.login.insert("profile".into(), profile.into());
        Site {
            location: Some(location),
            probe: Probe::NotYet,
        }
    }

    fn stored(site: &Site) -> Vec<u8> {
        site.admit(Handle::NONE)
            .unwrap()
            .locate(b"own\nbytes".to_vec())
            .encode()
    }

    fn split(stored: &[u8]) -> (Option<Location>, Vec<u8>) {
        let handle = Handle::try_from(stored.to_vec()).unwrap();
        (handle.location().cloned(), handle.private)
    }

    fn verdict(then: &Site, now: &Site) -> String {
        match now.admit(&stored(then).try_into().unwrap()) {
            Ok(admitted) => String::from_utf8(admitted.private).unwrap(),
            Err(Mismatch::Different(lines)) => lines,
            Err(Mismatch::UnknownAccount(reason)) => format!("unknown: {reason}"),
        }
    }

    #[test]
    fn the_account_decides_if_it_is_known_and_the_login_otherwise() {
        let at = |profile, account: Option<&str>| {
            site("a", profile).with_account(Ok(account.map(str::to_owned)))
        };
        assert_eq!(
            verdict(&at("me", Some("1")), &at("you", Some("1"))),
            "own\nbytes"
        );
        assert_eq!(
            verdict(&at("me", Some("1")), &at("me", Some("2"))),
            r#"account: "1" -> "2""#
        );
        assert_eq!(
            verdict(&at("me", None), &at("you", Some("1"))),
            r#"profile: "me" -> "you""#
        );
        assert_eq!(
            verdict(&at("me", Some("1")), &at("you", None)),
            r#"profile: "me" -> "you""#
        );
        assert_eq!(
            verdict(&at("me", Some("1")), &site("b", "me")),
            r#"region: "a" -> "b""#
        );
        let failed = site("a", "me").with_account(Err("timeout".into()));
        assert_eq!(verdict(&at("me", Some("1")), &failed), "unknown: timeout");
    }

    #[test]
    fn the_authority_counts_if_both_locations_have_it_and_the_account_is_unknown() {
        let at = |authority: &str, account: Option<&str>| {
            let mut site = site("a", "me").with_account(Ok(account.map(str::to_owned)));
            site.location
                .as_mut()
                .unwrap()
                .login
                .insert(AUTHORITY.into(), authority.into());
            site
        };
        assert_eq!(verdict(&site("a", "me"), &at("x", None)), "own\nbytes");
        assert_eq!(
            verdict(&at("x", Some("1")), &at("y", Some("1"))),
            "own\nbytes"
        );
        assert_eq!(
            verdict(&at("x", Some("1")), &at("y", None)),
            r#"cluster authority: "x" -> "y""#
        );
    }

    #[test]
    fn format_1_is_read_and_written() {
        let (fixture, site) = (
            include_bytes!("../../../../../tests/fixtures/format-1.location"),
            site("a", "me").with_account(Ok(Some("1".into()))),
        );
        assert_eq!(
            split(fixture),
            (site.location.clone(), b"own\nbytes".to_vec())
        );
        assert_eq!(stored(&site), fixture);
    }

    fn component(forge: &str, granted: &str) -> Site {
        let (mut site, granted) = (
            site("a", "me"),
            granted
                .split(' ')
                .map(|host| host.parse().unwrap())
                .collect(),
        );
        site.location.as_mut().unwrap().servers = Some(Servers {
            settings: [("forge".into(), forge.into())].into(),
            granted,
        });
        site
    }

    #[test]
    fn servers_are_read_and_written() {
        let (fixture, site) = (
            include_bytes!("../../../../../tests/fixtures/format-1-servers.location"),
            component("x/git", "x:443"),
        );
        assert_eq!(
            split(fixture),
            (site.location.clone(), b"own\nbytes".to_vec())
        );
        assert_eq!(stored(&site), fixture);
    }

    #[test]
    fn servers_count_if_both_locations_have_them() {
        let then = component("x", "x *.y.z");
        assert_eq!(
            verdict(&then, &component("w", "w x *.y.z")),
            r#"forge: "x" -> "w""#
        );
        assert_eq!(
            verdict(&then, &component("x", "x w")),
            r#"granted hosts: "*.y.z" -> "w""#
        );
        for now in [
            component("x", "x"),
            component("x", "x:443 a.y.z"),
            component("x", "w x *.y.z"),
            site("a", "me"),
        ] {
            assert_eq!(
                [verdict(&then, &now), verdict(&now, &then)],
                ["own\nbytes"; 2]
            );
        }
    }

    #[test]
    fn a_concealed_setting_equals_its_plain_form() {
        assert_eq!(
            verdict(&site(&conceal("a"), "me"), &site("a", "me")),
            "own\nbytes"
        );
        assert_eq!(
            verdict(&site(&conceal("a"), "me"), &site("b", "me")),
            r#"region: (sensitive value) -> "b""#
        );
    }

    #[test]
    fn a_provider_cannot_forge_a_location() {
        let forged = stored(&site("elsewhere", "me"));
        let kept = Site::default()
            .admit(Handle::NONE)
            .unwrap()
            .locate(forged.clone());
        assert_eq!(split(&kept.encode()), (None, forged));
    }
}

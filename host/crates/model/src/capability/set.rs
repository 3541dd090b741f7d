//! Sets of capabilities.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Capability, CapabilityError, Cluster, FileGrant, Host, ReadRule, Variable, is_false};

/// The maximum number of entries of one kind.
const MAX_ENTRIES: usize = 256;

/// A set of capabilities. It is always sorted and free of duplicates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Capabilities {
    /// Directories.
    #[serde(
        default,
        skip_serializing_if = "BTreeSet::is_empty",
        deserialize_with = "bounded"
    )]
    pub fs: BTreeSet<FileGrant>,
    /// Hosts.
    #[serde(
        default,
        skip_serializing_if = "BTreeSet::is_empty",
        deserialize_with = "bounded"
    )]
    pub net: BTreeSet<Host>,
    /// Environment variables.
    #[serde(
        default,
        skip_serializing_if = "BTreeSet::is_empty",
        deserialize_with = "bounded"
    )]
    pub env: BTreeSet<Variable>,
    /// The real time.
    #[serde(default, skip_serializing_if = "is_false")]
    pub clock: bool,
    /// Real randomness.
    #[serde(default, skip_serializing_if = "is_false")]
    pub random: bool,
    /// Requests that count as reads.
    #[serde(
        default,
        skip_serializing_if = "BTreeSet::is_empty",
        deserialize_with = "bounded"
    )]
    pub reads: BTreeSet<ReadRule>,
    /// Proxies.
    #[serde(
        default,
        skip_serializing_if = "BTreeSet::is_empty",
        deserialize_with = "bounded"
    )]
    pub proxies: BTreeSet<Host>,
    /// Whether pravo reads a kubeconfig for the provider.
    #[serde(default, skip_serializing_if = "is_false")]
    pub kubeconfig: bool,
    /// Kubernetes clusters.
    #[serde(
        default,
        skip_serializing_if = "BTreeSet::is_empty",
        deserialize_with = "bounded"
    )]
    pub clusters: BTreeSet<Cluster>,
}

/// What a component declares that it needs.
pub type Needs = Capabilities;

/// What the operator approved, or what one instance may do.
pub type Grants = Capabilities;

/// Deserialises a list as a set of at most [`MAX_ENTRIES`] entries.
pub(super) fn bounded<'de, D: serde::Deserializer<'de>, T: Deserialize<'de> + Ord>(
    deserializer: D,
) -> Result<BTreeSet<T>, D::Error> {
    struct Entries<T>(std::marker::PhantomData<T>);
    impl<'de, T: Deserialize<'de> + Ord> serde::de::Visitor<'de> for Entries<T> {
        type Value = BTreeSet<T>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list of permissions")
        }

        fn visit_seq<A: serde::de::SeqAccess<'de>>(
            self,
            mut sequence: A,
        ) -> Result<BTreeSet<T>, A::Error> {
            let mut entries = BTreeSet::new();
            while let Some(entry) = sequence.next_element()? {
                if entries.len() >= MAX_ENTRIES {
                    return Err(serde::de::Error::custom(format!(
                        "a list of permissions can have at most {MAX_ENTRIES} entries"
                    )));
                }
                entries.insert(entry);
            }
            Ok(entries)
        }
    }
    deserializer.deserialize_seq(Entries(std::marker::PhantomData))
}

impl Capabilities {
    /// Whether the set has no capability.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// All capabilities in the set, in order.
    pub fn iter(&self) -> impl Iterator<Item = Capability> + '_ {
        let fs = self.fs.iter().cloned().map(Capability::Fs);
        let net = self.net.iter().cloned().map(Capability::Net);
        let env = self.env.iter().cloned().map(Capability::Env);
        let clock = self.clock.then_some(Capability::Clock);
        let random = self.random.then_some(Capability::Random);
        let reads = self.reads.iter().cloned().map(Capability::Read);
        let proxies = self.proxies.iter().cloned().map(Capability::Proxy);
        let kubeconfig = self.kubeconfig.then_some(Capability::Kubeconfig);
        let clusters = self
            .clusters
            .iter()
            .cloned()
            .map(Box::new)
            .map(Capability::Cluster);
        fs.chain(net)
            .chain(env)
            .chain(clock)
            .chain(random)
            .chain(reads)
            .chain(proxies)
            .chain(kubeconfig)
            .chain(clusters)
    }

    /// Adds a capability.
    pub fn insert(&mut self, capability: Capability) {
        match capability {
            Capability::Fs(grant) => drop(self.fs.insert(grant)),
            Capability::Net(host) => drop(self.net.insert(host)),
            Capability::Env(name) => drop(self.env.insert(name)),
            Capability::Clock => self.clock = true,
            Capability::Random => self.random = true,
            Capability::Read(rule) => drop(self.reads.insert(rule)),
            Capability::Proxy(host) => drop(self.proxies.insert(host)),
            Capability::Kubeconfig => self.kubeconfig = true,
            Capability::Cluster(cluster) => drop(self.clusters.insert(*cluster)),
        }
    }

    /// Whether this set allows a capability.
    pub fn covers(&self, capability: &Capability) -> bool {
        match capability {
            Capability::Fs(wanted) => self.fs.iter().any(|grant| grant.covers(wanted)),
            Capability::Net(wanted) => self.net.iter().any(|host| host.covers(wanted)),
            Capability::Env(name) => self.env.contains(name),
            Capability::Clock => self.clock,
            Capability::Random => self.random,
            Capability::Read(rule) => self.reads.contains(rule),
            Capability::Proxy(wanted) => self.proxies.iter().any(|host| host.covers(wanted)),
            Capability::Kubeconfig => self.kubeconfig,
            Capability::Cluster(wanted) => self.clusters.iter().any(|one| one.covers(wanted)),
        }
    }

    /// The capabilities that `approved` does not cover, and that therefore still need approval.
    #[must_use]
    pub fn beyond(&self, approved: &Grants) -> Capabilities {
        self.iter()
            .filter(|capability| !approved.covers(capability))
            .collect()
    }

    /// Checks that a component's `needs` declare every wildcard among these hosts.
    ///
    /// # Errors
    /// The first wildcard that they do not declare.
    pub fn check_wildcards(&self, needs: &Needs) -> Result<(), CapabilityError> {
        let unstated = self.net.iter().find(|host| {
            host.is_wildcard() && !needs.net.iter().any(|stated| stated.includes(host))
        });
        unstated.map_or(Ok(()), |host| {
            Err(CapabilityError::new(
                "host for this provider",
                &host.to_string(),
                "its manifest does not declare this wildcard; list each host instead",
            ))
        })
    }

    /// The union of both sets.
    #[must_use]
    pub fn union(&self, other: &Capabilities) -> Capabilities {
        self.iter().chain(other.iter()).collect()
    }
}

impl FromIterator<Capability> for Capabilities {
    fn from_iter<I: IntoIterator<Item = Capability>>(capabilities: I) -> Self {
        let mut set = Self::default();
        capabilities
            .into_iter()
            .for_each(|capability| set.insert(capability));
        set
    }
}

impl fmt::Display for Capabilities {
    /// Comma-separated, or `nothing` if it is empty.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return f.write_str("nothing");
        }
        for (i, capability) in self.iter().enumerate() {
            write!(f, "{}{capability}", if i > 0 { ", " } else { "" })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::capability::Allow;

    fn set(json: &str) -> Capabilities {
        serde_json::from_str(json).unwrap()
    }

    #[test]
    fn equal_sets_have_equal_texts() {
        let one = set(
            r#"{"fs":[{"path":"./b/","access":"read"},{"path":"a","access":"write"}],"net":["B","a:1"],"clock":true}"#,
        );
        let other = set(
            r#"{"clock":true,"net":["a:1","b"],"fs":[{"path":"a","access":"write"},{"path":"b","access":"read"},{"path":"b","access":"read"}]}"#,
        );
        assert_eq!(one, other);
        assert_eq!(
            one.to_string(),
            "fs write on a, fs read on b, net a:1, net b, clock"
        );
        assert_eq!(
            serde_json::to_string(&one).unwrap(),
            r#"{"fs":[{"path":"a","access":"write"},{"path":"b","access":"read"}],"net":["a:1","b"],"clock":true}"#
        );
        assert_eq!(Capabilities::default().to_string(), "nothing");
    }

    #[test]
    fn foreign_text_is_refused() {
        for json in [
            r#"{"shell":true}"#,
            r#"{"fs":[{"path":"a"}]}"#,
            r#"{"fs":[{"path":"a","access":"execute"}]}"#,
            r#"{"net":["*"]}"#,
            r#"{"env":"A"}"#,
            "3",
            "{",
        ] {
            assert!(
                serde_json::from_str::<Capabilities>(json).is_err(),
                "{json}"
            );
            assert!(Allow::parse(json).is_err(), "{json}");
        }
        let many: Vec<String> = (0..300).map(|i| format!("\"H{i}\"")).collect();
        let error =
            serde_json::from_str::<Capabilities>(&format!(r#"{{"net":[{}]}}"#, many.join(",")))
                .unwrap_err();
        assert!(error.to_string().contains("at most 256"), "{error}");
    }

    #[test]
    fn beyond_is_what_was_not_approved() {
        let approved = set(r#"{"fs":[{"path":".","access":"write"}],"net":["a.b"],"random":true}"#);
        let asked = set(
            r#"{"fs":[{"path":"logs","access":"read"},{"path":"/etc","access":"read"}],"net":["a.b:443","c.d"],"env":["T"],"random":true,"clock":true}"#,
        );
        assert_eq!(
            asked.beyond(&approved).to_string(),
            "fs read on /etc, net c.d, env T, clock"
        );
        assert!(approved.beyond(&approved).is_empty());
        assert_eq!(
            asked.union(&approved).beyond(&asked).to_string(),
            "fs write on the root directory, net a.b"
        );
    }
}

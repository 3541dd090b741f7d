//! `$allow`: what one provider instance requests.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::set::bounded;
use super::{Capabilities, CapabilityError, FileGrant, Grants, Host, Needs, ReadRule, Variable};

/// The `$allow` field of a provider instance. Each kind of capability that it sets replaces the
/// manifest's needs of that kind, so it can widen them as well as narrow them. The other kinds are
/// unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Allow {
    /// Directories.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "bounded_option"
    )]
    pub fs: Option<BTreeSet<FileGrant>>,
    /// Hosts.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "bounded_option"
    )]
    pub net: Option<BTreeSet<Host>>,
    /// Environment variables.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "bounded_option"
    )]
    pub env: Option<BTreeSet<Variable>>,
    /// The real time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<bool>,
    /// Real randomness.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub random: Option<bool>,
    /// Requests that count as reads.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "bounded_option"
    )]
    pub reads: Option<BTreeSet<ReadRule>>,
    /// Proxies.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "bounded_option"
    )]
    pub proxies: Option<BTreeSet<Host>>,
    /// Whether a Terraform provider runs behind the gateway, which is the default. Only
    /// [`Allow::parse`] reads it, because the lock file's `$allow` of commands and of served
    /// components cannot have it.
    #[serde(
        skip_deserializing,
        default = "default_gateway",
        skip_serializing_if = "Clone::clone"
    )]
    pub gateway: bool,
}

impl Default for Allow {
    fn default() -> Self {
        Self {
            fs: None,
            net: None,
            env: None,
            clock: None,
            random: None,
            reads: None,
            proxies: None,
            gateway: default_gateway(),
        }
    }
}

fn default_gateway() -> bool {
    true
}

fn bounded_option<'de, D: serde::Deserializer<'de>, T: Deserialize<'de> + Ord>(
    deserializer: D,
) -> Result<Option<BTreeSet<T>>, D::Error> {
    bounded(deserializer).map(Some)
}

impl Allow {
    /// Parses the JSON form that a binding holds. The empty string sets nothing.
    ///
    /// # Errors
    /// If it has an unknown kind of capability, an invalid path, host or name, or a provider's own
    /// login, or if `gateway` is not a boolean.
    pub fn parse(json: &str) -> Result<Self, CapabilityError> {
        let invalid = |reason| CapabilityError::new("$allow", json, reason);
        let mut fields: Map<String, Value> = serde_json::from_str(json).unwrap_or_default();
        // `remove` would reorder the fields, and the SDK's serde_json has no `shift_remove`.
        let gateway = fields.get("gateway").cloned();
        fields.retain(|name, _| name != "gateway");
        let allow = match gateway {
            None => Self::parse_capabilities(json)?,
            Some(Value::Bool(gateway)) => Self {
                gateway,
                ..Self::parse_capabilities(&Value::Object(fields).to_string())?
            },
            Some(_) => return Err(invalid("gateway must be true or false")),
        };

        let mut hosts = allow.net.iter().flatten();
        if hosts.any(|host| host.terms().provider_login().is_some()) {
            return Err(invalid(
                "pravo adds a provider's own credentials by itself; allow the host without a \
                 credential",
            ));
        }
        Ok(allow)
    }

    fn parse_capabilities(json: &str) -> Result<Self, CapabilityError> {
        if json.is_empty() {
            return Ok(Self::default());
        }
        serde_json::from_str(json).map_err(|error| {
            // A position in the JSON means nothing to a user who wrote CUE.
            let reason = error.to_string();
            CapabilityError::new(
                "$allow",
                json,
                reason.split(" at line ").next().unwrap_or(&reason),
            )
        })
    }

    /// The canonical JSON, which is the same for equal values. It is empty if nothing is set.
    pub fn canonical(&self) -> String {
        if *self == Self::default() {
            return String::new();
        }
        // Serialising cannot fail, because this is plain data without maps.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Takes the kinds of capability that `self` does not set from `other`.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self {
            fs: self.fs.or(other.fs),
            net: self.net.or(other.net),
            env: self.env.or(other.env),
            clock: self.clock.or(other.clock),
            random: self.random.or(other.random),
            reads: self.reads.or(other.reads),
            proxies: self.proxies.or(other.proxies),
            gateway: self.gateway && other.gateway,
        }
    }

    /// Everything that this `$allow` lists itself, without the manifest's needs.
    pub fn asked(&self) -> Capabilities {
        Capabilities {
            fs: self.fs.clone().unwrap_or_default(),
            net: self.net.clone().unwrap_or_default(),
            env: self.env.clone().unwrap_or_default(),
            clock: self.clock.unwrap_or_default(),
            random: self.random.unwrap_or_default(),
            reads: self.reads.clone().unwrap_or_default(),
            proxies: self.proxies.clone().unwrap_or_default(),
            ..Capabilities::default()
        }
    }

    /// What an instance of a component gets once it is approved: the manifest's needs, with the
    /// kinds that this `$allow` sets replaced.
    pub fn requested(&self, needs: &Needs) -> Capabilities {
        Capabilities {
            fs: self.fs.as_ref().unwrap_or(&needs.fs).clone(),
            net: self.net.as_ref().unwrap_or(&needs.net).clone(),
            env: self.env.as_ref().unwrap_or(&needs.env).clone(),
            clock: self.clock.unwrap_or(needs.clock),
            random: self.random.unwrap_or(needs.random),
            reads: self.reads.as_ref().unwrap_or(&needs.reads).clone(),
            kubeconfig: needs.kubeconfig,
            proxies: self.proxies.clone().unwrap_or_default(),
            clusters: BTreeSet::new(),
        }
    }

    /// What an instance may do: the manifest's needs, overridden by this `$allow`, and limited to
    /// what was approved.
    ///
    /// # Errors
    /// The capabilities that this requests but that were not approved.
    pub fn effective(&self, needs: &Needs, approved: &Grants) -> Result<Grants, Capabilities> {
        let beyond = self.asked().beyond(approved);
        if !beyond.is_empty() {
            return Err(beyond);
        }

        // A template brings along the approved hosts that its setting has named.
        let mut wanted = self.requested(needs);
        let pins: Vec<_> = approved
            .net
            .iter()
            .filter(|pin| wanted.net.iter().any(|template| pin.is_pin_of(template)))
            .cloned()
            .collect();
        wanted.net.extend(pins);
        // No manifest declares these two. They come from the operator's environment.
        wanted
            .proxies
            .clone_from(self.proxies.as_ref().unwrap_or(&approved.proxies));
        wanted.clusters.clone_from(&approved.clusters);
        Ok(wanted
            .iter()
            .filter(|capability| approved.covers(capability))
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(json: &str) -> Capabilities {
        serde_json::from_str(json).unwrap()
    }

    #[test]
    fn allow_replaces_kind_by_kind() {
        let needs = set(r#"{"fs":[{"path":".","access":"write"}],"clock":true}"#);
        let approved = set(
            r#"{"fs":[{"path":".","access":"write"},{"path":"/etc/app","access":"write"}],"clock":true}"#,
        );
        let effective = |json: &str| {
            Allow::parse(json)
                .unwrap()
                .effective(&needs, &approved)
                .map(|grants| grants.to_string())
                .map_err(|beyond| beyond.to_string())
        };
        assert_eq!(
            effective(""),
            Ok("fs write on the root directory, clock".into())
        );
        assert_eq!(
            effective(r#"{"fs":[{"path":"/etc/app","access":"read"}]}"#),
            Ok("fs read on /etc/app, clock".into())
        );
        assert_eq!(
            effective(r#"{"fs":[],"clock":false}"#),
            Ok("nothing".into())
        );
        assert_eq!(
            effective(r#"{"fs":[{"path":"/etc","access":"read"}],"net":["x"]}"#),
            Err("fs read on /etc, net x".into())
        );
    }

    #[test]
    fn needs_that_were_not_approved_are_not_granted() {
        let needs = set(r#"{"fs":[{"path":".","access":"write"}],"random":true}"#);
        assert_eq!(
            Allow::default()
                .effective(&needs, &set(r#"{"random":true}"#))
                .unwrap()
                .to_string(),
            "random"
        );
    }

    #[test]
    fn the_text_of_an_allow_is_canonical() {
        let one = Allow::parse(r#"{"net":["B","a"],"fs":[]}"#).unwrap();
        assert_eq!(one.canonical(), r#"{"fs":[],"net":["a","b"]}"#);
        assert_eq!(Allow::parse(&one.canonical()).unwrap(), one);
        assert_eq!(Allow::default().canonical(), "");
    }

    #[test]
    fn the_canonical_form_mentions_the_gateway_only_if_it_is_off() {
        let canonical = |json| Allow::parse(json).unwrap().canonical();
        assert_eq!(canonical(""), "");
        assert_eq!(canonical(r#"{"gateway":true}"#), "");
        assert_eq!(
            canonical(r#"{"gateway":true,"net":["B","a"]}"#),
            r#"{"net":["a","b"]}"#
        );
        assert_eq!(canonical(r#"{"gateway":false}"#), r#"{"gateway":false}"#);
        assert_eq!(
            canonical(r#"{"gateway":false,"net":["B","a"]}"#),
            r#"{"net":["a","b"],"gateway":false}"#
        );
    }

    #[test]
    fn a_binding_that_does_not_mention_the_gateway_is_confined() {
        for stored in ["", "{}", r#"{"env":["A"]}"#] {
            assert!(Allow::parse(stored).unwrap().gateway, "{stored}");
        }
    }

    /// Records hold this text, and it counts towards their fingerprints.
    #[test]
    fn every_kind_of_grant_keeps_its_canonical_text_and_its_place() {
        let stored = include_str!("../../../../../tests/fixtures/allow-1.json");
        let mut reordered: Value = serde_json::from_str(stored).unwrap();
        for kind in ["fs", "net"] {
            reordered[kind].as_array_mut().unwrap().reverse();
        }
        let allow = Allow::parse(&reordered.to_string()).unwrap();
        // The fixture spells out what is now the default.
        assert_eq!(allow.canonical(), stored.replace(r#","gateway":true"#, ""));
    }

    /// Only lock files have a provider's login, so the fixture of an `$allow` lacks it.
    #[test]
    fn a_login_is_sorted_between_aws_and_a_secret_user() {
        let hosts = [
            r#"{"aws":{"services":["s3"],"regions":["*"]}}"#,
            r#"{"provider":{"service":"aws"}}"#,
            r#"{"basic":{"user":{"env":"U"},"password":{"env":"P"}}}"#,
        ]
        .map(|credential| format!(r#"{{"host":"a","credential":{credential}}}"#));
        let stored = format!(r#"{{"net":[{}]}}"#, hosts.join(","));
        let grants: Grants = serde_json::from_str(&stored).unwrap();
        let sorted = grants
            .net
            .iter()
            .map(|host| serde_json::to_string(host).unwrap());
        assert_eq!(sorted.collect::<Vec<_>>(), hosts);
    }

    #[test]
    fn what_could_be_misread_is_refused() {
        let own_login = r#"{"net":[{"host":"a","credential":{"provider":{"service":"aws"}}}]}"#;
        for json in [
            r#"{"gateway":"true"}"#,
            r#"{"gateway":true,"gatewy":true}"#,
            "{",
            own_login,
        ] {
            assert!(Allow::parse(json).is_err(), "{json}");
        }
        // A lock file keeps an `$allow` only for what has no use for the gateway.
        assert!(serde_json::from_str::<Allow>(r#"{"gateway":false}"#).is_err());
    }
}
